#!/usr/bin/env python3
"""spaces_vectors.py - docs/protocol/spaces.md, "Spaces", written down a second time, checks tests/vectors/spaces.json.

Only Python's standard library and the arithmetic of seal_vectors.py. With --write the file is written anew.
"""
import base64
import hashlib
import json
import pathlib
import sys

sys.path.insert(0, str(pathlib.Path(__file__).parent))
from seal_vectors import BASE, L, aead_seal, ed25519_public, ed25519_verifies, edwards_times, little, siphash, xchacha  # noqa: E402

FILE = pathlib.Path(__file__).resolve().parent.parent / "vectors" / "spaces.json"
OWNER, WRITER, READ_KEY, SEAL_KEY = b"s" + bytes(31), b"w" + bytes(31), b"r" + bytes(31), b"k" + bytes(31)
NOW = 1_800_000_000_000


def blake(*parts, key=b""):
    return hashlib.blake2b(b"".join(parts), digest_size=32, key=key).digest()


def sign(seed, message):
    """RFC 8032, section 5.1.6."""
    h = hashlib.sha512(seed).digest()
    a = little(h[:32]) & ~7 & (2**255 - 1) | 2**254
    r = little(hashlib.sha512(h[32:] + message).digest()) % L
    x, y = edwards_times(r, BASE)
    point = (y | (x & 1) << 255).to_bytes(32, "little")
    k = little(hashlib.sha512(point + ed25519_public(seed) + message).digest()) % L
    sig = point + ((r + k * a) % L).to_bytes(32, "little")
    assert ed25519_verifies(ed25519_public(seed), message, sig)
    return sig


SPACE, BY = ed25519_public(OWNER), ed25519_public(WRITER)


def entry(seed, version, key, value, flags=0, expires=0):
    body = (bytes([1, flags]) + ed25519_public(seed) + version.to_bytes(8, "big") + expires.to_bytes(8, "big")
            + bytes([len(key)]) + key + len(value).to_bytes(4, "big") + value)
    return body + sign(seed, b"ghostnet/1 k" + SPACE + blake(body))


def grouped(version, key, value, seen=()):
    """An entry of format 2 with the author 1 and the salt 00..0f."""
    return (bytes([2, 0]) + BY + version.to_bytes(8, "big") + bytes(8) + bytes([len(key)]) + key + len(value).to_bytes(4, "big")
            + value + (1).to_bytes(8, "big") + bytes(range(16)) + bytes([len(seen)])
            + b"".join(author.to_bytes(8, "big") + known.to_bytes(8, "big") for author, known in seen))


def subtrees(indexes):
    """RFC 9162, section 2.1.1."""
    left = 1 << (len(indexes) - 1).bit_length() - 1
    return indexes[:left], indexes[left:]


def tree_hash(entries, indexes):
    return blake(entries[indexes[0]]) if len(indexes) == 1 else blake(b"\0", *(tree_hash(entries, s) for s in subtrees(indexes)))


def missing_hashes(entries, indexes, present):
    if not present & set(indexes):
        return tree_hash(entries, indexes)
    return b"" if len(indexes) == 1 else b"".join(missing_hashes(entries, s, present) for s in subtrees(indexes))


def group(entries, present):
    size, indexes = bytes([len(entries)]), range(len(entries))
    return (b"\3" + size + sum(1 << i for i in present).to_bytes(8, "big")
            + sign(WRITER, b"ghostnet/1 b" + SPACE + size + tree_hash(entries, indexes)) + missing_hashes(entries, indexes, present)
            + b"".join(len(entries[i]).to_bytes(3, "big") + entries[i] for i in sorted(present)))


def grant(seq, until, name):
    body = bytes([1]) + BY + seq.to_bytes(8, "big") + until.to_bytes(8, "big") + bytes([len(name)]) + name
    return body + sign(OWNER, b"ghostnet/1 g" + SPACE + blake(body))


def text(data):
    return base64.b32encode(data).decode().lower().rstrip("=")


def place(key):
    return blake(key, key=SPACE)[:16]


def mark(session, data):
    return little(siphash(session, data))


def split(session, entries):
    """The record about everything."""
    out = bytes([1, 0])
    for digit in range(16):
        there = [e for k, e in entries if place(k)[0] >> 4 == digit]
        total = sum(int.from_bytes(blake(e), "big") for e in there) % 2**256
        out += (mark(session, len(there).to_bytes(8, "big") + total.to_bytes(32, "big")) if there else 0).to_bytes(8, "big")
    return out


def fill(data):
    return data + b"\x80" + bytes(-(len(data) + 1) % 32)


def hide_name(name):
    iv = hashlib.blake2b(name, digest_size=24, key=blake(b"ghostnet/1 i", SPACE, key=SEAL_KEY)).digest()
    return iv + xchacha(blake(b"ghostnet/1 n", SPACE, key=SEAL_KEY), iv, fill(name))


def hide_value(name, value, random):
    hidden = hide_name(name)
    nonce = hashlib.blake2b(random + bytes([len(hidden)]) + hidden + value, digest_size=24,
                            key=blake(b"ghostnet/1 o", SPACE, key=SEAL_KEY)).digest()
    return nonce + aead_seal(blake(b"ghostnet/1 d", SPACE, key=SEAL_KEY), nonce, hidden, fill(value))


def vectors():
    version = NOW << 11
    one, gone = entry(WRITER, version + 1, b"key", b"value"), entry(OWNER, version + 2, b"old", b"", 1, NOW // 1000)
    rights = grant(1, 2**53 - 1, b"alice")
    session = bytes(range(16))
    proof = blake(b"ghostnet/1 s", b"\x01", SPACE, SPACE, BY, key=READ_KEY)
    nonce = session[:5] + b"gn4gn/3gn/2"
    hello = b"\x01" + proof + nonce + NOW.to_bytes(8, "big") + bytes(8)
    clock = BY + sign(WRITER, b"ghostnet/1 w" + SPACE + BY + SPACE + nonce + NOW.to_bytes(8, "big"))
    five = [grouped(version + 1 + i, b"abcde"[i:i + 1], b"value") for i in range(5)]
    items = {
        "an entry": one,
        "a tombstone": gone,
        "an entry of format 2 that has seen a version of the author 2": grouped(version + 1, b"key", b"value", [(2, version)]),
        "a group of the keys a to e": group(five, set(range(5))),
        "that group with only the key c": group(five, {2}),
        "a grant": rights,
        "where the entry lies": place(b"key"),
        "the split of a set of these two, under the key 00..0f": split(session, [(b"key", one), (b"old", gone)]),
        "the list of its range of one digit": bytes([2, 1, place(b"key")[0] & 0xf0, 1])
        + (int.from_bytes(place(b"key")[:5], "big") >> 4 & 0xffffffff).to_bytes(4, "big")
        + (version + 1).to_bytes(7, "big") + (mark(session, blake(one)) & 0xffff).to_bytes(2, "big"),
        "HELLO of who begins, without writers": b"\x01" + len(hello).to_bytes(3, "big") + hello,
        "CLOCK of the writer, 1800000000000, to the owner, whose nonce starts with 00..04": b"\x0a" + len(clock).to_bytes(3, "big") + clock,
        "a hidden name": hide_name(b"key"),
        "a hidden name of 32 bytes": hide_name(b"0123456789abcdef0123456789abcdef"),
        "a hidden value, random bytes 00..17": hide_value(b"key", b"value", bytes(range(24))),
    }
    assert place(b"key")[0] >> 4 != place(b"old")[0] >> 4
    link = f"ghostspace:{text(SPACE)}?read={text(READ_KEY)},write={text(WRITER + rights)},peer={text(BY)}@127.0.0.1:4747"
    sealed = f"ghostspace:{text(SPACE)}?read={text(READ_KEY)},seal={text(SEAL_KEY)}"
    keep = f"ghostspace:{text(SPACE)}?read={text(READ_KEY)},seal="
    return ([{"name": name, "bytes": data.hex()} for name, data in items.items()]
            + [{"name": "a ticket", "text": link}, {"name": "a ticket to read a sealed space", "text": sealed},
               {"name": "a ticket to keep it", "text": keep}])


def main():
    want = vectors()
    if "--write" in sys.argv:
        FILE.write_text(json.dumps(want, indent=2) + "\n", encoding="utf-8")
    for one, other in zip(want, json.loads(FILE.read_text(encoding="utf-8")), strict=True):
        if one != other:
            raise SystemExit(f"spaces.json: {one['name']} does not hold")
    print(f"{len(want)} vectors hold")


if __name__ == "__main__":
    main()
