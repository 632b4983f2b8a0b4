/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads and writes the HA agents' reports and the guests' profiles. Every write wakes the HA manager, so an unchanged
 * file is not written again.
 */
#include "modules/ha-state/report.h"

#include <assert.h>

#include "base/try.h"
#include "core/job/record.h"
#include "modules/ha-state/record-kinds.h"
#include "wire/json-struct.h"

const char *const ha_outcome_names[HA_OUTCOME_MOVED + 1] = { "none",   "running", "stopped", "ended",
                                                             "failed", "blocked", "moved" };

static const char *const reach_names[] = { "ok", "fails", "stuck" };

static const JsonField row_fields[] = {
        JSON_STRING(HaReportRow, id, "id", JSON_REQUIRED),
        JSON_UINT(HaReportRow, order, "order"),
        JSON_ENUM(HaReportRow, outcome, "outcome", ha_outcome_names),
        JSON_UINT(HaReportRow, ran_usec, "ran-usec"),
        JSON_STRING(HaReportRow, error, "error"),
        JSON_BOOL(HaReportRow, is_running, "running"),
        JSON_BOOL(HaReportRow, is_defined, "defined"),
        JSON_BOOL(HaReportRow, is_held_elsewhere, "held-elsewhere"),
        JSON_BOOL(HaReportRow, has_name_conflict, "namesake"),
        JSON_BOOL(HaReportRow, is_unfit, "unfit"),
        JSON_STRING(HaReportRow, why_unfit, "why-unfit"),
        JSON_ENUM(HaReportRow, reach, "reach", reach_names),
        { 0 },
};

static const JsonField report_fields[] = {
        JSON_CHARS(HaNodeReport, boot_id, "boot", JSON_REQUIRED),
        JSON_UINT(HaNodeReport, memory, "memory"),
        JSON_STRINGS(HaNodeReport, storages, "storages"),
        JSON_BOOL(HaNodeReport, has_other_guests, "other-guests"),
        JSON_STRUCTS(HaNodeReport, rows, "resources", row_fields),
        { 0 },
};

static const JsonField profile_fields[] = {
        JSON_STRINGS(HaProfile, storages, "storages", JSON_REQUIRED),
        JSON_STRINGS(HaProfile, volumes, "volumes"),
        JSON_UINT(HaProfile, memory, "memory"),
        JSON_BOOL(HaProfile, can_migrate, "can-migrate"),
        JSON_STRING(HaProfile, tie, "tie"),
        JSON_UINT(HaProfile, last.confirmed_s, "confirmed"),
        JSON_BOOL(HaProfile, last.has_block_job, "block-job"),
        JSON_BOOL(HaProfile, last.has_idle_bases, "idle-bases"),
        JSON_STRING(HaProfile, last.node, "node"),
        JSON_BOOL(HaProfile, last.is_taking_snapshot, "taking-snapshot"),
        JSON_BOOL(HaProfile, last.has_ended_unseen, "ended-unseen"),
        JSON_UINT(HaProfile, last.status_ns, "status-time"),
        JSON_STRINGS(HaProfile, last.mirrors, "mirrors"),
        JSON_STRINGS(HaProfile, last.scratch, "scratch"),
        JSON_UINT(HaProfile, last.at_loss.lost_s, "lost"),
        JSON_STRINGS(HaProfile, last.at_loss.images, "images"),
        JSON_STRINGS(HaProfile, last.at_loss.slots, "slots"),
        JSON_STRINGS(HaProfile, last.at_loss.detached, "detached"),
        JSON_UINT(HaProfile, n_optional, "optional"),
        JSON_UINT(HaProfile, order, "order", JSON_IF(HaProfile, has_order)),
        { 0 },
};

void ha_node_report_deinit(HaNodeReport *r)
{
        json_struct_deinit(report_fields, r);
}

void ha_profile_deinit(HaProfile *p)
{
        json_struct_deinit(profile_fields, p);
        p->is_known = false;
}

static int compare_rows(const void *a, const void *b)
{
        return strcmp(((const HaReportRow *) a)->id, ((const HaReportRow *) b)->id);
}

static int compare_with_row(const void *id, const void *row)
{
        return strcmp(id, ((const HaReportRow *) row)->id);
}

const HaReportRow *ha_node_report_find(const HaNodeReport *r, const char *id)
{
        return r->rows.n > 0 ? bsearch(id, r->rows.items, r->rows.n, sizeof(HaReportRow), compare_with_row) : NULL;
}

/* Reads a record into a struct. Returns 1, or 0 if the record is missing or damaged. */
static int load(const Paths *p, const RecordKind *kind, const char *name, const JsonField *fields, void *ret,
                struct storaged_error *err)
{
        AUTO_JSON *o = NULL;
        int r;

        TRY(record_load(p, kind, name, &o, err));
        if (!o)
                return 0;
        r = json_struct_read(fields, o, ret, NULL);
        return r == -ENOMEM ? error_oom(err) : r >= 0;
}

int ha_node_report_load(const Paths *p, const char *node, HaNodeReport *ret, struct storaged_error *err)
{
        TRY(load(p, &ha_report_record_kind, node, report_fields, ret, err));
        if (ret->rows.n > 0)
                qsort(ret->rows.items, ret->rows.n, sizeof(HaReportRow), compare_rows);
        return 0;
}

int ha_profile_load(const Paths *p, const char *id, HaProfile *ret, struct storaged_error *err)
{
        AUTO(freep) char *name = NULL;
        int r = record_name(id, &name) < 0 ? error_oom(err)
                                           : load(p, &ha_profile_record_kind, name, profile_fields, ret, err);

        ret->is_known = r > 0;
        if (r < 0)
                return r;
        return 0;
}

typedef struct Loading {
        const char *id;
        HaProfile *profile;
} Loading;

static int load_profile(Core *c, void *data, struct storaged_error *err)
{
        const Loading *l = data;

        return ha_profile_load(&c->paths, l->id, l->profile, err);
}

int job_ha_profile_read(Job *j, const char *id, HaProfile *ret, struct storaged_error *err)
{
        return job_in_io_thread(j, load_profile, &(Loading) { id, ret }, err);
}

static int write_changed(Job *j, const RecordKind *kind, const char *name, const JsonField *fields, const void *data,
                         const ClusterLock *lock, struct storaged_error *err)
{
        AUTO_JSON *before = NULL, *o = json_struct_new(fields, data);
        int r = TRY(o ? job_record_read(j, kind, name, &before, err) : error_oom(err));

        return json_object_equal(before, o) ? r : job_record_write(j, kind, name, o, lock, err);
}

int job_ha_report_write(Job *j, const HaNodeReport *report, struct storaged_error *err)
{
        return write_changed(j, &ha_report_record_kind, job_get_core(j)->node, report_fields, report, NULL, err);
}

json_object *ha_profile_to_json(const HaProfile *profile)
{
        return json_struct_new(profile_fields, profile);
}

int job_ha_profile_write(Job *j, const char *id, const HaProfile *profile, const ClusterLock *lock,
                         struct storaged_error *err)
{
        AUTO(freep) char *name = NULL;

        assert(lock);
        if (record_name(id, &name) < 0)
                return error_oom(err);
        return write_changed(j, &ha_profile_record_kind, name, profile_fields, profile, lock, err);
}
