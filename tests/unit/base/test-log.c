/* SPDX-License-Identifier: GPL-2.0-or-later */
/* base/log: the text of a journal entry names its storage or task. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/uio.h>

#include "base/log.h"

static char message[256];

int __wrap_sd_journal_sendv_with_location(const char *file, const char *line, const char *func, const struct iovec *iov,
                                          int n);
int __wrap_sd_journal_sendv_with_location(const char *file, const char *line, const char *func, const struct iovec *iov,
                                          int n)
{
        (void) file, (void) line, (void) func, (void) n;
        (void) snprintf(message, sizeof(message), "%.*s", (int) iov[0].iov_len, (const char *) iov[0].iov_base);
        return 0;
}

static void journal_message_names_its_subject(void **state)
{
        char stream[64];
        struct stat st;

        (void) state;
        assert_int_equal(fstat(2, &st), 0);
        (void) snprintf(stream, sizeof(stream), "%ju:%ju", (uintmax_t) st.st_dev, (uintmax_t) st.st_ino);
        assert_int_equal(setenv("JOURNAL_STREAM", stream, 1), 0);
        log_open("storaged", LOG_INFO);
        log_full(LOG_INFO, 0, &(LogContext) { .storage = "filer" }, "is active");
        assert_string_equal(message, "MESSAGE=is active [filer]");
        log_full(LOG_INFO, 0, &(LogContext) { .task = "UPID:n1" }, "task starts");
        assert_string_equal(message, "MESSAGE=task starts [UPID:n1]");
        log_info("stopping");
        assert_string_equal(message, "MESSAGE=stopping");
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(journal_message_names_its_subject) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
