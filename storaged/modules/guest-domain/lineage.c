/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-domain/lineage.h"

static bool is_own_disk(const DiskRef *n)
{
        return disk_ref_is_drive(n) && disk_ref_is_unshared(n);
}

static bool has_own_disk(const Guest *g)
{
        GUEST_EACH_DISK_REF (n, g)
                if (is_own_disk(n))
                        return true;
        return false;
}

static bool has_image(const Guest *g, const DiskRef *disk)
{
        GUEST_EACH_DISK_REF (n, g) {
                if (disk->path && str_eq(n->path, disk->path))
                        return true;
                if (disk->volid && (disk_ref_has_id(n, disk->volid) || file_has_same_stem(n->volid, disk->volid)))
                        return true;
        }
        return false;
}

static bool has_disk_of(const Guest *g, const Guest *other)
{
        GUEST_EACH_DISK_REF (disk, other)
                if (is_own_disk(disk) && has_image(g, disk))
                        return true;
        return false;
}

bool lineage_is_shared(const Guest *a, const Guest *b)
{
        if (!has_own_disk(a) && !has_own_disk(b))
                return true;
        return has_disk_of(a, b) || has_disk_of(b, a);
}
