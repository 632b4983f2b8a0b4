#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Times the features of feature_table.py that need a SAN, on the first of three lab nodes.

storaged has the volume group `ibm`, and the plain tools have the group `plain`. Each has one LUN at first, and then three.
"""
import json
import os
import shlex
import shutil
import time
import urllib.parse

from tests.bench import feature_table
from tests.bench.feature_page import Browser
from tests.bench.feature_timing import Site, split_request
from tests.lab.labkit import cluster, san, web
from tests.lib.base.harness import REPO, MiB, main, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labfence import ALL, FenceWords
from tests.lib.proxmox import pveplugin
from tests.lib.web.browser import BUILT, CHROMIUM

PASSWORD = os.urandom(8).hex()
THIN_STEP_MIB = 256
GONE_AFTER_S = 2
HELD = ("vm-700-disk-0", "vm-701-disk-0")  # the volumes of the node that is lost
PATIENCE_S = 600


class San(Site, FenceWords, LabCase):  # type: ignore[misc]
    KIND = "bf"
    UP = ("--nodes", "3", "--luns", "6", "--size", "8192", "--lock", "none", "--cluster", "--storaged")

    def sh(self, n: int, script: str) -> str:
        return str(self.must(n, "set -e; " + script, timeout=PATIENCE_S))

    def setUp(self) -> None:
        self.plain_luns = [san.device(2)]
        self.is_cut_off = False
        shutil.copy(os.path.join(os.path.dirname(__file__), "feature_node.py"), self.lab.share)
        for folder in "pve", "tests/pve":
            shutil.copytree(f"{REPO}/{folder}", f"{self.lab.share}/{folder}")
        cluster.restart_storaged(self.lab, 1, f"--gone-after {GONE_AFTER_S}")
        self.create_group("none")
        self.sh(1, f"vgcreate plain {self.plain_luns[0]}; pvesm set ibm --thin 1 --thin-step {THIN_STEP_MIB};"
                   "mkdir -p /etc/pve/priv/storaged/managed; touch /etc/pve/priv/storaged/managed/ibm;"
                   f"pvesm user add admin@pve --role Administrator --password {PASSWORD}")
        for name in HELD:
            self.sh(1, f"pvesm alloc ibm {name.split('-')[1]} {name} 8M --format raw; lvcreate -y -an -Zn -L 8M -n {name} plain")
        if CHROMIUM and os.path.exists(BUILT) and "page" in os.environ.get("WAYS", "page"):
            self.browser = Browser(web.forward(self.lab, 1), "admin@pve", PASSWORD)
            self.addCleanup(self.browser.close)

    # --- the ways to carry a feature out
    def time_plain(self, script: str) -> float:
        return float(self.timed(1, f"sh -ec {shlex.quote(script)}"))

    def time_program(self, script: str) -> float:
        return self.time_plain(script)

    def time_command(self, arguments: str) -> float:
        return float(self.timed(1, f"pvesm {arguments}"))

    def time_api(self, request: str) -> float:
        method, path, params = split_request(request)
        return float(self.sh(1, shlex.join(["python3", "/share/feature_node.py", method, path, urllib.parse.urlencode(params)])))

    def time_plugin(self, call: str) -> float:
        outcome = pveplugin.outcomes(self.sh(1, shlex.join(pveplugin.command(json.loads(call), top="/share"))))[0]
        assert not outcome.error, outcome
        return float(outcome.seconds)

    # --- what the features need
    def add_thin_disk(self, is_plain: bool) -> None:
        """The plain tools get a volume of the full size."""
        name = feature_table.THIN
        if is_plain:
            self.sh(1, f"lvcreate -y -L 5G -n {name} plain; qemu-img create -f qcow2 -o cluster_size=128k,extended_l2=on /dev/plain/{name} 4G")
        else:
            self.sh(1, f"pvesm alloc ibm 901 {name} 4G; pvesm activate ibm:{name}")

    def register_keys(self, n: int) -> None:
        """Gives the node its number as a key, on each path of the plain tools' LUNs."""
        self.sh(n, f"for lun in {' '.join(self.plain_luns)}; do for path in $(ls /sys/block/$(basename $(realpath $lun))/slaves); do "
                   f"sg_turs -n 8 /dev/$path || true; sg_persist -o --register-ignore -S {n} /dev/$path; done; done")

    def lose_node(self, is_plain: bool) -> None:
        """Node 3 loses the cluster's network, and could go on writing."""
        if is_plain:
            self.register_keys(3)
            self.register_keys(1)
            return
        self.sh(3, "; ".join(f"pvesm activate ibm:{name}" for name in HELD))
        self.fault("path-down", 3, 1)
        self.is_cut_off = True
        cluster.wait_quorum(self.lab, 1, True, (1, 2))
        time.sleep(GONE_AFTER_S + 1)

    def clean(self, is_plain: bool) -> None:
        if is_plain:
            self.sh(1, f"vgchange -an plain; ! lvs plain/{feature_table.THIN} || lvremove -y plain/{feature_table.THIN};"
                       f"for lun in {' '.join(self.plain_luns)}; do ! sg_persist -k $lun | grep -q 0x1$ || sg_persist -o --clear -K 1 $lun; done")
        elif self.is_cut_off:
            self.assertEqual(self.fencing()["n3"]["state"], "fenced")
            self.sh(1, "; ".join(f"pvesm deactivate ibm:{name}" for name in HELD))
            self.fault("path-up", 3, 1)
            self.is_cut_off = False
            wait_until(lambda: self.fencing()["n3"]["state"] == "unfenced" and self.state(3)[0] == "active", "n3 is back", PATIENCE_S, 1)
        elif self.on(1, f"test -e /dev/ibm/{feature_table.THIN}")[0] == 0:
            wait_until(lambda: self.on(1, f"pvesm free ibm:{feature_table.THIN}")[0] == 0, "the thin disk is removed", PATIENCE_S, 1)

    def add_luns(self) -> None:
        for number in 3, 5:
            self.on_lun(1, ALL, f"pvesm vg extend {san.wwid(number)} --vgname ibm")
            self.plain_luns.append(san.device(number + 1))
            self.sh(1, f"vgextend plain {self.plain_luns[-1]}")

    def measure_all(self, size: str, space: int, mib: int) -> None:
        """`space` is the zeroed volume's size in MiB, and `mib` is the data for the thin disk."""
        self.size = size
        self.names = {"space": space, "gib": space / 1024, "kib": space << 10, "larger_space": 2 * space, "larger_bytes": 2 * space * MiB,
                      "mib": mib, "plain_luns": " ".join(self.plain_luns)}
        self.measure(feature_table.TAKEOVER, 1)
        self.measure(feature_table.SAN, int(os.environ.get("TURNS", "1")))

    def test_features(self) -> None:
        self.measure_all("small", space=256, mib=64)
        self.add_luns()
        self.measure_all("large", space=1024, mib=1024)


if __name__ == "__main__":
    main()
