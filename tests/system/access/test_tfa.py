#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""Second factors: TOTP and recovery keys, and tfa.cfg as Proxmox VE writes it."""
import base64
import hmac
import json
import os
import subprocess
import urllib.parse
from concurrent.futures import ThreadPoolExecutor

from tests.lib.api import openapi
from tests.lib.api.https import Https
from tests.lib.api.logins import KEY, PASSWORD, URI, LoginTest, attempt, failures, read, totp, write, write_users
from tests.lib.base.harness import BUILD, DEADLINE, main

FILE = "priv/tfa.cfg"
WEBAUTHN = {"id": "w", "description": "stick", "created": 1, "entry": {"cred_id": [1, 2], "cred": {"key": {"EC_EC2": {"x": [3]}}}, "counter": 7}}
RECOVERY_KEY = "0123-4567-89ab-cdef"
RECOVERY = {"secret": "00112233aabbccdd", "entries": [None, hmac.new(b"00112233aabbccdd", RECOVERY_KEY.encode(), "sha256").hexdigest()], "created": 1}


def entry(uri=URI, **more):
    return {"id": "t", "created": 1, "entry": uri, **more}


class SecondFactor(LoginTest):
    def give(self, **factors):
        write(self.d, FILE, json.dumps({"users": {"ann@pve": factors}}))

    def stored(self):
        return json.loads(read(self.d, FILE))["users"].get("ann@pve")

    def test_two_steps(self):
        self.give(totp=[entry()], recovery=RECOVERY, webauthn=[WEBAUTHN])
        self.denied("wrong password", password="wrong", otp=totp(self.now()))
        first = attempt(self.d)
        self.assertIn(b'"NeedTFA":1', first.body)
        self.assertNotIn("cap", first.data)
        half = first.data["ticket"]
        self.assertEqual(json.loads(urllib.parse.unquote(half.split(":")[1].removeprefix("!tfa!"))), {"totp": True, "recovery": [1]})
        self.denied("ticket is invalid", password=half)
        self.denied("second factor is missing", path="/", privs="Sys.Audit")
        self.denied("tfa-challenge", "bob@pve", "totp:" + totp(self.now()), tfa_challenge=half)
        for response in ("", "totp:", PASSWORD, "webauthn:{}", "recovery:"):
            self.denied("wrong", password=response, tfa_challenge=half)
        ticket = self.admitted(password="totp:" + totp(self.now()), tfa_challenge=half)["ticket"]
        self.admitted(password=ticket)
        self.denied("tfa-challenge", password="recovery:" + RECOVERY_KEY, tfa_challenge=ticket)
        self.set_clock(601)
        self.denied("tfa-challenge", password="recovery:" + RECOVERY_KEY, tfa_challenge=half)

    # Guarantee: access
    def test_codes_and_keys_work_once_and_the_rest_of_the_file_is_kept(self):
        ann = {"totp": [entry(future=1)], "recovery": RECOVERY, "webauthn": [WEBAUTHN]}
        file = {"webauthn": {"rp": "pve"}, "users": {"ann@pve": ann, "eve@pve": {"yubico": [entry("cccccc")]}}}
        write(self.d, FILE, json.dumps(file))
        now = self.now() + 30
        for otp in ("totp:" + totp(now), "recovery:" + RECOVERY_KEY):
            with ThreadPoolExecutor(4) as pool:
                self.assertEqual(sorted(pool.map(lambda _: attempt(self.d, otp=otp).status, range(4))), [200, 401, 401, 401])
        ann["totp"][0]["entry"] = {"totp": URI, "last-count": int(now) // 30}
        ann["recovery"] = {**RECOVERY, "entries": [None, None]}
        self.assertEqual(json.loads(read(self.d, FILE)), file)
        self.d.stop()
        self.start_daemon()
        self.denied("used before", otp=totp(now))

    def test_the_code_that_added_an_authenticator_is_used_up(self):
        now = self.now()
        self.d.post("/access/tfa/ann@pve", type="totp", totp=URI, value=totp(now))
        self.denied("used before", otp=totp(now))
        self.admitted(otp=totp(now + 30))

    def test_recovery_keys_go_with_the_last_authenticator(self):
        self.give(totp=[entry(), entry(id="u")], recovery=RECOVERY)
        self.d.delete("/access/tfa/ann@pve/t")
        self.assertIn("recovery", self.stored())
        self.d.delete("/access/tfa/ann@pve/u")
        self.assertNotIn("NeedTFA", self.admitted())

    def test_algorithms_digits_and_window(self):
        for key, digits, algorithm in ((KEY, 8, "SHA256"), (KEY * 4, 7, "SHA512"), (KEY[:25] + "7", 6, "SHA1")):
            self.give(totp=[entry(f"otpauth://totp/a?secret={key}&digits={digits}&algorithm={algorithm}&period=60")])
            for shift in (-120, 180):
                self.denied("wrong TOTP", otp=totp(self.now() + shift, key, 60, digits, algorithm))
            self.admitted(otp=totp(self.now(), key, 60, digits, algorithm))

    # Guarantee: access
    def test_totp_is_locked_after_eight_wrong_codes(self):
        self.give(totp=[entry()], recovery=RECOVERY)
        for shift, unlock in ((0, lambda: self.d.pvesm("user", "tfa", "unlock", "ann@pve")),
                              (30, lambda: self.admitted(otp="recovery:" + RECOVERY_KEY))):
            with ThreadPoolExecutor(20) as pool:
                list(pool.map(lambda _: attempt(self.d, otp="1"), range(20)))
            self.assertEqual(sum("wrong TOTP" in line for line in failures(self.d)[-20:]), 8)
            self.denied("locked", otp=totp(self.now() + shift))
            self.assertIs(self.stored()["totp-locked"], True)
            openapi.check("GET", "/access/tfa", self.d.request("GET", "/access/tfa").json)
            self.assertIn("ann@pve (locked):", self.d.pvesm("user", "tfa", "list").out)
            unlock()
            self.admitted(otp=totp(self.now() + shift))

    def test_a_hundred_failures_lock_all_factors_for_an_hour(self):
        self.give(recovery=RECOVERY)
        half = attempt(self.d).data["ticket"]
        for _ in range(100):
            self.denied("wrong recovery key", password="recovery:0", tfa_challenge=half)
        self.set_clock(3400)
        self.denied("locked", otp="recovery:" + RECOVERY_KEY)
        self.set_clock(3601)
        self.admitted(otp="recovery:" + RECOVERY_KEY)

    # Guarantee: access
    def test_what_cannot_be_checked_admits_nobody(self):
        for factors in ({"webauthn": [WEBAUTHN]}, {"u2f": [WEBAUTHN]}, {"yubico": [entry("cccc")]}, {"future": {}},
                        {"totp": [entry("otpauth://totp/a?secret=")]},
                        {"recovery": {**RECOVERY, "entries": [None]}}, {"webauthn": [WEBAUTHN], "totp": [entry(enable=False)]}):
            self.give(**factors)
            self.denied("no usable")
            self.denied("wrong", otp=totp(self.now()))
        self.give(webauthn=[{**WEBAUTHN, "enable": False}])
        self.admitted()
        write(self.d, FILE, "ann@pve:u2f:e30=\n")
        self.denied("no usable")
        self.admitted("bob@pve")
        self.assertIn("Proxmox VE 6", self.d.request("POST", "/access/tfa/bob@pve", {"type": "recovery"}).message)
        for text in ('{"users":{"ann@pve":{"totp":[', '{"users":[]}', '{"users":{"ann@pve":1}}', "rubbish", "\0\0\0"):
            write(self.d, FILE, text)
            self.unavailable("damaged")
            self.refused(self.d.request("POST", "/access/tfa/bob@pve", {"type": "recovery"}), 500)
            self.assertEqual(read(self.d, FILE), text)

    def test_a_realm_may_require_a_factor(self):
        self.d.pvesm("realm", "modify", "pve", "--tfa", "type=oath,digits=8,step=60")
        self.denied("no usable")
        for old_key, key in ((KEY[:16], KEY[:16]), ("v2-0x" + base64.b32decode(KEY).hex(), KEY)):
            write(self.d, "user.cfg", f"user:ann@pve:1:0:::::{old_key}:\n")
            code = totp(self.now(), key, 60, 8)
            self.admitted(otp=code)
            self.denied("used before", otp=code)
        write(self.d, "domains.cfg", "pve: pve\n\ttfa type=yubico,id=1,key=k\n")
        self.give(totp=[entry()])
        self.denied("no usable")
        self.denied("wrong", otp=totp(self.now()))

    def test_users_manage_their_own_factors(self):
        self.d.post("/access/tfa/bob@pve", type="recovery")
        ann, path = Https(self.d), "/access/tfa/ann@pve"
        ann.login("ann@pve", PASSWORD)
        new = {"type": "totp", "totp": URI, "value": totp(self.now() + 30), "password": PASSWORD}
        self.refused(ann.request("POST", path, {"type": "recovery"}), 400, "password")
        self.refused(ann.request("POST", path, {**new, "value": "1"}), 400, "value")
        for uri in (URI + "&image=x", URI + "&", URI.replace(KEY, KEY.lower()), URI.replace("=30", "=0"), KEY):
            self.refused(ann.request("POST", path, {**new, "totp": uri}), 400, "totp")
        self.refused(ann.request("GET", "/access/tfa/bob@pve"), 403)
        self.refused(ann.request("DELETE", "/access/tfa/bob@pve/recovery", {"password": PASSWORD}), 403)
        self.refused(ann.request("PUT", "/access/users/ann@pve/unlock-tfa"), 403)
        path += "/" + ann.post(path, **new)["id"]
        self.assertIn("user:ann@pve:1:0:::::x:", read(self.d, "user.cfg"))
        self.assertEqual([row["userid"] for row in ann.get("/access/tfa")], ["ann@pve"])
        ann.put(path, enable=0, description="phone", password=PASSWORD)
        self.assertIs(self.stored()["totp"][0]["enable"], False)
        openapi.check("GET", path, ann.request("GET", path).json)
        self.assertEqual(ann.get(path)["description"], "phone")
        self.admitted()
        ann.delete(path, password=PASSWORD)
        self.assertIsNone(self.stored())
        self.assertIn("user:ann@pve:1:0::::::", read(self.d, "user.cfg"))
        write_users(self.d, "ann@pve", more="acl:1:/:ann@pve:Administrator:\n")
        self.refused(ann.request("POST", "/access/tfa/root@pam", new), 403)

    def test_pvesm(self):
        with subprocess.Popen([os.path.join(BUILD, "pvesm"), "user", "tfa", "add", "ann@pve", "--type", "totp"], env=self.d.env, text=True,
                              stdin=subprocess.PIPE, stderr=subprocess.PIPE, start_new_session=True) as p:
            key = p.stderr.readline().strip().split("secret=")[1]
            self.assertEqual(p.communicate(totp(self.now(), key), DEADLINE)[1], "")
        keys = self.d.pvesm("user", "tfa", "add", "ann@pve", "--type", "recovery").lines
        self.assertEqual(len(set(keys)), 10)
        self.assertNotIn(keys[0], read(self.d, FILE))
        self.cli_refused(self.d.pvesm("user", "tfa", "add", "ann@pve", "--type", "recovery", check=False), text="already has")
        self.admitted(otp=totp(self.now() + 30, key))
        self.admitted(otp="recovery:" + keys[9])
        self.assertEqual([line.split()[0] for line in self.d.pvesm("user", "tfa", "list", "ann@pve").lines], ["Type", "totp", "recovery"])
        self.cli_refused(self.d.pvesm("user", "tfa", "delete", "ann@pve", "--id", "none", check=False), text="does not exist")
        self.d.pvesm("user", "tfa", "delete", "ann@pve")
        self.admitted()


if __name__ == "__main__":
    main()
