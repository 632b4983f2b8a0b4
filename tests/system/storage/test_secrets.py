#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Secrets of storages are stored whatever the other options are; a failed change keeps the old secret."""
import os

from tests.lib.base.harness import DaemonTest, main, wait_until

KEYRING = "[client.admin]\n\tkey = QUJD\n"
OTHER = "[client.admin]\n\tkey = REVG\n"
# Nothing answers there, and this test asks nothing there: the storages are disabled or for another node.
MONITOR = "127.0.0.1:1"


class Secrets(DaemonTest):
    def kept(self, name):
        path = os.path.join(self.root, "etc/pve/priv", name)
        if not os.path.exists(path):
            return None
        self.assertEqual(os.stat(path).st_mode & 0o777, 0o600)
        with open(path, encoding="utf-8") as f:
            return f.read()

    def file(self, name, text):
        path = os.path.join(self.tmp, name)
        with open(path, "w", encoding="utf-8") as f:
            f.write(text)
        return path

    def test_given_for_another_node_or_a_disabled_storage(self):
        ways = {"other": ("--nodes", "n9"), "off": ("--disable", "1"), "both": ("--nodes", "n9", "--disable", "1")}
        for type_name, suffix in (("rbd", "keyring"), ("cephfs", "secret")):
            for way, words in ways.items():
                with self.subTest(f"{type_name} {way}"):
                    name = f"{type_name}-{way}"
                    self.d.pvesm("add", type_name, name, "--monhost", MONITOR, "--keyring", self.file("keyring", KEYRING), *words)
                    self.assertEqual(self.kept(f"ceph/{name}.{suffix}"), KEYRING)
                    self.d.pvesm("set", name, "--keyring", self.file("keyring", OTHER))
                    self.assertEqual(self.kept(f"ceph/{name}.{suffix}"), OTHER)
                    self.d.pvesm("remove", name)
                    self.assertIsNone(self.kept(f"ceph/{name}.{suffix}"))

    def test_keyrings_as_people_save_them(self):
        saved = {"bom": KEYRING.encode("utf-8-sig"), "crlf": KEYRING.replace("\n", "\r\n").encode(), "utf16": KEYRING.encode("utf-16"),
                 "short": KEYRING.rstrip().encode(), "blanks": KEYRING.replace("\n", "  \n").encode()}
        for form, text in saved.items():
            with self.subTest(form):
                path = os.path.join(self.tmp, form)
                with open(path, "wb") as f:
                    f.write(text)
                self.d.pvesm("add", "rbd", form, "--monhost", MONITOR, "--keyring", path, "--disable", "1")
                self.assertEqual(self.kept(f"ceph/{form}.keyring"), KEYRING)
        pasted = KEYRING.replace("\n", "\r\n")  # into a form of the browser
        self.d.post("/storage", type="rbd", storage="pasted", monhost=MONITOR, disable=1, keyring=pasted)
        self.assertEqual(self.kept("ceph/pasted.keyring"), KEYRING)
        with open(os.path.join(self.tmp, "image"), "wb") as f:
            f.write(b"QFI\xfb\0\0\0\3")
        r = self.d.pvesm("add", "rbd", "image", "--monhost", MONITOR, "--keyring", f.name, "--disable", "1", check=False)
        self.assertIn("contains NUL bytes", r.err)

    # Guarantee: true-copies
    def test_a_change_that_fails_keeps_the_old_secret(self):
        self.d.pvesm("add", "rbd", "kube", "--monhost", MONITOR, "--keyring", self.file("keyring", KEYRING), "--disable", "1")
        before = self.d.config_text()
        self.d.stop()
        self.d = self.start_daemon(env={"STORAGED_FAULTS": "config.before-write=error:28"})
        for words in (("--keyring", self.file("keyring", OTHER)), ("--delete", "keyring")):
            with self.subTest(words[0]):
                r = self.d.pvesm("set", "kube", "--username", "other", *words, check=False)
                self.assertNotEqual(r.rc, 0)
                self.assertIn("No space left", r.err)
                self.assertEqual(self.kept("ceph/kube.keyring"), KEYRING)
                self.assertEqual(self.d.config_text(), before)
        r = self.d.pvesm("add", "rbd", "new", "--monhost", MONITOR, "--keyring", self.file("keyring", OTHER), "--disable", "1", check=False)
        self.assertNotEqual(r.rc, 0)
        self.assertIsNone(self.kept("ceph/new.keyring"))
        with open(os.path.join(self.root, "etc/pve/priv/ceph/copied.keyring"), "w", encoding="utf-8") as f:
            f.write(KEYRING)  # by hand, as Proxmox VE's manual says
        r = self.d.pvesm("add", "rbd", "copied", "--monhost", MONITOR, "--keyring", self.file("keyring", OTHER), "--disable", "1", check=False)
        self.assertNotEqual(r.rc, 0)
        self.assertEqual(self.kept("ceph/copied.keyring"), KEYRING)

    def test_of_types_that_proxmox_ve_serves(self):
        """Without a plugin they are only kept in storage.cfg; their secrets are where Proxmox VE's tools look for them."""
        with open(os.path.join(self.root, "etc/pve/storage.cfg"), "a", encoding="utf-8") as f:
            f.write("\npbs: vault\n\tserver s\n\tdatastore d\n\tusername u@pbs\n"
                    "\ncifs: share\n\tdisable\n\tpath /mnt/share\n\tserver s\n\tshare x\n\tusername u\n\nesxi: old\n\tserver s\n\tusername u\n")
        wait_until(lambda: "vault" in [r["storage"] for r in self.d.get("/storage")], "the new sections are read")
        key = self.file("key", '{"kdf":null}\r\n')
        for storage, name, words, text in (("vault", "vault.pw", ("--password", "one"), "one\n"),
                                           ("share", "share.pw", ("--password", "one"), "password=one\n"),
                                           ("old", "old.pw", ("--password", "one"), "one\n"),
                                           ("vault", "vault.enc", ("--encryption-key", key), '{"kdf":null}\n'),
                                           ("vault", "vault.master.pem", ("--master-pubkey", self.file("pem", "PEM")), "PEM\n")):
            with self.subTest(name):
                self.d.pvesm("set", storage, *words)
                self.assertEqual(self.kept("storage/" + name), text)
                self.d.pvesm("set", storage, "--delete", words[0][2:])
                self.assertIsNone(self.kept("storage/" + name))

    def test_deleted(self):
        self.d.pvesm("add", "rbd", "kube", "--monhost", MONITOR, "--keyring", self.file("keyring", KEYRING), "--disable", "1")
        r = self.d.pvesm("set", "kube", "--keyring", self.file("keyring", OTHER), "--delete", "keyring", check=False)
        self.assertIn("can't be set and deleted at once", r.err)
        self.assertEqual(self.kept("ceph/kube.keyring"), KEYRING)
        self.d.pvesm("set", "kube", "--delete", "keyring")
        self.assertIsNone(self.kept("ceph/kube.keyring"))
        self.d.pvesm("set", "kube", "--delete", "keyring")


if __name__ == "__main__":
    main()
