"""Stores sessions so that a machine which has missed a change cannot undo that change.

Such a machine still has the old session, and its next write would win. Two further keys therefore protect a session:

- NAME/ended marks a deleted session. No write of a session touches that key.
- NAME/changed has a copy of the last change. It is needed only if every request renews the session by writing it again.
  A renewal keeps the stamp of the value that it repeats, so the copy wins against a renewal of an older value.
"""
from __future__ import annotations

import base64
import contextlib
import pickle
import struct
import time
from typing import Any, NamedTuple

from . import errors
from ._blocking import Space
from ._cache import PICKLE_PROTOCOL, SESSIONS, Found, PickleStore, Secrets, does_not_fit, expiry_after, if_arrived, node_ttl
from ._http import Request, run_blocking
from .models import Delete, Put

ENDED, CHANGED = "/ended", "/changed"
# A cut-off machine can extend a session, so the protecting keys last longer than the session would have lasted.
PROTECTION_LIFETIMES = 2
# This trailer follows the pickle, whose last byte is always a dot. pickle.loads ignores it.
TRAILER, TRAILER_END = struct.Struct(">Qc"), b"!"


class Session(NamedTuple):
    pickled: bytes
    stamp: int  # The time of the last change in nanoseconds, or 0 if the value has no trailer.


def parse(data: bytes) -> Session:
    if not data.endswith(TRAILER_END):
        return Session(data, 0)
    return Session(data[:-TRAILER.size], TRAILER.unpack(data[-TRAILER.size:])[0])


def stamped(pickled: bytes, stamp: int) -> bytes:
    return pickled + TRAILER.pack(stamp, TRAILER_END)


def latest(found: Found | None, copy: Found | None) -> Session | None:
    """Returns a session with its last change. A value without a stamp has replaced the changes that have arrived so far."""
    if not found:
        return None
    session = parse(found[0])
    if not copy:
        return session
    change = parse(copy[0])
    if not session.stamp:
        return Session(session.pickled, change.stamp + 1)
    return change if change.stamp > session.stamp else session


def is_equal(session: Session, value: Any, pickled: bytes) -> bool:
    """Equal values can have different pickles."""
    with contextlib.suppress(Exception):  # The old value's class may be gone, and a comparison can raise too.
        return session.pickled == pickled or bool(pickle.loads(session.pickled) == value)
    return False


class SessionStore(PickleStore):
    """The sessions of a space. Only `get`, `has`, `save` and `end` know the protecting keys."""

    def __init__(self, space: Space, secrets: Secrets) -> None:
        super().__init__(space, SESSIONS, secrets)

    def _list(self, name: str) -> dict[str, Found | None]:
        """Reads a session and its protecting keys, normally with one request. An incomplete replica returns the keys that it has."""
        found: dict[str, Found | None] = {}
        query, has_more = {"prefix": name}, True
        while has_more:
            page = run_blocking(self._http.call(Request("GET", "/v1/spaces/{space}/entries", self._space.id, query=query)))
            for entry in page["entries"]:
                key = query["after"] = entry["key"]
                is_valid = key != name + ENDED and not self._was_cleared(entry["version"])
                found[key] = self._verify(key, base64.b64decode(entry["value_base64"])) if is_valid else None
            has_more = page["more"]
        return found

    def _load(self, key: str) -> Session | None:
        name = self._name_of(key)
        stored = self._list(name)
        if name + ENDED in stored:
            return None
        if name not in stored:  # This read raises an error if the session may only not have arrived yet.
            stored[name] = self._read(name)
        return latest(stored.get(name), stored.get(name + CHANGED))

    def get(self, key: str, default: Any = None) -> Any:
        session = self._load(key)
        return pickle.loads(session.pickled) if session else default

    def has(self, key: str) -> bool:
        return self._load(key) is not None

    def save(self, key: str, value: Any, seconds: float | None) -> bool:
        """Works like `put`, for a framework that also writes an unchanged session. Returns false if the session has ended."""
        name, expiry, pickled = self._name_of(key), expiry_after(seconds), pickle.dumps(value, PICKLE_PROTOCOL)
        stored = self._list(name)
        if name + ENDED in stored:
            return False
        old = latest(stored.get(name), stored.get(name + CHANGED))
        if old is None:  # No machine can renew an earlier value of a new session, so it needs no copy.
            self._put(name, self._seal(name, stamped(pickled, time.time_ns()), expiry), expiry)
        elif is_equal(old, value, pickled) or expiry <= time.time():
            self._put(name, self._seal(name, stamped(pickled, old.stamp or 1), expiry), expiry)
        else:
            data, lifetime = stamped(pickled, max(time.time_ns(), old.stamp + 1)), expiry - time.time()
            self._space.batch([Put(each, self._seal(each, data, time.time() + lasts), node_ttl(lasts))
                               for each, lasts in ((name, lifetime), (name + CHANGED, PROTECTION_LIFETIMES * lifetime))])
        return True

    def end(self, key: str, lifetime: float) -> None:
        """Deletes a session for good, even if it has not arrived yet. `lifetime` is the application's default in seconds."""
        name = self._name_of(key)
        found = if_arrived(self._read, name)
        lifetime = max(lifetime, found[1] - time.time() if found else 0)
        deletions = [Delete(name), Delete(name + CHANGED)]
        try:
            self._space.batch([Put(name + ENDED, b"", node_ttl(PROTECTION_LIFETIMES * lifetime)), *deletions])
        except errors.Error as error:
            if not does_not_fit(error):
                raise
            self._space.batch(deletions)  # A user must be able to log out of a full store.
