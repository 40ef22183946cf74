#!/usr/bin/env python3
"""Plays episodes in which members count, reset and delete during one fault, and judges their histories.

With --batches, simulated members instead write and read batches during two faults, on lossy lines.
A seed determines the fault, its length, its victim and the size of the space. A simulated episode repeats exactly, and a real one only in those facts."""
import argparse
import concurrent.futures
import json
import os
import pathlib
import re
import subprocess
import sys
import tempfile
from collections import Counter, defaultdict
from typing import Callable, Sequence, TypeVar

import batches
from episode import LENGTHS, RULES, STORE_LIMIT, Episode

SCENARIO = pathlib.Path(__file__).resolve().with_name("episode.ini")
START_GAP_S, BEGIN_S, RECOVERY_S = 0.3, 20, 12
Verdict = dict[str, list[str]]
BROKEN = "broken"  # This rule is violated if the episode cannot be played, for example because a node has crashed by itself.
AnyEpisode = TypeVar("AnyEpisode", Episode, batches.Episode)


def rules_of(episode: AnyEpisode) -> tuple[str, ...]:
    return RULES if isinstance(episode, Episode) else batches.RULES


def settings_of(episode: AnyEpisode) -> list[str]:
    if isinstance(episode, Episode):
        return [f"nodes.options=storage.spaces-max={STORE_LIMIT}"] * episode.is_nearly_full
    return ["workload.program=batches_machine.py", f"network.loss={episode.loss_percent}%"] + [f"network.up={episode.kbit}kbit"] * bool(episode.kbit)


def write_plan(program: str, episode: AnyEpisode, plan: pathlib.Path) -> None:
    """Two thirds of the simulated spaces are in one city, and the others span the world. A scenario idles for over three minutes, so its plan is shortened."""
    settings = [f"workload.arguments={episode.seed}", *settings_of(episode)]
    settings += ["group.all.place=Frankfurt"] * (episode.seed // 10 % 3 > 0)
    subprocess.run([program, "sim", "run", SCENARIO, f"--seed={episode.seed}", f"--nodes={episode.members}", "--only-plan", f"--record={plan}",
                    *(f"--set={setting}" for setting in settings)], stdout=subprocess.DEVNULL, check=True)
    text, end = plan.read_text(), BEGIN_S + episode.seconds + RECOVERY_S
    for name, seconds in ("begin", BEGIN_S), ("work-end", end), ("end", end + 1):
        text = re.sub(rf"^{name} \d+\.\d+$", f"{name} {seconds:.6f}", text, flags=re.MULTILINE)
    plan.write_text(re.sub(r"^\S+ (\d+) start", lambda start: f"{int(start[1]) * START_GAP_S:.6f} {start[1]} start", text, flags=re.MULTILINE))


def replay(program: str, episode: AnyEpisode, option: str) -> subprocess.CompletedProcess[str]:
    environment = {**os.environ, "PATH": os.path.dirname(sys.executable) + os.pathsep + os.environ["PATH"]}  # A wrapper of Python would be slow.
    with tempfile.TemporaryDirectory() as folder:
        write_plan(program, episode, pathlib.Path(folder, "episode.plan"))
        return subprocess.run([program, "sim", "replay", "episode.plan", option], cwd=folder, env=environment, capture_output=True, text=True,
                              timeout=300, check=False)


def simulate(program: str, episode: AnyEpisode) -> Verdict:
    done = replay(program, episode, "--json")
    if done.returncode not in (0, 1) or not done.stdout:
        return {BROKEN: [done.stderr.strip()]}
    result, found = json.loads(done.stdout), defaultdict(list)
    for failure in result["invariants"]["failures"]:
        found[failure["invariant"] if failure["invariant"] in rules_of(episode) else BROKEN].append(failure["text"])
    if not found and (done.returncode != 0 or set(rules_of(episode)) - set(result["workload"]["checks"])):
        found[BROKEN].append(f"the run has ended without a verdict: {done.stderr.strip()}")
    return found


def real_player(program: str) -> Callable[[Episode], Verdict]:
    os.environ["GN_PROGRAM"] = program  # The libraries of tests/e2e read this variable when they are imported.
    import episode_swarm

    def play(episode: Episode) -> Verdict:
        try:
            return episode_swarm.play(episode)
        except (episode_swarm.Failure, OSError, subprocess.SubprocessError) as error:
            return {BROKEN: [f"{type(error).__name__}: {error}"]}

    return play


def report(episodes: Sequence[AnyEpisode], play: Callable[[AnyEpisode], Verdict], jobs: int = 1) -> int:
    """Prints each failing episode, and then a row for each fault. Returns the number of failing episodes."""
    rows: dict[str, Counter[str]] = defaultdict(Counter)
    with concurrent.futures.ThreadPoolExecutor(jobs) as pool:
        for episode, verdict in zip(episodes, pool.map(play, episodes)):
            violated = {rule: found for rule, found in verdict.items() if found}
            rows[episode.fault].update(["episodes", *["failed"] * bool(violated), *violated])
            if violated:
                print(f"seed {episode.seed}: {episode}", *(f"    {rule}: {found[0]}" for rule, found in violated.items()), sep="\n", flush=True)
    columns = ("episodes", "failed", *rules_of(episodes[0]), BROKEN)
    print(f"{'fault':8}", *(f"{column:>9}" for column in columns))
    for fault in sorted(rows, key=list(LENGTHS).index):
        print(f"{fault:8}", *(f"{rows[fault][column]:9}" for column in columns))
    return sum(row["failed"] for row in rows.values())


def run(episodes: list[AnyEpisode], play: Callable[[AnyEpisode], Verdict], options: argparse.Namespace) -> int:
    episodes = [episode for episode in episodes if episode.fault in (options.fault or LENGTHS)]
    if not episodes:
        sys.exit("the range of seeds has no episode")
    if not options.trace:
        return 1 if report(episodes, play, options.jobs) else 0
    done = replay(options.program, episodes[0], "--verbose")
    print(done.stderr, done.stdout, sep="")
    return done.returncode


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("nodes", choices=("simulated", "real"))
    parser.add_argument("program", type=os.path.abspath, help="the program ghostnet")
    parser.add_argument("first", type=int, help="the first seed")
    parser.add_argument("last", type=int, nargs="?", help="the last seed (default: the first)")
    parser.add_argument("--batches", action="store_true", help="write batches instead of counting")
    parser.add_argument("--fault", choices=LENGTHS, action="append", help="play only the seeds with this fault")
    parser.add_argument("--jobs", type=int, choices=range(1, 65), metavar="N", default=1, help="play this many episodes concurrently")
    parser.add_argument("--trace", action="store_true", help="print the actions and the nodes' logs of the first seed's simulation")
    options = parser.parse_args()
    if options.batches and options.nodes == "real":
        parser.error("--batches needs simulated nodes")
    seeds = range(options.first, (options.last or options.first) + 1)
    if options.batches:
        return run([batches.Episode.of(seed) for seed in seeds], lambda episode: simulate(options.program, episode), options)
    play = real_player(options.program) if options.nodes == "real" else lambda episode: simulate(options.program, episode)
    return run([Episode.of(seed) for seed in seeds], play, options)


if __name__ == "__main__":
    sys.exit(main())
