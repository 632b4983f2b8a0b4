#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Runs inside the node of lvm-kernel (KERNEL_STORY=…):

    release-story.py OLD CAP_X CAP_Y…

A storaged of the first release, whose programs are in the host's folder OLD, fills a volume group and dies at work. Today's storaged, with
the capabilities that are named, finds all that it left, and says which process has a volume open.
"""
import json
import os
import re
import subprocess
import sys
import time

NEW, OLD, VG, SOCKET = "/build", "/run/first-release", "contract", "/run/storaged/api.sock"


def pvesm(*argv, build=NEW, ok=True):
    r = subprocess.run([f"{build}/pvesm", *argv], stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=200, check=False)
    assert (r.returncode == 0) == ok, f"pvesm {' '.join(argv)}: exit status {r.returncode}: {r.stdout}{r.stderr}"
    return r.stdout.strip()


def start(build, *limits, faults=""):
    with open("/run/storaged.log", "ab") as log:
        p = subprocess.Popen([*limits, f"{build}/storaged", "--node", "n1"], stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                             env=dict(os.environ, STORAGED_FAULTS=faults))
    end = time.monotonic() + 120
    while subprocess.run([f"{build}/pvesm", "status"], capture_output=True, check=False).returncode or not os.path.exists(SOCKET):
        assert p.poll() is None and time.monotonic() < end, "storaged is not ready"
        time.sleep(0.05)
    return p


def stop(p):
    p.terminate()
    assert p.wait(60) == 0


def made(*argv):
    return re.findall(r"\b\w+:(?:vm|base)-[\w.-]+", pvesm(*argv, build=OLD))[-1]


def contents(build):
    return {s: json.loads(pvesm("list", s, "--output-format", "json", build=build)) for s in ("thick", "thin")}


def lvs():
    return subprocess.run(["lvs", "--noheadings", "-o", "lv_name,lv_tags", VG], capture_output=True, text=True, check=True).stdout


def filled_by_the_first_release():
    """What it listed, and the volumes with snapshots."""
    subprocess.run(["lvcreate", "-qq", "-y", "-T", "-L", "64m", "--poolmetadatasize", "4m", f"{VG}/pool"], check=True)
    p = start(OLD)
    pvesm("add", "lvm", "thick", "--vgname", VG, "--snapshot-as-volume-chain", "1", build=OLD)
    pvesm("add", "lvmthin", "thin", "--vgname", VG, "--thinpool", "pool", build=OLD)
    volumes = made("alloc", "thick", "100", "", "8M", "--format", "qcow2"), made("alloc", "thin", "101", "", "8M")
    for volume in volumes:
        pvesm("snapshot", volume, "one", build=OLD)
        pvesm("snapshot", volume, "two_x", build=OLD)
    made("template", made("alloc", "thin", "102", "", "8M"))
    made("alloc", "thick", "103", "", "8M")
    rows = contents(OLD)
    stop(p)
    p = start(OLD, faults="lvm.alloc.created=kill")
    pvesm("alloc", "thick", "104", "", "8M", build=OLD, ok=False)
    p.kill()
    p.wait()
    return rows, volumes


def upgrade(limits):
    rows, volumes = filled_by_the_first_release()
    print("      the first release left: " + "; ".join(" ".join(line.split()) for line in lvs().splitlines()), flush=True)
    subprocess.run(["modprobe", "-r", "dm_snapshot"], check=True)  # today's has to load it itself
    p = start(NEW, *limits)
    found = contents(NEW)
    # 0.5.0 has added the member vtype.
    expected = {storage: [row | {"vtype": "vm-vol"} for row in listed] for storage, listed in rows.items()}
    assert found == expected, f"listed then: {rows}\nlisted now: {found}"
    for volume in volumes:
        pvesm("snapshot", "rollback", volume, "two_x")
        pvesm("snapshot", "remove", volume, "two_x")
        pvesm("snapshot", "remove", volume, "one")
        pvesm("snapshot", "add", volume, "now")
        pvesm("snapshot", "remove", volume, "now")
    for row in (row for s in found.values() for row in s):
        pvesm("free", row["volid"])
    left = [line.split()[0] for line in lvs().splitlines()]
    assert left == ["pool"], f"left: {left}"
    print("      upgrade: ok", flush=True)
    return p


def holders():
    volume = json.loads(pvesm("alloc", "thick", "100", "", "8M", "--output-format", "json"))
    pvesm("activate", volume)
    with open(pvesm("path", volume), "rb") as device:
        guest = subprocess.Popen(["setpriv", "--reuid=1000", "--clear-groups", "sleep", "600"], pass_fds=[device.fileno()])
    with open(f"/proc/{guest.pid}/comm", encoding="ascii") as comm:
        while comm.read() != "sleep\n":
            comm.seek(0)
    found = [row["what"] for row in json.loads(pvesm("holders", volume, "--output-format", "json"))]
    guest.kill()
    guest.wait()
    assert f"process {guest.pid} (sleep)" in found, f"process {guest.pid} is not among {found}"
    pvesm("deactivate", volume)
    print("      holders: ok", flush=True)


def main():
    os.makedirs(OLD)
    subprocess.run(["busybox", "mount", "-t", "hostfs", "-o", sys.argv[1], "none", OLD], check=True)
    kept = ",".join("+" + word.removeprefix("CAP_").lower() for word in sys.argv[2:])
    p = upgrade(["setpriv", "--no-new-privs", f"--bounding-set=-all,{kept}"])
    holders()
    stop(p)


if __name__ == "__main__":
    main()
