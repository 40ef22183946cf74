#!/usr/bin/env python3
"""web.py - real browsers use `send --web` and `receive --web` from another host, and archives reach their large sizes.

./dev nat web [TEST...]. The screenshots are written to build/web."""
import contextlib
import filecmp
import os
import pathlib
import random
import re
import shutil
import signal
import subprocess
import sys
import time
import zipfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))

from libnat import Lab, NatSwarm, enter  # noqa: E402 - the path comes first
from libbrowsers import Chromium, Firefox, Phone  # noqa: E402
from libsend import Machine  # noqa: E402
from libswarm import Swarm, check, main, wait_for  # noqa: E402
from libweb import LOOPBACK, Terminal, Visitor, create_certificate, interrupt, peak_memory_mb, read_tree, write_tree  # noqa: E402

MIB = 1 << 20
BIG = 24 * MIB
MEMORY_MAX_MB = 30
SHOTS = pathlib.Path(__file__).resolve().parents[3] / "build/web"
NOTE = "Grüße & 😀 " + "long" * 15 + ".txt"
TRIP = {"a.jpg": random.randbytes(70000), "day 2/b.jpg": random.randbytes(900), "day 2/empty": b""}


def scan_qr_code(output, folder):
    """Draws the half-block characters of a terminal as a picture, and returns the text that zbarimg reads in it."""
    lines = re.findall(r"\x1b\[38;5;16;48;5;231m([ ▀▄█]+)\x1b\[0m", output)
    rows = ["".join(("1 " if c in dark else "0 ") * 4 for c in line) for line in lines for dark in ("▀█", "▄█") for _ in range(4)]
    (folder / "qr.pbm").write_text(f"P1\n{len(lines[0]) * 4} {len(rows)}\n" + "\n".join(rows))
    return subprocess.run(["zbarimg", "--quiet", "--raw", "--nodbus", folder / "qr.pbm"], capture_output=True, text=True, check=True).stdout.strip()


class Scene:
    """Alice runs the commands on the host a. The browser runs on the host b, and connects to `server`."""

    def __init__(self, lab, swarm, alice, server="a", options=()):
        self.lab, self.alice, self.server, self.options = lab, alice, server, options
        self.phone = pathlib.Path(swarm.dir, "phone")
        self.files = {"big.bin": random.randbytes(BIG), NOTE: b"hello", **{f"Trip/{name}": data for name, data in TRIP.items()}}
        write_tree(alice.home, self.files)
        write_tree(self.phone / "files", self.files)
        for host in (server, "b"):
            lab.run("impair", host, "rate=32000")

    def start(self, *args):
        terminal = Terminal(self.alice, *args, "--web", *self.options)
        url = scan_qr_code(terminal.expect("keep this command running"), self.phone)
        check(url == terminal.url and "127.0.0.1" not in url, f"the QR code has {url}, and stdout has {terminal.url}")
        return terminal

    def run_in(self, host, *command, stdin=None):
        return subprocess.run([*self.lab.inside(host), *command], input=stdin, capture_output=True, text=True, check=True).stdout

    def traffic(self, direction):
        """Returns the bytes that the browser's host has received (0) or sent (8)."""
        lines = self.run_in("b", "cat", "/proc/net/dev").splitlines()[2:]
        return sum(int(line.split(":")[1].split()[direction]) for line in lines if "lo:" not in line)

    @contextlib.contextmanager
    def interruption(self, direction, url):
        """Resets the browser's connections in the middle of the transfer that the block starts. Yields a function that checks that the
        transfer did not start again."""
        before = self.traffic(direction)

        def check_resumed():
            used = (self.traffic(direction) - before) / BIG
            check(used < 1.4, f"the traffic was {used:.2f} times the file's size")
            check(re.search(r"packets [1-9]", self.run_in(self.server, "nft", "list", "table", "ip", "cut")), "nothing was interrupted")
            self.run_in(self.server, "nft", "delete", "table", "ip", "cut")
        yield check_resumed
        wait_for("half of the file", lambda: self.traffic(direction) - before > BIG * 0.55, 120)
        port = url.split(":")[2].split("/")[0]
        ports = re.findall(r":(\d+)\s*$", self.run_in(self.server, "ss", "-Htn", "state", "established", f"sport = :{port}"), re.M)
        self.run_in(self.server, "nft", "-f", "-", stdin=f"""table ip cut {{ chain into {{ type filter hook input priority 0;
            tcp sport {{ {", ".join(ports)} }} tcp dport {port} counter reject with tcp reset; }}; }}""")


def enter_page(browser, url, scripts=True):
    has_warned = browser.visit(url, scripts)
    browser.click("button")
    return has_warned


def download_everything(scene, browser):
    terminal = scene.start("send", "big.bin", NOTE, "Trip")
    has_warned = enter_page(browser, terminal.url, scripts=False)
    check(has_warned == ("--plain" not in scene.options), f"a certificate warning was shown: {has_warned}")
    terminal.expect("has opened the link")

    def is_saved(name, size=1):
        browser.retry_downloads()
        return (browser.downloads / name).exists() and (browser.downloads / name).stat().st_size >= size
    for target, name in (("file/2", NOTE), ("zip/3", "Trip.zip")):
        browser.click(f"a[href='{target}']")
        wait_for(name, lambda name=name: is_saved(name), 60)
    with scene.interruption(0, terminal.url) as check_resumed:
        browser.click("a[href='file/1']")
    if has_warned:  # After a warning, Chromium resumes a download only while the page's script runs.
        browser.reopen(terminal.url)
    wait_for("the resumed download", lambda: is_saved("big.bin", BIG), 60)
    check_resumed()
    subprocess.run(["unzip", "-q", "Trip.zip"], cwd=browser.downloads, check=True)
    (browser.downloads / "Trip.zip").unlink()
    check(read_tree(browser.downloads) == scene.files, f"the downloads differ: {list(read_tree(browser.downloads))}")
    terminal.expect("every file has been sent")
    terminal.process.send_signal(signal.SIGINT)
    check(terminal.process.wait(30) == 0, "send has failed")


def upload_everything(scene, browser):
    def accept():
        terminal.expect("[y/N]")
        terminal.type("y\n")

    def wait_for_status(text):
        wait_for(text, lambda: text in browser.text("#status"), 120)
    terminal = scene.start("receive", "-o", "in")
    enter_page(browser, terminal.url)
    with scene.interruption(8, terminal.url) as check_resumed:
        browser.choose_files([scene.phone / "files/big.bin", scene.phone / "files" / NOTE])
        accept()
    wait_for_status("Sent 2 files")
    check_resumed()
    browser.choose_folder(scene.phone / "files/Trip")
    accept()
    wait_for_status("Sent 3 files")
    check(read_tree(scene.alice.home / "in") == scene.files, f"the uploads differ: {list(read_tree(scene.alice.home / 'in'))}")
    terminal.process.send_signal(signal.SIGINT)
    check(terminal.process.wait(30) == 0, "receive has failed")


@contextlib.contextmanager
def lan(kind, *options):
    with Lab("portres/same", pubs=1) as lab, Swarm() as swarm, Machine(swarm, "alice", None, lab.inside("a")) as alice:
        scene = Scene(lab, swarm, alice, options=options)
        with contextlib.closing(kind(lab, "b", scene.phone)) as browser:
            yield scene, browser


def chromium_downloads_and_uploads_with_interruptions():
    with lan(Chromium) as (scene, browser):
        download_everything(scene, browser)
        upload_everything(scene, browser)


def a_phone_downloads_and_uploads_with_interruptions():
    with lan(Phone) as (scene, browser):
        download_everything(scene, browser)
        upload_everything(scene, browser)


def firefox_downloads_and_uploads_with_interruptions():
    with lan(Firefox) as (scene, browser):
        download_everything(scene, browser)
        upload_everything(scene, browser)


def chromium_does_the_same_with_plain_http():
    with lan(Chromium, "--plain") as (scene, browser):
        download_everything(scene, browser)
        upload_everything(scene, browser)


def a_visitor_who_omits_the_scheme_gets_the_encrypted_page():
    for kind in (Chromium, Firefox):
        with lan(kind) as (scene, browser):
            terminal = scene.start("send", NOTE)
            browser.type_address(terminal.url.removeprefix("https://").rstrip("/"))
            browser.click("button")
            browser.click("a[href='file/1']")
            terminal.expect("every file has been sent")


def chromium_does_the_same_through_a_gateway_that_then_restarts():
    with Lab("symmetric/cgnat", pubs=1) as lab, NatSwarm(lab) as swarm, Machine(swarm, "alice", None, lab.inside("a")) as alice:
        cert, key = create_certificate(swarm.dir, f"IP:{lab.address('pub1')}")
        gateway = swarm.start_in("pub1", options=["--web-gateway", "0.0.0.0:8443", "--api-cert", cert, "--api-key", key])[0]
        scene = Scene(lab, swarm, alice, "pub1", ["--via", gateway.cli("streams", "--invite", "web-gateway", "alice").stdout.decode().strip()])
        with contextlib.closing(Chromium(lab, "b", scene.phone)) as browser:
            download_everything(scene, browser)
            upload_everything(scene, browser)
            terminal = scene.start("receive", "-o", "again", "--yes")
            enter_page(browser, terminal.url)
            before = scene.traffic(8)
            browser.choose_files([scene.phone / "files/big.bin"])
            wait_for("a part of the file", lambda: scene.traffic(8) - before > BIG / 3, 60)
            gateway.kill()
            gateway.start().wait_ready()
            wait_for("the upload", lambda: "Sent 1 file" in browser.text("#status"), 180)
            check(read_tree(alice.home / "again") == {"big.bin": scene.files["big.bin"]}, "the upload differs")


def a_reloaded_page_keeps_only_unchanged_bytes():
    with lan(Chromium) as (scene, browser):
        path = scene.phone / "files/big.bin"
        for name, data in (("same", scene.files["big.bin"]), ("edited", b"edited" + scene.files["big.bin"][6:])):
            terminal = scene.start("receive", "-o", name, "--yes")
            enter_page(browser, terminal.url)
            before, times = scene.traffic(8), path.stat()
            browser.choose_files([path])
            wait_for("half of the file", lambda before=before: scene.traffic(8) - before > BIG / 2, 60)
            browser.reopen(terminal.url)
            path.write_bytes(data)
            os.utime(path, ns=(times.st_atime_ns, times.st_mtime_ns))
            browser.choose_files([path])
            wait_for("the upload", lambda: "Sent 1 file" in browser.text("#status"), 120)
            check(read_tree(scene.alice.home / name) == {"big.bin": data}, f"the {name} file differs")
            check(name == "edited" or scene.traffic(8) - before < 1.4 * BIG, "the unchanged file was sent again")


def the_pages_fit_a_phone_and_pass_axe():
    SHOTS.mkdir(parents=True, exist_ok=True)
    with lan(Chromium) as (scene, browser):
        write_tree(scene.alice.home, {"Trip/&lt;img src=x>": b"markup"})
        sender = scene.start("send", "big.bin", NOTE, "Trip")
        browser.visit(sender.url)
        browser.inspect(SHOTS / "first")
        browser.click("button")
        browser.click("summary")
        check("&lt;img src=x_" in browser.text("details"), "a name is not shown as text")
        browser.inspect(SHOTS / "files")
        browser.visit(sender.url)
        check("already in use" in browser.text("h1"), "a second browser was admitted")
        browser.inspect(SHOTS / "refused")

        receiver = scene.start("receive", "-o", "in", "--max-size", "30MiB")
        enter_page(browser, receiver.url)
        browser.text("#drop")
        browser.inspect(SHOTS / "upload")
        dropped = [scene.phone / "files" / name for name in ("Trip", NOTE, "big.bin")]
        browser.call("drop", dropped)
        receiver.expect("[y/N]")
        receiver.type("y\n")
        wait_for("the progress", lambda: "MiB of" in browser.text("#detail"), 60)
        browser.inspect(SHOTS / "uploading")
        wait_for("the upload", lambda: "Sent 5 files" in browser.text("#status"), 60)
        check(read_tree(scene.alice.home / "in") == scene.files, "the dropped files differ")
        browser.choose_files(dropped[2:])
        wait_for("the refusal", lambda: "accepts only" in browser.text("#status"), 60)
        browser.inspect(SHOTS / "too-large")
        receiver.process.terminate()
        wait_for("the end of the link", lambda: "has ended" in browser.text("#ended"), 60)
        browser.inspect(SHOTS / "ended")


def save_sparse(visitor, target, path):
    with visitor.start("GET", target).getresponse() as response, open(path, "wb") as file:
        for piece in iter(lambda: response.read(MIB), b""):
            if piece == bytes(len(piece)):
                file.seek(len(piece), os.SEEK_CUR)
            else:
                file.write(piece)
        file.truncate()
        check(file.tell() == int(response.getheader("Content-Length")), "the length is wrong")


def check_archive(alice, expected_sizes):
    """Sends the folder "data", checks its archive with two programs, and returns the sender's peak memory."""
    process, url = alice.host("send", "--web", "data", *LOOPBACK)
    save_sparse(Visitor(url).enter(), "zip/1", alice.home / "data.zip")
    memory = peak_memory_mb(process)
    interrupt(alice, process, 0, "sent data.zip")
    subprocess.run(["unzip", "-tqq", alice.home / "data.zip"], check=True)
    with zipfile.ZipFile(alice.home / "data.zip") as archive:
        check({info.filename: info.file_size for info in archive.infolist()} == expected_sizes, "the names or sizes differ")
        check(archive.testzip() is None, "a CRC is wrong")
        last = max(expected_sizes)
        check(archive.read(last) == (alice.home / last).read_bytes(), f"{last} differs")
    return memory


def an_archive_holds_a_file_of_more_than_4_gib():
    with Swarm() as swarm, Machine(swarm, "alice") as alice:
        write_tree(alice.home, {"data/a": b"before", "data/huge": b"start", "data/z": b"after"})
        os.truncate(alice.home / "data/huge", (4 << 30) + 12345)
        memory = check_archive(alice, {"data/a": 6, "data/huge": (4 << 30) + 12345, "data/z": 5})
        check(memory < MEMORY_MAX_MB, f"the sender used {memory:.1f} MB")
        return f"{memory:.1f} MB"


def an_archive_holds_50000_and_70000_files():
    """The second number needs the end record of ZIP64."""
    with Swarm() as swarm, Machine(swarm, "alice") as alice:
        files = {f"data/{i // 500:03}/IMG_{i:05}.jpg": b"%d" % i for i in range(70000)}
        memory = []
        for first, end in ((0, 50000), (50000, 70000)):
            write_tree(alice.home, dict(list(files.items())[first:end]))
            memory.append(check_archive(alice, {name: len(data) for name, data in list(files.items())[:end]}))
        check(memory[0] < MEMORY_MAX_MB, f"the sender used {memory[0]:.1f} MB")
        return f"{memory[0]:.1f} MB and {memory[1]:.1f} MB"


def a_large_upload_needs_little_memory_and_both_commands_end_after_a_minute():
    size = 512 * MIB
    with Swarm() as swarm, Machine(swarm, "alice") as alice:
        write_tree(alice.home, {"note": b"note", "big": b""})
        os.truncate(alice.home / "big", size)
        sender, url = alice.host("send", "--web", "note", *LOOPBACK)
        unvisited, _ = alice.host("send", "--web", "note", "--timeout", "35s", *LOOPBACK)
        hesitant, warned_url = alice.host("send", "--web", "note", "--timeout", "35s", "--tls", *LOOPBACK)
        with contextlib.closing(Visitor(warned_url).connect()) as conn:
            conn.connect()  # A browser that shows its certificate warning sends no request.
        patient, chooser_url = alice.host("receive", "--web", "--yes", "-o", "more", *LOOPBACK)
        chooser = Visitor(chooser_url).enter()
        chooser.ask("HEAD", "link", expect=204)
        chooser.upload([("first", b"1")])
        Visitor(url).enter().ask("GET", "file/1")
        sent_at = time.monotonic()
        receiver, url = alice.host("receive", "--web", "--yes", "-o", "in", *LOOPBACK)
        visitor = Visitor(url).enter()
        batch = visitor.announce([("big", size)])["batch"]
        for offset in range(0, size, 8 * MIB):
            visitor.put(batch, 0, bytes(8 * MIB), offset)
        for method in ("HEAD", "DELETE"):  # The visitor closes the page.
            visitor.ask(method, "link", expect=204)
        memory = peak_memory_mb(receiver)
        check(filecmp.cmp(alice.home / "big", alice.home / "in/big", shallow=False), "the upload differs")
        check(memory < MEMORY_MAX_MB, f"the receiver used {memory:.1f} MB")
        alice.ends(unvisited, 5, "firewall")
        alice.ends(hesitant, 5, "has not opened the link yet")
        alice.ends(sender, 0, "4 B sent")
        check(time.monotonic() - sent_at > 59, "the link was closed early")
        alice.ends(receiver, 0, "received in 1 file")
        chooser.upload([("second", b"2")])
        interrupt(alice, patient, 0, "received in 2 files")
        return f"{memory:.1f} MB"


if __name__ == "__main__":
    missing = [tool for tool in ("chromium", "firefox-esr", "node", "unzip", "zbarimg") if not shutil.which(tool)]
    if missing:
        sys.exit(f"{', '.join(missing)} not found. ./dev nat web installs them")
    enter()
    main(chromium_downloads_and_uploads_with_interruptions, a_phone_downloads_and_uploads_with_interruptions,
         firefox_downloads_and_uploads_with_interruptions, chromium_does_the_same_with_plain_http,
         a_visitor_who_omits_the_scheme_gets_the_encrypted_page,
         chromium_does_the_same_through_a_gateway_that_then_restarts, the_pages_fit_a_phone_and_pass_axe,
         a_reloaded_page_keeps_only_unchanged_bytes, an_archive_holds_a_file_of_more_than_4_gib, an_archive_holds_50000_and_70000_files,
         a_large_upload_needs_little_memory_and_both_commands_end_after_a_minute)
