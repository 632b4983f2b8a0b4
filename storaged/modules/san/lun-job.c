/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Helper functions for the jobs that scan, resize and remove LUNs (lun-scan.c, lun-resize.c and lun-remove.c). */
#include "modules/san/lun-job.h"

#include <errno.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/message.h"
#include "base/try.h"
#include "modules/san/lun-cluster.h"
#include "modules/san/lun.h"
#include "wire/json.h"

static void lun_job_free(void *data)
{
        LunJob *l = data;

        json_object_put(l->journal);
        free(l->wwid);
        free(l->target);
        free(l->lun);
        free(l->node);
        free(l->user);
        free(l);
}

static int lun_job_new(const LunRequest *rq, lun_job_fn run, LunJob **ret)
{
        LunJob *l = xcalloc(1, sizeof(*l));

        *l = (LunJob) { .force = rq->force, .run = run };
        str_assign(&l->wwid, rq->wwid);
        str_assign(&l->target, rq->target);
        str_assign(&l->lun, rq->lun);
        str_assign(&l->node, rq->node);
        str_assign(&l->user, rq->user ? rq->user : "root@pam");
        *ret = l;
        return 0;
}

static int lun_job_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        LunJob *l = data;
        int r = l->run(j, l, ret, err);

        luns_touch(job_get_core(j), "all");
        return r;
}

void lun_job_begin(Core *c, const char *type, const LunRequest *rq, bool is_locked, lun_job_fn run, reply_fn fn,
                   void *userdata)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        LunRequest named = *rq;
        char wwid[WWID_SIZE];
        LunJob *l = NULL;
        int r = rq->wwid ? luns_resolve(c, rq->wwid, wwid, &err) : 0;

        named.wwid = rq->wwid ? wwid : NULL;
        if (r >= 0 && lun_job_new(&named, run, &l) < 0)
                r = error_set(&err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (r < 0) {
                fn(userdata, NULL, &err);
                return;
        }
        job_begin(c,
                  &(JobSpec) { .name = type,
                               .id = l->wwid ? l->wwid : "",
                               .has_task = true,
                               .user = l->user,
                               .lock = is_locked ? LUN_LOCK_NAME : NULL,
                               .lock_wait_usec = LOCK_WAIT_USEC,
                               .run = lun_job_run,
                               .data = l,
                               .free_data = lun_job_free },
                  fn, userdata);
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
