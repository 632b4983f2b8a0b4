/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "zfs/node.h"

#include "base/try.h"
#include "common-san/dirs.h"
#include "common/text.h"

#define MARKS "/run/storaged/guest-luns"
#define SETTINGS "/etc/multipath/conf.d"

static int write_file(const char *dir, const char *name, const char *text, STORAGED_ERR)
{
        int r = dirs_make(dir, 0755);

        if (r == 0)
                r = text_write(ZFS_WORD("%s/%s", dir, name), text);
        return r < 0 ? error_set(err, r, "can't create %s/%s: %s", dir, name, strerror(-r)) : 0;
}

int node_mark_lun(const char *wwid, STORAGED_ERR)
{
        return write_file(MARKS, wwid, "", err);
}

void node_unmark_lun(const char *wwid)
{
        (void) unlink(ZFS_WORD(MARKS "/%s", wwid));
}

/*
 * Builds the multipath settings for the storage's LUNs. They are needed because by default multipath waits only a
 * minute for an LIO target, which is less than a server needs to reboot.
 *
 * The settings select the LUNs by their SCSI product name, which LIO takes from the first 15 characters of the
 * backstore's name. So they don't affect other LUNs.
 */
static ZfsWord make_settings(const Zfs *z)
{
        ZfsWord name = zfs_word("%s", z->dataset);

        for (char *slash; (slash = strchr(name.text, '/'));)
                *slash = '-';
        return zfs_word(
                "# Written by storaged; see storaged-zfs(7).\n"
                "devices {\n\tdevice {\n\t\tvendor \"^LIO-ORG\"\n\t\tproduct \"^(%.15s|%.15s|vm-[0-9]+-disk)\"\n"
                "\t\tno_path_retry 180\n\t\trecheck_wwid yes\n\t}\n}\n",
                ZFS_WORD("%s-vm-", name.text), ZFS_WORD("%s-base-", name.text));
}

int node_configure_multipath(const Zfs *z, bool is_wanted, STORAGED_ERR)
{
        ZfsWord name = zfs_word("storaged-zfs-%s.conf", z->storage), settings = make_settings(z);
        AUTO(freep) char *old = NULL;

        (void) text_read(ZFS_WORD(SETTINGS "/%s", name.text), sizeof(settings), &old);
        if (z->host->root[0] || (is_wanted ? str_eq(old, settings.text) : !old))
                return 0;
        TRY(write_file(SETTINGS, name.text, is_wanted ? settings.text : NULL, err));
        if (is_wanted)
                (void) zfs_exec(ZFS_ARGS("multipathd", "reconfigure"), NULL, NULL); /* multipathd is optional */
        return 0;
}
