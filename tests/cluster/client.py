"""client.py ADDRESSES OWNER_ID TOKEN_FILE - writes with wait=2 and reads through random ready nodes, as a program behind a load balancer would.

The file ADDRESSES contains the nodes' current addresses. The client prints each acknowledged key, and runs until the file `stop`
exists. It fails if a ready node lacks the key `colour`, which was written before the client started."""
import http.client
import itertools
import json
import random
import re
import sys
import time
from pathlib import Path

HEADERS = {"Authorization": f"Bearer {Path(sys.argv[3]).read_text()}", "Content-Type": "application/octet-stream"}


def request(node: http.client.HTTPConnection, method: str, target: str, body: str | None = None) -> int:
    node.request(method, target, body, HEADERS)
    response = node.getresponse()
    response.read()
    return response.status


def is_owner(node: http.client.HTTPConnection) -> bool:
    node.request("GET", "/v1/node", headers={"Authorization": f"Bearer {Path('keys/read.token').read_text()}"})
    return json.load(node.getresponse()).get("id") == sys.argv[2]


def use_random_node(key: str) -> bool:
    addresses = re.findall(r"\b10\.\d+\.\d+\.\d+", Path(sys.argv[1]).read_text())
    if not addresses:
        return False
    node = http.client.HTTPConnection(random.choice(addresses), 4780, timeout=3)
    if request(node, "GET", "/readyz") != 200:
        return False
    status = request(node, "GET", "/v1/kv/fleet/colour")
    if is_owner(node):
        node.request("GET", "/v1/node", headers={"Authorization": f"Bearer {Path('keys/api.token').read_text()}"})
        if (status := node.getresponse().status) != 401:
            sys.exit(f"the owner responds to api.token with {status}, expected 401")
        return False
    if status != 200 and request(node, "GET", "/readyz") == 200:
        sys.exit(f"the ready node {node.host} responds to a read with {status}")
    return request(node, "PUT", f"/v1/kv/fleet/{key}?wait=2", key) < 300


def main() -> None:
    last, longest = time.monotonic(), 0.0
    for number in itertools.takewhile(lambda _: not Path("stop").exists(), itertools.count()):
        try:
            if use_random_node(f"key{number}"):
                print(f"key{number}", flush=True)
                last, longest = time.monotonic(), max(longest, time.monotonic() - last)
        except (OSError, http.client.HTTPException):
            pass  # The node is starting or stopping.
        time.sleep(0.3)
    print(f"        the longest time between two acknowledged writes was {longest:.1f} s", file=sys.stderr)


if __name__ == "__main__":
    main()
