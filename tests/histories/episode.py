"""episode.py - an episode is a few seconds of counting around one fault. This file has its plan, its clients and its verdict."""
import asyncio
import random
from dataclasses import dataclass
from typing import Callable, Iterator, Protocol

from judge import Operation, violations

# The range of each fault's length in seconds. A crash kills the node, and a restart stops it gracefully. The episode ends during a cut.
LENGTHS = {"none": (1, 1), "pause": (0.5, 8), "stall": (0.5, 8), "outage": (0.5, 4), "crash": (0.5, 4), "restart": (0.5, 4), "cut": (8, 8)}
FAULT_OF_SEED = ("none", "pause", "stall", "outage", "crash", "pause", "stall", "outage", "restart", "cut")
# These keys have only increments, so a violation there has nothing to do with resets. Until the fault, only the victim uses the second key,
# and therefore usually has its turn.
COUNTERS = ("contended", "taken-over")
RESET_OF_KEY = {"reset": "reset", "deleted": "deletion"}
RULES = ("counts", "resets", "deletions", "failures", "waits")
ACTIVE_MEMBERS = 3
PLAIN_CLIENTS = 2  # The write of one client waits while that of the other is being synced.
LEAD_S = 1  # The clients begin this long before the fault.
TAIL_S = 1.5
RECOVERY_MAX_S = 45
CUT_WAIT_MAX_S = 6
PROMPT_S = 1  # A write that has waited for a silent member takes longer.
# The victim of a nearly full store has this much ballast in another space. Such a store waits for the disk on the event loop.
STORE_LIMIT, BALLAST_VALUES, BALLAST_BYTES = "4MiB", 26, 60000


@dataclass(frozen=True)
class Episode:
    seed: int
    fault: str
    seconds: float
    members: int
    hits_decider: bool
    is_nearly_full: bool

    @staticmethod
    def of(seed: int) -> "Episode":
        draw, fault = random.Random(f"episode {seed}"), FAULT_OF_SEED[seed % len(FAULT_OF_SEED)]
        members = draw.choice((2, 3, 3, 5, 5, 7))
        return Episode(seed, fault, round(draw.uniform(*LENGTHS[fault]), 2), members, draw.random() < 0.5 or members == 2,
                       fault == "stall" and draw.random() < 0.5)

    def __str__(self) -> str:
        victim = ("a decider" if self.hits_decider else "a member that is no decider") + ", whose store is nearly full" * self.is_nearly_full
        return f"{self.members} members, " + ("no fault" if self.fault == "none" else f"{self.fault} of {self.seconds} s on {victim}")

    def cast(self, deciders: list[int]) -> list[int]:
        """Returns the members that have clients. The first one is the victim."""
        members = random.Random(f"cast {self.seed}").sample(range(self.members), self.members)
        victim = next(member for member in members if (member in deciders) == self.hits_decider)
        return [victim, *(member for member in members if member != victim)][:ACTIVE_MEMBERS]

    def resetter(self, cast: list[int], key: str) -> int:
        return random.Random(f"resetter {self.seed} {key}").choice(cast[:2])


class Writer(Protocol):
    async def increment(self, key: str) -> Operation: ...
    async def write(self, kind: str, key: str, value: int = 0) -> Operation: ...


@dataclass
class Member:
    """The clients of one member. The fault begins at the time 0 of `now`, and `rest` returns the time between two requests of a client."""
    episode: Episode
    cast: list[int]
    number: int
    now: Callable[[], float]
    rest: Callable[[], float]

    def continues(self, last: Operation | None) -> bool:
        """Each client ends with a success that began after the fault, so that the history shows a number that the fault has lost."""
        end = self.episode.seconds + (0 if self.episode.fault in ("none", "cut") else TAIL_S)
        has_recovered = last is not None and last.result is not None and last.began > self.episode.seconds
        return self.now() < (end if has_recovered else end + RECOVERY_MAX_S)

    async def count(self, client: Writer, key: str) -> None:
        """A plain write takes the turn only if its member's replica has the entry of a conditional write. Therefore only one member resets a key,
        and only after an increment of its own."""
        kind = RESET_OF_KEY.get(key) if self.episode.resetter(self.cast, key) == self.number else None
        last = None
        if key == "taken-over" and self.number != self.cast[0]:
            await asyncio.sleep(-self.now())
        while self.continues(last):
            await asyncio.sleep(self.rest())
            if kind and last and last.kind == "increment" and last.result is not None:
                unique_value = round((self.now() + 2 * LEAD_S) * 1e6) * 1000
                last = await client.write(kind, key, unique_value if kind == "reset" else 0)
            else:
                last = await client.increment(key)

    async def keep_disk_busy(self, client: Writer) -> None:
        """A member keeps a turn while the previous write is being synced, so these writes make the fault hit a turn more often."""
        while self.now() < PROMPT_S:
            await asyncio.sleep(self.rest())
            await client.write("write", "session", 1)

    async def work(self, new_client: Callable[[int], Writer]) -> None:
        clients = [self.count(new_client(self.number), key) for key in (*COUNTERS, *RESET_OF_KEY)]
        clients += [self.keep_disk_busy(new_client(self.number)) for _ in range(PLAIN_CLIENTS) if self.number == self.cast[0]]
        await asyncio.gather(*clients)


def may_fail(episode: Episode, victim: str, operation: Operation) -> bool:
    """Only the victim's operations may fail. A running node must not fail a write that needs no turn."""
    if episode.fault in ("crash", "restart"):
        return operation.client == victim
    is_cut_off_too = episode.members == 2 and episode.fault in ("outage", "cut")
    if episode.fault == "none" or operation.kind == "write" or not (operation.client == victim or is_cut_off_too):
        return False
    return episode.fault != "cut" or operation.began < PROMPT_S  # The cut can interrupt a turn that has already been granted.


def judge_failures(episode: Episode, cast: list[int], history: list[Operation]) -> Iterator[str]:
    for operation in history:
        if operation.result is None and not may_fail(episode, str(cast[0]), operation):
            yield f"an operation has failed without a reason: {operation}"
    recovered = {(operation.client, operation.name) for operation in history if operation.result is not None and operation.began > episode.seconds}
    for member in cast:
        for key in (*COUNTERS, *RESET_OF_KEY):
            if (str(member), key) not in recovered:
                yield f"member {member} has not written {key} after the fault"


def judge_waits(episode: Episode, victim: str, history: list[Operation]) -> Iterator[str]:
    """A member that is cut off waits only once, and a write that needs no turn never waits for the network."""
    slow = [operation for operation in history if operation.client == victim and operation.ended - max(operation.began, 0) > PROMPT_S]
    first_wait = min((max(operation.began, 0) for operation in slow), default=0)
    for operation in slow:
        if operation.kind == "write" and episode.fault in ("outage", "cut"):
            yield f"a write that needs no turn has waited: {operation}"
        elif episode.fault == "cut" and operation.ended > min(first_wait, PROMPT_S) + CUT_WAIT_MAX_S:
            yield f"a member that is cut off was still waiting after {CUT_WAIT_MAX_S} s: {operation}"


def verdict(episode: Episode, cast: list[int], history: list[Operation]) -> dict[str, list[str]]:
    """Returns the violations of each of the RULES. Each side of a cut counts by itself, so the numbers of such an episode are not compared."""
    def of_keys(*keys: str) -> list[str]:
        return violations(operation for operation in history if operation.name in keys and episode.fault != "cut")

    return {"counts": of_keys(*COUNTERS), "resets": of_keys("reset"), "deletions": of_keys("deleted"),
            "failures": list(judge_failures(episode, cast, history)), "waits": list(judge_waits(episode, str(cast[0]), history))}
