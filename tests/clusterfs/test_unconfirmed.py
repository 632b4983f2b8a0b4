#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A change that no other daemon confirms, with Corosync's default timeout: clusterfs stops waiting before Corosync notices a split."""
import os
import signal
import threading
from unittest import mock

from tests.clusterfs.clustercase import ClusterCase
from tests.lib.base.harness import main


class Unconfirmed(ClusterCase):
    @classmethod
    def setUpClass(cls):
        with mock.patch("tests.clusterfs.cluster.TOKEN", 3000):
            super().setUpClass()

    def setUp(self):
        self.whole()
        self.writer, *others = self.c.nodes
        self.addCleanup(self.repair)
        for n in others:
            n.clusterfs.p.send_signal(signal.SIGSTOP)

    def test_it_succeeds_while_corosync_reaches_the_other_nodes(self):
        for name in "first", "second":
            os.mkdir(self.writer.path(name))
        self.repair()
        self.whole()
        self.assertTrue(os.path.isdir(self.c[2].path("second")))

    def test_it_fails_if_the_node_is_cut_off(self):
        cut = threading.Timer(1, self.writer.cut)
        cut.start()
        self.addCleanup(cut.join)
        with self.assertRaises(PermissionError):
            os.mkdir(self.writer.path("lock"))


if __name__ == "__main__":
    main(namespace=True)
