/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The records of shared disks. They are not in storage.cfg, where Proxmox VE would drop what it does not know. */
#include "core/volume/shared-disk.h"

#include <errno.h>

#include "base/fs.h"
#include "core/job/record.h"
#include "wire/json.h"

#define SHARED_DISK_DIRECTORY "%s/storaged/shared-disks" /* below priv */

int shared_disk_path(const Paths *p, const char *volid, char **ret)
{
        AUTO(freep) char *id = NULL, *name = NULL;
        int r = volid_canonical(volid, &id);

        if (r >= 0)
                r = record_name(id, &name);
        return r < 0 ? r : str_printf(ret, SHARED_DISK_DIRECTORY "/%s.json", p->priv, name);
}

int shared_disk_get(const Paths *p, const char *volid, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        int r = shared_disk_path(p, volid, &path);

        if (r >= 0)
                r = fs_exists(path);
        return r < 0 ? error_set(err, r, "volume '%s': can't read whether it is a shared disk: %s", volid,
                                 fs_strerror(r))
                     : r;
}

int shared_disk_set(const Paths *p, const char *volid, bool is_shared, const Fence *fence, struct storaged_error *err)
{
        AUTO_JSON *o = json_object_new_object();
        AUTO(freep) char *path = NULL;
        int r = shared_disk_path(p, volid, &path);

        if (r >= 0)
                r = json_add_string(o, "volume", volid);
        if (r >= 0)
                r = is_shared ? record_write(path, o, fence) : fs_unlink_fenced(path, fence);
        return r < 0 ? error_set(err, r, "can't %s volume '%s': %s", is_shared ? "share" : "unshare", volid,
                                 fs_strerror(r))
                     : 0;
}

/* A damaged record counts too, so it is listed by its path. */
static int list_one(const char *dir, const char *name, StrList *ret)
{
        AUTO(freep) char *path = NULL;
        AUTO_JSON *o = NULL;
        int r = str_printf(&path, "%s/%s", dir, name);

        if (r >= 0)
                r = record_read(path, &o);
        if (r < 0 && r != -EBADMSG)
                return r == -ENOENT ? 0 : r;
        return strlist_adds(ret, json_get_string(o, "volume") ?: path);
}

int shared_disk_list(const Paths *p, StrList *ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        AUTO(freep) char *dir = NULL;
        int r = str_printf(&dir, SHARED_DISK_DIRECTORY, p->priv);

        if (r >= 0)
                r = fs_list_dir(dir, &names);
        if (r == -ENOENT || r == -ENOTDIR)
                return 0;
        for (size_t i = 0; r >= 0 && i < names.n; i++)
                if (str_ends_with(names.items[i], ".json"))
                        r = list_one(dir, names.items[i], ret);
        strlist_sort(ret);
        return r < 0 ? error_set(err, r, "can't list the shared disks: %s", fs_strerror(r)) : 0;
}
