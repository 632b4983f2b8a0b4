/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A restore checks that the guest's name and UUID are free, imports each disk into a new volume, and compares that
 * volume with the manifest's checksum. Defining the guest is the last step, and the one that makes the volumes stay.
 *
 * The volumes' names end in a random part. So they can be recorded before they exist, and removing them after a crash
 * can't hit a volume of somebody else.
 */
#include "modules/guest-backup/restore.h"

#include <sys/param.h>

#include "base/alloc.h"
#include "base/fault.h"
#include "base/try.h"
#include "core/config/traits.h"
#include "core/nodes/nodes.h"
#include "core/storage/storage.h"
#include "core/volume/volume.h"
#include "modules/guest-backup/calls.h"
#include "modules/guest-backup/leftovers.h"
#include "modules/guest-backup/verify.h"
#include "modules/guest-domain/identity.h"
#include "modules/guest/agent.h"
#include "modules/guest-domain/ceph-login.h"
#include "modules/guest/domain/definitions.h"
#include "modules/guest/domain/domain.h"
#include "modules/guest/ha-volumes.h"
#include "modules/move/file.h"
#include "modules/move/name.h"
#include "wire/domain-xml.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/traits.h"

#define DEFINE_LOCK "storaged-guest-restore"

typedef struct Restore {
        const RestoreSpec *spec;
        StoredBackup backup;
        const char *name;
        char uuid[DOMAIN_UUID_SIZE];
        StrList volids;       /* the new volumes, in the order of the manifest's disks */
        json_object *targets; /* the argument "disks" of the helper's call "backup-define" */
        Limit *limit;
        char *lacks; /* what this node lacks to start the guest, or NULL */
} Restore;

static void restore_deinit(Restore *x)
{
        stored_backup_deinit(&x->backup);
        strlist_deinit(&x->volids);
        json_object_put(x->targets);
        (void) limit_free(x->limit);
        free(x->lacks);
}

/* --- checking the request */

static const char *get_format(const StorageConfig *s, const RestoreSpec *spec)
{
        const char *wanted = spec->format ?: storage_config_get(s, "format");

        /* The formats come from a table of constants, so the result stays valid while the job waits. */
        return format_to_string(wanted ? format_from_string(wanted) : storage_get_default_format(s));
}

static int check_name(const char *name, struct storaged_error *err)
{
        if (*name && !strchr(name, '/') && !str_has_control(name))
                return 0;
        return error_set_param(
                err, -EINVAL, "name",
                MSG(INVALID_GUEST_NAME, "invalid name of a guest: give one without slashes or control characters"));
}

int guest_restore_check(Core *c, const RestoreSpec *spec, struct storaged_error *err)
{
        const StorageConfig *s;
        const char *format;

        TRY(backup_check_volid(spec->volid, err));
        if (!backup_find_storage(c, spec->volid, err))
                return err->code;
        if (spec->name)
                TRY(check_name(spec->name, err));
        if (spec->disks && !spec->is_disks_only)
                return error_set_param(err, -EINVAL, "include-disks",
                                       MSG(DISKS_NEED_DISKS_ONLY, "--include-disks works only with --disks-only"));
        s = core_find_usable(c, spec->storage, err);
        if (!s)
                return err->code;
        if (!(s->contents & STORAGED_CONTENT_IMAGES) || !type_has_op(s->type, SCHEMA_OP_IMPORT_STREAM))
                return error_set_param(err, -EINVAL, "storage",
                                       MSG(STORAGE_TAKES_NO_DISKS,
                                           "storage '%s' can't take new disks: choose one with the content 'images'"),
                                       s->id);
        format = get_format(s, spec);
        if (!format || !(format_from_string(format) & s->type->formats & ~(uint32_t) STORAGED_FORMAT_SUBVOL))
                return error_set_param(err, -EINVAL, "format",
                                       MSG(STORAGE_TYPE_NO_FORMAT, "storage '%s' of type '%s' has no format '%s'"),
                                       s->id, s->type_name, format ?: "");
        TRY(node_check_quorum(c, s, err));
        TRY(node_check_name(c, err));
        return MODULES_CHECK(check_new_volume, c, s->id, err);
}

/* --- the guest's identity */

/* Makes a random UUID of version 4. */
static void make_uuid(char ret[static DOMAIN_UUID_SIZE])
{
        char hex[STREAM_TOKEN_SIZE];

        stream_make_token(hex);
        (void) snprintf(ret, DOMAIN_UUID_SIZE, "%.8s-%.4s-4%.3s-a%.3s-%.12s", hex, hex + 8, hex + 13, hex + 17,
                        hex + 20);
}

/* A guest that is restored under its own name keeps its UUID, unless --name is given and a renamed guest has that. */
static int choose_identity(Job *j, Restore *x, struct storaged_error *err)
{
        const Manifest *m = &x->backup.manifest;
        AUTO(inventory_deinit) Inventory guests = { 0 };

        x->name = x->spec->name ?: m->name;
        if (str_eq(x->spec->name, m->name))
                TRY(job_add_recorded_domains(j, &guests, err));
        if (!str_eq(x->name, m->name) || inventory_find_named(&guests, m->uuid))
                make_uuid(x->uuid);
        else
                memcpy(x->uuid, m->uuid, sizeof(x->uuid));
        return check_name(x->name, err);
}

/* Fails if any node has a guest with that name or UUID. An offline node's guests count as it has published them. */
static int check_no_such_guest(Job *j, const Restore *x, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        AUTO(strlist_deinit) StrList managed = STRLIST_INIT;
        const Guest *found;

        TRY(job_inventory(j, &(InventoryQuery) { INVENTORY_ALL }, &guests, err));
        TRY(job_add_members_domains(j, false, &guests, err));
        found = inventory_find_named(&guests, x->uuid);
        if (!found)
                found = inventory_find_named(&guests, x->name);
        if (found)
                return error_set_about(
                        err, -EEXIST, ABOUT(.guest = found->id),
                        MSG(RESTORED_GUEST_EXISTS,
                            "guest %s exists on node '%s': restore the backup under a new name, with --name"),
                        found->id, found->node ?: job_get_core(j)->node);
        TRY(job_list_ha_domains(j, &managed, err));
        if (strlist_has(&managed, x->uuid))
                return error_set_about(err, -EEXIST, ABOUT(.guest = x->name),
                                       MSG(RESTORED_GUEST_UNDER_HA,
                                           "guest %s is still under HA: run `ha-manager remove` first, or give --name"),
                                       x->name);
        return 0;
}

static void warn_of_host_resources(Job *j, json_object *answer)
{
        JSON_EACH (text, json_get(answer, "dropped"))
                job_log(j, "the guest does not get the original's %s", json_object_get_string(text));
        JSON_EACH (text, json_get(answer, "shared"))
                job_log(j, "warning: the guest has the same %s as the original: check that before you start it",
                        json_object_get_string(text));
}

/* Defines the guest, or with `is_dry_run` only checks that this would work. */
static int define(Job *j, Restore *x, bool is_dry_run, struct storaged_error *err)
{
        const bool is_original = str_eq(x->uuid, x->backup.manifest.uuid);
        AUTO_JSON *args = JSON_OBJECT(J_STRING("name", x->name), J_STRING("uuid", x->uuid),
                                      J_VALUE("files", json_object_get(x->backup.files)),
                                      J_VALUE("disks", json_object_get(x->targets)), J_VALUE("excluded", json_array()),
                                      J_BOOLEAN("autostart", is_original && x->backup.manifest.has_autostart),
                                      J_BOOLEAN("dry-run", is_dry_run));
        AUTO_JSON *answer = NULL;

        VEC_EACH (slot, &x->backup.manifest.excluded)
                json_array_append(json_get(args, "excluded"), json_string(*slot));
        TRY(check_no_such_guest(j, x, err));
        TRY(job_domain_call(j, "backup-define", NULL, args, &answer, err));
        if (!is_dry_run)
                warn_of_host_resources(j, answer);
        if (json_get(answer, "lacks"))
                str_assign(&x->lacks, json_get_string(answer, "lacks"));
        return 0;
}

/* Lets QEMU's user open the new files. The guest exists by now, so a failure is only a warning. */
static void grant_disks(Job *j, const Restore *x)
{
        const Guest guest = { .id = (char *) x->name, .uuid = (char *) x->uuid, .owner = GUEST_LIBVIRT };

        json_object_object_foreach (x->targets, slot, target) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                AUTO_JSON *args = JSON_OBJECT(J_COPY("path", target), J_STRING("disk", slot));

                if (path_is_local(json_get_string(target, "path")) &&
                    job_agent(j, AGENT_LIBVIRT, "grant", &guest, args, NULL, &why) < 0)
                        job_log(j, "warning: %s", why.text);
        }
}

/* The lock keeps two nodes from restoring the same guest at once. */
static int define_under_lock(Job *j, Restore *x, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;

        TRY(job_lock(j, DEFINE_LOCK, false, LOCK_WAIT_USEC, &lock, err));
        TRY(job_check_stop(j, err));
        job_undo(j);
        TRY(define(j, x, false, err));
        (void) fault_point("restore.defined");
        grant_disks(j, x);
        return 0;
}

/* --- the disks */

/* Drops the disks from the manifest that the user has not asked for. */
static int choose_disks(Restore *x, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList wanted = STRLIST_INIT, found = STRLIST_INIT;
        Manifest *m = &x->backup.manifest;

        if (!x->spec->disks)
                return 0;
        alloc_check(strlist_split(&wanted, x->spec->disks, ", ") >= 0);
        VEC_EACH (disk, &m->disks)
                if (strlist_has(&wanted, disk->slot)) {
                        strlist_append(&found, disk->slot);
                        m->disks.items[found.n - 1] = *disk;
                }
        m->disks.n = found.n;
        VEC_EACH (slot, &wanted)
                if (!strlist_has(&found, *slot))
                        return error_set_param(err, -ENOENT, "include-disks",
                                               MSG(BACKUP_LACKS_DISK, "the backup lacks the disk %s"), *slot);
        return 0;
}

/* A qcow2 file stays one, so that the guest can have snapshots as before. Encrypted data is written back as it is. */
static const char *choose_format(const StorageConfig *s, const RestoreSpec *spec, const ManifestDisk *disk)
{
        const bool is_chosen = spec->format || storage_config_get(s, "format");
        const bool has_qcow2_files = storage_has_files(s) && (s->type->formats & STORAGED_FORMAT_QCOW2);

        if (disk->is_encrypted)
                return "raw";
        return !is_chosen && has_qcow2_files && str_eq(disk->format, "qcow2") ? "qcow2" : get_format(s, spec);
}

/* Returns the least space that a disk takes on the storage. */
static uint64_t count_space(const StorageConfig *s, const char *format, const ManifestDisk *disk)
{
        const Feature *feature = type_find_feature(s->type, format, false);
        const uint64_t data = disk->data_size ?: disk->file_size;

        if (storage_is_thin(s) && str_eq(format, "qcow2"))
                return storage_count_thin(s, disk->size, data, 1);
        if (s->type->naming == STORAGED_NAMING_ZFS) /* it may compress the data */
                return 0;
        return feature && (feature->current & STORAGED_FEATURE_SPARSEINIT) ? MIN(disk->size, data) : disk->size;
}

static int check_space(Job *j, const Restore *x, uint64_t needed, struct storaged_error *err)
{
        const StorageConfig *s = core_find_usable(job_get_core(j), x->spec->storage, err);

        if (!s)
                return err->code;
        const StorageStatus *status = storage_get_status(job_get_core(j), s);
        if (status->total_bytes == 0 || needed <= status->avail_bytes)
                return 0;
        return error_set(err, -ENOSPC,
                         MSG(RESTORE_NEEDS_SPACE, "the disks need %ju MiB, and storage '%s' has %ju MiB free: free "
                                                  "some space, or choose another storage"),
                         (uintmax_t) (needed >> 20), s->id, (uintmax_t) (status->avail_bytes >> 20));
}

/* Until a volume exists, its target has a made-up path, with which libvirt can already check the definition. */
static int choose_volumes(Job *j, Restore *x, struct storaged_error *err)
{
        NameSpec spec = { .vmid = x->spec->vmid };
        char token[STREAM_TOKEN_SIZE], folder[16] = "";
        const StorageConfig *s;
        uint64_t needed = 0;

        if (spec.vmid == 0)
                TRY(move_choose_vmid(j, &spec.vmid, err));
        s = core_find_usable(job_get_core(j), x->spec->storage, err);
        if (!s)
                return err->code;
        spec.naming = s->type->naming;
        if (storage_has_files(s))
                (void) snprintf(folder, sizeof(folder), "%u/", spec.vmid);
        stream_make_token(token);
        VEC_EACH (disk, &x->backup.manifest.disks) {
                AUTO(freep) char *label = xasprintf("%s-%.8s", disk->slot, token), *volid = NULL, *path = NULL;
                char name[DISK_NAME_SIZE];

                if (disk->is_encrypted && !str_eq(disk->format, "raw") && !storage_has_files(s))
                        return error_set_param(
                                err, -EINVAL, "storage",
                                MSG(ENCRYPTED_IMAGE_NEEDS_FILE,
                                    "disk %s is an encrypted image that grows: choose a directory or a share"),
                                disk->slot);
                spec.format = choose_format(s, x->spec, disk);
                needed += count_space(s, spec.format, disk);
                name_make(&spec, label, name);
                volid = xasprintf("%s:%s%s", s->id, folder, name);
                path = xasprintf("/dev/storaged-restore/%s", name);
                strlist_append(&x->volids, volid);
                JSON_SET(x->targets,
                         J_VALUE(disk->slot,
                                 JSON_OBJECT(J_STRING("to", volid), J_STRING("path", path), J_UINT("size", disk->size),
                                             J_STRING("format", disk->is_encrypted ? disk->format : spec.format),
                                             J_IF(disk->is_encrypted, J_BOOL01("encrypted", true)))));
        }
        return check_space(j, x, needed, err);
}

static int import_disk(Job *j, const Restore *x, const ManifestDisk *disk, const char *volid,
                       struct storaged_error *err)
{
        AUTO(backup_call_deinit) BackupCall send = { "backup_send", x->spec->volid };
        AUTO(backup_call_deinit) BackupCall import = { "import", volid, .limit = x->limit };

        send.args = JSON_OBJECT(J_VALUE("disk", manifest_disk_to_json(disk)));
        job_log(j, "copying %s to '%s'", disk->slot, volid);
        task_set_phase(job_get_task(j), "copying");
        TRY(job_backup_stream(j, &send, &import, err));
        backup_announce_volume(job_get_core(j), volid);
        return 0;
}

/* Reads the new volume back. This one pass proves both that the backup is intact and that the copy is. */
static int verify_volume(Job *j, const Restore *x, const ManifestDisk *disk, const char *volid,
                         struct storaged_error *err)
{
        AUTO(backup_call_deinit) BackupCall export = { "export", volid };
        AUTO(backup_call_deinit) BackupCall read = { "copy", volid, .limit = x->limit };
        const char *found;

        task_set_phase(job_get_task(j), "verifying");
        TRY(job_backup_stream(j, &export, &read, err));
        found = json_get_string(read.answer, "checksum") ?: "none";
        if (!str_eq(found, disk->checksum))
                return error_set(err, -EBADMSG,
                                 MSG(COPY_HAS_CHECKSUM_INSTEAD,
                                     "the copy '%s' has checksum %s instead of %s: check storage '%s'"),
                                 volid, found, disk->checksum, x->spec->storage);
        job_log(j, "verified %s: checksum %s", disk->slot, found);
        return 0;
}

static int restore_disk(Job *j, const Restore *x, const ManifestDisk *disk, const char *volid,
                        struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *place = NULL;
        int r = import_disk(j, x, disk, volid, err);

        (void) fault_point("restore.imported");
        if (r >= 0)
                r = verify_volume(j, x, disk, volid, err);
        /* If the data was wrong or unreadable, find out whether the backup is to blame. */
        if ((r == -EBADMSG || r == -EIO) &&
            job_stored_backup_verify_disk(j, x->spec->volid, disk, x->limit, &why) == -EBADMSG)
                return error_quote(err, why.code, &why, "%s", why.text);
        TRY(r);
        TRY(job_volume_by_id(j, (VolumeCall) { VOLUME_PATH }, volid, json_empty_object(), &place, err));
        JSON_SET(json_get(x->targets, disk->slot), J_COPY("path", place));
        return 0;
}

/* --- the whole restore */

static int prepare(Job *j, Restore *x, struct storaged_error *err)
{
        AUTO(freep) char *source = xstrndup(x->spec->volid, strcspn(x->spec->volid, ":"));
        const LimitSpec limit = { "restore", { source, x->spec->storage }, x->spec->user, x->spec->bwlimit };

        TRY(guest_restore_check(job_get_core(j), x->spec, err));
        TRY(job_stored_backup_read(j, x->spec->volid, &x->backup, err));
        if (x->backup.is_incomplete)
                job_log(j, "warning: this backup may lack writes that bypassed the guest's QEMU");
        TRY(choose_identity(j, x, err));
        TRY(choose_disks(x, err));
        TRY(choose_volumes(j, x, err));
        if (!x->spec->is_disks_only) {
                TRY(job_ceph_login_check(j, x->spec->storage, err));
                TRY(define(j, x, true, err));
        }
        return job_limit(j, &limit, &x->limit, err);
}

static int create_guest(Job *j, Restore *x, Leftovers *leftovers, struct storaged_error *err)
{
        const Manifest *m = &x->backup.manifest;

        for (size_t i = 0; i < x->volids.n; i++)
                TRY(restore_disk(j, x, &m->disks.items[i], x->volids.items[i], err));
        if (x->spec->is_disks_only) {
                for (size_t i = 0; i < x->volids.n; i++)
                        job_disk_identity_note_copy(j, x->volids.items[i], m->uuid, m->disks.items[i].slot);
                return job_leftovers_keep(j, leftovers, err);
        }
        TRY(define_under_lock(j, x, err));
        (void) job_leftovers_keep(j, leftovers, err); /* if the record stays, settling it finds the guest */
        return 0;
}

/* Lists the warnings that are known before anything is copied. */
static json_object *list_warnings(const Restore *x)
{
        json_object *warnings = json_array();

        VEC_EACH (slot, &x->backup.manifest.excluded) {
                AUTO(freep)
                char *text = xasprintf(MSG(RESTORED_GUEST_LACKS_DISK,
                                           "the guest lacks its disk %s, which was excluded from the backup"),
                                       *slot);

                if (!x->spec->disks)
                        json_array_append(warnings, json_string(text));
        }
        if (x->lacks) {
                AUTO(freep)
                char *text = xasprintf(MSG(RESTORED_GUEST_WONT_START, "the guest will not start on this node yet: %s"),
                                       x->lacks);

                json_array_append(warnings, json_string(text));
        }
        return warnings;
}

static json_object *describe_result(const Restore *x)
{
        json_object *disks = json_array();

        json_object_object_foreach (x->targets, slot, target)
                json_array_append(
                        disks, JSON_OBJECT(J_STRING("slot", slot), J_STRING("volid", json_get_string(target, "to"))));
        if (x->spec->is_disks_only)
                return JSON_OBJECT(J_VALUE("disks", disks));
        return JSON_OBJECT(J_STRING("name", x->name), J_STRING("uuid", x->uuid), J_VALUE("disks", disks));
}

int job_guest_restore(Job *j, const RestoreSpec *spec, json_object **ret, struct storaged_error *err)
{
        AUTO(restore_deinit) Restore x = { spec, .targets = json_empty_object() };
        AUTO(leftovers_deinit) Leftovers leftovers = { 0 };
        int r;

        TRY(prepare(j, &x, err));
        AUTO_JSON *warnings = list_warnings(&x);
        if (spec->is_dry_run) {
                *ret = JSON_OBJECT(J_VALUE("warnings", TAKE(warnings)));
                return 0;
        }
        JSON_EACH (warning, warnings)
                job_log(j, "warning: %s", json_object_get_string(warning));
        TRY(job_leftovers_of_restore(j, x.name, spec->is_disks_only ? NULL : x.uuid, &x.volids, &leftovers, err));
        r = create_guest(j, &x, &leftovers, err);
        job_leftovers_settle(j, &leftovers, r);
        TRY(r);
        if (x.lacks)
                job_log(j, "warning: guest %s is defined, but can't start yet: %s", x.name, x.lacks);
        else if (!spec->is_disks_only)
                job_log(j, "restored guest %s, which is stopped", x.name);
        *ret = describe_result(&x);
        return 0;
}
