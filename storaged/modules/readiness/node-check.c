/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The doctor reports an obstacle to a failover once a guest is under HA. These checks report it beforehand. */
#include "modules/readiness/node-check.h"

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config-file.h"
#include "core/config/foreign.h"
#include "core/job/each.h"
#include "core/storage/storage.h"
#include "modules/fencing/doctor-fencing.h"
#include "modules/fencing/login.h"
#include "modules/fencing/step.h"
#include "modules/ha/doctor-ha.h"
#include "modules/ha/lasting-locks.h"
#include "modules/health/doctor/problem-views.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define CODE_CAN_FENCE "STORAGE_CAN_FENCE"

typedef struct NodeCheck {
        Doctor *doctor;
        StrList storages;
} NodeCheck;

/* A storage that is named counts even if it is disabled, because a fence goes there, too. */
static bool is_wanted(const Core *c, const StorageConfig *s, const char *only)
{
        if (!only)
                return s->is_shared && storage_config_is_enabled_on(s, c->node);
        return str_eq(s->id, only) && (s->nodes.n == 0 || strlist_has(&s->nodes, c->node));
}

/* Lists the storage, or all shared ones, if storaged serves them on this node. */
static void list_storages(const Core *c, const char *only, StrList *ret)
{
        for (size_t i = 0; i < c->config->n_storages; i++) {
                const StorageConfig *s = c->config->storages[i];

                if (is_wanted(c, s, only) && !storage_is_foreign(c->schema, s))
                        strlist_append(ret, s->id);
        }
}

static bool has_disks(const StorageConfig *s)
{
        return s && (s->contents & (STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_ROOTDIR));
}

/* Whether it matters that the storage can fence. `s` may be NULL. */
static bool needs_fence(const Core *c, const StorageConfig *s)
{
        size_t n_members = 0;

        (void) membership_get_members(c->members, &n_members);
        if (!has_disks(s) && !fence_login_is_offered(s))
                return false;
        return s->is_shared && s->nodes.n != 1 && n_members > 1;
}

static void on_refreshed(void *call)
{
        job_call_done(call, NULL, NULL);
}

/* Activates the storage, if that has not happened yet, and waits until its state is known. */
static int refresh(Job *j, const char *storage, struct storaged_error *err)
{
        const StorageConfig *s = config_find(job_get_core(j)->config, storage);
        JobCall *call;

        if (!s || !s->type || !s->type->has_plugin)
                return 0;
        call = job_call_new(j, err, "asking storage '%s'", storage);
        if (!call)
                return err->code;
        storage_refresh(job_get_core(j), s, on_refreshed, call);
        return job_call_wait(call, NULL, NULL, NULL, err);
}

/* Returns whether the storage works. */
static bool check_health(Job *j, Doctor *d, const char *storage)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *findings = NULL;

        if (refresh(j, storage, &why) < 0 || job_storage_health(j, storage, &findings, &why) < 0) {
                problem_add(&d->problems, &(Problem) { "INACTIVE", SEVERITY_ERROR, .storage = storage }, "%s",
                            why.text);
                return false;
        }
        JSON_EACH (f, findings)
                problem_add(&d->problems,
                            &(Problem) { json_get_string(f, "code"),
                                         severity_from_string(json_get_string(f, "severity") ?: "warning"),
                                         .storage = storage, .remedy = json_get_string(f, "action") },
                            "%s", json_get_string(f, "summary") ?: "");
        return true;
}

static int check_storage(Job *j, size_t i, void *data, struct storaged_error *err)
{
        const NodeCheck *check = data;
        const char *storage = check->storages.items[i];
        Doctor *d = check->doctor;
        const StorageConfig *s = config_find(d->core->config, storage);

        if (s && !s->is_disabled && !check_health(j, d, storage))
                return job_check_stop(j, err);
        s = config_find(d->core->config, storage);
        if (!needs_fence(d->core, s))
                return job_check_stop(j, err);
        /* The QEMU of Proxmox VE does not lock its images. */
        if (has_disks(s) && !pve_is_host(d->core) && ha_has_lasting_locks(d->core, storage))
                problem_add(
                        &d->problems,
                        &(Problem) { "HA_LASTING_LOCKS", SEVERITY_WARNING, .storage = storage,
                                     .remedy = problem_text(
                                             &d->problems,
                                             MSG(USE_NFS_4,
                                                 "run `pvesm set %s --options vers=4`; it applies from the next mount"),
                                             storage) },
                        LASTING_LOCK_TEXT, storage);
        if (check_fencing_of(d, j, storage))
                problem_add(&d->problems, &(Problem) { CODE_CAN_FENCE, SEVERITY_OK, .storage = storage },
                            MSG(STORAGE_CAN_FENCE, "it can fence a node"));
        return job_check_stop(j, err);
}

static void examine(Doctor *d)
{
        NodeCheck check = { d };

        d->check = "readiness";
        list_storages(d->core, d->storage, &check.storages);
        (void) job_each(d->job, check.storages.n, FENCING_STEPS_AT_ONCE, check_storage, &check, &d->err);
        strlist_deinit(&check.storages);
        if (!pve_is_host(d->core) && doctor_has_row(d, "STORAGE_CANNOT_FENCE", NULL))
                check_softdog(d);
}

static bool can_fence(json_object *findings, const char *storage)
{
        JSON_EACH (f, findings)
                if (str_eq(json_get_string(f, "code"), CODE_CAN_FENCE) && str_eq(json_get_string(f, "object"), storage))
                        return true;
        return false;
}

int job_readiness_of_node(Job *j, const char *storage, json_object **ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList ids = STRLIST_INIT;
        AUTO_JSON *findings = NULL, *storages = json_array();
        Core *c = job_get_core(j);

        TRY(job_read_config(j, err)); /* another node may just have added the storage */
        TRY(job_doctor_about(j, storage, examine, &findings, err));
        list_storages(c, storage, &ids);
        VEC_EACH (id, &ids) {
                const StorageConfig *s = config_find(c->config, *id);
                const char *state =
                        s->is_disabled ? "disabled" : storage_state_to_string(storage_get_status(c, s)->state);

                json_array_append(storages, JSON_OBJECT(J_STRING("storage", *id), J_STRING("state", state),
                                                        J_IF(needs_fence(c, s),
                                                             J_BOOL01("can-fence", can_fence(findings, *id)))));
        }
        *ret = JSON_OBJECT(J_VALUE("storages", TAKE(storages)), J_VALUE("findings", TAKE(findings)));
        return 0;
}
