#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Inside the node of nfs-kernel, which is NFS server and client: servers and mounts as administrators have them. Run by
tests/lab/scenarios/lab_nfs_ways.py; prints a line for each case."""
import ctypes
import json
import os
import pwd
import signal
import socket
import subprocess
import sys
import threading
import time
import traceback

ROOT = "/run/st"
EXPORT = "rw,no_root_squash,no_subtree_check,insecure"
libc = ctypes.CDLL(None, use_errno=True)


def run(*argv, check=True):
    r = subprocess.run(argv, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=100, check=False)
    if check and r.returncode:
        raise AssertionError(f"{argv}: {r.returncode} {r.stdout} {r.stderr}")
    return r


def pvesm(*argv, check=True):
    return run("/build/pvesm", *argv, check=check)


def volids(storage):
    return [row["volid"] for row in json.loads(pvesm("list", storage, "--output-format", "json").stdout)]


def state(storage):
    return [row for row in json.loads(pvesm("status", "--output-format", "json").stdout) if row["storage"] == storage][0]


def mounted(path):
    """(type, source) of what is mounted there, the last on top."""
    with open("/proc/self/mounts", encoding="utf-8") as f:
        rows = [line.split() for line in f]
    return [(row[2], row[0]) for row in rows if row[1] == path]


def wait_for(condition, what, seconds=60):
    end = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > end:
            raise AssertionError(f"waited {seconds} s: {what}")
        time.sleep(0.1)


def a_file_system_below_the_export():
    """A data set of its own for images/, exported like its parent: over NFSv3 it is hidden, over the mount's NFSv4 not."""
    os.makedirs("/tmp/vm/images")
    run("mount", "-t", "tmpfs", "tmpfs", "/srv/tmp/vm/images")
    run("mount", "--bind", "/srv/tmp/vm/images", "/tmp/vm/images")
    run("exportfs", "-i", "-o", EXPORT + ",fsid=21", "127.0.0.0/8:/srv/tmp/vm/images")
    run("exportfs", "-i", "-o", EXPORT + ",fsid=22", "127.0.0.0/8:/tmp/vm/images")
    os.makedirs("/tmp/vm/images/100")
    with open("/tmp/vm/images/100/vm-100-disk-0.raw", "wb") as f:
        f.truncate(1 << 20)
    pvesm("add", "nfs", "below", "--server", "127.0.0.1", "--export", "/tmp/vm", "--path", "/mnt/below", "--content", "images")
    assert mounted("/mnt/below")[0][0] == "nfs4", mounted("/mnt/below")
    assert volids("below") == ["below:100/vm-100-disk-0.raw"], volids("below")
    pvesm("alloc", "below", "100", "", "1M")
    assert len(volids("below")) == 2
    pvesm("free", "below:100/vm-100-disk-0.raw")
    assert volids("below") == ["below:100/vm-100-disk-1.raw"], volids("below")


def a_server_with_two_addresses():
    """The kernel shows both mounts as of the first address. A worker that starts later has not made the mount itself."""
    for name in ("a", "b"):
        os.makedirs("/tmp/" + name)
    pvesm("add", "nfs", "first", "--server", "127.0.0.1", "--export", "/tmp/a", "--path", "/mnt/first", "--content", "iso")
    pvesm("add", "nfs", "second", "--server", "127.0.0.2", "--export", "/tmp/b", "--path", "/mnt/second", "--content", "iso")
    assert mounted("/mnt/second") == [("nfs4", "127.0.0.1:/tmp/b")], mounted("/mnt/second")
    daemon.restart()
    wait_for(lambda: state("second")["active"], f"second is active: {state('second')}")
    # Another directory of the same server is still foreign, although the kernel gives its mount the id of the last one.
    daemon.process.send_signal(signal.SIGSTOP)  # or it would mount its own export in between
    try:
        run("umount", "/mnt/second")
        run("mount", "-t", "nfs", "127.0.0.3:/tmp/a", "/mnt/second")
    finally:
        daemon.process.send_signal(signal.SIGCONT)
    wait_for(lambda: state("second")["active"] == 0, "another export is noticed")
    run("umount", "/mnt/second")


def an_export_for_the_second_address_only():
    """Over the connection of the storage `first`, the server shows the empty directory below it."""
    os.makedirs("/tmp/only")
    run("ip", "address", "add", "192.0.2.1/32", "dev", "lo")
    run("mount", "-t", "tmpfs", "tmpfs", "/srv/tmp/only")
    for fsid, path in (0, "/srv"), (32, "/srv/tmp/only"):
        run("exportfs", "-i", "-o", f"{EXPORT},fsid={fsid}", "192.0.2.1:" + path)
    r = pvesm("add", "nfs", "only", "--server", "192.0.2.1", "--export", "/tmp/only", "--path", "/mnt/only", "--content", "iso",
              "--options", "vers=4.2", check=False)
    assert "already reaches this server" in r.stdout + r.stderr and not mounted("/mnt/only"), (r, mounted("/mnt/only"))


def options_that_are_not_in_effect():
    """What is mounted stays as it is: `doctor` and the storage's health tell."""
    def codes():
        with socket.socket(socket.AF_UNIX) as s:
            s.connect(ROOT + "/run/storaged/api.sock")
            s.sendall(b"GET /api2/json/nodes/localhost/storage/first/health HTTP/1.0\r\n\r\n")
            with s.makefile("rb") as f:
                return [row["code"] for row in json.loads(f.read().split(b"\r\n\r\n", 1)[1])["data"]]

    assert "MOUNT_OPTIONS_NOT_APPLIED" not in codes(), codes()
    pvesm("set", "first", "--options", "soft")
    wait_for(lambda: "MOUNT_OPTIONS_NOT_APPLIED" in codes(), "the finding")
    run("umount", "/mnt/first")
    wait_for(lambda: state("first")["active"] and "MOUNT_OPTIONS_NOT_APPLIED" not in codes(), "mounted anew")


class Automount:
    """What systemd does for x-systemd.automount: an autofs on the path, and a mount when somebody goes there."""
    READY, FAIL = 0x9360, 0x9361

    def __init__(self, path, source):
        self.path, self.source = path, source
        os.makedirs(path)
        self.pipe, end = os.pipe()
        options = f"fd={end},pgrp={os.getpgrp()},minproto=5,maxproto=5,direct".encode()
        if libc.mount(b"systemd-1", path.encode(), b"autofs", 0, options) < 0:
            raise OSError(ctypes.get_errno(), "mount autofs")
        os.close(end)
        self.fd = os.open(path, os.O_RDONLY)
        threading.Thread(target=self.serve, daemon=True).start()

    def serve(self):
        while True:
            packet = os.read(self.pipe, 4096)  # struct autofs_v5_packet; the token is behind version and type
            if len(packet) < 12:
                return
            token = int.from_bytes(packet[8:12], sys.byteorder)
            r = run("mount", "-t", "nfs", "-o", "vers=4.2", self.source, self.path, check=False) if self.source else None
            libc.ioctl(self.fd, self.READY if r and r.returncode == 0 else self.FAIL, token)


def an_automount():
    os.makedirs("/tmp/auto")
    Automount("/mnt/auto", "127.0.0.1:/tmp/auto")
    pvesm("add", "nfs", "auto", "--server", "127.0.0.1", "--export", "/tmp/auto", "--path", "/mnt/auto", "--content", "iso",
          "--options", "vers=4.2")
    assert [t for t, _ in mounted("/mnt/auto")] == ["autofs", "nfs4"], mounted("/mnt/auto")
    wait_for(lambda: state("auto")["active"], "active")
    # its idle time is over
    wait_for(lambda: run("umount", "/mnt/auto", check=False).returncode == 0 or pvesm("set", "auto", "--disable", "1"), "unmounted")
    pvesm("set", "auto", "--disable", "0")
    wait_for(lambda: state("auto")["active"], "active again")


def an_automount_that_fails():
    Automount("/mnt/broken", None)
    r = pvesm("add", "nfs", "broken", "--server", "127.0.0.1", "--export", "/tmp/auto", "--path", "/mnt/broken", "--content",
              "iso", check=False)
    assert r.returncode and "the automount on '/mnt/broken'" in r.stderr, r.stderr


def a_directory_of_another_user():
    """A directory storage on a mount whose server takes root for nobody, as servers do unless they are told otherwise."""
    os.makedirs("/tmp/squash")
    run("mount", "-t", "tmpfs", "-o", "mode=700,uid=nobody,gid=nogroup", "tmpfs", "/srv/tmp/squash")
    run("exportfs", "-i", "-o", "rw,root_squash,no_subtree_check,insecure,fsid=23", "127.0.0.0/8:/srv/tmp/squash")
    os.makedirs("/mnt/squash")
    run("mount", "-t", "nfs", "-o", "vers=4.2", "127.0.0.1:/tmp/squash", "/mnt/squash")
    pvesm("add", "dir", "squash", "--path", "/mnt/squash", "--is_mountpoint", "1", "--shared", "1", "--content", "images,iso")
    pvesm("alloc", "squash", "100", "vm-100-disk-0.raw", "1M")
    pvesm("alloc", "squash", "100", "vm-100-disk-1.qcow2", "1M", "--format", "qcow2")
    pvesm("resize", "squash:100/vm-100-disk-0.raw", "2M")
    pvesm("snapshot", "add", "squash:100/vm-100-disk-1.qcow2", "one")
    pvesm("snapshot", "rollback", "squash:100/vm-100-disk-1.qcow2", "one")
    pvesm("snapshot", "remove", "squash:100/vm-100-disk-1.qcow2", "one")
    pvesm("export", "squash:100/vm-100-disk-1.qcow2", "raw+size", "/run/stream")
    pvesm("import", "squash:101/vm-101-disk-0.raw", "raw+size", "/run/stream")
    pvesm("template", "squash:100/vm-100-disk-1.qcow2")
    pvesm("clone", "squash:100/base-100-disk-1.qcow2", "102")
    assert {os.stat(path).st_uid for path, _, _ in os.walk("/srv/tmp/squash")} == {pwd.getpwnam("nobody").pw_uid}
    assert len(volids("squash")) == 4, volids("squash")
    for volume in reversed(volids("squash")):
        pvesm("free", volume)
    assert volids("squash") == [], volids("squash")


def export_new(name, fsid, options=EXPORT, size="8M"):
    """A new file system at that place, as after a restore or a failover. For NFSv3."""
    if os.path.ismount("/tmp/" + name):
        run("exportfs", "-u", "127.0.0.0/8:/tmp/" + name)
        run("exportfs", "-f")
        run("umount", "-l", "/tmp/" + name)
    os.makedirs("/tmp/" + name, exist_ok=True)
    run("mount", "-t", "tmpfs", "-o", f"mode=755,size={size}", "tmpfs", "/tmp/" + name)
    run("exportfs", "-i", "-o", f"{options},fsid={fsid}", "127.0.0.0/8:/tmp/" + name)


def add_v3(name, check=True):
    return pvesm("add", "nfs", name, "--server", "127.0.0.1", "--export", "/tmp/" + name, "--path", "/mnt/" + name, "--options", "vers=3,nolock",
                 check=check)


def a_stale_mount():
    export_new("re", 30)
    add_v3("re")
    pvesm("add", "dir", "below-re", "--path", "/mnt/re/dir", "--is_mountpoint", "/mnt/re")
    pvesm("alloc", "re", "510", "", "1M")
    guest = os.open("/mnt/re/images/510/vm-510-disk-0.raw", os.O_RDONLY)
    export_new("re", 31)
    os.mkdir("/tmp/re/dir")
    for storage in ("re", "below-re"):
        wait_for(lambda s=storage: "is stale" in state(s).get("reason", ""), f"{storage} is stale")
        assert state(storage)["state"] == "inactive" and "stop the guests" in state(storage)["reason"], state(storage)
    assert "is stale" in pvesm("doctor", check=False).stdout
    assert "is stale" in pvesm("alloc", "re", "511", "", "1M", check=False).stderr
    os.close(guest)
    for storage in ("re", "below-re"):
        wait_for(lambda s=storage: state(s)["state"] == "active", f"{storage} is mounted again")
    pvesm("remove", "below-re")
    pvesm("alloc", "re", "511", "", "1M")
    assert len(mounted("/mnt/re")) == 1, mounted("/mnt/re")


def an_export_that_turns_read_only():
    export_new("ro", 32)
    add_v3("ro")
    wait_for(lambda: state("ro")["state"] == "active", "it is active")
    run("exportfs", "-i", "-o", EXPORT.replace("rw", "ro") + ",fsid=32", "127.0.0.0/8:/tmp/ro")
    wait_for(lambda: state("ro")["state"] == "degraded", "it is degraded")
    assert "READ_ONLY" in pvesm("health", "ro").stdout
    run("exportfs", "-i", "-o", EXPORT + ",fsid=32", "127.0.0.0/8:/tmp/ro")
    wait_for(lambda: state("ro")["state"] == "active", "it is writable again")


def a_busy_mount():
    export_new("busy", 33)
    add_v3("busy")
    user = os.open("/mnt/busy", os.O_RDONLY)
    pvesm("remove", "busy")
    wait_for(lambda: "keeps trying" in run("cat", "/run/st.log").stdout, "the first unmount fails")
    os.close(user)
    wait_for(lambda: not mounted("/mnt/busy"), "it is unmounted")


def root_squash():
    export_new("sq", 34, EXPORT.replace("no_root_squash", "root_squash"))
    r = add_v3("sq", check=False)
    assert r.returncode and "root_squash" in r.stderr, r.stderr


def names_that_another_client_has_changed():
    """The storage `there` changes the files behind the back of the mount, as another node would."""
    chain, name = ("--snapshot-as-volume-chain", "1", "--content", "images"), "100/vm-100-disk-0.qcow2"
    for kind, version in ("nfs", "3"), ("nfs", "4.2"), ("dir", "4.1"):
        here, there = f"here{version}", f"there{version}"
        os.makedirs(f"/mnt/{here}")
        pvesm("add", "dir", there, "--path", f"/tmp/{there}", *chain)
        pvesm("alloc", there, "100", "", "1M", "--format", "qcow2")
        run("mount", "-t", "nfs", "-o", f"vers={version},nolock,actimeo=600,nosharecache", f"127.0.0.1:/tmp/{there}", f"/mnt/{here}")
        pvesm("add", kind, here, "--path", f"/mnt/{here}", *chain, *(("--server", "127.0.0.1", "--export", f"/tmp/{there}") if kind == "nfs" else ()))

        def guest(command, storage=here):
            pvesm("activate", f"{storage}:{name}")
            run("qemu-io", "-t", "none", "-c", command + " 0 4k", f"/mnt/{storage}/images/{name}")
            pvesm("deactivate", f"{storage}:{name}")

        guest("write -P 1")
        pvesm("snapshot", "add", f"{there}:{name}", "one")
        guest("write -P 2")
        pvesm("snapshot", "add", f"{there}:{name}", "two")
        run("qemu-io", "-c", "write -P 3 0 4k", f"/tmp/{there}/images/{name}")
        pvesm("snapshot", "add", f"{here}:{name}", "three")
        for byte, snapshot in (3, "three"), (2, "two"), (1, "one"):
            pvesm("snapshot", "rollback", f"{there}:{name}", snapshot)
            guest(f"read -P {byte}")
            pvesm("snapshot", "remove", f"{there}:{name}", snapshot)
        pvesm("remove", here)
        pvesm("remove", there)


def images_that_root_cannot_read():
    export_new("own", 36, EXPORT.replace("no_root_squash", "root_squash"))
    run("chown", "nobody", "/tmp/own")
    pvesm("add", "nfs", "own", "--server", "127.0.0.1", "--export", "/tmp/own", "--path", "/mnt/own", "--options", "vers=3,nolock,noac",
          "--snapshot-as-volume-chain", "1")
    base, clone, plain = "own:100/base-100-disk-0.qcow2", "own:101/vm-101-disk-0.qcow2", "own:102/vm-102-disk-0.qcow2"
    for vmid in "100", "102":
        pvesm("alloc", "own", vmid, "", "1M", "--format", "qcow2")
    pvesm("template", "own:100/vm-100-disk-0.qcow2")
    pvesm("clone", base, "101")
    pvesm("snapshot", "add", clone, "one")

    def give_to_qemu(file):
        os.chown("/tmp/own/images/" + file, 64055, 64055)
        os.chmod("/tmp/own/images/" + file, 0o640)

    def refused(text, *argv):
        r = pvesm(*argv, check=False)
        assert r.returncode and text in r.stderr, r

    for file in "101/snap-one-vm-101-disk-0.qcow2", "101/vm-101-disk-0.qcow2":
        give_to_qemu(file)
        refused('may be the template of "101/', "free", base)
        refused('may be the template of "101/', "rename", base, "--vmid", "200")
    refused("", "move", clone, "squash")
    assert "invalid" not in pvesm("list", "own").stdout
    health = pvesm("health", "own", "--output-format", "json", check=False).stdout
    assert "IMAGE_UNREADABLE" in health and "restore" not in health, health
    run("qemu-img", "create", "-f", "qcow2", "-F", "qcow2", "-b", "vm-102-disk-0.qcow2", "/tmp/own/images/102/top.qcow2")
    give_to_qemu("102/top.qcow2")
    refused("is built on", "free", plain)
    os.unlink("/tmp/own/images/102/top.qcow2")
    pvesm("free", plain)
    pvesm("alloc", "own", "103", "", "1M", "--format", "raw")
    give_to_qemu("103/vm-103-disk-0.raw")
    refused("may be in use", "free", "own:103/vm-103-disk-0.raw")
    refused("may be in use", "rename", "own:103/vm-103-disk-0.raw", "--vmid", "200")


def a_user_of_qemu_that_is_locked_out():
    os.makedirs(ROOT + "/etc/libvirt")
    with open(ROOT + "/etc/libvirt/qemu.conf", "w", encoding="ascii") as f:
        f.write('#user = "root"\nuser = "daemon"\n')
    for i, options in enumerate(("root_squash", "root_squash,anonuid=1", "all_squash", "no_root_squash")):
        export_new(f"user{i}", 40 + i, EXPORT.replace("no_root_squash", options))
        os.chmod(f"/tmp/user{i}", 0o777)
        add_v3(f"user{i}")
        if options == "root_squash":
            wait_for(lambda: "degraded" in pvesm("status", "--storage", "user0").stdout, "the status shows it unasked")
            pvesm("alloc", "user0", "100", "", "1M", "--format", "raw")
            for verb in "activate", "deactivate":
                pvesm(verb, "user0:100/vm-100-disk-0.raw")
        health = pvesm("health", f"user{i}", check=False).stdout
        assert ("QEMU_USER_DENIED" in health) == (options == "root_squash"), (options, health)
        pvesm("remove", f"user{i}")
        trial = pvesm("add", "nfs", "trial", "--server", "127.0.0.1", "--export", f"/tmp/user{i}", "--options", "vers=3,nolock",
                      "--content", "images", "--dry-run", "--output-format", "json").stdout
        assert ("QEMU's user" in trial) == (options == "root_squash"), (options, trial)
    run("rm", "-r", ROOT + "/etc/libvirt")


def another_kind_of_security():
    """Only the mount is used. The kernel chooses sys, so this needs no KDC."""
    export_new("sec", 45)
    pvesm("add", "nfs", "sec", "--server", "127.0.0.1", "--export", "/tmp/sec", "--path", "/mnt/sec", "--options", "vers=3,nolock,sec=sys:krb5")
    pvesm("alloc", "sec", "100", "", "1M", "--format", "raw")
    pvesm("activate", *volids("sec"))
    assert state("sec")["state"] == "active", state("sec")


def a_full_export():
    export_new("small", 35, size="1M")
    add_v3("small")
    run("dd", "if=/dev/zero", "of=/tmp/small/filler", check=False)
    r = pvesm("alloc", "small", "521", "", "4M", "--format", "qcow2", check=False)
    assert r.returncode and "no space left" in r.stderr, r.stderr
    assert os.listdir("/tmp/small/images") == [], os.listdir("/tmp/small/images")


class Daemon:
    def __init__(self):
        self.log = open("/run/st.log", "ab")
        os.makedirs("/run/plugins")
        for name in ("dir.so", "nfs.so"):  # asking all of them what they are takes a while here
            os.symlink("/build/plugins/" + name, "/run/plugins/" + name)
        self.start()

    def start(self):
        self.process = subprocess.Popen(["/build/storaged", "--root", ROOT, "--plugin-dir", "/run/plugins"],
                                        stdin=subprocess.DEVNULL, stdout=self.log, stderr=self.log, start_new_session=True)
        wait_for(lambda: pvesm("apiinfo", check=False).returncode == 0, "storaged answers")

    def restart(self):
        self.process.terminate()
        self.process.wait(60)
        self.start()


os.setpgid(0, 0)  # the automounter's group, which autofs lets pass; storaged is in another
os.makedirs(ROOT, exist_ok=True)
os.environ["STORAGED_ROOT"] = ROOT
daemon = Daemon()
for case in (a_file_system_below_the_export, a_server_with_two_addresses, an_export_for_the_second_address_only,
             options_that_are_not_in_effect, an_automount,
             an_automount_that_fails, a_directory_of_another_user, a_stale_mount, an_export_that_turns_read_only, a_busy_mount,
             root_squash, names_that_another_client_has_changed, images_that_root_cannot_read, a_user_of_qemu_that_is_locked_out,
             another_kind_of_security, a_full_export):
    begun = time.monotonic()
    try:
        case()
        print(f"ok {case.__name__} ({time.monotonic() - begun:.1f} s)", flush=True)
    except Exception:  # each case is reported, whatever became of the one before
        traceback.print_exc(file=sys.stdout)
        print("FAIL", case.__name__, flush=True)
with open("/run/st.log", encoding="utf-8", errors="replace") as log:
    print("log:", log.read()[-3000:], flush=True)
