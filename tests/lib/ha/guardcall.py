# SPDX-License-Identifier: GPL-2.0-or-later
"""A call to storaged-guard, as storaged makes it (storaged/wire/protocol/guard-protocol.h)."""
import json
import socket
import struct
import time


def now():
    return time.monotonic_ns() // 1000


def call(op, fds=(), root="", **words):
    """0 or an errno."""
    body = json.dumps({"op": op, **words}).encode()
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as s:
        s.settimeout(30)
        if failure := s.connect_ex(root + "/run/storaged-guard/socket"):
            return failure
        socket.send_fds(s, [struct.pack("=HHBBHII", 0x5357, 1, 1, 0, 0, 1, len(body)) + body], fds)
        return -json.loads(s.recv(8192)[16:])["code"]
