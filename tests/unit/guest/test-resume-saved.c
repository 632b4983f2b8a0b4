/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests resuming a guest whose memory Proxmox VE is saving. Only Proxmox VE's QEMU has these states, so the monitor is
 * faked.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "base/str.h"
#include "helpers/guest/control.h"
#include "wire/json-build.h"

static struct Machine {
        const char *state, *migration, *save, *task;
        bool has_job;
        int64_t bandwidth;
} vm;

bool __wrap_guest_process_has_task(unsigned vmid, const char *type);
bool __wrap_guest_process_has_task(unsigned vmid, const char *type)
{
        return vmid == 100 && str_eq(type, vm.task);
}

int qmp_call(Qmp *q, const char *command, json_object *args, json_object **ret, struct storaged_error *err)
{
        (void) q, (void) err;
        if (str_eq(command, "query-status"))
                *ret = TEXTS("status", vm.state);
        if (str_eq(command, "query-migrate"))
                *ret = TEXTS("status", vm.migration);
        if (str_eq(command, "query-savevm"))
                *ret = TEXTS("status", vm.save);
        if (str_eq(command, "query-block-jobs"))
                *ret = json_tokener_parse(vm.has_job ? "[{}]" : "[]");
        if (str_eq(command, "query-migrate-capabilities"))
                *ret = json_tokener_parse("[{\"state\": true}]");
        if (str_eq(command, "query-migrate-parameters"))
                *ret = json_with(json_object_new_object(), "max-bandwidth", json_object_new_int64(vm.bandwidth));
        if (str_eq(command, "migrate-set-parameters"))
                vm.bandwidth = json_get_int(args, "max-bandwidth", 0);
        if (str_eq(command, "migrate"))
                vm.migration = "active";
        if (str_eq(command, "cont")) {
                assert_string_not_equal(vm.state, "finish-migrate");
                vm.state = "running";
        }
        return 0;
}

static void expect(const char *status)
{
        AUTO_JSON *args = json_tokener_parse("{\"from\": \"io-error\", \"vmid\": 100, \"release\": true}");
        AUTO_JSON *answer = NULL;
        struct storaged_error err = STORAGED_ERROR_INIT;
        int r = control_run(NULL, "resume", args, &answer, &err);

        assert_string_equal(r < 0 ? "refused" : json_get_string(answer, "status"), status);
        assert_int_equal(str_eq(vm.state, "running"), str_eq(status, "io-error"));
}

static void it_waits_only_while_a_task_relies_on_its_pause(void **state)
{
        static const struct {
                struct Machine vm;
                const char *status;
        } cases[] = {
                { { "io-error", NULL, "completed", "qmsnapshot" }, "saving" },
                { { "io-error", NULL, "completed", "qmdelsnapshot" }, "saving" },
                { { "io-error", NULL, NULL, "qmsnapshot" }, "io-error" }, /* its file systems are being frozen */
                { { "io-error", NULL, "completed" }, "io-error" },        /* the task has died */
                { { "finish-migrate", "completed", "completed", "qmsnapshot" }, "saving" },
                { { "finish-migrate", "completed", "completed", "qmsuspend" }, "saving" },
                { { "finish-migrate", "completed", NULL, "qmigrate" }, "migrating" },
                { { "finish-migrate", "device" }, "migrating" },
                { { "finish-migrate", "completed", .has_job = true }, "refused" },
                { { "finish-migrate", "failed", "failed" }, "releasing" },
        };

        (void) state;
        for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
                vm = cases[i].vm;
                expect(cases[i].status);
        }
}

static void it_continues_only_after_our_own_migration(void **state)
{
        (void) state;
        vm = (struct Machine) { "finish-migrate", "completed" };
        expect("releasing");
        assert_string_equal(vm.migration, "active");
        expect("releasing");
        vm.migration = "completed";
        vm.state = "postmigrate";
        expect("io-error");
        vm.state = "postmigrate";
        expect("refused");
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(it_waits_only_while_a_task_relies_on_its_pause),
                cmocka_unit_test(it_continues_only_after_our_own_migration),
        };

        return cmocka_run_group_tests_name("resume-saved", tests, NULL, NULL);
}
