/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/move/old-file.h"

#include "base/alloc.h"
#include "base/try.h"
#include "core/job/record.h"
#include "modules/move/file.h"
#include "modules/move/parts.h"
#include "modules/move/record-kinds.h"
#include "wire/json-literal.h"
#include "wire/traits.h"

/* Returns the file's ctime. Returns 0 if the ctime is unknown, and for a device, whose ctime changes with a reboot. */
static uint64_t read_version(Job *j, const char *path)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(volume_stat_deinit) VolumeStat stat = { 0 };

        return path_is_device(path) || move_file_stat(j, path, &stat, &ignored) < 0 ? 0 : (uint64_t) stat.ctime;
}

/*
 * Chooses the kind and name of the record which says that a guest has moved away from a file. A file on a shared
 * storage gets a cluster-wide record under its volume id, because any node could start the guest's old definition, and
 * could reach the file by any path.
 */
static void choose_record(Job *j, const DiskRef *disk, const RecordKind **ret_kind, char **ret)
{
        const StorageConfig *s = disk->volid && volume_is_lease_only(job_get_core(j), disk->volid)
                                         ? move_find_storage(j, disk->volid, NULL)
                                         : NULL;
        const bool is_shared = s && s->is_shared;

        *ret_kind = is_shared ? &old_shared_file_record_kind : &old_file_record_kind;
        alloc_check(record_name(is_shared ? disk->volid : disk->path, ret) >= 0);
}

void old_file_note(Job *j, const DiskRef *disk, const char *guest, const char *to)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const uint64_t version = read_version(j, disk->path);
        AUTO_JSON *o = JSON_OBJECT(J_STRING("guest", guest), J_STRING("to", to), J_UINT("seen", version));
        AUTO(freep) char *name = NULL;
        const RecordKind *kind;

        choose_record(j, disk, &kind, &name);
        if (job_record_write(j, kind, name, o, NULL, &why) < 0)
                job_log(j, "warning: %s", why.text);
}

static int check_disk(Job *j, const Guest *g, const DiskRef *disk, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const char *path = disk->path;
        AUTO(freep) char *name = NULL, *file = NULL;
        AUTO_JSON *o = NULL;
        const RecordKind *kind;

        choose_record(j, disk, &kind, &name);
        if (record_path(&job_get_core(j)->paths, kind, name, &file) < 0)
                return error_oom(err);
        /* Read a local record directly, so that a guest on local disks does not wait for the cluster directory. */
        if (kind == &old_file_record_kind)
                (void) record_load(&job_get_core(j)->paths, kind, name, &o, NULL);
        else
                (void) job_record_read(j, kind, name, &o, &ignored);
        if (!o || !str_eq(json_get_string(o, "guest"), g->name) || json_get_uint(o, "seen", 0) != read_version(j, path))
                return 0;
        return error_set(err, -EINVAL,
                         MSG(DISK_MOVED_OUTDATED, "disk %s was moved to '%s' and is outdated: give the guest that "
                                                  "volume, or delete %s to use the old data"),
                         path, json_get_string(o, "to"), file);
}

int old_file_check(Job *j, const Guest *g, struct storaged_error *err)
{
        GUEST_EACH_DISK_REF (n, g)
                if (disk_ref_is_drive(n) && disk_ref_is_unshared(n) && path_is_local(n->path))
                        TRY(check_disk(j, g, n, err));
        return 0;
}
