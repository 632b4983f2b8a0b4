/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/guest/block-job.h"

#include <poll.h>

#include "base/clock.h"
#include "base/str.h"
#include "base/try.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/json.h"

#define END_WAIT_USEC (60 * USEC_PER_SEC)
#define POLL_MS 5

static const char *name_state(const char *status)
{
        const bool has_copied_all = str_eq(status, "ready") || str_eq(status, "standby") || str_eq(status, "pending");

        if (!status)
                return "none";
        return has_copied_all || str_eq(status, "concluded") ? status : "running";
}

static int read_status(Qmp *q, const char *id, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *jobs = NULL;
        TRY(qmp_call(q, "query-block-jobs", NULL, &jobs, err));
        json_object *job = json_find_row(jobs, "device", id);
        const char *status = json_get_string(job, "status");
        bool is_paused = str_eq(status, "paused") || str_eq(status, "standby");

        *ret = JSON_OBJECT(J_STRING("state", name_state(status)), J_STRING("error", json_get_string(job, "error")),
                           J_UINT("done", json_get_uint(job, "offset", 0)),
                           J_UINT("total", json_get_uint(job, "len", 0)),
                           J_UINT("speed", json_get_uint(job, "speed", 0)),
                           J_BOOL01("mirror", str_eq(json_get_string(job, "type"), "mirror")),
                           J_BOOL01("full", is_paused && str_eq(json_get_string(job, "io-status"), "nospace")));
        return 0;
}

static int act(Qmp *q, const char *op, json_object *args, struct storaged_error *err)
{
        const char *id = json_get_string(args, "id") ?: "", *command = "job-complete";
        AUTO_JSON *request = JSON_OBJECT(J_STRING(str_eq(op, "speed") ? "device" : "id", id)), *status = NULL;
        int r = 0;

        if (str_eq(op, "speed")) {
                command = "block-job-set-speed";
                JSON_SET(request, J_UINT("speed", json_get_uint(args, "speed", 0)));
        } else if (str_eq(op, "abort")) {
                r = read_status(q, id, &status, err);
                if (str_eq(json_get_string(status, "state"), "none"))
                        return r;
                command = str_eq(json_get_string(status, "state"), "concluded") ? "job-dismiss" : "job-cancel";
        }
        if (r < 0)
                return r;
        return qmp_call(q, command, request, NULL, err);
}

/*
 * Runs an operation on a QEMU block job. It is not an error if QEMU refuses the command, because a job passes through
 * states in which it refuses each of the commands.
 */
int block_job_run(Qmp *q, const char *op, json_object *args, json_object **ret, struct storaged_error *err)
{
        int r = str_eq(op, "job") ? 0 : act(q, op, args, err);
        bool is_refused = r == -EREMOTEIO;

        if (r < 0 && !is_refused)
                return r;
        TRY(read_status(q, json_get_string(args, "id") ?: "", ret, err));
        JSON_SET(*ret, J_BOOL01("refused", is_refused));
        return 0;
}

int block_job_finish(Qmp *q, const char *op, const char *id, struct storaged_error *err)
{
        AUTO_JSON *args = JSON_OBJECT(J_STRING("id", id));

        for (uint64_t begun = now_usec(); now_usec() - begun < END_WAIT_USEC; (void) poll(NULL, 0, POLL_MS)) {
                AUTO_JSON *status = NULL;
                TRY(args ? block_job_run(q, op, args, &status, err) : -ENOMEM);
                const char *state = json_get_string(status, "state");

                if (str_eq(state, "none"))
                        return 0;
                if (str_eq(state, "concluded"))
                        op = "abort";
                else if (!json_get_bool(status, "refused", false))
                        op = "job";
        }
        return error_set(err, -ETIMEDOUT, "QEMU's job '%s' hangs: check the storage", id);
}
