# SPDX-License-Identifier: GPL-2.0-or-later
"""feature_node.py METHOD PATH QUERY: sends a request to the storaged of a lab node, waits for its task, and prints the seconds."""
import json
import socket
import sys
import time
from typing import Any


def call(method: str, path: str, query: str) -> Any:
    with socket.socket(socket.AF_UNIX) as connection:
        connection.connect("/run/storaged/api.sock")
        connection.sendall(f"{method} /api2/json{path}?{query} HTTP/1.0\r\nContent-Length: 0\r\n\r\n".encode())
        head, _, body = connection.makefile("rb").read().partition(b"\r\n\r\n")
    assert head.split()[1] == b"200", body
    return json.loads(body)["data"]


def main() -> None:
    begun = time.monotonic()
    answer = call(*sys.argv[1:])
    if isinstance(answer, str) and answer.startswith("UPID:"):
        status = {"status": "running", "seq": 0}
        while status["status"] != "stopped":
            status = call("GET", f"/nodes/localhost/tasks/{answer.replace('/', '%2F')}/status", f"wait=5&seen={status['seq']}")
        assert status["exitstatus"] == "OK", status
    print(time.monotonic() - begun)


if __name__ == "__main__":
    main()
