#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The command line as a person meets it: one vocabulary, helpful errors, and a terminal. A pipe gets what it always got."""
import fcntl
import json
import os
import re
import struct
import subprocess
import sys
import termios
import time
import unicodedata

from tests.lib.api.logins import totp
from tests.lib.api.monitoring import replace, run_round
from tests.lib.base.harness import BUILD, REPO, DaemonTest, main, run

DISK = "st:100/vm-100-disk-0.qcow2"


def width(text):
    return sum(0 if unicodedata.combining(c) else 2 if unicodedata.east_asian_width(c) == "W" else 1 for c in text)


class People(DaemonTest):
    def setUp(self):
        super().setUp()
        self.path = self.d.add_dir("st", content="images,iso,snippets")
        self.d.settled("st", "active")

    def terminal(self, *args, rc=0, **env):
        """The lines that a terminal of 80 columns shows."""
        ours, theirs = os.openpty()
        fcntl.ioctl(theirs, termios.TIOCSWINSZ, struct.pack("HHHH", 24, 80, 0, 0))
        with subprocess.Popen([f"{BUILD}/pvesm", *args], stdin=subprocess.DEVNULL, stdout=theirs, stderr=theirs, env=dict(self.d.env, **env)) as p:
            os.close(theirs)
            shown = b""
            try:
                while piece := os.read(ours, 65536):
                    shown += piece
            except OSError:  # the program has ended
                pass
        os.close(ours)
        self.assertEqual(p.returncode, rc, shown)
        return [line.split("\r")[-1].replace("\x1b[K", "") for line in shown.decode().split("\r\n")[:-1]]

    def refused_with(self, line):
        r = self.d.pvesm(*line.split(), check=False)
        self.assertEqual((r.rc, r.out), (2, ""))
        return r.err.splitlines()

    def pveum(self, line):
        return run(f"{BUILD}/pveum", *line.split(), env=self.d.env)

    def test_status_mentions_open_alarms_only_on_a_terminal(self):
        self.d.pvesm("set", "local", "--disable", "1")  # the disk of this machine may be full
        self.d.pvesm("monitor", "set", "--delay", "0", "--full", "100")
        self.assertNotIn("alarm", " ".join(self.terminal("status")))
        replace(self.path + "/images/100/vm-100-disk-0.qcow2", "damaged")
        self.d.alloc("st", 101)  # makes the health checks due
        run_round(self.d)
        self.assertEqual(self.terminal("status")[-1], "1 alarm is open; see `pvesm alarm list`.")
        for options in (), ("--human", "1"):
            piped = self.d.pvesm("status", *options)
            self.assertNotIn("alarm", piped.out + piped.err)

    def test_a_refused_value_is_answered_with_the_accepted_form(self):
        self.assertIn("as Unix time", " ".join(self.refused_with("user add ann@pve --expire 2027-12-31")))
        self.assertIn("KiB/s, as in move=51200", " ".join(self.refused_with("set st --bwlimit move=50M")))
        self.d.alloc("st", format="qcow2")
        for name in "Büro", "v1.2":
            self.assertIn("letters, digits, - or _", " ".join(self.refused_with(f"snapshot add {DISK} {name}")))
        self.assertIn("too large", self.d.pvesm("list", "st", "--content", "x" * 100_000, check=False).err)
        self.assertIn("No running guest with disks is called 'wep'", self.d.pvesm("top", "--guest", "wep").err)

    def test_an_upload_says_if_it_has_changed_the_name(self):
        for name, said in ("Büro.iso", "Stored as 'st:iso/B__ro.iso'\n"), ("office.iso", ""):
            with open(f"{self.tmp}/{name}", "wb") as f:
                f.write(b"data")
            self.assertEqual(self.d.pvesm("upload", "st", f.name, "--content", "iso").out, said)

    def test_sizes(self):
        self.assertEqual(self.terminal("alloc", "st", "100", "", "10")[-2:],
                         ["successfully created 'st:100/vm-100-disk-0.raw'", "size: 10.0 KiB (a number without a unit is KiB)"])
        self.assertEqual(self.terminal("resize", "st:100/vm-100-disk-0.raw", "1.5G"), ["size: 1.5 GiB"])
        r = self.d.pvesm("resize", "st:100/vm-100-disk-0.raw", "+0.5GB")
        self.assertEqual(r.out + r.err, "")
        self.assertEqual(os.path.getsize(f"{self.path}/images/100/vm-100-disk-0.raw"), 2 << 30)
        self.d.put("/nodes/localhost/storage/st/resize", volume="st:100/vm-100-disk-0.raw", size="0.25T", sync=1)
        self.assertEqual(self.terminal("info", "st:100/vm-100-disk-0.raw")[-1], "size:     256.0 GiB")
        self.assertNotIn("size", self.d.pvesm("info", "st:100/vm-100-disk-0.raw").out.replace(self.path, ""))
        self.assertRegex(self.terminal("info", "st:100/vm-100-disk-9.raw")[-1], "^path:")

    def test_human(self):
        self.d.pvesm("alloc", "st", "100", "", "1.5G")
        self.assertRegex(self.d.pvesm("list", "st", "--human").lines[1], r" images +1\.5 GiB 100$")
        self.assertRegex(self.terminal("list", "st")[1], r" images +1\.5 GiB 100$")
        self.assertRegex(self.terminal("list", "st", "--human", "0")[1], r" images +1610612736 100$")
        self.assertRegex(self.d.pvesm("list", "st").lines[1], r" images +1610612736 100$")
        lines = self.d.pvesm("status", "--storage", "st", "--human").lines
        self.assertEqual(lines[0].split(), ["Name", "Type", "Status", "Total", "Used", "Available", "%"])
        self.assertRegex(lines[1], r"active( +[\d.]+ [KMGT]iB){3} ")
        self.assertEqual(json.loads(self.d.pvesm("list", "st", "--human", "--output-format", "json").out)[0]["size"], 3 << 29)

    def test_help_tells_served_types_from_others(self):
        served, others = self.d.pvesm("help", "add").out.split("Types that storaged serves:")[1].split("does not serve:")
        self.assertRegex(served, r"(?m)^  dir ")
        self.assertRegex(others, r"(?m)^  btrfs ")
        self.assertNotRegex(served, r"(?m)^  esxi ")
        self.assertIn("does not serve", self.d.pvesm("help", "add", "esxi").out)

    def test_guessed_commands_do_what_they_say(self):
        for guess, command in ("fence list", "fencing list"), ("ha list", "ha config"), ("help all", "help --verbose"):
            self.assertEqual(self.d.pvesm(*guess.split()).out, self.d.pvesm(*command.split()).out)
        self.assertIn("guest migrate", self.d.pvesm("help", "migrate").out)

    def test_all_that_is_missing_at_once(self):
        self.assertEqual(self.refused_with("upload")[:2], ["400 not enough arguments", "missing: <storage> <file> --content"])
        before = self.d.config_text()
        self.assertEqual(sorted(line.split(":")[0] for line in self.refused_with("add nfs filer")[1:-1]), ["export", "server"])
        self.assertEqual(self.d.config_text(), before)
        values = {"server1": "127.0.0.1", "base_dn": "dc=example", "user_attr": "uid", "domain": "example.org", "server": "127.0.0.1",
                  "from-address": "a@example.org", "mailto": "b@example.org"}
        for line in ("realm add one --type ldap", "realm add two --type ad", "notify add smtp mail --disable"):
            options = [f"--{name}={values[name]}" for name in (error.split(":")[0] for error in self.refused_with(line)[1:-1])]
            for left_out in options:
                self.refused_with(" ".join([line, *(option for option in options if option != left_out)]))
            self.d.pvesm(*line.split(), *options)

    def test_a_mistyped_option_gets_a_suggestion(self):
        for line in ("list st --contnet iso", "add dir new --path /nowhere --contnet iso", "set st --contnet iso"):
            self.assertIn("did you mean '--content'?", self.refused_with(line))
        self.assertNotIn("did you mean", str(self.refused_with("set st --server a")))

    def test_a_wrong_action_gets_a_suggestion(self):
        for line, hint in ((f"snapshot lst {DISK}", "did you mean 'pvesm snapshot list'?"),
                           (f"snapshot delete {DISK} one", "did you mean 'pvesm snapshot remove'?"),
                           (f"snapshot show {DISK}", "see `pvesm help snapshot`"),
                           (f"snapshot {DISK}", "see `pvesm help snapshot`")):
            r = self.d.pvesm(*line.split(), check=False)
            self.assertEqual((r.rc, r.out), (255, ""))
            self.assertRegex(r.err, rf"^ERROR: unknown command .*; {re.escape(hint)}\n")
        self.assertIn("did you mean 'pvesm vg add'?", self.d.pvesm("vg", "create", check=False).err)

    def test_no_holder_does_not_mean_unused(self):
        self.d.pvesm("alloc", "st", "100", "", "1M")
        with open(f"{self.path}/images/100/vm-100-disk-0.raw", "r+b"):
            self.assertIn("may still have the volume open", *self.terminal("holders", "st:100/vm-100-disk-0.raw"))

    def test_storage_show(self):
        shown = dict(line.replace(" ", "").split(":", 1) for line in self.d.pvesm("storage", "show", "st").lines)
        self.assertEqual((shown["type"], shown["path"]), ("dir", self.path))

    def test_a_sentence_instead_of_an_empty_table(self):
        for line, sentence, title in (("health st", "The storage has no problems.", "Severity"),
                                      ("alarm list", "No alarm is open.", "Alarm"),
                                      ("task list", "No tasks were found.", "Start"), ("list st", "No volumes were found.", "Volid"),
                                      ("repair st", "There is nothing to repair.", "Severity")):
            self.assertEqual(self.terminal(*line.split()), [sentence])
            self.assertEqual([row.split()[0] for row in self.d.pvesm(*line.split()).lines], [title])
        self.assertEqual(self.terminal("alarm", "list", "--output-format", "json"), ["[]"])

    def test_dry_run_of_a_drain_with_nothing_to_move(self):
        self.d.add_dir("other", content="images")
        self.d.settled("other", "active")
        self.assertIn("has no volumes to move", *self.terminal("drain", "st", "--dry-run", "--to", "other"))
        self.assertIn("has no volumes on this node", *self.terminal("drain", "st", "--dry-run"))
        self.d.pvesm("alloc", "st", "100", "", "1M")
        self.assertIn("is not being drained. Add --to STORAGE", *self.terminal("drain", "st", "--dry-run"))
        self.assertEqual(self.d.pvesm("drain", "st", "--dry-run").out, "state: open\n")

    def test_task_list_fits_and_its_ids_work(self):
        volid = self.d.pvesm("alloc", "st", "100", f"vm-100-{'long' * 15}.qcow2", "1M").out.split("'")[-2]
        self.d.pvesm("snapshot", "add", volid, "one")
        self.d.pvesm("free", volid)
        lines = self.terminal("task", "list")
        self.assertEqual(lines[0].split(), ["Task", "Start", "Type", "Storage", "Object", "Status"])
        self.assertLessEqual(max(map(len, lines)), 80)
        self.assertRegex(lines[1], r" st +100/vm-100-long\w*\.\.\. OK$")
        upid = re.search(r"UPID:\S+", self.d.pvesm("task", "list").lines[1])[0]
        self.assertIn(upid, self.d.pvesm("task", "show", lines[1].split()[0]).out)
        self.assertIn(upid, self.terminal("task", "list", "--full")[1])
        r = self.d.pvesm("task", "stop", "00000000", check=False)
        self.assertEqual((r.rc, r.err.split(";")[0]), (255, "no such task: '00000000'"), "as for an unknown UPID")

    def test_columns_survive_wide_and_combining_characters(self):
        os.makedirs(f"{self.path}/snippets", exist_ok=True)
        for i, name in enumerate(("驱动程序", "cafe\u0301", "plain")):
            open(f"{self.path}/snippets/{name}", "wb").close()
            self.d.pvesm("user", "add", f"u{i}@pve", "--firstname", name, "--lastname", "Last")
        for locale in ("C", "C.UTF-8", "xx_XX.nowhere"):
            for args, word in ((("list", "st"), " snippet "), (("user", "list"), " Last")):
                lines = [line for line in self.terminal(*args, LC_ALL=locale) if word in line]
                self.assertGreaterEqual(len(lines), 3)
                self.assertEqual(len({width(line.split(word)[0]) for line in lines}), 1, lines)
        self.assertEqual(len({line.index(" snippet ") for line in self.d.pvesm("list", "st").lines[1:]}), 1, "scripts count characters")

    def test_doctor_is_short_when_all_is_well(self):
        self.d.pvesm("monitor", "set", "--full", "100")
        piped = self.d.pvesm("doctor").lines
        self.assertEqual(piped[-1], "0 problems")
        self.assertEqual(self.terminal("doctor")[-1], f"No problems in {len(piped) - 3} checks.")
        self.assertNotIn(" ok ", str(self.terminal("doctor")))
        self.assertEqual(len(self.terminal("doctor", "--full")), len(piped))
        with open(self.d.config, "a", encoding="utf-8") as f:
            f.write("\ndir: broken\n\tcontent images\n")
        self.assertIn("What to do:", self.terminal("doctor", "--full", rc=1))
        self.assertRegex("\n".join(self.terminal("doctor", rc=1)), r"error \w+ broken on .*\n  What to do: ")

    def test_nouns_and_their_old_spellings(self):
        self.d.pvesm("volume", "add", "st", "100", "", "1M", "--format", "qcow2")
        self.d.pvesm("snapshot", "add", DISK, "list")
        self.d.pvesm("snapshot", "add", DISK, "old")
        self.d.pvesm("snapshot", "remove", DISK, "list")
        self.assertEqual([line.split()[0] for line in self.d.pvesm("snapshot", "list", DISK).lines], ["Name", "old"])
        for line in ("user add ann@pve", "user set ann@pve --comment seen", "token add ann@pve tok --comment seen", "group add g --comment seen",
                     "pool add p --comment seen", "pool add other", "role add r --privs Sys.Audit"):
            self.d.pvesm(*line.split())
        for line in ("user show ann@pve", "token show ann@pve tok", "group show g", "pool show p"):
            self.assertIn("seen", self.d.pvesm(*line.split()).out)
        self.assertNotIn("other", self.d.pvesm("pool", "show", "p").out)
        self.assertEqual(self.d.pvesm("role", "show", "r").out, "Sys.Audit\n")
        code = totp(time.time(), "A" * 32)
        self.d.pvesm("user", "tfa", "add", "ann@pve", "--type", "totp", "--description", "old",
                     "--totp", f"otpauth://totp/a?secret={'A' * 32}", "--value", code)
        factor = self.d.get("/access/tfa/ann@pve")[0]["id"]
        self.d.pvesm("user", "tfa", "set", "ann@pve", "--id", factor, "--description", "phone")
        self.assertIn("phone", self.d.pvesm("user", "tfa", "show", "ann@pve", "--id", factor).out)

    def test_pveum_takes_the_words_of_proxmox_ve(self):
        self.pveum("useradd ann@pve -password a-long-secret")
        self.pveum("user mod ann@pve -email ann@example.org")
        self.pveum("aclmod /storage/st -user ann@pve -role PVEDatastoreUser")
        self.assertEqual(self.pveum("acl list --noborder --noheader").out.split(), ["/storage/st", "user", "ann@pve", "PVEDatastoreUser", "1"])
        self.assertEqual(self.pveum("acl list --quiet").out, "")
        self.assertIn("value", json.loads(self.pveum("user token add ann@pve tok --privsep 0 --output-format json").out))
        self.assertRegex(self.pveum("ticket ann@pve --password a-long-secret").out, r"^\w+:ann@pve:\S+\n$")
        self.pveum("acl delete /storage/st --users ann@pve --roles PVEDatastoreUser")
        self.assertEqual(self.d.get("/access/acl"), [])
        self.assertEqual(run(f"{BUILD}/pveum", "alloc", env=self.d.env, check=False).rc, 255)
        for noun, actions in re.findall(r"(?m)^([a-z][a-z ]*?) {2,}(.*)", self.pveum("help").out):
            for action in actions.split(", "):
                self.assertIn("USAGE: pveum", self.pveum(f"help {noun} {action}").out)

    def completed(self, line):
        script = f'. <(pvesm --dump-completion); COMP_WORDS=(pvesm {line}) COMP_CWORD={len(line.split())}; _pvesm; echo ${{COMPREPLY[*]}}'
        return sorted(run("bash", "-c", script, env=dict(self.d.env, PATH=f"{BUILD}:{os.environ['PATH']}")).out.split())

    def add_guest(self):
        self.d.pvesm("alloc", "st", "100", "vm-100-disk-0.qcow2", "1M")
        os.makedirs(f"{self.root}/etc/pve/nodes/n1/qemu-server", exist_ok=True)
        with open(f"{self.root}/etc/pve/nodes/n1/qemu-server/100.conf", "w", encoding="utf-8") as f:
            f.write(f"name: web\nscsi0: {DISK}\n")

    def test_completion_offers_nouns_and_arguments(self):
        self.add_guest()
        for line, wanted in (("snapshot r", "rollback remove"), ("move l", "local: list"), ("move s", "st:"), ("fencing a", "add"), ("dels", ""),
                             ("guest show 1", "100"), ("user set r", "root@pam"), ("acl add / --roles No", "NoAccess"),
                             ("top p", "paths"), ("top --sort i", "iops")):
            self.assertEqual(self.completed(line), sorted(wanted.split()))

    def test_completion_quotes_a_name_instead_of_running_it(self):
        run("install", "-D", "/dev/null", f"{self.path}/snippets/a$(id)")
        self.assertEqual(self.completed("free st:"), [r"st:snippets/a\$\(id\)"])

    def test_nodes_and_guests_are_shown(self):
        self.add_guest()
        self.assertRegex(self.terminal("node", "list")[1], r"^n1 +online +\d+( +[\d.]+ [MGT]iB){2}$")
        self.assertRegex(self.d.pvesm("guest", "list", "--all").lines[1], rf"^n1 +100 .* stopped +{DISK}$")
        self.assertEqual(self.d.pvesm("guest", "list").lines[0].split(), ["Guest", "Owner", "State", "Volumes"])
        self.assertRegex(self.d.pvesm("guest", "show", "100").out, rf"(?s)node: +n1\n.*state: +stopped\n.*scsi0 +disk .*{DISK}")
        self.assertEqual(self.d.pvesm("guest", "show", "web", "--output-format", "json").json["volumes"], [DISK])
        self.cli_refused(self.d.pvesm("guest", "show", "none", "--node", "n1", check=False), 255, "has no guest 'none'")

    def test_an_unknown_node_gets_a_warning(self):
        self.assertIn("node 'n9' is not a member", self.d.pvesm("set", "st", "--nodes", "n1,n9").err)
        self.assertEqual(self.d.pvesm("set", "st", "--nodes", "n1").err, "")

    def test_version_and_codes_need_no_daemon(self):
        version = self.d.get("/version")["version"]
        self.d.stop()
        self.assertEqual(self.pveum("--version").out, f"pveum (storaged) {version}\n")
        self.assertRegex(self.d.pvesm("help", "NODE_OFFLINE").out, r"Meaning +Corosync does not see that node.\nFirst step +`ping NODE`.*\nRisk ")
        self.assertIn("Both sides of a split", self.d.pvesm("help", "NO_MAJORITY").out)
        self.assertIn("found nothing", self.d.pvesm("help", "QUORATE").out)
        self.cli_refused(self.d.pvesm("help", "NO_SUCH_CODE", check=False), 2)
        self.assertIn("backup-job add", self.d.pvesm("help", "backup-job").out, "an alarm has that name, too")

    def test_lab_run_ends_while_its_input_is_open(self):
        script = """if True:
            import socket, threading
            from tests.lab.labkit import agent
            ours, node = socket.socketpair()
            sender = threading.Thread(target=agent._send_input, args=(ours, agent.own_input()), daemon=True)
            sender.start()
            assert node.recv(100) == b"\\0\\0\\0\\3abc"
            sender.join(0.1)  # back in its read
            """
        reader, writer = os.pipe()
        self.addCleanup(os.close, reader)
        self.addCleanup(os.close, writer)
        os.write(writer, b"abc")
        r = subprocess.run([sys.executable, "-c", script], stdin=reader, capture_output=True, cwd=f"{REPO}/tests/lab", timeout=30, check=False)
        self.assertEqual((r.returncode, r.stderr), (0, b""))


if __name__ == "__main__":
    main()
