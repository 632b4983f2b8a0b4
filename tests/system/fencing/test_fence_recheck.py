#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A recorded fence is compared with an export of Ganesha: while it lasts, for later storages, and when it is lifted."""
import json
from pathlib import Path

from tests.lib.api.monitoring import Inbox
from tests.lib.base.harness import REPO, main, run, wait_until
from tests.lib.ha.fencecase import FenceCase


class Recheck(FenceCase):
    def real_hook(self):
        return f"{REPO}/dist/storaged-export-ganesha --pid-file {self.server}/ganesha.pid"

    def rows(self):
        return {row["storage"]: row["fenced"] for row in self.node_state()["storages"]}

    def check_now(self):
        """A change of storage.cfg brings the next check forward."""
        self.define(self.config + "dir: more\n\tpath /none\n\tdisable\n", "more")

    # Guarantee: one-writer
    def test_a_fence_that_has_gone_is_restored_with_an_alarm(self):
        self.hook()
        self.n1.d.pvesm("monitor", "set", "--delay", "0", "--interval", "1")
        inbox = Inbox(self.n1.d, self.tmp)
        self.n1.d.pvesm("fence", "n3")
        with self.subTest("a server that can't be asked is no proof, but has lost nothing"):
            self.hook("echo Connection refused >&2; exit 1")
            self.check_now()
            wait_until(lambda: self.rows() == {"sx": 0}, "the fence no longer counts", 90)
            self.assertIn("FENCE_INCOMPLETE", self.problems(self.n2))
            self.hook()
            wait_until(lambda: self.node_state()["state"] == "fenced", "it counts again", 180, 1)
            self.assertNotIn("FENCE_RESTORED", self.problems(self.n2))
        run(*self.real_hook().split(), "unfence-export", "n3", self.n3.ip, "/x")
        wait_until(lambda: inbox.events("fence-restored:n3:sx") == ["raised"], "the regular check raises the alarm", 180, 1)
        self.assertEqual(self.writers(), ["n1", "n2"])
        self.assertIn("storage 'sx' had lost the fence of node 'n3'", self.problems(self.n2)["FENCE_RESTORED"])
        self.n1.d.pvesm("fence", "n3")
        self.assertNotIn("FENCE_RESTORED", self.problems(self.n2))

    def test_another_node_restores_the_fence_while_the_storaged_of_its_author_is_down(self):
        def row():
            return self.node_state(on=self.n2)["storages"][0]

        def is_refused(n):
            return n.d.post(f"/nodes/{n.name}/fence-step", storage="sx", action="fence-try", params="{}")["refused"]
        for n in self.n1, self.n2:
            self.hook(on=n)
        self.n1.d.pvesm("fence", "n3")
        self.n1.d.stop()
        run(*self.real_hook().split(), "unfence-export", "n3", self.n3.ip, "/x")
        self.assertFalse(is_refused(self.n3))
        wait_until(lambda: row().get("restored") and row()["fenced"], "n2 restores the fence", 180, 1)
        self.assertEqual((is_refused(self.n2), is_refused(self.n3)), (0, 1))
        self.assertIn("n1", self.n2.online(), "Corosync has noticed nothing")

    def test_another_node_repeats_a_failed_fence_while_the_storaged_of_its_author_is_down(self):
        self.hook("echo Connection refused >&2; exit 1")
        self.hook(on=self.n2)
        self.n1.wait_unlocked()
        self.n3.lose_power()
        wait_until(lambda: "n3" not in self.n1.online() and self.n1.is_writable(), "n3 is lost", 60)
        self.denied("Connection refused", "fence", "n3")
        self.n1.d.stop()
        wait_until(lambda: self.node_state(on=self.n2)["state"] == "fenced", "n2 repeats the fence", 180, 1)

    # Guarantee: one-writer
    def test_a_later_storage_is_covered_unless_the_fence_is_limited(self):
        self.hook()
        self.n1.d.pvesm("fence", "n3")
        self.define(self.config.replace("\tnodes n3\n", ""), "sy")
        wait_until(lambda: self.rows() == {"sx": 1, "sy": 1} and self.node_state()["state"] == "fenced", "sy is fenced", 90)
        self.assertEqual(self.writers("sy"), ["n1", "n2"])
        self.n1.d.pvesm("unfence", "n3", "--force")
        self.assertEqual(self.writers("sy"), ["n1", "n2", "n3"])

        self.define(self.config + "dir: mark\n\tpath /none\n\tdisable\n", "mark")
        self.n1.d.pvesm("fence", "n3")
        record = Path(self.n1.pve, "priv/storaged/fencing/state.json")
        state = json.loads(record.read_text())
        state["nodes"]["n3"]["only"] = ["sx"]  # as for a guest that Proxmox VE's HA has recovered
        record.write_text(json.dumps(state))
        run(*self.real_hook().split(), "unfence-export", "n3", self.n3.ip, "/x")
        self.config = self.config.replace("\tnodes n3\n", "")
        self.check_now()
        wait_until(lambda: self.node_state()["storages"][0].get("restored") and self.node_state()["state"] == "fenced", "sx is restored", 90)
        self.assertEqual((self.rows(), self.writers("sy")), ({"sx": 1}, ["n1", "n2", "n3"]))

    # Guarantee: one-writer
    def test_unfence_needs_the_confirmation_only_of_a_storage_that_was_fenced(self):
        self.hook()
        self.n1.d.pvesm("fence", "n3")
        self.hook(f'[ $1 = unfence-export ] || exec {self.real_hook()} "$@"')
        self.denied("sx: NOT UNFENCED: the storage still refuses node 'n3'", "unfence", "n3", "--force")
        self.hook("echo Connection refused >&2; exit 1")
        self.denied("sx: NOT UNFENCED", "unfence", "n3", "--force")
        self.hook()
        self.n1.d.pvesm("unfence", "n3", "--force")

        self.hook("echo Connection refused >&2; exit 1")
        self.denied("sx: NOT FENCED", "fence", "n3")
        self.assertIn("sx: it has never confirmed the fence", self.n1.d.pvesm("unfence", "n3", "--force").out)
        self.assertEqual((self.writers(), self.node_state()["state"]), (["n1", "n2", "n3"], "unfenced"))


if __name__ == "__main__":
    main(namespace=True)
