/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests which layers a restore reads from a LUN's copy, for each state that an interrupted operation leaves. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "lvm/lun-copy/resolve.c"

#define TOP "vm-1-a.qcow2"
#define S1 "snap_vm-1-a_s1.qcow2"
#define S2 "snap_vm-1-a_s2.qcow2"
#define BASE "base-9-a.qcow2"
#define OWN "pve-vm-1,pve-" TOP
#define DAMAGED "!"

/* A logical volume, and the backing file in its header. Its UUID is its name. */
typedef struct Row {
        const char *name, *backing, *tags;
} Row;

static int read_row(void *rows, const char *lv, ImageInfo *ret)
{
        const Row *row = rows;

        while (!str_eq(row->name, lv))
                row++;
        *ret = (ImageInfo) { .bytes = 1 << 20 };
        (void) snprintf(ret->backing, sizeof(ret->backing), "%s", row->backing);
        return str_eq(row->backing, DAMAGED) ? -EBADMSG : 0;
}

static int by_name(const void *a, const void *b)
{
        return strcmp(((const VgLv *) a)->name, ((const VgLv *) b)->name);
}

static bool is_of_proxmox;

/* `expected` has the layers with blanks between them, or a minus sign and some words of the refusal. */
static void check(CopyRequest request, const char *expected, const Row *rows)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(strbuf_deinit) StrBuf found = STRBUF_INIT;
        VgLv lvs[8];
        CopyGroup g = { "ibm", lvs, 0, read_row, (void *) rows, is_of_proxmox };
        CopyChain chain = { 0 };

        for (const Row *row = rows; row->name; row++)
                lvs[g.n_lvs++] = (VgLv) { .name = row->name, .uuid = row->name, .tags = row->tags ?: OWN };
        qsort(lvs, g.n_lvs, sizeof(*lvs), by_name);
        if (copy_resolve(&g, &request, &chain, &err) < 0) {
                if (expected[0] != '-' || !strstr(err.text, expected + 1))
                        fail_msg("expected %s, got: %s", expected, err.text);
                return;
        }
        for (size_t i = 0; i < chain.n; i++)
                strbuf_addf(&found, "%s%s", i > 0 ? " " : "", chain.layers[i]->name);
        assert_string_equal(found.data, expected);
}

#define ROWS(...) ((const Row[]) { __VA_ARGS__, { 0 } })
#define CURRENT ((CopyRequest) { TOP })
#define SNAPSHOT(name) ((CopyRequest) { TOP, name })
#define LAYER(name) ((CopyRequest) { TOP, NULL, name })

static void test_disks_at_rest(void **state)
{
        const Row *clone = ROWS({ TOP, S2 }, { S2, "/dev/ibm/" S1 }, { S1, BASE }, { BASE, "", "" });

        (void) state;
        check(CURRENT, TOP " " S2 " " S1 " " BASE, clone);
        check(SNAPSHOT("s1"), S1 " " BASE, clone);
        check(SNAPSHOT("s3"), "-has no snapshot 's3'", clone);
        check((CopyRequest) { "vm-2-a" }, "-has no volume", clone);
        check((CopyRequest) { "vm-2-a" }, "vm-2-a", ROWS({ "vm-2-a", DAMAGED, "" }));
        check((CopyRequest) { "a", "s1" }, "-has no snapshot", ROWS({ "a", "", "" }));
}

static void test_headers_lead_only_to_own_layers(void **state)
{
        (void) state;
        check(CURRENT, "-not part of this disk", ROWS({ TOP, "/etc/passwd" }));
        check(CURRENT, "-not part of this disk", ROWS({ TOP, "/dev/ibm2/" S1 }, { S1, "" }));
        check(CURRENT, "-not part of this disk", ROWS({ TOP, "vm-2-a.qcow2" }, { "vm-2-a.qcow2", "", "" }));
        check(CURRENT, "-not part of this disk",
              ROWS({ TOP, "snap_vm-1-a_b_c.qcow2" }, { "snap_vm-1-a_b_c.qcow2", "", "pve-vm-1-a_b.qcow2" }));
        check(CURRENT, "-based on itself", ROWS({ TOP, S1 }, { S1, S2 }, { S2, S1 }));
        check(CURRENT, "-no valid qcow2", ROWS({ TOP, S1 }, { S1, DAMAGED }));
}

static void test_snapshot_between_its_renames(void **state)
{
        (void) state;
        check(CURRENT, TOP, ROWS({ TOP, "" }, { "new-" TOP, S1 }));
        check(CURRENT, "new-" TOP " " S1, ROWS({ S1, "" }, { "new-" TOP, S1 }));
}

static void test_rollback(void **state)
{
        (void) state;
        check(CURRENT, S1, ROWS({ TOP, DAMAGED, OWN "," ROLLBACK_TAG "," ROLLBACK_TO_TAG S1 }, { S2, S1 }, { S1, "" }));
        check(CURRENT, S2 " " S1, ROWS({ TOP, DAMAGED, OWN "," ROLLBACK_TAG }, { S2, S1 }, { S1, "" }));
        check(CURRENT, "-is not known", ROWS({ TOP, DAMAGED, OWN "," ROLLBACK_TAG }, { S2, "" }, { S1, "" }));
}

static void test_merge_of_the_top(void **state)
{
        const Row *merging = ROWS({ TOP, S1 }, { S1, "", OWN "," DELETING_TAG });

        (void) state;
        check(CURRENT, TOP " " S1, merging);
        check(SNAPSHOT("s1"), "-was being deleted", merging);
        check(CURRENT, S1, ROWS({ TOP, S1 }, { S1, "", OWN "," MERGED_TAG TOP }));
        check(CURRENT, S1, ROWS({ S1, "", OWN "," MERGED_TAG TOP }));
        check(CURRENT, TOP " " S1, ROWS({ TOP, S1 }, { S1, "", OWN "," MERGED_TAG "an-earlier-top" }));

        is_of_proxmox = true;
        check(CURRENT, "-`--layer " S1 "`", merging);
        check(LAYER(S1), S1, merging);
        check(LAYER(TOP), TOP " " S1, merging);
        check(LAYER("vm-2-a.qcow2"), "-not part of this disk", merging);
        check(CURRENT, TOP " " S2 " " S1, ROWS({ TOP, S2 }, { S2, S1 }, { S1, "", OWN "," DELETING_TAG }));
        is_of_proxmox = false;
}

static void test_layers_that_change_their_names(void **state)
{
        const Row *replaced =
                ROWS({ TOP, S2 }, { "storaged-old-" TOP, S1 }, { S1, "", OWN "," DELETING_TAG "," REPLACEMENT_TAG S2 });

        (void) state;
        check(CURRENT, TOP " " S1, replaced);
        check(SNAPSHOT("s2"), S1, replaced);
        check(CURRENT, "-not part of this disk", ROWS({ TOP, S2 }, { S1, "", OWN "," REPLACEMENT_TAG S2 }));
        check(CURRENT, "storaged-copy-" TOP,
              ROWS({ "storaged-old-" TOP, "" }, { "storaged-copy-" TOP, "", OWN "," REPLACEMENT_TAG TOP }));
        check(CURRENT, TOP " " S2, ROWS({ TOP, S1 }, { S2, "", OWN "," RENAMED_TAG "s1" }));
}

static void test_unfinished_disks(void **state)
{
        (void) state;
        check(CURRENT, TOP, ROWS({ TOP, "", OWN "," UNFINISHED_FOR_OLD_TAG }));
        check(CURRENT, "-created or removed", ROWS({ TOP, DAMAGED, UNFINISHED_TAG "n1/2/3" }));
        check(SNAPSHOT("s1"), "-created or removed", ROWS({ TOP, S1, UNFINISHED_FREE_TAG }, { S1, "" }));
        check(CURRENT, "-a move", ROWS({ TOP, S1 }, { S1, "", OWN "," INCOMPLETE_TAG }));
        check(LAYER(TOP), TOP, ROWS({ TOP, "", INCOMPLETE_TAG }));
        check((CopyRequest) { "vm-1-move-0123456789ab0" }, "-a move", ROWS({ "vm-1-move-0123456789ab0", "", "" }));
        check((CopyRequest) { "vm-1-move-data" }, "vm-1-move-data", ROWS({ "vm-1-move-data", "", "" }));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_disks_at_rest),
                cmocka_unit_test(test_headers_lead_only_to_own_layers),
                cmocka_unit_test(test_snapshot_between_its_renames),
                cmocka_unit_test(test_rollback),
                cmocka_unit_test(test_merge_of_the_top),
                cmocka_unit_test(test_layers_that_change_their_names),
                cmocka_unit_test(test_unfinished_disks),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
