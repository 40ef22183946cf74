#!/usr/bin/env python3
"""gossip_vectors.py - docs/protocol/topics.md, "Topics", written down a second time, checks tests/vectors/gossip.json.

The file is written by tests/unit/overlay/test_gossip_vectors.c; here only Python's standard library is used.
"""
import hashlib
import json
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent))
from seal_vectors import ed25519_public, ed25519_verifies  # noqa: E402

FILE = pathlib.Path(__file__).resolve().parent.parent / "vectors" / "gossip.json"
TOPIC, WALL = b"\x55" * 32, 1800000000
LABEL = b"ghostnet/1 g"


def u32(n):
    return n.to_bytes(4, "big")


def var(n):
    return bytes([n]) if n < 128 else bytes([n % 128 + 128]) + var(n // 128)


def main():
    v = {name: bytes.fromhex(text) for name, text in json.loads(FILE.read_text()).items()}
    publisher = ed25519_public(b"\x07" * 32)
    numbers = u32(WALL) + u32(1) + u32(WALL)  # session, number, at
    head = b"\x0a" + TOPIC[:8] + b"\x00" + publisher + numbers
    message = v["message"]
    signature, data = message[len(head):len(head) + 64], message[len(head) + 64:]
    message_id = hashlib.blake2b(LABEL + TOPIC + publisher + numbers + data, digest_size=32).digest()
    feed = hashlib.blake2b(publisher + u32(WALL) + b"ghostnet/1 feed", digest_size=32).digest()[:8]
    claims = {
        "ask": v["ask"] == b"\x03" + TOPIC[:8] + b"\x00" + TOPIC + u32(2**32 - 1) + b"\x00",
        "yes": v["yes"] == b"\x04" + TOPIC[:8] + u32(2**32 - 1) + b"\x00",
        "message": message.startswith(head) and data == b"hello",
        "greeting": v["greeting"] == b"\x10" + TOPIC[:8] + u32(0) + feed + b"\x00" + var(2),
        "note": v["note"] == (1).to_bytes(8, "big") + bytes([2 | 4 | 8]) + var(300) + var(70000) + var(5),
        "id": v["id"] == message_id,
        "signature": ed25519_verifies(publisher, LABEL + message_id, signature),
        "a changed message is refused": not ed25519_verifies(publisher, LABEL + bytes(32), signature),
    }
    for name, holds in claims.items():
        if not holds:
            print(f"gossip.json: {name} is not as docs/protocol/topics.md says")
    print(f"{len(claims)} claims checked, {sum(not holds for holds in claims.values())} problems")
    sys.exit(0 if all(claims.values()) else 1)


main()
