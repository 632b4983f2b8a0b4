#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""pvesm lun test against tgt, LIO and faulty arrays; its refusals; and what a crash leaves behind.

LUN 1 is tested. An I/O oracle writes to LUN 2 of the same target meanwhile. The tests run in the order of their names.
"""
import hashlib
import json
import os
import random
import tarfile

from tests.lab.labkit import cluster, net, san
from tests.lib.base.harness import main, seed, wait_until
from tests.lib.lab.labha import HaWords
from tests.lib.lab.laboracle import Oracle, finds
from tests.lib.lab.labthin import MIB, ThinCase

ALL = (1, 2, 3)
SPARE, LARGE_SECTORS = san.wwid(1), san.wwid(3)
LIO, LIO_PORTALS = "360014050123456789abcdef012345678", ("10.77.2.3", "10.77.3.3")
LIO_RECORD = "iscsiadm -m node -T iqn.2026-01.lab:lio"
GUEST = "/etc/pve/nodes/n2/qemu-server/500.conf"
WEAKNESSES_OF_TGT = {"fence-discard": "failed", "abort": "lacking", "power-loss": "lacking"}


def command(wwid=SPARE, options=""):
    return f"pvesm lun test {wwid} --confirm {wwid} {options}"


def findings(result):
    return {check["id"]: check["result"] for check in result["checks"] if check["result"] != "passed"}


class Arrays(HaWords, ThinCase):
    KIND = "lt"
    UP = ("--nodes", "3", "--luns", "2", "--size", "64", "--lock", "none", "--cluster", "--storaged", "--unmap")

    def setUp(self):
        self.wait_for_nodes()
        oracle = Oracle(self.lab, self.id().rpartition(".")[2], san.device(2), blocks=64, pause=100)
        writer = oracle.write(2)
        self.addCleanup(lambda: self.assertEqual((finds(writer.end()), finds(oracle.verify(1))), ({}, {})))

    def wait_for_nodes(self):
        for n in (1, 3):
            wait_until(lambda n=n: self.on(n, "for n in n1 n2 n3; do pvesm status --node $n || exit; done")[0] == 0, f"the links of n{n}", 180, 1)

    def ask(self, n, words):
        return json.loads(self.on(n, f"{words} --output-format json 2> /dev/null", timeout=300)[1])

    def result(self, words, status=0, n=1):
        """Runs a test, prints its table, and returns its result."""
        code, text = self.on(n, f"{words} 2>&1", timeout=300)
        print(text[text.find("Array  "):], flush=True)
        self.assertEqual(code, status, text)
        return self.ask(2, f"pvesm lun-test show {words.split()[3]}")["result"]

    def finding(self, code, n=1):
        return next((row for row in self.ask(n, "pvesm doctor") if row["code"] == code), None)

    def checksum(self, serial=1):
        with open(san.backing(self.lab, serial), "rb") as f:
            return hashlib.sha256(f.read()).hexdigest()

    def is_empty(self, serial=1):
        return self.checksum(serial) == hashlib.sha256(bytes(os.path.getsize(san.backing(self.lab, serial)))).hexdigest()

    def reservations(self, wwid=SPARE, n=2):
        """What sg_persist says on the paths that show a key or a reservation."""
        text = self.must(n, f"""for d in $(ls /sys/block/$(basename $(realpath /dev/mapper/{wwid}))/slaves); do
                                    sg_turs -n 8 /dev/$d > /dev/null; sg_persist -n -k /dev/$d; sg_persist -n -r /dev/$d; done""")
        self.assertIn("PR generation", text)
        return [line for line in text.splitlines() if " NO " not in line]

    def journal(self, wwid=SPARE):
        status, text = self.on(2, f"cat /etc/pve/priv/storaged/lun-tests/{wwid}.json")
        return json.loads(text) if status == 0 else None

    def assert_as_found(self, seconds=60):
        wait_until(lambda: not self.journal(), "the end of the clean-up", seconds, 0.5)
        self.assertEqual((self.is_empty(), self.reservations()), (True, []))

    def pause_at(self, n, point):
        """Starts a test whose storaged stops at that fault point."""
        cluster.restart_storaged(self.lab, n, faults=f"lun-test.{point}=stop")
        self.wait_for_nodes()
        self.must(n, f"rm -f /run/test.*; ({command()} > /run/test.out 2>&1; echo $? > /run/test.status) > /dev/null 2>&1 < /dev/null &")
        wait_until(lambda: self.on(n, "grep -q '^State:.T' /proc/$(cat /run/storaged.pid)/status")[0] == 0, f"the stop at {point}", 120, 0.5)

    def resume(self, n):
        """Returns what the paused test prints, which must fail."""
        self.must(n, "kill -CONT $(cat /run/storaged.pid)")
        self.assertEqual(self.must(n, "until cat /run/test.status 2> /dev/null; do sleep 0.5; done", timeout=240), "255")
        text = self.must(n, "cat /run/test.out")
        cluster.restart_storaged(self.lab, n)
        return text

    def test_01_refusals_change_nothing(self):
        def refused(words, *reasons):
            before = self.checksum()
            self.refused(1, words, *reasons)
            self.assertEqual((self.checksum(), self.journal()), (before, None), words)

        def put(offset, data):
            with open(san.backing(self.lab, 1), "r+b") as f:
                os.pwrite(f.fileno(), data, offset)

        refused(f"pvesm lun test {SPARE}", f"add --confirm {SPARE}")
        refused(f"pvesm lun test {SPARE} --confirm {san.wwid(2)}", f"add --confirm {SPARE}")
        refused(command(options="--nodes n1,n7"), "'n7' is not a member")
        refused(command(options="--nodes n1 --hold"), "a single node can't be fenced")
        refused(command(san.wwid(8)), "no node sees it")
        refused(command(san.wwid(2)), "node n2 has it open")
        refused(f"pvesm lun test {SPARE} --continue", "is not being tested")
        for offset, where in ((MIB - 1, "0 and 1"), (63 * MIB, "63 and 64"), (32 * MIB - 4096, "16 and 32")):
            noise = random.Random(seed()).randbytes(1 if offset % 512 else 4096).replace(b"\0", b"x")
            put(offset, noise)
            refused(command(), f"data between {where} MiB")
            put(offset, bytes(len(noise)))
        self.must(1, f"mkdir -p $(dirname {GUEST}); echo 'scsi0: {san.device(1)}' > {GUEST}")
        refused(command(), "is scsi0 of guest 500 on node n2")
        self.must(1, f"rm {GUEST}")
        put(4086, b"SWAPSPACE2")
        put(1024, b"\1\0\0\0\xff\x3f")
        refused(command(), "finds data on it", "swap", "use an empty LUN")
        put(0, bytes(4096))
        path = f"/dev/$(ls /sys/block/$(basename $(realpath {san.device(1)}))/slaves | head -n 1)"
        self.must(3, f"sg_turs -n 8 {path}; sg_persist -n -o --register --param-sark=0x123abc {path}")
        refused(command(), "reservation key 0x0000000000123abc")
        self.assertIn("0x123abc", str(self.reservations()))
        self.must(3, f"sg_persist -n -o --register --param-rk=0x123abc {path}")
        self.assert_as_found()

    # Guarantee: one-writer
    def test_02_tgt_is_weak(self):
        surroundings = "cat /etc/multipath.conf; ls -R /etc/multipath /etc/pve/priv/storaged/fencing 2>&1; iscsiadm -m session"
        before = self.must(1, surroundings)
        result = self.result(command())
        self.assertEqual((result["verdict"], findings(result)), ("weak", WEAKNESSES_OF_TGT))
        self.assert_as_found()
        self.assertEqual(self.must(1, surroundings), before)
        self.assertEqual(self.ask(3, f"pvesm lun-test show {san.wwid(2)}")["verdict"], "weak", "it applies to the array's other LUNs")
        self.assertIn("lacks APTPL", self.finding("ARRAY_FENCE_WEAK", 3)["summary"])
        for form in ("text", "json"):
            public = self.must(1, f"pvesm lun-test show {SPARE} --public --output-format {form}")
            self.assertIn("LABARRAY", public)
            self.assertNotRegex(public, r"ab0000|iqn\.|10\.77|\bn[123]\b")

        self.assertIn("no verdict", self.must(1, command(options="--nodes n2"), timeout=300))
        self.assertEqual([row["verdict"] for row in self.ask(1, "pvesm lun-test list")], ["weak"])
        self.assert_as_found()

    def test_03_a_lun_needs_no_multipath_map(self):
        for n in ALL:
            self.must(n, f"multipathd del map {SPARE}")
        self.refused(1, command(options="--hold"), "--hold needs a multipath map")
        result = self.result(command())
        self.assertEqual((findings(result), result["array"]["paths"], self.is_empty()), (WEAKNESSES_OF_TGT, 12, True))
        for n in ALL:
            self.must(n, f"test ! -e {san.device(1)} && multipathd reconfigure")
            san.wait_paths(self.lab, n, 4)
        self.assert_as_found()

    def test_03_a_new_firmware_outdates_the_result(self):
        san.set_firmware(self.lab, 1, "0002")
        self.addCleanup(san.set_firmware, self.lab, 1, "0001")
        self.assertIn("has another now", self.finding("ARRAY_UNTESTED")["summary"])
        self.assertEqual(self.ask(1, f"pvesm lun-test show {SPARE}")["outdated"], 1)

    def test_04_a_crash_after_each_step(self):
        points = [f"{step}.after" for step in ("same-blocks", "keys", "reserve", "fence", "trial", "unfence", "discard", "result")]
        for point in ["clean-up.after", "same-blocks.before", *points]:
            cluster.restart_storaged(self.lab, 1, faults=f"lun-test.{point}=kill")
            self.assert_as_found()
            self.wait_for_nodes()
            self.assertNotEqual(self.on(1, command(), timeout=300)[0], 0, point)
            self.assertEqual((self.journal()["step"], self.is_empty()), (point.split(".")[0], point in ("clean-up.after", "same-blocks.before")))
        self.refused(2, f"pvesm vg add {SPARE} --vgname other", "is being tested")
        cluster.restart_storaged(self.lab, 1)
        self.assert_as_found()

    def test_05_a_lun_number_that_is_remapped_is_not_written(self):
        with open(san.backing(self.lab, 9), "wb") as f:
            f.write(bytes(16 * MIB) + random.Random(seed()).randbytes(16 * MIB) + bytes(32 * MIB))
        before = self.checksum(9)
        self.pause_at(1, "keys.before")
        san.renumber_lun(self.lab, 1, 9)
        self.assertRegex(self.resume(1), f"no longer leads to LUN {SPARE}|no path to LUN {SPARE} works")
        self.assertEqual((self.checksum(9), self.journal()["step"]), (before, "clean-up"))
        path = "/dev/$(ls /sys/class/scsi_device/*:1/device/block | grep -m 1 ^sd)"
        self.assertIn("NO registered", self.must(2, f"sg_turs -n 8 {path}; sg_persist -n -k {path}"))
        san.renumber_lun(self.lab, 1, 1)
        for n in ALL:
            san.wait_paths(self.lab, n, 4)
        self.assert_as_found(120)

    def test_05_a_lun_that_somebody_begins_to_use_is_not_written(self):
        self.pause_at(1, "fence.before")
        with open(san.backing(self.lab, 1), "r+b", buffering=0) as f:
            os.pwrite(f.fileno(), b"a file system", 64 << 10)
            before = self.checksum()
            self.assertIn("something else has written to the start", self.resume(1))
            self.assertEqual((self.checksum(), self.journal(), self.reservations()), (before, None, []))
            f.write(bytes(32 * MIB))

    def test_05_a_path_that_flaps_is_not_blamed_on_the_array(self):
        before = self.ask(1, "pvesm lun-test list")
        self.pause_at(1, "keys.before")
        self.fault("path-down", 3, 2)
        san.wait_paths(self.lab, 3, 2)
        self.assertIn(f"node n3: the paths to LUN {SPARE} have changed", self.resume(1))
        self.fault("path-up", 3, 2)
        san.wait_paths(self.lab, 3, 4)
        self.assert_as_found(120)

        # Between two steps, no action sees the path go. But tgt does not give its key to the new session.
        self.pause_at(1, "keys.after")
        self.fault("path-down", 3, 2)
        san.wait_paths(self.lab, 3, 2)
        self.fault("path-up", 3, 2)
        san.wait_paths(self.lab, 3, 4)
        self.assertRegex(self.resume(1), f"node n3: path sd. to LUN {SPARE} has lost its key")
        self.assert_as_found(120)
        self.assertEqual(self.ask(1, "pvesm lun-test list"), before)

    def test_05_a_running_test_can_be_aborted(self):
        before = self.ask(1, "pvesm lun-test list")
        self.must(1, f"({command()} > /run/test.out 2>&1 < /dev/null &); "
                     f"until pvesm lun test {SPARE} --abort; do sleep 0.1; done", timeout=300)
        self.assert_as_found()
        self.assertEqual(self.ask(1, "pvesm lun-test list"), before)

    def test_06_the_node_that_runs_the_test_loses_its_power(self):
        self.pause_at(3, "fence.after")
        self.assertIn("all registrants", str(self.reservations()))
        self.fault("power-cut", 3)
        wait_until(lambda: self.journal().get("error"), "another node cleans up", 300, 2)
        self.assertEqual((self.is_empty(), self.reservations()), (True, []))
        self.refused(1, f"pvesm lun test {SPARE} --abort", "node 'n3' is offline, and may still write")
        self.refused(1, f"pvesm vg add {SPARE} --vgname other --nodes n1,n2", "is being tested")
        self.refused(1, command(san.wwid(2)), "node 'n3' is offline")
        self.fault("boot", 3)
        self.assert_as_found(180)

    def test_07_a_held_test_is_reported_and_can_be_aborted(self):
        self.assertIn("n3 is fenced on this LUN", self.must(1, command(options="--hold"), timeout=300))
        self.assertEqual([(row["kind"], row["state"]) for row in self.ask(2, "pvesm work list")], [("lun-test", "waiting")])
        self.assertEqual({row["state"] for row in self.fencing().values()}, {"unfenced"})
        for words in (command(), f"pvesm lun remove {SPARE}", f"pvesm vg add {SPARE} --vgname other"):
            self.refused(2, words, "is being tested")
        self.must(1, "rm -f /share/report.tar.gz; pvesm report /share/report.tar.gz", timeout=300)
        with tarfile.open(os.path.join(self.lab.share, "report.tar.gz")) as archive:
            files = {name.partition("/")[2]: archive.extractfile(name).read() for name in archive.getnames()}
        self.assertEqual([row["verdict"] for row in json.loads(files["cluster/lun-tests.json"])], ["weak"])
        path = json.loads(files["nodes/n3/lun-facts.json"])[0]["paths"][0]
        self.assertEqual((path["reservation"], set(path["keys"])), (7, {"0x1000000000000001", "0x1000000000000002"}))
        cluster.restart_storaged(self.lab, 1, signal="KILL")
        self.wait_for_nodes()
        self.assertIn("all registrants", str(self.reservations()), "a held test outlasts a restart")
        self.must(2, f"pvesm lun test {SPARE} --abort", timeout=300)
        self.assert_as_found()
        self.assertNotRegex(self.must(1, "cat /etc/multipath/prkeys"), f"(?m)^0x.*{SPARE}")

    def test_08_a_fence_that_is_lost_during_the_hold(self):
        self.must(1, command(options="--hold"), timeout=300)
        san.renumber_lun(self.lab, 1, 1)  # tgt forgets the reservation, as it does when it restarts
        for n in ALL:
            san.wait_paths(self.lab, n, 4)
        result = self.result(f"pvesm lun test {SPARE} --continue", n=3)
        self.assertIn("the fence was lost", next(check["detail"] for check in result["checks"] if check["id"] == "held-fence"))
        self.assertEqual(result["verdict"], "weak")
        self.assert_as_found()
        self.must(1, command(), timeout=300)
        self.assertEqual(["held-fence" in findings(row) for row in self.ask(1, "pvesm lun-test list")], [False, True], "only a hold replaces it")

    def lio(self, *verbs):
        self.must(3, "set -e; export LIO_FILE=/run/lio-disk; " + "; ".join(f"/share/node/lio-array {verb}" for verb in verbs))

    def log_in_to_lio(self, n):
        records = " && ".join(f"{LIO_RECORD} -p {portal} -o new" for portal in LIO_PORTALS)
        self.must(n, f"{records} && {LIO_RECORD} -l", timeout=120)
        self.wait_for_lio_paths(n, 2)

    def wait_for_lio_paths(self, n, count):
        wait_until(lambda: san.paths(self.lab, n).get(LIO) == count, f"{count} paths of n{n} to LIO", 120, 1)

    def assert_lio_as_found(self):
        self.must(3, "cmp -n $((64 << 20)) /run/lio-disk /dev/zero")
        self.assertIsNone(self.journal(LIO))

    # Guarantee: one-writer
    def test_09_lio_is_sound(self):
        """The target runs on n3, which therefore takes no part."""
        self.must(3, "mkdir -p /etc/target/pr /var/target/pr")
        self.lio("start", "attribute emulate_tpu 1", *(f"portal {portal}" for portal in LIO_PORTALS),
                 "allow-without-chap iqn.2026-01.lab:n1", "allow-without-chap iqn.2026-01.lab:n2")
        for n in (1, 2):
            self.log_in_to_lio(n)
            self.addCleanup(self.on, n, f"/share/node/san-forget {LIO}; {LIO_RECORD} -u; {LIO_RECORD} -o delete")
        self.refused(1, command(LIO), "node n3 does not see it")

        self.must(1, command(LIO, "--nodes n1,n2 --hold"), timeout=300)
        wait_until(lambda: self.on(1, "test -s /run/storaged/lun-test/*")[0] == 0, "n1 writes", 60, 0.5)
        self.fault("path-down", 1, 3)
        self.wait_for_lio_paths(1, 1)
        self.fault("path-up", 1, 3)
        self.must(2, f"{LIO_RECORD} -p {LIO_PORTALS[0]} -u && {LIO_RECORD} -p {LIO_PORTALS[0]} -l", timeout=120)
        for n in (1, 2):
            self.wait_for_lio_paths(n, 2)
        san.wait_paths(self.lab, 1, 4)
        result = self.result(f"pvesm lun test {LIO} --continue")
        self.assertEqual((result["verdict"], findings(result)), ("sound", {}))
        self.assertRegex(next(check["detail"] for check in result["checks"] if check["id"] == "held-stall"), r"was [1-9]\d*\.\d s on n1")
        self.assertEqual(self.reservations(LIO), [])
        self.assert_lio_as_found()

        self.lio("attribute emulate_pr 0")
        result = self.result(command(LIO, "--nodes n1,n2"), status=1)
        self.assertEqual((result["verdict"], findings(result)["reservations"]), ("cannot-fence", "failed"))
        self.assertIn("(sense 5/20/00)", self.finding("ARRAY_CANNOT_FENCE")["summary"])
        self.assertEqual(self.ask(1, f"pvesm lun-test show {SPARE}")["verdict"], "weak", "another array's failure does not apply")
        self.assert_lio_as_found()
        self.must(1, f"pvesm lun-test remove {LIO}")
        self.assertIsNone(self.finding("ARRAY_CANNOT_FENCE"))

    def remove_second_target(self):
        for n in (2, 3):
            self.on(n, f"iscsiadm -m node -T {san.LATE} -u; iscsiadm -m node -T {san.LATE} -o delete", timeout=60)
        san.late_port_ends(self.lab, 1)
        for n in ALL:
            san.wait_paths(self.lab, n, 4)

    # Guarantee: one-writer
    def test_10_two_disks_with_one_identity_are_unsafe(self):
        san.late_port(self.lab, 2, 1)
        try:
            for n in (1, 3):
                self.must(n, f"iscsiadm -m node -T {san.LATE} -p {net.PORTALS[0]} -o new && iscsiadm -m node -T {san.LATE} -l", timeout=60)
            for n in ALL:
                san.wait_paths(self.lab, n, 5, [1])
            result = self.result(command(), status=1)
            self.assertEqual((result["verdict"], findings(result)["same-blocks"]), ("unsafe", "failed"))
            self.assertTrue(self.is_empty("1-late"))
            self.assert_as_found()
        finally:
            self.remove_second_target()
        status, text = self.on(1, f"{command()} 2>&1", timeout=300)
        print(text[text.find("This array"):], flush=True)
        self.assertEqual(status, 1, text)
        self.assertRegex(text, f"(?s)'unsafe' of LUN {SPARE} stays in force.* not covered port {san.LATE}.*pvesm lun-test remove {SPARE}")
        self.assertEqual(self.ask(2, f"pvesm lun-test show {SPARE}")["result"]["verdict"], "unsafe")
        self.assertEqual(self.finding("ARRAY_UNSAFE")["severity"], "error")
        self.refused(1, f"pvesm vg add {SPARE} --vgname other", "has failed its test", "does not show what")
        self.assertTrue(self.is_empty())

    def test_11_sectors_of_4096_bytes_with_a_thin_guest(self):
        san.add_lun(self.lab, 3, megabytes=512, sector_size=4096)
        self.must(1, "pvesm lun scan", timeout=240)
        for n in ALL:
            san.wait_paths(self.lab, n, 4)
        self.refused(1, f"pvesm vg add {LARGE_SECTORS} --vgname ibm", "has failed its test")
        self.must(1, f"pvesm lun-test remove {SPARE}")
        result = self.result(command(LARGE_SECTORS))
        self.assertEqual((result["verdict"], findings(result), result["array"]["sector-size"]), ("weak", WEAKNESSES_OF_TGT, 4096))
        self.assertEqual((self.is_empty(3), self.reservations(LARGE_SECTORS)), (True, []))

        self.on_lun(1, ALL, f"pvesm vg add {LARGE_SECTORS} --vgname ibm")
        self.run_on(1, f"pvesm add lvm ibm --vgname ibm --thin 1 --thin-step {self.STEP}")
        self.refused(1, command(LARGE_SECTORS), 'finds volume group "ibm" on it')
        self.must(1, f"pvesm lun-test remove {LARGE_SECTORS}")
        self.assertEqual(self.finding("ARRAY_UNTESTED")["severity"], "info")
        guest = self.filler(100, 64, burst=4)
        self.assertEqual(self.run_on(1, f"blockdev --getss {guest.disk}"), "4096")
        before = self.device_size(1, guest.volume)
        guest.start(1)
        guest.finish()
        self.assertGreater(self.device_size(1, guest.volume), before)
        self.tell("after", f"the disk grew {self.extensions(1, guest)}, and has all {guest.last} numbers")

    # Guarantee: one-writer
    def test_12_two_heads_cannot_fence(self):
        """Only the spare LUN has the second head, so the dry run of a fence alone would pass on the storage's LUN."""
        def relying_nodes():
            return self.on(1, "grep -l '\"ibm\"' /etc/pve/priv/storaged/ha/nodes/*")[1].count("/nodes/")

        self.must(1, "echo '{' > /etc/pve/priv/storaged/array-results/3600damaged.json")
        self.assertIn("3600damaged", str(self.ask(1, "pvesm doctor")))
        self.must(1, "pvesm fence n3", timeout=240)
        self.must(1, "rm /etc/pve/priv/storaged/array-results/3600damaged.json")
        self.refused(1, command(), "node 'n3' is fenced")
        self.must(1, "pvesm unfence n3 --force", timeout=240)
        san.second_head(self.lab, 1, *ALL)
        try:
            for n in ALL:
                san.wait_paths(self.lab, n, 5, [1])
            result = self.result(command(), status=1)
            self.assertEqual((result["verdict"], findings(result)["shared-keys"]), ("cannot-fence", "failed"))
            self.assert_as_found()
        finally:
            self.remove_second_target()
        self.assertIn("has failed its test", self.finding("STORAGE_CANNOT_FENCE", 2)["summary"])
        self.refused(1, "pvesm fence n3", "NOT FENCED", "has failed its test")
        self.must(1, "pvesm unfence n3 --force", timeout=240)

        self.run_on(1, "pvesm set ibm --thin 0")
        self.begin(watchdog_s=30)
        self.add_guest("ibm")
        self.place(3)
        wait_until(lambda: self.on(1, "cat /etc/pve/priv/storaged/ha/nodes/n3.json")[0] == 0, "n3 has a record of HA", 120, 2)
        self.assertEqual(relying_nodes(), 0)
        self.fail_over(3, lambda: self.fault("split", "1,2", "3"))
        self.assertFalse(self.lab.is_running("node3"), "the watchdog has reset n3")


if __name__ == "__main__":
    main()
