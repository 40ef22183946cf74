"""clients.py - programs that count, claim, lock and write batches through Python's asyncio client, and record what they see."""
import asyncio
import base64
import contextlib
import dataclasses
import random
from typing import Callable, Iterator

import ghostnet
from batches import Subject
from ghostnet import aio
from ghostnet._http import Request
from judge import TOTAL, Operation, View

WORK_STEP_S = 0.1
FAULTS = (ghostnet.Timeout, ghostnet.Unavailable)


@dataclasses.dataclass
class Client:
    """`record` is called when an operation begins, and after each change, because a crash can end the client at any time."""
    name: str
    space: aio.Space
    now: Callable[[], float]
    record: Callable[[Operation], None]
    group: str = ""
    reads_latest: bool = False

    def begin(self, kind: str, name: str, group: str = "", value: int = 0) -> Operation:
        operation = Operation(kind, name, self.name, self.now(), self.now(), group=group, value=value)
        self.record(operation)
        return operation

    def update(self, operation: Operation, result: int | None) -> None:
        operation.ended, operation.result = self.now(), result
        self.record(operation)

    @contextlib.contextmanager
    def noting_faults(self, operation: Operation) -> Iterator[None]:
        try:
            yield
        except FAULTS as error:
            operation.error, operation.is_refused = str(error), "Nothing was written" in str(error)
            self.update(operation, None)

    async def read_counter(self, key: str) -> tuple[int, int]:
        try:
            entry = await self.space.entry(key, latest=self.reads_latest)
        except ghostnet.NotFound:
            return 0, 0
        return int(entry.value), entry.version

    async def increment(self, key: str) -> Operation:
        operation = self.begin("increment", key, self.group)
        with self.noting_faults(operation):
            while operation.result is None:
                number, version = await self.read_counter(key)
                with contextlib.suppress(ghostnet.Conflict):
                    await self.space.put(key, str(number + 1), if_version=version)
                    self.update(operation, number + 1)
        return operation

    async def write(self, kind: str, key: str, value: int = 0) -> Operation:
        """`kind` is `reset`, `deletion` or `write`, none of which has a condition."""
        operation = self.begin(kind, key, self.group, value)
        with self.noting_faults(operation):
            try:
                await (self.space.delete(key) if kind == "deletion" else self.space.put(key, str(value)))
                self.update(operation, 1)
            except ghostnet.NotFound:
                self.update(operation, 0)
        return operation

    async def claim(self, key: str) -> None:
        operation = self.begin("claim", key, self.group)
        with contextlib.suppress(*FAULTS):
            try:
                await self.space.put(key, self.name, if_version=0)
                self.update(operation, 1)
            except ghostnet.Conflict:
                self.update(operation, 0)

    async def hold(self, name: str, seconds: float, timeout: float) -> None:
        """Works for this time, or until the lock is lost."""
        with contextlib.suppress(ghostnet.LockLost, *FAULTS):
            async with await self.space.lock(name, timeout=timeout) as lock:
                operation = None
                while lock.held and (not operation or operation.ended < operation.began + seconds):
                    operation = operation or self.begin("hold", name)
                    self.update(operation, lock.fence)
                    await asyncio.sleep(WORK_STEP_S)

    async def run_once(self, name: str, timeout: float) -> None:
        """The job's key is a write, which a node with a wrong clock refuses with Denied."""
        with contextlib.suppress(ghostnet.Exists, ghostnet.Denied, ghostnet.LockLost, *FAULTS):
            async with await self.space.lock(name, once=True, timeout=timeout) as lock:
                self.update(self.begin("job", name), lock.fence)


async def read_view(space: aio.Space, subject: Subject) -> View:
    page = await space._http.call(Request("GET", "/v1/spaces/{space}/entries", space.id, query={"prefix": f"{subject.name}/"}))
    assert not page["more"]
    return {entry["key"]: (base64.b64decode(entry["value_base64"]).decode(), entry["version"]) for entry in page["entries"]}


@dataclasses.dataclass
class BatchClient:
    """Follows the discipline of each subject."""
    name: str
    space: aio.Space
    draw: random.Random
    count: int = 0

    def choose_values(self, subject: Subject, view: View) -> dict[str, str | None]:
        """None deletes a key."""
        self.count += 1
        batch, keys = f"{self.name}#{self.count}", subject.keys
        if subject.kind == "record":
            return dict.fromkeys(keys, batch)
        if subject.kind == "overlap":
            chosen = sorted(self.draw.sample(keys, self.draw.choice((1, 2, 2, 3))))
            return dict.fromkeys(chosen, " ".join([batch, *chosen]))
        if subject.kind == "move":
            return {key: None if key in view else str(TOTAL) for key in (keys if view else keys[:1])}
        balances = {key: int(view[key][0]) if key in view else 0 for key in keys} if view else dict.fromkeys(keys, 0) | {keys[0]: TOTAL}
        (payer, payee), amount = self.draw.sample(keys, 2), self.draw.randrange(1, TOTAL)
        return {key: str(balance + amount * ((key == payee) - (key == payer))) for key, balance in balances.items()}

    async def write(self, subject: Subject) -> bool:
        """Returns false if a condition has failed."""
        needs_view = subject.is_conditional or subject.kind in ("transfer", "move")
        if subject.is_conditional or self.draw.random() < 0.2:  # The turn of one key must bring the rest of its batch along.
            with contextlib.suppress(ghostnet.NotFound):
                await self.space.entry(self.draw.choice(subject.keys), latest=True)
        view = await read_view(self.space, subject) if needs_view else {}
        return await self.send(subject, view, wait=self.draw.choice((None, None, None, 2)))  # A write that waits is pushed.

    async def send(self, subject: Subject, view: View, wait: int | None = None) -> bool:
        operations: list[ghostnet.Put | ghostnet.Delete] = []
        for key, value in self.choose_values(subject, view).items():
            version = view.get(key, ("", 0))[1] if subject.is_conditional else None
            operations.append(ghostnet.Delete(key) if value is None else ghostnet.Put(key, value, if_version=version))
            if subject.ballast:
                operations.append(ghostnet.Put(f"ballast/{key}", self.draw.randbytes(subject.ballast)))
        try:
            await self.space.batch(operations, wait=wait, timeout=2)
        except ghostnet.Conflict:
            return False
        return True
