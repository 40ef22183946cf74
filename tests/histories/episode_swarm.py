"""episode_swarm.py - plays an episode on real nodes, with Redis clients."""
import asyncio
import contextlib
import json
import os
import pathlib
import random
import signal
import sys
import time
from dataclasses import dataclass, field

from episode import BALLAST_BYTES, BALLAST_VALUES, LEAD_S, LENGTHS, RECOVERY_MAX_S, STORE_LIMIT, Episode, Member, verdict
from judge import Operation

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "e2e"))
from libdays import preloaded  # noqa: E402 - The import needs the path above.
from libredis import encode  # noqa: E402
from libswarm import Failure, Unix, check, run, wait_for  # noqa: E402
from swarm_commands import swarm_folder  # noqa: E402

# Every sync takes 30 ms, whatever the real disk does, and waits while the file FLAG.PID exists. A killed process loses no written data.
DISK = """
#include <stdio.h>
#include <unistd.h>
int fsync(int fd)
{
    char flag[256];
    snprintf(flag, sizeof flag, "%s.%d", FLAG, getpid());
    do
        usleep(30000);
    while (access(flag, F_OK) == 0);
    return 0;
}
int fdatasync(int fd)
{
    return fsync(fd);
}
"""
OUTAGE_MAX_S = LENGTHS["outage"][1]
HEAL_S = 0.1  # The time that the command `swarm heal` may need.
ATTEMPTS = 3


class Overrun(Failure):
    """A busy machine has made an outage so long that it counts as a partition."""


class Nodes:
    def __init__(self, folder: str, members: int) -> None:
        self.folder, self.flag, self.numbers = folder, f"{folder}-stall", range(members)
        self.environment, why = preloaded(os.path.dirname(folder), f'#define FLAG "{self.flag}"\n{DISK}')
        check(self.environment, f"cannot stall a disk: {why}")

    def swarm(self, action: str, *arguments: object) -> dict:
        done = run("swarm", action, "--dir", self.folder, "--json", *map(str, arguments), env=self.environment)
        check(done.returncode == 0, f"swarm {action} {arguments} exited with {done.returncode}: {done.stderr!r}")
        return json.loads(done.stdout)

    def path(self, number: int, name: str) -> pathlib.Path:
        return pathlib.Path(self.folder, f"node{number}", name)

    def request(self, number: int, method: str, target: str, body: bytes | None = None) -> dict:
        with contextlib.closing(Unix(str(self.path(number, "api.sock")), 30)) as connection:
            connection.request(method, target, body)
            response = connection.getresponse()
            check(response.status < 300, f"{method} {target} on node {number}: {response.status}")
            return json.load(response)

    def start(self, settings: str) -> None:
        self.swarm("up", len(self.numbers))
        for number in self.numbers:
            self.path(number, "config.ini").write_text(f"[redis]\nlisten = {self.path(number, 'redis.sock')}\n{settings}")
            self.swarm("restart", number)
        self.swarm("exec", 0, "kv", "space", "new", "--name", "app")
        ticket = self.swarm("exec", 0, "kv", "space", "invite", "app", "--write")["ticket"]
        for number in self.numbers[1:]:
            self.swarm("exec", number, "kv", "space", "join", ticket)
        self.swarm("exec", 0, "kv", "put", "app/ready", "yes", "--wait", len(self.numbers))

    def agreed_deciders(self) -> list[int]:
        """Returns an empty list unless all members name the same two deciders."""
        ids, views = [self.request(number, "GET", "/v1/node")["id"] for number in self.numbers], []
        for number in self.numbers:
            listing = self.request(number, "GET", "/v1/spaces/app/members")
            views.append(sorted([ids.index(member["id"]) for member in listing["members"] if member["decider"]] + [number] * listing["decider"]))
        return views[0] if len(views[0]) == 2 and all(view == views[0] for view in views) else []

    def fill(self, number: int) -> None:
        space = self.swarm("exec", number, "kv", "space", "new", "--name", "ballast")["id"]
        for key in range(BALLAST_VALUES):
            self.request(number, "PUT", f"/v1/kv/{space}/{key}", os.urandom(BALLAST_BYTES))


@dataclass
class Clock:
    zero: float

    def now(self) -> float:
        return time.monotonic() - self.zero


@dataclass
class RedisClient:
    nodes: Nodes
    number: int
    clock: Clock
    history: list[Operation]
    streams: tuple[asyncio.StreamReader, asyncio.StreamWriter] | None = field(default=None, init=False)

    def close(self) -> None:
        if self.streams:
            self.streams[1].close()
        self.streams = None

    async def exchange(self, *command: object) -> str:
        assert self.streams
        self.streams[1].write(encode(command))
        return (await self.streams[0].readuntil(b"\r\n")).decode().strip()

    async def connect(self) -> None:
        while not self.streams:
            try:
                self.streams = await asyncio.open_unix_connection(self.nodes.path(self.number, "redis.sock"))
                reply = await self.exchange("AUTH", "app", self.nodes.path(self.number, "api.token").read_text().strip())
                check(reply == "+OK", f"node {self.number} has refused the login: {reply}")
            except (OSError, EOFError):
                self.close()
                await asyncio.sleep(0.05)

    async def call(self, kind: str, value: int, *command: object) -> Operation:
        await asyncio.wait_for(self.connect(), RECOVERY_MAX_S)
        operation = Operation(kind, str(command[1]), str(self.number), self.clock.now(), 0, value=value)
        self.history.append(operation)
        try:
            reply = await asyncio.wait_for(self.exchange(*command), RECOVERY_MAX_S)
        except (OSError, EOFError, asyncio.TimeoutError) as error:
            reply = f"-{type(error).__name__}"
            self.close()
        operation.ended = self.clock.now()
        if reply.startswith("-"):
            operation.error, operation.is_refused = reply[1:], reply.startswith("-TRYAGAIN")
        else:
            operation.result = 1 if reply == "+OK" else int(reply[1:])
        return operation

    async def increment(self, key: str) -> Operation:
        return await self.call("increment", 0, "INCR", key)

    async def write(self, kind: str, key: str, value: int = 0) -> Operation:
        return await self.call(kind, value, *(("DEL", key) if kind == "deletion" else ("SET", key, value)))


def cause_fault(nodes: Nodes, episode: Episode, victim: int, pid: int, clock: Clock) -> None:
    def sleep_until(moment: float) -> None:
        time.sleep(max(0, moment - clock.now()))

    sleep_until(0)
    if episode.fault == "pause":
        os.kill(pid, signal.SIGSTOP)
        sleep_until(episode.seconds)
        os.kill(pid, signal.SIGCONT)
    elif episode.fault == "stall":
        flag = pathlib.Path(f"{nodes.flag}.{pid}")
        flag.touch()
        sleep_until(episode.seconds)
        flag.unlink()
    elif episode.fault in ("crash", "restart"):
        os.kill(pid, signal.SIGKILL if episode.fault == "crash" else signal.SIGTERM)
        sleep_until(episode.seconds)
        nodes.swarm("restart", victim)
    elif episode.fault in ("outage", "cut"):
        nodes.swarm("cut", victim)
    if episode.fault == "outage":
        sleep_until(min(episode.seconds, OUTAGE_MAX_S - HEAL_S))
        nodes.swarm("heal")
        if clock.now() > OUTAGE_MAX_S:
            raise Overrun(f"the outage has lasted up to {clock.now():.2f} s, because this machine is busy")


async def record_history(nodes: Nodes, episode: Episode, cast: list[int]) -> list[Operation]:
    def rest() -> float:
        return random.uniform(0, 0.005 if -0.3 < clock.now() < 0.1 else 0.1)

    def new_client(number: int) -> RedisClient:
        return stack.enter_context(contextlib.closing(RedisClient(nodes, number, clock, history)))

    pid = nodes.swarm("status")["nodes"][cast[0]]["pid"]
    clock, history = Clock(time.monotonic() + LEAD_S), []
    with contextlib.ExitStack() as stack:
        await asyncio.gather(asyncio.to_thread(cause_fault, nodes, episode, cast[0], pid, clock),
                             *(Member(episode, cast, number, clock.now, rest).work(new_client) for number in cast))
    return history


def play_once(episode: Episode) -> dict[str, list[str]]:
    with swarm_folder() as folder:
        nodes = Nodes(folder, episode.members)
        nodes.start(f"[storage]\nspaces-max = {STORE_LIMIT}\n" * episode.is_nearly_full)
        cast = episode.cast(wait_for("the same deciders", nodes.agreed_deciders, 30))
        if episode.is_nearly_full:
            nodes.fill(cast[0])
        return verdict(episode, cast, asyncio.run(record_history(nodes, episode, cast)))


def play(episode: Episode) -> dict[str, list[str]]:
    """Returns the violations of each rule. The program is GN_PROGRAM."""
    for _ in range(ATTEMPTS - 1):
        with contextlib.suppress(Overrun):
            return play_once(episode)
    return play_once(episode)
