/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks the permissions for a single volume. Datastore.Allocate covers all volumes of a storage. A user without it
 * needs a privilege on the guest that owns the volume.
 */
#include "api/volume-permission.h"

#include <storaged/types.h>

#include "access/access.h"
#include "api/disk-owners.h"
#include "api/visible.h"
#include "base/try.h"

/*
 * Requires privileges on the storage and on the volume's guest. The error names the weakest privileges that would
 * suffice. A volume with the VMID 0 needs Datastore.Allocate.
 */
static int require_owner(const Request *r, Privileges on_storage, uint32_t vmid, Privileges on_guest,
                         struct storaged_error *err)
{
        const char *storage = request_get(r, "storage");
        char guest[16];

        if (vmid == 0 || access_may(r->core, r->user, PRIV_DATASTORE_ALLOCATE, "/storage", storage))
                return access_require(r->core, r->user, PRIV_DATASTORE_ALLOCATE, "/storage", storage, err);
        (void) snprintf(guest, sizeof(guest), "%u", vmid);
        TRY(access_require(r->core, r->user, on_storage, "/storage", storage, err));
        return access_require(r->core, r->user, on_guest, "/vms", guest, err);
}

static int require_backups(const Request *r, uint32_t vmid, struct storaged_error *err)
{
        return require_owner(r, PRIV_DATASTORE_ALLOCATE_SPACE, vmid, PRIV_VM_BACKUP, err);
}

int volume_permit_read(const Request *r, struct storaged_error *err)
{
        const char *volname = request_get_volname(r, err);
        uint32_t content, vmid;

        if (!volname)
                return -EINVAL;
        if (volume_is_visible(r, volname))
                return 0;
        volume_classify(r->core, request_get(r, "storage"), volname, &content, &vmid);
        if (content == STORAGED_CONTENT_BACKUP)
                return require_backups(r, vmid, err);
        if (disk_owners_get_right(r, request_get(r, "storage"), volname) == DISK_RIGHT_DENIED)
                vmid = 0;
        return require_owner(r, PRIV_DATASTORE_AUDIT, vmid, PRIV_VM_CONFIG_DISK, err);
}

int volume_permit_free(const Request *r, struct storaged_error *err)
{
        const char *volname = request_get_volname(r, err);
        uint32_t content, vmid;

        if (!volname)
                return -EINVAL;
        volume_classify(r->core, request_get(r, "storage"), volname, &content, &vmid);
        return require_backups(r, content == STORAGED_CONTENT_BACKUP ? vmid : 0, err);
}

int volume_permit_prune(const Request *r, struct storaged_error *err)
{
        return require_backups(r, (uint32_t) params_get_int(&r->params, "vmid", 0), err);
}
