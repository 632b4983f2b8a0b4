/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lets other modules query this node's migration journals, and continues each migration in the background until its
 * journal is gone.
 */
#include "modules/migration/migration.h"

#include "base/alloc.h"
#include "base/log.h"
#include "base/try.h"
#include "core/job/record.h"
#include "modules/guest/domain/domain.h"
#include "modules/guest/record-kinds.h"
#include "modules/migration/parts.h"
#include "modules/migration/relay.h"
#include "wire/json-literal.h"

#define PAUSE_USEC USEC_PER_SEC
#define LOCK_USEC (5 * USEC_PER_SEC)

/*
 * If the journals can't be read, every guest counts as leaving, because an unreadable journal may belong to any guest.
 */
enum migration_role migration_get_role(Core *c, const char *name)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(migrations_deinit) Migrations all = { 0 };

        if (migrations_load(c, &all, &ignored) < 0)
                return MIGRATION_SOURCE;
        VEC_EACH (m, &all)
                if (str_eq(m->name, name) && m->state != MIGRATION_TAKEN)
                        return migration_is_outgoing(m) ? MIGRATION_SOURCE : MIGRATION_TARGET;
        return MIGRATION_NONE;
}

bool migration_has_volume(Core *c, const char *volid)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(migrations_deinit) Migrations all = { 0 };

        if (migrations_load(c, &all, &ignored) < 0)
                return true;
        VEC_EACH (m, &all)
                if (migration_has_guest(m) && strlist_has(&m->volumes, volid))
                        return true;
        return false;
}

int migration_list(Core *c, json_object **ret, struct storaged_error *err)
{
        AUTO(migrations_deinit) Migrations all = { 0 };
        AUTO_JSON *rows = json_array();

        TRY(migrations_load(c, &all, err));
        VEC_EACH (m, &all) {
                AUTO_JSON *row = NULL;

                free(TAKE(m->xml)); /* leave the definition out, because it may contain passwords */
                row = migration_to_json(m);
                JSON_SET(row, J_BOOL01("outgoing", migration_is_outgoing(m)), J_BOOL01("busy", migration_has_guest(m)));
                json_array_append(rows, TAKE(row));
        }
        *ret = TAKE(rows);
        return 0;
}

/*
 * Abandons an incoming migration, unless the copy on this node was resumed. A running copy is the real guest, even if a
 * crash or a full disk has kept the resume out of the journal.
 */
static int abandon_incoming(Job *j, Migration *m, struct storaged_error *err)
{
        AUTO(domain_deinit) Domain d = { 0 };
        int r = m->state == MIGRATION_RESUMING ? job_domain_get(j, m->name, &d, err) : 0;

        if (r < 0 && r != -ESRCH)
                return r;
        if (m->state > MIGRATION_RESUMING || d.is_running)
                return error_set(err, -EBUSY, MSG(MIGRATION_NOT_ENDED_YET, "its migration has not ended yet"));
        return job_receive_end(j, m, err);
}

static int abandon(Job *j, const char *id, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(migration_deinit) Migration m = { 0 };
        Core *c = job_get_core(j);
        int r;

        r = job_migration_lock(j, id, LOCK_USEC, &lock, err);
        if (r == 0)
                r = migration_load(c, id, &m, err);
        if (r < 0)
                return r == -ENOENT ? 0 : r;
        if (!migration_is_outgoing(&m))
                return m.state == MIGRATION_TAKEN ? 0 : abandon_incoming(j, &m, err);
        free(relay_stop(c, &m));
        /*
         * Commit the migration tickets if the handover has begun. The target may then have our confirmation and run the
         * guest, even if it has not committed the tickets yet.
         */
        TRY(job_migration_decide(j, &m, m.state == MIGRATION_HANDING ? MIGRATE_COMMIT : MIGRATE_ABORT, err));
        return migration_forget(c, &m, err);
}

int job_migration_abandon(Job *j, const char *name, struct storaged_error *err)
{
        AUTO(migrations_deinit) Migrations all = { 0 };

        TRY(migrations_load(job_get_core(j), &all, err));
        VEC_EACH (m, &all)
                if (str_eq(m->name, name))
                        TRY(abandon(j, m->id, err));
        return 0;
}

/* --- continuing unfinished migrations in the background */

/*
 * Continues one unfinished migration. The source is queried before the journal's lock is taken. Otherwise the source's
 * request to resume the guest would have to wait for that lock while the guest is paused.
 */
static int work_on(Job *j, void *id, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(migration_deinit) Migration m = { 0 };
        Core *c = job_get_core(j);
        int r = migration_load(c, id, &m, err);
        enum migration_state seen = m.state;
        bool is_over = r >= 0 && job_receive_is_over(j, &m);

        if (r >= 0)
                r = job_migration_lock(j, id, LOCK_USEC, &lock, err);
        if (r >= 0)
                r = migration_load(c, id, &m, err);
        if (r < 0) {
                if (r == -ENOENT)
                        return 0;
                return r == -EBUSY ? BACKGROUND_E_AGAIN : r;
        }
        if (migration_is_outgoing(&m))
                return job_send_continue(j, &m, err);
        return is_over && m.state == seen ? job_receive_end(j, &m, err) : job_receive_continue(j, &m, err);
}

static const BackgroundTask journal_background_task = {
        .name = "migration",
        .run = work_on,
        .free_data = free,
        .retry_first_usec = PAUSE_USEC,
        .retry_max_usec = PAUSE_USEC,
        .failure = "can't finish the migration %s yet",
};

void migration_watch(Core *c, const char *id)
{
        char *copy = background_task_has(c, &journal_background_task, id) ? NULL : xstrdup(id);

        if (copy && background_task_add(c, &journal_background_task, id, copy) == -ENOMEM)
                background_task_schedule(c, &migration_background_task, PAUSE_USEC);
}

static int watch_all(Job *j, void *data, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList ids = STRLIST_INIT;
        int r = record_list_names(&job_get_core(j)->paths, &migration_record_kind, &ids, err);

        (void) data;
        for (size_t i = 0; i < ids.n; i++)
                migration_watch(job_get_core(j), ids.items[i]);
        return r;
}

const BackgroundTask migration_background_task = {
        .name = "recover",
        .id = "guests",
        .wake_on = WAKE_ON_READY,
        .run = watch_all,
        .retry_first_usec = PAUSE_USEC,
        .retry_max_usec = 60 * PAUSE_USEC,
        .failure = "can't read the journals of migrations",
};
