/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Guarantee: true-copies */
/*
 * Tests the jobs that remove, resize and scan LUNs, on two simulated nodes that check the order of the steps. Each job
 * is interrupted at each of its waits, and each of its requests fails once. When the job is then run again, it must
 * complete.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "modules/san/lun/lun-job.h"
#include "modules/san/lun/lun-journal.h"
#include "tests/unit/core/two-nodes.h"

#define WWID "3600a"

typedef struct Node {
        bool is_blocked, has_map, has_disks;
        bool has_no_path;        /* its map has lost all paths */
        unsigned size, map_size; /* the LUN's size according to its paths, and to its map */
        const char *extra;       /* additional JSON members for the node's LUN */
} Node;

static Node nodes[3];  /* n1 and n2 */
static bool is_mapped; /* the array presents the LUN to the nodes */
static unsigned pv_size;
static unsigned n_requests, fail_at; /* the request that fails with `fail_code` */
static int fail_code;
static const char *refuses; /* this action always fails on n2 */
static const char *dies_at; /* n2 dies at this action */
static bool is_noticed;     /* the cluster notices n2's death at once, instead of during the next pause */
static bool is_quorate;
static const char *broken; /* the rule that the job has broken */

#define RULE(x) (broken = broken || (x) ? broken : #x)
#define N2_IS_DOWN (!nodes_members[0].is_online)

/* --- simulating the two nodes' answers */

static char *perform(unsigned n, const char *request)
{
        const char *action = request;
        Node *node = &nodes[n];
        char *text = NULL;

        if (str_skip(action, "lun-block")) {
                node->is_blocked = true;
        } else if (str_skip(action, "lun-flush")) {
                RULE(nodes[1].is_blocked && (nodes[2].is_blocked || N2_IS_DOWN));
                node->has_map = false;
        } else if (str_skip(action, "lun-delete")) {
                RULE(!nodes[1].has_map && !nodes[2].has_map);
                node->has_disks = false;
        } else if (str_skip(action, "lun-prove")) {
                RULE(strstr(request, nodes[1].has_no_path ? "all" : "1:0:0:5") &&
                     strstr(request, nodes[2].has_no_path ? "all" : "2:0:0:5"));
                node->has_disks = is_mapped;
                (void) str_printf(&text, "{\"seen\":[%s]%s}", is_mapped ? "\"1:0:0:5\"" : "",
                                  strstr(request, "all") ? ",\"scans\":2" : "");
        } else if (str_skip(action, "lun-unblock")) {
                node->is_blocked = false;
                node->has_map = node->has_disks && strstr(request, "gone=0");
        } else if (str_skip(action, "lun-rescan")) {
                (void) str_printf(&text, "{\"size\":%u}", node->size);
        } else if (str_skip(action, "lun-resize-map")) {
                RULE(nodes[1].size == nodes[2].size);
                node->map_size = node->size;
        } else if (str_skip(action, "pv-resize")) {
                RULE(nodes[1].map_size == nodes[1].size && nodes[2].map_size == nodes[1].size);
                pv_size = nodes[1].size;
        }
        return text ? text : strdup("{}");
}

static char *inventory(unsigned n)
{
        const Node *node = &nodes[n];
        char *text = NULL, path[32] = "";

        if (!node->has_no_path)
                (void) snprintf(path, sizeof(path), "{\"hctl\":\"%u:0:0:5\"}", n);
        (void) str_printf(&text,
                          "{\"multipathd\":{\"running\":1,\"kernel\":1},\"luns\":[{\"wwid\":\"%s\",\"size\":%u,"
                          "\"transport\":\"fc\",\"state\":\"ok\",\"n_paths\":1,\"n_active\":%d%s,"
                          "\"device\":\"/dev/" WWID "\",\"paths\":[%s]%s}]}",
                          node->has_disks ? WWID : "3600other", node->map_size, is_mapped,
                          node->has_map ? ",\"dm\":\"dm-1\"" : "", path, node->extra ? node->extra : "");
        return text;
}

static char *nodes_answer(unsigned n, const char *request)
{
        bool is_dying = n == 2 && dies_at && str_skip(request, dies_at);

        if (is_dying && is_noticed)
                nodes_members[0].is_online = false;
        play->fails[0] = "n";
        if (n == 2 && N2_IS_DOWN)
                play->fail_code = -EHOSTDOWN;
        else if (is_dying)
                play->fail_code = -ETIMEDOUT;
        else if (++n_requests == fail_at)
                play->fail_code = fail_code;
        else if (n == 2 && refuses && str_skip(request, refuses))
                play->fail_code = -EBUSY;
        else
                play->fails[0] = NULL;
        if (play->fails[0])
                return NULL;
        return str_eq(request, "luns") ? inventory(n) : perform(n, request);
}

bool __wrap_membership_is_quorate(const Membership *m);
bool __wrap_membership_is_quorate(const Membership *m)
{
        (void) m;
        return is_quorate;
}

bool __wrap_membership_is_majority(const Membership *m);
bool __wrap_membership_is_majority(const Membership *m)
{
        (void) m;
        return is_quorate;
}

int __real_job_sleep(Job *j, uint64_t usec, struct storaged_error *err);
int __wrap_job_sleep(Job *j, uint64_t usec, struct storaged_error *err);
int __wrap_job_sleep(Job *j, uint64_t usec, struct storaged_error *err)
{
        RULE(usec == 5 * USEC_PER_SEC);
        strbuf_adds(&play->calls, "pause\n");
        if (dies_at)
                nodes_members[0].is_online = false;
        return __real_job_sleep(j, 1, err);
}

/* --- running a job on the simulated cluster */

/* A cluster with a new LUN, which is mapped to both nodes. */
static void new_cluster(void)
{
        void *state = NULL;

        (void) nodes_teardown(&state);
        (void) play_setup(&state);
        nodes_prepare(&play->core);
        nodes_members[0].is_online = true;
        for (unsigned i = 1; i < 3; i++)
                nodes[i] = (Node) { .has_map = true, .has_disks = true, .size = 2048, .map_size = 1024 };
        is_mapped = is_quorate = true;
        is_noticed = false;
        pv_size = 1024;
        refuses = dies_at = broken = NULL;
        n_requests = fail_at = 0;
}

static int setup(void **state)
{
        (void) state;
        new_cluster();
        return 0;
}

typedef int (*request_fn)(Job *j, const LunRequest *rq, json_object **ret, struct storaged_error *err);

static request_fn job;
static LunRequest rq;

static int run_job(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) data;
        return job(j, &rq, ret, err);
}

static void begin(Core *c)
{
        job_begin(c, &(JobSpec) { .name = "lun", .id = "", .run = run_job }, play_on_end, NULL);
}

/* Runs the job; returns how its task ended. What the nodes were asked for is in play->calls. */
static const char *run_request(request_fn fn, const LunRequest *request)
{
        AUTO_JSON *locks = NULL;

        job = fn;
        rq = *request;
        strbuf_deinit(&play->calls);
        strbuf_adds(&play->calls, "");
        play_run(begin);
        if (broken)
                fail_msg("%s, after:\n%s", broken, play->calls.data);
        locks = cluster_locks_to_json(play->core.locks);
        assert_int_equal(json_object_array_length(locks), 0);
        return play->text;
}

static const char *run(request_fn fn)
{
        return run_request(fn, &(LunRequest) { .wwid = fn == job_lun_scan ? NULL : WWID });
}

static const char *result(const char *key)
{
        const char *text = json_get_string(play->result, key);

        return text ? text : "";
}

/* Returns the step that the journal names, or "" if there is no journal. */
static const char *journal_step(void)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        static char step[32];
        AUTO_JSON *journal = NULL;
        int r = lun_journal_read(&play->core, WWID, &journal, &err);

        assert_true(r == 0 || r == -ENOENT);
        (void) snprintf(step, sizeof(step), "%s", r == 0 ? json_get_string(journal, "step") : "");
        return step;
}

/* Checks that the journal and both nodes are as before the removal. */
static void assert_untouched(void)
{
        assert_string_equal(journal_step(), "");
        for (unsigned i = 1; i < 3; i++)
                assert_true(nodes[i].has_map && nodes[i].has_disks && !nodes[i].is_blocked);
}

/* --- tests of removing a LUN */

#define N1(action) "n1 " action " wwid=" WWID "\n"
#define BOTH(action) "n2 " action " wwid=" WWID "\n" N1(action)
#define LOOK "n2 luns\nn1 luns\n"
#define TAKEN BOTH("lun-block") BOTH("lun-flush") BOTH("lun-delete")
#define UNBLOCK(gone) BOTH("lun-unblock gone=" gone)
#define PROVE BOTH("lun-prove places=2:0:0:5,1:0:0:5")

static void remove_in_order(void **state)
{
        (void) state;
        assert_string_equal(run(job_lun_remove), "OK");
        assert_string_equal(play->calls.data, LOOK TAKEN);
        assert_string_equal(result("step"), "unmap");
        assert_contains(result("message"), "removed from all nodes; now unmap the LUN on the array");
        assert_string_equal(journal_step(), "unmap");
        is_mapped = false;
        assert_string_equal(run(job_lun_remove), "OK");
        assert_string_equal(play->calls.data, PROVE UNBLOCK("1"));
        assert_string_equal(result("message"), "the LUN is gone from all nodes");
        assert_string_equal(journal_step(), "");
        assert_false(nodes[1].is_blocked || nodes[2].is_blocked);
}

static void remove_already_unmapped(void **state)
{
        (void) state;
        is_mapped = false;
        assert_string_equal(run(job_lun_remove), "OK");
        assert_string_equal(play->calls.data, LOOK TAKEN PROVE UNBLOCK("1"));
        assert_string_equal(result("step"), "gone");
}

static void remove_an_empty_map(void **state)
{
        (void) state;
        is_mapped = false;
        nodes[1].has_no_path = nodes[2].has_no_path = true;
        assert_string_equal(run(job_lun_remove), "OK");
        assert_string_equal(play->calls.data, LOOK TAKEN BOTH("lun-prove places=all,all") UNBLOCK("1"));
        assert_string_equal(journal_step(), "");
}

static void remove_still_mapped(void **state)
{
        (void) state;
        assert_string_equal(run(job_lun_remove), "OK");
        assert_contains(run(job_lun_remove), "the array still shows LUN " WWID " to n2, n1");
        assert_string_equal(play->calls.data, PROVE TAKEN);
        assert_string_equal(journal_step(), "unmap");
        assert_false(nodes[1].has_disks || nodes[2].has_disks);
}

static void remove_refused_by_checks(void **state)
{
        static const struct {
                const char *extra, *reason;
                bool is_common; /* both nodes report `extra` */
        } rows[] = {
                { ",\"mounts\":[\"/srv\"]", "is mounted on node n2 at /srv" },
                { ",\"holders\":[\"vm-1\"]", "is in use on node n2 by vm-1; deactivate" },
                { ",\"holders\":[\"vm-1\",\"vm-2\"]", "by vm-1 and others" },
                { ",\"n_open\":2", "is open on node n2 (2 times)" },
                { "}],\"stale\":\"hangs\",\"x\":[{", "node n2 can't tell whether it uses the LUN: hangs" },
                { "}],\"multipathd\":{\"error\":\"busy\"},\"x\":[{",
                  "node n2 can't tell whether it uses the LUN: busy" },
                { "}],\"multipathd\":{\"kernel\":1,\"absent\":1,\"error\":\"no daemon\"},\"x\":[{",
                  "node n2 can't remove the map of LUN " WWID ": no daemon" },
                { ",\"storages\":[\"ibm\"]", "storage 'ibm' uses LUN", true },
                { ",\"vg\":\"vg1\"", "is a physical volume of volume group vg1", true },
                { ",\"transport\":\"nvme\"", "is an NVMe namespace", true },
        };
        const LunRequest other = { .wwid = "3600b" };

        (void) state;
        for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
                nodes[2].extra = rows[i].extra;
                nodes[1].extra = rows[i].is_common ? rows[i].extra : NULL;
                assert_contains(run(job_lun_remove), rows[i].reason);
                assert_string_equal(play->calls.data, LOOK);
                assert_untouched();
        }
        nodes[1].extra = nodes[2].extra = NULL;
        assert_contains(run_request(job_lun_remove, &other), "no node sees LUN 3600b");
        nodes_members[0].is_online = false;
        assert_contains(run(job_lun_remove), "node n2 can't be reached");
        assert_contains(run_request(job_lun_remove, &other), "node n2 can't be reached"); /* n2 may see that LUN */
        assert_untouched();
}

/*
 * Checks that --force removes a LUN with a physical volume. Also checks that an open LUN is removed if it has no active
 * path, because its I/O would hang until its multipath map is flushed.
 */
static void remove_forced_or_without_paths(void **state)
{
        (void) state;
        nodes[2].extra = ",\"n_open\":1";
        assert_contains(run_request(job_lun_remove, &(LunRequest) { .wwid = WWID, .force = true }),
                        "is open on node n2");
        assert_untouched();
        nodes[1].extra = nodes[2].extra = ",\"vg\":\"vg1\"";
        assert_string_equal(run_request(job_lun_remove, &(LunRequest) { .wwid = WWID, .force = true }), "OK");
        assert_contains(play->calls.data, "lun-flush force=1 wwid=" WWID);
        assert_string_equal(journal_step(), "unmap");
        new_cluster();
        is_mapped = false;
        nodes[2].extra = ",\"n_open\":1";
        assert_string_equal(run(job_lun_remove), "OK");
        assert_string_equal(result("step"), "gone");
}

#define FLUSH_AGAIN "pause\n" BOTH("lun-flush")

static void remove_undone(void **state)
{
        (void) state;
        refuses = "lun-flush";
        assert_string_equal(run(job_lun_remove), "played");
        assert_string_equal(play->calls.data,
                            LOOK BOTH("lun-block") BOTH("lun-flush")
                                    FLUSH_AGAIN FLUSH_AGAIN FLUSH_AGAIN FLUSH_AGAIN FLUSH_AGAIN UNBLOCK("0"));
        assert_untouched();
        refuses = "lun-block";
        assert_string_equal(run(job_lun_remove), "played");
        assert_string_equal(play->calls.data, LOOK BOTH("lun-block") UNBLOCK("0"));
        assert_untouched();
}

/*
 * Checks that a removal is not undone once all nodes have flushed the LUN's multipath map, and that a node which then
 * goes down is skipped.
 */
static void remove_after_the_flush(void **state)
{
        (void) state;
        refuses = "lun-delete";
        assert_string_equal(run(job_lun_remove), "played; run pvesm lun remove " WWID " again to resume");
        assert_string_equal(journal_step(), "delete");
        nodes_members[0].is_online = false;
        is_quorate = false; /* without quorum, the node can't tell which nodes are down */
        assert_contains(run(job_lun_remove), "played; run pvesm lun remove");
        is_quorate = true;
        assert_string_equal(run(job_lun_remove), "OK");
        assert_contains(result("message"), "removed from all nodes but n2, which is down");
        is_mapped = false;
        assert_string_equal(run(job_lun_remove), "OK");
        assert_string_equal(result("message"), "the LUN is gone from all nodes but n2, which is down");
}

static void remove_while_a_node_dies(void **state)
{
        (void) state;
        for (int i = 0; i < 2; i++) {
                new_cluster();
                dies_at = "lun-flush"; /* n2 may still have had data to write, so the removal must be undone */
                is_noticed = i == 1;
                assert_string_equal(run(job_lun_remove), "played");
                assert_string_equal(play->calls.data, LOOK BOTH("lun-block") BOTH("lun-flush") UNBLOCK("0"));
                assert_string_equal(journal_step(), "");
                assert_true(nodes[1].has_map && !nodes[1].is_blocked);
        }
        new_cluster();
        dies_at = "lun-delete";
        assert_string_equal(run(job_lun_remove), "OK");
        assert_string_equal(play->calls.data, LOOK TAKEN "pause\n" BOTH("lun-delete"));
        assert_contains(result("message"), "but n2, which is down");
}

/* What goes wrong in a run, at the n-th wait or request. */
enum harm { STOP, END, REFUSE, SILENT, N_HARMS };

static void set_harm(enum harm harm, unsigned at)
{
        new_cluster();
        if (harm <= END) {
                play->cut = harm == STOP ? PLAY_STOPPED : PLAY_END;
                play->cut_at = at;
        } else {
                fail_at = at;
                fail_code = harm == REFUSE ? -EBUSY : -ETIMEDOUT;
        }
}

static bool was_harmed(void)
{
        return play->cut_at ? play->n_waits >= play->cut_at : n_requests >= fail_at;
}

static void assert_removal_consistent(enum harm harm)
{
        const char *step = journal_step();

        if (str_eq(step, "") && is_mapped)
                assert_untouched();
        else if (str_eq(step, "block") || str_eq(step, "flush"))
                /*
                 * Only a shutdown of storaged leaves the journal at these steps. After any other fault, the job undoes
                 * them.
                 */
                assert_int_equal(harm, END);
        else
                assert_false(nodes[1].has_map && nodes[2].has_map);
}

/* Whatever happens during a removal, the same command completes it. */
static void remove_with_a_fault_at_each_point(void **state)
{
        (void) state;
        for (enum harm harm = STOP; harm < N_HARMS; harm++) {
                bool is_over = false;

                for (unsigned at = 1; !is_over; at++) {
                        unsigned n_runs = 0;

                        set_harm(harm, at);
                        do {
                                (void) run(job_lun_remove);
                                assert_removal_consistent(harm);
                                is_mapped &= !str_eq(result("step"), "unmap");
                                assert_true(++n_runs <= 3);
                        } while (!str_eq(result("step"), "gone"));
                        assert_string_equal(journal_step(), "");
                        for (unsigned i = 1; i < 3; i++) {
                                assert_false(nodes[i].has_disks || nodes[i].has_map);
                                /*
                                 * The LUN may stay blocked on a node only if the request lun-unblock itself has failed
                                 * there.
                                 */
                                assert_false(harm <= END && nodes[i].is_blocked);
                        }
                        is_over = !was_harmed();
                }
        }
}

static void write_journal(const char *wwid, const char *text)
{
        AUTO(freep) char *path = NULL;

        assert_true(str_printf(&path, "%s/storaged/luns/%s", play->core.paths.priv, wwid) >= 0);
        assert_int_equal(fs_write_atomic(path, text, strlen(text), 0600), 0);
}

/*
 * storaged resumes a removal from a journal of the first release. It skips other nodes' removals, and removals that
 * wait for the administrator.
 */
static void remove_resumed_by_storaged(void **state)
{
        AUTO(freep) char *dir = NULL;

        (void) state;
        assert_true(str_printf(&dir, "%s/storaged/luns", play->core.paths.priv) >= 0);
        assert_int_equal(fs_mkdir_p(dir, 0700), 0);
        write_journal("3600b", "{\"wwid\":\"3600b\",\"node\":\"n1\",\"step\":\"unmap\"}");
        write_journal("3600c", "{\"wwid\":\"3600c\",\"node\":\"n2\",\"step\":\"flush\"}");
        write_journal(WWID, "{\"wwid\":\"" WWID "\",\"user\":\"admin@pam\",\"force\":0,\"gone\":0,\"places\":"
                            "{\"n1\":\"1:0:0:5\",\"n2\":\"2:0:0:5\"},\"step\":\"flush\",\"node\":\"n1\"}");
        background_task_schedule(&play->core, &lun_remove_background_task, 0);
        while (!str_eq(journal_step(), "unmap") || play->core.n_jobs > 0)
                assert_true(sd_event_run(play->core.event, 30 * USEC_PER_SEC) > 0);
        background_tasks_end(&play->core);
        assert_string_equal(play->calls.data, TAKEN);
        assert_null(broken);
}

/* --- tests of resizing a LUN */

#define IN_VG ",\"vg\":\"vg1\",\"storages\":[\"ibm\"]"
#define RESIZE_MAP "lun-resize-map size=2048"

static void resize_in_order(void **state)
{
        (void) state;
        nodes[1].extra = nodes[2].extra = IN_VG;
        assert_string_equal(run(job_lun_resize), "OK");
        assert_string_equal(play->calls.data, LOOK BOTH("lun-rescan") BOTH(RESIZE_MAP) "n1 pv-resize device=/dev/" WWID
                                                                                       " vgname=vg1 (storage-ibm)\n");
        assert_int_equal(json_get_uint(play->result, "old", 0), 1024);
        assert_int_equal(json_get_uint(play->result, "size", 0), 2048);
        nodes[1].extra = nodes[2].extra = ",\"vg\":\"guest\"";
        assert_string_equal(run(job_lun_resize), "OK");
        assert_string_equal(play->calls.data, LOOK BOTH("lun-rescan") BOTH(RESIZE_MAP));
        assert_contains(json_get_string(play->result, "advice"), "no storage uses it");
        nodes[1].extra = nodes[2].extra = NULL;
        nodes[2].has_disks = false; /* n2 no longer sees the LUN, and is left out */
        assert_string_equal(run(job_lun_resize), "OK");
        assert_string_equal(play->calls.data, LOOK N1("lun-rescan") N1(RESIZE_MAP));
}

static void resize_refused(void **state)
{
        (void) state;
        nodes[2].size = 1536;
        assert_contains(run(job_lun_resize), "has 2048 bytes on node n1, but 1536 on node n2; no map was changed");
        nodes[1].size = nodes[2].size = 512;
        assert_contains(run(job_lun_resize), "shrank from 1024 to 512 bytes");
        assert_string_equal(play->calls.data, LOOK BOTH("lun-rescan"));
        nodes[1].extra = nodes[2].extra = ",\"held\":1";
        assert_contains(run(job_lun_resize), "is being removed");
        nodes[2].extra = "}],\"stale\":\"hangs\",\"x\":[{";
        assert_contains(run(job_lun_resize), "node n2 can't tell the state of the LUN: hangs");
        nodes_members[0].is_online = false;
        assert_contains(run(job_lun_resize), "node n2 can't be reached");
        nodes_members[0].is_online = true;
        nodes[1].has_disks = nodes[2].has_disks = false;
        nodes[2].extra = NULL;
        assert_contains(run(job_lun_resize), "no node sees LUN " WWID);
        assert_string_equal(play->calls.data, LOOK);
        assert_int_equal(nodes[1].map_size, 1024);
}

/* --- tests of scanning for LUNs */

static void scan_all_or_one(void **state)
{
        (void) state;
        assert_string_equal(run(job_lun_scan), "OK");
        assert_string_equal(play->calls.data, "n2 lun-scan\nn1 lun-scan\n" LOOK);
        assert_non_null(json_get(play->result, "n2"));
        assert_string_equal(run_request(job_lun_scan, &(LunRequest) { .node = "n2", .target = "t", .lun = "5" }), "OK");
        assert_string_equal(play->calls.data, "n2 lun-scan lun=5 target=t\n" LOOK);
        refuses = "lun-scan";
        assert_string_equal(run(job_lun_scan), "played");
        assert_non_null(json_get(play->result, "n1"));
        assert_null(json_get(play->result, "n2"));
}

/* Whatever happens during a resize or a scan, the same command completes it. */
static void resize_and_scan_with_a_fault_at_each_point(void **state)
{
        static const request_fn jobs[] = { job_lun_resize, job_lun_scan };

        (void) state;
        for (int i = 0; i < 2; i++)
                for (enum harm harm = STOP; harm < N_HARMS; harm++) {
                        bool is_over = false;

                        for (unsigned at = 1; !is_over; at++) {
                                set_harm(harm, at);
                                nodes[1].extra = nodes[2].extra = IN_VG;
                                (void) run(jobs[i]);
                                is_over = !was_harmed();
                                const bool is_reread = i == 1 && str_ends_with(play->calls.data, LOOK);
                                /* the fault came in the last step, or in the optional one after a scan, or not at all
                                 */
                                if (str_eq(play->text, "OK"))
                                        assert_true((is_over || harm <= END || is_reread) &&
                                                    (i == 1 || pv_size == 2048));
                                else
                                        assert_contains(play->text, harm <= END ? "received interrupt" : "played");
                                play->cut = PLAY_WHOLE;
                                fail_at = 0;
                                assert_string_equal(run(jobs[i]), "OK");
                                assert_true(i == 1 || pv_size == 2048);
                        }
                }
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(remove_in_order, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(remove_already_unmapped, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(remove_an_empty_map, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(remove_still_mapped, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(remove_refused_by_checks, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(remove_forced_or_without_paths, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(remove_undone, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(remove_after_the_flush, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(remove_while_a_node_dies, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(remove_with_a_fault_at_each_point, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(remove_resumed_by_storaged, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(resize_in_order, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(resize_refused, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(scan_all_or_one, setup, nodes_teardown),
                cmocka_unit_test_setup_teardown(resize_and_scan_with_a_fault_at_each_point, setup, nodes_teardown),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
