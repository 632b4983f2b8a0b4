#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Cost follows the work: CPU time grows with the size of the files, and memory with that of the answer."""
import os
from pathlib import Path

from tests.lib.api.accounts import SECRET, AccessTest
from tests.lib.api.https import Https
from tests.lib.api.logins import write
from tests.lib.api.ranged import RangedDirectory
from tests.lib.base.harness import IS_ASAN, main


def users(n, realm="pve"):
    """Each with two tokens and an ACL; all in one group, in falling order."""
    names = [f"u{i:05}@{realm}" for i in range(n)]
    lines = [f"user:{name}:1:0::::::\ntoken:{name}!aa:0:0::\ntoken:{name}!bb:0:1::\nacl:1:/vms/{100 + i}:{name}:PVEVMUser:\n"
             for i, name in enumerate(names)]
    return "".join(lines) + f"group:all:{','.join(reversed(names))}::\n"


class Time(AccessTest):
    def cpu(self, work):
        """Nanoseconds of the daemon's main thread."""
        def now():
            return int(Path(f"/proc/{self.d.pid}/schedstat").read_text().split()[0])
        before = now()
        work()
        return now() - before

    def growth(self, prepare, work, repeats=2):
        """By how much the work gets more expensive with ten times the users."""
        def cost(n):
            prepare(n)
            self.d.get("/access/groups")
            return self.cpu(work)
        small, large = (min(cost(n) for _ in range(repeats)) for n in (800, 8000))
        return large / small

    def test_a_change_and_a_list_are_linear(self):
        def prepare(n):
            write(self.d, "user.cfg", users(n))
        self.assertLess(self.growth(prepare, lambda: self.d.post("/access/groups", groupid="new")), 20)
        self.assertLess(self.growth(prepare, lambda: self.d.get("/access/users", full=1)), 20)

    def test_a_sync_that_removes_everybody_is_linear(self):
        port = self.enterContext(RangedDirectory(1)).server_address[1]
        self.d.post("/access/domains", realm="corp", type="ad", server1="127.0.0.1", port=port, domain="corp", mode="ldap")

        def sync():
            self.d.done(self.d.post("/access/domains/corp/sync", scope="users", **{"remove-vanished": "acl;entry"}))
        self.assertLess(self.growth(lambda n: write(self.d, "user.cfg", users(n, "corp")), sync), 20)
        self.assertNotIn("u00", self.cluster_file())

    def test_a_token_costs_the_same_among_many(self):
        client = Https(self.d, token=f"u00000@pve!aa={SECRET}")
        connection = client.connection()
        self.addCleanup(connection.close)

        def prepare(n):
            write(self.d, "priv/token.cfg", "".join(f"u{i:05}@pve!aa {SECRET}\n" for i in range(5 * n)))
            ask(1)

        def ask(times=100):
            for _ in range(times):
                connection.request("GET", "/api2/json/version", headers=client.headers)
                self.assertIn(b"release", connection.getresponse().read())
        write(self.d, "user.cfg", users(1))
        self.assertLess(self.growth(prepare, ask), 3)


class Memory(AccessTest):
    def peak(self, field):
        return int(Path(f"/proc/{self.d.pid}/status").read_text().split(field + ":")[1].split()[0]) * 1024

    def check(self, client, method, path, params=None, status=200, **more):
        """A new daemon has no free memory in which the request could hide."""
        self.d.stop()
        self.start_daemon().get("/access/groups")
        client = Https(self.d, token=f"{client}@pve!all={SECRET}")
        client.get("/version")
        Path(f"/proc/{self.d.pid}/clear_refs").write_text("5")
        before = self.peak("VmRSS")
        reply = client.request(method, path, params, **more)
        self.assertEqual(reply.status, status, reply.body[:200])
        beyond = self.peak("VmHWM") - before - len(reply.body)
        print(f"      {method} {path} {str(params or ''):.40}: {len(reply.body) / 1e6:.1f} MB, and {beyond / 1e6:.1f} MB more")
        if not IS_ASAN:
            self.assertLess(beyond, 32e6)
        return reply

    def test_bodies(self):
        self.account("ann", "/ Administrator")
        members = ",".join(f'"k{i}":0' for i in range(90000))
        for body in '{"comment":[' + "{}," * 340000 + "{}]}", '{"comment":[' + '"",' * 340000 + '""]}', "{" + members + "}":
            self.check("ann", "POST", "/access/groups", status=400, body=body, headers={"Content-Type": "application/json"})
        for body in "comment=a&" * 100000, "&".join(f"k{i}=" for i in range(120000)):
            self.check("ann", "POST", "/access/groups", status=400, body=body, headers={"Content-Type": "application/x-www-form-urlencoded"})

    def test_users_and_acls(self):
        write(self.d, "user.cfg", users(5000) + "".join(f"acl:1:/vms/{i}:u00000@pve:PVEVMUser:\n" for i in range(10000, 40000)))
        self.account("ann", "/ Administrator")
        self.assertGreater(len(self.check("ann", "GET", "/access/permissions").body), 32e6)
        self.check("ann", "GET", "/access/acl")
        self.check("ann", "GET", "/access/users", {"full": 1})
        self.check("ann", "POST", "/access/groups", {"groupid": "new"})

    def test_volumes(self):
        folder = Path(self.d.add_dir("st", content="iso"), "template/iso")
        (folder / "0.iso").touch()
        for i in range(1, 40000):
            os.link(folder / "0.iso", folder / f"{i}.iso")
        self.account("ann", "/ PVEAuditor", "/vms/100 NoAccess")
        for params, n in (None, 40000), ({"limit": 50, "start": 39990}, 10), ({"details": "guest,holders"}, 40000):
            self.assertEqual(len(self.check("ann", "GET", self.d.at("st", "/content"), params).data), n)

    def test_backups(self):
        folder = Path(self.d.add_dir("st", content="backup"), "dump")
        (folder / "empty").touch()
        for i in range(30000):
            os.link(folder / "empty", folder / f"vzdump-qemu-{100 + i // 25}-2026_01_{i % 25 + 1:02}-10_00_00.vma")
        self.account("ann", "/ Administrator")
        self.assertEqual(len(self.check("ann", "GET", self.d.at("st", "/prunebackups"), {"prune-backups": "keep-last=1"}).data), 30000)
        self.assertEqual(self.check("ann", "DELETE", "/storage/st", {"dry-run": 1}).data["contents"], {"backup": 30000})

    def test_guests(self):
        self.d.add_dir("st")
        folder = Path(self.root, "etc/pve/nodes/n1/qemu-server")
        folder.mkdir(parents=True)
        for vmid in range(100, 2100):
            (folder / f"{vmid}.conf").write_text("".join(f"scsi{i}: st:{vmid}/vm-{vmid}-disk-{i}.raw\n" for i in range(3)))
        self.account("ann", "/ PVEAuditor")
        guests = self.check("ann", "GET", "/nodes/n1/guests", {"layers": 0}).data
        self.assertEqual([g["volumes"][2] for g in guests], [f"st:{vmid}/vm-{vmid}-disk-2.raw" for vmid in range(100, 2100)])

    def test_a_long_log_and_a_long_storage_cfg(self):
        self.d.add_dir("st")
        upid = self.d.delete(self.d.at("st", "/content/" + self.d.alloc("st")))
        self.d.done(upid)
        [log] = Path(self.root, "var/lib/storaged/tasks").glob("*/UPID*")
        log.write_text("adding user 'u00001@office'\n" * 140000 + log.read_text())
        self.account("ann", "/ PVEAuditor")
        self.assertGreater(len(self.check("ann", "GET", self.d.task(upid) + "/log", {"limit": 0}).data), 140000)
        self.check("ann", "GET", self.d.task(upid) + "/log", {"download": 1})
        self.check("ann", "POST", "/nodes/n1/config/check", {"text": "".join(f"dir: s{i}\n\tpath /s{i}\n" for i in range(23000))})


if __name__ == "__main__":
    main()
