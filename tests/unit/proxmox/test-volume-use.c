/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests what the core learns through its hooks from Proxmox VE's names and configurations. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/alloc.h"
#include "core/config/foreign.h"
#include "core/record-kinds.h"
#include "tests/unit/core/play.h"

static bool is_temporary(const char *volname)
{
        return MODULE_CALL(is_temporary_volume, false, &play->core, volname);
}

static void only_proxmox_has_temporary_volumes(void **state)
{
        (void) state;
        assert_false(is_temporary("vm-100-fleece-0"));
        schema_set_beside_pve(play->core.schema, true);
        assert_true(is_temporary("vm-100-fleece-0"));
        assert_true(is_temporary("vm-100-state-suspend-2026-01-01"));
        assert_false(is_temporary("vm-100-state-before"));
        assert_false(is_temporary("vm-100-disk-0"));
}

static int ask(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) data, (void) err;
        *ret = json_object_new_boolean(MODULE_CALL(is_volume_unused_on, false, j, "n2", "vm-100-disk-0"));
        return 0;
}

static bool is_unused(void)
{
        (void) play_job(ask);
        return json_object_get_boolean(play->result);
}

static void write_config(const char *text)
{
        AUTO(freep) char *dir = xasprintf("%s/nodes/n2/qemu-server", play->core.paths.cluster);
        AUTO(freep) char *path = xasprintf("%s/200.conf", dir);

        assert_int_equal(fs_mkdir_p(dir, 0755), 0);
        assert_int_equal(fs_write_atomic(path, text, strlen(text), 0644), 0);
}

static void a_configuration_or_a_running_guest_may_use_a_volume(void **state)
{
        static const char running[] = "{\"version\":1,\"guests\":[{\"needs\":[{\"volume\":\"st:vm-100-disk-0\"}]}]}";

        (void) state;
        write_config("scsi0: st:vm-200-disk-0\n");
        assert_false(is_unused()); /* without Proxmox VE, its configurations prove nothing */
        schema_set_beside_pve(play->core.schema, true);
        assert_true(is_unused());
        write_config("scsi0: st:vm-100-disk-0\n");
        assert_false(is_unused());
        write_config("scsi0: st:vm-200-disk-0\n");
        assert_int_equal(record_store_text(&play->core.paths, &running_record_kind, "n2", running, FENCE_NONE, NULL),
                         0);
        assert_false(is_unused());
}

#define TEST(fn) cmocka_unit_test_setup_teardown(fn, play_setup, play_teardown)

int main(void)
{
        const struct CMUnitTest tests[] = {
                TEST(only_proxmox_has_temporary_volumes),
                TEST(a_configuration_or_a_running_guest_may_use_a_volume),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
