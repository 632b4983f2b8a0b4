# SPDX-License-Identifier: GPL-2.0-or-later
"""The speed of a secure `pvesm guest migrate`, in turns with libvirt's own migration with TLS. It measures in a namespace, as a test."""
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
from collections.abc import Callable
from typing import Any

from tests.lib.base.harness import main, run
from tests.lib.cluster.cluster import Node, timed
from tests.lib.guests.migrating import Migrating

ROUNDS = 7


def make_certificates(folder: pathlib.Path) -> None:
    folder.mkdir()
    new = ("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes")
    run(*new, "-subj", "/CN=authority", "-addext", "keyUsage=keyCertSign", "-keyout", "ca-key.pem", "-out", "ca-cert.pem", cwd=folder)
    run(*new, "-subj", "/CN=node", "-addext", "basicConstraints=CA:FALSE", "-addext", "subjectAltName=DNS:node", "-CA", "ca-cert.pem",
        "-CAkey", "ca-key.pem", "-keyout", "server-key.pem", "-out", "server-cert.pem", cwd=folder)
    for part in ("key", "cert"):
        shutil.copy(folder / f"server-{part}.pem", folder / f"client-{part}.pem")


class Figures(Migrating):
    def measure(self, target: Node, command: Callable[[], object]) -> tuple[float, float]:
        """Seconds of the whole command, and of QEMU's copy."""
        seconds, _ = timed(command)
        self.wait_settled()
        stats = self.virsh(target, "domjobinfo", "web", "--completed").out
        return seconds, int(re.findall(r"Time elapsed: +(\d+)", stats)[0]) / 1000

    def migrate_by_libvirt(self) -> None:
        self.virsh(self.n2, "migrate", "--live", "--p2p", "--unsafe", "--auto-converge", "--persistent", "--undefinesource", "--tls",
                   "--tls-destination", "node", "--migrateuri", f"tcp://{self.n1.ip}", "web", self.libvirtds[self.n1].uri)

    def test_both(self) -> None:
        make_certificates(pathlib.Path(self.tmp, "tls"))
        for n, libvirtd in self.libvirtds.items():
            with open(n.root + "/etc/libvirt/qemu.conf", "a", encoding="utf-8") as f:
                f.write(f'migrate_tls_x509_cert_dir = "{self.tmp}/tls"\n')
            libvirtd.stop()
            libvirtd.start()
        mib = int(os.environ["GUEST_MIB"])
        self.start_guest(mib=mib + 32, filled=mib)
        rounds = [(self.measure(self.n2, lambda: self.n1.d.pvesm("guest", "migrate", "web", "n2", "--online", timeout=600)),
                   self.measure(self.n1, self.migrate_by_libvirt)) for _ in range(ROUNDS)]
        print(json.dumps(rounds))


def figures(bench: Any, record: Callable[..., None]) -> None:
    mib = 256 if bench.quick else 1024
    out = subprocess.run([sys.executable, __file__], env=dict(os.environ, GUEST_MIB=str(mib)), stdout=subprocess.PIPE, text=True, check=False).stdout
    if not out.startswith("["):
        print(f"guest migrate: not measured\n{out}")
        return
    rounds = json.loads(out.splitlines()[0])
    for i, part in enumerate(("whole command", "copy of the memory")):
        record(f"guest migrate, secure: {part}", "MiB/s", [mib / ours[i] for ours, _ in rounds], digits=0)
        record(f"virsh migrate --tls: {part}", "MiB/s", [mib / theirs[i] for _, theirs in rounds], digits=0)
        record(f"guest migrate / virsh migrate --tls: {part}", "x", [theirs[i] / ours[i] for ours, theirs in rounds], 0.9, at_least=True)


if __name__ == "__main__":
    main(namespace=True)
