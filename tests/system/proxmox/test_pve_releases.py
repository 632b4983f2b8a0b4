#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The plugin for Proxmox VE beside releases whose code differs from what it expects."""
import json
import os
import pathlib
import random
import shutil
import socketserver
import tempfile
import threading
import unittest
from http.server import BaseHTTPRequestHandler
from urllib.parse import parse_qsl, urlsplit

from tests.lib.base.harness import REPO, main, needs_program, run, seed
from tests.lib.proxmox import pveplugin

THIN = "ibm:vm-100-disk-0.qcow2"

# By module of qemu-server: the functions that the plugin relies on, with their arguments.
QEMU_SERVER = {
    "QemuServer": {
        "vm_start_nolock": "storecfg vmid conf params", "vmconfig_update_disk": "storecfg conf hotplug vmid opt value",
        "template_create": "vmid conf disk",
        "clone_disk": "storecfg source dest", "register_qmeventd_handle": "vmid", "restore_vma_archive": "archive vmid user opts",
        "restore_proxmox_backup_archive": "archive vmid user options", "restore_external_archive": "provider archive vmid user options"},
    "QemuServer/Snapshot": {"qemu_volume_snapshot_delete": "vmid storecfg drive snap attached_deviceid running"},
    "QemuServer/VolumeChain": {"blockdev_external_snapshot": "storecfg", "blockdev_replace": "storecfg qmp_peer"},
    "QemuServer/Monitor": {"mon_cmd": "vmid execute"},
    "QMPClient": {"cmd": "self peer cmd timeout noerr"},
    "QemuServer/Helpers": {"vm_running_locally": "vmid"},
    "QemuServer/Machine": {"get_current_qemu_machine": "vmid"},
    "QemuServer/ImportDisk": {"do_import": "path"},
}
QEMU_SERVER_TEXT = """my $restore_allocate_devices = sub {
    my ($storecfg, $virtdev_hash) = @_;
};
$ENV{PVE_MIGRATED_FROM} = "/var/tmp/vzdumptmp$$";
"""


def qemu_server_sources(**changes):
    """By file. A change gives a function other arguments, or None to remove it."""
    sources = {}
    for module, functions in QEMU_SERVER.items():
        text = QEMU_SERVER_TEXT if module == "QemuServer" else ""
        for name, arguments in functions.items():
            if (arguments := changes.get(name, arguments)) is not None:
                variables = ", ".join("$" + word for word in arguments.split())
                text += f"sub {name} {{\n    my ({variables}) = @_;\n}}\n"
        sources[f"PVE/{module}.pm"] = text
    return sources


class ThinGroup(BaseHTTPRequestHandler):
    """Answers for a thin disk with two snapshots, which a real storaged could only have in the lab. Records the changes."""
    ANSWERS = {
        "version": {"storaged": "0.7.0"},
        "storage": [{"storage": "ibm", "state": "active", "active": 1}],
        "vm-100-disk-0.qcow2": {"size": 1 << 30, "format": "qcow2", "space": {"used": 1}},
        "snapshot": [{"name": name, "space": {"used": 1}} for name in ("monday", "tuesday")],
        "chain": [{"name": "current", "path": "/dev/ibm/vm-100-disk-0.qcow2", "size": 1 << 30, "parent": "tuesday"},
                  {"name": "tuesday", "path": "/dev/ibm/snap_vm-100-disk-0_tuesday.qcow2", "size": 1 << 30, "parent": "monday"},
                  {"name": "monday", "path": "/dev/ibm/snap_vm-100-disk-0_monday.qcow2", "size": 1 << 30}],
    }

    def answer(self, data):
        self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\n" + json.dumps({"data": data}).encode())

    def do_GET(self):
        self.answer(self.ANSWERS[urlsplit(self.path).path.rsplit("/", 1)[1]])

    def do_POST(self):
        verb = self.path.rsplit("/", 1)[1]
        self.server.changes.append((verb, dict(parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))))
        self.answer(THIN if verb == "content" else {})


@pveplugin.needs_perl()
class Release(unittest.TestCase):
    def setUp(self):
        self.root = self.enterContext(tempfile.TemporaryDirectory())
        self.write("etc/pve/storage.cfg", "lvm: ibm\n\tvgname ibm\n\tthin 1\n\tshared 1\n")
        pveplugin.manage(self.root + "/etc/pve", "ibm")
        os.makedirs(self.root + "/run/storaged")
        self.server = self.enterContext(socketserver.UnixStreamServer(self.root + "/run/storaged/api.sock", ThinGroup))
        self.server.changes = []
        threading.Thread(target=self.server.serve_forever, args=(0.01,)).start()
        self.addCleanup(self.server.shutdown)

    def write(self, name, text):
        path = pathlib.Path(self.root, name)
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)

    def perl(self, *arguments, **env):
        return run("perl", "-T", f"-I{self.root}/lib", f"-I{REPO}/tests/pve/lib", *arguments, check=False,
                   env=dict(os.environ, STORAGED_ROOT=self.root, **env))

    def install_qemu_server(self, **changes):
        for name, text in qemu_server_sources(**changes).items():
            self.write("lib/" + name, text)

    def call(self, *call, **env):
        (outcome,) = pveplugin.outcomes(self.perl(f"{REPO}/tests/pve/call", json.dumps(call), **env).out)
        return outcome

    def check(self, change="", **env):
        """pve-check's result, after that Perl code has changed the loaded library."""
        return self.perl("-MPVE::Storage", "-e", f"{change}; do '{REPO}/pve/pve-check' // die $@", **env).json

    def prepared_merges(self):
        merges = [params["snapname"] for verb, params in self.server.changes if verb == "prepare-merge"]
        self.server.changes.clear()
        return merges


class SnapshotDeletion(Release):
    def mark(self, *snapshots, lock="snapshot-delete"):
        sections = "".join(f"\n[{name}]\nscsi0: {THIN},size=1G\nsnapstate: delete\n" for name in snapshots)
        self.write("etc/pve/nodes/n1/qemu-server/100.conf", f"lock: {lock}\nscsi0: {THIN},size=1G\n{sections}")

    def delete(self, snapshot, **env):
        return self.call("qemu_volume_snapshot_delete", THIN, snapshot, **env).error

    def test_the_merge_is_prepared_with_the_arguments_of_each_release(self):
        self.install_qemu_server()
        for api in "15", "17":
            self.assertEqual((self.delete("monday", PVE_APIVER=api), self.prepared_merges()), ("", ["monday"]))

    def test_the_configuration_names_the_snapshot_if_the_function_has_changed(self):
        self.mark("tuesday")
        self.install_qemu_server(qemu_volume_snapshot_delete="vmid storecfg drive device snap")
        self.assertEqual((self.delete("drive-scsi0"), self.prepared_merges()), ("", ["tuesday"]))
        self.install_qemu_server(qemu_volume_snapshot_delete=None)
        self.call("volume_snapshot_info", THIN, PVE_PROGRAM="task UPID:n1:1:2:3:qmdelsnapshot:100:root@pam:")
        self.assertEqual(self.prepared_merges(), ["tuesday"])

    def test_after_a_failed_deletion_the_function_names_it_or_the_deletion_is_refused(self):
        self.mark("monday", "tuesday")
        self.install_qemu_server()
        self.assertEqual((self.delete("tuesday"), self.prepared_merges()), ("", ["tuesday"]))
        self.assertIn("has no snapshot as argument 4", self.delete("4711"))
        self.install_qemu_server(qemu_volume_snapshot_delete="vmid storecfg drive device snap")
        self.assertIn("qemu_volume_snapshot_delete of PVE::QemuServer has other arguments", self.delete("drive-scsi0"))
        self.assertEqual(self.server.changes, [])

    def test_the_start_of_a_marked_guest_prepares_no_merge(self):
        self.mark("monday")
        for change in {}, {"qemu_volume_snapshot_delete": None}:
            self.install_qemu_server(**change)
            outcome = self.call("volume_snapshot_info", THIN, PVE_PROGRAM="task UPID:n1:1:2:3:qmstart:100:root@pam:")
            self.assertEqual((outcome.error, self.server.changes), ("", []))


class ChangedInternals(Release):
    OPERATIONS = {
        "start": (("vm_start_nolock", 100, {"scsi0": THIN}), "qmstart"),
        "snapshot": (("blockdev_external_snapshot", THIN, "wednesday"), "qmsnapshot"),
        "deletion": (("qemu_volume_snapshot_delete", THIN, "monday"), "qmdelsnapshot"),
        "backup": (("activate_volumes", [THIN]), "vzdump"),
        "move": (("clone_disk", {"drive": {}}, {"storage": "ibm", "vmid": 100}), "qmmove"),
    }

    def refused(self):
        names = []
        for name, (call, task) in self.OPERATIONS.items():
            self.server.changes.clear()
            error = self.call(*call, PVE_PROGRAM=f"task UPID:n1:1:2:3:{task}:100:root@pam:").error
            if error:
                self.assertIn("upgrade the package storaged-pve", error)
                self.assertEqual(self.server.changes, [], name)
                names.append(name)
        return names

    def test_only_the_operations_that_need_a_function_are_refused(self):
        for change, refused in (({}, []), ({"blockdev_replace": None}, ["snapshot", "deletion"]), ({"register_qmeventd_handle": "peer"}, ["backup"]),
                                ({"clone_disk": "storecfg dest source"}, ["move"]), ({"vm_start_nolock": None}, [])):
            self.install_qemu_server(**change)
            found = self.check()
            self.assertEqual((self.refused(), found["problems"], len(found["limits"])), (refused, [], len(change)), change)

    def test_a_drive_that_would_see_errors_is_refused_although_the_start_is_not_recognized(self):
        self.write("etc/pve/nodes/n1/qemu-server/100.conf", f"scsi0: {THIN},werror=report\n")
        self.install_qemu_server()
        self.assertEqual(self.call("activate_volumes", [THIN]).error, "")
        self.install_qemu_server(vm_start_nolock=None)
        self.assertIn("has werror=report", self.call("activate_volumes", [THIN]).error)

    def test_storaged_is_told_which_guest_starts(self):
        self.call("vm_start_nolock", 101, {"scsi0": THIN})
        self.call("vmconfig_update_disk", {}, 1, 102, "scsi1", THIN)
        self.call("activate_volumes", [THIN], PVE_PROGRAM="task UPID:n1:1:2:3:vzstart:103:root@pam:")
        self.call("activate_volumes", [THIN])
        self.assertEqual([params.get("guest") for _, params in self.server.changes], ["101", "102", "103", None])

    def test_storaged_is_told_which_container_gets_a_mount_point(self):
        for arguments, guest in ("$vmid, $conf", "104"), ("$conf, $vmid", None):
            self.write("lib/PVE/LXC.pm", f"sub mountpoint_hotplug : prototype($$$$$) {{\n    my ({arguments}) = @_;\n}}\n")
            self.call("plug_into_container", 104, THIN)
            verb, params = self.server.changes.pop()
            self.assertEqual((verb, params.get("guest")), ("activate", guest))

    def test_a_deactivation_names_its_process(self):
        self.call("deactivate_volumes", [THIN])
        verb, params = self.server.changes.pop()
        self.assertEqual((verb, "pid" in params), ("deactivate", True))

    def test_every_activation_names_its_process(self):
        for program, names in ("qm", {"pid"}), ("pvedaemon worker", {"pid", "daemon"}):
            self.call("vdisk_alloc", "ibm", 100, "raw", None, 1024, PVE_PROGRAM=program)
            verb, params = self.server.changes.pop()
            self.assertEqual((verb, params.keys() & {"pid", "daemon"}), ("activate", names))

    def test_a_signature_counts_like_an_assignment(self):
        self.install_qemu_server()
        for signature, limits in ("(\n    $vmid, # the guest, by number\n    $execute = undef, %params,\n)", 0), ("($peer, $execute)", 1):
            self.write("lib/PVE/QemuServer/Monitor.pm", f"sub mon_cmd{signature} {{\n}}\n")
            self.assertEqual(len(self.check()["limits"]), limits)

    def test_a_method_with_other_arguments_is_refused_only_on_a_managed_storage(self):
        script = """for my $id (qw(ibm other)) {
            print eval { PVE::Storage::Plugin->lookup('lvm')->deactivate_volume({}, $id, 'vm-100-disk-0') } // $@ }"""
        self.assertRegex(self.perl("-MPVE::Storage", "-e", script).out, "^can't use managed storage 'ibm'.*has other arguments.*\n1$")


class Check(Release):
    def test_a_plugin_that_works_has_no_findings_whatever_the_version(self):
        types = dict.fromkeys(("dir", "nfs", "cifs", "glusterfs", "lvm", "rbd", "multipath"), 1)
        self.install_qemu_server()
        for api in 11, 15, 17, 18:
            found = self.check(PVE_APIVER=str(api))
            self.assertEqual((found["api"], found["types"], found["problems"], found["limits"]), (api, types, [], []))
        self.assertEqual(self.server.changes, [])

    def test_an_activation_that_does_not_reach_storaged_is_a_problem(self):
        displaced = self.check("PVE::Storage::Plugin->private->{plugins}{lvm} = 'Other'")
        self.assertEqual([name for name, works in displaced["types"].items() if not works], ["lvm"])
        self.assertRegex(*displaced["problems"], "'lvm' is served by Other")
        for change, why in (("*PVE::Storage::activate_volumes = sub { 1 }", "storaged is not asked"),
                            ("*PVE::Storage::activate_volumes = sub { PVE::Storage::Plugin->activate_volume }", "own activate_volume is called"),
                            ("*PVE::Storage::Plugin::parse_volname = sub { 'import' }", "own activate_volume is called")):
            self.assertRegex(self.check(change)["problems"][0], f"can't activate a volume like .* of type 'cifs' through storaged: .*{why}")

    def test_a_chain_that_can_t_be_read_is_a_problem(self):
        found = self.check("*PVE::Storage::volume_snapshot_info = "
                           "sub { PVE::Storage::Plugin->lookup('lvm')->volume_snapshot_info('storaged-check') }")
        self.assertRegex(*found["problems"], "a guest on a thin disk can't start.*other arguments")

    def test_a_migration_that_does_not_name_its_source_is_a_problem(self):
        self.install_qemu_server()
        self.write("lib/PVE/QemuServer.pm", qemu_server_sources()["PVE/QemuServer.pm"].replace("MIGRATED", "CAME"))
        self.assertRegex(*self.check()["problems"], "PVE_MIGRATED_FROM, so live migrations are refused")

    def test_a_change_under_an_unknown_lock_is_a_limit(self):
        found = self.check("*PVE::Storage::vdisk_alloc = \\&PVE::Storage::other_allocator")
        self.assertEqual(found["problems"], [])
        self.assertIn("can't create volumes of type 'cifs'", found["limits"][0])


BASE = ("bwlimit content create-base-path create-subdirs disable format max-protected-backups mkdir nodes path preallocation prune-backups "
        "shared").split()
TYPES = {"dir": [], "nfs": ["server"], "cifs": ["share"], "lvm": ["vgname"], "rbd": ["username"], "iscsi": ["portal"], "zfs": ["blocksize"]}
ADDED = {"lvm": ["thin", "thin-step"], "rbd": ["auto-repair"], "iscsi": ["portals", "username"], "zfs": ["portals"],
         "glusterfs": ["server", "volume"]}


class Loading(Release):
    def load(self, base=BASE, **types):
        release = {"base": base, "types": {**{name: {"defines": names} for name, names in TYPES.items()}, **types}}
        r = self.perl("-MLoader", "-MJSON", "-e", "print encode_json(Loader::load(decode_json($ARGV[0])))", json.dumps(release), PVE_APIVER="17")
        self.assertEqual(r.err, "", release)
        self.assertTrue(all("Storaged" in r.json["classes"][name] for name in TYPES), release)
        return r.json

    def missing(self, loaded):
        return [f"{name} {key}" for name, keys in ADDED.items() for key in keys if key not in loaded["options"][name]]

    def test_the_version_is_the_newest_known_one_that_is_accepted(self):
        for newest, age, ours in (10, 1, 10), (15, 6, 15), (16, 7, 16), (17, 8, 17), (18, 9, 17), (20, 1, 19):
            r = self.perl("-MPVE::Storage", "-e", "print PVE::Storage::Custom::StoragedPlugin->api", PVE_APIVER=str(newest), PVE_APIAGE=str(age))
            self.assertEqual(r.out, str(ours))

    def test_built_in_types_are_not_listed_as_a_third_party_s(self):
        classes = self.load()["classes"]
        self.assertEqual(sorted(name for name in classes if classes[name].startswith("PVE::Storage::Custom::")), ["glusterfs", "multipath"])

    def test_only_the_other_plugin_is_lost_if_it_fails(self):
        loaded = self.load(vendor={"defines": ["server"], "third_party": 1})
        self.assertEqual(("vendor" in loaded["classes"], "Storaged" in loaded["classes"]["multipath"], self.missing(loaded)), (False, True, []))

    def test_a_later_type_multipath_is_left_alone(self):
        loaded = self.load(multipath={}, vendor={"defines": ["server"], "third_party": 1})
        self.assertEqual(loaded["classes"]["multipath"], "PVE::Storage::MultipathPlugin")

    def test_the_properties_stay_wherever_a_release_moves_their_names(self):
        for release in ({"base": [*BASE, "username", "thin"], "rbd": {}}, {"base": [name for name in BASE if name != "mkdir"]},
                        {"iscsi": {"isolated": 1}}, {"nfs": {"defines": ["server"], "isolated": 1}},
                        {"nvmeof": {"defines": ["portals"], "isolated": 1}}, {"vendor": {"defines": ["thin", "volume"], "third_party": 1}}):
            self.assertEqual(self.missing(self.load(**release)), [], release)
        self.assertEqual(self.missing(self.load(iscsi={"isolated": 1, "exposes": 1})), ["iscsi username"])

    def test_any_release_loads(self):
        chance = random.Random(seed())
        for _ in range(20):
            names = chance.sample(sorted({*BASE, *sum(ADDED.values(), [])}), 14)
            base = [names.pop() for _ in range(8)]
            types = {name: {"defines": [names.pop()] if names and chance.random() < 0.6 else [], "isolated": chance.randrange(2),
                            "exposes": chance.randrange(2)} for name in TYPES}
            self.load(base, **types, vendor={"defines": chance.sample(["thin", "portals", "server", "own", *base], 1), "third_party": 1})


@needs_program("dpkg-deb")
class Upgrade(Release):
    def package(self, name, files):
        """The line of apt's plan that installs a package with these Perl modules."""
        shutil.rmtree(self.root + "/package", ignore_errors=True)
        self.write("package/DEBIAN/control", f"Package: {name}\nVersion: 2\nArchitecture: all\nMaintainer: none\nDescription: none\n")
        for path, text in files.items():
            self.write("package/usr/share/perl5/" + path, text)
        run("dpkg-deb", "-Znone", "--build", self.root + "/package", f"{self.root}/{name} 2.deb")
        return f"{name} 1 < 2 {self.root}/{name} 2.deb\n{name} 1 < 2 **CONFIGURE**\n"

    def storage_library(self, change):
        return self.package("libpve-storage-perl", {"PVE/Storage.pm": f"require '{REPO}/tests/pve/lib/PVE/Storage.pm'; {change}; 1;"})

    def apt(self, plan, **env):
        r = run("perl", f"-I{REPO}/tests/pve/lib", f"{REPO}/pve/pve-apt-check", stdin=f"VERSION 2\nAPT::Architecture=amd64\n\n{plan}".encode(),
                check=False, env=dict(os.environ, STORAGED_ROOT=self.root, **env))
        return r.rc, r.err

    def test_an_upgrade_that_ends_the_leases_is_stopped_unless_it_is_allowed(self):
        plan = self.storage_library("*PVE::Storage::activate_volumes = sub { 1 }")
        status, message = self.apt(plan)
        self.assertEqual(status, 1)
        self.assertRegex(message, "(?s)nothing was changed.*storaged is not asked.*apt-mark hold libpve-storage-perl.*STORAGED_ALLOW_UPGRADE=1")
        self.assertEqual(self.apt(plan, STORAGED_ALLOW_UPGRADE="1"), (0, ""))
        os.unlink(self.root + "/etc/pve/priv/storaged/managed/ibm")
        self.assertEqual(self.apt(plan), (0, ""))

    def test_a_new_version_number_stops_nothing(self):
        self.assertEqual(self.apt(self.storage_library("*PVE::Storage::APIVER = sub { 18 }")), (0, ""))

    def test_a_limit_only_warns(self):
        status, message = self.apt(self.package("qemu-server", qemu_server_sources(clone_disk=None)))
        self.assertEqual(status, 0)
        self.assertIn("has no function clone_disk, so moves and full clones onto thin disks are refused", message)

    def test_a_library_that_does_not_load_stops_apt_only_if_the_plugin_is_the_cause(self):
        status, message = self.apt(self.storage_library("require Not::Yet::Installed"))
        self.assertEqual(status, 0)
        self.assertIn("could not be tested", message)
        self.assertEqual(self.apt(self.storage_library("die if !exists $INC{'PVE/Storage/Custom/StoragedPlugin.pm'}"))[0], 1)


if __name__ == "__main__":
    main()
