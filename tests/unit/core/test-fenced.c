/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests that the core accepts a fence as a proof only from the module that makes fences. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "core/nodes/fenced.h"
#include "modules/fencing/record-kinds.h"
#include "modules/modules.h"
#include "tests/unit/scratch.h"

static void a_fence_proves_nothing_without_its_module(void **state)
{
        static const char text[] = "{\"version\":1,\"nodes\":{\"n2\":{\"state\":\"fenced\","
                                   "\"storages\":{\"st\":{\"fenced\":1,\"proof\":\"p\"}}}}}";
        AUTO_JSON *without = NULL, *with = NULL, *damaged = NULL;
        char root[SCRATCH_MAX];
        Paths paths = { 0 };

        (void) state;
        assert_non_null(scratch_make(root));
        assert_int_equal(paths_init(&paths, root), 0);
        modules_register((const Module *const[]) { &core_module, NULL });
        assert_int_equal(record_store_text(&paths, &fenced_record_kind, NULL, text, &(Fence) { 0 }, NULL), 0);
        assert_int_equal(fenced_load(&paths, &without, NULL), 0);
        assert_false(fenced_is_proven(without, "n2", "st"));

        modules_register_all();
        assert_int_equal(fenced_load(&paths, &with, NULL), 0);
        assert_true(fenced_is_proven(with, "n2", "st"));
        assert_int_equal(record_store_text(&paths, &fenced_record_kind, NULL, "{", &(Fence) { 0 }, NULL), 0);
        assert_int_equal(fenced_load(&paths, &damaged, NULL), -EBADMSG);
        paths_deinit(&paths);
        assert_int_equal(scratch_remove(root), 0);
}

int main(void)
{
        const struct CMUnitTest tests[] = { cmocka_unit_test(a_fence_proves_nothing_without_its_module) };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
