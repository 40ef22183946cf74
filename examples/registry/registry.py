"""A service registry. Usage: registry.py FOLDER TICKET NAME ADDRESS"""
import os
import sys

import ghostnet

folder, ticket, name, address = sys.argv[1:]
services: dict[str, str] = {}
with ghostnet.Peer(folder, listen=os.environ.get("LISTEN")) as peer:
    space = peer.join_space(ticket)
    # The key exists for as long as this process runs, and expires within four seconds after a crash.
    with space.hold(name, address, ttl=4), space.watch(after=0) as changes:
        for change in changes:
            state = "is gone" if change.deleted else change.value.decode(errors="replace")
            if services.get(change.key, "is gone") != state:  # Renewals repeat the same value.
                print(change.key, state, flush=True)
            services[change.key] = state
