/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Storage type lvmthin: volumes of a thin pool on disks of this node. Snapshots and clones share blocks with their
 * origin, but are otherwise independent volumes, each created by one commit of LVM.
 *
 * It works like type lvm (plugins/common-lvm/store.c), except for space: the volumes together may be larger than the
 * pool. So we monitor its data and metadata (pool.c), and `health` warns before they are full.
 *
 *   volume.c  the operations       snapshot.c  snapshots, rollback, repair after crashes
 *   template.c  templates, clones  stream.c, scan.c
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "common-lvm/suspended.h"
#include "common-lvm/unfinished.h"
#include "lvmthin/thin.h"
#include "wire/new-space.h"

#define PERCENT_WARN 80
#define PERCENT_ERROR 95
#define MIB (1u << 20)

/* --- lifecycle */

static void thin_stop(void *self)
{
        lvm_stop_common(self);
        free(self);
}

static int thin_start(const struct storaged_host *host, const struct storaged_config *config, void **ret_self,
                      struct storaged_error *err)
{
        const char *pool = storaged_config_get(config, "thinpool");
        Lvm *l;
        int r;

        if (!pool || strlen(pool) >= LVM_NAME_MAX)
                return error_set_param(err, -EINVAL, "thinpool",
                                       MSG(STORAGE_NO_THIN_POOL, "storage %s has no thin pool"), config->storage);
        l = calloc(1, sizeof(*l));
        if (!l)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        l->used_by = pool_used_by;
        r = lvm_start_common(host, config, l, err);
        if (r < 0) {
                thin_stop(l);
                return r;
        }
        *ret_self = l;
        return 0;
}

/* --- the storage */

static int find_pool(Lvm *l, struct storaged_error *err)
{
        const VgLv *lv = vg_find(&l->state, l->pool);

        if (lv && pool_is(lv->layout))
                return 0;
        return error_set_param(
                err, -ENOENT, "thinpool",
                "storage \"%s\": " MSG(VG_HAS_SCAN_LVMTHIN_LISTS_POOLS,
                                       "volume group \"%s\" has %s \"%s\"; pvesm scan lvmthin %s lists its pools"),
                l->storage, l->vg,
                lv ? MSG(NO_THIN_POOL_BUT_ANOTHER_VOLUME, "no thin pool but another volume called")
                   : MSG(NO_THIN_POOL, "no thin pool"),
                l->pool, l->vg);
}

static int find_group(Lvm *l, struct storaged_error *err)
{
        int r = vg_refresh(&l->state, &l->cmd, l->vg, err);

        if (r == 0 && vg_is_shared(&l->state))
                return error_set_param(
                        err, -EOPNOTSUPP, "vgname",
                        "storage \"%s\": " MSG(VG_SHARED_LOCKS,
                                               "volume group \"%s\" is shared by %s locks, but a thin pool can only be "
                                               "used by a single node; use type lvm for shared groups"),
                        l->storage, l->vg, l->state.lock_type);
        return r;
}

static int thin_try_storage(void *self, const struct storaged_identify_spec *spec, struct storaged_trial *ret,
                            struct storaged_identity *ret_identity, STORAGED_ERR)
{
        Lvm *l = self;
        PoolState p = { 0 };
        int r = find_group(l, err);

        (void) spec, (void) ret_identity; /* never shared */
        if (r == 0)
                r = find_pool(l, err);
        if (r == 0)
                r = pool_look(l->vg, l->pool, &p, err);
        if (r < 0)
                return r;
        ret->total_bytes = p.bytes; /* 0 while the pool is inactive */
        ret->avail_bytes = p.bytes - p.used_bytes;
        return 0;
}

static int thin_activate_storage(void *self, struct storaged_error *err)
{
        Lvm *l = self;
        struct storaged_error why = STORAGED_ERROR_INIT;
        PoolState p = { 0 };
        int r = find_group(l, err);

        if (r == 0)
                r = lvm_reach(l, err);
        if (r == 0)
                r = find_pool(l, err);
        if (r == 0)
                r = pool_look(l->vg, l->pool, &p, err);
        if (r == 0 && !p.is_active)
                r = lvm_cmd(&l->cmd, ACTION_MSG(TO_ACTIVATE_THIN_POOL, "activate its thin pool"), err,
                            "lvchange -y -ay %s/%s", l->vg, l->pool);
        if (r < 0 || l->state.n_missing > 0)
                return r;
        if (pool_ensure_zeroing(l, &why) < 0) /* the guests must still start; `health` reports it */
                l->host->log(l->host->handle, STORAGED_LOG_WARNING, "%s", why.text);
        return thin_repair(l, err);
}

static int thin_status(void *self, struct storaged_status *ret, struct storaged_error *err)
{
        Lvm *l = self;
        struct storaged_error why = STORAGED_ERROR_INIT;
        PoolState p = { 0 };
        int r = vg_refresh(&l->state, &l->cmd, l->vg, &why);

        (void) err;
        if (r == 0)
                r = find_pool(l, &why);
        if (r == 0)
                r = pool_look(l->vg, l->pool, &p, &why);
        if (r == 0 && !p.is_active)
                r = error_set(&why, -ENODEV, MSG(THIN_POOL_NOT_ACTIVE, "thin pool %s/%s is not active"), l->vg,
                              l->pool);
        if (r < 0) {
                (void) snprintf(ret->reason, sizeof(ret->reason), "%.250s", why.text);
                return 0;
        }
        ret->is_active = !p.is_failed;
        ret->total_bytes = p.bytes;
        ret->used_bytes = p.used_bytes;
        ret->avail_bytes = p.bytes - p.used_bytes;
        if (p.is_failed)
                (void) snprintf(ret->reason, sizeof(ret->reason),
                                MSG(THIN_POOL_HAS_FAILED,
                                    "thin pool %s/%s has failed; its metadata may need a repair (lvconvert --repair)"),
                                l->vg, l->pool);
        else if (p.is_out_of_space)
                (void) snprintf(ret->reason, sizeof(ret->reason), MSG(THIN_POOL_FULL, "thin pool %s/%s is full"), l->vg,
                                l->pool);
        else
                lvm_tell_unwritable(l, ret->reason, sizeof(ret->reason));
        return 0;
}

/* --- health */

typedef struct Report {
        storaged_finding_fn fn;
        void *userdata;
        char summary[512];
} Report;

static int tell(Report *t, const char *code, const char *severity, const char *action)
{
        struct storaged_finding f = {
                .size = sizeof(f), .code = code, .severity = severity, .summary = t->summary, .action = action
        };

        return t->fn(t->userdata, &f);
}

static int tell_fill(const Lvm *l, Report *t, const char *what, const char *code, uint64_t used, uint64_t all)
{
        unsigned percent = all ? (unsigned) ((double) used * 100 / (double) all) : 0;

        if (percent < PERCENT_WARN)
                return 0;
        (void) snprintf(t->summary, sizeof(t->summary),
                        MSG(THIN_POOL_FULL_MIB, "the %s of thin pool %s/%s is %u %% full (%llu of %llu MiB); when it "
                                                "is full, guests' writes to new blocks hang and then fail"),
                        what, l->vg, l->pool, percent, (unsigned long long) (used / MIB),
                        (unsigned long long) (all / MIB));
        return tell(
                t, code, percent < PERCENT_ERROR ? "warning" : "error",
                MSG(EXTEND_POOL_LVEXTEND,
                    "extend the pool (lvextend; --poolmetadatasize for its metadata) or remove volumes and snapshots"));
}

static int tell_promises(const Lvm *l, Report *t, const PoolState *p)
{
        uint64_t promised = 0;

        for (size_t i = 0; i < l->state.n_lvs; i++)
                if (strcmp(l->state.lvs[i].pool, l->pool) == 0)
                        promised += l->state.lvs[i].bytes;
        if (promised <= p->bytes)
                return 0;
        (void) snprintf(
                t->summary, sizeof(t->summary),
                MSG(VOLUMES_SNAPSHOTS_THIN_POOL,
                    "the volumes and snapshots of thin pool %s/%s can grow to %llu MiB, but it has only %llu MiB"),
                l->vg, l->pool, (unsigned long long) (promised / MIB), (unsigned long long) (p->bytes / MIB));
        return tell(t, "POOL_OVERCOMMITTED", "info", MSG(MONITOR_USAGE, "monitor its usage"));
}

static int tell_not_zeroing(const Lvm *l, Report *t)
{
        char action[2 * LVM_NAME_MAX + 64];

        (void) snprintf(t->summary, sizeof(t->summary),
                        MSG(THIN_POOL_NOT_ZERO_NEW_BLOCKS,
                            "thin pool %s/%s doesn't zero new blocks: guests can read old data of others"),
                        l->vg, l->pool);
        (void) snprintf(action, sizeof(action), MSG(RUN_LVCHANGE_ZERO, "run `lvchange --zero y %s/%s`"), l->vg,
                        l->pool);
        return tell(t, "POOL_NOT_ZEROING", "warning", action);
}

static int thin_health(void *self, storaged_finding_fn fn, void *userdata, struct storaged_error *err)
{
        Lvm *l = self;
        Report t = { .fn = fn, .userdata = userdata };
        PoolState p = { 0 };
        int r = vg_refresh(&l->state, &l->cmd, l->vg, err);

        if (r == 0)
                r = find_pool(l, err);
        if (r == 0)
                r = pool_look(l->vg, l->pool, &p, err);
        if (r == 0)
                r = lvm_find_protected(l, fn, userdata);
        if (r == 0)
                r = suspended_find(l, fn, userdata, err);
        if (r != 0 || !p.is_active)
                return r;
        if (p.is_failed || p.is_out_of_space) {
                (void) snprintf(t.summary, sizeof(t.summary), MSG(THIN_POOL, "thin pool %s/%s %s"), l->vg, l->pool,
                                p.is_failed
                                        ? MSG(HAS_FAILED_METADATA, "has failed: its metadata can no longer be changed")
                                        : MSG(FULL_WRITES_NEW_BLOCKS_HANG_FAIL,
                                              "is full: writes to new blocks hang and then fail"));
                r = tell(&t, p.is_failed ? "POOL_FAILED" : "POOL_FULL", "error",
                         p.is_failed ? MSG(STOP_GUESTS_RUN_LVCONVERT_REPAIR,
                                           "stop its guests, run `lvconvert --repair`, and check its disks")
                                     : MSG(EXTEND_LVEXTEND, "extend it (lvextend)"));
        }
        if (r == 0)
                r = tell_fill(l, &t, "data area", "POOL_DATA_FULL", p.used_bytes, p.bytes);
        if (r == 0)
                r = tell_fill(l, &t, "metadata area", "POOL_METADATA_FULL", p.metadata_used_bytes, p.metadata_bytes);
        if (r == 0 && !p.is_zeroing && l->zeroes_new_space)
                r = tell_not_zeroing(l, &t);
        return r == 0 ? tell_promises(l, &t, &p) : r;
}

/* --- what it is, as data */

static const struct storaged_property properties[] = {
        { .name = "thinpool", .flags = STORAGED_PROPERTY_REQUIRED | STORAGED_PROPERTY_FIXED },
        { .name = "vgname", .flags = STORAGED_PROPERTY_REQUIRED | STORAGED_PROPERTY_FIXED },
        { .name = "bwlimit" },
        { .name = "content" },
        { .name = "disable" },
        { .name = "nodes" },
        ZERO_NEW_SPACE_ROW,
        { 0 },
};

static const struct storaged_feature_row features[] = {
        { .format = "raw",
          .current = STORAGED_FEATURE_SNAPSHOT | STORAGED_FEATURE_TEMPLATE | STORAGED_FEATURE_COPY |
                     STORAGED_FEATURE_SPARSEINIT | STORAGED_FEATURE_RENAME | STORAGED_FEATURE_RESIZE,
          .snap = STORAGED_FEATURE_CLONE | STORAGED_FEATURE_COPY,
          .exports = "raw+size",
          .snapshot_method = "storage" },
        { .format = "raw",
          .is_base = true,
          .current = STORAGED_FEATURE_CLONE | STORAGED_FEATURE_COPY | STORAGED_FEATURE_SPARSEINIT,
          .snap = STORAGED_FEATURE_CLONE | STORAGED_FEATURE_COPY,
          .exports = "raw+size",
          .snapshot_method = "storage" },
        { 0 },
};

static const struct storaged_field form[] = {
        { .property = "vgname", .scan = "lvm", .column = "vg" },
        { .property = "thinpool", .scan = "lvmthin", .column = "lv", .params = "vg=vgname" },
        { .property = "storage" },
        { .property = "content" },
        { .property = "nodes" },
        { 0 },
};

static const struct storaged_traits traits = {
        .size = sizeof(traits),
        .flags = STORAGED_TRAIT_ZEROES_ALLOCATE | STORAGED_TRAIT_HOST_STREAMS,
        .location = "/dev/{vgname}",
        .source = "vgname thinpool",
        .revoke_remedy = MSG(UNMAP_LUNS_NODE_ARRAY, "unmap the LUNs from that node on the array"),
};

static struct storaged_plugin lvmthin_plugin = {
        .name = "lvmthin",
        .version = "1",
        .summary = "Thin volumes of an LVM thin pool",
        .naming = STORAGED_NAMING_LVMTHIN,
        .sharing = STORAGED_SHARED_NO,
        .contents = STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_ROOTDIR,
        .default_contents = STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_ROOTDIR,
        .formats = STORAGED_FORMAT_RAW,
        .default_format = STORAGED_FORMAT_RAW,
        .properties = properties,
        .form = form,
        .features = features,
        .traits = &traits,
        .scan_schema = &thin_scan_schema,

        .scan = thin_scan,
        .start = thin_start,
        .stop = thin_stop,
        .try_storage = thin_try_storage,
        .activate_storage = thin_activate_storage,
        .status = thin_status,
        .health = thin_health,
        .list = lvm_list,
        .stat = lvm_stat,
        .alloc = thin_alloc,
        .free = thin_free,
        .resize = thin_resize,
        .path = thin_path,
        .activate_volume = thin_activate_volume,
        .deactivate_volume = thin_deactivate_volume,
        .holders = lvm_holders,
        .snapshot = thin_snapshot,
        .rollback = thin_rollback,
        .check_rollback = thin_check_rollback,
        .delete_snapshot = thin_delete_snapshot,
        .list_snapshots = thin_list_snapshots,
        .clone = thin_clone,
        .template = thin_template,
        .rename = thin_rename,
        .export_stream = thin_export_stream,
        .import_stream = thin_import_stream,
        .actions = thin_actions,
        .act = thin_act,
        .capabilities = LVM_CAPABILITIES,
};

STORAGED_REGISTER(lvmthin_plugin)
