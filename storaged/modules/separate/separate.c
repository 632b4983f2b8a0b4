/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs the commands of a separation, and the parts of those commands that other nodes request. */
#include "modules/separate/separate.h"

#include <time.h>

#include "base/alloc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/nodes/nodes.h"
#include "modules/separate/isolate/isolate.h"
#include "modules/separate/parts.h"

#define LOCK_NAME "storaged-separate"

void separate_request_deinit(SeparateRequest *request)
{
        json_struct_deinit(separate_request_fields, request);
}

/* Replaces *s with a new journal, if the plan has no blockers. */
static int create(Job *j, Separation *s, struct storaged_error *err)
{
        AUTO(separate_plan_deinit) SeparatePlan plan = { 0 };
        const SeparateRequest *request = s->request;

        TRY(plan_separation(j, request, &plan, err));
        TRY(findings_check(&plan, err));
        separation_deinit(s);
        s->version = SEPARATION_VERSION;
        s->target.properties = json_object_get(request->target.properties);
        s->has_secrets = json_object_object_length(request->secrets) > 0;
        s->has_bwlimit = request->has_bwlimit;
        s->bwlimit = request->bwlimit;
        s->n_guests = plan.guests.n;
        s->bytes = plan.bytes;
        s->started = time(NULL);
        s->volumes = plan.volumes;
        plan.volumes = (SeparateVolumes) { 0 };
        str_assign(&s->node, request->node);
        str_assign(&s->target.storage, request->target.storage);
        str_assign(&s->target.type, request->target.type);
        str_assign(&s->target.wwid, request->target.wwid);
        return 0;
}

static void log_next(const Job *j, const Separation *s)
{
        enum separate_step next = separation_find_next(s);

        if (s->phase == SEPARATE_ABORT)
                job_log(j, "The separation of node %s is undone.", s->node);
        else if (s->awaits_administrator)
                isolate_log_pve_steps(j, s->node);
        else if (next < STEP_MAX)
                job_log(j, "Next: pvesm separate %s %s", separate_phases[separate_step_get_phase(next)], s->node);
        else
                job_log(j, "Node %s has left the cluster. Check its own steps there: pvesm separate status %s", s->node,
                        s->node);
}

static int command_run(Job *j, const SeparateRequest *request, struct storaged_error *err)
{
        AUTO(separation_deinit) Separation s = { .request = request };
        int r = journal_load(j, request->node, &s, err);

        if (request->phase == SEPARATE_PREPARE && (r == -ENOENT || s.state == SEPARATION_DONE))
                r = TRY(create(j, &s, err));
        if (r < 0)
                return r;
        if (request->phase == SEPARATE_ABORT)
                rejoin_notice(j, &s);
        TRY(separation_check_request(&s, request, err));
        if (request->phase == SEPARATE_ABORT && !membership_find(job_get_core(j)->members, s.node)) {
                TRY(node_check_no_member(job_get_core(j), s.node, err));
                job_log(j, "Node %s is no longer a member: the journal is removed, and nothing is undone.", s.node);
                return journal_remove(j, s.node, err);
        }
        if (request->phase == SEPARATE_ABORT)
                TRY(volumes_check_return(j, &s, err));
        TRY(separation_run(j, &s, request->phase, err));
        log_next(j, &s);
        return 0;
}

int job_separate_command(Job *j, enum separate_phase phase, json_object *args, struct storaged_error *err)
{
        AUTO(separate_request_deinit) SeparateRequest request = { .phase = phase };

        TRY(membership_check_quorum(job_get_core(j)->members, err));
        TRY(json_struct_read(separate_request_fields, args, &request, err));
        TRY(job_become_task(j, &(TaskSpec) { request.user }, err));
        TRY(job_hold_lock(j, LOCK_NAME, LOCK_WAIT_EXPIRY_USEC, err));
        return command_run(j, &request, err);
}

const char *separate_find_runner(const Core *c)
{
        MEMBER_EACH (m, c->members)
                if (m->is_online && !m->is_local)
                        return m->name;
        return NULL;
}

/* --- sending and handling requests for one node's part of a step */

static const struct {
        const char *name;
        work_fn *run;
} works[] = {
        [WORK_READY] = { "ready", ready_work },    [WORK_SCAN] = { "survey", scan_work },
        [WORK_KEEP] = { "keep", keep_work },       [WORK_PROBE] = { "probe", probe_work },
        [WORK_MEDIA] = { "media", media_work },    [WORK_ATTRIBUTES] = { "attributes", attributes_work },
        [WORK_DELETE] = { "delete", delete_work }, [WORK_DEACTIVATE] = { "deactivate", deactivate_work },
        [WORK_LEAVE] = { "leave", leave_work },    [WORK_REJOINED] = { "rejoined", rejoin_work },
        [WORK_RETURN] = { "return", return_work },
};

int ask_work(Job *j, const char *node, enum separate_work work, json_object *args, json_object **ret,
             struct storaged_error *err)
{
        const char *text = args ? json_text(args) : "{}";
        const NodeCall call = {
                node, "POST", { "separate" }, .form = { { "work", works[work].name }, { "args", text } }
        };

        return text ? job_node_call(j, &call, ret, err) : error_oom(err);
}

int job_separate_work(Job *j, const char *work, json_object *args, json_object **ret, struct storaged_error *err)
{
        for (size_t i = 0; i < ELEMENTSOF(works); i++)
                if (str_eq(works[i].name, work))
                        return works[i].run(j, args, ret, err);
        return error_set_param(err, -EINVAL, "work", MSG(UNKNOWN_PART_SEPARATION, "unknown part of a separation: '%s'"),
                               work);
}
