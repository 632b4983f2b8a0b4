/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides which multipath LUNs get devices for their partitions. A LUN may be a guest's whole disk, and the node's LVM
 * or md would activate what is in its partitions. So partitions get no devices unless the node may need them.
 *
 * A partition that already has a device counts as needed even if nothing has it open, because it may belong to a volume
 * group without active volumes.
 */
#include "multipath/partitions.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/str.h"
#include "common/sysfs.h"
#include "common/use.h"
#include "multipath/conf.h"
#include "wire/json-rows.h"
#include "wire/wwid.h"

typedef struct Earlier {
        Cfg *cfg;
        char wwid[WWID_SIZE];
} Earlier;

static void keep(Cfg *c, const char *wwid)
{
        for (size_t i = 0; i < c->n_wwids; i++)
                if (!c->maps_partitions[i])
                        c->maps_partitions[i] = wwid_is_same(c->wwids[i], wwid);
}

/*
 * Keeps the partition devices of each LUN that has them according to the present drop-in file. We can't decide anew,
 * because after a boot the LUN may not be there yet.
 */
static int keep_earlier(void *userdata, const char *section, const char *key, const char *value)
{
        Earlier *e = userdata;

        (void) section;
        if (str_eq(key, "wwid"))
                (void) snprintf(e->wwid, sizeof(e->wwid), "%s", value);
        else if (str_eq(key, "skip_kpartx") && str_eq(value, "no"))
                keep(e->cfg, e->wwid);
        return 0;
}

static int keep_mapped(void *cfg, int dir, const char *name, uint64_t inode)
{
        char path[64], uuid[512];
        const char *wwid;

        (void) inode;
        (void) snprintf(path, sizeof(path), "%.31s/dm/uuid", name);
        (void) sysfs_text(dir, path, uuid, sizeof(uuid));
        wwid = use_parse_partition_map(uuid);
        if (wwid)
                keep(cfg, wwid);
        return 0;
}

/*
 * Keeps the partitions of LUNs that the node uses through a single path, because the map replaces that path at the next
 * boot.
 */
static int keep_used(Act *a, Cfg *c)
{
        AUTO_JSON *all = NULL;
        int r = act_collect(a, NULL, false, &all);

        JSON_EACH (lun, json_get(all, "luns"))
                if (!*act_text(lun, "dm") &&
                    json_count_rows(json_get(lun, "holders")) + json_count_rows(json_get(lun, "mounts")) > 0)
                        keep(c, act_text(lun, "wwid"));
        return r;
}

int partitions_decide(Act *a, const char *drop_in, Cfg *c)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList of_storages = STRLIST_INIT;
        AUTO(closep) int sys = act_open_sys(a->host);

        c->maps_partitions = calloc(c->n_wwids + 1, sizeof(*c->maps_partitions));
        if (!c->maps_partitions ||
            strlist_split(&of_storages, storaged_config_get(a->args, "storage-luns") ?: "", ",") < 0)
                return -ENOMEM;
        for (size_t i = 0; i < of_storages.n; i++)
                keep(c, of_storages.items[i]);
        if (drop_in) /* ignore parse errors, because a damaged drop-in is about to be replaced */
                (void) conf_read(drop_in, strlen(drop_in), keep_earlier, &(Earlier) { c }, &ignored);
        (void) sysfs_each(sys, "block", keep_mapped, c); /* keep_used() reports an unreadable /sys */
        return keep_used(a, c);
}
