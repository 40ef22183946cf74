"""Lets any number of processes use one node, which the first of them starts. cli/shared_peer.h has the protocol."""
import base64
import contextlib
import fcntl
import hashlib
import json
import logging
import os
import shutil
import socket
import subprocess
import time
import weakref
from typing import Any, Iterator

from . import _child, errors
from ._http import BlockingWaiter, Request, Transport, run_blocking
from ._native import Options, c_string

BUSY_SECONDS = 30  # Another process may hold the folder for this long without serving the API, for example while its node stops.
PORT_SECONDS = 6  # The shared node of another folder keeps its port for about three seconds after its last user has left.
RETRY_SECONDS = 0.1
LOCK_RETRY_SECONDS = 0.01
NETWORK, NETWORK_KEY = "network", "network-key"
SECRET_FILES = (NETWORK_KEY, "identity")  # These options are compared by the contents of their files.

log = logging.getLogger("ghostnet")


class PortInUse(errors.Exists):
    """The node could not start, because its port is taken."""


def close_all(descriptors: list[int] | set[int]) -> None:
    while descriptors:
        os.close(descriptors.pop())


# The descriptors with which this process holds or awaits a gate. A forked child would keep such a gate locked.
_gates: set[int] = set()
os.register_at_fork(after_in_child=lambda: close_all(_gates))


def package_version() -> str:
    from . import __version__  # The package imports this module before it defines its version.
    return __version__


def find_program() -> str:
    if os.path.exists(_child.PROGRAM):
        return _child.PROGRAM
    for program in filter(None, (shutil.which("ghostnet", path=folder) for folder in os.get_exec_path())):
        with contextlib.suppress(OSError, subprocess.SubprocessError):
            output = subprocess.run([program, "version"], stdin=subprocess.DEVNULL, capture_output=True, timeout=BUSY_SECONDS).stdout
            if output.split()[:2] == [b"ghostnet", package_version().encode()]:
                return os.path.abspath(program)
    raise errors.Error(f"cannot start the shared node: PATH has no program ghostnet of version {package_version()}. "
                       "Install that program, or the wheel for this platform", "UNSUPPORTED")


def fingerprint(secret: bytes) -> str:
    """For a network key, the result equals the field network_key_fingerprint of the API."""
    digest = hashlib.blake2b(b"ghostnet/1 key fingerprint" + secret, digest_size=32).digest()
    return base64.b32encode(digest).decode().rstrip("=").lower()


def describe_options(options: list[bytes], working_dir: str) -> dict[str, list[str]]:
    """Maps each option to the fingerprints of its values, which may be secrets."""
    described: dict[str, list[str]] = {}
    for option in options:
        full_name, _, value = option.partition(b"=")
        name = os.fsdecode(full_name).removeprefix("node.")
        if name in SECRET_FILES and value:
            try:
                with open(os.path.join(working_dir, os.fsdecode(value)), "rb") as file:
                    value = file.read(1 << 16).rstrip(b"\r\n")
            except OSError as error:
                raise errors.Invalid(f"cannot read the file of the option {name}: {error.strerror}", "INVALID") from None
        described.setdefault(name, []).append(fingerprint(value))
    return described


def parse_description(stored: bytes) -> dict[str, list[str]]:
    try:
        return dict(json.loads(stored))
    except (ValueError, TypeError):  # The file is new, or its writer was interrupted.
        return {}


def differences(ours: dict[str, list[str]], theirs: dict[str, list[str]]) -> list[str]:
    return sorted(name for name in {*ours, *theirs} if ours.get(name) != theirs.get(name))


def try_lock(fd: int, kind: int) -> bool:
    try:
        fcntl.flock(fd, kind | fcntl.LOCK_NB)
    except BlockingIOError:
        return False
    return True


def wait_for_lock(fd: int, kind: int) -> None:
    deadline = time.monotonic() + _child.TIMEOUT
    while not try_lock(fd, kind):
        if time.monotonic() > deadline:
            raise errors.Timeout(f"the shared node has not finished starting or stopping within {_child.TIMEOUT} seconds", "TIMEOUT")
        time.sleep(LOCK_RETRY_SECONDS)


def read_all(fd: int) -> bytes:
    return os.pread(fd, os.fstat(fd).st_size, 0)


def is_serving(node: int) -> bool:
    """Returns true if the shared node is running, and has not been asked to stop."""
    if try_lock(node, fcntl.LOCK_SH):
        fcntl.flock(node, fcntl.LOCK_UN)
        return False
    return bool(read_all(node))


def replace_content(fd: int, content: bytes) -> None:
    os.pwrite(fd, content, 0)
    os.ftruncate(fd, len(content))


class SharedPeer:
    """One use of a folder's node. A forked child inherits the use. `close` ends it, and also runs when the object is collected."""

    def __init__(self, data_dir: str, listen: str | None, options: Options, timeout: float | None) -> None:
        c_string(data_dir)
        self._data_dir = data_dir
        self._options = _child.encode_all_options(listen, options)
        try:
            self._working_dir = os.getcwd()  # Relative paths in the options keep their meaning when the node restarts.
        except FileNotFoundError:
            self._working_dir = "/"
        self._described = describe_options(self._options, self._working_dir)
        self._timeout = timeout
        self._is_attached = False  # True if this object has only ever used a node that `ghostnet run` has started.
        self._has_used_shared_node = False
        self._users: int | None = None  # The descriptor that holds the users' lock.
        self._descriptors: list[int] = []
        self.close = weakref.finalize(self, close_all, self._descriptors)
        self.close.atexit = False  # Other exit handlers may still need the node.
        try:
            self.ensure_node()
        except BaseException:
            self.close()
            raise

    def ensure_node(self) -> None:
        """Returns when a node is running. Does nothing after `close`, or if the node belongs to `ghostnet run`."""
        failed_at = None
        while self.close.alive and not self._is_attached:
            try:
                return self._attach_or_start()
            except errors.Error as error:
                failed_at = failed_at or time.monotonic()
                patience = BUSY_SECONDS if error.code == "LOCKED" else PORT_SECONDS if isinstance(error, PortInUse) else 0
                if time.monotonic() - failed_at >= patience:
                    raise
            except OSError as error:
                raise errors.from_code("PERMISSION" if isinstance(error, PermissionError) else "SYSTEM",
                                       f"cannot open the shared node in {self._data_dir}: {error}") from error
            time.sleep(RETRY_SECONDS)

    def _attach_or_start(self) -> None:
        """Raises PortInUse or an error with the code LOCKED if another attempt can succeed."""
        _child.reserve_standard_streams()
        status = self._node_status()
        if status and status["api_url"]:  # Only `ghostnet run` listens on TCP.
            return self._attach(status)
        with self._gate() as gate, self._opened(".shared-node") as node:
            # A registered user would keep an unreachable node alive, such as a node that root has started.
            if is_serving(node) and not (status or self._node_status()):
                raise errors.Exists(f"the shared node in {self._data_dir} is running, but does not accept connections. "
                                    "If root or another user has opened the peer, end that user's processes", "LOCKED")
            self._register(node)
            if not is_serving(node):
                wait_for_lock(node, fcntl.LOCK_SH)
                fcntl.flock(node, fcntl.LOCK_UN)
                self._start_or_explain(gate, node)
        self._has_used_shared_node = True

    def _start_or_explain(self, gate: int, node: int) -> None:
        try:
            self._start_node(gate, node)
        except errors.Exists as error:
            if error.code == "LOCKED" and (status := self._node_status()) and not status["api_url"]:
                raise errors.Exists(f"a peer without shared=True is using {self._data_dir} (pid {status['pid']}). Close that peer first",
                                    "IN_USE") from None
            raise

    def _node_status(self) -> dict[str, Any] | None:
        http = Transport(self._data_dir, None, None, self._timeout, None).with_waiter(BlockingWaiter())
        with contextlib.closing(http), contextlib.suppress(errors.Unavailable):
            return dict(run_blocking(http.call(Request("GET", "/v1/node"))))
        return None

    def _attach(self, status: dict[str, Any]) -> None:
        key = status.get("network_key_fingerprint") if status.get("network_key", True) else fingerprint(b"")
        running = {NETWORK: fingerprint(status["network"].encode()), NETWORK_KEY: key}
        if names := [name for name, value in running.items() if name in self._described and self._described[name][-1] != value]:
            raise errors.Exists(f"the node that 'ghostnet run' has started in {self._data_dir} differs in these options: {', '.join(names)}", "IN_USE")
        with contextlib.suppress(OSError):  # A user who cannot write to the folder cannot start a node there either.
            for name in (".shared-gate", ".shared-service"):
                os.close(self._open(name))
        self._is_attached = not self._has_used_shared_node

    def _open(self, name: str) -> int:
        fd = os.open(os.path.join(self._data_dir, name), os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW, 0o600)
        with contextlib.suppress(OSError):  # A file that belongs to root would lock the folder's owner out.
            file, folder = os.fstat(fd), os.stat(self._data_dir)
            # A file with content is not new. The owner may have moved one of root's private files here.
            if file.st_uid == 0 and file.st_nlink == 1 and file.st_size == 0 and folder.st_uid != 0:
                os.fchown(fd, folder.st_uid, folder.st_gid)
        return fd

    @contextlib.contextmanager
    def _opened(self, name: str) -> Iterator[int]:
        fd = self._open(name)
        try:
            yield fd
        finally:
            os.close(fd)

    @contextlib.contextmanager
    def _gate(self) -> Iterator[int]:
        if self._users is None:
            os.makedirs(self._data_dir, 0o700, exist_ok=True)
        elif not self._has_folder(self._users):
            raise errors.Unavailable(f"the data folder {self._data_dir} has been deleted or replaced. Open a new Peer", "CLOSED")
        with self._opened(".shared-gate") as gate:
            _gates.add(gate)
            try:
                wait_for_lock(gate, fcntl.LOCK_EX)
                yield gate
            finally:
                if gate in _gates:  # A concurrent fork may have inherited the copy that was made for the node.
                    fcntl.flock(gate, fcntl.LOCK_UN)
                _gates.discard(gate)

    def _has_folder(self, users: int) -> bool:
        with contextlib.suppress(FileNotFoundError):
            return os.path.samestat(os.fstat(users), os.stat(os.path.join(self._data_dir, ".shared-users")))
        return False

    def _register(self, node: int) -> None:
        """Makes this object a user, and stops an unused node that differs. Requires the gate."""
        if self._users is not None:
            return
        users = self._open(".shared-users")
        self._descriptors.append(users)
        names = differences(self._described, parse_description(read_all(users)))
        if try_lock(users, fcntl.LOCK_EX):
            if (names or read_all(node) != package_version().encode()) and not try_lock(node, fcntl.LOCK_SH):
                os.ftruncate(node, 0)
            replace_content(users, json.dumps(self._described).encode())
        elif names:
            raise errors.Exists(f"the shared node in {self._data_dir} is in use, and differs in these options: {', '.join(names)}. "
                                "To use that node with its own options, connect with Client(folder). "
                                "To change the options, first close all peers of this folder", "IN_USE")
        elif is_serving(node) and (version := read_all(node).decode(errors="replace")) != package_version():
            log.warning("the shared node in %s still runs ghostnet %s, but this package has version %s. To replace the node, stop all "
                        "programs that use it, and then start them again", self._data_dir, version, package_version())
        fcntl.flock(users, fcntl.LOCK_SH)
        os.utime(users)
        self._users = users

    def _start_node(self, gate: int, node: int) -> None:
        program = find_program()
        working_dir = self._working_dir if os.access(self._working_dir, os.X_OK) else None
        if names := differences(self._described, describe_options(self._options, self._working_dir)):
            raise errors.Exists(f"cannot restart the shared node, because the files of these options have changed: {', '.join(names)}. "
                                "First close all peers of this folder, or end their processes", "IN_USE")
        if read_all(node):  # The file is emptied before every orderly stop.
            log.warning("the shared node in %s has crashed or was killed, and is being started again", self._data_dir)
        replace_content(node, package_version().encode())
        control, child_end = socket.socketpair()
        with control:
            # gevent starts programs with os.fork, whose handler closes the gate. The node therefore gets a copy.
            with child_end, open(os.dup(gate), "rb", buffering=0) as copy:
                # The node outlives this process, so it must not keep the pipes of this process open.
                process = subprocess.Popen([program, "--shared-peer", c_string(self._data_dir), str(copy.fileno())], stdin=child_end.fileno(),
                                           stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, pass_fds=[copy.fileno()], cwd=working_dir,
                                           env=_child.environment_with(self._options), start_new_session=True)
            with process:
                try:
                    _child.wait_for_start(process, control, program)
                except errors.Exists as error:
                    if error.code == "IN_USE":
                        raise PortInUse(str(error), error.code) from None
                    raise
