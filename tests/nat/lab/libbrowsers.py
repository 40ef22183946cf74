"""libbrowsers.py - Chromium and Firefox in a host of the NAT laboratory, behind one interface. The laboratory has no route to the
Internet, so the browsers reach only its hosts."""
import concurrent.futures
import contextlib
import ctypes
import json
import os
import pathlib
import shutil
import socket
import subprocess

from libswarm import Failure, check, wait_for

HERE = pathlib.Path(__file__).resolve().parent
CLONE_NEWNET = 0x40000000


def environment(home):
    return {"PATH": os.environ["PATH"], "HOME": str(home), "LC_ALL": "C.UTF-8", "GN_TOOLS": str(HERE.parents[2] / "build/tools"),
            "GN_CHROMIUM": shutil.which("chromium") or ""}


class Chromium:
    device = ()

    def __init__(self, lab, host, home):
        self.downloads = home / "downloads"
        self.downloads.mkdir(parents=True)
        self.process = lab.popen(host, "node", str(HERE / "web_chromium.mjs"), str(home), *self.device, env=environment(home), text=True,
                                 stdin=subprocess.PIPE, stdout=subprocess.PIPE)

    def call(self, *command):
        print(json.dumps(command, default=str), file=self.process.stdin, flush=True)
        response = json.loads(self.process.stdout.readline())
        check("error" not in response, f"{command}: {response}")
        return response["result"]

    def visit(self, url, scripts=True):
        """Returns true if the browser has warned about the certificate."""
        return self.call("newVisitor", url, scripts)

    def reopen(self, url):
        self.call("open", url)

    def type_address(self, text):
        """Headless Chromium has no address bar, which would add this scheme to an IP address."""
        self.visit("http://" + text)

    def click(self, selector):
        self.call("click", selector)

    def text(self, selector):
        return self.call("text", selector)

    def choose_files(self, paths):
        self.call("choose", "#files", paths)

    def choose_folder(self, path):
        self.call("choose", "#folder", path)

    def retry_downloads(self):
        for label in self.call("continueDownloads"):
            print(f"     selected '{label}' in Chromium's downloads", flush=True)

    def inspect(self, screenshot):
        problems = self.call("inspect", screenshot)
        check(not problems, f"{screenshot.name}: {problems}")

    def close(self):
        self.process.stdin.close()
        self.process.wait(60)


class Phone(Chromium):
    """Chromium with the screen, the touch input and the user agent of a phone."""
    device = ("Pixel 7",)


class Firefox:
    """Drives Firefox with its protocol Marionette, whose messages are a length, a colon and JSON."""

    def __init__(self, lab, host, home):
        self.downloads, self.number = home / "downloads", 0
        self.downloads.mkdir(parents=True)
        (home / "profile").mkdir()
        settings = {"browser.download.folderList": 2, "browser.download.dir": str(self.downloads), "network.proxy.type": 0,
                    "browser.download.alwaysOpenPanel": False, "security.dialog_enable_delay": 0}
        (home / "profile/user.js").write_text("".join(f'user_pref("{name}", {json.dumps(value)});\n' for name, value in settings.items()))
        self.process = lab.popen(host, "firefox-esr", "--headless", "--marionette", "--remote-allow-system-access", "--no-remote",
                                 "--profile", str(home / "profile"), env=environment(home), stdout=subprocess.DEVNULL,
                                 stderr=subprocess.DEVNULL)
        with concurrent.futures.ThreadPoolExecutor(1) as thread:
            self.stream = thread.submit(self.connect, f"/run/netns/{lab.id}-{host}").result().makefile("rwb")
        self.receive()
        self.call("WebDriver:NewSession", unhandledPromptBehavior="ignore",
                  timeouts={"implicit": 60000, "script": 60000})

    @staticmethod
    def connect(namespace):
        """Moves the calling thread into the namespace."""
        with open(namespace, "rb") as file:
            check(ctypes.CDLL(None).setns(file.fileno(), CLONE_NEWNET) == 0, f"cannot enter {namespace}")

        def attempt():
            with contextlib.suppress(ConnectionRefusedError):
                return socket.create_connection(("127.0.0.1", 2828), 300)
        return wait_for("Firefox", attempt, 180)

    def receive(self):
        length = b""
        while not length.endswith(b":"):
            byte = self.stream.read(1)
            check(byte, "Firefox has closed the connection")
            length += byte
        return json.loads(self.stream.read(int(length[:-1])))

    def call(self, command, **parameters):
        self.number += 1
        message = json.dumps([0, self.number, command, parameters]).encode()
        self.stream.write(b"%d:%s" % (len(message), message))
        self.stream.flush()
        _, _, error, result = self.receive()
        if error:
            raise Failure(f"{command}: {error['error']}: {error['message']}")
        return result.get("value") if isinstance(result, dict) else result

    def find(self, selector):
        return next(iter(self.call("WebDriver:FindElement", using="css selector", value=selector).values()))

    def visit(self, url, scripts=True):
        self.run_privileged("Services.prefs.setBoolPref('javascript.enabled', arguments[0])", scripts)
        try:
            self.call("WebDriver:Navigate", url=url)
            return False
        except Failure as failure:
            check("insecure certificate" in str(failure), failure)
        self.pass_warning()
        return True

    def reopen(self, url):
        self.visit(url)

    def type_address(self, text):
        self.run_privileged("gURLBar.focus(); gURLBar.value = arguments[0]; gURLBar.handleCommand()", text)
        self.find("net-error-card, #advancedButton")
        self.pass_warning()

    def pass_warning(self):
        """Presses the two buttons of the certificate warning. Newer versions keep them in a shadow tree."""
        def press(selector):
            button = self.call("WebDriver:ExecuteScript", args=[selector], script="""
                const button = (document.querySelector("net-error-card")?.shadowRoot ?? document).querySelector(arguments[0]);
                return button?.checkVisibility() && !button.disabled ? button : null""")
            return button and self.call("WebDriver:ElementClick", id=next(iter(button.values()))) is None
        for selector in ("#advanced-button, #advancedButton", "#exception-button, #exceptionDialogButton"):
            wait_for(selector, lambda selector=selector: press(selector), 60)
        self.find("form[method=post]")

    def click(self, selector):
        self.call("WebDriver:ElementClick", id=self.find(selector))

    def text(self, selector):
        return self.call("WebDriver:GetElementText", id=self.find(selector))

    def choose_files(self, paths):
        self.call("WebDriver:ElementSendKeys", id=self.find("#files"), text="\n".join(map(str, paths)))

    def choose_folder(self, path):
        """WebDriver cannot choose a folder, so a script replaces the system's folder dialog, and accepts Firefox's question."""
        self.run_privileged("""
            const file = Cc["@mozilla.org/file/local;1"].createInstance(Ci.nsIFile), ignore = () => {};
            file.initWithPath(arguments[0]);
            const dialog = { QueryInterface: ChromeUtils.generateQI(["nsIFilePicker"]), mode: Ci.nsIFilePicker.modeGetFolder, file,
                init: ignore, appendFilter: ignore, appendFilters: ignore, appendRawFilter: ignore, close: ignore,
                open: (callback) => Services.tm.dispatchToMainThread(() => callback.done(Ci.nsIFilePicker.returnOK)) };
            Components.manager.QueryInterface(Ci.nsIComponentRegistrar).registerFactory(Services.uuid.generateUUID(), "",
                "@mozilla.org/filepicker;1", { createInstance: (iid) => dialog.QueryInterface(iid) });""", str(path))
        target = self.call("WebDriver:FindElement", using="css selector", value="#folder")
        self.call("WebDriver:PerformActions", actions=[{"type": "pointer", "id": "mouse", "actions": [
            {"type": "pointerMove", "origin": target, "x": 0, "y": 0}, {"type": "pointerDown", "button": 0}, {"type": "pointerUp", "button": 0}]}])

        def accept():
            with contextlib.suppress(Failure):
                self.call("WebDriver:AcceptAlert")
                return True
        wait_for("the question about the folder", accept, 30)

    def run_privileged(self, script, *args):
        self.call("Marionette:SetContext", value="chrome")
        self.call("WebDriver:ExecuteScript", script=script, args=args)
        self.call("Marionette:SetContext", value="content")

    def retry_downloads(self):
        """Does what the button "Retry" in the list of downloads does."""
        self.run_privileged("""return Downloads.getList(Downloads.ALL).then((list) => list.getAll())
            .then((all) => all.filter((d) => d.error).forEach((d) => d.start().catch(() => {})))""")

    def inspect(self, screenshot):
        """Only Chromium runs axe."""

    def close(self):
        self.call("Marionette:Quit")
        self.process.wait(60)
