"""fakes.py - small servers and clients for hosts of the laboratory. Each prints "ready" and ends after two minutes.

usage: fakes.py upnp PATH      a UPnP router at 192.168.1.1 that refuses timed leases with error 402; prints "mapped"
       fakes.py natpmp         a NAT-PMP router at 192.168.1.1 that responds after 350 ms
       fakes.py proxy          a web proxy (CONNECT) at 192.168.1.1:3128
       fakes.py idle ADDRESS   opens 520 connections to port 443 and sends nothing
"""
import contextlib
import http.server
import re
import select
import socket
import struct
import sys
import threading
import time

ROUTER = "192.168.1.1"
SCHEMA = "urn:schemas-upnp-org"


class Handler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_: object) -> None:
        pass

    def respond(self, status: int, text: str) -> None:
        self.send_response(status)
        self.send_header("Content-Length", str(len(text)))
        with contextlib.suppress(ConnectionError):  # the test may have killed the node
            self.end_headers()
            self.wfile.write(text.encode())


class Upnp(Handler):
    def do_GET(self) -> None:
        services = "".join(f"<service><serviceType>{SCHEMA}:service:{name}:1</serviceType><controlURL>{sys.argv[2]}</controlURL></service>"
                           for name in ("WANCommonInterfaceConfig", "WANIPConnection"))
        self.respond(200, f"<root><device><serviceList>{services}</serviceList></device></root>")

    def do_POST(self) -> None:
        request = self.rfile.read(int(self.headers["Content-Length"])).decode()
        if self.path != sys.argv[2]:
            self.respond(404, "<html>Not Found</html>")
        elif re.search("<NewLeaseDuration>[1-9]", request):
            self.respond(500, "<UPnPError><errorCode>402</errorCode></UPnPError>")
        else:
            if "AddPortMapping" in request:
                print("mapped", flush=True)
            self.respond(200, "<r><NewConnectionStatus>Connected</NewConnectionStatus><NewExternalIPAddress>50.101.45.10</NewExternalIPAddress></r>")


class Proxy(Handler):
    def do_CONNECT(self) -> None:
        host, port = self.path.rsplit(":", 1)
        with contextlib.suppress(OSError), socket.create_connection((host, int(port))) as server:
            self.wfile.write(b"HTTP/1.1 200 OK\r\n\r\n")
            while True:
                source = select.select([server, self.connection], [], [])[0][0]
                data = source.recv(65536)
                if not data:
                    return
                (self.connection if source is server else server).sendall(data)


def answer_searches(ssdp: socket.socket) -> None:
    while True:
        sender = ssdp.recvfrom(2000)[1]
        ssdp.sendto(f"HTTP/1.1 200 OK\r\nST: {SCHEMA}:device:InternetGatewayDevice:1\r\nLOCATION: http://{ROUTER}:5000/root.xml\r\n\r\n".encode(), sender)


def answer_natpmp(server: socket.socket) -> None:
    while True:
        request, sender = server.recvfrom(2000)
        if request[0] == 0:
            body = request[4:12] if request[1] else socket.inet_aton("50.101.45.10")
            threading.Timer(0.35, server.sendto, (struct.pack("!BBHI", 0, 128 + request[1], 0, 1) + body, sender)).start()


def serve(port: int, handler: type[Handler]) -> None:
    threading.Thread(target=http.server.ThreadingHTTPServer((ROUTER, port), handler).serve_forever, daemon=True).start()


def main() -> None:
    socket.getfqdn = lambda name="": name  # the HTTP server would wait for a DNS server that the laboratory lacks
    with contextlib.ExitStack() as sockets:
        if sys.argv[1] == "upnp":
            serve(5000, Upnp)
            ssdp = sockets.enter_context(socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
            ssdp.bind(("", 1900))
            ssdp.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, socket.inet_aton("239.255.255.250") + socket.inet_aton(ROUTER))
            threading.Thread(target=answer_searches, args=(ssdp,), daemon=True).start()
        elif sys.argv[1] == "natpmp":
            server = sockets.enter_context(socket.socket(socket.AF_INET, socket.SOCK_DGRAM))
            server.bind((ROUTER, 5351))
            threading.Thread(target=answer_natpmp, args=(server,), daemon=True).start()
        elif sys.argv[1] == "proxy":
            serve(3128, Proxy)
        else:
            for _ in range(520):
                sockets.enter_context(socket.create_connection((sys.argv[2], 443)))
        print("ready", flush=True)
        time.sleep(120)


if __name__ == "__main__":
    main()
