/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tracks whether libvirtd responds. A healthy libvirtd is not polled, because ordinary requests for its guests show its
 * state. A background task runs only while libvirtd does not answer.
 */
#include "modules/guest/domain/libvirtd.h"

#include "base/macro.h"
#include "modules/guest/agent.h"
#include "modules/guest/domain/definitions.h"
#include "modules/guest/domain/domain.h"

#define BRIEF_USEC (2 * USEC_PER_SEC)
#define URGENT_USEC (10 * USEC_PER_SEC)
#define PATIENT_USEC (90 * USEC_PER_SEC)
#define PER_GUEST_USEC (4 * USEC_PER_MSEC) /* a listing makes several calls for each guest */

/* The ids under which silence_background_task runs. */
#define DOWN "libvirtd-down"
#define HUNG "libvirtd-hung"

static int probe(Job *j, void *error, struct storaged_error *err)
{
        char file[DEFINITION_PATH_SIZE];
        int r = job_libvirt_within(j, PATIENT_USEC, "list", NULL, NULL, err);

        if (r != *(int *) error || (r == -ECONNREFUSED && !definitions_find(job_get_core(j), file)))
                return 0;
        return BACKGROUND_E_AGAIN;
}

static const BackgroundTask silence_background_task = {
        .name = "watch",
        .run = probe,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 10 * USEC_PER_SEC,
};

/*
 * Finds out whether a libvirtd that has missed a timeout really hangs. A slow answer alone is not reported as a
 * problem.
 */
static int await_answer(Job *j, void *data, struct storaged_error *err)
{
        (void) data;
        (void) job_libvirtd_list(j, NULL, LIBVIRTD_URGENT, NULL, err);
        return job_check_stop(j, err);
}

static const BackgroundTask lateness_background_task = { .name = "await", .id = "libvirtd", .run = await_answer };

/* Only the brief timeout is fixed. Missing it raises no alarm, and its callers then read libvirt's files. */
static uint64_t get_timeout(const Core *c, enum libvirtd_patience patience)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        if (patience == LIBVIRTD_BRIEF)
                return BRIEF_USEC;
        (void) domain_list_names(c, "etc", &names, NULL);
        return (patience == LIBVIRTD_URGENT ? URGENT_USEC : PATIENT_USEC) + names.n * PER_GUEST_USEC;
}

int job_libvirtd_list(Job *j, json_object *args, enum libvirtd_patience patience, json_object **ret,
                      struct storaged_error *err)
{
        static int down = -ECONNREFUSED, hung = -ETIMEDOUT;
        Core *c = job_get_core(j);
        const bool is_hung = patience != LIBVIRTD_PATIENT && background_task_has(c, &silence_background_task, HUNG);
        const bool is_late = patience == LIBVIRTD_BRIEF && background_task_is_running(c, &lateness_background_task);
        int r;

        if (is_hung || is_late)
                return error_set(err, -ETIMEDOUT,
                                 MSG(LIBVIRTD_NOT_ANSWER_NODE, "libvirtd does not answer on node '%s'"), c->node);
        r = job_libvirt_within(j, get_timeout(c, patience), "list", args, ret, err);
        if (r == hung && patience == LIBVIRTD_BRIEF)
                background_task_begin(c, &lateness_background_task);
        else if ((r == down || r == hung) && !background_task_has(c, &silence_background_task, r == down ? DOWN : HUNG))
                (void) background_task_add(c, &silence_background_task, r == down ? DOWN : HUNG,
                                           r == down ? &down : &hung);
        return r;
}

void problems_of_libvirtd(Problems *list)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const Core *c = list->core;
        const Problem p = { "LIBVIRT_SILENT", SEVERITY_ERROR, .member = c->node,
                            .remedy = MSG(START_RESTART_LIBVIRTD, "start or restart libvirtd; its guests keep running"),
                            .alarm.name = "libvirt-silent" };
        bool is_silent = background_task_has(c, &silence_background_task, DOWN) ||
                         background_task_has(c, &silence_background_task, HUNG);
        char file[DEFINITION_PATH_SIZE];

        if (list->use == PROBLEMS_EXAMINED && definitions_find(c, file)) {
                int r = job_libvirtd_list(list->job, NULL, LIBVIRTD_URGENT, NULL, &ignored);

                is_silent = r == -ECONNREFUSED || r == -ETIMEDOUT;
        }
        if (is_silent)
                problem_add(list, &p, MSG(LIBVIRTD_NOT_ANSWER_NODE, "libvirtd does not answer on node '%s'"), c->node);
}
