/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Guarantee: one-writer */
/* A guest's disks: golden files, and the bounds. */
#include <errno.h>
#include <glob.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/fs.h"
#include "wire/config/guestconf.h"

static void golden_files(void **state)
{
        glob_t g = { 0 };

        (void) state;
        assert_int_equal(glob("tests/data/guestconf/*.conf", 0, NULL, &g), 0);
        assert_true(g.gl_pathc >= 4);
        for (size_t i = 0; i < g.gl_pathc; i++) {
                AUTO(strlist_deinit) StrList disks = STRLIST_INIT, wanted = STRLIST_INIT;
                AUTO(freep) char *text = NULL, *expected = NULL, *path = NULL;
                size_t len = 0;

                assert_int_equal(fs_read_file(g.gl_pathv[i], GUESTCONF_SIZE_MAX, &text, &len), 0);
                assert_true(str_printf(&path, "%.*s.expected", (int) (strlen(g.gl_pathv[i]) - strlen(".conf")),
                                       g.gl_pathv[i]) >= 0);
                assert_int_equal(fs_read_file(path, GUESTCONF_SIZE_MAX, &expected, NULL), 0);
                assert_int_equal(strlist_split(&wanted, expected, "\n"), 0);
                assert_int_equal(guestconf_disks(text, len, &disks), 0);
                assert_int_equal(disks.n, wanted.n);
                for (size_t k = 0; k < disks.n; k++)
                        assert_string_equal(disks.items[k], wanted.items[k]);
        }
        globfree(&g);
}

/* The same text with a mark, as UTF-16 (of ASCII), or with other ends of lines. */
static void add_form(StrBuf *b, const char *form, const char *text)
{
        bool is_big = str_eq(form, "UTF-16BE"), is_wide = is_big || str_eq(form, "UTF-16LE");

        if (str_eq(form, "mark"))
                strbuf_adds(b, "\xef\xbb\xbf");
        if (is_wide)
                strbuf_adds(b, is_big ? "\xfe\xff" : "\xff\xfe");
        for (; *text; text++) {
                if (is_big)
                        strbuf_addc(b, '\0');
                if (*text == '\n' && str_eq(form, "CR LF"))
                        strbuf_adds(b, " \r\n");
                else
                        strbuf_addc(b, *text == '\n' && str_eq(form, "CR") ? '\r' : *text);
                if (is_wide && !is_big)
                        strbuf_addc(b, '\0');
        }
}

static void any_encoding(void **state)
{
        static const char *const forms[] = { "mark", "UTF-16LE", "UTF-16BE", "CR LF", "CR" };
        static const char text[] = "scsi0: st:100/vm-100-disk-0.raw,size=4G\nname: web\nscsi1: st:100/b.raw\n\n[old]\n"
                                   "scsi2: st:100/c.raw";

        (void) state;
        for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++) {
                AUTO(strlist_deinit) StrList disks = STRLIST_INIT;
                AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

                add_form(&b, forms[i], text);
                assert_int_equal(guestconf_disks(b.data, b.len, &disks), 0);
                if (disks.n != 2)
                        fail_msg("%s: %zu disks", forms[i], disks.n);
                assert_string_equal(disks.items[0], "st:100/vm-100-disk-0.raw");
                assert_string_equal(disks.items[1], "st:100/b.raw");
        }
}

static void utf16_without_mark_is_refused(void **state)
{
        static const char *const forms[] = { "UTF-16LE", "UTF-16BE" };
        AUTO(strlist_deinit) StrList disks = STRLIST_INIT;

        (void) state;
        for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++) {
                AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

                add_form(&b, forms[i], "scsi0: st:100/a.raw\n");
                assert_int_equal(guestconf_disks(b.data + 2, b.len - 2, &disks), -EILSEQ);
        }
        assert_non_null(strstr(guestconf_strerror(-EILSEQ), "UTF-16 without a byte-order mark"));
        assert_int_equal(guestconf_disks("\0\0\0\0", 4, &disks), 0);
        assert_int_equal(disks.n, 0);
}

/* Left out it would stay behind in a migration; a wrong guess fails, since there is no such volume. */
static void disk_line_in_another_encoding(void **state)
{
        static const char text[] = "# B\xfcro\nscsi0: st:100/b\xfcro.raw\n";
        AUTO(strlist_deinit) StrList disks = STRLIST_INIT;

        (void) state;
        assert_int_equal(guestconf_disks(text, strlen(text), &disks), 0);
        assert_int_equal(disks.n, 1);
        assert_string_equal(disks.items[0], "st:100/büro.raw");
}

static void empty_text_has_no_disks(void **state)
{
        AUTO(strlist_deinit) StrList disks = STRLIST_INIT;

        (void) state;
        assert_int_equal(guestconf_disks("", 0, &disks), 0);
        assert_int_equal(disks.n, 0);
}

static void too_many_are_refused(void **state)
{
        AUTO(strlist_deinit) StrList disks = STRLIST_INIT;
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        (void) state;
        for (unsigned i = 0; i < GUESTCONF_DISKS_MAX; i++)
                strbuf_addf(&b, "scsi%u: st:vm-100-disk-%u\n", i, i);
        assert_int_equal(guestconf_disks(b.data, b.len, &disks), 0);
        assert_int_equal(disks.n, GUESTCONF_DISKS_MAX);
        assert_int_equal(guestconf_disks("sata0: st:one-more\n", 19, &disks), -E2BIG);
}

static void overlong_name_is_skipped(void **state)
{
        AUTO(strlist_deinit) StrList disks = STRLIST_INIT;
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        (void) state;
        strbuf_adds(&b, "scsi0: st:");
        for (unsigned i = 0; i < 3000; i++)
                strbuf_addc(&b, 'x');
        strbuf_adds(&b, "\nscsi1: st:y\n");
        assert_int_equal(guestconf_disks(b.data, b.len, &disks), 0);
        assert_int_equal(disks.n, 1);
}

static void replacing_changes_only_that_volume(void **state)
{
        static const char text[] =
                "#scsi0: aa:vm-1\r\nscsi0: format=raw,file=aa:base-2/vm-1,size=1G\r\nscsi1: aa:vm-10\n"
                "[PENDING]\nscsi0: aa:vm-1\n[old]\nscsi0: aa:vm-1";
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT, all = STRBUF_INIT;
        GuestconfChange change = { "aa:vm-1", "bb:new", "qcow2" };

        (void) state;
        assert_int_equal(guestconf_replace(text, strlen(text), &change, &b), 0);
        assert_string_equal(b.data, "#scsi0: aa:vm-1\r\nscsi0: format=qcow2,file=bb:new,size=1G\r\nscsi1: aa:vm-10\n"
                                    "[PENDING]\nscsi0: bb:new\n[old]\nscsi0: aa:vm-1");
        assert_int_equal(guestconf_role(b.data, b.len, change.from), GUESTCONF_SNAPSHOT);
        change.in_snapshots = true;
        assert_int_equal(guestconf_replace(text, strlen(text), &change, &all), 0);
        assert_int_equal(guestconf_role(all.data, all.len, change.from), GUESTCONF_ABSENT);
}

static void replacing_skips_no_break_spaces(void **state)
{
        static const char text[] = "scsi0:\xc2\xa0st:vm-1\xa0,size=1G\nscsi1: st:vm-1\xc3\xa0\n"
                                   "\xa0[old]\n\xa0scsi0:\xa0st:vm-1\xc2\xa0\n";
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        AUTO(guest_deinit) Guest g = { 0 };
        GuestconfChange change = { "st:vm-1", "to:new", .in_snapshots = true };

        (void) state;
        assert_int_equal(guestconf_role(text, strlen(text), change.from), GUESTCONF_CURRENT);
        assert_int_equal(guestconf_read(text, strlen(text), &g), 0);
        assert_true(g.disk_refs.items[2].is_in_snapshot && disk_ref_is_on(&g.disk_refs.items[2], change.from));
        assert_int_equal(guestconf_role(text, strlen(text), "st:vm-1à"), GUESTCONF_CURRENT);
        assert_int_equal(guestconf_replace(text, strlen(text), &change, &b), 0);
        assert_string_equal(b.data, "scsi0:\xc2\xa0to:new\xa0,size=1G\nscsi1: st:vm-1\xc3\xa0\n"
                                    "\xa0[old]\n\xa0scsi0:\xa0to:new\xc2\xa0\n");
}

static void old_machines_are_found(void **state)
{
        static const struct {
                const char *text;
                bool is_old, has_old_snapshot;
        } cases[] = {
                { "ostype: l26\nmachine: q35\nmeta: creation-qemu=8.1.5" },
                { "machine: pc-i440fx-9.2+pve1", true },
                { "machine: viommu=intel,type=pc-q35-8.1", true },
                { "machine: pc-q35-10.0+pve1\nostype: win11" },
                { "ostype: w2k8", true },
                { "machine: q35\nostype: win11\nmeta: creation-qemu=9.2.0,ctime=1", true },
                { "ostype: win11\nmeta: ctime=1,creation-qemu=10.0.2" },
                { "runningmachine: pc-q35-9.0+pve0", true },
                { "[PENDING]\nmachine: virt-9.0", true },
                { "machine: pc-q35-9.0\n[PENDING]\nmachine: q35\n[new]\nostype: l26", true },
                { "[old]\nmachine: pc-q35-9.0\n[new]\nmachine: q35", false, true },
        };

        (void) state;
        for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
                AUTO(guest_deinit) Guest g = { 0 };

                assert_int_equal(guestconf_read(cases[i].text, strlen(cases[i].text), &g), 0);
                if (g.has_old_machine != cases[i].is_old || g.has_old_snapshot != cases[i].has_old_snapshot)
                        fail_msg("%s", cases[i].text);
        }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(replacing_skips_no_break_spaces),
                cmocka_unit_test(replacing_changes_only_that_volume),
                cmocka_unit_test(old_machines_are_found),
                cmocka_unit_test(golden_files),
                cmocka_unit_test(any_encoding),
                cmocka_unit_test(utf16_without_mark_is_refused),
                cmocka_unit_test(disk_line_in_another_encoding),
                cmocka_unit_test(empty_text_has_no_disks),
                cmocka_unit_test(too_many_are_refused),
                cmocka_unit_test(overlong_name_is_skipped),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
