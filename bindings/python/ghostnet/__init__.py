"""Replicated keys, files, messages and streams between your own machines.

Client controls a running node, and Peer runs a node inside this process. ghostnet.aio has the same classes for asyncio.

    with ghostnet.Client() as node:
        space = node.create_space()
        space.put("colour", "blue")
        print(space.get("colour"))
"""
from . import aio
from ._blocking import Announcement, Client, Folder, Hold, Lock, Mirror, Peer, Space, Stream
from ._channel import Channel, Server
from .errors import Conflict, Denied, Error, Exists, Incomplete, Invalid, LockLost, NotFound, Stale, Timeout, Unavailable
from .models import (Change, ConflictSide, Delete, Entry, File, FolderEntry, FolderInfo, FolderMember, FolderProblem, KeyInfo, KeyWrite, Listing,
                     LostWrite, Member, MemberHealth, Message, Name, Offer, PeerEvent, PeerInfo, Provider, Put, Rekey, RekeyMember, Revocation,
                     ShareProgress, SpaceInfo, Status, TokenInfo, Takeover, TopicInfo, Transfer, TrashedFile, Voter, Writer, Written)

__version__ = "0.9.0"
__all__ = [
    "aio", "Channel", "Client", "Folder", "Hold", "Mirror", "Peer", "Server", "Space", "Stream",
    "Conflict", "Denied", "Error", "Exists", "Incomplete", "Invalid", "NotFound", "Stale", "Timeout", "Unavailable",
    "Change", "Delete", "Entry", "File", "FolderEntry", "KeyInfo", "Message", "Name", "PeerInfo", "Put", "Revocation", "ShareProgress",
    "SpaceInfo", "Status", "TokenInfo", "TopicInfo", "Transfer", "Writer", "Written",
    "Listing", "LostWrite", "Member", "MemberHealth", "FolderInfo", "FolderMember", "FolderProblem", "TrashedFile", "Rekey", "RekeyMember",
    "ConflictSide", "Offer", "Takeover", "Announcement", "PeerEvent", "Provider", "Lock", "LockLost", "Voter", "KeyWrite",
]
