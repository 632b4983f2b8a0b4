# SPDX-License-Identifier: GPL-2.0-or-later
"""Changes the chain of snapshots of a running QEMU in the order that Proxmox VE does. Also runs inside lvm-kernel's node."""
import itertools
import json
import os
import subprocess
import time

TOP = "current"
MARK = 1 << 17  # a cluster of an overlay; the guest's numbers are in the first


class LiveChain:
    """`chain()` is GET …/chain, `step(**parameters)` is POST …/chain. Set `qmp` once QEMU runs."""

    def __init__(self, chain, step, driver="file"):
        self.chain, self.step, self.driver = chain, step, driver
        self.qmp = None
        self.nodes, self.serial, self.marks = {}, itertools.count(), 0

    def names(self):
        return [image["name"] for image in self.chain()]

    def image(self, name):
        return next(image for image in self.chain() if image["name"] == name)

    def node(self, name, path, backing):
        self.nodes[name] = f"n{next(self.serial)}"
        return {"driver": "qcow2", "node-name": self.nodes[name], "backing": backing,
                "file": {"driver": self.driver, "node-name": self.nodes[name] + "f", "filename": path, "locking": "off"}}

    def options(self):
        """For QEMU's command line. The filter on top lets the image below it be exchanged."""
        options, below = [], None
        for image in reversed(self.chain()):
            options += ["-blockdev", json.dumps(self.node(image["name"], image["path"], below))]
            below = self.nodes[image["name"]]
        return [*options, "-object", "throttle-group,id=group", "-blockdev", json.dumps(self.filter()),
                "-device", "virtio-blk-pci,id=disk,drive=top"]

    def filter(self, name=TOP):
        return {"driver": "throttle", "node-name": "top", "throttle-group": "group", "file": self.nodes[name]}

    def mark(self):
        """Writes through QEMU: a cluster that is never written again, and one that always is."""
        self.marks += 1
        for at in (1, 1 + self.marks):
            line = f'qemu-io -d disk/virtio-backend "write -q -P {self.marks} {at * MARK} 4k"'
            said = self.qmp("human-monitor-command", command_line=line)
            assert not said, said

    def check(self, path, marks=None):
        """The image has these marks and no later ones. QEMU must have ended, unless it is a snapshot."""
        marks = self.marks if marks is None else marks
        wanted = [(1, marks)] + [(1 + n, n if n <= marks else 0) for n in range(1, self.marks + 1)]
        reads = [word for at, pattern in wanted for word in ("-c", f"read -q -P {pattern} {at * MARK} 4k")]
        for argv in (["qemu-io", "-r", "-f", "qcow2", *reads, path], ["qemu-img", "check", "-q", "-f", "qcow2", path]):
            r = subprocess.run(argv, capture_output=True, text=True, check=False)
            assert r.returncode in (0, 3) and not r.stdout, (argv[0], r.stdout, r.stderr)

    def writes(self, n=2):
        """Waits for that many writes of the guest."""
        def count():
            return max(disk["stats"]["wr_operations"] for disk in self.qmp("query-blockstats"))
        wanted, deadline = count() + n, time.monotonic() + 120
        while count() <= wanted:
            assert time.monotonic() < deadline, "the guest does not write"
            time.sleep(0.05)

    def lap(self):
        """QEMU before 8.2 aborts if it streams into a cluster with gaps. So the guest must have written all its blocks there."""
        self.writes(64)

    def restart_count(self, path):
        """A guest that boots counts from 1."""
        subprocess.run(["qemu-io", "-f", "qcow2", "-c", "write -q -P 0 0 32k", path], check=True)

    def job(self, command, **arguments):
        self.qmp(command, job_id="job", auto_dismiss=False, **arguments)
        deadline, is_completing = time.monotonic() + 120, False
        while (job := self.qmp("query-jobs")[0])["status"] != "concluded":
            assert time.monotonic() < deadline, job
            if job["status"] == "ready" and not is_completing:  # it stays ready for a moment
                self.qmp("job-complete", id="job")
                is_completing = True
            time.sleep(0.01)
        self.qmp("job-dismiss", id="job")
        assert "error" not in job, job

    def close(self, name):
        self.qmp("blockdev-del", node_name=self.nodes.pop(name))

    def snapshot(self, name):
        self.mark()
        self.step(step="add", snapname=name)
        snapshot = self.image(name)
        self.reopen(TOP, name, snapshot["path"], self.nodes.get(snapshot.get("parent")))
        self.qmp("blockdev-add", **self.node(TOP, self.image(TOP)["path"], None))
        self.qmp("blockdev-snapshot", node=self.nodes[name], overlay=self.nodes[TOP])

    def reopen(self, old, new, path, backing=None, above=None):
        """Has QEMU open an image again under its new name."""
        node = self.nodes.pop(old)
        self.qmp("stop")  # two nodes of one file would not see each other's writes
        self.qmp("blockdev-add", **self.node(new, path, backing))
        if above:
            parent = {"driver": "qcow2", "node-name": self.nodes[above], "file": self.nodes[above] + "f", "backing": self.nodes[new],
                      "read-only": above != TOP}
        else:
            parent = self.filter(new)
        self.qmp("blockdev-reopen", options=[parent])
        self.qmp("blockdev-del", node_name=node)
        self.qmp("cont")

    def resize(self, size):
        self.step(step="resize", snapname=TOP, bytes=size)
        self.qmp("block_resize", node_name="top", size=size)

    def merge(self, name):
        """QEMU's part in deleting a snapshot. Returns the image that is no longer needed, and the one above that."""
        images = self.chain()
        at = [image["name"] for image in images].index(name)
        snapshot, child = images[at], images[at - 1]
        self.mark()
        if "parent" in snapshot:
            self.job("block-stream", device=self.nodes[child["name"]], base_node=self.nodes[snapshot["parent"]],
                     backing_file=os.path.basename(images[at + 1]["path"]))
            return name, child["name"]
        if child["size"] > snapshot["size"]:
            self.step(step="resize", snapname=name, bytes=child["size"])
        self.job("block-commit", device="top", top_node=self.nodes[child["name"]], base_node=self.nodes[name])
        return child["name"], images[at - 2]["name"] if at > 1 else None

    def delete(self, name, finish=True):
        """Without `finish`, QEMU does not write the new name of the oldest snapshot into the header above it."""
        paths = {image["name"]: image["path"] for image in self.chain()}
        merged, above = self.merge(name)
        self.close(merged)
        self.mark()
        self.step(step="drop", snapname=merged)
        if merged == name:
            return
        self.step(step="rename", snapname=name, target=merged)
        self.reopen(name, merged, paths[merged], above=above)
        if above and finish:
            self.qmp("change-backing-file", device="top", image_node_name=self.nodes[above], backing_file=os.path.basename(paths[merged]))
