#!/usr/bin/env python3
"""owners.py - root's commands leave the files of a service's user usable, and a failed reload is visible."""
import json
import os
import pathlib
import shutil
import subprocess
from typing import Any, Optional

from backup import say
from libswarm import PROGRAM, Node, Swarm, check, extended, launch_here, main

SERVICE = 4747
NEEDS_ROOT = "SKIPPED: changing an owner needs root"


def service_node(swarm: Any) -> Any:
    node = Node(swarm, 9)
    os.mkdir(node.dir, 0o700)
    os.chown(node.dir, SERVICE, SERVICE)
    return node


def files_of_root(node: Any) -> list[str]:
    return [path.name for path in pathlib.Path(node.dir).rglob("*") if path.lstat().st_uid == 0 and not path.is_socket()]


def permissions(path: pathlib.Path) -> tuple[int, int, int]:
    return path.stat().st_uid, path.stat().st_gid, path.stat().st_mode & 0o777


def rewritten_token_files_keep_their_permissions() -> Optional[str]:
    if os.geteuid() != 0:
        return NEEDS_ROOT
    with Swarm() as swarm:
        node, = swarm.start(1)
        for path, mode, command in (
                (pathlib.Path(swarm.dir, "token-list.json"), 0o644, lambda name: ("secrets", swarm.dir, "--token", f"{name}=metrics")),
                (pathlib.Path(node.dir, "tokens.json"), 0o640, lambda name: ("token", "new", name, "--metrics"))):
            say(node, *command("first"))
            os.chown(path, SERVICE, SERVICE + 1)
            path.chmod(0o644)
            say(node, *command("second"))
            check("second" in path.read_text() and permissions(path) == (SERVICE, SERVICE + 1, mode), f"{path}: {permissions(path)}")
    return None


def new_files_belong_to_the_owner_of_the_data_folder() -> Optional[str]:
    if os.geteuid() != 0:
        return NEEDS_ROOT
    with Swarm() as swarm:
        node = service_node(swarm)
        say(node, "config", "set", "log.file", f"{node.dir}/node.log")
        node.start().wait_ready()
        check(not files_of_root(node), f"after the start: {files_of_root(node)}")
        say(node, "kv", "space", "new")
        node.stop()
        say(node, "network", "new-key", f"{node.dir}/new.key")
        say(node, "secrets", node.dir, "space")
        os.remove(f"{node.dir}/lock")
        say(node, "backup", f"{swarm.dir}/backup", "--move", "--passphrase-file", f"{node.dir}/new.key")
        check(not files_of_root(node), f"{files_of_root(node)}")
    return None


def root_follows_no_link_to_the_paths_of_another_user() -> Optional[str]:
    if os.geteuid() != 0:
        return NEEDS_ROOT
    with Swarm() as swarm:
        node, outside = service_node(swarm), pathlib.Path(swarm.dir, "outside")
        outside.mkdir(0o755)
        key = pathlib.Path(node.dir, "identity.key")
        key.touch(0o600)
        key.write_text("ab" * 32)
        for name, target, command in (("store", outside, ("backup", f"{swarm.dir}/backup", "--passphrase-file", str(key))),
                                      ("config.ini", outside / "file", ("config", "set", "log.level", "info"))):
            os.symlink(target, f"{node.dir}/{name}")
            os.lchown(f"{node.dir}/{name}", SERVICE, SERVICE)
            done = node.cli(*command)
            check(done.returncode != 0 and b"symbolic link" in done.stderr and not os.listdir(outside), f"{done}")
        check(outside.stat().st_uid == 0, "the link's target has a new owner")
        os.chown(outside, SERVICE, SERVICE)
        say(node, "config", "set", "log.level", "info")
        check(permissions(outside / "file") == (SERVICE, SERVICE, 0o600), "the user's own link was not followed")
    return None


def root_uses_linked_settings_and_subfolders() -> Optional[str]:
    if os.geteuid() != 0:
        return NEEDS_ROOT
    with Swarm() as swarm:
        node, top = service_node(swarm), pathlib.Path(swarm.dir)
        (top / "config.ini").write_text("# These are the settings.\n")
        (top / "blobs").mkdir(0o755)
        (top / "store").mkdir(0o755)
        for name in "config.ini", "blobs", "store":
            os.symlink(top / name, f"{node.dir}/{name}")
            os.lchown(f"{node.dir}/{name}", SERVICE, SERVICE)
        say(node, "config", "set", "log.level", "info")
        say(node.start().wait_ready(), "limits", "up=1MB", "--save")
        os.chown(top / "store", 0, SERVICE)
        (top / "store").chmod(0o770)
        node.stop()
        check((top / "store/data.mdb").stat().st_uid == 0, "an owner was changed through a link")
        passphrase = "--passphrase-file", f"{node.dir}/api.token"
        say(node, "backup", top / "backup", *passphrase)
        os.symlink(top / "missing", top / "store/log")
        os.lchown(top / "store/log", SERVICE, SERVICE)
        check(b"symbolic link" in node.cli("backup", f"{top}/second", *passphrase).stderr, "a second link was not checked")
    return None


def root_with_few_capabilities_locks_nobody_out() -> Optional[str]:
    def without(capabilities: str) -> Any:
        return lambda *command, **options: launch_here("setpriv", "--bounding-set", capabilities, *command, **options)

    no_override, no_chown = without("-dac_override"), without("-chown")
    if os.geteuid() != 0 or not shutil.which("setpriv") or no_override(PROGRAM, "version", stdout=subprocess.DEVNULL).wait() != 0:
        return "SKIPPED: dropping a capability needs root and setpriv"
    with Swarm() as swarm:
        node = service_node(swarm)
        os.chown(node.dir, SERVICE, 0)
        os.chmod(node.dir, 0o770)
        node.launcher = without("-dac_override,-fowner")
        for _ in range(2):
            node.start().wait_ready().stop()

        tokens, settings = pathlib.Path(node.dir, "tokens.json"), pathlib.Path(node.dir, "config.ini")
        say(node, "config", "set", "log.level", "info")
        code = no_chown(PROGRAM, "--data-dir", node.dir, "config", "set", "log.level", "warn", stderr=subprocess.DEVNULL).wait()
        check(code != 0 and settings.stat().st_uid == SERVICE, "the settings have lost their owner")

        node.launcher = no_chown
        say(node.start().wait_ready(), "token", "new", "app", "--metrics")
        os.chown(tokens, 0, SERVICE)
        tokens.chmod(0o640)
        say(node, "token", "revoke", "app")
        check(permissions(tokens)[2] == 0o600, "another group can read the tokens")

        backup, restored = (f"{swarm.dir}/backup", "--passphrase-file", f"{node.dir}/api.token"), f"{swarm.dir}/restored"
        say(node, "backup", *backup)
        os.mkdir(restored, 0o700)
        os.chown(restored, SERVICE, SERVICE)
        os.chmod(swarm.dir, 0o700)  # The owner cannot reach its folder, so the command continues as root.
        command = no_chown(PROGRAM, "--data-dir", restored, "restore", *backup, stderr=subprocess.PIPE)
        warnings = command.communicate()[1]
        check(command.returncode == 0 and b"chown -R" in warnings, f"{warnings!r}")
    return None


@extended
def a_restore_names_the_files_that_the_owner_cannot_access() -> Optional[str]:
    if os.geteuid() != 0:
        return NEEDS_ROOT
    with Swarm() as swarm:
        (node,), restored, file = swarm.start(1), service_node(swarm), pathlib.Path(swarm.dir, "private/file")
        os.chmod(swarm.dir, 0o711)
        file.parent.mkdir(0o700)
        file.write_text("a passphrase")
        say(node, "share", file)
        say(node, "backup", f"{swarm.dir}/backup", "--passphrase-file", file)
        say(restored, "restore", f"{swarm.dir}/backup", "--passphrase-file", file)
        check("no permission" in restored.said and "is missing" not in restored.said, restored.said)
    return None


def a_failed_reload_is_reported_until_the_file_is_fixed() -> None:
    def reload() -> tuple[bool, str]:
        node.cli("config", "reload")
        findings = [c for c in json.loads(node.cli("doctor", "--json").stdout)["checks"] if c["name"] == "reload"]
        return b"\nghostnet_config_reload_failed 1\n" in node.ask("GET", "/metrics")[2], "".join(map(str, findings))

    with Swarm() as swarm:
        tokens, settings, token = (pathlib.Path(swarm.dir, name) for name in ("list", "settings", "token"))
        tokens.write_text('{"format": 1, "tokens": []}')
        settings.write_text("")
        token.write_text("ab" * 32 + " \n")  # Trailing whitespace is not an error.
        node, = swarm.start(1, ["--config", str(settings), "--api-token-list", str(tokens), "--api-read-token", str(token)])
        for file, text, cause in ((tokens, '{"format": 1,\n]', "line 2, column 1"), (tokens, '{"format": 1, "tokens": 7}', '"tokens"'),
                                  (settings, "[log]\nlevel = loud\n", "settings:2")):
            valid = file.read_text()
            file.write_text(text)
            has_failed, findings = reload()
            check(has_failed and cause in findings, f"{cause}: {findings}")
            file.write_text(valid)
            check(reload() == (False, ""), "the failure is still reported")


if __name__ == "__main__":
    main(rewritten_token_files_keep_their_permissions, new_files_belong_to_the_owner_of_the_data_folder,
         root_follows_no_link_to_the_paths_of_another_user, a_restore_names_the_files_that_the_owner_cannot_access,
         root_uses_linked_settings_and_subfolders, root_with_few_capabilities_locks_nobody_out,
         a_failed_reload_is_reported_until_the_file_is_fixed)
