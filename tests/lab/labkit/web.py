# SPDX-License-Identifier: GPL-2.0-or-later
"""Makes a node's HTTPS port, which is inside the lab's network namespace, reachable on the host's loopback."""
import os
import socket
import sys

from .state import HERE, Lab

PORT = 8006


def forward(lab: Lab, n: int) -> str:
    """The address of node n for a browser on the host. It works until the lab ends."""
    name = f"web{n}"
    record = os.path.join(lab.dir, name + ".url")
    if not lab.is_running(name):
        # A socket stays in the namespace in which it was created: the relay accepts here and connects in the lab.
        with socket.create_server(("127.0.0.1", 0)) as listener, open(record, "w", encoding="ascii") as f:
            fd = listener.fileno()
            lab.start(name, [sys.executable, os.path.join(HERE, "relay"), str(fd), f"10.77.1.{n}", str(PORT)], pass_fds=[fd])
            f.write(f"https://127.0.0.1:{listener.getsockname()[1]}")
    with open(record, encoding="ascii") as f:
        return f.read()
