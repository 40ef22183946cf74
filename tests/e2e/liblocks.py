"""liblocks.py - takes locks and names voters through the API of real nodes."""
import contextlib
import http.client
import json
import os
import threading
import time
from typing import Any, Sequence

from libswarm import PATIENCE, Node, Unix, check, wait_for


class Lock:
    """One request for a lock. A thread collects the lines of its response."""

    def __init__(self, node: Node, space: str, name: str, query: str = "") -> None:
        self.node, self.path = node, f"/v1/spaces/{space}/locks/{name}"
        self.renewals: list[dict[str, int]] = []
        self.outcome: str | None = None  # This is "released", "disconnected" or the code of an error.
        self.detail = ""
        self.responded = threading.Event()
        self.connection = Unix(os.path.join(node.dir, "api.sock"), None)
        self.sent_at = self.held_at = time.monotonic()
        self.connection.request("POST", self.path + query)
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self) -> None:
        outcome = "disconnected"
        with contextlib.suppress(OSError, http.client.HTTPException), self.connection.getresponse() as response:
            for line in map(json.loads, response) if response.status == 200 else [{"error": json.load(response)}]:
                if "held" in line:
                    self.held_at = self.held_at if self.renewals else time.monotonic()
                    self.renewals.append(line["held"])
                    self.responded.set()
                else:
                    outcome, self.detail = (line["error"]["code"], line["error"]["detail"]) if "error" in line else ("released", "")
        self.outcome = outcome
        self.connection.close()
        self.responded.set()

    @property
    def is_held(self) -> bool:
        return bool(self.renewals) and self.outcome is None

    @property
    def fence(self) -> int:
        return self.renewals[0]["fence"]

    @property
    def secret(self) -> int:
        return self.renewals[0]["secret"]

    def wait(self, seconds: float = 5) -> "Lock":
        self.responded.wait(seconds * PATIENCE)
        check(self.is_held, f"node {self.node.index} does not get the lock: {self.outcome} {self.detail}")
        return self

    def wait_for_end(self, seconds: float = 5) -> str:
        return str(wait_for("the end of the request", lambda: self.outcome, seconds))

    def wait_for_renewals(self, count: int) -> None:
        wanted = len(self.renewals) + count
        wait_for("renewals", lambda: len(self.renewals) >= wanted or self.outcome, 2 * count + 9)
        check(self.is_held, f"the lock has ended: {self.outcome} {self.detail}")

    def release(self) -> int:
        self.node.json("DELETE", f"{self.path}?secret={self.secret}", expect=(204,))
        return self.fence


def set_voters(owner: Node, space: str, voters: Sequence[Node], status: int = 200, force: bool = False) -> Any:
    body = {"voters": ["self" if node is owner else node.id for node in voters], "force": force}
    return owner.json("PUT", f"/v1/spaces/{space}/voters", body, expect=(status,))


def voter_states(node: Node, space: str) -> dict[str, str]:
    return {voter["id"]: voter["state"] for voter in node.json("GET", f"/v1/spaces/{space}/members")["voters"]}
