#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A support report has no secret. The test plants a value in every kind, and fails for a kind that it does not know."""
import base64
import hashlib
import json
import os
import re
import socket
from pathlib import Path

from tests.lib.api.https import HTTPS_ARGS, Https
from tests.lib.api.report import Report, journal_stand_in
from tests.lib.base.harness import REPO, DaemonTest, main
from tests.lib.releases.recordkinds import all_kinds

# What a storage needs besides its secrets. None is enabled, so nothing connects to these servers.
STORAGES = {
    "cephfs": {"monhost": "127.0.0.1"},
    "cifs": {"server": "127.0.0.1", "share": "s", "username": "u"},
    "esxi": {"server": "127.0.0.1", "username": "u"},
    "iscsi": {"portal": "127.0.0.1", "target": "iqn.2020-01.test:t", "username": "u"},
    "nvme": {"portal": "127.0.0.1", "target": "nqn.2020-01.test:t"},
    "pbs": {"server": "127.0.0.1", "datastore": "d"},
    "rbd": {"monhost": "127.0.0.1"},
}
SUFFIXES = {"password": "pw", "encryption-key": "enc", "master-pubkey": "master.pem"}

# The API's parameters whose names suggest a secret. Decide about a new one, and plant it if it is a secret.
SUSPICIOUS = "pass|secret|token|key|auth|communit|credential|url|otp"
PLANTED_PARAMETERS = {"authorization", "community", "encryption-key", "key", "keyring", "keys", "master-pubkey", "password",
                      "confirmation-password", "secret", "secrets", "token", "totp", "url"}
HARMLESS_PARAMETERS = {"auth", "certkey", "host-keys", "otp", "token-coefficient", "tokenid", "tokens"}

# The records that a report contains. Every other kind gets a planted value, and so does a new one.
PUBLIC_RECORDS = {
    "cluster": {f"priv/storaged/{path}" for path in (
        "activation-skip/*", "blocklist/*.json", "declared-local/*", "drains/*.json", "fencing/node-*.json", "fencing/state.json",
        "group-users/*.json", "ha/guests/*.json", "ha/mode.json", "ha/nodes/*.json", "holds/*.json", "inflations/*.json", "leases/*",
        "leaving/*", "lun-tests/*.json", "luns/*", "managed/*", "marks/*.json", "resume.json", "running/*.json", "setups/*.json",
        "shared-disks/*.json", "stopped/*", "tickets/*", "twins.json", "vg-stray/*.json")},
    "nodes/n1": {"guest-backups/*.json", "guest-restores/*.json", "leases/*", "loans/*.json", "lost-nodes/*.json", "marks/*.json",
                 "removals/*.json", "renames/*.json"},
}
PUBLIC_PATHS = {f"etc/pve/{path}" for path in PUBLIC_RECORDS["cluster"]} | {f"var/lib/storaged/{path}" for path in PUBLIC_RECORDS["nodes/n1"]}


def paths(cluster="", node="", run=""):
    places = {"etc/pve/priv": cluster, "var/lib/storaged": node, "run/storaged": run}
    return [f"{place}/{name}" for place, names in places.items() for name in names.split()]


# Why a report leaves the other kinds out.
OMITTED_RECORDS = {
    "it has secrets, or belongs to the keys and logins": paths(
        "storaged/ca.* storaged/nodes/* storaged/https-*.sha256 storaged/ticket.keys storaged/sessions storaged/join-tokens/* "
        "storaged/logouts.json storaged/fence-devices.cfg storaged/fence-logins/*.json storaged/notifications.cfg",
        "node.key https/* corosync-key.new backup/*.tar.gz"),
    "it may have copies of configuration files or keys": paths(
        "storaged/settings/* storaged/isolate/* storaged/separate/*.json", "isolate/* separate.json join.json multipath-applied"),
    "it has a guest's definition, or parts of it": paths(
        "storaged/ha/guests/*.xml storaged/ha/links/*.json storaged/snapshot-firmware/*.json "
        "storaged/ha/profiles/*.json storaged/definitions/*.json storaged/domains/*.json",
        "ha-definitions/* known-disks/*.json migrations/*.json moves/*.json snapshots/*.json hook-events/*.json unleased-guests.json "
        "guest-runs/*.json", "unsaved-guest-runs/*.json"),
    "another file of the report shows its state": paths(
        "lock/* ceph/*.creating storaged/alarms.json storaged/array-results/*.json storaged/renewal storaged/ha/reports/*.json "
        "storaged/ha/beats/*.json", "alarms.json locks/* tasks/*",
        "abandoned-workers task-results.json fence-devices.json lost-paths.json array-warnings.json"),
    "it is not JSON, and its mere existence says little": paths(
        "storaged/vgs/*.json storaged/vg-writers/* storaged/removed-nodes storaged/cluster.id",
        "vgs/*.json former-vgs/*.json vg-stray/*.json history/* multipath-wwids lvm-devices guest-luns/*",
        "vg-writers/* reservation-key keyed-groups idle-watchdog guest-exports/* lun-test/* read-only-luns/*"),
    "it is bookkeeping, and a refusal that rests on it is in the logs": paths(
        "storaged/changes/* storaged/host-ids storaged/double-use/*.json storaged/superseded/*.json storaged/old-files/*.json "
        "storaged/freed-names.json storaged/excluded-disks.json storaged/disk-identities.json",
        "old-files/*.json saved/*.json", "stored-definitions/*.json autostart.json outage-pauses/*.json disk-removals/*.json"),
}
# These hold only a message and the name of a step, which `doctor` and `work list` quote.
QUOTED_RECORDS = {"run/storaged/fence-devices.json", "etc/pve/priv/storaged/renewal"}


def source(path):
    return Path(REPO, "storaged", path).read_text(encoding="utf-8")


class Secrets(DaemonTest):
    wants_daemon = False

    def setUp(self):
        super().setUp()
        self.planted = {}   # {kind: value}
        self.repeated = []  # what the journal repeats besides the daemon's own log
        journal = f"cat {self.root}/storaged.log {self.tmp}/repeated"
        self.start_daemon(args=[*HTTPS_ARGS, "--log-level", "debug"], env=journal_stand_in(self.tmp, journal))
        self.closed = socket.socket()  # a port that refuses connections
        self.closed.bind(("127.0.0.1", 0))
        self.addCleanup(self.closed.close)

    def plant(self, kind, value=None, is_repeated=True):
        """Returns a value that nothing marks as a secret. The journal repeats it bare, unless storaged can't know it."""
        self.planted[kind] = value or "z" + hashlib.sha1(kind.encode()).hexdigest()[:13]
        if is_repeated:
            self.repeated.append(self.planted[kind])
        return self.planted[kind]

    def hide(self, kind):
        return self.plant(kind, is_repeated=False)

    def write(self, path, text):
        file = Path(self.root, path)
        file.parent.mkdir(parents=True, exist_ok=True)
        with file.open("a", encoding="utf-8") as f:
            f.write(text)

    def plant_from(self, path, pattern):
        """For the secrets that storaged generates."""
        values = re.findall(pattern, Path(self.root, path).read_text(encoding="utf-8"), re.M)
        self.assertTrue(values, path)
        for i, value in enumerate(values):
            self.plant(f"{path} {i}", value)

    def plant_in_storages(self):
        for kind in self.d.get("/schema")["types"]:
            name = kind["type"]
            secrets = {p["name"]: self.plant(f"{name} {p['name']}") for p in kind["properties"] if p["secret"]}
            if not secrets:
                continue
            self.assertIn(name, STORAGES, "add this type, so that its secrets are planted")
            if name == "rbd":
                secrets["keyring"] = f"[client.admin]\n\tkey = {secrets['keyring']}\n"
            if kind["plugin"]:
                self.d.post("/storage", type=name, storage=name, disable=1, **STORAGES[name], **secrets)
                continue
            lines = "".join(f"\t{key} {value}\n" for key, value in STORAGES[name].items())
            self.write("etc/pve/storage.cfg", f"\n{name}: {name}\n\tdisable\n{lines}")
            for key, value in secrets.items():  # as Proxmox VE stores them
                self.write(f"etc/pve/priv/storage/{name}.{SUFFIXES.get(key, key + '.secret')}", value + "\n")
        self.assertLessEqual({"cifs password", "iscsi password", "nvme dhchap-secret", "rbd keyring"}, self.planted.keys())
        self.write("etc/pve/priv/ceph.client.admin.keyring", f"[client.admin]\n\tkey = {self.plant('admin keyring')}\n")

    def plant_in_storage_cfg(self):
        self.write("etc/pve/storage.cfg", f"""
# the array's login is {self.hide('comment')}
cifs: by-hand
\tserver 127.0.0.1
\tshare s
\tdisable
\tpassword {self.plant('ignored property')}
\tlogin {self.hide('unknown property')}
\toptions vers=3.0,password={self.plant('mount option')},,{self.hide('rest of a mount option')}

vendor: array
\tapi_key {self.plant('key of another vendor')}
\tpin {self.hide('property of another vendor')}

\tpin {self.hide('line in no section')}
""")

    def plant_in_logins(self):
        password = self.plant("user's password", is_repeated=False)  # only its hash is stored
        self.d.post("/access/users", userid="ann@pve", password=password, keys=self.plant("OATH key", "GEZDGNBVGY3TQOJQ", False))
        self.plant("API token", self.d.post("/access/users/ann@pve/token/ci")["value"])
        client = Https(self.d)
        client.login("ann@pve", password)
        totp = self.plant("TOTP", base64.b32encode(b"twenty planted bytes").decode())
        entry = {"id": "a", "description": "", "created": 1, "entry": f"otpauth://totp/bob?secret={totp}"}
        self.write("etc/pve/priv/tfa.cfg", json.dumps({"users": {"bob@pve": {"totp": [entry]}}}))
        for i, key in enumerate(self.d.post("/access/tfa/ann@pve", type="recovery")["recovery"]):
            self.plant(f"recovery key {i}", key, False)
        realm = {"realm": "dir", "type": "ldap", "server1": "127.0.0.1", "port": self.closed.getsockname()[1], "base_dn": "dc=test",
                 "user_attr": "uid", "bind_dn": "cn=reader", "password": self.plant("LDAP")}
        self.assertEqual(self.d.request("POST", "/access/domains", realm).status, 200)
        self.d.pvesm("realm", "sync", "dir", check=False)
        self.write("etc/pve/domains.cfg", f"\nopenid: sso\n\tclient-key {self.plant('OpenID')}\n")
        self.plant_from("etc/pve/priv/shadow.cfg", r"\$([^$:]+):$")
        self.plant_from("etc/pve/priv/storaged/ticket.keys", r" (\w{64})$")

    def plant_in_keys(self):
        keys = [path for path in Path(self.root).rglob("*") if path.is_file() and b"PRIVATE KEY" in path.read_bytes()]
        self.assertTrue(keys)
        for path in keys:
            self.plant_from(path.relative_to(self.root), r"^[\w+/]{64}$")
        for path in ("etc/corosync/authkey", "etc/pve/priv/authkey.key", "etc/pve/nodes/n1/pve-ssl.key", "etc/iscsi/iscsid.conf"):
            self.write(path, self.hide(path))

    def plant_in_fence_devices(self):
        names = re.findall(r'\{ "([\w-]+)", VALUE_SECRET', source("modules/fencing/device.c"))
        self.assertIn("password", names)
        lines = "".join(f"\t{name} {self.plant('fence device ' + name)}\n" for name in names)
        self.write("etc/pve/priv/storaged/fence-devices.cfg", f"device: n9\n\tagent ipmilan\n\tip 127.0.0.1\n{lines}")

    def plant_in_urls(self):
        port = self.closed.getsockname()[1]
        self.assertEqual(re.findall(r'\{ "([\w-]+)", .*\.is_secret = true', source("modules/health/monitor/notify-config.c")),
                         ["authorization", "password"], "plant the new secret of notification targets below")

        def url(kind):
            text = f"http://ann:{self.hide(kind + ' login')}@127.0.0.1:{port}/{self.hide(kind + ' path')}?s={self.hide(kind + ' query')}"
            self.repeated.append(text)
            return text

        self.d.post("/cluster/monitor/targets", name="hook", type="webhook", url=url("webhook"), authorization="Bearer " + self.plant("webhook"))
        self.d.post("/cluster/monitor/targets", name="mail", type="smtp", server="127.0.0.1", port=port, username="u", password=self.plant("SMTP"),
                    from_address="a@example.org", mailto="b@example.org")
        self.d.pvesm("notify", "test", "hook", check=False)
        self.write("etc/pve/datacenter.cfg", f"http_proxy: {url('proxy')}\n")
        # The file's name makes the task repeat a stored secret.
        self.d.wait_task(self.d.post(self.d.at("local", "/download-url"), content="iso", url=url("download"),
                                     filename=self.planted["cifs password"] + ".iso"))

    def plant_in_guests(self):
        self.write("etc/pve/nodes/n1/qemu-server/100.conf",
                   f"#{self.hide('notes of a guest')}\ncipassword: {self.hide('cloud-init')}\nscsi0: gone:vm-100-disk-0\n"
                   f"args: -object secret,id=s,data={self.hide('arguments of QEMU')}\n")
        self.write("etc/libvirt/qemu/web.xml", f"<domain><graphics type='vnc' passwd='{self.hide('VNC')}'/></domain>")

    def plant_in_records(self):
        """Among them are the definitions of libvirt's guests, the tokens for joining and Corosync's next key."""
        for kind in all_kinds():
            if kind.path in QUOTED_RECORDS:
                continue
            path = kind.path.replace("*", "planted")
            if os.path.exists(os.path.join(self.root, path)):
                self.write(path, f"\n#{self.hide(kind.path)}\n")
            elif kind.path in PUBLIC_PATHS:  # the text of a damaged record stays out, too
                self.write(path, self.hide(kind.path))
            else:
                self.write(path, json.dumps({"version": 1, "xml": self.hide(kind.path)}))

    # Guarantee: access
    def test_no_planted_value_is_in_the_report(self):
        self.plant_in_storages()
        self.plant_in_logins()
        self.plant_in_keys()
        self.plant_in_fence_devices()
        self.plant_in_urls()
        self.plant_in_storage_cfg()
        self.plant_in_guests()
        self.d.pvesm("config", "check", check=False)
        self.plant_in_records()
        Path(self.tmp, "repeated").write_text("".join(f"a program says {value} here\n" for value in self.repeated), encoding="utf-8")

        report = Report(self.d)
        texts = {**report.files, "the names": " ".join(report.files), "the output": report.out,
                 "the node's route": json.dumps(self.d.get("/nodes/n1/support-report"))}
        self.assertEqual([(kind, name) for kind, value in self.planted.items() for name, text in texts.items() if value in text], [])

        # The places that could have had them are in the report.
        self.assertEqual(len(re.findall(r"a program says .*\[removed\] here", report.files["nodes/n1/journal-storaged.txt"])), len(self.repeated))
        self.assertIn("\toptions vers=3.0,[removed],[removed]\n", report.files["nodes/n1/storage.cfg"])
        self.assertIn("line '[removed]' is in no section", report.files["nodes/n1/doctor.json"])
        self.assertTrue([text for name, text in report.files.items() if "/tasks/" in name and "[removed].iso" in text])
        for folder, kinds in PUBLIC_RECORDS.items():
            self.assertEqual(json.loads(report.files[f"{folder}/records.json"]).keys(), kinds)

    def test_each_kind_of_record_is_included_or_has_a_reason(self):
        omitted = [path for group in OMITTED_RECORDS.values() for path in group]
        self.assertCountEqual([kind.path for kind in all_kinds()], [*PUBLIC_PATHS, *omitted])

    def test_each_parameter_that_may_be_secret_is_known(self):
        schema = self.d.get("/schema")
        names = {name for route in schema["routes"] for name in route["params"] if re.search(SUSPICIOUS, name)}
        self.assertIn("password", names)
        self.assertEqual(names - PLANTED_PARAMETERS - HARMLESS_PARAMETERS, set())

    def test_each_included_route_is_open_to_auditors(self):
        permissions = {route["path"]: route["permission"] for route in self.d.get("/schema")["routes"] if route["method"] == "GET"}
        paths = re.findall(r'\{ "[\w.-]+", "(/[^"?]+)', source("modules/report/cluster.c"))
        self.assertIn("/doctor", paths)
        for path in paths:
            permission = permissions[path if path.startswith("/cluster") else "/nodes/{node}" + path]
            self.assertRegex(permission, "Audit|any user", path)


if __name__ == "__main__":
    main()
