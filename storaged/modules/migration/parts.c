/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Functions that both the source and the target of a migration use. */
#include "modules/migration/parts.h"

#include "base/log.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/nodes/node-call.h"
#include "core/volume/records.h"
#include "core/volume/volume.h"
#include "modules/guest-control/control.h"
#include "modules/guest-claim/start.h"
#include "modules/migration/rules.h"
#include "modules/migration/snapshots.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define DISKS_USEC (30 * USEC_PER_SEC)

static int answer_no(Job *j, const char *name, struct storaged_error *err)
{
        (void) j, (void) name, (void) err;
        return 0;
}

static const GuestManager *manager = &(const GuestManager) { .has = answer_no, .admit = answer_no };

void migration_set_manager(const GuestManager *m)
{
        manager = m;
}

const GuestManager *migration_get_manager(void)
{
        return manager;
}

int migration_check_alone(const Core *c, const char *name, struct storaged_error *err)
{
        AUTO(migrations_deinit) Migrations all = { 0 };

        TRY(migrations_load(c, &all, err));
        VEC_EACH (m, &all)
                if (str_eq(m->name, name) && m->state != MIGRATION_TAKEN)
                        return error_set(
                                err, -EBUSY,
                                MSG(MIGRATION_NODE_NOT_ENDED_YET, "its migration from node %s to %s has not ended yet"),
                                m->source, m->target);
        return 0;
}

/*
 * Returns false until the list of members has settled. After a start, Corosync may report the quorum before the
 * members, and the other node would then seem to have been removed.
 */
bool migration_has_lost_peer(const Core *c, const Migration *m)
{
        return !c->is_late && membership_is_settled(c->members) && membership_is_quorate(c->members) &&
               !membership_find(c->members, migration_is_outgoing(m) ? m->target : m->source);
}

/* Returns the migration's journal as the JSON that is sent to the target, or NULL if out of memory. */
static json_object *journal_for_target(const Migration *m)
{
        json_object *journal = migration_to_json(m);

        if (journal && !migration_can_send_snapshots(m))
                json_object_object_del(journal, "snapshots");
        return journal;
}

int job_migration_ask(Job *j, const Migration *m, const char *op, json_object *more, json_object **ret,
                      struct storaged_error *err)
{
        AUTO_JSON *journal = journal_for_target(m);
        const NodeCall call = { .node = m->target,
                                .method = "POST",
                                .path = { "guests", "migrations" },
                                .form = { { "op", op },
                                          { "migration", journal ? json_text(journal) : NULL },
                                          { "args", more ? json_text(more) : NULL } } };

        return call.form[1].value ? job_node_call(j, &call, ret, err) : error_oom(err);
}

static int decide_one(Job *j, const Migration *m, const MigrateCall *what, struct storaged_error *err)
{
        AUTO(freep) VolumeRecords *v = NULL;

        TRY(job_read_records(j, what->volume, &v, err));
        /*
         * Don't touch a migration ticket that has another source node. While this node was down, the guest may have
         * been recovered elsewhere, and may be migrating to the same target again.
         */
        if (what->op != MIGRATE_PREPARE && v->ticket.state != TICKET_NONE && !str_eq(v->ticket.source, m->source))
                return 0;
        return job_migrate_volume(j, what, err);
}

int job_migration_decide(Job *j, const Migration *m, enum migrate_op op, struct storaged_error *err)
{
        for (size_t i = 0; i < m->volumes.n; i++) {
                const MigrateCall what = { .op = op, .volume = m->volumes.items[i], .target = m->target };
                struct storaged_error why = STORAGED_ERROR_INIT;
                int r = decide_one(j, m, &what, &why);

                if (op != MIGRATE_PREPARE && (r == -EBUSY || r == -ENOENT))
                        log_warning("guest %s: %s", m->name, why.text);
                else if (r < 0)
                        return error_quote(err, r, &why, "%s", why.text);
        }
        return 0;
}

int job_migration_resume(Job *j, const Migration *m, struct storaged_error *err)
{
        const Guest guest = { .id = m->name, .uuid = m->uuid, .owner = GUEST_LIBVIRT };
        int r = job_guest_resume(j, &(GuestControl) { &guest, PAUSE_MIGRATION }, err);

        return r == -EALREADY ? 0 : r;
}

int job_migration_await_disks(Job *j, const Migration *m, struct storaged_error *err)
{
        int r = 0;

        for (size_t i = 0; r == 0 && i < m->volumes.n; i++)
                r = job_await_ticket(j, m->volumes.items[i], DISKS_USEC, err);
        return r;
}

const StorageConfig *migration_find_storage(const Core *c, const char *volid)
{
        char id[STORAGE_ID_MAX];
        const char *volname;

        return volid && volid_split(volid, id, &volname, NULL) >= 0 ? config_find(c->config, id) : NULL;
}

int job_migration_on_volume(Job *j, const char *volid, bool is_activation, struct storaged_error *err)
{
        return job_volume_by_id(j, (VolumeCall) { is_activation ? VOLUME_ACTIVATE : VOLUME_DEACTIVATE }, volid,
                                json_empty_object(), NULL, err);
}

/* Deactivates the guest's volumes, which libvirt's hook has left to the migration. */
static void release_disks(Job *j, const Migration *m)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        for (size_t i = 0; i < m->volumes.n; i++)
                if (job_migration_on_volume(j, m->volumes.items[i], false, &why) < 0)
                        log_warning("guest %s: %s", m->name, why.text);
}

/* Starts the guest afresh. Returns 1 if it runs now. A start that libvirt refuses is not repeated. */
static int restart(Job *j, const Migration *m, struct storaged_error *err)
{
        int r = job_domain_start(j, m->name, err);

        if (r == -ECONNREFUSED || r == -ECANCELED)
                return r;
        if (r < 0)
                log_error("%s", err->text);
        else
                log_error("guest %s: its memory was lost in a migration: started it afresh", m->name);
        job_log(j, "%s", r < 0 ? err->text : "the guest's memory was lost: started it afresh");
        return r >= 0;
}

int job_migration_revive(Job *j, const Migration *m, bool *ret_is_active, struct storaged_error *err)
{
        AUTO(domain_deinit) Domain d = { 0 };
        int r = job_domain_get(j, m->name, &d, err);

        if (r < 0 && r != -ESRCH)
                return r;
        const bool was_lost = r >= 0 && !d.is_active && m->was_running;
        if (was_lost && migration_restarts(d.end)) {
                TRY(job_migration_await_disks(j, m, err));
                if (TRY(manager->has(j, m->name, err)) == 0)
                        d.is_active = TRY(restart(j, m, err)) > 0;
        }
        if (!d.is_active && d.end != DOMAIN_END_SAVED && job_migration_await_disks(j, m, err) >= 0)
                release_disks(j, m);
        if (ret_is_active)
                *ret_is_active = d.is_active;
        return job_check_stop(j, err);
}
