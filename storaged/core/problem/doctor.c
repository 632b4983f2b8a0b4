/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The doctor of one node: a job that runs the checks one after the other, then takes the answers to what they asked. A
 * check that finds nothing wrong says so, too: without its row nobody would know that it was made.
 */
#include "core/problem/doctor.h"

#include <assert.h>
#include <errno.h>
#include <stdarg.h>

#include "base/clock.h"
#include "base/fs.h"
#include "base/macro.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

struct DoctorQuestion {
        JobCall *call;
        char object[256];
        doctor_take take;
};

static void add_row(void *doctor, const Problem *p)
{
        Doctor *d = doctor;

        json_array_append(d->rows, JSON_WITH(problem_to_json(p, d->node), J_STRING("check", d->check)));
}

void doctor_row(Doctor *d, const char *severity, const char *code, const char *object, const char *action,
                const char *fmt, ...)
{
        char text[STORAGED_ERROR_TEXT];
        va_list ap;

        assert(fmt);
        va_start(ap, fmt);
        (void) vsnprintf(text, sizeof(text), fmt, ap);
        va_end(ap);
        problem_add(&d->problems,
                    &(Problem) { code, severity_from_string(severity), .object = object, .remedy = action }, "%s",
                    text);
}

void doctor_read_files(Doctor *d, const char *what, int (*run)(Core *c, void *data, struct storaged_error *err),
                       void *data)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        int r = job_in_io_thread(d->job, run, data, &err);

        if (r < 0)
                doctor_row(d, "warning", "CHECK_FAILED", NULL, DOCTOR_FS_ADVICE,
                           MSG(CANNOT_READ_THING, "can't read the %s: %s"), what, fs_strerror(r));
}

bool doctor_has_row(const Doctor *d, const char *code, const char *object)
{
        json_object *row;

        for (size_t i = 0; (row = json_get_row(d->rows, i)); i++)
                if (str_eq(json_get_string(row, "code"), code) &&
                    (!object || str_eq(json_get_string(row, "object"), object)))
                        return true;
        return false;
}

JobCall *doctor_ask(Doctor *d, const char *object, doctor_take take)
{
        DoctorQuestion q = { .take = take };

        (void) snprintf(q.object, sizeof(q.object), "%s", object);
        if (VEC_PUSH(&d->questions, q) < 0) {
                (void) error_set(&d->err, -ENOMEM, "doctor: " MSG(OUT_OF_MEMORY, "out of memory"));
                return NULL;
        }
        d->questions.items[d->questions.n - 1].call = job_call_new(d->job, &d->err, "asking '%s'", object);
        return d->questions.items[d->questions.n - 1].call;
}

/* When storaged stops, each call still has to be waited for: that returns at once, and lets go of it. */
void doctor_take_answers(Doctor *d)
{
        for (size_t i = 0; i < d->questions.n; i++) {
                struct storaged_error err = STORAGED_ERROR_INIT;
                const DoctorQuestion *q = &d->questions.items[i];
                AUTO_JSON *data = NULL;
                int r = q->call ? job_call_wait(q->call, NULL, NULL, &data, &err) : 0;

                if (q->call && !d->core->is_stopping)
                        q->take(d, q->object, data, r < 0 ? &err : NULL);
        }
        d->questions.n = 0;
}

static void doctor_deinit(Doctor *d)
{
        VEC_DEINIT(&d->questions);
        problems_deinit(&d->problems);
        json_object_put(d->rows);
}

int job_doctor(Job *j, void (*run)(Doctor *d), json_object **ret, struct storaged_error *err)
{
        return job_doctor_about(j, NULL, run, ret, err);
}

int job_doctor_about(Job *j, const char *storage, void (*run)(Doctor *d), json_object **ret, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        AUTO(doctor_deinit) Doctor d = { .core = c, .job = j, .node = c->node, .err = STORAGED_ERROR_INIT };

        d.problems = (Problems) { c, j, PROBLEMS_EXAMINED, .on_add = add_row, .userdata = &d };
        d.storage = storage;
        d.rows = json_array();
        run(&d);
        doctor_take_answers(&d);
        if (c->is_stopping)
                return error_set(err, -ECANCELED, "doctor: " PUBLIC_MSG(STOPPING, "storaged is stopping"));
        doctor_annotate(&d);
        *err = d.err;
        *ret = json_object_get(d.rows);
        return err->code;
}
