# SPDX-License-Identifier: GPL-2.0-or-later
"""What the tests of logins share. They use the Unix socket for most refusals, because HTTPS delays each by 3 s."""
import base64
import hmac
import os
import re
import time
from pathlib import Path

from tests.lib.api.https import HTTPS_ARGS
from tests.lib.base.harness import IS_ASAN, IS_ROOT, REPO, DaemonTest, as_unit, children_of, run

SANDBOX = as_unit("storaged") if IS_ROOT and not IS_ASAN else []  # LeakSanitizer needs ptrace
PASSWORD = "Hello world!"
HASH = "$5$abcdefgh$QohcF7QwIaa385DT5GzqHwNlO583.hkCNgp9Vkr/uNC"  # by openssl passwd -5
SECRET = "0f0e0d0c-1111-2222-3333-444455556666"
KEY = "GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ"
URI = f"otpauth://totp/Proxmox%20VE:ann%40pve?secret={KEY}&digits=6&algorithm=SHA1&period=30&issuer=Proxmox%20VE"


def totp(now, key=KEY, period=30, digits=6, algorithm="sha1"):
    """RFC 6238, without liboath."""
    mac = hmac.digest(base64.b32decode(key + "=" * (-len(key) % 8)), (int(now) // period).to_bytes(8, "big"), algorithm)
    return f"{int.from_bytes(mac[mac[-1] & 15:][:4], 'big') & 0x7fffffff:010d}"[-digits:]


def read(daemon, name):
    return Path(daemon.root, "etc/pve", name).read_text()


def write(daemon, name, text):
    path = Path(daemon.root, "etc/pve", name)
    path.parent.mkdir(exist_ok=True)
    path.with_suffix(".new").write_text(text)
    path.with_suffix(".new").replace(path)


def write_users(daemon, *users, more=""):
    """Those of realm pve get PASSWORD."""
    write(daemon, "user.cfg", "".join(f"user:{user}:1:0::::::\n" for user in users) + more)
    write(daemon, "priv/shadow.cfg", "".join(f"{user[:-4]}:{HASH}:\n" for user in users if user.endswith("@pve")))


def attempt(client, username="ann@pve", password=PASSWORD, **more):
    more = {name.replace("_", "-"): value for name, value in more.items()}
    return client.request("POST", "/access/ticket", {"username": username, "password": password, **more})


def failures(daemon, kind="failure|unavailable"):
    return re.findall(rf"^.*authentication (?:{kind}); rhost=.*$", daemon.log, re.M)


def verifiers(daemon):
    return [pid for pid, command in children_of(daemon.pid) if "storaged-login" in command]


class LoginChecks:
    def admitted(self, *args, on=None, **more):
        reply = attempt(on or self.d, *args, **more)
        self.assertEqual(reply.status, 200, failures(on or self.d)[-1:])
        self.assertNotIn("NeedTFA", reply.data)
        return reply.data

    def denied(self, reason, *args, on=None, kind="failure", **more):
        """The caller learns nothing, and the log gets one line with the reason."""
        d = on or self.d
        before = len(failures(d))
        reply = attempt(d, *args, **more)
        self.assertEqual((reply.status, reply.data, reply.message), (401, None, "authentication failure"))
        [line] = failures(d)[before:]
        self.assertIn(reason, line)
        self.assertIn(f"authentication {kind};", line)

    def unavailable(self, *args, **more):
        """Like denied(), but with a line that fail2ban does not count."""
        self.denied(*args, kind="unavailable", **more)


class LoginTest(LoginChecks, DaemonTest):
    daemon_args = HTTPS_ARGS
    shift = 0

    def setUp(self):
        super().setUp()
        write_users(self.d, "ann@pve", "bob@pve")

    def now(self):
        return time.time() + self.shift

    def set_clock(self, shift):
        """Shifts the daemon's time of day. The first call restarts it."""
        shim, offset = Path(self.tmp, "clock.so"), Path(self.tmp, "clock")
        self.shift = shift
        offset.write_text(str(shift))
        if not shim.exists():
            run("cc", "-shared", "-fPIC", "-o", shim, os.path.join(REPO, "tests/lib/base/clock.c"))
            self.d.stop()
            self.start_daemon(env={"LD_PRELOAD": str(shim), "CLOCK_WRONG_BY": str(offset), "ASAN_OPTIONS": "verify_asan_link_order=0"})
