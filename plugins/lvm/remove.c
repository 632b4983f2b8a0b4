/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Removes volumes. Without saferemove or on-volume-remove this is one commit of LVM. Otherwise the LV is renamed to
 * del-NAME, so it is no longer a volume, and gets a tag with the node's name. Then the daemon calls `wipe`, which
 * overwrites it with zeroes (by the array, if possible), discards it, or both. This needs no lock, as nobody else can
 * get the space yet. Finally it calls `reap` under the lock to free the space. After an interruption, the next `wipe`
 * on the same node continues, and in a group with locks on any node. See leftovers.c for a node that is lost.
 */
#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#include "base/blockdev.h"
#include "base/try.h"
#include "common-lvm/dm.h"
#include "lvm/layers/chain.h"
#include "common-lvm/owner.h"
#include "common-lvm/unfinished.h"
#include "lvm/discard.h"
#include "lvm/layers/replace.h"
#include "lvm/layers/template.h"
#include "lvm/leftovers.h"

/* The volume was removed without saferemove. Another storage on the group may be the one that wipes it. */
#define DISCARD_ONLY_TAG "storaged-discard-only"

/* Waits to keep the throughput below the limit. */
static void keep_pace(const Lvm *l, const struct timespec *begin, uint64_t done)
{
        struct timespec until = *begin;
        uint64_t ns;

        if (l->saferemove_bps == 0)
                return;
        ns = (uint64_t) ((double) done / (double) l->saferemove_bps * 1e9);
        until.tv_sec += (time_t) (ns / 1000000000u);
        until.tv_nsec += (long) (ns % 1000000000u);
        if (until.tv_nsec >= 1000000000) {
                until.tv_sec++;
                until.tv_nsec -= 1000000000;
        }
        while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &until, NULL) == EINTR)
                ;
}

/* -EBUSY: it is open, so another worker is wiping it. */
static int wipe_device(Lvm *l, const char *name, bool zeroes, uint64_t *done, uint64_t total,
                       struct storaged_error *err)
{
        const bool discards = l->discards_removed || !zeroes;
        Discard discard;
        AUTO(closep) int fd = -EBADF;
        uint64_t bytes = 0, at = 0;
        struct timespec begin;
        char path[PATH_MAX];

        (void) snprintf(path, sizeof(path), "/dev/%s/%s", l->vg, name);
        fd = open(path, O_WRONLY | O_EXCL | O_CLOEXEC);
        if (fd < 0 || ioctl(fd, BLKGETSIZE64, &bytes) < 0)
                return error_set(err, -errno, "storage \"%s\": " MSG(CANT_OPEN, "cannot open %s: %m"), l->storage,
                                 path);
        discard_init(&discard, fd, 0, bytes);
        (void) clock_gettime(CLOCK_MONOTONIC, &begin);
        while (at < bytes) {
                uint64_t n = MIN(bytes - at, l->saferemove_step);
                int r = zeroes ? blockdev_zero(fd, at, n, true) : 0;

                if (r < 0)
                        return error_set(
                                err, r,
                                "storage \"%s\": " MSG(CANNOT_WRITE_ZEROES_AT, "cannot write zeroes to %s at %llu: %s"),
                                l->storage, path, (unsigned long long) at, strerror(-r));
                r = discards ? discard_up_to(&discard, at + n) : 0;
                if (r < 0)
                        return error_set(err, r, "storage \"%s\": cannot discard %s: %s", l->storage, path,
                                         strerror(-r));
                at += n;
                *done += n;
                if (l->host->progress(l->host->handle, *done, total) != 0)
                        return error_set(err, -ECANCELED,
                                         "storage \"%s\": " MSG(
                                                 WIPING_CANCELLED_NEXT_REMOVAL_NODE,
                                                 "wiping %s was cancelled; the next removal on this node finishes it"),
                                         l->storage, name);
                keep_pace(l, &begin, at);
        }
        if (!discard.is_supported)
                l->host->log(l->host->handle, STORAGED_LOG_WARNING,
                             "storage \"%s\": %s was not discarded, because its LUN does not support that", l->storage,
                             path);
        return fsync(fd) < 0 ? error_set(err, -errno,
                                         "storage \"%s\": " MSG(CANNOT_WRITE_ZEROES, "cannot write zeroes to %s: %s"),
                                         l->storage, path, strerror(errno))
                             : 0;
}

int lvm_clear_range(Lvm *l, const char *path, uint64_t offset, uint64_t end, struct storaged_error *err)
{
        AUTO(closep) int fd = open(path, O_WRONLY | O_CLOEXEC);
        uint64_t bytes = 0;
        Discard discard;
        int r = fd < 0 || ioctl(fd, BLKGETSIZE64, &bytes) < 0 ? -errno : 0;

        bytes = MIN(bytes, end);
        discard_init(&discard, fd, offset, bytes);
        for (uint64_t n; r == 0 && offset < bytes; offset += n) {
                n = MIN(bytes - offset, l->saferemove_step);
                if (l->is_saferemove)
                        r = blockdev_zero(fd, offset, n, true);
                if (r == 0 && (l->discards_removed || !l->is_saferemove) && discard_up_to(&discard, offset + n) < 0)
                        discard.is_supported = false;            /* the caller only depends on the zeroes */
                (void) l->host->progress(l->host->handle, 0, 0); /* a sign of life */
        }
        if (r == 0 && fsync(fd) < 0)
                r = -errno;
        return r < 0 ? error_set(err, r, "storage \"%s\": " MSG(CANNOT_CLEAR_END, "cannot clear the end of %s: %s"),
                                 l->storage, path, strerror(-r))
                     : 0;
}

int lvm_clear_from(Lvm *l, const char *name, uint64_t offset, struct storaged_error *err)
{
        char path[PATH_MAX];

        TRY(lvm_device_path(l, name, path, sizeof(path), err));
        TRY(lvm_forget(l, name, err));
        return lvm_clear_range(l, path, offset, UINT64_MAX, err);
}

/* del-NAME, with a number appended if an earlier volume of the same name is still being removed. */
static int removed_name(Lvm *l, const char *name, char ret[static LVM_NAME_MAX], struct storaged_error *err)
{
        for (unsigned i = 0; i < 1000; i++) {
                int n = i == 0 ? snprintf(ret, LVM_NAME_MAX, REMOVED_PREFIX "%s", name)
                               : snprintf(ret, LVM_NAME_MAX, REMOVED_PREFIX "%s.%u", name, i);

                if (n < 0 || n >= LVM_NAME_MAX)
                        return error_set(err, -ENAMETOOLONG,
                                         MSG(NAME_VOLUME_TOO_LONG_REMOVED,
                                             "the name of volume %s:%s is too long to be removed safely"),
                                         l->storage, name);
                if (!vg_find(&l->state, ret))
                        return 0;
        }
        return error_set(err, -EEXIST,
                         MSG(VG_THOUSAND_VOLUMES_REMOVAL,
                             "volume group \"%s\" has a thousand volumes %s whose removal is unfinished"),
                         l->vg, name);
}

/* The tag with the node that removes it: in a group without locks no other node may touch it. */
static void removal_tag(const Lvm *l, char ret[static 160])
{
        (void) snprintf(ret, 160, REMOVING_TAG "%.100s", l->host->node);
}

/* An interrupted removal on another node may have left its tag. Two nodes must never wipe the same LV. */
static void drop_other_tags(const VgLv *lv, const char *own, StrBuf *options)
{
        for (const char *tag = lv ? strstr(lv->tags, REMOVING_TAG) : NULL; tag; tag = strstr(tag + 1, REMOVING_TAG)) {
                size_t length = strcspn(tag, ",");

                if (length != strlen(own) || strncmp(tag, own, length) != 0)
                        strbuf_addf(options, " --deltag %.*s", (int) length, tag);
        }
}

/* Renames the LV, so that it is no longer a volume. `wipe` clears it later, without the storage's lock. */
static int free_safely(Lvm *l, const char *name, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf options = STRBUF_INIT;
        char removed[LVM_NAME_MAX], tag[160];
        int r = vg_refresh(&l->state, &l->cmd, l->vg, err);

        if (r == 0)
                r = removed_name(l, name, removed, err);
        if (r < 0)
                return r;
        removal_tag(l, tag);
        strbuf_addf(&options, "--addtag %s %s " DISCARD_ONLY_TAG, tag, l->is_saferemove ? "--deltag" : "--addtag");
        drop_other_tags(vg_find(&l->state, name), tag, &options);
        if (strbuf_error(&options) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        l->cmd.is_removing = true;
        r = lvm_cmd(&l->cmd, ACTION_MSG(TO_MARK_VOLUME_REMOVED, "mark a volume as removed"), err,
                    "lvchange -y %s %s/%s", options.data, l->vg, name);
        l->cmd.is_removing = false;
        if (r == 0)
                r = lvm_rename_lv(l, ACTION_MSG(TO_RENAME_REMOVED_VOLUME, "rename a removed volume"), name, removed,
                                  err);
        vg_forget(&l->state);
        return r == 0 ? lvm_fault(l, "free.renamed", err) : r;
}

bool lvm_wipes_removed(const Lvm *l)
{
        return l->is_saferemove || l->discards_removed;
}

int lvm_discard(Lvm *l, const char *name, struct storaged_error *err)
{
        return lvm_wipes_removed(l) ? free_safely(l, name, err) : lvm_remove(l, name, err);
}

/* --- the actions `wipe` and `reap` */

static bool is_removed(const Lvm *l, const VgLv *lv)
{
        char tag[160];

        removal_tag(l, tag);
        if (strncmp(lv->name, REMOVED_PREFIX, strlen(REMOVED_PREFIX)) != 0 || !strstr(lv->tags, REMOVING_TAG))
                return false;
        return vg_is_shared(&l->state) || vg_has_tag(lv->tags, tag); /* with locks, LVM prevents conflicts */
}

/* 0: wiped; 1: another worker is wiping it. */
static int wipe_one(Lvm *l, const char *name, uint64_t *done, uint64_t total, struct storaged_error *err)
{
        enum LvmHold hold = LVM_NOT_HELD;
        struct storaged_error why = STORAGED_ERROR_INIT;
        const VgLv *lv = vg_find(&l->state, name);
        const bool zeroes = l->is_saferemove || !lv || !vg_has_tag(lv->tags, DISCARD_ONLY_TAG);
        int r = lvm_hold(l, name, STORAGED_ACTIVATION_EXCLUSIVE, &hold, &why);

        if (r == 0)
                r = wipe_device(l, name, zeroes, done, total, &why);
        lvm_let_go(l, name, hold == LVM_NOT_HELD || r == -EBUSY ? LVM_NOT_HELD : LVM_HELD_NOW);
        if (r == -EBUSY || r == -ENOENT)
                return 1;
        if (r < 0) {
                *err = why;
                return r;
        }
        return lvm_fault(l, "wipe.zeroed", err);
}

int lvm_wipe(Lvm *l, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) char(*names)[LVM_NAME_MAX] = NULL;
        char wiped[2048] = "";
        uint64_t total = 0, done = 0;
        size_t n = 0, used = 0;
        int r = vg_refresh(&l->state, &l->cmd, l->vg, err);

        if (r == 0)
                r = lvm_fault(l, "wipe.before", err);
        if (r < 0)
                return r;
        names = calloc(l->state.n_lvs + 1, sizeof(*names));
        if (!names)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        for (size_t i = 0; i < l->state.n_lvs; i++)
                if (is_removed(l, &l->state.lvs[i])) {
                        (void) snprintf(names[n++], LVM_NAME_MAX, "%s", l->state.lvs[i].name);
                        total += l->state.lvs[i].bytes;
                }
        for (size_t i = 0; i < n && used + LVM_NAME_MAX < sizeof(wiped); i++) { /* the next call continues */
                r = wipe_one(l, names[i], &done, total, err);
                if (r < 0)
                        return r;
                if (r == 0)
                        used += (size_t) snprintf(wiped + used, sizeof(wiped) - used, "%s%s", used ? "," : "",
                                                  names[i]);
        }
        *ret = json_object_new_string(wiped);
        return 0;
}

int lvm_reap(Lvm *l, const char *volumes, struct storaged_error *err)
{
        AUTO(freep) char *copy = strdup(volumes);
        char *at = NULL;
        int r = copy ? l->host->may_commit(l->host->handle, err)
                     : error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));

        for (char *name = copy ? strtok_r(copy, ",", &at) : NULL; name && r == 0; name = strtok_r(NULL, ",", &at)) {
                const VgLv *lv = NULL;

                r = vg_refresh(&l->state, &l->cmd, l->vg, err);
                lv = r == 0 ? vg_find(&l->state, name) : NULL;
                if (!lv || !is_removed(l, lv))
                        continue; /* another removal has done it */
                r = lvm_remove(l, name, err);
                if (r == -EBUSY) /* another removal is wiping it again, and will free it */
                        r = 0;
        }
        return r;
}

typedef struct Snapshots {
        char names[256][LVM_NAME_MAX];
        size_t n;
} Snapshots;

static int add_link(void *userdata, const VgLv *lv, const char *snap)
{
        Snapshots *links = userdata;

        (void) snap;
        if (links->n < sizeof(links->names) / sizeof(links->names[0]))
                (void) snprintf(links->names[links->n++], LVM_NAME_MAX, "%s", lv->name);
        return 0;
}

typedef struct Removal {
        Lvm *l;
        struct storaged_error *err;
} Removal;

static int refuse_open_link(void *userdata, const VgLv *lv, const char *snap)
{
        const Removal *removal = userdata;

        (void) snap;
        return lvm_refuse_open(removal->l, lv->name, removal->err);
}

static bool is_being_freed(const VgLv *lv)
{
        return lv && vg_has_tag(lv->tags, UNFINISHED_FREE_TAG) && !str_skip(lv->name, REMOVED_PREFIX);
}

/* The volume's own LV goes last: until then it keeps the name taken, and tells that there is more to remove. */
static int finish_free(Lvm *l, STORAGED_VOL, struct storaged_error *err)
{
        AUTO(freep) Snapshots *links = calloc(1, sizeof(*links));
        int r = links ? vg_refresh(&l->state, &l->cmd, l->vg, err)
                      : error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));

        if (r == 0)
                (void) lvm_each_snapshot(l, vol, add_link, links);
        for (size_t i = 0; r == 0 && i < links->n; i++) { /* only this volume uses its snapshots */
                r = lvm_discard(l, links->names[i], err);
                if (r == 0)
                        r = lvm_fault(l, "free.removed", err);
        }
        if (r == 0)
                r = lvm_discard(l, vol->name, err);
        return r == 0 && links->n == 0 ? lvm_fault(l, "free.removed", err) : r;
}

int lvm_finish_frees(Lvm *l, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        for (const VgLv *lv = l->state.lvs; lv < l->state.lvs + l->state.n_lvs; lv++)
                if (is_being_freed(lv) && unfinished_is_left(l, lv) && strlist_adds(&names, lv->name) < 0)
                        return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        for (size_t i = 0; i < names.n; i++) {
                struct storaged_volname vol = { .size = sizeof(vol) };
                struct storaged_error why = STORAGED_ERROR_INIT;

                if (l->host->parse_volname(l->host->handle, names.items[i], &vol, &why) < 0 ||
                    finish_free(l, &vol, &why) < 0)
                        l->host->log(l->host->handle, STORAGED_LOG_ERROR, "%s",
                                     why.text); /* the storage has other volumes */
        }
        return names.n > 0 ? vg_refresh(&l->state, &l->cmd, l->vg, err) : 0;
}

static int count_link(void *userdata, const VgLv *lv, const char *snap)
{
        (void) lv, (void) snap;
        ++*(size_t *) userdata;
        return 0;
}

/* With snapshots it takes several commits. After the first one the volume is gone. */
static int begin_free(Lvm *l, STORAGED_VOL, struct storaged_error *err)
{
        char tag[UNFINISHED_TAG_MAX];
        size_t n = 0;
        int r = vg_refresh(&l->state, &l->cmd, l->vg, err);

        if (r == 0)
                r = lvm_each_snapshot(l, vol, count_link, &n);
        if (r != 0 || n == 0)
                return r;
        unfinished_tag(l, tag);
        l->cmd.is_removing = true; /* a restore of any later version would continue the removal */
        r = lvm_cmd(&l->cmd, ACTION_MSG(TO_BEGIN_REMOVE_VOLUME, "begin to remove a volume"), err,
                    "lvchange -y --addtag %s --addtag " UNFINISHED_FREE_TAG " %s/%s", tag, l->vg, vol->name);
        l->cmd.is_removing = false;
        vg_forget(&l->state);
        return r;
}

int lvm_free(void *self, STORAGED_VOL, struct storaged_error *err)
{
        Lvm *l = self;
        const VgLv *lv = NULL;
        int r = vg_refresh(&l->state, &l->cmd, l->vg, err);
        bool is_begun = r == 0 && is_being_freed(vg_find(&l->state, vol->name));
        char base[LVM_NAME_MAX];

        if (r == 0)
                r = replace_reconcile(l, vol, true, err);
        if (r == 0 && !str_eq(lvm_get_present_name(l, vol->name), vol->name))
                r = chain_reconcile(l, vol, true, err);
        if (r == 0 && !vg_find(&l->state, vol->name))
                (void) lvm_forget(l, vol->name, NULL); /* already removed: also remove a stale device */
        if (r == 0 && !is_begun)
                r = lvm_find(l, vol->name, &lv, err);
        if (r == 0)
                r = lvm_forget(l, vol->name, err);
        if (r == 0)
                r = owner_need_certain(l, vol->name, err);
        if (r == 0)
                r = lvm_refuse_open(l, vol->name, err);
        if (r == 0)
                r = lvm_each_snapshot(l, vol, refuse_open_link, &(Removal) { l, err });
        if (r == 0)
                r = lvm_before(l, "free.before", err);
        if (r == 0 && vol->is_base)
                r = template_unseal(l, vol->name, err);
        if (r < 0)
                return r;
        chain_unprotect(l, vol, false);
        (void) template_of(l, vol->name, base);
        if (!is_begun) {
                chain_drop_unused(l, vol->name);
                r = begin_free(l, vol, err);
        }
        if (r == 0)
                r = finish_free(l, vol, err);
        (void) template_let_go(l, base, NULL); /* others may read it */
        return r;
}
