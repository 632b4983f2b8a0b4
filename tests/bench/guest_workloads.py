# SPDX-License-Identifier: GPL-2.0-or-later
"""The requests that a guest sends to its disk for a log, for small files and for mkfs. guest_io_figures.py replays them."""
import functools
import os
import random
import tempfile
from typing import Iterator, NamedTuple

from tests.lib.base.harness import GiB, MiB, run

WRITE, FLUSH, DISCARD = 1, 4, 11  # virtio's types of requests
BLOCK = 4096
WRITE_MAX = 256 << 10
LOG_RECORDS = 1024
FILES, DIRECTORIES = 256, 16
JOURNAL_BLOCKS = 6  # a descriptor, two bitmaps, the group's descriptor, the inode and the directory


class Request(NamedTuple):
    kind: int
    offset: int = 0
    size: int = 0


def write(offset: int, size: int) -> Iterator[Request]:
    """Splits the write at multiples of WRITE_MAX."""
    end = offset + size
    while offset < end:
        part = min(end - offset, WRITE_MAX - offset % WRITE_MAX)
        yield Request(WRITE, offset, part)
        offset += part


@functools.cache
def append_to_log(disk_size: int) -> list[Request]:
    """A database commits one transaction at a time: it appends a block to its log, and flushes."""
    start = disk_size // 4 + GiB
    return [request for i in range(LOG_RECORDS) for request in (Request(WRITE, start + i * BLOCK, BLOCK), Request(FLUSH))]


@functools.cache
def write_small_files(disk_size: int) -> list[Request]:
    """Follows ext4's fsync() of a new file: the data, the journal's blocks, a flush, the commit block, and another flush."""
    chance = random.Random(0)
    ends = [i * disk_size // DIRECTORIES + 64 * MiB for i in range(DIRECTORIES)]  # ext4 spreads directories over the disk
    journal = disk_size // 2 + GiB
    requests: list[Request] = []
    for _ in range(FILES):
        directory, size = chance.randrange(DIRECTORIES), chance.randint(1, 4) * BLOCK
        commit = journal + JOURNAL_BLOCKS * BLOCK
        requests += [*write(ends[directory], size), *write(journal, commit - journal), Request(FLUSH), *write(commit, BLOCK), Request(FLUSH)]
        ends[directory] += size
        journal = commit + BLOCK
    return requests


@functools.cache
def make_file_system(disk_size: int) -> list[Request]:
    """Discards the disk, as mkfs.ext4 does, and writes the blocks that the real mkfs.ext4 has written to a sparse file."""
    requests = [Request(DISCARD, offset, GiB) for offset in range(0, disk_size, GiB)]
    with tempfile.NamedTemporaryFile(dir="/dev/shm") as image:
        image.truncate(disk_size)
        run("mkfs.ext4", "-q", "-E", "lazy_itable_init=1,lazy_journal_init=1", image.name, timeout=300)
        end = 0
        while True:
            try:
                start = os.lseek(image.fileno(), end, os.SEEK_DATA)
            except OSError:  # no data follows
                break
            end = os.lseek(image.fileno(), start, os.SEEK_HOLE)
            requests += write(start, end - start)
    return [*requests, Request(FLUSH)]
