#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The commands for the settings that are kept in files: the daemon's own options, and those of datacenter.cfg."""
import json
from pathlib import Path

from tests.lib.api import openapi
from tests.lib.base.harness import DaemonTest, main


class Settings(DaemonTest):
    def pvesm(self, line: str) -> str:
        return self.d.pvesm(*line.split()).out

    def restart(self, *args: str) -> None:
        self.d.stop()
        self.start_daemon(args=args)

    def max_workers(self) -> int:
        return self.d.get("/nodes/localhost/workers")["max_workers"]

    def test_options_of_the_daemon_apply_from_its_next_start(self) -> None:
        openapi.watch(self.d)
        self.assertEqual(self.pvesm("daemon show"), "")
        self.pvesm("daemon set --max-workers 64 --https-listen off --trusted-proxies 192.0.2.5,2001:db8:1::/64 --listen 127.0.0.1 --port 8017 "
                   "--max-abandoned 9 --gone-after 200 --lock-life 100 --node-grace 5 --stall-wait 30 --log-level debug")
        self.assertEqual(len(self.d.get("/nodes/localhost/daemon-options")), 11)
        self.assertEqual(self.max_workers(), 512)
        self.restart()
        self.assertEqual(self.max_workers(), 64)
        self.restart("--max-workers", "32")
        self.assertEqual(self.max_workers(), 32, "the command line overrides the file")

    def test_a_stopped_daemon_can_be_given_other_options(self) -> None:
        self.pvesm("daemon set --max-workers 64 --stall-wait 30")
        self.d.stop()
        self.pvesm("daemon set --delete max-workers")
        self.assertEqual(self.pvesm("daemon show"), "stall-wait: 30\n")
        self.start_daemon()
        self.assertEqual(self.max_workers(), 512)

    def test_invalid_options_are_refused_or_reported(self) -> None:
        for option, value in (("https-listen", "web:80"), ("trusted-proxies", "proxy"), ("listen", "n1"), ("port", "65536"),
                              ("gone-after", "0"), ("log-level", "loud"), ("delete", "root")):
            self.cli_refused(self.d.pvesm("daemon", "set", f"--{option}", value, check=False), 2, option)
        file = Path(self.root, "etc/storaged/daemon.cfg")
        self.assertFalse(file.exists())
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text("port: many\nroot: /\nmax-workers: 64\n", "utf-8")
        self.restart()
        self.assertEqual(self.max_workers(), 64)
        findings = json.loads(self.d.pvesm("doctor", "--output-format", "json", check=False).out)
        self.assertRegex(str([row for row in findings if row["severity"] != "ok"]), "daemon.cfg.*port.* is ignored.*root.* is ignored")

    def test_the_proxy_and_the_range_of_ids_have_options(self) -> None:
        self.pvesm("option set --http_proxy http://127.0.0.1:3128 --next-id lower=500,upper=600")
        self.assertEqual((self.d.get("/cluster/nextid"), self.d.get("/cluster/options")["http_proxy"]), ("500", "http://127.0.0.1:3128"))
        for option, value in (("http_proxy", "127.0.0.1"), ("next-id", "lower=5"), ("next-id", "lower=700,upper=600"), ("next-id", "500")):
            self.cli_refused(self.d.pvesm("option", "set", f"--{option}", value, check=False), 2, option)
        self.pvesm("option set --delete http_proxy,next-id")
        self.assertEqual(self.d.get("/cluster/nextid"), "100")


if __name__ == "__main__":
    main()
