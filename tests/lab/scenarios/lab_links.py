#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Corosync's links are added, changed and removed while guests write to a volume group whose locks depend on Corosync."""
import json

from tests.lab.labkit import cluster, san
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labcase import LabCase
from tests.lib.lab.labfence import START_DLM, STOP_DLM
from tests.lib.lab.labguest import PATIENCE, Guest
from tests.lib.lab.lablvm import LvmWords

ALL = (1, 2, 3)


def addresses(network):
    return "--addresses " + ",".join(f"n{n}=10.77.{network}.{n}" for n in ALL)


class Links(LvmWords, LabCase):
    KIND = "lk"
    UP = ("--nodes", "3", "--luns", "1", "--size", "512", "--lock", "dlm", "--storaged")

    def change(self, words, guests):
        self.must(1, f"pvesm cluster link {words}", timeout=PATIENCE)
        self.free(1, self.alloc(3, 500))
        for guest in guests:
            self.refused(1, f"lvchange -aey ibm/{guest.volume().split(':')[1]}", "locked by other host")
        self.tell("during", f"link {words}: volumes can be allocated, and those of the guests are still locked")

    def test_links_change_under_guests_and_dlm(self):
        self.on_lun(1, ALL, f"pvesm vg add {san.wwid(1)} --vgname ibm")
        self.must(1, "pvesm add lvm ibm --vgname ibm --shared 1", timeout=PATIENCE)
        wait_until(lambda: all(self.state(n)[0] == "active" for n in ALL), "all nodes have the storage", PATIENCE, 1)
        guests = [Guest(self, n, 200 + n, "ibm") for n in (2, 3)]
        for words in (f"add 1 {addresses(2)}", "set 1 --priority 10", "remove 1", f"add 1 {addresses(2)}", f"set 1 {addresses(3)}"):
            self.change(words, guests)
        self.tell("after", f"every byte is right, after {[guest.stop_and_check() for guest in guests]} writes")
        self.remove_link_of_dlm()

    def remove_link_of_dlm(self):
        for words in "remove 0", f"set 0 {addresses(2)}":
            self.refused(1, f"pvesm cluster link {words}", "DLM uses the link with the lowest number")
        cluster.on_all(ALL, lambda n: self.must(n, "vgchange --lock-stop && " + STOP_DLM, timeout=PATIENCE))
        self.must(1, "pvesm cluster link remove 0", timeout=PATIENCE)
        self.assertEqual({row["link"] for row in json.loads(self.must(1, "pvesm cluster link list --output-format json"))}, {1})
        cluster.on_all(ALL, lambda n: self.must(n, START_DLM, timeout=PATIENCE))
        wait_until(lambda: all(self.state(n)[0] == "active" for n in ALL), "all nodes have the storage", PATIENCE, 1)
        self.free(1, self.alloc(3, 500))
        self.assertRegex(self.must(1, "ss -Htn"), r"10\.77\.3\.\d:21064", "DLM uses the new link")


if __name__ == "__main__":
    main()
