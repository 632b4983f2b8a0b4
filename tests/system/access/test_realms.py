#!/usr/bin/python3
# SPDX-License-Identifier: GPL-2.0-or-later
"""domains.cfg, and LDAP realms against a real slapd."""
import os
import socket
import subprocess
from pathlib import Path

from tests.lib.api import openapi
from tests.lib.api.logins import PASSWORD, SANDBOX, LoginTest, read, write, write_users
from tests.lib.api.ranged import RangedDirectory
from tests.lib.base.harness import die_with_parent, main, needs_program, run, wait_until

BASE = "dc=example,dc=test"
OFFICE = {"realm": "office", "type": "ldap", "server1": "127.0.0.1", "base_dn": BASE, "user_attr": "uid"}
FOREIGN = "# a note\nopenid: sso\n\tclient-key hush\n\tdefault 1\n\nldap: old\n\tbase_dn o=x\n\tserver1 127.0.0.1\n\tuser_attr uid\n\tfuture 1\n"


class Realms(LoginTest):
    def test_changes_keep_unknown_content(self):
        write(self.d, "domains.cfg", FOREIGN)
        self.d.pvesm("realm", "add", "corp", "--type", "ad", "--server1", "::1", "--domain", "example.test", "--password", "hush", "--port", "3268",
                     "--comment", "Büro: 100%", "--default")
        kept = FOREIGN.replace("\tdefault 1\n", "")
        self.assertEqual(read(self.d, "domains.cfg"),
                         kept + "\nad: corp\n\tcomment B%C3%BCro%3A 100%25\n\tdefault 1\n\tdomain example.test\n\tport 3268\n"
                                "\tserver1 ::1\n\tmode ldap+starttls\n\tverify 1\n\n")
        self.assertEqual(read(self.d, "priv/realm/corp.pw"), "hush")
        self.assertIn({"realm": "corp", "type": "ad", "comment": "Büro: 100%", "default": 1}, self.d.get("/access/domains"))
        for path in ("/access/domains", "/access/domains/corp", "/access/domains/sso"):
            reply = self.d.request("GET", path)
            openapi.check("GET", path, reply.json)
            self.assertNotIn(b"hush", reply.body)
        self.assertRegex(self.d.pvesm("realm", "list").out, r"corp +ad +1 +Büro")
        self.assertRegex(self.d.pvesm("realm", "show", "corp").out, r"port: +3268")
        self.d.pvesm("realm", "modify", "old", "--port", "1", "--verify", "--digest", self.d.get("/access/domains/old")["digest"])
        self.d.pvesm("realm", "modify", "old", "--delete", "port")
        self.d.pvesm("realm", "delete", "corp")
        self.assertEqual(read(self.d, "domains.cfg"), kept + "\tverify 1\n\n")
        self.assertEqual(os.listdir(os.path.join(self.root, "etc/pve/priv/realm")), [])

    def test_a_new_realm_is_protected_and_doctor_names_the_others(self):
        write(self.d, "domains.cfg", FOREIGN)
        for name, given, mode, verify in (("new", {}, "ldaps", 1), ("plain", {"mode": "ldap"}, "ldap", None),
                                          ("tls", {"port": 389}, "ldap+starttls", 1), ("trusting", {"verify": 0}, "ldaps", 0),
                                          ("legacy", {"secure": 1}, None, 1)):
            self.assertEqual(self.d.request("POST", "/access/domains", {**OFFICE, "realm": name, **given}).status, 200)
            realm = self.d.get("/access/domains/" + name)
            self.assertEqual((realm.get("mode"), realm.get("verify")), (mode, verify), name)
        unsafe = [row["object"] for row in self.d.get("/cluster/doctor") if row["code"] == "REALM_UNSAFE"]
        self.assertEqual(sorted(unsafe), ["old", "plain", "trusting"])

    def test_ignored_lines_are_logged(self):
        write(self.d, "domains.cfg", "pve: pve\n\n\ttfa type=oath\n")
        self.d.get("/access/domains")
        self.assertIn("domains.cfg:3: line 'tfa type=oath' is in no section", self.d.log)

    def test_bad_input_changes_nothing(self):
        write(self.d, "domains.cfg", FOREIGN)
        before = self.state()
        for key, value in (("realm", "../x"), ("realm", "a"), ("realm", "pve"), ("realm", "old"), ("type", "pam"), ("server1", "ldap://localhost"),
                           ("server1", "localhost:389"), ("base_dn", ""), ("user_attr", "uid)(x"), ("comment", "a\n\tverify 0"), ("domain", "x"),
                           ("tfa", "type=yubico"), ("capath", "ca.pem"), ("sync_attributes", "shoe=size"), ("sync-defaults-options", "scope=all"),
                           ("base_dn", "ou=a\xa0b,dc=x")):
            self.refused(self.d.request("POST", "/access/domains", {**OFFICE, "password": "hush", key: value}), 400, key)
        for method, path, params, status, key in (
                ("PUT", "old", {"delete": "server1"}, 400, "server1"), ("PUT", "old", {"delete": "type"}, 400, "delete"),
                ("PUT", "old", {"digest": "0", "port": 1}, 409, "digest"), ("PUT", "pam", {"port": 1}, 400, "port"),
                ("PUT", "none", {}, 404, "realm"),
                ("DELETE", "pve", {}, 400, "realm"), ("POST", "pve/sync", {"scope": "both"}, 400, "realm"), ("POST", "old/sync", {}, 400, "scope"),
                ("POST", "old/sync", {"scope": "both", "remove-vanished": "all"}, 400, "remove-vanished")):
            self.refused(self.d.request(method, "/access/domains/" + path, params), status, key)
        self.assertEqual(self.state(), before)

    # Guarantee: access
    def test_sync_reads_a_large_group_in_ranges(self):
        server = self.enterContext(RangedDirectory(3100))
        self.d.post("/access/domains", realm="corp", type="ad", server1="127.0.0.1", port=server.server_address[1], domain="corp", mode="ldap")
        self.d.done(self.d.post("/access/domains/corp/sync", scope="both"))
        self.assertEqual(len(self.d.get("/access/groups/all-corp")["members"]), 3100)
        synced, server.skips = read(self.d, "user.cfg"), 1
        self.assertIn("only some members", self.d.wait_task(self.d.post("/access/domains/corp/sync", scope="both"))["exitstatus"])
        self.assertEqual(read(self.d, "user.cfg"), synced)


def person(cn, uid, more=""):
    return f"dn: cn={cn},{BASE}\nobjectClass: inetOrgPerson\ncn: {cn}\nsn: Müller\nuid: {uid}\nuserPassword: {PASSWORD}\n{more}\n"


def group(cn, *members):
    return f"dn: cn={cn},{BASE}\nobjectClass: groupOfNames\ncn: {cn}\n" + "".join(f"member: CN={m}, {BASE}\n" for m in members) + "\n"


def listens(port):
    with socket.socket() as s:
        return s.connect_ex(("127.0.0.1", port)) == 0


@needs_program("slapd")
class Ldap(LoginTest):
    def start_daemon(self, **kwargs):
        leaks = Path(self.tmp, "leaks")
        leaks.write_text("leak:gnutls_priority_init\n")  # libldap loses its default when it is given cipher suites
        return super().start_daemon(wrapper=SANDBOX, env={"LSAN_OPTIONS": f"suppressions={leaks}"}, **kwargs)

    def reserve_port(self):
        """Bound but not listening, so that only slapd can take it."""
        s = self.enterContext(socket.socket())
        s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        s.bind(("127.0.0.1", 0))
        return s.getsockname()[1]

    def certificate(self, name):
        path = Path(self.tmp, name, "cert.pem")
        path.parent.mkdir()
        run("openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", f"/CN={name}",
            "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", f"{self.tmp}/{name}.key", "-out", path)
        return path

    def serve(self, entries="", settings=""):
        """Starts slapd, and adds the realm "office" for it."""
        self.port, self.tls_port = self.reserve_port(), self.reserve_port()
        config = Path(self.tmp, "slapd.conf")
        config.write_text("".join(f"include /etc/ldap/schema/{name}.schema\n" for name in ("core", "cosine", "inetorgperson")) +
                          f"modulepath /usr/lib/ldap\nmoduleload back_mdb\nallow bind_anon_dn\n{settings}\n"
                          f"database mdb\nsuffix {BASE}\ndirectory {self.tmp}\ndbnosync\naccess to * by users read by * auth\n")
        entries = (f"dn: {BASE}\nobjectClass: domain\ndc: example\n\n"
                   f"dn: cn=reader,{BASE}\nobjectClass: person\ncn: reader\nsn: r\nuserPassword: hush\n\n" +
                   person("Ann", "ann", "mail: ann@example.test\n") + person("Bob", "bob", "mail: a:b\n") + entries)
        run("slapadd", "-q", "-f", config, stdin=entries.encode())
        urls = f"ldap://127.0.0.1:{self.port} ldaps://127.0.0.1:{self.tls_port} ldaps://127.0.0.3:{self.tls_port}".split()
        self.slapd = subprocess.Popen(["slapd", "-d", "0", "-f", config, "-h", " ".join(urls if "TLS" in settings else urls[:1])],
                                      preexec_fn=die_with_parent)
        self.addCleanup(self.slapd.wait)
        self.addCleanup(self.slapd.kill)
        wait_until(lambda: listens(self.port), "slapd listens")
        options = {**OFFICE, "mode": "ldap", "port": self.port, "bind_dn": f"cn=reader,{BASE}", "password": "hush", "check-connection": 1}
        self.d.pvesm("realm", "add", options.pop("realm"), *(f"--{key}={value}" for key, value in options.items()))
        write_users(self.d, "ann@office")

    def modify(self, *args, check=True):
        return self.d.pvesm("realm", "modify", "office", *args, check=check)

    def sync(self, *args):
        self.d.pvesm("realm", "sync", "office", *args)
        return read(self.d, "user.cfg")

    def test_login(self):
        self.serve(person("One", "twin") + person("Two", "twin"))
        write_users(self.d, "ann@office", "an*@office", "twin@office")
        self.admitted("ann@office")
        self.denied("wrong password", "ann@office", "wrong")
        self.denied("empty password", "ann@office", "")  # this server would accept it
        self.denied("0 entries", "an*@office")
        self.denied("2 entries", "twin@office")
        self.denied("not exist", "bob@office")
        self.denied("not exist", "ANN@office")
        self.modify("--case-sensitive", "0")
        self.assertEqual(self.admitted("ANN@office")["username"], "ann@office")
        self.cli_refused(self.d.pvesm("passwd", "ann@office", "--password", PASSWORD, check=False), text="its server")
        self.cli_refused(self.modify("--password", "wrong", "--check-connection", check=False), text="refuses the password")
        self.admitted("ann@office")
        self.modify("--delete", "password")
        self.unavailable("no password", "ann@office")
        write(self.d, "priv/ldap/office.pw", "hush\n")
        self.admitted("ann@office")
        write_users(self.d, "ann@office", "Ann@office")
        self.denied("only in case", "ann@office")

    def test_active_directory_binds_as_user_at_domain(self):
        """slapd only takes DNs, so user and domain are chosen to make one."""
        self.serve(person("eve@corp", "eve"))
        self.d.post("/access/domains", realm="corp", type="ad", server1="127.0.0.1", port=self.port, domain=f"corp,{BASE}", mode="ldap")
        write_users(self.d, "cn=eve@corp")
        self.admitted("cn=eve@corp")
        self.denied("refuses the password", "cn=eve@corp", "wrong")

    # Guarantee: access
    def test_tls_and_second_server(self):
        ours, other = self.certificate("ours"), self.certificate("other")
        self.serve(settings=f"TLSCertificateFile {ours}\nTLSCertificateKeyFile {self.tmp}/ours.key")
        for mode, port in (("ldap+starttls", self.port), ("ldaps", self.tls_port)):
            self.modify("--mode", mode, "--port", port, "--verify", "--capath", other)
            self.unavailable("certificate", "ann@office")
            self.modify("--delete", "capath")
            self.unavailable("ldap", "ann@office")
            self.modify("--verify", "0")
            self.admitted("ann@office")
            self.modify("--verify", "--capath", ours, "--sslversion", "tlsv1_3")
            self.admitted("ann@office")
        run("openssl", "rehash", ours.parent)
        self.modify("--capath", ours.parent)
        self.admitted("ann@office")
        self.modify("--server1", "127.0.0.3")  # the same server, under a name that its certificate lacks
        self.unavailable("certificate", "ann@office")
        with socket.create_server(("127.0.0.2", self.tls_port)):  # never answers
            self.modify("--server1", "127.0.0.2", "--server2", "127.0.0.1")
            self.admitted("ann@office")

    # Guarantee: access
    def test_starttls_never_falls_back_to_plain_text(self):
        self.serve()
        self.modify("--mode", "ldap+starttls")
        self.unavailable("can't connect", "ann@office")

    # Guarantee: access
    def test_sync(self):
        self.serve(person("Odd", "root@pam,x") + group("ops", "ANN", "Bob", "Odd", "Nobody") + group("two words", "Ann"))
        self.modify("--sync_attributes", "email=mail, lastname=sn", "--sync-defaults-options", "scope=both,enable-new=0")
        write(self.d, "domains.cfg", read(self.d, "domains.cfg") + "ldap: eu-office\n")
        kept = ["user:eve@pve:1:0::::::", "group:ops-eu-office:eve@pve::", "future:line:"]
        vanished = ["user:left@office:1:0::::::", "token:left@office!ci:0:1::", "group:left-office:::"]
        acl = "acl:1:/:@left-office,left@office:PVEAuditor:"
        before = "\n".join(["user:ann@office:1:0::::by hand:x:", *kept, *vanished, acl, ""])
        write(self.d, "user.cfg", before)
        dry = self.d.pvesm("realm", "sync", "office", "--dry-run")
        for line in ("adding user 'bob@office'", "skipping group 'two words-office'", "skipping user 'root@pam,x@office'"):
            self.assertIn(line, dry.out + dry.err)
        self.assertEqual(read(self.d, "user.cfg"), before)
        ann = "user:ann@office:1:0::M%C3%BCller:ann@example.test:by hand:x:"
        kept += ["user:bob@office:0:0::M%C3%BCller::::", "group:ops-office:ann@office,bob@office::"]
        for removed, expected in (("none", [ann, acl, *vanished]), ("acl", [ann, *vanished]), ("entry", [ann, acl]),
                                  ("acl;entry;properties", [ann.replace("by hand", "")])):
            write(self.d, "user.cfg", before)
            lines = self.sync("--remove-vanished", removed).splitlines()
            self.assertCountEqual([line for line in lines if line and not line.startswith("user:root@pam:")], kept + expected)
        self.modify("--filter", "uid=ann")
        self.assertIn("group:ops-office:ann@office::", self.sync("--scope", "groups"))

    def test_a_name_in_another_case_is_the_same_user(self):
        self.serve(person("John", "JDoe") + group("ops", "John"))
        self.modify("--case-sensitive", "0")
        acl = "acl:1:/:jdoe@office:PVEAuditor:\n"
        write_users(self.d, "jdoe@office", more=acl)
        reply = self.refused(self.d.request("POST", "/access/users", {"userid": "JDOE@office"}), 400)
        self.assertIn("'jdoe@office' already exists", reply.errors["userid"])
        synced = self.sync("--scope", "both", "--remove-vanished", "acl;entry")
        self.assertNotIn("JDoe", synced)
        for line in acl, "group:ops-office:jdoe@office::":
            self.assertIn(line, synced)
        self.assertEqual(self.admitted("JDoe@office")["username"], "jdoe@office")
        self.modify("--case-sensitive", "1")
        self.d.post("/access/users", userid="JDOE@office")

    # Guarantee: access
    def test_sync_refuses_two_groups_of_one_name(self):
        self.serve(group("ops", "Ann") + group("ops", "Bob").replace("cn=ops,", "cn=ops,cn=Bob,"))
        self.cli_refused(self.d.pvesm("realm", "sync", "office", "--scope", "both", check=False), text="several groups named 'ops'")
        self.assertNotIn("group:", read(self.d, "user.cfg"))
        self.modify("--group_dn", f"cn=ops,{BASE}")
        self.assertIn("group:ops-office:ann@office::", self.sync("--scope", "both"))

    # Guarantee: access
    def test_sync_reads_all_pages_or_changes_nothing(self):
        self.serve("".join(person(f"u{i}", f"u{i}") for i in range(1200)), "sizelimit size=500 size.prtotal=1200")
        self.modify("--filter", "(&(uid=u*)(!(uid=u0)))")
        synced = self.sync("--scope", "users", "--remove-vanished", "entry")
        self.assertEqual(synced.count("@office"), 1199)
        self.modify("--delete", "filter")
        self.cli_refused(self.d.pvesm("realm", "sync", "office", "--scope", "users", "--remove-vanished", "entry", check=False), text="Size limit")
        self.assertEqual(read(self.d, "user.cfg"), synced)


if __name__ == "__main__":
    main()
