#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""64 LUNs over four paths each on one node, made by scsi_debug: found, and listed quickly once they are known."""
import json

from tests.lab.labkit import node
from tests.lib.base.harness import main, wait_until
from tests.lib.lab.labcase import LabCase

LUNS, PATHS = 64, 4

MEASURE = r"""
import json, socket, statistics, time
def get(path):
    begin = time.monotonic()
    s = socket.socket(socket.AF_UNIX)
    s.connect("/run/storaged/api.sock")
    s.sendall(f"GET /api2/json{path} HTTP/1.0\r\n\r\n".encode())
    b = b""
    while d := s.recv(1 << 20):
        b += d
    return time.monotonic() - begin, json.loads(b.split(b"\r\n\r\n", 1)[1])["data"]
first, luns = get("/nodes/localhost/luns")
warm = [get("/nodes/localhost/luns")[0] for _ in range(20)]
looks = []
for _ in range(5):
    time.sleep(2.1)  # what is known is too old then, so this one looks
    looks.append(get("/nodes/localhost/luns")[0])
print(json.dumps({"luns": len(luns), "first": first, "warm": statistics.median(warm), "look": statistics.median(looks)}))
"""


class Many(LabCase):
    KIND = "lm"
    UP = ("--nodes", "1", "--luns", "0", "--lock", "none", "--storaged")

    @classmethod
    def bring_up(cls):
        told = super().bring_up()
        # No rules, no daemon for paths: the kernel's 256 disks and multipathd's 64 maps are what is listed.
        node.must(cls.lab, 1, "mkdir -p /etc/multipath; printf 'defaults {\\n find_multipaths no\\n user_friendly_names no\\n}\\n' > /etc/multipath.conf; "
                              "modprobe -a dm-multipath dm-round-robin dm-service-time sd_mod sg; multipathd", timeout=60)
        node.must(cls.lab, 1, f"modprobe scsi_debug add_host={PATHS} max_luns={LUNS} vpd_use_hostno=0 dev_size_mb=8", timeout=300)
        return told

    def luns(self):
        rows = json.loads(self.must(1, "pvesm lun list --output-format json", timeout=60))["luns"]
        return [r for r in rows if r["nodes"]["n1"]["n_paths"] == PATHS]

    def test_all_are_found_and_listed_quickly(self):
        wait_until(lambda: len(self.luns()) == LUNS, f"{LUNS} LUNs of {PATHS} paths", 400, 1)
        wait_until(lambda: {r["state"] for r in self.luns()} == {"ok"}, "all to have their maps", 400, 1)
        yard = self.yard()
        m = json.loads(self.must(1, f"python3 - <<'X'\n{MEASURE}\nX\n", timeout=120))
        self.tell("figures", f"{m['luns']} LUNs: first {m['first'] * 1000:.0f} ms, known {m['warm'] * 1000:.0f} ms, "
                             f"looked anew {m['look'] * 1000:.0f} ms")
        self.assertLess(m["warm"], yard.allows(1.0))  # promised: 100 ms; this kernel's system calls cost twenty times a real one's, and it shares the machine
        self.assertLess(m["look"], yard.allows(10.0))


if __name__ == "__main__":
    main()
