"""A session engine for Django, which uses the space of the ghostnet.django.Cache that SESSION_CACHE_ALIAS names.

    SESSION_ENGINE = "ghostnet.django_sessions"
"""
from __future__ import annotations

from typing import Any

from django.conf import settings
from django.contrib.sessions.backends.base import CreateError, SessionBase, UpdateError
from django.core.cache import caches
from django.core.exceptions import ImproperlyConfigured

from . import _sessions
from .django import Cache

__all__ = ["SessionStore"]


def _open_sessions() -> tuple[_sessions.SessionStore, str]:
    """Returns the store, and the prefix that separates the sites that share a space."""
    cache = caches[settings.SESSION_CACHE_ALIAS]
    if not isinstance(cache, Cache):
        raise ImproperlyConfigured(f"ghostnet's sessions need the backend ghostnet.django.Cache in CACHES[{settings.SESSION_CACHE_ALIAS!r}]")
    return cache._sessions, f"{cache.key_prefix}:"


class SessionStore(SessionBase):
    """Uses no conditional write, so a login never waits for another machine."""

    _session_key: str | None

    def load(self) -> dict[str, Any]:
        """Lets errors propagate, because a missing session would make Django delete the user's cookie."""
        store, prefix = _open_sessions()
        data = store.get(prefix + self.session_key) if self.session_key else None
        if data is None:
            self._session_key = None
        return data or {}

    def exists(self, session_key: str | None) -> bool:
        store, prefix = _open_sessions()
        return bool(session_key and store.has(prefix + session_key))

    def create(self) -> None:
        self._session_key = self._get_new_session_key()
        self.save(must_create=True)
        self.modified = True

    def save(self, must_create: bool = False) -> None:
        data = self._get_session(no_load=must_create)  # Loading resets the key of a session that has ended.
        if self.session_key is None:
            return self.create()
        if self.exists(self.session_key) == must_create:
            raise CreateError if must_create else UpdateError
        store, prefix = _open_sessions()
        store.put(prefix + self.session_key, data, self.get_expiry_age())

    def delete(self, session_key: str | None = None) -> None:
        if session_key := session_key or self.session_key:
            store, prefix = _open_sessions()
            store.end(prefix + session_key, self.get_session_cookie_age())

    @classmethod
    def clear_expired(cls) -> None:
        """Does nothing, because the node removes expired sessions."""


# A server imports its engine when it starts. A shared node must run from then on, so that a machine without visitors stays in sync.
if settings.configured and settings.SESSION_ENGINE == __name__:
    _open_sessions()
