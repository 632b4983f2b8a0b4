/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests that neither a worker nor the programs that it runs keep a capability that the worker has dropped. */
#include "host/capabilities.h"

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cmocka.h>
#include <linux/capability.h>

#define BIT(capability) (UINT64_C(1) << (capability))

static void words_become_a_mask(void **state)
{
        uint64_t mask = 1;

        (void) state;
        assert_int_equal(capabilities_parse("", &mask, NULL), 0);
        assert_int_equal(mask, 0);
        assert_int_equal(capabilities_parse(" CAP_CHOWN  CAP_CHECKPOINT_RESTORE ", &mask, NULL), 0);
        assert_int_equal(mask, BIT(CAP_CHOWN) | BIT(CAP_CHECKPOINT_RESTORE));
}

static void an_unknown_word_is_named(void **state)
{
        static const char *const wrong[] = { "CAP_CHOWN,CAP_FOWNER", "chown", "CAP_CHOW", "CAP_CHOWNS",
                                             "CAP_CHOWN\tCAP_FOWNER" };

        (void) state;
        for (size_t i = 0; i < sizeof(wrong) / sizeof(wrong[0]); i++) {
                struct storaged_error err = STORAGED_ERROR_INIT;
                uint64_t mask = 42;

                assert_int_equal(capabilities_parse(wrong[i], &mask, &err), -EINVAL);
                assert_non_null(strstr(err.text, wrong[i]));
                assert_int_equal(mask, 42);
        }
}

/*
 * Drops all capabilities but `kept` in a child, and returns the effective capabilities of a program that it runs as
 * root.
 */
static uint64_t seen_by_a_program(uint64_t kept)
{
        int ends[2], status;
        char text[64] = "";
        pid_t pid;

        assert_int_equal(pipe(ends), 0);
        pid = fork();
        if (pid == 0) {
                if (capabilities_keep(kept) == 0 && dup2(ends[1], 1) == 1)
                        (void) execl("/bin/sh", "sh", "-c", "sed -n 's/^CapEff:[[:blank:]]*//p' /proc/self/status",
                                     NULL);
                _exit(99);
        }
        (void) close(ends[1]);
        assert_true(read(ends[0], text, sizeof(text) - 1) > 0);
        (void) close(ends[0]);
        assert_int_equal(waitpid(pid, &status, 0), pid);
        assert_int_equal(status, 0);
        return strtoull(text, NULL, 16);
}

static void programs_get_back_nothing(void **state)
{
        (void) state;
        if (geteuid() != 0)
                skip();
        assert_int_equal(seen_by_a_program(0), 0);
        assert_int_equal(seen_by_a_program(BIT(CAP_CHOWN) | BIT(CAP_SETFCAP)), BIT(CAP_CHOWN) | BIT(CAP_SETFCAP));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(words_become_a_mask),
                cmocka_unit_test(an_unknown_word_is_named),
                cmocka_unit_test(programs_get_back_nothing),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
