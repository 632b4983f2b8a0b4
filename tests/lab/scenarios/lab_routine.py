#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: availability
"""Routine harms no guest on shared LVM: an upgrade, outages, reboots and a dead node, with the packages, systemd and default timeouts.

Node 3 runs two guests under HA: a witness on a raw disk, and QEMU on a thin one. The guard has each node's only watchdog.
The tests run in the order of their names. After one has failed, all nodes are switched off and on, so that the next has its own result.
LOCKING=dlm or LOCKING=sanlock runs them with that lock manager, which fails some (docs/dev/decisions/0079-no-lock-manager.md).
QDEVICE=1 runs them on a cluster of nodes 2 and 3, for which node 1 is only the quorum device.
"""
import contextlib
import os
import re
import struct
import time
from pathlib import Path

from tests.lab.labkit import cluster, net, node, san, systemd
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labfence import ALL
from tests.lib.lab.labha import HOST, PORT, HaWords, Witness
from tests.lib.releases import debs

LOCKING = os.environ.get("LOCKING", "none")
PACKAGES, UNITS = {"none": ("", ""),
                   "dlm": ("lvm2-lockd dlm-controld", "dlm lvmlockd lvmlocks"),
                   "sanlock": ("lvm2-lockd sanlock", "sanlock lvmlockd lvmlocks")}[LOCKING]
OURS = " ".join(f"/share/debs/storaged{part}_*.deb" for part in ("", "-pvesm", "-clusterfs", "-iscsi", "-lvm"))
SLOW, RECOVERY = 900, 180
RAW, THIN, SPARE = "vm-100-disk-0", "vm-101-disk-0.qcow2", "vm-102-disk-0"

HAS_DEVICE = os.environ.get("QDEVICE") == "1"
MEMBERS = ALL[1:] if HAS_DEVICE else ALL
FIRST = MEMBERS[0]
DEVICE = "device {\nmodel: net\nvotes: 1\nnet {\nhost: 10.77.1.1\nalgorithm: ffsplit\ntls: off\n}\n}\n" if HAS_DEVICE else ""
FAILOVER_SECONDS = 30
if HAS_DEVICE:
    FAILOVER_SECONDS += 30  # Corosync may wait that long for the device (sync_timeout), and the watchdog has to allow for it
    PACKAGES += " corosync-qdevice"
    UNITS += " corosync-qdevice"

COROSYNC = ("totem {\nversion: 2\ncluster_name: lab\n}\nquorum {\nprovider: corosync_votequorum\n" + DEVICE + "}\nnodelist {\n"
            + "".join(f"node {{\nname: n{n}\nnodeid: {n}\nring0_addr: 10.77.1.{n}\n}}\n" for n in MEMBERS) + "}\n")
GUESTS = {"raw": f"/share/bin/witness %n /dev/ibm/{RAW} {HOST} {PORT}\nStandardError=append:/share/raw-%H.errors",
          "thin": "/usr/bin/qemu-system-x86_64 -M pc -accel tcg,tb-size=16 -m 16 -nodefaults -display none -boot a -name thin"
                  f" -drive if=floppy,format=raw,readonly=on,file=/share/thin.img -drive if=virtio,format=qcow2,cache=none,file=/dev/ibm/{THIN}"
                  " -chardev file,id=line,append=on,path=/share/thin-%H.errors -serial chardev:line -qmp unix:/run/thin.qmp,server=on,wait=off"}
UNIT = """[Unit]
After=storaged.service storaged-ha-leave.service
Before=storaged-ha-shutdown.service

[Service]
ExecStartPre=/usr/sbin/pvesm ha-gate %n
ExecStart={command}
"""
SET_UP = f"""set -e
cat > /etc/corosync/corosync.conf
cp -r /share/units/* /etc/systemd/system
echo force-unsafe-io > /etc/dpkg/dpkg.cfg.d/lab
echo InitiatorName=iqn.2026-01.lab:$(hostname) > /etc/iscsi/initiatorname.iscsi
echo options softdog nowayout=0 > /etc/modprobe.d/softdog.conf
echo softdog >> /etc/modules
modprobe softdog
systemctl mask wdmd  # it would take the only watchdog from HA
mkdir -p /var/log/journal
{systemd.APT} install --no-install-recommends {OURS} {PACKAGES} {" ".join(p + "-" for p in ("lvm2-lockd", "dlm-controld") if p not in PACKAGES)}
systemctl enable --now corosync clusterfs multipathd iscsid.socket open-iscsi {UNITS}
systemctl restart storaged
sync
"""


class Routine(HaWords, LabCase):
    KIND = "ro"
    UP = ("--systemd", "full", "--nodes", "3", "--luns", "1", "--size", "4096")
    guests = ("raw.service",)
    is_sound = True

    @classmethod
    def bring_up(cls):
        packages, told = debs.current(), super().bring_up()
        systemd.share(cls.lab, packages, "debs")
        cls.share, cls.n_read = Path(cls.lab.share), {}
        (cls.share / "units").mkdir()
        for name, command in GUESTS.items():
            (cls.share / f"units/{name}.service").write_text(UNIT.format(command=command))
        sector = bytearray((cls.share / "filler.img").read_bytes())
        struct.pack_into("<IHBB", sector, 502, 20000, 1, 0, 6)  # 384 KiB/s
        (cls.share / "thin.img").write_bytes(sector)
        cls.witness = Witness()
        cls.witness.listen(cls.lab)
        return told

    def until(self, n, script, seconds=RECOVERY):
        said = []

        def works():
            status, text = self.on(n, f"exec 2>&1; {script}", timeout=seconds)
            said[:] = [text]
            return status == 0
        try:
            wait_until(works, f"n{n}: {script}", seconds, 3)
        except AssertionError as e:
            self.fail(f"{e}: {said[0]}")

    def wait_guests(self, n=3):
        """Both write on that node. Gives the raw one's copy, and the process of the other."""
        (raw,) = self.wait_writers(time.monotonic(), lambda on: on == f"n{n}", RECOVERY)
        writes = f"awk '{{print $5}}' /sys/block/$(basename $(realpath /dev/ibm/{THIN}))/stat"
        self.until(n, f"before=$({writes}) && sleep 2 && [ $({writes}) -gt $((before + 2)) ]")
        return raw, self.must(n, "pidof qemu-system-x86_64")

    def wait_well(self):
        """Both guests write on node 3, and each node could start another."""
        self.wait_guests()
        for n in MEMBERS:
            self.until(n, f"pvesm activate ibm:{SPARE} && pvesm deactivate ibm:{SPARE}")

    def power_cycle(self):
        net.heal(self.lab)
        for n in filter(lambda n: node.is_up(self.lab, n), ALL):
            self.on(n, "journalctl --sync; sync /etc /var", timeout=60)
        for n in ALL:
            self.lab.kill(node.name(n))
        cluster.on_all(ALL, lambda n: cluster.boot(self.lab, n))
        self.wait_well()

    def fences(self):
        return self.must(FIRST, "grep -o '\"fences\":[1-9][0-9]*' /etc/pve/priv/storaged/ha/nodes/*.json || true")

    def take_errors(self):
        """The beginning of what each guest has reported since the last call."""
        found = {}
        for path in self.share.glob("*.errors"):
            text = path.read_text()
            found[path.stem], self.n_read[path] = text[self.n_read.get(path, 0):][:60], len(text)
        return {name: text for name, text in found.items() if text}

    def check_harm(self):
        self.assertEqual([n for n in ALL if not node.is_up(self.lab, n)], [], "nodes that were reset")
        self.assertEqual(self.take_errors(), {}, "errors of the guests' disks")

    @contextlib.contextmanager
    def step(self):
        if not self.is_sound:
            self.power_cycle()
            self.take_errors()
        type(self).is_sound = False
        yield
        self.assertEqual(self.take_errors(), {})
        type(self).is_sound = True

    @contextlib.contextmanager
    def harmless(self, stops_guests=False):
        """No node is reset or fenced, no guest sees an error, and no command is needed afterwards."""
        with self.step():
            fences, (raw, qemu) = self.fences(), self.wait_guests()
            raw.longest_stall = 0
            yield
            begun = time.monotonic()
            try:
                wait_until(lambda: self.check_harm() or self.witness.writer("raw.service", begun), "the raw guest writes", RECOVERY, 1)
                self.wait_well()
            finally:
                self.check_harm()
            self.tell("after", f"all is well after {time.monotonic() - begun:.0f} s; the thin disk has {self.thin_mib()} MiB")
            self.assertEqual(self.fences(), fences)
            if not stops_guests:
                self.tell("after", f"the longest pause between two writes was {raw.longest_stall:.1f} s")
                self.assertEqual(self.wait_guests(), (raw, qemu), "the guests were restarted")

    def thin_mib(self):
        return int(self.must(3, f"blockdev --getsize64 /dev/ibm/{THIN}")) >> 20

    def test_1_installation(self):
        if HAS_DEVICE:
            self.must(1, f"{systemd.APT} install --no-install-recommends corosync-qnetd && systemctl enable --now corosync-qnetd", timeout=SLOW)
        cluster.on_all(MEMBERS, lambda n: self.must(n, SET_UP, stdin=COROSYNC.encode(), timeout=SLOW))
        self.until(FIRST, "pvesm doctor --all", SLOW)
        self.until(FIRST, f"pvesm add iscsi array --portal {net.PORTALS[0]} --portals {net.PORTALS[2]} --target {san.TARGET} --content none")
        self.until(FIRST, f"pvesm lun allow {san.wwid(1)} && pvesm lun scan")
        self.until(FIRST, f"pvesm vg add {san.wwid(1)} --vgname ibm --locking {LOCKING}")
        self.until(FIRST, "pvesm add lvm ibm --vgname ibm --shared 1 --thin 1 --thin-step 8")
        for vmid, words in (100, "4M --format raw"), (101, "8G"), (102, "4M --format raw"):
            self.until(FIRST, f"pvesm alloc ibm {vmid} '' {words}")
        self.must(FIRST, "cat > /etc/pve/cluster.cfg", stdin=b"fencing: auto\nwatchdog: /dev/watchdog1\n")
        self.until(FIRST, "ha-manager groupadd home --nodes n3:2,n2:1")
        for name, volume in zip(GUESTS, (RAW, THIN), strict=True):
            self.until(FIRST, f"ha-manager add unit:{name}.service --accept-softdog --group home --volumes ibm:{volume}")
        self.wait_well()
        self.refused(2, f"pvesm activate ibm:{RAW}", "n3")
        cluster.on_all(ALL, lambda n: self.must(n, "sync"))

    def test_2_upgrade_of_the_node_with_the_guests(self):
        with self.harmless():
            self.must(3, f"{systemd.APT} install --reinstall corosync lvm2 multipath-tools {PACKAGES} {OURS}", timeout=SLOW)

    def test_3_no_cluster_network_for_60_s(self):
        with self.harmless():
            self.fault("split", *ALL)
            time.sleep(60)
            self.fault("heal")

    def test_4_no_san_for_90_s(self):
        with self.harmless():
            for state, seconds in ("down", 90), ("up", 0):
                for n in ALL:
                    for fabric in 2, 3:
                        net.link(self.lab, n, fabric, state)
                time.sleep(seconds)

    def test_5_the_thin_disk_grows(self):
        with self.harmless():
            before = self.thin_mib()
            wait_until(lambda: self.thin_mib() > before, "an extension", SLOW, 5)
        self.assertNotIn("unused room", self.must(3, "journalctl -u storaged"), "the guest has trimmed nothing")

    def test_6_one_node_reboots(self):
        with self.harmless(stops_guests=True):
            systemd.power_off(self.lab, 3, "reboot")
            cluster.boot(self.lab, 3)

    def test_7_all_shut_down_and_start_again(self):
        with self.harmless(stops_guests=True):
            cluster.on_all(ALL, lambda n: systemd.power_off(self.lab, n))
            cluster.on_all(ALL, lambda n: cluster.boot(self.lab, n))

    def test_8_a_node_dies(self):
        with self.step():
            since, begun = float(self.must(2, "date +%s.%N")), time.monotonic()
            node.power_cut(self.lab, 3)
            raw, _ = self.wait_guests(2)
            for n in MEMBERS[:-1]:
                log = self.must(n, f"journalctl -o short-unix -S @{since:.0f} -u storaged -u raw -u thin")
                for at, text in re.findall(r"^([\d.]+) .*?: (.*)", log, re.M):
                    self.tell("during", f"{float(at) - since:5.1f} s n{n} {text[:130]}")
            self.tell("after", f"the raw guest writes on n2 after {raw.first_write - begun:.1f} s")
        self.assertLess(raw.first_write - begun, FAILOVER_SECONDS)


if __name__ == "__main__":
    main()
