"""judge.py - decides whether one server could have produced a history, and whether a read shows whole batches. It knows only what the clients saw."""
import bisect
import itertools
from collections import Counter, defaultdict
from dataclasses import dataclass
from typing import Callable, Iterable, Iterator, Optional


@dataclass
class Operation:
    """The meaning of the times and of the result depends on the kind:

    increment   The times enclose the call, and the result is the new number.
    reset       The times enclose a plain write of `value` to a counter, and the result is 1.
    deletion    The times enclose a plain deletion of a counter, and the result is 1 if the counter existed, and otherwise 0.
    write       The times enclose a plain write to a key that no conditional write uses, and the result is 1.
    claim       The times enclose the call, and the result is 1 for the winner, and otherwise 0.
    hold        The client has trusted its lock at both times, and the result is the fence.
    job         A job that must run only once has started, and the result is the fence.
    """
    kind: str
    name: str
    client: str
    began: float
    ended: float
    result: Optional[int] = None  # None means that the client has not learnt the outcome.
    group: str = ""  # Conditional writes are exact only among connected members, so each side of a cut is a group.
    value: int = 0
    error: str = ""
    is_refused: bool = False  # The error has promised that nothing was written.

    def __repr__(self) -> str:
        outcome = self.result if self.result is not None else self.error or "no reply"
        return f"[{self.kind} of {self.name}{f' to {self.value}' * (self.value > 0)} by {self.client}, {self.began:.3f} to {self.ended:.3f} s: {outcome}]"


def known(operations: list[Operation]) -> list[Operation]:
    return [operation for operation in operations if operation.result is not None]


def judge_increments(operations: list[Operation]) -> Iterator[str]:
    ordered = sorted(known(operations), key=lambda operation: operation.result or 0)
    for lower, higher in itertools.pairwise(ordered):
        if lower.result == higher.result:
            yield f"two increments returned the same number: {lower} and {higher}"
    latest_start = None
    for operation in ordered:
        if latest_start and operation.ended < latest_start.began:
            yield f"a later increment returned a lower number: {latest_start} after {operation}"
        if not latest_start or operation.began > latest_start.began:
            latest_start = operation
    # An increment with an unknown outcome may have taken effect, so each of those explains one missing number.
    numbers = {operation.result or 0 for operation in ordered}
    if numbers and max(numbers) - min(numbers) + 1 > len(operations):
        yield f"{len(operations)} increments of {operations[0].name} have counted from {min(numbers)} to {max(numbers)}"


def value_after(operation: Operation, value: int) -> Optional[int]:
    """Returns None if one server could not have given this result while the counter had this value. A missing counter has the value 0."""
    if operation.kind == "increment":
        return value + 1 if operation.result == value + 1 else None
    if operation.kind == "deletion" and operation.result not in (None, int(value > 0)):
        return None
    return operation.value


def judge_resets(operations: list[Operation]) -> Iterator[str]:
    """Searches for an order that respects the times and explains every result (Wing and Gong, 1993). The counter is missing at first.

    An operation with an unknown outcome can take effect at any time after its start, or never. Such increments are interchangeable, so the search
    only counts them."""
    required = sorted(known(operations), key=lambda operation: operation.ended)
    steps = required + [operation for operation in operations if operation.result is None and operation.kind != "increment"]
    spare_starts = sorted(operation.began for operation in operations if operation.result is None and operation.kind == "increment")
    rivals: dict[int, list[int]] = {}  # The steps that can precede each required step.
    states = [(0, 0, 0)]  # A state has one bit for each step that is done, the counter's value, and the number of spare increments used.
    seen, furthest = set(states), (0, 0)
    while states:
        done, value, spares = states.pop()
        due = (~done & (done + 1)).bit_length() - 1
        if due >= len(required):
            return
        furthest = max(furthest, (due, value))
        if due not in rivals:
            rivals[due] = [index for index in range(due, len(steps)) if steps[index].began <= required[due].ended]
        successors = [(done, value + 1, spares + 1)] if spares < bisect.bisect(spare_starts, required[due].ended) else []
        for index in rivals[due]:
            if not done >> index & 1 and (after := value_after(steps[index], value)) is not None:
                successors.append((done | 1 << index, after, spares))
        states += [state for state in successors if state not in seen]
        seen.update(successors)
    unexplained = required[furthest[0]]
    resets = [operation for operation in required if operation.kind != "increment" and operation.began <= unexplained.ended]
    yield f"no order of the operations explains {unexplained}" + (f" after {resets[-1]}" if resets else "")


def judge_counter(operations: list[Operation]) -> Iterator[str]:
    has_resets = any(operation.kind != "increment" for operation in operations)
    return judge_resets(operations) if has_resets else judge_increments(operations)


def judge_claims(operations: list[Operation]) -> Iterator[str]:
    winners = [operation for operation in operations if operation.result == 1]
    if len(winners) > 1:
        yield f"several claims have won: {winners}"
    possible_winners = [operation for operation in operations if operation.result != 0]
    for loser in operations:
        if loser.result == 0 and not any(winner.began <= loser.ended for winner in possible_winners):
            yield f"a claim has lost to nobody: {loser}"


def judge_holds(operations: list[Operation]) -> Iterator[str]:
    for earlier, later in itertools.pairwise(sorted(operations, key=lambda operation: (operation.began, operation.ended))):
        if later.began < earlier.ended:
            yield f"two clients have held a lock at once: {earlier} and {later}"
        elif (later.result or 0) <= (earlier.result or 0):
            yield f"a fence has not risen: {earlier} and {later}"


def judge_jobs(operations: list[Operation]) -> Iterator[str]:
    if len(operations) > 1:
        yield f"a job has run more than once: {operations}"


JUDGES: dict[str, Callable[[list[Operation]], Iterator[str]]] = {
    "increment": judge_counter, "reset": judge_counter, "deletion": judge_counter, "claim": judge_claims, "hold": judge_holds, "job": judge_jobs}


def violations(history: Iterable[Operation]) -> list[str]:
    subjects: dict[tuple[Callable[[list[Operation]], Iterator[str]], str, str], list[Operation]] = defaultdict(list)
    for operation in history:
        if not operation.is_refused and operation.kind != "write":
            subjects[JUDGES[operation.kind], operation.name, operation.group].append(operation)
    return [violation for (judge, _, _), operations in subjects.items() for violation in judge(operations)]


# ---- Batches. Each rule judges a view, which has the value and the version of each key that one request has found. ----

View = dict[str, tuple[str, int]]
TOTAL = 1000


def judge_record(view: View, keys: list[str]) -> Iterator[str]:
    """Every batch has written one value to all of the keys."""
    values = Counter(view[key][0] if key in view else None for key in keys)
    if len(values) > 1:
        yield f"the fields of the record with {keys[0]} differ: {dict(values)}"


def judge_total(view: View, _: list[str]) -> Iterator[str]:
    """Every batch has written all accounts, or has deleted the empty ones. No account exists before the first batch."""
    total = sum(int(value) for value, _ in view.values())
    if view and total != TOTAL:
        yield f"the accounts have a total of {total} instead of {TOTAL}: {view}"


def judge_overlap(view: View, _: list[str]) -> Iterator[str]:
    """A value is the name of its batch, followed by that batch's keys. Each of those keys must show that batch or a later one.
    Two batches can have the same version, but only one of them can then win the keys that they share."""
    for key, (value, version) in view.items():
        for other in value.split()[1:]:
            other_value, other_version = view.get(other, ("", 0))
            if other_value != value and (other_version < version or key in other_value.split()[1:]):
                yield f"{key} shows the batch '{value}' with the version {version}, but {other} shows {view.get(other, 'nothing')}"


# The rule for each kind of subject, and its judge.
VIEW_JUDGES: dict[str, tuple[str, Callable[[View, list[str]], Iterator[str]]]] = {
    "record": ("records", judge_record), "transfer": ("totals", judge_total), "move": ("totals", judge_total), "overlap": ("overlaps", judge_overlap)}
