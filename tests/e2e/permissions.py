"""A file that its owner has closed to other users stays closed on every way to another machine, and an ordinary file stays readable."""
import contextlib
import http.client
import io
import os
import pathlib
import shutil
import socket
import subprocess
import zipfile

from folders import Member, settle
from libsend import Machine
from libswarm import PATIENCE, Swarm, check, extended, main, wait_for
from libweb import LOOPBACK, Visitor, interrupt
from releases import expect, make, nodes
from share_defaults import chmod, modes_in, share

SOURCE = pathlib.Path(os.environ.get("GN_SOURCE_DIR", ".")).resolve()
NOBODY = 65534
# Most files are closed, so their number must not decide. The last two are closed only by their directories.
MODES = {"page": 0o644, "tool": 0o755, "db.ini": 0o640, "s3.ini": 0o640, "mail.ini": 0o660, "job": 0o750, "key": 0o600,
         "team/list": 0o644, "own/list": 0o644}
DIRECTORIES = {"team": 0o750, "own": 0o700}
OPEN = {"page", "tool"}
PRIVATE = {"key", "own/list"}


@contextlib.contextmanager
def umask(mask):
    old = os.umask(mask)
    try:
        yield
    finally:
        os.umask(old)


def fill(top):
    chmod(make(top, {name: name.encode() for name in MODES}), MODES | DIRECTORIES)
    return top


def readable(top, bits):
    """Returns the files that the class of users with the permission `bits` can read, if that class can enter `top`."""
    def may_read(name):
        return (top / name).stat().st_mode & bits & 0o444 and all((top / parent).stat().st_mode & bits & 0o111 for parent in name.parents[:-1])
    return {name for name in MODES if may_read(pathlib.Path(name))}


# Each way copies the folder `source` under the sharer's umask `mask`, and returns the copy.
def by_link(swarm, source, mask, *options):
    node, peer = swarm.nodes[:2]
    with umask(mask):
        link = share(node, source, *options)["link"]
    return pathlib.Path(expect(peer.cli("fetch", link, "-o", f"{source}-copy")))


def by_copied_share(swarm, source, mask):
    return by_link(swarm, source, mask, "--copy")


def by_code(swarm, source, mask):
    via = "--via", swarm.nodes[0].address
    with Machine(swarm, f"{source.name}-alice") as alice, Machine(swarm, f"{source.name}-bob") as bob:
        with umask(mask):
            process, code = alice.host("send", source, *via)
        bob.run("receive", code, "--yes", *via)
        alice.ends(process)
    return bob.home / source.name


def by_browser(swarm, source, mask):
    with Machine(swarm, f"{source.name}-alice") as alice:
        with umask(mask):
            process, url = alice.host("send", "--web", source, *LOOPBACK)
        archive = zipfile.ZipFile(io.BytesIO(Visitor(url).enter().ask("GET", "zip/1").body))
        interrupt(alice, process, 0, "")
    for member in archive.infolist():
        os.chmod(archive.extract(member, alice.home), member.external_attr >> 16 & 0o777)
    return alice.home / source.name


def by_following(swarm, source, mask):
    """The first version has the same bytes in open files, which the second version reuses."""
    node, app = swarm.nodes[1], pathlib.Path(f"{source}-app")
    space = expect(node.cli("kv", "space", "new"))
    for version in make(pathlib.Path(f"{source}-old"), {name: name.encode() for name in (*MODES, "old")}), source:
        with umask(mask):
            link = share(swarm.nodes[0], version)["link"]
        expect(node.cli("kv", "put", "latest", link, "--space", space))
        expect(node.cli("follow", "latest", app, "--once", "--space", space))
    return app / "current"


def by_syncing(swarm, source, mask):
    with umask(mask):
        owner = Member(swarm.start(1)[-1], source)
    member = Member(swarm.nodes[1], f"{source}-copy")
    owner.folder("add")
    expect(member.node.cli("folder", "join", owner.folder("invite"), member.root))
    member.reach("synced")
    settle(owner, member)
    return member.root


WAYS = by_link, by_copied_share, by_code, by_browser, by_following, by_syncing


def check_ways(ways, mask, open_files):
    with Swarm() as swarm:
        swarm.start(2)
        for way in ways:
            copy = way(swarm, fill(pathlib.Path(swarm.dir, way.__name__)), mask)
            check(readable(copy, 0o007) == open_files, f"{way.__name__}: other users read {readable(copy, 0o007)}")
            check(readable(copy, 0o070) == set(MODES) - PRIVATE, f"{way.__name__}: the group reads {readable(copy, 0o070)}")
            check(readable(copy, 0o700) == set(MODES) and (copy / "job").stat().st_mode & 0o100, f"{way.__name__}: {modes_in(copy)}")


def closed_files_stay_closed_on_every_way():
    check_ways(WAYS, 0o022, OPEN)


@extended
def a_umask_of_027_closes_no_copy_and_one_of_077_opens_none():
    check_ways(WAYS, 0o027, set(MODES) - PRIVATE)
    check_ways(WAYS, 0o077, OPEN)


def the_link_of_a_single_file_follows_its_mode_and_reaches_its_mirrors():
    with nodes(2) as (top, node, mirror):
        file = make(top / "source", {"db.ini": b"password"}) / "db.ini"
        # The node prefers its own copy from the second step on, but the mode of the original still decides.
        for number, (mode, *options) in enumerate(([0o640], [0o644, "--copy"], [0o600], [0o644], [0o640, "--copy"])):
            file.chmod(mode)
            copy = pathlib.Path(expect(mirror.cli("fetch", share(node, file, *options)["link"], "-o", top / f"copy{number}")))
            check(copy.stat().st_mode & 0o777 == mode, f"step {number}: {mode:o} has arrived as {copy.stat().st_mode:o}")
        share(node, file.parent)
        for each in node, mirror:
            each.stop()
            each.start().wait_ready()
            listed, = (item["link"] for item in each.json("GET", "/v1/files")["files"] if item["kind"] == "file")
            check("&protected=1" in listed, f"node {each.index} lists {listed}")


def the_api_takes_the_umask_of_the_request_and_never_that_of_the_node():
    with Swarm() as swarm:
        with umask(0o027):
            node, = swarm.start(1)
        body = {"path": str(fill(pathlib.Path(swarm.dir, "site")))}
        for query, is_marked in ("", True), ("?umask=022", True), ("?umask=0", True), ("?umask=0007", False), ("?umask=077", True):
            check(("&protected=" in node.json("POST", f"/v1/files{query}", body)["link"]) == is_marked, query)
        for text in "8", "1000", "-1", "u=rw", "00022":
            check("umask" in str(node.json("POST", f"/v1/files?umask={text}", body, expect=(400,))), text)


@contextlib.contextmanager
def serving(nginx, top):
    """Runs nginx as another user, and yields a function that returns the status of a path below `top`."""
    top.chmod(0o755)
    home = top / "nginx"
    home.mkdir()
    os.chown(home, NOBODY, NOBODY)
    paths = "".join(f"{kind}_temp_path {home}/temp; " for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    (home / "settings").write_text(f"daemon off; master_process off; pid {home}/pid; events {{}} "
                                   f"http {{ access_log off; {paths} server {{ listen unix:{home}/socket; root {top}; }} }}")

    def status_of(path):
        with contextlib.closing(http.client.HTTPConnection("site")) as connection:
            connection.sock = socket.socket(socket.AF_UNIX)
            connection.sock.connect(f"{home}/socket")
            connection.request("GET", path)
            return connection.getresponse().status

    server = subprocess.Popen([shutil.copy(nginx, home), "-e", f"{home}/log", "-p", home, "-c", home / "settings"],
                              user=NOBODY, group=NOBODY, extra_groups=[])
    try:
        wait_for("nginx", (home / "pid").exists)
        yield status_of
    finally:
        server.terminate()
        server.wait(10 * PATIENCE)


@extended
def nginx_serves_the_pages_of_a_site_and_not_its_secrets():
    nginx = shutil.which("nginx", path=f"{SOURCE}/build/tools/usr/sbin:/usr/sbin")
    if not nginx or os.geteuid() != 0:
        return "SKIPPED: running nginx as another user requires root and nginx (./dev test --all installs it)"
    with Swarm() as swarm, serving(nginx, top := pathlib.Path(swarm.dir)) as status_of:
        swarm.start(2)
        # The statuses are those of the generated pages, of a copied library, of a file with 0640, and of one with 0600.
        for built, shared, expected in ((0o022, 0o022, [200, 200, 200, 403, 403]), (0o027, 0o027, [200, 200, 200, 200, 403]),
                                        (0o077, 0o077, [403, 403, 200, 403, 403]), (0o027, 0o022, [403, 403, 200, 403, 403])):
            names = "index.html", "css/site.css", "vendor.js", "settings.ini", "key.pem"
            with umask(built):
                site = make(top / f"site-{built:o}-{shared:o}", {name: name.encode() for name in names})
            chmod(site, {"vendor.js": 0o644, "settings.ini": 0o640, "key.pem": 0o600})
            for way in by_link, by_following:
                served = way(swarm, site, shared).relative_to(top)
                statuses = [status_of(f"/{served}/{name}") for name in names]
                check(statuses == expected, f"{served}: {statuses}")


if __name__ == "__main__":
    os.umask(0o022)
    main(closed_files_stay_closed_on_every_way, a_umask_of_027_closes_no_copy_and_one_of_077_opens_none,
         the_link_of_a_single_file_follows_its_mode_and_reaches_its_mirrors, the_api_takes_the_umask_of_the_request_and_never_that_of_the_node,
         nginx_serves_the_pages_of_a_site_and_not_its_secrets)
