/* SPDX-License-Identifier: GPL-2.0-or-later */
/* base/textfile: one text, saved in many ways, reads the same. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <errno.h>
#include <iconv.h>
#include <stdlib.h>
#include <string.h>

#include "base/textfile.h"

#define SAMPLE "# Büro €\n\nnfs: filer\n\tserver 10.0.0.1\n"

typedef struct Form {
        const char *name, *bytes;
        size_t len;
} Form;

#define FORM(name, bytes) { name, bytes, sizeof(bytes) - 1 }

static void reads_as(const void *bytes, size_t len, unsigned flags, const char *expected)
{
        TextFile t;

        assert_int_equal(textfile_read(bytes, len, flags, &t), 0);
        assert_string_equal(t.text, expected);
        assert_int_equal(t.len, strlen(expected));
        assert_int_equal(t.nul_line, 0);
        textfile_deinit(&t);
}

static void line_endings_and_boms(void **state)
{
        static const Form forms[] = {
                FORM("plain", "a 1\n\nb 2\n"),
                FORM("no last newline", "a 1\n\nb 2"),
                FORM("CR LF", "a 1\r\n\r\nb 2\r\n"),
                FORM("CR LF, no last one", "a 1\r\n\r\nb 2"),
                FORM("CR", "a 1\r\rb 2\r"),
                FORM("CR LF made of CR LF", "a 1\r\r\n\r\r\nb 2\r\r\n"),
                FORM("both ends", "a 1\r\n\nb 2\n"),
                FORM("mark", "\xef\xbb\xbf"
                             "a 1\n\nb 2\n"),
                FORM("two files joined", "\xef\xbb\xbf"
                                         "a 1\n\n\xef\xbb\xbf"
                                         "b 2\n"),
                FORM("joined to an empty file", "\xef\xbb\xbf\xef\xbb\xbf"
                                                "a 1\n\nb 2\n"),
        };

        (void) state;
        for (size_t i = 0; i < sizeof(forms) / sizeof(forms[0]); i++) {
                print_message("%s\n", forms[i].name);
                reads_as(forms[i].bytes, forms[i].len, 0, "a 1\n\nb 2\n");
        }
        reads_as("", 0, 0, "");
        reads_as("\n", 1, 0, "\n");
        reads_as("\xef\xbb\xbf", 3, 0, "\n");
}

static void unicode_spaces(void **state)
{
        static const char text[] = "dir: a\n\xc2\xa0 path\xc2\xa0/x\xc2\xa0\n";
        static const char latin1[] = "dir: a\n\xa0 path\xa0/x\xa0\n";

        (void) state;
        reads_as(text, strlen(text), TEXTFILE_TRIM, "dir: a\n  path /x\n");
        reads_as(text, strlen(text), 0, "dir: a\n  path /x \n");
        reads_as(latin1, strlen(latin1), TEXTFILE_TRIM, "dir: a\n  path /x\n");
        reads_as(latin1, strlen(latin1), 0, "dir: a\n  path /x \n");
}

static void trailing_blanks_are_optional(void **state)
{
        static const char text[] = "[client.a] \r\n\tkey = x\t \n  \n";

        (void) state;
        reads_as(text, strlen(text), TEXTFILE_TRIM, "[client.a]\n\tkey = x\n\n");
        reads_as(text, strlen(text), 0, "[client.a] \n\tkey = x\t \n  \n");
}

/* Converts UTF-8 text to another encoding with iconv, and returns its length. */
static size_t encode(const char *encoding, const char *text, char *buf, size_t size)
{
        iconv_t cd = iconv_open(encoding, "UTF-8");
        char *in = (char *) text, *out = buf;
        size_t len = strlen(text), room = size;

        assert_true(cd != (iconv_t) -1);
        assert_int_equal(iconv(cd, &in, &len, &out, &room), 0);
        (void) iconv_close(cd);
        return size - room;
}

static void utf16_needs_its_mark(void **state)
{
        static const char *const encodings[] = { "UTF-16LE", "UTF-16BE" };
        char buf[256];

        (void) state;
        for (size_t i = 0; i < 2; i++) {
                size_t n = encode(encodings[i], "\xef\xbb\xbf" SAMPLE, buf, sizeof(buf));
                TextFile t;

                reads_as(buf, n, 0, SAMPLE);
                assert_int_equal(textfile_read(buf + 2, n - 2, 0, &t), 0);
                assert_string_equal(t.encoding, "UTF-8");
                assert_int_equal(t.nul_line, 1);
                textfile_deinit(&t);
                assert_int_equal(textfile_read(buf, n, 0, &t), 0);
                assert_string_equal(t.encoding, encodings[i]);
                assert_int_equal(t.n_lines, 4);
                assert_false(t.lines[0].is_legacy);
                for (size_t k = 0; k < t.n_lines; k++)
                        assert_ptr_equal(t.text + t.lines[k].offset, t.lines[k].s);
                textfile_deinit(&t);
        }
        /* A truncated character and half a surrogate pair become U+FFFD, and the rest is still read. */
        reads_as("\xff\xfe"
                 "a\0b",
                 5, 0, "a\xef\xbf\xbd\n");
        reads_as("\xff\xfe"
                 "a\0\0\xd8"
                 "b\0",
                 8, 0,
                 "a\xef\xbf\xbd"
                 "b\n");
}

static void legacy_encoding_is_read_and_reported(void **state)
{
        static const char text[] = "# B\xfcro, 5 \x80\nnfs: b\xc3\xbcro\n\x81\n";
        TextFile t;

        (void) state;
        assert_int_equal(textfile_read(text, strlen(text), 0, &t), 0);
        assert_string_equal(t.text, "# Büro, 5 €\nnfs: büro\n\xef\xbf\xbd\n");
        assert_string_equal(t.encoding, "UTF-8");
        assert_true(t.lines[0].is_legacy);
        assert_false(t.lines[1].is_legacy);
        assert_true(t.lines[2].is_legacy);
        textfile_deinit(&t);
}

static void line_offsets(void **state)
{
        static const char text[] = "\xef\xbb\xbf"
                                   "a \r\n\xfc\nlast";
        TextFile t;

        (void) state;
        assert_int_equal(textfile_read(text, strlen(text), TEXTFILE_TRIM, &t), 0);
        assert_int_equal(t.n_lines, 3);
        assert_int_equal(t.lines[0].len, 1);
        assert_memory_equal(text + t.lines[0].offset, "a \r\n", t.lines[0].size);
        assert_int_equal(t.lines[0].size, 4);
        assert_memory_equal(text + t.lines[1].offset, "\xfc\n", t.lines[1].size);
        assert_memory_equal(t.lines[1].s, "ü", t.lines[1].len);
        assert_int_equal(t.lines[2].offset + t.lines[2].size, strlen(text));
        assert_memory_equal(t.lines[2].s, "last", t.lines[2].len);
        textfile_deinit(&t);
}

static void nul_bytes_are_reported(void **state)
{
        static const char binary[] = "\x7f"
                                     "ELF\x02\x01\x01\0\0\0\0\0\0\0\0\0\x03\0>\0\x01\0\0\0";
        TextFile t;

        (void) state;
        assert_int_equal(textfile_read("a\nb\0c\n\0\n", 8, 0, &t), 0);
        assert_int_equal(t.nul_line, 2);
        assert_memory_equal(t.text, "a\nb\0c\n\0\n", 8);
        textfile_deinit(&t);
        assert_int_equal(textfile_read(binary, sizeof(binary), 0, &t), 0);
        assert_int_equal(t.nul_line, 1);
        textfile_deinit(&t);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(line_endings_and_boms),
                cmocka_unit_test(trailing_blanks_are_optional),
                cmocka_unit_test(unicode_spaces),
                cmocka_unit_test(utf16_needs_its_mark),
                cmocka_unit_test(legacy_encoding_is_read_and_reported),
                cmocka_unit_test(line_offsets),
                cmocka_unit_test(nul_bytes_are_reported),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
