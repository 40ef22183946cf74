"""Runs a peer as a child process, with the program that a platform wheel contains. cli/child_peer.h has the protocol."""
import contextlib
import os
import socket
import subprocess
import weakref

from . import errors
from ._native import NativePeer, Options, c_string, encode_options

PROGRAM = os.path.join(os.path.dirname(os.path.abspath(__file__)), "bin", "ghostnet")
OPTION_PREFIX = b"GHOSTNET_PEER_OPTION"
TIMEOUT = 600  # The seconds that the node gets to start or stop. A start may have to convert or repair a large database.


def reserve_standard_streams() -> None:
    """Fills closed standard streams. Otherwise the control socket could become one, and any output would stop the node."""
    while (placeholder := os.open(os.devnull, os.O_RDONLY)) <= 2:
        pass
    os.close(placeholder)


def encode_all_options(listen: str | None, options: Options) -> list[bytes]:
    return encode_options({"listen": listen} if listen else {}) + encode_options(options)


def environment_with(options: list[bytes]) -> dict[bytes, bytes]:
    env = {name: value for name, value in os.environb.items() if not name.startswith(OPTION_PREFIX)}
    return {**env, **{b"%s%d" % (OPTION_PREFIX, i): option for i, option in enumerate(options)}}


def wait_for_start(process: "subprocess.Popen[bytes]", control: socket.socket, program: str) -> None:
    control.settimeout(TIMEOUT)
    with control.makefile("rb") as response:
        code, _, why = response.read().decode(errors="replace").partition(" ")
    if not code:
        status = process.wait()
        raise errors.Error(f"cannot start the node: {program} ended " + (f"with status {status}" if status else "without a response"))
    if code != "OK":
        raise errors.from_code(code, why)


def stop(process: "subprocess.Popen[bytes]", control: socket.socket) -> None:
    try:
        with contextlib.suppress(ConnectionError):  # The process may have ended already.
            control.send(b"\0", socket.MSG_NOSIGNAL)
        process.wait(TIMEOUT)
    except subprocess.TimeoutExpired as error:
        process.kill()
        raise errors.Timeout(f"the node did not stop within {TIMEOUT} seconds, and was killed", "TIMEOUT") from error
    finally:
        control.close()


class ChildPeer:
    """A running peer. `close` stops it, and also runs when the object is collected or the interpreter exits."""

    def __init__(self, data_dir: str, listen: str | None, options: Options) -> None:
        env = environment_with(encode_all_options(listen, options))
        try:
            reserve_standard_streams()
            with contextlib.ExitStack() as on_failure:
                self._control, child_end = socket.socketpair()
                on_failure.callback(self._control.close)
                with child_end:  # The new session keeps the terminal's signals from the child.
                    self._process = subprocess.Popen([PROGRAM, "--child-peer", c_string(data_dir)], stdin=child_end.fileno(),
                                                     stdout=subprocess.DEVNULL, env=env, start_new_session=True)
                on_failure.callback(self._process.wait)
                on_failure.callback(self._process.kill)
                wait_for_start(self._process, self._control, PROGRAM)
                on_failure.pop_all()
        except OSError as error:
            raise errors.Error(f"cannot start the node with {PROGRAM}: {error}") from error
        self.close = weakref.finalize(self, stop, self._process, self._control)
        _peers.add(self)

    def disown(self) -> None:
        """Leaves the node to the process that has created it."""
        self.close.detach()
        self._control.close()
        self._process.returncode = 0  # Otherwise Popen would warn of a running process.


def _disown_inherited_peers() -> None:
    for peer in _peers:
        peer.disown()


_peers: "weakref.WeakSet[ChildPeer]" = weakref.WeakSet()
os.register_at_fork(after_in_child=_disown_inherited_peers)


def start_peer(data_dir: str, listen: str | None, options: Options) -> NativePeer | ChildPeer:
    """Uses libghostnet if GHOSTNET_LIB is set, or if the package has no program."""
    try:
        if os.environ.get("GHOSTNET_LIB") or not os.path.exists(PROGRAM):
            return NativePeer(data_dir, listen, options)
        return ChildPeer(data_dir, listen, options)
    except errors.Exists as error:
        if error.code != "LOCKED":
            raise
        raise errors.Exists(f"{error}. To use one node from several places, pass shared=True to every Peer, or connect with Client(folder)",
                            error.code) from None
