"""A folder among paired devices: repeated offers, existing files, open files, and the loss of the owner."""
import json
import os
import pty
import re
import subprocess
from concurrent.futures import ThreadPoolExecutor

from folders import Member, say, settle
from libswarm import PROGRAM, Swarm, check, extended, main, wait_for


def paired(swarm, *names):
    """Returns one member for each name. The first member has added the folder Notes, which has one file."""
    members = [Member(node, f"{swarm.dir}/{name}/Notes") for node, name in zip(swarm.start(len(names)), names)]
    for member in members:
        member.root.mkdir(parents=True)
        for other, name in zip(members, names):
            if other is not member:
                say(member.node, "peers", "name", name, other.node.id)
                say(member.node, "connect", other.node.address)
    (members[0].root / "thesis").write_bytes(os.urandom(100_000))
    members[0].folder("add")
    return members


def accept(member, *options, **more):
    return say(member.node, "folder", "accept", "Notes", member.root, *options, **more)


@extended
def a_member_takes_over_and_no_file_is_sent_again():
    with Swarm() as swarm:
        desk, server, laptop, tv = paired(swarm, "desk", "server", "laptop", "tv")
        for member, offer in (server, ["server", "--write"]), (laptop, ["laptop", "--write"]), (tv, ["tv"]):
            desk.folder("offer", *offer)
            accept(member)
        wait_for("all members", lambda: sum(m["reached"] for m in server.status()["members"]) == 3, 60)
        settle(server, desk, laptop, tv)
        laptop.folder("set", "trash-age=2d")
        check("already owns" in desk.folder("takeover", "--yes", code=1), "the owner has taken over")
        desk.node.kill()
        check("folder takeover" in server.folder("offer", "tv", "--write", code=6), "the refusal has no hint")
        say(laptop.node, "access", "remove", "desk", "--yes", code=6)
        check(b"folder takeover" in laptop.node.cli("doctor").stdout, "doctor sends the user to the lost owner")
        tv.folder("pause")
        check("may lack files" in tv.folder("takeover", "--yes", code=6), "a paused member has taken over")

        new = json.loads(server.folder("takeover", "--yes", "--json"))
        check(sorted((o["name"], o["write"], o["error"]) for o in new["offers"]) == [("laptop", True, None), ("tv", False, None)], f"{new}")
        check("--replace" in accept(laptop, code=1), "a folder was replaced without consent")
        check(accept(laptop, "--replace") == accept(tv, "--replace") == new["id"], "another folder was joined")
        check(list(settle(server, laptop, tv)) == ["thesis"], "the files have changed")
        for member, role in (server, "owner"), (laptop, "writer"), (tv, "reader"):
            status = member.reach("synced")
            check((status["role"], status["received_bytes"]) == (role, 0), f"{status}")
        laptop.node.stop()
        laptop.node.start().wait_ready()
        only = json.loads(say(laptop.node, "folder", "status", "--json", cwd=swarm.dir))
        check((only["id"], only["settings"]["trash_age_s"]) == (new["id"], 2 * 86400), f"{only}")
        (laptop.root / "chapter").write_text("new")
        wait_for("the laptop's edit", (tv.root / "chapter").exists, 60)
        for member in server, laptop, tv:
            member.node.stop()


@extended
def devices_that_were_off_get_their_offers_and_catch_up():
    with Swarm() as swarm:
        desk, server, laptop, tv = paired(swarm, "desk", "server", "laptop", "tv")
        (desk.root / "dir").mkdir()
        for name in "dir/deleted", "edited", "stale":
            (desk.root / name).write_text(name)
        for member, offer in (server, ["server", "--write"]), (laptop, ["laptop", "--write"]), (tv, ["tv"]):
            desk.folder("offer", *offer)
            accept(member)
        wait_for("all members", lambda: sum(m["reached"] for m in server.status()["members"]) == 3, 60)
        settle(server, desk, laptop, tv)
        for member in laptop, tv:
            member.node.stop()
        (desk.root / "thesis").rename(desk.root / "moved")
        (desk.root / "dir/deleted").unlink()
        (desk.root / "edited").write_text("newer")
        (laptop.root / "stale").unlink()
        expected = settle(desk, server)
        del expected["stale"]
        desk.node.kill()
        new = json.loads(server.folder("takeover", "--yes", "--json"))
        check(new["cancelled_removals"] == 0, f"{new}")
        check(new["keeps_history"] and [o["waits"] for o in new["offers"]] == [True, True], f"{new}")
        check("laptop has not received the offer of Notes" in say(server.node, "folder", "status", "Notes", cwd="/"), "no offer is shown")
        server.node.kill()
        server.node.start().wait_ready()
        for member in tv, laptop:
            member.node.start().wait_ready()
            say(member.node, "connect", server.node.address)
            wait_for("the offer", lambda: "server has taken over the folder Notes" in member.folder("status"), 60)
            check(b"server has taken over the synced folder Notes" in member.node.cli("doctor").stdout, "doctor omits the takeover")
            advice = say(member.node, "access", "remove", "desk", "--yes", code=6)
            check("--replace" in advice and "folder takeover" not in advice, advice)
            check(say(member.node, "help", "--suggest", "--", "folder", "accept") == "Notes", "the offer is not completed")
            check(member.node.json("GET", "/v1/offers")["offers"][0]["expires"] > 2**32, "the offer expires")
            check(b"has not accepted the offer" in server.node.cli("doctor").stdout, "doctor omits the open offer")
            done = member.node.cli("folder", "accept", "Notes", str(member.root), "--replace")
            check(done.returncode == 0 and b"already has" not in done.stderr, done.stderr)
        check(settle(laptop, server, tv) == expected, "a missed change was undone")
        devices = say(server.node, "devices")
        check(f"{laptop.node.id}\n  online" in devices and f"{desk.node.id}\n  offline" in devices, devices)
        server.folder("restore", "dir/deleted")
        for member in server, laptop, tv:
            member.node.stop()


@extended
def a_waiting_offer_survives_a_rekey_but_not_a_revocation_or_removal():
    with Swarm() as swarm:
        desk, *others = paired(swarm, "desk", "kept", "revoked", "removed")
        (desk.root / "thesis").write_bytes(os.urandom(1_000_000))  # A version that is overwritten during the join can be briefly unavailable.
        for member in others:
            member.node.stop()
        with ThreadPoolExecutor() as pool:
            for done in pool.map(lambda name: desk.node.cli("folder", "offer", str(desk.root), name, "--write"), ["kept", "revoked", "removed"]):
                check(done.returncode != 0 and b"waits for the next contact" in done.stderr, done.stderr)
        desk.folder("revoke", "revoked")
        say(desk.node, "access", "remove", "removed", "--yes")
        say(desk.node, "access", "readmit", "removed")
        desk.folder("rekey", "--old-tickets", "--yes")
        kept = others[0]
        check([t["offered_to"] for t in desk.node.json("GET", "/v1/access")["tickets"]] == [kept.node.id], "the wrong offers wait")
        kept.node.start().wait_ready()
        say(kept.node, "connect", desk.node.address)
        wait_for("the offer", lambda: b"desk offers the folder Notes" in kept.node.cli("folder", "list").stderr, 60)
        say(kept.node, "limits", "down=400KB")
        accept(kept)
        screen, terminal = pty.openpty()
        done = subprocess.run([PROGRAM, "--data-dir", kept.node.dir, "folder", "status", "Notes", "--wait"], stdout=terminal, stderr=terminal,
                              timeout=60, check=False)
        check(re.search(rb"Notes \[.*% .* of .* left", shown := os.read(screen, 4096)) and done.returncode == 0, shown)
        for member in desk, kept:
            member.node.stop()


@extended
def a_forced_takeover_does_not_wait_for_the_lost_owners_files():
    with Swarm() as swarm:
        desk, server = paired(swarm, "desk", "server")
        desk.folder("offer", "server", "--write")
        accept(server)
        settle(server, desk)
        check("folder takeover" in server.folder("invite", "--write", code=6), "the refusal has no hint")
        say(server.node, "limits", "down=100KB")
        (desk.root / "video").write_bytes(os.urandom(5_000_000))
        wait_for("the download", lambda: server.status()["pending_bytes"])
        (desk.root / "thesis").unlink()
        wait_for("the waiting removal", lambda: "related changes" in server.folder("status"))
        desk.folder("pause")
        wait_for("the author's name", lambda: "written by the member desk" in server.folder("status"), 60)
        desk.node.kill()
        takeover = server.node.cli("folder", "takeover", server.root, "--yes", "--force")
        check(b"cancelled 1 waiting removal," in takeover.stderr, f"{takeover}")
        check(server.reach("alone")["files"] == 1, f"{server.status()}")
        server.node.stop()


@extended
def a_throttled_member_does_not_delay_the_files_of_an_idle_author():
    with Swarm() as swarm:
        desk, server, laptop = paired(swarm, "desk", "server", "laptop")
        for member, name in (server, "server"), (laptop, "laptop"):
            desk.folder("offer", name, "--write")
            accept(member)
        wait_for("all members", lambda: sum(m["reached"] for m in laptop.status()["members"]) == 2, 60)
        laptop.folder("pause")
        for i in range(6):
            (desk.root / f"{i}.jpg").write_bytes(os.urandom(3_000_000))
        wait_for("the server's copies", lambda: len(list(server.root.glob("*.jpg"))) == 6, 60)
        say(server.node, "limits", "up=20kB")  # One photo would take 150 s.
        laptop.folder("resume")
        wait_for("the laptop's copies", lambda: len(list(laptop.root.glob("*.jpg"))) == 6, 60)
        swarm.drain()


@extended
def the_newer_edit_keeps_the_name_after_a_takeover(restarts=False):
    with Swarm() as swarm:
        desk, server, laptop = paired(swarm, "desk", "server", "laptop")
        for member, name in (server, "server"), (laptop, "laptop"):
            desk.folder("offer", name, "--write")
            accept(member)
        settle(server, desk, laptop)
        desk.node.kill()
        server.folder("takeover", "--yes", "--force")
        for member, name, text in (server, "a", "old"), (laptop, "a", "new"), (server, "b", "new"), (laptop, "b", "old"):
            draft = member.root.parent / "draft"
            draft.write_text(text)
            os.utime(draft, (0, 1_600_000_000 + 60 * (text == "new")))
            draft.rename(member.root / name)
        wait_for("the server's scan", lambda: server.status()["files"] == 3, 60)
        wait_for("the laptop's scan", lambda: laptop.status()["files"] == 3, 60)
        server.folder("offer", "laptop", "--write")
        accept(laptop, "--replace")
        if restarts:
            laptop.node.kill()
            laptop.node.start().wait_ready()
            say(laptop.node, "connect", server.node.address)
            laptop.reach("synced")
        settle(server, laptop)
        texts = [path.read_text() for path in sorted(laptop.root.glob("[ab]*"))]
        check(texts == ["new", "old"] * 2, f"expected each newer file and then its conflict copy, got {texts}")
        for member in server, laptop:
            member.node.stop()


@extended
def the_newer_edit_keeps_the_name_if_a_crash_follows_the_acceptance():
    the_newer_edit_keeps_the_name_after_a_takeover(restarts=True)


@extended
def accepting_asks_about_existing_files_and_repeated_offers_add_one_writer():
    with Swarm() as swarm:
        desk, laptop = paired(swarm, "desk", "laptop")
        (laptop.root / "sub").mkdir()
        for name in "diary", "sub/photo":
            (laptop.root / name).write_text("private")
        desk.folder("offer", "laptop", "--write")
        keyboard, terminal = pty.openpty()
        os.write(keyboard, b"n\n")
        done = subprocess.run([PROGRAM, "--data-dir", laptop.node.dir, "folder", "accept", "Notes", laptop.root], stdin=terminal,
                              capture_output=True, timeout=60, check=False)
        check(done.returncode == 6 and b"2 files" in done.stderr and not say(laptop.node, "folder", "list"), done.stderr)
        check(b"Merge the directory" in os.read(keyboard, 4096), "the terminal does not show the question")
        refusal = accept(laptop, code=6, stdin=b"y\n")
        check("2 files" in refusal and "--yes" in refusal, refusal)
        accept(laptop, "--json", code=6)
        check(not say(laptop.node, "folder", "list"), "a script has sent the existing files without --yes")
        accept(laptop, "--yes")
        for _ in range(2):
            desk.folder("offer", "laptop", "--write")
            accept(laptop)
        kinds = sorted(ticket["type"] for ticket in desk.node.json("GET", "/v1/access")["tickets"])
        check(kinds == ["invitation", "ticket"], f"{kinds}")
        desk.folder("revoke", "laptop")
        wait_for("the revocation", lambda: laptop.status()["role"] == "reader")
        desk.folder("offer", "laptop", "--write")
        check("already has" in accept(laptop, code=6), "a reader became a writer without a confirmation")
        accept(laptop, "--yes")
        (laptop.root / "again").write_text("again")
        wait_for("the readmitted writer's edit", (desk.root / "again").exists, 60)

        settle(laptop, desk)
        laptop.folder("set", "only=sub")
        (desk.root / "unselected").write_text("here only")
        (desk.root / "sub/selected").write_text("everywhere")
        check("alone" in desk.folder("status", "--selected") and (laptop.root / "sub/selected").exists(), "--selected has not waited")
        swarm.drain()


def a_change_waits_while_a_program_has_the_file_open_for_writing():
    with Swarm() as swarm:
        desk, laptop = paired(swarm, "desk", "laptop")
        desk.folder("offer", "laptop", "--write")
        accept(laptop)
        settle(laptop, desk)
        with open(desk.root / "thesis", "rb"):
            with open(desk.root / "thesis", "r+b"):
                (laptop.root / "thesis").write_text("short")
                check("open for writing" in str(desk.reach("blocked")["problems"]), f"{desk.status()}")
                wait_for("the desk's name", lambda: "member desk is" in str(laptop.status()["detail"]))
                check((desk.root / "thesis").stat().st_size == 100_000, "the open file was replaced")
            check(settle(desk, laptop) == {"thesis": (b"short", 0)}, "the change has not arrived")
        swarm.drain()


if __name__ == "__main__":
    main(a_member_takes_over_and_no_file_is_sent_again, the_newer_edit_keeps_the_name_after_a_takeover,
         the_newer_edit_keeps_the_name_if_a_crash_follows_the_acceptance,
         devices_that_were_off_get_their_offers_and_catch_up, a_waiting_offer_survives_a_rekey_but_not_a_revocation_or_removal,
         a_forced_takeover_does_not_wait_for_the_lost_owners_files, a_throttled_member_does_not_delay_the_files_of_an_idle_author,
         accepting_asks_about_existing_files_and_repeated_offers_add_one_writer,
         a_change_waits_while_a_program_has_the_file_open_for_writing)
