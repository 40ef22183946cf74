"""libquic.py - QUIC v1 (RFC 9000, 9001) with TLS 1.3 (RFC 8446), the client's side only, as far as a ghostnet node needs it:
raw public keys, ChaCha20-Poly1305, one stream after the other, no congestion control. For tests on loopback.

What ghostnet changes in the handshake stands in docs/protocol/connections.md, "QUIC connections"; it comes in as two functions.
"""
import ctypes
import ctypes.util
import hashlib
import hmac
import os
import socket
import struct
from collections.abc import Callable

sodium = ctypes.CDLL(ctypes.util.find_library("sodium") or "libsodium.so.23")
SPKI = bytes.fromhex("302a300506032b6570032100")


class QuicError(Exception):
    pass


def call(function: str, size: int, *args: "bytes | int | ctypes.c_ulonglong | None") -> bytes:
    """A function of libsodium that fills `size` bytes and takes the rest as it is; plain integers are unsigned long long."""
    out = ctypes.create_string_buffer(size)
    given = [ctypes.c_ulonglong(a) if isinstance(a, int) else a for a in args]
    if getattr(sodium, function)(out, *given):
        raise QuicError(f"{function} refuses")
    return out.raw


def sign(seed: bytes, message: bytes) -> bytes:
    secret = ctypes.create_string_buffer(64)
    call("crypto_sign_seed_keypair", 32, secret, seed)
    return call("crypto_sign_detached", 64, None, message, len(message), secret.raw)


def verify(public: bytes, message: bytes, signature: bytes) -> bool:
    return sodium.crypto_sign_verify_detached(signature, message, ctypes.c_ulonglong(len(message)), public) == 0


# ---- AES-128-GCM, for the Initial packets only: libsodium has AES-256 alone -------------------------------------------

def _sbox() -> list[int]:
    box, p, q = [0x63] * 256, 1, 1
    while True:
        p ^= (p << 1 ^ (0x11B if p & 0x80 else 0)) & 0x1FF
        for shift in (1, 2, 4):
            q ^= q << shift & 0xFF
        q ^= 0x09 if q & 0x80 else 0
        box[p] = 0x63 ^ q
        for turn in range(1, 5):
            box[p] ^= (q << turn | q >> 8 - turn) & 0xFF
        if p == 1:
            return box


SBOX = _sbox()


def _double(x: int) -> int:
    return (x << 1 ^ (0x1B if x & 0x80 else 0)) & 0xFF


class Aes:
    def __init__(self, key: bytes) -> None:
        words, rcon = [key[i:i + 4] for i in range(0, 16, 4)], 1
        for i in range(4, 44):
            word = words[-1]
            if i % 4 == 0:
                word = bytes(SBOX[b] for b in word[1:] + word[:1])
                word, rcon = bytes([word[0] ^ rcon]) + word[1:], _double(rcon)
            words.append(bytes(a ^ b for a, b in zip(words[i - 4], word)))
        self.rounds = [b"".join(words[i:i + 4]) for i in range(0, 44, 4)]

    def block(self, text: bytes) -> bytes:
        s = [a ^ b for a, b in zip(text, self.rounds[0])]
        for number, key in enumerate(self.rounds[1:], 1):
            s = [SBOX[s[(i + 4 * (i % 4)) % 16]] for i in range(16)]
            if number < 10:
                mixed = []
                for c in range(0, 16, 4):
                    a, total = s[c:c + 4], s[c] ^ s[c + 1] ^ s[c + 2] ^ s[c + 3]
                    mixed += [a[i] ^ total ^ _double(a[i] ^ a[(i + 1) % 4]) for i in range(4)]
                s = mixed
            s = [a ^ b for a, b in zip(s, key)]
        return bytes(s)

    def gcm(self, nonce: bytes, aad: bytes, text: bytes, opens: bool) -> bytes:
        """Seals `text`, or opens ciphertext and tag."""
        text, tag = (text[:-16], text[-16:]) if opens else (text, b"")
        stream = b"".join(self.block(nonce + (i + 2).to_bytes(4, "big")) for i in range((len(text) + 15) // 16))
        out = bytes(a ^ b for a, b in zip(text, stream))
        sealed, h, y = text if opens else out, int.from_bytes(self.block(bytes(16)), "big"), 0
        pad = lambda data: data + bytes(-len(data) % 16)
        data = pad(aad) + pad(sealed) + struct.pack(">QQ", 8 * len(aad), 8 * len(sealed))
        for i in range(0, len(data), 16):
            x, v, y = y ^ int.from_bytes(data[i:i + 16], "big"), h, 0
            for bit in range(127, -1, -1):
                y ^= v if x >> bit & 1 else 0
                v = v >> 1 ^ (0xE1 << 120 if v & 1 else 0)
        made = bytes(a ^ b for a, b in zip(self.block(nonce + b"\0\0\0\1"), y.to_bytes(16, "big")))
        if opens and made != tag:
            raise QuicError("an Initial packet does not open")
        return out if opens else out + made


# ---- Keys and packets -------------------------------------------------------------------------------------------------

def expand(secret: bytes, label: str, context: bytes, size: int) -> bytes:
    """HKDF-Expand-Label (RFC 8446, section 7.1)."""
    name = b"tls13 " + label.encode()
    info, out, block = struct.pack(">HB", size, len(name)) + name + bytes([len(context)]) + context, b"", b""
    while len(out) < size:
        block = hmac.digest(secret, block + info + bytes([len(out) // 32 + 1]), "sha256")
        out += block
    return out[:size]


class Keys:
    """One direction of one level."""

    def __init__(self, secret: bytes, initial: bool = False) -> None:
        size = 16 if initial else 32
        self.key, self.hp = expand(secret, "quic key", b"", size), expand(secret, "quic hp", b"", size)
        self.iv = expand(secret, "quic iv", b"", 12)
        self.aes = (Aes(self.key), Aes(self.hp)) if initial else None

    def mask(self, sample: bytes) -> bytes:
        if self.aes:
            return self.aes[1].block(sample)
        out = ctypes.create_string_buffer(5)
        sodium.crypto_stream_chacha20_ietf_xor_ic(out, bytes(5), ctypes.c_ulonglong(5), sample[4:16],
                                                  ctypes.c_uint32(int.from_bytes(sample[:4], "little")), self.hp)
        return out.raw

    def crypt(self, number: int, aad: bytes, text: bytes, opens: bool) -> bytes:
        nonce = (int.from_bytes(self.iv, "big") ^ number).to_bytes(12, "big")
        if self.aes:
            return self.aes[0].gcm(nonce, aad, text, opens)
        if opens:
            return call("crypto_aead_chacha20poly1305_ietf_decrypt", len(text) - 16, None, None, text, len(text), aad,
                        len(aad), nonce, self.key)
        return call("crypto_aead_chacha20poly1305_ietf_encrypt", len(text) + 16, None, text, len(text), aad, len(aad), None,
                    nonce, self.key)


def varint(n: int) -> bytes:
    size = 0 if n < 1 << 6 else 1 if n < 1 << 14 else 2 if n < 1 << 30 else 3
    return (n | size << (8 << size) - 2).to_bytes(1 << size, "big")


def block(data: bytes, size: int) -> bytes:
    """With its length before it, in `size` bytes."""
    return len(data).to_bytes(size, "big") + data


class Reader:
    def __init__(self, data: bytes) -> None:
        self.data, self.at = data, 0

    def take(self, n: int) -> bytes:
        self.at += n
        if self.at > len(self.data):
            raise QuicError("cut short")
        return self.data[self.at - n:self.at]

    def uint(self, n: int) -> int:
        return int.from_bytes(self.take(n), "big")

    def varint(self) -> int:
        first = self.uint(1)
        return int.from_bytes(bytes([first & 63]) + self.take((1 << (first >> 6)) - 1), "big")


class Assembly:
    """Bytes that come by offset, put in order."""

    def __init__(self) -> None:
        self.parts: dict[int, bytes] = {}
        self.bytes, self.taken, self.size = bytearray(), 0, -1

    def add(self, offset: int, data: bytes, fin: bool = False) -> None:
        if fin:
            self.size = offset + len(data)
        if len(data) > len(self.parts.get(offset, b"")):
            self.parts[offset] = data
        while ready := [o for o in self.parts if o <= len(self.bytes)]:
            for o in ready:
                self.bytes += self.parts.pop(o)[len(self.bytes) - o:]

    def take(self, size: int) -> bytes:
        self.taken += size
        return bytes(self.bytes[self.taken - size:self.taken])


class Level:
    """Initial, Handshake or 1-RTT: keys, packet numbers, and the stream of TLS messages."""

    def __init__(self, header: int) -> None:
        self.header = header
        self.send: "Keys | None" = None
        self.receive: "Keys | None" = None
        self.next, self.crypto_sent, self.ack_due = 0, 0, False
        self.got: set[int] = set()
        self.unacked: dict[int, bytes] = {}
        self.crypto = Assembly()


class Connection:
    """Stands when it is made. `seed` is our identity, `wanted` the id that the other side must prove."""

    def __init__(self, address: tuple[str, int], alpn: str, seed: bytes, wanted: bytes, first_cid: bytes, mixed_cid: bytes,
                 patience: float = 10) -> None:
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.connect(address)
        self.patience, self.peer_cid, self.own_cid = patience, first_cid, os.urandom(8)
        self.levels = [Level(0xC0), Level(0xE0), Level(0x40)]
        self.streams: dict[int, Assembly] = {}
        self.sent: dict[int, int] = {}
        self.confirmed = False
        secret = hmac.digest(bytes.fromhex("38762cf7f55934b34d179ae6a4c80cadccbb7f0a"), mixed_cid, "sha256")  # RFC 9001, 5.2
        self.levels[0].send = Keys(expand(secret, "client in", b"", 32), True)
        self.levels[0].receive = Keys(expand(secret, "server in", b"", 32), True)
        self._handshake(alpn.encode(), seed, wanted)
        self._wait(lambda: self.confirmed)

    # ---- TLS 1.3

    def _hello(self, alpn: bytes, public: bytes) -> bytes:
        limits = {1: 30000, 4: 1 << 30, 5: 1 << 30, 6: 1 << 30, 7: 1 << 20, 8: 16, 9: 16}
        parameters = b"".join(varint(i) + block(varint(v), 1) for i, v in limits.items()) + b"\x0f" + block(self.own_cid, 1)
        extensions = {43: b"\x02\x03\x04", 10: b"\0\x02\0\x1d", 13: b"\0\x02\x08\x07",
                      51: block(b"\0\x1d" + block(public, 2), 2), 16: block(block(alpn, 1), 2), 57: parameters, 19: b"\x01\x02", 20: b"\x01\x02"}
        packed = b"".join(n.to_bytes(2, "big") + block(data, 2) for n, data in extensions.items())
        return b"\x01" + block(b"\x03\x03" + os.urandom(32) + b"\0\0\x02\x13\x03\x01\0" + block(packed, 2), 3)

    def _message(self, level: int, kind: int) -> bytes:
        """The next whole TLS message of a level, which must be of this kind."""
        crypto = self.levels[level].crypto
        left = lambda: crypto.bytes[crypto.taken:]
        self._wait(lambda: len(left()) >= 4 and len(left()) >= 4 + int.from_bytes(left()[1:4], "big"))
        if left()[0] != kind:
            raise QuicError(f"TLS message {left()[0]} where {kind} belongs")
        return crypto.take(4 + int.from_bytes(left()[1:4], "big"))

    def _server_share(self, hello: bytes) -> bytes:
        r = Reader(hello[4 + 2 + 32:])
        r.take(r.uint(1) + 3)
        extensions = Reader(r.take(r.uint(2)))
        while extensions.at < len(extensions.data):
            kind, data = extensions.uint(2), extensions.take(extensions.uint(2))
            if kind == 51:
                return data[4:]
        raise QuicError("no key share")

    def _handshake(self, alpn: bytes, seed: bytes, wanted: bytes) -> None:
        secret, digest = os.urandom(32), lambda data: hashlib.sha256(data).digest()
        talk = self._hello(alpn, call("crypto_scalarmult_base", 32, secret))
        self._send_crypto(0, talk)
        hello = self._message(0, 2)
        talk += hello
        derive = lambda key, label, seen: expand(key, label, digest(seen), 32)
        early = hmac.digest(bytes(32), bytes(32), "sha256")
        shared = call("crypto_scalarmult", 32, secret, self._server_share(hello))
        master = hmac.digest(derive(early, "derived", b""), shared, "sha256")
        ours, theirs = derive(master, "c hs traffic", talk), derive(master, "s hs traffic", talk)
        self.levels[1].send, self.levels[1].receive = Keys(ours), Keys(theirs)
        talk += self._message(1, 8)
        request = self._message(1, 13)
        certificate = self._message(1, 11)
        if certificate != b"\x0b" + block(b"\0" + block(block(SPKI + wanted, 3) + b"\0\0", 3), 3):
            raise QuicError("another node answers")
        talk += request + certificate
        proof = self._message(1, 15)
        if not verify(wanted, b" " * 64 + b"TLS 1.3, server CertificateVerify\0" + digest(talk), proof[8:]):
            raise QuicError("the node does not prove its id")
        talk += proof
        finished = self._message(1, 20)
        if finished[4:] != hmac.digest(expand(theirs, "finished", b"", 32), digest(talk), "sha256"):
            raise QuicError("the handshake was changed on its way")
        talk += finished
        master = hmac.digest(derive(master, "derived", b""), bytes(32), "sha256")
        self.levels[2].send = Keys(derive(master, "c ap traffic", talk))
        self.levels[2].receive = Keys(derive(master, "s ap traffic", talk))
        spki = SPKI + call("crypto_sign_seed_keypair", 32, ctypes.create_string_buffer(64), seed)
        answer = b"\x0b" + block(block(request[5:5 + request[4]], 1) + block(block(spki, 3) + b"\0\0", 3), 3)
        signature = sign(seed, b" " * 64 + b"TLS 1.3, client CertificateVerify\0" + digest(talk + answer))
        answer += b"\x0f" + block(b"\x08\x07" + block(signature, 2), 3)
        answer += b"\x14" + block(hmac.digest(expand(ours, "finished", b"", 32), digest(talk + answer), "sha256"), 3)
        self._send_crypto(1, answer)

    # ---- Packets

    def _send_crypto(self, level: int, data: bytes) -> None:
        offset = self.levels[level].crypto_sent
        self.levels[level].crypto_sent += len(data)
        self._send(level, b"\x06" + varint(offset) + varint(len(data)) + data)

    def _send(self, level: int, frames: bytes, again: bool = True) -> None:
        at = self.levels[level]
        number, at.next = at.next, at.next + 1
        if again:
            at.unacked[number] = frames
        if level == 0:
            frames = frames.ljust(1160, b"\0")  # a datagram with an Initial packet has 1,200 bytes at least
        frames = frames.ljust(4, b"\0")
        header = bytes([at.header | 3])
        if level < 2:
            header += b"\0\0\0\x01" + block(self.peer_cid, 1) + block(self.own_cid, 1) + (b"\0" if level == 0 else b"")
            header += varint(4 + len(frames) + 16)
        else:
            header += self.peer_cid
        header += number.to_bytes(4, "big")
        sealed = at.send.crypt(number, header, frames, False)
        mask = at.send.mask(sealed[:16])
        first = header[0] ^ mask[0] & (0x0F if level < 2 else 0x1F)
        end = bytes(a ^ b for a, b in zip(header[-4:], mask[1:]))
        self.socket.send(bytes([first]) + header[1:-4] + end + sealed)

    def _receive(self) -> None:
        """One datagram, which may hold several packets; when none comes, what was not acknowledged is sent again."""
        self.socket.settimeout(0.3)
        try:
            datagram = self.socket.recv(65536)
        except TimeoutError:
            self.patience -= 0.3
            for number, at in enumerate(self.levels):
                frames, at.unacked = list(at.unacked.values()), {}
                for each in frames:
                    self._send(number, each)
            return
        while datagram:
            datagram = self._open(datagram)
        for number, at in enumerate(self.levels):
            if at.ack_due:
                at.ack_due = False
                self._send(number, ack(at.got), again=False)

    def _open(self, datagram: bytes) -> bytes:
        """Reads one packet and returns what follows it."""
        r, number = Reader(datagram), 2
        first = r.uint(1)
        if first & 0x80:
            r.take(4)
            r.take(r.uint(1))
            source, number = r.take(r.uint(1)), (first >> 4 & 3) // 2
            if number == 0:
                r.take(r.varint())
                self.peer_cid = source
            size = r.varint()
        else:
            r.take(len(self.own_cid))
            size = len(datagram) - r.at
        at, start = self.levels[number], r.at
        packet, rest = datagram[:start + size], datagram[start + size:]
        if not at.receive:
            return rest  # it overtook what its keys are made from, and comes again
        mask = at.receive.mask(packet[start + 4:start + 20])
        first ^= mask[0] & (0x0F if number < 2 else 0x1F)
        length = (first & 3) + 1
        low = bytes(a ^ b for a, b in zip(packet[start:start + length], mask[1:]))
        header = bytes([first]) + packet[1:start] + low
        window, expected = 1 << 8 * length, max(at.got, default=-1) + 1
        packet_number = expected & -window | int.from_bytes(low, "big")
        if packet_number + window // 2 <= expected:
            packet_number += window
        elif packet_number > expected + window // 2 and packet_number >= window:
            packet_number -= window
        frames = at.receive.crypt(packet_number, header, packet[start + length:], True)
        if packet_number not in at.got:
            at.got.add(packet_number)
            self._frames(at, Reader(frames))
        return rest

    def _frames(self, at: Level, r: Reader) -> None:
        while r.at < len(r.data):
            kind = r.varint()
            at.ack_due = at.ack_due or kind not in (0, 2, 3, 0x1C, 0x1D)
            if kind in (2, 3):
                self._acknowledged(at, r, kind)
            elif kind == 6:
                at.crypto.add(r.varint(), r.take(r.varint()))
            elif 8 <= kind < 16:
                stream = self.streams.setdefault(r.varint(), Assembly())
                offset = r.varint() if kind & 4 else 0
                stream.add(offset, r.take(r.varint() if kind & 2 else len(r.data) - r.at), bool(kind & 1))
            elif kind == 0x18:
                r.varint(), r.varint(), r.take(r.uint(1)), r.take(16)
            elif kind == 0x1E:
                self.confirmed = True
            elif kind == 0x1A:
                self._send(2, b"\x1b" + r.take(8))
            elif kind in (7, 0x30, 0x31):
                r.take(r.varint() if kind != 0x30 else len(r.data) - r.at)
            elif kind in (4, 5, 0x1C, 0x1D):
                raise QuicError(f"the node ends it: frame {kind:#x}, {r.data[r.at:].hex()}")
            elif kind not in (0, 1):
                for _ in range(2 if kind in (0x11, 0x15) else 1):
                    r.varint()

    def _acknowledged(self, at: Level, r: Reader, kind: int) -> None:
        top, _, more, size = r.varint(), r.varint(), r.varint(), r.varint()
        ranges = [(top - size, top)]
        for _ in range(more):
            top = ranges[-1][0] - r.varint() - 2
            ranges.append((top - r.varint(), top))
        for _ in range(3 if kind == 3 else 0):
            r.varint()
        at.unacked = {n: frames for n, frames in at.unacked.items() if not any(low <= n <= high for low, high in ranges)}

    def _wait(self, condition: Callable[[], bool]) -> None:
        while not condition():
            if self.patience <= 0:
                raise QuicError("nothing comes any more")
            self._receive()

    # ---- Streams

    def open(self) -> int:
        """A new stream of ours for both directions."""
        number = 4 * len(self.streams)
        self.streams[number] = Assembly()
        self.sent[number] = 0
        return number

    def write(self, stream: int, data: bytes, fin: bool = False) -> None:
        for at in range(0, max(len(data), 1), 1000):
            part, offset = data[at:at + 1000], self.sent[stream]
            last = fin and at + 1000 >= len(data)
            self._send(2, bytes([0x0E | last]) + varint(stream) + varint(offset) + varint(len(part)) + part)
            self.sent[stream] += len(part)

    def read(self, stream: int, size: int) -> bytes:
        """So many bytes; fewer when the other side ends the stream before."""
        s = self.streams[stream]
        self._wait(lambda: len(s.bytes) - s.taken >= size or len(s.bytes) == s.size)
        return s.take(min(size, len(s.bytes) - s.taken))

    def close(self) -> None:
        self._send(2, b"\x1d\0\0", again=False)
        self.socket.close()


def ack(numbers: set[int]) -> bytes:
    """An ACK frame for the latest of them."""
    ranges: list[list[int]] = []
    for n in sorted(numbers, reverse=True):
        if ranges and ranges[-1][0] == n + 1:
            ranges[-1][0] = n
        elif len(ranges) == 32:
            break
        else:
            ranges.append([n, n])
    out = b"\x02" + varint(ranges[0][1]) + b"\0" + varint(len(ranges) - 1) + varint(ranges[0][1] - ranges[0][0])
    for above, (low, high) in zip(ranges, ranges[1:]):
        out += varint(above[0] - high - 2) + varint(high - low)
    return out
