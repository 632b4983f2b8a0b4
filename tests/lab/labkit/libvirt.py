# SPDX-License-Identifier: GPL-2.0-or-later
"""The host's libvirt on the nodes. It is not in their root file system, since few labs need it."""
import glob
import os
import re
import shutil

from . import cluster, node
from .state import HERE, run

PROGRAMS = ("/usr/sbin/libvirtd", "/usr/bin/virsh", "/usr/lib/libvirt/libvirt_iohelper", "/usr/lib/libvirt/virt-aa-helper",
            "/usr/lib/*/libvirt/connection-driver/libvirt_driver_qemu.so", "/usr/lib/*/libvirt/connection-driver/libvirt_driver_secret.so",
            "/usr/lib/*/libvirt/connection-driver/libvirt_driver_storage.so",
            "/usr/lib/*/libvirt/storage-backend/libvirt_storage_backend_fs.so",
            "/usr/lib/*/libvirt/storage-backend/libvirt_storage_backend_logical.so", "/usr/lib/*/libvirt/storage-file/*.so")


def up(lab, nodes=None):
    """Starts libvirt on these nodes, by default on all. From now on, it also starts on each node that boots."""
    top = os.path.join(lab.share, "libvirt")
    programs = [path for pattern in PROGRAMS for path in glob.glob(pattern)]
    libraries = re.findall(r"=> (/\S+)", run(["ldd", *programs]).stdout)
    for path in {*programs, *(os.path.join(os.path.realpath(os.path.dirname(p)), os.path.basename(p)) for p in libraries)}:
        if not os.path.lexists(lab.settings()["rootfs"] + path):
            os.makedirs(top + os.path.dirname(path), exist_ok=True)
            shutil.copy(path, top + path)
    shutil.copytree("/usr/share/libvirt", top + "/usr/share/libvirt", dirs_exist_ok=True)
    shutil.copy(os.path.join(HERE, "../../hooks/libvirt/qemu"), os.path.join(lab.share, "libvirt-hook"))
    if lab.settings().get("apparmor"):
        shutil.copytree(run([os.path.join(HERE, "apparmor")]).stdout.strip(), os.path.join(lab.share, "apparmor"), dirs_exist_ok=True)
    first, *others = nodes or node.all_of(lab)
    node.must(lab, first, "/share/node/libvirt-up", timeout=600)  # finds out what QEMU can do, for all
    cluster.on_all(others, lambda n: node.must(lab, n, "/share/node/libvirt-up", timeout=600))
