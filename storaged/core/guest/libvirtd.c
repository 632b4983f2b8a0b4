/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Nothing polls a healthy libvirtd: the lists that others ask for show its state. A duty runs while it is silent. */
#include "core/guest/libvirtd.h"

#include "base/macro.h"
#include "core/guest/agent.h"
#include "core/guest/definitions.h"

#define URGENT_USEC (10 * USEC_PER_SEC)
#define PATIENT_USEC (90 * USEC_PER_SEC)

/* The ids of that duty. */
#define DOWN "libvirtd-down"
#define HUNG "libvirtd-hung"

static int probe(Job *j, void *error, struct storaged_error *err)
{
        char file[DEFINITION_PATH_SIZE];
        int r = job_libvirt_within(j, PATIENT_USEC, "list", NULL, NULL, err);

        if (r != *(int *) error || (r == -ECONNREFUSED && !definitions_find(job_get_core(j), file)))
                return 0;
        return DUTY_E_AGAIN;
}

static const Duty silence_duty = {
        .name = "watch",
        .run = probe,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 10 * USEC_PER_SEC,
};

int job_libvirtd_list(Job *j, json_object *args, bool is_urgent, json_object **ret, struct storaged_error *err)
{
        static int down = -ECONNREFUSED, hung = -ETIMEDOUT;
        Core *c = job_get_core(j);
        int r;

        if (is_urgent && duty_has(c, &silence_duty, HUNG))
                return error_set(err, -ETIMEDOUT, "libvirtd does not answer on node '%s'", c->node);
        r = job_libvirt_within(j, is_urgent ? URGENT_USEC : PATIENT_USEC, "list", args, ret, err);
        if ((r == down || r == hung) && !duty_has(c, &silence_duty, r == down ? DOWN : HUNG))
                (void) duty_add(c, &silence_duty, r == down ? DOWN : HUNG,
                                r == down ? &down : &hung); /* else the next list does */
        return r;
}

void problems_of_libvirtd(Problems *list)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const Core *c = list->core;
        const Problem p = { "LIBVIRT_SILENT", SEVERITY_ERROR, .member = c->node,
                            .remedy = "start or restart libvirtd; its guests keep running",
                            .alarm.name = "libvirt-silent" };
        bool is_silent = duty_has(c, &silence_duty, DOWN) || duty_has(c, &silence_duty, HUNG);
        char file[DEFINITION_PATH_SIZE];

        if (list->use == PROBLEMS_EXAMINED && definitions_find(c, file)) {
                int r = job_libvirtd_list(list->job, NULL, true, NULL, &ignored);

                is_silent = r == -ECONNREFUSED || r == -ETIMEDOUT;
        }
        if (is_silent)
                problem_add(list, &p, "libvirtd does not answer on node '%s'", c->node);
}
