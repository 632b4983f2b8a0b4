/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The index of an inventory must skip other guests, and never a guest that has the volume. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/alloc.h"
#include "base/macro.h"
#include "modules/guest/inventory-index.h"
#include "modules/guest/overlays.h"

typedef struct Reference {
        enum disk_ref_role role;
        const char *volid, *alias, *path;
        const char *needs; /* a volume that the reference keeps in use */
} Reference;

static const Reference references[] = {
        { DISK_REF_DISK, "st:100/vm-100-disk-0.raw", .needs = "st:100/vm-100-disk-0.raw" },
        { DISK_REF_DISK, "st:9/base-9-disk-0.raw/101/vm-101-disk-0.qcow2", .needs = "st:101/vm-101-disk-0.qcow2" },
        { DISK_REF_DISK, "san:vm-102-disk-0", .needs = "san:base-9-disk-0/vm-102-disk-0" },
        { DISK_REF_DISK, "a:lun-1", "b:0.0.1.scsi-36", .needs = "b:0.0.1.scsi-36" },
        { DISK_REF_BACKING, "st:103/snap-my-day-vm-103-disk-0.qcow2", .needs = "st:103/vm-103-disk-0.qcow2" },
        { DISK_REF_BACKING, "san:snap_vm-104-a_b_my_day.qcow2", .needs = "san:vm-104-a_b.qcow2" },
        { DISK_REF_BACKING, "a:x.qcow2", "st:105/snap-s-vm-105-disk-0.qcow2", .needs = "st:105/vm-105-disk-0.qcow2" },
        { DISK_REF_DIRECTORY, "st:106", .needs = "st:106/vm-106-disk-0.raw" },
        { DISK_REF_UNKNOWN, .path = "-hdb /srv/vm-107-disk-0.raw", .needs = "st:107/vm-107-disk-0.raw" },
};

static DiskRef make_disk_ref(const Reference *r)
{
        DiskRef n = { r->role, xstrdup("scsi0"), .volid = xstrdup(r->volid), .path = xstrdup(r->path) };

        if (r->alias)
                strlist_append(&n.aliases, r->alias);
        return n;
}

static void add_guest(Inventory *v, const Reference *r)
{
        Guest g = { .id = xasprintf("%zu", v->guests.n), .name = xasprintf("guest%zu", v->guests.n) };

        VEC_APPEND(&g.disk_refs, make_disk_ref(r));
        assert_int_equal(inventory_add(v, &g), 0);
}

static size_t count_visits(const Inventory *v, const char *volid)
{
        size_t n = 0;

        INVENTORY_EACH_WITH_VOLUME (g, v, volid)
                n += g != NULL;
        return n;
}

static void each_kind_of_reference_is_found(void **state)
{
        AUTO(inventory_deinit) Inventory v = { 0 };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(references); i++) {
                add_guest(&v, &references[i]);
                VEC_APPEND(&v.overlays, make_disk_ref(&references[i]));
        }
        inventory_index_build(&v);
        for (size_t i = 0; i < ELEMENTSOF(references); i++) {
                assert_true(inventory_has_guest_with(&v, references[i].needs));
                assert_ptr_equal(overlays_get(&v, references[i].needs), &v.overlays.items[i]);
        }
        assert_false(inventory_has_guest_with(&v, "other:100/vm-100-disk-0.raw"));
}

static void other_guests_are_skipped(void **state)
{
        AUTO(inventory_deinit) Inventory v = { 0 };

        (void) state;
        for (unsigned i = 0; i < 100; i++) {
                AUTO(freep) char *volid = xasprintf("san:snap_vm-%u-disk-0_daily.qcow2", i % 50);

                add_guest(&v, &(Reference) { DISK_REF_BACKING, volid });
        }
        assert_int_equal(count_visits(&v, "san:vm-7-disk-0.qcow2"), 100);
        inventory_index_build(&v);
        assert_int_equal(count_visits(&v, "san:vm-7-disk-0.qcow2"), 2);
        assert_int_equal(count_visits(&v, "san:vm-50-disk-0.qcow2"), 0);
        assert_ptr_equal(inventory_find_named(&v, "guest42"), &v.guests.items[42]);
        assert_ptr_equal(inventory_find_named(&v, "43"), &v.guests.items[43]);
        assert_null(inventory_find_named(&v, "guest100"));
}

static void a_later_guest_is_found(void **state)
{
        AUTO(inventory_deinit) Inventory v = { 0 };

        (void) state;
        add_guest(&v, &references[0]);
        inventory_index_build(&v);
        add_guest(&v, &references[1]);
        assert_true(inventory_has_guest_with(&v, references[1].needs));
        assert_ptr_equal(inventory_find_named(&v, "guest1"), &v.guests.items[1]);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(each_kind_of_reference_is_found),
                cmocka_unit_test(other_guests_are_skipped),
                cmocka_unit_test(a_later_guest_is_found),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
