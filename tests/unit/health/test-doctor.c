/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the findings of the `doctor` command, with fake storages, fake plugins and a fake second node. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "core/nodes/locks-view.h"
#include "modules/health/doctor/examination.h"
#include "modules/guest/inventory.h"
#include "core/nodes/links.h"
#include "core/storage/action.h"
#include "core/storage/preflight.h"
#include "core/storage/storage.h"
#include "core/volume/ticket.h"
#include "tests/unit/core/play.h"

static Member members[2] = { { .name = "n1", .is_online = true, .is_local = true }, { .name = "n2" } };
static const char *refuses; /* a storage that takes no calls */
/*
 * The fake answers of the storages all and local, the plugin dir, /doctor, /clock with /locks, and the preflight check.
 * NULL means an empty array.
 */
static const char *answers[6];

/* --- fakes for the functions that the doctor calls */

int __wrap_job_inventory_here(Job *j, const InventoryQuery *q, Inventory *ret, struct storaged_error *err);
int __wrap_job_inventory_here(Job *j, const InventoryQuery *q, Inventory *ret, struct storaged_error *err)
{
        (void) j, (void) q, (void) ret, (void) err;
        return 0;
}

const Member *__wrap_membership_get_members(const Membership *m, size_t *ret_n);
const Member *__wrap_membership_get_members(const Membership *m, size_t *ret_n)
{
        (void) m;
        *ret_n = 2;
        return members;
}

const Member *__wrap_membership_find(const Membership *m, const char *name);
const Member *__wrap_membership_find(const Membership *m, const char *name)
{
        (void) m;
        if (str_eq(name, "n1"))
                return &members[0];
        return str_eq(name, "n2") ? &members[1] : NULL;
}

/* The fake members have no addresses, so the doctor tests no port. */
unsigned __wrap_links_get_port(const Links *l);
unsigned __wrap_links_get_port(const Links *l)
{
        (void) l;
        return 0;
}

int __wrap_links_get_certificate_end(const Links *l, int64_t *ret);
int __wrap_links_get_certificate_end(const Links *l, int64_t *ret)
{
        (void) l;
        *ret = (int64_t) time(NULL) + 400 * 86400;
        return 0;
}

unsigned __wrap_worker_pool_count_abandoned(const WorkerPool *p);
unsigned __wrap_worker_pool_count_abandoned(const WorkerPool *p)
{
        (void) p;
        return 0;
}

const StorageStatus *__wrap_storage_get_status(Core *c, const StorageConfig *s);
const StorageStatus *__wrap_storage_get_status(Core *c, const StorageConfig *s)
{
        static const StorageStatus active = { .state = STORAGE_ACTIVE };

        (void) c, (void) s;
        return &active;
}

static const char *answer_of(size_t i)
{
        return answers[i] ? answers[i] : "[]";
}

int __wrap_storage_submit(Core *c, const StorageConfig *s, const StorageCall *call, struct storaged_error *err);
int __wrap_storage_submit(Core *c, const StorageConfig *s, const StorageCall *call, struct storaged_error *err)
{
        (void) c;
        if (str_eq(refuses, s->id))
                return error_set(err, -EAGAIN, "it is busy");
        play_reply(job_call_on_reply, call->userdata, answer_of(s->id[0] == 'l'), "%s %s", call->op, s->id);
        return 0;
}

void __wrap_action_run(Core *c, const ActionCall *call, reply_fn fn, void *userdata);
void __wrap_action_run(Core *c, const ActionCall *call, reply_fn fn, void *userdata)
{
        (void) c;
        play_reply(fn, userdata, answer_of(2), "%s %s", call->action, call->type);
}

static unsigned n_proofs, n_proofs_running, n_proofs_peak;

static void on_proof(void *call, const Reply *reply, const struct storaged_error *err)
{
        n_proofs_running--;
        job_call_on_reply(call, reply, err);
}

void __wrap_preflight_run(Core *c, const StorageConfig *s, preflight_fn fn, void *userdata);
void __wrap_preflight_run(Core *c, const StorageConfig *s, preflight_fn fn, void *userdata)
{
        (void) c, (void) fn;
        n_proofs++;
        if (++n_proofs_running > n_proofs_peak)
                n_proofs_peak = n_proofs_running;
        play_reply(on_proof, userdata, answer_of(5), "proof %s", s->id);
}

/* The other node's answer, as its API sends it. */
typedef struct There {
        link_fn fn;
        void *userdata;
} There;

static void on_there(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        AUTO(freep) There *there = userdata;
        AUTO(freep) char *body = NULL;

        if (str_printf(&body, "{\"data\":%s}", err ? "null" : json_text(reply->data)) < 0)
                abort();
        there->fn(there->userdata, 200, body, strlen(body), err);
}

int __wrap_links_pass_on(Links *l, const LinkCall *call, link_fn fn, void *userdata, struct storaged_error *err);
int __wrap_links_pass_on(Links *l, const LinkCall *call, link_fn fn, void *userdata, struct storaged_error *err)
{
        const char *path = strrchr(call->target, '/');
        There *there = malloc(sizeof(*there));

        (void) l, (void) err;
        if (!there)
                abort();
        *there = (There) { fn, userdata };
        play_reply(on_there, there, answer_of(str_eq(path, "/doctor?shared=0") ? 3 : 4), "%s %s", call->node, path);
        return 0;
}

/* --- setting up a node and its cluster directory, and running the doctor */

static void prepare(Core *c)
{
        static const char dir[] =
                "{\"abi\":1,\"name\":\"dir\",\"naming\":\"file\",\"sharing\":\"flag\",\"contents\":["
                "\"images\"],\"default-contents\":[\"images\"],\"formats\":[\"raw\"],"
                "\"default-format\":\"raw\",\"operations\":[\"health\",\"identify\",\"act\"],"
                "\"properties\":[{\"name\":\"path\",\"type\":\"standard\"}],\"actions\":[{\"name\":\"doctor\"}]}";
        static const char text[] = "dir: all\n\tpath /all\n\tshared 1\n";
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO_JSON *o = NULL;

        assert_int_equal(json_parse(dir, strlen(dir), &o), 0);
        assert_int_equal(schema_add_plugin(c->schema, "/dir.so", o, &err), 0);
        assert_int_equal(fs_write_atomic(c->paths.config, text, strlen(text), 0644), 0);
        assert_int_equal(config_reload(c, &err), 0);
        c->links = (Links *) play; /* a dummy, which only must not be NULL */
}

static int setup(void **state)
{
        members[1].is_online = true;
        refuses = NULL;
        (void) memset(answers, 0, sizeof(answers));
        (void) play_setup(state);
        prepare(&play->core);
        return 0;
}

/* Creates a file of the given age below priv/, or a directory if `text` is NULL. */
static void make(const char *name, const char *text, time_t age)
{
        const struct timespec times[2] = { { .tv_sec = time(NULL) - age }, { .tv_sec = time(NULL) - age } };
        AUTO(freep) char *path = NULL, *dir = NULL;

        assert_true(str_printf(&path, "%s/%s", play->core.paths.priv, name) >= 0);
        dir = strndup(path, (size_t) (strrchr(path, '/') - path));
        assert_int_equal(fs_mkdir_p(text ? dir : path, 0700), 0);
        if (text)
                assert_int_equal(fs_write_atomic(path, text, strlen(text), 0600), 0);
        assert_int_equal(utimensat(AT_FDCWD, path, times, 0), 0);
}

static void examine_node(Core *c)
{
        doctor_run(c, play_on_end, NULL);
}

static int run_examine_cluster(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) data;
        return job_examine_cluster(j, ret, err);
}

static void examine_cluster(Core *c)
{
        job_begin(c, &(JobSpec) { .name = "play", .id = "", .run = run_examine_cluster }, play_on_end, NULL);
}

/* Compares the rows that are not "ok": node, check, severity, code, object. */
static void expect(const char *expected)
{
        AUTO(strbuf_deinit) StrBuf lines = STRBUF_INIT;

        assert_int_equal(play->code, 0);
        strbuf_adds(&lines, "");
        for (size_t i = 0; i < json_object_array_length(play->result); i++) {
                json_object *row = json_object_array_get_idx(play->result, i);
                const char *object = json_get_string(row, "object");

                assert_non_null(json_get_string(row, "summary"));
                if (object && strstr(object, "priv/")) /* a path, without the temporary root */
                        object = strstr(object, "priv/");
                if (!str_eq(json_get_string(row, "severity"), "ok"))
                        strbuf_addf(&lines, "%s %s %s %s %s\n", json_get_string(row, "node"),
                                    json_get_string(row, "check"), json_get_string(row, "severity"),
                                    json_get_string(row, "code"), object ? object : "-");
        }
        assert_string_equal(lines.data, expected);
}

/* --- tests of the doctor's findings */

static void healthy_node(void **state)
{
        (void) state;
        make("lock/storage-a", NULL, 60);
        make("storaged/leases/a/one", "{\"volume\":\"a:one\",\"node\":\"n2\",\"mode\":\"exclusive\",\"generation\":1}",
             0);
        play_run(examine_node);
        assert_string_equal(play->calls.data, "health local\nhealth all\ndoctor dir\n");
        expect("");
        assert_int_equal(json_object_array_length(play->result), 11);
}

static void findings_of_storages_and_plugins(void **state)
{
        (void) state;
        answers[0] = "[{\"severity\":\"error\",\"code\":\"HOLE\"},{\"object\":\"x\"}]";
        answers[2] = "[{\"severity\":\"info\",\"code\":\"TOOLS\",\"summary\":\"s\"}]";
        play->fails[0] = "health local";
        play_run(examine_node);
        expect("n1 storage warning HEALTH_UNKNOWN local\nn1 storage error HOLE all\nn1 storage warning FINDING x\n"
               "n1 storage info TOOLS dir\n");
}

static void storage_refuses_and_plugin_fails(void **state)
{
        (void) state;
        refuses = "all";
        play->fails[0] = "doctor dir";
        play_run(examine_node);
        expect("n1 storage warning HEALTH_UNKNOWN all\nn1 storage warning CHECK_FAILED dir\n");
}

static void leftovers_in_the_cluster_directory(void **state)
{
        Ticket t = { .volume = "a:two",
                     .source = "n1",
                     .target = "n2",
                     .expires = 1000,
                     .generation = 1,
                     .state = TICKET_PREPARED };
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(freep) char *path = NULL;

        (void) state;
        make("lock/storage-a", NULL, 1000);
        make("lock/ha_agent_n2_lock", NULL, 1000); /* Proxmox VE's HA never removes it */
        make("storaged/leases/a/one",
             "{\"volume\":\"a:one\",\"node\":\"gone\",\"mode\":\"exclusive\",\"generation\":1}", 0);
        make("storaged/leases/a/broken", "{", 0);
        make("storaged/luns/3600a", "{\"wwid\":\"3600a\",\"step\":\"unmap\"}", 0);
        make("storaged/tickets", NULL, 0);
        assert_true(ticket_path(&play->core.paths, t.volume, &path) >= 0);
        assert_int_equal(ticket_store(path, &t, NULL, &err), 0);
        members[1].is_online = false;
        play_run(examine_node);
        expect("n1 quorum warning NODE_OFFLINE n2\nn1 locks warning STALE_LOCK storage-a\n"
               "n1 leases warning LEASE_OF_UNKNOWN_NODE a:one\nn1 migrations warning STALE_TICKET a:two\n"
               "n1 records error RECORD_DAMAGED priv/storaged/leases/a/broken\nn1 LUNs warning LUN_REMOVAL 3600a\n");
}

static void nodes_that_differ(void **state)
{
        AUTO(freep) char *clock = NULL;

        (void) state;
        assert_true(str_printf(&clock, "{\"time\":%lld,\"version\":\"0.0.1\"}", (long long) time(NULL) + 100) >= 0);
        answers[3] = "[{\"node\":\"n2\",\"check\":\"x\",\"severity\":\"info\",\"code\":\"Y\",\"summary\":\"s\"}]";
        answers[4] = clock;
        answers[5] = "[{\"node\":\"n1\",\"state\":\"same\",\"id\":\"i\"},{\"node\":\"n2\",\"state\":\"differs\"},"
                     "{\"node\":\"n3\",\"state\":\"offline\"}]";
        play_run(examine_cluster);
        expect("n2 clock error CLOCK_DIFFERS -\nn2 version warning VERSION_DIFFERS -\nn2 x info Y -\n"
               "n2 identity error IDENTITY_DIFFERS all\nn3 identity info IDENTITY_UNPROVED all\n");
}

static void node_that_does_not_answer(void **state)
{
        (void) state;
        play->fails[0] = "n2";
        play->fails[1] = "proof";
        play_run(examine_cluster);
        expect("n2 node error NODE_UNREACHABLE -\nn1 identity warning CHECK_FAILED all\n");
}

static void many_storages_stay_below_the_job_limit(void **state)
{
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;
        Core *c = &play->core;

        (void) state;
        for (unsigned i = 0; i < JOBS_MAX / 2 + 1; i++)
                strbuf_addf(&text, "dir: s%u\n\tpath /s%u\n\tshared 1\n\n", i, i);
        assert_int_equal(fs_write_atomic(c->paths.config, text.data, text.len, 0644), 0);
        assert_int_equal(config_reload(c, NULL), 0);
        play->keeps_config = true; /* parsing this file at each of a thousand waits would be slow */
        n_proofs = n_proofs_peak = 0;
        play_run(examine_cluster);
        assert_int_equal(n_proofs, JOBS_MAX / 2 + 1);
        /* Each test of whether the nodes share a storage takes two jobs. */
        assert_in_range(2 * n_proofs_peak, 4, JOBS_MAX / 4);
}

static void count_answer(void *count, const Reply *reply, const struct storaged_error *err)
{
        *(unsigned *) count += !err && json_object_array_length(reply->data) > 0;
}

static void many_callers_share_a_run(void **state)
{
        unsigned n_answers = 0;

        (void) state;
        for (int i = 0; i < 16; i++)
                doctor_run(&play->core, count_answer, &n_answers);
        assert_int_equal(play->core.n_jobs, 2);
        play_run(examine_node);
        assert_int_equal(n_answers, 16);
}

static int run_query_locks(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) data;
        return job_list_cluster_locks(j, ret, err);
}

static void query_locks(Core *c)
{
        job_begin(c, &(JobSpec) { .name = "play", .id = "", .run = run_query_locks }, play_on_end, NULL);
}

static void locks_of_all_nodes(void **state)
{
        (void) state;
        answers[4] = "[{\"name\":\"a\",\"waiting\":1},{\"name\":\"b\",\"waiting\":0},{\"name\":\"a\",\"node\":\"n2\","
                     "\"waiting\":2}]";
        play_run(query_locks);
        assert_string_equal(
                json_text(play->result),
                "[{\"name\":\"a\",\"waiting\":3,\"node\":\"n2\",\"held_for\":0},{\"name\":\"b\",\"waiting\":0}]");
}

static void check_cut_off(Core *c)
{
        (void) c;
        assert_int_equal(play->code, -ECANCELED);
        assert_null(play->result);
}

/*
 * Checks that an interrupted job was cancelled or has a result. It may still return its result if it had got its last
 * answer.
 */
static void check_cut_off_or_done(Core *c)
{
        (void) c;
        assert_int_equal(play->code, play->result ? 0 : -ECANCELED);
}

static void storaged_ends_at_each_wait(void **state)
{
        (void) state;
        (void) play_teardown(state);
        assert_true(play_cuts(PLAY_END, prepare, examine_node, check_cut_off) >= 3);
        assert_true(play_cuts(PLAY_END, prepare, examine_cluster, check_cut_off) >= 6);
        assert_true(play_cuts(PLAY_END, prepare, query_locks, check_cut_off_or_done) >= 1);
        (void) play_setup(state);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(healthy_node, setup, play_teardown),
                cmocka_unit_test_setup_teardown(findings_of_storages_and_plugins, setup, play_teardown),
                cmocka_unit_test_setup_teardown(storage_refuses_and_plugin_fails, setup, play_teardown),
                cmocka_unit_test_setup_teardown(leftovers_in_the_cluster_directory, setup, play_teardown),
                cmocka_unit_test_setup_teardown(nodes_that_differ, setup, play_teardown),
                cmocka_unit_test_setup_teardown(node_that_does_not_answer, setup, play_teardown),
                cmocka_unit_test_setup_teardown(many_storages_stay_below_the_job_limit, setup, play_teardown),
                cmocka_unit_test_setup_teardown(many_callers_share_a_run, setup, play_teardown),
                cmocka_unit_test_setup_teardown(locks_of_all_nodes, setup, play_teardown),
                cmocka_unit_test_setup_teardown(storaged_ends_at_each_wait, setup, play_teardown),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
