/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Guarantee: other-protections */
/* multipath.cfg in all encodings, and edits that leave all other lines as they are. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "modules/san/multipath/multipath-text.c"

#define A "3600a098000000000000000000000abcd"
#define B "3600a098000000000000000000000beef"

typedef struct Bytes {
        const char *data;
        size_t len;
} Bytes;

#define BYTES(s) { s, sizeof(s) - 1 }

static void encodings(void **state)
{
        static const Bytes files[] = {
                BYTES("# f\xc3\xbcr\nwwid: " A "\n\talias x\n"),
                BYTES("# f\xfcr\nwwid: " A "\n\talias x\n"), /* Latin-1 */
                BYTES("\xef\xbb\xbf# f\xc3\xbcr\r\nwwid: " A
                      "\r\n\talias x"), /* byte order mark, CR LF, no last newline */
        };

        (void) state;
        for (size_t i = 0; i < sizeof(files) / sizeof(files[0]); i++) {
                struct storaged_error err = STORAGED_ERROR_INIT;
                AUTO(freep) char *text = NULL;

                assert_int_equal(multipath_text_read_cfg("f", files[i].data, files[i].len, &text, &err), 0);
                assert_string_equal(text, "# f\xc3\xbcr\nwwid: " A "\n\talias x\n");
        }
}

static void undecodable_lines(void **state)
{
        static const struct {
                Bytes file;
                const char *text;
        } table[] = {
                { BYTES("wwid: " A "\n\talias b\xfcro\n"), "f: line 2 has characters that are not UTF-8" },
                { BYTES("wwid: " A "\n\0\n"), "f: line 2 has a NUL byte" },
        };

        (void) state;
        for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
                struct storaged_error err = STORAGED_ERROR_INIT;
                char *text = NULL;

                assert_int_equal(multipath_text_read_cfg("f", table[i].file.data, table[i].file.len, &text, &err),
                                 -EINVAL);
                assert_non_null(strstr(err.text, table[i].text));
                assert_null(text);
        }
}

static void two_spellings_of_a_wwid(void **state)
{
        static const char file[] = "wwid: 600A098000000000000000000000ABCD\n\nwwid: " A "\n\talias x\n\nwwid: " A "\n"
                                   "wwid: eui.0025385b71b0c1d2\n";
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(freep) char *text = NULL;

        (void) state;
        assert_int_equal(multipath_text_read_cfg("f", file, sizeof(file) - 1, &text, &err), 0);
        assert_string_equal(text,
                            "wwid: " A "\n\nagain: " A "\n\talias x\n\nagain: " A "\nwwid: eui.0025385b71b0c1d2\n");
}

static void allow_keeps_other_lines(void **state)
{
        static const struct {
                const char *before, *wwid, *alias, *after; /* `after` is NULL if the file is unchanged */
        } table[] = {
                { "", A, NULL, "wwid: " A "\n\n" },
                { "", A, "x", "wwid: " A "\n\talias x\n\n" },
                { "# my\xfc words", A, NULL, "# my\xfc words\nwwid: " A "\n\n" },
                { "\xef\xbb\xbfwhat: ever\r\n", A, "x",
                  "\xef\xbb\xbfwhat: ever\r\n\r\nwwid: " A "\r\n\talias x\r\n\r\n" },
                { "wwid: " A "\n\tprio alua\n\talias old\n\tfailback 5\n", A, "x",
                  "wwid: " A "\n\tprio alua\n\talias x\n\tfailback 5\n" },
                { "wwid: 0x600A098000000000000000000000ABCD\n\tprio alua\n", A, "x",
                  "wwid: 0x600A098000000000000000000000ABCD\n\talias x\n\tprio alua\n" },
                { "wwid: " A "\n\talias old\n\tprio alua\n", A, NULL, NULL },
                { "wwid: " A "\n\talias old", A, "x", "wwid: " A "\n\talias x\n" },
                { "wwid: " B "\n\talias y", A, NULL, "wwid: " B "\n\talias y\n\nwwid: " A "\n\n" },
                { "wwid: " B "\n# end\n", A, NULL, "wwid: " B "\n# end\n\nwwid: " A "\n\n" },
                { "wwid: " B "\n\t\n", A, NULL, "wwid: " B "\n\t\n\nwwid: " A "\n\n" },
                { "wwid: " B "\n\n# next\n", A, NULL, "wwid: " B "\n\n# next\nwwid: " A "\n\n" },
                { "wwid: " A, A, "x", "wwid: " A "\n\talias x\n" },
        };

        (void) state;
        for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
                AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
                int r = multipath_text_allow(table[i].before, strlen(table[i].before), table[i].wwid, table[i].alias,
                                             &b);

                assert_int_equal(r, table[i].after != NULL);
                assert_string_equal(b.data, table[i].after ? table[i].after : table[i].before);
        }
}

static void disallow_keeps_other_lines(void **state)
{
        static const struct {
                const char *before, *after; /* `after` is NULL if -ENOENT is expected */
        } table[] = {
                { "wwid: " A "\n\talias x\n\n# f\xfcr B\nwwid: " B "\n\talias y\n",
                  "# f\xfcr B\nwwid: " B "\n\talias y\n" },
                { "junk\n\nwwid: " A " # data\n# why\n\talias x\n\nwwid: " B, "junk\n\n# why\n\nwwid: " B },
                { "wwid: " A "\r\n\r\nwwid: 600A098000000000000000000000ABCD\r\n\talias x\r\n", "" },
                { "wwid: " B "\n", NULL },
        };

        (void) state;
        for (size_t i = 0; i < sizeof(table) / sizeof(table[0]); i++) {
                AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
                int r = multipath_text_disallow(table[i].before, strlen(table[i].before), A, &b);

                assert_int_equal(r, table[i].after ? 1 : -ENOENT);
                if (table[i].after)
                        assert_string_equal(b.data ? b.data : "", table[i].after);
        }
}

static void utf16_becomes_utf8(void **state)
{
        static const char ascii[] = "defaults: x\r\n\tprio alua\r\n\r\nwwid: " B "\r\n";
        char file[2 * sizeof(ascii)] = "\xff\xfe";
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        (void) state;
        for (size_t i = 0; i + 1 < sizeof(ascii); i++) {
                file[2 + 2 * i] = ascii[i];
                file[3 + 2 * i] = '\0';
        }
        assert_int_equal(multipath_text_allow(file, 2 * sizeof(ascii), A, NULL, &b), 1);
        assert_string_equal(b.data, "defaults: x\n\tprio alua\n\nwwid: " B "\n\nwwid: " A "\n\n");
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(encodings),
                cmocka_unit_test(undecodable_lines),
                cmocka_unit_test(two_spellings_of_a_wwid),
                cmocka_unit_test(allow_keeps_other_lines),
                cmocka_unit_test(disallow_keeps_other_lines),
                cmocka_unit_test(utf16_becomes_utf8),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
