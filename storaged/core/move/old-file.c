/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/move/old-file.h"

#include "core/job/record.h"
#include "core/move/file.h"
#include "wire/json-build.h"
#include "wire/traits.h"

/* 0 if it is unknown, or if it is that of a device, which a reboot changes. */
static uint64_t read_version(Job *j, const char *path)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(volume_stat_deinit) VolumeStat stat = { 0 };

        return path_is_device(path) || move_file_stat(j, path, &stat, &ignored) < 0 ? 0 : (uint64_t) stat.ctime;
}

void old_file_note(Job *j, const char *path, const Guest *g, const char *volid)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *o =
                json_with(TEXTS("guest", g->name, "to", volid), "seen", json_object_new_uint64(read_version(j, path)));
        AUTO(freep) char *name = NULL;

        if (!o || record_name(path, &name) < 0)
                (void) error_oom(&why);
        else
                (void) record_store(&job_get_core(j)->paths, RECORD_OLD_FILE, name, o, FENCE_NONE, &why);
        if (why.code < 0)
                job_log(j, "warning: %s", why.text);
}

static int check_disk(Job *j, const Guest *g, const char *path, struct storaged_error *err)
{
        const Paths *paths = &job_get_core(j)->paths;
        AUTO(freep) char *name = NULL, *file = NULL;
        AUTO_JSON *o = NULL;

        if (record_name(path, &name) < 0 || record_path(paths, RECORD_OLD_FILE, name, &file) < 0)
                return error_oom(err);
        if (record_load(paths, RECORD_OLD_FILE, name, &o, NULL) < 0 || !o ||
            !str_eq(json_get_string(o, "guest"), g->name) || json_get_uint(o, "seen", 0) != read_version(j, path))
                return 0;
        return error_set(err, -EINVAL,
                         "disk %s was moved to '%s' and is outdated: give the guest that volume, or delete %s to use "
                         "the old data",
                         path, json_get_string(o, "to"), file);
}

int old_file_check(Job *j, const Guest *g, struct storaged_error *err)
{
        int r = 0;

        GUEST_EACH_NEED (n, g)
                if (r >= 0 && need_is_drive(n) && need_is_unshared(n) && path_is_local(n->path))
                        r = check_disk(j, g, n->path, err);
        return r;
}
