#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: access
"""Logins on several nodes with clusterfs: one key for all, and a node without quorum."""
import os
import signal
import time
import unittest

from tests.lib.api.logins import KEY, PASSWORD, LoginChecks, attempt, read, totp, write, write_users
from tests.lib.base.harness import main, wait_until
from tests.lib.cluster.clusterfs import ClusterfsTest, clusterfs_is_possible

KEYS = "priv/storaged/ticket.keys"


@unittest.skipUnless(clusterfs_is_possible(), "needs root, Corosync and FUSE")
class Cluster(LoginChecks, ClusterfsTest):
    def test_tickets_and_second_factors_with_and_without_quorum(self):
        n1, n2, n3 = self.start_all()
        write_users(n1.d, "ann@pve", "bob@pve", more="acl:1:/:ann@pve:PVEAuditor:\n")
        for n in self.nodes:
            wait_until(lambda: attempt(n.d).status == 200, f"{n.name} knows the user")
        first = self.admitted(on=n1.d)
        self.assertEqual(first["clustername"], "testbed")
        self.assertNotIn("clustername", self.admitted("bob@pve", on=n1.d))

        aged = f"v1 {int(time.time()) - 86400} {read(n1.d, KEYS).split()[2]}\n"
        write(n1.d, KEYS, aged)
        wait_until(lambda: [self.admitted(on=n.d) for n in self.nodes] and read(n2.d, KEYS) != aged, "a new key")
        self.assertEqual(read(n2.d, KEYS).splitlines(True)[1:], [aged], "only one node has replaced it")
        for ticket in (first["ticket"], self.admitted(on=n2.d)["ticket"]):
            for n in self.nodes:
                wait_until(lambda: attempt(n.d, password=ticket).status == 200, f"{n.name} accepts the ticket")

        now = time.time()
        code, next_code = totp(now, period=600), totp(now + 600, period=600)
        n3.d.post("/access/tfa/bob@pve", type="totp", totp=f"otpauth://totp/a?secret={KEY}&period=600", value=totp(now - 600, period=600))
        keys = n3.d.post("/access/tfa/bob@pve", type="recovery")["recovery"]
        wait_until(lambda: len(n1.d.get("/access/tfa/bob@pve")) == 2, "n1 knows the factors")
        self.admitted("bob@pve", otp=code, on=n3.d)
        self.denied("used before", "bob@pve", otp=code, on=n1.d)

        n2.fs.send_signal(signal.SIGSTOP)
        self.admitted(on=n2.d)
        n2.fs.send_signal(signal.SIGCONT)

        os.unlink(os.path.join(n3.pve, KEYS))
        wait_until(lambda: attempt(n3.d, password=first["ticket"]).status == 401, "the cluster has no key")
        n3.wait_unlocked()
        n3.stop_network()
        wait_until(lambda: not n3.quorate(), "n3 knows that it is alone")
        n3.d.stop()
        n3.start()
        wait_until(lambda: attempt(n3.d).status == 200, "n3 has read the files")
        self.admitted(password=self.admitted(on=n3.d)["ticket"], on=n3.d)
        self.admitted("bob@pve", otp=next_code, on=n3.d)
        self.unavailable("quorum", "bob@pve", otp="recovery:" + keys[0], on=n3.d)
        for _ in range(8):
            self.denied("used before", "bob@pve", otp=next_code, on=n3.d)
        self.denied("locked", "bob@pve", otp=next_code, on=n3.d)
        self.assertIn("quorum", n3.d.pvesm("passwd", "ann@pve", "--password", "brand new", check=False).err)

    def catch_up(self):
        """All nodes apply writes in one order. So once a node has written something, it has the earlier writes of the others."""
        for n in self.nodes:
            wait_until(n.is_writable, f"{n.name} can write")

    def test_sessions_end_on_all_nodes(self):
        n1, n2, n3 = self.start_all()
        n1.d.post("/access/users", userid="ann@pve", password=PASSWORD)
        self.catch_up()
        stolen = self.admitted(on=n2.d)["ticket"]
        n1.d.put("/access/password", userid="ann@pve", password=PASSWORD)
        self.catch_up()
        ticket = self.admitted(on=n2.d)["ticket"]
        for n in self.nodes:
            self.denied("since this login", password=stolen, on=n.d)
            self.admitted(password=ticket, on=n.d)
        n3.d.stop()
        n1.d.delete("/access/users/ann@pve")
        n1.d.post("/access/users", userid="ann@pve", password=PASSWORD)
        self.catch_up()
        new = self.admitted(on=n2.d)["ticket"]
        n3.start()
        for n in self.nodes:
            wait_until(lambda: attempt(n.d, password=new).status == 200, f"{n.name} accepts the new user's ticket")
            self.denied("since this login", password=ticket, on=n.d)


if __name__ == "__main__":
    main(namespace=True)
