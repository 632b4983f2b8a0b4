# SPDX-License-Identifier: GPL-2.0-or-later
"""Users with given roles, and HTTPS clients that act as them."""
import os

from tests.lib.api.https import HTTPS_ARGS, Https
from tests.lib.base.harness import DaemonTest

SECRET = "0f0e0d0c-1111-2222-3333-444455556666"
PASSWORD = "correct horse"


def append(daemon, name, text):
    with open(os.path.join(daemon.root, "etc/pve", name), "a", encoding="utf-8") as f:
        f.write(text)


def account(daemon, name, *acls, propagate=1):
    """Adds NAME@pve with ACLs such as "/storage/a PVEAuditor". The client uses a token with all of the user's privileges."""
    lines = [f"user:{name}@pve:1:0::::::", f"token:{name}@pve!all:0:0::"]
    lines += [f"acl:{propagate}:{path}:{name}@pve:{roles}:" for path, roles in map(str.split, acls)]
    append(daemon, "user.cfg", "\n".join(lines) + "\n")
    append(daemon, "priv/token.cfg", f"{name}@pve!all {SECRET}\n")
    return Https(daemon, token=f"{name}@pve!all={SECRET}")


class AccessTest(DaemonTest):
    daemon_args = HTTPS_ARGS

    def account(self, name, *acls, **more):
        return account(self.d, name, *acls, **more)

    def logged_in(self, name, *acls):
        """Like account(), but the client has a ticket."""
        self.d.post("/access/users", userid=f"{name}@pve", password=PASSWORD)
        for path, roles in map(str.split, acls):
            self.d.put("/access/acl", path=path, roles=roles, users=f"{name}@pve")
        client = Https(self.d)
        client.login(f"{name}@pve", PASSWORD)
        return client

    def token(self, user, name, **options):
        data = self.d.post(f"/access/users/{user}/token/{name}", **options)
        return Https(self.d, token=f"{data['full-tokenid']}={data['value']}")

    def denied(self, client, method, url, params=None, text="Permission check failed"):
        self.assertIn(text, self.refused(client.request(method, url, params), 403).message)

    def cluster_file(self, name="user.cfg"):
        with open(os.path.join(self.root, "etc/pve", name), encoding="utf-8") as f:
            return f.read()
