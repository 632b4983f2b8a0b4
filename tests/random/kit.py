# SPDX-License-Identifier: GPL-2.0-or-later
"""Compiles what the worlds of a run share: the guest, and the libraries that stand in for hardware."""
import glob
import os

from tests.lib.base.harness import REPO, run

SPACING = 6  # sectors from slot to slot. That makes a disk larger than the 16 MiB that a copy reads at once, whatever its limit.
HERE = os.path.dirname(os.path.abspath(__file__))


def make_firmware(folder, spacing=0, ticks=1):
    run("gcc", "-m32", "-O1", "-Wall", "-Wextra", "-Werror", "-ffreestanding", "-fno-pic", "-fno-stack-protector", "-mgeneral-regs-only",
        "-fno-asynchronous-unwind-tables", "-Wa,-mx86-used-note=no", *[f"-DSPACING={spacing}"] * (spacing > 0), f"-DTICKS={ticks}",
        "-c", "-o", f"{folder}/firmware.o", f"{HERE}/firmware.c")
    run("ld", "-m", "elf_i386", "--oformat", "binary", "-e", "guest_main", "-Ttext", "0xf0000", "--section-start", ".rodata=0xf8000",
        "--section-start", ".reset=0xfff00", "-o", f"{folder}/firmware", f"{folder}/firmware.o")


def make_library(folder, source):
    run("gcc", "-O1", "-shared", "-fPIC", *["-D_GNU_SOURCE"] * source.startswith("random"), "-o", f"{folder}/{os.path.basename(source)}.so",
        f"{REPO}/tests/{source}.c")


def link_libvirt_drivers(folder):
    """All but those that list the machine's devices, which takes a third of libvirtd's start."""
    os.mkdir(folder)
    for path in glob.glob("/usr/lib/*/libvirt/connection-driver/*.so"):
        if not path.endswith(("_nodedev.so", "_interface.so")):
            os.symlink(path, f"{folder}/{os.path.basename(path)}")


def make(folder):
    make_firmware(folder, SPACING)
    for source in ("random/no-locks", "random/thrift", "lib/ha/watchdog", "lib/base/clock"):
        make_library(folder, source)
    run("gcc", "-O1", "-o", f"{folder}/hook-client", f"{HERE}/hook-client.c")
    link_libvirt_drivers(f"{folder}/drivers")
    os.mkdir(f"{folder}/libvirt")  # where libvirt keeps what QEMU can do, which takes seconds to find out
