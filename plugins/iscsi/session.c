/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "iscsi/session.h"

#include <fcntl.h>

#include "base/alloc.h"
#include "common-san/luns.h"
#include "common/sysfs.h"
#include "common/vpd.h"
#include "iscsi/settings.h"

#define VALUE_MAX 512

typedef struct Walk {
        const Target *target;
        Sessions *sessions;
        Disks *disks;
        Disk disk;
} Walk;

void session_name_iface(const Target *t, const Portal *p, char ret[static IFACE_MAX])
{
        (void) snprintf(ret, IFACE_MAX, "%s%.32s-%08x", t->lun_owner ? SYSFS_MANUAL_IFACE : "storaged-", t->storage,
                        target_hash(t, p->text));
}

/* Reads a session's sysfs attribute into `buf`, and returns `buf`. An unset attribute gives "". */
static const char *get(const Target *t, const Session *s, const char *attribute, char buf[static VALUE_MAX])
{
        char path[128];

        (void) snprintf(path, sizeof(path), "class/iscsi_session/%s/%s", s->name, attribute);
        (void) sysfs_text(t->sys, path, buf, VALUE_MAX);
        if (str_eq(buf, "(null)"))
                buf[0] = '\0';
        return buf;
}

static bool read_portal(const Target *t, Session *s, const char *prefix)
{
        const char *id = s->name + strlen("session");
        char path[128], address[PORTAL_HOST_MAX];

        (void) snprintf(path, sizeof(path), "class/iscsi_connection/connection%s:0/%saddress", id, prefix);
        (void) sysfs_text(t->sys, path, address, sizeof(address));
        (void) snprintf(path, sizeof(path), "class/iscsi_connection/connection%s:0/%sport", id, prefix);
        return portal_parse(address, (unsigned) sysfs_number(t->sys, path, 0), &s->portal) == 0;
}

static int on_session(void *userdata, int dir, const char *name, uint64_t inode)
{
        const Walk *w = userdata;
        const Target *t = w->target;
        char value[VALUE_MAX], iface[IFACE_MAX];
        Session s = { .is_new = session_entry_is_new(t, dir, name) };

        (void) inode;
        (void) snprintf(s.name, sizeof(s.name), "%.31s", name);
        /*
         * Identify the portal by the session's persistent_* attributes, which have its address from before any
         * redirection.
         */
        if (strcasecmp(get(t, &s, "targetname", value), t->name) != 0 || !read_portal(t, &s, "persistent_"))
                return 0;
        if (s.portal.is_name)
                (void) read_portal(t, &s, "");
        session_name_iface(t, &s.portal, iface);
        s.is_ours = str_eq(get(t, &s, "ifacename", value), iface);
        s.is_live = str_eq(get(t, &s, "state", value), "LOGGED_IN");
        VEC_APPEND(w->sessions, s);
        return 0;
}

int session_list(const Target *t, Sessions *ret)
{
        return sysfs_each(t->sys, "class/iscsi_session", on_session, &(Walk) { t, .sessions = ret });
}

bool session_is_outdated(const Target *t, const Session *s)
{
        char value[VALUE_MAX];
        Chap chap;

        if (settings_get_chap(t, CHAP_SESSION, &chap, NULL) < 0)
                return false;
        for (size_t i = 0; i < N_CHAP_PARTS; i++)
                if (!str_eq(get(t, s, chap_keys[i], value), chap.parts[i]))
                        return true;
        return false;
}

unsigned long session_get_timeout(const Target *t, const Session *s)
{
        char value[VALUE_MAX];

        return strtoul(get(t, s, "recovery_tmo", value), NULL, 10);
}

/* --- finding a session's disks in sysfs, at SESSION/device/targetH:C:T/H:C:T:L/block/sdX */

static int on_block(void *userdata, int dir, const char *name, uint64_t inode)
{
        Walk *w = userdata;

        (void) dir, (void) inode;
        luns_add_disk(w->target, name, &w->disk, w->disks);
        return 0;
}

static bool read_identity(int device, VpdIdentity *ret)
{
        char vendor[16], model[48];
        uint8_t page[4096];
        int n = sysfs_bytes(device, "vpd_pg83", page, sizeof(page));

        (void) sysfs_text(device, "vendor", vendor, sizeof(vendor));
        (void) sysfs_text(device, "model", model, sizeof(model));
        return n > 0 && vpd_parse_page(page, (size_t) n, vendor, model, ret) == 0 && vpd_wwid_is_valid(ret->wwid);
}

/*
 * Returns true if volumes are named after their multipath maps, as Proxmox VE names them. On nodes without Proxmox VE,
 * a storage setting must not change the names, because the lease that records which node uses a volume refers to it by
 * name.
 */
static bool is_named_by_map(const Target *t)
{
        return str_eq(target_get(t, "managed-multipath"), "1") && target_has_pve_module(t, PVE_MULTIPATH_MODULE);
}

/* Adds the disk of a SCSI device. A disk without a WWID is not a volume, but is listed because it may be in use. */
static int on_device(void *userdata, int dir, const char *name, uint64_t inode)
{
        AUTO(closep) int device = -EBADF;
        unsigned channel, id, lun;
        VpdIdentity identity = { 0 };
        Walk *w = userdata;
        int r;

        (void) inode;
        if (sscanf(name, "%*u:%u:%u:%u", &channel, &id, &lun) != 3)
                return 0;
        device = openat(dir, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        w->disk = (Disk) { 0 };
        if (device >= 0 && read_identity(device, &identity)) {
                (void) snprintf(w->disk.volname, sizeof(w->disk.volname), "%u.%u.%u.scsi-%.200s", channel, id, lun,
                                identity.wwid);
                (void) snprintf(w->disk.link, sizeof(w->disk.link), "/dev/disk/by-id/scsi-%s", identity.wwid);
        }
        if (w->disk.volname[0] && is_named_by_map(w->target))
                (void) snprintf(w->disk.volname, sizeof(w->disk.volname), "%u.%u.%u.dm-uuid-mpath-%.200s", channel, id,
                                lun, identity.wwid);
        r = device < 0 ? -errno : sysfs_each(device, "block", on_block, w);
        return r == -ENOENT ? 0 : r;
}

static int on_scsi_target(void *userdata, int dir, const char *name, uint64_t inode)
{
        (void) inode;
        return str_skip(name, "target") ? sysfs_each(dir, name, on_device, userdata) : 0;
}

int session_list_disks(const Target *t, const Session *s, Disks *ret)
{
        char path[128];

        (void) snprintf(path, sizeof(path), "class/iscsi_session/%s/device", s->name);
        return sysfs_each(t->sys, path, on_scsi_target, &(Walk) { t, .disks = ret });
}
