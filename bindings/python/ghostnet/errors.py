"""The exceptions that the package raises."""
from typing import Any, Mapping


class Error(Exception):
    """The base class of all errors. `code` is the node's error code, such as "NOT_FOUND"."""

    def __init__(self, detail: str, code: str = "SYSTEM") -> None:
        super().__init__(detail)
        self.code = code


class Invalid(Error):
    """An argument is malformed or exceeds a limit."""


class NotFound(Error):
    """The key, value, space, file or name does not exist."""


class Exists(Error):
    """A file, name, port or data folder is already in use, or a job that must run once has been started before."""


class Conflict(Error):
    """The condition of a write does not hold, or another write has replaced a held key."""


class LockLost(Error):
    """A lock has ended before its release, so another machine may hold it now."""


class Denied(Error):
    """The API token or the node lacks the required right."""


class Stale(Error):
    """A watch cannot resume from its cursor. Discard your copy of the keys and watch again with `after=0`."""


class Timeout(Error, TimeoutError):
    """The operation did not finish in time. A write may still have taken effect."""


class Unavailable(Error):
    """The node is not running, has closed the connection, or cannot reach a peer."""


class Incomplete(Unavailable):
    """A joined space has never synced, so its replica cannot tell which keys exist. Nothing was written."""


INCOMPLETE = "this replica is incomplete"  # The node's message for Incomplete starts with this text.
ONLY_OWN = "the default space has no such key, but"  # The node's message starts so if an own key has the missing key's name.
_CLASSES: dict[str, type[Error]] = {
    "INVALID": Invalid, "MALFORMED": Invalid, "LIMIT": Invalid,
    "NOT_FOUND": NotFound,
    "EXISTS": Exists, "LOCKED": Exists, "IN_USE": Exists,
    "CONFLICT": Conflict,
    "AUTH": Denied, "REFUSED": Denied, "PERMISSION": Denied,
    "STALE": Stale, "EXPIRED": Stale,
    "TIMEOUT": Timeout,
    "CLOSED": Unavailable, "UNREACHABLE": Unavailable,
}
# The HTTP layer refuses some requests with a problem document that has no error code.
_CODES_BY_STATUS = {400: "INVALID", 408: "TIMEOUT", 413: "LIMIT", 414: "LIMIT", 431: "LIMIT", 503: "CLOSED"}


def from_code(code: str, detail: str) -> Error:
    """Returns the exception for one of the node's error codes."""
    if code == "UNREACHABLE" and detail.startswith(INCOMPLETE):
        return Incomplete(detail, code)
    return _CLASSES.get(code, Error)(detail, code)


def from_problem(problem: Mapping[str, Any]) -> Error:
    """Returns the exception for a problem document (RFC 9457)."""
    code = str(problem.get("code") or _CODES_BY_STATUS.get(problem.get("status", 0), "SYSTEM"))
    return from_code(code, problem.get("detail") or problem.get("title") or code)
