"""router.py QUIRK... - a router at 192.168.1.1 whose UPnP has the given quirks. It ends after two minutes.

The router prints "ready", and then one line for each request, and "mapped" or "unmapped" for each change of its table.
tests/nat/routers.py lists the quirks.
"""
import contextlib
import re
import socket
import struct
import sys
import threading
import time
from collections.abc import Callable

ROUTER, DEVICE, PUBLIC = "192.168.1.1", "192.168.1.50", "50.101.45.10"
SCHEMA = "urn:schemas-upnp-org"
QUIRKS = set(sys.argv[1:])
PORT = 80 if "port-80" in QUIRKS else 5000
ORIGIN = f"http://{ROUTER}" if PORT == 80 else f"http://{ROUTER}:{PORT}"
CONTROL_PORT = 5001 if QUIRKS & {"url-base", "absolute-url"} else PORT
NEWLINE = "\n" if "bare-lf" in QUIRKS else "\r\n"


def report(line: str) -> None:
    sys.stdout.write(line + "\n")
    sys.stdout.flush()


def start(function: Callable[..., None], *args: object) -> None:
    threading.Thread(target=function, args=args, daemon=True).start()


def choose(default: str, **by_quirk: str) -> str:
    return next((text for quirk, text in by_quirk.items() if quirk.replace("_", "-") in QUIRKS), default)


def service(name: str, url: str) -> str:
    return f"<service>\n<serviceType>{SCHEMA}:service:{name}:1</serviceType>\n<controlURL>{url}</controlURL>\n</service>\n"


def description(path: str) -> str:
    if path != "/upnp/root.xml":
        return f"<root><device><serviceList>{service('ContentDirectory', '/media')}</serviceList></device></root>"
    control = choose("/control", relative_url="control", absolute_url=f"http://{ROUTER}:5001/control", cdata="<![CDATA[/control]]>",
                     other_host=f"http://{DEVICE}:5000/control", user_info=f"http://{ROUTER}:5000@{DEVICE}:5000/control")
    base = choose("", url_base=f"<URLBase>http://{ROUTER}:5001/ignored/</URLBase>", empty_base="<URLBase></URLBase>",
                  other_base=f"<URLBase>http://{DEVICE}:5000</URLBase>")
    unused = service("WANIPConnection", "/unused") if "unused-connection" in QUIRKS else ""
    connection = service("WANPPPConnection" if unused else "WANIPConnection", control)
    padding = " " * 120_000 if "large" in QUIRKS else ""
    return (f'<?xml version="1.0"?>\n<root xmlns="{SCHEMA}:device-1-0">{base}<device>{padding}<serviceList>'
            f'{service("WANCommonInterfaceConfig", "/common")}{unused}{connection}</serviceList></device></root>\n')


def envelope(**values: object) -> str:
    prefix = choose("s", long_prefix="SOAP-ENV")
    elements = "".join(f"<{name}>{value}</{name}>" for name, value in values.items())
    return f"<{prefix}:Envelope><{prefix}:Body><u:Response>{elements}</u:Response></{prefix}:Body></{prefix}:Envelope>\r\n"


def refusal(code: int) -> tuple[int, str]:
    return 200 if "errors-with-200" in QUIRKS else 500, envelope(errorCode=code)


def perform(path: str, request: str) -> tuple[int, str]:
    action = re.findall(r'(?i)SOAPAction: "[^#]+#(\w+)"', request)[0]
    if "forbidden" in QUIRKS or (action == "AddPortMapping" and "forbids-mapping" in QUIRKS):
        return 403, "<html><body>Forbidden</body></html>"
    if action == "GetStatusInfo":
        status = "Disconnected" if path == "/unused" else "Connected"
        return refusal(401) if "no-status" in QUIRKS else (200, envelope(NewConnectionStatus=status, NewUptime=9))
    if action == "GetExternalIPAddress":
        return 200, envelope(NewExternalIPAddress=PUBLIC)
    if path == "/unused":
        return refusal(501)
    if "permanent" in QUIRKS and re.search("<NewLeaseDuration>[1-9]", request):
        return refusal(725)
    report({"AddPortMapping": "mapped", "DeletePortMapping": "unmapped"}[action])
    return 200, envelope(errorCode=0) if "error-code-0" in QUIRKS else envelope()


def encode(status: int, body: str) -> bytes:
    lines = [choose(f"HTTP/1.1 {status} OK", http_1_0=f"HTTP/1.0 {status} OK", no_reason=f"HTTP/1.1 {status}")]
    if "continue" in QUIRKS:
        lines[:0] = ["HTTP/1.1 100 Continue", ""]
    if "odd-fields" in QUIRKS:
        lines += ["EXT:", "Server : Gerät/1.0", "no colon", "Content-Type: text/xml;", " charset=utf-8"]
    if "chunked" in QUIRKS:
        lines.append("transfer-encoding:Chunked")
        pieces = [body[i:i + 26] for i in range(0, len(body), 26)] + ([] if "no-last-chunk" in QUIRKS else [""])
        body = "".join(f"{len(piece):04X};note{NEWLINE}{piece}{NEWLINE}" for piece in pieces)
    elif "no-length" not in QUIRKS:
        length = choose(str(len(body)), long_length=str(len(body) + 50), short_length=str(len(body) - 12), zero_length="0")
        lines.append(f"CONTENT-LENGTH:  {length}")
    return (NEWLINE.join([*lines, "", body]) + choose("", trailer="<!-- end -->")).encode()


def respond(client: socket.socket) -> None:
    address, port = client.getsockname()
    request = client.recv(9000).decode()  # Like some real routers, this one reads only once.
    method, path = request.split()[:2]
    report(f"{method} {address} {path}")
    if method == "GET" and QUIRKS & {"endless", "trickles"}:
        client.sendall(b"HTTP/1.1 200 OK\r\n\r\n<root>")
        while True:
            client.sendall(b" " * (65536 if "endless" in QUIRKS else 1))
            time.sleep(0.002 if "endless" in QUIRKS else 0.5)
    if method == "GET":
        response = encode(200, description(path))
    elif port == CONTROL_PORT and path in ("/control", "/unused"):
        response = encode(*perform(path, request))
    else:
        response = encode(404, "<html>Not Found</html>")
    step = 7 if "small-packets" in QUIRKS else len(response)
    for at in range(0, len(response), step):
        client.sendall(response[at:at + step])
        time.sleep(0.002)
    if "resets" in QUIRKS:
        client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    if "stays-open" in QUIRKS:
        client.recv(1)


def serve_client(client: socket.socket) -> None:
    with client, contextlib.suppress(ConnectionError):
        client.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        respond(client)


def accept_clients(listener: socket.socket) -> None:
    while True:
        start(serve_client, listener.accept()[0])


def announce(sender: socket.socket, client: tuple[str, int], path: str) -> None:
    field = choose(f"LOCATION: {ORIGIN}{path}", odd_fields=f"Location:{ORIGIN}{path} ")
    sender.sendto(NEWLINE.join(["HTTP/1.1 200 OK", f"ST: {SCHEMA}:device:InternetGatewayDevice:1", field, "", ""]).encode(), client)


def answer_search(client: tuple[str, int]) -> None:
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as router, socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as device:
        router.bind((ROUTER, 0))
        device.bind((DEVICE, 0))
        for number in range(20 if "media-servers" in QUIRKS else 0):
            announce(router, client, f"/media{number % 5}.xml")
        time.sleep(2.5 if "late" in QUIRKS else 0)
        announce(router, client, "/upnp/root.xml")
        for number in range(300 if "chatty-device" in QUIRKS else 0):
            announce(device, client, f"/planted{number}")
            time.sleep(0.02)


def answer_searches(ssdp: socket.socket) -> None:
    while True:
        request, client = ssdp.recvfrom(2000)
        if "only-service-search" not in QUIRKS or b"WANIPConnection:1" in request:
            start(answer_search, client)


def answer_natpmp_briefly(server: socket.socket) -> None:
    """The response to a mapping request ends before the external port."""
    while True:
        request, client = server.recvfrom(2000)
        body = request[4:6] if request[1] else socket.inet_aton(PUBLIC)
        server.sendto(struct.pack("!BBHI", 0, 128 + request[1], request[0] != 0, 1) + body, client)


def main() -> None:
    for port in {PORT, CONTROL_PORT}:
        start(accept_clients, socket.create_server(("", port)))
    ssdp = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    ssdp.bind(("239.255.255.250", 1900))  # Many routers ignore a search that is sent to their own address.
    ssdp.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, socket.inet_aton("239.255.255.250") + socket.inet_aton(ROUTER))
    start(answer_searches, ssdp)
    if "short-natpmp" in QUIRKS:
        natpmp = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        natpmp.bind((ROUTER, 5351))
        start(answer_natpmp_briefly, natpmp)
    report("ready")
    time.sleep(120)


if __name__ == "__main__":
    main()
