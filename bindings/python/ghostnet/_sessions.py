"""Stores sessions so that a machine which has missed a change cannot undo that change.

Such a machine still has the old session, and its next write would win. Two further keys therefore protect a session:

- NAME/ended marks a deleted session. No write of a session touches that key.
- NAME/changed has a copy of the last change. It is needed only if every request renews the session by writing it again.
  A renewal keeps the stamp of the value that it repeats, so the copy wins against a renewal of an older value.
"""
from __future__ import annotations

import contextlib
import pickle
import struct
import time
from typing import Any, NamedTuple

from . import errors
from ._blocking import Space
from ._cache import PICKLE_PROTOCOL, SESSIONS, PickleStore, Secrets, does_not_fit, expiry_after, if_arrived, node_ttl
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


def is_equal(session: Session, value: Any, pickled: bytes) -> bool:
    """Equal values can have different pickles."""
    with contextlib.suppress(Exception):  # The old value's class may be gone, and a comparison can raise too.
        return session.pickled == pickled or bool(pickle.loads(session.pickled) == value)
    return False


class SessionStore(PickleStore):
    """The sessions of a space. Only `get`, `has`, `save` and `end` know the protecting keys."""

    def __init__(self, space: Space, secrets: Secrets) -> None:
        super().__init__(space, SESSIONS, secrets)

    def _latest(self, name: str) -> Session | None:
        """Returns the session with its last change, even if it has ended."""
        found = self._read(name)
        if not found:
            return None
        session = parse(found[0])
        copy = if_arrived(self._read, name + CHANGED) if session.stamp else None
        return max(session, parse(copy[0]), key=lambda each: each.stamp) if copy else session

    def _first_stamp(self, name: str) -> int:
        """Returns the stamp for a value that was written without one. That value has replaced the changes that have arrived so far."""
        copy = if_arrived(self._read, name + CHANGED)
        return parse(copy[0]).stamp + 1 if copy else 1

    def _has_ended(self, name: str) -> bool:
        return if_arrived(self._space.get, name + ENDED) is not None

    def _load(self, key: str) -> Session | None:
        name = self._name_of(key)
        session = self._latest(name)
        return session if session and not self._has_ended(name) else None

    def get(self, key: str, default: Any = None) -> Any:
        session = self._load(key)
        return pickle.loads(session.pickled) if session else default

    def has(self, key: str) -> bool:
        return self._load(key) is not None

    def save(self, key: str, value: Any, seconds: float | None) -> bool:
        """Works like `put`, for a framework that also writes an unchanged session. Returns false if the session has ended."""
        name, expiry, pickled = self._name_of(key), expiry_after(seconds), pickle.dumps(value, PICKLE_PROTOCOL)
        old = if_arrived(self._latest, name)
        if old is None and self._has_ended(name):
            return False
        if old is None:  # No machine can renew an earlier value of a new session, so it needs no copy.
            self._put(name, self._seal(name, stamped(pickled, time.time_ns()), expiry), expiry)
        elif is_equal(old, value, pickled) or expiry <= time.time():
            self._put(name, self._seal(name, stamped(pickled, old.stamp or self._first_stamp(name)), expiry), expiry)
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
