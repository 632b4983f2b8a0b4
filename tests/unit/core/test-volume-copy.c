#define PLAY_WITHOUT_MODULES /* the search for running guests needs real helper processes */
/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests copying volumes between storages, locally and to another node. The workers and the other node are faked. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <errno.h>
#include <stdio.h>

#include "core/nodes/everywhere.h"
#include "core/nodes/stream.h"
#include "core/storage/storage.h"
#include "core/volume/volume.h"
#include "tests/unit/core/storages.h"

#define QCOW2 "100/vm-100-disk-0.qcow2"
#define STAT "stat " QCOW2 "\n"
#define UPID "UPID:n2:1:2:3:import:own:root@pam:"
#define TASK "/tasks/UPID%3An2%3A1%3A2%3A3%3Aimport%3Aown%3Aroot%40pam%3A"

static const char *source, *target, *node, *row;
static const char *end;   /* the final status of the other node's task, unless it is stopped */
static int export_fails;  /* the error code with which the export fails */
static unsigned n_status; /* how often the task's status was requested */

/* --- fakes for the functions that a copy calls */

void __real_volume_call(Core *c, const VolumeCall *call, reply_fn fn, void *userdata);
void __wrap_volume_call(Core *c, const VolumeCall *call, reply_fn fn, void *userdata);
void __wrap_volume_call(Core *c, const VolumeCall *call, reply_fn fn, void *userdata)
{
        if (call->op == VOLUME_STAT)
                play_reply(fn, userdata, row, "stat %s", call->volname);
        else
                __real_volume_call(c, call, fn, userdata);
}

/* Skips the operation lock. test_one_writer.py tests that lock, which takes several nodes. */
int __wrap_volume_read_begin(Job *j, VolumeJob *v, struct storaged_error *err);
int __wrap_volume_read_begin(Job *j, VolumeJob *v, struct storaged_error *err)
{
        (void) j, (void) v, (void) err;
        return 0;
}

static enum job_stop note_stop(void *data, bool is_end)
{
        *(bool *) data = true;
        return is_end ? JOB_STOP_LEAVE : JOB_STOP_FOLLOW;
}

/* Fakes a worker. The importing worker requests its storage's lock, and never releases it. */
int __wrap_job_worker(Job *j, const Type *type, const StorageConfig *s, const StorageCall *call, json_object **ret,
                      struct storaged_error *err);
int __wrap_job_worker(Job *j, const Type *type, const StorageConfig *s, const StorageCall *call, json_object **ret,
                      struct storaged_error *err)
{
        JobCall *wait = job_call_new(j, err, "%s", call->op);
        struct storaged_error why = STORAGED_ERROR_INIT;
        bool is_stopped = false;
        int r;

        (void) type;
        if (!wait)
                return err->code;
        wait->place = call->userdata;
        if (call->ask && call->ask(wait, WORKER_WANTS_LOCK, NULL, &why) != -EINPROGRESS)
                abort();
        play_reply(job_call_on_reply, wait, call->ask ? "{\"volume\":\"new\"}" : NULL, "%s %s %s", call->op, s->id,
                   json_text(call->args));
        r = job_call_wait(wait, note_stop, &is_stopped, ret, err);
        if (r >= 0 && is_stopped)
                return error_set(err, -ECANCELED, "cancelled");
        return r == -EIO && export_fails && !call->ask ? error_set(err, export_fails, "the pipe is broken") : r;
}

int __wrap_job_ask(Job *j, const EverywhereCall *ask, Answers *ret, struct storaged_error *err);
int __wrap_job_ask(Job *j, const EverywhereCall *ask, Answers *ret, struct storaged_error *err)
{
        static const char stopped[] = "{\"status\":\"stopped\",\"exitstatus\":\"received interrupt\"}";
        bool is_status = str_eq(ask->method, "GET");
        const char *json = "\"" UPID "\"";
        JobCall *call = job_call_new(j, err, "asking");

        if (is_status && strstr(play->calls.data, "DELETE"))
                json = stopped;
        else if (is_status)
                json = ++n_status == 1 ? "{\"status\":\"running\",\"seq\":7}" : end;
        if (!call)
                return err->code;
        play_reply(job_call_on_reply, call, json, "%s %s %s %s", ask->nodes[0], ask->method, ask->path,
                   ask->form ? ask->form : "");
        ret->items = calloc(1, sizeof(*ret->items));
        ret->n = 1;
        return job_call_wait(call, is_status ? NULL : job_stop_at_end, NULL, &ret->items->data, err);
}

void __wrap_stream_make_token(char ret[static STREAM_TOKEN_SIZE]);
void __wrap_stream_make_token(char ret[static STREAM_TOKEN_SIZE])
{
        (void) strcpy(ret, "T");
}

int __wrap_stream_send(Core *c, const char *to, const char *token, int fd, struct storaged_error *err);
int __wrap_stream_send(Core *c, const char *to, const char *token, int fd, struct storaged_error *err)
{
        (void) c;
        strbuf_addf(&play->calls, "send to %s %s\n", to, token);
        if (play->fails[0] && str_eq(play->fails[0], "send"))
                return error_set(err, -EHOSTDOWN, "no way to n2");
        (void) close(fd);
        return 0;
}

/* --- tests of copies on one node */

static void prepare(Core *c)
{
        AUTO(freep) char *dir = NULL;

        prepare_storages(c);
        if (str_printf(&dir, "%s/nodes/n2", c->paths.cluster) < 0 || fs_mkdir_p(dir, 0755) < 0)
                abort();
        n_status = 0;
}

static int setup(void **state)
{
        (void) play_setup(state);
        prepare(&play->core);
        source = QCOW2;
        target = "s2";
        node = NULL;
        row = "{\"format\":\"qcow2\"}";
        end = "{\"status\":\"stopped\",\"exitstatus\":\"OK\",\"result\":\"own:new\"}";
        export_fails = 0;
        return 0;
}

static void begin(Core *c)
{
        AUTO_JSON *args = json_object_new_object();

        (void) json_add_string(args, "target", target);
        (void) json_add_string(args, "target_node", node);
        volume_call(c, &(VolumeCall) { .op = VOLUME_COPY, .storage = "s1", .volname = source, .args = args },
                    play_on_end, NULL);
}

/* Checks that the copy has left nothing locked or in use. */
static void check_left(Core *c)
{
        AUTO_JSON *locks = cluster_locks_to_json(c->locks);

        assert_int_equal(json_object_array_length(locks), 0);
        assert_null(c->holds);
}

static void run(const char *calls, const char *text)
{
        play_run(begin);
        assert_string_equal(play->calls.data ? play->calls.data : "", calls);
        if (!strstr(play->text, text))
                fail_msg("'%s' is not in '%s'", text, play->text);
        check_left(&play->core);
}

static void with_snapshots(void **state)
{
        (void) state;
        run(STAT "import s2 {\"volume\":\"" QCOW2 "\",\"format\":\"qcow2+size\",\"with_snapshots\":true,"
                 "\"allow_rename\":true}\n"
                 "export s1 {\"volume\":\"" QCOW2 "\",\"format\":\"qcow2+size\",\"with_snapshots\":true}\n",
            "OK");
}

static void linked_clone(void **state)
{
        (void) state;
        row = "{\"format\":\"qcow2\",\"parent\":\"100/base-100-disk-0.qcow2\"}";
        run(STAT "import s2 {\"volume\":\"" QCOW2 "\",\"format\":\"qcow2+size\",\"allow_rename\":true}\n"
                 "export s1 {\"volume\":\"" QCOW2 "\",\"format\":\"qcow2+size\"}\n",
            "OK");
}

static void to_volume_group(void **state)
{
        (void) state;
        target = "vg";
        run(STAT "import vg {\"volume\":\"vm-100-disk-0\",\"format\":\"raw+size\",\"allow_rename\":true}\n"
                 "export s1 {\"volume\":\"" QCOW2 "\",\"format\":\"raw+size\"}\n",
            "OK");
}

static void to_given_name(void **state)
{
        (void) state;
        target = "vg:vm-7-disk-7";
        run(STAT "import vg {\"volume\":\"vm-7-disk-7\",\"format\":\"raw+size\"}\n"
                 "export s1 {\"volume\":\"" QCOW2 "\",\"format\":\"raw+size\"}\n",
            "OK");
}

static void iso_image(void **state)
{
        (void) state;
        source = "iso/a.iso";
        row = "{\"format\":\"raw\"}";
        run("stat iso/a.iso\nimport s2 {\"volume\":\"iso/a.iso\",\"format\":\"raw+size\",\"allow_rename\":true}\n"
            "export s1 {\"volume\":\"iso/a.iso\",\"format\":\"raw+size\"}\n",
            "OK");
}

static void iso_image_to_volume_group(void **state)
{
        (void) state;
        source = "iso/a.iso";
        row = "{\"format\":\"raw\"}";
        target = "vg";
        run("stat iso/a.iso\n", "can only be copied to a file-based storage");
}

static void invalid_targets(void **state)
{
        static const struct {
                const char *target, *node, *text;
        } bad[] = {
                { "", NULL, "no target" },
                { "nope", NULL, "storage 'nope' does not exist" },
                { "own", NULL, "not available on node 'n1'" },
                { "s2:", NULL, "s2:" },
                { "nope", "n2", "storage 'nope' does not exist" },
                { "s2", "n9", "no such node 'n9'" },
        };

        for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
                target = bad[i].target;
                node = bad[i].node;
                run("", bad[i].text);
                (void) play_teardown(state);
                (void) setup(state);
        }
}

static void format_unknown_to_source(void **state)
{
        (void) state;
        row = "{\"format\":\"vmdk\"}";
        run(STAT, "volume of format 'vmdk' can't be copied");
}

static void import_fails(void **state)
{
        (void) state;
        play->fails[0] = "import";
        play_run(begin);
        assert_string_equal(play->text, "played");
        check_left(&play->core);
}

static void export_fails_here(void **state)
{
        (void) state;
        play->fails[0] = "export";
        export_fails = -EPIPE;
        play_run(begin);
        assert_string_equal(play->text, "the pipe is broken");
        check_left(&play->core);
}

static void check_cut_here(Core *c)
{
        assert_string_equal(play->text, play->cut_at == 7 ? "OK" : "received interrupt");
        check_left(c);
}

static void cut_off_here(void **state)
{
        (void) setup(state);
        (void) play_teardown(state);
        assert_int_equal(play_cuts(PLAY_STOPPED, prepare, begin, check_cut_here), 7);
        assert_int_equal(play_cuts(PLAY_END, prepare, begin, check_cut_here), 7);
}

/* --- tests of copies to another node */

#define POST                                                                      \
        "n2 POST /storage/own/import bwlimit=0&volume=100%2Fvm-100-disk-0.qcow2&" \
        "format=qcow2%2Bsize&from=node%3A%2F%2Fn1%2FT&"                           \
        "with-snapshots=1&allow-rename=1\n"
#define STATUS(seen) "n2 GET " TASK "/status?wait=25&seen=" seen " \n"
#define EXPORT "export s1 {\"volume\":\"" QCOW2 "\",\"format\":\"qcow2+size\",\"with_snapshots\":true}\n"
#define DELETE "n2 DELETE " TASK " \n"

static int setup_there(void **state)
{
        (void) setup(state);
        target = "own";
        node = "n2";
        return 0;
}

static void to_node(void **state)
{
        (void) state;
        run(STAT POST "send to n2 T\n" STATUS("0") EXPORT STATUS("7"), "OK");
}

static void node_refuses(void **state)
{
        (void) state;
        play->fails[0] = "n2 POST";
        run(STAT POST, "node 'n2': played");
}

static void no_way_to_node(void **state)
{
        (void) state;
        play->fails[0] = "send";
        run(STAT POST "send to n2 T\n" DELETE, "no way to n2");
}

/* The task reports the other node's error, not the broken pipe that this node sees. */
static void import_fails_there(void **state)
{
        (void) state;
        end = "{\"status\":\"stopped\",\"exitstatus\":\"no space left\"}";
        play->fails[0] = "export";
        export_fails = -EPIPE;
        run(STAT POST "send to n2 T\n" STATUS("0") EXPORT STATUS("7"), "node 'n2': no space left");
}

static void export_fails_to_node(void **state)
{
        (void) state;
        play->fails[0] = "export";
        play_run(begin);
        assert_string_equal(play->text, "played");
        /* The other node's task is stopped, so that it does not wait for the rest of the data. */
        assert_non_null(strstr(play->calls.data, DELETE));
}

static void node_lost(void **state)
{
        (void) state;
        play->fails[0] = "n2 GET";
        play_run(begin);
        assert_non_null(strstr(play->text, "node 'n2' was lost while it imported"));
}

/* Checks that a stop reaches the other node's task. At a shutdown of storaged, that task only sees its stream end. */
static void check_cut_there(Core *c)
{
        bool has_ended = play->cut_at == 11, has_task = play->cut_at > 3;
        bool is_told = play->calls.data && strstr(play->calls.data, "DELETE");

        assert_string_equal(play->text, has_ended ? "OK" : "received interrupt");
        assert_int_equal(is_told, play->cut == PLAY_STOPPED && has_task && !has_ended);
        check_left(c);
}

static void cut_off_there(void **state)
{
        (void) setup_there(state);
        (void) play_teardown(state);
        assert_int_equal(play_cuts(PLAY_STOPPED, prepare, begin, check_cut_there), 11);
        assert_int_equal(play_cuts(PLAY_END, prepare, begin, check_cut_there), 11);
}

#define HERE(name) cmocka_unit_test_setup_teardown(name, setup, play_teardown)
#define THERE(name) cmocka_unit_test_setup_teardown(name, setup_there, play_teardown)

int main(void)
{
        const struct CMUnitTest tests[] = {
                HERE(with_snapshots),
                HERE(linked_clone),
                HERE(to_volume_group),
                HERE(to_given_name),
                HERE(iso_image),
                HERE(iso_image_to_volume_group),
                HERE(invalid_targets),
                HERE(format_unknown_to_source),
                HERE(import_fails),
                HERE(export_fails_here),
                cmocka_unit_test(cut_off_here),
                THERE(to_node),
                THERE(node_refuses),
                THERE(no_way_to_node),
                THERE(import_fails_there),
                THERE(export_fails_to_node),
                THERE(node_lost),
                cmocka_unit_test(cut_off_there),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
