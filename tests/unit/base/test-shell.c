/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A real shell must read each quoted word back unchanged. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/shell.h"

static void a_shell_reads_every_byte_back(void **state)
{
        AUTO(strbuf_deinit) StrBuf line = STRBUF_INIT, expected = STRBUF_INIT;
        char printed[4096] = "";
        FILE *shell;

        (void) state;
        strbuf_adds(&line, "printf '<%s>'");
        for (int byte = 0; byte < 256; byte++) {
                const char word[] = { (char) byte, 'x', (char) byte, '\0' };

                shell_add_word(&line, " ", word);
                shell_add_word(&line, " ", word + 2);
                strbuf_addf(&expected, "<%s><%s>", word, word + 2);
        }
        shell = popen(line.data, "re"); /* NOLINT(cert-env33-c): the shell is the subject */
        assert_non_null(shell);
        assert_int_equal(fread(printed, 1, sizeof(printed) - 1, shell), expected.len);
        assert_int_equal(pclose(shell), 0);
        assert_string_equal(printed, expected.data);
}

static void only_words_that_need_quotes_get_them(void **state)
{
        AUTO(freep) char *volume = shell_quote("nfs:100/vm-100-disk-0.raw"), *guest = shell_quote("Bob's shop");

        (void) state;
        assert_string_equal(volume, "nfs:100/vm-100-disk-0.raw");
        assert_string_equal(guest, "'Bob'\\''s shop'");
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_shell_reads_every_byte_back),
                cmocka_unit_test(only_words_that_need_quotes_get_them),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
