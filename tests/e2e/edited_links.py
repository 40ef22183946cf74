"""A link that shows a file, but names a folder, writes no hidden entry among the user's files."""
import os
import pathlib
import re

from libswarm import Swarm, check, extended, main, run, wait_for


def write_all(top, names):
    for name in names:
        (top / name).parent.mkdir(parents=True, exist_ok=True)
        (top / name).write_text(name)
    return top


def files(top):
    return sorted(str(path.relative_to(top)) for path in top.rglob("*") if path.is_file())


def share(node, top, names):
    return node.json("POST", "/v1/files", {"path": str(write_all(top, names)), "all": True})["link"]


def relabel(link, name):
    return re.sub("name=[^&]*", f"name={name}", link.replace("&kind=folder", ""))


def fetch(node, link, target, *options, code=0):
    done = node.cli("fetch", link, "-o", str(target), *options)
    check(done.returncode == code and (b"kind=folder" in done.stderr) == (code == 6), f"{done}")


def wait_for_result(node):
    def ended():
        transfer = node.json("GET", "/v1/transfers")["transfers"][-1]
        return transfer["state"] in ("done", "failed") and transfer
    return wait_for("the end of the transfer", ended, 40)


def a_link_that_shows_a_file_merges_no_hidden_entry():
    with Swarm() as swarm:
        top = pathlib.Path(swarm.dir)
        author, user = swarm.start(2)
        project = write_all(top / "work/project", ["src/.git/config"])
        write_all(top / "changed", ["src/.git/config"]).joinpath("src/.git/config").write_text("src/.git/CONFIG")
        links = [share(author, top / "a", ["src/.git/hooks/x"]), share(author, top / "changed", []),
                 share(author, top / "predicted", ["src/.git/config", "src/.git/hooks/x"]),
                 share(author, top / "b", ["src/.git/config", ".envrc"])]
        for _ in range(2):  # In the second round, the node has the lists of files already.
            for link in links:
                fetch(user, relabel(link, "photo.jpg"), project, "--force", code=6)
                fetch(user, relabel(link, "project").split("&")[0], f"{top}/work/", "--force", code=6)
        marker = f".{links[0].split('?')[0].removeprefix('ghost:')}.ghostnet-part"
        forged = author.json("POST", "/v1/files", {"path": str(write_all(top, ["forged"]) / "forged")})["link"]
        fetch(user, relabel(forged, marker), f"{project}/")
        fetch(user, relabel(links[0], "photo.jpg"), project, code=6)
        (project / f"_{marker[1:]}").unlink()
        plain = share(author, top / "plain", ["1.jpg"])
        for link, options in (links[0], {}), (plain, {"overwrite": True, "delete": True}):
            user.json("POST", "/v1/transfers", {"link": relabel(link, "photo.jpg"), "path": str(project), **options})
            check(wait_for_result(user)["state"] == "failed", f"the API has accepted {options}")
        check(files(top / "work") == ["project/src/.git/config"], f"{files(top / 'work')}")
        check((project / "src/.git/config").read_text() == "src/.git/config", "a hidden file was replaced")
        user.json("POST", "/v1/transfers", {"link": relabel(links[0], "x"), "path": f"{top}/new", "overwrite": True, "delete": True})
        check(wait_for_result(user)["state"] == "done" and files(top / "new") == ["src/.git/hooks/x"], f"{files(top / 'new')}")


def cut_links_and_bare_ids_still_fetch_and_update_their_folders():
    with Swarm() as swarm:
        top = pathlib.Path(swarm.dir)
        author, user = swarm.start(2)
        names = [".htaccess", "index", "sub/page"]
        link = share(author, top / "site", names)
        cut, bare = link.split("&")[0], link.split("?")[0]
        second = share(author, top / "2/site", [".htaccess", "added/.keep", "index"]).split("&")[0]
        (top / "empty").mkdir()
        for target, result in (top / "new", "new"), (top / "empty", "empty"), (f"{top}/in/", "in/site"):
            fetch(user, cut, target)
            check(files(top / result) == names, f"{files(top / result)}")
            fetch(user, second, target, "--force")
            check(files(top / result) == sorted([*names, "added/.keep"]), f"{files(top / result)}")
        for i, (text, *options) in enumerate(([link], [bare], [cut + "&kind=folder"], [cut, "--only", "*"])):
            fetch(user, text, write_all(top / f"mine{i}", ["zebra"]), *options)
            check(files(top / f"mine{i}") == [*names, "zebra"], f"{files(top / f'mine{i}')}")
        fetch(user, share(author, top / "photos", ["1.jpg"]).split("&")[0], write_all(top / "album", ["mine"]))
        check(files(top / "album") == ["1.jpg", "mine"], "a folder without hidden entries was not merged")


def an_interrupted_download_of_a_cut_link_resumes():
    with Swarm() as swarm:
        top = pathlib.Path(swarm.dir)
        author, user = swarm.start(2)
        for name in "cancelled", "restarted":
            source, target = write_all(top / name, ["a"]), top / f"{name}-copy"
            (source / ".big").write_bytes(os.urandom(3000000))
            cut = share(author, source, []).split("&")[0]
            check(author.cli("limits", "up=200kB").returncode == 0, "no limit was set")
            number = user.json("POST", "/v1/transfers", {"link": cut, "path": str(target)})["id"]
            wait_for("the part file", lambda: list(target.glob("..big.*")), 30)
            write_all(target, ["mine"])
            if name == "cancelled":
                user.ask("DELETE", f"/v1/transfers/{number}")
                wait_for("the deletion of the part file", lambda: not list(target.glob("..big.*")))
                fetch(user, relabel(share(author, top / "other", [".envrc"]), name), target, code=6)
            else:
                user.stop()
                for marker in target.glob(".[!.]*.ghostnet-part"):  # Release 0.6.0 creates no marker.
                    marker.unlink()
            check(author.cli("limits", "up=100MB").returncode == 0, "the limit was not raised")
            if name == "cancelled":
                fetch(user, cut, target)
            else:
                user.start().wait_ready()
                check(wait_for_result(user)["state"] == "done", "the transfer has failed")
            check(files(target) == [".big", "a", "mine"], f"{files(target)}")


def only_the_forced_link_of_a_folder_writes_hidden_entries_into_a_home_folder():
    with Swarm() as swarm:
        top = pathlib.Path(swarm.dir)
        home = top / "homes/me"
        home.mkdir(parents=True)
        author, user = swarm.start(2, env={**os.environ, "HOME": str(home)})
        link = share(author, top / "album", [".ssh/authorized_keys"])
        photo, bare = relabel(link, "photo.jpg"), link.split("?")[0]
        for text, *options in [photo], [bare], [photo.replace("name=", "name=&file=")], [bare, "--only", "*"]:
            fetch(user, text, home, *options, code=6)
        fetch(user, share(author, top / "all", ["me/.profile"]).split("?")[0], home.parent, code=6)
        check(files(home) == [], f"{files(home)}")
        fetch(user, share(author, top / "plain", ["code/.gitignore"]).split("?")[0], home)
        for text, target in (link, home), (share(author, top / "all", []), home.parent):
            done = user.cli("fetch", text, "-o", target)
            check(done.returncode == 6 and b"pass --force" in done.stderr and files(home) == ["code/.gitignore"], f"{done}")
        fetch(user, bare, home, "--force", code=6)
        fetch(user, link, home, "--force")
        fetch(user, link, home)  # An identical file is not written.
        check(files(home) == [".ssh/authorized_keys", "code/.gitignore"], f"{files(home)}")


@extended
def a_standalone_fetch_of_such_a_link_leaves_an_empty_home_folder_alone():
    with Swarm() as swarm:
        top = pathlib.Path(swarm.dir)
        author, = swarm.start(1)
        link = relabel(share(author, top / "album", [".ssh/authorized_keys"]), "photo.jpg")
        (top / "home").mkdir()
        done = run("fetch", link, "--standalone", "--listen", "127.0.0.1:0", "--via", author.listen, "-o", str(top / "home"),
                   env={**os.environ, "HOME": str(top / "home"), "XDG_CACHE_HOME": str(top / "cache")})
        check(done.returncode == 6 and files(top / "home") == [], f"{done}")


def a_restart_does_not_turn_the_name_in_a_link_into_the_users_choice():
    with Swarm() as swarm:
        top = pathlib.Path(swarm.dir)
        author, user = swarm.start(2)
        work = write_all(top / "work", ["old/.git/config", "conf/mine", "new/mine"])
        single = author.json("POST", "/v1/files", {"path": str(write_all(top, ["single"]) / "single")})["link"]
        dotfile = author.json("POST", "/v1/files", {"path": str(write_all(top, [".env"]) / ".env")})["link"]
        requests = [(relabel(share(author, top / "a", ["hooks/x"]), ".git"), f"{work}/old/"),
                    (relabel(share(author, top / "b", ["config"]), ".git"), f"{work}/new"),
                    (relabel(single, "conf"), f"{work}/"), (dotfile, f"{work}/"),
                    (relabel(share(author, top / "c", ["vimrc"]), ".vim"), f"{work}/.vim")]
        author.options += ["--listen", author.listen]
        author.stop()
        for link, path in requests:
            user.json("POST", "/v1/transfers", {"link": link, "path": path})
        user.stop()
        user.start().wait_ready()  # The second start reads the transfers that a restarted node has stored.
        user.stop()
        author.start().wait_ready()
        user.start().wait_ready()
        wait_for("the ends", lambda: all(t["state"] in ("done", "failed") for t in user.json("GET", "/v1/transfers")["transfers"]), 40)
        check(files(work) == [".env", ".vim/vimrc", "conf/mine", "new/_git/config", "new/mine", "old/.git/config", "old/_git/hooks/x"],
              f"{files(work)}")


if __name__ == "__main__":
    main(a_link_that_shows_a_file_merges_no_hidden_entry, cut_links_and_bare_ids_still_fetch_and_update_their_folders,
         an_interrupted_download_of_a_cut_link_resumes, only_the_forced_link_of_a_folder_writes_hidden_entries_into_a_home_folder,
         a_standalone_fetch_of_such_a_link_leaves_an_empty_home_folder_alone,
         a_restart_does_not_turn_the_name_in_a_link_into_the_users_choice)
