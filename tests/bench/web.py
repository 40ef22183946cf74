#!/usr/bin/env python3
"""web.py - downloads one large file with curl from `ghostnet send --web` and from nginx, in alternating rounds on loopback.

The file is in the page cache, and nginx has one worker and uses sendfile. A first download from each server is compared with the file."""
import argparse
import json
import os
import pathlib
import re
import socket
import statistics
import subprocess
import tempfile
import time

PROGRAM = os.path.abspath(os.environ.get("GN_PROGRAM", "build/release/ghostnet"))
CURL = ["curl", "--silent", "--show-error", "--fail", "--noproxy", "*"]
NGINX = """daemon off; master_process off; pid nginx.pid; error_log stderr; events {{}}
http {{ access_log off; sendfile on; tcp_nopush on; client_body_temp_path .; proxy_temp_path .; fastcgi_temp_path .; uwsgi_temp_path .;
       scgi_temp_path .; server {{ listen 127.0.0.1:{port}; root .; }} }}
"""


def start_nginx(folder: pathlib.Path) -> tuple["subprocess.Popen[str]", str]:
    with socket.create_server(("127.0.0.1", 0)) as probe:
        port = probe.getsockname()[1]
    (folder / "nginx.conf").write_text(NGINX.format(port=port))
    process = subprocess.Popen(["nginx", "-p", str(folder), "-c", "nginx.conf", "-e", "stderr"], text=True)
    while process.poll() is None and not (folder / "nginx.pid").exists():
        time.sleep(0.05)
    return process, f"http://127.0.0.1:{port}/data"


def start_ghostnet(folder: pathlib.Path) -> tuple["subprocess.Popen[str]", str]:
    process = subprocess.Popen([PROGRAM, "send", "--web", "data", "--many", "--listen", "127.0.0.1:0", "--data-dir", "none"], cwd=folder,
                               stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
    assert process.stdout
    return process, process.stdout.readline().strip() + "file/1"


def verify(url: str, path: pathlib.Path) -> None:
    with subprocess.Popen([*CURL, url], stdout=subprocess.PIPE) as curl:
        subprocess.run(["cmp", "-", str(path)], stdin=curl.stdout, check=True)


def megabytes_per_second(url: str) -> float:
    return float(subprocess.check_output([*CURL, "--output", os.devnull, "--write-out", "%{speed_download}", url])) / 1e6


def measure(folder: pathlib.Path, rounds: int) -> tuple[dict[str, list[float]], float]:
    """Returns the speeds of each server, and the peak memory of ghostnet in MB."""
    servers = {"ghostnet": start_ghostnet(folder), "nginx": start_nginx(folder)}
    speeds: dict[str, list[float]] = {name: [] for name in servers}
    try:
        for _, url in servers.values():
            verify(url, folder / "data")
        for number in range(rounds):
            for name in sorted(servers, reverse=number % 2 == 1):
                speeds[name].append(megabytes_per_second(servers[name][1]))
        status = pathlib.Path(f"/proc/{servers['ghostnet'][0].pid}/status").read_text()
        return speeds, int(re.findall(r"VmHWM:\s+(\d+)", status)[0]) * 1024 / 1e6
    finally:
        for process, _ in servers.values():
            process.terminate()
            process.wait()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--json", action="store_true")
    parser.add_argument("--rounds", type=int, default=9)
    parser.add_argument("--mib", type=int, default=2048, help="the size of the file")
    args = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="gn-bench-") as name:
        folder = pathlib.Path(name)
        with open(folder / "data", "wb") as file:
            block = os.urandom((1 << 20) + 1)
            for _ in range(args.mib):
                file.write(block)
            os.fsync(file.fileno())
        speeds, memory = measure(folder, args.rounds)
    if args.json:
        for system, values in speeds.items():
            for value in values:
                print(json.dumps({"bench": "web", "system": system, "metric": "download", "value": round(value), "unit": "MB/s"}))
        print(json.dumps({"bench": "web", "system": "ghostnet", "metric": "peak memory", "value": round(memory, 1), "unit": "MB"}))
        return
    for system, values in speeds.items():
        print(f"{system:9} median {statistics.median(values):6.0f} MB/s, from {min(values):.0f} to {max(values):.0f}")
    ratio = statistics.median(speeds["ghostnet"]) / statistics.median(speeds["nginx"])
    print(f"ghostnet reaches {ratio:.2f} of nginx's speed, with a peak memory of {memory:.1f} MB")


if __name__ == "__main__":
    main()
