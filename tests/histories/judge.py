"""judge.py - decides whether one server could have produced a history. It knows only what the clients saw."""
import itertools
from collections import defaultdict
from dataclasses import dataclass
from typing import Callable, Iterable, Iterator, Optional


@dataclass
class Operation:
    """The meaning of the times and of the result depends on the kind:

    increment   The times enclose the call, and the result is the new number.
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
    "increment": judge_increments, "claim": judge_claims, "hold": judge_holds, "job": judge_jobs}


def violations(history: Iterable[Operation]) -> list[str]:
    subjects: dict[tuple[str, str, str], list[Operation]] = defaultdict(list)
    for operation in history:
        subjects[operation.kind, operation.name, operation.group].append(operation)
    return [violation for (kind, _, _), operations in subjects.items() for violation in JUDGES[kind](operations)]
