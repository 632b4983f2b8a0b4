/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lvm/reach.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <storaged/cleanup.h>

#include "base/alloc.h"
#include "base/str.h"
#include "base/try.h"
#include "common/sysfs.h"
#include "wire/json-literal.h"
#include "wire/json.h"

#define DEPTH_MAX 8

/* --- finding out whether a device is attached through a SAN */

static bool is_on_san(const char *path, unsigned depth);

static bool is_fabrics_controller(int dir, const char *controller)
{
        char name[PATH_MAX], transport[16] = "";

        (void) snprintf(name, sizeof(name), "%s/transport", controller);
        (void) sysfs_text(dir, name, transport, sizeof(transport));
        return str_eq(transport, "tcp") || str_eq(transport, "rdma") || str_eq(transport, "fc");
}

static int note_fabrics_controller(void *is_found, int dir, const char *name, uint64_t inode)
{
        (void) inode;
        *(bool *) is_found |= is_fabrics_controller(dir, name);
        return 0;
}

/*
 * Whether an NVMe namespace is attached over a fabric. Its sysfs link "device" is its controller, or with the kernel's
 * multipathing the subsystem that contains the controllers.
 */
static bool is_nvme_over_fabrics(int disk)
{
        bool is_found = is_fabrics_controller(disk, "device");

        (void) sysfs_each(disk, "device", note_fabrics_controller, &is_found);
        return is_found;
}

typedef struct Slaves {
        const char *parent;
        unsigned depth;
        size_t n, n_on_san;
} Slaves;

static int count_slave(void *userdata, int dir, const char *name, uint64_t inode)
{
        AUTO(freep) char *path = NULL;
        Slaves *slaves = userdata;

        (void) dir, (void) inode;
        slaves->n++;
        path = xasprintf("%s/slaves/%s", slaves->parent, name);
        if (is_on_san(path, slaves->depth + 1))
                slaves->n_on_san++;
        return 0;
}

/*
 * Whether the device with that sysfs directory is on a SAN. A SAS array can't be told from a disk inside the node by
 * its transport, so any disk with several paths counts as being on a SAN.
 */
static bool is_on_san(const char *path, unsigned depth)
{
        AUTO(freep) char *place = depth < DEPTH_MAX ? realpath(path, NULL) : NULL;
        AUTO(closep) int dir = place ? open(place, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -EBADF;
        Slaves slaves = { .parent = place, .depth = depth };
        char uuid[DM_UUID_MAX] = "";

        if (dir < 0)
                return false;
        if (sysfs_number(dir, "partition", 0) > 0) {
                *strrchr(place, '/') = '\0';
                return is_on_san(place, depth + 1);
        }
        (void) sysfs_each(dir, "slaves", count_slave, &slaves);
        (void) sysfs_text(dir, "dm/uuid", uuid, sizeof(uuid));
        if (str_skip(uuid, "mpath-") && slaves.n > 1)
                return true;
        if (slaves.n > 0)
                return slaves.n_on_san == slaves.n;
        /*
         * Recognize the transport by the sysfs path, which has a remote port for Fibre Channel, and a session for
         * iSCSI.
         */
        return strstr(place, "/rport-") || strstr(place, "/session") || is_nvme_over_fabrics(dir);
}

static bool is_device_on_san(const char *device)
{
        struct stat st;
        char path[64];

        if (stat(device, &st) < 0 || !S_ISBLK(st.st_mode))
                return false;
        (void) snprintf(path, sizeof(path), "/sys/dev/block/%u:%u", major(st.st_rdev), minor(st.st_rdev));
        return is_on_san(path, 0);
}

/* --- finding out whether other nodes can reach the volume group */

static int is_root_device(void *root, const char *lv, const DmDevice *d)
{
        (void) lv;
        return makedev(d->major, d->minor) == ((const struct stat *) root)->st_dev;
}

/*
 * Returns whether this node's root file system is in the volume group. Such a group is not shared even if it is on a
 * SAN: each node that boots from the SAN has its own group of that name.
 */
static bool has_root_file_system(const char *name, const Vg *v)
{
        struct stat root;

        return dm_is_present() && stat("/", &root) == 0 && dm_each(name, v->uuid, is_root_device, &root, NULL) > 0;
}

static bool is_group_on_san(const char *name, const Vg *v)
{
        for (const VgPv *pv = v->pvs; pv < v->pvs + v->n_pvs; pv++)
                if (!pv->is_missing && !is_device_on_san(pv->device))
                        return false;
        return v->n_pvs > v->n_missing && !has_root_file_system(name, v);
}

static int add_luns(const Vg *v, json_object *answer)
{
        AUTO(strlist_deinit) StrList luns = STRLIST_INIT;
        AUTO(freep) char *joined = NULL;

        for (const VgPv *pv = v->pvs; pv < v->pvs + v->n_pvs; pv++) {
                if (!pv->lun[0])
                        return 0;
                strlist_append(&luns, pv->lun);
        }
        strlist_sort(&luns);
        joined = strlist_join(&luns, ",");
        if (!joined)
                return -ENOMEM;
        JSON_SET(answer, J_STRING("luns", joined));
        return 0;
}

int reach_describe(const char *name, const Vg *v, json_object *answer)
{
        TRY(add_luns(v, answer));
        JSON_SET(answer, J_BOOL01("san", is_group_on_san(name, v)));
        return 0;
}
