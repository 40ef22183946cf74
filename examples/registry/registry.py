"""A service registry. Usage: registry.py FOLDER TICKET NAME ADDRESS"""
import os
import sys

import ghostnet

folder, ticket, name, address = sys.argv[1:]
known: dict[str, bytes] = {}
with ghostnet.Peer(folder, listen=os.environ.get("LISTEN")) as peer:
    space = peer.join_space(ticket)
    # The key exists for as long as this process runs, and expires within four seconds after a crash.
    with space.hold(name, address, ttl=4):
        space.wait_synced(timeout=3600)
        with space.mirror() as mirror:
            while True:
                services = mirror.changed()
                for key in sorted(known.keys() | services.keys()):
                    if known.get(key) != services.get(key):
                        print(key, services[key].decode(errors="replace") if key in services else "is gone", flush=True)
                known = services
