"""A WebSocket client from RFC 6455 and RFC 7692 alone, so that our engine is not tested with itself."""
import base64
import hashlib
import os
import socket
import struct
import zlib

GUID = b"258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
CONT, TEXT, BINARY, CLOSE, PING, PONG = 0, 1, 2, 8, 9, 10


class Closed(Exception):
    """The server has closed the connection."""


class WebSocket:
    def __init__(self, port, path="/", extensions="", timeout=20, fields=None, sock=None):
        self.sock = sock or socket.create_connection(("127.0.0.1", port), timeout)
        self.got = b""
        key = base64.b64encode(os.urandom(16))
        lines = [f"GET {path} HTTP/1.1", f"Host: 127.0.0.1:{port}", "Connection: Upgrade", "Upgrade: websocket",
                 "Sec-WebSocket-Version: 13", "Sec-WebSocket-Key: " + key.decode()]
        if extensions:
            lines.append("Sec-WebSocket-Extensions: " + extensions)
        lines += [f"{name}: {value}" for name, value in (fields or {}).items()]
        self.sock.sendall("\r\n".join([*lines, "", ""]).encode())
        while b"\r\n\r\n" not in self.got:
            self.read()
        head, self.got = self.got.split(b"\r\n\r\n", 1)
        status, *fields = head.decode().split("\r\n")
        self.fields = {k.lower(): v.strip() for k, v in (f.split(":", 1) for f in fields)}
        accept = base64.b64encode(hashlib.sha1(key + GUID).digest()).decode()
        if " 101 " not in status or self.fields.get("sec-websocket-accept") != accept:
            raise AssertionError(head.decode())
        params = dict(p.strip().partition("=")[::2] for p in self.fields.get("sec-websocket-extensions", "").split(";"))
        self.deflate = "permessage-deflate" in params
        self.keep_ours = "client_no_context_takeover" not in params
        self.keep_theirs = "server_no_context_takeover" not in params
        self.our_bits = int(params.get("client_max_window_bits") or 15)
        self.their_bits = int(params.get("server_max_window_bits") or 15)
        self.out = self.into = None

    def read(self):
        data = self.sock.recv(1 << 16)
        if not data:
            raise Closed
        self.got += data

    def take(self, n):
        while len(self.got) < n:
            self.read()
        data, self.got = self.got[:n], self.got[n:]
        return data

    def send_frame(self, opcode, payload=b"", fin=True, rsv=0, mask=True):
        head = bytes([fin << 7 | rsv << 4 | opcode])
        bit, n = mask << 7, len(payload)
        if n < 126:
            head += bytes([bit | n])
        elif n < 65536:
            head += struct.pack(">BH", bit | 126, n)
        else:
            head += struct.pack(">BQ", bit | 127, n)
        if mask:
            key = os.urandom(4)
            long = int.from_bytes((key * (n // 4 + 1))[:n], "big") ^ int.from_bytes(payload, "big")
            payload = long.to_bytes(n, "big")
            head += key
        self.sock.sendall(head + payload)

    def recv_frame(self):
        """(opcode, fin, rsv, payload)"""
        first, second = self.take(2)
        n = second & 127
        if second & 128:
            raise AssertionError("a server must not mask")
        if n == 126:
            n = struct.unpack(">H", self.take(2))[0]
        elif n == 127:
            n = struct.unpack(">Q", self.take(8))[0]
        return first & 15, bool(first & 128), first >> 4 & 7, self.take(n)

    def send(self, data, pieces=1):
        """Text for str, binary for bytes."""
        opcode, data = (TEXT, data.encode()) if isinstance(data, str) else (BINARY, data)
        rsv = 0
        if self.deflate:
            if not self.out or not self.keep_ours:
                self.out = zlib.compressobj(6, zlib.DEFLATED, -self.our_bits)
            data = (self.out.compress(data) + self.out.flush(zlib.Z_SYNC_FLUSH))[:-4]
            rsv = 4
        step = len(data) // pieces + 1
        for i in range(pieces):
            self.send_frame(CONT if i else opcode, data[i * step:(i + 1) * step], i == pieces - 1, 0 if i else rsv)

    def recv(self):
        """The next message; str or bytes. Pings are answered."""
        parts, kind, compressed = [], None, False
        while True:
            opcode, fin, rsv, payload = self.recv_frame()
            if opcode == PING:
                self.send_frame(PONG, payload)
            elif opcode == CLOSE:
                raise Closed(payload)
            elif opcode != PONG:
                if opcode != CONT:
                    kind, compressed = opcode, rsv == 4
                parts.append(payload)
                if fin:
                    break
        data = b"".join(parts)
        if compressed:
            if not self.into or not self.keep_theirs:
                self.into = zlib.decompressobj(-self.their_bits)
            data = self.into.decompress(data + b"\0\0\xff\xff")
        return data.decode() if kind == TEXT else data

    def expect_close(self, code=None):
        """Reads until the server's close; checks its code, and that the server then closes the connection."""
        while True:
            opcode, _, _, payload = self.recv_frame()
            if opcode == CLOSE:
                break
        got = struct.unpack(">H", payload[:2])[0] if payload else None
        if got != code:
            raise AssertionError(f"closed with {got}, not {code}")
        try:
            while True:
                self.read()
        except Closed:
            return

    def close(self):
        self.sock.close()
