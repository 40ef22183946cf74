#!/usr/bin/env python3
"""web_pages.py - the pages of `send --web` and `receive --web` say what has happened, in Chromium as a phone on loopback.

Set GN_SHOTS to a folder to keep the screenshots."""
import contextlib
import functools
import os
import pathlib
import shutil
import signal
import subprocess
import sys

from libsend import Machine
from libswarm import Node, Swarm, check, extended, main, wait_for
from libweb import LOOPBACK, Terminal, Visitor, create_certificate, interrupt, read_tree, write_tree

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "nat/lab"))
from libbrowsers import Phone, environment  # noqa: E402 - The import needs the path above.

MIB = 1 << 20
# With the limit of Page.upload, the last file takes a minute.
TRIP = {"Trip/a.jpg": b"a", "Trip/b.jpg": b"b", "Trip/video.mp4": bytes(30 * MIB)}


class ThisHost:
    """Takes the place of the NAT laboratory."""

    @staticmethod
    def popen(_host, *command, **options):
        return subprocess.Popen(command, **options)


class Page(Phone):
    def __init__(self, swarm):
        self.home = pathlib.Path(swarm.dir, "phone")
        super().__init__(ThisHost, None, self.home)
        self.visible_text()  # The start of the browser must not count towards the timeout of a link.

    def enter(self, url):
        self.visit(url)
        self.click("button")
        self.text("#ended")

    def visible_text(self):
        return self.call("evaluate", "document.body.innerText")

    def expect(self, text, seconds=30):
        wait_for(f"{text!r} on the page", lambda: text in self.visible_text(), seconds)

    def rows(self):
        return self.call("evaluate", "[...document.querySelectorAll('#sent li')].map((row) => [...row.children].map((cell) => cell.textContent))")

    def upload(self, files, bytes_per_second=MIB // 2):
        write_tree(self.home, files)
        self.call("limitUpload", bytes_per_second)
        self.choose_again(files)

    def choose_again(self, files):
        first = next(iter(files))
        if "/" in first:
            self.choose_folder(self.home / first.split("/")[0])
        else:
            self.choose_files([self.home / name for name in files])

    def check_layout(self, name):
        shots = pathlib.Path(os.environ.get("GN_SHOTS", self.home))
        for width in 1280, 360:
            self.call("resize", width)
            self.inspect(shots / f"{name}-{width}")
            check(self.call("evaluate", "innerWidth") == width, f"{name}: a phone shrinks the page")


def in_browser(test):
    @extended
    @functools.wraps(test)
    def run():
        tools = pathlib.Path(environment("")["GN_TOOLS"], "node_modules")
        if not (shutil.which("chromium") and shutil.which("node") and all((tools / name).is_dir() for name in ("playwright-core", "axe-core"))):
            return "SKIPPED: chromium, node, playwright-core or axe-core is missing (./dev test --all installs them)"
        with Swarm() as swarm, Machine(swarm, "alice") as alice, contextlib.closing(Page(swarm)) as page:
            alice.swarm = swarm
            return test(alice, page)
    return run


def receive(alice, page, *options):
    process, url = alice.host("receive", "--web", "--yes", "-o", "in", *options, *LOOPBACK)
    page.enter(url)
    return process, url


@in_browser
def single_downloads_complete_a_folder_with_an_empty_directory(alice, page):
    write_tree(alice.home, {"Trip/a": b"a", "Trip/b": b"b"})
    (alice.home / "Trip/empty").mkdir()
    terminal = Terminal(alice, "send", "--web", "Trip", *LOOPBACK)
    page.enter(terminal.url)
    page.click("summary")
    for name in "ab":
        page.click(f"details a:has(.name:text-is('{name}'))")
        check("every file" not in terminal.expect(f"sent Trip/{name}"), "the command is complete too early")
    terminal.expect("every file has been sent")
    terminal.process.send_signal(signal.SIGINT)
    terminal.expect("the empty folder Trip/empty")
    check(terminal.process.wait(30) == 0, f"exit code {terminal.process.returncode}")
    interrupt(alice, alice.host("send", "--web", "Trip/empty", *LOOPBACK)[0], 130)  # Without any file, the archive is awaited.


@in_browser
def a_cancelled_upload_stops_and_can_be_continued(alice, page):
    process, _ = receive(alice, page)
    page.upload(TRIP)
    wait_for("the video", lambda: "MiB of" in page.text("#detail"), 30)
    page.expect("Cancel", 5)
    page.expect("2 of 3 files")
    page.check_layout("uploading")
    page.click("#cancel")
    page.expect("The upload was cancelled")
    check(page.rows() == [["Trip (incomplete)/", "2 of 3 files"]] and not alice.leftovers(), f"{page.rows()} {alice.leftovers()}")
    page.check_layout("cancelled")
    page.upload({"note": b"note"}, -1)
    page.expect("Sent 1 file")
    check(["Trip (incomplete)/", "2 of 3 files"] in page.rows(), f"the page has forgotten the cancelled upload: {page.rows()}")
    page.choose_again(TRIP)
    page.expect("Sent 3 files", 60)
    check(page.rows() == [["Trip/", "3 files, 30.0 MiB"], ["note", "4 B"]], f"{page.rows()}")
    check(read_tree(alice.home / "in") == {**TRIP, "note": b"note"}, list(read_tree(alice.home / "in")))
    interrupt(alice, process, 0, "the visitor has cancelled an upload")


@in_browser
def a_refused_upload_shows_the_reason_and_can_be_repeated(alice, page):
    process, _ = receive(alice, page)
    page.upload(TRIP)
    page.expect("2 of 3 files")
    (alice.home / "in/Trip (incomplete)/a.jpg").write_bytes(b"changed")
    page.call("limitUpload", -1)
    page.expect("was changed or deleted on the disk", 90)
    check(page.rows() == [], f"the page still lists {page.rows()}")
    page.check_layout("refused-upload")
    page.click("#retry")
    page.expect("Sent 3 files", 60)
    check(page.rows() == [["Trip/", "3 files, 30.0 MiB"]], f"the page lists {page.rows()}")
    interrupt(alice, process, 0, "received in 3 files")


@in_browser
def cancelling_withdraws_the_question(alice, page):
    terminal = Terminal(alice, "receive", "--web", "--many", "-o", "in", *LOOPBACK)
    page.enter(terminal.url)
    other = Visitor(terminal.url).enter()
    other.announce([("theirs", 1)])
    terminal.expect("[y/N] ")
    page.upload({"wrong": b"1"})
    page.expect("Another upload is waiting for confirmation.")
    terminal.type("y\n")
    terminal.expect("[y/N] ")
    other.put(0, 0, b"x")
    page.expect("Waiting for the other person")
    page.click("#cancel")
    page.expect("The upload was cancelled. No file has arrived.")
    terminal.expect("the question needs no answer")
    check("withdrawn" in other.announce([("swapped.sh", 1)], expect=503), "an answer to the old question could accept another list")
    page.upload({"right": b"2"})
    check("right" in terminal.expect("[y/N] "), "the question is not about the new upload")
    terminal.type("y\n")
    page.expect("Sent 1 file")
    check(page.rows() == [["right", "1 B"]], f"the page lists {page.rows()}")
    terminal.process.terminate()
    check(terminal.process.wait(30) == 0 and read_tree(alice.home / "in") == {"theirs": b"x", "right": b"2"}, "wrong result")


@in_browser
def a_renamed_upload_is_shown_under_its_new_name(alice, page):
    write_tree(alice.home, {"in/photo.jpg": b"mine"})
    receive(alice, page, "--max-size", "10MiB")
    page.upload({"large": bytes(10 * MIB + 1)})
    page.expect("The upload is 10485761 bytes, but the link accepts only 10485760 bytes.")
    page.upload({"photo.jpg": b"1", ".profile": b"2", "&lt;b>": b"3"})
    page.expect("Sent 3 files")
    stored = set(read_tree(alice.home / "in")) - {"photo.jpg"}
    check({name for name, _ in page.rows()} == stored >= {"photo (2).jpg", "_profile"}, f"the page lists {page.rows()}")
    page.check_layout("renamed")


@in_browser
def a_reloaded_page_says_what_has_arrived(alice, page):
    process, url = receive(alice, page)
    page.upload({"note": b"note"})
    page.expect("Sent 1 file")
    page.upload(TRIP)
    wait_for("the small files", lambda: len(list(alice.home.glob("in/Trip*/*.jpg"))) == 2, 30)
    page.reopen(url)
    page.expect("interrupted after 2 of 3 files")
    check(page.rows() == [["Trip (incomplete)/", "2 of 3 files"], ["note", "4 B"]], f"the page lists {page.rows()}")
    page.check_layout("reloaded")
    page.click("#cancel")
    page.expect("The upload was cancelled")
    interrupt(alice, process, 1, "1 accepted file did not arrive")


@in_browser
def the_page_says_what_has_arrived_after_the_receiver_has_stopped(alice, page):
    process, _ = receive(alice, page)
    page.upload(TRIP)
    wait_for("the small files", lambda: len(list(alice.home.glob("in/Trip*/*.jpg"))) == 2 and "MiB of" in page.text("#detail"), 30)
    interrupt(alice, process, 130, "'Trip/video.mp4' did not arrive")
    page.expect("This link has ended", 60)
    page.expect("2 of 3 files arrived. Missing: Trip/video.mp4.", 60)
    check("Keep this page open" not in page.visible_text() and "keeps trying" not in page.visible_text(), page.visible_text())
    page.check_layout("stopped")
    page.click("#cancel")
    page.expect("The upload has stopped")


@in_browser
def an_upload_that_outlasts_the_timeout_is_not_called_ended(alice, page):
    process, url = receive(alice, page, "--timeout", "12s")
    page.upload(TRIP, MIB)
    wait_for("the expiry", lambda: page.call("evaluate", "document.body.classList.contains('ended')"), 30)
    check("Keep this page open" in page.visible_text() and "This link has" not in page.visible_text(), page.visible_text())
    page.expect("Sent 3 files", 90)
    page.expect("This link has expired")
    check(page.rows() == [["Trip/", "3 files, 30.0 MiB"]], f"the page lists {page.rows()}")
    page.check_layout("expired")
    alice.ends(process, 0, "received in 3 files")


@in_browser
def an_expired_list_of_files_need_not_stay_open(alice, page):
    write_tree(alice.home, {"a": b"a", "b": b"b"})
    process, url = alice.host("send", "--web", "a", "b", "--tls", "--timeout", "15s", *LOOPBACK)
    page.enter(url)
    page.expect("Keep this page open")
    row = page.call("box", ".files a")
    alice.ends(process, 5)
    page.expect("This link has")
    check("Keep this page open" not in page.visible_text(), page.visible_text())
    check(page.call("box", ".files a") == row, "the notice has moved the rows")
    page.check_layout("files-ended")


@in_browser
def a_changed_file_is_named_on_a_legible_page(alice, page):
    name = "Grüße &amp; 100%"
    write_tree(alice.home, {"Trip/a": bytes(MIB), f"Trip/{name}": b"old"})
    process, url = alice.host("send", "--web", "Trip", *LOOPBACK)
    page.enter(url)
    (alice.home / "Trip" / name).write_bytes(b"new")
    page.call("evaluate", "void Object.assign(document.createElement('a'), { href: 'zip/1', download: '' }).click()")
    page.expect(f"The file Trip/{name} was changed")
    page.check_layout("changed")
    page.click("a[href='zip/1']")
    page.text("text=The download has failed")
    page.expect(f"The file Trip/{name} was changed")
    page.check_layout("failed")
    page.click("text=Back to the files")
    page.text(".files")
    page.expect("Files for you")
    interrupt(alice, process, 1, "the file was changed")


@in_browser
def refusals_of_the_sender_and_the_gateway_are_legible_on_a_phone(alice, page):
    write_tree(alice.home, {"a": b"a"})
    cert, key = create_certificate(alice.swarm.dir)
    gateway = Node(alice.swarm, 0, ["--web-gateway", "127.0.0.1:0", "--api-cert", cert, "--api-key", key]).start().wait_ready()
    process, url = alice.host("send", "--web", "a", "--via", gateway.cli("streams", "--invite", "web-gateway", "alice").stdout.decode().strip())
    page.visit(url + "file/1")
    page.expect("press Continue")
    page.check_layout("refused")
    check(Visitor(url).ask("GET", "file/1", expect=403).body.startswith(b"Open the link"), "a program does not get plain text")
    page.enter(url)
    page.expect("Files for you")
    process.send_signal(signal.SIGSTOP)
    page.reopen(url)
    page.expect("is not responding")
    page.check_layout("silent")


if __name__ == "__main__":
    main(single_downloads_complete_a_folder_with_an_empty_directory, a_cancelled_upload_stops_and_can_be_continued,
         a_refused_upload_shows_the_reason_and_can_be_repeated, cancelling_withdraws_the_question,
         a_renamed_upload_is_shown_under_its_new_name, a_reloaded_page_says_what_has_arrived,
         the_page_says_what_has_arrived_after_the_receiver_has_stopped, an_upload_that_outlasts_the_timeout_is_not_called_ended,
         an_expired_list_of_files_need_not_stay_open, a_changed_file_is_named_on_a_legible_page,
         refusals_of_the_sender_and_the_gateway_are_legible_on_a_phone)
