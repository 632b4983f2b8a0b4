# SPDX-License-Identifier: GPL-2.0-or-later
"""Three nodes with a small shared storage `small`, whose alarm a test can raise. No periodic round of checks comes."""
from typing import Any

from tests.lib.api.monitoring import run_round
from tests.lib.base.harness import MiB, tmpfs, wait_until
from tests.lib.cluster.clusterfs import ClusterfsTest


class FullStorage(ClusterfsTest):
    def setUp(self) -> None:
        super().setUp()
        folder = self.enterContext(tmpfs(self.tmp + "/small", "10M"))
        self.n1, self.n2, self.n3 = self.start_all()
        self.n1.d.add_dir("small", folder, shared=1)
        self.n1.d.put("/cluster/monitor", delay=0, interval=3600)
        for n in self.nodes:
            wait_until(lambda n=n: any(s["storage"] == "small" for s in n.d.get("/storage")), f"{n.name} knows the storage")

    def alarms(self) -> list[dict[str, Any]]:
        return [alarm for alarm in self.n3.d.get("/cluster/alarms") if alarm.get("storage") == "small"]

    def problems(self) -> list[dict[str, Any]]:
        return [problem for problem in self.n3.d.get("/cluster/problems") if problem.get("storage") == "small"]

    def raise_alarm(self) -> str:
        """Returns the volume that fills the storage, once all nodes report that."""
        volid: str = self.n1.d.alloc("small", size="9M")
        with open(self.n1.d.path(volid), "r+b") as f:
            f.write(b"x" * 9 * MiB)
        for n in self.nodes:
            run_round(n.d)
        wait_until(lambda: [len(alarm["nodes"]) for alarm in self.alarms()] == [3], "all nodes report the alarm")
        return volid
