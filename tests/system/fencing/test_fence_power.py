#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Fence devices, with the real fence_ipmilan and a simulated BMC."""
import json
from pathlib import Path

from tests.lib.base.harness import main, needs_program
from tests.lib.ha.bmc import ADDRESS, PASSWORD, Bmc
from tests.lib.ha.hacase import HaCase


@needs_program("fence_ipmilan")
@needs_program("ipmi_sim")
class Power(Bmc, HaCase):
    def device(self, *words, check=True):
        return self.n1.d.pvesm("fence-device", *words, check=check)

    def add(self, node):
        self.device("add", node, "--agent", "fence_ipmilan", "--ip", ADDRESS, "--ipport", "9623", "--lanplus", "--cipher", "3",
                    "--username", "admin", "--password", PASSWORD, "--power-wait", "0")

    def refused(self, text, *words):
        r = self.device(*words, check=False)
        self.assertNotEqual(r.rc, 0, r)
        self.assertIn(text, r.err)

    def failures(self):
        return [row["object"] for row in self.n1.d.get("/nodes/n1/problems") if row["code"] == "FENCE_DEVICE_FAILED"]

    # Guarantee: access
    def test_devices_are_checked_and_keep_their_secrets(self):
        self.start_bmc()
        self.add("n3")
        file = Path(self.n1.pve, "priv/storaged/fence-devices.cfg")
        before = file.read_text()
        self.refused("already has a fence device", "add", "n3", "--agent", "fence_ilo4")
        self.refused("no such node 'n9'", "add", "n9", "--agent", "fence_ilo4")
        self.refused("node 'n3' has the same fence device", "add", "n2", "--agent", "fence_ilo4", "--ip", ADDRESS, "--ipport", "9623")
        self.refused("has no fence device", "test", "n2")
        self.refused("has no agent", "set", "n3", "--delete", "agent")
        for key, value in (("agent", "sh"), ("agent", "fence_x/../y"), ("agent", "fence_scsi"), ("ip", "a -I b"), ("username", "-x"),
                           ("password", "a\naction=off"), ("password", "a "), ("ipmitool-path", "/bin/true")):
            self.assertEqual(self.n1.d.request("PUT", "/cluster/ha/fence-devices/n3", {key: value}).status, 400, (key, value))
        for change in (("--ip", "127.0.0.1"), ("--ipport", "9624"), ("--agent", "fence_ilo4"), ("--delete", "lanplus")):
            self.refused("give the password again", "set", "n3", *change)
        self.assertEqual(file.read_text(), before)
        self.device("set", "n3", "--ip", ADDRESS, "--comment", "rack 2", "--power-timeout", "30")

        self.assertIn("power: on", self.device("test", "n3").out)
        self.assertRegex(self.device("list").out, f"n3 +fence_ipmilan +{ADDRESS}")
        self.assertIn("has-password: 1", self.device("show", "n3").out)
        self.assertNotIn("cr=t", json.dumps(self.n1.d.get("/cluster/ha/fence-devices")))
        self.power.write_text("0\n")
        self.refused("is off, but it is online", "test", "n3")
        self.n1.d.pvesm("fence-device", "set", "n3", "--password", stdin=b"wrong\n")  # without a value, the option asks
        self.refused("fence_ipmilan status failed", "test", "n3")
        self.wait(lambda: self.failures() == ["n3"], "the device is a problem")
        self.device("set", "n3", "--agent", "fence_missing", "--password", PASSWORD)
        self.refused("install the package fence-agents", "test", "n3")
        file.write_text(before + "\tpassword_script /bin/true\n")
        self.refused("unknown property", "test", "n3")
        self.device("remove", "n3")
        self.wait(lambda: not self.failures(), "the problem ends")
        self.assertEqual(self.switched.read_text(), "")
        self.assertNotIn("cr=t", Path(self.n1.root, "storaged.log").read_text())

    def test_a_lost_node_is_switched_off_and_on(self):
        self.start_bmc()
        self.add("n3")
        self.device("set", "n3", "--power-timeout", "1")
        Path(self.tmp, "bmc/busy").touch()
        self.add_guests(web=self.n3)
        Path(self.n1.pve, "cluster.cfg").write_text("fencing: auto\nfence-delay: 1\nwatchdog-timeout: 100\n")
        self.wait(lambda: self.node_record(self.n3).get("watchdog") == 100, "only the device can prove anything in time")
        self.n3.lose_power()
        self.wait_runs("web", self.n1, self.n2)
        self.assertEqual(self.node_record(self.n3)["proof"], "power")
        d = self.manager().d
        task, = d.get("/nodes/localhost/tasks", typefilter="powercycle", source="all")
        self.wait(lambda: "trying again" in str(d.task_log(task["upid"])), "the agent has failed to switch it on")
        Path(self.tmp, "bmc/busy").unlink()
        self.wait(lambda: self.switched.read_text().split() == ["0", "1"], "it is switched on again")


if __name__ == "__main__":
    main(namespace=True)
