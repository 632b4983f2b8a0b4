/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Storage type multipath: LUNs of a SAN as raw volumes named by WWID. LUNs are created and removed on the array, not
 * here. They are used as a whole, mostly as the `base` of a volume group. A volume exists if its map exists. This
 * plugin also has the actions on LUNs (actions.h), which need no storage.
 */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/message.h"
#include "multipath/actions.h"

typedef struct Store {
        const struct storaged_host *host;
} Store;

static int store_start(const struct storaged_host *host, const struct storaged_config *config, void **ret_self,
                       STORAGED_ERR)
{
        Store *s = calloc(1, sizeof(*s));

        (void) config;
        (void) err;
        if (!s)
                return -ENOMEM;
        s->host = host;
        *ret_self = s;
        return 0;
}

static void store_stop(void *self)
{
        free(self);
}

static int store_activate(void *self, STORAGED_ERR)
{
        (void) self;
        (void) err;
        return 0;
}

/*
 * Calls fn for each LUN with a map; all others don't belong to this storage. `status` (may be NULL) gets the state of
 * multipathd.
 */
static int each_lun(const Store *s, int (*fn)(void *userdata, json_object *lun), void *userdata,
                    struct storaged_status *status, STORAGED_ERR)
{
        Act a = { .host = s->host, .err = err };
        json_object *luns = NULL, *v = NULL;
        AUTO_JSON *all = NULL;
        int r = act_collect(&a, NULL, false, &all);

        if (r < 0)
                return r;
        v = json_get(all, "multipathd");
        if (status && v) {
                status->is_active = !json_get_int(v, "absent", 0); /* while it is busy, its maps work */
                (void) snprintf(status->reason, sizeof(status->reason), "%s", act_text(v, "error"));
        }
        luns = json_get(all, "luns");
        for (size_t i = 0; r == 0 && i < json_object_array_length(luns); i++)
                if (json_get(json_object_array_get_idx(luns, i), "dm"))
                        r = fn(userdata, json_object_array_get_idx(luns, i));
        return r;
}

static int add_size(void *userdata, json_object *lun)
{
        *(uint64_t *) userdata += json_get_uint(lun, "size", 0);
        return 0;
}

static int store_status(void *self, struct storaged_status *ret, STORAGED_ERR)
{
        uint64_t total = 0;
        int r = each_lun(self, add_size, &total, ret, err);

        if (r < 0)
                return r;
        ret->total_bytes = ret->used_bytes = total;
        return 0;
}

typedef struct Listing {
        storaged_volume_fn fn;
        void *userdata;
        const char *only;
        bool is_found;
} Listing;

static int give_row(void *userdata, json_object *lun)
{
        Listing *l = userdata;
        struct storaged_volume row = { .size = sizeof(row),
                                       .content = STORAGED_CONTENT_IMAGES,
                                       .volname = act_text(lun, "wwid"),
                                       .format = "raw",
                                       .bytes = json_get_uint(lun, "size", 0),
                                       .used_bytes = STORAGED_SIZE_UNKNOWN };

        if (l->only && strcmp(l->only, row.volname) != 0)
                return 0;
        l->is_found = true;
        return l->fn(l->userdata, &row);
}

static int store_list(void *self, const struct storaged_list_filter *filter, storaged_volume_fn fn, void *userdata,
                      STORAGED_ERR)
{
        Listing l = { .fn = fn, .userdata = userdata };

        if (!(filter->contents & STORAGED_CONTENT_IMAGES) || filter->vmid != 0)
                return 0;
        return each_lun(self, give_row, &l, NULL, err);
}

static int store_stat(void *self, STORAGED_VOL, storaged_volume_fn fn, void *userdata, STORAGED_ERR)
{
        Listing l = { .fn = fn, .userdata = userdata, .only = vol->name };
        int r = each_lun(self, give_row, &l, NULL, err);

        if (r == 0 && !l.is_found)
                return error_set(err, -ENOENT,
                                 MSG(NODE_NO_MAP_LUN, "this node has no map of LUN %s; see pvesm lun list"), vol->name);
        return r;
}

static int store_path(void *self, STORAGED_VOL, const char *snap, char *ret, size_t ret_size, STORAGED_ERR)
{
        int n;

        (void) self;
        if (snap)
                return error_set(
                        err, -EOPNOTSUPP,
                        MSG(LUNS_NOT_SUPPORT_SNAPSHOTS, "LUNs don't support snapshots here; create them on the array"));
        n = snprintf(ret, ret_size, "/dev/disk/by-id/dm-uuid-mpath-%s", vol->name);
        return n < 0 || (size_t) n >= ret_size
                       ? error_set(err, -ENAMETOOLONG, MSG(PATH_OF_TOO_LONG, "the path of %s is too long"), vol->name)
                       : 0;
}

/* Only checks that the map exists: multipathd activates it. */
static int store_activate_volume(void *self, STORAGED_VOL, const char *snap, uint32_t mode, STORAGED_ERR)
{
        char path[512];
        struct stat st;
        int r = store_path(self, vol, snap, path, sizeof(path), err);

        (void) mode;
        if (r < 0)
                return r;
        if (stat(path, &st) < 0)
                return error_set(
                        err, -ENOENT,
                        MSG(LUN_NO_MAP_NODE,
                            "LUN %s has no map on this node (%s is missing); run `pvesm lun show %s` for details"),
                        vol->name, path, vol->name);
        return 0;
}

static int store_deactivate_volume(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR)
{
        (void) self;
        (void) vol;
        (void) snap;
        (void) err;
        return 0;
}

static const struct storaged_property properties[] = {
        { .name = "content" }, { .name = "nodes" }, { .name = "disable" }, { .name = "shared" }, { 0 },
};

static const struct storaged_feature_row features[] = {
        { .format = "raw", .current = STORAGED_FEATURE_COPY, .exports = "raw+size", .snapshot_method = "storage" },
        { 0 },
};

static const struct storaged_traits traits = {
        .size = sizeof(traits),
        .flags = STORAGED_TRAIT_LUNS,
        .location = "/dev/disk/by-id/dm-uuid-mpath-*",
};

static struct storaged_plugin multipath_plugin = {
        .name = "multipath",
        .version = "1",
        .summary = "LUNs of a SAN with multipath, as raw volumes",
        .naming = STORAGED_NAMING_LUN,
        .sharing = STORAGED_SHARED_ALWAYS,
        .contents = STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_NONE,
        .default_contents = STORAGED_CONTENT_NONE,
        .formats = STORAGED_FORMAT_RAW,
        .default_format = STORAGED_FORMAT_RAW,
        .properties = properties,
        .features = features,
        .traits = &traits,

        .start = store_start,
        .stop = store_stop,
        .activate_storage = store_activate,
        .status = store_status,
        .list = store_list,
        .stat = store_stat,
        .path = store_path,
        .activate_volume = store_activate_volume,
        .deactivate_volume = store_deactivate_volume,

        .actions = multipath_actions,
        .act = multipath_act,
        /*
         * multipath sends SCSI commands, some of which need CAP_SYS_RAWIO, and creates maps and their device nodes.
         * CAP_SYS_PTRACE is needed to see which processes have a disk open.
         */
        .capabilities = "CAP_CHOWN CAP_DAC_OVERRIDE CAP_FOWNER CAP_MKNOD CAP_SYS_ADMIN CAP_SYS_PTRACE CAP_SYS_RAWIO",
};

STORAGED_REGISTER(multipath_plugin)
