"""The asyncio interface. The blocking classes in the top-level package have the same methods and share this code."""
from __future__ import annotations

import asyncio
import base64
import contextlib
import os
import ssl
import urllib.parse
import warnings
from typing import Any, Callable, Generic, Iterable, Literal, TypeVar

from . import _streams, errors
from ._bulk import read_keys, write_batch
from ._child import ChildPeer, start_peer
from ._holds import DEFAULT_TTL, Announcement, Hold, Holder
from ._http import Connection, Request, Transport, deadline_after, header_of, version_of, whole_seconds
from ._locks import Lock, now
from ._mirror import Mirror
from ._native import NativePeer, Options
from ._shared import SharedPeer
from ._streams import Server
from .models import (Change, ConflictSide, Delete, Entry, File, FolderEntry, FolderInfo, FolderMember, FolderProblem, KeyInfo, KeyWrite, Listing,
                     LostWrite, Member, MemberHealth, Message, Name, Offer, PeerEvent, PeerInfo, Provider, Put, Rekey, RekeyMember, Revocation,
                     ShareProgress, SpaceInfo, Status, TokenInfo, Takeover, TopicInfo, Transfer, TrashedFile, Voter, Writer, Written, decode)

__all__ = ["Announcement", "Client", "Folder", "Hold", "Lock", "Mirror", "Peer", "Server", "Space", "Stream"]

T = TypeVar("T")
KeyT = TypeVar("KeyT", KeyInfo, Entry)
ClientT = TypeVar("ClientT", bound="Client")
PeerT = TypeVar("PeerT", bound="Peer")
Path = str | os.PathLike[str]


def _to_bytes(value: bytes | str) -> bytes:
    return value if type(value) is bytes else value.encode() if isinstance(value, str) else memoryview(value).tobytes()


def _patterns(only: str | Iterable[str] | None) -> list[str] | None:
    return None if only is None else [only] if isinstance(only, str) else list(only)


def _condition(if_version: int | None) -> dict[str, str]:
    if if_version is None:
        return {}
    return {"If-Match": f'"{if_version}"'} if if_version else {"If-None-Match": "*"}


def _path_fields(path: Path) -> dict[str, Any]:
    """Escapes the path, so that file names that are not valid UTF-8 can be sent as JSON."""
    if not path:  # An unset variable must not share the working directory.
        raise errors.Invalid("the path must not be empty. For the working directory, pass '.'", "INVALID")
    return {"path": urllib.parse.quote(os.fsencode(os.path.abspath(path))), "escaped": True}


def _exclude_fields(path: Path, exclude: str | Iterable[str] | None, exclude_from: Path | None) -> dict[str, Any]:
    """Returns only the given fields, because a node that does not know a field rejects the request."""
    fields: dict[str, Any] = {"exclude": patterns} if (patterns := _patterns(exclude)) else {}
    if exclude_from is not None:
        with open(exclude_from, "rb") as file:  # Text mode would change a carriage return that belongs to a pattern.
            data = file.read()
        fields["exclude_text"] = data.decode("utf-16" if data[:2] in (b"\xff\xfe", b"\xfe\xff") else "utf-8")
        if data.endswith(b"\n") and not fields["exclude_text"].endswith("\n"):  # `echo >>` has appended a pattern.
            raise errors.Invalid(f"the last line of {exclude_from} appears to be UTF-8 in a UTF-16 file. Type it again in an editor", "INVALID")
    if fields and os.path.basename(os.fspath(path).rstrip("/")) in (".", ".."):  # The folder's own name is then not matched.
        fields["path"] = _path_fields(path)["path"] + "/."
    if fields:
        fields["exclude_base"] = os.fsencode(path).decode(errors="replace")
    return fields


def _share_query(path: Path, exclude_from: Path | None) -> dict[str, str]:
    """Returns this process's umask, and whether the file of patterns is the folder's own."""
    query: dict[str, str] = {}
    with contextlib.suppress(OSError), open("/proc/self/status", "rb") as status:  # os.umask would change the umask of all threads.
        query = {"umask": line.split()[1].decode() for line in status if line.startswith(b"Umask:")}
    if exclude_from is not None and os.path.realpath(os.path.dirname(exclude_from)) == os.path.realpath(path):
        query["exclude_own"] = "1-"
    return query


def _target_fields(path: Path | None, delete: bool, reuse: Path | None) -> dict[str, Any]:
    if delete and not path:  # An empty path would name the working directory.
        raise errors.Invalid(f"invalid path {path!r}: delete=True requires the path of a folder", "INVALID")
    return {**({} if path is None else _path_fields(path or ".")), **({"delete": True} if delete else {}),
            **({} if reuse is None else {"reuse": os.fsdecode(os.path.abspath(reuse))})}


def _relative_path_fields(path: Path | None) -> dict[str, Any]:
    return {} if path is None else {"path": urllib.parse.quote(os.fsencode(path)), "escaped": True}


def _peer_list(peers: Iterable[str]) -> list[str]:
    result = [peers] if isinstance(peers, str) else list(peers)
    if not result:
        raise ValueError("cannot share with an empty list of peers")
    return result


def _content_id(link: str) -> str:
    return link.strip().removeprefix("ghost:").partition("?")[0].partition("/")[0]


# These two functions avoid the constructors of the frozen classes, which would take most of the time of a large listing.
# A field that the node omits keeps the default of its class.
def _key_info(item: dict[str, Any]) -> KeyInfo:
    vars(info := object.__new__(KeyInfo)).update(item)
    return info


def _entry(item: dict[str, Any]) -> Entry:
    item["value"] = base64.b64decode(item.pop("value_base64"))
    vars(entry := object.__new__(Entry)).update(item)
    return entry


async def _rekey(http: Transport, request: Request) -> Rekey:
    report = await http.call(request)
    return decode(Rekey, report, members=[decode(RekeyMember, member) for member in report["members"]],
                  unused_tickets=[decode(Writer, ticket, revoked=True) for ticket in report["unused_tickets"]])


def _rekey_body(without: Iterable[str], include: Iterable[str], exact: bool, dry_run: bool, **options: int | None) -> dict[str, Any]:
    ids = [[peers] if isinstance(peers, str) else list(peers) for peers in (without, include)]
    return {"without": ids[0], "with": ids[1], "exact": exact, "dry_run": dry_run, **{k: v for k, v in options.items() if v}}


async def _invite(http: Transport, body: dict[str, Any], ttl: float | None) -> str:
    if ttl == 0:
        raise errors.Invalid("invalid ttl 0: expected a positive number of seconds", "INVALID")
    return str((await http.call(Request("POST", "/v1/invitations", body={**body, "ttl_s": whole_seconds(ttl)})))["ticket"])


class Stream(Generic[T]):
    """A sequence of changes, messages, events or providers. Iterate over the stream, and close it afterwards.

    Iteration ends only when the stream is closed, or after the last provider. If the node ends the stream or stops, an error is raised.
    """

    def __init__(self, connection: Connection) -> None:
        self._connection = connection

    async def _read(self, deadline: float | None) -> T:
        raise NotImplementedError

    async def _read_event(self, deadline: float | None) -> tuple[str, dict[str, Any]]:
        event = await self._connection.read_object(deadline)
        if "type" not in event:
            raise errors.Unavailable("the node has ended the stream", "CLOSED")
        if event["type"] == "refused":
            raise errors.from_code(event["data"]["error"], event["data"]["detail"])
        return event["type"], event["data"]

    async def next(self, timeout: float | None = None) -> T:
        """Returns the next item. Raises Timeout after `timeout` seconds, and the stream then stays usable."""
        if self._connection.closed:
            raise errors.Unavailable("the stream is closed", "CLOSED")
        return await self._read(deadline_after(timeout))

    def close(self) -> None:
        """Ends the stream. Another task or thread that is iterating over the stream leaves its loop."""
        self._connection.close()

    def __aiter__(self) -> Stream[T]:
        return self

    async def __anext__(self) -> T:
        try:
            return await self.next()
        except errors.Unavailable:
            if self._connection.closed:
                raise StopAsyncIteration from None
            raise

    async def __aenter__(self) -> Stream[T]:
        return self

    async def __aexit__(self, *exception: object) -> None:
        self.close()


class _Watch(Stream[Change]):
    def __init__(self, connection: Connection, space: Space, renewals: bool) -> None:
        super().__init__(connection)
        self._space, self._renewals = space, renewals
        self._pending: dict[str, Any] | None = None  # Keeps a change if the task is cancelled while reading its value.

    async def _value_of(self, change: dict[str, Any]) -> bytes | None:
        """Returns the new value, or None if a later change has already replaced it."""
        if change["deleted"] or change["value"] is not None:
            return _to_bytes(change["value"] or "")
        if "value_base64" in change:
            return base64.b64decode(change["value_base64"])
        try:  # Events omit long values.
            entry = await self._space.entry(change["key"])
        except errors.NotFound:
            return None
        # A renewal changes the version too, and no later change follows if the watch omits renewals.
        may_be_renewed = not self._renewals and len(entry.value) == change["size"]
        return entry.value if may_be_renewed or entry.version == change["version"] else None

    async def _read(self, deadline: float | None) -> Change:
        while True:
            while self._pending is None:
                kind, data = await self._read_event(deadline)
                if kind == "dropped":
                    raise errors.Error(f"the watch was read too slowly and lost {data['events']} changes", "FULL")
                if kind == "kv.caught_up":
                    return Change("", b"", False, 0, 0, "", 0, data["cursor"])
                self._pending = data if kind == "kv.changed" else None
            value = await self._value_of(self._pending)
            change, self._pending = self._pending, None
            if value is not None:
                return decode(Change, change, value=value)


class _Subscription(Stream[Message]):
    def __init__(self, connection: Connection, topic: str, on_dropped: Callable[[int], object] | None) -> None:
        super().__init__(connection)
        self._topic = topic
        self._on_dropped = on_dropped
        self._dropped = 0  # Events that the node has dropped since the last message, because the stream was read too slowly.
        self._pending: dict[str, Any] | None = None  # Keeps a message if a read times out before its payload has arrived.

    async def _read(self, deadline: float | None) -> Message:
        while self._pending is None:
            kind, data = await self._read_event(deadline)
            if kind == "dropped":
                self._dropped += data["events"]
                if self._on_dropped is not None:
                    self._on_dropped(data["events"])
            self._pending = data if kind == "message" else None
        data = self._pending
        if "raw_size" in data:
            payload = await self._connection.read_raw(data["raw_size"], deadline)
        else:
            payload = data["text"].encode() if "text" in data else bytes.fromhex(data["hex"])
        missed, self._dropped, self._pending = data["missed"] + self._dropped, 0, None
        return decode(Message, data, data=payload, missed=missed, topic=data.get("topic", self._topic))


class _PeerEvents(Stream[PeerEvent]):
    def __init__(self, connection: Connection) -> None:
        super().__init__(connection)
        self._present: set[str] = set()

    def _update(self, peer: PeerInfo, is_listed: bool) -> PeerEvent | None:
        """A routing table keeps a silent peer until it has a replacement, so silence counts as leaving."""
        is_present = is_listed and peer.state != "silent"
        if is_present == (peer.id in self._present):
            return None
        self._present ^= {peer.id}
        return PeerEvent("joined" if is_present else "left", peer)

    async def _read(self, deadline: float | None) -> PeerEvent:
        while True:
            kind, data = await self._read_event(deadline)
            if kind == "dropped":
                raise errors.Error(f"the events were read too slowly, and {data['events']} were lost", "FULL")
            if kind.startswith("peer.") and (event := self._update(decode(PeerInfo, data), kind != "peer.removed")):
                return event


class _Providers(Stream[Provider]):
    async def _read(self, deadline: float | None) -> Provider:
        line = await self._connection.read_object(deadline)
        if "provider" in line:
            return decode(Provider, line["provider"])
        self.close()
        raise errors.Unavailable("the lookup has found no further provider", "CLOSED")


class Space:
    """A set of keys. Values are bytes, and a str is stored as UTF-8.

    Writes accept these arguments:
    - `ttl` is the number of seconds until the key expires. The node's durations are rounded up to whole seconds.
    - `if_version` raises Conflict unless the key has that version. 0 requires a missing key. Connected members agree on the result.
    - `wait` raises Timeout unless that many replicas store the write within `timeout` seconds. The write is not undone.

    Until a joined space has synced once, a conditional write, a listing and the read of a missing key wait for that sync.
    They raise Incomplete if it does not finish soon. See `wait_synced` and `work_offline`.
    """

    def __init__(self, client: Client, id: str) -> None:
        self.id = id
        self._client = client  # The reference keeps an embedded peer running.
        self._http = client._http

    def __repr__(self) -> str:
        return f"Space({self.id!r})"

    async def entry(self, key: str, *, ticket: str | None = None, latest: bool = False) -> Entry:
        """Returns a key's value, version and writer, or raises NotFound. `ticket` reads a public, sealed space as a non-member.

        `latest` asks the other members for the result of their last conditional write. Use it before a write with `if_version`.
        """
        query = {"writers": 1, "latest": 1} if latest else {"writers": 1}
        value, head = await self._http.fetch(Request("GET", "/v1/kv/{space}/{key}", self.id, key, query=query,
                                                     headers={"X-Ghost-Ticket": ticket}))
        name, written_ms = header_of(head, "x-ghost-writer-name"), header_of(head, "x-ghost-written-ms")
        return Entry(key, value, version_of(head), int(header_of(head, "x-ghost-expires") or 0), header_of(head, "x-ghost-writer"),
                     name and urllib.parse.unquote(name), int(written_ms) if written_ms else None)

    async def get(self, key: str) -> bytes | None:
        """Returns a key's value, or None if the key does not exist."""
        try:
            return (await self._http.fetch(Request("GET", "/v1/kv/{space}/{key}", self.id, key)))[0]
        except errors.NotFound as error:
            if str(error).startswith(errors.ONLY_OWN):
                warnings.warn(f"{key!r}: {error}", stacklevel=2)
            return None

    async def get_many(self, keys: Iterable[str]) -> dict[str, bytes]:
        """Returns the values of those keys that exist. Requires a replicated space.

        One request reads up to 1,000 keys with less than 512 KiB of values, at one moment. More keys need further requests.
        """
        found = await read_keys(self._http, self.id, [keys] if isinstance(keys, str) else list(keys))
        return {key: value for key, value, _ in found}

    async def put(self, key: str, value: bytes | str, *, ttl: float | None = None, if_version: int | None = None,
                  wait: int | None = None, timeout: float | None = None) -> Written:
        """Sets a key, and returns when the write is on disk.

        Any node of the network can read the keys of the space "own".
        """
        request = Request("PUT", "/v1/kv/{space}/{key}", self.id, key, query={"ttl": ttl, "wait": wait, "timeout": timeout},
                          headers=_condition(if_version), body=_to_bytes(value))
        return decode(Written, await self._http.call(request))

    async def delete(self, key: str, *, if_version: int | None = None, wait: int | None = None,
                     timeout: float | None = None) -> Written:
        """Deletes a key. Raises NotFound if a replicated space has no such key.

        If another machine wrote the value, the members keep an undo copy for 30 days.
        """
        request = Request("DELETE", "/v1/kv/{space}/{key}", self.id, key, query={"wait": wait, "timeout": timeout},
                          headers=_condition(if_version))
        return decode(Written, await self._http.call(request))

    async def delete_prefix(self, prefix: str, *, wait: int | None = None, timeout: float | None = None) -> int:
        """Deletes all keys that start with `prefix`, which must not be empty. Returns their number."""
        request = Request("DELETE", "/v1/kv/{space}", self.id, query={"prefix": prefix, "wait": wait, "timeout": timeout})
        return int((await self._http.call(request))["deleted"])

    async def batch(self, operations: Iterable[Put | Delete], *, wait: int | None = None,
                    timeout: float | None = None) -> list[int]:
        """Applies up to 4,096 operations to the local replica, either all or none. Returns the new versions.

        Only members can read the keys, unless the space is public.
        """
        encoded, values = [], []
        for operation in operations:
            fields: dict[str, Any]
            if isinstance(operation, Put):
                values.append(value := _to_bytes(operation.value))
                fields = {"key": operation.key, "size": len(value)}
                if operation.ttl is not None:
                    fields["ttl"] = whole_seconds(operation.ttl)
            else:
                fields = {"key": operation.key, "delete": True}
            if operation.if_version is not None:
                fields["if_version"] = operation.if_version
            encoded.append(fields)
        return await write_batch(self._http, self.id, encoded, values, {"wait": wait, "timeout": timeout})

    async def hold(self, key: str, value: bytes | str, *, ttl: float | None = None, if_version: int | None = None) -> Hold:
        """Sets a key that exists until the Hold is closed or the process ends. If the node crashes, the key expires after `ttl`.

        Any node of the network can read the keys of the space "own".
        """
        holder = self._client._holder()
        query = {"hold": 1, "ttl": ttl, "holder": holder and holder.number}
        connection = await self._http.stream(Request("PUT", "/v1/kv/{space}/{key}", self.id, key, query=query,
                                                     headers=_condition(if_version), body=_to_bytes(value)))
        try:
            first = await connection.read_object(deadline_after(self._http.timeout))
            hold = Hold(connection, decode(Written, first["held"]), self._client)
            if holder:
                holder.add(hold, max(ttl or DEFAULT_TTL, 2))
            return hold
        except BaseException:
            connection.close()
            raise

    async def lock(self, name: str, *, once: bool = False, timeout: float | None = None) -> Lock:
        """Waits for a lock that no other program holds on any member. The space needs voters (see `set_voters`).

        Raises Timeout after `timeout` seconds. With `once`, raises Exists if any member has started this job in the last 30 days.
        Only members can read the name, but a public space publishes the key that `once` writes.
        """
        holder = self._client._holder()
        query = {"once": int(once), "timeout": None if timeout is None else timeout or 1, "holder": holder and holder.number}
        request = Request("POST", "/v1/spaces/{space}/locks/{name}", self.id, name, query=query)
        request.may_wait_forever = timeout is None
        asked_at = now()
        connection = await self._http.stream(request)
        try:
            first = await connection.read_object(deadline_after(self._http.timeout))
            lock = Lock(connection, first, asked_at, request, self._http, self._client)
            if holder:
                holder.add(lock, DEFAULT_TTL)
            return lock
        except BaseException:
            connection.close()
            raise

    async def set_voters(self, voters: Iterable[str], *, force: bool = False) -> list[Voter]:
        """Names the members that grant locks, and ends all held locks. Each is an id, a name, a host name or "self".

        `force` proceeds without the unreachable members. Those machines must stay off.
        """
        body = {"voters": [voters] if isinstance(voters, str) else list(voters), "force": force}
        found = await self._http.call(Request("PUT", "/v1/spaces/{space}/voters", self.id, body=body))
        return [decode(Voter, voter) for voter in found["voters"]]

    async def _list(self, route: str, prefix: str, after: str, limit: int | None,
                    convert: Callable[[dict[str, Any]], KeyT], writers: bool = True) -> Listing[KeyT]:
        """Requests pages until the listing is complete or has `limit` entries."""
        found: Listing[KeyT] = Listing()
        more = True
        while more and (limit is None or len(found) < limit):
            query = {"prefix": prefix or None, "after": found[-1].key if found else after or None,
                     "limit": None if limit is None else min(limit - len(found), 1000), "writers": 1 if writers else None}
            page = await self._http.call(Request("GET", route, self.id, query=query))
            if page.get("damaged"):
                raise errors.Incomplete(f"{errors.INCOMPLETE}, because it was damaged. See 'ghostnet doctor'", "UNREACHABLE")
            if page.get("incomplete") and not page["offline"]:
                raise errors.Incomplete(f"{errors.INCOMPLETE}, because it has never synced. Call wait_synced or work_offline",
                                        "UNREACHABLE")
            found.cursor = found.cursor if found else page.get("cursor", 0)
            found.extend(map(convert, page["entries"]))
            more = page["more"]
        return found

    async def keys(self, prefix: str = "", *, after: str = "", limit: int | None = None) -> Listing[KeyInfo]:
        """Returns up to `limit` keys that start with `prefix` and sort after the key `after`, in sorted order."""
        return await self._list("/v1/kv/{space}", prefix, after, limit, _key_info)

    async def entries(self, prefix: str = "", *, after: str = "", limit: int | None = None) -> Listing[Entry]:
        """Works like `keys`, but also returns the values. Requires a replicated space."""
        return await self._list("/v1/spaces/{space}/entries", prefix, after, limit, _entry)

    async def watch(self, prefix: str = "", *, after: int | None = None, mark: bool = False, renewals: bool = True) -> Stream[Change]:
        """Starts to report changes to the keys that start with `prefix`.

        By default, only future changes are reported. `after=0` reports all existing keys first. The `cursor` of an
        earlier change or of a listing resumes there, or raises Stale. A slow reader misses only overwritten values.
        With `mark`, one item whose `caught_up` is true follows the changes that happened before the watch started.
        `renewals=False` omits the renewals of held keys, which change only the expiry time.

        For another node's keys, `prefix` must be one complete key. The watch reports its current value, and then polls every 5 seconds.
        """
        request = Request("GET", "/v1/kv/{space}/{key}", self.id, "watch",
                          query={"prefix": prefix or None, "after": after, "mark": 1 if mark else None, "renewals": None if renewals else 0})
        return _Watch(await self._http.events(request), self, renewals)

    async def publish(self, topic: str, data: bytes | str) -> int:
        """Sends up to 15 KiB, or 1 MiB with large values, to a topic. Returns the same count as Client.publish. Requires permission to write.

        Only members can read the message.
        """
        request = Request("POST", "/v1/spaces/{space}/topics/{topic}", self.id, topic, body=_to_bytes(data))
        return int((await self._http.call(request))["neighbours"])

    async def publish_lines(self, topic: str, lines: bytes | str) -> int:
        """Works like Client.publish_lines. Only members can read the messages."""
        request = Request("POST", "/v1/spaces/{space}/topics/{topic}/lines", self.id, topic, body=_to_bytes(lines))
        return int((await self._http.call(request))["neighbours"])

    async def subscribe(self, topic: str, *, on_dropped: Callable[[int], object] | None = None) -> Stream[Message]:
        """Works like Client.subscribe for a topic of this space. `topic` may be a pattern, such as "sensors/*"."""
        request = Request("GET", "/v1/spaces/{space}/topics/{topic}", self.id, topic, query={"raw": 1})
        return _Subscription(await self._http.events(request), topic, on_dropped)

    async def conflicts(self, prefix: str = "") -> list[LostWrite]:
        """Returns the writes that lost against a concurrent write, for the keys that start with `prefix`.

        The node that made a losing write lists it, and so does every node that received both writes. A conflict stays
        until it expires or is dismissed, even if the key is written again.
        """
        found: list[LostWrite] = []
        while True:
            query = {"prefix": prefix or None, "after": found[-1].key if found else None}
            page = await self._http.call(Request("GET", "/v1/spaces/{space}/conflicts", self.id, query=query))
            found.extend(decode(LostWrite, item, value=base64.b64decode(item["value_base64"])) for item in page["conflicts"])
            if not page["more"]:
                return found

    async def dismiss(self, key: str, *, version: int | None = None) -> int:
        """Discards a key's losing writes on this node, or only the write with `version`. Returns their number, or raises NotFound."""
        request = Request("DELETE", "/v1/spaces/{space}/conflicts/{key}", self.id, key, query={"version": version})
        return int((await self._http.call(request))["dismissed"])

    async def dismiss_all(self, prefix: str = "") -> int:
        """Discards the losing writes of the keys that start with `prefix` on this node, and returns their number."""
        dismissed, after = 0, None
        while True:
            query = {"prefix": prefix or None, "after": after}
            page = await self._http.call(Request("DELETE", "/v1/spaces/{space}/conflicts", self.id, query=query))
            dismissed, after = dismissed + page["dismissed"], page["last"]
            if not page["more"]:
                return dismissed

    async def history(self, prefix: str = "") -> list[KeyWrite]:
        """Returns the writes of the keys that start with `prefix`, sorted by key and version. A limited token gets Denied.

        Each key has its last write or deletion, and the earlier writes that the node's setting `storage.history` has kept.
        """
        found: list[KeyWrite] = []
        position = None
        while True:
            page = await self._http.call(Request("GET", "/v1/spaces/{space}/history", self.id, query={"prefix": prefix or None, "next": position}))
            for item in page["writes"]:
                is_undone = found and found[-1].key == item["key"] and item["version"] < found[-1].replaced_by
                if not is_undone:
                    found.append(decode(KeyWrite, item, value=base64.b64decode(item["value_base64"])))
            if not (position := page["next"]):
                return found

    async def mirror(self, prefix: str = "") -> Mirror:
        """Returns a copy of the keys that start with `prefix`, which stays up to date until it is closed."""
        async def load() -> Listing[Entry]:
            return await self._list("/v1/spaces/{space}/entries", prefix, "", None, _entry, writers=False)

        return Mirror(await load(), load, lambda after: self.watch(prefix, after=after, mark=True))

    async def wait_synced(self, timeout: float = 60) -> None:
        """Waits until a joined space has completed its first sync. Raises Timeout after `timeout` seconds."""
        await self._http.call(Request("GET", "/v1/spaces/{space}/synced", self.id, query={"timeout": max(timeout, 1)}))

    async def work_offline(self) -> None:
        """Uses the replica as it is before its first sync. A conditional write can then replace a value that has not arrived."""
        await self._http.call(Request("POST", "/v1/spaces/{space}/offline", self.id))

    async def ticket(self, right: Literal["read", "write", "owner", "keep"] = "read", *, name: str | None = None,
                     ttl: float | None = None, once: bool = False) -> str:
        """Returns a secret with which another node can join the space. `name` labels a new writer.

        Anyone who has the ticket can read the space, unless `right` is "keep". With `ttl` or `once`, the result is an invitation,
        which this node accepts for `ttl` seconds (by default seven days), and with `once` from one device only.
        """
        if ttl is not None or once:
            return await _invite(self._http, {"space": self.id, "right": right, "name": name, "once": once}, ttl)
        request = Request("POST", "/v1/spaces/{space}/tickets", self.id, body={"right": right, "name": name})
        return str((await self._http.call(request))["ticket"])

    async def members(self, *, ask: bool = False) -> list[Member]:
        """Returns up to 32 other members, with their lag and last contact. `ask` contacts and returns all recorded members."""
        query = {"ask": 1}
        while ask:
            found = await self._http.call(Request("GET", "/v1/spaces/{space}/members", self.id, query=query))
            if not found["pending"]:
                return [decode(Member, member) for member in found["members"]]
            query = {}
            await self._http.waiter.sleep(0.2)
        for replica in (await self._http.call(Request("GET", "/v1/replicas")))["replicas"]:
            if self.id in (replica["id"], replica["name"]) or (self.id == "_default" and replica.get("default")):
                return [decode(Member, member) for member in replica["members"]]
        raise errors.NotFound("this node is not a member of that space", "NOT_FOUND")

    async def health(self, *, timeout: float = 60) -> list[MemberHealth]:
        """Asks all members for a report on their machines. The list includes this node, and has the problems first."""
        found = await self._http.call(Request("GET", "/v1/spaces/{space}/health", self.id, query={"timeout": timeout}))
        return [decode(MemberHealth, member) for member in found["members"]]

    async def forget(self, member: str) -> None:
        """Stops reporting a member that was shut down permanently. This does not revoke the member."""
        await self._http.call(Request("DELETE", "/v1/spaces/{space}/members/{peer}", self.id, member))

    async def writers(self) -> list[Writer]:
        """Returns the writers that the owner has admitted."""
        response = await self._http.call(Request("GET", "/v1/spaces/{space}/writers", self.id))
        return [decode(Writer, writer) for writer in response["writers"]]

    async def rekey(self, without: Iterable[str], *, include: Iterable[str] = (), exact: bool = False, dry_run: bool = False,
                    joined_before: int | None = None, force: bool = False, skip_removed: bool = False) -> Rekey:
        """Locks the nodes with the ids `without` out of all later changes, and ends the old tickets.

        The ids in `include` get the key even if they are unconfirmed. With `exact`, no other member gets it.
        Members that were first seen up to the Unix time `joined_before` count as confirmed. Leaving out a running
        member requires `force` or `exact`. With `skip_removed`, `include` readmits no removed node.
        """
        body = _rekey_body(without, include, exact, dry_run, joined_before=joined_before, force=force, skip_removed=skip_removed)
        return await _rekey(self._http, Request("POST", "/v1/spaces/{space}/rekey", self.id, body=body))

    async def rekey_state(self) -> Rekey:
        """Returns all known members, and whether each has learned of the last rekey."""
        return await _rekey(self._http, Request("GET", "/v1/spaces/{space}/rekey", self.id))

    async def revoke(self, writer: str, *, erase: bool = False, force: bool = False) -> Revocation:
        """Revokes a writer by id or name. `erase` deletes its entries. `force` revokes even if they cannot be collected."""
        request = Request("DELETE", "/v1/spaces/{space}/writers/{writer}", self.id, writer,
                          query={"erase": int(erase), "force": int(force), "report": 1})
        return decode(Revocation, await self._http.call(request))

    async def leave(self, force: bool = False) -> str | None:
        """Leaves the space and deletes the local replica. Unless `force` is true, the node first saves its unsent writes and its
        conflicts in a file. Returns the path of that file, or None."""
        left = await self._http.call(Request("DELETE", "/v1/spaces/{space}", self.id, query={"force": int(force), "report": 1}))
        return str(left["file"]) if left and left["file"] else None


def _folder_info(document: dict[str, Any]) -> FolderInfo:
    return decode(FolderInfo, document, problems=[decode(FolderProblem, item) for item in document["problems"]],
                  members=[decode(FolderMember, item) for item in document["members"]])


class Folder:
    """A directory that the node keeps equal to those of the folder's other members."""

    def __init__(self, client: Client, id: str) -> None:
        self.id = id
        self._client = client  # The reference keeps an embedded peer running.
        self._http = client._http

    def __repr__(self) -> str:
        return f"Folder({self.id!r})"

    async def status(self) -> FolderInfo:
        """Compares the folder with its reachable members, and returns its state."""
        return _folder_info(await self._http.call(Request("GET", "/v1/folders/{folder}", self.id)))

    async def ticket(self, *, write: bool = False, name: str | None = None, ttl: float | None = None, once: bool = False) -> str:
        """Returns a secret with which another node can join the folder. `name` labels a new writer.

        Anyone who has the ticket can read all files of the folder. `ttl` and `once` create an invitation, as in Space.ticket.
        """
        if ttl is not None or once:
            return await _invite(self._http, {"space": self.id, "right": "write" if write else "read", "name": name, "once": once}, ttl)
        request = Request("POST", "/v1/folders/{folder}/tickets", self.id, body={"write": write, "name": name})
        return str((await self._http.call(request))["ticket"])

    async def offer(self, device: str, *, write: bool = False) -> str:
        """Offers the folder to the paired device with this name or id, and returns the invitation's id. Only that device can join.

        If the device is off, the call fails, but the node delivers the offer at the next contact.
        """
        request = Request("POST", "/v1/folders/{folder}/offers", self.id, body={"device": device, "write": write})
        return str((await self._http.call(request))["invitation"])

    async def take_over(self, *, force: bool = False) -> Takeover:
        """Replaces the folder with a new folder that this node owns. Only the other paired members get an offer and can join.

        `force` accepts an incomplete copy. This object keeps the old id, so pass the new id to Client.folder.
        """
        new = await self._http.call(Request("POST", "/v1/folders/{folder}/takeover", self.id, body={"force": force}))
        errors = {offer["device"]: offer["error"] for offer in new["offers"] if offer["error"]}
        return Takeover(new["id"], [offer["device"] for offer in new["offers"] if not offer["error"]], errors)

    async def writers(self) -> list[Writer]:
        """Returns the writers that the owner has admitted."""
        response = await self._http.call(Request("GET", "/v1/folders/{folder}/writers", self.id))
        return [decode(Writer, writer) for writer in response["writers"]]

    async def rekey(self, without: Iterable[str], *, include: Iterable[str] = (), exact: bool = False, dry_run: bool = False,
                    joined_before: int | None = None, force: bool = False, skip_removed: bool = False) -> Rekey:
        """Locks the nodes with the ids `without` out of all later changes, and ends the old tickets.

        The ids in `include` get the key even if they are unconfirmed. With `exact`, no other member gets it.
        Members that were first seen up to the Unix time `joined_before` count as confirmed. Leaving out a running
        member requires `force` or `exact`. With `skip_removed`, `include` readmits no removed node.
        """
        body = _rekey_body(without, include, exact, dry_run, joined_before=joined_before, force=force, skip_removed=skip_removed)
        return await _rekey(self._http, Request("POST", "/v1/folders/{folder}/rekey", self.id, body=body))

    async def rekey_state(self) -> Rekey:
        """Returns all known members, and whether each has learned of the last rekey."""
        return await _rekey(self._http, Request("GET", "/v1/folders/{folder}/rekey", self.id))

    async def revoke(self, writer: str, *, force: bool = False) -> Revocation:
        """Ends a writer's permission to write, but not to read. `force` revokes even if its changes cannot be collected."""
        request = Request("DELETE", "/v1/folders/{folder}/writers/{writer}", self.id, writer, query={"force": int(force)})
        return decode(Revocation, await self._http.call(request))

    async def pause(self) -> FolderInfo:
        """Stops syncing until `resume` is called."""
        return _folder_info(await self._http.call(Request("POST", "/v1/folders/{folder}/pause", self.id)))

    async def resume(self) -> FolderInfo:
        """Continues to sync a paused folder."""
        return _folder_info(await self._http.call(Request("POST", "/v1/folders/{folder}/resume", self.id)))

    async def confirm(self) -> FolderInfo:
        """Sends the held deletions to the members. In the state "missing", accepts the directory that is now at the path."""
        return _folder_info(await self._http.call(Request("POST", "/v1/folders/{folder}/confirm", self.id)))

    async def scan(self) -> FolderInfo:
        """Scans this node's files and the members' unwatched directories, so that a later "synced" covers changes without an event."""
        return _folder_info(await self._http.call(Request("POST", "/v1/folders/{folder}/scan", self.id)))

    async def check(self) -> FolderInfo:
        """Starts to read all files, and to repair the damaged ones. `status().check` shows the progress."""
        return _folder_info(await self._http.call(Request("POST", "/v1/folders/{folder}/check", self.id)))

    async def configure(self, *, trash_age: float | None = None, trash_size: int | None = None) -> FolderInfo:
        """Limits this node's trash to `trash_age` seconds and `trash_size` bytes. The value 0 selects the default."""
        body = {"trash_age_s": whole_seconds(trash_age), "trash_size": trash_size}
        return _folder_info(await self._http.call(Request("POST", "/v1/folders/{folder}/settings", self.id, body=body)))

    async def empty_trash(self, path: Path | None = None, *, older_than: float | None = None) -> int:
        """Permanently deletes the trashed files, or those at or below `path` and older than some seconds. Returns their number."""
        query = {"path": None if path is None else os.fsencode(path), "older_than": whole_seconds(older_than)}
        return int((await self._http.call(Request("DELETE", "/v1/folders/{folder}/trash", self.id, query=query)))["files"])

    async def trash(self) -> list[TrashedFile]:
        """Returns the 1,000 newest files in the folder's trash."""
        response = await self._http.call(Request("GET", "/v1/folders/{folder}/trash", self.id))
        return [decode(TrashedFile, file) for file in response["files"]]

    async def restore(self, path: Path | None = None, *, version: int | None = None) -> int:
        """Restores the trashed files at or below `path`, which is relative to the folder. Returns their number.

        Without `path`, cancels the held deletions, so that the files are downloaded again. `version` selects a file from `trash`.
        """
        request = Request("POST", "/v1/folders/{folder}/restore", self.id, body={**_relative_path_fields(path), "version": version})
        return int((await self._http.call(request))["files"])

    async def revert(self, path: Path | None = None) -> int:
        """Undoes a read-only member's local changes, or those at or below `path`. Returns their number."""
        request = Request("POST", "/v1/folders/{folder}/revert", self.id, body=_relative_path_fields(path))
        return int((await self._http.call(request))["files"])

    async def conflicts(self) -> dict[str, str]:
        """Maps the paths of up to 1,000 conflict copies to the paths of their originals."""
        response = await self._http.call(Request("GET", "/v1/folders/{folder}/conflicts", self.id))
        return {item["path"]: item["original"] for item in response["conflicts"]}

    async def compare(self, path: Path) -> tuple[ConflictSide, ConflictSide]:
        """Returns the original and the copy of the conflict whose copy is at `path`."""
        response = await self._http.call(Request("GET", "/v1/folders/{folder}/comparison", self.id, query={"path": os.fsencode(path)}))
        return decode(ConflictSide, response["original"]), decode(ConflictSide, response["copy"])

    async def resolve(self, path: Path, keep: Literal["original", "copy"]) -> FolderInfo:
        """Keeps one side of the conflict whose copy is at `path`, and moves the other side to the trash."""
        request = Request("POST", "/v1/folders/{folder}/conflicts", self.id, body={**_relative_path_fields(path), "keep": keep})
        return _folder_info(await self._http.call(request))

    async def leave(self) -> None:
        """Stops syncing the folder. Its files stay on the disk."""
        await self._http.call(Request("DELETE", "/v1/folders/{folder}", self.id))


class Client:
    """A client for a running node.

    By default, the client uses the socket in `data_dir`, or in the user's default data folder. If that folder is missing,
    it uses the system service. With `url` and `token`, it uses the node's TCP listener. A request raises Timeout if the
    node sends nothing for `timeout` seconds.
    """

    def __init__(self, data_dir: Path | None = None, *, url: str | None = None, token: str | None = None,
                 timeout: float | None = 60, ssl_context: ssl.SSLContext | None = None) -> None:
        self._http = Transport(data_dir, url, token, timeout, ssl_context)
        self._heartbeats: Holder | None = None

    def _holder(self) -> Holder | None:
        """Returns the sender of this process's heartbeats. The node's socket needs none, because it closes with the process."""
        if self._http.is_remote and (not self._heartbeats or self._heartbeats.pid != os.getpid()):
            self._heartbeats = Holder(self._http)
        return self._heartbeats

    async def close(self) -> None:
        """Closes the idle connections. Streams and holds stay open until they are closed themselves."""
        self._http.close()

    async def __aenter__(self: ClientT) -> ClientT:
        return self

    async def __aexit__(self, *exception: object) -> None:
        await self.close()

    # ---- The node and its peers ----

    async def status(self) -> Status:
        """Returns the node's id, addresses and counters."""
        return decode(Status, await self._http.call(Request("GET", "/v1/node")))

    async def join(self, address: str, *, timeout: float | None = None) -> PeerInfo:
        """Joins the network through the node at `address`, which is ID@HOST:PORT or HOST:PORT."""
        request = Request("POST", "/v1/peers", query={"timeout": timeout}, body={"address": address})
        return decode(PeerInfo, await self._http.call(request))

    async def peers(self) -> list[PeerInfo]:
        """Returns the nodes that are in the routing table or connected."""
        return [decode(PeerInfo, peer) for peer in (await self._http.call(Request("GET", "/v1/peers")))["peers"]]

    async def events(self) -> Stream[PeerEvent]:
        """Starts to report the nodes that join and leave `peers`. A crashed peer leaves when it misses a request, which can take minutes."""
        events = _PeerEvents(await self._http.stream(Request("GET", "/v1/events", query={"peers": 1})))
        try:
            for peer in await self.peers():
                events._update(peer, True)
        except BaseException:
            events.close()
            raise
        return events

    # ---- Providers of a name ----

    async def provide(self, name: str) -> Announcement:
        """Announces this node as a provider of `name` until the result is closed or the process ends. Returns after the first attempt.

        Any node of the network can read this node's id and addresses.
        """
        connection = await self._http.stream(Request("PUT", "/v1/providers/{name}", name))
        try:
            return Announcement(connection, await connection.read_object(deadline_after(self._http.timeout)), self)
        except BaseException:
            connection.close()
            raise

    async def providers(self, name: str) -> Stream[Provider]:
        """Reports up to 64 providers of `name` as they are found. Any node can provide any name, and a listed node may have stopped."""
        return _Providers(await self._http.stream(Request("GET", "/v1/providers/{name}", name)))

    # ---- Values ----

    async def put(self, value: bytes | str, *, ttl: float | None = None, wait: int | None = None) -> str:
        """Stores up to 64 KiB in the DHT and returns the key, which is the hash of the value.

        Any node of the network can read the value.
        """
        request = Request("POST", "/v1/records", query={"ttl": ttl, "wait": wait}, body=_to_bytes(value))
        return str((await self._http.call(request))["key"])

    async def get(self, key: str) -> bytes | None:
        """Returns the value for a key from `put`, or None if no node has the value."""
        try:
            return (await self._http.fetch(Request("GET", "/v1/records/{key}", key)))[0]
        except errors.NotFound:
            return None

    # ---- Spaces ----

    def space(self, id: str = "_default") -> Space:
        """Returns the space with this id or local name, or else the node's private default space.

        "own" and the id of a node select that node's own keys, which any node of the network can read.
        """
        return Space(self, id)

    async def create_space(self, name: str | None = None, *, public: bool = False, sealed: bool = False,
                           large_values: bool = False) -> Space:
        """Creates a replicated space. `public` also publishes its keys in the DHT, and `sealed` encrypts them.

        Only members can read the space, unless it is public. `large_values` allows values of 1 MiB instead of 64 KiB.
        """
        large = {"large_values": True} if large_values else {}
        request = Request("POST", "/v1/spaces", body={"name": name, "public": public, "sealed": sealed, **large})
        return self.space((await self._http.call(request))["id"])

    async def join_space(self, ticket: str, name: str | None = None) -> Space:
        """Joins a space and gives it the local `name`. The keys arrive in the background after this method has returned."""
        request = Request("POST", "/v1/spaces", body={"ticket": ticket, "name": name})
        return self.space((await self._http.call(request))["id"])

    async def spaces(self) -> list[SpaceInfo]:
        """Returns the spaces that the node replicates."""
        return [decode(SpaceInfo, space) for space in (await self._http.call(Request("GET", "/v1/spaces")))["spaces"]]

    # ---- Local names ----

    async def set_name(self, name: str, kind: Literal["peer", "space"], id: str) -> Name:
        """Gives a peer or space a name that this node accepts in place of the id."""
        return decode(Name, await self._http.call(Request("PUT", "/v1/names/{name}", name, body={"kind": kind, "id": id})))

    async def remove_name(self, name: str) -> None:
        """Removes a local name."""
        await self._http.call(Request("DELETE", "/v1/names/{name}", name))

    async def names(self) -> list[Name]:
        """Returns all local names."""
        return [decode(Name, name) for name in (await self._http.call(Request("GET", "/v1/names")))["names"]]

    # ---- Limited API tokens ----

    async def create_token(self, name: str, *, read_only: bool = False, spaces: list[str] | None = None,
                           topics: list[str] | None = None, ttl: int | None = None, files: bool = False,
                           origins: list[str] | None = None, metrics: bool = False) -> str:
        """Returns a new token for the TCP listener, which is read-only or limited to some spaces, topics, files or metrics.

        With `ttl`, the token expires after that many seconds. The web pages of `origins` may use the token.
        """
        body = {"name": name, "read_only": read_only, "spaces": spaces, "topics": topics, "ttl": ttl, "files": files or None,
                "origins": origins, "metrics": metrics or None}
        return str((await self._http.call(Request("POST", "/v1/tokens", body=body)))["token"])

    async def revoke_token(self, name: str) -> None:
        """Revokes a token, and ends its watches and held keys."""
        await self._http.call(Request("DELETE", "/v1/tokens/{name}", name))

    async def tokens(self) -> list[TokenInfo]:
        """Returns all limited tokens."""
        return [decode(TokenInfo, token) for token in (await self._http.call(Request("GET", "/v1/tokens")))["tokens"]]

    # ---- Files ----

    async def share(self, path: Path, *, to: Iterable[str] | None = None,
                    progress: Callable[[ShareProgress], object] | None = None, symlinks: str | None = None,
                    since: str | None = None, exclude: str | Iterable[str] | None = None,
                    exclude_from: Path | None = None, all: bool = False) -> File:
        """Shares a file or folder without copying it. Other nodes download it with the `link` of the result.

        A folder's .env, .git and other usual credentials are omitted, unless `all` or `to` is set or the version `since` has them.
        Omitted and unreadable entries cause a UserWarning, and are counted in the result's `omitted` and `unreadable`.
        `symlinks` is "safe" (the default, which keeps the links that stay inside the folder), "keep", "follow" or "skip".
        `since` is the link of an older version that the node still has. Its downloaders then fetch only a patch.
        `exclude` has gitignore-style patterns of entries to omit, and `exclude_from` names a text file with further patterns.
        As in git, the patterns of a file that is directly in `path` are relative to that folder.
        A pattern in `exclude` that matches nothing causes a UserWarning, and is listed in the result's `unmatched`.
        With `to`, only the peers with these names or complete ids can download the content.
        Without `to`, anyone who has the link can download the content.
        """
        # "all" is sent even if it is false, so that a node that would share the sensitive entries rejects the request.
        body: dict[str, Any] = {"all": all, **_path_fields(path), **({} if to is None else {"to": _peer_list(to)}),
                                **({} if symlinks in (None, "safe") else {"symlinks": symlinks}), **({"since": since} if since else {}),
                                **_exclude_fields(path, exclude, exclude_from)}
        try:
            result = await self._share_path(body, progress, _share_query(path, exclude_from))
        except errors.Invalid as error:
            if 'unknown field "all"' in str(error):
                raise errors.Invalid("the running node is older than 0.9.0, and would share credentials. Restart the node", error.code) from None
            raise
        file = decode(File, result)
        for pattern in file.unmatched or []:
            warnings.warn(f"the pattern {pattern!r} in `exclude` matched nothing in {os.fspath(path)!r}", stacklevel=2)
        if file.omitted:
            warnings.warn(f"{os.fspath(path)!r}: {file.warning}. Pass `all=True`, or name the paths in `exclude`", stacklevel=2)
        if file.unreadable:
            warnings.warn(f"the share of {os.fspath(path)!r} lacks {file.unreadable} of its paths, which could not be read or shared", stacklevel=2)
        return file

    async def _share_path(self, body: dict[str, Any], progress: Callable[[ShareProgress], object] | None,
                          query: dict[str, str]) -> dict[str, Any]:
        with contextlib.closing(await self._http.stream(Request("POST", "/v1/files", query=query, body=body))) as connection:
            while "result" not in (line := await connection.read_object(None)):
                if progress:
                    progress(decode(ShareProgress, line["progress"]))
        return dict(line["result"])

    async def upload(self, name: str, content: bytes | str, *, to: Iterable[str] | None = None,
                     since: str | None = None) -> File:
        """Stores `content` in the node's data folder and shares it as a file called `name`.

        See `share` for `to` and `since`.
        Without `to`, anyone who has the link can download the content.
        """
        query = {"name": name, **({} if to is None else {"to": ",".join(_peer_list(to))}),
                 **({"since": since} if since else {})}
        return decode(File, await self._http.call(Request("POST", "/v1/files", query=query, body=_to_bytes(content))))

    async def file_peers(self, link: str) -> list[str]:
        """Returns the ids of the peers that may download a restricted file or folder."""
        response = await self._http.call(Request("GET", "/v1/files/{root}/peers", _content_id(link)))
        return [peer["id"] for peer in response["to"]]

    async def fetch(self, link: str, path: Path | None = None, *, overwrite: bool = False, timeout: float | None = 60,
                    progress: Callable[[Transfer], object] | None = None,
                    only: str | Iterable[str] | None = None, delete: bool = False,
                    reuse: Path | None = None) -> Transfer:
        """Downloads and verifies a file or folder. Without `path`, the content is stored in the data folder.

        `only` selects a part of a folder by gitignore-style patterns. Raises NotFound if a pattern matches nothing.
        `reuse` names the folder or file of an older version, whose unchanged files and blocks are copied.
        `delete` needs `overwrite`, and finally deletes the entries of `path` that the folder does not list.
        Unlike the command's `-o`, a `path` of "." or "DIR/" names that directory itself, and not a subdirectory.
        Raises Timeout if no data arrives for `timeout` seconds. The node continues the download after a timeout, an
        interrupt or a cancelled task. Use `cancel_transfer` to end the download and delete its partial data.
        With `delete`, the download stops with this call instead, and another call resumes it.
        Anyone who has the link can then download the content from this node too, unless the link is restricted.
        """
        body = {"link": link, "overwrite": overwrite, "only": _patterns(only), **_target_fields(path, delete, reuse)}
        return await self._run_transfer(body, timeout, progress)

    async def list_folder(self, link: str, *, only: str | Iterable[str] | None = None,
                          timeout: float | None = 60) -> list[FolderEntry]:
        """Returns the entries of a shared folder, or those that `only` selects. Downloads none of the files."""
        root = (await self._run_transfer({"link": link, "list": True}, timeout, None)).root
        entries: list[FolderEntry] = []
        query: dict[str, Any] = {"only": "\n".join(_patterns(only) or []) or None, "offset": 0}
        while query["offset"] is not None:
            page = await self._http.call(Request("GET", "/v1/files/{root}/entries", root, query=query))
            entries += [decode(FolderEntry, entry) for entry in page["entries"]]
            query["offset"] = page["next"]
        return entries

    async def start_fetch(self, link: str, path: Path | None = None, *, overwrite: bool = False,
                          only: str | Iterable[str] | None = None, delete: bool = False,
                          reuse: Path | None = None) -> Transfer:
        """Starts a download like `fetch`, and returns immediately. `read_file` works while the download runs.

        With `delete`, the node deletes entries even after this program has ended or the node has restarted.
        Anyone who has the link can then download the content from this node too, unless the link is restricted.
        """
        body = {"link": link, "overwrite": overwrite, "only": _patterns(only), **_target_fields(path, delete, reuse)}
        return decode(Transfer, await self._http.call(Request("POST", "/v1/transfers", body=body)))

    async def _run_transfer(self, body: dict[str, Any], timeout: float | None,
                            progress: Callable[[Transfer], object] | None) -> Transfer:
        request = Request("POST", "/v1/transfers", query={"attached": 1 if body.get("delete") else None}, body=body)
        with contextlib.closing(await self._http.stream(request)) as connection:
            deadline, have, reason = deadline_after(timeout), 0, None
            while True:
                try:
                    line = await connection.read_object(deadline)
                except errors.Timeout:
                    raise errors.Timeout(f"the download has stalled: {reason or 'no provider is sending data'}",
                                         "TIMEOUT") from None
                transfer = decode(Transfer, line.get("progress") or line["result"])
                if transfer.error or transfer.state == "cancelled":
                    raise errors.from_problem(transfer.error or {"code": "CANCELLED", "detail": "the download was cancelled"})
                if progress:
                    progress(transfer)
                if "result" in line:
                    return transfer
                if transfer.have != have or transfer.state == "verifying":
                    deadline = deadline_after(timeout)
                have, reason = transfer.have, transfer.detail

    async def read_file(self, link: str, entry: str | None = None, *, offset: int = 0, size: int | None = None) -> bytes:
        """Returns the content of a file that the node has or is downloading. `link` may also be a content id.

        `entry` is the path of a file inside the folder `link`. `offset` and `size` select a range, which must start
        inside the file. The node downloads a missing range before the rest of the file.
        """
        if offset < 0 or (size is not None and size < 1):
            raise errors.Invalid("the offset must not be negative, and the size must be at least 1", "INVALID")
        wanted = f"bytes={offset}-{offset + size - 1 if size else ''}" if offset or size else None
        request = Request("GET", "/v1/files/{root}", _content_id(link), query={"path": entry}, headers={"Range": wanted})
        return (await self._http.fetch(request))[0]

    async def files(self) -> list[File]:
        """Returns the files that the node shares or has downloaded."""
        return [decode(File, file) for file in (await self._http.call(Request("GET", "/v1/files")))["files"]]

    async def unshare(self, link: str) -> None:
        """Stops sharing a file or folder. Only a copy inside the data folder is deleted."""
        await self._http.call(Request("DELETE", "/v1/files/{root}", _content_id(link)))

    async def pin(self, link: str, pinned: bool = True) -> File:
        """Sets whether a download in the data folder is exempt from eviction."""
        request = Request("POST", "/v1/files/{root}/pin", _content_id(link), body={"pinned": pinned})
        return decode(File, await self._http.call(request))

    async def set_public(self, link: str, public: bool = True) -> File:
        """Sets whether the content id is announced, which lets nodes without the link download the content.

        Any node of the network can download announced content.
        """
        request = Request("POST", "/v1/files/{root}/public", _content_id(link), body={"public": public})
        return decode(File, await self._http.call(request))

    async def transfers(self) -> list[Transfer]:
        """Returns the running and recently finished downloads."""
        return [decode(Transfer, item) for item in (await self._http.call(Request("GET", "/v1/transfers")))["transfers"]]

    async def transfer(self, id: int) -> Transfer:
        """Returns the current state of a download."""
        return decode(Transfer, await self._http.call(Request("GET", "/v1/transfers/{id}", str(id))))

    async def cancel_transfer(self, id: int) -> Transfer:
        """Ends a download and deletes its partial data."""
        return decode(Transfer, await self._http.call(Request("DELETE", "/v1/transfers/{id}", str(id))))

    # ---- Synced folders ----

    def folder(self, id: str) -> Folder:
        """Returns the synced folder with this id."""
        return Folder(self, id)

    async def add_folder(self, path: Path) -> Folder:
        """Starts to sync a directory. Requires the node's socket.

        Anyone who has a ticket of the folder can read its files.
        """
        return self.folder((await self._http.call(Request("POST", "/v1/folders", body=_path_fields(path))))["id"])

    async def join_folder(self, ticket: str, path: Path) -> Folder:
        """Joins a synced folder, and merges it with the files at `path` in the background. Requires the node's socket.

        Anyone who has a ticket of the folder can read its files.
        """
        request = Request("POST", "/v1/folders", body={**_path_fields(path), "ticket": ticket})
        return self.folder((await self._http.call(request))["id"])

    async def folders(self) -> list[FolderInfo]:
        """Returns the synced folders, without contacting their members."""
        return [_folder_info(item) for item in (await self._http.call(Request("GET", "/v1/folders")))["folders"]]

    async def offers(self) -> list[Offer]:
        """Returns the folders that paired devices have offered to this node."""
        return [decode(Offer, item) for item in (await self._http.call(Request("GET", "/v1/offers")))["offers"]]

    async def accept_offer(self, offer: str, path: Path, *, replace: bool = False) -> Folder:
        """Joins the folder of the offer with this id or name. With write access, every member can read the files at `path`.

        With `replace`, the node leaves the folder that it now syncs at `path`, as needed after Folder.take_over.
        """
        body = {**_path_fields(path), **({"replace": True} if replace else {})}
        return self.folder((await self._http.call(Request("POST", "/v1/offers/{offer}", offer, body=body)))["id"])

    async def decline_offer(self, offer: str) -> None:
        """Deletes the offer with this id or name."""
        await self._http.call(Request("DELETE", "/v1/offers/{offer}", offer))

    # ---- Topics ----

    async def publish(self, topic: str, data: bytes | str) -> int:
        """Sends up to 16 KiB to a topic. Returns the number of neighbours through which a subscriber may be reached.

        Any node of the network can read the message.
        """
        return int((await self._http.call(Request("POST", "/v1/topics/{topic}", topic, body=_to_bytes(data))))["neighbours"])

    async def publish_lines(self, topic: str, lines: bytes | str) -> int:
        """Publishes each line of a text of up to 64 KiB as a message, which is faster than separate calls of publish.

        An error names the first line that was not published. Any node of the network can read the messages.
        """
        return int((await self._http.call(Request("POST", "/v1/topics/{topic}/lines", topic, body=_to_bytes(lines))))["neighbours"])

    async def subscribe(self, topic: str, *, on_dropped: Callable[[int], object] | None = None) -> Stream[Message]:
        """Starts to receive the messages of a topic, including those that this node publishes.

        If the node discards messages because the stream is read too slowly, reading calls `on_dropped` with their number, even if no
        message follows. The next message also counts them in `missed`.
        """
        return _Subscription(await self._http.events(Request("GET", "/v1/topics/{topic}", topic, query={"raw": 1})), topic, on_dropped)

    async def topics(self) -> list[TopicInfo]:
        """Returns the topics that the node has joined."""
        return [decode(TopicInfo, topic) for topic in (await self._http.call(Request("GET", "/v1/topics")))["topics"]]

    # ---- Byte streams ----

    async def open_stream(self, peer: str, service: str | None = None, *,
                          timeout: float | None = None) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
        """Opens a stream to a service. `peer` is an id, a name or ID@HOST:PORT, or a ticket, which names its service.

        Raises Denied if the peer has no such service or does not admit this node. Reading reaches end of file only if the
        peer has ended its direction normally. `writer.wait_closed` returns only if both directions were complete.
        Raises Timeout if the stream is not open after `timeout` seconds, which replaces the client's timeout.
        """
        request = _streams.dial_request(peer, service)
        timeout = self._http.timeout if timeout is None else timeout
        return await _streams.attach(await self._http.stream(request), {"peername": request.segments[0]}, timeout)

    async def start_server(self, handler: _streams.Handler, service: str, *, allow: list[str] | None = None,
                           tickets: bool = False, anyone: bool = False) -> Server:
        """Offers a service, and runs `handler(reader, writer)` in a new task for each stream. Requires the node's socket.

        The service admits the peers in `allow`, the holders of tickets if `tickets` is set, or every peer if `anyone` is set.
        `writer.get_extra_info("peername")` is the caller's id. The stream is closed when the handler returns, and aborted
        if the handler raises an exception.
        Only the admitted peers can connect.
        """
        body = {"name": service, "accept": True, "allow": allow, "tickets": tickets, "anyone": anyone}
        return Server(await self._http.stream(Request("POST", "/v1/services", body=body)), self._http.stream, handler)

    async def service_ticket(self, service: str, name: str = "default", *, ttl: float | None = None, once: bool = False) -> str:
        """Returns the secret ticket called `name` of a service, and creates it if necessary. It expires after `ttl` seconds.

        Anyone who has the ticket can connect. With `once`, only the first device that uses the ticket is admitted.
        The ticket of a `start_server` is stored, like one from `ghostnet service invite`. It outlasts that server and a restart of the node,
        and opens every later service of that name that accepts tickets, until it expires or you revoke it.
        """
        body = {"name": name, "ttl_s": whole_seconds(ttl), "once": once or None}
        request = Request("POST", "/v1/services/{service}/tickets", service, body=body)
        return str((await self._http.call(request))["ticket"])

    async def revoke_service_ticket(self, service: str, name: str = "default") -> None:
        """Deletes a ticket and aborts its streams."""
        await self._http.call(Request("DELETE", "/v1/services/{service}/tickets/{name}", service, name))

    async def revoke_service_peer(self, service: str, peer: str) -> None:
        """Removes a peer from a service's allow list and aborts its streams."""
        await self._http.call(Request("DELETE", "/v1/services/{service}/peers/{name}", service, peer))


class Peer(Client):
    """A node that belongs to this process, and starts on `async with` or `open`. It requires a platform wheel or libghostnet.

    `listen` is the UDP address, by default a free port on all interfaces. `options` are flags of `ghostnet run` or
    settings, such as {"bootstrap": ["HOST:PORT"], "limits.up": "1MB"}.

    With `shared`, any number of one user's processes can open the same folder. The first starts the node as a separate
    process, which stops a few seconds after the last of them has closed its peer or ended. If `ghostnet run` has started a
    node in the folder, the peer uses that node. Raises Exists if the node is in use with different options.
    """

    def __init__(self, data_dir: Path, *, listen: str | None = None, options: Options | None = None,
                 timeout: float | None = 60, shared: bool = False) -> None:
        super().__init__(data_dir, timeout=timeout)
        self._arguments = (os.path.abspath(os.path.expanduser(data_dir)), listen, options or {})
        self._is_shared = shared
        self._native: NativePeer | ChildPeer | SharedPeer | None = None

    def _start(self) -> None:
        if self._is_shared and not self._native:
            self._native = SharedPeer(*self._arguments, self._http.timeout)
            self._http.start_node = self._native.ensure_node
        self._native = self._native or start_peer(*self._arguments)

    def _stop(self) -> None:
        native, self._native, self._http.start_node = self._native, None, None
        self._http.close()
        if native:
            native.close()

    async def open(self) -> None:
        """Starts the node. Raises Exists if another node uses the data folder or the port."""
        await asyncio.to_thread(self._start)

    async def close(self) -> None:
        """Stops the node, or ends this peer's use of a shared node."""
        await asyncio.to_thread(self._stop)

    async def __aenter__(self: PeerT) -> PeerT:
        await self.open()
        return self
