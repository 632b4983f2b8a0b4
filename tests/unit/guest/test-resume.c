/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Which paused guests may continue, in which order, and which disks may migrate. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "modules/guest/inventory.h"
#include "modules/guest/migration.h"
#include "modules/guest-control/module-state.h"
#include "modules/guest/name-conflict.h"
#include "modules/guest-control/pauses.h"
#include "modules/guest-control/policy.h"
#include "modules/guest-control/resume.h"
#include "modules/modules.h"
#include "modules/thin/module-state.h"

#define MIB(n) ((uint64_t) (n) << 20)

static struct storaged_error err;

static void the_policy_orders_before_the_guests_and_their_ids(void **state)
{
        AUTO(policy_deinit) ResumePolicy p = { .order = strdup("db, 300") };
        const Guest sorted[] = {
                { .id = "400", .name = "db" },
                { .id = "300", .has_order = true, .order = 9 },
                { .id = "500", .has_order = true, .order = 0 },
                { .id = "200", .has_order = true, .order = 1 },
                { .id = "999" },
                { .id = "1000" },
        };

        (void) state;
        policy_parse_lists(&p);
        for (size_t i = 1; i < sizeof(sorted) / sizeof(sorted[0]); i++) {
                assert_true(policy_compare(&p, &sorted[i - 1], &sorted[i]) < 0);
                assert_true(policy_compare(&p, &sorted[i], &sorted[i - 1]) > 0);
        }
}

static void only_whole_names_are_skipped(void **state)
{
        AUTO(policy_deinit) ResumePolicy p = { .skip = strdup("100,my web") };

        (void) state;
        policy_parse_lists(&p);
        assert_false(policy_skips(&p, &(Guest) { .id = "102", .name = "100" })); /* a number is always a VMID */
        assert_true(policy_skips(&p, &(Guest) { .id = "100" }));
        assert_true(policy_skips(&p, &(Guest) { .id = "101", .name = "my web" }));
        assert_false(policy_skips(&p, &(Guest) { .id = "1000", .name = "web" }));
        assert_false(policy_skips(&(ResumePolicy) { 0 }, &(Guest) { .id = "100" }));
}

static int check_storage(enum storage_state state, uint64_t avail, uint64_t total, char *io_status)
{
        return resume_check_storage(&(ResumeStorage) { "s", state, avail, total },
                                    &(DiskRef) { .io_status = io_status }, &err);
}

static void a_full_storage_stops_only_a_disk_that_lacked_space(void **state)
{
        (void) state;
        assert_int_equal(check_storage(STORAGE_UNRESPONSIVE, MIB(999), MIB(999), "failed"), -EAGAIN);
        assert_int_equal(check_storage(STORAGE_ACTIVE, 0, MIB(999), "failed"), 0);
        assert_int_equal(check_storage(STORAGE_ACTIVE, MIB(1), MIB(100), "nospace"), -ENOSPC);
        assert_int_equal(check_storage(STORAGE_ACTIVE, MIB(2), MIB(100), "nospace"), 0);
        assert_int_equal(check_storage(STORAGE_ACTIVE, MIB(255), MIB(1000000), "nospace"), -ENOSPC);
        assert_int_equal(check_storage(STORAGE_ACTIVE, MIB(256), MIB(1000000), "nospace"), 0);
}

static void a_disk_migrates_only_with_a_lease_to_hand_over(void **state)
{
        static VolumeRecords v = { .volid = "s:vm-100-disk-0" };
        const Guest qemu = { .node = "n1" }, pve = { .node = "n1", .owner = GUEST_PVE };
        const DiskRef disk = { .is_attached = true }, medium = { .is_attached = true, .is_cdrom = true };

        (void) state;
        assert_int_equal(migrate_check_lease(&qemu, &disk, &v, "n3", &err), -ENOLCK);
        assert_int_equal(migrate_check_lease(&pve, &disk, &v, "n3", &err), 0);
        assert_int_equal(migrate_check_lease(&qemu, &medium, &v, "n3", &err), 0);
        v.lease = (Lease) { .node = "n2" };
        assert_true(migrate_check_lease(&pve, &disk, &v, "n3", &err) < 0);
        assert_true(migrate_check_lease(&(Guest) { .node = "n2" }, &disk, &v, "n3", &err) >= 0);
        v.is_moving = true;
        assert_int_equal(migrate_check_lease(&qemu, &medium, &v, "n3", &err), -EBUSY);
}

static void an_id_goes_before_a_name_and_a_running_guest_before_others(void **state)
{
        Guest guests[] = {
                { .id = "101", .name = "100", .is_running = true },
                { .id = "100", .name = "web" },
                { .id = "web2", .name = "web", .is_running = true },
                { .id = "102", .name = "web" },
        };
        const Inventory v = { .guests = { guests, 4, 4 } };

        (void) state;
        assert_ptr_equal(inventory_find_named(&v, "100"), &guests[1]);
        assert_ptr_equal(inventory_find_named(&v, "web"), &guests[2]);
        assert_null(inventory_find_named(&v, "10"));
}

static void a_name_of_two_guests_is_refused_whether_they_run_or_not(void **state)
{
        Guest guests[] = { { .id = "web", .name = "web", .node = "n1", .uuid = "a" },
                           { .id = "web", .name = "web", .node = "n2", .uuid = "b" } };
        const Inventory v = { .guests = { guests, 2, 2 } };

        (void) state;
        for (unsigned running = 0; running < 4; running++) {
                guests[0].is_running = running & 1;
                guests[1].is_running = running & 2;
                assert_int_equal(name_conflict_check(&v, inventory_find_named(&v, "web"), "web", &err), -ENOTUNIQ);
                assert_true(strstr(err.text, "n1") && strstr(err.text, "n2"));
        }
        assert_int_equal(name_conflict_check(&v, &guests[1], "b", &err), 0);
        guests[0] = (Guest) { .id = "web", .name = "web", .node = "n1", .uuid = "b" }; /* an old definition */
        assert_int_equal(name_conflict_check(&v, &guests[1], "web", &err), 0);
}

static size_t count_after_look(Core *c, Guest *g, const char *why, bool is_resumed)
{
        AUTO(problems_deinit) Problems list = { c };

        assert_int_equal(pauses_keep(c, &(Inventory) { .guests = { .items = g, .n = 1 } }), 0);
        if (str_eq(g->state, "io-error"))
                pauses_note(c, g, why, is_resumed);
        pauses_report(&list);
        return list.found.n;
}

static void only_a_pause_that_lasts_is_a_problem(void **state)
{
        DiskRef disk = { .volid = "san:vm-1-disk-0.qcow2", .io_status = "nospace" };
        Guest g = { .id = "1", .is_running = true, .state = "io-error", .disk_refs = { .items = &disk, .n = 1 } };
        Core c = { .node = "n1" };

        modules_register_all();
        thin_module_state(&c)->watch = (void *) state;
        /* No problem is reported, because the guest's thin disk is about to grow. */
        assert_int_equal(count_after_look(&c, &g, "automatic resuming is off", false), 0);
        pauses_forget(&c, &g);
        assert_int_equal(count_after_look(&c, &g, NULL, true), 0);
        guest_control_module_state(&c)->pauses->all.items[0].first_usec -= 5 * USEC_PER_SEC;
        /* A problem is reported once resuming the guest has not helped for a while. */
        assert_int_equal(count_after_look(&c, &g, NULL, true), 1);
        g.state = NULL;
        /* The problem remains while the guest's state is unknown because its monitor is busy. */
        assert_int_equal(count_after_look(&c, &g, NULL, false), 1);
        g.state = "running";
        assert_int_equal(count_after_look(&c, &g, NULL, false), 0);
        g.state = "io-error";
        disk.io_status = "failed";
        assert_int_equal(count_after_look(&c, &g, "storage 'san' is inactive", false), 1);
        assert_int_equal(count_after_look(&c, &g, NULL, true), 0);
        pauses_end(&c);
}

static bool look_with_writes(Core *c, Guest *g, uint64_t n_writes)
{
        static uint64_t n_reads;
        const DiskRef *disk;

        assert_int_equal(pauses_keep(c, &(Inventory) { .guests = { .items = g, .n = 1 } }), 0);
        disk = pauses_get_watched_disk(c, g);
        assert_non_null(disk);
        pauses_note_progress(c, g, disk, &(DiskProgress) { n_writes, n_reads++, guest_is_stalled(g) });
        if (guest_is_stalled(g)) {
                pauses_suspect_array(c, g, disk);
                guest_control_module_state(c)->pauses->all.items[0].first_usec -= 5 * USEC_PER_SEC;
                pauses_note(c, g, NULL, true);
        }
        return pauses_exist(c);
}

static void a_pause_ends_only_with_a_completed_write(void **state)
{
        DiskRef disk = {
                DISK_REF_DISK,      "vda", .volid = "san:vm-1-disk-0.qcow2", .io_status = "nospace", .is_drive = true,
                .is_attached = true
        };
        Guest g = { .id = "1", .is_running = true, .state = "io-error", .disk_refs = { .items = &disk, .n = 1 } };
        Core c = { .node = "n1" };

        (void) state;
        modules_register_all();
        /* A thin disk that fills up again after some writes is no sign of a full array. */
        assert_true(look_with_writes(&c, &g, 10));
        assert_true(look_with_writes(&c, &g, 11));
        assert_false(pauses_show_full_array(&c, "san"));
        assert_true(look_with_writes(&c, &g, 11));
        assert_true(pauses_show_full_array(&c, "san"));
        assert_false(pauses_show_full_array(&c, "other"));
        g.state = "running";
        disk.io_status = NULL;
        assert_true(look_with_writes(&c, &g, 11));
        assert_false(look_with_writes(&c, &g, 12));
        pauses_end(&c);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(only_a_pause_that_lasts_is_a_problem),
                cmocka_unit_test(a_pause_ends_only_with_a_completed_write),
                cmocka_unit_test(the_policy_orders_before_the_guests_and_their_ids),
                cmocka_unit_test(only_whole_names_are_skipped),
                cmocka_unit_test(a_full_storage_stops_only_a_disk_that_lacked_space),
                cmocka_unit_test(a_disk_migrates_only_with_a_lease_to_hand_over),
                cmocka_unit_test(an_id_goes_before_a_name_and_a_running_guest_before_others),
                cmocka_unit_test(a_name_of_two_guests_is_refused_whether_they_run_or_not),
        };

        return cmocka_run_group_tests_name("resume", tests, NULL, NULL);
}
