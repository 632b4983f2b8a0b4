/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Helper functions for the jobs that scan, resize and remove LUNs (lun-scan.c, lun-resize.c and lun-remove.c). */
#include "modules/san/lun/lun-job.h"

#include <errno.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/message.h"
#include "base/try.h"
#include "modules/san/lun/lun-cluster.h"
#include "modules/san/lun/lun.h"
#include "wire/json.h"

static void lun_job_deinit(LunJob *l)
{
        json_object_put(l->journal);
        free(l->wwid);
}

int lun_job_run(Job *j, const LunRequest *rq, bool is_locked, lun_job_fn run, json_object **ret,
                struct storaged_error *err)
{
        AUTO(lun_job_deinit) LunJob l = { .target = rq->target, .lun = rq->lun, .node = rq->node, .force = rq->force };
        char wwid[WWID_SIZE];
        int r;

        l.user = rq->user ?: "root@pam";
        if (rq->wwid) {
                TRY(luns_resolve(job_get_core(j), rq->wwid, wwid, err));
                l.wwid = xstrdup(wwid);
                job_rename(j, NULL, wwid);
        }
        TRY(job_become_task(j, &(TaskSpec) { l.user }, err));
        if (is_locked)
                TRY(job_hold_lock(j, LUN_LOCK_NAME, LOCK_WAIT_USEC, err));
        r = run(j, &l, ret, err);
        luns_touch(job_get_core(j), "all");
        return r;
}

int lun_job_read(Job *j, LunJob *l, json_object **ret, json_object **ret_lun, struct storaged_error *err)
{
        AUTO_JSON *matrix = NULL;
        const char *wwid;

        TRY(job_luns(j, l->wwid, LUNS_FRESH, &matrix, err));
        *ret_lun = luns_find_in(matrix, l->wwid);
        wwid = json_get_string(*ret_lun, "wwid");
        /* Continue with the LUN's real WWID, because the request may have used a name that only other nodes know. */
        if (wwid && !str_eq(wwid, l->wwid))
                str_assign(&l->wwid, wwid);
        *ret = TAKE(matrix);
        return 0;
}

int lun_job_act(Job *j, const LunJob *l, JobAction *a, Answers *ret, struct storaged_error *err)
{
        bool is_told = false;
        int r;

        a->type = "multipath";
        a->user = l->user;
        r = job_act(j, a, ret, err);
        for (size_t i = 0; i < ret->n; i++) {
                NodeAnswer *answer = &ret->items[i];

                if (!answer->data && answer->err.code >= 0) /* an empty answer must not count as success */
                        (void) error_set(&answer->err, -EPROTO, "node '%s': " MSG(NO_ANSWER_TO, "no answer to %s"),
                                         answer->node, a->action);
                if (answer->err.code >= 0)
                        continue;
                if (is_told)
                        job_log(j, "%s", answer->err.text);
                else
                        *err = answer->err;
                r = err->code;
                is_told = true;
        }
        return r;
}
