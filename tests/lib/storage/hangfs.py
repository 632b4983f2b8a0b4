# SPDX-License-Identifier: GPL-2.0-or-later
"""A FUSE file system with one empty directory, which hangs on request. It speaks the protocol of fuse(4).

While it hangs, it reads requests but does not answer them. The kernel can't withdraw a request that was read, so
the caller stays in state D even after SIGKILL, as on a disk that has stopped answering.
"""
import contextlib
import ctypes
import errno
import os
import select
import stat
import struct
import subprocess
import threading
from collections.abc import Iterator

LOOKUP, FORGET, GETATTR, STATFS, INIT, OPENDIR, READDIR, RELEASEDIR = 1, 2, 3, 17, 26, 27, 28, 29
READLINK, OPEN, READ, FLUSH, INTERRUPT, BATCH_FORGET = 5, 14, 15, 25, 36, 42
FOPEN_DIRECT_IO = 1
MNT_DETACH = 2
REPLIES = {
    INIT: struct.pack("IIIIHHI", 7, 22, 0, 0, 0, 0, 4096),
    GETATTR: struct.pack("16xQ52xII20x", 1, stat.S_IFDIR | 0o755, 2),  # inode, mode, links; never cached
    STATFS: struct.pack("QQQ16xIII28x", 1000, 500, 500, 4096, 255, 4096),
    OPENDIR: bytes(16),
    READDIR: b"",
    RELEASEDIR: b"",
}

libc = ctypes.CDLL(None, use_errno=True)


class HangFs:
    def __init__(self, path: str) -> None:
        os.makedirs(path)
        self.path = path
        self.fd = os.open("/dev/fuse", os.O_RDWR | os.O_NONBLOCK)
        options = f"fd={self.fd},rootmode=40000,user_id=0,group_id=0"
        if libc.mount(b"hangfs", path.encode(), b"fuse", 0, options.encode()) != 0:
            raise OSError(ctypes.get_errno(), f"can't mount {path}")
        self.lock = threading.Lock()
        self.is_hanging = False
        self.error = 0  # of every request but the handshake, which may still be under way
        self.df_seconds = 0.0  # how late statfs() is answered
        self.held: list[bytes] = []
        self.end = os.eventfd(0)
        self.thread = threading.Thread(target=self.serve, daemon=True)
        self.thread.start()

    def serve(self) -> None:
        while self.end not in select.select([self.fd, self.end], [], [])[0]:
            try:
                request = os.read(self.fd, 65536)
            except BlockingIOError:
                continue  # withdrawn
            except OSError as e:
                if e.errno == errno.ENODEV:
                    return  # unmounted
                raise
            op, unique, node = struct.unpack_from("4xIQQ", request)
            if op in (FORGET, BATCH_FORGET, INTERRUPT):
                continue
            error, body = (self.error, b"") if self.error and op != INIT else self.answer(op, node, request[40:])
            reply = struct.pack("IiQ", 16 + len(body), -error, unique) + body
            if op == STATFS and self.df_seconds:
                select.select([self.end], [], [], self.df_seconds)
            with self.lock:
                if self.is_hanging:
                    self.held.append(reply)
                else:
                    os.write(self.fd, reply)

    def answer(self, op: int, node: int, data: bytes) -> tuple[int, bytes]:
        return (0, REPLIES[op]) if op in REPLIES else (errno.ENOENT if op == LOOKUP else errno.EROFS, b"")

    def hang(self) -> None:
        self.is_hanging = True

    def resume(self) -> None:
        with self.lock:
            self.is_hanging = False
            while self.held:
                os.write(self.fd, self.held.pop())

    def close(self) -> None:
        os.eventfd_write(self.end, 1)
        self.thread.join()
        os.close(self.end)
        os.close(self.fd)  # fails all requests that still wait
        libc.umount2(self.path.encode(), MNT_DETACH)


class CaselessFs(HangFs):
    """It has one empty file, and ignores case, as an SMB share does. The depth of a name is its inode."""

    def __init__(self, path: str, file: str) -> None:
        self.names = file.encode().split(b"/")
        super().__init__(path)

    def attributes(self, node: int) -> bytes:
        return struct.pack("Q52xII20x", node, (stat.S_IFREG if node > len(self.names) else stat.S_IFDIR) | 0o755, 1)

    def answer(self, op: int, node: int, data: bytes) -> tuple[int, bytes]:
        if op == GETATTR:
            return 0, bytes(16) + self.attributes(node)
        if op == LOOKUP and data.rstrip(b"\0").lower() == self.names[node - 1].lower():
            return 0, struct.pack("Q32x", node + 1) + self.attributes(node + 1)
        if op == READDIR and struct.unpack_from("8xQ", data) == (0,):
            name = self.names[node - 1]
            return 0, struct.pack("QQII", node + 1, 1, len(name), 0) + name + bytes(-len(name) % 8)
        return super().answer(op, node, data)


class ForgetfulFs(CaselessFs):
    """It does not list its file, as GlusterFS with a brick down. A lookup finds the file, or fails with `lookup_error`."""
    lookup_error = 0
    ignores_case = False

    def answer(self, op: int, node: int, data: bytes) -> tuple[int, bytes]:
        if op == READDIR:
            return 0, b""
        if op == LOOKUP and self.lookup_error:
            return self.lookup_error, b""
        if op == LOOKUP and not self.ignores_case and data.rstrip(b"\0") not in self.names:
            return errno.ENOENT, b""
        return super().answer(op, node, data)


class FileFs(CaselessFs):
    """Its file can be opened and read, but not through the first `n_stale` descriptors."""
    n_opened = n_stale = 0

    def answer(self, op: int, node: int, data: bytes) -> tuple[int, bytes]:
        if op == OPEN:
            self.n_opened += 1
            return 0, struct.pack("QI4x", self.n_opened, FOPEN_DIRECT_IO)
        if op == READ:
            return errno.EIO if struct.unpack_from("Q", data)[0] <= self.n_stale else 0, b""
        return (errno.ENOSYS, b"") if op == FLUSH else super().answer(op, node, data)


class LinkFs(HangFs):
    """Any name in it is a link to `target`, so a path through it can stall, and then leads to real files."""

    def __init__(self, path: str, target: str) -> None:
        self.target = target
        super().__init__(path)

    def answer(self, op: int, node: int, data: bytes) -> tuple[int, bytes]:
        link = struct.pack("Q52xII20x", 2, stat.S_IFLNK | 0o777, 1)
        replies = {(LOOKUP, 1): struct.pack("Q32x", 2) + link, (GETATTR, 2): bytes(16) + link, (READLINK, 2): self.target.encode()}
        return (0, replies[op, node]) if (op, node) in replies else super().answer(op, node, data)


@contextlib.contextmanager
def dead_mount(directory: str) -> Iterator[None]:
    """Covers the directory with a FUSE mount that never answers. Files that are open stay usable."""
    with open("/dev/fuse", "r+b", buffering=0) as fuse:
        subprocess.run(["mount", "-i", "-t", "fuse", "-o", "fd=0,rootmode=40000,user_id=0,group_id=0", "dead", directory], stdin=fuse, check=True)
        try:
            yield
        finally:
            subprocess.run(["umount", "-c", "-l", directory], check=True)
