/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Walking the processes and their open files. */
#include <fcntl.h>
#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/procfs.h"
#include "base/str.h"

typedef struct Tally {
        uint64_t inode;
        unsigned n_readers, n_writers;
} Tally;

static int count(void *tally, const OpenFile *f)
{
        Tally *t = tally;

        assert_int_equal(f->path[0], '/');
        if (f->pid != getpid() || !strstr(f->path, "memfd:volume"))
                return 0;
        t->inode = open_file_get_inode(f);
        t->n_writers += open_file_is_written(f);
        t->n_readers += !open_file_is_written(f);
        return 0;
}

static void readers_and_writers(void **state)
{
        AUTO(closep) int writer = memfd_create("volume", MFD_CLOEXEC), copy = dup(writer), reader = -1;
        AUTO(freep) char *link = NULL;
        Tally t = { 0 };
        struct stat st;

        (void) state;
        assert_true(str_printf(&link, "/proc/self/fd/%d", copy) >= 0);
        reader = open(link, O_RDONLY | O_CLOEXEC);
        assert_int_equal(fstat(reader, &st), 0);
        assert_int_equal(procfs_each_file(count, &t), 0);
        assert_int_equal(t.n_writers, 2);
        assert_int_equal(t.n_readers, 1);
        assert_int_equal(t.inode, st.st_ino);
}

static int stop(void *n_calls, const OpenFile *f)
{
        (void) f;
        return ++*(int *) n_calls + 6;
}

static void a_result_ends_the_walk(void **state)
{
        AUTO(closep) int fd = open("/", O_PATH | O_CLOEXEC);
        int n_calls = 0;

        (void) state;
        assert_true(fd >= 0);
        assert_int_equal(procfs_each_file_of(INT_MAX, stop, &n_calls), 0); /* a process that no longer exists */
        assert_int_equal(procfs_each_file(stop, &n_calls), 7);
        assert_int_equal(n_calls, 1);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(readers_and_writers),
                cmocka_unit_test(a_result_ends_the_walk),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
