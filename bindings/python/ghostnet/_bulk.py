"""Reads and writes many keys. The values travel as raw bytes after one line of JSON, because base64 would cost more than the node's work."""
from __future__ import annotations

from typing import Any, Mapping

from ._http import Request, Transport, decode_json

READ_MAX = 1000  # The number of keys that one request can read.


async def read_keys(http: Transport, space: str, keys: list[str]) -> list[tuple[str, bytes, int]]:
    """Returns the key, the value and the version of each key that exists."""
    found, read = [], 0
    while read < len(keys):
        body, _ = await http.fetch(Request("POST", "/v1/spaces/{space}/read", space, query={"raw": 1}, body={"keys": keys[read:read + READ_MAX]}))
        end = body.index(b"\n") + 1
        page = decode_json(body[:end].decode())
        for entry in page["entries"]:
            start, end = end, end + entry["size"]
            found.append((entry["key"], body[start:end], entry["version"]))
        read += page["read"]
    return found


async def write_batch(http: Transport, space: str, operations: list[dict[str, Any]], values: list[bytes], query: Mapping[str, Any]) -> list[int]:
    """Returns the new versions. `values` has an item for each operation that has a "size"."""
    request = Request("POST", "/v1/kv/{space}", space, query=query, body={"operations": operations})
    request.raw_values = values or None
    return list((await http.call(request))["versions"])
