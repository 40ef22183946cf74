"""The arguments and results of the client. Field names are those of the control API.

`expires` and `at` are seconds since 1970. An `expires` of 0 means that a key never expires.
"""
from dataclasses import dataclass, field
from typing import Any, Mapping, TypeVar

T = TypeVar("T")


def decode(model: type[T], document: Mapping[str, Any], **overrides: Any) -> T:
    """Builds a model from a JSON object. Unknown fields are ignored, so that newer nodes can add fields."""
    names = model.__annotations__
    return model(**{**{name: value for name, value in document.items() if name in names}, **overrides})


@dataclass(frozen=True)
class Status:
    """The state of the node. `peers` counts the nodes in its routing table."""
    id: str
    version: str
    network: str
    ready: bool
    listen: list[str]
    external: list[str]
    reachability: str
    peers: int
    connections: int
    network_size: int
    uptime_ms: int
    bytes_in: int
    bytes_out: int
    messages_evicted: int = 0  # The node's own messages that it had to discard unsent, since it was started.


@dataclass(frozen=True)
class PeerInfo:
    """Another node that this node knows. `path` is "direct" or "relayed"."""
    id: str
    address: str
    state: str
    connected: bool
    path: str
    rtt_ms: float | None
    name: str | None = None


@dataclass(frozen=True)
class SpaceInfo:
    """A space that the node replicates. `role` is "owner", "writer", "reader" or "keeper"."""
    id: str
    role: str
    public: bool
    sealed: bool
    entries: int
    mark: str
    members: int
    reached: int
    equal_ago_ms: float | None
    trouble: str | None
    name: str | None = None
    default: bool = False  # True for the space that holds the node's keys without a space.


@dataclass(frozen=True)
class Member:
    """Another member of a space. `state` is "reached", "connecting", "unreachable", "refusing" or "outdated"."""
    id: str
    name: str | None
    state: str
    lag_ms: float
    contact_ago_ms: float | None
    host: str | None = None
    address: str | None = None
    version: str | None = None
    full: bool = False  # The member had no room for the entries of the last sync.


@dataclass(frozen=True)
class MemberHealth:
    """A row of `kv space members --health`. `followers` and `findings` hold the objects of the control API."""
    id: str
    name: str | None
    host: str | None
    address: str | None
    version: str | None
    state: str
    full: bool
    behind: bool
    healthy: bool
    reported: bool
    summary: str | None
    disk_free: int | None
    followers: list[dict[str, str]]
    findings: list[dict[str, str | None]]


@dataclass(frozen=True)
class Voter:
    """A member that grants locks. `state` is "voting", "waiting", "lost", "unreachable" or "unknown"."""
    id: str
    name: str | None
    state: str


@dataclass(frozen=True)
class Name:
    """A local name. `kind` is "peer" or "space"."""
    name: str
    kind: str
    id: str


@dataclass(frozen=True)
class TokenInfo:
    """A limited API token. The node does not store the secret itself."""
    name: str
    created: int
    read_only: bool
    spaces: list[str]
    topics: list[str]
    expires: int | None = None
    files: bool = False
    origins: list[str] = field(default_factory=list)
    metrics: bool = False
    shared: bool = False


@dataclass(frozen=True)
class Writer:
    """A writer that the owner has admitted to a space."""
    id: str
    name: str
    revoked: bool


@dataclass(frozen=True)
class Revocation:
    """The outcome of a revocation. `pending` counts the members that could not be reached."""
    pending: int
    writer_unreached: bool


@dataclass(frozen=True)
class RekeyMember:
    """A member in a `Rekey`. `state` is "member", "pending", "unconfirmed" or "removed". The times are Unix times."""
    id: str
    name: str | None
    state: str
    role: str
    first_seen: int | None
    last_seen: int | None
    needs_upgrade: bool
    shares_ticket: bool


@dataclass(frozen=True)
class Rekey:
    """The plan, the outcome or the state of a rekey. `removed` says that a rekey has left this node out."""
    epoch: int
    removed: bool
    merged: bool
    refusal: str | None
    members: list[RekeyMember]
    unused_tickets: list[Writer]


@dataclass(frozen=True)
class Entry:
    """A key with its value.

    `writer` is the public id of the key's writer, and `written_ms` is the time of the write in milliseconds since 1970.
    These fields and `writer_name` are None if they are unknown, and do not affect equality.
    """
    key: str
    value: bytes
    version: int
    expires: int
    writer: str | None = field(default=None, compare=False)
    writer_name: str | None = field(default=None, compare=False)
    written_ms: int | None = field(default=None, compare=False)


@dataclass(frozen=True)
class KeyInfo:
    """A key in a listing. `size` is the length of its value in bytes. Entry describes the last three fields."""
    key: str
    version: int
    size: int
    expires: int
    writer: str | None = field(default=None, compare=False)
    writer_name: str | None = field(default=None, compare=False)
    written_ms: int | None = field(default=None, compare=False)


@dataclass(frozen=True)
class Written:
    """The result of a write. `replicas` counts the nodes that have stored the write so far."""
    version: int
    expires: int
    replicas: int
    readable_by: str | None = None  # "network" if any node of the network can read the key.


@dataclass(frozen=True)
class Put:
    """A write in a batch. The fields have the same meaning as the arguments of Space.put."""
    key: str
    value: bytes | str
    ttl: float | None = None
    if_version: int | None = None


@dataclass(frozen=True)
class Delete:
    """A deletion in a batch. Deleting a missing key is not an error."""
    key: str
    if_version: int | None = None


@dataclass(frozen=True)
class Change:
    """A change that a watch reports. If the key was deleted or has expired, `deleted` is true and `value` is empty.

    `conflict` is true if `Space.conflicts` lists the key, and `expired` is true if the key has expired.
    `renewed` is true if that key had been renewed before, as a held key is.
    """
    key: str
    value: bytes
    deleted: bool
    version: int
    expires: int
    writer: str
    size: int
    cursor: int
    conflict: bool = False
    expired: bool = False
    renewed: bool = False

    @property
    def caught_up(self) -> bool:
        """True for the item without a key that `watch(mark=True)` reports after all earlier changes."""
        return not self.key


@dataclass(frozen=True)
class LostWrite:
    """A write that lost against a concurrent write. `local` is true if this node made the write.

    `current_version` is the key's version now, or 0 if the key does not exist. `kept_until` is in seconds since 1970.
    """
    key: str
    value: bytes
    deleted: bool
    version: int
    writer: str
    local: bool
    current_version: int
    kept_until: int
    node: str | None = field(default=None, compare=False)  # KeyWrite describes these two fields.
    host: str | None = field(default=None, compare=False)


@dataclass(frozen=True)
class KeyWrite:
    """A write in the history of a key. `node` and `host` name the machine that made the write, or are None.

    `replaced_by` is the version that has replaced the write on this node, or 0 for the current one, and `replaced_ms` is the time of
    that replacement. With `gap_after`, other writes may lie between those two versions. `first` is true if the write has created the key.
    """
    key: str
    value: bytes
    deleted: bool
    version: int
    expires: int
    writer: str
    node: str | None
    host: str | None
    first: bool
    replaced_by: int
    replaced_ms: int
    gap_after: bool


class Listing(list[T]):
    """A list of keys. A watch with `after=cursor` reports every change since the listing was made."""
    cursor = 0


@dataclass(frozen=True)
class File:
    """A shared or downloaded file or folder. `root` is its content id, and other nodes download it with `link`."""
    root: str
    name: str
    kind: str
    state: str
    path: str | None
    link: str | None
    size: int
    have: int
    served: int
    kept: bool
    pinned: bool
    public: bool
    restricted: bool = False
    exposed: bool = False
    skipped: int = 0
    warning: str | None = None
    unmatched: list[str] | None = None
    renamed: list[dict[str, str]] | None = None
    renamed_total: int = 0
    omitted: int = 0
    unreadable: int = 0


@dataclass(frozen=True)
class ShareProgress:
    """The progress of Client.share. `stage` is "scan", "hash", "announce", "patch" or "skip"."""
    stage: str
    name: str | None
    done: int
    total: int
    files: int


@dataclass(frozen=True)
class FolderEntry:
    """A file, symbolic link or empty folder in a shared folder. `local` is true if the node has the complete file."""
    path: str
    kind: str
    size: int
    id: str | None
    local: bool


@dataclass(frozen=True)
class Transfer:
    """A download. `have` of `size` bytes are verified, and `detail` says why the download is waiting or partial.

    `reused` is the part of `have` that no provider had to send, and `transferred` counts the bytes that have crossed the network.
    """
    id: int
    root: str
    name: str | None
    path: str | None
    state: str
    detail: str | None
    size: int
    have: int
    rate: int
    providers: int
    dropped: int
    error: dict[str, Any] | None
    reused: int | None = None
    transferred: int | None = None


@dataclass(frozen=True)
class FolderProblem:
    """A path in a synced folder that needs attention."""
    path: str
    reason: str


@dataclass(frozen=True)
class FolderMember:
    """Another member of a synced folder. `state` is the state that the member last reported."""
    id: str
    reached: bool
    state: str | None
    reason: str | None = None
    name: str | None = None
    last_contact_ms: float | None = None


@dataclass(frozen=True)
class FolderInfo:
    """A synced folder. `state` is "synced", "scanning", "syncing", "alone", "held", "blocked", "paused" or "missing".

    `pending` counts the paths that wait to be synced, and `held` counts the deletions that wait for confirmation.
    """
    id: str
    path: str
    role: str
    state: str
    detail: str | None
    files: int
    bytes: int
    pending: int
    pending_bytes: int
    held: int
    trash_files: int
    trash_bytes: int
    received_bytes: int
    sent_bytes: int
    problems_total: int
    problems: list[FolderProblem]
    members: list[FolderMember]
    warning: str | None = None
    blocked_by: str | None = None
    damaged: int = 0
    check: dict[str, Any] | None = None
    settings: dict[str, Any] | None = None
    conflicts: int = 0


@dataclass(frozen=True)
class TrashedFile:
    """A file in the trash of a synced folder. `path` is its former path, relative to the folder."""
    path: str
    size: int
    trashed_at: int
    damaged: bool = False
    version: int = 0
    escaped: bool = False


@dataclass(frozen=True)
class ConflictSide:
    """One version of a file in a conflict. `text` is None unless the file is UTF-8 text of at most 256 KiB."""
    exists: bool
    device: str
    size: int
    modified: int
    text: str | None


@dataclass(frozen=True)
class Offer:
    """A synced folder that a paired device has offered to this node. `replaces` is the folder that it has taken over."""
    id: str
    folder: str
    name: str
    device: str
    device_name: str
    write: bool
    expires: int
    replaces: str | None = None


@dataclass(frozen=True)
class Takeover:
    """The folder that has replaced a lost owner's folder. `errors` maps the id of each member that has no offer yet to the reason."""
    id: str
    offered: list[str]
    errors: dict[str, str]


@dataclass(frozen=True)
class TopicInfo:
    """A topic that the node has joined. `neighbours` lists the members that the node is connected to."""
    name: str
    id: str
    subscribers: int
    neighbours: list[dict[str, Any]]
    known: int
    published: int
    delivered: int
    received: int
    duplicates: int
    missed: int


@dataclass(frozen=True)
class Message:
    """A message in a topic. `missed` counts the messages that were lost just before this one, and `late` is always false."""
    data: bytes
    publisher: str
    number: int
    at: int
    missed: int
    late: bool = False
    topic: str = ""


@dataclass(frozen=True)
class Provider:
    """A node that provides a name. `contact` is its ID@HOST:PORT, which Client.open_stream accepts."""
    id: str
    contact: str
    addresses: list[str]
    expires: int


@dataclass(frozen=True)
class PeerEvent:
    """A change among the node's peers. `kind` is "joined" or "left"."""
    kind: str
    peer: PeerInfo
