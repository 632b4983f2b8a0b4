# SPDX-License-Identifier: GPL-2.0-or-later
"""Images that refer QEMU to another file, each in a different way. That file is in the test's own directory."""
import ctypes
import json
import os
import struct
from tests.lib.base.harness import run

SECTOR = 512
IN_OPEN = 0x20


class Secret:
    """A file that nobody but the image's header knows. `was_opened` tells whether anybody looked into it since."""
    TEXT = b"what no guest may see. "

    def __init__(self, path, size=1 << 16):
        self.path = path
        with open(path, "wb") as f:
            f.write((self.TEXT * (size // len(self.TEXT) + 1))[:size])
        libc = ctypes.CDLL(None, use_errno=True)
        self.fd = libc.inotify_init1(os.O_NONBLOCK | os.O_CLOEXEC)
        if self.fd < 0 or libc.inotify_add_watch(self.fd, os.fsencode(path), IN_OPEN) < 0:
            raise OSError(ctypes.get_errno(), "inotify", path)

    def was_opened(self):
        try:
            return len(os.read(self.fd, 65536)) > 0
        except BlockingIOError:
            return False

    def close(self):
        os.close(self.fd)


def descriptor(kind, *lines):
    return "\n".join(["# Disk DescriptorFile", "version=1", "CID=fffffffe", "parentCID=ffffffff", f'createType="{kind}"',
                      "", "# Extent description", *lines, "", "# The Disk Data Base", "#DDB",
                      'ddb.virtualHWVersion = "4"', 'ddb.geometry.cylinders = "1"', 'ddb.geometry.heads = "16"',
                      'ddb.geometry.sectors = "63"', 'ddb.adapterType = "ide"', ""]).encode()


def sparse_vmdk(path, capacity, text, at=1):
    """A sparse extent without any grain, whose header says that the descriptor is at sector `at`."""
    head = b"KDMV" + struct.pack("<IIQQQQIQQQ", 1, 3, capacity, 128, at, 20, 512, 0, 300, 512) + b"\0\n \r\n\0\0"
    with open(path, "wb") as f:
        f.write(head.ljust(SECTOR, b"\0") + text)
        if at != 1:
            f.seek(at * SECTOR)
            f.write(descriptor("monolithicSparse"))
        f.truncate(1 << 20)


def vmdk_empty_capacity(path, secret):
    sparse_vmdk(path, 0, descriptor("monolithicFlat", f'RW 128 FLAT "{secret}" 0'))


def vmdk_descriptor(path, secret):
    with open(path, "wb") as f:
        f.write(descriptor("monolithicFlat", f'RW 128 FLAT "{secret}" 0'))


def vmdk_vmfs(path, secret):
    with open(path, "wb") as f:
        f.write(descriptor("vmfs", f'RW 128 VMFS "{secret}"'))


def vmdk_with_parent(path, secret):
    """The parent has to be a vmdk: one beside it, which leads to the file."""
    other = path + ".other"
    vmdk_descriptor(other, secret)
    sparse_vmdk(path, 128, descriptor("monolithicSparse").replace(b"parentCID=ffffffff", b"parentCID=fffffffe") +
                f'parentFileNameHint="{other}"\n'.encode())


def vmdk_with_parent_in_a_comment(path, secret):
    other = path + ".other"
    vmdk_descriptor(other, secret)
    sparse_vmdk(path, 128, f'CID=1\nparentCID=fffffffe\n# parentFileNameHint::{other}"\n'.encode(), at=100)


def overlay(path, backing, fmt="raw", size="64K"):
    run("qemu-img", "create", "-q", "-u", "-f", "qcow2", "-b", backing, "-F", fmt, path, size)


def qcow2_backing(path, secret):
    overlay(path, secret)


def qcow2_backing_relative(path, secret):
    overlay(path, os.path.relpath(secret, os.path.dirname(path)))


def qcow2_backing_file_protocol(path, secret):
    overlay(path, "file:" + secret)


def qcow2_backing_json(path, secret):
    overlay(path, "json:" + json.dumps({"driver": "raw", "file": {"driver": "file", "filename": secret}}))


def qcow2_data_file(path, secret):
    """A data file of the same length is made first: qemu-img would empty the secret."""
    other = path + ".data"
    run("qemu-img", "create", "-q", "-f", "qcow2", "-o", f"data_file={other},data_file_raw=on", path, "64K")
    os.unlink(other)
    os.symlink(secret, other)


CORPUS = {  # name: (format of the file, maker)
    "capacity-0": ("vmdk", vmdk_empty_capacity),
    "descriptor": ("vmdk", vmdk_descriptor),
    "vmfs": ("vmdk", vmdk_vmfs),
    "parent": ("vmdk", vmdk_with_parent),
    "parent-in-comment": ("vmdk", vmdk_with_parent_in_a_comment),
    "backing": ("qcow2", qcow2_backing),
    "backing-relative": ("qcow2", qcow2_backing_relative),
    "backing-file-protocol": ("qcow2", qcow2_backing_file_protocol),
    "backing-json": ("qcow2", qcow2_backing_json),
    "data-file": ("qcow2", qcow2_data_file),
}
