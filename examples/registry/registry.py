"""A service registry. Usage: registry.py FOLDER TICKET NAME ADDRESS [NAME ADDRESS...]"""
import os
import sys

import ghostnet

folder, ticket, *pairs = sys.argv[1:]
ttl = int(os.environ.get("TTL", 4))
known: dict[str, bytes] = {}
with ghostnet.Peer(folder, listen=os.environ.get("LISTEN"), options={"bootstrap": os.environ.get("BOOTSTRAP", [])}) as peer:
    space = peer.join_space(ticket)
    space.wait_synced(timeout=3600)
    # Each key exists for as long as this process runs, and expires within `ttl` seconds after a crash.
    holds = [space.hold(name, address, ttl=ttl) for name, address in zip(pairs[::2], pairs[1::2], strict=True)]
    with space.mirror() as mirror:
        while True:
            services = mirror.changed()
            for name in sorted(known.keys() | services.keys()):
                if known.get(name) != services.get(name):
                    print(name, services[name].decode(errors="replace") if name in services else "is gone", flush=True)
            known = services
