"""WebSockets of examples/ws-echo, through a client that was written from the RFCs."""
import contextlib
import os
import random
import struct
import subprocess

from libswarm import check, extended, main
from libws import BINARY, CLOSE, CONT, PING, PONG, TEXT, WebSocket

ECHO = os.path.join(os.environ["GN_BUILD_DIR"], "ws-echo")


@contextlib.contextmanager
def echo():
    with subprocess.Popen([ECHO], stdout=subprocess.PIPE, text=True) as server:
        try:
            yield int(server.stdout.readline().rsplit(":", 1)[1].strip(" /\n"))
        finally:
            server.kill()


@contextlib.contextmanager
def socket_to(port, extensions=""):
    ws = WebSocket(port, extensions=extensions)
    try:
        yield ws
    finally:
        ws.close()


def messages_of_all_sizes_come_back():
    with echo() as port, socket_to(port) as ws:
        for n in (0, 1, 125, 126, 127, 128, 65535, 65536, 65537, 1 << 20, 16 << 20):
            data = random.randbytes(n)
            ws.send(data)
            check(ws.recv() == data, f"{n} bytes")
        ws.send("häß€𐍈" * 1000)
        check(ws.recv() == "häß€𐍈" * 1000, "text")
        ws.send_frame(CLOSE, struct.pack(">H", 1000) + b"bye")
        ws.expect_close(1000)


def fragments_and_pings_mix():
    with echo() as port, socket_to(port) as ws:
        text = "".join(random.choices("abcäö€", k=5000))
        ws.send(text, pieces=97)
        check(ws.recv() == text, "97 pieces")
        ws.send_frame(TEXT, b"one ", fin=False)
        ws.send_frame(PING, b"between")
        ws.send_frame(CONT, b"two")
        check(ws.recv_frame()[:1] + ws.recv_frame()[3:] == (PONG, b"one two"), "a ping between fragments")


def compression_is_agreed_and_works():
    rng = random.Random(4)
    texts = ["", "x", "ghostnet " * 5000, "".join(rng.choices("abcdefgh", k=70000)), "y" * 1000000]
    with echo() as port:
        for offer in ("permessage-deflate", "permessage-deflate; client_max_window_bits",
                      "permessage-deflate; server_no_context_takeover; client_no_context_takeover",
                      "permessage-deflate; server_max_window_bits=9; client_max_window_bits=9",
                      "permessage-deflate; server_max_window_bits=8, permessage-deflate; server_max_window_bits=12"):
            with socket_to(port, offer) as ws:
                check(ws.deflate, offer)
                for text in texts + texts:
                    ws.send(text, pieces=3)
                    check(ws.recv() == text, f"{offer}: {len(text)}")
                ws.send(b"\0" * 5000)
                check(ws.recv() == b"\0" * 5000, offer)
        with socket_to(port, "permessage-deflate; server_max_window_bits=7") as ws:
            check(not ws.deflate, "nothing was agreed")


@extended
def broken_rules_are_answered_with_their_code():
    cases = {"an unmasked frame": (1002, lambda ws: ws.send_frame(TEXT, b"x", mask=False)),
             "RSV1": (1002, lambda ws: ws.send_frame(TEXT, b"x", rsv=4)),
             "RSV2": (1002, lambda ws: ws.send_frame(TEXT, b"x", rsv=2)),
             "an unknown opcode": (1002, lambda ws: ws.send_frame(3)),
             "a continuation of nothing": (1002, lambda ws: ws.send_frame(CONT, b"x")),
             "a ping in pieces": (1002, lambda ws: ws.send_frame(PING, fin=False)),
             "a long ping": (1002, lambda ws: ws.send_frame(PING, bytes(126))),
             "a close with half a code": (1002, lambda ws: ws.send_frame(CLOSE, b"x")),
             "a close with 1006": (1002, lambda ws: ws.send_frame(CLOSE, struct.pack(">H", 1006))),
             "text that is none": (1007, lambda ws: ws.send_frame(TEXT, b"\xed\xa0\x80")),
             "a message too long": (1009, lambda ws: ws.sock.sendall(b"\x82\xff" + (17 << 20).to_bytes(8, "big")
                                                                       + bytes(4)))}
    with echo() as port:
        for what, (code, act) in cases.items():
            with socket_to(port) as ws:
                act(ws)
                try:
                    ws.expect_close(code)
                except AssertionError as e:
                    raise AssertionError(f"{what}: {e}") from e
        with socket_to(port, "permessage-deflate") as ws:
            ws.send(bytes(64 << 20))
            ws.expect_close(1009)  # a bomb of 64 KB


@extended
def five_hundred_talk_at_once():
    with echo() as port, contextlib.ExitStack() as stack:
        sockets = [stack.enter_context(socket_to(port)) for _ in range(500)]
        for round_number in range(5):
            for i, ws in enumerate(sockets):
                ws.send(f"{round_number} of {i}")
            for i, ws in enumerate(sockets):
                check(ws.recv() == f"{round_number} of {i}", "its own message")
        for ws in sockets:
            ws.send_frame(BINARY, b"x" * 100)


if __name__ == "__main__":
    main(messages_of_all_sizes_come_back, fragments_and_pings_mix, compression_is_agreed_and_works,
         broken_rules_are_answered_with_their_code, five_hundred_talk_at_once)
