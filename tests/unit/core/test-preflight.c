/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Tests the check that all nodes reach the same storage. Of the three fake nodes, n1 is the local node. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <errno.h>

#include "core/nodes/links.h"
#include "core/storage/identity.h"
#include "core/storage/preflight.h"
#include "tests/unit/core/play.h"

#define SAN "san: s1\n\ttarget a\n"

static Member members[3];
static bool is_new;
static const char *other_id; /* the identity of the storage that n3 reaches */
static const char *no_mark;  /* the node that does not find the probe file */
static unsigned n_busy;      /* how many times n2 answers that it is busy */
static unsigned busy_status;

const Member *__wrap_membership_get_members(const Membership *m, size_t *ret_n);
const Member *__wrap_membership_get_members(const Membership *m, size_t *ret_n)
{
        (void) m;
        *ret_n = 3;
        return members;
}

const Member *__wrap_membership_find(const Membership *m, const char *name);
const Member *__wrap_membership_find(const Membership *m, const char *name)
{
        (void) m;
        for (int i = 0; i < 3; i++)
                if (str_eq(members[i].name, name))
                        return &members[i];
        return NULL;
}

static const char *find_mark(const char *node, const char *mark)
{
        return str_eq(no_mark, node) && str_eq(mark, "look") ? "none" : mark;
}

static void answer(reply_fn fn, void *userdata, const char *node, const char *mark, const char *more)
{
        char text[256];

        (void) snprintf(text, sizeof(text), "{\"kind\":\"san\",\"id\":\"%s\",\"detail\":\"of %s\",\"mark\":\"%s\"}",
                        str_eq(node, "n3") ? other_id : "1", node, find_mark(node, mark));
        play_reply(fn, userdata, text, "%s %s%s", node, mark, more);
}

/* Fakes the local node's answer. */
int __wrap_job_identify(Job *j, const IdentityCall *call, json_object **ret, struct storaged_error *err);
int __wrap_job_identify(Job *j, const IdentityCall *call, json_object **ret, struct storaged_error *err)
{
        JobCall *wait = job_call_new(j, err, "asking");

        if (!wait)
                return err->code;
        answer(job_call_on_reply, wait, "n1", call->mark, call->is_undone ? " undo" : "");
        return job_call_wait(wait, NULL, NULL, ret, err);
}

/* A pending request to another node. */
typedef struct Asked {
        link_fn fn;
        void *userdata;
        bool is_busy;
} Asked;

static void on_answer(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        AUTO(freep) Asked *a = userdata;
        AUTO_JSON *body = json_object_new_object();
        const int status = err ? 500 : 200;
        const char *text;

        if (!err)
                (void) json_add(body, "data", json_object_get(reply->data));
        (void) json_add_string(body, "message", err ? err->text : NULL);
        text = json_text(body);
        a->fn(a->userdata, a->is_busy ? (int) busy_status : status, text, strlen(text), NULL);
}

int __wrap_links_pass_on(Links *l, const LinkCall *call, link_fn fn, void *userdata, struct storaged_error *err);
int __wrap_links_pass_on(Links *l, const LinkCall *call, link_fn fn, void *userdata, struct storaged_error *err)
{
        Asked *a = calloc(1, sizeof(*a));
        const char *form = call->body, *mark = strstr(form, "mark=");

        (void) l, (void) err;
        if (!a)
                abort();
        *a = (Asked) { fn, userdata, str_eq(call->node, "n2") && n_busy > 0 && n_busy-- > 0 };
        answer(on_answer, a, call->node, str_skip(mark, "mark=look") ? "look" : "none",
               strstr(form, "&use=1") ? " use" : "");
        return 0;
}

static void prepare(Core *c)
{
        const char *const names[] = { "n1", "n2", "n3" };

        for (int i = 0; i < 3; i++) {
                members[i] = (Member) { .id = (uint32_t) i + 1, .is_online = true, .is_local = i == 0 };
                (void) snprintf(members[i].name, sizeof(members[i].name), "%s", names[i]);
        }
        c->links = (Links *) &members; /* a dummy, which is never dereferenced */
        is_new = false;
        other_id = "1";
        no_mark = NULL;
        n_busy = 0;
        play_storages(c, SAN);
}

static StrList only;

static int check_storage(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        json_object *rows = NULL;
        int r = job_preflight(j, config_find(job_get_core(j)->config, "s1"), is_new, only.n > 0 ? &only : NULL, &rows,
                              err);

        (void) ret;
        *(json_object **) data = rows;
        return r;
}

static json_object *rows;

static void begin(Core *c)
{
        rows = NULL;
        job_begin(c, &(JobSpec) { .name = "check", .id = "s1", .run = check_storage, .data = &rows }, play_on_end,
                  NULL);
}

/* Runs the check, and compares its calls, its result, and the nodes' `states` in the order of the rows. */
static void run(const char *calls, int code, const char *states)
{
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;

        play_run(begin);
        assert_string_equal(play->calls.data, calls);
        assert_int_equal(play->code, code);
        for (size_t i = 0; i < json_object_array_length(rows); i++) {
                json_object *row = json_object_array_get_idx(rows, i);

                strbuf_addf(&text, "%s%s %s", i > 0 ? ", " : "", json_get_string(row, "node"),
                            json_get_string(row, "state"));
        }
        assert_string_equal(text.data, states);
        json_object_put(rows);
}

static void same_everywhere(void **state)
{
        (void) state;
        prepare(&play->core);
        run("n1 write\nn2 look\nn3 look\nn1 remove\n", 0, "n1 same, n2 same, n3 same");
}

static void other_nodes_are_not_asked(void **state)
{
        (void) state;
        prepare(&play->core);
        assert_int_equal(strlist_split(&only, "n1,n3", ","), 0);
        run("n1 write\nn3 look\nn1 remove\n", 0, "n1 same, n3 same");
        strlist_deinit(&only);
}

static void new_one_is_activated(void **state)
{
        (void) state;
        prepare(&play->core);
        is_new = true;
        run("n1 write\nn2 look\nn3 look\nn2 none use\nn3 none use\nn1 remove\n", 0, "n1 same, n2 same, n3 same");
}

static void another_id(void **state)
{
        (void) state;
        prepare(&play->core);
        is_new = true;
        other_id = "2";
        run("n1 write\nn2 look\nn3 look\nn1 remove undo\n", -EEXIST, "n1 same, n2 same, n3 differs");
        assert_non_null(strstr(play->text, "node 'n3' reaches another storage than node 'n1': san 2 (of n3)"));
}

static void mark_not_found(void **state)
{
        (void) state;
        prepare(&play->core);
        no_mark = "n2";
        run("n1 write\nn2 look\nn3 look\nn1 remove undo\n", -EEXIST, "n1 same, n2 differs, n3 same");
}

static void node_offline(void **state)
{
        (void) state;
        prepare(&play->core);
        members[1].is_online = false;
        run("n1 write\nn3 look\nn1 remove\n", 0, "n2 offline, n1 same, n3 same");
}

static void reference_refused(void **state)
{
        (void) state;
        prepare(&play->core);
        play->fails[0] = "n1";
        run("n1 write\nn1 remove undo\n", -EHOSTUNREACH, "n1 unreachable");
}

static void other_refused(void **state)
{
        (void) state;
        prepare(&play->core);
        play->fails[0] = "n2";
        run("n1 write\nn2 look\nn3 look\nn1 remove undo\n", -EHOSTUNREACH, "n1 same, n2 unreachable, n3 same");
}

/* A node is asked again after 503 (its storaged is starting), but only once after 504 (its storage did not answer). */
static void asked_again(void **state)
{
        (void) state;
        prepare(&play->core);
        n_busy = 2;
        busy_status = 503;
        run("n1 write\nn2 look\nn3 look\nn2 look\nn3 look\nn2 look\nn3 look\nn1 remove\n", 0,
            "n1 same, n2 same, n3 same");
}

static void late_twice(void **state)
{
        (void) state;
        prepare(&play->core);
        n_busy = 2;
        busy_status = 504;
        run("n1 write\nn2 look\nn3 look\nn2 look\nn3 look\nn1 remove undo\n", -EHOSTUNREACH,
            "n1 same, n2 unreachable, n3 same");
}

static void prepare_new(Core *c)
{
        prepare(c);
        is_new = true;
}

/*
 * Checks the result after a shutdown of storaged. The job succeeds if only the removal of its probe file was
 * interrupted, because the plugin removes that file later.
 */
static void check_end(Core *c)
{
        (void) c;
        assert_int_equal(play->code, play->cut_at < 9 ? -ECANCELED : 0);
        json_object_put(rows);
}

static void cut_off_at_every_wait(void **state)
{
        (void) state;
        assert_int_equal(play_cuts(PLAY_END, prepare_new, begin, check_end), 12);
}

int main(void)
{
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(same_everywhere, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(other_nodes_are_not_asked, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(new_one_is_activated, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(another_id, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(mark_not_found, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(node_offline, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(reference_refused, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(other_refused, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(asked_again, play_setup, play_teardown),
                cmocka_unit_test_setup_teardown(late_twice, play_setup, play_teardown),
                cmocka_unit_test(cut_off_at_every_wait),
        };

        return cmocka_run_group_tests(tests, NULL, NULL);
}
