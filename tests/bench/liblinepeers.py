"""liblinepeers.py - the programs that lines.py compares. Each serves the file or folder src/data from host "a".

A function prepares the servers and the fetching hosts. It returns a function that copies the data to HOST/data on one host, and that may
return the time at which the transfer really began. If src/old exists, ghostnet and rsync first put that earlier version at HOST/data."""
import json
import os
import subprocess
import sys
import time
from functools import partial
from typing import Any, Callable

from liblines import Figures, PROGRAM, Lab, read_line, wait_for

Fetch = Callable[[str], float | None]
LIMIT_S = 120  # of one transfer


def ghostnet(lab: Lab, fetchers: list[str], cold: bool = False, figures: Figures | None = None) -> Fetch:
    """With `cold`, the fetchers have never met the provider. With `figures`, the provider shares a patch, whose cost is added there."""
    program = PROGRAM

    def start(host: str, *options: str) -> str:
        return lab.start_node(host, lab.folder / f"node-{host}", f"{lab.ip[host]}:4747", "--no-mdns", "--no-portmap", *options).address

    def share(name: str, *options: str) -> str:
        return lab.run("a", program, "share", lab.folder / "src" / name, *options, "--data-dir", lab.folder / "node-a").strip()

    def fetch(link: str, host: str) -> None:
        target = lab.folder / host / "data"
        lab.run(host, program, "fetch", link, "-o", target, *(["--force"] if target.exists() else []), *(["--delete"] if target.is_dir() else []),
                "--timeout", f"{LIMIT_S}s", "--data-dir", lab.folder / f"node-{host}")

    provider = start("a")
    link = share("data")
    if figures is not None:
        old, began = share("old"), time.monotonic()
        share("data")
        hashed = time.monotonic()
        link = share("data", "--since", old)
        figures["patch creation", "s"] = time.monotonic() - hashed - (hashed - began)
    for host in fetchers:
        start(host, *([] if cold else ["--bootstrap", provider]))
        if (lab.folder / "src/old").exists():
            fetch(share("old"), host)
    time.sleep(1)
    return partial(fetch, link)


def https(lab: Lab, fetchers: list[str], congestion: str, large_buffers: bool = False) -> Fetch:
    """nginx serves curl over TLS 1.3."""
    folder = lab.folder
    lab.run("a", "ip", "route", "replace", "default", "dev", "line0", "congctl", congestion)
    for host in ["a", *fetchers] if large_buffers else []:
        lab.run(host, "sysctl", "net.ipv4.tcp_rmem=4096 131072 33554432", "net.ipv4.tcp_wmem=4096 131072 33554432")
    lab.run("a", "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes", "-subj", "/CN=a",
            "-keyout", folder / "key.pem", "-out", folder / "cert.pem")
    temporary = "".join(f"{kind}_temp_path {folder}/nginx; " for kind in ("client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
    (folder / "nginx.conf").write_text(
        f"user root; daemon off; master_process off; pid {folder}/nginx.pid; events {{}} http {{ access_log off; {temporary} server {{ "
        f"listen 443 ssl; ssl_protocols TLSv1.3; ssl_certificate {folder}/cert.pem; ssl_certificate_key {folder}/key.pem; root {folder}/src; }} }}")
    lab.spawn("a", "nginx", "-p", folder, "-e", folder / "nginx.log", "-c", folder / "nginx.conf")
    lab.wait_for_port("a", 443)

    def fetch(host: str) -> None:
        lab.run(host, "curl", "-fsSk", "-m", LIMIT_S, "-o", folder / host / "data", f"https://{lab.ip['a']}/data")
    return fetch


def rsync(lab: Lab, fetchers: list[str], options: str = "-a --inplace") -> Fetch:
    config = lab.folder / "rsyncd.conf"
    config.write_text(f"use chroot = no\nreverse lookup = no\nuid = 0\ngid = 0\nlog file = /dev/null\n[src]\npath = {lab.folder}/src\n")
    lab.spawn("a", "rsync", "--daemon", "--no-detach", "--config", config)
    lab.wait_for_port("a", 873)
    for host in fetchers if (lab.folder / "src/old").exists() else []:
        lab.run(host, "cp", "-r", lab.folder / "src/old", lab.folder / host / "data")

    def fetch(host: str) -> None:
        lab.run(host, "rsync", *options.split(), f"--timeout={LIMIT_S}", f"rsync://{lab.ip['a']}/src/data", lab.folder / host)
    return fetch


def libtorrent(lab: Lab, fetchers: list[str]) -> Fetch:
    """Each client is given the addresses of the seed and of the clients before it, as a tracker would do."""
    hosts, clients = ["a", *fetchers], {}
    for i, host in enumerate(hosts):
        clients[host] = lab.spawn(host, "/usr/bin/python3", os.path.abspath(__file__), lab.folder / "torrent", lab.folder / (host if i else "src"),
                                  lab.ip[host], *(lab.ip[peer] for peer in hosts[:i]), stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        read_line(clients[host])
    time.sleep(1)

    def fetch(host: str) -> None:
        print(file=clients[host].stdin, flush=True)
        read_line(clients[host])
    return fetch


def run_torrent_client(torrent: str, folder: str, own_ip: str, *peers: str) -> None:
    """Runs in its own process. The client without peers is the seed, and creates the torrent."""
    lt: Any = __import__("libtorrent")
    if not peers:
        files = lt.file_storage()
        lt.add_files(files, f"{folder}/data")
        creator = lt.create_torrent(files, 0, lt.create_torrent.v1_only)
        lt.set_piece_hashes(creator, folder)
        with open(torrent, "wb") as out:
            out.write(lt.bencode(creator.generate()))
    session = lt.session({"listen_interfaces": f"{own_ip}:6881", "min_reconnect_time": 1} |
                         {f"enable_{name}": False for name in ("dht", "lsd", "upnp", "natpmp", "outgoing_utp", "incoming_utp")})
    params = lt.add_torrent_params()
    params.ti, params.save_path, params.flags = lt.torrent_info(torrent), folder, 0 if peers else lt.torrent_flags.seed_mode
    handle = session.add_torrent(params)
    wait_for(lambda: handle.status().state in (lt.torrent_status.downloading, lt.torrent_status.seeding), "libtorrent to start")
    print("ready", flush=True)
    sys.stdin.readline()
    for ip in peers:
        handle.connect_peer((ip, 6881))
    wait_for(lambda: handle.status().is_seeding, "the torrent", LIMIT_S)
    print("done", flush=True)
    sys.stdin.readline()


def syncthing(lab: Lab, fetchers: list[str]) -> Fetch:
    """Syncthing dials on a timer, so its clock starts when the connection is established."""
    hosts, ids = ["a", *fetchers], {}

    def rest(host: str, path: str, *options: str) -> str:
        return lab.run(host, "curl", "-s", "-H", "X-API-Key: key", *options, f"http://127.0.0.1:8384/rest/{path}", check=False)

    def status(host: str) -> Any:
        return json.loads(rest(host, "db/status?folder=data") or "{}")

    def has_scanned(host: str) -> bool:
        now = status(host)
        return now.get("state") == "idle" and (host != "a" or now["localBytes"] > 0)

    def is_complete(host: str) -> bool:
        now = status(host)
        return bool(now["inSyncBytes"] >= total and not now["needTotalItems"])

    def fetch(host: str) -> float:
        rest(host, "system/resume", "-X", "POST")
        wait_for(lambda: '"connected": true' in rest(host, "system/connections"), "Syncthing to connect", LIMIT_S, 0.05)
        began = time.monotonic()
        wait_for(lambda: is_complete(host), "Syncthing to finish", LIMIT_S, 0.1)
        return began

    for host in hosts:
        lab.run(host, "syncthing", "generate", "--home", lab.folder / f"home-{host}", "--no-default-folder")
        ids[host] = lab.run(host, "syncthing", "--home", lab.folder / f"home-{host}", "--device-id").strip()
    disabled = "globalAnnounceEnabled localAnnounceEnabled relaysEnabled natEnabled crashReportingEnabled setLowPriority".split()
    for host in hosts:
        root = lab.folder / ("src" if host == "a" else host)
        (root / ".stfolder").mkdir()
        (lab.folder / f"home-{host}/config.xml").write_text(
            f'<configuration version="35"><folder id="data" path="{root}" type="sendreceive" rescanIntervalS="3600" fsWatcherEnabled="false">'
            + "".join(f'<device id="{device}"></device>' for device in ids.values()) + "</folder>"
            + "".join(f'<device id="{device}"><address>tcp://{lab.ip[peer]}:22000</address>'
                      f'<paused>{str(host not in ("a", peer)).lower()}</paused></device>' for peer, device in ids.items())
            + '<gui enabled="true"><address>127.0.0.1:8384</address><apikey>key</apikey></gui><options>'
            + "".join(f"<{option}>false</{option}>" for option in disabled)
            + "<listenAddress>tcp://0.0.0.0:22000</listenAddress><urAccepted>-1</urAccepted><autoUpgradeIntervalH>0</autoUpgradeIntervalH>"
            "<reconnectionIntervalS>5</reconnectionIntervalS></options></configuration>")
        lab.spawn(host, "syncthing", "serve", "--home", lab.folder / f"home-{host}", "--no-browser", "--no-upgrade", "--no-restart")
    for host in hosts:
        wait_for(partial(has_scanned, host), "Syncthing to scan its folder", 60, 0.3)
    total = status("a")["localBytes"]
    return fetch


SYSTEMS: dict[str, Callable[[Lab, list[str]], Fetch]] = {
    "ghostnet": ghostnet, "tcp-cubic": partial(https, congestion="cubic"), "tcp-bbr": partial(https, congestion="bbr"),
    "tcp-bbr-32MiB": partial(https, congestion="bbr", large_buffers=True), "rsync": rsync, "libtorrent": libtorrent, "syncthing": syncthing,
    "rsync-z": partial(rsync, options="-rlpcz --sparse --delete --no-whole-file"),
    "rsync-z-fuzzy": partial(rsync, options="-rlpcz --sparse --fuzzy --delete-after --no-whole-file")}

if __name__ == "__main__":
    run_torrent_client(*sys.argv[1:])
