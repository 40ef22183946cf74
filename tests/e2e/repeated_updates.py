"""A repeated exact copy continues where the last attempt stopped, and still repairs every file that has changed."""
import contextlib
import os
import pathlib
import re
import signal
from collections.abc import Callable, Iterator

from libswarm import PATIENCE, Node, check, extended, launch_here, main, wait_for
from releases import differences, expect, flip, make, nodes, share
from update_safety import running, spawn
from updates import MIB, noise, speed_up


def bytes_read(node: Node) -> int:
    found = re.search(r"rchar: (\d+)", pathlib.Path(f"/proc/{node.process.pid}/io").read_text())
    assert found
    return int(found[1])


@contextlib.contextmanager
def attempt(node: Node, link: str, target: pathlib.Path, is_far_enough: Callable[[int], bool]) -> Iterator[None]:
    """Runs the block when the update has enough bytes, and then interrupts the update."""
    command = spawn(node, "fetch", link, "-o", target, "--force", "--delete")
    try:
        wait_for("a part of the update", lambda: any(is_far_enough(t["have"]) for t in running(node)), 30)
        yield
    finally:
        command.send_signal(signal.SIGINT)
        command.communicate(timeout=30 * PATIENCE)
    wait_for("the end of the transfer", lambda: not running(node))


def finish(node: Node, link: str, source: pathlib.Path, target: pathlib.Path) -> int:
    """Completes the update, and returns the number of bytes that the node has read for it."""
    before = bytes_read(node)
    expect(node.cli("fetch", link, "-o", target, "--force", "--delete"))
    check(not differences(source, target), differences(source, target))
    return bytes_read(node) - before


def verified_files_are_read_again_only_after_a_change_or_a_success() -> None:
    files = {"kept": noise(8 * MIB), "edited": noise(MIB, 1), "written": noise(5 * MIB, 2)}
    with nodes(2) as (top, publisher, node):
        source, app = top / "v2", make(top / "app", {name: files[name] for name in ("kept", "edited")})
        link = share(publisher, source, files | {"late": b"late"})
        (source / "late").rename(top / "withheld")
        with attempt(node, link, app, lambda have: have == 14 * MIB):
            wait_for("the indexed file", lambda: (app / "written").exists() and not list(pathlib.Path(node.dir).rglob("*.state")))
        flip(app / "edited", 5)
        (top / "withheld").rename(source / "late")
        expect(publisher.cli("share", source, "--symlinks", "keep"))
        read = finish(node, link, source, app)
        check(read < 5 * MIB, f"the second attempt has read {read} bytes")
        read = finish(node, link, source, app)
        check(read >= 14 * MIB, f"a download after the success has read only {read} bytes")


@extended
def a_denied_deletion_keeps_the_verified_files() -> None:
    unprivileged = ["setpriv", "--bounding-set=-all"] if os.geteuid() == 0 else []
    with nodes(2) as (top, publisher, node):
        files = {"kept": noise(8 * MIB)}
        source, app = top / "v2", make(top / "app", files | {"locked/f": b"f"})
        link = share(publisher, source, files)
        node.stop()
        node.launcher = lambda *command, **options: launch_here(*unprivileged, *command, **options)
        node.start().wait_ready()
        (app / "locked").chmod(0o555)
        denied = node.cli("fetch", link, "-o", app, "--force", "--delete")
        (app / "locked").chmod(0o755)
        expect(denied, 6, "had no permission to delete")
        read = finish(node, link, source, app)
        check(read < MIB, f"the second attempt has read {read} bytes")


def resume_large_file(meddle_during: bool = False, meddle_between: bool = False) -> int:
    """Interrupts the update of a large file whose old version is unrelated. Returns the bytes that the next attempt reads."""
    with nodes(2) as (top, publisher, node):
        source, app = top / "v2", make(top / "app", {"large": noise(12 * MIB, 1)})
        link = share(publisher, source, {"large": noise(12 * MIB)})
        expect(publisher.cli("limits", "up=3MB"))
        with attempt(node, link, app, lambda have: have >= 3 * MIB):
            part = next(app.glob(".large.*"))
            if meddle_during:
                flip(part, 5)
        wait_for("the saved part file", lambda: " failed " in expect(node.cli("files")))
        if meddle_between:
            flip(part, 5)
        speed_up(publisher)
        return finish(node, link, source, app)


def a_large_file_continues_without_being_read_again() -> None:
    read = resume_large_file()
    check(read < MIB, f"the second attempt has read {read} bytes")


@extended
def a_part_file_that_another_program_has_changed_is_repaired() -> None:
    for read in resume_large_file(meddle_during=True), resume_large_file(meddle_between=True):
        check(read >= 3 * MIB, f"the second attempt has read only {read} bytes")


if __name__ == "__main__":
    os.umask(0o022)
    main(verified_files_are_read_again_only_after_a_change_or_a_success, a_large_file_continues_without_being_read_again,
         a_part_file_that_another_program_has_changed_is_repaired, a_denied_deletion_keeps_the_verified_files)
