/* SPDX-License-Identifier: GPL-2.0-or-later */
/* What a support report removes from a text, and what it keeps. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/macro.h"
#include "modules/report/redact.h"

static void check(const Secrets *secrets, const char *text, const char *expected)
{
        AUTO(freep) char *clean = redact_text(secrets, text), *again = redact_text(secrets, clean);

        assert_string_equal(clean, expected);
        assert_string_equal(again, expected); /* the texts of other nodes are cleaned twice */
}

static void test_forms_of_secrets_are_removed(void **state)
{
        static const char *const cases[][2] = {
                { "get 'https://ann:p@ss@h:8/a?sig=1': 404", "get 'https://[removed]@h:8/[removed]': 404" },
                { "via http://h?token", "via http://h?[removed]" },
                { "iscsi://ann%pw@h/iqn.a/1 failed", "iscsi://[removed]@h/iqn.a/1 failed" },
                { "-o user=a,password=two words\nnext", "-o user=a,password=[removed]\nnext" },
                { "node.session.auth.password_in = abc", "node.session.auth.password_in = [removed]" },
                { "json:{\"password\": \"abc\"}", "json:{\"password\": \"[removed]" },
                { "agent --password abc", "agent --password [removed]" },
                { "PVEAPIToken=a@pve!b=c", "PVEAPIToken=[removed]" },
                { "Authorization: Basic YTpi", "Authorization: [removed]" },
                { "kernel: Command line: netroot=iscsi:a:b@h", "kernel: Command line: [removed]" },
                { "Kernel command line: netroot=iscsi:a:b@h", "Kernel command line: [removed]" },
                { "Unknown kernel command line parameters \"a=b\"",
                  "Unknown kernel command line parameters [removed]" },
                { "line 'it's mine' is in no section", "line '[removed]' is in no section" },
                { "bad DHHC-1:00:ia6zGodOr4SEG0Zzaw398rpY0wqipUWj4jWjUh4HWUz6aQ2n: here", "bad [removed] here" },
                { "got AQBSdFhjAAAAABAAoHm5Y1vT0m1k2a3b4c5d6e== twice", "got [removed] twice" },
                { "a\n-----BEGIN EC PRIVATE KEY-----\nabc\n-----END EC PRIVATE KEY-----\nb", "a\n[removed]\nb" },
                { "a\n-----BEGIN PRIVATE KEY-----\nabc", "a\n[removed]" },
        };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(cases); i++)
                check(&(Secrets) { 0 }, cases[i][0], cases[i][1]);
}

static void test_what_a_reader_needs_stays(void **state)
{
        static const char *const cases[] = {
                "",
                "can't read its current password: Permission denied",
                "registered key=0x5354000000000001 on sdb; Sense Key : Illegal Request",
                "keyring=/etc/pve/priv/ceph/a.keyring",
                "unix:///run/a@b.sock, ldap://h:389 and https://h",
                "run `pvesm set a --password`",
                "Token has not been received in 750 ms",
        };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(cases); i++)
                check(&(Secrets) { 0 }, cases[i], cases[i]);
}

static void test_stored_values_are_removed(void **state)
{
        AUTO(secrets_deinit) Secrets secrets = { 0 };

        (void) state;
        secrets_add_file(&secrets, SECRETS_IN_LINES, "password=two words\r\nshort\nabcdef\nabcdefgh\nghijkl");
        secrets_add_file(&secrets, SECRETS_IN_PROPERTIES,
                         "webhook: oncall\n\tauthorization Bearer opaque1\n\tserver mail.example\n"
                         "\toptions vers=3,pass=opaque2,noatime\n#\tcommunity opaque3\n");
        secrets_add_file(&secrets, SECRETS_IN_LONG_WORDS, "ann@pve!monitoring 0f0e0d0c-1111-2222-3333-444455556666\n");
        check(&secrets, "two words, short, opaque1 opaque2 opaque3", "[removed], short, [removed] [removed] [removed]");
        check(&secrets, "<abcdefghijkl>", "<[removed]>");
        check(&secrets, "ann@pve!monitoring 0f0e0d0c-1111-2222-3333-444455556666", "ann@pve!monitoring [removed]");
        check(&secrets, "oncall mail.example noatime abcde", "oncall mail.example noatime abcde");
}

static void test_json_is_cleaned_before_it_is_escaped(void **state)
{
        static const char text[] = "[{\"t\":\"a\\\"b\\\\cde\",\"secret\":\"x\",\"key\":\"0x1\",\"has-password\":1,"
                                   "\"summary_msg\":{\"line\":\"x\"},\"none\":null},null]";
        AUTO(secrets_deinit) Secrets secrets = { 0 };
        AUTO_JSON *value = NULL, *clean = NULL;

        (void) state;
        secrets_add_file(&secrets, SECRETS_IN_LINES, "a\"b\\cde\n");
        assert_int_equal(json_parse(text, strlen(text), &value), 0);
        clean = redact_json(&secrets, value);
        assert_string_equal(json_text(clean), "[{\"t\":\"[removed]\",\"secret\":\"[removed]\",\"key\":\"0x1\","
                                              "\"has-password\":1,\"none\":null},null]");
        assert_string_equal(json_text(value), text); /* the answer may belong to a cache */
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_forms_of_secrets_are_removed),
                cmocka_unit_test(test_what_a_reader_needs_stays),
                cmocka_unit_test(test_stored_values_are_removed),
                cmocka_unit_test(test_json_is_cleaned_before_it_is_escaped),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
