# SPDX-License-Identifier: GPL-2.0-or-later
"""Machines with OpenZFS or NVMe, which User-Mode Linux lacks. QEMU emulates them, on the same networks as the other nodes."""
import os
import re

from . import net, qemu
from .state import HERE, run

DISKS = ("vdb", "vdc", "vdd")  # they outlive a power cut
FASTER = "mitigations=off tsc=reliable init_on_alloc=0 highres=off norandmaps no_timer_check"


def image(name):
    return run([os.path.join(HERE, "emulated", "image"), name]).stdout.strip()


def clock_rate():
    """The machine has the host's time stamp counter. Measured on a busy host, its rate can be wrong fifty-fold."""
    with open("/proc/cpuinfo", encoding="ascii") as f:
        return round(500 * float(re.search(r"bogomips\s*: (\S+)", f.read(), re.I)[1]))


def argv(lab, n, arguments):
    """arguments: for the kernel."""
    files = lab.settings()["image"]
    words = [qemu.PROGRAM, "-accel", "tcg", "-m", "1536", "-nodefaults", "-no-user-config", "-display", "none", "-no-reboot", "-serial", "stdio",
             "-device", "virtio-rng-pci", "-kernel", f"{files}/vmlinuz", "-initrd", f"{files}/initrd",
             "-append", " ".join(["console=ttyS0 panic=-1", FASTER, f"tsc_early_khz={clock_rate()}", *arguments]),
             "-drive", f"file={files}/root.img,format=raw,if=virtio,readonly=on"]
    for name in DISKS:
        with open(os.path.join(lab.dir, f"{name}.{n}"), "ab") as disk:
            disk.truncate(1 << 30)
        words += ["-drive", f"file={disk.name},format=raw,if=virtio,cache=unsafe"]
    for tag, path in ("share", lab.share), ("build", lab.build):
        words += ["-virtfs", f"local,path={path},mount_tag={tag},security_model=none"]
    for b in net.BRIDGES:
        words += ["-netdev", f"tap,id=net{b},ifname={net.tap(n, b)},script=no,downscript=no,vnet_hdr=off",
                  "-device", f"virtio-net-pci,netdev=net{b},mac={net.mac(n, b)},romfile="]
    return words
