/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-backup/new-guest.h"

#include <sys/param.h>

#include "base/alloc.h"
#include "base/fault.h"
#include "base/try.h"
#include "core/config/traits.h"
#include "core/nodes/nodes.h"
#include "core/nodes/stream.h"
#include "core/storage/storage.h"
#include "core/volume/volume.h"
#include "modules/guest-backup/module-state.h"
#include "modules/guest-domain/ceph-login.h"
#include "modules/guest/agent.h"
#include "modules/guest/domain/definitions.h"
#include "modules/guest/domain/domain.h"
#include "modules/guest/ha-volumes.h"
#include "modules/move/file.h"
#include "modules/move/name.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/traits.h"

#define DEFINE_LOCK "storaged-guest-restore"

void new_guest_deinit(NewGuest *x)
{
        GuestBackupModuleState *state = x->core ? guest_backup_module_state(x->core) : NULL;

        if (state && --state->n_new_guests == 0)
                state->last_vmid = 0;
        (void) limit_free(x->limit);
        strlist_deinit(&x->volids);
        json_object_put(x->targets);
        json_object_put(x->space);
        json_object_put(x->trial);
}

/* --- checking the request */

static const char *get_format(const StorageConfig *s, const char *chosen)
{
        const char *wanted = chosen ?: storage_config_get(s, "format");

        /* The formats come from a table of constants, so the result stays valid while the job waits. */
        return format_to_string(wanted ? format_from_string(wanted) : storage_get_default_format(s));
}

int new_guest_check_name(const char *name, struct storaged_error *err)
{
        if (*name && !strchr(name, '/') && !str_has_control(name))
                return 0;
        return error_set_param(
                err, -EINVAL, "name",
                MSG(INVALID_GUEST_NAME, "invalid name of a guest: give one without slashes or control characters"));
}

int new_guest_check_storage(Core *c, const char *storage, const char *format, struct storaged_error *err)
{
        const StorageConfig *s = core_find_usable(c, storage, err);

        if (!s)
                return err->code;
        if (!(s->contents & STORAGED_CONTENT_IMAGES) || !type_has_op(s->type, SCHEMA_OP_IMPORT_STREAM))
                return error_set_param(err, -EINVAL, "storage",
                                       MSG(STORAGE_TAKES_NO_DISKS,
                                           "storage '%s' can't take new disks: choose one with the content 'images'"),
                                       s->id);
        format = get_format(s, format);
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
void new_guest_make_uuid(NewGuest *x)
{
        char hex[STREAM_TOKEN_SIZE];

        stream_make_token(hex);
        (void) snprintf(x->uuid, sizeof(x->uuid), "%.8s-%.4s-4%.3s-a%.3s-%.12s", hex, hex + 8, hex + 13, hex + 17,
                        hex + 20);
}

int job_new_guest_begin(Job *j, NewGuest *x, struct storaged_error *err)
{
        GuestBackupModuleState *state = guest_backup_module_state(job_get_core(j));

        x->core = job_get_core(j);
        x->targets = json_empty_object();
        x->space = json_empty_object();
        state->n_new_guests++;
        if (x->vmid > 0)
                return 0;
        /* A VMID shows as taken only once it has a volume, and another job may choose one while this job waits. */
        while (x->vmid <= state->last_vmid)
                TRY(move_choose_vmid_after(j, state->last_vmid, &x->vmid, err));
        state->last_vmid = x->vmid;
        return 0;
}

/* Fails if any node has a guest with that name or UUID. An offline node's guests count as it has published them. */
static int check_no_such_guest(Job *j, const NewGuest *x, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        AUTO(strlist_deinit) StrList managed = STRLIST_INIT;
        const Guest *found;

        TRY(job_inventory(j, &(InventoryQuery) { INVENTORY_ALL }, &guests, err));
        TRY(job_add_members_domains(j, false, &guests, err));
        found = inventory_find_named(&guests, x->uuid);
        if (!found)
                found = inventory_find_named(&guests, x->name);
        if (found && x->is_clone)
                return error_set_about(err, -EEXIST, ABOUT(.guest = found->id),
                                       MSG(CLONE_NAME_TAKEN, "guest %s exists on node '%s': choose another name"),
                                       found->id, found->node ?: x->core->node);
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
static int define(Job *j, NewGuest *x, bool is_dry_run, struct storaged_error *err)
{
        const bool is_original = str_eq(x->uuid, x->original->uuid);
        AUTO_JSON *args = JSON_OBJECT(
                J_STRING("name", x->name), J_STRING("uuid", x->uuid), J_VALUE("files", json_object_get(x->files)),
                J_VALUE("disks", json_object_get(x->targets)), J_VALUE("excluded", json_array()),
                J_BOOLEAN("autostart", is_original && x->original->has_autostart), J_BOOLEAN("dry-run", is_dry_run));
        AUTO_JSON *answer = NULL;

        VEC_EACH (slot, &x->original->excluded)
                json_array_append(json_get(args, "excluded"), json_string(*slot));
        TRY(check_no_such_guest(j, x, err));
        TRY(job_domain_call(j, "backup-define", NULL, args, &answer, err));
        if (is_dry_run)
                x->trial = TAKE(answer);
        else
                warn_of_host_resources(j, answer);
        return 0;
}

int job_new_guest_try(Job *j, NewGuest *x, struct storaged_error *err)
{
        json_object_object_foreach (x->space, storage, bytes) {
                (void) bytes;
                TRY(job_ceph_login_check(j, storage, err));
        }
        return define(j, x, true, err);
}

/* Lets QEMU's user open the new files. The guest exists by now, so a failure is only a warning. */
static void grant_disks(Job *j, const NewGuest *x)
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

/* Replaces the made-up paths of the targets. */
static int locate_volumes(Job *j, NewGuest *x, struct storaged_error *err)
{
        for (size_t i = 0; i < x->volids.n; i++) {
                AUTO_JSON *place = NULL;

                TRY(job_volume_by_id(j, (VolumeCall) { VOLUME_PATH }, x->volids.items[i], json_empty_object(), &place,
                                     err));
                JSON_SET(json_get(x->targets, x->original->disks.items[i].slot), J_STRING("to", x->volids.items[i]),
                         J_COPY("path", place));
        }
        return 0;
}

/* The lock keeps two nodes from defining the same guest at once. */
int job_new_guest_define(Job *j, NewGuest *x, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;

        TRY(locate_volumes(j, x, err));
        TRY(job_lock(j, DEFINE_LOCK, false, LOCK_WAIT_USEC, &lock, err));
        TRY(job_check_stop(j, err));
        job_undo(j);
        TRY(define(j, x, false, err));
        (void) fault_point("restore.defined");
        grant_disks(j, x);
        return 0;
}

/* --- choosing the volumes */

/* A qcow2 file stays one, so that the guest can have snapshots as before. Encrypted data is written back as it is. */
static const char *choose_format(const StorageConfig *s, const char *chosen, const ManifestDisk *disk)
{
        const bool is_chosen = chosen || storage_config_get(s, "format");
        const bool has_qcow2_files = storage_has_files(s) && (s->type->formats & STORAGED_FORMAT_QCOW2);

        if (disk->is_encrypted)
                return "raw";
        return !is_chosen && has_qcow2_files && str_eq(disk->format, "qcow2") ? "qcow2" : get_format(s, chosen);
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

/* Until a volume exists, its target has a made-up path, with which libvirt can already check the definition. */
static void plan_volume(NewGuest *x, const StorageConfig *s, const char *format, uint64_t bytes)
{
        const ManifestDisk *disk = &x->original->disks.items[x->volids.n];
        char token[STREAM_TOKEN_SIZE], name[DISK_NAME_SIZE], folder[16] = "";

        stream_make_token(token);
        AUTO(freep) char *label = xasprintf("%s-%.8s", disk->slot, token);
        name_make(&(NameSpec) { .format = format, .naming = s->type->naming, .vmid = x->vmid }, label, name);
        if (storage_has_files(s))
                (void) snprintf(folder, sizeof(folder), "%u/", x->vmid);
        AUTO(freep) char *volid = xasprintf("%s:%s%s", s->id, folder, name);
        AUTO(freep) char *path = xasprintf("/dev/storaged-restore/%s", name);

        strlist_append(&x->volids, volid);
        JSON_SET(x->space, J_UINT(s->id, json_get_uint(x->space, s->id, 0) + bytes));
        JSON_SET(x->targets,
                 J_VALUE(disk->slot,
                         JSON_OBJECT(J_STRING("to", volid), J_STRING("path", path), J_UINT("size", disk->size),
                                     J_STRING("format", disk->is_encrypted ? disk->format : format),
                                     J_IF(disk->is_encrypted, J_BOOL01("encrypted", true)))));
}

int new_guest_plan_copy(NewGuest *x, const char *storage, struct storaged_error *err)
{
        const ManifestDisk *disk = &x->original->disks.items[x->volids.n];
        const StorageConfig *s = core_find_usable(x->core, storage, err);

        if (!s)
                return err->code;
        if (disk->is_encrypted && !str_eq(disk->format, "raw") && !storage_has_files(s))
                return error_set_param(err, -EINVAL, "storage",
                                       MSG(ENCRYPTED_IMAGE_NEEDS_FILE,
                                           "disk %s is an encrypted image that grows: choose a directory or a share"),
                                       disk->slot);
        const char *format = choose_format(s, x->format, disk);
        plan_volume(x, s, format, count_space(s, format, disk));
        return 0;
}

int new_guest_plan_link(NewGuest *x, const char *storage, struct storaged_error *err)
{
        const ManifestDisk *disk = &x->original->disks.items[x->volids.n];
        const StorageConfig *s = core_find_usable(x->core, storage, err);

        if (!s)
                return err->code;
        /* The link is a qcow2 overlay, unless the storage itself shares the blocks of a raw template. */
        plan_volume(x, s, storage_has_files(s) ? "qcow2" : disk->format, 0);
        return 0;
}

int new_guest_check_space(const NewGuest *x, struct storaged_error *err)
{
        json_object_object_foreach (x->space, storage, bytes) {
                const StorageConfig *s = core_find_usable(x->core, storage, err);
                const uint64_t needed = json_object_get_uint64(bytes);

                if (!s)
                        return err->code;
                const StorageStatus *status = storage_get_status(x->core, s);
                if (status->total_bytes > 0 && needed > status->avail_bytes)
                        return error_set(err, -ENOSPC,
                                         MSG(RESTORE_NEEDS_SPACE,
                                             "the disks need %ju MiB, and storage '%s' has %ju MiB free: free some "
                                             "space, or choose another storage"),
                                         (uintmax_t) (needed >> 20), s->id, (uintmax_t) (status->avail_bytes >> 20));
        }
        return 0;
}

/* --- filling the volumes */

int job_new_guest_import(Job *j, const NewGuest *x, size_t disk, BackupCall *send, struct storaged_error *err)
{
        const char *volid = x->volids.items[disk];
        AUTO(backup_call_deinit) BackupCall import = { "import", volid, .limit = x->limit };

        job_log(j, "copying %s to '%s'", x->original->disks.items[disk].slot, volid);
        task_set_phase(job_get_task(j), "copying");
        TRY(job_backup_stream(j, send, &import, err));
        backup_announce_volume(x->core, volid);
        (void) fault_point("restore.imported");
        return 0;
}

int job_new_guest_verify(Job *j, const NewGuest *x, size_t disk, const char *checksum, struct storaged_error *err)
{
        const char *volid = x->volids.items[disk];
        AUTO(backup_call_deinit) BackupCall export = { "export", volid };
        AUTO(backup_call_deinit) BackupCall read = { "copy", volid, .limit = x->limit };
        AUTO(freep) char *storage = xstrndup(volid, strcspn(volid, ":"));

        task_set_phase(job_get_task(j), "verifying");
        TRY(job_backup_stream(j, &export, &read, err));
        const char *found = json_get_string(read.answer, "checksum") ?: "none";
        if (!str_eq(found, checksum))
                return error_set(err, -EBADMSG,
                                 MSG(COPY_HAS_CHECKSUM_INSTEAD,
                                     "the copy '%s' has checksum %s instead of %s: check storage '%s'"),
                                 volid, found, checksum, storage);
        job_log(j, "verified %s: checksum %s", x->original->disks.items[disk].slot, found);
        return 0;
}

/* --- telling the user */

json_object *new_guest_list_warnings(const NewGuest *x)
{
        const char *lacks = json_get_string(x->trial, "lacks");
        json_object *warnings = json_array();

        if (!lacks)
                return warnings;
        AUTO(freep)
        char *text = xasprintf(MSG(RESTORED_GUEST_WONT_START, "the guest will not start on this node yet: %s"), lacks);
        json_array_append(warnings, json_string(text));
        return warnings;
}

void job_new_guest_announce(Job *j, const NewGuest *x, const char *verb)
{
        const char *lacks = json_get_string(x->trial, "lacks");

        if (lacks)
                job_log(j, "warning: guest %s is defined, but can't start yet: %s", x->name, lacks);
        else
                job_log(j, "%s guest %s, which is stopped", verb, x->name);
}

json_object *new_guest_to_json(const NewGuest *x)
{
        json_object *disks = json_array();

        json_object_object_foreach (x->targets, slot, target)
                json_array_append(
                        disks, JSON_OBJECT(J_STRING("slot", slot), J_STRING("volid", json_get_string(target, "to"))));
        if (!x->trial)
                return JSON_OBJECT(J_VALUE("disks", disks));
        return JSON_OBJECT(J_STRING("name", x->name), J_STRING("uuid", x->uuid), J_VALUE("disks", disks),
                           J_COPY("lacks", x->trial));
}
