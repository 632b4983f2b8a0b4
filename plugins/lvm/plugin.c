/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Storage type lvm: volumes are logical volumes of a volume group, on a LUN that all nodes see or on a local disk.
 *
 * All state is in the VG's metadata. Only LVM changes it (liblvm2cmd, in this process), always under the daemon's
 * cluster lock, and for shared VGs also under lvmlockd's lock. Device-mapper tells which volumes are active (dm.c).
 * Invariant: an LV called vm-… without the tag of an unfinished operation is a complete volume.
 *
 *   ../common-lvm  the volume group, the kernel's devices, and what thick and thin volumes share
 *   volume.c, onoff.c, remove.c, chain.c, stream.c  the operations
 */
#include "lvm/lvm.h"

#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/alloc.h"
#include "common-lvm/sanlock.h"
#include "common-lvm/suspended.h"
#include "common-lvm/unfinished.h"
#include "lvm/actions.h"
#include "lvm/fencing/fencing.h"
#include "lvm/guard.h"
#include "lvm/host-lvm.h"
#include "lvm/layers/chain.h"
#include "lvm/layers/template.h"
#include "lvm/leftovers.h"
#include "lvm/locks/lost.h"
#include "lvm/free-space.h"
#include "lvm/share.h"
#include "lvm/space.h"
#include "lvm/thin.h"
#include "wire/new-space.h"
#include "wire/on-remove.h"

#define MIB (UINT64_C(1) << 20)
#define STEP_DEFAULT_MIB 32
#define RATE_MAX 1e18 /* bytes per second; anything above is as good as no limit */
#define AUTOACTIVATION "VG_AUTOACTIVATION"
#define PERCENT_LEFT 10 /* of the metadata area: `health` warns below this */

/* --- configuration */

/*
 * Parses bytes per second, such as "10M", "1.5G" or "10485760". Zero means no limit. Proxmox VE writes a minus before a
 * strict limit.
 */
static int parse_rate(const char *s, uint64_t *ret)
{
        static const char units[] = "KMGT";
        const char *number = s + (*s == '-');
        char *end;
        double v = strtod(number, &end);
        const char *u = *end ? strchr(units, *end >= 'a' ? *end - 'a' + 'A' : *end) : NULL;

        if (end == number || !strpbrk(number, "0123456789") || isnan(v))
                return -EINVAL;
        if (*end && (!u || (end[1] && strcmp(end + 1, "B") != 0)))
                return -EINVAL;
        for (const char *p = units; u && p <= u; p++)
                v *= 1024;
        if (v < 0 || (v > 0 && v < 1))
                return -EINVAL;
        *ret = v < RATE_MAX ? (uint64_t) v : 0;
        return 0;
}

static int lvm_check_config(const struct storaged_host *host, const struct storaged_config *config,
                            struct storaged_error *err)
{
        const char *rate = storaged_config_get(config, "saferemove_throughput");
        const char *on_remove = storaged_config_get(config, ON_REMOVE_PROPERTY);
        OnRemove options;
        uint64_t bps;

        (void) host;
        if (on_remove && on_remove_parse(on_remove, &options) < 0)
                return error_set_param(
                        err, -EINVAL, ON_REMOVE_PROPERTY,
                        MSG(INVALID_VOLUME_REMOVE, "invalid on-volume-remove '%s': use discard=1 or discard=0"),
                        on_remove);
        if (rate && parse_rate(rate, &bps) < 0)
                return error_set_param(
                        err, -EINVAL, "saferemove_throughput",
                        MSG(INVALID_SAFEREMOVE_THROUGHPUT_USE,
                            "invalid saferemove_throughput '%s': use bytes per second, such as 10M or 1.5G"),
                        rate);
        return 0;
}

/* --- lifecycle */

static int lvm_start(const struct storaged_host *host, const struct storaged_config *config, void **ret_self,
                     struct storaged_error *err)
{
        const char *rate = storaged_config_get(config, "saferemove_throughput");
        const char *step = storaged_config_get(config, "saferemove-stepsize");
        const char *base = storaged_config_get(config, "base");
        const char *thin_step = storaged_config_get(config, "thin-step");
        Lvm *l = calloc(1, sizeof(*l));
        int r;

        if (!l)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        l->is_tagged_only = storaged_config_get_bool(config, "tagged_only");
        l->has_chain = storaged_config_get_bool(config, "snapshot-as-volume-chain");
        l->is_thin = storaged_config_get_bool(config, "thin");
        l->thin_step = (thin_step ? strtoull(thin_step, NULL, 10) : THIN_STEP_DEFAULT_MIB) * MIB;
        l->thin_overcommit = (unsigned) strtoul(storaged_config_get(config, "thin-overcommit") ?: "0", NULL, 10);
        l->is_shared = storaged_config_get_bool(config, "shared");
        l->is_saferemove = storaged_config_get_bool(config, "saferemove");
        l->discards_removed = on_remove_discards(storaged_config_get(config, ON_REMOVE_PROPERTY));
        if (rate)
                (void) parse_rate(rate, &l->saferemove_bps); /* an invalid one sets no limit */
        l->saferemove_step = (step ? strtoull(step, NULL, 10) : STEP_DEFAULT_MIB) * MIB;
        l->base = base ? strdup(base) : NULL;
        r = base && !l->base ? error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"))
                             : lvm_start_common(host, config, l, err);
        if (r < 0) {
                lvm_stop_common(l);
                free(l);
                return r;
        }
        l->cmd.pin.wanted = l->base ? base_wwid(l->base) : NULL;
        *ret_self = l;
        return 0;
}

static void lvm_stop(void *self)
{
        space_deinit(self);
        lvm_stop_common(self);
        free(self);
}

/* --- the storage */

int lvm_clean_up(Lvm *l, struct storaged_error *err)
{
        size_t n = 0;
        int r = lvm_finish_frees(l, err);

        if (r == 0)
                r = unfinished_clean(l, lvm_discard, &n, err);
        if (r == 0 && n > 0)
                r = vg_refresh(&l->state, &l->cmd, l->vg, err);
        return r == 0 ? chain_repair(l, err) : r;
}

/*
 * Cleaning up changes the group, which needs LVM's lock or the storage's. A listing that activates the storage doesn't
 * hold the latter. It also needs all devices.
 */
static bool may_clean_up(const Lvm *l)
{
        return l->state.n_missing == 0 && (!l->is_shared || vg_is_shared(&l->state));
}

static int lvm_activate_storage(void *self, struct storaged_error *err)
{
        Lvm *l = self;
        char why[STORAGED_ERROR_TEXT], told[512];
        int r = l->base ? vg_reload(&l->state, &l->cmd, l->vg, err) : 0;

        if (r == 0 && l->base) /* before the group is recorded */
                r = lvm_check_base(l, l->base, err);
        if (r == 0)
                r = lvm_reach(l, err);
        else if (!l->cmd.pin.is_saved)
                lvm_unpin(l);
        if (r < 0 && err) {
                (void) snprintf(why, sizeof(why), "%s", err->text);
                lost_explain(l, why, told, sizeof(told));
                return error_set(err, r, "%s", told);
        }
        if (r == 0 && l->is_shared)
                lvm_fencing_register(l);
        return r == 0 && may_clean_up(l) ? lvm_clean_up(l, err) : r;
}

static int lvm_status(void *self, struct storaged_status *ret, struct storaged_error *err)
{
        Lvm *l = self;
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = vg_refresh(&l->state, &l->cmd, l->vg, &why);

        (void) err;
        if (r < 0) {
                lost_explain(l, why.text, ret->reason, sizeof(ret->reason));
                return 0;
        }
        if (l->cmd.uses_sanlock && sanlock_has_dropped(l->host, l->vg)) { /* the next activation mends that */
                lost_explain(l, "sanlock could not renew its lease, and has to start the locks again", ret->reason,
                             sizeof(ret->reason));
                return 0;
        }
        if (l->cmd.pin.may_save && l->guarded_report != l->state.number) { /* not in a trial */
                guard_follow_group(l->host, &l->state);
                l->guarded_report = l->state.number;
        }
        if (l->cmd.pin.may_save && l->is_shared && l->hinted_bytes != l->state.bytes) { /* it may have a new LUN */
                host_lvm_forget_hints(l->host);
                l->hinted_bytes = l->state.bytes;
        }
        ret->is_active = l->state.n_missing == 0;
        ret->total_bytes = l->state.bytes;
        ret->avail_bytes = l->state.free;
        ret->used_bytes = l->state.bytes - l->state.free;
        if (ret->is_active)
                ret->space = space_of_group(l);
        if (l->state.n_missing > 0)
                (void) snprintf(ret->reason, sizeof(ret->reason),
                                PUBLIC_MSG(VG_PARTIAL,
                                           "%llu of %zu devices of volume group %s are missing on this node", count,
                                           total, vg),
                                (unsigned long long) l->state.n_missing, l->state.n_pvs, l->vg);
        else
                lost_tell(l, ret->reason, sizeof(ret->reason));
        if (!ret->reason[0])
                lvm_tell_unwritable(l, ret->reason, sizeof(ret->reason));
        return 0;
}

/* Only reads: a change of the group needs its locks, which a trial must not start. */
static int lvm_try_storage(void *self, const struct storaged_identify_spec *spec, struct storaged_trial *ret,
                           struct storaged_identity *ret_identity, STORAGED_ERR)
{
        struct storaged_status status = { .size = sizeof(status) };
        Lvm *l = self;
        int r = lvm_identify(l, spec, ret_identity, err);

        if (r == 0 && l->base)
                r = lvm_check_base(l, l->base, err);
        if (r == 0)
                r = lvm_status(l, &status, err);
        if (r < 0)
                return r;
        if (!status.is_active)
                return error_set(err, -ENODEV, "%s", status.reason);
        ret->total_bytes = status.total_bytes;
        ret->avail_bytes = status.avail_bytes;
        (void) snprintf(ret->warning, sizeof(ret->warning), "%s", status.reason);
        return 0;
}

static int find_unshared(const Lvm *l, storaged_finding_fn fn, void *userdata)
{
        char summary[512], action[320];
        struct storaged_finding f = { .size = sizeof(f),
                                      .code = "STORAGE_NOT_SHARED",
                                      .severity = "error",
                                      .summary = summary,
                                      .action = action };

        if (l->is_shared || !vg_is_shared(&l->state))
                return 0;
        (void) snprintf(summary, sizeof(summary),
                        MSG(VG_HAS_LOCKS, "volume group %s has %s locks, but the storage is not shared: each node has "
                                          "its own leases, and a migration would copy a disk into the same group"),
                        l->vg, l->state.lock_type);
        (void) snprintf(action, sizeof(action), MSG(RUN_SET_SHARED, "run `pvesm set %s --shared 1`"), l->storage);
        return fn(userdata, &f);
}

static int warn(const char *code, const char *summary, const char *action, storaged_finding_fn fn, void *userdata)
{
        const struct storaged_finding f = {
                .size = sizeof(f), .code = code, .severity = "warning", .summary = summary, .action = action
        };

        return fn(userdata, &f);
}

static int find_system_id(const Lvm *l, storaged_finding_fn fn, void *userdata)
{
        char summary[512], action[320];

        if (!l->is_shared || !l->state.system_id[0])
                return 0;
        (void) snprintf(summary, sizeof(summary),
                        "volume group %s has the system ID '%s', so nodes with another ID can't use it", l->vg,
                        l->state.system_id);
        (void) snprintf(action, sizeof(action), "run `vgchange -y --systemid '' %s` on node %s", l->vg, l->host->node);
        return warn("VG_SYSTEM_ID", summary, action, fn, userdata);
}

static int find_ignored_discards(const Lvm *l, storaged_finding_fn fn, void *userdata)
{
        char action[320];
        HostLvm host;

        if (!l->is_shared || l->discards_removed)
                return 0;
        host_lvm_read(l->host, &host);
        if (!host.issues_discards)
                return 0;
        (void) snprintf(action, sizeof(action), "run `pvesm set %s --on-volume-remove discard=1`", l->storage);
        return warn("LVM_DISCARDS_IGNORED",
                    "issue_discards in lvm.conf does not apply to a shared storage, so the array keeps the space of "
                    "removed volumes",
                    action, fn, userdata);
}

/* Every node reports a move, because the node that runs it can't once it has died. */
static int find_pvmove(const Lvm *l, storaged_finding_fn fn, void *userdata)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        AUTO(freep) char *list = NULL, *summary = NULL;

        for (const VgLv *lv = l->state.lvs; l->is_shared && lv < l->state.lvs + l->state.n_lvs; lv++)
                if (lv->is_moving && !str_skip(lv->name, LVM_PVMOVE_PREFIX))
                        strlist_append(&names, lv->name);
        if (names.n == 0)
                return 0;
        list = strlist_join(&names, ", ");
        if (!list)
                return -ENOMEM;
        summary = xasprintf(MSG(UNTIL_PVMOVE_ENDS_RUN_ABORT_GUESTS,
                                "until pvmove ends, or you run `pvmove --abort`, the guests of these volumes can't "
                                "fail over, or start after a crash of its node: %s"),
                            list);
        return warn("VG_PVMOVE", summary,
                    MSG(WAIT_END_MOVE, "wait for the end of the move; if its node has rebooted or is off, run `pvmove "
                                       "--abort` on one node"),
                    fn, userdata);
}

/* A shared storage needs no remark: leases guard its volumes, and the daemon checks that the guests take them. */
static int tell_of_leases(const Lvm *l, storaged_finding_fn fn, void *userdata)
{
        char summary[512], action[384];
        struct storaged_finding f = {
                .size = sizeof(f), .code = "VG_NOT_SHARED", .severity = "info", .summary = summary, .action = action
        };

        if (l->is_shared)
                return 0;
        (void) snprintf(
                summary, sizeof(summary),
                MSG(VG_NO_LOCK_MANAGER,
                    "volume group %s has no lock manager, so LVM lets every node that sees it activate its volumes"),
                l->vg);
        (void) snprintf(
                action, sizeof(action),
                MSG(IF_SEVERAL_NODES_SEE_LUN_RUN, "if several nodes see the LUN, run `pvesm set %s --shared 1`"),
                l->storage);
        return fn(userdata, &f);
}

/* What each one does to guests in a site's routine: docs/dev/decisions/0079-no-lock-manager.md. */
static int tell_of_locks(const Lvm *l, storaged_finding_fn fn, void *userdata)
{
        char summary[512], action[320];
        struct storaged_finding f = {
                .size = sizeof(f), .code = "VG_LOCK_MANAGER", .severity = "info", .summary = summary, .action = action
        };

        (void) snprintf(
                summary, sizeof(summary),
                l->cmd.uses_sanlock
                        ? MSG(VG_USES_SANLOCK, "volume group %s uses sanlock: if the SAN is away for more than a "
                                               "minute, its guests can lose their disks until they are restarted")
                        : MSG(VG_USES_DLM, "volume group %s uses DLM: after an outage of the cluster network, nodes "
                                           "must reboot, and Corosync can't be upgraded while guests run"),
                l->vg);
        (void) snprintf(action, sizeof(action),
                        MSG(STOP_GUESTS_RUN_VG_CONVERT_LOCKING,
                            "stop its guests and run `pvesm vg convert %s --locking none`, "
                            "or move their disks to a new group with `pvesm move`"),
                        l->vg);
        return fn(userdata, &f);
}

static const VgLv *find_autoactivated(const Lvm *l, bool for_guests)
{
        for (const VgLv *lv = l->state.lvs; lv < l->state.lvs + l->state.n_lvs; lv++)
                if (lv->is_autoactivated && lvm_is_for_guests(l, lv) == for_guests)
                        return lv;
        return NULL;
}

static bool activates_too_much(const Lvm *l)
{
        return l->is_shared && l->state.is_autoactivated &&
               (find_autoactivated(l, true) || !find_autoactivated(l, false));
}

/* The group's flag overrides those of its LVs, and one that was made by hand may be in fstab, or a guest's device. */
static int end_autoactivation(Lvm *l, struct storaged_error *err)
{
        int r = 0;

        if (!find_autoactivated(l, false))
                return lvm_cmd(&l->cmd, ACTION_MSG(TO_TURN_OFF_AUTOACTIVATION, "turn off autoactivation"), err,
                               "vgchange -y --setautoactivation n %s", l->vg);
        for (const VgLv *lv = l->state.lvs; r == 0 && lv < l->state.lvs + l->state.n_lvs; lv++)
                if (lv->is_autoactivated && lvm_is_for_guests(l, lv))
                        r = lvm_cmd(&l->cmd, ACTION_MSG(TO_TURN_OFF_AUTOACTIVATION, "turn off autoactivation"), err,
                                    "lvchange -y --setautoactivation n %s/%s", l->vg, lv->name);
        return r;
}

static int lvm_health(void *self, storaged_finding_fn fn, void *userdata, struct storaged_error *err)
{
        Lvm *l = self;
        char summary[512];
        struct storaged_finding f = { .size = sizeof(f), .summary = summary };
        int r = vg_refresh(&l->state, &l->cmd, l->vg, err);

        if (r == 0)
                r = vg_is_shared(&l->state) ? tell_of_locks(l, fn, userdata) : tell_of_leases(l, fn, userdata);
        if (r == 0)
                r = find_unshared(l, fn, userdata);
        if (r == 0)
                r = find_system_id(l, fn, userdata);
        if (r == 0)
                r = find_ignored_discards(l, fn, userdata);
        if (r == 0)
                r = find_pvmove(l, fn, userdata);
        if (r == 0)
                r = lost_find(l, fn, userdata);
        if (r == 0)
                r = lvm_find_protected(l, fn, userdata);
        if (r == 0)
                r = suspended_find(l, fn, userdata, err);
        if (r == 0)
                r = leftovers_find(l, fn, userdata);
        if (r == 0 && activates_too_much(l)) {
                (void) snprintf(summary, sizeof(summary),
                                MSG(EVERY_NODE_SEES_VG_ACTIVATES,
                                    "every node that sees volume group %s activates it and its "
                                    "volumes at boot, and then scans the guests' disks"),
                                l->vg);
                f.code = AUTOACTIVATION;
                f.severity = "warning";
                f.action =
                        PUBLIC_MSG(DO_END_AUTOACTIVATION,
                                   "`pvesm repair` turns this off; storaged activates volumes where their guests run");
                f.is_repairable = true;
                r = fn(userdata, &f);
                f.is_repairable = false;
        }
        if (r == 0 && l->state.mda_size > 0 && l->state.mda_free < l->state.mda_size / PERCENT_LEFT) {
                (void) snprintf(summary, sizeof(summary),
                                MSG(METADATA_AREA_VG_NEARLY_FULL,
                                    "the metadata area of volume group %s is nearly full: %llu of %llu KiB free"),
                                l->vg, (unsigned long long) (l->state.mda_free >> 10),
                                (unsigned long long) (l->state.mda_size >> 10));
                f.code = "VG_METADATA_FULL";
                f.severity = "warning";
                f.action = PUBLIC_MSG(DO_FREE_METADATA, "remove volumes; create new volume groups with `pvesm vg add`, "
                                                        "which reserves more space for metadata");
                r = fn(userdata, &f);
        }
        if (r == 0 && l->state.n_missing > 0) {
                (void) snprintf(summary, sizeof(summary),
                                PUBLIC_MSG(VG_PARTIAL,
                                           "%llu of %zu devices of volume group %s are missing on this node", count,
                                           total, vg),
                                (unsigned long long) l->state.n_missing, l->state.n_pvs, l->vg);
                f.code = "VG_PARTIAL";
                f.severity = "error";
                f.action = PUBLIC_MSG(DO_SHOW_LUNS, "check its LUNs with `pvesm lun list`");
                r = fn(userdata, &f);
        }
        return r;
}

/* The only safe repair: it takes effect at the next boot and changes nothing that is active now. */
static int lvm_repair(void *self, const char *code, bool dry_run, storaged_finding_fn fn, void *userdata,
                      struct storaged_error *err)
{
        Lvm *l = self;
        char summary[256];
        struct storaged_finding f = {
                .size = sizeof(f), .code = AUTOACTIVATION, .severity = "info", .summary = summary
        };
        int r;

        if (code && strcmp(code, AUTOACTIVATION) != 0)
                return error_set_param(err, -EOPNOTSUPP, "code",
                                       MSG(TYPE_LVM_NO_REPAIR, "type lvm has no repair for '%.64s'"), code);
        r = vg_refresh(&l->state, &l->cmd, l->vg, err);
        if (r < 0 || !activates_too_much(l))
                return r;
        if (find_autoactivated(l, false))
                (void) snprintf(summary, sizeof(summary), "the guests' volumes in %s %s activated at boot any more",
                                l->vg, dry_run ? "would not be" : "are not");
        else
                (void) snprintf(summary, sizeof(summary), "volume group %s %s activated at boot any more", l->vg,
                                dry_run ? "would not be" : "is not");
        if (!dry_run) {
                r = end_autoactivation(l, err);
                vg_forget(&l->state);
        }
        return r < 0 ? r : fn(userdata, &f);
}

/* --- what it is, as data */

static const struct storaged_property properties[] = {
        { .name = "vgname", .flags = STORAGED_PROPERTY_REQUIRED | STORAGED_PROPERTY_FIXED },
        { .name = "base", .flags = STORAGED_PROPERTY_FIXED },
        { .name = "bwlimit" },
        { .name = "content" },
        { .name = "disable" },
        { .name = "nodes" },
        { .name = ON_REMOVE_PROPERTY,
          .type = STORAGED_PROPERTY_STRING,
          .description = "With discard=1, the space of removed volumes and snapshots is returned to the array." },
        { .name = "saferemove" },
        { .name = "saferemove-stepsize" },
        { .name = "saferemove_throughput" },
        { .name = "shared" },
        { .name = "snapshot-as-volume-chain" },
        { .name = "tagged_only" },
        { .name = "thin",
          .type = STORAGED_PROPERTY_BOOLEAN,
          .dflt = "0",
          .description = "New disks are qcow2 images on logical volumes that start small and grow with their data." },
        { .name = "thin-overcommit",
          .type = STORAGED_PROPERTY_INTEGER,
          .min = 100,
          .max = 100000,
          .description = "Refuse new and larger disks once this percentage of the group's size is promised." },
        { .name = "thin-step",
          .type = STORAGED_PROPERTY_INTEGER,
          .min = 8,
          .max = 65536,
          .dflt = "1024",
          .description = "The least by which a thin disk grows, in MiB. A new disk has twice as much." },
        ZERO_NEW_SPACE_ROW,
        { 0 },
};

static const struct storaged_feature_row features[] = {
        { .format = "raw",
          .current = STORAGED_FEATURE_COPY | STORAGED_FEATURE_RENAME | STORAGED_FEATURE_RESIZE,
          .exports = "raw+size",
          .snapshot_method = "storage" },
        { .format = "qcow2",
          .current = STORAGED_FEATURE_SNAPSHOT | STORAGED_FEATURE_TEMPLATE | STORAGED_FEATURE_COPY |
                     STORAGED_FEATURE_RENAME | STORAGED_FEATURE_RESIZE,
          .snap = STORAGED_FEATURE_COPY,
          .exports = "raw+size",
          .snapshot_method = "mixed" },
        { .format = "qcow2",
          .is_base = true,
          .current = STORAGED_FEATURE_CLONE | STORAGED_FEATURE_COPY,
          .exports = "raw+size",
          .snapshot_method = "mixed" },
        { 0 },
};

static const struct storaged_field form[] = {
        { .property = "vgname", .scan = "lvm", .column = "vg" },
        { .property = "storage" },
        { .property = "content" },
        { .property = "nodes" },
        { .property = "shared" },
        { 0 },
};

static const struct storaged_traits traits = {
        .size = sizeof(traits),
        .flags = STORAGED_TRAIT_SECTOR_SIZES | STORAGED_TRAIT_CHAIN_ONLY | STORAGED_TRAIT_GROUP_LOCKS |
                 STORAGED_TRAIT_HOST_STREAMS | STORAGED_TRAIT_ACTIVATION_LOCKS | STORAGED_TRAIT_LOOSE_FILES |
                 STORAGED_TRAIT_ZEROES_NEW_SPACE,
        .location = "/dev/{vgname}",
        .source = "vgname thinpool",
        .revoke_remedy = MSG(UNMAP_LUNS_NODE_ARRAY, "unmap the LUNs from that node on the array"),
};

static struct storaged_plugin lvm_plugin = {
        .name = "lvm",
        .version = "1",
        .summary = "Logical volumes of a volume group, local or on a shared LUN",
        .naming = STORAGED_NAMING_LVM,
        .sharing = STORAGED_SHARED_FLAG,
        .contents = STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_ROOTDIR,
        .default_contents = STORAGED_CONTENT_IMAGES,
        .formats = STORAGED_FORMAT_RAW | STORAGED_FORMAT_QCOW2,
        .default_format = STORAGED_FORMAT_RAW,
        .properties = properties,
        .form = form,
        .features = features,
        .traits = &traits,
        .scan_schema = &lvm_scan_schema,

        .check_config = lvm_check_config,
        .scan = lvm_scan,
        .start = lvm_start,
        .stop = lvm_stop,
        .try_storage = lvm_try_storage,
        .activate_storage = lvm_activate_storage,
        .status = lvm_status,
        .health = lvm_health,
        .identify = lvm_identify,
        .repair = lvm_repair,
        .list = space_list,
        .list_stamp = space_list_stamp,
        .stat = space_stat,
        .alloc = lvm_alloc,
        .free = lvm_free,
        .resize = lvm_resize,
        .path = lvm_path,
        .prepare_activations = lvm_prepare_activations,
        .activate_volume = lvm_activate_volume,
        .deactivate_volume = lvm_deactivate_volume,
        .holders = lvm_holders,
        .snapshot = lvm_snapshot,
        .rollback = lvm_rollback,
        .check_rollback = lvm_check_rollback,
        .check_delete_snapshot = lvm_check_delete_snapshot,
        .delete_snapshot = lvm_delete_snapshot,
        .list_snapshots = lvm_list_snapshots,
        .list_chain = lvm_list_chain,
        .step_chain = lvm_step_chain,
        .prepare_merge = lvm_prepare_merge,
        .reclaim = lvm_reclaim,
        .template = lvm_template,
        .clone = lvm_clone,
        .rename = lvm_rename,
        .export_stream = lvm_export_stream,
        .import_stream = lvm_import_stream,
        .use_disk = lvm_use_disk,
        .actions = lvm_actions,
        .act = lvm_act,
        .capabilities = LVM_CAPABILITIES " CAP_SYS_RAWIO", /* for reservations */
};

STORAGED_REGISTER(lvm_plugin)
