"""batches.py - the plan of an episode in which members write batches during several faults, and read them after every change.

The promise says nothing about the order of batches, so even one writer's transfers among three accounts can show a wrong total if each transfer writes only
two of them. Each kind of subject therefore has a discipline under which the promise alone implies the judge's rule."""
import random
from dataclasses import dataclass

RULES = ("records", "totals", "overlaps", "agreement")
WORK_S = 6
# The range of each fault's length in seconds. A member returns from each fault, but the others give up its turns during a cut.
LENGTHS = {"outage": (0.3, 3), "cut": (5, 7), "crash": (0.3, 3), "restart": (0.3, 3), "pause": (0.3, 2)}


@dataclass(frozen=True)
class Subject:
    """A prefix whose keys are read in one request. The kinds are:

    record      Any member writes one value to all fields.
    transfer    Any member reads all accounts, moves an amount, and writes all of them.
    move        One member moves the total between two accounts, and deletes the empty one. A second mover could delete a key that it lacks, which is no write.
    overlap     Any member writes some of the keys. Each value names the keys of its batch."""
    kind: str
    name: str
    size: int
    ballast: int = 0  # A batch follows each key with a value of this size under another prefix, which nobody reads.
    is_conditional: bool = False

    @property
    def keys(self) -> list[str]:
        return [f"{self.name}/{number}" for number in range(self.size)]


SMALL_SUBJECTS = (Subject("record", "record", 3), Subject("transfer", "accounts", 3), Subject("transfer", "guarded-accounts", 2, is_conditional=True),
                  Subject("move", "job", 2), Subject("overlap", "overlap", 6), Subject("overlap", "guarded-overlap", 5, is_conditional=True))
# These batches exceed the entries of a group, the bytes of a gossip message, and the bytes of a push. The last one is rare, because it is costly.
LARGE_SUBJECTS = (Subject("record", "many-fields", 70), Subject("record", "long-fields", 4, 6000), Subject("record", "huge-fields", 18, 60000))
LARGE_WEIGHTS = (6, 8, 1)
# One member keeps writing this subject on a slow line, so that its batches change while a returning member receives them.
STREAMED = Subject("overlap", "streamed", 24, 16000)
STREAM_TAIL_S = 3


@dataclass(frozen=True)
class Fault:
    kind: str
    member: int
    at: float
    seconds: float


@dataclass(frozen=True)
class Episode:
    seed: int
    members: int
    loss_percent: int
    kbit: int  # The rate of each member's line, or 0 for no limit.
    large_subject: Subject
    faults: tuple[Fault, ...]

    @staticmethod
    def of(seed: int) -> "Episode":
        draw = random.Random(f"batches {seed}")
        members = draw.choice((3, 3, 4))
        kinds = [list(LENGTHS)[seed % len(LENGTHS)], draw.choice(("outage", "crash"))]
        faults = [Fault(kind, member, round(draw.uniform(0.3, WORK_S / 2), 2), round(draw.uniform(*LENGTHS[kind]), 2))
                  for kind, member in zip(kinds, draw.sample(range(members), len(kinds)))]
        if kinds[0] == "outage":  # Other members overwrite the batches that wait for this disk, whose rest can then reach the returning member first.
            faults[1] = Fault("stall", faults[1].member, faults[0].at, round(faults[0].seconds + 0.01, 2))
        large, = draw.choices(LARGE_SUBJECTS, LARGE_WEIGHTS)
        if seed % 3 == 0:
            return Episode(seed, members, draw.choice((0, 2)), 4000, STREAMED, tuple(faults))
        return Episode(seed, members, draw.choice((0, 2, 5, 10)), draw.choice((0, 0, 2000)), large, tuple(faults))

    @property
    def fault(self) -> str:
        return self.faults[0].kind

    @property
    def seconds(self) -> float:
        return max(WORK_S, *(fault.at + fault.seconds for fault in self.faults))

    @property
    def subjects(self) -> tuple[Subject, ...]:
        return (*SMALL_SUBJECTS, self.large_subject)

    def __str__(self) -> str:
        faults = ", ".join(f"{fault.kind} of member {fault.member} at {fault.at} s for {fault.seconds} s" for fault in self.faults)
        return f"{self.members} members, {self.loss_percent}% loss, {f'{self.kbit} kbit/s, ' * bool(self.kbit)}{self.large_subject.name}, {faults}"
