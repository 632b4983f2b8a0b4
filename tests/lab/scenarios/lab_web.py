#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""The web interface on three nodes with a LUN, NFS and Ceph. The story is web/tests/lab.test.ts; this is its stage."""
import json
import os
import ssl
import time
import urllib.error
import urllib.parse
import urllib.request

from tests.lab.labkit import ceph, cluster, web
from tests.lib.base.harness import main
from tests.lib.lab.labcase import LabCase
from tests.lib.web.browser import needs_browser, run_scenario

ADMIN = "admin@pve"
PASSWORD = os.urandom(8).hex()

# A stream that announces 64 MiB and stalls after 16.
STALLED_STREAM = r"printf '\0\0\0\4\0\0\0\0'; head -c 16M /dev/zero; sleep 3600"


@needs_browser
class Web(LabCase):
    KIND = "web"
    UP = ("--nodes", "3", "--luns", "1", "--lock", "none", "--cluster", "--nfs", "--ceph", "--storaged")

    def client(self, n, user):
        """Logs in on node n; returns a function that makes a request there."""
        context = ssl.create_default_context(cadata=self.must(n, "cat /var/lib/storaged/https/ca.crt"))
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=context))
        base = web.forward(self.lab, n) + "/api2/json"

        def call(method, path, **params):
            with opener.open(urllib.request.Request(base + path, urllib.parse.urlencode(params).encode(), method=method), timeout=120) as reply:
                return json.load(reply)["data"]
        login = call("POST", "/access/ticket", username=user, password=PASSWORD)
        opener.addheaders = [("Cookie", "PVEAuthCookie=" + login["ticket"]), ("CSRFPreventionToken", login["CSRFPreventionToken"])]
        return call

    def status_of(self, user, method, path):
        try:
            self.client(1, user)(method, path)
        except urllib.error.HTTPError as e:
            return e.code
        return 200

    def set_content(self, n, storage, content):
        """Returns when the request was sent, in milliseconds since the epoch."""
        call = self.client(n, ADMIN)
        sent = time.time() * 1000
        call("PUT", f"/storage/{storage}", content=content)
        return sent

    def begin_import(self, n, volume):
        script = f"{{ {STALLED_STREAM}; }} | pvesm import {volume} raw+size -"
        self.must(n, "cat > /run/import; setsid sh /run/import > /run/import.log 2>&1 < /dev/null &", stdin=script.encode())

    def applications(self, pool):
        return list(ceph.command(self.lab, {"prefix": "osd pool application get", "pool": pool})[0])

    def setUp(self):
        for user, role in ((ADMIN, "Administrator"), ("auditor@pve", "PVEAuditor")):
            self.must(1, f"pvesm user add {user} --password {PASSWORD} && pvesm acl modify / --users {user} --roles {role}")
        self.must(1, "cat /share/ceph/ceph.conf > /etc/pve/ceph.conf")
        ceph.command(self.lab, {"prefix": "osd pool create", "pool": "kube", "pg_num": 8})
        ceph.client(self.lab, "image-create", "kube", "vm-400-disk-0", "64")

    def test_a_day_in_the_browser(self):
        controls = {f.__name__: f for f in (self.fault, self.status_of, self.set_content, self.begin_import, self.applications)}
        controls.update(on=self.must, restart=lambda n, faults="": cluster.restart_storaged(self.lab, n, faults=faults))
        run_scenario("lab", web.forward(self.lab, 1), ADMIN, PASSWORD, controls)


if __name__ == "__main__":
    main()
