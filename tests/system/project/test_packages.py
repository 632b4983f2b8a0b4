#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""What a release consists of: packages, apt repository, tarball, bill of materials. lab_install.py installs the packages."""
import glob
import hashlib
import json
import os
import shutil
import tempfile
import unittest
from pathlib import Path

from tests.lib.base.harness import REPO, Run, main, needs_program, needs_root, run
from tests.lib.releases import debs
from tests.lib.web.browser import BUILT, needs_web

SLOW = 3600
needs_clone = unittest.skipUnless(shutil.which("git") and run("git", "-C", REPO, "rev-parse", "HEAD", check=False).rc == 0, "not a git clone")


def make(*words, cwd=REPO, **kwargs):
    return run("make", "-s", *words, cwd=cwd, timeout=SLOW, **kwargs)


def field(name):
    """{package: the value of a field of its control file}"""
    return {Path(deb).name.split("_")[0]: run("dpkg-deb", "--field", deb, name).out.strip() for deb in glob.glob(debs.current() + "/*.deb")}


class Release(unittest.TestCase):
    def setUp(self):
        self.dir = Path(self.enterContext(tempfile.TemporaryDirectory()))

    def lintian(self, pattern):
        (path,) = glob.glob(pattern)
        self.assertEqual(run("lintian", "--fail-on", "error,warning", "--show-overrides", path, timeout=SLOW).out, "")

    # Guarantee: upgrades
    @needs_program("lintian")
    def test_lintian_is_silent(self):
        self.lintian(debs.current() + "/*.changes")

    # Guarantee: upgrades
    def test_only_the_ceph_package_needs_ceph(self):
        self.assertEqual([name for name, depends in field("Depends").items() if "librados" in depends], ["storaged-ceph"])
        self.assertEqual({name for name, depends in field("Depends").items() if "libvirt" in depends}, {"storaged-libvirt", "storaged-for-libvirt"})

    def test_no_package_displaces_another(self):
        for name in ("Conflicts", "Breaks", "Replaces"):
            self.assertEqual(set(field(name).values()), {""}, name)

    def test_packages_and_news_have_the_version(self):
        self.assertEqual({version.split("+deb")[0] for version in field("Version").values()}, {debs.version()})
        self.assertEqual(Path(REPO, "NEWS").read_text(encoding="utf-8").splitlines()[0], f"storaged {debs.version()}")

    def test_storagectl_does_not_refer_to_pvesm(self):
        run("dpkg-deb", "--extract", *glob.glob(debs.current() + "/storaged_*.deb"), self.dir)
        self.assertNotIn("pvesm", (self.dir / "usr/share/bash-completion/completions/storagectl").read_text())
        for words in ("help", "help alloc", "lun", "stauts", "alloc"):
            r = run(self.dir / "usr/sbin/storagectl", "--root", self.dir, *words.split(), check=False)
            self.assertIn("storagectl ", r.out + r.err)
            self.assertNotIn("pvesm", r.out + r.err)

    def test_plugin_for_proxmox_ve_only_adds_files_and_reloads_its_daemons(self):
        (deb,) = glob.glob(debs.current() + "/storaged-pve_*.deb")
        run("dpkg-deb", "--raw-extract", deb, self.dir / "pve")
        files = [path for path in run("find", "usr", "-type", "f", cwd=self.dir / "pve").lines if not path.startswith("usr/share/doc/")]
        modules = ["usr/share/perl5/PVE/Storage/Custom/" + name for name in glob.glob("**/*.pm", root_dir=REPO + "/pve", recursive=True)]
        templates = ["usr/share/pve-manager/templates/default/" + name for name in os.listdir(REPO + "/pve/templates")]
        self.assertEqual(sorted(files), sorted([*modules, *templates, "usr/share/storaged/pve-notify",
                                                "usr/sbin/storaged-emergency-start", "usr/share/man/man8/storaged-emergency-start.8.gz",
                                                "usr/sbin/storaged-pve-trial", "usr/share/man/man8/storaged-pve-trial.8.gz",
                                                "usr/share/storaged/pve-apt-check", "usr/share/storaged/pve-check"]))
        self.assertIn("/etc/apt/apt.conf.d/50storaged-pve\n", (self.dir / "pve/DEBIAN/conffiles").read_text())
        self.assertIn("activate-noawait pve-api-updates\n", (self.dir / "pve/DEBIAN/triggers").read_text())

    def test_pvecm_has_its_own_completion(self):
        run("dpkg-deb", "--extract", *glob.glob(debs.current() + "/storaged-pvesm_*.deb"), self.dir)
        script = '. ./pvecm; . ./pvesm; COMP_WORDS=(pvecm del) COMP_CWORD=1 COMP_LINE="pvecm del" COMP_POINT=9; _pvecm; echo ${COMPREPLY[*]}'
        self.assertEqual(run("bash", "-c", script, cwd=self.dir / "usr/share/bash-completion/completions").out, "delnode\n")

    def test_pveum_comes_with_pvesm_only(self):
        run("dpkg-deb", "--extract", *glob.glob(debs.current() + "/storaged_*.deb"), self.dir)
        names = [path.name for path in self.dir.rglob("pveum*")]
        self.assertEqual(names, ["pveum.1.html"], "this package is for Proxmox VE's nodes, too, so only its HTML manual has pveum")
        run("dpkg-deb", "--extract", *glob.glob(debs.current() + "/storaged-pvesm_*.deb"), self.dir)
        self.assertIn("USAGE: pveum", run(self.dir / "usr/sbin/pveum", "--root", self.dir, "help").out)
        self.assertTrue((self.dir / "usr/share/man/man1/pveum.1.gz").exists())
        script = '. ./pveum; . ./pvesm; COMP_WORDS=(pveum acl mo) COMP_CWORD=2 COMP_LINE="pveum acl mo" COMP_POINT=12; _pveum; echo ${COMPREPLY[*]}'
        self.assertEqual(run("bash", "-c", script, cwd=self.dir / "usr/share/bash-completion/completions").out, "modify\n")

    @needs_web
    def test_package_has_the_web_interface(self):
        run("dpkg-deb", "--extract", *glob.glob(debs.current() + "/storaged_*.deb"), self.dir)
        run("diff", "-r", BUILT, self.dir / "usr/share/storaged/web")
        self.assertRegex((self.dir / "usr/share/storaged/web/licenses.txt").read_text(), r"(?s)react-dom .*SIL OPEN FONT LICENSE")

    @needs_clone
    @needs_web
    def test_web_interface_is_installed_from_the_tarball_without_node(self):
        run("tar", "-C", self.dir, "-xf", make("dist", f"TARBALL={self.dir}/source.tar.gz").out.splitlines()[-1])
        tree = self.dir / f"storaged-{debs.version()}"
        install = ["install-web", "HAVE_NPM=", f"DESTDIR={self.dir}"]
        make(*install, cwd=tree)
        run("diff", "-r", BUILT, self.dir / "usr/share/storaged/web")
        run("rm", "-r", tree / "web/prebuilt", tree / "build")  # as in a clone
        self.assertIn("The web interface is left out", make(*install, cwd=tree).err)

    @needs_program("apt-ftparchive")
    @needs_program("gpg")
    def test_repository_refuses_bad_input(self):
        repo = self.dir / "repo"
        good = ["apt-repo", f"DIR={repo}", f"DEBS={debs.current()}"]
        with debs.signing_key() as env:
            def refused(text, *words):
                r = make(*good, *words, env=env, check=False)
                self.assertNotEqual(r.rc, 0)
                self.assertIn(text, r.err)

            refused("invalid URL 'server/apt'", "URL=server/apt")
            refused("cannot sign with key 'unknown'", "KEY=unknown")
            refused("run make deb", f"DEBS={self.dir}")
            self.assertFalse(repo.exists())
            for _ in range(2):
                make(*good, env=env)
            refused("is signed with the key", "KEY=", f"XDG_DATA_HOME={self.dir}")
            published = next(repo.glob("pool/*/storaged_*.deb"))
            published.write_text("an earlier build")
            refused("exists with other content")
            self.assertEqual(published.read_text(), "an earlier build")

    @needs_clone
    @needs_web
    @needs_program("reuse")
    def test_bill_of_materials(self):
        make("sbom", f"TARBALL={self.dir}/source.tar.gz", f"SBOM={self.dir}/source.spdx")
        text = (self.dir / "source.spdx").read_text(encoding="utf-8")
        entry = text.split("FileName: ./storaged/main.c\n")[1].split("\n\n")[0]
        self.assertIn(hashlib.sha1(run("git", "show", "HEAD:storaged/main.c", cwd=REPO).out.encode()).hexdigest(), entry)
        self.assertEqual(text.count("\nLicenseInfoInFile: GPL-2.0-or-later\n"), text.count("\nFileName: "))
        self.assertIn("LicenseInfoInFile: MIT\n", text.split("FileName: ./web/prebuilt/index.html\n")[1].split("\n\n")[0])
        self.assertEqual(text.splitlines()[0], "SPDXVersion: SPDX-2.2")
        self.assertEqual({line.split()[2] for line in text.splitlines() if line.startswith("Relationship: ")}, {"DESCRIBES"})
        locked = json.loads(Path(REPO, "web/package-lock.json").read_text(encoding="utf-8"))["packages"]
        for name in "react", "scheduler", "@patternfly/react-core":
            self.assertIn(f"purl pkg:npm/{name.replace('@', '%40')}@{locked['node_modules/' + name]['version']}\n", text)

    @needs_clone
    @needs_root()
    def test_packages_from_the_tarball_without_root_or_network(self):
        run("tar", "-C", self.dir, "-xf", make("dist", f"TARBALL={self.dir}/source.tar.gz").out.splitlines()[-1])
        tree = self.dir / f"storaged-{debs.version()}"
        run("chown", "-R", "nobody", self.dir)
        run("unshare", "--net", "setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", "--reset-env",
            "make", "deb", cwd=tree, timeout=SLOW)
        self.lintian(f"{tree}/build/deb/*.changes")

    @needs_clone
    def test_make_install_from_a_clone(self):
        run("git", "clone", "--depth=1", f"file://{REPO}", self.dir / "clone", timeout=SLOW)
        make("-j2", "install", f"DESTDIR={self.dir}", cwd=self.dir / "clone")
        self.assertEqual(run(self.dir / "usr/sbin/storaged", "--version").out, f"storaged {debs.version()}\n")
        self.assertIn("USAGE: pvesm", run(self.dir / "usr/sbin/pvesm", "help").out)


class Apt:
    """The real apt with files of its own. It knows the repository, and a copy of the index of this machine's Debian release."""

    def __init__(self, top: Path, sources: Path, debian: Path, installed: str = "") -> None:
        self.top = top
        for folder in "etc/apt/sources.list.d", "etc/apt/preferences.d", "var/lib/apt/lists/partial", "var/cache/apt/archives/partial":
            (top / folder).mkdir(parents=True)
        shutil.copy(sources, top / "etc/apt/sources.list.d/storaged.sources")
        (top / "etc/apt/sources.list").write_text(f"deb [trusted=yes] file:{debian} ./\n")
        (top / "status").write_text(installed)
        (top / "apt.conf").write_text(f'Dir "{top}"; Dir::State::status "{top}/status"; APT::Sandbox::User "root";\n')

    def get(self, *words: str, check: bool = True) -> Run:
        return run("apt-get", *words, env=dict(os.environ, APT_CONFIG=str(self.top / "apt.conf")), cwd=self.top, check=check, timeout=SLOW)

    def plan(self, *words: str) -> tuple[set[str], set[str]]:
        """Returns the packages that `apt-get install` would install, and those that it would remove."""
        lines = [line.split() for line in self.get("--simulate", "install", *words).lines if line]
        return {line[1] for line in lines if line[0] == "Inst"}, {line[1] for line in lines if line[0] == "Remv"}


@needs_program("apt-ftparchive")
@needs_program("gpg")
class Metapackages(unittest.TestCase):
    # The relations are those of Proxmox VE's package.
    PROXMOX_QEMU = ("Package: pve-qemu-kvm\nStatus: install ok installed\nVersion: 10\nArchitecture: all\nMaintainer: nobody\nDescription: stand-in\n"
                    "Provides: qemu-system-arm, qemu-system-x86, qemu-utils\n"
                    "Conflicts: qemu-kvm, qemu-system-arm, qemu-system-common, qemu-system-x86, qemu-utils\n")
    COMMON = {"storaged", "storaged-lvm", "storaged-iscsi", "storaged-nvme", "storaged-nfs", "storaged-ceph", "multipath-tools", "nfs-common"}

    def setUp(self) -> None:
        self.dir = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.repo = self.dir / "the repository"
        (self.dir / "debian").mkdir()
        (self.dir / "debian/Packages").write_text(run("apt-cache", "dumpavail", timeout=SLOW).out, encoding="utf-8")
        self.publish()
        (self.sources,) = self.repo.glob("*.sources")

    def publish(self, *words: str) -> None:
        make("apt-repo", f"DIR={self.repo}", f"DEBS={debs.current()}", f"XDG_DATA_HOME={self.dir}", *words)

    def node(self, installed: str = "") -> Apt:
        apt = Apt(self.dir / "node", self.sources, self.dir / "debian", installed)
        apt.get("update", "--error-on=any")
        return apt

    def test_debian_gets_all_that_libvirt_guests_need(self) -> None:
        apt = self.node()
        needed = self.COMMON | {"storaged-pvesm", "storaged-clusterfs", "storaged-libvirt", "corosync", "libvirt-daemon-system",
                                "qemu-system-x86", "qemu-block-extra"}
        for option in "--install-recommends", "--no-install-recommends":
            installed, _ = apt.plan(option, "storaged-for-libvirt")
            self.assertEqual(needed - installed, set(), option)
            self.assertNotIn("storaged-pve", installed)
        apt.get("download", "storaged-for-libvirt")  # refuses a package whose signature or checksum is wrong
        self.assertEqual(len(list(apt.top.glob("storaged-for-libvirt_*.deb"))), 1)

    def test_proxmox_ve_keeps_its_own_packages(self) -> None:
        apt = self.node(self.PROXMOX_QEMU)
        for option in "--install-recommends", "--no-install-recommends":
            installed, removed = apt.plan(option, "storaged-for-proxmox")
            self.assertEqual((self.COMMON | {"storaged-pve"}) - installed, set(), option)
            self.assertEqual(installed & {"storaged-pvesm", "storaged-clusterfs", "storaged-libvirt", "qemu-utils"}, set())
            self.assertEqual(removed, set())
        self.assertEqual(apt.plan("storaged-for-libvirt")[1], set(), "the wrong metapackage must not displace QEMU either")

    def test_nodes_accept_later_runs_but_no_other_key(self) -> None:
        apt = self.node()
        self.publish()
        apt.get("update", "--error-on=any")
        self.assertEqual(list(self.repo.rglob("*.key")), [], "the secret key is not published")
        with debs.signing_key() as env:
            make("apt-repo", f"DIR={self.repo}", f"DEBS={debs.current()}", env=env)
        shutil.rmtree(apt.top / "var/lib/apt/lists")
        self.assertIn("is not signed", apt.get("update", check=False).err)

    def test_address_stays_until_another_is_given(self) -> None:
        self.publish("URL=http://packages.example/apt")
        self.publish()
        self.assertIn("\nURIs: http://packages.example/apt\n", self.sources.read_text())


if __name__ == "__main__":
    main()
