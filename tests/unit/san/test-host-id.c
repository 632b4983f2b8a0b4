/* SPDX-License-Identifier: GPL-2.0-or-later */
/* sanlock host IDs: one for each node for ever; IDs in lvmlocal.conf are kept or refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "modules/san/vg/host-id.h"
#include "tests/unit/core/paths-fixture.h"

static const char *const three[] = { "n1", "n2", "n3" };

static void lowest_free_ids(void **state)
{
        static const char *const others[] = { "n4", "n2" };
        unsigned ids[3] = { 0 }, again[2] = { 0 };
        Fixture *f = *state;

        assert_int_equal(host_ids_assign(&f->paths, three, 3, ids, &(Fence) { 0 }, &f->err), 0);
        assert_int_equal(ids[0], 1);
        assert_int_equal(ids[1], 2);
        assert_int_equal(ids[2], 3);
        /* n1 has left the cluster: its ID is not reused. */
        assert_int_equal(host_ids_assign(&f->paths, others, 2, again, &(Fence) { 0 }, &f->err), 0);
        assert_int_equal(again[0], 4);
        assert_int_equal(again[1], 2);
}

static void configured_id_is_kept(void **state)
{
        unsigned ids[3] = { 0, 0, 1 };
        Fixture *f = *state;

        assert_int_equal(host_ids_assign(&f->paths, three, 3, ids, &(Fence) { 0 }, &f->err), 0);
        assert_int_equal(ids[2], 1);
        assert_int_equal(ids[0], 2);
        assert_int_equal(ids[1], 3);
}

static void conflicting_ids_refused(void **state)
{
        unsigned first[3] = { 0 }, taken[3] = { 0, 0, 1 }, changed[3] = { 0, 9, 0 }, same[3] = { 5, 5, 0 };
        static const char *const new_ones[] = { "a", "b", "c" };
        Fixture *f = *state;

        assert_int_equal(host_ids_assign(&f->paths, three, 3, first, &(Fence) { 0 }, &f->err), 0);
        assert_int_equal(host_ids_assign(&f->paths, three, 3, taken, &(Fence) { 0 }, &f->err), -EEXIST);
        assert_non_null(strstr(f->err.text, "the ID of node n1"));
        assert_int_equal(host_ids_assign(&f->paths, three, 3, changed, &(Fence) { 0 }, &f->err), -EEXIST);
        assert_non_null(strstr(f->err.text, "was given 2"));
        assert_int_equal(host_ids_assign(&f->paths, new_ones, 3, same, &(Fence) { 0 }, &f->err), -EEXIST);
        /* Nothing was written. */
        memset(first, 0, sizeof(first));
        assert_int_equal(host_ids_assign(&f->paths, three, 3, first, &(Fence) { 0 }, &f->err), 0);
        assert_int_equal(first[2], 3);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(lowest_free_ids, setup, teardown),
                cmocka_unit_test_setup_teardown(configured_id_is_kept, setup, teardown),
                cmocka_unit_test_setup_teardown(conflicting_ids_refused, setup, teardown),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
