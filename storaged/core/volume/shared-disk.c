/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Stores which volumes are shared disks, which guests on several nodes may use at once. This is not kept in
 * storage.cfg, because Proxmox VE drops unknown properties from that file.
 */
#include "core/volume/shared-disk.h"

#include <assert.h>
#include <errno.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "core/job/record.h"
#include "core/record-kinds.h"
#include "wire/json-literal.h"
#include "wire/json.h"

int shared_disk_get(const Paths *p, const char *volid, struct storaged_error *err)
{
        int r = record_exists(p, &shared_disk_record_kind, volid);

        return r < 0 ? error_set(err, r,
                                 "volume '%s': " MSG(CANNOT_READ_WHETHER_SHARED_DISK,
                                                     "can't read whether it is a shared disk: %s"),
                                 volid, fs_strerror(r))
                     : r;
}

int shared_disk_set(const Paths *p, const char *volid, bool is_shared, const Fence *fence, struct storaged_error *err)
{
        AUTO_JSON *o = json_empty_object();
        int r;

        assert(strchr(volid, ':'));
        JSON_SET(o, J_STRING("volume", volid));
        r = is_shared ? record_store(p, &shared_disk_record_kind, volid, o, fence, NULL)
                      : record_remove(p, &shared_disk_record_kind, volid, fence, NULL);
        return r < 0 ? error_set(err, r, "can't %s volume '%s': %s", is_shared ? "share" : "unshare", volid,
                                 fs_strerror(r))
                     : 0;
}

/*
 * Lists the shared disks. A damaged record still marks a shared disk, and is listed by its path instead of its volume
 * id.
 */
int shared_disk_list(const Paths *p, StrList *ret, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList disks = { 0 };
        int r = record_list(p, &shared_disk_record_kind, &disks, NULL);

        for (size_t i = 0; r >= 0 && i < disks.n; i++)
                strlist_append(ret, json_get_string(disks.items[i].data, "volume") ?: disks.items[i].path);
        strlist_sort(ret);
        return r < 0 ? error_set(err, r, MSG(CANNOT_LIST_SHARED_DISKS, "can't list the shared disks: %s"),
                                 fs_strerror(r))
                     : 0;
}
