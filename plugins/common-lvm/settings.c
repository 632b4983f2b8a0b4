/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Each setting of the host's LVM that affects storaged's commands is decided here. The host's lvm.conf applies to
 * everything else.
 */
#include "common-lvm/settings.h"

#include <unistd.h>

#include "base/str.h"
#include "common-lvm/lockd.h"

/*
 * Writes LVM's device settings.
 *
 * They let LVM see only the devices of the volume group, whichever devices the host's LVM may use. We can't use the
 * option --devices for that, because it would crash the library at its next command (2.03.16). If all devices are
 * device-mapper maps, LVM need not check every name below /dev.
 *
 * LVM's hints (its cached list of physical volumes) are never used, because another node may have added a LUN. For the
 * same reason, each node drops the hints of its own LVM when a group gets a LUN (host_lvm_forget_hints).
 *
 * LVM's discards are turned off for a shared group, because LVM would send them while it has the group locked. The
 * property on-volume-remove sends them without that lock.
 */
static void write_devices(FILE *f, const LvmCmd *c)
{
        (void) fputs("devices { hints=\"none\" obtain_device_list_from_udev=0 preferred_names=[\"^" LVM_MAPPER "\"] "
                     "scan_lvs=0 use_devicesfile=0",
                     f);
        if (c->filter)
                (void) fprintf(f, " filter=[%s]", c->filter);
        if (c->is_mapped)
                (void) fputs(" scan=[\"" LVM_MAPPER "\"]", f);
        if (c->pin.is_shared || c->keeps_data)
                (void) fputs(" issue_discards=0", f);
        (void) fputs(" } ", f);
}

/*
 * Writes LVM's settings for metadata backups. Each change leaves a backup, and each removal an archive, unless the host
 * has turned them off. Other changes are not archived: thin disks would add a file for each extension, and would stop
 * growing when the root disk is full.
 */
static void write_backup(FILE *f, const LvmCmd *c, const char *command, enum lvm_access kind)
{
        const bool is_removal = c->is_removing || str_skip(command, "lvremove ") || str_skip(command, "vgreduce ") ||
                                str_skip(command, "vgremove ");

        if (kind == LVM_READS)
                (void) fputs("backup { backup=0 archive=0 } ", f);
        else if (!is_removal)
                (void) fputs("backup { archive=0 } ", f);
}

/*
 * Writes LVM's activation settings. While we hold the cluster-wide lock for metadata changes, LVM is told not to wait
 * for udev. Instead, lvm_create(), lvm_remove() and lvm_rename_lv() wait after they have released that lock.
 *
 * A conversion to sanlock has to wait, because it creates the volume with the leases, and opens it at once. No volume
 * of the group is active then, so no guest waits for the lock.
 */
static void write_activation(FILE *f, const char *command, enum lvm_access kind)
{
        const bool waits_for_udev = kind != LVM_WRITES_LOCKED || strstr(command, "--locktype sanlock");

        (void) fprintf(f, "activation { monitoring=0%s } ", waits_for_udev ? "" : " udev_sync=0");
}

/*
 * Writes LVM's global settings. A new group gets no system ID, because an ID would keep all other nodes from using it.
 */
static void write_global(FILE *f, const LvmCmd *c, const char *command)
{
        (void) fprintf(f, "global { use_lvmlockd=%d%s } ", !c->is_unlocked && access(LOCKD_SOCKET, F_OK) == 0,
                       str_skip(command, "vgcreate ") ? " system_id_source=\"none\"" : "");
        if (c->host_id)
                (void) fprintf(f, "local { host_id=%u } ", c->host_id);
}

void settings_write(FILE *f, const LvmCmd *c, const char *command, enum lvm_access kind)
{
        (void) fputs(" --config '", f);
        write_devices(f, c);
        write_backup(f, c, command, kind);
        write_activation(f, command, kind);
        write_global(f, c, command);
        (void) fputs("report { time_format=\"%s\" list_item_separator=\",\" }'", f);
}
