#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""A ticket belongs to a person, not to a name: it ends with the user, whoever changes the files."""
from pathlib import Path

from tests.lib.api.https import Https
from tests.lib.api.logins import PASSWORD, LoginTest, attempt, read, write, write_users
from tests.lib.base.harness import main, run, wait_until

SESSIONS, ENDED = "priv/storaged/sessions", "since this login"


class Sessions(LoginTest):
    def status(self, ticket):
        return Https(self.d).request("GET", "/version", headers={"Cookie": f"PVEAuthCookie={ticket}"}).status

    def has_ended(self, ticket, password=PASSWORD):
        """Also checks that the user of that name can log in at once."""
        new = self.admitted(password=password)["ticket"]
        self.assertEqual((self.status(ticket), self.status(new)), (401, 200))
        self.denied(ENDED, password=ticket)
        return self.admitted(password=new)["ticket"]

    def restart(self, while_stopped=lambda: None):
        self.d.stop()
        while_stopped()
        self.start_daemon()

    def suspend(self, user="ann@pve"):
        for enable in 0, 1:
            self.d.put(f"/access/users/{user}", enable=enable)

    def test_a_namesake_gets_neither_tickets_nor_tokens(self):
        ticket, other = self.admitted()["ticket"], self.admitted("bob@pve")["ticket"]
        secret = self.d.post("/access/users/ann@pve/token/ci")["value"]
        self.d.delete("/access/users/ann@pve")
        self.d.post("/access/users", userid="ann@pve", password=PASSWORD)
        write(self.d, "user.cfg", read(self.d, "user.cfg") + "token:ann@pve!ci:0:0::\n")
        self.assertEqual(Https(self.d, token=f"ann@pve!ci={secret}").request("GET", "/version").status, 401)
        new = self.has_ended(ticket)
        self.restart()
        self.assertEqual([self.status(t) for t in (ticket, new, other)], [401, 200, 200])

    def test_disabling_ends_them_each_time(self):
        ticket = self.admitted()["ticket"]
        for _ in range(3):
            self.suspend()
            ticket = self.has_ended(ticket)

    def test_a_new_password_ends_them(self):
        ticket, other = self.admitted()["ticket"], self.admitted("bob@pve")["ticket"]
        self.d.put("/access/password", userid="ann@pve", password="brand new")
        new = self.has_ended(ticket, "brand new")
        self.restart()
        self.assertEqual([self.status(t) for t in (ticket, new, other)], [401, 200, 200])

    def test_a_logout_ends_the_tickets_of_one_session(self):
        tickets = []
        for shift in range(0, 30, 10):
            self.set_clock(shift)
            tickets.append(self.admitted())
        earlier, other, last = (answer["ticket"] for answer in tickets)
        headers = {"Cookie": f"PVEAuthCookie={last}", "CSRFPreventionToken": tickets[2]["CSRFPreventionToken"]}
        self.refused(Https(self.d).request("DELETE", "/access/ticket", {"earlier": "soon"}, headers=headers), 400, "earlier")
        reply = Https(self.d).request("DELETE", "/access/ticket", {"earlier": int(earlier.split(":")[2], 16)}, headers=headers)
        self.assertEqual(reply.status, 200)
        new = self.admitted()["ticket"]
        self.denied("logged out", password=last)
        for _ in range(2):
            self.assertEqual([self.status(t) for t in (earlier, last, other, new)], [401, 401, 200, 200])
            self.restart()

    def test_other_changes_keep_them(self):
        ticket = self.admitted()["ticket"]
        self.d.put("/access/users/ann@pve", comment="new", enable=1)
        write(self.d, "user.cfg", "user:ann@pve:1:0::::::\n")
        self.assertEqual(self.status(ticket), 200)
        self.restart()
        self.assertEqual(self.status(ticket), 200)

    def test_edits_by_others_are_noticed_without_a_request(self):
        for line in "", "user:ann@pve:0:0::::::\n":
            ticket, before = self.admitted()["ticket"], read(self.d, SESSIONS)
            write(self.d, "user.cfg", line)
            wait_until(lambda: read(self.d, SESSIONS) != before, "the edit is noticed")
            self.restart(lambda: write_users(self.d, "ann@pve"))
            self.has_ended(ticket)

    def test_a_user_is_replaced_while_storaged_is_stopped(self):
        ticket = self.admitted()["ticket"]
        self.restart(lambda: write(self.d, "priv/shadow.cfg", f"ann:{run('openssl', 'passwd', '-5', 'another one').out.strip()}:\n"))
        self.has_ended(ticket, "another one")

    def test_tickets_of_a_release_without_the_file(self):
        ticket, other = self.admitted()["ticket"], self.admitted("bob@pve")["ticket"]
        self.restart(Path(self.root, "etc/pve", SESSIONS).unlink)
        self.suspend()
        self.has_ended(ticket)
        self.assertEqual(self.status(other), 200)

    def test_a_challenge_ends_too(self):
        keys = self.d.post("/access/tfa/ann@pve", type="recovery")["recovery"]
        challenge = attempt(self.d).data["ticket"]
        self.suspend()
        self.denied(ENDED, password="recovery:" + keys[0], tfa_challenge=challenge)
        self.admitted(password="recovery:" + keys[0], tfa_challenge=attempt(self.d).data["ticket"])

    def test_a_wrong_clock_locks_nobody_out_and_old_lines_go(self):
        self.set_clock(86400)
        self.suspend()
        self.set_clock(0)
        self.assertEqual(self.status(self.admitted()["ticket"]), 200)
        self.d.delete("/access/users/ann@pve")
        self.assertIn("ann@pve", read(self.d, SESSIONS))
        self.set_clock(3 * 3600)
        self.admitted("bob@pve")
        self.assertNotIn("ann@pve", read(self.d, SESSIONS))


if __name__ == "__main__":
    main()
