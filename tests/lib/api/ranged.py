# SPDX-License-Identifier: GPL-2.0-or-later
"""An LDAP server with one large group, whose members it sends in ranges as Active Directory does. slapd can't."""
import re
import socketserver
import threading

RANGE = 1500
BIND, SEARCH = 0x60, 0x63


def ber(tag, *parts):
    body = b"".join(part.encode() if isinstance(part, str) else part for part in parts)
    return bytes([tag, 0x84]) + len(body).to_bytes(4, "big") + body


def entry(dn, name, values):
    return ber(0x64, ber(4, dn), ber(0x30, ber(0x30, ber(4, name), ber(0x31, *(ber(4, value) for value in values)))))


def success(tag):
    return ber(tag, b"\x0a\x01\x00", ber(4), ber(4))


class Session(socketserver.StreamRequestHandler):
    def handle(self):
        while len(head := self.rfile.read(2)) == 2:
            message = self.rfile.read(head[1] if head[1] < 0x80 else int.from_bytes(self.rfile.read(head[1] & 0x7f), "big"))
            message_id, request = message[:2 + message[1]], message[2 + message[1]:]
            answers = {BIND: [success(0x61)], SEARCH: [*self.server.search(request), success(0x65)]}.get(request[0], [])
            self.wfile.write(b"".join(ber(0x30, message_id, answer) for answer in answers))


class RangedDirectory(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def __init__(self, n_users):
        super().__init__(("127.0.0.1", 0), Session)
        self.users = [f"cn=u{i},dc=corp" for i in range(n_users)]
        self.skips = 0  # members that it leaves out after the first range
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def __exit__(self, *exception):
        self.shutdown()
        self.server_close()

    def search(self, request):
        if b"defaultNamingContext" in request:
            return [entry("", "defaultNamingContext", ["dc=corp"])]
        if b"member" not in request:
            return [entry(dn, "sAMAccountName", [f"u{i}"]) for i, dn in enumerate(self.users)]
        asked = re.search(rb"member;range=(\d+)-\*", request)
        first = int(asked[1]) + self.skips if asked else 0
        last = "*" if first + RANGE >= len(self.users) else first + RANGE - 1
        return [entry("cn=all,dc=corp", f"member;range={first}-{last}", self.users[first:first + RANGE])]
