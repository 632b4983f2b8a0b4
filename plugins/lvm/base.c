/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The property `base` names the LUN of the volume group as a volume of another storage: "STORE:WWID" for type
 * multipath, "STORE:0.0.1.scsi-WWID" for iscsi. If the group is on another LUN, for example on a copy of it, we refuse
 * to use it before anything is written.
 */
#include <ctype.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common-lvm/disk.h"
#include "lvm/lvm.h"
#include "wire/wwid.h"

const char *base_wwid(const char *base)
{
        const char *wwid = wwid_in_volid(base);
        size_t n = strlen(wwid);

        if (n < 8 || n >= WWID_SIZE)
                return NULL;
        for (const char *p = wwid; *p; p++)
                if (!isgraph((unsigned char) *p) || *p == '/')
                        return NULL;
        return wwid;
}

/* The WWID without the digit for its type, which a spelling may leave open. */
static void bare_number(const char *wwid, char ret[static WWID_SIZE])
{
        char typed[WWID_SIZE];
        size_t n;

        (void) snprintf(typed, sizeof(typed), "naa.%.250s", wwid);
        if (wwid_read(wwid, ret, NULL) < 0 && wwid_read(typed, ret, NULL) < 0)
                (void) snprintf(ret, WWID_SIZE, "%s", wwid);
        n = strlen(ret);
        if ((n == 17 || n == 33) && (ret[0] == '2' || ret[0] == '3') && strspn(ret, "0123456789abcdef") == n)
                memmove(ret, ret + 1, n);
}

static bool is_same_lun(const char *a, const char *b)
{
        char x[WWID_SIZE], y[WWID_SIZE];

        bare_number(a, x);
        bare_number(b, y);
        return strcasecmp(x, y) == 0;
}

/* Proxmox VE takes any link in /dev/disk/by-id, often "scsi-SVENDOR_MODEL_SERIAL". */
static bool is_linked_as(const char *wwid, const char *name)
{
        char link[WWID_SIZE + 32], lun[WWID_SIZE];

        (void) snprintf(link, sizeof(link), "/dev/disk/by-id/scsi-%s", name);
        disk_get_lun(link, lun);
        return is_same_lun(wwid, lun);
}

int lvm_check_base(Lvm *l, const char *base, struct storaged_error *err)
{
        const char *wanted = base_wwid(base);
        char found[400] = "";
        size_t n = 0;

        if (!wanted)
                return error_set_param(err, -EINVAL, "base",
                                       "storage \"%s\": " MSG(BASE_NOT_LUN,
                                                              "base '%.80s' is not a LUN: use STORAGE:WWID, with a "
                                                              "storage of type multipath or iscsi"),
                                       l->storage, base);
        for (size_t i = 0; i < l->state.n_pvs; i++) {
                const char *wwid = l->state.pvs[i].lun;
                bool is_lun = wwid[0] != '\0';

                if (is_lun && (is_same_lun(wwid, wanted) || is_linked_as(wwid, wanted)))
                        return 0;
                if (n < sizeof(found))
                        n += (size_t) snprintf(found + n, sizeof(found) - n, "%s%s", i ? ", " : "",
                                               is_lun ? wwid : l->state.pvs[i].device);
        }
        return error_set_param(
                err, -EINVAL, "base",
                "storage \"%s\": " MSG(VG_NOT_LUN_PROPERTY_BASE_SAYS,
                                       "volume group \"%s\" is on %s, not on LUN %s, as the property base says"),
                l->storage, l->vg, found[0] ? found : MSG(DEVICE_MISSING_NODE, "a device that is missing on this node"),
                wanted);
}
