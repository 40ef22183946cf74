"""Stores signed pickles in a space, for the adapters of Django and Flask.

A value consists of an HMAC-SHA-256, the expiry as a big-endian double (Unix time, or infinity), and the pickle. The HMAC covers
the key in the space, the expiry and the pickle. The prefix "1/" in the key is the number of this format.
"""
from __future__ import annotations

import contextlib
import functools
import hashlib
import hmac
import logging
import math
import pickle
import random
import struct
import time
import weakref
from typing import Any, Callable, Iterable, Iterator, Mapping, Sequence, TypeVar

from . import errors
from ._blocking import Space
from ._bulk import read_keys, write_batch
from ._http import Request, Transport, run_blocking, version_of, whole_seconds

CACHE, SESSIONS = "cache/1/", "sessions/1/"
MISSING: Any = object()
MAC_BYTES = 32
EXPIRY = struct.Struct(">d")
PICKLE_PROTOCOL = 5  # The protocol is fixed, because the machines may run different versions of Python.
TTL_MAX = 100 * 365 * 86400
CONTENTION_SECONDS = 30  # An update fails if other writers have kept changing its key for this long.

SKIP_ABOVE = 2 / 3
# Rate limiters keep their counts in small values, and would admit every attempt if those values were skipped.
SMALL_BYTES, SKIP_SMALL_ABOVE = 1024, 0.9
RECLAIM_ABOVE = 0.6  # By itself, a large store frees expired keys only when it is three quarters full.
WARN_AGAIN_BELOW = 0.5
MEASURE_SECONDS, RECLAIM_SECONDS = 1, 10
MEASURES_PER_ROOM = 256  # A process also measures when it has written this fraction of the room.
ENTRY_OVERHEAD = 512
# A batch has at most this many keys, because a full store accepts no more than 1,024 deletions at once.
BATCH_KEYS = 1000
BATCH_BYTES = 2 << 20  # A batch ends with the value that takes it to this size. The node's limit is 4 MiB.
CLEARED = "cleared"  # The version of this key under a prefix is the time of the last `clear`.
CLEARED_SECONDS = 1  # A process reads that key at most this often.

log = logging.getLogger("ghostnet")
T = TypeVar("T")
Found = tuple[bytes, float]  # A pickle and its expiry.
Secrets = Callable[[], Sequence[str | bytes]]  # The first secret signs, and all of them verify.


class StoreGauge:
    """Follows the use of one node's store, with few requests. Threads may race here, which costs only a further request."""

    def __init__(self) -> None:
        self._share = 0.0
        self._allowance = 0.0  # The bytes that may be written before the next measurement.
        self._measured_at = self._reclaimed_at = -math.inf
        self._has_warned = False

    @property
    def is_due(self) -> bool:
        """True if `admits` will measure the store, which must then have all values that were admitted."""
        return self._allowance < 0 or time.monotonic() - self._measured_at >= MEASURE_SECONDS

    def admits(self, http: Transport, size: int) -> bool:
        """Returns false if a cached value must leave the remaining room to sessions."""
        if self.is_due:
            self._measure(http)
        if self._share <= (SKIP_SMALL_ABOVE if size < SMALL_BYTES else SKIP_ABOVE):
            self._allowance -= size + ENTRY_OVERHEAD
            return True
        if not self._has_warned:
            self._has_warned = True
            log.warning("the cache skips large values, because the node's store is more than two thirds full. Sessions are still stored. "
                        "Raise spaces-max, free disk space, or use shorter timeouts")
        return False

    def _measure(self, http: Transport) -> None:
        report = run_blocking(http.call(Request("GET", "/v1/spaces")))
        used, room = report.get("store_used"), report.get("store_room")  # Both are null for a token that may read no space.
        self._share, self._allowance = (used / room, room / MEASURES_PER_ROOM) if used and room else (0, math.inf)
        self._measured_at = time.monotonic()
        self._has_warned &= self._share >= WARN_AGAIN_BELOW
        if self._share > RECLAIM_ABOVE and self._measured_at - self._reclaimed_at >= RECLAIM_SECONDS:
            self._reclaimed_at = self._measured_at
            run_blocking(http.call(Request("POST", "/v1/storage/reclaim")))


class LastClear:
    """Follows the last `clear` of one prefix. A local `clear` has deleted its values, so the delay affects only values that arrive later."""

    def __init__(self) -> None:
        self.version = 0
        self.read_at = -math.inf


_clears: weakref.WeakKeyDictionary[Transport, dict[tuple[str, str], LastClear]] = weakref.WeakKeyDictionary()
_gauges: weakref.WeakKeyDictionary[Transport, StoreGauge] = weakref.WeakKeyDictionary()


def expiry_after(seconds: float | None) -> float:
    return math.inf if seconds is None else time.time() + seconds


def node_ttl(seconds: float) -> float | None:
    """The node counts whole seconds, and could otherwise remove the key a second early."""
    return None if seconds == math.inf else min(seconds + 1, TTL_MAX)


def does_not_fit(error: errors.Error) -> bool:
    return error.code in ("NO_SPACE", "LIMIT")


@contextlib.contextmanager
def unless_full() -> Iterator[None]:
    """Lets a deletion succeed without its mark. A full store accepts no value that is on its way either."""
    try:
        yield
    except errors.Error as error:
        if not does_not_fit(error):
            raise


def if_arrived(read: Callable[[str], T], name: str) -> T | None:
    """Reads a key that only protects another one. An incomplete replica may lack that key, as a cut-off machine does."""
    try:
        return read(name)
    except errors.Incomplete:
        return None


@functools.lru_cache(maxsize=16)
def signer_of(secret: str | bytes) -> hmac.HMAC:
    key = hashlib.sha256(b"ghostnet/1 cache " + (secret.encode() if isinstance(secret, str) else secret)).digest()
    return hmac.new(key, digestmod="sha256")


def sign(secret: str | bytes, name: str, expiry: bytes, pickled: bytes) -> bytes:
    signer = signer_of(secret).copy()
    signer.update(b"%s\0%s" % (name.encode(), expiry))
    signer.update(pickled)
    return signer.digest()


def seal(secret: str | bytes, name: str, pickled: bytes, expiry: float) -> bytes:
    packed = EXPIRY.pack(expiry)
    return b"".join((sign(secret, name, packed, pickled), packed, pickled))


def verify(secrets: Sequence[str | bytes], name: str, stored: bytes) -> Found | None:
    """Returns None if the value is forged or expired."""
    mac, packed, pickled = stored[:MAC_BYTES], stored[MAC_BYTES:MAC_BYTES + EXPIRY.size], stored[MAC_BYTES + EXPIRY.size:]
    for secret in secrets:
        if hmac.compare_digest(mac, sign(secret, name, packed, pickled)):
            expiry = EXPIRY.unpack(packed)[0]
            return (pickled, expiry) if expiry > time.time() else None
    return None


class PickleStore:
    """The Python objects under one prefix of a space. A value with a wrong signature counts as missing."""

    def __init__(self, space: Space, prefix: str, secrets: Secrets) -> None:
        if space.id == "own":
            raise errors.Invalid("invalid space 'own': expected a replicated space, because any node can read a node's own keys", "INVALID")
        self._space, self._prefix, self._secrets = space, prefix, secrets
        self._http = space._aio._http
        self._gauge = _gauges.setdefault(self._http, StoreGauge())
        self._last_clear = _clears.setdefault(self._http, {}).setdefault((space.id, prefix), LastClear())

    def _name_of(self, key: str) -> str:
        """The hash hides session ids from the space's readers, and removes the limit on a key's length."""
        return self._prefix + hashlib.sha256(key.encode(errors="surrogatepass")).hexdigest()

    def _seal(self, name: str, pickled: bytes, expiry: float) -> bytes:
        return seal(self._secrets()[0], name, pickled, expiry)

    def _encode(self, name: str, value: Any, expiry: float) -> bytes:
        return self._seal(name, pickle.dumps(value, PICKLE_PROTOCOL), expiry)

    def _verify(self, name: str, stored: bytes) -> Found | None:
        return verify(self._secrets(), name, stored)

    def _fetch(self, name: str, latest: bool = False) -> tuple[bytes, int]:
        """Returns a value and its version, which is 0 for a missing key."""
        try:
            request = Request("GET", "/v1/kv/{space}/{key}", self._space.id, name, query={"latest": 1} if latest else {})
            value, head = run_blocking(self._http.fetch(request))
        except errors.NotFound:
            return b"", 0
        return value, version_of(head)

    def _fetch_many(self, names: list[str]) -> list[tuple[str, bytes, int]]:
        """Returns the name, the value and the version of each key that exists."""
        return run_blocking(read_keys(self._http, self._space.id, names))

    def _was_cleared(self, version: int) -> bool:
        """A machine that was cut off can deliver a value from before the last `clear`."""
        last, now = self._last_clear, time.monotonic()
        if now - last.read_at >= CLEARED_SECONDS:
            mark = if_arrived(self._fetch, self._prefix + CLEARED)
            last.version, last.read_at = mark[1] if mark else 0, now
        return version < last.version

    def _read_versioned(self, name: str, latest: bool = False) -> tuple[Found | None, int]:
        stored, version = self._fetch(name, latest)
        is_present = version != 0 and not self._was_cleared(version)
        return self._verify(name, stored) if is_present else None, version

    def _read(self, name: str) -> Found | None:
        return self._read_versioned(name)[0]

    def _put(self, name: str, stored: bytes, expiry: float, if_version: int | None = None) -> None:
        seconds = expiry - time.time()
        if seconds > 0:
            self._space.put(name, stored, ttl=node_ttl(seconds), if_version=if_version)
        elif if_version is None:
            self._erase([name])
        elif if_version != 0:
            self._delete(name, if_version)

    def _erase(self, names: list[str]) -> None:
        """Also deletes a value that has not arrived yet, and therefore never waits for a sync."""
        run_blocking(write_batch(self._http, self._space.id, [{"key": name, "delete": True} for name in names], [],
                                 {"delete_missing": 1, "independent": 1}))

    def _delete(self, name: str, if_version: int | None = None) -> bool:
        try:
            self._space.delete(name, if_version=if_version)
        except errors.NotFound:
            return False
        return True

    def _drop_stale(self, names: list[str]) -> None:
        """Reads first, because the deletion of a missing key waits for a sync after a restart."""
        self._remove([name for name, _, _ in self._fetch_many(names)])

    def _remove(self, names: list[str]) -> None:
        for at in range(0, len(names), BATCH_KEYS):
            try:
                self._erase(names[at:at + BATCH_KEYS])
            except errors.Error as error:
                if not does_not_fit(error):
                    raise
                for name in names[at:at + BATCH_KEYS]:  # A full store refuses only the marks for missing keys.
                    self._remove_one(name)

    def _remove_one(self, name: str) -> bool:
        if self._read(name):
            return self._delete(name)  # Only one of several concurrent callers succeeds.
        with unless_full():
            self._erase([name])
        return False

    def get(self, key: str, default: Any = None) -> Any:
        found = self._read(self._name_of(key))
        return pickle.loads(found[0]) if found else default

    def read_many(self, keys: Iterable[str]) -> dict[str, bytes]:
        """Returns the pickles of those keys that have a value."""
        keys_by_name, secrets = {self._name_of(key): key for key in keys}, self._secrets()
        return {keys_by_name[name]: found[0] for name, stored, version in self._fetch_many(list(keys_by_name))
                if not self._was_cleared(version) and (found := verify(secrets, name, stored))}

    def has(self, key: str) -> bool:
        return self._read(self._name_of(key)) is not None

    def put(self, key: str, value: Any, seconds: float | None) -> None:
        """Stores a value, or raises an error. None means that the value never expires."""
        name, expiry = self._name_of(key), expiry_after(seconds)
        self._put(name, self._encode(name, value, expiry), expiry)

    def cache(self, key: str, value: Any, seconds: float | None) -> bool:
        """Works like `put`, but returns false if the store lacks room. The old value is deleted if the new value is not stored."""
        failures = self.cache_many({key: value}, seconds)
        if error := failures.get(key):
            raise error
        return not failures

    def cache_many(self, values: Mapping[str, Any], seconds: float | None) -> dict[str, errors.Error | None]:
        """Works like `cache`. Maps each key that was not stored to the error that says why it does not fit, or to None if it was skipped."""
        if seconds is not None and seconds <= 0:
            self.delete_many(values)
            return {}
        keys_by_name, expiry, secret = {self._name_of(key): key for key in values}, expiry_after(seconds), self._secrets()[0]
        failures: dict[str, errors.Error | None] = {}
        batch: list[tuple[str, bytes]] = []
        size = 0
        for name, key in keys_by_name.items():
            stored = seal(secret, name, pickle.dumps(values[key], PICKLE_PROTOCOL), expiry)
            if batch and (len(batch) == BATCH_KEYS or size >= BATCH_BYTES or self._gauge.is_due):
                failures |= self._put_all(batch, expiry)
                batch, size = [], 0
            if self._gauge.admits(self._http, len(stored)):
                batch.append((name, stored))
                size += len(stored)
            else:
                failures[name] = None
        failures |= self._put_all(batch, expiry)
        if failures:
            self._drop_stale(list(failures))
        return {keys_by_name[name]: error for name, error in failures.items()}

    def _put_all(self, batch: list[tuple[str, bytes]], expiry: float) -> dict[str, errors.Error]:
        """Returns the errors of the values that do not fit. A batch fails as a whole, so its halves are then tried."""
        try:
            if len(batch) == 1:
                self._put(*batch[0], expiry)
            elif batch:
                ttl = whole_seconds(node_ttl(max(expiry - time.time(), 0))) or 0  # 0 means that the keys never expire.
                operations = [{"key": name, "size": len(stored), "ttl": ttl} for name, stored in batch]
                run_blocking(write_batch(self._http, self._space.id, operations, [stored for _, stored in batch], {"independent": 1}))
        except errors.Error as error:
            if not does_not_fit(error):
                raise
            middle = len(batch) // 2
            return self._put_all(batch[:middle], expiry) | self._put_all(batch[middle:], expiry) if middle else {batch[0][0]: error}
        return {}

    def delete(self, key: str) -> bool:
        """Returns true if this call has deleted a value. A value that is still on its way from another machine is deleted too."""
        return self._remove_one(self._name_of(key))

    def delete_many(self, keys: Iterable[str]) -> None:
        """Works like `delete`."""
        self._remove(list(dict.fromkeys(map(self._name_of, keys))))

    def clear(self) -> None:
        """Writes the mark last, because it is under the prefix, and because the deletions make room for it."""
        try:
            self._space.delete_prefix(self._prefix)
        finally:
            with unless_full():
                self._last_clear.version = self._space.put(self._prefix + CLEARED, b"").version

    def _swap(self, key: str, change: Callable[[Found | None], Found | None]) -> bool:
        """Atomically replaces a pickle and its expiry with the result of `change`. Returns false if that result is None."""
        name, started = self._name_of(key), time.monotonic()
        has_retried = False
        while True:
            found, version = self._read_versioned(name, latest=True)
            changed = change(found)
            if changed is None:
                return False
            try:
                self._put(name, self._seal(name, *changed), changed[1], version)
                return True
            except errors.Conflict:
                waited = time.monotonic() - started
                if waited > CONTENTION_SECONDS:
                    raise
                # The node keeps the key's turn for the first retry. A turn does not order the processes of one machine.
                if has_retried:
                    time.sleep(random.uniform(0, min(waited, 0.05)))
                has_retried = True

    def increment(self, key: str, delta: int, first_expiry: float | None) -> Any:
        """Returns the new value. A missing value counts as 0 and gets `first_expiry`, or gives MISSING if that is None."""
        result = MISSING

        def add_delta(found: Found | None) -> Found | None:
            nonlocal result
            if found:
                result, expiry = pickle.loads(found[0]) + delta, found[1]
            elif first_expiry is not None:
                result, expiry = delta, first_expiry
            else:
                return None
            return pickle.dumps(result, PICKLE_PROTOCOL), expiry

        return result if self._swap(key, add_delta) else MISSING

    def touch(self, key: str, seconds: float | None) -> bool:
        return self._swap(key, lambda found: (found[0], expiry_after(seconds)) if found else None)

    def add(self, key: str, value: Any, seconds: float | None) -> bool:
        """Tries the write first, because a failed claim does not delay the other machines as a read of the latest value does."""
        name, expiry = self._name_of(key), expiry_after(seconds)
        pickled = pickle.dumps(value, PICKLE_PROTOCOL)
        try:
            if expiry > time.time() + 1:  # `_put` does not check the condition of a value that has already expired.
                self._put(name, self._seal(name, pickled, expiry), expiry, 0)
                return True
        except errors.Conflict:
            if self._read(name):  # The failed write has brought the latest value, which may be forged, cleared or expired.
                return False
        except errors.Error as error:
            may_have_written = isinstance(error, (errors.Timeout, errors.Unavailable))
            if not may_have_written and self._read(name):  # A member that cannot write still knows that the key exists.
                return False
            raise
        return self._swap(key, lambda found: None if found else (pickled, expiry_after(seconds)))
