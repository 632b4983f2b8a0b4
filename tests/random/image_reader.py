# SPDX-License-Identifier: GPL-2.0-or-later
"""Reads sectors of raw and qcow2 images, at a tenth of the cost of `qemu-img convert`. It knows only what the tests' images use."""
import contextlib
import os
import struct

SECTOR = 512
OFFSET_MASK = 0x00FF_FFFF_FFFF_FE00
COMPRESSED, ALL_ZEROES = 1 << 62, 1
EXTENDED_L2 = 1 << 4  # the only incompatible feature that is understood
SUBCLUSTERS = 32
BACKING_FORMAT = 0xE2792ACA  # a header extension
PIECE = 1 << 17  # bytes that are read at once
LONGEST_CHAIN = 64


class Unreadable(Exception):
    """The image is damaged, or uses a feature that only qemu-img knows."""


class Raw:
    def __init__(self, fd: int) -> None:
        self.fd = fd

    def read(self, offset: int, size: int) -> bytes:
        return os.pread(self.fd, size, offset).ljust(size, b"\0")


class Qcow2:
    def __init__(self, fd: int, path: str, files: contextlib.ExitStack, depth: int) -> None:
        self.fd, self.tables = fd, {}
        head = os.pread(fd, 4096, 0)
        magic, version, name_at, name_size, bits, self.size, cipher, l1_size, l1_at = struct.unpack_from(">4sIQIIQIIQ", head)
        features, header_size = struct.unpack_from(">Q20xI", head, 72)
        if (magic, version, cipher) != (b"QFI\xfb", 3, 0) or features & ~EXTENDED_L2 or depth > LONGEST_CHAIN:
            raise Unreadable(path)
        self.cluster, self.entry_size = 1 << bits, 16 if features & EXTENDED_L2 else 8
        self.l1 = struct.unpack(f">{l1_size}Q", self.exactly(l1_at, 8 * l1_size))
        self.below = None
        if name_at:
            name = os.fsdecode(self.exactly(name_at, name_size))
            self.below = open_image(os.path.join(os.path.dirname(path), name), backing_format(head, header_size), files, depth + 1)

    def exactly(self, offset: int, size: int) -> bytes:
        if len(data := os.pread(self.fd, size, offset)) < size:
            raise Unreadable("a table is beyond the end of the file")
        return data

    def entry(self, cluster: int) -> tuple[int, int, int]:
        """(its offset in the file, the bits of its allocated subclusters, the bits of those that are zeroes)"""
        table, index = divmod(cluster, self.cluster // self.entry_size)
        if table not in self.tables:
            at = self.l1[table] & OFFSET_MASK
            self.tables[table] = self.exactly(at, self.cluster) if at else bytes(self.cluster)
        word, = struct.unpack_from(">Q", self.tables[table], index * self.entry_size)
        if word & COMPRESSED:
            raise Unreadable("a compressed cluster")
        at, all_bits = word & OFFSET_MASK, (1 << SUBCLUSTERS) - 1
        if self.entry_size == 16:
            zeroes, allocated = struct.unpack_from(">II", self.tables[table], index * 16 + 8)
            return at, allocated, zeroes
        if word & ALL_ZEROES:
            return at, 0, all_bits
        return at, all_bits if at else 0, 0

    def read(self, offset: int, size: int) -> bytes:
        pieces, end, unit = [], offset + size, self.cluster // SUBCLUSTERS
        while offset < min(end, self.size):
            cluster, within = divmod(offset, self.cluster)
            at, allocated, zeroes = self.entry(cluster)
            first = within // unit
            is_allocated, is_zero = allocated >> first & 1, zeroes >> first & 1
            others = ((allocated ^ -is_allocated) | (zeroes ^ -is_zero) | 1 << SUBCLUSTERS) >> first  # the subclusters in another state
            n_alike = (others & -others).bit_length() - 1
            length = min((first + n_alike) * unit - within, end - offset, self.size - offset)
            if is_allocated:
                pieces.append(Raw(self.fd).read(at + within, length))
            elif is_zero or not self.below:
                pieces.append(bytes(length))
            else:
                pieces.append(self.below.read(offset, length))
            offset += length
        return b"".join(pieces).ljust(size, b"\0")


def backing_format(head: bytes, at: int) -> str:
    while True:
        kind, size = struct.unpack_from(">II", head, at)
        if kind == BACKING_FORMAT:
            return head[at + 8:at + 8 + size].decode()
        if not kind:
            raise Unreadable("the format of the backing file is not recorded")
        at += 8 + (size + 7) // 8 * 8


def open_image(path: str, fmt: str, files: contextlib.ExitStack, depth: int = 0) -> Raw | Qcow2:
    fd = files.enter_context(open(path, "rb", buffering=0)).fileno()
    if fmt not in ("raw", "qcow2"):
        raise Unreadable(fmt)
    return Raw(fd) if fmt == "raw" else Qcow2(fd, path, files, depth)


def read_sectors(path: str, fmt: str, count: int, spacing: int) -> list[bytes]:
    """That many sectors, which are `spacing` sectors apart. Raises Unreadable."""
    stride, sectors = spacing * SECTOR, []
    at_once = PIECE // stride
    try:
        with contextlib.ExitStack() as files:
            image = open_image(path, fmt, files)
            for first in range(0, count, at_once):
                data = image.read(first * stride, min(at_once, count - first) * stride)
                sectors += [data[at:at + SECTOR] for at in range(0, len(data), stride)]
    except (OSError, struct.error, IndexError, ValueError) as e:
        raise Unreadable(str(e)) from e
    return sectors
