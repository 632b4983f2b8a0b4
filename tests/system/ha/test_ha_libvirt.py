#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""High availability of libvirt guests: three nodes, each with a real libvirtd, and a guest that counts on a shared disk."""
import base64
import contextlib
import fcntl
import hashlib
import json
import os
import re
import signal
import subprocess
import tempfile
import time
import zlib
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.lib.base.harness import REPO, main, needs_program, run
from tests.lib.guests.qemuguest import counts
from tests.lib.ha.hacase import process_state
from tests.lib.ha.halibvirt import LibvirtCase, Published
from tests.lib.storage.hangfs import HangFs


class Libvirt(LibvirtCase):
    def setUp(self):
        self.dead = HangFs(self.enterContext(tempfile.TemporaryDirectory()) + "/dead")  # before the nodes, which have their own mounts
        self.addCleanup(self.dead.close)
        super().setUp()

    def ha(self, *words, check=True):
        return self.witness().d.pvesm("ha", *words, check=check)

    def add(self):
        self.guests["web"] = self.disk
        self.ha("add", "vm:web")
        self.wait_runs("web", self.n1)

    def wait_stopped(self):
        self.wait(lambda: self.record("web").get("state") == "stopped" and not self.running("web"), "web is stopped")

    def wait_only_on(self, n):
        self.wait(lambda: [m for m in self.nodes if m.is_on and m.has("web")] == [n], f"only {n.name} has the definition")
        self.wait(lambda: self.holders() == [n.name], f"only {n.name} holds the disk")

    def holders(self):
        d = self.witness().d
        return [r["node"] for r in d.get(d.at(self.volid.split(":")[0], "/holders"), volume=self.volid) if r["what"] == "lease"]

    def use_qcow2(self):
        self.volid = self.n1.d.alloc("shared", 100, size="1M", format="qcow2")
        self.disk = self.n1.d.path(self.volid)
        xml = Path(self.tmp, "web.xml")
        self.n1.virsh("undefine", "web")
        xml.write_text(xml.read_text().replace("type='raw' cache", "type='qcow2' cache").replace("vm-100-disk-0.raw", Path(self.disk).name))
        self.n1.virsh("define", xml)

    def add_storage(self, name):
        Path(self.tmp, name).mkdir()
        self.n1.d.post("/storage", type="dir", storage=name, path=os.path.join(self.tmp, name), shared=1, content="images")

    def edit(self, n, pattern, text):
        xml = Path(self.tmp, "edited.xml")
        xml.write_text(re.sub(pattern, text, n.virsh("dumpxml", "--inactive", "web").out, flags=re.S))
        n.virsh("define", xml)

    def test_a_guest_with_a_watchdog_is_paused_before_it_is_frozen(self):
        self.edit(self.n1, "<disk .*</disk>", "<watchdog model='ib700' action='pause'/>")  # without a volume, n1 is not reset
        Path(self.n1.pve, "cluster.cfg").write_text("fencing: auto\nwatchdog-timeout: 10\n")
        self.ha("add", "vm:web")
        self.wait(lambda: self.results(self.n1, "hastart"), "it runs")
        for n in self.nodes:
            n.stop_network()
        self.wait(lambda: not self.n1.runs("web"), "it is frozen")
        self.assertIn("<domstatus state='paused'", self.status(self.n1))
        self.n1.d.kill()
        self.n1.start()
        for n in self.nodes:
            n.start_network()
        self.wait(lambda: "<domstatus state='running' reason='unpaused'" in self.status(self.n1), "it is resumed")
        self.n1.virsh("qemu-monitor-command", "web", "--hmp", "o /b 0x443 0xe")  # starts its watchdog
        self.wait(lambda: "libvirt has halted it" in str(self.n1.d.get("/nodes/n1/problems")), "a halted guest is reported")

    # Guarantee: availability
    def test_what_other_nodes_lack_is_reported_and_uses_no_try(self):
        run("ip", "-n", "n1", "link", "add", "vlan20", "up", "type", "bridge")
        self.add()
        self.ha("set", "vm:web", "--max_restart", "0", "--max_relocate", "0")
        plain = self.n1.virsh("dumpxml", "--inactive", "web").out
        for text, more in (("no network filter 'strict'", "<interface type='ethernet'><filterref filter='strict'/></interface></devices>"),
                           ("gone.iso", f"<disk device='cdrom'><source file='{self.images}/gone.iso'/><target dev='hdc'/></disk></devices>"),
                           ("/srv/gone", "<filesystem><source dir='/srv/gone'/><target dir='x'/></filesystem></devices>"),
                           ("address 10.77.0.1", "<serial type='tcp'><source mode='bind' host='10.77.0.1' service='4555'/></serial></devices>"),
                           ("/srv/logs", "<serial type='file'><source path='/srv/logs/web'/></serial></devices>"),
                           ("/dev/ttyGone", "<serial type='dev'><source path='/dev/ttyGone'/></serial></devices>"),
                           ("only 0 MiB", "</devices><memoryBacking><hugepages><page size='1' unit='G'/></hugepages></memoryBacking>"),
                           ("no NUMA node 60", "</devices><numatune><memory nodeset='60'/></numatune>"),
                           ("no processor 1000", "</devices><cputune><vcpupin vcpu='0' cpuset='1000'/></cputune>")):
            self.edit(self.n1, "^.+", plain.replace("</devices>", more))
            self.wait(lambda text=text: text in self.ha("plan").out, "the plan says: " + text)
        self.edit(self.n1, "^.+", re.sub("<graphics.*</graphics>", f"<graphics type='vnc' listen='{self.n1.ip}'/>", plain, flags=re.S))
        self.wait(lambda: f"address {self.n1.ip}" in self.ha("plan").out, "the plan names the address of the console")
        self.edit(self.n1, "^.+", plain)
        self.edit(self.n1, "</os>", "<kernel>/boot/only-here</kernel></os>")
        self.wait(lambda: "there is no file '/boot/only-here'" in self.ha("plan").out, "the plan names the file")
        self.edit(self.n1, "<kernel>.*</kernel>(.*)</devices>",
                  r"\1<interface type='bridge'><source bridge='vlan20'/><model type='virtio'/><rom enabled='no'/></interface></devices>")
        self.wait(lambda: "no bridge or interface 'vlan20'" in self.ha("plan").out, "the plan names the bridge")
        run("ip", "-n", "n2", "link", "add", "vlan20", "up", "type", "bridge")
        self.wait(lambda: "vlan20" not in self.ha("plan").out, "n2 could run it")
        run("ip", "-n", "n2", "link", "delete", "vlan20")
        self.wait(lambda: "vlan20" in self.ha("plan").out, "n2's change is noticed")
        self.n1.wait_unlocked()
        self.n1.lose_power()
        self.wait(lambda: re.search("can't run it.*vlan20", self.ha("status").out, re.S), "both have tried")
        run("ip", "-n", "n2", "link", "add", "vlan20", "up", "type", "bridge")
        self.wait_runs("web", self.n2)

    # Guarantee: availability
    def test_a_volume_that_appears_late_costs_neither_autostart_nor_ha_a_try(self):
        away = self.disk + ".away"
        self.n1.virsh("autostart", "web")
        self.n1.d.stop()
        Path(self.n1.root, "run/storaged/autostart.json").unlink()
        os.rename(self.disk, away)
        self.n1.start()
        self.wait(lambda: "has no volume" in self.n1.d.log, "autostart has tried")
        os.rename(away, self.disk)
        self.wait(lambda: "started, because it has autostart" in self.n1.d.log, "autostart has tried again")
        self.add()
        self.ha("set", "vm:web", "--max_relocate", "0")  # its early end counts as one failure
        os.rename(self.disk, away)
        os.kill(self.n1.pid_of("web"), signal.SIGKILL)
        self.wait(lambda: "can't run it" in self.ha("status").out and self.record("web").get("state") == "stopped", "no node sees the disk")
        os.rename(away, self.disk)
        self.wait_runs("web", *self.nodes)

    # Guarantee: availability
    def test_a_lock_of_virtlockd_uses_no_try(self):
        space = Path(self.tmp, "lockspace")
        space.mkdir()
        self.n1.libvirtd.stop()
        with Path(self.n1.root, "etc/libvirt/qemu.conf").open("a", encoding="ascii") as f:
            f.write('lock_manager = "lockd"\n')
        Path(self.n1.root, "etc/libvirt/qemu-lockd.conf").write_text(f'file_lockspace_dir = "{space}"\n')
        lockd = self.enterContext(subprocess.Popen([*self.n1.libvirtd.argv[:-3], "virtlockd"], stderr=subprocess.DEVNULL))
        self.addCleanup(lockd.kill)
        self.n1.libvirtd.start()
        with (space / hashlib.sha256(self.disk.encode()).hexdigest()).open("w") as lock:
            fcntl.lockf(lock, fcntl.LOCK_EX, 1)
            self.ha("add", "vm:web", "--max_restart", "0", "--max_relocate", "0")
            self.wait(lambda: len(self.results(self.n1, "hastart")) > 1, "it is tried again")
            self.assertIn("Lockspace", self.results(self.n1, "hastart")[0])
        self.wait(lambda: "OK" in self.results(self.n1, "hastart"), "it runs")

    def test_a_start_waits_for_a_move_and_for_a_restore(self):
        self.add_storage("other")
        with open(self.disk, "ab") as f:
            f.write(os.urandom(4 << 20))
        self.ha("add", "vm:web", "--state", "stopped", "--max_restart", "0", "--max_relocate", "0")
        self.wait(lambda: self.record("web").get("guarded"), "it is adopted")
        with ThreadPoolExecutor() as pool:
            move = pool.submit(self.n1.d.pvesm, "move", self.volid, "other", "--bwlimit", "8", timeout=600)
            self.wait(lambda: self.holders() == ["n1"], "the move has begun")
            self.ha("set", "vm:web", "--state", "started")
            self.wait(lambda: len(self.results(self.n1, "hastart")) > 1, "the start waits")
            for task in self.n1.d.get("/nodes/n1/tasks", source="active"):
                self.n1.d.pvesm("task", "limit", task["upid"], "0", check=False)
            move.result()
        self.wait(lambda: "OK" in self.results(self.n1, "hastart"), "it runs")
        self.n1.virsh("save", "web", self.images / "web.saved")
        self.wait(lambda: "run virsh restore" in self.ha("status").out, "HA waits")
        self.n1.virsh("restore", self.images / "web.saved")
        self.wait_reported()

    def test_a_guest_that_ends_while_libvirtd_is_down_starts_elsewhere(self):
        self.add()
        self.wait(lambda: self.results(self.n1, "hastart"), "its start has ended")
        self.ha("set", "vm:web", "--max_relocate", "0")
        self.n1.libvirtd.kill()
        self.n1.d.stop()
        self.n1.start()
        Path(self.n1.root, "etc/default").mkdir(exist_ok=True)
        Path(self.n1.root, "etc/default/libvirt-guests").write_text("SHUTDOWN_TIMEOUT=1\n")
        self.wait(lambda: self.ha("relocate", "vm:web", "n2", check=False).rc == 0, "n1 is back")
        self.wait(lambda: self.results(self.n1, "hastop"), "it can't be asked to shut down")
        self.wait_runs("web", self.n1)
        self.wait_reported()
        os.kill(self.n1.pid_of("web"), signal.SIGKILL)
        self.wait_runs("web", self.n2, self.n3)

    def test_a_guest_that_ends_while_libvirtd_hangs_starts_elsewhere(self):
        self.add()
        self.wait_reported()
        self.n1.libvirtd.process.send_signal(signal.SIGSTOP)
        os.kill(self.n1.pid_of("web"), signal.SIGKILL)
        self.within(3, lambda: self.wait(lambda: "(n1, started)" not in self.ha("status").out, "its end is shown"))
        self.within(30, lambda: self.wait(lambda: self.n2.runs("web") or self.n3.runs("web"), "it runs again"))

    def test_a_lost_lock_in_the_hook_costs_neither_autostart_nor_ha_a_try(self):
        self.n1.virsh("autostart", "web")
        self.n1.d.stop()
        Path(self.n1.root, "run/storaged/autostart.json").unlink()
        self.n1.start(env={"STORAGED_FAULTS": "lease.before-write=error:116@1"})
        self.wait(lambda: "started, because it has autostart" in self.n1.d.log, "autostart has tried again")
        self.assertIn("can't start all guests with autostart yet: guest web", self.n1.d.log)
        self.n1.virsh("destroy", "web")
        self.wait(lambda: not self.holders(), "its lease has ended")
        self.n1.d.stop()
        self.n1.start(env={"STORAGED_FAULTS": "lease.before-write=error:116@1"})
        self.wait(lambda: self.ha("add", "vm:web", "--max_restart", "0", "--max_relocate", "0", check=False).rc == 0, "it is a resource")
        self.wait(lambda: "OK" in self.results(self.n1, "hastart"), "HA has tried again")
        self.assertEqual(len(self.results(self.n1, "hastart")), 2)

    @needs_program("swtpm_setup")
    def test_uefi_variables_and_the_tpm_follow_the_guest(self):
        def files(n):
            return Path(n.root, "var/lib/libvirt/qemu/nvram/web_VARS.fd"), Path(n.root, f"var/lib/libvirt/swtpm/{uuid}/tpm2/tpm2-00.permall")

        def mark(n, text):
            with files(n)[0].open("r+b") as f:
                f.seek(0xd000)  # far behind the last variable
                f.write(text)

        def published():
            firmware = json.loads(Path(self.n2.pve, f"priv/storaged/domains/{uuid}.json").read_text()).get("firmware", {})
            return [zlib.decompress(base64.b64decode(text)) for text in firmware.values()]

        def check(n, text):
            self.wait(lambda: n.runs("web") and self.results(n, "hastart"), f"it runs on {n.name}")
            self.assertIn(text, files(n)[0].read_bytes())
            self.assertIn(certificate, files(n)[1].read_bytes())
        uuid = self.n1.virsh("domuuid", "web").out.strip()
        run("mkdir", "-m", "777", self.n1.libvirtd.top + "/lib/swtpm-localca")
        self.edit(self.n1, "<os>(.*)</devices>",
                  r"<os firmware='efi'>\1<tpm model='tpm-crb'><backend type='emulator' version='2.0'/></tpm></devices>")
        self.n1.virsh("start", "web", "--paused")
        self.cli_refused(self.n1.d.pvesm("guest", "migrate", "web", "n2", "--online", check=False), text="resume it first")
        certificate = re.search(b"swtpm-localca.{400}", files(self.n1)[1].read_bytes(), re.S)[0]
        self.ha("add", "vm:web")
        self.wait(lambda: self.record("web").get("state") == "started", "it is adopted")
        mark(self.n1, b"first")
        self.wait(lambda: published() == [file.read_bytes() for file in files(self.n1)], "a change is copied")
        self.n1.wait_unlocked()
        self.n1.lose_power()
        check(self.n2, b"first")
        self.n1.power_on()
        self.ha("crm-command", "stop", "vm:web", "0")
        self.wait_stopped()
        mark(self.n2, b"second")
        self.wait(lambda: self.ha("relocate", "vm:web", "n1", check=False).rc == 0, "n1 is back")
        self.wait(lambda: self.record("web").get("owner") == "n1", "it is relocated")
        self.ha("set", "vm:web", "--state", "started")
        check(self.n1, b"second")

    def test_uefi_variables_in_a_crowded_cluster_directory(self):
        self.edit(self.n1, "<os>", "<os firmware='efi'>")
        Path(self.n1.root, "var/lib/libvirt/qemu/nvram/web_VARS.fd").write_bytes(os.urandom(256 << 10))
        self.ha("add", "vm:web", "--state", "stopped", "--max_restart", "0", "--max_relocate", "0")
        record = Path(self.n1.pve, f"priv/storaged/domains/{self.n1.virsh('domuuid', 'web').out.strip()}.json")
        self.wait(lambda: self.record("web").get("guarded"), "it is adopted")
        for i in range(127):
            record.with_name(f"{i}.json").write_bytes(bytes(1 << 20))
        record.with_name("rest.json").write_bytes(bytes(450 << 10))  # leaves room for all but a second copy
        self.ha("relocate", "vm:web", "n2")
        self.wait(lambda: self.record("web").get("owner") == "n2", "it is relocated")
        self.ha("set", "vm:web", "--state", "started")
        self.wait(lambda: self.results(self.n2, "hastart") == ["OK"], "it starts")
        self.ha("crm-command", "stop", "vm:web", "0")
        self.wait_stopped()
        variables, newer = Path(self.n2.root, "var/lib/libvirt/qemu/nvram/web_VARS.fd"), os.urandom(256 << 10)
        variables.write_bytes(newer)
        self.wait(lambda: "with old UEFI variables" in str(self.n2.d.get("/nodes/n2/problems")), "the old copy is reported")
        self.ha("set", "vm:web", "--state", "started")
        self.wait(lambda: self.results(self.n2, "hastart") == ["OK"] * 2, "it starts again")
        self.assertEqual((json.loads(record.read_text())["node"], variables.read_bytes()[-64:]), ("n1", newer[-64:]))
        for i in range(4):
            record.with_name(f"{i}.json").unlink()
        self.wait(lambda: "with old UEFI variables" not in str(self.n2.d.get("/nodes/n2/problems")), "it is copied")
        with Path(self.n2.root, "var/lib/libvirt/qemu/nvram/web_VARS.fd").open("ab") as f:
            f.write(os.urandom(256 << 10))
        self.wait(lambda: "TPM state to the cluster: the copies" in self.n2.d.log, "the rest is kept for the leases")
        self.assertLess(record.stat().st_size, 400 << 10)

    def test_uefi_variables_that_are_too_large_deleted_or_behind_a_link(self):
        uuid = self.n1.virsh("domuuid", "web").out.strip()
        record = Path(self.n1.pve, f"priv/storaged/domains/{uuid}.json")
        self.edit(self.n1, "<os>", "<os firmware='efi'>")
        file, link = (Path(n.root, "var/lib/libvirt/qemu/nvram/web_VARS.fd") for n in (self.n1, self.n2))
        file.write_bytes(os.urandom(2 << 20))
        self.cli_refused(self.ha("add", "vm:web", check=False), text="too large")
        file.write_bytes(b"older")
        self.ha("add", "vm:web", "--state", "stopped")
        self.wait(lambda: self.record("web").get("guarded"), "it is adopted")
        file.unlink()
        self.wait(lambda: not json.loads(record.read_text())["firmware"].get("nvram"), "the reset is published")
        self.assertFalse(file.exists())
        file.write_bytes(b"older")
        Path(self.n2.pve, "shared.fd").write_bytes(b"newer")
        link.symlink_to(Path(self.n2.pve, "shared.fd"))
        self.ha("relocate", "vm:web", "n2")
        self.wait(lambda: json.loads(record.read_text())["node"] == "n2", "n2 has taken it over")
        self.assertEqual(link.read_bytes(), b"newer")
        self.wait(lambda: not self.n1.has("web"), "n1 has undefined it")
        self.assertIn(self.disk, Path(self.n1.root, f"var/lib/storaged/ha-definitions/vm:web.{uuid}.xml").read_text())

    def test_local_iso_images_and_a_hung_libvirtd_do_not_keep_a_guest_from_ha(self):
        images = [Path(self.tmp, "windows.iso"), Path(self.tmp, "own/template/iso/drivers.iso")]
        images[1].parent.mkdir(parents=True)
        self.n1.d.post("/storage", type="dir", storage="own", path=os.path.join(self.tmp, "own"), content="iso", nodes="n1")
        for image, slot in zip(images, ("hdc", "hdd")):
            image.write_bytes(bytes(1 << 20))
            self.n1.virsh("attach-disk", "web", str(image), slot, "--type", "cdrom", "--config")
        self.n1.virsh("start", "web")
        self.n2.libvirtd.process.send_signal(signal.SIGSTOP)
        self.add()
        self.n1.wait_unlocked()
        self.n1.lose_power()
        for image in images:
            image.unlink()
        images[0].symlink_to(self.dead.path + "/windows.iso")
        self.dead.hang()
        self.addCleanup(self.dead.resume)
        heir = self.wait_runs("web", self.n3)
        self.dead.resume()
        images[0].unlink()
        self.n2.libvirtd.process.send_signal(signal.SIGCONT)
        images[0].write_bytes(bytes(1 << 20))
        heir.virsh("attach-disk", "web", str(images[0]), "vdb", "--config")
        self.n1.power_on()
        self.wait(lambda: "windows.iso' is not on a shared storage" in self.ha("plan").out, "a local disk ties it, although all have that path")

    def test_snapshots_and_checkpoints_follow_a_guest_that_is_relocated(self):
        self.use_qcow2()
        self.n1.virsh("snapshot-create-as", "web", "first")
        self.n1.virsh("snapshot-create-as", "web", "second")
        self.n1.virsh("snapshot-current", "web", "first")
        record = Path(self.n2.pve, "priv/storaged/domains", self.n1.virsh("domuuid", "web").out.strip() + ".json")
        self.wait(record.exists, "a guest without HA is published, too")
        self.add()
        del self.guests["web"]  # the target's QEMU runs beside the source's
        self.ha("migrate", "vm:web", "n2")
        self.wait_only_on(self.n2)
        self.wait(lambda: json.loads(record.read_text())["node"] == "n2", "n2 has taken it over")
        Path(self.n2.root, "etc/default").mkdir(exist_ok=True)
        Path(self.n2.root, "etc/default/libvirt-guests").write_text('#SHUTDOWN_TIMEOUT=300\n export SHUTDOWN_TIMEOUT="2"\n')
        self.ha("set", "vm:web", "--state", "stopped")
        self.wait_stopped()
        task, = self.n2.d.get("/nodes/n2/tasks", typefilter="hastop", source="all")
        self.assertIn("within 2 s", str(self.n2.d.get(f"/nodes/n2/tasks/{task['upid']}/log")))
        self.n1.libvirtd.kill()  # so the guest returns before another node has published it
        for old, new in ((self.n2, self.n1), (self.n1, self.n2), (self.n2, self.n3)):
            self.wait(lambda new=new: self.ha("relocate", "vm:web", new.name, check=False).rc == 0, "it may move")
            self.wait(lambda old=old, new=new: not old.has("web") and (new is self.n1 or new.has("web")), "it has moved")
        self.ha("set", "vm:web", "--state", "started")
        self.wait(lambda: self.results(self.n3, "hastart"), "it runs")
        self.assertEqual(self.n3.virsh("snapshot-list", "web", "--name").out.split(), ["first", "second"])
        self.assertEqual(self.n3.virsh("snapshot-current", "web", "--name").out.strip(), "first")
        self.ha("crm-command", "stop", "vm:web", "0")
        self.wait_stopped()
        self.ha("remove", "vm:web")
        self.n3.virsh("undefine", "web", "--snapshots-metadata")
        self.wait(lambda: not record.exists(), "the copy goes with the definition")

    def test_large_snapshots_follow_the_guest_and_too_large_ones_keep_it_on_its_node(self):
        def snapshot(n, name, text):
            Path(self.tmp, "snapshot.xml").write_text(f"<domainsnapshot><name>{name}</name><description>{text}</description></domainsnapshot>")
            n.virsh("snapshot-create", "web", Path(self.tmp, "snapshot.xml"))
        self.use_qcow2()
        for day in range(5):
            snapshot(self.n1, f"day{day}", "its devices " * 40000)
        self.ha("add", "vm:web", "--state", "stopped")
        self.wait(lambda: self.ha("relocate", "vm:web", "n2", check=False).rc == 0, "it is adopted")
        self.wait(lambda: not self.n1.has("web") and self.n2.virsh("snapshot-list", "web", check=False).out.count("day") == 5, "all have moved")
        self.assertEqual(sum(file.read_text().count("<name>day") for file in Path(self.n1.root, "var/lib/storaged/ha-definitions").iterdir()), 9)
        snapshot(self.n2, "noise", os.urandom(900 << 10).hex())
        self.wait(lambda: "without its snapshots" in str(self.n2.d.get("/nodes/n2/problems")), "the overflow is reported")
        self.ha("relocate", "vm:web", "n3")
        self.wait(lambda: "would lose its snapshots and checkpoints, for" in self.n2.d.log, "n2 keeps it")

    def test_a_stranded_guest_starts_once_its_disk_is_free(self):
        def stranded():
            return [(g["id"], g["node"]) for g in self.n2.d.get("/cluster/guests/stranded")]

        def recover():
            return self.n2.d.pvesm("guest", "recover", "web", check=False)

        self.n2.d.stop()
        self.n2.start("--gone-after", "1")
        self.n1.virsh("start", "web")
        self.wait(lambda: all(any(Path(self.n2.pve, "priv/storaged").glob(kind + "/*")) for kind in ("domains", "definitions")), "it is published")
        self.assertIn("no offline node", recover().err)
        self.n1.wait_unlocked()
        self.n1.lose_power()
        self.wait(lambda: stranded() == [("web", "n1")], "it is listed")
        self.assertIn("may still write", recover().err)
        self.assertEqual((self.n2.has("web"), stranded()), (False, [("web", "n1")]))
        self.wait(lambda: self.n2.d.pvesm("activate", self.volid, "--force", check=False).rc == 0, "n1 counts as gone")
        self.n2.d.pvesm("guest", "recover", "web")
        self.assertTrue(self.n2.runs("web"))
        self.assertEqual(stranded(), [])

    def test_snapshots_survive_a_death_between_the_two_writes_of_a_publication(self):
        self.use_qcow2()
        self.n1.virsh("snapshot-create-as", "web", "first")
        self.add()
        self.n1.wait_unlocked()
        self.n1.d.stop()
        definition = Published(self.n2)
        definition.write_text(definition.read_text().replace("</uuid>", "</uuid><title>edited</title>"))
        self.cut_silent_n1()
        self.assertIn("first", self.wait_runs("web", self.n2, self.n3).virsh("snapshot-list", "web").out)

    def test_a_disk_that_was_named_by_hand_migrates_and_fails_over(self):
        old = Path(self.disk)
        self.disk, self.volid = str(old.rename(old.parents[2] / "web01.img")), "shared:file/web01.img"
        self.edit(self.n1, re.escape(str(old)), self.disk)
        self.migrate_to_n2()
        self.wait_only_on(self.n2)
        self.guests["web"] = self.disk
        (old.parents[2] / "installer.iso").symlink_to(self.dead.path + "/debian.iso")
        self.dead.hang()
        self.addCleanup(self.dead.resume)
        self.n2.wait_unlocked()
        self.n2.lose_power()
        self.wait_only_on(self.wait_runs("web", self.n1, self.n3))

    # Guarantee: no-lost-write
    def test_a_failover_does_not_boot_the_disk_below_an_unpublished_overlay(self):
        self.add()
        self.n1.wait_unlocked()
        self.n1.d.stop()
        definition = Published(self.n2)
        definition.write_text(definition.read_text() + "\n")  # as from another version of libvirt, so the next node rewrites it
        published = definition.record()["time"]
        self.n1.virsh("snapshot-create-as", "web", "nightly", "--disk-only", "--no-metadata")
        overlay = Path(self.disk).with_suffix(".nightly")
        self.n1.virsh("snapshot-create-as", "web", "later", "--disk-only", "--no-metadata")
        self.cut_silent_n1()
        # The closest call: the overlay was last written in the second in which the definition was published.
        os.utime(self.disk, (published - 1, published - 1))
        os.utime(overlay, (published, published))
        rival = self.images / "snapshots/images/100/web.qcow2"
        rival.parent.mkdir(parents=True)
        run("qemu-img", "create", "-f", "qcow2", "-F", "raw", "-b", self.disk, str(rival))
        self.wait(lambda: "may have its last writes" in self.ha("status").out, "HA can't choose between two overlays")
        self.assertEqual(self.running("web"), [])
        rival.unlink()
        self.wait(lambda: any("OK" in self.results(n, "hastart") for n in (self.n2, self.n3)), "it runs")
        self.assertIn(str(overlay.with_suffix(".later")), self.running("web")[0].virsh("domblklist", "web").out)

    def test_the_scratch_file_of_a_backup_is_no_overlay(self):
        self.add()
        self.n1.virsh("suspend", "web")
        scratch, job = Path(self.disk).with_suffix(".backup"), Path(self.tmp, "backup.xml")
        job.write_text(f"<domainbackup mode='pull'><server transport='unix' socket='{self.tmp}/nbd'/><disks>"
                       f"<disk name='vda' type='file'><scratch file='{scratch}'/></disk></disks></domainbackup>")
        self.n1.virsh("backup-begin", "web", job)
        self.wait(lambda: self.stored("profiles/vm%3Aweb").get("scratch"), "the backup is published")
        view = self.images / "somebodys-view.qcow2"
        run("qemu-img", "create", "-u", "-f", "qcow2", "-F", "raw", "-b", self.disk, str(view), "1M")
        self.wait(lambda: all(row["timestamp"] > view.stat().st_mtime + 12 for n in self.nodes
                              for row in n.d.get("/cluster/ha/status/current") if row["id"] == "lrm:n1"), "n1 has outlived a foreign overlay")
        self.n1.wait_unlocked()
        self.n1.lose_power()
        heir = self.wait_runs("web", self.n2, self.n3)
        self.n1.power_on()
        self.wait(lambda: not self.n1.has("web") and not self.stored("profiles/vm%3Aweb").get("scratch"), "n1 is back")
        heir.wait_unlocked()
        heir.lose_power()
        os.utime(self.disk, (1, 1))  # as if it had not been written to since
        self.wait_runs("web", *(n for n in self.nodes if n.is_on))

    # Guarantee: no-lost-write
    def test_a_failover_does_not_boot_an_overlay_after_an_unpublished_commit(self):
        self.add()
        self.n1.virsh("snapshot-create-as", "web", "nightly", "--disk-only", "--no-metadata")
        self.wait(lambda: ".nightly" in Published(self.n2).read_text(), "the snapshot is published")
        self.n1.wait_unlocked()
        self.n1.d.stop()
        self.n1.virsh("blockcommit", "web", "vda", "--active", "--pivot")
        pivoted = time.time()
        self.wait(lambda: os.path.getmtime(self.disk) > pivoted + 3, "the guest goes on in the base")
        self.cut_silent_n1()
        heir = self.wait_held_back("if a blockcommit has ended")
        self.edit(heir, "<disk type='file' device='disk'>.*</disk>",
                  f"<disk><driver type='raw' cache='none'/><source file='{self.disk}'/><target dev='vda'/></disk>")
        self.wait_runs("web", heir)

    def cut_silent_n1(self):
        self.n1.d.kill = lambda: None
        self.n1.lose_power()

    def wait_held_back(self, text):
        self.wait(lambda: text in self.ha("status").out or self.running("web"), "HA says: " + text)
        self.assertEqual(self.running("web"), [])
        return next(n for n in self.nodes if n.name == self.record("web")["owner"])

    # Guarantee: no-lost-write
    def test_a_failover_does_not_boot_the_source_of_an_unpublished_blockcopy(self):
        second = self.n1.d.path(self.n1.d.alloc("shared", 100, size="1M"))
        self.n1.virsh("attach-disk", "web", second, "vdb", "--config")
        self.add()
        self.n1.wait_unlocked()
        self.n1.d.stop()
        copy, other = self.images / "a/web-new.qcow2", self.images / "a/db.raw"
        copy.parent.mkdir()
        self.n1.virsh("blockcopy", "web", "vda", copy, "--format", "qcow2", "--transient-job", "--wait", "--pivot")
        other.write_bytes(bytes(1 << 20))
        os.utime(second)  # like `other`, it is newer than the first disk, and as large
        self.define(self.n3, "db", other)
        self.cut_silent_n1()
        self.wait_held_back(f"{copy} may have its last writes")
        self.n1.power_on()
        self.wait(lambda: self.n1.runs("web"), "n1 knows the answer, whatever other guests have written")
        self.assertIn(str(copy), self.n1.virsh("domblklist", "web").out)

    # Guarantee: no-lost-write
    def test_a_failover_waits_for_the_administrator_after_a_blockcopy_to_anywhere(self):
        self.add()
        copy = Path(self.tmp, "local.raw")
        self.n1.virsh("blockcopy", "web", "vda", copy, "--transient-job", "--wait")
        self.wait(lambda: self.stored("profiles/vm%3Aweb").get("mirrors"), "the job is published")
        self.n1.wait_unlocked()
        self.n1.d.stop()
        self.n1.virsh("blockjob", "web", "vda", "--pivot")
        self.cut_silent_n1()
        copy.unlink()
        heir = self.wait_held_back(f"{copy} may have its last writes")
        self.cli_refused(heir.virsh("start", "web", check=False), text="its disks may be outdated")
        self.ha("set", "vm:web", "--state", "disabled")
        self.wait_stopped()
        self.ha("set", "vm:web", "--state", "started")
        self.wait_runs("web", self.n2, self.n3)

    def wait_for_beats(self):
        """Until the other nodes have heard two more signs of life from n1."""
        seen = {self.n2: set(), self.n3: set()}

        def have_heard():
            for n, beats in seen.items():
                beats.update(re.findall(r"lrm n1 .*?(\d+:\d+:\d+)", n.d.pvesm("ha", "status").out))
            return all(len(beats) > 2 for beats in seen.values())
        self.wait(have_heard, "n1 is heard")

    def wait_published(self, text):
        self.wait(lambda: text in Published(self.n3).read_text(), "the cluster's copy has " + text)

    def test_an_undefined_guest_is_defined_again_with_the_disks_that_it_runs_on(self):
        self.add_and_silence_n1()
        copy, overlay = self.images / "new.raw", self.images / "nightly.qcow2"
        self.n1.virsh("undefine", "web")
        self.n1.virsh("blockcopy", "web", "vda", copy, "--wait", "--pivot")
        self.n1.start()
        self.wait_published(str(copy))
        self.wait_for_beats()
        self.n1.virsh("undefine", "web")
        self.n1.virsh("snapshot-create-as", "web", "--disk-only", "--no-metadata", "--diskspec", f"vda,file={overlay}")
        self.wait_published(str(overlay))
        self.ha("crm-command", "stop", "vm:web", "0")
        self.wait_stopped()
        self.ha("set", "vm:web", "--state", "started")
        self.wait(lambda: self.results(self.n1, "hastart").count("OK") > 1, "it has booted")
        self.assertIn(str(overlay), self.n1.virsh("domblklist", "web").out)

    def test_a_snapshot_right_after_a_migration_stays_in_the_definition(self):
        self.migrate_to_n2("migration.committing.after=kill")
        self.wait(lambda: not self.n2.d.is_running(), "n2 runs the guest, but has not stored its last definition")
        self.n2.virsh("snapshot-create-as", "web", "nightly", "--disk-only", "--no-metadata")
        self.n2.start()
        self.wait_published(".nightly")
        self.assertIn(".nightly", self.n2.virsh("domblklist", "web", "--inactive").out)

    def end_unseen(self, n):
        os.kill(n.pid_of("web"), signal.SIGKILL)
        self.wait(lambda: not n.pid_of("web") and not self.status(n), "it has ended")
        n.start()

    def test_an_undefined_guest_that_ends_unseen_does_not_boot_the_disk_that_it_has_left(self):
        self.add_and_silence_n1()
        copy = self.images / "new.raw"
        self.n1.virsh("undefine", "web")
        self.n1.virsh("blockcopy", "web", "vda", copy, "--wait", "--pivot")
        counts(str(copy))
        self.end_unseen(self.n1)
        self.wait_held_back(f"{copy} may have its last writes")
        self.cli_refused(self.n1.virsh("start", "web", check=False), text="vm:web")
        self.ha("relocate", "vm:web", "n2")
        self.wait_held_back("`virsh edit` on node 'n2'")
        self.edit(self.n2, re.escape(self.disk), str(copy))
        self.guests["web"] = str(copy)
        self.wait_runs("web", self.n2)

    def test_a_guest_that_ends_unseen_after_a_migration_boots_its_last_snapshot(self):
        self.migrate_to_n2("migration.committing.after=kill")
        self.wait(lambda: not self.n2.d.is_running(), "n2 runs the guest, but has not stored its last definition")
        self.n2.virsh("snapshot-create-as", "web", "nightly", "--disk-only", "--no-metadata")
        self.end_unseen(self.n2)
        self.wait(lambda: self.running("web"), "it runs")
        self.assertIn(".nightly", self.running("web")[0].virsh("domblklist", "web").out)

    def wait_not_held_back(self):
        self.wait(lambda: "last writes" in self.ha("status").out or self.running("web"), "HA has decided")
        self.assertTrue(self.running("web"), self.ha("status").out)

    def test_a_backup_of_equal_size_is_not_taken_for_a_copy(self):
        self.add()
        self.wait_notes_current(True)
        self.wait_reported()
        self.wait_for_beats()
        self.n1.wait_unlocked()
        self.n1.lose_power()
        (self.images / "backup.img").write_bytes(bytes(1 << 20))
        self.wait_not_held_back()

    def wait_notes_current(self, are_current):
        self.wait(lambda: all(any(Path(n.root, "run/storaged-guard").glob("disks-*.current")) == are_current for n in (self.n2, self.n3)),
                  "the other guards have noticed")

    def test_the_note_of_a_dead_guard_does_not_rule_out_a_copy(self):
        self.add()
        self.wait_notes_current(True)
        self.wait_for_beats()
        self.n1.wait_unlocked()
        self.n1.guard.kill()
        self.wait_notes_current(False)
        self.n1.stop_network()
        copy = self.images / "new.raw"
        self.n1.virsh("blockcopy", "web", "vda", copy, "--transient-job", "--wait", "--pivot")
        self.wait(lambda: self.resets, "n1 is reset")
        self.wait(lambda: "last writes" in self.ha("status").out or self.n2.runs("web") or self.n3.runs("web"), "HA has decided")
        self.assertIn(f"{copy} may have its last writes", self.ha("status").out)

    def test_the_returning_node_reports_a_copy_that_nobody_knew_of(self):
        self.add()
        self.wait_notes_current(True)
        self.wait_for_beats()
        self.n1.wait_unlocked()
        self.n1.stop_network()
        self.n1.guard.kill()
        copy = Path(self.tmp, "local.raw")
        self.n1.virsh("blockcopy", "web", "vda", copy, "--transient-job", "--wait", "--pivot")
        self.wait(lambda: self.resets, "n1 is reset")
        self.wait(lambda: self.n2.runs("web") or self.n3.runs("web"), "it fails over")
        self.n1.start_network()
        self.n1.power_on()
        self.wait(lambda: not self.n1.has("web"), "n1 has removed its old definition")
        self.assertIn(f"from node 'n1' without {copy}", self.n1.d.pvesm("doctor", check=False).out)

    def test_a_disk_under_a_second_mount_is_not_taken_for_a_copy(self):
        self.add_storage("other")
        self.add_storage("again")
        for n in self.nodes:
            run("nsenter", "-m", "-t", str(n.d.pid), "mount", "--bind", f"{self.tmp}/other", f"{self.tmp}/again")
        second = self.n1.d.path(self.n1.d.alloc("other", 100, size="1M"))
        self.n1.virsh("attach-disk", "web", second, "vdb", "--config")
        self.add_and_silence_n1()
        self.cut_silent_n1()
        for note in [note for n in self.nodes for note in Path(n.root, "run/storaged-guard").glob("disks-*")]:
            note.unlink()  # as after a cold start
        os.utime(second)
        self.wait_not_held_back()

    def test_a_disk_that_was_removed_after_the_loss_is_not_taken_for_a_copy(self):
        self.add()
        self.wait_reported()
        second = self.n1.d.path(self.n1.d.alloc("shared", 100, size="1M"))  # only a new file is suspected
        self.n1.virsh("attach-disk", "web", second, "vdb", "--config")
        self.wait(lambda: second in Published(self.n2).read_text(), "the cluster knows the disk")
        self.n1.wait_unlocked()
        self.n1.d.stop()
        self.n2.d.pvesm("ha", "set", "vm:web", "--state", "stopped")
        self.cut_silent_n1()
        for note in [note for n in self.nodes for note in Path(n.root, "run/storaged-guard").glob("disks-*")]:
            note.unlink()  # as after a cold start
        os.utime(second)
        self.wait(lambda: self.n2.has("web") or self.n3.has("web"), "another node has the guest")
        self.wait_stopped()
        heir = next(n for n in self.nodes if n.name == self.record("web")["owner"])
        heir.d.pvesm("guest", "disk", "remove", "web", "vdb", "--node", heir.name)
        self.ha("set", "vm:web", "--state", "started")
        self.wait_not_held_back()

    def lose_n1_with_a_copy(self, image_format="raw"):
        """Returns the stopped guest's next node, and an image that may have its last writes."""
        self.add_and_silence_n1()
        self.n2.d.pvesm("ha", "set", "vm:web", "--state", "stopped")
        self.cut_silent_n1()
        for note in [note for n in self.nodes for note in Path(n.root, "run/storaged-guard").glob("disks-*")]:
            note.unlink()  # as after a cold start
        copy = self.images / f"new.{image_format}"
        run("qemu-img", "create", "-f", image_format, str(copy), "1M")
        self.wait(lambda: self.n2.has("web") or self.n3.has("web"), "another node has the guest")
        self.wait_stopped()
        return next(n for n in self.nodes if n.name == self.record("web")["owner"]), copy

    # Guarantee: no-lost-write
    def test_a_copy_that_was_attached_by_mistake_still_holds_the_guest_back(self):
        heir, copy = self.lose_n1_with_a_copy()
        heir.virsh("attach-disk", "web", copy, "vdb", "--config")
        self.wait(lambda: str(copy) in Published(heir).read_text(), "the cluster knows the disk")
        heir.d.pvesm("guest", "disk", "remove", "web", "vdb", "--node", heir.name)
        self.ha("set", "vm:web", "--state", "started")
        self.wait_held_back(f"{copy} may have its last writes")

    # Guarantee: no-lost-write
    def test_a_copy_that_stays_attached_as_a_further_disk_holds_the_guest_back(self):
        heir, copy = self.lose_n1_with_a_copy()
        heir.virsh("attach-disk", "web", copy, "vdb", "--config")
        self.wait(lambda: str(copy) in Published(heir).read_text(), "the cluster knows the disk")
        self.ha("set", "vm:web", "--state", "started")
        self.wait_held_back(f"{copy} may have its last writes")
        self.ha("set", "vm:web", "--state", "disabled")
        self.wait_stopped()
        self.ha("set", "vm:web", "--state", "started")
        self.wait_not_held_back()

    # Guarantee: no-lost-write
    def test_a_qcow2_copy_that_is_attached_read_only_holds_the_guest_back(self):
        heir, copy = self.lose_n1_with_a_copy("qcow2")
        heir.virsh("attach-disk", "web", copy, "vdb", "--config", "--subdriver", "qcow2", "--mode", "readonly")
        self.wait(lambda: str(copy) in Published(heir).read_text(), "the cluster knows the disk")
        self.ha("set", "vm:web", "--state", "started")
        self.wait_held_back(f"{copy} may have its last writes")

    # Guarantee: no-lost-write
    def test_a_copy_in_the_slot_of_a_removed_disk_holds_the_guest_back(self):
        self.n1.virsh("attach-disk", "web", self.n1.d.path(self.n1.d.alloc("shared", 100, size="2M")), "vdb", "--config")
        heir, copy = self.lose_n1_with_a_copy()
        heir.d.pvesm("guest", "disk", "remove", "web", "vdb", "--node", heir.name)
        heir.virsh("attach-disk", "web", copy, "vdb", "--config")
        self.ha("set", "vm:web", "--state", "started")
        self.wait_held_back(f"{copy} may have its last writes")

    def test_a_new_disk_of_a_guest_that_had_stopped_before_the_loss_is_not_taken_for_a_copy(self):
        self.add()
        self.wait_reported()
        self.ha("set", "vm:web", "--state", "stopped")
        self.wait_stopped()
        self.n1.wait_unlocked()
        self.n1.d.stop()
        self.cut_silent_n1()
        for note in [note for n in self.nodes for note in Path(n.root, "run/storaged-guard").glob("disks-*")]:
            note.unlink()  # as after a cold start
        new = self.images / "new.raw"
        new.write_bytes(bytes(1 << 20))
        self.wait(lambda: self.ha("confirm-off", "n1", check=False).rc == 0, "n1 is off")
        self.wait(lambda: self.n2.has("web") or self.n3.has("web"), "another node has the guest")
        self.wait_stopped()
        heir = next(n for n in self.nodes if n.name == self.record("web")["owner"])
        heir.virsh("attach-disk", "web", new, "vdb", "--config")
        self.ha("set", "vm:web", "--state", "started")
        self.wait_not_held_back()

    def test_the_disks_of_a_leftover_definition_cannot_be_changed(self):
        self.ha("add", "vm:web", "--state", "stopped")
        self.wait(lambda: self.record("web").get("guarded"), "it is adopted")
        uuid = self.n1.virsh("domuuid", "web").out.strip()
        Path(self.n1.root, f"var/lib/storaged/ha-definitions/vm:web.{uuid}.xml").mkdir()  # n1 can't set the definition aside, so it keeps it
        self.wait(lambda: self.ha("relocate", "vm:web", "n2", check=False).rc == 0, "n2 may take the guest")
        self.wait(lambda: self.record("web").get("owner") == "n2" and self.n2.has("web"), "n2 has the guest")
        for words in (("remove", "web", "vda"), ("add", "web", "--storage", "shared", "--size", "1M")):
            refusal = self.n1.d.pvesm("guest", "disk", *words, "--node", "n1", check=False)
            self.assertIn("HA has given guest web to node 'n2'", refusal.err)
        self.assertIn(self.disk, self.n1.virsh("domblklist", "web").out)
        self.n2.d.pvesm("guest", "disk", "add", "web", "--storage", "shared", "--size", "1M", "--node", "n2")
        self.assertIn("vdb", Published(self.n2).read_text())

    def test_the_target_of_a_move_is_not_taken_for_a_copy_of_another_disk(self):
        self.add_storage("other")
        second = self.n1.d.path(self.n1.d.alloc("other", 100, "vm-100-idle.raw", size="1M"))
        self.n1.virsh("attach-disk", "web", second, "vdb", "--config")
        self.add_and_silence_n1()
        self.n1.start(*self.arguments, env={"STORAGED_FAULTS": "move.intended=kill"})
        self.wait(lambda: self.n1.quorate() and self.n1.d.status("other")["active"], "n1 is back")
        self.n1.d.pvesm("move", self.volid, "other", check=False)
        self.n1.d.wait_dead()
        self.cut_silent_n1()
        for note in [note for n in self.nodes for note in Path(n.root, "run/storaged-guard").glob("disks-*")]:
            note.unlink()  # as after a cold start
        self.wait_not_held_back()

    def wait_noted(self, text):
        self.wait(lambda: all(any(text in note.read_text() for note in Path(n.root, "run/storaged-guard").glob("disks-*.json"))
                              for n in self.nodes), "all guards know of " + text)

    def add_and_silence_n1(self):
        self.add()
        self.wait_reported()
        self.n1.wait_unlocked()
        self.n1.d.stop()

    def test_the_guard_tells_of_a_pivot_that_no_search_would_find(self):
        self.add_and_silence_n1()
        copy = Path(self.tmp, "local.raw")
        self.n1.virsh("blockcopy", "web", "vda", copy, "--transient-job", "--wait", "--pivot")
        counts(str(copy))
        self.cut_silent_n1()
        os.utime(copy, (1, 1))  # the other nodes' own old file of that name
        self.wait_held_back(f"{copy} may have its last writes")
        self.n1.power_on()
        self.wait(lambda: self.n1.runs("web"), "it returns to its disk")
        self.assertIn(str(copy), self.n1.virsh("domblklist", "web").out)

    def test_the_guard_tells_of_an_overlay_on_a_storage_that_is_gone(self):
        self.add_storage("other")
        self.add_and_silence_n1()
        overlay = Path(self.tmp, "other/web.qcow2")
        self.n1.virsh("snapshot-create-as", "web", "late", "--disk-only", "--no-metadata", "--diskspec", f"vda,file={overlay}")
        counts(str(overlay))
        self.cut_silent_n1()
        overlay.parent.rename(Path(self.tmp, "away"))
        overlay.parent.symlink_to(self.dead.path)
        self.addCleanup(self.dead.resume)
        self.dead.hang()
        self.wait_held_back(f"{overlay} may have its last writes")

    def test_the_guard_holds_a_guest_whose_snapshot_it_cannot_tell_of(self):
        self.watchdog_s = 140  # so that nothing else freezes it
        Path(self.n1.pve, "cluster.cfg").write_text("fencing: auto\nfence-delay: 100\nwatchdog-timeout: 140\n")
        self.add()
        self.wait_reported()
        self.n1.stop_network()
        self.wait(lambda: self.n1.online() == ["n1"], "n1 is alone")
        with ThreadPoolExecutor() as pool:
            snapshot = pool.submit(self.n1.virsh, "snapshot-create-as", "web", "late", "--disk-only", "--no-metadata")
            self.wait(lambda: not self.n1.runs("web"), "it is frozen")
            self.n1.start_network()
            snapshot.result()
        self.wait_noted(".late")
        self.wait(lambda: self.n1.runs("web"), "it goes on")

    def test_its_old_node_knows_that_a_copy_has_not_pivoted(self):
        self.add_and_silence_n1()
        copy = Path(self.tmp, "local.raw")
        self.n1.virsh("blockcopy", "web", "vda", copy, "--transient-job", "--wait")
        self.wait_noted(copy.name)
        self.cut_silent_n1()
        self.wait_held_back(f"{copy} may have its last writes")
        self.n1.power_on()
        self.wait_runs("web", self.n1)

    # Guarantee: no-lost-write
    def test_a_storage_that_hangs_holds_back_only_the_guest_of_a_silent_node(self):
        self.n1.d.post("/storage", type="dir", storage="slow", path=self.dead.path, shared=1, content="images", force=1)
        self.add()
        self.n1.wait_unlocked()
        self.n1.d.stop()
        self.n1.virsh("suspend", "web")
        self.addCleanup(self.dead.resume)
        self.dead.hang()
        self.wait(lambda: "does not answer" in self.n2.d.pvesm("ha", "status").out and time.time() > os.path.getmtime(self.disk) + 15, "n1 is silent")
        self.cut_silent_n1()
        self.wait_held_back("which can't be searched")
        self.dead.resume()
        heir = self.wait_runs("web", self.n2, self.n3)

        self.n1.power_on()
        heir.virsh("suspend", "web")
        self.dead.hang()
        self.wait(lambda: not self.n1.has("web") and time.time() > os.path.getmtime(self.disk) + 15, "n1 is back, and the disk is idle")
        heir.wait_unlocked()
        heir.lose_power()
        self.wait_runs("web", *(n for n in self.nodes if n.is_on))

    def test_a_relocation_loses_neither_saved_memory_nor_a_late_snapshot(self):
        self.n1.virsh("start", "web")
        self.n1.virsh("managedsave", "web")
        self.ha("add", "vm:web", "--state", "stopped")
        self.wait(lambda: self.ha("relocate", "vm:web", "n2", check=False).rc == 0, "it is adopted")
        self.wait(lambda: "its memory is saved" in self.n1.d.log, "n1 keeps it")
        self.ha("set", "vm:web", "--state", "started")
        self.wait(lambda: self.results(self.n1, "hastart"), "it runs")
        self.ha("relocate", "vm:web", "n2")
        self.wait(lambda: self.n1.d.get("/nodes/n1/tasks", typefilter="hastop", source="active"), "the stop has begun")
        self.n1.virsh("snapshot-create-as", "web", "late", "--disk-only")
        os.kill(self.n1.pid_of("web"), signal.SIGTERM)
        self.wait(lambda: self.results(self.n2, "hastart"), "it runs on n2")
        for verb in ("domblklist", "snapshot-list"):
            self.assertIn("late", self.n2.virsh(verb, "web").out)

    def test_a_guest_that_is_removed_keeps_its_snapshots_in_a_migration_and_after_its_nodes_death(self):
        self.use_qcow2()
        self.n1.virsh("snapshot-create-as", "web", "first")
        with self.n2.libvirtd.hanging_in("started") as wait_hanging:
            self.migrate_to_n2()
            wait_hanging()
            self.ha("remove", "vm:web")
        self.wait(lambda: self.results(self.n1, "hamigrate"), "it has moved")
        self.assertIn("first", self.n2.virsh("snapshot-list", "web").out)

        self.n2.virsh("destroy", "web")
        self.edit(self.n2, "<os>", "<os firmware='efi'>")
        Path(self.n2.root, "var/lib/libvirt/qemu/nvram/web_VARS.fd").write_bytes(b"keys")
        self.ha("add", "vm:web", "--state", "disabled")
        self.wait(lambda: self.record("web").get("guarded"), "it is adopted")
        self.n2.d.pvesm("activate", self.volid)
        self.n2.wait_unlocked()
        self.n2.lose_power()
        self.wait(lambda: self.ha("confirm-off", "n2", check=False).rc == 0, "n2 is off")
        self.n3.d.pvesm("ha", "remove", "vm:web")
        self.n3.virsh("define", Path(self.n3.root, "var/lib/storaged/ha-definitions/vm:web.removed.xml"))
        self.wait(lambda: "first" in self.n3.virsh("snapshot-list", "web").out, "it has inherited")
        self.assertEqual(Path(self.n3.root, "var/lib/libvirt/qemu/nvram/web_VARS.fd").read_bytes(), b"keys")
        self.ha("add", "vm:web", "--state", "disabled")
        self.wait(lambda: self.record("web").get("guarded"), "it is adopted again")
        self.n3.d.pvesm("activate", self.volid, "--force")

    def test_a_stop_under_way_follows_later_commands(self):
        def begin_stop():
            self.ha("crm-command", "stop", "vm:web", "1000")
            self.wait(lambda: self.n1.d.get("/nodes/n1/tasks", typefilter="hastop", source="active"), "the stop has begun")
        self.add()
        begin_stop()
        self.ha("crm-command", "stop", "vm:web", "0")
        self.wait_stopped()
        self.ha("set", "vm:web", "--state", "started")
        self.wait_runs("web", self.n1)
        begin_stop()
        self.ha("remove", "vm:web")
        self.wait(lambda: len(self.results(self.n1, "hastop")) == 2, "the stop is given up")
        counts(self.disk)

    def test_a_guest_fails_over_as_it_was_last_edited_and_moved_and_its_old_node_drops_it(self):
        self.n1.virsh("autostart", "web")
        self.n1.virsh("start", "web")
        pid = self.n1.pid_of("web")
        self.add()
        self.assertEqual(self.n1.pid_of("web"), pid, "a running guest is adopted as it is")
        self.assertEqual(self.n1.virsh("list", "--all", "--autostart", "--name").out.split(), [])

        self.n1.virsh("desc", "web", "--config", "edited")
        self.wait(lambda: "edited" in Published(self.n2).read_text(), "the edit is copied")
        self.add_storage("other")
        self.n1.d.pvesm("move", self.volid, "other", "--delete", timeout=300)
        self.volid, = [r["volid"] for r in self.n1.d.get(self.n1.d.at("other", "/content"))]
        self.guests["web"] = self.n1.d.path(self.volid)
        self.assertEqual(self.stored("profiles/vm%3Aweb")["storages"], ["shared", "other"], "of the floppy, and of the disk")

        self.n1.wait_unlocked()
        self.n1.lose_power()
        heir = self.wait_runs("web", self.n2, self.n3)
        xml = heir.virsh("dumpxml", "--security-info", "web").out
        for text in ("edited", "passwd='secret'", self.guests["web"]):
            self.assertIn(text, xml)

        self.assertTrue(self.n1.has("web"))
        self.n1.power_on()
        self.cli_refused(self.n1.virsh("start", "web", check=False))
        self.wait_only_on(heir)
        self.assertEqual(self.running("web"), [heir])

    def test_a_guest_migrates_by_command_and_before_a_shutdown_and_a_restart_moves_nothing(self):
        self.add()
        for n in self.nodes:  # the target's QEMU runs beside the source's, paused
            n.runs = lambda name, n=n: bool(n.pid_of(name)) and "<domstatus state='running'" in self.status(n)
        for target, command in ((self.n2, lambda: self.ha("migrate", "vm:web", "n2")),
                                (self.n3, lambda: self.n2.d.pvesm("guest", "migrate", "web", "n3", "--online", "--bwlimit", "0"))):
            r = command()
            self.assertEqual("only from datacenter.cfg" in r.out + r.err, target is self.n3)
            self.wait_runs("web", target)
            self.wait_only_on(target)
            self.assertNotIn("booted", target.virsh("domstate", "--reason", "web").out)

        pid = self.n3.pid_of("web")
        for end in ("stop", "kill"):
            number = self.node_record(self.n3)["number"]
            getattr(self.n3.d, end)()
            self.n3.start()
            self.wait(lambda number=number: self.node_record(self.n3)["number"] > number, "n3 has joined again")
        self.n3.libvirtd.kill()
        counts(self.disk)
        self.n3.libvirtd.start()
        self.assertEqual([self.wait_runs("web", self.n3).pid_of("web"), self.resets], [pid, []])

        Path(self.n1.pve, "datacenter.cfg").write_text("ha: shutdown_policy=migrate\n")
        self.n3.d.pvesm("ha-shutdown", "reboot")
        self.assertIsNone(self.n3.pid_of("web"))
        heir = self.wait_runs("web", self.n1, self.n2)
        self.assertNotIn("booted", heir.virsh("domstate", "--reason", "web").out)
        self.n3.d.pvesm("ha-shutdown", "leave")
        self.n3.lose_power()
        self.n3.power_on()
        self.wait_runs("web", self.n3)
        self.assertEqual(self.node_record(self.n3).get("fences", 0), 0)

    def migrate_to_n2(self, faults="", options=()):
        self.n2.d.stop()
        self.n2.start(env={"STORAGED_FAULTS": faults})
        self.n1.virsh("start", "web")
        self.wait(lambda: self.ha("add", "vm:web", *options, check=False).rc == 0, "web is a resource")
        self.wait(lambda: self.record("web").get("state") == "started", "it is adopted")
        self.wait(lambda: self.ha("migrate", "vm:web", "n2", check=False).rc == 0, "the migration is accepted")

    def results(self, n, kind):
        return [t["status"] for t in n.d.get("/nodes/localhost/tasks", typefilter=kind) if t.get("endtime")]

    def test_a_target_that_cannot_define_the_guest_fails_the_task(self):
        with self.n2.libvirtd.hanging_in("started") as wait_hanging:
            self.migrate_to_n2()
            wait_hanging()
            Path(self.n2.root, "etc/libvirt/qemu/web.xml.new").mkdir()
        self.wait(lambda: self.results(self.n1, "hamigrate"), "the task has ended")
        self.assertIn("can't store the definition", self.results(self.n1, "hamigrate")[0])
        self.wait(lambda: "vm:web: its migration has not ended yet" in self.n2.d.log, "n2's agent waits")
        counts(self.disk)

    def test_a_target_that_cannot_write_its_journal_keeps_the_running_guest(self):
        self.migrate_to_n2("migration.committing.before=error:28")
        self.wait(lambda: "<domstatus state='running'" in self.status(self.n2), "n2 has resumed it")
        pid = self.n2.pid_of("web")
        self.wait(lambda: "vm:web: its migration has not ended" in self.n2.d.log or self.n2.pid_of("web") != pid, "n2 owns it")
        self.n2.d.stop()
        self.n2.start()
        self.wait(lambda: self.record("web")["state"] == "started", "the migration has ended")
        self.assertEqual(self.n2.pid_of("web"), pid)
        self.wait_only_on(self.n2)

    def test_a_source_that_gives_up_waiting_leaves_the_disk_to_the_target(self):
        self.migrate_to_n2("migration.committing.after=kill")
        self.assertEqual(self.n2.d.wait_dead(90), -signal.SIGKILL)
        pid = self.n2.pid_of("web")
        self.wait(lambda: not self.n1.has("web"), "n1 has dropped the guest")
        self.n2.d.close()
        self.n2.start()
        self.wait(lambda: not self.n2.d.get("/nodes/n2/guests/migrations") and not self.n2.d.get("/cluster/migrate"), "it has ended")
        self.assertEqual((self.holders(), self.n2.pid_of("web")), (["n2"], pid))

    def test_a_gap_in_the_pulse_of_the_target_does_not_cost_the_memory(self):
        self.migrate_to_n2("migration.resuming.after=stop")
        self.wait(lambda: process_state(self.n2.d.process.pid) == "T", "n2 is about to resume it")
        pid = self.n2.pid_of("web")
        self.n2.guard.send_signal(signal.SIGSTOP)
        time.sleep(2)  # the gap
        os.kill(self.n2.d.process.pid, signal.SIGCONT)
        time.sleep(1.5)
        self.n2.guard.send_signal(signal.SIGCONT)
        self.wait(lambda: self.results(self.n1, "hamigrate"), "the task has ended")
        self.assertEqual((self.results(self.n1, "hamigrate"), self.n2.pid_of("web")), (["OK"], pid))
        counts(self.disk)

    def test_the_source_starts_a_guest_whose_target_has_died_with_it(self):
        self.migrate_to_n2("migration.resuming.after=stop", ("--max_relocate", "0"))
        self.wait(lambda: process_state(self.n2.d.process.pid) == "T", "n2 is about to resume it")
        self.n2.lose_power()
        self.guests["web"] = self.disk
        self.wait_runs("web", self.n1)
        self.wait_only_on(self.n1)

    def test_the_target_starts_a_guest_whose_source_has_died_during_the_copy(self):
        with self.n2.libvirtd.hanging_in("started") as wait_hanging:
            self.migrate_to_n2()
            wait_hanging()
            self.n1.stop_network()  # so that nothing closes its connections
            self.n1.lose_power()
        self.guests["web"] = self.disk
        self.wait(lambda: self.results(self.n2, "hastart"), "n2 starts it")
        self.assertEqual(self.results(self.n2, "hastart"), ["OK"])
        self.wait_runs("web", self.n2)
        self.wait_only_on(self.n2)

    def test_a_guest_fails_over_while_the_libvirt_that_it_has_left_hangs(self):
        with self.n1.libvirtd.hanging_in("release") as wait_hanging:
            self.migrate_to_n2()
            wait_hanging()
            self.guests["web"] = self.disk
            self.wait(lambda: self.record("web").get("owner") == "n2", "n2 owns it", 30)
            self.n2.lose_power()
            pid = self.wait_runs("web", self.n3).pid_of("web")
        self.wait_only_on(self.n3)
        self.wait(lambda: not self.n1.d.get("/nodes/n1/guests/migrations"), "n1 has no journal")
        self.wait(lambda: self.stored("reports/n1").get("memory"), "n1 takes guests again")
        self.assertEqual(self.n3.pid_of("web"), pid)

    def test_a_dead_target_does_not_block_the_next_migration(self):
        with self.n2.libvirtd.hanging_in("started") as wait_hanging:
            self.migrate_to_n2()
            wait_hanging()
            self.n2.lose_power()
        self.wait(lambda: self.record("web").get("state") == "started" and self.node_record(self.n2).get("proof") == "watchdog", "n2 is given up")
        self.wait(lambda: not self.n1.d.get("/cluster/migrate"), "the ticket has ended", 30)
        self.ha("migrate", "vm:web", "n3")
        self.wait(lambda: self.record("web").get("owner") == "n3" and self.n3.runs("web"), "it has moved")
        self.wait_only_on(self.n3)
        self.assertNotIn("booted", self.n3.virsh("domstate", "--reason", "web").out)
        counts(self.disk)

    def test_a_guest_that_got_a_local_disk_waits_for_its_node(self):
        self.add()
        Path(self.tmp, "own").mkdir()  # all nodes see it, as if each had a volume of that name
        self.n1.d.post("/storage", type="dir", storage="own", path=os.path.join(self.tmp, "own"), content="images")
        self.n1.virsh("attach-disk", "web", self.n1.d.path(self.n1.d.alloc("own", 100, size="1M")), "vdb", "--config")
        self.wait(lambda: "own" in self.stored("profiles/vm%3Aweb")["storages"], "the profile has the new disk")
        self.wait(lambda: "own" in self.stored("reports/n2")["storages"], "n2 has the storage")
        self.n1.wait_unlocked()
        self.n1.lose_power()
        self.wait(lambda: self.record("web").get("state") == "recovery" or self.running("web"), "n1 is given up")
        self.assertIn("storage 'own' is not active where it could run", self.ha("status").out)
        self.assertEqual([row["reason_about"] for row in self.n2.d.get("/cluster/ha/status/current") if "sid" in row], [{"storage": "own"}])
        self.n1.power_on()
        self.wait_runs("web", self.n1)
        self.cli_refused(self.ha("relocate", "vm:web", "n2", check=False), text="storage 'own'")

    def test_a_local_file_that_add_accepts_does_not_tie_a_guest_to_its_node(self):
        ignition, xml = Path(self.tmp, "own/snippets/web.ign"), Path(self.tmp, "web.xml")
        ignition.parent.mkdir(parents=True)
        ignition.write_text("{}")
        self.n1.d.post("/storage", type="dir", storage="own", path=os.path.join(self.tmp, "own"), content="snippets")
        entry = f"<sysinfo type='fwcfg'><entry name='opt/com.coreos/config' file='{ignition}'/></sysinfo>"
        xml.write_text(self.n1.virsh("dumpxml", "web").out.replace("<os>", entry + "<os>"))
        self.n1.virsh("define", xml)
        self.add()
        self.assertIn("own:snippets/web.ign", self.stored("profiles/vm%3Aweb")["volumes"])
        self.n1.wait_unlocked()
        self.n1.lose_power()
        self.wait_runs("web", self.n2, self.n3)

    # Guarantee: one-writer
    def test_an_edit_of_the_resources_never_costs_a_definition(self):
        self.add()
        pid, definition = self.n1.pid_of("web"), Published(self.n2)
        for text in ("vm: wbe\n", ""):
            self.write_ha("resources.cfg", text)
            self.wait(lambda: not self.record("web").get("guarded"), "web is left alone")
            self.assertTrue(definition.exists())
            self.write_ha("resources.cfg", "vm: web\n")
            self.assertEqual(self.wait_runs("web", self.n1).pid_of("web"), pid)

        self.n1.lose_power()
        self.wait(lambda: self.record("web").get("state") == "fence", "the failover has begun")
        self.write_ha("resources.cfg", "mv: web\n")
        self.wait(lambda: not any({"watchdog", "standby"} & set(self.node_record(n)) for n in (self.n2, self.n3)),
                  "all have read the mistake")
        self.write_ha("resources.cfg", "vm: wbe\n")
        self.wait(lambda: all("vm:wbe" in str(self.stored(f"reports/{n}")) for n in ("n2", "n3")), "all have read the wrong name")
        self.write_ha("resources.cfg", "vm: web\n")
        self.wait_runs("web", self.n2, self.n3)

        self.write_ha("resources.cfg", "")
        self.ha("remove", "vm:web")
        self.assertEqual((definition.exists(), self.record("web")), (False, {}))
        self.assertIn(self.disk, Path(self.witness().root, "var/lib/storaged/ha-definitions/vm:web.removed.xml").read_text())

    def take_lock(self, name):
        lock = Path(self.n1.pve, "priv/lock", name)
        self.wait(lambda: run("mkdir", str(lock), check=False).rc == 0, f"the test has the lock {name}")
        return lock

    def test_the_lock_of_another_guest_holds_up_no_definition(self):
        self.add()
        self.take_lock("storaged-guest-00000000-0000-4000-8000-000000000001")
        self.n1.virsh("desc", "web", "--config", "edited")
        self.wait_published("edited")

    def test_an_idle_lease_of_another_node_does_not_hide_the_guest(self):
        self.n2.d.pvesm("activate", self.volid)
        self.guests["web"] = self.disk
        self.write_ha("resources.cfg", "vm: web\n")
        self.wait_runs("web", self.n1)
        self.wait_only_on(self.n1)

    # Guarantee: one-writer
    def test_another_guest_of_the_same_name_is_left_alone_and_its_node_avoided(self):
        def is_reported():
            return any(row["code"] == "HA_NAMESAKE" for row in self.n3.d.get("/nodes/n3/problems"))
        self.n2.runs = lambda name: False  # its `web` is not a second copy
        self.add()
        volume = self.n2.d.alloc("shared", 200, size="1M")
        self.define(self.n2, "web", self.n2.d.path(volume))
        self.n2.virsh("start", "web")
        pid = self.n2.pid_of("web")
        self.wait(is_reported, "the namesake is reported")
        self.cli_refused(self.ha("migrate", "vm:web", "n2", check=False), text="node 'n2' has another guest of the same name")

        self.n2.virsh("undefine", "web")  # now it is transient
        self.n2.d.stop()
        self.n2.start()
        self.n1.lose_power()
        self.wait_runs("web", self.n3)
        self.assertEqual((self.n2.pid_of("web"), self.results(self.n2, "hastart"), is_reported()), (pid, [], True))
        self.assertNotIn("vm:web", Path(self.n2.root, "run/storaged-guard/state.json").read_text())
        self.n2.virsh("destroy", "web")
        self.wait(lambda: not is_reported(), "n2 may take the guest again")

        self.define(self.n2, "web", self.n2.d.path(volume))
        self.n1.power_on()
        self.wait(lambda: not self.n1.has("web"), "n1 has removed its copy, which has the same UUID")
        self.n2.lose_power()
        self.wait(lambda: self.n3.online() == ["n1", "n3"] and self.n3.is_writable(), "n2 is lost")
        self.cli_refused(self.n3.d.pvesm("free", volume, check=False), text="web")

    def test_a_namesake_that_starts_before_the_adoption_is_not_taken_for_the_guest(self):
        self.n2.runs = lambda name: False  # its `web` is not a second copy
        self.ha("add", "vm:web", "--state", "ignored")  # so that the adoption waits
        self.define(self.n2, "web", self.n2.d.path(self.n2.d.alloc("shared", 200, size="1M")))
        self.n2.virsh("start", "web")
        self.ha("set", "vm:web", "--state", "started")
        self.wait(lambda: self.n1.runs("web"), "the guest that was added runs")
        self.assertTrue(self.n2.pid_of("web"))

    def test_a_new_owner_replaces_a_copy_that_it_could_not_remove_before(self):
        self.add()
        self.wait(lambda: self.results(self.n1, "hastart"), "HA has seen it run")  # an earlier end would be a failed start
        self.n1.virsh("destroy", "web")
        self.wait_stopped()
        self.n2.d.stop()
        self.define(self.n2, "web", self.disk)
        self.n2.libvirtd.kill()
        self.n2.start()
        self.wait(lambda: self.ha("relocate", "vm:web", "n2", check=False).rc == 0, "n2 may take the guest")
        self.wait(lambda: self.record("web").get("owner") == "n2", "n2 is the owner")
        self.n2.libvirtd.start()
        self.ha("set", "vm:web", "--state", "started")
        self.wait_runs("web", self.n2)

    def test_a_stopped_guest_is_defined_late_and_a_leftover_is_not_taken_for_it(self):
        self.ha("add", "vm:web", "--state", "stopped")
        self.wait(lambda: self.record("web").get("guarded"), "it is adopted")
        for n in (self.n1, self.n2):
            n.libvirtd.kill()
        self.wait(lambda: self.ha("relocate", "vm:web", "n2", check=False).rc == 0, "n2 may take the guest")
        self.wait(lambda: self.record("web").get("owner") == "n2" and "stopped" in str(self.stored("reports/n2")), "n2 has answered")
        self.n2.libvirtd.start()
        self.wait(lambda: self.n2.has("web"), "n2 has defined it")
        self.n2.virsh("desc", "web", "--config", "edited")
        self.wait(lambda: "edited" in Published(self.n2).read_text(), "the edit is copied")
        self.ha("crm-command", "disarm-ha", "ignore")
        self.wait(lambda: self.record("web").get("released"), "it is released")
        self.n1.libvirtd.start()
        self.n2.wait_unlocked()
        self.n2.lose_power()
        self.wait(lambda: self.ha("confirm-off", "n2", check=False).rc == 0, "n2 is off")
        self.ha("crm-command", "arm-ha")
        self.ha("set", "vm:web", "--state", "started")
        self.guests["web"] = self.disk
        heir = self.wait_runs("web", self.n1, self.n3)
        self.assertIn("edited", heir.virsh("desc", "web").out)
        self.ha("remove", "vm:web")
        self.wait(lambda: "web" in heir.virsh("list", "--autostart").out, "it starts at a boot again")

    def test_a_domain_with_another_uuid_on_the_same_disk_is_a_copy(self):
        self.add()
        link = Path(self.tmp, "link.raw")
        link.symlink_to(self.disk)
        self.define(self.n2, "web", self.disk)
        self.define(self.n3, "web", link)
        self.wait_only_on(self.n1)
        self.n1.lose_power()
        self.wait_runs("web", self.n2, self.n3)

    def test_a_guest_that_was_reinstalled_elsewhere_is_adopted(self):
        self.add()
        for text, old, new in (("", self.n1, self.n2), ("vm: web\n\tstate ignored\n", self.n2, self.n3)):
            self.write_ha("resources.cfg", text)
            self.wait(lambda: self.record("web").get("released"), "web is left alone")
            old.virsh("destroy", "web")
            old.virsh("undefine", "web")
            disk = self.guests["web"] = new.d.path(new.d.alloc("shared", 200, size="1M"))
            self.define(new, "web", disk)
            self.write_ha("resources.cfg", "vm: web\n")
            self.wait_runs("web", new)
            self.assertIn(disk, Published(new).read_text())

    def wait_released(self):
        self.wait(lambda: self.record("web").get("released"), "web is left alone")
        self.wait(lambda: "vm:web" not in Path(self.n1.root, "run/storaged-guard/state.json").read_text(), "n1 knows that")

    def release_by(self, *command):
        self.add()
        self.ha(*command)
        self.wait_released()

    def copy_by_hand(self):
        copy = self.images / "new.raw"
        self.n1.virsh("blockcopy", "web", "vda", copy, "--transient-job", "--wait", "--pivot")
        return str(copy)

    def lose_n1_after_publishing(self, disk):
        """Returns the file in which n1 has published the guest, outside HA."""
        self.guests["web"] = disk
        self.n1.virsh("desc", "web", "--config", "edited")
        record = Path(self.n2.pve, "priv/storaged/domains", self.n1.virsh("domuuid", "web").out.strip() + ".json")
        self.wait(lambda: "edited" in record.read_text(), "n1 has published the definition")
        self.n1.wait_unlocked()
        self.n1.lose_power()
        self.wait(lambda: self.n2.online() == ["n2", "n3"] and self.n2.is_writable(), "n1 is lost")
        return record

    def confirm_n1_off(self):
        self.wait(lambda: self.ha("confirm-off", "n1", check=False).rc == 0, "n1 is off")

    def assert_fails_over_to(self, disk):
        self.confirm_n1_off()
        self.wait(lambda: self.running("web"), "web runs again")
        heir = self.n2 if self.n2.has("web") else self.n3
        self.assertIn(disk, heir.virsh("domblklist", "web").out)
        self.assertIn("edited", heir.virsh("desc", "web").out)
        self.wait_runs("web", heir)

    # Guarantee: one-writer, no-lost-write
    def test_a_failover_follows_an_unwatched_blockcopy_of_an_ignored_guest(self):
        self.release_by("set", "vm:web", "--state", "ignored")
        copy = self.copy_by_hand()
        self.lose_n1_after_publishing(copy)
        self.ha("set", "vm:web", "--state", "started")
        self.assert_fails_over_to(copy)

    # Guarantee: one-writer, no-lost-write
    def test_a_failover_follows_an_unwatched_blockcopy_while_ha_was_disarmed(self):
        self.release_by("crm-command", "disarm-ha", "ignore")
        copy = self.copy_by_hand()
        self.lose_n1_after_publishing(copy)
        self.ha("crm-command", "arm-ha")
        self.assert_fails_over_to(copy)

    # Guarantee: one-writer
    def test_a_failover_follows_an_unwatched_move_during_a_typo(self):
        self.add_storage("other")
        self.add()
        self.write_ha("resources.cfg", "vm web\n")
        self.wait_released()
        profile = Path(self.n2.pve, "priv/storaged/ha/profiles/vm%3Aweb.json")
        profile.write_text(json.dumps({**json.loads(profile.read_text()), "status-time": 1}))  # the guard's last note is newer
        self.n1.d.pvesm("guest", "move", "web", "other", "--delete", "1")
        moved = self.n1.d.path(self.volid.replace("shared:", "other:"))
        self.lose_n1_after_publishing(moved)
        self.write_ha("resources.cfg", "vm: web\n")
        self.assert_fails_over_to(moved)

    # Guarantee: one-writer, no-lost-write
    def test_a_failover_waits_after_an_unwatched_blockcopy_that_no_record_shows(self):
        self.release_by("set", "vm:web", "--state", "ignored")
        before = Published(self.n2).path().read_text()
        copy = self.copy_by_hand()
        self.lose_n1_after_publishing(copy).write_text(before)  # as if n1 had died before it could publish that
        self.assertNotIn(copy, Published(self.n2).read_text())
        self.ha("set", "vm:web", "--state", "started")
        self.confirm_n1_off()
        self.wait_held_back(f"{copy} may have its last writes")

    def test_a_guest_that_was_migrated_by_hand_is_guarded_again(self):
        self.add()
        del self.guests["web"]  # the target's QEMU runs beside the source's
        self.ha("crm-command", "disarm-ha", "ignore")
        self.wait(lambda: self.record("web").get("released"), "it is released")
        self.n1.virsh("migrate", "--live", "--unsafe", "web", self.n2.libvirtd.uri, f"tcp://{self.n2.ip}")
        self.ha("crm-command", "arm-ha")
        self.wait(lambda: self.record("web").get("guarded"), "it is guarded")
        self.wait_only_on(self.n2)

    # Guarantee: availability
    def test_a_start_that_keeps_waiting_goes_to_another_node(self):
        self.add()
        self.n2.d.stop()
        self.n2.start(env={"STORAGED_FAULTS": "lease.before-write=error:5"})
        self.wait(lambda: "goes to n2" in self.ha("plan", "--fail", "n1").out, "n2 is the first choice")
        self.n1.wait_unlocked()
        self.n1.lose_power()
        self.wait(lambda: self.results(self.n2, "hastart"), "n2 can't take the disk over")
        self.wait_runs("web", self.n3)

    def test_a_guest_that_is_recovered_by_hand_is_released(self):
        self.add()
        self.n1.lose_power()
        self.wait(lambda: self.record("web").get("state") == "fence", "the failover has begun")
        self.write_ha("resources.cfg", "")
        self.wait(lambda: not any({"watchdog", "standby"} & set(self.node_record(n)) for n in (self.n2, self.n3)),
                  "HA is no longer used")
        self.assertTrue(self.record("web").get("guarded"))
        self.define(self.n3, "web", self.n3.d.path(self.n3.d.alloc("shared", 200, size="1M")))
        self.wait(lambda: self.record("web").get("released"), "web is left alone")

    def status(self, n):
        with contextlib.suppress(OSError):
            return (n.statuses / "web.xml").read_text()
        return ""

    def test_a_hook_that_cannot_run_ends_no_guest(self):
        self.n1.virsh("start", "web")
        hook, program = Path(self.n1.root, "etc/libvirt/hooks/qemu.d/storaged"), Path(self.tmp, "hook")
        program.write_text("import half_upgraded")
        hook.unlink()
        hook.write_text(Path(REPO, "debian/libvirt/storaged").read_text().replace("/usr/lib/storaged/hooks/libvirt-qemu", str(program)))
        hook.chmod(0o755)
        self.n1.libvirtd.stop()
        self.n1.libvirtd.start()
        self.n1.virsh("suspend", "web")  # waits until libvirt has reconnected
        self.n1.virsh("destroy", "web")
        self.cli_refused(self.n1.virsh("start", "web", check=False), text="half_upgraded")

        working = Path(REPO, "hooks/libvirt/qemu").read_text()
        program.write_text(working)
        self.n1.virsh("start", "web")
        self.n1.virsh("managedsave", "web")
        for broken in ("import half_upgraded", "import sys\nassert sys.argv[2] != 'restore'\n" + working):
            program.write_text(broken)
            self.cli_refused(self.n1.virsh("start", "web", check=False), text="prepare begin")
        program.write_text(working)
        self.n1.virsh("start", "web")
        self.assertIn("restored", self.n1.virsh("domstate", "web", "--reason").out)

    def wait_followed(self):
        """HA takes the guest's present process over, and does not replace it."""
        pid = self.n1.pid_of("web")
        self.wait(lambda: "state started" in self.ha("config").out and self.record("web").get("state") == "started", "HA follows")
        self.wait_reported()
        self.assertEqual(self.n1.pid_of("web"), pid)

    def test_ha_follows_a_start_on_the_guests_own_node(self):
        self.guests["web"] = self.disk
        self.ha("add", "vm:web", "--state", "stopped")
        self.wait(lambda: self.record("web").get("guarded") and self.stored("nodes/n1").get("standby"), "n1 has disarmed its watchdog")

        with self.subTest("a paused start requests nothing, also across a restart of storaged"):
            self.n1.virsh("start", "web", "--paused")
            self.assertFalse(self.stored("nodes/n1").get("standby"))
            self.assertIn("vm:web", Path(self.n1.root, "run/storaged-guard/state.json").read_text())
            self.n1.d.stop()
            self.n1.start()
            self.n1.virsh("desc", "web", "--config", "edited")
            self.wait(lambda: "edited" in Published(self.n1).read_text(), "the agent has looked")
            self.assertIn("state stopped", self.ha("config").out)
            self.n1.virsh("resume", "web")
            self.wait_followed()

        with self.subTest("a start at any moment after a destroy"):
            for has_come in (lambda: True, lambda: "state stopped" in self.ha("config").out, lambda: self.record("web").get("state") == "stopped"):
                self.n1.virsh("destroy", "web")
                self.wait(has_come, "that moment")
                self.n1.virsh("start", "web")
                self.wait_followed()
            self.assertEqual(self.results(self.n1, "hastart"), [])

        with self.subTest("a later request still stops it"):
            self.ha("crm-command", "stop", "vm:web", "0")
            self.wait_stopped()

        with self.subTest("after the loss of its node, HA has to check its disks first"):
            self.n1.virsh("start", "web")
            self.wait_followed()
            self.n1.lose_power()
            self.wait(lambda: self.n2.online() == ["n2", "n3"] and self.n2.is_writable(), "n1 is lost")
            self.ha("set", "vm:web", "--state", "stopped")
            self.wait(lambda: self.n2.has("web") or self.n3.has("web"), "another node has it")
            owner = self.n2 if self.n2.has("web") else self.n3
            self.cli_refused(owner.virsh("start", "web", check=False), text="ha-manager set vm:web --state started")

    def test_a_renamed_guest_stays_the_same_resource(self):
        self.ha("add", "vm:web", "--state", "stopped")
        self.wait(lambda: self.record("web").get("guarded"), "it is adopted")
        self.n1.virsh("domrename", "web", "store")
        self.wait(lambda: "domain store" in self.ha("config").out, "HA has followed")
        self.n1.virsh("domrename store shop; start shop")
        self.assertIn("vm:web", Path(self.n1.root, "run/storaged-guard/state.json").read_text())
        self.wait(lambda: self.record("web").get("state") == "started", "HA has followed the start")
        self.wait_reported()
        self.n1.wait_unlocked()
        self.n1.lose_power()
        self.wait(lambda: self.n2.runs("shop") or self.n3.runs("shop"), "it has failed over")
        self.assertEqual([n.name for n in self.nodes if n.has("web") or n.has("store")], [])

    def test_a_guest_that_is_renamed_during_a_sync_starts_at_once(self):
        self.ha("add", "vm:web", "--state", "stopped")
        self.wait(lambda: self.record("web").get("guarded"), "it is adopted")
        lock = self.take_lock("storaged-guest-" + Published(self.n2).path().stem)  # each sync takes it
        self.n1.virsh("desc", "web", "--config", "edited")
        self.wait(lambda: any(row["name"] == lock.name and row["waiting"] for row in self.n1.d.get("/cluster/locks")), "the sync waits")
        self.n1.virsh("domrename", "web", "shop")
        lock.rmdir()
        self.n1.virsh("start", "shop")
        self.wait(lambda: self.record("web").get("state") == "started", "HA has followed the start")
        self.assertIn("domain shop", self.ha("config").out)
        published = Published(self.n2)
        published.link, = published.link.parent.iterdir()
        self.wait(lambda: "edited" in published.read_text(), "the edit is published")

    def test_the_first_resource_does_not_reboot_a_node_that_has_returned_from_a_fence(self):
        self.n3.d.pvesm("activate", self.n3.d.alloc("shared", 101, size="1M"))
        self.n3.wait_unlocked()
        self.n3.lose_power()
        self.wait(lambda: "node 'n3' is fenced from" in self.n1.d.log + self.n2.d.log, "it is fenced automatically")
        self.n3.power_on()
        self.wait(lambda: "run `pvesm unfence n3`" in self.ha("add", "vm:web", check=False).err, "the resource is refused")
        self.wait(lambda: self.n1.d.pvesm("unfence", "n3", check=False).rc == 0, "the advice works")
        self.add()
        self.assertFalse(self.resets)

    def test_what_users_do_with_virsh(self):
        local = Path(self.tmp, "local.raw")
        local.write_bytes(bytes(1 << 20))
        self.define(self.n2, "pinned", local)
        self.cli_refused(self.ha("add", "vm:pinned", check=False), text="is not on a shared storage")
        self.cli_refused(self.ha("add", "vm:missing", check=False), text="no online node has a libvirt domain")
        self.add()
        self.n2.virsh("start", "pinned")

        self.add_storage("other")
        self.n1.virsh("attach-disk", "web", self.n1.d.path(self.n1.d.alloc("other", 100, size="1M")), "vdb", "--live")
        self.wait(lambda: sorted(self.stored("profiles/vm%3Aweb")["storages"]) == ["other", "shared"], "the profile has the new disk")

        for end in (lambda: os.kill(self.n1.pid_of("web"), signal.SIGKILL), lambda: self.n1.virsh("managedsave", "web")):
            self.ha("set", "vm:web", "--max_restart", "5")
            pid = self.n1.pid_of("web")
            end()
            self.wait(lambda pid=pid: self.n1.pid_of("web") not in (None, pid), "the guest is started again")
            self.wait(lambda: "running" in self.n1.virsh("domstate", "web").out, "it runs")
            self.wait_runs("web", self.n1)
            self.wait_reported()

        self.n1.virsh("destroy", "web")
        self.wait_stopped()
        self.assertIn("state stopped", self.ha("config").out)
        self.assertEqual(self.holders(), [])

        self.n2.d.stop()  # or it would remove the definition first
        self.define(self.n2, "web", self.disk)
        self.cli_refused(self.n2.virsh("start", "web", check=False), text="storaged can't be asked")
        self.n2.start()
        self.cli_refused(self.n2.virsh("start", "web", check=False))
        self.assertIn("an HA resource of node 'n1'", self.n2.d.request("POST", "/nodes/n2/ha-gate", {"domain": "web"}).message)
        self.wait(lambda: not self.n2.has("web"), "n2 has removed the definition")

        self.ha("relocate", "vm:web", "n3")
        self.wait(lambda: self.n3.has("web") and not self.n1.has("web"), "the stopped guest has moved")
        self.ha("set", "vm:web", "--state", "started")
        pid = self.wait_runs("web", self.n3).pid_of("web")
        self.ha("remove", "vm:web")
        self.assertEqual(self.n3.pid_of("web"), pid)
        self.n3.virsh("destroy", "web")
        self.n3.virsh("start", "web")
        counts(self.disk)

    def wait_reported(self):
        def is_reported():
            row, = self.stored("reports/n1")["resources"]
            return row.get("outcome") == "running" and row["order"] == self.record("web")["order"]
        self.wait(is_reported, "n1 has reported that it runs")


class TwoVotes(LibvirtCase):
    n_nodes = 2

    def test_a_copy_that_was_made_long_after_a_split_holds_the_guest_back(self):
        n1, n2, copy = self.n1, self.n2, self.images / "new.raw"
        self.guests["web"] = self.disk
        n1.d.pvesm("ha", "add", "vm:web")
        self.wait_runs("web", n1)
        beats = set()
        self.wait(lambda: beats.update(row["timestamp"] for row in n2.d.get("/cluster/ha/status/current") if row["id"] == "lrm:n1")
                  or len(beats) > 2, "n2 knows that n1 is publishing")
        n1.wait_unlocked()
        n1.stop_network()
        end = time.monotonic() + self.watchdog_s + 5
        self.wait(lambda: time.monotonic() > end, "a watchdog would have expired")
        n1.virsh("blockcopy", "web", "vda", copy, "--transient-job", "--wait", "--pivot")
        counts(str(copy))
        n1.lose_power()
        run(*n2.in_network(), "corosync-quorumtool", "-e", "1", check=False)
        self.wait(lambda: n2.d.pvesm("ha", "confirm-off", "n1", check=False).rc == 0, "n1 is confirmed as off")
        self.wait(lambda: "last writes" in n2.d.pvesm("ha", "status").out or n2.runs("web"), "HA has decided")
        self.assertIn(f"{copy} may have its last writes", n2.d.pvesm("ha", "status").out)


if __name__ == "__main__":
    main(namespace=True)
