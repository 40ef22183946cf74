#!/usr/bin/env python3
"""compression.py - which transfers are compressed, and which files share a frame."""
import os
import pathlib

from libswarm import Node, Swarm, check, main, wait_for

SIZE = 400000


def run(node: Node, *args: object) -> str:
    done = node.cli(*map(str, args))
    check(done.returncode == 0, f"{args} failed: {done.stderr!r}")
    return done.stdout.decode().strip()


def start(swarm: Swarm, *options: str) -> Node:
    """Starts a node with an upload limit, without which the node would not compress over loopback."""
    node = swarm.start(1, options)[-1]
    run(node, "limits", "up=10MB")
    return node


def count(node: Node, metric: str) -> float:
    lines = node.ask("GET", "/metrics")[-1].decode().splitlines()
    return sum(float(line.split()[-1]) for line in lines if line.startswith(f"ghostnet_{metric}_bytes_total"))


def create(swarm: Swarm, name: str, files: int = 1, mode: int = 0o644) -> pathlib.Path:
    """Creates a folder of nearly equal files, each of which compresses to about half of its size."""
    folder = pathlib.Path(swarm.dir, name)
    folder.mkdir()
    text = os.urandom(SIZE // files // 2).hex()
    for number in range(files):
        (folder / str(number)).write_text(f"{number}{text}")
        (folder / str(number)).chmod(mode)
    return folder


def fetch_ratio(provider: Node, downloader: Node, folder: pathlib.Path, *options: str) -> float:
    """Returns the bytes of a download's packets, relative to its content."""
    link, copy = run(provider, "share", folder, *options), folder.with_suffix(".copy")
    before = count(downloader, "connection")
    run(downloader, "fetch", link, "-o", copy)
    check(all((copy / file.name).read_bytes() == file.read_bytes() for file in folder.iterdir()), "the copy differs")
    return (count(downloader, "connection") - before) / SIZE


def sync_ratio(author: Node, member: Node, folder: pathlib.Path) -> float:
    ticket, copy = run(author, "folder", "invite", run(author, "folder", "add", folder)), folder.with_suffix(".copy")
    before = count(member, "connection")
    run(member, "folder", "join", ticket, copy)
    wait_for("the file", (copy / "0").exists, 30)
    check((copy / "0").read_bytes() == (folder / "0").read_bytes(), "the copy differs")
    return (count(member, "connection") - before) / SIZE


def files_are_compressed_unless_either_side_declines() -> None:
    with Swarm() as swarm:
        alice, bob, plain = start(swarm), start(swarm), start(swarm, "--no-compression")
        for measure, metric in (fetch_ratio, "file"), (sync_ratio, "folder"):
            for number, pair in enumerate([(alice, bob), (alice, plain), (plain, bob)]):
                ratio = measure(*pair, create(swarm, f"{metric}{number}"))
                check((ratio > 1) == (plain in pair), f"{metric} transfer {number} has the ratio {ratio}")
            check(min(count(alice, metric), count(bob, metric)) >= 2 * SIZE, f"the {metric} metric counts compressed bytes")


def private_and_restricted_files_share_no_frame() -> None:
    with Swarm() as swarm:
        alice, bob = start(swarm), start(swarm)
        common = fetch_ratio(alice, bob, create(swarm, "common", 64))
        private = fetch_ratio(alice, bob, create(swarm, "private", 64, 0o600))
        restricted = fetch_ratio(alice, bob, create(swarm, "restricted", 64), "--to", bob.id)
        check(common < 0.5 < private < 1 and 0.5 < restricted < 1, f"the ratios are {common}, {private} and {restricted}")


if __name__ == "__main__":
    main(files_are_compressed_unless_either_side_declines, private_and_restricted_files_share_no_frame)
