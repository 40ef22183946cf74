#!/usr/bin/env python3
"""streams_like_tcp.py - runs seeded scripts over a direct TCP connection and over a forward, and compares both runs.

A script is a random sequence of writes, reads, half-closes, closes, resets and stalls by two programs. The direct run
records the result of each step, and the state of both sockets after it. A forward is slower, so its run waits for the
recorded state, except between two steps of one program. GN_SEEDS=N runs N seeds, and GN_SEED sets the first."""
import concurrent.futures
import contextlib
import errno
import fcntl
import hashlib
import os
import random
import select
import socket
import struct
import termios
import threading
import time

from libstreams import WAIT, accept, expose, forward, listener
from libswarm import Swarm, check, extended, main

UNREAD_MAX = 40_000  # This many bytes fit into a receive buffer, so that a write arrives without a read.
ACTIONS = {"write": 10, "read": 5, "half-close": 3, "close": 2, "reset": 2, "stall": 1, "stall and close": 0.5,
           "block and reset": 0.5}


def unread(sock):
    return struct.unpack("i", fcntl.ioctl(sock, termios.FIONREAD, b"1234"))[0]


def state(sock):
    """Returns the unread bytes, and whether FIN and a reset have arrived. The socket is not changed."""
    if sock.fileno() < 0:
        return "closed"
    poller = select.poll()
    poller.register(sock, select.POLLRDHUP)
    events = sum(found for _, found in poller.poll(0))
    return unread(sock), bool(events & select.POLLRDHUP), bool(events & select.POLLERR)


def reset(sock):
    sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    sock.close()


def receive(sock, count):
    """Reads `count` bytes or to the end, and returns the data and the reason for stopping."""
    data = bytearray()
    try:
        while len(data) < count and (piece := sock.recv(min(count - len(data), 1 << 20))):
            data += piece
    except ConnectionError as error:
        return data, errno.errorcode[error.errno]
    return data, "enough" if len(data) == count else "FIN"


def summary(data, ending):
    return len(data), hashlib.sha256(data).hexdigest()[:8], ending


def read(sock):
    """Reads the data that has arrived, and the end of the connection if that has arrived too."""
    count, ended, _ = state(sock)
    return summary(*receive(sock, count + ended))


def stall(sock, other, data, closes):
    """Sends more than the buffers hold, while the other program pauses before it reads."""
    def write():
        sock.sendall(data)
        if closes:
            sock.close()

    before = read(sock), read(other)
    writer = threading.Thread(target=write)
    writer.start()
    time.sleep(0.2)
    result = summary(*receive(other, len(data) + closes))
    writer.join()
    return before, result


def block_and_reset(sock, other, data):
    """Resets a blocked connection. The amount that arrives is not defined, but the data must be a prefix."""
    before, sent = read(other), 0
    while sent < len(data) and select.select([], [sock], [], 0.2)[1]:
        sent += sock.send(data[sent:sent + 65536])
    reset(sock)
    received, ending = receive(other, sent + 1)
    return before, data.startswith(received), ending


def perform(pair, step):
    side, action, size = step
    sock, other, data = pair[side], pair[1 - side], random.Random(size).randbytes(size)
    try:
        if action == "write":
            return sock.sendall(data)
        if action == "read":
            return read(sock)
        if action == "half-close":
            return sock.shutdown(socket.SHUT_WR)
        if action == "block and reset":
            return block_and_reset(sock, other, data)
        if action.startswith("stall"):
            return stall(sock, other, data, action.endswith("close"))
        return reset(sock) if action == "reset" else sock.close()
    except OSError as error:
        return errno.errorcode.get(error.errno, "timeout")


def record(pair, seed):
    """Chooses and performs the steps on a direct connection. Returns each step with its result and the states."""
    rng, script, finished = random.Random(seed), [], set()
    while len(script) < 14 and (sides := [side for side in (0, 1) if pair[side].fileno() >= 0]):
        side = script[-1][0][0] if script and script[-1][0][0] in sides and rng.random() < 0.4 else rng.choice(sides)
        action = rng.choices(list(ACTIONS), list(ACTIONS.values()))[0]
        size = rng.choice((1, rng.randint(2, 1500), rng.randint(1500, 20_000))) if action == "write" else 0
        if action.startswith(("stall", "block")):
            size = rng.randint(1 << 20, 3 << 20) * (4 if action.startswith("block") else 1)
            if len(sides) < 2 or side in finished:
                continue
        elif len(sides) == 2 and unread(pair[1 - side]) + size > UNREAD_MAX:
            continue
        if action == "half-close":
            finished.add(side)
        result = perform(pair, (side, action, size))
        time.sleep(0.02)  # Loopback usually delivers within the call, but a busy kernel can defer that work.
        script.append(((side, action, size), result, [state(sock) for sock in pair]))
    return script


def replay(pair, seed, script):
    for i, (step, expected, states) in enumerate(script):
        story = f"seed {seed}, after the steps {[entry[0] for entry in script[:i + 1]]}"
        result = perform(pair, step)
        check(result == expected, f"{story}: expected the result {expected}, got {result}")
        following = script[i + 1][0] if i + 1 < len(script) else (None, None)
        if following[0] == step[0] and following[1] in ("write", "half-close", "close", "reset") and "closed" not in states:
            continue
        deadline = time.monotonic() + WAIT
        while (seen := [state(sock) for sock in pair]) != states:
            check(time.monotonic() < deadline, f"{story}: expected (unread, FIN, reset) = {states}, got {seen}")
            time.sleep(0.005)


@extended
def a_forward_behaves_like_a_direct_connection():
    first, count = int(os.environ.get("GN_SEED", 1)), int(os.environ.get("GN_SEEDS", 40))
    sock, target = listener()
    pairing = threading.Lock()

    @contextlib.contextmanager
    def connected(connect):
        with pairing:
            pair = connect(), accept(sock)
        with pair[0], pair[1]:
            for end in pair:
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            yield pair

    def compare(seed):
        with connected(lambda: socket.create_connection(sock.getsockname(), WAIT)) as pair:
            script = record(pair, seed)
        with connected(port.connect) as pair:
            replay(pair, seed, script)

    with Swarm() as swarm:
        server, client = swarm.start(2)
        with expose(server, "raw", target, "--anyone"), forward(client, "0", server.id, "raw") as port, \
                concurrent.futures.ThreadPoolExecutor(20) as pool:
            list(pool.map(compare, range(first, first + count)))
        swarm.drain()


if __name__ == "__main__":
    main(a_forward_behaves_like_a_direct_connection)
