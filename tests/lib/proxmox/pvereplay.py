# SPDX-License-Identifier: GPL-2.0-or-later
"""Plays the recorded calls of Proxmox VE (tests/pve/calls.txt) through the plugin, on three nodes.

The guests are paused QEMUs without image locks. Where a real guest gets or loses a disk, its QEMU is started again.
"""
import collections
import json
import os
import re
import shlex
import subprocess

from tests.lib.base.harness import BUILD, REPO, die_with_parent, run, wait_until
from tests.lib.cluster.cluster import ClusterTest
from tests.lib.proxmox import pveplugin

NODES = ("n1", "n2", "n3")
PATIENCE = 120
QUESTIONS = ("vdisk_list", "volume_snapshot_info", "volume_rollback_is_possible")
GONE_AFTER = 8  # seconds until a node counts as gone; the default would only make the test longer

Chapter = collections.namedtuple("Chapter", "name needs lines")


def read_chapters():
    chapters = {}
    with open(REPO + "/tests/pve/calls.txt", encoding="utf-8") as f:
        for number, line in enumerate(map(str.strip, f), 1):
            if line.startswith("["):
                name, *needs = line.strip("[]").split()
                chapter = chapters[name] = Chapter(name, set(needs), [])
            elif line and line[0] not in "#>":
                chapter.lines.append((number, line))
    return chapters


CHAPTERS = read_chapters()


class Refused(AssertionError):
    pass


class Player:
    """Mixed into a test that has the nodes. That provides:

    sh(node, script)              the output of a script that must succeed, with pvesm and STORAGED_ROOT
    start_qemu(node, vmid, argv)  and end_qemu(node, vmid)
    restart(node)                 kills storaged and starts it again
    do_die(node)
    """
    TOP = REPO                    # where the nodes have pve/ and tests/pve/
    IS_REAL = False               # through Proxmox VE's own PVE::Storage
    STORAGES = None               # recorded storage -> ours; None: the same, with the recorded names of volumes
    ALLOC_ACTIVATES = False
    PVE = '"$STORAGED_ROOT"/etc/pve'

    def format_for(self, recorded):
        return recorded

    def devices(self, node):
        """The names of the volumes that the node's kernel has."""
        return set()

    def is_device(self, volid):
        return False

    def after_call(self, node):
        """A place for faults, after each call that may have changed something."""

    def play(self, name):
        self.chapter, self.volumes, self.homes, self.dead = CHAPTERS[name], {}, {}, set()
        self.unannounced = []  # the dead nodes whose fence the next activation must announce
        self.new = {}  # volume -> the node that still has it active from its allocation
        for number, line in self.chapter.lines:
            node, *words = line.split()
            try:
                if node == "=":
                    self.expect_holders(words)
                elif words[0].startswith("!"):
                    with self.assertRaises(Refused):
                        getattr(self, "do_" + words[0][1:])(node, *words[1:])
                else:
                    getattr(self, "do_" + words[0])(node, *words[1:])
            except AssertionError as e:
                raise AssertionError(f"tests/pve/calls.txt:{number}: {line}: {e}") from e
        left = self.sh("n1", f"find {self.PVE}/priv/storaged -type f -path '*/leases/*' -o -type f -path '*/tickets/*'")
        self.assertEqual((self.volumes, left), ({}, ""))
        self.expect_holders([])

    def call(self, node, *call, source=None):
        argv = pveplugin.command(call, top=self.TOP, is_real=self.IS_REAL)
        (outcome,) = pveplugin.outcomes(self.sh(node, (f"PVE_MIGRATED_FROM={source} " if source else "") + shlex.join(argv)))
        if outcome.error and "can't be asked" not in outcome.error:
            raise Refused(outcome.error + "".join(outcome.warnings))
        if call[0] == "activate_volumes" and self.unannounced:
            announcement = f"storaged has fenced node '{self.unannounced.pop()}' on "
            self.assertEqual([text[:len(announcement)] for text in outcome.warnings], [announcement])
            outcome.warnings = []
        result = pveplugin.result_of(outcome, call)
        if call[0] not in QUESTIONS:
            ends = re.search("activate|free|delete|import|rename|base", call[0])
            self.new = {v: n for v, n in self.new.items() if f"'{v}'" not in repr(call) or (n == node and not ends)}
            self.after_call(node)
        return result

    # --- who holds what

    def expect_holders(self, words):
        wanted = {(node, letter) for node, letters in (word.split("=") for word in words) for letter in letters.split(",")}
        wanted |= {(self.new[volid], letter) for letter, volid in self.volumes.items() if volid in self.new}
        found = set()

        def look():
            found.clear()
            script = "".join(f"pvesm holders {volid} --output-format json; echo\n" for volid in self.volumes.values())
            for letter, line in zip(self.volumes, self.sh("n1", "set -e\n" + script).split("\n\n")):
                found.update((row["node"], letter) for row in json.loads(line) if row["what"] == "lease")
            return found == wanted
        try:
            wait_until(look, "the holders", PATIENCE / 4, 0.1)  # the other node of a migration follows by itself
        finally:
            self.assertEqual(sorted(found), sorted(wanted))
        for node in sorted(set(NODES) - self.dead):
            held = [self.volumes[letter] for holder, letter in wanted if holder == node]
            names = {re.split("[:/]", volid)[-1] for volid in held if self.is_device(volid)}
            wait_until(lambda n=node, w=names: self.devices(n) == w, f"the kernel of {node} has just {names}", PATIENCE / 4, 0.1)

    def named(self, letter, volid, recorded):
        self.volumes[letter] = volid
        if not self.STORAGES:
            self.assertEqual(volid.split(":")[1], recorded)

    # --- calls

    def do_alloc(self, node, letter, storage, vmid, fmt, kib, name):
        storage = (self.STORAGES or {}).get(storage, storage)
        self.named(letter, self.call(node, "vdisk_alloc", storage, int(vmid), self.format_for(fmt), None, int(kib)), name)
        if self.ALLOC_ACTIVATES:
            self.new[self.volumes[letter]] = node

    def do_import(self, node, letter, storage, vmid, fmt, kib, name):
        """Proxmox VE's own code creates and fills the volume."""
        self.do_alloc(node, letter, storage, vmid, fmt, kib, name)

    def do_activate(self, node, *letters, source=None):
        for letter in letters:
            self.call(node, "activate_volumes", [self.volumes[letter]], source=source)

    def do_deactivate(self, node, *letters, source=None):
        for letter in letters:
            self.call(node, "deactivate_volumes", [self.volumes[letter]], source=source)

    def do_receive(self, node, source, *letters):
        """`activate` in the process that starts a migration's target."""
        self.do_activate(node, *letters, source=source)

    def do_reject(self, node, source, *letters):
        """`deactivate` in that process."""
        self.do_deactivate(node, *letters, source=source)

    def do_free(self, node, *letters):
        for letter in letters:
            self.call(node, "vdisk_free", self.volumes[letter])
            del self.volumes[letter]

    def do_resize(self, node, letter, size, running=None):
        volid = self.volumes[letter]
        self.call(node, "volume_resize", volid, int(size), int(bool(running)))
        if not running:
            rows = self.call(node, "vdisk_list", volid.split(":")[0], None, [volid])[volid.split(":")[0]]
            self.assertEqual([row["size"] for row in rows], [int(size)])

    def do_template(self, node, letter, name):
        self.named(letter, self.call(node, "vdisk_create_base", self.volumes[letter]), name)

    def do_clone(self, node, letter, base, vmid, name):
        self.named(letter, self.call(node, "vdisk_clone", self.volumes[base], int(vmid)), name)

    def do_rename(self, node, letter, vmid, name):
        self.named(letter, self.call(node, "rename_volume", self.volumes[letter], int(vmid)), name)

    def do_snapshot(self, node, letter, name):
        self.call(node, "volume_snapshot", self.volumes[letter], name)

    def do_rollback(self, node, letter, name):
        self.call(node, "volume_rollback_is_possible", self.volumes[letter], name)
        self.call(node, "volume_snapshot_rollback", self.volumes[letter], name)

    def do_delsnapshot(self, node, letter, name, running=None):
        self.call(node, "volume_snapshot_delete", self.volumes[letter], name, 1 if running else None)

    def do_rename_snapshot(self, node, letter, old, new):
        self.call(node, "rename_snapshot", self.volumes[letter], old, new)

    def do_chain(self, node, letter, *names):
        """The chain has these images, from the top."""
        info = self.call(node, "volume_snapshot_info", self.volumes[letter])
        self.assertEqual({name: (image["order"], image.get("child"), image.get("parent")) for name, image in info.items()},
                         {name: (i, (None, *names)[i], (*names, None)[i + 1]) for i, name in enumerate(names)})

    # --- the guest's configuration

    def conf_path(self, vmid, node=None):
        return f"{self.PVE}/nodes/{node or self.homes[vmid]}/{'lxc' if int(vmid) >= 200 else 'qemu-server'}/{vmid}.conf"

    def do_conf(self, node, vmid, *words):
        self.homes[vmid] = node
        lines = (re.sub(r"(?<=: )[A-Z]\b", lambda m: self.volumes[m[0]], word.replace("=", ": ", 1)) for word in words)
        path = self.conf_path(vmid)
        self.sh(node, f"mkdir -p {os.path.dirname(path)} && printf '%s\\n' {shlex.join(lines)} > {path}.tmp && mv {path}.tmp {path}")

    def do_lock(self, node, vmid, lock=None):
        path = self.conf_path(vmid)
        self.sh(node, f"{{ {f'echo lock: {lock};' if lock else ''} grep -v ^lock: {path}; }} > {path}.tmp && mv {path}.tmp {path}")

    def do_adopt(self, node, vmid):
        """The configuration moves here. From a dead node, it moves only once the cluster has noticed the loss."""
        if (home := self.homes[vmid]) in self.dead:
            wait_until(lambda: "offline" in self.sh(node, f"pvesm status --node {home} 2>&1 || true"), f"{home} is missed", PATIENCE, 0.5)
        path = self.conf_path(vmid, node)
        self.sh(node, f"mkdir -p {os.path.dirname(path)} && mv {self.conf_path(vmid)} {path}")
        self.homes[vmid] = node

    def do_forget(self, node, vmid):
        self.sh(node, f"rm {self.conf_path(vmid)}")

    # --- its QEMU

    def open_images(self, node, vmid, paths):
        self.end_qemu(node, vmid)
        argv = ["qemu-system-x86_64", "-M", "none", "-accel", "tcg,tb-size=1", "-nodefaults", "-display", "none", "-S", "-name", vmid]
        for i, path in enumerate(paths):
            fmt = "qcow2" if path.endswith(".qcow2") else "raw"
            argv += ["-drive", f"if=none,id=drive-scsi{i},format={fmt},file={path}" + (",file.locking=off" if path[0] == "/" else "")]
        self.start_qemu(node, vmid, argv)

    def do_run(self, node, vmid, *letters):
        self.open_images(node, vmid, self.sh(node, " && ".join(f"pvesm path {self.volumes[letter]}" for letter in letters)).split("\n"))

    def do_end(self, node, vmid):
        self.end_qemu(node, vmid)

    def files(self, node, letter, *names):
        info = self.call(node, "volume_snapshot_info", self.volumes[letter])
        return [info[name]["file"] for name in names]

    def do_stream(self, node, vmid, letter, base):
        """QEMU copies what lies above `base` into the current image."""
        top, below = self.files(node, letter, "current", base)
        self.end_qemu(node, vmid)
        self.sh(node, f"qemu-img rebase -f qcow2 -F qcow2 -b {os.path.basename(below)} {top}")
        self.open_images(node, vmid, [top])

    def do_commit(self, node, vmid, letter, base):
        """QEMU merges the current image into `base`, and continues on that."""
        top, below = self.files(node, letter, "current", base)
        self.end_qemu(node, vmid)
        self.sh(node, f"qemu-img commit -q -d -f qcow2 {top}")
        self.open_images(node, vmid, [below])


def where_pve_has(root, vmid):
    """QEMU's options for its pid file and monitor."""
    return ["-pidfile", f"{root}/run/qemu-server/{vmid}.pid", "-qmp", f"unix:{root}/run/qemu-server/{vmid}.qmp,server=on,wait=off"]


class Replay(Player, ClusterTest):
    """Three daemons with Corosync on this machine, and shared directories."""
    HAS_CHAINS = True

    def setUp(self):
        super().setUp()
        self.qemus = {}
        self.addCleanup(lambda: [self.end_qemu(*key) for key in list(self.qemus)])
        self.by_name = {n.name: n for n in self.nodes}
        for n in self.nodes:
            run("mount", "--bind", self.shared, n.root + "/etc/pve")
            os.makedirs(n.root + "/run/qemu-server")
        n1 = self.start_all("--gone-after", str(GONE_AFTER))[0]
        for storage, more in (("sa", {}), ("sb", {}), ("sc", {"snapshot-as-volume-chain": 1} if self.HAS_CHAINS else {})):
            os.mkdir(f"{self.tmp}/{storage}")
            n1.d.post("/storage", type="dir", storage=storage, path=f"{self.tmp}/{storage}", shared=1, content="images,rootdir", **more)
        pveplugin.manage(self.shared, "sa", "sb", "sc")
        for n in self.nodes:
            self.wait_ready(n)

    def wait_ready(self, n):
        def is_ready():
            return all(a.d.request("GET", f"/nodes/{b.name}/storage/sc/content").status == 200
                       for m in self.nodes if m.corosync for a, b in ((n, m), (m, n)))
        wait_until(is_ready, f"{n.name} and the others can ask each other", PATIENCE, 0.05)

    def sh(self, node, script):
        env = dict(os.environ, STORAGED_ROOT=self.by_name[node].root, PATH=f"{BUILD}:{os.environ['PATH']}")
        return run("sh", "-c", script, env=env, timeout=2 * PATIENCE).out.strip()

    def start_qemu(self, node, vmid, argv):
        root = self.by_name[node].root
        qemu = self.qemus[node, vmid] = subprocess.Popen([*argv, *where_pve_has(root, vmid), "-qmp", "stdio"], stdin=subprocess.PIPE,
                                                         stdout=subprocess.PIPE, preexec_fn=die_with_parent)
        qemu.stdin.write(b'{"execute": "qmp_capabilities"}')  # answered once the images are open
        qemu.stdin.flush()
        self.assertTrue(any(b'"return"' in line for line in qemu.stdout), "QEMU starts")

    def end_qemu(self, node, vmid):
        if qemu := self.qemus.pop((node, vmid), None):
            qemu.communicate(b'{"execute": "quit"}')

    def restart(self, node):
        n = self.by_name[node]
        n.d.kill()
        n.d.close()
        n.start("--gone-after", str(GONE_AFTER))
        self.wait_ready(n)

    def do_die(self, node):
        self.dead.add(node)
        self.by_name[node].d.kill()
        self.by_name[node].kill_corosync()
        for key in [key for key in self.qemus if key[0] == node]:
            self.end_qemu(*key)
