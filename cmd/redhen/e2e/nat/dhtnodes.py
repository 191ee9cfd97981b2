"""Runs one libtorrent DHT node on each address given as an argument, until stdin is closed.

The script prints "ready" once the nodes know each other.
"""

import os
import sys
import time

import libtorrent

PORT = 6881
addresses = sys.argv[1:]
sessions = [
    libtorrent.session(
        {
            "listen_interfaces": f"{address}:{PORT}",
            "dht_bootstrap_nodes": "",
            "enable_lsd": False,
            "enable_natpmp": False,
            "enable_upnp": False,
        }
    )
    for address in addresses
]
while not all(session.is_dht_running() for session in sessions):
    time.sleep(0.1)

# A node changes its ID when the others have told it its address (BEP 42), so the nodes are
# introduced repeatedly. The pauses keep each node under its limit of 8,000 bytes a second.
for _ in range(3):
    for offset in range(1, len(addresses)):
        for i, session in enumerate(sessions):
            session.add_dht_node((addresses[(i + offset) % len(addresses)], PORT))
        time.sleep(0.05)

print("ready", flush=True)
sys.stdin.read()
os._exit(0)
