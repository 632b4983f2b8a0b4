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
#include "wire/volname.h"

struct DoctorQuestion {
        JobCall *call;
        char object[256];
        doctor_take take;
};

const char *doctor_action(Doctor *d, const char *fmt, ...)
{
        va_list ap;

        va_start(ap, fmt);
        (void) vsnprintf(d->action, sizeof(d->action), fmt, ap);
        va_end(ap);
        return d->action;
}

void doctor_row(Doctor *d, const char *severity, const char *code, const char *object, const char *action,
                const char *fmt, ...)
{
        char text[STORAGED_ERROR_TEXT];
        const char *const pairs[][2] = { { "node", d->node }, { "check", d->check }, { "severity", severity },
                                         { "code", code },    { "object", object },  { "summary", text },
                                         { "action", action } };
        AUTO_JSON *row = json_object_new_object();
        int r = row ? 0 : -ENOMEM;
        va_list ap;

        assert(fmt);
        va_start(ap, fmt);
        (void) vsnprintf(text, sizeof(text), fmt, ap);
        va_end(ap);
        for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]) && r >= 0; i++)
                r = json_add_string(row, pairs[i][0], pairs[i][1]);
        if (r < 0 || json_object_array_add(d->rows, TAKE(row)) < 0)
                (void) error_set(&d->err, -ENOMEM, "doctor: " MSG(OUT_OF_MEMORY, "out of memory"));
}

void doctor_set_objects(Doctor *d, const char *guest, const char *volid)
{
        json_object *row = json_get_row(d->rows, json_count_rows(d->rows) - 1);
        char storage[STORAGE_ID_MAX];
        const char *volname;

        assert(row);
        JSON_SET(row, J_STRING("guest", guest));
        if (volid && volid_split(volid, storage, &volname, NULL) >= 0)
                JSON_SET(row, J_STRING("storage", storage), J_STRING("volume", volid));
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
        json_object_put(d->rows);
}

int job_doctor(Job *j, void (*run)(Doctor *d), json_object **ret, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        AUTO(doctor_deinit) Doctor d = { .core = c, .job = j, .node = c->node, .err = STORAGED_ERROR_INIT };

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
