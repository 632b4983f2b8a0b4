# SPDX-License-Identifier: GPL-2.0-or-later
"""The same random calls on two directories, one of them on clusterfs, and whether they give the same.

Each call is made by the process itself, by another thread, by a thread that is gone when the next call comes, or by a child that
inherited the descriptors. What is different on purpose (docs/reference/clusterfs-posix.md) is not asked for, or stands here:

* Others see what was written when it is published: by fsync(), by the last close(), by each write with O_DSYNC. So a file that
  is open and was written is read through its descriptor only, and is opened once at a time.
* A directory that is not empty is not renamed; a file has at most 1 MiB.
"""
import errno
import os
import pickle
import threading

NAMES = [f"{d}{f}" for d in ("", "d0/", "d1/") for f in ("a", "b", "c")]
DIRS = ["d0", "d1", "d2"]
SIZES = (0, 1, 10, 100, 5000, 200000)
SYNC = (0, 0, 0, os.O_DSYNC, os.O_SYNC)


def outcome(call):
    """What it gives, as something that can be compared."""
    try:
        return call()
    except OSError as e:
        return errno.errorcode[e.errno]


def in_thread(call):
    result = []
    t = threading.Thread(target=lambda: result.append(call()))
    t.start()
    t.join()
    return result[0]


def in_child(call):
    """Its end closes all descriptors that it inherited."""
    reader, writer = os.pipe()
    pid = os.fork()
    if pid == 0:
        try:
            os.write(writer, pickle.dumps(call()))
        finally:
            os._exit(0)
    os.close(writer)
    with os.fdopen(reader, "rb") as f:
        result = f.read()
    os.waitpid(pid, 0)
    return pickle.loads(result)


class Open:
    """A file that is open on both sides."""

    def __init__(self, name, fds, is_sync):
        self.name, self.fds, self.is_sync, self.is_written = name, fds, is_sync, False


class Twins:
    def __init__(self, rng, tops):
        self.rng, self.tops, self.open, self.log = rng, tops, [], []
        for top in tops:
            for d in DIRS[:2]:
                os.mkdir(os.path.join(top, d))

    def both(self, what, call, how=None):
        """call(side) on both; by whom is chosen here."""
        how = how or self.rng.choice((lambda c: c(), in_thread, in_child))
        results = [how(lambda side=side: outcome(lambda: call(side))) for side in range(2)]
        self.log.append(f"{getattr(how, '__name__', 'child')}: {what}")
        if results[0] != results[1]:
            shown = [f"{r[:60]!r}… ({len(r)})" if isinstance(r, bytes) else repr(r) for r in results]
            raise AssertionError(f"clusterfs gives {shown[0]}, a plain directory {shown[1]}:\n  " + "\n  ".join(self.log[-25:]))
        return results[0]

    def path(self, side, name):
        return os.path.join(self.tops[side], name)

    def data(self):
        size = self.rng.choice(SIZES)
        return bytes([self.rng.randrange(97, 123)]) * size

    def is_busy(self, name):
        return any(o.name == name for o in self.open)

    # --- through a descriptor

    def do_open(self):
        name = self.rng.choice(NAMES)
        if self.is_busy(name) or len(self.open) > 3:
            return
        sync = self.rng.choice(SYNC)
        flags = self.rng.choice((os.O_RDWR, os.O_RDWR, os.O_WRONLY)) | sync
        for flag in (os.O_CREAT, os.O_CREAT, os.O_TRUNC, os.O_EXCL, os.O_APPEND):
            flags |= flag if self.rng.random() < 0.4 else 0
        fds = [-1, -1]

        def call(side):
            fds[side] = os.open(self.path(side, name), flags, 0o640)
            return "open"
        how = self.rng.choice((lambda c: c(), in_thread))
        if self.both(f"open {name} {flags:o}", call, how) == "open":
            self.open.append(Open(name, fds, sync != 0))
            self.open[-1].is_written = bool(flags & os.O_TRUNC)

    def through(self, what, call, writes=False):
        if not self.open:
            return
        o = self.rng.choice(self.open)
        o.is_written = (o.is_written or writes) and not (o.is_sync and writes and what.startswith("write"))
        self.both(f"{what} {o.name}", lambda side: call(o.fds[side]))

    def do_write(self):
        data = self.data()
        if data:
            self.through(f"write {len(data)}", lambda fd: os.write(fd, data), True)

    def do_pwrite(self):
        data, at = self.data(), self.rng.choice((0, 3, 5000, 70000))
        self.through(f"pwrite {len(data)} at {at}", lambda fd: os.pwrite(fd, data, at), True)

    def do_end(self):
        self.through("go to the end of", lambda fd: os.lseek(fd, 0, os.SEEK_END))

    def do_end_and_write(self):
        data = self.data()[:5000] or b"x"
        self.through(f"append {len(data)} to", lambda fd: (os.lseek(fd, 0, os.SEEK_END), os.write(fd, data)), True)

    def do_seek(self):
        at, whence = self.rng.choice(((0, os.SEEK_SET), (7, os.SEEK_SET), (0, os.SEEK_CUR)))
        self.through(f"seek {at},{whence} in", lambda fd: os.lseek(fd, at, whence))

    def do_read(self):
        self.through("read", lambda fd: os.read(fd, 1 << 20))

    def do_pread(self):
        self.through("pread", lambda fd: os.pread(fd, 1 << 20, 0))

    def do_fstat(self):
        self.through("fstat", lambda fd: os.fstat(fd).st_size)

    def do_ftruncate(self):
        size = self.rng.choice((0, 5, 50, 6000))
        self.through(f"ftruncate {size}", lambda fd: os.ftruncate(fd, size), True)

    def do_fsync(self):
        if not self.open:
            return
        o = self.rng.choice(self.open)
        self.both(f"fsync {o.name}", lambda side: os.fsync(o.fds[side]))
        o.is_written = False
        self.compare(o.name)

    def do_close(self):
        if not self.open:
            return
        o = self.open.pop(self.rng.randrange(len(self.open)))
        if self.rng.random() < 0.2:
            self.leave_to_child(o)
        else:
            self.both(f"close {o.name}", lambda side: os.close(o.fds[side]), lambda c: c())
        self.compare(o.name)

    def leave_to_child(self, o):
        """It writes the last of it, when its parent has closed the file already."""
        data = self.data() or b"last"

        def call(side):
            go, gone = os.pipe(), os.fork()
            if gone == 0:
                os.close(go[1])
                os.read(go[0], 1)
                outcome(lambda: os.write(o.fds[side], data))
                os._exit(0)
            os.close(go[0])
            os.close(o.fds[side])
            os.close(go[1])
            return os.waitpid(gone, 0)[1]
        self.both(f"leave {o.name} to a child that writes {len(data)}", call, lambda c: c())

    # --- by name

    def do_look(self):
        """Others look at a file that is being written; what they see is not what the writer must see."""
        name = self.rng.choice(NAMES)
        for side in range(2):
            in_child(lambda side=side: outcome(lambda: os.stat(self.path(side, name)).st_size))
        self.log.append(f"others look at {name}")

    def compare(self, name):
        def read(side):
            with open(self.path(side, name), "rb") as f:
                return f.read()
        self.both(f"read all of {name}", read)
        self.both(f"stat {name}", lambda side: os.stat(self.path(side, name)).st_size)

    def do_compare(self):
        name = self.rng.choice(NAMES)
        if not any(o.name == name and o.is_written for o in self.open):
            self.compare(name)

    def do_truncate(self):
        name, size = self.rng.choice(NAMES), self.rng.choice((0, 20, 7000))
        if not self.is_busy(name):
            self.both(f"truncate {name} {size}", lambda side: os.truncate(self.path(side, name), size))

    def do_unlink(self):
        name = self.rng.choice(NAMES)
        self.both(f"unlink {name}", lambda side: os.unlink(self.path(side, name)))
        self.rename_open(name, None)

    def do_rename(self):
        a, b = self.rng.sample(NAMES, 2)
        if self.both(f"rename {a} {b}", lambda side: os.rename(self.path(side, a), self.path(side, b))) is None:
            self.rename_open(b, None)
            self.rename_open(a, b)

    def rename_open(self, old, new):
        for o in self.open:
            if o.name == old:
                o.name = new or f"gone {old}"

    def do_mkdir(self):
        d = self.rng.choice(DIRS)
        self.both(f"mkdir {d}", lambda side: os.mkdir(self.path(side, d)))

    def do_rmdir(self):
        d = self.rng.choice(DIRS)
        self.both(f"rmdir {d}", lambda side: os.rmdir(self.path(side, d)))

    def do_list(self):
        d = self.rng.choice(["", *DIRS])
        self.both(f"list {d}", lambda side: [n for n in sorted(os.listdir(self.path(side, d))) if len(n) < 3])

    def run(self, steps):
        often = [self.do_open, self.do_write, self.do_end_and_write, self.do_end, self.do_fstat, self.do_close, self.do_pwrite]
        seldom = [self.do_seek, self.do_read, self.do_pread, self.do_ftruncate, self.do_fsync, self.do_look, self.do_compare,
                  self.do_truncate, self.do_unlink, self.do_rename, self.do_mkdir, self.do_rmdir, self.do_list]
        for _ in range(steps):
            self.rng.choice(often * 3 + seldom)()
        while self.open:
            self.do_close()
        self.compare_all()

    def compare_all(self):
        for name in NAMES:
            self.compare(name)
