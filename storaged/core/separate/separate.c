/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The commands: which one may follow which, and the parts that other nodes ask for. */
#include "core/separate/separate.h"

#include <time.h>

#include "base/clock.h"
#include "cluster/membership.h"
#include "core/nodes/nodes.h"
#include "core/separate/parts.h"
#include "core/separate/steps.h"

#define LOCK_NAME "storaged-separate"
#define LOCK_WAIT_USEC (150 * USEC_PER_SEC) /* the lock of a node that has lost power expires after 120 s */

static const char *const target_keys[] = { "node", "storage", "type", "wwid", "properties", NULL };

static int create(Job *j, Separation *s, struct storaged_error *err)
{
        AUTO_JSON *plan = NULL, *journal = json_object_new_object();
        int r = plan_separation(j, s->request, &plan, err);

        if (r >= 0)
                r = findings_check(plan, err);
        if (r < 0)
                return r;
        if (json_add_int(journal, "version", 1) < 0 || json_copy_members(journal, s->request, target_keys) < 0 ||
            json_copy_members(journal, s->request, (const char *const[]) { "bwlimit", NULL }) < 0 ||
            json_copy_members(journal, plan, (const char *const[]) { "volumes", "bytes", NULL }) < 0 ||
            json_add_bool01(journal, "has_secrets", json_object_object_length(json_get(s->request, "secrets")) > 0) <
                    0 ||
            json_add_uint(journal, "guests", json_count_rows(json_get(plan, "guests"))) < 0 ||
            json_add_int(journal, "started", time(NULL)) < 0)
                return no_memory(err);
        separation_deinit(s);
        return separation_init(s, journal, err);
}

static int check_order(const Separation *s, enum separate_phase phase, struct storaged_error *err)
{
        StepPlace next;

        if (separation_is_committed(s) && phase != SEPARATE_ISOLATE)
                return error_set(err, -EBUSY, "node '%s' was told to leave, which can't be undone: %s", s->node,
                                 separation_is_done(s) ? "it has to join as a new node"
                                                       : "finish with pvesm separate isolate");
        if (phase == SEPARATE_ABORT)
                return 0;
        if (row_is(s->journal, "phase", "abort"))
                return error_set(err, -EBUSY,
                                 "the separation of node '%s' is partly undone: run pvesm separate abort %s", s->node,
                                 s->node);
        if (steps_find_next(s, &next) && next.phase < phase)
                return error_set(err, -EBUSY, "node '%s': step '%s' has not succeeded: run pvesm separate %s %s first",
                                 s->node, next.step->name, separate_phases[next.phase], s->node);
        for (const char *const *key = target_keys; *key && json_get(s->request, "storage"); key++)
                if (!json_object_equal(json_get(s->request, *key), json_get(s->journal, *key)))
                        return error_set(err, -EEXIST,
                                         "node '%s' is being separated onto storage '%s', with other options: repeat "
                                         "those, or abort first",
                                         s->node, s->storage);
        return 0;
}

static void log_next(const Job *j, const Separation *s, enum separate_phase phase)
{
        StepPlace next;

        if (phase == SEPARATE_ABORT)
                job_log(j, "The separation of node %s is undone.", s->node);
        else if (steps_find_next(s, &next))
                job_log(j, "Next: pvesm separate %s %s", separate_phases[next.phase], s->node);
        else
                job_log(j, "Node %s has left the cluster. Check its own steps there: pvesm separate status %s", s->node,
                        s->node);
}

static int command_run(Job *j, void *request, json_object **ret, struct storaged_error *err)
{
        enum separate_phase phase = (enum separate_phase) json_get_int(request, "phase", 0);
        AUTO(separation_deinit) Separation s = { .request = request };
        int r = journal_load(j, row_text(request, "node"), &s, err);

        (void) ret;
        if (phase == SEPARATE_PREPARE && (r == -ENOENT || separation_is_done(&s)))
                r = create(j, &s, err);
        if (r >= 0 && phase == SEPARATE_ABORT)
                rejoin_notice(j, &s);
        if (r >= 0)
                r = check_order(&s, phase, err);
        if (r < 0)
                return r;
        if (phase == SEPARATE_ABORT && !membership_find(job_get_core(j)->members, s.node)) {
                r = node_check_no_member(job_get_core(j), s.node, err);
                if (r < 0)
                        return r;
                job_log(j, "Node %s is no longer a member: the journal is removed, and nothing is undone.", s.node);
                return journal_remove(j, s.node, err);
        }
        r = steps_run(j, &s, phase, err);
        if (r >= 0)
                log_next(j, &s, phase);
        return r;
}

void separate_begin(Core *c, enum separate_phase phase, json_object *request, reply_fn fn, void *userdata)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        int r = json_add_int(request, "phase", phase) < 0 ? no_memory(&err) : membership_check_quorum(c->members, &err);

        if (r < 0) {
                fn(userdata, NULL, &err);
                return;
        }
        job_begin(c,
                  &(JobSpec) { .name = "separate",
                               .id = row_text(request, "node"),
                               .has_task = true,
                               .user = json_get_string(request, "user"),
                               .lock = LOCK_NAME,
                               .lock_wait_usec = LOCK_WAIT_USEC,
                               .run = command_run,
                               .data = json_object_get(request),
                               .free_data = json_release },
                  fn, userdata);
}

const char *separate_find_runner(const Core *c)
{
        size_t n = 0;
        const Member *members = membership_get_members(c->members, &n);

        for (size_t i = 0; i < n; i++)
                if (members[i].is_online && !members[i].is_local)
                        return members[i].name;
        return NULL;
}

/* --- for the tasks of other nodes */

static int keep_work(Job *j, void *journal, json_object **ret, struct storaged_error *err)
{
        (void) ret;
        return journal_store_copy(j, json_get(journal, "node") ? journal : NULL, err);
}

void separate_work(Core *c, const char *work, json_object *args, reply_fn fn, void *userdata)
{
        static const struct {
                const char *name;
                work_fn *run;
        } works[] = {
                { "ready", ready_work },   { "survey", survey_work },         { "keep", keep_work },
                { "probe", probe_work },   { "media", media_work },           { "attributes", attributes_work },
                { "delete", delete_work }, { "deactivate", deactivate_work }, { "step", step_work },
                { "leave", leave_work },   { "rejoined", rejoin_work },
        };
        struct storaged_error err = STORAGED_ERROR_INIT;

        for (size_t i = 0; i < sizeof(works) / sizeof(works[0]); i++)
                if (str_eq(works[i].name, work)) {
                        job_begin(c,
                                  &(JobSpec) { .name = "separate",
                                               .id = works[i].name,
                                               .run = works[i].run,
                                               .data = json_object_get(args),
                                               .free_data = json_release },
                                  fn, userdata);
                        return;
                }
        (void) error_set_param(&err, -EINVAL, "work", "unknown part of a separation: '%s'", work);
        fn(userdata, NULL, &err);
}
