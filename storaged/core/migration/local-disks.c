/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/migration/local-disks.h"

#include <inttypes.h>
#include <sys/param.h>

#include "base/log.h"
#include "core/config/config.h"
#include "core/migration/parts.h"
#include "core/storage/storage.h"
#include "wire/json-build.h"
#include "wire/json-rows.h"
#include "wire/traits.h"

static const char *find_obstacle(const Guest *g, const Need *drive)
{
        if (!g->is_running)
                return "only a running guest takes its disks along: start it";
        if (!drive->is_attached || !drive->is_configured)
                return "its definition has a pending change: restart the guest";
        GUEST_EACH_NEED (n, g)
                if (n->role == NEED_BACKING && str_eq(n->slot, drive->slot))
                        return "it has a backing file: move it to a shared storage";
        return drive->pinned;
}

static int add_disk(Job *j, const Need *n, Migration *m, struct storaged_error *err)
{
        AUTO_JSON *stat = NULL, *snapshots = NULL;
        LocalDisk *d;
        int r = job_volume_by_id(j, (VolumeCall) { VOLUME_STAT }, n->volid, json_object_new_object(), &stat, err)
                        ?: job_volume_by_id(j, (VolumeCall) { VOLUME_LIST_SNAPSHOTS }, n->volid,
                                            json_object_new_object(), &snapshots, err);

        if (r < 0 && (!stat || r != -EOPNOTSUPP))
                return r;
        if (json_count_rows(snapshots) > 0)
                return error_set(err, -EXDEV, "disk %s: %s", n->slot,
                                 "its snapshots can't go along: delete them first");
        if (path_is_device(n->path ?: "") &&
            str_eq(n->format, "qcow2")) /* libvirt's mirror can't wait for an extension */
                return error_set(err, -EXDEV, "disk %s: %s", n->slot,
                                 "it is qcow2 on LVM: move it to a shared storage");
        if (!str_eq(n->format, json_get_string(stat, "format")))
                return error_set(err, -EXDEV, "disk %s: %s", n->slot,
                                 "its definition names another format than its storage");
        if (VEC_PUSH(&m->disks, (LocalDisk) { 0 }) < 0)
                return error_oom(err);
        d = &m->disks.items[m->disks.n - 1];
        d->vmid = json_get_uint(stat, "vmid", 0);
        d->size = json_get_uint(stat, "size", 0);
        d->needed = MIN(d->size, json_get_uint(stat, "used", 0));
        if (str_set(&d->slot, n->slot) < 0 || str_set(&d->format, n->format) < 0 || str_set(&d->from, n->volid) < 0 ||
            str_set(&d->from_path, n->path) < 0)
                return error_oom(err);
        return 0;
}

int job_local_disks_collect(Job *j, const Guest *g, Migration *m, StrList *slots, struct storaged_error *err)
{
        GUEST_EACH_NEED (n, g) {
                const StorageConfig *s = migration_find_storage(job_get_core(j), n->volid);

                if (!s || s->is_shared || !need_is_drive(n) || n->role != NEED_DISK || !need_is_unshared(n))
                        continue;
                if (find_obstacle(g, n))
                        return error_set(err, -EXDEV, "disk %s: %s", n->slot, find_obstacle(g, n));
                if (add_disk(j, n, m, err) < 0)
                        return err->code;
                if (strlist_adds(slots, n->slot) < 0)
                        return error_oom(err);
        }
        return 0;
}

int local_disks_hold(Core *c, const Migration *m, LocalHolds *ret, struct storaged_error *err)
{
        VEC_EACH (d, &m->disks) {
                char id[STORAGE_ID_MAX];
                const char *volname;

                if (VEC_PUSH(ret, NULL) < 0)
                        return error_oom(err);
                if (volid_split(d->from, id, &volname, err) < 0 ||
                    volume_hold_snapshots(c, id, volname, &ret->items[ret->n - 1], err) < 0)
                        return err->code;
        }
        return 0;
}

void local_holds_deinit(LocalHolds *holds)
{
        VEC_EACH (hold, holds)
                *hold = hold_free(*hold);
        VEC_DEINIT(holds);
}

int job_local_disks_check(Job *j, const Migration *m, struct storaged_error *err)
{
        VEC_EACH (d, &m->disks) {
                char id[STORAGE_ID_MAX];
                const char *volname;
                const StorageConfig *s =
                        volid_split(d->from, id, &volname, err) < 0 ? NULL : core_find_usable(job_get_core(j), id, err);
                const StorageStatus *status;
                uint64_t needed = 0;

                if (!s)
                        return err->code;
                status = storage_get_status(job_get_core(j), s);
                VEC_EACH (other, &m->disks)
                        needed += volid_is_on(other->from, id) ? other->needed : 0;
                if (status->state == STORAGE_ACTIVE && needed > status->avail_bytes)
                        return error_set(err, -ENOSPC,
                                         "it needs %" PRIu64 " MiB, and storage '%s' has %" PRIu64 " MiB free",
                                         needed >> 20, id, status->avail_bytes >> 20);
        }
        return 0;
}

/* A guest whose disk was freed still has its name. */
static int check_unclaimed(Job *j, const char *volid, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        int r = job_inventory_here(j, &(InventoryQuery) { INVENTORY_ALL, .volid = volid }, &guests, err);

        INVENTORY_EACH (g, &guests)
                if (guest_find_need(g, volid))
                        return error_set(err, -EEXIST, "guest %s still has the missing disk '%s': detach it", g->id,
                                         volid);
        return r;
}

static int allocate(Job *j, Migration *m, LocalDisk *d, struct storaged_error *err)
{
        AUTO(freep) char *storage = strndup(d->from, strcspn(d->from, ":"));
        AUTO_JSON *volid = NULL, *path = NULL;
        json_object *args = json_with(TEXTS("format", d->format), "vmid", json_object_new_uint64(d->vmid));
        int r = job_volume_by_id(j, (VolumeCall) { VOLUME_ALLOC }, storage ?: "",
                                 json_with(args, "size", json_object_new_uint64(d->size)), &volid, err);

        if (r < 0)
                return r;
        if (str_set(&d->to, json_object_get_string(volid) ?: "") < 0)
                return error_oom(err);
        r = migration_enter(job_get_core(j), m, MIGRATION_WAITING, err)
                    ?: check_unclaimed(j, d->to, err) ?: job_migration_on_volume(j, d->to, true, err) ?: job_volume_by_id(j, (VolumeCall) { VOLUME_PATH }, d->to, json_object_new_object(), &path, err);
        return r >= 0 && str_set(&d->to_path, json_get_string(path, "path")) < 0 ? error_oom(err) : r;
}

int job_local_disks_allocate(Job *j, Migration *m, struct storaged_error *err)
{
        int r = 0;

        VEC_EACH (d, &m->disks)
                r = r ?: allocate(j, m, d, err);
        if (r < 0 || m->disks.n == 0)
                return r;
        return local_disks_rewrite(m, err) ?: migration_enter(job_get_core(j), m, MIGRATION_WAITING, err);
}

json_object *local_disks_describe(const Migration *m)
{
        AUTO_JSON *rows = json_object_new_array();

        VEC_EACH (d, &m->disks)
                if (json_push(rows, TEXTS("slot", d->slot, "to", d->to_path)) < 0)
                        return NULL;
        return TAKE(rows);
}

static const LocalDisk *find_disk(const Migration *m, const char *text)
{
        VEC_EACH (d, &m->disks) {
                const char *end = str_skip(text, d->from_path);

                if (end && *end == '\'' && d->to_path && !strpbrk(d->to_path, "<&'"))
                        return d;
        }
        return NULL;
}

/* In one pass, because one disk's new path may be another's old one. */
int local_disks_rewrite(Migration *m, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        size_t n = 0;

        if (m->disks.n == 0)
                return 0;
        for (const char *p = m->xml ?: ""; *p;) {
                const char *path = str_skip(p, "<source file='") ?: str_skip(p, "<source dev='");
                const LocalDisk *d = path ? find_disk(m, path) : NULL;

                if (!d) {
                        strbuf_addc(&b, *p++);
                        continue;
                }
                strbuf_addf(&b, "%.*s%s", (int) (path - p), p, d->to_path);
                p = path + strlen(d->from_path);
                n++;
        }
        if (strbuf_error(&b) < 0)
                return error_oom(err);
        free(m->xml);
        m->xml = strbuf_take(&b);
        return n == m->disks.n
                       ? 0
                       : error_set(err, -EXDEV, "its definition must name each local disk once, by a plain path");
}

/* A restart of storaged ends the hold, so the source may have got a snapshot. */
static int free_copy(Job *j, const char *volid, bool is_source, struct storaged_error *err)
{
        AUTO_JSON *snapshots = NULL;
        int r = job_volume_by_id(j, (VolumeCall) { VOLUME_LIST_SNAPSHOTS }, volid, json_object_new_object(), &snapshots,
                                 err);

        if (r < 0 && r != -EOPNOTSUPP)
                return r;
        if (json_count_rows(snapshots) > 0)
                return error_set(err, -EBUSY, "its snapshots can't go along: delete them first");
        (void) job_migration_on_volume(j, volid, false, err);
        return job_volume_by_id(j, (VolumeCall) { VOLUME_FREE }, volid,
                                json_with(json_object_new_object(), "if-unused", json_object_new_boolean(is_source)),
                                NULL, err);
}

void job_local_disks_free(Job *j, const Migration *m)
{
        VEC_EACH (d, &m->disks) {
                const char *volid = migration_is_outgoing(m) ? d->from : d->to;
                struct storaged_error why = STORAGED_ERROR_INIT;

                if (!volid || free_copy(j, volid, migration_is_outgoing(m), &why) >= 0)
                        continue;
                job_log(j, "warning: the outdated copy '%s' remains: %s", volid, why.text);
                log_warning("guest %s: the outdated copy '%s' remains: %s", m->name, volid, why.text);
        }
}
