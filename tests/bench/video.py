#!/usr/bin/env python3
"""video.py - how soon ffprobe and a seek work in a video that is still downloading over the DSL line. Requires root.

Times are measured from the start of the download. The decoded frame is compared with the same frame of the source."""
import argparse
import json
import os
import pathlib
import signal
import statistics
import subprocess
import sys
import time

from liblines import PROGRAM, Lab, Line
from lines import DSL

FFMPEG = ["ffmpeg", "-v", "error", "-nostdin"]
CLIP_S = 2


def create_video(lab: Lab, path: pathlib.Path, mib: int) -> int:
    """Encodes a short clip at 8 Mbit/s and repeats it. The index is at the end of the file. Returns the duration in seconds."""
    clip = lab.folder / "clip.mp4"
    lab.run("a", *FFMPEG, "-f", "lavfi", "-i", "testsrc2=size=640x360:rate=25,noise=alls=40:allf=t", "-f", "lavfi", "-i", "sine",
            "-t", CLIP_S, "-c:v", "libx264", "-preset", "ultrafast", "-b:v", "8M", "-maxrate", "8M", "-bufsize", "2M", "-c:a", "aac", clip)
    repeats = (mib << 20) // clip.stat().st_size + 1
    lab.run("a", *FFMPEG, "-stream_loop", repeats - 1, "-i", clip, "-c", "copy", path)
    return repeats * CLIP_S


def start_node(lab: Lab, host: str, name: str, port: int) -> tuple["subprocess.Popen[str]", str]:
    """Returns the node's process and the URL of its API."""
    node = lab.start_node(host, lab.folder / name, f"{lab.ip[host]}:{port}", "--no-mdns", "--no-portmap")
    return node.process, node.api


def frame_at(lab: Lab, host: str, second: float, *source: object) -> str:
    return lab.run(host, *FFMPEG, "-ss", second, *source, "-an", "-frames:v", 1, "-f", "md5", "-")


def measure(lab: Lab, number: int, link: str, entry: str, frames: dict[float, str]) -> dict[str, float]:
    """Starts a download on a new node, which has never met the provider. `frames` maps two positions to the hashes of their frames."""
    name = f"node-b{number}"
    node, api = start_node(lab, "b", name, 4750 + number)
    authorization = f"Authorization: Bearer {(lab.folder / name / 'api.token').read_text().strip()}"
    source = ["-headers", authorization + "\r\n", "-i", f"{api}/v1/files/{link[6:58]}" + (f"?path={entry}" if entry else "")]
    began = time.monotonic()
    transfer = json.loads(lab.run("b", "curl", "-sSf", "-H", authorization, "--json", json.dumps({"link": link}), f"{api}/v1/transfers"))
    if "h264" not in lab.run("b", "ffprobe", "-v", "error", "-show_streams", *source):
        raise RuntimeError("ffprobe found no video stream")
    times = [time.monotonic() - began]
    for second, frame in frames.items():
        if frame_at(lab, "b", second, *source) != frame:
            raise RuntimeError(f"the frame at {second} s differs from the source")
        times.append(time.monotonic() - began)
    lab.run("b", "curl", "-sSf", "-H", authorization, "-X", "DELETE", f"{api}/v1/transfers/{transfer['id']}")
    lab.run("b", PROGRAM, "stop", "--data-dir", lab.folder / name)
    node.wait()
    return {"ffprobe": times[0], "ffprobe and a seek": times[1], "a further seek": times[2] - times[1]}


def main() -> None:
    parser = argparse.ArgumentParser(prog="./dev bench video", description=__doc__)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--mib", type=int, default=1024, help="size of the video (default: 1024)")
    parser.add_argument("--json", action="store_true")
    arguments = parser.parse_args()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with Lab(a=Line(), b=DSL) as lab:
        folder = lab.folder / "album"
        folder.mkdir()
        for i in range(100):  # These files come first in the folder, so the video is fetched ahead of its turn.
            (folder / f"photo{i}.jpg").write_bytes(os.urandom(500_000))
        video = folder / "video.mp4"
        seconds = create_video(lab, video, arguments.mib)
        frames = {second: frame_at(lab, "a", second, "-i", video) for second in (int(seconds * 0.3) * 2 + 1.0, int(seconds * 0.15) * 2 + 1.0)}
        start_node(lab, "a", "node-a", 4747)
        links = lab.run("a", PROGRAM, "share", video, folder, "--data-dir", lab.folder / "node-a").split()
        for i, (kind, entry) in enumerate([("file", ""), ("in a folder", video.name)]):
            rounds = [measure(lab, i * arguments.rounds + n, links[i], entry, frames) for n in range(arguments.rounds)]
            for metric in rounds[0]:
                values = [round(figures[metric], 3) for figures in rounds]
                if not arguments.json:
                    print(f"{kind + ', ' + metric:32} {statistics.median(values):5.2f} s  ({min(values):.2f} to {max(values):.2f})", flush=True)
                for value in values if arguments.json else []:
                    print(json.dumps({"bench": "video", "system": "ghostnet", "metric": f"{kind}, {metric}", "value": value, "unit": "s"}))


if __name__ == "__main__":
    main()
