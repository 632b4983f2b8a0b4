/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Guarantee: true-copies */
/*
 * Tests operations on volume groups: the order of the requests to the nodes, the locks held, and the state after a
 * fault.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "modules/guest/lone-side.h"
#include "modules/san/vg/vg-writers.h"
#include "modules/san/vg/vg.h"
#include "tests/unit/core/two-nodes.h"

#define WWID "3600"

static VgCall call;
static unsigned n_scans_open;  /* the next n scans find the LUN open on n2 */
static const char *info[2];    /* additional JSON members for each node's answer to vg-info */
static const char *loses_lock; /* at this request the lock of all volume groups is lost */
static const char *whole;      /* the requests of a run without faults */
static const char *on_lun;     /* the answer to check-blank; NULL: nothing was found */
static bool exists;
static bool lacks_map;    /* n2 has no map for the LUN until it has applied multipath.cfg */
static bool is_read_only; /* the LUN is read-only on n2, once it has its map */

static const char *get_lun_state(unsigned node)
{
        if (node == 2 && lacks_map)
                return "nomap";
        return node == 2 && is_read_only ? "degraded" : "ok";
}

void __wrap_multipath_config_query(Core *c, reply_fn fn, void *userdata);
void __wrap_multipath_config_query(Core *c, reply_fn fn, void *userdata)
{
        (void) c;
        nodes_request(1, "multipath", fn, userdata);
}

static char *nodes_answer(unsigned node, const char *request)
{
        char *text = NULL;

        if (loses_lock && str_skip(request, loses_lock)) {
                AUTO(freep) char *lock = NULL;

                if (str_printf(&lock, "%s/lock/storaged-vgs", play->core.paths.priv) < 0 || rmdir(lock) < 0)
                        abort();
                loses_lock = NULL;
        }
        if (node == 2 && str_eq(request, "multipath"))
                lacks_map = false;
        if (str_eq(request, "luns"))
                (void) str_printf(&text,
                                  "{\"multipathd\":{\"running\":1},\"luns\":[{\"wwid\":\"" WWID "\",\"size\":1024,"
                                  "\"transport\":\"fc\",\"n_paths\":4,\"n_active\":4,\"state\":\"%s\","
                                  "\"device\":\"/dev/n%u\",\"content\":\"none\",\"n_open\":%d}]}",
                                  get_lun_state(node), node, node == 2 && n_scans_open > 0 && n_scans_open--);
        else if (str_skip(request, "lock-check")) /* n2 has an ID in its lvmlocal.conf */
                (void) str_printf(&text, "{\"exists\":%s%s}", exists ? "true" : "false",
                                  node == 2 ? ",\"host_id\":7" : "");
        else if (str_skip(request, "check-blank"))
                (void) str_printf(&text, "%s", on_lun ?: "{}");
        else if (str_skip(request, "vg-info"))
                (void) str_printf(&text, "{\"vg\":\"vg1\",\"locking\":\"sanlock\",\"active\":[]%s}",
                                  info[node - 1] ? info[node - 1] : "");
        return text;
}

static int setup(void **state)
{
        n_scans_open = 0;
        info[0] = info[1] = loses_lock = on_lun = NULL;
        exists = lacks_map = is_read_only = false;
        nodes_refuse = NULL;
        return nodes_teardown(state);
}

static int run_task(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) data, (void) ret;
        call.user = "root@pam";
        return job_vg_task(j, &call, err);
}

static void begin(Core *c)
{
        job_begin(c, &(JobSpec) { .name = "vg", .id = call.vg, .run = run_task }, play_on_end, NULL);
}

static void set_call(enum vg_work work, const char *vg)
{
        call = (VgCall) { .work = work, .vg = vg, .wwid = work <= VG_REDUCE ? WWID : NULL };
        call.locking = work == VG_CREATE || work == VG_CONVERT ? "sanlock" : NULL;
}

static const char *run(enum vg_work work, const char *vg)
{
        set_call(work, vg);
        return nodes_run(begin);
}

#define N1(request) "n1 " request "\n"
#define N2(request) "n2 " request "\n"
#define BOTH(request) N2(request) N1(request)
#define BLANK N1("check-blank device=/dev/n1")
#define LOCKED " (storage-ibm)"
#define FOLLOW N2("guard-follow storage=ibm") /* the task succeeds even if this step fails */
#define REREAD BOTH("luns")                   /* likewise; it follows each change of a LUN's content */

static const struct {
        enum vg_work work;
        const char *vg, *asked;
} works[] = {
        { VG_CREATE, "vg1",
          BOTH("lock-check locking=sanlock vgname=vg1") /* both nodes are asked in parallel */
          BOTH("luns") BLANK N1("vg-create device=/dev/n1 host-id=1 locking=sanlock vgname=vg1")
                  N1("lock-start device=/dev/n1 host-id=1 vgname=vg1")
                          N2("lock-start device=/dev/n2 host-id=7 vgname=vg1") REREAD },
        { VG_EXTEND, "vg1", BOTH("luns") BLANK N1("vg-extend device=/dev/n1 vgname=vg1" LOCKED) FOLLOW REREAD },
        { VG_REDUCE, "vg1",
          N1("luns") N2("vg-active vgname=vg1") N1("vg-reduce device=/dev/n1 vgname=vg1" LOCKED) REREAD },
        { VG_DESTROY, "vg2", BOTH("vg-info vgname=vg2") N2("lock-stop vgname=vg2") N1("vg-destroy vgname=vg2") REREAD },
        { VG_CONVERT, "vg1",
          BOTH("lock-check locking=sanlock") BOTH("vg-info vgname=vg1" LOCKED)
                  N1("vg-convert host-id=1 locking=sanlock vgname=vg1" LOCKED)
                          N1("lock-start host-id=1 vgname=vg1" LOCKED) N2("lock-start host-id=7 vgname=vg1" LOCKED) },
        { VG_START, "vg1",
          BOTH("vg-info vgname=vg1") BOTH("lock-check locking=sanlock") N1("lock-start host-id=1 vgname=vg1")
                  N2("lock-start host-id=7 vgname=vg1") },
};
#define N_WORKS (sizeof(works) / sizeof(works[0]))

static void a_group_without_a_lock_manager_is_tagged_as_shared(void **state)
{
        (void) state;
        set_call(VG_CREATE, "vg1");
        call.locking = "none";
        assert_string_equal(nodes_run(begin), "OK");
        assert_non_null(strstr(play->calls.data, N1("vg-create device=/dev/n1 locking=none shared=1 vgname=vg1")));
}

static bool is_allowed(void)
{
        AUTO(freep) char *path = NULL, *text = NULL;

        assert_int_equal(str_printf(&path, "%s/multipath.cfg", play->core.paths.cluster), 0);
        return fs_read_file(path, 4096, &text, NULL) >= 0 && strstr(text, WWID);
}

static void a_lun_without_a_map_is_allowed(void **state)
{
        (void) state;
        for (enum vg_work work = VG_CREATE; work <= VG_EXTEND; work++) {
                lacks_map = true;
                assert_string_equal(run(work, "vg1"), "OK");
                assert_true(is_allowed());
                assert_contains(play->calls.data, BOTH("multipath") BOTH("luns") BOTH("luns") BLANK "n1 vg-");
        }
}

static void a_refused_lun_is_not_left_allowed(void **state)
{
        (void) state;
        lacks_map = exists = true;
        assert_contains(run(VG_CREATE, "vg1"), "exists already");
        assert_null(strstr(play->calls.data, "multipath"));

        exists = false;
        is_read_only = true;
        assert_contains(run(VG_CREATE, "vg1"), "node n2 reports it as degraded");
        assert_contains(play->calls.data, "n2 multipath");
        assert_false(is_allowed());
}

static void data_without_a_signature_is_erased_only_on_request(void **state)
{
        (void) state;
        for (enum vg_work work = VG_CREATE; work <= VG_EXTEND; work++) {
                on_lun = "{\"key\":\"0xabc\"}";
                assert_contains(run(work, "vg1"), "has the reservation key 0xabc");
                on_lun = "{\"data-offset\":0}";
                assert_contains(run(work, "vg1"), "--force --wipe-signature unknown");
                call.wipe = "ext4";
                assert_contains(nodes_run(begin), "data of an unknown type at 0 MiB");
                assert_null(strstr(play->calls.data, "n1 vg-"));
                call.wipe = "unknown";
                assert_string_equal(nodes_run(begin), "OK");
        }
}

static void a_writer_is_gone_only_with_proof(void **state)
{
        (void) state;
        assert_false(vg_writer_is_gone(PROOF_NONE, true));
        assert_true(vg_writer_is_gone(PROOF_FENCE, false));
        assert_false(vg_writer_is_gone(PROOF_WATCHDOG, false));
        assert_true(vg_writer_is_gone(PROOF_WATCHDOG, true));
        assert_true(vg_writer_is_gone(PROOF_POWER_OFF, false));
}

static void steps_in_order(void **state)
{
        (void) state;
        for (size_t i = 0; i < N_WORKS; i++) {
                assert_string_equal(run(works[i].work, works[i].vg), "OK");
                assert_string_equal(play->calls.data, works[i].asked);
        }
}

/*
 * Tests creating a group with other lock managers. With dlm, the creating node gets no lock-start, because vgcreate has
 * already waited for its locks to start.
 */
static void other_lock_managers(void **state)
{
        (void) state;
        call = (VgCall) { .work = VG_CREATE, .vg = "vg1", .wwid = WWID, .locking = "dlm" };
        assert_string_equal(nodes_run(begin), "OK");
        assert_null(strstr(play->calls.data, "n1 lock-start"));
        assert_contains(play->calls.data, "n2 lock-start device=/dev/n2 host-id=7 vgname=vg1\n");
        call.locking = "none";
        assert_string_equal(nodes_run(begin), "OK");
        assert_null(strstr(play->calls.data, "lock-start"));
        info[0] = ",\"locking\":\"none\"";
        assert_string_equal(run(VG_DESTROY, "vg2"), "OK");
        assert_null(strstr(play->calls.data, "lock-stop"));
}

static void leaving_dlm(void **state)
{
        (void) state;
        info[0] = ",\"locking\":\"dlm\"";
        assert_string_equal(run(VG_CONVERT, "vg2"), "OK");
        assert_contains(play->calls.data, "n2 lock-stop vgname=vg2\n"
                                          "n1 vg-convert host-id=1 locking=none vgname=vg2\n"
                                          "n1 vg-convert host-id=1 locking=sanlock vgname=vg2\n");
        nodes_refuse = "n1 vg-convert host-id=1 locking=sanlock";
        assert_contains(nodes_run(begin), "played");
        assert_contains(play->calls.data, "n1 vg-convert locking=dlm vgname=vg2\nn1 lock-start vgname=vg2\n");
        nodes_refuse = NULL;
        call.locking = "none";
        assert_string_equal(nodes_run(begin), "OK");
        assert_null(strstr(play->calls.data, "lock-start"));
        nodes_refuse = "n1 vg-convert";
        assert_contains(nodes_run(begin), "played");
        assert_contains(play->calls.data, "n2 lock-start");
}

static bool has_changed(void)
{
        static const char *const changes[] = { "vg-create",  "vg-extend",  "vg-reduce", "vg-destroy",
                                               "vg-convert", "lock-start", "lock-stop" };
        bool r = false;

        for (size_t i = 0; i < sizeof(changes) / sizeof(changes[0]); i++)
                r |= strstr(play->calls.data, changes[i]) != NULL;
        return r;
}

/* A stopped task either changes nothing or finishes its work. */
static void check_stopped(Core *c)
{
        (void) c;
        assert_string_equal(play->text, has_changed() ? "OK" : "received interrupt");
        if (has_changed())
                assert_string_equal(play->calls.data, whole);
}

static unsigned n_ended;

/* Checks that no request was sent after storaged began to shut down. */
static void check_ended(Core *c)
{
        (void) c;
        assert_memory_equal(play->calls.data, whole, play->calls.len);
        assert_true(has_changed() || !str_eq(play->text, "OK"));
        n_ended += !str_eq(play->text, "OK");
}

static void check_refused(Core *c)
{
        (void) c;
        assert_memory_equal(play->calls.data, whole, play->calls.len);
        const bool is_optional =
                strstr(play->calls.data, FOLLOW) || (str_ends_with(whole, REREAD) && str_eq(play->calls.data, whole));

        assert_contains(play->text, is_optional ? "OK" : "played");
}

static void faults_at_each_step(void **state)
{
        (void) state;
        for (size_t i = 0; i < N_WORKS; i++) {
                unsigned n;

                whole = works[i].asked;
                set_call(works[i].work, works[i].vg);
                n = nodes_cuts(PLAY_STOPPED, begin, check_stopped);
                assert_true(n >= 5);
                n_ended = 0;
                assert_int_equal(nodes_cuts(PLAY_END, begin, check_ended), n);
                /*
                 * Some interruptions come too late to fail the job: one after the last step, and more in the optional
                 * steps, which ask one node and two.
                 */
                const unsigned n_in_follow = strstr(whole, FOLLOW) ? 2 : 0;
                const unsigned n_in_reread = str_ends_with(whole, REREAD) ? 3 : 0;
                assert_int_equal(n_ended, n - 1 - n_in_follow - n_in_reread);
                nodes_refuse_each(whole, begin, check_refused);
        }
}

static void open_lun_is_scanned_again(void **state)
{
        (void) state;
        n_scans_open = 1;
        assert_string_equal(run(VG_EXTEND, "vg1"), "OK");
        assert_string_equal(play->calls.data, BOTH("luns") BOTH("luns") BLANK N1(
                                                      "vg-extend device=/dev/n1 vgname=vg1" LOCKED) FOLLOW REREAD);
        n_scans_open = 2;
        assert_contains(run(VG_EXTEND, "vg1"), "node n2 has it open");
        assert_string_equal(play->calls.data, BOTH("luns") BOTH("luns"));
}

static void refused_by_checks(void **state)
{
        (void) state;
        exists = true;
        assert_contains(run(VG_CREATE, "vg1"), "volume group \"vg1\" exists already");
        assert_false(has_changed());
        assert_contains(run(VG_DESTROY, "vg1"), "is used by storage 'ibm'");
        assert_string_equal(play->calls.data, "");
        info[1] = ",\"lvs\":3";
        assert_contains(run(VG_DESTROY, "vg2"), "has 3 volumes");
        assert_false(has_changed());
        info[1] = ",\"active\":[{\"lv\":\"vm-1\"}]";
        assert_contains(run(VG_DESTROY, "vg2"), "volume vm-1 is active on node n2");
        assert_contains(run(VG_CONVERT, "vg1"), "volume vm-1 is active on node n2");
        assert_false(has_changed());
        assert_string_equal(run(VG_START, "vg1"), "OK");
        info[0] = ",\"locking\":\"dlm\",\"free\":267386880";
        info[1] = NULL;
        assert_contains(run(VG_CONVERT, "vg1"), "has 255 MiB free");
        assert_false(has_changed());
        info[1] = ",\"missing\":1";
        assert_contains(run(VG_DESTROY, "vg2"), "node n2 lacks a LUN");
        assert_false(has_changed());
        info[0] = ",\"missing\":1";
        info[1] = NULL;
        assert_contains(run(VG_CONVERT, "vg1"), "node n1 lacks a LUN");
        assert_false(has_changed());
        assert_string_equal(run(VG_START, "vg1"), "OK");
}

/* Host IDs are assigned only under the cluster lock, or another node could assign the same IDs. */
static void no_host_ids_without_the_lock(void **state)
{
        (void) state;
        loses_lock = "lock-check";
        assert_contains(run(VG_START, "vg1"), "the cluster lock for it was lost");
        assert_false(has_changed());
}

/* --- tests of querying all nodes about a volume group */

static int run_query(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) data;
        return job_vg_query(j, "vg1", ret, err);
}

static void begin_query(Core *c)
{
        job_begin(c, &(JobSpec) { .name = "vginfo", .id = "vg1", .run = run_query }, play_on_end, NULL);
}

static void check_query_refused(Core *c)
{
        const char *nodes = json_text(json_get(play->result, "nodes"));

        (void) c;
        assert_string_equal(json_get_string(play->result, "locking"), "sanlock");
        assert_contains(nodes, "{\"error\":\"played\"}");
        assert_contains(nodes, "{\"active\":[]}");
}

static void check_query_ended(Core *c)
{
        (void) c;
        n_ended += play->code == -ECANCELED;
}

static void query(void **state)
{
        (void) state;
        info[0] = ",\"active\":[{\"lv\":\"vm-1\"}]";
        (void) nodes_run(begin_query);
        assert_string_equal(json_text(play->result),
                            "{\"nodes\":{\"n2\":{\"active\":[]},\"n1\":{\"active\":[{\"lv\":\"vm-1\"}"
                            "]}},\"vg\":\"vg1\",\"locking\":\"sanlock\"}");
        info[0] = NULL;
        n_ended = 0;
        nodes_refuse_each("n1 vg-info\nn2 vg-info", begin_query, check_query_refused);
        assert_int_equal(nodes_cuts(PLAY_END, begin_query, check_query_ended), 3);
        assert_int_equal(n_ended, 2);
}

static void a_clean_stop_counts_only_if_the_node_cannot_start_unseen(void **state)
{
        const MissingNode stopped = { .has_access = true, .has_stopped = true };
        const LoneSide half = { 0 }, minority = { .may_be_outvoted = true };

        (void) state;
        assert_true(lone_side_excludes(&stopped, &half));
        assert_false(lone_side_excludes(&stopped, &minority));
        assert_false(lone_side_excludes(&stopped, &(LoneSide) { .has_own_stop_record = true }));
        assert_false(lone_side_excludes(&(MissingNode) { .has_access = true }, &half));
        assert_true(lone_side_excludes(&(MissingNode) { .has_access = true, .is_fenced = true }, &minority));
        assert_true(lone_side_excludes(&(MissingNode) { .has_access = false }, &minority));
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(a_clean_stop_counts_only_if_the_node_cannot_start_unseen),
                cmocka_unit_test_setup_teardown(a_group_without_a_lock_manager_is_tagged_as_shared, setup,
                                                nodes_teardown),
                cmocka_unit_test(a_writer_is_gone_only_with_proof),
                cmocka_unit_test_setup_teardown(a_lun_without_a_map_is_allowed, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(a_refused_lun_is_not_left_allowed, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(data_without_a_signature_is_erased_only_on_request, setup,
                                                nodes_teardown),
                cmocka_unit_test_setup_teardown(steps_in_order, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(other_lock_managers, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(leaving_dlm, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(faults_at_each_step, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(open_lun_is_scanned_again, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(refused_by_checks, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(no_host_ids_without_the_lock, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(query, setup, nodes_teardown),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
