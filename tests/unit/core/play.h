/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * A test harness that runs jobs against fake answers.
 *
 * A test replaces the functions that its job calls by `__wrap_` functions. Each of these passes its callback to
 * play_reply(), which records the call, and later answers or fails it from the event loop.
 *
 * play_cuts() runs the job repeatedly, and interrupts it at another point each time. Every wait is interrupted once
 * before its answer, which then comes late, and once after it.
 *
 * Include cmocka before this header. A `__wrap_` function may run on a job's stack, so it must not assert.
 */
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "api/http/server.h"
#include "base/clock.h"
#include "base/log.h"
#include "cluster/lock.h"
#include "cluster/membership.h"
#include "core/config/config-file.h"
#include "core/config/config.h"
#include "modules/guest/inventory.h"
#include "modules/guest-control/pauses.h"
#include "core/job/background-task.h"
#include "core/job/job.h"
#include "core/job/task.h"
#include "core/module.h"
#include "modules/modules.h"
#include "tests/unit/scratch.h"
#include "wire/json.h"

enum play_cut {
        PLAY_WHOLE,   /* the job runs without interruption */
        PLAY_STOPPED, /* the job's task is stopped */
        PLAY_END,     /* storaged ends */
};

typedef struct Play {
        char root[SCRATCH_MAX];
        Core core;
        StrBuf calls; /* a line for each call */
        /* A call fails with the message "played" if its line in `calls` begins with one of these strings. */
        const char *fails[3];
        int fail_code;             /* the error of a failing call; 0 means -EIO */
        unsigned fail_at, n_calls; /* the call of play_step() that fails, counted from 1 */
        enum play_cut cut;
        unsigned cut_at, n_waits; /* the wait at which the job is interrupted, counted from 1 */
        bool keeps_config;        /* storage.cfg is not read again after each wait */
        unsigned n_replies;
        int code; /* the job's result */
        char text[STORAGED_ERROR_TEXT], upid[256];
        json_object *result;
} Play;

static Play *play; /* the state of the current test */

/* --- interrupting the job at a chosen wait */

static void play_cut_off(void)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        if (play->cut == PLAY_STOPPED)
                (void) task_store_stop(play->core.tasks, play->upid, &err);
        else
                play->core.is_stopping = true; /* play_run() completes the simulated shutdown */
}

static bool play_is_cut_here(void)
{
        return ++play->n_waits == play->cut_at && play->cut != PLAY_WHOLE;
}

/* Reloads storage.cfg after each wait, so that valgrind and ASan catch a job that still uses the old configuration. */
static void play_waited(Core *c)
{
        if (!play->keeps_config) {
                c->config->digest[0] = '\0';
                (void) config_reload(c, NULL);
        }
        if (play_is_cut_here())
                play_cut_off();
}

static const Module play_module = { .name = "play", .hooks.job_waited = play_waited };

/* --- recording calls and delivering fake answers */

typedef struct Played {
        sd_event_source *turn;
        bool is_cut_here;
        json_object *data;
        struct storaged_error err;
        reply_fn fn;
        void *userdata;
} Played;

/* Delivers a fake answer when the event loop is idle, so that an interrupted job has ended before its answer comes. */
static int play_on_turn(sd_event_source *source, void *userdata)
{
        Played *p = userdata;

        if (p->is_cut_here) {
                p->is_cut_here = false;
                play_cut_off();
                return sd_event_source_set_enabled(source, SD_EVENT_ONESHOT);
        }
        p->fn(p->userdata, p->err.code ? NULL : &(Reply) { .data = p->data }, p->err.code ? &p->err : NULL);
        json_object_put(p->data);
        (void) sd_event_source_disable_unref(p->turn);
        free(p);
        return 0;
}

/* Records a call as the line `fmt`, and answers it later with `json`, which may be NULL. */
static inline __attribute__((format(printf, 4, 5))) void play_reply(reply_fn fn, void *userdata, const char *json,
                                                                    const char *fmt, ...)
{
        Played *p = calloc(1, sizeof(*p));
        AUTO(freep) char *line = NULL;
        va_list ap;

        va_start(ap, fmt);
        if (!p || str_vprintf(&line, fmt, ap) < 0)
                abort();
        if (json && json_parse(json, strlen(json), &p->data) < 0)
                abort();
        va_end(ap);
        strbuf_addf(&play->calls, "%s\n", line);
        p->fn = fn;
        p->userdata = userdata;
        p->is_cut_here = play_is_cut_here();
        for (const char **fails = play->fails; *fails; fails++)
                if (str_skip(line, *fails))
                        (void) error_set(&p->err, play->fail_code ? play->fail_code : -EIO, "played");
        if (sd_event_add_defer(play->core.event, &p->turn, play_on_turn, p) < 0 ||
            sd_event_source_set_priority(p->turn, SD_EVENT_PRIORITY_IDLE) < 0)
                abort();
}

/*
 * Records a call as the line `fmt`, for a fake function that returns its result directly instead of through a callback.
 * Fails if the test has asked for that, as play_reply() does.
 */
static inline __attribute__((format(printf, 2, 3))) int play_step(struct storaged_error *err, const char *fmt, ...)
{
        AUTO(freep) char *line = NULL;
        bool fails = ++play->n_calls == play->fail_at;
        va_list ap;

        va_start(ap, fmt);
        if (str_vprintf(&line, fmt, ap) < 0)
                abort();
        va_end(ap);
        strbuf_addf(&play->calls, "%s\n", line);
        for (const char **prefix = play->fails; *prefix; prefix++)
                fails = fails || str_skip(line, *prefix);
        return fails ? error_set(err, play->fail_code ? play->fail_code : -EIO, "played") : 0;
}

/* A new object from JSON that has ' in place of ". */
static inline __attribute__((format(printf, 1, 2))) json_object *play_json(const char *fmt, ...)
{
        AUTO(freep) char *text = NULL;
        json_object *o = NULL;
        va_list ap;

        va_start(ap, fmt);
        if (str_vprintf(&text, fmt, ap) < 0)
                abort();
        va_end(ap);
        for (char *quote = text; (quote = strchr(quote, '\''));)
                *quote = '"';
        if (json_parse(text, strlen(text), &o) < 0)
                abort();
        return o;
}

/* --- setting up a core and running a job to its end */

static void play_on_end(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        (void) userdata;
        play->n_replies++;
        play->code = err ? err->code : 0;
        (void) snprintf(play->text, sizeof(play->text), "%s", err ? err->text : "");
        if (!err && json_object_is_type(reply->data, json_type_string))
                (void) snprintf(play->upid, sizeof(play->upid), "%s", json_object_get_string(reply->data));
        json_object_put(play->result);
        play->result = err ? NULL : json_object_get(reply->data);
        if (!err && !reply->data && reply->raw)
                assert_true(json_parse(reply->raw, reply->raw_len, &play->result) >= 0);
}

/*
 * Runs a job to its end. `begin` starts the job with play_on_end() as its callback. For a task, play->text gets the
 * exit status, and play->result the result. A test may call this repeatedly.
 */
static inline void play_run(void (*begin)(Core *c))
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        Core *c = &play->core;
        AUTO_JSON *status = NULL;

        c->is_stopping = false;
        play->n_replies = 0;
        begin(c);
        while (c->n_jobs > 0 && !c->is_stopping)
                assert_true(sd_event_run(c->event, 30 * USEC_PER_SEC) > 0);
        if (c->is_stopping)
                jobs_end(c);
        assert_int_equal(c->n_jobs, 0);
        assert_int_equal(play->n_replies, 1);
        while (sd_event_run(c->event, 0) > 0) /* delivers late answers */
                ;
        if (!play->upid[0])
                return;
        assert_int_equal(task_store_status(c->tasks, play->upid, &status, &err), 0);
        assert_string_equal(json_get_string(status, "status"), "stopped");
        (void) snprintf(play->text, sizeof(play->text), "%s", json_get_string(status, "exitstatus"));
        json_object_put(play->result);
        play->result = json_object_get(json_get(status, "result"));
}

static int (*play_function)(Job *j, void *data, json_object **ret, struct storaged_error *err);

static inline void play_begin_function(Core *c)
{
        job_begin(c, &(JobSpec) { .name = "play", .id = "", .run = play_function }, play_on_end, NULL);
}

/* Runs a function as a job. Returns the lines of the calls that it has made. */
static inline const char *play_job(int (*run)(Job *j, void *data, json_object **ret, struct storaged_error *err))
{
        strbuf_deinit(&play->calls);
        play->n_calls = 0;
        play_function = run;
        play_run(play_begin_function);
        return play->calls.data ? play->calls.data : "";
}

static int play_setup(void **state)
{
        const char *const no_cluster[] = { NULL };
        struct storaged_error err = STORAGED_ERROR_INIT;
        Play *p = calloc(1, sizeof(*p));
        Core *c = &p->core;

        log_set_max_level(LOG_CRIT);
#ifndef PLAY_WITHOUT_MODULES
        modules_register_all();
#endif
        modules_register((const Module *const[]) { &play_module, NULL });
        api_serve_core();
        assert_non_null(scratch_make(p->root));
        assert_int_equal(paths_init(&c->paths, p->root), 0);
        assert_int_equal(fs_mkdir_p(c->paths.cluster, 0755), 0);
        assert_int_equal(fs_mkdir_p(c->paths.priv, 0700), 0);
        assert_int_equal(fs_mkdir_p(c->paths.lib, 0750), 0);
        assert_true(sd_event_new(&c->event) >= 0);
        c->node = strdup("n1");
        assert_int_equal(schema_new(&c->schema), 0);
        assert_int_equal(config_parse(c->schema, "", 0, &c->config), 0);
        assert_int_equal(membership_new(&c->members, "n1", no_cluster, c->event), 0);
        assert_int_equal(task_store_new(&c->tasks, &c->paths, "n1", c->event, &err), 0);
        assert_int_equal(cluster_locks_new(&c->locks, c->paths.cluster, c->paths.lib, "n1", c->event, &err), 0);
        *state = play = p;
        return 0;
}

/* Writes storage.cfg. The text may define storages of the fake type 'san', which has every feature that jobs need. */
static inline void play_storages(Core *c, const char *text)
{
        static const char san[] = "{\"abi\":1,\"name\":\"san\",\"probed\":true,\"naming\":\"file\",\"sharing\":"
                                  "\"always\",\"contents\":[\"images\"],"
                                  "\"default-contents\":[\"images\"],\"formats\":[\"raw\"],\"default-format\":\"raw\","
                                  "\"operations\":[\"check_config\",\"identify\",\"free\"],\"properties\":["
                                  "{\"name\":\"target\",\"type\":\"string\",\"required\":true,\"mount\":true},"
                                  "{\"name\":\"key\",\"type\":\"string\",\"secret\":true}]}";
        AUTO_JSON *o = NULL;

        assert_int_equal(json_parse(san, strlen(san), &o), 0);
        assert_int_equal(schema_add_plugin(c->schema, "/san.so", o, NULL), 0);
        assert_int_equal(fs_write_atomic(c->paths.config, text, strlen(text), 0644), 0);
        assert_int_equal(config_reload(c, NULL), 0);
}

static int play_teardown(void **state)
{
        Core *c = &play->core;

        background_tasks_end(c);
#ifndef PLAY_WITHOUT_MODULES
        inventory_end(c);
        pauses_end(c);
#endif
        json_object_put(c->first_seen);
        (void) task_store_free(c->tasks);
        (void) cluster_locks_free(c->locks);
        (void) membership_free(c->members);
        (void) config_free(c->config);
        (void) schema_free(c->schema);
        (void) sd_event_unref(c->event);
        paths_deinit(&c->paths);
        free(c->node);
        assert_int_equal(scratch_remove(play->root), 0);
        json_object_put(play->result);
        strbuf_deinit(&play->calls);
        free(play);
        *state = play = NULL;
        return 0;
}

/*
 * Runs the job once for each of its waits, on a new core, and interrupts it at that wait. Calls `check` after each run,
 * and returns the number of waits. `prepare` sets the core up, and may be NULL.
 */
static inline unsigned play_cuts(enum play_cut cut, void (*prepare)(Core *c), void (*begin)(Core *c),
                                 void (*check)(Core *c))
{
        for (unsigned at = 1;; at++) {
                void *state = NULL;
                unsigned n;

                (void) play_setup(&state);
                play->cut = cut;
                play->cut_at = at;
                if (prepare)
                        prepare(&play->core);
                play_run(begin);
                n = play->n_waits;
                if (n >= at)
                        check(&play->core);
                (void) play_teardown(&state);
                if (n < at)
                        return n;
        }
}
