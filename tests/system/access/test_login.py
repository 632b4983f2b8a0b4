#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Passwords, tickets, CSRF tokens and API tokens."""
import configparser
import os
import re
import shutil
import signal
import time
import urllib.parse
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from tests.lib.api import openapi
from tests.lib.api.https import Https
from tests.lib.api.logins import HASH, PASSWORD, SANDBOX, SECRET, LoginTest, attempt, failures, read, verifiers, write, write_users
from tests.lib.base.harness import REPO, main, needs_program, needs_root, start_time, wait_until

KEYS = "priv/storaged/ticket.keys"
BAD_TICKET = "permission denied - invalid PVE ticket"
BAD_TOKEN = "authentication failure - invalid API token"
BAD_CSRF = "Permission denied - invalid csrf token"


def cookie(ticket):
    return {"Cookie": "PVEAuthCookie=" + ticket}


def token(text):
    return {"Authorization": "PVEAPIToken=" + text}


class Passwords(LoginTest):
    def test_answer_has_the_form_that_clients_expect(self):
        form = urllib.parse.urlencode({"username": "ann", "realm": "pve", "password": PASSWORD, "new-format": 1}).encode()
        reply = Https(self.d).request("POST", "/access/ticket", body=form, headers=cookie("stale"))  # without a Content-Type
        openapi.check("POST", "/access/ticket", reply.json)
        self.assertEqual(set(reply.data), {"username", "ticket", "CSRFPreventionToken", "cap"})
        self.assertEqual(set(reply.data["cap"]), {"vms", "storage", "nodes", "access", "dc", "sdn", "mapping"})
        self.assertRegex(reply.data["ticket"], r"^PVE:ann@pve:[0-9A-F]{8}::[A-Za-z0-9+/]+=*$")
        self.assertNotIn("Set-Cookie", reply.headers)
        self.assertIn("successful auth for user 'ann@pve' from 127.0.0.1", self.d.log)
        self.assertIsNone(Https(self.d).get("/access/ticket"))
        self.assertEqual([row["realm"] for row in Https(self.d).get("/access/domains")], ["pam", "pve"])
        self.assertNotRegex(Path(f"/proc/{self.d.pid}/maps").read_text(), "libpam|libldap")

    # Guarantee: access
    def test_all_refusals_look_alike(self):
        write_users(self.d, "ann@pve", "bare@pve", "locked@pve", "salt@pve", "ann@gone", "ann@sso",
                    more="user:off@pve:0:0::::::\nuser:old@pve:1:1000::::::\ntoken:ann@pve!ci:0:0::\n")
        write(self.d, "priv/shadow.cfg", f"ann:{HASH}:\noff:{HASH}:\nold:{HASH}:\nghost:{HASH}:\nbare::\nlocked:!{HASH}:\nsalt:{HASH[:12]}:\n")
        write(self.d, "domains.cfg", "openid: sso\n")
        for user, reason in {"off@pve": "disabled", "old@pve": "expired", "ghost@pve": "not exist", "bare@pve": "no password", "Ann@pve": "not exist",
                             "locked@pve": "locked or invalid", "salt@pve": "wrong password", "ann": "invalid user", "ann@pve!ci": "invalid user",
                             "ann@gone": "realm 'gone'"}.items():
            self.denied(reason, user)
        self.unavailable("not supported", "ann@sso")
        for password in ("", PASSWORD + " ", PASSWORD[:-1], HASH, "x" * 4000):
            self.denied("password", password=password)
        self.assertNotIn(PASSWORD[:-1], self.d.log)

    def test_passwd_uses_yescrypt_and_keeps_other_lines(self):
        others = f"# a note\nanne:{HASH}:\nnot a line\nbob:{HASH}:"
        write(self.d, "priv/shadow.cfg", f"ann:{HASH}:\n{others}")
        for bad in ("ü" * 7, "x" * 65):
            self.cli_refused(self.d.pvesm("passwd", "ann@pve", "--password", bad, check=False), text="8 to 64")
        self.cli_refused(self.d.pvesm("passwd", "nobody@pve", "--password", PASSWORD, check=False), text="does not exist")
        self.d.pvesm("passwd", "ann@pve", "--password", "ü" * 60 + ":+& ")
        self.assertRegex(read(self.d, "priv/shadow.cfg"), "^" + re.escape(others) + r"\nann:\$y\$[^:]+:\n$")
        self.admitted(password="ü" * 60 + ":+& ")
        self.denied("wrong password")
        for name in ("priv/shadow.cfg", KEYS):
            self.assertEqual(Path(self.root, "etc/pve", name).stat().st_mode & 0o777, 0o600)

    def test_who_may_set_a_password(self):
        write_users(self.d, "ann@pve", "bob@pve", "nobody-here@pam", more="acl:1:/:bob@pve:Administrator:\n")
        ann, bob = Https(self.d), Https(self.d)
        ann.login("ann@pve", PASSWORD)
        bob.login("bob@pve", PASSWORD)

        def change(client, user, own=PASSWORD):
            return client.request("PUT", "/access/password",
                                  {"userid": user, "password": "brand new", **({"confirmation-password": own} if own else {})})
        self.refused(change(ann, "bob@pve"), 403)
        self.refused(change(ann, "ann@pve", None), 400, "confirmation-password")
        self.refused(change(ann, "ann@pve", "wrong"), 401)
        self.refused(change(bob, "nobody-here@pam"), 403)
        self.assertIn("with --root", self.refused(change(self.d, "nobody-here@pam"), 409).message)
        self.admitted()
        self.assertEqual(change(bob, "ann@pve").status, 200)
        ann.login("ann@pve", "brand new")  # her session has ended
        self.assertEqual(change(ann, "ann@pve", "brand new").status, 200)

    def test_path_and_privs_only_check(self):
        write_users(self.d, "ann@pve", more="acl:1:/storage:ann@pve:PVEAuditor:\n")
        self.assertNotIn("ticket", self.admitted(path="/storage/a", privs="Datastore.Audit"))
        for privs in ("Datastore.Audit,Datastore.Allocate", "No.Such"):
            self.denied("lacks", path="/storage/a", privs=privs)
        self.refused(attempt(self.d, path="/"), 400, "privs")

    def test_a_killed_verifier_is_replaced(self):
        self.admitted()
        for pid in verifiers(self.d):
            os.kill(pid, signal.SIGKILL)
            wait_until(lambda: not os.path.exists(f"/proc/{pid}"), "it is reaped")
        self.admitted()

    # Guarantee: access
    def test_a_thousand_wrong_passwords_delay_nobody_else(self):
        ann = Https(self.d)
        with ThreadPoolExecutor(200) as pool:
            guesses = [pool.submit(attempt, self.d, "bob@pve", f"guess {i}") for i in range(1000)]
            while not all(guess.done() for guess in guesses):
                ann.login("bob@pve", PASSWORD)  # the same user from another address
                ann.get("/version")
                if failures(self.d):
                    self.admitted()  # another user from the same address
        self.assertEqual({guess.result().status for guess in guesses}, {401})
        self.assertEqual(len(failures(self.d)), 1000)


class Tickets(LoginTest):
    # Guarantee: access
    def test_headers(self):
        tokens = "token:ann@pve!ci:0:0::\ntoken:ann@pve!old:1000:0::\ntoken:ann@pve!bare:0:0::\ntoken:bob@pve!ci:0:0::\n"
        tokens += "acl:1:/:ann@pve,a%41+=@pve:Administrator:\n"
        write_users(self.d, "ann@pve", "a%41+=@pve", "bob@pve", more=tokens)
        write(self.d, "priv/token.cfg", "".join(f"{name} {SECRET}\n" for name in ("ann@pve!ci", "ann@pve!old", "ann@pve!gone", "bob@pve!ci")))
        ann, odd, bob = (self.admitted(user) for user in ("ann@pve", "a%41+=@pve", "bob@pve"))
        write_users(self.d, "ann@pve", "a%41+=@pve", more="user:bob@pve:0:0::::::\n" + tokens)
        self.d.post("/access/tfa/ann@pve", type="recovery")
        ticket, half, good = ann["ticket"], attempt(self.d).data["ticket"], token(f"ann@pve!ci={SECRET}")
        reads = [
            ("OK", cookie(ticket)), ("OK", cookie(f'"{ticket}"')), ("OK", {"Cookie": f"a=b; PVEAuthCookie={ticket}; c=d"}),
            ("OK", cookie(odd["ticket"])), ("OK", cookie(urllib.parse.quote(odd["ticket"], safe="+"))),
            ("OK", {"Cookie": f"PVEAuthCookie=of-pveproxy; StoragedAuthCookie={ticket}"}),
            ("OK", {"Authorization": f"PVEAuthCookie={ticket}"}), ("OK", {"Authorization": f"PVEAuthCookie {ticket}"}),
            ("OK", good), ("OK", {"Authorization": f"PVEAPIToken ann@pve!ci={SECRET}"}), ("OK", token(f"ann%40pve%21ci%3D{SECRET}")),
            ("No ticket", {}), ("No ticket", {"Cookie": f"XPVEAuthCookie={ticket}"}), ("No ticket", {"Cookie": good["Authorization"]}),
            (BAD_TICKET, {**good, **cookie("x")}),
            *((BAD_TICKET, cookie(t)) for t in (ticket[:-1], ticket.replace("ann@pve", "root@pam"), bob["ticket"], half, ann["CSRFPreventionToken"])),
            *((BAD_TOKEN, token(t)) for t in (f"ann@pve!ci={SECRET[:-1]}", f"ann@pve!ci={SECRET}6", "ann@pve!bare=", f"ann@pve!ci:{SECRET}",
                                              f"ann@pve!old={SECRET}", f"ann@pve!gone={SECRET}", f"bob@pve!ci={SECRET}", f"ann@pve={SECRET}")),
        ]
        changes = [("OK", good), (BAD_CSRF, cookie(ticket))] + [
            (phrase, {**cookie(ticket), "CSRFPreventionToken": csrf})
            for phrase, csrf in (("OK", ann["CSRFPreventionToken"]), (BAD_CSRF, odd["CSRFPreventionToken"]), (BAD_CSRF, ticket))]
        cases = [("GET", *case) for case in reads] + [("PUT", *case) for case in changes]
        client = Https(self.d)
        for method, phrase, headers in cases:
            reply = client.request(method, "/access/domains/pve", headers=headers)
            self.assertEqual((reply.status, reply.reason), (200 if phrase == "OK" else 401, phrase), headers)
        self.assertEqual(len(failures(self.d, "failure")), 8, "only the tokens are logged")
        self.assertNotIn(SECRET[:-1], self.d.log)
        client.headers = good
        self.refused(attempt(client), 403)
        self.refused(client.request("PUT", "/access/password", {"userid": "ann@pve", "password": PASSWORD}), 403)
        self.refused(client.request("DELETE", "/access/tfa/ann@pve/recovery"), 403)

    def test_uploads_need_a_csrf_token_only_from_another_site(self):
        write_users(self.d, "ann@pve", more="acl:1:/:ann@pve:Administrator:\n")
        self.d.add_dir("st", content="iso")
        body = (b'--edge\r\nContent-Disposition: form-data; name="content"\r\n\r\niso\r\n'
                b'--edge\r\nContent-Disposition: form-data; name="filename"; filename="a.iso"\r\n\r\ndata\r\n--edge--\r\n')
        client, path = Https(self.d), self.d.at("st", "/upload")
        client.headers = {**cookie(self.admitted()["ticket"]), "Content-Type": "multipart/form-data; boundary=edge"}
        self.assertEqual(client.request("POST", path, body=body, headers={"Sec-Fetch-Site": "same-site"}).reason, BAD_CSRF)
        reply = client.request("POST", path, body=body)
        self.assertEqual(reply.status, 200, reply)
        task = client.wait_task(reply.data)
        self.assertEqual((task["exitstatus"], task["user"]), ("OK", "ann@pve"))

    # Guarantee: access
    def test_refusal_is_delayed_and_logged_for_fail2ban(self):
        begun = time.monotonic()
        reply = attempt(Https(self.d, source="127.0.0.9"), "x storaged[1]: authentication failure; rhost=127.0.0.8 user=y msg=@pve")
        self.assertGreaterEqual(time.monotonic() - begun, 3)
        self.assertEqual((reply.status, reply.reason, reply.data), (401, "authentication failure", None))
        config = configparser.ConfigParser()
        config.read(os.path.join(REPO, "dist/fail2ban.conf"))
        pattern = config["Definition"]["failregex"].replace("<ADDR>", r"([\d.]+)")
        self.assertEqual(re.findall(pattern, self.d.log, re.M), ["127.0.0.9"])
        self.assertEqual(self.d.log.count("rhost="), 1)

    def test_stop_during_the_delay(self):
        with ThreadPoolExecutor() as pool:
            pool.submit(attempt, Https(self.d), password="wrong")
            wait_until(lambda: failures(self.d), "the password is refused")
            self.d.stop()

    # Guarantee: access
    def test_life_and_renewal(self):
        first = self.admitted()["ticket"]
        self.set_clock(7200 - 120)  # also a restart
        second = self.admitted(password=first)["ticket"]
        self.denied("belongs to", "bob@pve", first)
        self.set_clock(7201)
        self.denied("expired", password=first)
        self.admitted(password=second)
        self.set_clock(-290)
        self.admitted(password=first)
        self.denied("expired", password=second)

    # Guarantee: access
    def test_key_is_replaced_daily(self):
        self.admitted()
        old = read(self.d, KEYS)
        self.set_clock(86400 - 600)
        ticket = self.admitted()["ticket"]
        self.assertEqual(read(self.d, KEYS), old)
        self.set_clock(86400)
        self.admitted()
        new = wait_until(lambda: read(self.d, KEYS).removesuffix(old), "a new key")
        renewed = self.admitted(password=ticket)["ticket"]
        write(self.d, KEYS, f"v1 {int(self.now()) - 7600} {new.split()[2]}\n{old}")
        self.denied("invalid", password=ticket)  # the old key was replaced too long ago
        self.admitted(password=renewed)
        os.unlink(os.path.join(self.root, "etc/pve", KEYS))
        self.denied("invalid", password=renewed)


@needs_root()
@needs_program("systemd-analyze")
class Pam(LoginTest):
    """Debian's PAM stack and our service file, in the unit's sandbox, with an /etc of their own."""

    def start_daemon(self, **kwargs):
        self.etc = Path(self.root, "etc")
        shutil.copytree("/etc/pam.d", self.etc / "pam.d")
        shutil.copy(os.path.join(REPO, "dist/storaged.pam"), self.etc / "pam.d/storaged")
        accounts = {"root": (HASH, ""), "ann": (HASH, ""), "empty": ("", ""), "locked": ("!" + HASH, ""), "expired": (HASH, 1)}
        (self.etc / "passwd").write_text("".join(f"{name}:x:{i}:{i}::/:/bin/sh\n" for i, name in enumerate(accounts)))
        (self.etc / "shadow").write_text("".join(f"{name}:{crypted}:1:::::{end}:\n" for name, (crypted, end) in accounts.items()))
        private = ["unshare", "-m", "sh", "-c", 'mount --bind "$0" /etc && exec "$@"', str(self.etc)]
        return super().start_daemon(wrapper=[*private, *SANDBOX], **kwargs)

    # Guarantee: access
    def test_root_logs_in_out_of_the_box(self):
        (self.etc / "pve/user.cfg").unlink()
        root = Https(self.d)
        ticket = root.login("root@pam", PASSWORD)["ticket"]
        root.put("/access/domains/pam", comment="changed by root")
        self.denied("PAM: Authentication failure", "root@pam", "wrong")
        self.denied("not exist", "ann@pam")
        write_users(self.d, "ann@pve")
        self.assertEqual(self.admitted("ann@pve", ticket)["username"], "ann@pve")

    # Guarantee: access
    def test_accounts_and_passwd(self):
        write_users(self.d, "ann@pam", "empty@pam", "locked@pam", "expired@pam", "missing@pam", "bob@pve")
        for user in ("empty@pam", "locked@pam", "expired@pam", "missing@pam"):
            self.denied("PAM:", user)
        for user in ("ann@pam", "bob@pve"):
            ticket = self.admitted(user)["ticket"]
            self.d.pvesm("passwd", user, "--password", "brand new")
            self.assertEqual(Https(self.d).request("GET", "/version", headers={"Cookie": f"PVEAuthCookie={ticket}"}).status, 401)
            self.admitted(user, "brand new")

    def test_rules_for_proxmox_ve_apply(self):
        write_users(self.d, "ann@pam")
        ours, theirs = self.etc / "pam.d/storaged", self.etc / "pam.d/proxmox-ve-auth"
        theirs.write_text("auth required pam_succeed_if.so user != root\n" + ours.read_text())
        self.denied("PAM:", "root@pam")
        self.denied("PAM:", "ann@pam", "wrong")
        self.admitted("ann@pam")
        ours.write_text("account required pam_deny.so\n")
        self.denied("PAM:", "ann@pam")

    def hang(self):
        """Logins of root wait for the returned file to disappear."""
        gate, script, service = self.etc / "gate", self.etc / "hang", self.etc / "pam.d/storaged"
        gate.touch()
        script.write_text('echo "$PAM_USER $PAM_RHOST" >> /etc/asked; '
                          'while [ "$PAM_USER" = root -a -e /etc/gate -a -d /proc/$PPID ]; do sleep 0.2; done')
        service.write_text("auth required pam_exec.so /bin/sh /etc/hang\n" + service.read_text())
        (self.etc / "asked").touch()
        self.addCleanup(gate.unlink, missing_ok=True)
        return gate

    def asked(self):
        return (self.etc / "asked").read_text().splitlines()

    # Guarantee: access
    def test_a_hanging_module_and_a_full_queue(self):
        write_users(self.d, "ann@pam", "ann@pve")
        self.hang()
        with ThreadPoolExecutor(140) as pool:
            for _ in range(8 + 128 + 1):
                pool.submit(attempt, self.d, "root@pam", "guess")
            wait_until(lambda: "too many logins" in self.d.log and len(self.asked()) >= 8, "the queue is full")
            hanging = verifiers(self.d)
            self.admitted("ann@pve")
            ann = pool.submit(attempt, Https(self.d, source="127.0.0.7"), "ann@pam")
            wait_until(lambda: len(failures(self.d)) >= 2, "another guess is dropped")
            if start_time(hanging[0]):
                os.kill(hanging[0], signal.SIGKILL)
            self.assertEqual(ann.result().status, 200, "she gets the first free process")
            self.assertIn("ann 127.0.0.7", self.asked())
            self.d.stop()
        self.assertNotIn("can't start", self.d.log)
        self.assertEqual(failures(self.d, "failure"), [], "fail2ban would count those who waited")
        self.assertEqual([pid for pid in hanging if start_time(pid)], [])

    # Guarantee: access
    def test_a_hanging_module_is_given_up(self):
        gate = self.hang()
        refusal = self.refused(attempt(Https(self.d), "root@pam"), 401)  # the deadline for strangers must not close the connection first
        self.assertIn("PAM has not checked the password in time", refusal.message)
        [line] = failures(self.d, "unavailable")
        self.assertIn("no answer", line)
        gate.unlink()
        self.admitted("root@pam")


if __name__ == "__main__":
    main()
