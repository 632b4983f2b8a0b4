/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Scans for new LUNs on all nodes at once. If a node fails, the others' results still count. */
#include <inttypes.h>

#include "modules/san/lun/lun-cluster.h"
#include "modules/san/lun/lun-job.h"
#include "modules/san/lun/lun.h"
#include "wire/json-rows.h"
#include "wire/wwid.h"

static void log_each(const Job *j, const char *node, json_object *names, const char *what)
{
        for (size_t i = 0; names && i < json_object_array_length(names); i++)
                job_log(j, "%s: %s %s", node, what, json_object_get_string(json_object_array_get_idx(names, i)));
}

static void log_answer(const Job *j, const char *node, json_object *o)
{
        job_log(j, "%s: %" PRId64 " LUNs", node, json_get_int(o, "luns", 0));
        log_each(j, node, json_get(o, "new"), "new LUN");
        log_each(j, node, json_get(o, "lost"), "disappeared: LUN");
        log_each(j, node, json_get(o, "replaced"), "led to another LUN and was replaced: path");
        log_each(j, node, json_get(o, "kept"),
                 "a map has no paths left but is still there; once nothing uses it, run on that node: multipath -f");
        log_each(j, node, json_get(o, "gone"), "the array no longer has a LUN at path");
        log_each(j, node, json_get(o, "failed"), "not scanned:");
        if (json_get(o, "unsettled"))
                job_log(j, "%s: %s", node, json_get_string(o, "unsettled"));
}

static void remove_held(Job *j, const LunJob *l, const Answers *answers)
{
        AUTO_JSON *found = json_object_new_array();
        json_object *wwid;

        for (size_t i = 0; found && i < answers->n; i++)
                for (size_t k = 0; (wwid = json_get_row(json_get(answers->items[i].data, "new"), k)); k++)
                        (void) json_push_unique(found, json_object_get_string(wwid) ?: "");
        for (size_t i = 0; (wwid = json_get_row(found, i)); i++)
                if (wwid_is_valid(json_object_get_string(wwid)))
                        lun_remove_again(j, l, json_object_get_string(wwid));
}

static int scan_run(Job *j, LunJob *l, json_object **ret, struct storaged_error *err)
{
        JobAction a = { .action = "lun-scan", .node = l->node, .args = { { "target", l->target }, { "lun", l->lun } } };
        AUTO(answers_deinit) Answers answers = { 0 };
        int r = lun_job_act(j, l, &a, &answers, err);

        *ret = json_object_new_object(); /* by node; also if one has failed */
        for (size_t i = 0; i < answers.n; i++) {
                const NodeAnswer *answer = &answers.items[i];

                if (!answer->data)
                        continue;
                log_answer(j, answer->node, answer->data);
                (void) json_add(*ret, answer->node, json_object_get(answer->data));
        }
        remove_held(j, l, &answers);
        if (r >= 0)
                job_luns_reread(j);
        return r;
}

int job_lun_scan_all(Job *j, const char *user, struct storaged_error *err)
{
        AUTO_JSON *found = NULL;
        const int r = scan_run(j, &(LunJob) { .user = user }, &found, err);

        luns_touch(job_get_core(j), "all");
        return r;
}

int job_lun_scan(Job *j, const LunRequest *rq, json_object **ret, struct storaged_error *err)
{
        return lun_job_run(j, rq, false, scan_run, ret, err);
}
