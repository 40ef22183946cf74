"""A link that shows a file, but names a folder, writes nothing among the user's other files."""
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
    return node.json("POST", "/v1/files", {"path": str(write_all(top, names))})["link"]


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


def a_link_that_shows_a_file_merges_no_folder_into_other_files():
    with Swarm() as swarm:
        top = pathlib.Path(swarm.dir)
        author, user = swarm.start(2)
        hidden, plain = share(author, top / "a", ["src/.git/hooks/x"]), share(author, top / "b", ["bin/ls"])
        project = write_all(top / "work/project", ["src/.git/config"])
        for _ in range(2):  # In the second round, the node has the lists of files already.
            for link in relabel(hidden, "photo.jpg"), relabel(plain, "photo.jpg"), relabel(plain, "photo.jpg").split("&")[0]:
                fetch(user, link, project, "--force", code=6)
            fetch(user, relabel(hidden, "project"), f"{top}/work/", code=6)
        user.json("POST", "/v1/transfers", {"link": relabel(hidden, "photo.jpg"), "path": str(project)})
        check(wait_for_result(user)["state"] == "failed", "the API has merged the folder")
        check(files(top / "work") == ["project/src/.git/config"], f"{files(top / 'work')}")


def cut_links_and_bare_ids_still_fetch_and_update_their_folders():
    with Swarm() as swarm:
        top = pathlib.Path(swarm.dir)
        author, user = swarm.start(2)
        names = [".htaccess", "index", "sub/page"]
        link = share(author, top / "site", names)
        cut, bare = link.split("&")[0], link.split("?")[0]
        (top / "empty").mkdir()
        for target, result in (top / "new", "new"), (top / "empty", "empty"), (f"{top}/in/", "in/site"):
            fetch(user, cut, target)
            (top / result / ".htaccess").rename(top / result / ".abc.ghostnet-part")  # The download was interrupted.
            fetch(user, cut, target)
            check(files(top / result) == [".abc.ghostnet-part", *names], f"{files(top / result)}")
        for i, (text, *options) in enumerate(([link], [bare], [cut + "&kind=folder"], [cut, "--only", "*"])):
            fetch(user, text, write_all(top / f"mine{i}", ["zebra"]), *options)
            check(files(top / f"mine{i}") == [*names, "zebra"], f"{files(top / f'mine{i}')}")
        write_all(top / "in/photos", ["mine"])
        fetch(user, share(author, top / "photos", ["1.jpg"]).split("&")[0], f"{top}/in/")
        check(files(top / "in/photos") == ["1.jpg", "mine"], "a folder without hidden entries was not merged")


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
                    (relabel(single, "conf"), f"{work}/"), (dotfile, f"{work}/")]
        author.options += ["--listen", author.listen]
        author.stop()
        for link, path in requests:
            user.json("POST", "/v1/transfers", {"link": link, "path": path})
        user.stop()
        author.start().wait_ready()
        user.start().wait_ready()
        wait_for("the ends", lambda: all(t["state"] in ("done", "failed") for t in user.json("GET", "/v1/transfers")["transfers"]), 40)
        check(files(work) == [".env", "conf/mine", "new/_git/config", "new/mine", "old/.git/config", "old/_git/hooks/x"], f"{files(work)}")


if __name__ == "__main__":
    main(a_link_that_shows_a_file_merges_no_folder_into_other_files, cut_links_and_bare_ids_still_fetch_and_update_their_folders,
         a_standalone_fetch_of_such_a_link_leaves_an_empty_home_folder_alone,
         a_restart_does_not_turn_the_name_in_a_link_into_the_users_choice)
