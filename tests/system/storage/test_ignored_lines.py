#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
# Guarantee: true-reports
"""Each line without effect, in any file that administrators edit, is in the log and in doctor."""
import hashlib
from pathlib import Path

from tests.lib.api.logins import HASH, PASSWORD, SECRET, LoginTest, write
from tests.lib.base.harness import BUILD, main, run, wait_until

LDAP = "ldap: office\n\tserver1 127.0.0.1\n\tport 1\n\tbase_dn o=x\n\tuser_attr uid\n"
# The lines that begin with "!" have no effect.
FILES = {
    "storage.cfg": ["dir: one", "\tpath /nonexistent", "\tdisable", "!\tcontnet iso"],
    "cluster.cfg": ["# note", "! fencing: auto", "!fencing : auto", "!Fencing: auto", "!fence_delay: 5", "!fence-delay: 5", "fence-delay: 6",
                    "", "!watchdog-timeout: soon"],
    "datacenter.cfg": ["#note", "keyboard: de", "crs: ha=static", "  max_workers: 4", "!bwlimt: default=1", "!bwlimit: mvoe=1", "!fencing: auto",
                       "!http_proxy http://ann:hush@proxy"],
    "domains.cfg": ["!pam: pam", "", "pam: pam", "\tdefault 1", "", *LDAP.splitlines(), "!\tfiltre x", "!\tport 2", "!\tmode ldpas",
                    "!\tdefault 1", "", "openid: sso", "\tissuer-url https://sso.example", "\tclient-key hush", "!client-key hush", "",
                    "!lpad: typo"],
    "user.cfg": ["!user:ann@pve:0:0::::::", "user:ann@pve:1:0::::::", "!usr:bob@pve:1:0::::::", "!acl:1:/:ann@pve:NoAcess:",
                 "!acl:1:/:@stuff:NoAccess:", "group:staff:ann@pve::", "!group:ops:anne@pve::", "!token:bob@pve!ci:0:0::",
                 "role:old:VM.Monitor:", "!role:new:VM.Audti:", "acl:1:/:@staff:old:"],
    "priv/shadow.cfg": [f"!ann:{HASH}:", f"ann:{HASH}:", "!bob:hush"],
    "priv/token.cfg": [f"ann@pve!ci {SECRET}", "!ann@pve!cd=hush"],
    "priv/storaged/notifications.cfg": ["settings: monitor", "\tfull 80", "!\tfull 90", "!\tpasword hush"],
    "multipath.cfg": ["defaults: all", "\tno-path-retry 5", "# note", "!\tno-path-retry 9"],
}


class Lines(LoginTest):
    def reported(self, name):
        rows = [r for r in self.d.get("/nodes/localhost/doctor") if r["code"] == "CONFIG" and r["summary"].startswith(name + ":")]
        self.assertNotIn("hush", str(rows))
        return sorted({int(r["object"].replace(":", " ").split()[-1]) for r in rows})

    def check_file(self, name):
        numbers = [n for n, line in enumerate(FILES[name], 1) if line.startswith("!")]
        write(self.d, name, "".join(line.removeprefix("!") + "\n" for line in FILES[name]))
        wait_until(lambda: self.reported(name) == numbers, f"doctor reports {name}", pause=0.1)
        for number in numbers:
            self.assertEqual(self.d.log.count(f"{name}:{number}: "), 1, f"{name}:{number}")
        self.assertNotIn("hush", self.d.log)
        write(self.d, name, "".join(line + "\n" for line in FILES[name] if not line.startswith("!")))
        wait_until(lambda: self.reported(name) == [], f"{name} is corrected", pause=0.1)

    def test_every_file(self):
        for name in FILES:
            with self.subTest(name):
                self.check_file(name)

    def test_files_are_checked_at_the_start_unasked(self):
        self.d.stop()
        for name in "cluster.cfg", "datacenter.cfg", "domains.cfg", "user.cfg":
            write(self.d, name, "nonsense\n")
        self.start_daemon()
        for name in "cluster.cfg", "datacenter.cfg", "domains.cfg", "user.cfg":
            wait_until(lambda name=name: f"{name}:1: " in self.d.log, f"{name} is in the log")

    def test_indented_option_counts_as_in_proxmox_ve(self):
        write(self.d, "datacenter.cfg", "\tbwlimit: default=10\n")
        self.assertEqual(self.d.get("/cluster/options")["bwlimit"], "default=10")

    def test_realm_with_a_mistyped_protection_is_closed(self):
        for line in ("\ttfa: type=oath", "\tTFA type=oath", "\ttfa=type=oath", "\t2fa type=oath", "tfa type=oath", "tfa: type=oath",
                     "\n\ttfa type=oath"):
            with self.subTest(line):
                write(self.d, "domains.cfg", f"pve: pve\n{line}\n")
                self.unavailable("of domains.cfg looks like a protection")
        for line in "mode: ldaps", "verfiy 1", "verify 0\n\tverify 1", "ssl-version tlsv1_3", "sslversion tls1.3":
            with self.subTest(line):
                write(self.d, "domains.cfg", f"pve: pve\n\tcoment x\n\n{LDAP}\t{line}\n")
                self.assertIn("realm 'office' is closed", self.fails(self.d.request("POST", "/access/domains/office/sync", {"scope": "both"})))
                self.admitted()

    def test_domains_cfg_in_utf_16(self):
        data = "pve: pve\r\n\tcomment Hi\r\n".encode("utf-16")
        Path(self.root, "etc/pve/domains.cfg").write_bytes(data)
        digest = hashlib.sha1(data).hexdigest()
        self.assertEqual(self.d.get("/access/domains/pve"), {"type": "pve", "comment": "Hi", "digest": digest})
        self.d.pvesm("realm", "modify", "pve", "--default", "--digest", digest)
        self.assertEqual(Path(self.root, "etc/pve/domains.cfg").read_text(), "pve: pve\n\tcomment Hi\n\tdefault 1\n")

    def test_utf_16_without_a_mark_is_named(self):
        files = {"datacenter.cfg": "bwlimit: default=10\n", "ha/resources.cfg": "vm: 100\n",
                 "priv/storaged/notifications.cfg": "settings: all\n", "priv/storaged/fence-devices.cfg": "device: a\n"}
        for name, text in files.items():
            path = Path(self.root, "etc/pve", name)
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_bytes(text.encode("utf-16-le"))
        self.d.get("/cluster/ha/fence-devices")

        def named():
            rows = self.d.get("/nodes/localhost/doctor")
            return {r["summary"].partition(":")[0] for r in rows if "UTF-16 without a byte-order mark" in r["summary"]}

        wait_until(lambda: named() == set(files), "doctor names the encoding of each file", pause=0.1)

    def test_utf_16_without_a_mark_is_not_overwritten(self):
        changes = {"datacenter.cfg": ("keyboard: de\n", "PUT", "/cluster/options", {"bwlimit": "default=10"}),
                   "jobs.cfg": ("vzdump: old\n\tschedule daily\n", "POST", "/cluster/backup",
                                {"id": "new", "schedule": "daily", "storage": "local", "all": 1}),
                   "ha/groups.cfg": (f"group: old\n\tnodes {self.d.node}\n", "POST", "/cluster/ha/groups",
                                     {"group": "new", "nodes": self.d.node})}
        for name, (text, *request) in changes.items():
            with self.subTest(name):
                path, data = Path(self.root, "etc/pve", name), text.encode("utf-16-le")
                path.parent.mkdir(exist_ok=True)
                path.write_bytes(data)
                answer = self.d.request(*request)
                self.assertEqual(path.read_bytes(), data)
                self.assertIn("UTF-16 without a byte-order mark", self.fails(answer))

    def test_ha_file_in_utf_16_keeps_its_sections(self):
        path = Path(self.root, "etc/pve/ha/groups.cfg")
        path.parent.mkdir(exist_ok=True)
        path.write_bytes(f"group: old\r\n\tnodes {self.d.node}\r\n".encode("utf-16"))
        self.d.post("/cluster/ha/groups", group="new", nodes=self.d.node)
        self.assertEqual(path.read_text().split(), ["group:", "old", "nodes", self.d.node, "group:", "new", "nodes", self.d.node])

    def test_piped_password_is_decoded(self):
        forms = ("utf-8-sig", "\n"), ("utf-8", "\r\n"), ("utf-16", "\r\n"), ("utf-16-be", "\n"), ("latin-1", "\n")
        for number, (encoding, end) in enumerate(forms):
            with self.subTest(encoding):
                password = f" {PASSWORD} \xe4{number} "
                text = ("\ufeff" if encoding == "utf-16-be" else "") + (password + end) * 2
                run("setsid", "-w", f"{BUILD}/pvesm", "passwd", "ann@pve", env=self.d.env, stdin=text.encode(encoding))
                self.admitted(password=password)

    def test_a_file_that_is_too_large_is_reported_with_the_limit(self):
        for name in ("storage.cfg", "user.cfg", "cluster.cfg", "datacenter.cfg", "ha/resources.cfg"):
            path, message = Path(self.root, "etc/pve", name), f"{name} is larger than the limit of "
            path.parent.mkdir(parents=True, exist_ok=True)
            run("truncate", "-s", "200M", path)
            wait_until(lambda: message in self.d.pvesm("doctor", check=False).out, f"doctor reports {name}", pause=0.2)
            self.assertEqual(self.d.pvesm("doctor", check=False).rc, 1)
            if name == "storage.cfg":
                self.cli_refused(self.d.pvesm("config", "check", check=False), 255, message + "16384 KiB")
            path.unlink()
            wait_until(lambda: message not in self.d.pvesm("doctor", check=False).out, f"doctor forgets {name}", pause=0.2)

    def test_local_without_indented_properties_is_the_built_in_one(self):
        built_in = self.d.get("/storage/local")["content"]
        text = "dir: local\npath /var/lib/vz\ncontent iso,vztmpl,backup\n"
        write(self.d, "storage.cfg", text)
        self.d.add_dir("other")
        self.assertEqual(self.d.get("/storage/local")["content"], built_in)
        self.assertTrue(Path(self.d.config).read_text().startswith(text))
        self.assertEqual(self.reported("storage.cfg"), [1, 2, 3])


if __name__ == "__main__":
    main()
