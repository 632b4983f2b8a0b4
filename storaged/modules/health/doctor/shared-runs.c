/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lets many callers share one run of the doctor. A caller only gets the result of a run that began after its request,
 * so that the result reflects any repair that the caller has just made.
 */
#include "base/clock.h"
#include "base/macro.h"
#include "modules/health/doctor/examination.h"
#include "wire/json-literal.h"
#include "wire/json.h"

#define RUNS_MAX 2 /* parallel runs of the doctor; two, so that one slow run delays no other caller */

typedef struct Caller {
        struct Caller *next;
        Core *core;
        reply_fn fn;
        void *userdata;
} Caller;

static Caller *waiting, *waiting_for_own;
static unsigned n_runs;

static void run_for_waiting(void);

/* Gives each waiting caller its own copy of the result, which the caller may change. */
static void on_examined(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        n_runs--;
        for (Caller *next = userdata; next;) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                AUTO(freep) Caller *caller = next;
                AUTO_JSON *rows = NULL;

                next = caller->next;
                if (!err && json_object_deep_copy(reply->data, &rows, NULL) < 0)
                        (void) error_oom(&why);
                caller->fn(caller->userdata, rows ? &(Reply) { .data = rows } : NULL, why.code ? &why : err);
        }
        run_for_waiting();
}

static int examine_all(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) data;
        return job_doctor(j, doctor_examine, ret, err);
}

static int examine_own(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) data;
        return job_doctor(j, doctor_examine_own, ret, err);
}

static void run_for_waiting(void)
{
        static bool is_own; /* alternates between runs that check the cluster's shared records and runs that don't */
        Caller *callers;

        if (n_runs == RUNS_MAX || (!waiting && !waiting_for_own))
                return;
        is_own = !waiting || (waiting_for_own && !is_own);
        callers = is_own ? TAKE(waiting_for_own) : TAKE(waiting);
        n_runs++;
        job_begin(callers->core,
                  &(JobSpec) { .name = "doctor", .id = callers->core->node, .run = is_own ? examine_own : examine_all },
                  on_examined, callers);
}

static void add_caller(Caller **list, Core *c, reply_fn fn, void *userdata)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        Caller *caller = malloc(sizeof(*caller));

        if (!caller) {
                (void) error_oom(&err);
                fn(userdata, NULL, &err);
                return;
        }
        *caller = (Caller) { *list, c, fn, userdata };
        *list = caller;
        run_for_waiting();
}

void doctor_run(Core *c, reply_fn fn, void *userdata)
{
        add_caller(&waiting, c, fn, userdata);
}

void doctor_run_own(Core *c, reply_fn fn, void *userdata)
{
        add_caller(&waiting_for_own, c, fn, userdata);
}

json_object *doctor_clock_to_json(void)
{
        AUTO_JSON *o = json_empty_object();
        double now = (double) clock_usec(CLOCK_REALTIME) / USEC_PER_SEC;

        JSON_SET(o, J_VALUE("time", json_checked(json_object_new_double(now))));
        JSON_SET(o, J_STRING("version", STORAGED_VERSION));
        return TAKE(o);
}
