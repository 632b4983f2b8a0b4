/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/migration/snapshots.h"

#include "base/fault.h"
#include "base/log.h"
#include "base/try.h"
#include "modules/guest/domain/domain.h"
#include "modules/guest-domain/portable.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

/*
 * The most snapshot data that is sent. The target accepts a migration journal of 512 KiB, which must also hold the
 * checkpoints.
 */
#define SENT_SIZE_MAX (192u << 10)
#define STORED_SIZE_MAX (1024u << 10) /* the most that the cluster's copy of a guest holds */

/* *ret becomes {"snapshots", "current"?}, and stays NULL if the guest has no snapshot. */
static int read_snapshots(Job *j, const char *name, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *domain = NULL, *snapshots = json_empty_object();

        TRY(job_domain_call(j, "domain-read-all", name, NULL, &domain, err));
        if (!json_get(domain, "snapshots"))
                return 0;
        if (json_copy_members(snapshots, domain, (const char *const[]) { "snapshots", "current", NULL }) < 0)
                return error_oom(err);
        JSON_SET(snapshots, J_STRING("snapshots", json_get_string(domain, "packed")));
        *ret = TAKE(snapshots);
        return 0;
}

static size_t get_size(const Migration *m)
{
        return m->snapshots ? strlen(json_text(m->snapshots) ?: "") : 0;
}

bool migration_can_send_snapshots(const Migration *m)
{
        return get_size(m) <= SENT_SIZE_MAX;
}

int job_migration_read_snapshots(Job *j, const MigrationRequest *request, Migration *m, struct storaged_error *err)
{
        const size_t limit = request->restores_snapshots ? STORED_SIZE_MAX : SENT_SIZE_MAX;

        TRY(read_snapshots(j, m->name, &m->snapshots, err));
        if (!m->snapshots)
                return 0;
        if (m->disks.n > 0)
                return error_set(err, -EXDEV,
                                 MSG(LIBVIRT_SNAPSHOTS_REFER_LOCAL,
                                     "libvirt's snapshots refer to its local disks: delete the snapshots first"));
        if (get_size(m) > limit)
                return error_set(err, -EFBIG,
                                 MSG(DESCRIPTIONS_SNAPSHOTS_TAKE_KIB,
                                     "the descriptions of its snapshots take %zu KiB, and %zu "
                                     "KiB can go along: delete some snapshots"),
                                 get_size(m) >> 10, limit >> 10);
        return 0;
}

int job_migration_detach_snapshots(Job *j, Migration *m, struct storaged_error *err)
{
        AUTO_JSON *current = NULL;
        int r;

        TRY(read_snapshots(j, m->name, &current, err));
        if (!json_object_equal(current, m->snapshots)) {
                /* Drop the outdated list, or undoing the migration would restore a deleted snapshot. */
                json_object_put(TAKE(m->snapshots));
                return error_set(err, -EAGAIN,
                                 MSG(SNAPSHOTS_HAVE_JUST_CHANGED, "its snapshots have just changed: try again"));
        }
        if (!m->snapshots)
                return 0;
        TRY(job_definition_set_aside(j, m->uuid, m->name, err));
        r = job_domain_call(j, "domain-drop-snapshots", m->name, NULL, NULL, err);
        (void) fault_point("migration-snapshots.detached");
        return r;
}

int job_migration_attach_snapshots(Job *j, const Migration *m, struct storaged_error *err)
{
        int r;

        if (!m->snapshots)
                return 0;
        r = job_domain_call(j, "domain-define-snapshots", m->name, m->snapshots, NULL, err);
        if (r != -EIO && r != -ESRCH)
                return r;
        /* The guest runs as well without its snapshots, so a refusal by libvirt does not hold the migration up. */
        log_warning("%s; node %s keeps the snapshots of guest %s in /var/lib/storaged/ha-definitions/%s.snapshots.xml",
                    err->text, m->source, m->name, m->uuid);
        return 0;
}
