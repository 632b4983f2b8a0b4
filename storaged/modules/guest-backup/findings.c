/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-backup/findings.h"

#include <stdarg.h>

#include "base/alloc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/cluster-file.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

/* {"version": 1, "jobs": {JOB: {"GUEST:SLOT": the disk's serial number, or else its source}}} */
static const ClusterFileType exclusions_file = { "priv/storaged/excluded-disks.json", "storaged-excluded-disks" };

[[gnu::format(printf, 2, 3)]] static void add_doubt(BackupJob *job, const char *format, ...)
{
        AUTO(freep) char *text = NULL;
        va_list arguments;

        va_start(arguments, format);
        (void) str_vprintf(&text, format, arguments);
        va_end(arguments);
        alloc_check(text);
        strlist_append(&job->doubts, text);
}

/* Finds the disk that GUEST:SLOT names. Returns NULL if there is none. */
static const DiskRef *find_disk(const Inventory *guests, const char *name)
{
        const char *colon = strrchr(name, ':');
        AUTO(freep) char *guest = xstrndup(name, (size_t) (colon - name));
        const Guest *g = inventory_find_named(guests, guest);

        if (!g)
                return NULL;
        GUEST_EACH_DISK_REF (disk, g)
                if (disk_ref_is_drive(disk) && str_eq(disk->slot, colon + 1))
                        return disk;
        return NULL;
}

static bool is_on_node(const Inventory *guests, const char *name, const char *node)
{
        INVENTORY_EACH (g, guests) {
                const bool is_named = str_eq(g->name, name) || str_eq(g->uuid, name);

                if (is_named && (!node || str_eq(g->node, node)))
                        return true;
        }
        return false;
}

void findings_compare_job(const Core *c, BackupJob *job, const Inventory *guests)
{
        const bool is_member = str_eq(job->node, c->node) || (job->node && membership_find(c->members, job->node));

        if (job->node && !is_member)
                add_doubt(job, MSG(JOB_NODE_UNKNOWN, "'%.64s' is not a node of the cluster: name one node, or none"),
                          job->node);
        VEC_EACH (name, &job->guests)
                if (!is_on_node(guests, *name, job->node))
                        add_doubt(job, MSG(JOB_FINDS_NO_GUEST, "it finds no libvirt guest '%.128s'"), *name);
        VEC_EACH (name, &job->excluded)
                if (!is_on_node(guests, *name, NULL))
                        add_doubt(job,
                                  MSG(JOB_FINDS_NO_GUEST_TO_EXCLUDE, "it finds no libvirt guest '%.128s' to leave out"),
                                  *name);
        VEC_EACH (name, &job->excluded_disks)
                if (!find_disk(guests, *name))
                        add_doubt(job, MSG(JOB_FINDS_NO_DISK_TO_EXCLUDE, "it finds no disk %.128s to leave out"),
                                  *name);
}

/* --- remembering which disk an exclusion means */

static json_object *parse(const char *text, size_t len)
{
        AUTO_JSON *record = NULL;

        if (json_parse(text, len, &record) >= 0 && json_object_is_type(json_get(record, "jobs"), json_type_object))
                return TAKE(record);
        return JSON_OBJECT(J_UINT("version", 1), J_VALUE("jobs", json_empty_object()));
}

static const char *identify(const DiskRef *disk)
{
        if (disk->serial)
                return disk->serial;
        return disk->volid ?: disk->path;
}

typedef struct Sighting {
        BackupJobs *jobs;
        const Inventory *guests;
} Sighting;

/* Adds the excluded disks that `record` does not know yet. Returns whether there were any. */
static bool add_new_disks(json_object *record, const Sighting *s)
{
        bool has_added = false;

        VEC_EACH (job, s->jobs)
                for (size_t i = 0; !job->error && i < job->excluded_disks.n; i++) {
                        const char *name = job->excluded_disks.items[i];
                        const DiskRef *disk = find_disk(s->guests, name);
                        json_object *known =
                                json_checked(json_ensure(json_get(record, "jobs"), job->id, json_empty_object));

                        if (!disk || !identify(disk) || json_get(known, name))
                                continue;
                        JSON_SET(known, J_STRING(name, identify(disk)));
                        has_added = true;
                }
        return has_added;
}

static int store_new_disks(Job *j, const char *text, size_t len, void *sighting, StrBuf *to, struct storaged_error *err)
{
        AUTO_JSON *record = parse(text, len);

        (void) j, (void) err;
        (void) add_new_disks(record, sighting);
        strbuf_addf(to, "%s\n", json_text(record));
        return 0;
}

static void compare_disks(BackupJob *job, json_object *known, const Inventory *guests)
{
        VEC_EACH (name, &job->excluded_disks) {
                const DiskRef *disk = find_disk(guests, *name);
                const char *first = json_get_string(known, *name);

                if (!disk || !first || str_eq(first, identify(disk)))
                        continue;
                add_doubt(job,
                          MSG(EXCLUDED_DISK_IS_ANOTHER, "it leaves out %.128s, which was '%s' and is now '%s': "
                                                        "give --exclude-disks again, with or without that disk"),
                          *name, first, identify(disk));
        }
}

int job_findings_check_exclusions(Job *j, BackupJobs *jobs, const Inventory *guests, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        Sighting sighting = { jobs, guests };
        AUTO(freep) char *text = NULL;
        size_t len = 0;

        TRY(job_read_file(j, &exclusions_file, &text, &len, err));
        AUTO_JSON *record = parse(text, len);
        /* A node without quorum can't write, and the next round tries again. */
        if (add_new_disks(record, &sighting))
                (void) job_edit_file(j, &exclusions_file, store_new_disks, &sighting, &ignored);
        VEC_EACH (job, jobs)
                if (!job->error)
                        compare_disks(job, json_get(json_get(record, "jobs"), job->id), guests);
        return 0;
}

static int forget_job(Job *j, const char *text, size_t len, void *id, StrBuf *to, struct storaged_error *err)
{
        AUTO_JSON *record = parse(text, len);

        (void) j, (void) err;
        json_object_object_del(json_get(record, "jobs"), id);
        if (len > 0)
                strbuf_addf(to, "%s\n", json_text(record));
        return 0;
}

int job_findings_renew_exclusions(Job *j, const char *id, struct storaged_error *err)
{
        return job_edit_file(j, &exclusions_file, forget_job, (void *) id, err);
}
