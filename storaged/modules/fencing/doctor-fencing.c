/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs the dry runs of ability.c in every fencing mode, because a fence by hand needs the same. */
#include "modules/fencing/doctor-fencing.h"

#include "base/alloc.h"
#include "base/message.h"
#include "cluster/membership.h"
#include "core/config/traits.h"
#include "core/job/each.h"
#include "core/storage/storage.h"
#include "modules/fencing/ability.h"
#include "modules/fencing/keys.h"
#include "modules/fencing/login.h"
#include "modules/fencing/rules.h"
#include "modules/fencing/step.h"
#include "modules/ha-state/store.h"

typedef struct Examination {
        Doctor *doctor;
        FencingState fencing_state;
        StrList storages;
        StrList consenting; /* only these get the dry run, because it registers reservation keys */
} Examination;

static void examination_deinit(Examination *e)
{
        fencing_state_deinit(&e->fencing_state);
        strlist_deinit(&e->storages);
        strlist_deinit(&e->consenting);
}

/* LUNs are always checked. Other storages are checked only with HA, because many sites have no use for a hook. */
static bool needs_dry_run(const Core *c, const StorageConfig *s)
{
        return fencing_step_is_offered(s, ha_is_used(c) ? "fence" : "fence-register") && s->is_shared &&
               s->nodes.n != 1 && membership_is_cluster(c->members);
}

static const char *advise(Doctor *d, const char *storage, bool is_by_choice)
{
        if (is_by_choice && fence_login_is_offered(config_find(d->core->config, storage)))
                return problem_text(&d->problems, MSG(RUN_FENCING_PREPARE, "run `pvesm fencing prepare %s`"), storage);
        return MSG(UNTIL_CHANGES_ONLY_WATCHDOG_POWER,
                   "until that changes, only a watchdog or a power-off stops a lost node's writes there");
}

static bool check_fence(Job *j, Examination *e, const char *storage)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const int r = job_fencing_probe(j, &e->fencing_state, NULL, storage, &why);
        /* A LUN without any reservations, or an export without a hook, is the site's choice and not a fault. */
        const bool is_by_choice = r == -EOPNOTSUPP || r == -ENOTBLK || r == -ENOTTY;
        const char *reason = r < 0 ? why.text : NULL;

        /* Only HA makes the nodes probe regularly. Without it, what the others have published may be old. */
        if (!reason && ha_is_used(job_get_core(j)))
                reason = ability_find_obstacle(job_get_core(j), &e->fencing_state, storage);
        if (reason)
                problem_add(&e->doctor->problems,
                            &(Problem) { "STORAGE_CANNOT_FENCE", is_by_choice ? SEVERITY_INFO : SEVERITY_WARNING,
                                         .storage = storage, .remedy = advise(e->doctor, storage, is_by_choice) },
                            MSG(STORAGE_CANNOT_FENCE_NODE, "storage '%s' can't fence a node: %s"), storage, reason);
        return !reason;
}

static void check_undo(Job *j, Examination *e, const char *storage)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (job_fencing_probe_undo(j, job_get_core(j)->node, storage, &why) == -EPERM)
                problem_add(&e->doctor->problems,
                            &(Problem) { "CANNOT_UNFENCE",
                                         e->fencing_state.nodes.n > 1 ? SEVERITY_WARNING : SEVERITY_INFO,
                                         .storage = storage,
                                         .remedy = MSG(GIVE_STORAGE_USER_RIGHT,
                                                       "give the storage's user that right before a node fails") },
                            "%s", why.text);
}

static int check_storage(Job *j, size_t i, void *data, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        Examination *e = data;
        const char *id = e->storages.items[i];

        if (strlist_has(&e->consenting, id) && needs_dry_run(c, config_find(c->config, id)))
                (void) check_fence(j, e, id);
        if (ability_can_probe_undo(config_find(c->config, id)))
                check_undo(j, e, id);
        return job_check_stop(j, err);
}

bool check_fencing_of(Doctor *d, Job *j, const char *storage)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(examination_deinit) Examination e = { d };
        const StorageConfig *s = config_find(d->core->config, storage);

        if (s && !fencing_step_is_offered(s, "fence")) {
                (void) error_set(&why, -EOPNOTSUPP,
                                 MSG(STORAGES_TYPE_CANNOT_FENCE_NODE, "storages of type %s can't fence a node"),
                                 s->type_name);
                problem_add(&d->problems,
                            &(Problem) { "STORAGE_CANNOT_FENCE", SEVERITY_INFO, .storage = storage,
                                         .remedy = advise(d, storage, false) },
                            "%s", why.text);
                return false;
        }
        if (job_fencing_state_load(j, &e.fencing_state, &why) < 0) {
                problem_add(&d->problems, &(Problem) { "CHECK_FAILED", SEVERITY_WARNING, .storage = storage }, "%s",
                            why.text);
                return false;
        }
        if (ability_can_probe_undo(config_find(d->core->config, storage)))
                check_undo(j, &e, storage);
        return check_fence(j, &e, storage);
}

/* Other checks report a storage that does not work. With HA, an inactive one still takes part in fences. */
static bool is_worth_asking(Core *c, const StorageConfig *s)
{
        const enum storage_state state = storage_get_status(c, s)->state;

        return state == STORAGE_ACTIVE || (state == STORAGE_INACTIVE && ha_is_used(c));
}

void check_fencing(Doctor *d)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(examination_deinit) Examination e = { d };
        Core *c = d->core;

        fence_login_report_old_keys(&d->problems);
        for (size_t i = 0; i < c->config->n_storages; i++) {
                const StorageConfig *s = c->config->storages[i];

                if (!needs_dry_run(c, s) && !ability_can_probe_undo(s))
                        continue;
                if (storage_config_is_enabled_on(s, c->node) && is_worth_asking(c, s))
                        strlist_append(&e.storages, s->id);
        }
        /* Another check reports a record that can't be read. */
        if (e.storages.n == 0 || job_fencing_state_load(d->job, &e.fencing_state, &ignored) < 0)
                return;
        if (job_keys_list_consenting(d->job, &e.fencing_state, &e.consenting, &ignored) >= 0)
                (void) job_each(d->job, e.storages.n, FENCING_STEPS_AT_ONCE, check_storage, &e, &ignored);
}
