"""ws.py - messages of 64 bytes that come back: as many as possible, and 5,000 a second with their latency."""
import subprocess
import sys

from libserve import AS_JSON, BUILD, CLIENT_CORE, Server, ghostnet, idle_kb, show

ROUNDS, PACE = 5, 5000
ASK = b"GET /ws HTTP/1.1\r\nHost: localhost\r\nConnection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\n" \
      b"Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n"
MESSAGE = b"\x82\xc0\0\0\0\0" + b"x" * 64
NODE = "const {WebSocketServer}=require('ws');new WebSocketServer({host:'127.0.0.1',port:+process.argv[2],perMessageDeflate:false}).on(" \
       "'connection',s=>s.on('message',(m,binary)=>s.send(m,{binary})));"


def lws():
    return Server("libwebsockets", [BUILD / "peer_lws", "{port}"])


def npm_ws():
    return Server("npm ws", ["env", f"NODE_PATH={BUILD}/npm/node_modules", "node", "{folder}/echo.js", "{port}"], {"echo.js": NODE})


def load(server, rate, connections, duration):
    """connect ms, messages/s, messages per second of CPU, p50 and p99 ms"""
    before = server.cpu()
    out = subprocess.run(["taskset", "-c", CLIENT_CORE, BUILD / "bench_ws_load", str(server.port), "/ws", str(connections), str(duration),
                          str(rate)], capture_output=True, text=True, check=True).stdout.split()
    connect, messages, seconds, p50, p99, _ = map(float, out)
    return connect, messages / seconds, messages / (server.cpu() - before), p50 / 1000, p99 / 1000


def main():
    args = [a for a in sys.argv[1:] if a != "--json"]
    connections = int(args[0]) if args else 1000
    duration = int(args[1]) if len(args) > 1 else 3
    servers = [ghostnet(), lws(), npm_ws()]
    closed, paced, memory = ({s: [] for s in servers} for _ in range(3))
    plain, unbatched = ghostnet("--batch", "off"), []
    try:
        idle = {s: idle_kb(s, [(ASK, b"\r\n\r\n"), (MESSAGE, b"x" * 64)]) for s in servers}
        for _ in range(ROUNDS):
            unbatched.append(load(plain, 0, connections, duration))
            for s in servers:
                closed[s].append(load(s, 0, connections, duration))
                paced[s].append(load(s, PACE, connections, duration))
                memory[s].append(s.memory())
    finally:
        for s in [*servers, plain]:
            s.close()
    for s in servers:
        rounds, pace = list(zip(*closed[s])), list(zip(*paced[s]))
        show("ws", s.name, "messages", rounds[1], "messages/s")
        show("ws", s.name, "messages_per_cpu_s", rounds[2], "messages/CPU-s")
        show("ws", s.name, "connect_all", rounds[0], "ms")
        show("ws", s.name, "paced_p50", pace[3], "ms")
        show("ws", s.name, "paced_p99", pace[4], "ms")
        show("ws", s.name, "memory", memory[s], "MB")
        show("ws", s.name, "idle_connection", [idle[s]], "kB")
    show("ws", plain.name, "unbatched_messages", [one[1] for one in unbatched], "messages/s")
    show("ws", plain.name, "unbatched_messages_per_cpu_s", [one[2] for one in unbatched], "messages/CPU-s")
    if not AS_JSON:
        print(f"{connections} connections, median of {ROUNDS} rounds of {duration} s; paced: {PACE} messages/s in all")


if __name__ == "__main__":
    main()
