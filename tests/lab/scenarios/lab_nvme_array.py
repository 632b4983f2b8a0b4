#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: one-writer, no-lost-write
"""The type nvme against a target on its own machine, with a kernel that has authentication and reservations."""
import base64
import json
import os
import zlib

from tests.lab.labkit import cluster, node, web
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labguest import Guest
from tests.lib.lab.laboracle import Oracle, finds
from tests.lib.lab.labtarget import SLOW, TargetStory
from tests.lib.web.browser import needs_browser, run_scenario

NQN, CONFIG = "nqn.2026-01.lab:nvme", "/sys/kernel/config/nvmet"
SUBSYSTEM = f"{CONFIG}/subsystems/{NQN}"
UUID = "01234567-89ab-4def-8123-00000000000"  # and one more digit
VOLUME, DEVICE = f"san:uuid.{UUID}1", f"/dev/storaged/nvme/san/uuid.{UUID}1"
LAB = ("--luns", "0", "--storaged", "--nvme")


def host(n):
    return f"nqn.2026-01.lab:n{n}"


def secret(word):
    key = word.encode().ljust(32)
    return f"DHHC-1:00:{base64.b64encode(key + zlib.crc32(key).to_bytes(4, 'little')).decode()}:"


class ArrayStory(TargetStory):
    """The class has SERVER. Namespaces 1 and 2 have reservations, 3 has none."""
    TYPE = "nvme"

    def array(self, script):
        return self.sh(script, self.SERVER)

    def add(self, options=""):
        return f"pvesm add nvme san --portal 10.77.2.{self.SERVER} --portals 10.77.3.{self.SERVER} --target {NQN} {options}"

    def serve(self):
        self.array(f"""modprobe nvmet_tcp; mount -t configfs configfs /sys/kernel/config; mkdir {SUBSYSTEM}; echo NVME1 > {SUBSYSTEM}/attr_serial
            dmsetup create small --table '0 16384 linear /dev/vdb 0'
            n=0; for disk in mapper/small vdc vdd; do
                mkdir {SUBSYSTEM}/namespaces/$((n += 1)); cd {SUBSYSTEM}/namespaces/$n
                echo /dev/$disk > device_path; echo {UUID}$n > device_uuid; echo $((n < 3)) > resv_enable; echo 1 > enable
            done""")

    def open_ports(self):
        self.array(f"""for net in 2 3; do
                mkdir {CONFIG}/ports/$net; cd {CONFIG}/ports/$net
                echo ipv4 > addr_adrfam; echo tcp > addr_trtype; echo 10.77.$net.{self.SERVER} > addr_traddr; echo 4420 > addr_trsvcid
                ln -s {SUBSYSTEM} subsystems/
            done""")

    def allow(self, n, **secrets):
        self.array(f"mkdir -p {CONFIG}/hosts/{host(n)}; cd {CONFIG}/hosts/{host(n)}\n"
                   + "".join(f"printf {secret(word)} > {name}\n" for name, word in secrets.items())
                   + f"[ -e {SUBSYSTEM}/allowed_hosts/{host(n)} ] || ln -s $PWD {SUBSYSTEM}/allowed_hosts/")

    def setUp(self):
        if self.on(self.SERVER, f"test -e {SUBSYSTEM}")[0] != 0:
            self.serve()
            self.open_ports()
            cluster.on_all(node.all_of(self.lab), self.use_stock_udev_rules)
            cluster.on_all(node.all_of(self.lab), lambda n: self.sh(f"""echo {host(n)} > /etc/nvme/hostnqn; echo {UUID}{n} > /etc/nvme/hostid
                                                                       sed -i 's|/dev/mapper/3|/dev/nvme|' /etc/lvm/lvm.conf""", n))

    def controllers(self, n=1):
        return self.on(n, "ls /sys/class/nvme 2> /dev/null")[1].split()


class Alone(ArrayStory, LabCase):
    KIND, SERVER, UP = "na", 2, ("--nodes", "1", "--lock", "none", *LAB)

    @needs_browser
    def test_form(self):
        password = os.urandom(8).hex()
        self.allow(1)
        self.sh(f"pvesm user add admin@pve --role Administrator --password {password}")
        run_scenario("lab-nvme", web.forward(self.lab, 1), "admin@pve", password, {"facts": lambda: {"portal": "10.77.2.2", "target": NQN}})
        self.sh("pvesm remove nvme")
        wait_until(lambda: not self.controllers(), "no controller", SLOW, 1)

    def test_story(self):
        self.steps(self.authentication, self.outages_under_a_writer, self.long_outage)

    def authentication(self):
        def add(ours, theirs):
            return self.add(f"--dhchap-secret {secret(ours)} --dhchap-ctrl-secret {secret(theirs)}")

        self.allow(1)
        self.refused(add("node", "array"), "did not prove its identity")
        self.allow(1, dhchap_key="node", dhchap_ctrl_key="array")
        self.refused(self.add(), f"10.77.2.2:4420.*'dhchap-secret'.*{host(1)}")
        self.refused(self.add(f"--dhchap-secret {secret('node')},tls"), "invalid 'dhchap-secret'")
        for wrong in add("wrong", "array"), add("node", "wrong"):
            self.refused(wrong, f"10.77.2.2:4420.*DH-HMAC-CHAP failed.*{host(1)}")
        self.sh(add("node", "array") + " --dry-run")
        self.assertEqual(self.controllers(), [])
        self.sh(add("node", "array"))
        self.wait_state("active")
        self.assertNotIn("DHHC", self.sh("cat /etc/pve/storage.cfg /run/storaged.log"))
        self.assertEqual(self.sh("stat -c %a /sys/class/nvme/*/dhchap_*").split(), ["600"] * 4)

    def outages_under_a_writer(self):
        self.sh(f"pvesm activate {VOLUME}")
        oracle = Oracle(self.lab, "array", DEVICE, pause=100)
        writer, alive = oracle.write(1), self.time("pvesm status")
        self.sh(f"pvesm set san --dhchap-secret {secret('newer')} --force")
        self.assertIn("NVME_OLD_SECRET", self.on(1, "pvesm doctor --output-format json")[1])
        self.allow(1, dhchap_key="newer")
        secrets = "cat /sys/class/nvme/*/dhchap_secret || true"  # controllers come and go; cat's error is part of the output
        wait_until(lambda: self.sh(secrets).split() == [secret("newer")] * 2, "the new secret", SLOW, 1)
        node.freeze(self.lab, self.SERVER)
        self.wait_state("unresponsive")
        self.check_status_time(alive)
        node.thaw(self.lab, self.SERVER)
        self.wait_state("active")
        self.wait_for_writes(oracle)
        node.power_cut(self.lab, self.SERVER)
        node.boot(self.lab, self.SERVER)
        node.wait_ready(self.lab, self.SERVER)
        self.serve()
        self.allow(1, dhchap_key="newer", dhchap_ctrl_key="array")
        self.open_ports()
        self.wait_state("active")
        self.wait_for_writes(oracle)
        self.assertEqual((finds(writer.end()), finds(oracle.verify(1))), ({}, {}))

    def long_outage(self):
        read = f"dd if={DEVICE} of=/dev/null count=1 iflag=direct 2>&1"
        node.freeze(self.lab, self.SERVER)
        self.assertIn("Input/output error", self.on(1, read, timeout=3 * SLOW)[1])
        node.thaw(self.lab, self.SERVER)
        self.wait_state("active")
        self.sh(read)


class LunTest(ArrayStory, LabCase):
    KIND, SERVER, UP = "nt", 3, ("--nodes", "2", "--lock", "none", "--cluster", *LAB)
    WWID = f"uuid.{UUID}2"

    def test_story(self):
        for n in 1, 2:
            self.allow(n)
        wait_until(lambda: self.on(1, "pvesm status --node n2")[0] == 0, "n1 reaches n2", SLOW, 1)
        self.sh(self.add("--content none"))
        for n in 1, 2:
            self.wait_state("active", n=n)
        self.steps(self.whole_test, self.target_forgets_the_fence)

    def findings(self, options):
        print(self.sh(f"pvesm lun test {self.WWID} {options}", timeout=5 * SLOW), flush=True)
        self.array("cmp -n $((33 << 20)) /dev/vdc /dev/zero")
        report = json.loads(self.sh(f"nvme resv-report /dev/disk/by-id/nvme-{self.WWID} --eds --numd 1023 -o json"))
        self.assertEqual((report["rtype"], report["regctl"]), (0, 0))
        result = self.data(f"lun-test show {self.WWID}")["result"]
        return result["verdict"], {check["id"] for check in result["checks"] if check["result"] in ("failed", "lacking")}

    def whole_test(self):
        self.assertEqual(self.findings(f"--confirm {self.WWID}"), ("weak", {"power-loss"}))

    def target_forgets_the_fence(self):
        self.sh(f"pvesm lun test {self.WWID} --confirm {self.WWID} --hold", timeout=5 * SLOW)
        self.array(f"cd {SUBSYSTEM}/namespaces/2; echo 0 > enable; echo 1 > enable")
        for n in 1, 2:
            wait_until(lambda n=n: self.on(n, f"dd if=/dev/disk/by-id/nvme-{self.WWID} of=/dev/null count=1 iflag=direct")[0] == 0,
                       f"n{n} has the namespace again", SLOW, 1)
        verdict, found = self.findings("--continue")
        self.assertEqual((verdict, "held-fence" in found), ("weak", True))


class Cluster(ArrayStory, LabCase):
    KIND, SERVER, UP = "nc", 4, ("--nodes", "3", "--lock", "dlm", *LAB)
    WRITE = f"dd if=/dev/zero of=/dev/disk/by-id/nvme-uuid.{UUID}2 bs=4k seek=262143 count=1 oflag=direct"

    def test_story(self):
        self.steps(self.every_node_is_checked, self.migration, self.not_fenced, self.without_reservations, self.volume_group,
                   self.add_local_storage, self.guest_moves, self.fencing, self.separation, self.shared_host_identifier, self.dead_node_is_taken_over)

    def reservation(self):
        report = json.loads(self.sh(f"nvme resv-report /dev/disk/by-id/nvme-uuid.{UUID}2 --eds --numd 1023 -o json"))
        return report["rtype"], report["regctl"]

    def every_node_is_checked(self):
        for n in 1, 2:
            self.allow(n)
        self.refused(self.add(), f"node 'n3'.*allow the host {host(3)}")
        self.allow(3)
        self.sh(self.add())
        for n in 1, 2, 3:
            self.wait_state("active", n=n)

    def migration(self):
        self.check_migration(VOLUME, DEVICE)

    def without_reservations(self):
        self.sh(f"pvesm vg add uuid.{UUID}3 --vgname plain --locking none; pvesm add lvm plain --vgname plain --shared 1")
        self.refused("pvesm fence n3", "plain: NOT FENCED.*does not support")
        self.sh("pvesm unfence n3 --force; pvesm remove plain")

    def volume_group(self):
        self.sh(f"pvesm set san --content none; pvesm vg add uuid.{UUID}2 --vgname fast")
        self.sh(f"pvesm add lvm fast --vgname fast --base san:uuid.{UUID}2")

    def guest_moves(self):
        guest = Guest(self, 1, 101, "fast", iops=2)
        self.sh("pvesm drain fast --to files; pvesm set fast --disable 0", timeout=5 * SLOW)
        self.assertRegex(guest.volume(), "^files:")
        self.sh("pvesm drain files --to fast; pvesm set files --disable 0", timeout=5 * SLOW)
        self.assertRegex(guest.volume(), "^fast:")
        self.tell("wrote", f"{guest.stop_and_check()} blocks, none lost")

    def fencing(self):
        self.sh(self.WRITE, 3)
        self.assertRegex(self.sh("pvesm fence n3"), "NVMe reservation.*n3: reservation conflict")
        self.assertEqual(self.reservation(), (5, 2))
        self.refused(self.WRITE, "Invalid exchange", 3)
        self.sh(self.WRITE, 2)
        self.sh("pvesm unfence n3 --force", 2)  # not the node that made the reservation
        self.assertEqual(self.reservation()[0], 0)
        self.sh(self.WRITE, 3)

    def separation(self):
        self.sh("pvesm separate prepare n2 --storage solo --type dir --path /srv/solo")
        self.sh("pvesm separate move n2; pvesm separate detach n2", timeout=5 * SLOW)
        self.assertEqual(self.controllers(2), [])
        self.refused("pvesm separate verify n2", "remove that node's initiator name")
        self.array(f"rm {SUBSYSTEM}/allowed_hosts/{host(2)}")
        self.sh("pvesm separate verify n2")
        self.allow(2)
        self.sh("pvesm separate abort n2")
        self.sh("pvesm alloc fast 200 '' 4M; pvesm activate fast:vm-200-disk-0", 2)

    def set_identifier(self, n, digit):
        self.sh(f"echo {UUID}{digit} > /etc/nvme/hostid", n)
        cluster.restart_storaged(self.lab, n)
        wait_until(lambda: f"{UUID}{digit}" in self.sh(f"cat /etc/pve/priv/storaged/fencing/node-n{n}.json"), "the node's record", SLOW, 1)

    def shared_host_identifier(self):
        self.set_identifier(3, 2)
        rows = json.loads(self.on(1, "pvesm doctor --all --output-format json", timeout=SLOW)[1])
        self.assertEqual([row["object"] for row in rows if row["code"] == "INITIATOR_NAME_SHARED"], [f"{UUID}2"])
        self.assertIn("same /etc/nvme/hostid", str([row["summary"] for row in rows if row["code"] == "STORAGE_CANNOT_FENCE"]))
        node.power_cut(self.lab, 2)
        cluster.wait_quorum(self.lab, 1, True, [1, 3])
        self.refused("pvesm fence n2", "NOT FENCED.*same /etc/nvme/hostid")
        self.refused("pvesm activate fast:vm-200-disk-0 --force", "n2")
        self.set_identifier(3, 3)

    def dead_node_is_taken_over(self):
        self.sh("pvesm fence n2; pvesm activate fast:vm-200-disk-0 --force")
        self.assertEqual(self.reservation(), (5, 2))


if __name__ == "__main__":
    main()
