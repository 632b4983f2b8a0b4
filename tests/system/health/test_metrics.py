#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The history of storages, /metrics, and the files for Prometheus and Grafana."""
import json
import os
import re
import shutil
import socket
import subprocess
import time

from prometheus_client.openmetrics.parser import text_string_to_metric_families

from tests.lib.api import openapi
from tests.lib.api.https import HTTPS_ARGS, Https
from tests.lib.api.monitoring import Clock, Inbox, RecordedSan, fill, grant, memory, replace, run_round
from tests.lib.base.harness import IS_ASAN, REPO, DaemonTest, MiB, die_with_parent, main, needs_program, needs_root, run, tmpfs, wait_until
from tests.lib.storage.recorded import FIRST

DAY = 86400
NOON = (int(time.time()) // DAY + 1) * DAY + DAY // 2


def read(path):
    with open(os.path.join(REPO, path), encoding="utf-8") as f:
        return f.read()


@needs_root()
class History(DaemonTest):
    wants_daemon = False

    def setUp(self):
        super().setUp()
        self.clock = Clock(self.tmp)
        self.clock.set(NOON)
        self.daemon_env = self.clock.env
        self.path = self.enterContext(tmpfs(self.tmp + "/fs", "100M"))
        self.files = self.root + "/var/lib/storaged/history"
        self.start_daemon()

    def rows(self, timeframe, **more):
        reply = self.d.request("GET", self.d.at("st", "/rrddata"), {"timeframe": timeframe, **more})
        openapi.check("GET", self.d.at("st", "/rrddata"), reply.json)
        return reply.data

    def used(self, timeframe, **more):
        return [row["used"] / MiB for row in self.rows(timeframe, **more) if "used" in row]

    def live(self, sizes):
        """One size in MiB for each day; the daemon is restarted every night."""
        self.write_config(f"dir: st\n\tpath {self.path}\n\tdisable\n")
        for day, size in enumerate(sizes):
            self.d.stop()
            self.clock.set(NOON + day * DAY)
            with open(self.path + "/filler", "wb") as f:
                os.posix_fallocate(f.fileno(), 0, size * MiB)
            self.write_config(f"dir: st\n\tpath {self.path}\n")
            self.start_daemon().settled("st", "active")

    def test_rrddata_has_the_rows_of_proxmox_ve(self):
        self.d.add_dir("st", self.path)
        fill(self.d, "st", self.path, 10 * MiB)
        fill(self.d, "st", self.path, 30 * MiB)
        for timeframe, step in {"hour": 60, "day": 1800, "week": 10800, "month": 43200, "year": 604800}.items():
            rows = self.rows(timeframe, cf="AVERAGE")
            self.assertEqual([b["time"] - a["time"] for a, b in zip(rows, rows[1:])], [step] * 69)
            self.assertEqual(list(rows[0]), ["time"])
        row = self.rows("day", cf="MAX")[-1]
        self.assertEqual((row["time"], row["total"], row["used"]), (NOON, 100 * MiB, 30 * MiB))
        self.assertTrue(0 < row["latency"] < 4, row)
        self.assertTrue(0 < self.used("day")[0] < 30)
        self.assertEqual(self.d.get(self.d.at("st", "/forecast")), {})
        self.refused(self.d.request("GET", self.d.at("st", "/rrddata"), {"timeframe": "ever"}), 400, "timeframe")
        self.refused(self.d.request("GET", self.d.at("none", "/rrddata"), {"timeframe": "day"}), 404, "storage")

    def test_growth_survives_restarts_and_gives_the_day(self):
        self.live([80, 82, 84, 86])
        self.assertEqual((self.used("week"), self.used("day")), ([80, 82, 84, 86], [84, 86]))
        inbox = Inbox(self.d, self.tmp)
        self.d.put("/cluster/monitor", delay=0)
        self.assertIn(time.strftime("86%% full; at its recent growth it will be full on %Y-%m-%d", time.gmtime(NOON + 10 * DAY)),
                      inbox.expect("storage-full:st@n1", "raised", self.d)["summary"])
        forecast = self.d.get(self.d.at("st", "/forecast"))
        self.assertAlmostEqual(forecast["growth"] / MiB, 2, 2)
        self.assertAlmostEqual((forecast["full"] - NOON) / DAY, 10, 1)
        self.assertIn(b'storaged_storage_full_timestamp_seconds{node="n1",storage="st"}', self.d.request("GET", "/metrics").body)
        self.clock.set(NOON + 35 * DAY)
        self.assertEqual(self.used("month")[:3], [82, 84, 86])

    def test_a_storage_that_shrinks_is_never_full(self):
        self.live([30, 20, 10])
        forecast = self.d.get(self.d.at("st", "/forecast"))
        self.assertEqual((round(forecast["growth"] / MiB), forecast.get("full")), (-10, None))

    def test_another_storage_or_a_damaged_file_starts_afresh(self):
        self.live([10, 20])
        self.d.delete("/storage/st")
        self.d.add_dir("st", self.path + "/other")
        self.d.settled("st", "active")
        self.assertEqual(self.used("week"), [20])
        self.d.stop()
        with open(self.files + "/st", "r+b") as f:
            f.seek(16)
            f.write(b"\xff" * 9000)
        self.start_daemon().settled("st", "active")
        self.assertEqual(self.used("week"), [20])
        self.clock.set(NOON + 9 * DAY)
        self.d.delete("/storage/st")
        wait_until(lambda: os.listdir(self.files) == ["local"], "the old file is removed")

    def test_a_thousand_storages_are_bounded(self):
        self.write_config("".join(f"dir: s{i}\n\tpath {self.path}/{i}\n\tcontent images\n\n" for i in range(1000)))
        wait_until(lambda: all(row["active"] for row in self.d.get("/nodes/n1/storage")), "all are active", 120, 0.2)
        before = memory(self.d.pid)
        for week in (1, 2, 3):
            self.clock.set(NOON + week * 7 * DAY)
            wait_until(lambda: self.d.get("/nodes/n1/storage") and "used" in self.d.get(self.d.at("s999", "/rrddata"), timeframe="day")[-1],
                       "there is a new sample", 60, 0.1)
        if not IS_ASAN:
            self.assertLess(memory(self.d.pid) - before, 3 * MiB, "the files have 16 MiB")
        self.d.stop()
        sizes = [entry.stat().st_size for entry in os.scandir(self.files)]
        self.assertEqual(len(sizes), 1001)
        self.assertLessEqual(max(sizes), 17056)


class Metrics(DaemonTest):
    daemon_args = HTTPS_ARGS

    def families(self, client=None):
        reply = (client or self.d).request("GET", "/metrics", base="", headers={"Accept": "application/openmetrics-text;version=1.0.0"})
        self.assertEqual((reply.status, reply.headers.get_content_type()), (200, "application/openmetrics-text"))
        return list(text_string_to_metric_families(reply.body.decode()))

    def values(self, name, client=None, **labels):
        return [s.value for family in self.families(client) for s in family.samples
                if s.name == "storaged_" + name and labels.items() <= s.labels.items()]

    @needs_program("promtool")
    def test_values_and_both_formats(self):
        self.write_config(f"dir: down\n\tpath {self.tmp}\n\tis_mountpoint 1\n")
        self.d.add_dir("st")
        volumes = [self.d.alloc("st", size=size) for size in ("1M", "2M", "4M")]
        self.d.pvesm("free", volumes[0])
        RecordedSan(self.d).fail(1)
        self.d.settled("down", "inactive")
        wait_until(lambda: self.values("storage_volumes", storage="st") == [2], "the volumes are counted", pause=0.05)
        self.assertEqual(self.values("storage_volumes_size_bytes", storage="st"), [6 * MiB])
        self.assertEqual(self.values("storage_size_bytes", storage="st"), [self.d.status("st")["total"]])
        self.assertEqual([self.values(name, storage="down") for name in ("storage_up", "storage_size_bytes")], [[0], []])
        self.assertEqual(self.values("storage_state", storage="down", state="inactive", type="dir"), [1])
        self.assertEqual([self.values(name, wwid=FIRST) for name in ("lun_paths", "lun_paths_active")], [[4], [3]])
        self.assertEqual((self.values("tasks_total"), self.values("cluster_quorate")), ([1, 0], [1]))
        self.assertGreater(self.values("certificate_expiry_timestamp_seconds", certificate="https")[0], time.time())
        run("promtool", "check", "metrics", stdin=self.d.request("GET", "/metrics", base="").body)

    def test_listed_addresses_need_no_token(self):
        def status(source, path="/metrics"):
            return Https(self.d, source=source).request("GET", path, base="").status
        self.assertEqual(status("127.0.0.1"), 401)
        self.d.pvesm("monitor", "set", "--metrics-from", "127.0.0.9,127.0.0.4/31,2001:db8::/32")
        self.d.stop()
        run_round(self.start_daemon())
        self.assertEqual([i for i in range(1, 11) if status(f"127.0.0.{i}") == 200], [4, 5, 9])
        self.assertEqual(status("127.0.0.9", "/api2/json/storage"), 401)
        for wrong in ("127.0.0.1/33", "127.0.0", "localhost", "::1/"):
            self.refused(self.d.request("PUT", "/cluster/monitor", {"metrics-from": wrong}), 400, "metrics-from")
        self.d.pvesm("monitor", "set", "--delete", "metrics-from")
        self.assertEqual(status("127.0.0.9"), 401)

    def test_a_token_sees_its_storages(self):
        self.d.add_dir("secret")
        ann = Https(self.d, token=grant(self.root, {"/storage": "PVEAuditor"}))
        self.refused(ann.request("GET", "/metrics", base=""), 403)
        grant(self.root, {"/": "PVEAuditor", "/storage/secret": "NoAccess"})
        self.assertEqual([self.values("storage_state", ann, storage=name) for name in ("local", "secret")], [[1], []])

    @needs_program("prometheus")
    def test_prometheus_scrapes_with_the_example_of_the_manual(self):
        client = Https(self.d)
        config = re.search(r"```yaml\n(.*?)```", read("docs/howto/monitoring.md"), re.S)[1]
        config = re.sub(r"targets: .*", f'targets: ["127.0.0.1:{client.port}"]', config)
        config = config.replace("prometheus@pve!scrape=SECRET", grant(self.root, {"/": "PVEAuditor"}))
        replace(self.tmp + "/prometheus.yml", config + "global: {scrape_interval: 2s}\n")
        for path in (client.ca, REPO + "/dist/prometheus-rules.yml"):
            shutil.copy(path, self.tmp)
        with socket.create_server(("127.0.0.1", 0)) as free:
            address = f"127.0.0.1:{free.getsockname()[1]}"
        argv = ["prometheus", "--config.file=prometheus.yml", "--storage.tsdb.path=data", "--web.listen-address=" + address]
        with subprocess.Popen(argv, cwd=self.tmp, stderr=subprocess.DEVNULL, preexec_fn=die_with_parent) as server:
            try:
                wait_until(lambda: '"local"' in run("promtool", "query", "instant", "-o", "json", "http://" + address, "storaged_storage_up == 1",
                                                    check=False).out, "Prometheus has the metrics", 60, 1)
            finally:
                server.kill()

    @needs_program("promtool")
    def test_rules_and_dashboard(self):
        rules, tests = "dist/prometheus-rules.yml", "tests/data/prometheus-rules-test.yml"
        run("promtool", "test", "rules", tests, cwd=REPO)
        self.assertEqual(set(re.findall(r"alert: (\w+)", read(rules))), set(re.findall(r"alertname: (\w+)", read(tests))))
        dashboard = read("dist/grafana-dashboard.json")
        queries = [target["expr"] for panel in json.loads(dashboard)["panels"] for target in panel["targets"]]
        replace(self.tmp + "/panels.yml", json.dumps({"groups": [
            {"name": "panels", "rules": [{"record": f"query{i}", "expr": query} for i, query in enumerate(queries)]}]}))
        run("promtool", "check", "rules", rules, self.tmp + "/panels.yml", cwd=REPO)
        served = {family.name + ("_total" if family.type == "counter" else "") for family in self.families()}
        self.assertEqual(set(re.findall(r"storaged_\w+", read(rules) + dashboard)) - served, set())
        listed = read("docs/reference/monitoring.md")
        self.assertEqual([name for name in served if f"`{name.removeprefix('storaged_')}`" not in listed], [])


if __name__ == "__main__":
    main(namespace=True)
