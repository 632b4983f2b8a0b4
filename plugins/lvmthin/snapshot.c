/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Snapshots are read-only LVs snap_<volume>_<snapshot> in the pool, as in Proxmox VE. A tag contains the volume's name,
 * because names with underscores are ambiguous. They are independent: each can be rolled back to or removed at any
 * time, without affecting the others.
 *
 * A rollback clones the snapshot as new-<volume>, with the tag of an unfinished volume, then removes the volume,
 * removes the tag and renames new-<volume> to the volume. After a crash there is either the volume, or only
 * new-<volume>, which thin_repair() renames. A volume with the tag is being removed. Its snapshots are removed first,
 * so that a later volume of the same name can't get them.
 */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "base/str.h"
#include "common-lvm/dm.h"
#include "common-lvm/owner.h"
#include "common-lvm/unfinished.h"
#include "lvmthin/thin.h"

#define NEW_PREFIX "new-"
#define TIME_TAG "storaged-snapshot/" /* + milliseconds since the epoch */

int thin_snapshot_name(STORAGED_VOL, const char *snap, char ret[static LVM_NAME_MAX], struct storaged_error *err)
{
        int k = snprintf(ret, LVM_NAME_MAX, "snap_%s_%s", vol->name, snap);

        if (k < 0 || k >= LVM_NAME_MAX)
                return error_set_param(err, -ENAMETOOLONG, "snapshot",
                                       MSG(NAMES_VOLUME_SNAPSHOT_TOGETHER_TOO,
                                           "the names of volume %s and snapshot %s together are too long"),
                                       vol->name, snap);
        return 0;
}

/* *ret_snap points into lv->name. */
static bool is_snapshot_of(const Lvm *l, const VgLv *lv, const char *volume, const char **ret_snap)
{
        if (!owner_may_be(l, lv, volume))
                return false;
        *ret_snap = lv->name + strlen("snap_") + strlen(volume) + 1;
        return true;
}

const VgLv *thin_first_snapshot(Lvm *l, const char *volume, char ret_snap[static LVM_NAME_MAX])
{
        const char *snap;

        for (size_t i = 0; i < l->state.n_lvs; i++)
                if (is_snapshot_of(l, &l->state.lvs[i], volume, &snap)) {
                        (void) snprintf(ret_snap, LVM_NAME_MAX, "%s", snap);
                        return &l->state.lvs[i];
                }
        return NULL;
}

int thin_find(Lvm *l, STORAGED_VOL, const char *snap, const VgLv **ret, struct storaged_error *err)
{
        char name[LVM_NAME_MAX];
        const VgLv *lv = NULL;
        const char *found;
        int r = lvm_find(l, vol->name, &lv, err);

        if (r == 0 && snap) {
                r = thin_snapshot_name(vol, snap, name, err);
                lv = r == 0 ? vg_find(&l->state, name) : NULL;
                if (r == 0 && (!lv || !is_snapshot_of(l, lv, vol->name, &found)))
                        r = error_set_param(err, -ENOENT, "snapshot",
                                            MSG(VOLID_HAS_NO_SNAPSHOT, "volume %s:%s has no snapshot \"%s\""),
                                            l->storage, vol->name, snap);
        }
        if (r == 0)
                *ret = lv;
        return r;
}

static int begin(Lvm *l, STORAGED_VOL, const char *snap, const VgLv **ret, struct storaged_error *err)
{
        int r = vg_refresh(&l->state, &l->cmd, l->vg, err);

        if (r == 0)
                r = thin_repair(l, err);
        if (r == 0 && snap)
                r = owner_need_certain(l, vol->name, err);
        return r == 0 ? thin_find(l, vol, snap, ret, err) : r;
}

/* --- operations */

int thin_snapshot(void *self, STORAGED_VOL, const char *snap, struct storaged_error *err)
{
        Lvm *l = self;
        char name[LVM_NAME_MAX];
        const VgLv *lv = NULL;
        struct timespec now;
        int r = begin(l, vol, NULL, &lv, err);

        if (r == 0)
                r = thin_snapshot_name(vol, snap, name, err);
        if (r < 0)
                return r;
        if (vg_find(&l->state, name))
                return error_set_param(err, -EEXIST, "snapshot",
                                       MSG(VOLID_ALREADY_HAS_SNAPSHOT, "volume %s:%s already has a snapshot \"%s\""),
                                       l->storage, vol->name, snap);
        r = lvm_before(l, "snapshot.before", err);
        if (r < 0)
                return r;
        (void) clock_gettime(CLOCK_REALTIME, &now);
        r = lvm_cmd(&l->cmd, ACTION_MSG(TO_CREATE_SNAPSHOT, "create a snapshot"), err,
                    "lvcreate -y -an -pr -s -n %s --addtag " OWNER_THIN_TAG "%s --addtag " TIME_TAG "%lld -ky %s/%s",
                    name, vol->name, (long long) now.tv_sec * 1000 + now.tv_nsec / 1000000, l->vg, vol->name);
        vg_forget(&l->state);
        return r == 0 ? lvm_fault(l, "snapshot.made", err) : r;
}

/*
 * Renames new-<volume> to the volume, which was removed. `tag`: of the unfinished volume, "" if it is already removed.
 */
static int finish_rollback(Lvm *l, const char *name, const char *tag, struct storaged_error *err)
{
        int r = 0;

        if (tag[0])
                r = lvm_cmd(&l->cmd, ACTION_MSG(TO_FINISH_ROLLBACK, "finish a rollback"), err,
                            "lvchange -y --deltag %s %s/%s", tag, l->vg, name);
        if (r == 0)
                r = lvm_fault(l, "rollback.untagged", err);
        if (r == 0)
                r = lvm_cmd(&l->cmd, ACTION_MSG(TO_FINISH_ROLLBACK, "finish a rollback"), err, "lvrename %s %s %s",
                            l->vg, name, name + strlen(NEW_PREFIX));
        vg_forget(&l->state);
        return r;
}

static int make_from(Lvm *l, STORAGED_VOL, const char *origin, const char *name, const char *tag,
                     struct storaged_error *err)
{
        int r = lvm_cmd(&l->cmd, ACTION_MSG(TO_ROLL_VOLUME_BACK, "roll a volume back"), err,
                        "lvcreate -y -an -ky -prw -s -n %s --addtag pve-vm-%u --addtag %s %s/%s", name, vol->vmid, tag,
                        l->vg, origin);

        vg_forget(&l->state);
        return r == 0 ? lvm_fault(l, "rollback.made", err) : r;
}

/* `name` gets the temporary name of the new volume. */
static int begin_rollback(Lvm *l, STORAGED_VOL, const char *snap, char name[static LVM_NAME_MAX],
                          const VgLv **ret_origin, struct storaged_error *err)
{
        int r = begin(l, vol, snap, ret_origin, err);

        if (r == 0 && snprintf(name, LVM_NAME_MAX, NEW_PREFIX "%s", vol->name) >= LVM_NAME_MAX)
                r = error_set(err, -ENAMETOOLONG,
                              MSG(NAME_VOLUME_TOO_LONG_ROLLBACK, "the name of volume %s is too long for a rollback"),
                              vol->name);
        if (r == 0 && vg_find(&l->state, name))
                r = error_set(err, -EEXIST,
                              "volume %s:%s: " MSG(ROLLBACK_TEMPORARILY_NEEDS_NAME,
                                                   "a rollback temporarily needs the name %s/%s, but a volume of that "
                                                   "name exists; rename it"),
                              l->storage, vol->name, l->vg, name);
        r = r ?: lvm_cmd_check_change(&l->cmd, ACTION_MSG(TO_ROLL_VOLUME_BACK, "roll a volume back"), err);
        return r ?: lvm_refuse_open(l, vol->name, err);
}

int thin_check_rollback(void *self, STORAGED_VOL, const char *snap, struct storaged_error *err)
{
        char name[LVM_NAME_MAX];
        const VgLv *origin = NULL;

        return begin_rollback(self, vol, snap, name, &origin, err);
}

int thin_rollback(void *self, STORAGED_VOL, const char *snap, struct storaged_error *err)
{
        Lvm *l = self;
        char name[LVM_NAME_MAX], tag[UNFINISHED_TAG_MAX];
        const VgLv *origin = NULL;
        DmDevice d = { 0 };
        int r = begin_rollback(l, vol, snap, name, &origin, err);

        if (r == 0)
                r = dm_lookup(l->vg, vol->name, &d, err);
        if (r == 0)
                r = lvm_before(l, "rollback.before", err);
        if (r < 0)
                return r;
        unfinished_tag(l, tag);
        r = make_from(l, vol, origin->name, name, tag, err);
        if (r == 0)
                r = lvm_remove(l, vol->name, err);
        if (r < 0) {
                (void) lvm_remove(l, name, NULL); /* report the first error */
                return r;
        }
        r = lvm_fault(l, "rollback.removed", err);
        if (r == 0)
                r = finish_rollback(l, name, tag, err);
        if (r == 0 && d.exists) /* as before */
                r = vg_refresh(&l->state, &l->cmd, l->vg, err);
        return r == 0 && d.exists ? lvm_activate(l, vol->name, STORAGED_ACTIVATION_EXCLUSIVE, err) : r;
}

int thin_delete_snapshot(void *self, STORAGED_VOL, const char *snap, struct storaged_error *err)
{
        Lvm *l = self;
        const VgLv *lv = NULL;
        char name[LVM_NAME_MAX];
        int r = begin(l, vol, snap, &lv, err);

        if (r < 0)
                return r;
        (void) snprintf(name, sizeof(name), "%s", lv->name);
        r = lvm_refuse_open(l, name, err);
        if (r == 0)
                r = lvm_before(l, "snapshot.remove", err);
        return r == 0 ? lvm_remove(l, name, err) : r;
}

int thin_remove_snapshots(Lvm *l, const char *volume, struct storaged_error *err)
{
        char snap[LVM_NAME_MAX], name[LVM_NAME_MAX];
        int r = vg_refresh(&l->state, &l->cmd, l->vg, err);

        while (r == 0) {
                const VgLv *lv = thin_first_snapshot(l, volume, snap);

                if (!lv)
                        break;
                (void) snprintf(name, sizeof(name), "%s", lv->name);
                r = lvm_remove(l, name, err);
                if (r == 0)
                        r = vg_refresh(&l->state, &l->cmd, l->vg, err);
        }
        return r;
}

typedef struct Taken {
        const char *name;
        int64_t time_ms;
} Taken;

static int by_time(const void *a, const void *b)
{
        const Taken *x = a, *y = b;

        if (x->time_ms != y->time_ms)
                return x->time_ms < y->time_ms ? -1 : 1;
        return strcmp(x->name, y->name);
}

int thin_list_snapshots(void *self, STORAGED_VOL, storaged_snapshot_fn fn, void *userdata, struct storaged_error *err)
{
        Lvm *l = self;
        AUTO(freep) Taken *all = NULL;
        const VgLv *lv = NULL;
        size_t n = 0;
        int r = vg_refresh(&l->state, &l->cmd, l->vg, err);

        if (r == 0)
                r = lvm_find(l, vol->name, &lv, err);
        if (r < 0)
                return r;
        all = calloc(l->state.n_lvs + 1, sizeof(*all));
        if (!all)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        for (size_t i = 0; i < l->state.n_lvs; i++) {
                const char *tag;

                if (!is_snapshot_of(l, &l->state.lvs[i], vol->name, &all[n].name))
                        continue;
                tag = strstr(l->state.lvs[i].tags, TIME_TAG);
                all[n++].time_ms = tag ? strtoll(tag + strlen(TIME_TAG), NULL, 10)
                                       : l->state.lvs[i].ctime * 1000; /* created by other tools */
        }
        qsort(all, n, sizeof(*all), by_time);
        for (size_t i = 0; r == 0 && i < n; i++) {
                struct storaged_snapshot row = { .size = sizeof(row),
                                                 .name = all[i].name,
                                                 .ctime = all[i].time_ms / 1000 };

                r = fn(userdata, &row);
        }
        return r;
}

/* --- after a crash */

/* The volume's name if the LV has the name and the tag that a rollback gives it, else NULL. */
static const char *rollback_of(Lvm *l, const VgLv *lv)
{
        const char *volume = str_skip(lv->name, NEW_PREFIX);
        struct storaged_volname vol = { .size = sizeof(vol) };
        char tag[32];

        if (!volume || l->host->parse_volname(l->host->handle, volume, &vol, NULL) < 0)
                return NULL;
        (void) snprintf(tag, sizeof(tag), "pve-vm-%u", vol.vmid);
        return vg_has_tag(lv->tags, tag) ? volume : NULL;
}

/* 1: repaired it; 0: nothing to do. */
static int repair_one(Lvm *l, const VgLv *lv, struct storaged_error *err)
{
        bool is_left = unfinished_is_left(l, lv);
        char name[LVM_NAME_MAX], tag[UNFINISHED_TAG_MAX] = "";
        const char *volume;
        int r;

        if (strcmp(lv->pool, l->pool) != 0)
                return 0;
        (void) snprintf(name, sizeof(name), "%s", lv->name);
        volume = rollback_of(l, lv);
        if (volume && !vg_find(&l->state, volume) && (is_left || !unfinished_is(lv))) {
                unfinished_tag_of(lv, tag);
                r = finish_rollback(l, name, tag, err);
                return r < 0 ? r : 1;
        }
        if (is_left) {
                r = volume ? 0 : thin_remove_snapshots(l, name, err);
                if (r == 0)
                        r = lvm_remove(l, name, err);
                return r < 0 ? r : 1;
        }
        if (strncmp(name, "base-", 5) == 0 && vg_has_tag(lv->tags, THIN_TEMPLATE_TAG)) {
                r = lvm_deactivate(l, name, err);
                if (r == 0)
                        r = thin_protect(l, name, err);
                return r < 0 ? r : 1;
        }
        return 0;
}

int thin_repair(Lvm *l, struct storaged_error *err)
{
        int r = 0;

        for (size_t i = 0; i < l->state.n_lvs; i++) {
                char name[LVM_NAME_MAX];

                (void) snprintf(name, sizeof(name), "%s", l->state.lvs[i].name);
                r = repair_one(l, &l->state.lvs[i], err);
                if (r < 0)
                        return r;
                if (r == 0)
                        continue;
                l->host->log(l->host->handle, STORAGED_LOG_INFO,
                             "storage \"%s\": finished an interrupted operation on %s/%s", l->storage, l->vg, name);
                r = vg_refresh(&l->state, &l->cmd, l->vg, err);
                if (r < 0)
                        return r;
                i = (size_t) -1; /* the list was read again */
        }
        return 0;
}
