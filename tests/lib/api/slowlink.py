# SPDX-License-Identifier: GPL-2.0-or-later
"""A link with a bandwidth and a round trip, as a TCP relay on the loopback interface. Not every kernel has netem."""
import contextlib
import queue
import socket
import socketserver
import threading
import time


class SlowLink(socketserver.ThreadingTCPServer):
    daemon_threads = True
    bytes_per_second, round_trip = 125e6, 0.0

    def __init__(self, test, port):
        super().__init__(("127.0.0.1", 0), None)
        self.port, self.url = port, f"https://127.0.0.1:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, daemon=True).start()
        test.addCleanup(self.server_close)
        test.addCleanup(self.shutdown)

    def take(self, source, wire):
        free_at = 0
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 18):
                free_at = max(free_at, time.monotonic()) + len(data) / self.bytes_per_second
                wire.put((free_at + self.round_trip / 2, data))
                pause = 0.001 if len(data) > 8192 else 0  # waking for each TLS record takes CPU time from both ends
                time.sleep(max(pause, free_at - time.monotonic() - 0.02))  # a switch's buffer
        wire.put(None)

    @staticmethod
    def give(target, wire):
        with contextlib.suppress(OSError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            for due, data in iter(wire.get, None):
                time.sleep(max(0, due - time.monotonic()))
                target.sendall(data)
            target.shutdown(socket.SHUT_RDWR)

    def finish_request(self, request, client_address):
        up, down = queue.SimpleQueue(), queue.SimpleQueue()
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", self.port)) as server:
            for work, *args in ((self.take, request, up), (self.give, server, up), (self.take, server, down)):
                threading.Thread(target=work, args=args, daemon=True).start()
            self.give(request, down)
