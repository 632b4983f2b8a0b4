#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A list that is read by several threads and travels in many pieces is complete and in order."""
import os

from tests.lib.base.harness import DaemonTest, main


class LongList(DaemonTest):
    def test_large_and_small_directories(self):
        top = self.d.add_dir("st", content="images,iso")
        sizes = {}

        def make(parent, name):
            os.makedirs(os.path.dirname(f"{top}/{parent}/{name}"), exist_ok=True)
            with open(f"{top}/{parent}/{name}", "wb") as f:
                sizes["st:" + name] = f.truncate(len(sizes) + 1)
        for vmid, n in [(100, 2500), *((v, 3) for v in range(990, 1010))]:
            for i in range(n):
                make("images", f"{vmid}/vm-{vmid}-disk-{i}.raw")
        for i in range(700):
            make("template", f"iso/{'long' * 50}{i}.iso")
        wanted = sorted(sizes.items())
        self.assertTrue([(r["volid"], r["size"]) for r in self.d.content("st")] == wanted)
        self.assertTrue([(r["volid"], r["size"]) for r in self.d.content("st", vmid=100)] == wanted[:2500])
        width = max(map(len, sizes))
        for line, (volid, size) in zip(self.d.pvesm("list", "st").out.splitlines()[1:], wanted, strict=True):
            owner = volid[3:].split("/")[0]
            rest = f"iso     iso       {size:>4}" if owner == "iso" else f"raw     images    {size:>4} {owner}"
            self.assertEqual(line, f"{volid:<{width}} {rest}")


if __name__ == "__main__":
    main()
