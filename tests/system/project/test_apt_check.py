#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The real apt, with a configuration and a package database of its own, runs our check before it would run dpkg."""
import os
import pathlib
import shutil

from tests.lib.base.harness import REPO, DaemonTest, main, needs_program, run

CONTROL = "Package: {}\nVersion: {}\nArchitecture: all\nMaintainer: nobody\nDescription: empty\n"


@needs_program("apt-get")
class AptCheck(DaemonTest):
    wants_daemon = False

    def apt(self, *words):
        env = dict(os.environ, APT_CONFIG=self.tmp + "/apt.conf", STORAGED_ROOT=self.tmp)
        return run("apt-get", "-y", *words, env=env, check=False)

    def test_nothing_is_restarted_under_its_lockspace(self):
        top = pathlib.Path(self.tmp)
        for folder in "storaged", "deb/DEBIAN", "var/cache/apt/archives/partial", "var/lib/apt/lists/partial", "var/log/apt", "etc/apt/apt.conf.d":
            (top / folder).mkdir(parents=True)
        check = shutil.copy(REPO + "/plugins/lvm/program/storaged-apt-check", top / "storaged")
        (top / "etc/apt/apt.conf.d/50storaged").write_text(pathlib.Path(REPO, "dist/apt-check.conf").read_text().replace("@libdir@", self.tmp))
        (top / "apt.conf").write_text(f'Dir "{top}"; Dir::State::status "{top}/status"; Dir::Bin::dpkg "/bin/true";\n')
        (top / "status").write_text(CONTROL.format("corosync", 1) + "Status: install ok installed\n")
        for name in "corosync", "corosync-doc", "lvm2-lockd":
            (top / "deb/DEBIAN/control").write_text(CONTROL.format(name, 2))
            run("dpkg-deb", "-b", f"{top}/deb", f"{top}/{name}.deb")
        upgrade = "install", f"{top}/corosync.deb"
        self.assertEqual(self.apt(*upgrade, f"{top}/lvm2-lockd.deb").rc, 0)
        (top / "dev/mapper/san-lvmlock").mkdir(parents=True)
        self.assertEqual(self.apt(*upgrade).rc, 0, "sanlock does not need Corosync")
        said = self.apt("install", f"{top}/lvm2-lockd.deb")
        self.assertEqual((said.rc, "lockspaces (san-lvmlock)" in said.err), (100, True), said)
        (top / "dev/mapper/san-lvmlock").rmdir()
        (top / "sys/kernel/dlm/lvm_ibm").mkdir(parents=True)
        for words in upgrade, ("install", f"{top}/lvm2-lockd.deb"), ("remove", "corosync"):
            said = self.apt(*words)
            self.assertEqual((said.rc, "lockspaces (lvm_ibm)" in said.err), (100, True), said)
        self.assertEqual(self.apt("install", f"{top}/corosync-doc.deb").rc, 0)
        os.unlink(check)  # our package is removed, but not purged
        self.assertEqual(self.apt(*upgrade).rc, 0)


if __name__ == "__main__":
    main()
