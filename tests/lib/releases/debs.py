# SPDX-License-Identifier: GPL-2.0-or-later
"""Debian packages for tests. Each function returns a directory of them, and builds it if it is out of date."""
import contextlib
import fcntl
import functools
import glob
import os
import shutil
import subprocess
import tempfile
import time
import unittest

from tests.lib.base.harness import BUILD, REPO, run

# Without debug packages and compression, which take most of the time.
QUICK = {"DEB_BUILD_OPTIONS": "noautodbgsym", "DPKG_DEB_COMPRESSOR_LEVEL": "0"}
# What a member of a cluster needs, for a node that has the packages as files in its working directory.
INSTALL_FOR_CLUSTER = "apt-get install -y --no-install-recommends ./storaged_*.deb ./storaged-{pvesm,clusterfs,nfs}_*.deb nfs-common"
PACKAGING = ["debian/**", "tools/make-deb"]


def _newest(patterns):
    return max((os.path.getmtime(path) for pattern in patterns for path in glob.glob(os.path.join(REPO, pattern), recursive=True)), default=0)


def _build(out, argv, sources):
    if not shutil.which("dh"):
        raise unittest.SkipTest("debhelper is not installed")
    if os.path.basename(BUILD) != "build":
        raise unittest.SkipTest("packages are made from the default build only")
    with open(out + ".lock", "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if _newest([out + "/*.changes"]) < _newest(sources):
            r = subprocess.run(argv, cwd=REPO, env=dict(os.environ, **QUICK), stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                               stderr=subprocess.STDOUT, text=True, check=False)
            if r.returncode == 77:
                raise unittest.SkipTest(r.stdout.strip().splitlines()[-1])
            if r.returncode != 0:
                raise AssertionError(f"{argv[0]} failed:\n{r.stdout[-4000:]}")
    return out


@functools.cache
def current():
    """From the objects of the build under test. STORAGED_DEBS names other packages, such as those of `make deb`."""
    if "STORAGED_DEBS" in os.environ:
        return os.path.abspath(os.environ["STORAGED_DEBS"])
    out = os.path.join(BUILD, "deb-test")
    sources = [BUILD + "/obj/**/*.o", "dist/*", "docs/**", "hooks/**", "pve/**", "udev/*", "plugins/*/*.7", "build/web/*", "NEWS"]
    return _build(out, ["tools/make-deb", ".", out, BUILD], PACKAGING + sources)


@functools.cache
def first():
    """The first release, as version 0.1.0."""
    out = os.path.join(BUILD, "deb-first")
    return _build(out, ["tests/upgrade/first-packages", out], PACKAGING + ["tests/upgrade/first-*"])


@functools.cache
def last():
    """The release before this one."""
    out = os.path.join(BUILD, "deb-last")
    return _build(out, ["tests/upgrade/last-packages", out], ["tests/upgrade/last-packages"])


def version():
    return run("dpkg-parsechangelog", "-S", "Version", cwd=REPO).out.strip()


@contextlib.contextmanager
def signing_key():
    """An environment with a new GnuPG key, whose name is in KEY."""
    with tempfile.TemporaryDirectory() as home:
        env = dict(os.environ, GNUPGHOME=home, KEY="repository-test")
        try:
            # Dated back, because a lab node's clock may be behind the host's.
            with open(os.path.join(home, "gpg.conf"), "w", encoding="ascii") as f:
                f.write(f"faked-system-time {int(time.time()) - 3600}!\n")
            run("gpg", "--batch", "--passphrase", "", "--quick-generate-key", env["KEY"], "ed25519", env=env)
            yield env
        finally:
            run("gpgconf", "--kill", "gpg-agent", env=env)
