/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/migration/local-disks.h"

#include <inttypes.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/storage/storage.h"
#include "modules/guest/agent.h"
#include "modules/guest/migration.h"
#include "modules/migration/parts.h"
#include "modules/move/file.h"
#include "modules/move/old-file.h"
#include "wire/error-objects.h"
#include "wire/image/layout.h"
#include "wire/command-name.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/traits.h"

#define MEDIUM_USEC (90 * USEC_PER_SEC)
#define BASE_USEC (900 * USEC_PER_SEC)

static const char *find_obstacle(const Guest *g, const DiskRef *drive, bool is_file)
{
        if (!g->is_running)
                return MSG(ONLY_RUNNING_GUEST_TAKES_DISKS, "only a running guest takes its disks along: start it");
        if (!drive->is_attached || !drive->is_configured)
                return MSG(DEFINITION_HAS_PENDING_CHANGE, "its definition has a pending change: restart the guest");
        GUEST_EACH_DISK_REF (n, g) {
                bool is_its_backing = n->role == DISK_REF_BACKING && str_eq(n->slot, drive->slot);

                if (is_its_backing && (!is_file || n->is_configured))
                        return MSG(HAS_BACKING_FILE, "it has a backing file: move it to a shared storage");
        }
        return drive->pinned;
}

/* Returns the target's first local storage that keeps images as files, or NULL. */
static const char *choose_storage(const Core *c, const char *target)
{
        for (size_t i = 0; i < c->config->n_storages; i++) {
                const StorageConfig *s = c->config->storages[i];

                bool is_local_directory = s->type && s->type->naming == STORAGED_NAMING_FILE && !s->is_shared;

                if (is_local_directory && (s->contents & STORAGED_CONTENT_IMAGES) &&
                    storage_config_is_enabled_on(s, target))
                        return s->id;
        }
        return NULL;
}

static const char *find_flaw(const DiskRef *n, const Source *s, const char *storage)
{
        if (s->problem)
                return s->problem;
        if (s->snapshots.n > 0)
                return MSG(SNAPSHOTS_CANNOT_GO_ALONG_DELETE, "its snapshots can't go along: delete them first");
        if (path_is_device(n->path ?: "") &&
            str_eq(n->format, "qcow2")) /* libvirt's copy can't wait for the logical volume to grow */
                return MSG(QCOW2_LVM_MOVE_SHARED_STORAGE, "it is qcow2 on LVM: move it to a shared storage");
        if (!str_eq(n->format, s->stat.format))
                return MSG(DEFINITION_NAMES_ANOTHER_FORMAT, "its definition names another format than its storage");
        return storage ? NULL
                       : MSG(TARGET_NO_LOCAL_DIRECTORY_IMAGES,
                             "the target has no local directory for images: allow them with `pvesm set --content`");
}

static int add_disk(Job *j, const DiskRef *n, const char *from, const char *target, Migration *m,
                    struct storaged_error *err)
{
        AUTO(source_deinit) Source s = { 0 };
        const char *storage;
        LocalDisk disk;

        TRY(source_read(j, NULL, from, &s, err));
        if (s.name.vmid == 0)
                TRY(move_choose_vmid(j, &s.name.vmid, err));
        storage = path_is_local(from) ? choose_storage(job_get_core(j), target) : s.name.storage;
        if (find_flaw(n, &s, storage))
                return error_set(err, -EXDEV, MSG(ON_DISK, "disk %s: %s"), n->slot, find_flaw(n, &s, storage));
        disk = (LocalDisk) {
                .slot = xstrdup(n->slot),
                .format = xstrdup(n->format),
                .vmid = s.name.vmid,
                .size = s.stat.size,
                .needed = MIN(s.stat.size, s.stat.used),
                .storage = xstrdup(storage),
                .from = xstrdup(from),
                .from_path = xstrdup(n->path),
        };
        VEC_APPEND(&m->disks, disk);
        return 0;
}

static int read_fingerprint(Job *j, const LocalMedium *d, char **ret, struct storaged_error *err)
{
        AUTO_JSON *args = JSON_OBJECT(J_STRING("path", d->path), J_STRING("whole", d->is_base ? "1" : NULL)),
                  *answer = NULL;
        int r = TRY(
                args ? job_libvirt_within(j, d->is_base ? BASE_USEC : MEDIUM_USEC, "fingerprint", args, &answer, err)
                     : error_oom(err));

        str_assign(ret, json_get_string(answer, "fingerprint"));
        return r;
}

static int add_medium(const DiskRef *n, Migration *m, struct storaged_error *err)
{
        VEC_APPEND(&m->media, (LocalMedium) { 0 });
        LocalMedium *d = &m->media.items[m->media.n - 1];

        if (!d)
                return error_oom(err);
        str_assign(&d->slot, n->slot);
        str_assign(&d->path, n->path);
        d->is_base = n->role == DISK_REF_BACKING;
        d->is_unused = !d->is_base && !n->is_attached;
        return 0;
}

int local_disks_collect_media(const Core *c, const Guest *g, Migration *m, struct storaged_error *err)
{
        GUEST_EACH_DISK_REF (drive, g) {
                if (!disk_ref_is_drive(drive))
                        continue;
                if (guest_is_local_medium(c, drive) && add_medium(drive, m, err) < 0)
                        return err->code;
                GUEST_EACH_DISK_REF (n, g)
                        if (guest_is_local_layer(c, drive, n) && add_medium(n, m, err) < 0)
                                return err->code;
        }
        return 0;
}

int job_local_disks_fingerprint(Job *j, Migration *m, struct storaged_error *err)
{
        VEC_EACH (d, &m->media) {
                if (d->is_base)
                        job_log(j, "comparing %s on both nodes", d->path);
                if (read_fingerprint(j, d, &d->fingerprint, err) >= 0)
                        continue;
                if (!d->is_unused)
                        return err->code;
                str_assign(&d->fingerprint, "unreadable");
        }
        return 0;
}

int job_local_disks_collect(Job *j, const Guest *g, const char *target, Migration *m, StrList *slots,
                            struct storaged_error *err)
{
        GUEST_EACH_DISK_REF (n, g) {
                const StorageConfig *s = migration_find_storage(job_get_core(j), n->volid);
                const bool is_volume = s && !volume_is_lease_only(job_get_core(j), n->volid);
                const bool is_regular = path_is_local(n->path) && !path_is_device(n->path);

                const bool is_own_disk = disk_ref_is_drive(n) && n->role == DISK_REF_DISK && disk_ref_is_unshared(n);
                const bool is_local = !(s && s->is_shared) && !n->is_unresolved && (is_volume || is_regular);

                if (!is_own_disk || !is_local)
                        continue;
                if (find_obstacle(g, n, !is_volume))
                        return error_set(err, -EXDEV, MSG(ON_DISK, "disk %s: %s"), n->slot,
                                         find_obstacle(g, n, !is_volume));
                TRY(add_disk(j, n, is_volume ? n->volid : n->path, target, m, err));
                strlist_append(slots, n->slot);
        }
        return 0;
}

int local_disks_lock(Core *c, const Migration *m, LocalOpLocks *ret, struct storaged_error *err)
{
        VEC_EACH (d, &m->disks) {
                char id[STORAGE_ID_MAX];
                const char *volname;

                if (path_is_local(d->from))
                        continue;
                VEC_APPEND(ret, NULL);
                if (volid_split(d->from, id, &volname, err) < 0 ||
                    volume_lock_snapshots(c, id, volname, &ret->items[ret->n - 1], err) < 0)
                        return err->code;
        }
        return 0;
}

void local_op_locks_deinit(LocalOpLocks *holds)
{
        VEC_EACH (hold, holds)
                *hold = op_lock_free(*hold);
        VEC_DEINIT(holds);
}

static int compare_medium(Job *j, const Migration *m, const LocalMedium *d, struct storaged_error *err)
{
        AUTO(freep) char *here = NULL;
        int r = read_fingerprint(j, d, &here, err);

        if (r < 0 && r != -ENOENT)
                return r;
        if (str_eq(here, d->fingerprint))
                return 0;
        if (d->is_base)
                return error_set(err, -EXDEV,
                                 MSG(BACKING_FILE_MISSING_DIFFERENT,
                                     "the backing file %s is missing or different there: merge that into the disk with "
                                     "`virsh blockpull`, or stop the guest and use `qemu-img rebase -b ''`"),
                                 d->path);
        if (d->is_unused)
                return error_set(
                        err, -EXDEV,
                        MSG(MEDIUM_MISSING_DIFFERENT,
                            "the medium %s is missing or different there: copy it before the guest's next start"),
                        d->path);
        return error_set(
                err, -EXDEV,
                MSG(MEDIUM_MISSING_DIFFERENT_RUN,
                    "the medium %s is missing or different there: copy it, or run `virsh change-media %s %s --eject`"),
                d->path, command_name_argument(m->name, "GUEST"), d->slot);
}

int job_local_disks_compare(Job *j, const Migration *m, json_object *warnings, struct storaged_error *err)
{
        VEC_EACH (d, &m->media) {
                int r = compare_medium(j, m, d, err);

                if (r >= 0)
                        continue;
                if (!d->is_unused)
                        return r;
                json_array_append(warnings, json_string(err->text));
        }
        return 0;
}

int job_local_disks_check(Job *j, const Migration *m, struct storaged_error *err)
{
        VEC_EACH (d, &m->disks) {
                const StorageConfig *s = core_find_usable(job_get_core(j), d->storage, err);
                const StorageStatus *status;
                uint64_t needed = 0;

                if (!s)
                        return err->code;
                status = storage_get_status(job_get_core(j), s);
                VEC_EACH (other, &m->disks)
                        needed += str_eq(other->storage, s->id) ? other->needed : 0;
                if (status->state == STORAGE_ACTIVE && needed > status->avail_bytes)
                        return error_set(err, -ENOSPC,
                                         MSG(NEEDS_MIB_STORAGE_FREE,
                                             "it needs %" PRIu64 " MiB, and storage '%s' has %" PRIu64 " MiB free"),
                                         needed >> 20, s->id, status->avail_bytes >> 20);
        }
        return 0;
}

/* Refuses a new volume if another guest still refers to a freed disk of the same name. */
static int check_unclaimed(Job *j, const char *volid, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        int r = job_inventory_here(j, &(InventoryQuery) { INVENTORY_ALL, .volid = volid }, &guests, err);

        INVENTORY_EACH (g, &guests)
                if (guest_find_disk_ref(g, volid))
                        return error_set_about(
                                err, -EEXIST, ABOUT(.guest = g->id, .volume = volid),
                                MSG(GUEST_STILL_MISSING_DISK, "guest %s still has the missing disk '%s': detach it"),
                                g->id, volid);
        return r;
}

static int allocate(Job *j, Migration *m, LocalDisk *d, struct storaged_error *err)
{
        AUTO_JSON *volid = NULL, *path = NULL;
        json_object *args = JSON_OBJECT(J_STRING("format", d->format), J_UINT("vmid", d->vmid));

        /* The source's layout is unknown here, and larger clusters could multiply the space that the copy takes. */
        JSON_SET(args, J_UINT("cluster-max", LAYOUT_CLUSTER_MIN), J_UINT("size", d->size));
        TRY(job_volume_by_id(j, (VolumeCall) { VOLUME_ALLOC }, d->storage, args, &volid, err));
        str_assign(&d->to, json_object_get_string(volid) ?: "");
        TRY(migration_enter(job_get_core(j), m, MIGRATION_WAITING, err));
        TRY(check_unclaimed(j, d->to, err));
        TRY(job_migration_on_volume(j, d->to, true, err));
        TRY(job_volume_by_id(j, (VolumeCall) { VOLUME_PATH }, d->to, json_empty_object(), &path, err));
        str_assign(&d->to_path, json_get_string(path, "path"));
        return 0;
}

int job_local_disks_allocate(Job *j, Migration *m, struct storaged_error *err)
{
        if (m->disks.n == 0)
                return 0;
        VEC_EACH (d, &m->disks)
                TRY(allocate(j, m, d, err));
        TRY(local_disks_rewrite(m, err));
        return migration_enter(job_get_core(j), m, MIGRATION_WAITING, err);
}

int job_local_disks_grant(Job *j, const Migration *m, struct storaged_error *err)
{
        const Guest g = { .id = m->name, .uuid = m->uuid, .owner = GUEST_LIBVIRT };

        VEC_EACH (d, &m->disks)
                TRY(job_guest_agent(j, &g, NULL, "grant",
                                    JSON_OBJECT(J_STRING("path", d->to_path), J_STRING("disk", d->slot)), NULL, err));
        return 0;
}

static bool is_sparse_raw(const LocalDisk *d)
{
        return str_eq(d->format, "raw") && d->needed < d->size && !path_is_device(d->from_path);
}

json_object *local_disks_describe(const Migration *m)
{
        AUTO_JSON *rows = json_array();

        VEC_EACH (d, &m->disks)
                json_array_append(rows, JSON_OBJECT(J_STRING("slot", d->slot), J_STRING("to", d->to_path),
                                                    J_STRING("sparse", is_sparse_raw(d) ? "1" : NULL)));
        return TAKE(rows);
}

static const LocalDisk *find_disk(const Migration *m, const char *text)
{
        VEC_EACH (d, &m->disks) {
                const char *end = str_skip(text, d->from_path);

                bool has_plain_target = d->to_path && !strpbrk(d->to_path, "<&'");

                if (end && *end == '\'' && has_plain_target)
                        return d;
        }
        return NULL;
}

/* Replaces all paths in one pass, because one disk's new path may be another disk's old path. */
int local_disks_rewrite(Migration *m, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        size_t n = 0;

        if (m->disks.n == 0)
                return 0;
        for (const char *p = m->xml ?: ""; *p;) {
                const char *file = str_skip(p, "<source file='");
                const char *path = file ?: str_skip(p, "<source dev='");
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
        return n == m->disks.n ? 0
                               : error_set(err, -EXDEV,
                                           MSG(DEFINITION_MUST_NAME_EACH_LOCAL,
                                               "its definition must name each local disk once, by a plain path"));
}

/*
 * Frees a copy of a disk unless it has snapshots. The source volume may have gained a snapshot during the migration,
 * because a restart of storaged releases the operation lock.
 */
static int free_copy(Job *j, const char *volid, bool is_source, struct storaged_error *err)
{
        AUTO_JSON *snapshots = NULL;
        int r = job_volume_by_id(j, (VolumeCall) { VOLUME_LIST_SNAPSHOTS }, volid, json_empty_object(), &snapshots,
                                 err);

        if (r < 0 && r != -EOPNOTSUPP)
                return r;
        if (json_count_rows(snapshots) > 0)
                return error_set(
                        err, -EBUSY,
                        MSG(SNAPSHOTS_CANNOT_GO_ALONG_DELETE, "its snapshots can't go along: delete them first"));
        (void) job_migration_on_volume(j, volid, false, err);
        return job_volume_by_id(j, (VolumeCall) { VOLUME_FREE }, volid, JSON_OBJECT(J_BOOLEAN("if-unused", is_source)),
                                NULL, err);
}

void job_local_disks_free(Job *j, const Migration *m)
{
        VEC_EACH (d, &m->disks) {
                const char *volid = migration_is_outgoing(m) ? d->from : d->to;
                struct storaged_error why = STORAGED_ERROR_INIT;

                if (path_is_local(volid)) {
                        old_file_note(j, &(DiskRef) { .path = d->from }, m->name, m->target);
                        job_log(j, "the outdated file %s is kept", volid);
                        continue;
                }
                if (!volid || free_copy(j, volid, migration_is_outgoing(m), &why) >= 0)
                        continue;
                job_log(j, "warning: the outdated copy '%s' remains: %s", volid, why.text);
                log_warning("guest %s: the outdated copy '%s' remains: %s", m->name, volid, why.text);
        }
}
