/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "api/disk-owners.h"

#include "wire/json.h"
#include "wire/volname.h"

enum disk_right disk_owners_get_right(const Request *r, const char *storage, const char *volname)
{
        AUTO(freep) char *volid = NULL;

        if (!r->disk_rights || !volname)
                return DISK_RIGHT_NONE;
        if (str_printf(&volid, "%s:%s", storage, volname_canonical(volname)) < 0)
                return DISK_RIGHT_DENIED;
        return (enum disk_right) json_get_uint(r->disk_rights, volid, DISK_RIGHT_NONE);
}
