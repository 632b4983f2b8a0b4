/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests records in a real directory, the rules for the table of record kinds, and the manual's copy of that table. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/proc.h"
#include "core/job/work.h"
#include "core/volume/settle.h"
#include "core/record-kinds.h"
#include "modules/ceph/record-kinds.h"
#include "modules/drain/record-kinds.h"
#include "modules/fencing/record-kinds.h"
#include "modules/guest-control/record-kinds.h"
#include "modules/members/record-kinds.h"
#include "modules/modules.h"
#include "modules/move/record-kinds.h"
#include "modules/san/record-kinds.h"
#include "modules/separate/record-kinds.h"

#define DRAIN \
        "{\"storage\":\"a\",\"user\":\"u\",\"node\":\"n1\",\"upid\":\"x\",\"state\":\"stopped\",\"to\":[\"b\",\"c\"]"

static Paths paths;
static struct storaged_error err = STORAGED_ERROR_INIT;

static int set_up(void **state)
{
        char root[] = "/tmp/test-record-XXXXXX";

        (void) state;
        return mkdtemp(root) ? paths_init(&paths, root) : -1;
}

static int tear_down(void **state)
{
        AUTO(proc_result_deinit) ProcResult result = PROC_RESULT_INIT;
        ProcSpec spec = PROC_SPEC_INIT;

        (void) state;
        spec.argv = (const char *[]) { "rm", "-rf", paths.root, NULL };
        assert_int_equal(proc_run(&spec, &result, &err), 0);
        paths_deinit(&paths);
        return 0;
}

static void put(const RecordKind *kind, const char *name, const char *text)
{
        assert_int_equal(record_store_text(&paths, kind, name, text, &(Fence) { 0 }, &err), 0);
}

static void a_record_is_stored_with_its_version_and_removed(void **state)
{
        AUTO_JSON *o = json_tokener_parse(DRAIN "}"), *again = NULL, *gone = NULL;
        AUTO(freep) char *text = NULL;

        (void) state;
        assert_int_equal(record_store(&paths, &drain_record_kind, "a", o, &(Fence) { 0 }, &err), 0);
        assert_int_equal(record_load_text(&paths, &drain_record_kind, "a", &text, &err), 0);
        assert_string_equal(text, DRAIN ",\"version\":1}\n");
        assert_int_equal(record_load(&paths, &drain_record_kind, "a", &again, &err), 0);
        assert_true(json_object_equal(o, again));
        for (int i = 0; i < 2; i++)
                assert_int_equal(record_remove(&paths, &drain_record_kind, "a", FENCE_NONE, &err), 0);
        assert_int_equal(record_load(&paths, &drain_record_kind, "a", &gone, &err), 0);
        assert_null(gone);
}

static void a_record_that_could_not_be_read_again_is_not_stored(void **state)
{
        AUTO_JSON *whole = json_tokener_parse(DRAIN "}"), *partial = json_tokener_parse("{\"storage\":\"a\"}");

        (void) state;
        assert_int_equal(unsetenv("STORAGED_ABORT_ON_BUG"), 0);
        assert_int_equal(record_store(&paths, &drain_record_kind, "a", partial, &(Fence) { 0 }, NULL),
                         -ENOTRECOVERABLE);
        assert_int_equal(record_store(&paths, &drain_record_kind, "b", whole, &(Fence) { 0 }, NULL), -ENOTRECOVERABLE);
        assert_int_equal(record_exists(&paths, &drain_record_kind, "a"), 0);
        assert_int_equal(record_exists(&paths, &drain_record_kind, "b"), 0);
}

static void damage_names_the_file_and_the_remedy(void **state)
{
        static const char *const texts[] = {
                "", "[]", DRAIN, DRAIN "}", DRAIN ",\"version\":2}", DRAIN ",\"version\":1,\"storage\":\"b\"}"
        };
        json_object *o = NULL;

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(texts); i++) {
                put(&drain_record_kind, "a", texts[i]);
                assert_int_equal(record_load(&paths, &drain_record_kind, "a", &o, &err), -EBADMSG);
                assert_non_null(strstr(err.text, "/etc/pve/priv/storaged/drains/a.json"));
                assert_non_null(strstr(err.text, "pvesm undrain a"));
        }
        put(&change_record_kind, "a", "{");
        assert_int_equal(record_load(&paths, &change_record_kind, "a", &o, &err), 0);
        assert_null(o);
}

static void a_cut_character_leaves_it_readable(void **state)
{
        AUTO_JSON *old = NULL, *written = json_object_new_object(), *again = NULL;

        (void) state;
        put(&drain_record_kind, "a", DRAIN ",\"version\":1,\"error\":\"x\xe4\xb8\"}");
        assert_int_equal(record_load(&paths, &drain_record_kind, "a", &old, &err), 0);
        assert_int_equal(json_add(written, "order", json_object_new_string("x\xe4")), 0);
        assert_int_equal(record_store(&paths, &policy_record_kind, NULL, written, &(Fence) { 0 }, &err), 0);
        assert_int_equal(record_load(&paths, &policy_record_kind, NULL, &again, &err), 0);
        assert_string_equal(json_get_string(again, "order"), "x\xef\xbf\xbd");
}

static void the_limit_holds_on_both_sides(void **state)
{
        AUTO(freep) char *large = calloc(1, RECORD_SIZE_MAX + 2), *path = NULL;
        AUTO_JSON *o = NULL, *none = NULL;

        (void) state;
        (void) memset(large, ' ', RECORD_SIZE_MAX);
        (void) memcpy(large, "{}", 2);
        put(&policy_record_kind, NULL, large);
        large[RECORD_SIZE_MAX] = ' ';
        assert_int_equal(record_store_text(&paths, &policy_record_kind, NULL, large, &(Fence) { 0 }, &err), -EFBIG);
        assert_int_equal(record_load(&paths, &policy_record_kind, NULL, &o, &err), 0);
        assert_int_equal(record_path(&paths, &policy_record_kind, NULL, &path), 0);
        assert_int_equal(fs_write_atomic(path, large, RECORD_SIZE_MAX + 1, 0600), 0);
        assert_int_equal(record_load(&paths, &policy_record_kind, NULL, &none, &err), -EBADMSG);
}

static void a_name_stays_in_its_directory(void **state)
{
        static const char *const names[] = { "", "..", "../x", "/x", "a/../../x", "a/..", "a/b/c", "a/" };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(names); i++) {
                assert_int_equal(record_store_text(&paths, &lease_record_kind, names[i], "", &(Fence) { 0 }, &err),
                                 -EINVAL);
                assert_int_equal(record_remove(&paths, &drain_record_kind, names[i], FENCE_NONE, &err), -EINVAL);
        }
}

static void a_list_has_damaged_records_but_no_temporary_files(void **state)
{
        AUTO(record_list_deinit) RecordList list = { 0 };

        (void) state;
        put(&lun_removal_record_kind, "b", "{");
        put(&lun_removal_record_kind, "a", "{\"wwid\":\"a\",\"step\":\"unmap\"}");
        put(&lun_removal_record_kind, "a.tmp.n1", "{");
        assert_int_equal(record_list(&paths, &lun_removal_record_kind, &list, &err), 0);
        assert_int_equal(list.n, 2);
        assert_true(str_eq(list.items[0].name, "a") && list.items[0].data && !list.items[1].data);
}

static bool is_dropped(const RecordKind *k)
{
        return k->leave == LEAVE_DROPPED || k->leave == LEAVE_WITH_NODE;
}

static void only_the_declared_writer_may_write(void **state)
{
        (void) state;
        assert_true(record_may_write(&stray_devices_record_kind, "ibm@n1", "n1", false));
        assert_false(record_may_write(&stray_devices_record_kind, "ibm@n12", "n1", true));
        assert_true(record_may_write(&drain_record_kind, "a", "n1", true));
        assert_false(record_may_write(&drain_record_kind, "n1", "n1", false));
        assert_int_equal(record_store_text(&paths, &drain_record_kind, "a", "{}", FENCE_NONE, &err), -EPERM);
        assert_int_equal(record_exists(&paths, &drain_record_kind, "a"), 0);
}

static void each_kind_is_told_from_all_others(void **state)
{
        (void) state;
        RECORD_KIND_EACH (kind) {
                AUTO(freep) char *dir = NULL;

                assert_non_null(kind->path);
                assert_int_equal(kind->writer != 0, kind->place == RECORD_IN_CLUSTER);
                assert_int_equal(record_find_kind(kind->place, kind->path), kind);
                assert_true(!kind->work == !kind->describe);
                assert_true(kind->restore == RESTORE_NEVER || (!kind->work && kind->place == RECORD_IN_CLUSTER));
                if (!kind->leave || !kind->join)
                        fail_msg("%s must say what happens to it when a node leaves or joins", kind->path);
                assert_true((kind->join == JOIN_REPLACED) == (kind->place == RECORD_IN_CLUSTER));
                if (!strchr(kind->path, '*'))
                        continue;
                /*
                 * Compare the directories of all record kinds, which must not overlap, because removing a kind's
                 * records removes its whole directory.
                 */
                assert_int_equal(record_directory(&paths, kind, &dir), 0);
                RECORD_KIND_EACH (other) {
                        AUTO(freep) char *other_dir = NULL;

                        assert_int_equal(record_directory(&paths, other, &other_dir), 0);
                        if (!str_skip(other_dir, dir))
                                continue;
                        assert_true(!is_dropped(kind) || is_dropped(other));
                        assert_true(kind->join != JOIN_DROPPED || other->join == JOIN_DROPPED);
                }
        }
}

static bool has_settler(const RecordKind *kind)
{
        MODULE_EACH (module)
                for (const Settler *settler = module->settlers; settler && settler->kind; settler++)
                        if (settler->kind == kind)
                                return true;
        return false;
}

static void each_kind_of_work_says_how_it_is_settled(void **state)
{
        (void) state;
        RECORD_KIND_EACH (kind) {
                if (kind->work && (!kind->settlement.by || !kind->settlement.how))
                        fail_msg("%s must say how it is settled when its node is lost", kind->path);
                if (has_settler(kind) != (kind->settlement.by == SETTLED_BY_OTHERS))
                        fail_msg("%s must have a settler exactly if the other nodes settle it", kind->path);
        }
}

static void each_kind_of_work_is_described(void **state)
{
        static const char *const expected[] = {
                "move s:1/v n1 copying pending (null) (null)",
                "join n1 n1 start pending systemctl restart storaged (null)",
                "migration s:2/v n1 prepared waiting pvesm migrate commit s:2/v pvesm migrate abort s:2/v",
                "move s:3/v n2 moving unknown (null) pvesm unmark s:3/v",
                "drain a n1 moving stopped pvesm drain a --to b,c --partial pvesm undrain a",
                "drain z (null) (null) damaged (null) (null)",
                "setup s n2 vg stopped pvesm lun resume-setup s pvesm lun undo-setup s",
                "lun-removal w n2 unmap waiting pvesm lun remove w (null)",
                "pool-creation p (null) creating pending pvesm ceph pool add p (null)",
                "separation n3 n1 isolate stopped pvesm separate isolate n3 (null)",
                "fence n4 n1 incomplete pending pvesm fence n4 pvesm unfence n4",
                "node-removal n6 (null) leaving pending (null) (null)",
                "renewal keys (null) authority pending (null) (null)",
        };
        static const char *const keys[] = { "kind", "object", "node", "step", "state", "resume", "undo" };
        AUTO(work_list_deinit) WorkList list = { 0 };
        AUTO_JSON *rows = NULL;

        (void) state;
        put(&move_record_kind, "m",
            "{\"version\":1,\"id\":\"m\",\"state\":\"copying\",\"disks\":[{\"id\":\"d\",\"from\":\"s:1/v\"}]}");
        put(&volume_move_state_record_kind, "s:1/v",
            "{\"volume\":\"s:1/v\",\"state\":\"moving\",\"from\":\"s:1/v\",\"node\":\"n1\",\"id\":\"m\"}");
        put(&volume_move_state_record_kind, "s:3/v",
            "{\"volume\":\"s:3/v\",\"state\":\"moving\",\"from\":\"s:3/v\",\"node\":\"n2\",\"id\":\"o\"}");
        put(&volume_move_state_record_kind, "s:4/v",
            "{\"volume\":\"s:4/v\",\"state\":\"moved\",\"from\":\"s:4/v\",\"node\":\"n2\",\"id\":\"p\"}");
        put(&join_record_kind, NULL, "{\"corosync_conf\":\"\",\"step\":\"start\"}");
        put(&ticket_record_kind, "s:2/v", "{\"volume\":\"s:2/v\",\"source\":\"n1\",\"state\":\"prepared\"}");
        put(&ticket_record_kind, "s%3A2%2Fv.tmp.n1", "{");
        put(&drain_record_kind, "a", DRAIN ",\"version\":1,\"partial\":1}");
        put(&drain_record_kind, "z", "{");
        put(&setup_record_kind, "s",
            "{\"storage\":\"s\",\"wwid\":\"w\",\"vgname\":\"g\",\"step\":\"vg\",\"properties\":{},\"node\":\"n2\","
            "\"error\":\"e\"}");
        put(&lun_removal_record_kind, "w", "{\"wwid\":\"w\",\"step\":\"unmap\",\"node\":\"n2\"}");
        put(&new_pool_record_kind, "p", "x");
        put(&separation_record_kind, "n3",
            "{\"version\":1,\"node\":\"n3\",\"storage\":\"s\",\"runner\":\"n1\",\"phase\":\"isolate\",\"state\":"
            "\"failed\",\"steps\":{\"leave\":{}}}");
        put(&separation_record_kind, "n7", "{\"version\":1,\"node\":\"n7\",\"storage\":\"s\",\"state\":\"done\"}");
        put(&fenced_record_kind, NULL,
            "{\"version\":1,\"nodes\":{\"n4\":{\"state\":\"incomplete\",\"by\":\"n1\",\"storages\":{}},\"n5\":{"
            "\"state\":\"separated\",\"storages\":{}}}}");
        put(&leaving_record_kind, "n6", "6 1 n6\n");
        put(&renewal_record_kind, NULL, "authority");
        assert_int_equal(work_list_load(&list, &paths, RECORD_ON_NODE, "n1", &err), 0);
        assert_int_equal(work_list_load(&list, &paths, RECORD_IN_CLUSTER, "n1", &err), 0);
        rows = work_list_to_json(&list);
        assert_int_equal(json_count_rows(rows), ELEMENTSOF(expected));
        JSON_EACH (row, rows) {
                AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

                for (size_t i = 0; i < ELEMENTSOF(keys); i++)
                        strbuf_addf(&b, "%s%s", i ? " " : "", json_get_string(row, keys[i]) ?: "(null)");
                assert_string_equal(b.data, expected[row_i]);
                assert_true(json_get_int(row, "since", 0) > 0);
        }
}

static void a_name_is_one_word_in_the_commands(void **state)
{
        AUTO(work_list_deinit) WorkList list = { 0 };

        (void) state;
        assert_int_equal(work_list_add(&list, &(Work) { "move", "s:1/$(id)'s", .undo = "pvesm unmark {name}" }), 0);
        assert_string_equal(list.items[0].undo, "pvesm unmark 's:1/$(id)'\\''s'");
}

#define TEST(fn) cmocka_unit_test_setup_teardown(fn, set_up, tear_down)

int main(void)
{
        const struct CMUnitTest tests[] = {
                TEST(a_record_is_stored_with_its_version_and_removed),
                TEST(a_record_that_could_not_be_read_again_is_not_stored),
                TEST(damage_names_the_file_and_the_remedy),
                TEST(a_cut_character_leaves_it_readable),
                TEST(the_limit_holds_on_both_sides),
                TEST(a_name_stays_in_its_directory),
                TEST(a_list_has_damaged_records_but_no_temporary_files),
                TEST(each_kind_is_told_from_all_others),
                TEST(only_the_declared_writer_may_write),
                TEST(each_kind_of_work_says_how_it_is_settled),
                TEST(each_kind_of_work_is_described),
                TEST(a_name_is_one_word_in_the_commands),
        };

        modules_register_all();
        return cmocka_run_group_tests(tests, NULL, NULL);
}
