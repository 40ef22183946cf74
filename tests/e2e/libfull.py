"""libfull.py - a device on which every write fails with ENOSPC."""
import os
import stat


def full_device(path):
    """Creates a private equivalent of /dev/full, and returns whether that was permitted.

    The tests often run as root, so a program that wrongly replaces its target must not be given the system's device."""
    try:
        os.mknod(path, stat.S_IFCHR | 0o600, os.stat("/dev/full").st_rdev)
        os.close(os.open(path, os.O_WRONLY))  # A file system that is mounted with nodev refuses this call.
    except OSError as error:
        print(f"SKIPPED: cannot create a full device: {error}", flush=True)
        return False
    return True
