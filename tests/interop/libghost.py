"""libghost.py - a client of the ghostnet network, written from docs/protocol alone, as a second implementation.

It finds nodes, writes and reads records, and fetches files. It answers nobody, so it introduces itself to nobody (no SELF).
Python's standard library, libsodium, and libquic.py beside this. Comments name the headings of those pages.
"""
import base64
import hashlib
import ipaddress
import os
import socket
import time
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Union

from libquic import Connection, Reader, call, sign, verify

Value = Union[None, int, bytes, "list[Value]"]
PING, FIND_NODE, GET, PUT, GET_PROVIDERS = 1, 2, 3, 4, 5
OK, NOT_FOUND = 0, 1
IMMUTABLE, MUTABLE, PROVIDER = 1, 2, 3
WANT_TOKEN = 1
REPLICAS = 16
LEAF, GROUP = 16384, 256


class Refused(Exception):
    pass


def blake(size: int, data: bytes, key: bytes = b"") -> bytes:
    return hashlib.blake2b(data, digest_size=size, key=key).digest()


def hour() -> bytes:
    return (int(time.time()) // 3600).to_bytes(8, "big")


def text_of(raw: bytes) -> str:
    return base64.b32encode(raw).decode().lower().rstrip("=")


def id_of(text: str) -> bytes:
    return base64.b32decode(text.upper() + "====")


# ---- Encoding: MessagePack, shortest forms ----------------------------------------------------------------------------

def pack(v: Value) -> bytes:
    if v is None:
        return b"\xc0"
    if isinstance(v, list):
        return (bytes([0x90 + len(v)]) if len(v) < 16 else b"\xdc" + len(v).to_bytes(2, "big")) + b"".join(map(pack, v))
    number, size = (v, None) if isinstance(v, int) else (len(v), 0)
    if size is None and number < 128:
        return bytes([number])
    for power, head in enumerate((0xCC, 0xCD, 0xCE, 0xCF) if size is None else (0xC4, 0xC5, 0xC6)):
        if number < 1 << (8 << power):
            return bytes([head]) + number.to_bytes(1 << power, "big") + (b"" if isinstance(v, int) else v)
    raise ValueError(v)


def unpack(r: Reader) -> Value:
    head = r.uint(1)
    if head < 0x80:
        return head
    if head == 0xC0:
        return None
    if 0xC4 <= head <= 0xC6:
        return r.take(r.uint(1 << head - 0xC4))
    if 0xCC <= head <= 0xCF:
        return r.uint(1 << head - 0xCC)
    if 0x90 <= head < 0xA0 or head == 0xDC:
        return [unpack(r) for _ in range(head & 15 if head < 0xA0 else r.uint(2))]
    raise Refused(f"a byte {head:#x} where a value begins")


# ---- Contacts ---------------------------------------------------------------------------------------------------------

@dataclass
class Contact:
    id: bytes
    address: tuple[str, int]
    epoch_key: bytes = bytes(32)
    signed: bool = False  # the node itself has proved that the epoch key is its own
    token: bytes = bytes(16)  # the source token that it gave us
    write_tokens: dict[int, bytes] = field(default_factory=dict)  # by the first 4 bits of the target


def contacts_of(raw: "Value", size: int) -> list[Contact]:
    out = []
    for at in range(0, len(raw or b""), size):
        one = raw[at:at + size]
        out.append(Contact(one[:32], (str(ipaddress.ip_address(one[64:-2])), int.from_bytes(one[-2:], "big")), one[32:64]))
    return out


# ---- Sealed datagrams, messages ---------------------------------------------------------------------------------------

class Client:
    def __init__(self, network: str = "ghostnet", secret: bytes = b"", hidden: bool = False, patience: float = 1) -> None:
        """`patience`: how many times slower than usual the nodes may be."""
        self.hidden, self.patience = hidden, patience
        self.net_id = blake(16, network.encode(), blake(32, secret))
        self.seed = os.urandom(32)
        self.id = call("crypto_sign_seed_keypair", 32, bytes(64), self.seed)
        self.secret = os.urandom(32)
        self.key = call("crypto_scalarmult_base", 32, self.secret)
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.settimeout(0.5 * patience)
        self.known: dict[bytes, Contact] = {}

    def _keys(self, to: Contact) -> list[bytes]:
        """Keys: of queries, of replies."""
        kx = blake(64, call("crypto_scalarmult", 32, self.secret, to.epoch_key) + self.key + to.epoch_key)
        who = self.net_id + to.id
        return [blake(32, b"ghostnet/1 q" + who, kx[32:]), blake(32, b"ghostnet/1 r" + who, kx[:32])]

    def _tag_key(self, to: Contact) -> bytes:
        """Packets; Hidden networks: a tag for one answerer and one hour."""
        return blake(16, b"ghostnet/1 h" + to.id + hour() if self.hidden else b"ghostnet/1 n", self.net_id)

    def _packet(self, to: Contact, body: bytes) -> bytes:
        """Packets: QUERY, a probe when the epoch key is not known."""
        probe = to.epoch_key == bytes(32)
        header = b"\x04\x01" + (bytes(4) if probe else blake(16, to.epoch_key)[:4]) + to.token + self.key + os.urandom(16)
        tag = call("crypto_shorthash", 8, header, len(header), self._tag_key(to))
        if probe:
            return (header + tag).ljust(416, b"\x55")
        text = (bytes([not to.signed]) + len(body).to_bytes(2, "big") + body).ljust(416 - 78 - 16, b"\0")
        return header + tag + call("crypto_aead_xchacha20poly1305_ietf_encrypt", len(text) + 16, None, text, len(text),
                                   header[:54], 54, None, (header + tag)[54:], self._keys(to)[0])

    def _learn(self, to: Contact, record: bytes, who: bytes) -> None:
        """Keys: an epoch record, which its signer has to have made for this network."""
        if to.id not in (who, b"") or not verify(who, b"ghostnet/1 e" + self.net_id + who + record[:40], record[40:]):
            raise Refused("an epoch record that is not signed by the node")
        if abs(time.time() - int.from_bytes(record[32:40], "big") - 11.5 * 3600) > 12.5 * 3600:
            raise Refused("an epoch record out of its time")
        to.id, to.epoch_key, to.signed = who, record[:32], True

    @staticmethod
    def _open(packet: bytes, key: bytes) -> bytes:
        return call("crypto_aead_xchacha20poly1305_ietf_decrypt", len(packet) - 34 - 16, None, None, packet[34:],
                    len(packet) - 34, packet[:10], 10, packet[10:34], key)

    def _reply(self, to: Contact, packet: bytes) -> bytes:
        r = Reader(self._open(packet, self._keys(to)[1]))
        flags = r.uint(1)
        r.take(r.uint(1))  # how the node sees our address
        token = r.take(16)
        if flags & 1:
            record = r.take(104)
            if record[:32] != to.epoch_key:
                raise Refused("the record of another epoch key")
            self._learn(to, record, to.id)
        if not to.signed:
            raise Refused("nobody has signed the epoch key")
        to.token = token
        return r.take(r.uint(2))

    def exchange(self, to: Contact, body: bytes) -> bytes:
        """The initiator's states: a body there, a body back; whatever else comes in between changes nothing."""
        for _ in range(6):
            packet = self._packet(to, body)
            self.socket.sendto(packet, to.address)
            until = time.monotonic() + 0.5 * self.patience
            while time.monotonic() < until:
                try:
                    answer, source = self.socket.recvfrom(2048)
                except TimeoutError:
                    break
                if source != to.address or answer[2:10] != packet[54:62] or answer[1] != 1:
                    continue
                if answer[0] == 5:
                    return self._reply(to, answer)
                if answer[0] == 6:
                    text = self._open(answer, blake(32, b"ghostnet/1 y", self.net_id)) if self.hidden else answer[10:]
                    self._learn(to, text[32:136], text[:32])
                elif answer[0] == 7:
                    to.token = answer[10:26]
                break
        raise Refused(f"{to.address} does not answer")

    def ask(self, to: Contact, method: int, target: bytes, *arguments: Value, flags: int = 0) -> "list[Value]":
        """Queries, Replies: status, write token, contacts, value."""
        txid = os.urandom(8)
        raw = self.exchange(to, pack([txid, method, flags, target, *arguments]))
        return self._heard(to, target, txid, raw)

    def _heard(self, to: Contact, target: bytes, txid: bytes, raw: bytes) -> "list[Value]":
        reply = unpack(Reader(raw))
        if reply[0] != txid:
            raise Refused("the answer to another query")
        reply += [None] * (6 - len(reply))
        if reply[2]:
            to.write_tokens[target[0] >> 4] = reply[2]
        return [reply[1], contacts_of(reply[3], 70), reply[5]]

    # ---- Routing: the closest that answer, one query at a time

    def join(self, address: tuple[str, int], node: bytes = b"") -> None:
        """Makes the acquaintance of one node, and through it of the neighbours of our id."""
        first = Contact(node, address)
        self.ask(first, PING, bytes(32))
        self.known[first.id] = first
        for _ in self.lookup(self.id, FIND_NODE):
            pass

    def lookup(self, target: bytes, method: int, *arguments: Value) -> "Iterator[tuple[Contact, Value]]":
        """Every node that answered, with the value that it gave, until the closest have."""
        distance = lambda c: int.from_bytes(c.id, "big") ^ int.from_bytes(target, "big")
        asked: set[bytes] = set()
        while left := [c for c in sorted(self.known.values(), key=distance)[:REPLICAS] if c.id not in asked]:
            asked.add(left[0].id)
            try:
                status, contacts, value = self.ask(left[0], method, target, *arguments, flags=WANT_TOKEN)
            except Refused:
                del self.known[left[0].id]
                continue
            for c in contacts:
                self.known.setdefault(c.id, c)
            yield left[0], value if status == OK else None

    # ---- Records

    def put(self, record: list[Value], target: bytes) -> int:
        """Writes it to the closest nodes; how many have acknowledged."""
        closest = [c for c, _ in self.lookup(target, FIND_NODE)]
        closest.sort(key=lambda c: int.from_bytes(c.id, "big") ^ int.from_bytes(target, "big"))
        written = [self.ask(c, PUT, target, c.write_tokens[target[0] >> 4], pack(record)) for c in closest[:REPLICAS]]
        return sum(reply[0] == OK for reply in written)

    @staticmethod
    def expiry() -> int:
        return int(time.time()) + 3600

    def put_value(self, value: bytes) -> str:
        target = blake(32, value)
        if not self.put([IMMUTABLE, 1, self.expiry(), value], target):
            raise Refused("nobody stored it")
        return text_of(target)

    def get_value(self, key: str) -> bytes:
        for _, record in self.lookup(id_of(key), GET, IMMUTABLE):
            if record and blake(32, value := unpack(Reader(record))[3]) == id_of(key):
                return value
        raise KeyError(key)

    def put_key(self, key: str, value: bytes, seq: int) -> int:
        """Salts in use: a key of our own space."""
        salt = b"k" + key.encode()
        record = [MUTABLE, 1, self.id, salt, seq, self.expiry(), 0, value]
        start = pack(record + [bytes(64)])[:-66]
        return self.put(record + [sign(self.seed, b"ghostnet/1 m" + blake(32, start))], blake(32, self.id + salt))

    def get_key(self, space: bytes, key: str) -> tuple[int, bytes]:
        salt, best = b"k" + key.encode(), (0, b"")
        for _, raw in self.lookup(blake(32, space + salt), GET, MUTABLE):
            record = unpack(Reader(raw)) if raw else [0]
            if record[:4] == [MUTABLE, 1, space, salt] and verify(space, b"ghostnet/1 m" + blake(32, raw[:-66]), record[8]):
                best = max(best, (record[4], record[7]))
        if not best[0]:
            raise KeyError(key)
        return best

    # ---- QUIC connections

    def connect(self, to: Contact) -> Connection:
        label = lambda name: blake(32, name, self.net_id)
        cid, key = os.urandom(10), label(b"ghostnet/1 quic initial id")
        cid += blake(32, cid, blake(32, to.id + hour(), key) if self.hidden else key)[:8]
        mixed = blake(32, cid, label(b"ghostnet/1 quic initial keys"))[:20]
        return Connection(to.address, "ghostnet/1", self.seed, to.id, cid, mixed, 10 * self.patience)

    def ask_on_stream(self, to: Contact, method: int, target: bytes, *arguments: Value, flags: int = 0) -> "list[Value]":
        """Streams: for what does not fit a datagram."""
        txid, connection = os.urandom(8), self.connect(to)
        stream = connection.open()
        connection.write(stream, b"\x01" + pack([txid, method, flags, target, *arguments]), fin=True)
        raw = connection.read(stream, 70000)
        connection.close()
        return self._heard(to, target, txid, raw)

    # ---- Files

    def providers(self, content: bytes) -> list[Contact]:
        found: dict[bytes, Contact] = {}
        for _, records in self.lookup(content, GET_PROVIDERS):
            for raw in records or []:
                kind, version, what, node, addresses, expiry, signature = unpack(Reader(raw))
                good = [kind, version, what] == [PROVIDER, 1, content] and expiry > time.time()
                if good and verify(node, b"ghostnet/1 p" + blake(32, raw[:-66]), signature):
                    v4 = [a for a in addresses if len(a) == 6]
                    found[node] = Contact(node, (str(ipaddress.ip_address(v4[0][:4])), int.from_bytes(v4[0][4:], "big")))
        return list(found.values())

    def fetch(self, link: str) -> bytes:
        content = id_of(link.removeprefix("ghost:").split("?")[0])
        discovery_key = hashlib.blake2b(b"ghostnet/2 file discovery", digest_size=32, key=content).digest()
        for provider in self.providers(discovery_key):
            proof = hashlib.blake2b(b"ghostnet/2 file proof" + self.id + provider.id, digest_size=16, key=content).digest()
            connection = self.connect(provider)
            stream = FileStream(connection)
            info = stream.request(FILE_INFO, 0, discovery_key + bytes(8) + proof)
            length, root = int.from_bytes(info[:8], "big"), info[8:40]
            if blake(32, b"ghostnet/1 file" + info[:40]) != content:
                raise Refused("the length and root of another file")
            leaves = (length + LEAF - 1) // LEAF
            data = b""
            for first in range(0, leaves, GROUP):
                count = min(GROUP, leaves - first)
                reply = stream.request(FILE_RANGE, WANT_PROOF, discovery_key + first.to_bytes(4, "big") + count.to_bytes(4, "big") + proof)
                data += check_group(reply, first, count, leaves, root)
            connection.close()
            if len(data) != length:
                raise Refused("not as long as promised")
            return data
        raise KeyError(link)


FILE_INFO, FILE_RANGE, WANT_PROOF = 1, 2, 1


class FileStream:
    """Files, Frames: a stream of file requests, whose replies arrive in uncompressed frames."""

    def __init__(self, connection: Connection) -> None:
        self.connection, self.stream, self.unread = connection, connection.open(), b""
        offer = bytes([2, FILE_INFO, 0, 0]) + b"ghostnet/1 offer of frames, v1:\0" + bytes(24)
        connection.write(self.stream, b"\x02" + offer)
        if connection.read(self.stream, 8) != b"frames/1":
            raise Refused("the provider has not accepted the offer of frames")

    def read(self, size: int) -> bytes:
        while len(self.unread) < size:
            head = self.connection.read(self.stream, 8)
            if len(head) < 8 or head[:4] != head[4:]:
                raise Refused("a frame is truncated, or is compressed although the offer did not allow that")
            self.unread += self.connection.read(self.stream, int.from_bytes(head[:4], "big"))
        data, self.unread = self.unread[:size], self.unread[size:]
        return data

    def request(self, operation: int, flags: int, arguments: bytes) -> bytes:
        self.connection.write(self.stream, bytes([2, operation, flags, 0]) + arguments)
        head = self.read(8)
        if head[2] != OK:
            raise Refused(f"status {head[2]}")
        return self.read(int.from_bytes(head[4:], "big"))


def check_group(raw: bytes, first: int, count: int, leaves: int, root: bytes) -> bytes:
    """Files, File requests: the bytes of a whole group, once its proof leads to the root."""
    r = Reader(raw)
    uncles, hashes = r.uint(1), r.uint(2)
    uncle, leaf = [r.take(32) for _ in range(uncles)], [r.take(32) for _ in range(hashes)]
    data = raw[r.at:]
    sha = lambda text: hashlib.sha256(text).digest()
    if leaf != [sha(data[i:i + LEAF]) for i in range(0, len(data), LEAF)] or hashes != count:
        raise Refused("leaves that are not as proved")
    width, padding, at, end = 1, bytes(32), first, leaves
    while width < leaves:
        if width < GROUP:
            leaf += [padding] * (len(leaf) % 2)
            leaf = [sha(leaf[i] + leaf[i + 1]) for i in range(0, len(leaf), 2)]
        else:
            sibling = at ^ 1
            other = uncle.pop(0) if sibling < end else padding
            leaf = [sha(other + leaf[0] if at & 1 else leaf[0] + other)]
        padding, at, end, width = sha(padding + padding), at // 2, (end + 1) // 2, width * 2
    if leaf != [root] or uncle:
        raise Refused("the proof does not lead to the root")
    return data
