#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: other-protections
"""The type nvme against the kernel's target. User-Mode Linux has neither, so both run on one emulated machine, over its loopback."""
import json

from tests.lab.labkit import fc
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.fccase import FcCase
from tests.lib.lab.laboracle import ORACLE, finds
from tests.lib.lab.labtarget import SLOW, TargetStory

NQN, HOST = "nqn.2026-01.lab:nvme", "nqn.2026-01.lab:n1"
WWID = "uuid.01234567-89ab-4def-8123-456789abcdef"
VOLUME = f"san:{WWID}"
ADD = f"pvesm add nvme san --portal 127.0.0.1 --target {NQN}"
ARRAY = "/share/node/nvme-array"
CONFIG = "/sys/kernel/config/nvmet"


class Nvme(TargetStory, FcCase):
    KIND = "nv"

    @classmethod
    def bring_up(cls):
        fc.boot_alone(cls.lab, "n1")
        return ""

    def on(self, n, script, **kwargs):
        status, out, err = fc.machine(self.lab, f"n{n}").execute(script, **kwargs)
        return status, (out or err).decode(errors="replace").strip()

    def controllers(self):
        return self.sh("[ ! -e /sys/class/nvme ] || ls /sys/class/nvme").split()  # the first login loads the module

    def remove(self, *left):
        self.sh("pvesm remove san")
        wait_until(lambda: self.controllers() == list(left), f"only the controllers {left}", SLOW, 1)

    def test_story(self):
        self.steps(self.prepare, self.refusals, self.two_paths, self.outages_under_a_writer, self.volume_group, self.controllers_of_others,
                   self.contract_suite)

    def prepare(self):
        self.sh(f"""mkdir -p /etc/nvme; echo {HOST} > /etc/nvme/hostnqn; cat /proc/sys/kernel/random/uuid > /etc/nvme/hostid
                    {ARRAY} serve 64; echo 0 > {CONFIG}/subsystems/{NQN}/attr_allow_any_host; /share/node/storaged-up""")

    def refusals(self):
        self.refused("pvesm scan nvme 127.0.0.1", f"shows no target.*{HOST}")
        self.refused(ADD, f"127.0.0.1:4420.*not allowed.*{HOST}")
        self.sh(f"mkdir {CONFIG}/hosts/{HOST}; ln -s {CONFIG}/hosts/{HOST} {CONFIG}/subsystems/{NQN}/allowed_hosts/")
        self.refused(ADD[:-1], "no such subsystem")
        self.assertEqual(self.sh("pvesm scan nvme 127.0.0.1"), f"{NQN} 127.0.0.1:4420")
        self.assertEqual(self.controllers(), [])

    def two_paths(self):
        self.sh(f"{ARRAY} port-off 2; {ADD} --portals 127.0.0.2")
        self.wait_state("degraded", "127.0.0.2:4420: can't connect")
        self.sh(f"{ARRAY} port-on 2")
        self.wait_state("active")
        self.assertEqual([(v["volid"], v["size"]) for v in self.data("list san")], [(VOLUME, 64 << 20)])
        self.assertEqual(self.sh("cat /sys/class/nvme/*/ctrl_loss_tmo /sys/class/nvme/*/fast_io_fail_tmo").split(), ["off", "off", "120", "120"])

    def outages_under_a_writer(self):
        options = f"$(pvesm path {VOLUME}) --log /run/oracle.log --blocks 64"
        writer = self.sh(f"""udevadm settle; pvesm activate {VOLUME} > /dev/null; set -- {options}
                             setsid {ORACLE} write "$@" --writer 1 --seconds 3600 --pause 100 > /run/verdict 2>&1 & echo $!""")
        alive = self.time("pvesm status")
        self.sh("ip link set lo down")
        self.wait_state("unresponsive")
        self.check_status_time(alive)
        self.sh("ip link set lo up")
        self.wait_state("active")
        self.sh(f"{ARRAY} port-off 1; {ARRAY} port-off 2")
        self.wait_state("unresponsive", "Connection refused")
        self.sh(f"{ARRAY} port-on 1; {ARRAY} port-on 2")
        self.wait_state("active")
        self.sh(f"{ARRAY} cut 1")
        wait_until(lambda: len(self.controllers()) == 2, "a controller that was deleted returns", SLOW, 1)
        self.sh(f"kill {writer}")
        self.assertEqual(finds(json.loads(wait_until(lambda: self.sh("cat /run/verdict"), "the verdict", SLOW, 1))), {})
        self.assertEqual(finds(json.loads(self.sh(f"{ORACLE} verify {options} --pause 0"))), {})
        self.sh(f"dd if=/dev/zero of=$(pvesm path {VOLUME}) bs=1M count=2 conv=fsync; pvesm deactivate {VOLUME}")

    def volume_group(self):
        self.sh(f"pvesm vg add {WWID} --vgname fast --locking none --force --wipe-signature unknown")  # it has been a raw disk
        self.sh(f"pvesm add lvm fast --vgname fast --base {VOLUME}; pvesm alloc fast 100 '' 4M; pvesm activate fast:vm-100-disk-0")
        self.refused("pvesm set san --disable 1", "storage 'fast' is on a LUN")
        self.sh("pvesm set san --disable 1 --force")
        wait_until(lambda: "stays logged in" in self.sh("cat /run/storaged.log"), "the warning", SLOW, 1)
        self.sh("pvesm deactivate fast:vm-100-disk-0; pvesm remove fast")
        self.remove()

    def controllers_of_others(self):
        self.sh(f"echo transport=tcp,nqn={NQN},traddr=127.0.0.1,trsvcid=4420,hostnqn={HOST},hostid=$(cat /etc/nvme/hostid) > /dev/nvme-fabrics")
        theirs = self.controllers()
        self.sh(f"{ADD} --portals 127.0.0.2")
        self.wait_state("active")
        self.assertEqual(len(self.controllers()), 2)
        self.remove(*theirs)
        self.sh(f"echo 1 > /sys/class/nvme/{theirs[0]}/delete_controller")

    def contract_suite(self):
        self.run_contract("nvme", {"portal": "127.0.0.1", "target": NQN})


if __name__ == "__main__":
    main()
