/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/move/old-file.h"

#include "core/job/record.h"
#include "modules/move/file.h"
#include "modules/move/parts.h"
#include "modules/move/record-kinds.h"
#include "wire/json-build.h"
#include "wire/traits.h"

/* 0 if it is unknown, or if it is that of a device, which a reboot changes. */
static uint64_t read_version(Job *j, const char *path)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(volume_stat_deinit) VolumeStat stat = { 0 };

        return path_is_device(path) || move_file_stat(j, path, &stat, &ignored) < 0 ? 0 : (uint64_t) stat.ctime;
}

/* On a shared storage, any node could start the old definition, and by any path. */
static int name_note(Job *j, const DiskRef *disk, const RecordKind **ret_kind, char **ret)
{
        const StorageConfig *s = disk->volid && volume_is_lease_only(job_get_core(j), disk->volid)
                                         ? move_find_storage(j, disk->volid, NULL)
                                         : NULL;
        const bool is_shared = s && s->is_shared;

        *ret_kind = is_shared ? &old_shared_file_record_kind : &old_file_record_kind;
        return record_name(is_shared ? disk->volid : disk->path, ret);
}

void old_file_note(Job *j, const DiskRef *disk, const char *guest, const char *to)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *o =
                json_with(TEXTS("guest", guest, "to", to), "seen", json_object_new_uint64(read_version(j, disk->path)));
        AUTO(freep) char *name = NULL;
        const RecordKind *kind;

        if (!o || name_note(j, disk, &kind, &name) < 0)
                (void) error_oom(&why);
        else
                (void) job_record_write(j, kind, name, o, NULL, &why);
        if (why.code < 0)
                job_log(j, "warning: %s", why.text);
}

static int check_disk(Job *j, const Guest *g, const DiskRef *disk, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const char *path = disk->path;
        AUTO(freep) char *name = NULL, *file = NULL;
        AUTO_JSON *o = NULL;
        const RecordKind *kind;

        if (name_note(j, disk, &kind, &name) < 0 || record_path(&job_get_core(j)->paths, kind, name, &file) < 0)
                return error_oom(err);
        /* A guest on local disks does not wait for the cluster directory. */
        (void) (kind == &old_file_record_kind ? record_load(&job_get_core(j)->paths, kind, name, &o, NULL)
                                              : job_record_read(j, kind, name, &o, &ignored));
        if (!o || !str_eq(json_get_string(o, "guest"), g->name) || json_get_uint(o, "seen", 0) != read_version(j, path))
                return 0;
        return error_set(err, -EINVAL,
                         "disk %s was moved to '%s' and is outdated: give the guest that volume, or delete %s to use "
                         "the old data",
                         path, json_get_string(o, "to"), file);
}

int old_file_check(Job *j, const Guest *g, struct storaged_error *err)
{
        int r = 0;

        GUEST_EACH_DISK_REF (n, g)
                if (r >= 0 && disk_ref_is_drive(n) && disk_ref_is_unshared(n) && path_is_local(n->path))
                        r = check_disk(j, g, n, err);
        return r;
}
