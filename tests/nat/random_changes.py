"""A short run of `./dev nat life --seeds`: a download, a space and a topic survive a seeded series of network changes."""
import sys

from libnat import HERE, enter
from libswarm import check, main

sys.path.insert(0, str(HERE / "lab"))
from random_life import describe_round, make_plan, run_plan  # noqa: E402 - the path comes first


def a_seed_always_gives_the_same_plan():
    def text(seed, rounds):
        return [describe_round(changes) for changes in make_plan(seed, rounds).rounds]
    check(text(7, 5) == text(7, 5) != text(8, 5), "the plan does not follow from the seed")
    check(text(7, 2) == text(7, 5)[:2], "a shorter plan is not a prefix of the longer plan")


def data_arrives_intact_after_a_second_uplink_takes_over_and_its_router_restarts():
    result = run_plan(make_plan(1, 2))
    check(not result.failure, result.describe())
    return f"longest pause {max(result.pauses):.1f} s"


enter()
main(a_seed_always_gives_the_same_plan, data_arrives_intact_after_a_second_uplink_takes_over_and_its_router_restarts)
