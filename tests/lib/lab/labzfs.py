# SPDX-License-Identifier: GPL-2.0-or-later
"""What the stories of zfspool and zfs share. Their storage is called tank, and is the dataset tank/data."""
import pathlib
import random
import struct

from tests.lib.lab.labcase import scaled
from tests.lib.lab.labguest import Guest
from tests.lib.lab.labtarget import SLOW, TargetStory

DISK = "tank:vm-100-disk-0"
FAULTS = [f"zfs.{point}" for point in ("alloc.created", "rollback.withdrawn", "free.withdrawn")]


class ZfsStory(TargetStory):
    """The class has SERVER, the machine with the pool."""
    STORAGE = "tank"

    def sh(self, script, n=1, timeout=5 * SLOW):
        return super().sh(script, n, timeout)

    def server(self, script):
        return self.sh(script, self.SERVER, 15 * SLOW)

    def check_empty(self):
        self.assertEqual(self.server("zfs list -Hro name -t all tank/data"), "tank/data")

    def write(self, volume, word):
        self.sh(f"pvesm activate {volume}; echo {word} | dd of=$(pvesm path {volume}) conv=sync,fsync,notrunc; pvesm deactivate {volume}")

    def read(self, volume, options=""):
        return self.sh(f"rm -f /run/out; pvesm export {volume} raw+size /run/out {options} > /dev/null 2>&1; tail -c +9 /run/out | head -1")

    def while_open(self, volume, command):
        return f"exec 3< $(pvesm path {volume}); {command}"

    def snapshots(self):
        self.sh("pvesm alloc tank 100 '' 4M")
        for word in "one", "two":
            self.write(DISK, word)
            self.sh(f"pvesm snapshot add {DISK} {word}")
        self.assertEqual(self.read(DISK, "--snapshot one"), "one")
        self.refused(f"pvesm snapshot rollback {DISK} one", "remove 'two' first")
        size = f"blockdev --getsize64 $(pvesm path {DISK})"
        self.sh(f"pvesm snapshot remove {DISK} two; pvesm activate {DISK}; pvesm resize {DISK} 8M")
        self.assertEqual(int(self.sh(size)), 8 << 20)
        self.sh(f"pvesm snapshot rollback {DISK} one")
        self.assertEqual((int(self.sh(size)), self.read(DISK)), (4 << 20, "one"))

    def nothing_needed_is_destroyed(self):
        for command in f"pvesm free {DISK}", f"pvesm snapshot rollback {DISK} one", f"pvesm deactivate {DISK}":
            self.refused(self.while_open(DISK, command), "open|in use")
        self.sh(f"pvesm deactivate {DISK}")
        self.server("zfs hold backup tank/data/vm-100-disk-0@one")
        self.refused(f"pvesm free {DISK}", "has a hold")
        self.server("zfs release backup tank/data/vm-100-disk-0@one; zfs clone tank/data/vm-100-disk-0@one tank/theirs")
        self.refused(f"pvesm free {DISK}", "has clones: tank/theirs")
        self.server("udevadm settle; zfs destroy tank/theirs")
        for name in "vm-100-a;b", "vm-100-$HOME", "vm-100-a%b":
            self.refused(f"pvesm alloc tank 100 '{name}' 1M", "invalid")

    def template_and_clone(self):
        base, clone = "tank:base-100-disk-0", "tank:base-100-disk-0/vm-101-disk-0"
        self.sh(f"pvesm template {DISK}; pvesm clone {base} 101")
        self.assertEqual([row["volid"] for row in self.data("list tank")], [base, clone])
        self.assertEqual(self.read(clone), "one")
        self.refused(f"pvesm free {base}", "clone")
        self.sh(f"pvesm free {clone}; pvesm free {base}")
        self.check_empty()

    def snapshots_move(self):
        """To the storage files, and back."""
        stream = pathlib.Path(self.lab.share, "random")
        stream.write_bytes(struct.pack("<Q", 2 << 20) + random.randbytes(2 << 20))
        self.sh(f"pvesm import {DISK} raw+size /share/random; pvesm snapshot add {DISK} old")
        self.write(DISK, "new")
        self.sh(f"pvesm move {DISK} files --delete 1; pvesm move files:100/vm-100-disk-0.qcow2 tank --delete 1")
        self.assertEqual(self.read(DISK), "new")
        self.sh(f"rm /run/out; pvesm export {DISK} raw+size /run/out --snapshot old; cmp /run/out /share/random; pvesm free {DISK}")
        self.check_empty()

    def guest_moves(self):
        guest = Guest(self, 1, 101, "tank", iops=2)
        self.refused(f"pvesm free {guest.volume()}", "101")
        self.sh("pvesm drain tank --to files; pvesm set tank --disable 0")
        self.assertRegex(guest.volume(), "^files:")
        self.sh("pvesm drain files --to tank; pvesm set files --disable 0")
        self.assertRegex(guest.volume(), "^tank:")
        self.tell("wrote", f"{guest.stop_and_check()} blocks, none lost")
        self.sh(f"rm {guest.conf}; pvesm free tank:vm-101-disk-0")

    def guests_group_stays_inactive(self):
        """The host would hold the disk open."""
        self.use_stock_udev_rules()
        self.sh(f"""echo 'activation {{ monitoring = 0 }}' > /etc/lvm/lvm.conf; pvesm alloc tank 100 '' 16M; pvesm activate {DISK}
                    vgcreate --dataalignment 1m inside $(readlink -f $(pvesm path {DISK})); lvcreate -an -Zn -l1 inside
                    pvesm deactivate {DISK}
                    pvesm activate {DISK}; udevadm trigger -w -c add -s block; udevadm settle""")
        self.assertNotIn("inside", self.sh("dmsetup ls"))
        self.sh(f"pvesm deactivate {DISK}; pvesm free {DISK}")

    def long_list(self, shell=""):
        """`shell` runs a command on the server, as Proxmox VE does."""
        def sizes():
            return {row["volid"]: row["size"] for row in self.data("list tank")}

        count = max(100, scaled(300))  # emulated, `zfs list` takes minutes for 1000
        self.server("zfs create -V 1M tank/data/vm-100-disk-0")
        self.server(f"seq {count} | xargs -P8 -I% zfs create -sV 1M -o volmode=none tank/data/vm-900-disk-%")
        begin, middle, end = map(int, self.sh(f"""date +%s%3N; pvesm list tank > /dev/null; date +%s%3N
            {shell} zfs list -Hp -d1 -t volume,filesystem -o name,volsize,origin,type,refquota tank/data > /dev/null; date +%s%3N""").split())
        self.server("date > /tank/data/written; zpool sync")
        again, done = map(int, self.sh("date +%s%3N; pvesm list tank > /dev/null; date +%s%3N").split())
        self.tell("time", f"{count} volumes: {middle - begin} ms, then {done - again} ms; `zfs list` {end - middle} ms")
        self.server("zfs set volsize=2M tank/data/vm-100-disk-0")
        self.assertEqual(sizes()[DISK], 2 << 20)
        self.server("zfs destroy tank/data/vm-900-disk-1")
        self.assertEqual(len(sizes()), count)
