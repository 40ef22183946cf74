"""Tests the Python package in bindings/python against real nodes, and compares it with /openapi.json."""
import asyncio
import contextlib
import dataclasses
import gc
import importlib.metadata
import inspect
import os
import pathlib
import queue
import re
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import threading
import time
import types
import unittest.mock
import warnings
import zipfile

from libswarm import PATIENCE, PROGRAM, SANITIZED, Swarm, check, main, wait_for

SOURCE = pathlib.Path(__file__).resolve().parents[2]
BUILD = pathlib.Path(os.environ.get("GN_BUILD_DIR", "build/dev")).resolve()
PACKAGE = SOURCE / "bindings" / "python"
WAIT = 20 * PATIENCE
INSTALLED = os.environ.get("GN_WHEEL_SITE")  # The folder of an installed platform wheel, which is then tested instead.
SITE = INSTALLED or str(PACKAGE)
sys.path.insert(0, SITE)
os.environ["GHOSTNET_LIB"] = "" if INSTALLED else str(BUILD / "libghostnet.so")

import ghostnet  # noqa: E402
from ghostnet import Delete, Put, _child, _http, aio  # noqa: E402

# The package has a method for every route in these areas.
COVERED_AREAS = ("kv", "spaces", "names", "tokens", "records", "files", "transfers", "topics", "folders", "offers", "providers")
# For each model, the route whose response contains it, and the path to the object inside the response.
MODELS = {
    ghostnet.SpaceInfo: ("get", "/v1/spaces", "spaces"),
    ghostnet.Writer: ("get", "/v1/spaces/{space}/writers", "writers"),
    ghostnet.Voter: ("put", "/v1/spaces/{space}/voters", "voters"),
    ghostnet.MemberHealth: ("get", "/v1/spaces/{space}/health", "members"),
    ghostnet.KeyInfo: ("get", "/v1/kv/{space}", "entries"),
    ghostnet.Written: ("delete", "/v1/kv/{space}/{key}", None),
    ghostnet.Change: ("get", "/v1/kv/{space}/{key}", "data"),
    ghostnet.Name: ("get", "/v1/names", "names"),
    ghostnet.TokenInfo: ("get", "/v1/tokens", "tokens"),
    ghostnet.FolderEntry: ("get", "/v1/files/{root}/entries", "entries"),
    ghostnet.File: ("get", "/v1/files", "files"),
    ghostnet.ShareProgress: ("post", "/v1/files", "progress"),
    ghostnet.Transfer: ("get", "/v1/transfers", "transfers"),
    ghostnet.FolderInfo: ("get", "/v1/folders", "folders"),
    ghostnet.TrashedFile: ("get", "/v1/folders/{folder}/trash", "files"),
    ghostnet.ConflictSide: ("get", "/v1/folders/{folder}/comparison", "copy"),
    ghostnet.Offer: ("get", "/v1/offers", "offers"),
    ghostnet.TopicInfo: ("get", "/v1/topics", "topics"),
    ghostnet.Status: ("get", "/v1/node", None),
    ghostnet.PeerInfo: ("get", "/v1/peers", "peers"),
}
PARTIAL_MODELS = (ghostnet.Status, ghostnet.PeerInfo, ghostnet.Voter, ghostnet.MemberHealth)


def raises(kind, function, *args, **kwargs):
    try:
        function(*args, **kwargs)
    except kind as error:
        return error
    return check(False, f"{function.__name__}{args!r:.100} did not raise {kind.__name__}")


def keys_conditions_batches_and_watches_work():
    with Swarm() as swarm, ghostnet.Client(swarm.start(1)[0].dir) as node:
        space = node.create_space("team")
        check([(member.id, member.reported) for member in space.health()] == [(node.status().id, True)], "health")
        for key in ("a/b", "watch", "..", "50% + ü?#&"):
            written = space.put(key, b"\0\xff")
            check(node.space("team").entry(key) == ghostnet.Entry(key, b"\0\xff", written.version, 0), key)
        check([key.key for key in space.keys("50% + ")] == ["50% + ü?#&"], "the prefix is escaped")
        check(space.entries("a/") == [space.entry("a/b")], "a listing with values")
        check(space.get("missing") is None, "a missing key")
        raises(ghostnet.Invalid, node.space("unknown").get, "a/b")
        raises(ghostnet.Invalid, space.put, "", "x")
        raises(ghostnet.Invalid, space.put, "big", bytes(3 << 20))
        raises(ghostnet.Conflict, space.put, "a/b", "x", if_version=0)
        raises(ghostnet.Conflict, space.batch, [Put("new", "x"), Delete("a/b", if_version=1)])
        check(space.get("new") is None, "a failed batch wrote a key")
        space.batch(Put(f"n/{i:04}", "") for i in range(1100))
        check(len(space.keys("n/")) == 1100 and len(space.keys("n/", after="n/0009", limit=1050)) == 1050, "paging")

        with space.watch("w/") as changes:
            raises(ghostnet.Timeout, changes.next, 0.01)
            space.put("w/binary", b"\xff" * 9000)
            first = changes.next(WAIT)
            check(first.value == b"\xff" * 9000, "the watch reads values that events omit")
            threading.Timer(0.05, changes.close).start()
            check(list(changes) == [], "closing ends the iteration")
        with space.watch("w/", after=first.cursor) as changes:
            with space.hold("w/held", "here", ttl=3600):
                check(changes.next(WAIT).value == b"here", "the held key")
            check(changes.next(WAIT).deleted, "the released key")
            raises(ghostnet.Stale, space.watch, after=1 << 50)
            swarm.drain()
            raises(ghostnet.Unavailable, list, changes)
        raises(ghostnet.Unavailable, node.status)
        swarm.nodes[0].start().wait_ready()
        check(space.get("a/b") == b"\0\xff", "the client reconnects")
        swarm.drain()


def a_mirror_follows_its_prefix_through_a_restart_and_a_restore():
    with Swarm() as swarm, ghostnet.Client((process := swarm.start(1)[0]).dir) as node:
        space = node.create_space()
        space.batch([Put("m/kept", "1"), Put("m/deleted", "2"), Put("other", "3")])
        with space.watch("m/", after=0, mark=True) as changes:
            check([changes.next(WAIT).caught_up for _ in range(3)] == [False, False, True], "the mark follows the keys")
        process.stop()
        shutil.copytree(os.path.join(process.dir, "spaces"), saved := os.path.join(swarm.dir, "saved"))
        process.start().wait_ready()
        cursor = space.keys().cursor
        with space.mirror("m/") as mirror:
            check(mirror.changed(0) == {"m/kept": b"1", "m/deleted": b"2"} and "other" not in mirror, f"{dict(mirror)}")
            space.put("m/kept", "1")
            raises(ghostnet.Timeout, mirror.changed, 0.1)
            process.kill()
            wait_for("the disconnection", lambda: not mirror.connected)
            process.start().wait_ready()
            space.batch([Delete("m/deleted"), Put("m/binary", b"\xff" * 9000)])
            wait_for("the changes", lambda: mirror.connected and mirror == {"m/kept": b"1", "m/binary": b"\xff" * 9000})
            with space.watch(after=cursor) as changes:
                check(changes.next(WAIT).key == "m/kept", "the listing's cursor")
            process.stop()
            shutil.copytree(saved, os.path.join(process.dir, "spaces"), dirs_exist_ok=True)
            process.start().wait_ready()
            wait_for("the restored keys", lambda: mirror == {"m/kept": b"1", "m/deleted": b"2"})
            space.leave()
            wait_for("the end of the mirror", lambda: mirror._aio._error)
            raises(ghostnet.NotFound, mirror.get, "m/kept")


async def use_two_nodes(folder, one, two):
    path = os.path.join(folder, os.fsdecode(b"100%41 \xff"))
    pathlib.Path(path).write_bytes(content := os.urandom(300_000))
    check(await two.get(await one.put("value")) == b"value", "a DHT value")
    space = await one.create_space()
    replica = await two.join_space(await space.ticket())
    async with await replica.watch(after=0) as changes:
        waiting = asyncio.create_task(changes.next())
        await asyncio.sleep(0.01)
        waiting.cancel()
        await asyncio.gather(waiting, *(space.put(f"k{i}", "v") for i in range(300)), return_exceptions=True)
        check(len({(await changes.next(WAIT)).key for _ in range(300)}) == 300, "300 concurrent writes")

    file = await one.share(path)
    reports = []
    transfer = await two.fetch(file.link, path + ".copy", progress=reports.append)
    check(pathlib.Path(path + ".copy").read_bytes() == content and reports[-1] == transfer, "the download")
    await one.unshare(file.link)
    check(await one.read_file((await one.upload("note", "text")).link) == b"text", "an upload")
    older = await one.upload("table", bytes(5000))
    newer = await one.upload("table", bytes(5001), since=older.link)
    check("&patch=" in newer.link, "an upload with a patch")
    await asyncio.gather(one.unshare(older.link), one.unshare(newer.link))
    album = pathlib.Path(path + ".album")
    album.mkdir()
    for name in ("a.txt", "b.jpg"):
        (album / name).write_text(f"this is {name}")
    pathlib.Path(path + ".rules").write_bytes("*.txt\r\n".encode("utf-16") + b"b.jpg\n")
    try:
        await one.share(album, exclude_from=path + ".rules")
        check(False, "a pattern that was appended as UTF-8 is lost")
    except ghostnet.Invalid as error:
        check("UTF-8" in str(error), str(error))
    pathlib.Path(path + ".rules").write_text("Icon[\r]\r\n*.txt\r\n", encoding="utf-16")
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        empty = await one.share(album, exclude=["b.*", "c"], exclude_from=path + ".rules")
    check((empty.size, empty.unmatched) == (0, ["c"]) and any("matched nothing" in str(each.message) for each in caught), "the excluded files")
    await one.unshare(empty.link)
    (album / ".env").write_text("secret")
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        shares = [await one.share(album), await one.share(album, all=True)]
        with contextlib.chdir(album.parent):
            shares.append(await one.share(album.name, exclude="/*.album/.env"))
    check([(each.size, each.omitted) for each in shares] == [(26, 1), (32, 0), (26, 0)], f"the credentials: {shares}")
    check([".env" in str(each.message) for each in caught] == [True], "the warning about the credentials")
    await one.unshare(shares[1].link)
    tool = pathlib.Path(folder, "tool")
    tool.mkdir()
    (tool / "rules").write_text(tool.name)
    (tool / "rules").chmod(0o640)
    (tool / tool.name).write_text("ignored")
    for mask, is_marked in (0o022, True), (0o027, False):
        old = os.umask(mask)
        own = await one.share(tool, exclude_from=tool / "rules")
        os.umask(old)
        check(own.size == len(tool.name) and ("&protected=" in own.link) == is_marked, f"the umask {mask:o} and the folder's own patterns: {own}")
    await one.unshare(own.link)
    album_link = shares[0].link
    await two.start_fetch(album_link, only="*.jpg")
    check(await two.read_file(album_link, "b.jpg", offset=8, size=3) == b"b.j", "a range of an entry")
    entries = await two.list_folder(album_link)
    check([(e.path, e.local) for e in entries] == [("a.txt", False), ("b.jpg", True)], entries)

    async with await two.subscribe("a/b") as messages:
        await one.publish("a/b", b"\0\1")
        message = await messages.next(WAIT)
        check((message.data, message.publisher, message.late) == (b"\0\1", (await one.status()).id, False), message)
        await one.publish_lines("a/b", "first\nsecond\n")
        check([(await messages.next(WAIT)).data for _ in range(2)] == [b"first", b"second"], "the published lines")
    return file.link


def the_asyncio_client_moves_keys_files_and_messages():
    async def run(swarm):
        async with aio.Client(swarm.nodes[0].dir) as one, aio.Client(swarm.nodes[1].dir) as two:
            return await use_two_nodes(swarm.dir, one, two)

    with Swarm() as swarm:
        swarm.start(2)
        link = asyncio.run(run(swarm))
        with ghostnet.Client(swarm.nodes[1].dir) as node:
            raises(ghostnet.Exists, node.fetch, link, swarm.nodes[0].dir + ".log")
            raises(ghostnet.Timeout, node.fetch, "ghost:b" + "a" * 51, timeout=0.1)
            for share in node.share, node.add_folder:
                raises(ghostnet.Invalid, share, "")
            for fetch in node.fetch, node.start_fetch:
                raises(ghostnet.Invalid, fetch, "ghost:b" + "a" * 51, "", overwrite=True, delete=True)
            check(node.cancel_transfer(node.transfers()[-1].id).state == "cancelled", "the stalled download")
            raises(ghostnet.Timeout, node.fetch, "ghost:b" + "a" * 51, swarm.dir + "/exact", overwrite=True, delete=True, timeout=0.5)
            wait_for("the end of the exact copy", lambda: node.transfers()[-1].state == "failed")
        swarm.drain()


def tcp_and_https_require_a_token():
    with Swarm(["--api-tls", "127.0.0.1:0"]) as swarm:
        node, = swarm.start(1)
        token = pathlib.Path(node.dir, "api.token").read_text()
        trusted = ssl.create_default_context(cafile=os.path.join(node.dir, "api.crt"))
        for url in (node.api, node.api_tls):
            with ghostnet.Client(url=url, token=token, ssl_context=trusted) as client:
                check(client.read_file(client.upload("x", bytes(200_000)).root) == bytes(200_000), url)
        with ghostnet.Client(node.dir) as owner:
            owner.create_space("app")
            with ghostnet.Client(url=node.api, token=owner.create_token("app", spaces=["app"])) as limited:
                raises(ghostnet.Denied, limited.space().put, "key", "value")
                with limited.space("app").hold("key", "value") as hold:
                    hold.wait(0.01)
                    owner.revoke_token("app")
                    raises(ghostnet.Error, hold.wait, WAIT)
        raises(ghostnet.Denied, ghostnet.Client(url=node.api, token="wrong").status)
        raises(ghostnet.Invalid, ghostnet.Client(url=node.api, token="a\r\nb").status)
        raises(ghostnet.Unavailable, ghostnet.Client(url=node.api_tls, token=token).status)
        swarm.drain()


async def use_streams(server, client):
    server_id, client_id = (await server.status()).id, (await client.status()).id
    callers = []

    async def echo(reader, writer):
        callers.append(writer.get_extra_info("peername"))
        while data := await reader.read(1 << 20):
            writer.write(data)
            await writer.drain()

    async def fails(kind, coroutine):
        result, = await asyncio.gather(asyncio.wait_for(coroutine, WAIT), return_exceptions=True)
        check(isinstance(result, kind), f"expected {kind.__name__}, got {result!r:.200}")

    await fails(ghostnet.Invalid, server.start_server(echo, "echo"))
    async with await server.start_server(echo, "echo", tickets=True):
        await fails(ghostnet.Denied, client.open_stream(server_id, "echo"))
        ticket = await server.service_ticket("echo")
        await fails(ghostnet.Invalid, client.open_stream(ticket[:-8]))
        reader, writer = await client.open_stream(ticket)
        writer.write(data := os.urandom(3 << 20))
        writer.write_eof()
        check(await asyncio.wait_for(reader.read(), WAIT) == data, "the echo differs")
        await asyncio.wait_for(writer.wait_closed(), WAIT)
        reader, writer = await client.open_stream(ticket)
        writer.write(b"half")
        check(await reader.readexactly(4) == b"half", "no echo")
        await server.revoke_service_ticket("echo")
        await fails(ghostnet.Denied, reader.read())
        await fails(ghostnet.Denied, client.open_stream(ticket))
    check(callers == [client_id] * 2, f"the handler saw {callers}")


def streams_work_and_a_failure_never_looks_like_the_end():
    results = queue.Queue()

    def receive(channel):
        channel.sendall(b"ready")
        try:
            results.put(data := channel.recv_all())
        except ghostnet.Error as error:
            results.put(error)
        else:
            channel.sendall(data[::-1])

    with Swarm(["--api-tls", "127.0.0.1:0"]) as swarm:
        one, two = swarm.start(2)
        asyncio.run(use_streams(aio.Client(one.dir), aio.Client(two.dir)))
        remote = ghostnet.Client(url=two.api_tls, token=pathlib.Path(two.dir, "api.token").read_text(),
                                 ssl_context=ssl.create_default_context(cafile=os.path.join(two.dir, "api.crt")))
        raises(ghostnet.Denied, remote.start_server, receive, "app", anyone=True)
        with ghostnet.Client(one.dir).start_server(receive, "app", allow=[two.id]) as server:
            with remote.open_stream(one.id, "app") as channel:
                channel.sendall(data := os.urandom(1 << 20))
                channel.send_eof()
                check(channel.recv_all() == b"ready" + data[::-1] and results.get(timeout=WAIT) == data, "the data differs")
            for truncate in (ghostnet.Channel.abort, lambda _: None):  # The second channel is only garbage-collected.
                channel = remote.open_stream(one.id, "app")
                check(channel.recv(timeout=WAIT) == b"ready", "no greeting")
                raises(ghostnet.Timeout, channel.recv, timeout=0.01)
                channel.sendall(b"half")
                truncate(channel)
                del channel
                gc.collect()
                check(isinstance(results.get(timeout=WAIT), ghostnet.Unavailable), "a truncated stream looked complete")
            channel = remote.open_stream(one.id, "app")
            one.kill()
            two.kill()
            raises(ghostnet.Unavailable, channel.recv_all)
            raises(ghostnet.Unavailable, server.serve_forever)


def a_folder_is_synced_and_a_deleted_file_is_restored():
    with Swarm() as swarm, ghostnet.Client(swarm.start(2)[0].dir) as first, ghostnet.Client(swarm.nodes[1].dir) as second:
        ours, theirs = pathlib.Path(swarm.dir, "ours"), pathlib.Path(swarm.dir, "theirs")
        ours.mkdir()
        theirs.mkdir()
        (ours / "100% done").write_text("text")
        folder = first.add_folder(ours)
        joined = second.join_folder(folder.ticket(write=True, name="second"), theirs)
        wait_for("the file", (theirs / "100% done").exists, 20)
        check([writer.name for writer in folder.writers()] == ["second"], "the writers")
        (ours / "100% done").unlink()
        wait_for("the trashed file", lambda: [file.path for file in joined.trash()] == ["100% done"], 20)
        check(joined.restore("100% done") == 1 and (theirs / "100% done").read_text() == "text", "the restored file")
        check(joined.configure(trash_age=3599.5).settings["trash_age_s"] == 3600 and joined.empty_trash("100% done") == 0, "the trash")
        check(joined.conflicts() == {}, "the folder has a conflict")
        raises(ghostnet.Error, joined.resolve, "100% done", "copy")
        check(joined.scan().id == joined.check().id == folder.id, "a scan and a check")
        check([member.id for member in joined.status().members] == [swarm.nodes[0].id], "the members")
        check(joined.pause().state == "paused", "the state")
        joined.leave()
        check(second.folders() == [] and first.folders()[0].id == folder.id, "the lists")
        for node, peer in swarm.nodes, reversed(swarm.nodes):
            node.cli("peers", "name", "other", peer.id)
        folder.offer("other", write=True)
        second.decline_offer("ours")
        folder.offer("other", write=True)
        check(second.accept_offer(second.offers()[0].id, theirs).id == folder.id, "the accepted offer")
        new = second.folder(second.folder(folder.id).take_over(force=True).id)
        new.offer("other", write=True)
        check(first.accept_offer(first.offers()[0].id, ours, replace=True).id == new.id != folder.id, "the takeover")


def install_wheel(folder):
    """Builds the wheel, checks its metadata, and returns a folder outside the checkout into which it is unpacked."""
    import build_backend
    with zipfile.ZipFile(os.path.join(folder, build_backend.build_wheel(folder))) as wheel:
        wheel.extractall(site := os.path.join(folder, "site"))
    package, = importlib.metadata.distributions(path=[site])
    check(f"project(ghostnet VERSION {package.version} " in (SOURCE / "CMakeLists.txt").read_text(), "the versions differ")
    check(package.version == ghostnet.__version__ and "import ghostnet" in package.metadata["Description"], "the metadata")
    check(package.read_text("LICENSE") == (SOURCE / "LICENSE").read_text(), "bindings/python/LICENSE differs from LICENSE")
    return site


def defaults_durations_and_timeouts_follow_python_conventions():
    def trickle(listener):
        with listener.accept()[0] as conn:
            conn.recv(4096)
            conn.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 15\r\n\r\n")
            for _ in range(15):
                time.sleep(0.1)
                conn.sendall(b"x")

    async def limit_buffer(folder):
        async with aio.Client(folder) as one, await one.start_server(lambda reader, _: reader.read(), "sink", anyone=True):
            _, writer = await aio.Client(swarm.nodes[1].dir).open_stream(swarm.nodes[0].address, "sink")
            writer.transport.set_write_buffer_limits(0)
            writer.write(bytes(2 << 20))
            await writer.drain()
            state = writer.transport.get_write_buffer_limits(), writer.transport.get_write_buffer_size()
            writer.close()
            await writer.wait_closed()
            return state

    with Swarm() as swarm, socket.create_server(("127.0.0.1", 0)) as listener:
        process = swarm.start(2)[0]
        with unittest.mock.patch.dict(os.environ, XDG_DATA_HOME=swarm.dir, GHOSTNET_SYSTEM_DIR=process.dir):
            space = ghostnet.Client().create_space()
        check(space.put("k", "v", ttl=0.5, timeout=1.5).expires and space.batch([Put("k", "v", ttl=60.5)]), "floats")
        raises(ghostnet.Invalid, space.put, "k", "v", ttl=float("nan"))
        with space.watch("quiet/") as changes:
            raises(TimeoutError, changes.next, 0.01)
        check(asyncio.run(limit_buffer(process.dir)) == ((0, 0), 0), "drain has returned before the buffer was empty")
        threading.Thread(target=trickle, args=(listener,)).start()
        slow = ghostnet.Client(url=f"http://127.0.0.1:{listener.getsockname()[1]}", timeout=1)
        check(slow.read_file("a" * 52) == b"x" * 15, "a slow file")


def the_examples_of_the_guide_run():
    guide = (SOURCE / "docs/guides/python.md").read_text(encoding="utf-8")
    script = "\n".join(re.findall(r"^```python\n(.*?)^```", guide, re.S | re.M))
    # A second subscriber saves the seconds for which `publish` would search for one.
    with Swarm() as swarm, ghostnet.Client(swarm.start(2)[1].dir) as other, other.subscribe("news"):
        os.symlink(swarm.nodes[0].dir, os.path.join(swarm.dir, "ghostnet"))
        pathlib.Path(swarm.dir, "README.md").write_text("text")
        done = subprocess.run([sys.executable, "-c", script], cwd=swarm.dir, capture_output=True, text=True, timeout=WAIT,
                              env=dict(os.environ, XDG_DATA_HOME=swarm.dir, PYTHONPATH=INSTALLED or install_wheel(swarm.dir)))
        check(done.returncode == 0 and done.stdout.endswith("b'hello'\n"), done.stdout + done.stderr)


def an_embedded_peer_opens_closes_and_survives_a_fork():
    if not INSTALLED and not os.path.exists(os.environ["GHOSTNET_LIB"]):
        return "SKIPPED: this build has no shared library"
    return open_close_and_fork()


def a_child_peer_opens_closes_and_survives_a_fork():
    with unittest.mock.patch.dict(os.environ, GHOSTNET_LIB=""), unittest.mock.patch.object(_child, "PROGRAM", PROGRAM):
        open_close_and_fork()


def open_close_and_fork():
    async def reopen(folder):
        async with aio.Peer(folder, listen="127.0.0.1:0") as peer:
            return await peer.space("kept").get("key")

    with Swarm() as swarm:
        folder = os.path.join(swarm.dir, "peer")
        raises(ghostnet.Invalid, ghostnet.Peer, folder, listen="127.0.0.1:0", options={"colour": "red"})
        with ghostnet.Peer(folder, listen="127.0.0.1:0", options={"network": "team", "nat.mdns": False}) as peer:
            check(peer.status().network == "team", "the options")
            error = str(raises(ghostnet.Exists, ghostnet.Peer, folder, listen="127.0.0.1:0"))
            check("shared=True" in error and "Client" in error and "ghostnet stop" not in error, error)
            other, = swarm.start(1, ["--network", "team"])
            with peer.start_server(lambda channel: channel.sendall(b"hi"), "app", allow=[other.id]):
                peer.join(other.address)
                check(other.cli("pipe", peer.status().id, "app").stdout == b"hi", "the embedded peer serves no stream")
            space = peer.create_space("kept")
            if (child := os.fork()) == 0:
                try:
                    space.put("key", "from the child")
                    peer.close()
                finally:
                    os._exit(0)
            os.waitpid(child, 0)
            check(space.get("key") == b"from the child", "the child uses the parent's peer")
        check(asyncio.run(reopen(folder)) == b"from the child", "the data folder")


PEER_OWNER = """
import asyncio, ctypes, os, signal, sys, ghostnet.aio
ghostnet._child.PROGRAM, folder, ending = sys.argv[1:]
peer = ghostnet.aio.Peer(folder, listen="127.0.0.1:0")
asyncio.run(peer.open())  # The thread that has started the child ends here.
print(peer._native._process.pid, flush=True)
input()
if ending == "exec":
    os.execv(sys.executable, [sys.executable, "-c", "import os; os.read(0, 1)"])
if ctypes.PyDLL(None).fork() == 0:  # Unlike os.fork, this call leaves the control socket open in the new process.
    os.read(0, 1)
os.kill(os.getpid(), signal.SIGKILL)
"""


def has_ended(pid: int) -> bool:
    try:
        return ") Z " in pathlib.Path(f"/proc/{pid}/stat").read_text()
    except (FileNotFoundError, ProcessLookupError):
        return True


def a_child_peer_ignores_signals_and_ends_with_its_owner():
    for ending in ("exec", "kill"):
        with Swarm() as swarm, ghostnet.Client(swarm.dir) as node, subprocess.Popen(
                [sys.executable, "-c", PEER_OWNER, PROGRAM, swarm.dir, ending], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                bufsize=0, env=dict(os.environ, GHOSTNET_LIB="", PYTHONPATH=SITE)) as owner:
            child = int(owner.stdout.readline())
            check(os.getsid(child) != os.getsid(owner.pid), "the child receives the terminal's signals")
            os.kill(child, signal.SIGTERM)
            check(node.status().id, "the child does not respond")
            owner.stdin.write(b"\n")
            wait_for(f"the child's end after its owner's {ending}", lambda: has_ended(child), 20)


WITHOUT_STREAMS = """
import os, sys, ghostnet
ghostnet._child.PROGRAM, folder = sys.argv[1:]
os.closerange(0, 3)
with ghostnet.Peer(folder, listen="127.0.0.1:0") as peer:
    assert peer.status().id and all(os.path.samestat(os.fstat(fd), os.stat(os.devnull)) for fd in range(3))
"""


def a_child_peer_does_not_reuse_closed_standard_streams():
    with Swarm() as swarm:
        done = subprocess.run([sys.executable, "-c", WITHOUT_STREAMS, PROGRAM, swarm.dir], timeout=WAIT,
                              env=dict(os.environ, GHOSTNET_LIB="", PYTHONPATH=SITE))
        check(done.returncode == 0, "the peer failed, or one of its sockets became a standard stream")


def the_registry_examples_see_each_other_come_and_go():
    if not INSTALLED and not os.path.exists(os.environ["GHOSTNET_LIB"]):
        return "SKIPPED: this build has no shared library"
    env = dict(os.environ, LISTEN="127.0.0.1:0", PYTHONPATH=SITE)
    commands = {"c": [BUILD / "registry"], "python": [sys.executable, SOURCE / "examples/registry/registry.py"]}
    if INSTALLED:  # The C example needs libghostnet.
        commands["c"] = commands["python"]
    with Swarm() as swarm, ghostnet.Client(swarm.start(1)[0].dir) as node:
        space, processes = node.create_space(), {}
        logs = {name: pathlib.Path(swarm.dir, f"{name}.out") for name in commands}
        try:
            for name, command in commands.items():
                with logs[name].open("w") as log:
                    arguments = [f"{swarm.dir}/{name}", space.ticket("write"), name, f"{name}:80"]
                    processes[name] = subprocess.Popen(command + arguments, stdout=log, env=env)
            wait_for("both services", lambda: "python python:80" in logs["c"].read_text()
                     and "c c:80" in logs["python"].read_text(), 30)
            processes["c"].kill()
            wait_for("the expiry", lambda: logs["python"].read_text().endswith("c is gone\n"), 30)
        finally:
            for process in processes.values():
                process.kill()
                process.wait()


class Recorded(Exception):
    pass


def requests_of_all_methods():
    """Calls every method of the client with all of its arguments, and returns the requests that it would send."""
    samples = {"exclude_from": __file__, "operations": [Put("a", "b", 1, 1), Delete("c", 1)], "progress": None, "kind": "space", "right": "read"}
    requests = []

    async def record(request):
        requests.append(request)
        raise Recorded

    client = aio.Client("/nonexistent")
    client._http.fetch = client._http.stream = record
    for owner, blocking in ((client, ghostnet.Client), (client.space(), ghostnet.Space), (client.folder("x"), ghostnet.Folder)):
        for name, method in inspect.getmembers(owner, inspect.iscoroutinefunction):
            if name.startswith("_") or name == "close":
                continue
            check(hasattr(blocking, name), f"the blocking {blocking.__name__} has no method {name}")
            arguments = {p.name: samples.get(p.name, 1 if re.match("int|float|bool", p.annotation) else "x")
                         for p in inspect.signature(method).parameters.values()}
            raises(Recorded, asyncio.run, method(**arguments))
    for owner in client.space(), client.folder("x"):  # With all of its arguments, this method requests an invitation instead.
        raises(Recorded, asyncio.run, owner.ticket(name="x"))

    lock = unittest.mock.Mock(_leased_seconds=lambda: 1, _error=None, _http=client._http, _request=next(r for r in requests if "/locks/" in r.route))
    raises(Recorded, asyncio.run, aio.Lock.release(lock))

    async def finish_transfer(*_):
        return types.SimpleNamespace(root="x")

    client._run_transfer = finish_transfer  # list_folder sends a second request after its transfer.
    raises(Recorded, asyncio.run, client.list_folder("x", only="x"))
    return requests


def properties_of(api, schema):
    """Returns the properties of an object schema, or of the items of an array schema."""
    schema = schema.get("items", schema)
    if "$ref" in schema:
        schema = api["components"]["schemas"][schema["$ref"].rpartition("/")[2]]
    return schema.get("properties", {})


def check_request(api, request: _http.Request):
    route = f"{request.method} {request.route}"
    operation = api["paths"].get(request.route, {}).get(request.method.lower())
    check(operation, f"the API has no route {route}")
    unknown = {*request.query, *request.headers} - {p["name"] for p in operation.get("parameters", [])}
    if isinstance(request.body, dict):
        fields = properties_of(api, operation["requestBody"]["content"]["application/json"]["schema"])
        unknown |= request.body.keys() - fields.keys()
        for item in request.body.get("operations", []):
            unknown |= item.keys() - properties_of(api, fields["operations"]).keys()
    check(not unknown, f"{route} does not accept {unknown}")


def the_package_matches_the_openapi_description():
    with Swarm() as swarm:
        api = swarm.start(1)[0].json("GET", "/openapi.json")
    requests = requests_of_all_methods()
    for request in requests:
        check_request(api, request)
    routes = {(method.upper(), path) for path, methods in api["paths"].items() for method in methods
              if path.startswith("/v1/") and path.split("/")[2] in COVERED_AREAS}
    missing = routes - {(request.method, request.route) for request in requests}
    check(not missing, f"bindings/python/ghostnet/aio.py has no method for {missing}")

    for model, (method, path, inner) in MODELS.items():
        fields = {}
        for status, response in api["paths"][path][method]["responses"].items():
            for content in response.get("content", {}).values() if status.startswith("2") else ():
                outer = properties_of(api, content.get("schema", {}))
                fields |= properties_of(api, outer.get(inner, {})) if inner else outer
        ours = {field.name for field in dataclasses.fields(model)}
        fields.pop("value_base64", None)  # The package decodes this field into `value`.
        ours |= {"node", "host"} if model is ghostnet.KeyInfo else set()  # These fields would slow every listing, so the package does not request them.
        ours |= {"deleted"} if model is ghostnet.KeyInfo else set()  # Only a page of changes has this field, and the package requests none.
        difference = ours - fields.keys() if model in PARTIAL_MODELS else ours ^ fields.keys()
        check(not difference, f"{model.__name__} in bindings/python/ghostnet/models.py differs from the API in {difference}")


if SANITIZED:
    print("SKIPPED: Python cannot load a sanitized library, and other tests cover the same routes under sanitizers")
    sys.exit(77)
main(keys_conditions_batches_and_watches_work, a_mirror_follows_its_prefix_through_a_restart_and_a_restore,
     defaults_durations_and_timeouts_follow_python_conventions, the_asyncio_client_moves_keys_files_and_messages,
     tcp_and_https_require_a_token, streams_work_and_a_failure_never_looks_like_the_end,
     a_folder_is_synced_and_a_deleted_file_is_restored, the_examples_of_the_guide_run, an_embedded_peer_opens_closes_and_survives_a_fork,
     a_child_peer_opens_closes_and_survives_a_fork, a_child_peer_ignores_signals_and_ends_with_its_owner,
     a_child_peer_does_not_reuse_closed_standard_streams,
     the_registry_examples_see_each_other_come_and_go, the_package_matches_the_openapi_description)
