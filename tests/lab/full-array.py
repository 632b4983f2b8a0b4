#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""
full-array.py STATE PORTAL...: relays iSCSI from port 3262 of each portal to the lab's target, which has no thin pools.

While the file STATE says "full", writes end with the sense code of a full pool. If it says "warn", one write gets the
early warning. To make a command fail, the relay sends it to a LUN that does not exist, and replaces the sense code.
"""
import contextlib
import pathlib
import socket
import sys
import threading
from collections.abc import Callable

STATE = pathlib.Path(sys.argv[1])
WRITES = (0x0a, 0x2a, 0xaa, 0x8a)
SENSES = {"full": (7, 0x27, 7), "warn": (6, 0x38, 7)}
COMMAND, RESPONSE = 0x01, 0x21
NO_LUN = 200


def pump(source: socket.socket, sink: socket.socket, change: Callable[[bytearray, bytearray], None]) -> None:
    with contextlib.suppress(OSError), source.makefile("rb") as stream:
        while len(head := bytearray(stream.read(48))) == 48:
            body = bytearray(stream.read(4 * head[4] + (int.from_bytes(head[5:8], "big") + 3) // 4 * 4))
            change(head, body)
            sink.sendall(head + body)
    for end in source, sink:
        with contextlib.suppress(OSError):
            end.shutdown(socket.SHUT_RDWR)


def relay(initiator: socket.socket, portal: str) -> None:
    target = socket.create_connection((portal, 3260))
    failing: dict[bytes, tuple[int, int, int]] = {}

    def change_request(head: bytearray, _body: bytearray) -> None:
        is_write = head[0] & 63 == COMMAND and head[32] in WRITES and any(head[38:46])
        state = STATE.read_text("ascii") if is_write else ""
        if state in SENSES:
            failing[bytes(head[16:20])], head[9] = SENSES[state], NO_LUN
        if state == "warn":
            STATE.write_text("", "ascii")

    def change_answer(head: bytearray, body: bytearray) -> None:
        if head[0] & 63 == RESPONSE and (sense := failing.pop(bytes(head[16:20]), None)):
            body[4], body[14], body[15] = sense

    for end in initiator, target:
        end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    threading.Thread(target=pump, args=(target, initiator, change_answer), daemon=True).start()
    pump(initiator, target, change_request)


def listen(portal: str) -> None:
    server = socket.create_server((portal, 3262))
    while True:
        threading.Thread(target=relay, args=(server.accept()[0], portal), daemon=True).start()


for address in sys.argv[2:]:
    threading.Thread(target=listen, args=(address,)).start()
