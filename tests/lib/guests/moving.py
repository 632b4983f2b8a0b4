# SPDX-License-Identifier: GPL-2.0-or-later
"""For tests of `pvesm move`: volumes with known data, and a guest whose every write can be checked."""
import glob
import os
import pathlib
import random
import struct
from tests.lib.base.harness import MiB, run, wait_until
from tests.lib.guests.qemuguest import PATIENCE, QemuGuest, counter_image, format_of, write_conf

SIZE = 12 * MiB
LOG = 4 * MiB  # the guest writes below this offset


def writer_image(folder):
    image = pathlib.Path(counter_image(folder))
    image.write_bytes(image.read_bytes().replace(b"\x66\x83\xe0\x3f", b"\x66\x83\xe0\xff"))  # and eax, 63
    return image


class Writer(QemuGuest):
    """Writes the number n to block n, so that no lost write is ever covered by a later one."""

    def __init__(self, test, paths, **more):
        writer_image(test.tmp)
        super().__init__(test, test.d, 100, paths, **more)
        self.memory = os.path.join(test.tmp, "memory")
        self.writes()

    def confirmed(self):
        """The last number that the guest knows to be written."""
        self.qmp("pmemsave", val=0x8000, size=512, filename=self.memory)
        return max(0, min(struct.unpack("<128I", pathlib.Path(self.memory).read_bytes())) - 1)

    def writes(self):
        before = self.confirmed()
        wait_until(lambda: self.confirmed() > before + 1, "the guest writes", PATIENCE, 0.05)

    def pull_plug(self):
        confirmed = self.confirmed()
        self.kill()
        return confirmed


class Moving:
    """Mixed into a DaemonTest."""

    def qemu(self, *argv):
        return run(*getattr(self, "wrapper", ()), *argv)

    def add_dirs(self, *names, **props):
        for name in names:
            self.d.add_dir(name, content="images,rootdir,iso,backup,snippets", **props)

    def write(self, volume, offset, length, seed=0):
        data = pathlib.Path(self.tmp, "data")
        data.write_bytes(random.Random(seed).randbytes(length))
        self.qemu("qemu-io", "-f", format_of(volume), "-c", f"write -s {data} {offset} {length}", self.d.path(volume))

    def disk(self, storage, fmt="raw", size=SIZE, vmid=100):
        volume = self.d.alloc(storage, vmid, size=str(size // 1024), format=fmt)
        self.write(volume, LOG + 512, 5 * MiB, volume)
        self.write(volume, size - 512, 512)
        return volume

    def read(self, volume, snapshot=None):
        out = pathlib.Path(self.tmp, "read")
        path = self.d.path(volume)
        own = self.d.get(self.d.at(volume.split(":")[0], "/path"), volume=volume, snapshot=snapshot)["path"] if snapshot else path
        self.qemu("qemu-img", "convert", "-U", *(["-l", f"snapshot.name={snapshot}"] if snapshot and own == path else []), own, out)
        return out.read_bytes()

    def same(self, found, expected):
        """A storage may round the size up."""
        self.assertTrue(found == expected.ljust(len(found), b"\0"), "the data differs")

    def snapshots(self, volume):
        """Gives the volume a history; {snapshot or None: its data}."""
        states = {}
        for i, name in enumerate(("older", "newer")):
            states[name] = self.read(volume)
            self.d.pvesm("snapshot", "add", volume, name)
            self.write(volume, LOG + i * MiB + 1024, 300 * 1024, name)
            self.qemu("qemu-io", "-f", format_of(volume), "-c", f"write -z {6 + 2 * i}M 2M", self.d.path(volume))
        return {**states, None: self.read(volume)}

    def has_states(self, volume, states):
        for name, data in states.items():
            self.same(self.read(volume, name), data)

    def route(self, volume):
        return self.d.at(volume.split(":")[0], f"/content/{volume}/move")

    def plan(self, volume, **params):
        return {row["storage"]: row for row in self.d.get(self.route(volume), **params)}

    def begin(self, volume, storage, **params):
        return self.d.post(self.route(volume), target_storage=storage, **params)

    def begin_slowly(self, volume, storage):
        """A move that is copying, and won't finish before release()."""
        upid = self.begin(volume, storage, bwlimit=1)
        wait_until(lambda: (s := self.d.get(self.d.task(upid) + "/status")).get("progress") or self.assertEqual(s["status"], "running", s),
                   "the copy begins", PATIENCE, 0.05)
        return upid

    def release(self, upid):
        self.d.put(self.d.task(upid), bwlimit=0)

    def move_all(self, volume, storage, **params):
        upid = self.begin(volume, storage, **params)
        self.d.wait_task(upid, 5 * PATIENCE)  # a move starts dozens of processes
        return [row["to"] for row in self.d.done(upid)]

    def move(self, volume, storage, **params):
        return self.move_all(volume, storage, **params)[0]

    def failure(self, upid):
        return self.d.wait_task(upid, PATIENCE)["exitstatus"]

    def marks(self):
        return {row["volume"]: row["state"] for row in self.d.get("/nodes/localhost/moves")}

    def is_leased(self, volume):
        return any(h["what"] == "lease" for h in self.d.get(self.d.at(volume.split(":")[0], "/holders"), volume=volume))

    def wait_settled(self):
        wait_until(lambda: not glob.glob(f"{self.d.root}/var/lib/storaged/moves/*.json"), "all moves are settled", PATIENCE, 0.05)

    def configure(self, *volumes):
        self.conf = pathlib.Path(write_conf(self.d, 100, "".join(f"virtio{i}: {v},size=12M\n" for i, v in enumerate(volumes))))

    def configured(self):
        return [line.split()[1].split(",")[0] for line in self.conf.read_text().splitlines() if line.startswith("virtio")]

    def start_guest(self, *volumes, **more):
        for volume in volumes:
            self.d.pvesm("activate", volume)
        return Writer(self, [self.d.path(v) for v in volumes], **more)

    def has_all(self, volume, confirmed, before):
        """The volume has each confirmed write, and the rest of what it had before."""
        data = self.read(volume)
        self.assertGreater(confirmed, 0)
        self.assertEqual([n for n in range(1, confirmed + 1) if data[512 * n:512 * (n + 1)] != struct.pack("<I", n) * 128], [], "lost writes")
        self.same(data[LOG:], before[LOG:])

    def runs_on(self, guest, volume, before):
        guest.writes()
        self.has_all(volume, guest.confirmed(), before)
        self.assertEqual(guest.qmp("query-jobs"), [])
        self.assertTrue(self.is_leased(volume))
