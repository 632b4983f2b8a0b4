#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The kernel caches what a listing has told it, but never beyond the message that changes it; open() survives a replacement."""
import contextlib
import errno
import fcntl
import itertools
import os
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from tests.clusterfs.cluster import is_errno, run, wait_until
from tests.clusterfs.clustercase import ClusterCase, get, put, scaled
from tests.clusterfs.history import Operation, contradiction, goes_back, linearizable
from tests.lib.base.harness import main

NUMBERS = itertools.count(1)


def catch_up(node):
    """When a change of its own is answered, a node has applied all that was acknowledged before."""
    os.utime(node.path("clock"))


def replace(path, text):
    temporary = f"{path}.tmp{threading.get_ident()}"
    put(temporary, text)
    os.rename(temporary, path)


def size(path):
    try:
        return os.stat(path).st_size
    except FileNotFoundError:
        return None


def write_calls(node):
    """Each answer to the kernel is one."""
    return int(dict(line.split(": ") for line in get(f"/proc/{node.clusterfs.pid}/io").splitlines())["syscw"])


@contextlib.contextmanager
def repeating(*actions):
    """Repeats each action in a thread of its own, and raises what it raised."""
    stop = threading.Event()

    def repeat(action):
        action()
        while not stop.is_set():
            action()
    with ThreadPoolExecutor(len(actions)) as pool:
        futures = [pool.submit(repeat, action) for action in actions]
        try:
            yield
        finally:
            stop.set()
    for future in futures:
        future.result()


class Default(ClusterCase):
    OPTIONS = ("--sync", "log")
    OPEN_MODES = (os.O_RDONLY, os.O_WRONLY | os.O_APPEND, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, os.O_RDWR)
    UNCACHED = "public"  # a directory

    def setUp(self):
        os.makedirs(self.c[0].path("clock"), exist_ok=True)
        for n in self.c.nodes:
            n.wait_writable()

    def listed(self, **files):
        """A new directory that n1 has filled and n3 has just listed."""
        top = f"dir{next(NUMBERS)}"
        os.mkdir(self.c[0].path(top))
        files = {"f0": "", **files} if files else {}  # it is listed last, as the marker, which any change invalidates
        for name, text in files.items():
            put(self.c[0].path(top, name), text)
        catch_up(self.c[1])
        catch_up(self.c[2])
        self.assertEqual(sorted(os.listdir(self.c[2].path(top))), sorted(files))
        return top

    # Guarantee: no-lost-write
    def test_every_change_invalidates_a_listing(self):
        changes = {
            "overwrite": (lambda a, b: put(a, "333"), (3, 2)),
            "truncate": (lambda a, b: os.truncate(a, 7), (7, 2)),
            "replace": (lambda a, b: replace(a, "4444"), (4, 2)),
            "unlink": (lambda a, b: os.unlink(a), (None, 2)),
            "rename": (os.rename, (None, 1)),
            "rename and back": (lambda a, b: (os.rename(a, b), os.rename(b, a)), (1, None)),
        }
        reader = self.c[2]
        for (name, (change, want)), writer in itertools.product(changes.items(), (self.c[0], reader)):
            with self.subTest(name, writer=writer.name):
                top = self.listed(a="1", b="22")
                change(writer.path(top, "a"), writer.path(top, "b"))
                catch_up(reader)
                self.assertEqual((size(reader.path(top, "a")), size(reader.path(top, "b"))), want)

    # Guarantee: no-lost-write
    def test_directories_are_invalidated(self):
        writer, reader, top = self.c[0], self.c[2], self.listed()
        os.stat(reader.path(top))
        os.utime(writer.path(top), (7, 7))
        catch_up(reader)
        self.assertEqual(os.stat(reader.path(top)).st_mtime, 7)
        os.rmdir(writer.path(top))
        catch_up(reader)
        self.assertIsNone(size(reader.path(top)))

    def test_name_and_open_descriptor_part_when_the_file_is_replaced(self):
        node, top = self.c[2], self.listed(a="1")
        listed = os.stat(node.path(top, "a"))
        with open(node.path(top, "a")) as f:
            self.assertTrue(os.path.samestat(listed, os.fstat(f.fileno())))
            os.listdir(node.path(top))
            replace(self.c[0].path(top, "a"), "22")
            catch_up(node)
            self.assertEqual((size(node.path(top, "a")), size(f.fileno()), f.read()), (2, 1, "1"))

    def test_flock_excludes_across_a_listing(self):
        top = self.c[2].path(self.listed(a="1"))
        with open(f"{top}/a") as first:
            fcntl.flock(first, fcntl.LOCK_EX)
            os.listdir(top)
            with open(f"{top}/a") as second:
                self.assertTrue(is_errno(lambda: fcntl.flock(second, fcntl.LOCK_EX | fcntl.LOCK_NB), errno.EWOULDBLOCK))

    def test_listed_file_can_be_reopened_without_its_name(self):
        path = self.c[2].path(self.listed(a="1"), "a")
        fd = os.open(path, os.O_PATH)
        self.addCleanup(os.close, fd)
        self.assertEqual(get(f"/proc/self/fd/{fd}"), "1")
        put(f"/proc/self/fd/{fd}", "22")
        self.assertEqual((get(path), size(fd)), ("22", 2))

    # Guarantee: no-lost-write
    def test_history_of_stat_is_linearizable(self):
        """The register is the size of a file. n1 and n2 write it while n3 lists its directory without a pause."""
        reader, top = self.c[2], self.listed(a="")
        history, plain = [], []

        def write(node, how):
            value, begin = next(NUMBERS), time.monotonic()
            how(node.path(top, "a"), "x" * value)
            history.append(Operation(node.name, "write", value, begin, time.monotonic()))

        def read(to, begin):
            to.append(Operation(reader.name, "read", size(reader.path(top, "a")), begin, time.monotonic()))

        def list_slowly():
            os.nice(19)  # this thread only: invalidations overtake its listings
            os.listdir(reader.path(top))

        with repeating(lambda: write(self.c[0], replace), lambda: write(self.c[1], put), list_slowly,
                       lambda: os.listdir(reader.path(top)), lambda: read(plain, time.monotonic())):
            for _ in range(scaled(3000)):
                begin = time.monotonic()
                catch_up(reader)
                read(history, begin)
        self.assertIsNone(contradiction(history, 0))
        self.assertTrue(linearizable(history, 0))
        self.assertIsNone(goes_back(plain))
        self.tell(f"{len(history)} writes and ordered reads, {len(plain)} plain reads")

    # Guarantee: no-lost-write
    def test_open_never_fails_while_the_file_is_replaced(self):
        top, opens = self.listed(a="whole"), itertools.count()

        def opener(node, flags):
            def action():
                fd = os.open(node.path(top, "a"), flags)
                try:
                    if flags & os.O_TRUNC:
                        os.write(fd, b"whole")
                    elif not flags & os.O_WRONLY:
                        self.assertEqual(os.read(fd, 100), b"whole")
                finally:
                    os.close(fd)
                next(opens)
            return action
        with repeating(*(opener(n, flags) for n in (self.c[0], self.c[2]) for flags in self.OPEN_MODES),
                       lambda: os.listdir(self.c[2].path(top)), lambda: replace(self.c[1].path(top, "a"), "whole")):
            for _ in range(scaled(2000)):
                replace(self.c[0].path(top, "a"), "whole")
        self.tell(f"{next(opens)} calls of open()")

    # Guarantee: no-lost-write
    def test_open_never_fails_while_the_file_is_removed_and_created(self):
        top, opens = self.listed(a=""), itertools.count()

        def opener(flags):
            def action():
                try:
                    os.close(os.open(self.c[2].path(top, "a"), flags))
                except FileNotFoundError:
                    self.assertFalse(flags & os.O_CREAT)
                next(opens)
            return action
        with repeating(opener(os.O_RDWR | os.O_CREAT), opener(os.O_RDWR), opener(os.O_RDONLY)):
            for _ in range(scaled(2000)):
                put(self.c[0].path(top, "a"), "whole")
                os.unlink(self.c[0].path(top, "a"))
        self.tell(f"{next(opens)} calls of open()")

    def test_utime_and_truncate_succeed_while_the_file_is_replaced(self):
        node, top = self.c[2], self.listed(a="whole")

        def change():
            for call in (os.utime, lambda path: os.truncate(path, 2)):
                os.listdir(node.path(top))
                call(node.path(top, "a"))
        with repeating(change):
            for _ in range(scaled(2000)):
                replace(self.c[0].path(top, "a"), "whole")

    def test_listing_does_not_affect_bind_mounts(self):
        node = self.c[2]
        script = f"""set -e; mkdir {node.dir}/mnt/{self.UNCACHED}; cd {node.dir}/mnt/{self.UNCACHED}
            echo secret > key; touch lock /run/bound
            mount --bind /dev/null key; ls > /dev/null; mount --bind lock /run/bound
            cat key; flock lock flock -n /run/bound echo two holders || true"""
        self.assertEqual(run(*node.enter("unshare", "-m", "sh", "-c", script)), "")

    def test_flock_excludes_after_an_open_that_races_with_a_rename(self):
        writer, node = self.c[0], self.c[2]
        for _ in range(scaled(300)):
            top = self.listed(a="old", b="new")
            with ThreadPoolExecutor(1) as pool:
                renamed = pool.submit(os.rename, writer.path(top, "b"), writer.path(top, "a"))
                with open(node.path(top, "a"), "r+") as first:
                    renamed.result()
                    with open(node.path(top, "a"), "r+") as second:
                        fcntl.flock(first, fcntl.LOCK_EX)
                        is_excluded = is_errno(lambda: fcntl.flock(second, fcntl.LOCK_EX | fcntl.LOCK_NB), errno.EWOULDBLOCK)
                        self.assertEqual(is_excluded, first.read() == "new")

    # Guarantee: no-lost-write
    def test_loss_of_quorum_invalidates_modes(self):
        node, top = self.c[2], self.listed(a="1")
        self.c[0].stop_fs()
        os.listdir(node.path(top))
        self.c[1].stop_fs()
        wait_until("n3 is read-only", lambda: not node.is_quorate())
        self.assertEqual(os.stat(node.path(top, "a")).st_mode & 0o777, 0o440)
        self.repair()


class CachedListings(Default):
    """With the side effects that clusterfs(8) lists."""
    OPTIONS = ("--sync", "log", "--cache-listings")
    OPEN_MODES = Default.OPEN_MODES[:-1]
    UNCACHED = "priv"

    # Guarantee: no-lost-write
    def test_stat_after_a_listing_needs_no_request(self):
        node = self.c[2]
        top = node.path(self.listed(**{f"f{i}": "x" * i for i in range(100)}))

        def requests():
            before = write_calls(node)
            for name in os.listdir(top):
                self.assertEqual(size(f"{top}/{name}"), int(name[1:]))
            return write_calls(node) - before
        wait_until("100 files take fewer than 30 requests", lambda: requests() < 30, 60)


if __name__ == "__main__":
    main(namespace=True)
