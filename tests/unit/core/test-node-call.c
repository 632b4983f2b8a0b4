/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests a job's calls to a node and to that node's tasks. Node n2 gives scripted answers. Node n1, which runs the job,
 * answers through its real API routes.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <errno.h>

#include "modules/drain/parts.h"
#include "core/nodes/links.h"
#include "core/nodes/node-call.h"
#include "modules/separate/parts.h"
#include "tests/unit/core/play.h"
#include "wire/json-rows.h"
#include "tests/unit/core/task-log.h"

#define SCRIPT(...) (script = (const char *const[]) { __VA_ARGS__, NULL })
#define RUNNING(seq, done) "{'status':'running','seq':" #seq ",'progress':{'done':" #done ",'total':100}}"
#define ENDED(how) "{'status':'stopped','exitstatus':'" how "','result':'made'}"
#define LOST "lost" /* no answer comes */
#define STOP "stop" /* the job is stopped while it waits; the answer comes too late */
#define STATUS(seen) "root@pam GET /tasks/U%3A1/status?wait=10&seen=" #seen "\n"
#define DELETE "root@pam DELETE /tasks/U%3A1\n"

static const char *const *script; /* n2's answers, in order */
static NodeCall call;
static NodeTask task;
static TaskFollow how;
static TaskStatus status;
static int code;     /* what the function under test has returned */
static StrBuf shown; /* the job's progress and log */

typedef struct Link {
        link_fn fn;
        void *userdata;
} Link;

static void on_reply(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        AUTO(freep) Link *link = userdata;
        const char *body = err ? "" : json_text(reply->data);

        link->fn(link->userdata, err ? 0 : 200, body, strlen(body), err);
}

int __wrap_links_pass_on(Links *l, const LinkCall *c, link_fn fn, void *userdata, struct storaged_error *err);
int __wrap_links_pass_on(Links *l, const LinkCall *c, link_fn fn, void *userdata, struct storaged_error *err)
{
        const char *answer = *script++;
        Link *link = malloc(sizeof(*link));
        AUTO_JSON *body = NULL;

        (void) l, (void) err;
        if (!answer || !link)
                abort();
        *link = (Link) { fn, userdata };
        body = play_json("{'data':%s}", str_eq(answer, LOST) || str_eq(answer, STOP) ? "null" : answer);
        play->fails[0] = str_eq(answer, LOST) ? "" : NULL;
        play->fail_code = -ETIMEDOUT;
        if (str_eq(answer, STOP)) {
                play->cut = PLAY_STOPPED;
                play->cut_at = play->n_waits + 1;
        }
        play_reply(on_reply, link, json_text(body), "%s %s %s%s%.*s", c->user, c->method,
                   str_skip(c->target, "/api2/json/nodes/n2"), c->len ? " " : "", (int) c->len,
                   c->len ? (const char *) c->body : "");
        return 0;
}

void __wrap_job_progress(const Job *j, uint64_t done, uint64_t total);
void __wrap_job_progress(const Job *j, uint64_t done, uint64_t total)
{
        (void) j;
        strbuf_addf(&shown, "%u/%u ", (unsigned) done, (unsigned) total);
}

static int setup(void **state)
{
        (void) play_setup(state);
        play->core.links = (Links *) play; /* a dummy, which only must not be NULL */
        task = (NodeTask) { "n2", "U:1" };
        how = (TaskFollow) { 0 };
        strbuf_adds(&shown, "");
        return 0;
}

static int teardown(void **state)
{
        task_status_deinit(&status);
        strbuf_deinit(&shown);
        return play_teardown(state);
}

static int run_call(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) data;
        return job_node_call(j, &call, ret, err);
}

static int run_start(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) char *upid = NULL;

        (void) data, (void) ret;
        return job_task_start(j, &call, &upid, err);
}

static int run_follow(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) data;
        code = job_task_follow(j, &task, &how, &status, err);
        *ret = json_object_get(status.result);
        return code;
}

static void begin_follow(Core *c)
{
        job_begin(c, &(JobSpec) { .name = "follow", .id = "", .has_task = true, .run = run_follow }, play_on_end, NULL);
}

static const char *follow(void)
{
        play_run(begin_follow);
        return play->calls.data ?: "";
}

static void path_query_and_form_are_encoded(void **state)
{
        (void) state;
        SCRIPT("[1]");
        call = (NodeCall) { .node = "n2",
                            .user = "ann@pve",
                            .method = "POST",
                            .path = { "storage", "s", "content", "s:1/a b" },
                            .query = { { "left-out", NULL }, { "a", "x&y" }, { "b", "" } },
                            .form = { { "c", "1=2" }, { "left-out", NULL } } };
        assert_string_equal(play_job(run_call), "ann@pve POST /storage/s/content/s%3A1%2Fa%20b?a=x%26y&b= c=1%3D2\n");
        assert_string_equal(json_text(play->result), "[1]");
}

static void call_whose_answer_is_lost_is_not_repeated(void **state)
{
        (void) state;
        SCRIPT(LOST);
        call = (NodeCall) { .node = "n2", .method = "POST", .path = { "x" } };
        assert_string_equal(play_job(run_start), "root@pam POST /x\n");
        assert_int_equal(play->code, -ETIMEDOUT);
}

static void start_needs_a_upid(void **state)
{
        (void) state;
        SCRIPT("null");
        call = (NodeCall) { .node = "n2", .method = "POST", .path = { "x" } };
        (void) play_job(run_start);
        assert_string_equal(play->text, "node 'n2' did not start a task");
}

static int run_drain_list(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO(drain_volumes_deinit) DrainVolumes volumes = { 0 };

        (void) data, (void) ret;
        return drain_list(j, &(Drain) { .storage = "old" }, "n2", &volumes, err);
}

static void invalid_list_does_not_count_as_empty(void **state)
{
        static const char *const answers[] = { "null", "{}", "'UPID'", "[null]", "[{'volid':'old:a'},{'size':1}]" };

        (void) state;
        for (size_t i = 0; i < ELEMENTSOF(answers); i++) {
                SCRIPT(answers[i]);
                (void) play_job(run_drain_list);
                assert_string_equal(play->text, "node 'n2' sent an invalid list for /storage/old/content");
        }
        SCRIPT("[]");
        (void) play_job(run_drain_list);
        assert_int_equal(play->code, 0);
}

static int run_rescan(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) data, (void) ret;
        return luns_rescan(j, "n2", &(SeparateStorage) { 0 }, err);
}

static void invalid_inventory_does_not_count_as_unmapped(void **state)
{
        (void) state;
        SCRIPT("{}", "{}");
        (void) play_job(run_rescan);
        assert_string_equal(play->text, "node 'n2' sent an invalid list of its LUNs");
        SCRIPT("{}", "{'luns':[]}");
        (void) play_job(run_rescan);
        assert_int_equal(play->code, 0);
}

static void progress_and_result_are_handed_on(void **state)
{
        (void) state;
        SCRIPT(RUNNING(3, 10), RUNNING(7, 60), ENDED("OK"));
        assert_string_equal(follow(), STATUS(0) STATUS(3) STATUS(7));
        assert_string_equal(shown.data, "10/100 60/100 ");
        assert_string_equal(play->text, "OK");
        assert_string_equal(json_object_get_string(play->result), "made");
}

static void share_is_scaled_and_never_shrinks(void **state)
{
        (void) state;
        SCRIPT(RUNNING(1, 50), RUNNING(2, 25), RUNNING(3, 101), RUNNING(4, 100), ENDED("OK"));
        how.share = &(TaskShare) { .before = 100, .size = 40, .total = 500 };
        (void) follow();
        assert_string_equal(shown.data, "120/500 120/500 140/500 ");
}

static void log_is_copied_without_its_last_line(void **state)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO_JSON *lines = NULL;
        uint64_t n;

        (void) state;
        SCRIPT(ENDED("no space"), "[{'t':'copying'},{'t':'TASK ERROR: no space'}]");
        how.copies_log = true;
        assert_string_equal(follow(), STATUS(0) "root@pam GET /tasks/U%3A1/log?limit=200\n");
        assert_int_equal(read_task_log(play->core.tasks, play->upid, 0, 9, &lines, &n, &err), 0);
        assert_int_equal(n, 2);
        assert_string_equal(json_get_string(json_get_row(lines, 0), "t"), "    copying");
        assert_string_equal(play->text, "node 'n2': no space");
}

static void lost_answer_leaves_the_task_running(void **state)
{
        (void) state;
        SCRIPT(RUNNING(1, 10), LOST);
        assert_string_equal(follow(), STATUS(0) STATUS(1));
        assert_int_equal(code, -ETIMEDOUT);
        assert_int_equal(status.state, TASK_RUNNING);
}

static void restart_of_the_node_fails_the_task(void **state)
{
        (void) state;
        SCRIPT(RUNNING(5, 10), "{'status':'stopped','seq':0,'exitstatus':'interrupted'}");
        (void) follow();
        assert_int_equal(code, -EIO);
        assert_int_equal(status.state, TASK_FAILED);
}

static void answer_without_a_status_is_no_success(void **state)
{
        (void) state;
        SCRIPT("null");
        (void) follow();
        assert_string_equal(play->text, "node 'n2': its task ended without a status");
}

static void stop_is_passed_on(void **state)
{
        (void) state;
        SCRIPT(STOP, "null");
        assert_string_equal(follow(), STATUS(0) DELETE);
        assert_int_equal(code, -ECANCELED);
}

static void stopped_job_may_wait_for_the_end(void **state)
{
        (void) state;
        SCRIPT(STOP, "null", RUNNING(2, 10), ENDED("received interrupt"));
        how.outlasts_stop = true;
        assert_string_equal(follow(), STATUS(0) DELETE STATUS(0) STATUS(2));
        assert_int_equal(code, -ECANCELED);
}

static void task_that_succeeds_despite_a_stop_counts(void **state)
{
        (void) state;
        SCRIPT(STOP, LOST, ENDED("OK"));
        how.outlasts_stop = true;
        (void) follow();
        assert_int_equal(code, 0);
}

/* --- tests of calls that a node makes to itself */

static void on_cancel(void *t)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        (void) error_set(&err, -ECANCELED, "stopped");
        task_finish(t, &err);
}

static int run_stop(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        int r = job_task_stop(j, &task, err);

        (void) data, (void) ret;
        if (r != 0)
                return r;
        r = job_task_wait(j, &task, err);
        if (r != 0)
                return r;
        return job_task_status(j, &task, &status, err);
}

/*
 * The call succeeds although its user has no rights and does not even exist, because rights are checked only for the
 * request that started the job.
 */
static void this_node_answers_by_its_route_without_a_check(void **state)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(freep) char *upid = NULL;
        Task *t;

        (void) state;
        assert_int_equal(task_new(play->core.tasks, "work", "", "root@pam", &t, &err), 0);
        task_on_cancel(t, on_cancel, t);
        upid = strdup(task_get_upid(t));
        task = (NodeTask) { "n1", upid, "gone@pve" };
        assert_string_equal(play_job(run_stop), "");
        assert_int_equal(play->code, 0);
        assert_string_equal(status.exit_status, "received interrupt");
}

static int note_limit(void *userdata, const char *user, uint64_t kib)
{
        (void) userdata;
        strbuf_addf(&shown, "%s %u", user, (unsigned) kib);
        return 0;
}

static int run_limit(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) data, (void) ret;
        return job_task_limit(j, &task, 512, err);
}

static void handler_on_this_node_sees_the_user(void **state)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        Task *t;

        (void) state;
        assert_int_equal(task_new(play->core.tasks, "work", "", "root@pam", &t, &err), 0);
        task_on_bwlimit(t, note_limit, NULL);
        task = (NodeTask) { "n1", task_get_upid(t), "ann@pve" };
        (void) play_job(run_limit);
        assert_string_equal(shown.data, "ann@pve 512");
}

static void refusal_of_this_node_has_a_code_and_a_reason(void **state)
{
        (void) state;
        call = (NodeCall) { .node = "n1", .method = "GET", .path = { "storage", "none" } };
        (void) play_job(run_call);
        assert_int_equal(play->code, -ENOENT);
        assert_string_equal(play->text, "storage 'none' does not exist");
        call = (NodeCall) { .node = "n1", .method = "GET", .path = { "tasks" }, .query = { { "limit", "many" } } };
        (void) play_job(run_call);
        assert_int_equal(play->code, -EINVAL);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, setup, teardown)

int main(void)
{
        const struct CMUnitTest tests[] = {
                TEST(path_query_and_form_are_encoded),
                TEST(call_whose_answer_is_lost_is_not_repeated),
                TEST(start_needs_a_upid),
                TEST(invalid_list_does_not_count_as_empty),
                TEST(invalid_inventory_does_not_count_as_unmapped),
                TEST(progress_and_result_are_handed_on),
                TEST(share_is_scaled_and_never_shrinks),
                TEST(log_is_copied_without_its_last_line),
                TEST(lost_answer_leaves_the_task_running),
                TEST(restart_of_the_node_fails_the_task),
                TEST(answer_without_a_status_is_no_success),
                TEST(stop_is_passed_on),
                TEST(stopped_job_may_wait_for_the_end),
                TEST(task_that_succeeds_despite_a_stop_counts),
                TEST(this_node_answers_by_its_route_without_a_check),
                TEST(handler_on_this_node_sees_the_user),
                TEST(refusal_of_this_node_has_a_code_and_a_reason),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
