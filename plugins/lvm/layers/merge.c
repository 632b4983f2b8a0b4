/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Deletes a snapshot. Its data is copied ("pulled") into each image that is based on it, which leaves the visible
 * content of those images unchanged. If the last of these images is thin and smaller than the snapshot, it is committed
 * into the snapshot instead, and the snapshot's LV replaces it. A commit destroys only the snapshot's content. So after
 * an interruption at any point, the deletion is simply repeated.
 */
#include <errno.h>
#include <inttypes.h>
#include <sys/param.h>

#include "base/str.h"
#include "base/try.h"
#include "lvm/layers/chain.h"
#include "lvm/layers/replace.h"
#include "lvm/places.h"
#include "lvm/space.h"

/*
 * Without a new backing file, qemu-img rebase also reads the image's holes. It reads them about this many times faster
 * than data.
 */
#define SCAN_SPEEDUP 32

/*
 * The extra space for dirty bitmaps. It is needed because QEMU writes new copies of all bitmaps before it frees the old
 * ones.
 */
#define BITMAPS_BYTES (UINT64_C(256) << 20)

typedef struct Merge {
        Lvm *l;
        STORAGED_VOL;
        const Links *all;
        const Link *snapshot;
} Merge;

typedef int (*CopyFn)(const Merge *m, const char *child, STORAGED_ERR);

/*
 * Copies the snapshot's data into the image `child` with qemu-img rebase. Each write is flushed, because qemu-img
 * changes the header before it flushes its tables.
 */
static int run_rebase(const Merge *m, const char *child, struct storaged_error *err)
{
        char limit[80], image[PATH_MAX], onto[PATH_MAX] = "";
        const char *format = m->snapshot->on[0] ? "-Fqcow2" : "--";
        const char *const argv[] = { "qemu-img", "rebase",       "-p",       "-t",  "directsync",
                                     "-T",       "none",         "--object", limit, "-b",
                                     onto,       "--image-opts", format,     image, NULL };
        Lvm *l = m->l;

        if (m->snapshot->on[0])
                TRY(lvm_device_path(l, m->snapshot->on, onto, sizeof(onto), err));

        (void) snprintf(limit, sizeof(limit), "throttle-group,id=limit,x-bps-write=%" PRIu64, layer_get_rate(l));
        (void) snprintf(image, sizeof(image),
                        "driver=qcow2,detect-zeroes=on,file.driver=throttle,file.throttle-group=limit,"
                        "file.file.driver=host_device,file.file.filename=/dev/%s/%s,"
                        "l2-cache-entry-size=%" PRIu64 ",backing.l2-cache-entry-size=%" PRIu64,
                        l->vg, child, layer_get_table_bytes(l, child), layer_get_table_bytes(l, m->snapshot->lv));
        TRY(layer_copy(l, argv, "detach from its snapshot", child, err));
        TRY(lvm_fault(l, "merge.pulled", err));
        /*
         * Write the backing file's bare name into the header again. qemu-img had to be given the full path, which it
         * needs when it works through the throttle filter.
         */
        return onto[0] ? layer_set_backing(l, child, m->snapshot->on, err) : 0;
}

static int run_commit(const Merge *m, const char *child, struct storaged_error *err)
{
        char image[PATH_MAX], rate[32];
        const char *const argv[] = { "qemu-img", "commit", "-p", "-d",    "-t",  "none",
                                     "-r",       rate,     "-f", "qcow2", image, NULL };
        Lvm *l = m->l;

        layer_name_for_scan(l, child, false, image);
        (void) snprintf(rate, sizeof(rate), "%" PRIu64, layer_get_rate(l));
        TRY(layer_change(l, m->snapshot->lv, err, "--addtag " DELETING_TAG));
        TRY(lvm_fault(l, "merge.tagged", err));
        return layer_copy(l, argv, "merge", child, err);
}

/*
 * Extends a thin layer for `data` bytes, and if possible for `spare` more.
 *
 * A merge that frees the space again may use the group's reserve for running guests, because removing snapshots must be
 * possible in a full group. A merge into several branches may not use the reserve, because it needs more space
 * permanently.
 */
static int extend_layer(const Merge *m, const char *name, uint64_t data, uint64_t spare, struct storaged_error *err)
{
        Lvm *l = m->l;
        const char *user = NULL;
        uint64_t end = 0;
        int r;

        if (!layer_is_thin(l, name))
                return 0;
        TRY(thin_end(l, name, &end, err));
        r = thin_need(l, name, end + data + spare, err);
        if (r == -ENOSPC && links_users(m->all, m->snapshot->lv, m->vol->name, &user) == 1)
                r = TRY(thin_borrow(l, name, end + data, end + data + spare, err));
        if (r < 0)
                return r;
        return lvm_fault(l, "merge.extended", err);
}

/*
 * Estimates how much data `to` gets from `from`, at most `most` bytes. The tables of both images are read only if
 * `most` would not fit in the group.
 */
static uint64_t measure_need(const Lvm *l, const char *from, const char *to, uint64_t most)
{
        uint64_t lacking = most;

        if (most > l->state.free)
                (void) places_read_lacking(l, from, to, &lacking);
        return MIN(lacking, most);
}

static bool has_free_space(Lvm *l, const char *from, const char *to)
{
        uint64_t end = 0, need = measure_need(l, from, to, space_used_now(l, from));

        return need <= l->state.free ||
               (thin_end(l, to, &end, NULL) == 0 && end + need <= vg_find(&l->state, to)->bytes + l->state.free);
}

static bool can_grow(const Lvm *l, const char *name)
{
        const VgLv *lv = vg_find(&l->state, name);

        return lv && lv->bytes < thin_limit(l, lv);
}

static bool is_top(const Merge *m, const char *lv)
{
        return str_eq(lv, m->vol->name);
}

/*
 * Extends the target and runs the copy, and repeats both if the space runs out. That happens when QEMU writes out
 * ranges that were only marked as zeroes.
 */
static int extend_and_copy(const Merge *m, CopyFn copy, const char *child, const char *target,
                           struct storaged_error *err)
{
        const char *source = target == child ? m->snapshot->lv : child;
        uint64_t more = measure_need(m->l, source, target, space_used_now(m->l, source)), end = 0;

        /*
         * Try to add l->thin_step of headroom, without which the guest would pause at its first writes. Ignore a
         * failure, because a full group must not stop the merge.
         */
        if (is_top(m, child) && layer_is_thin(m->l, target) && thin_end(m->l, target, &end, NULL) == 0)
                (void) thin_need(m->l, target, end + more + m->l->thin_step, NULL);
        for (;; more = MAX(2 * more, m->l->thin_step)) {
                int r;

                TRY(extend_layer(m, target, more, 0, err));
                r = copy(m, child, err);
                if (r != -ENOSPC || !can_grow(m->l, target))
                        return r;
        }
}

static void trim(const Merge *m, const char *lv)
{
        layer_trim(m->l, lv, is_top(m, lv) ? m->l->thin_step : 0);
}

static int pull(const Merge *m, const char *child, struct storaged_error *err)
{
        TRY(lvm_refuse_open(m->l, child, err));
        TRY(extend_and_copy(m, run_rebase, child, child, err));
        trim(m, child);
        return 0;
}

static int allow_size_of(const Merge *m, const char *child, struct storaged_error *err)
{
        const Link *k = links_of(m->all, child);

        return layer_allow_size(m->l, m->snapshot->lv, MAX(m->snapshot->bytes, k ? k->bytes : m->all->bytes), err);
}

static int commit(const Merge *m, const char *child, struct storaged_error *err)
{
        TRY(lvm_refuse_open(m->l, child, err));
        TRY(allow_size_of(m, child, err));
        TRY(layer_drop_bitmaps(m->l, m->snapshot->lv, BITMAPS_BROKEN, err));
        TRY(extend_and_copy(m, run_commit, child, m->snapshot->lv, err));
        /* Make room for the dirty bitmaps. If there is no space, the bitmaps are lost and the merge continues. */
        if (layer_has_bitmaps(m->l, child))
                (void) extend_layer(m, m->snapshot->lv, 0, MAX(m->l->thin_step, BITMAPS_BYTES), NULL);
        TRY(layer_copy_bitmaps(m->l, child, m->snapshot->lv, err));
        TRY(replace_layer(m->l, m->vol, child, m->snapshot->lv, err));
        trim(m, child);
        return 0;
}

static bool prefers_commit(const Merge *m, const char *child)
{
        const Link *k = m->snapshot, *above = links_of(m->all, child);

        if (!layer_is_thin(m->l, k->lv) || !layer_is_thin(m->l, child))
                return false;
        if ((above && above->is_deleting) || (above ? above->bytes : m->all->bytes) < k->bytes)
                return false;
        if (space_used_now(m->l, child) < space_used_now(m->l, k->lv) + (k->on[0] ? 0 : k->bytes / SCAN_SPEEDUP))
                return has_free_space(m->l, child, k->lv);
        return !has_free_space(m->l, k->lv, child);
}

/* Copies the snapshot's data into all snapshots that are based on it, except `spared`, which may be NULL. */
static int pull_others(const Merge *m, const char *spared, struct storaged_error *err)
{
        for (const Link *k = m->all->links; k < m->all->links + m->all->n; k++)
                if (str_eq(k->on, m->snapshot->lv) && !str_eq(k->lv, spared))
                        TRY(pull(m, k->lv, err));
        return 0;
}

/*
 * Refuses the merge if a child image has internal qcow2 snapshots. Committing the child would drop them. Rebasing the
 * child would leave them without the data of the deleted snapshot.
 */
static int refuse_inner_snapshots(const Merge *m, struct storaged_error *err)
{
        for (const Link *k = m->all->links; k < m->all->links + m->all->n; k++)
                if (k->has_inner && str_eq(k->on, m->snapshot->lv))
                        return links_refuse_inner(m->l, k->lv, err);
        return m->all->has_inner && str_eq(m->all->on, m->snapshot->lv) ? links_refuse_inner(m->l, m->vol->name, err)
                                                                        : 0;
}

/*
 * Merges the snapshot's bitmaps into the child's. A rebase skips equal data, so it would not set all the bits that the
 * snapshot's bitmaps have.
 */
static int raise_bitmaps(const Merge *m, const char *child, struct storaged_error *err)
{
        int r;

        TRY(lvm_refuse_open(m->l, child, err));
        r = layer_raise_bitmaps(m->l, m->snapshot->lv, child, UINT64_MAX, err);
        return r == -EBUSY ? 0 : r; /* -EBUSY: the child's bitmaps are broken anyway */
}

static int merge(const Merge *m, const char *last, struct storaged_error *err)
{
        TRY(pull_others(m, last, err));
        if (last && prefers_commit(m, last))
                return commit(m, last, err);
        if (last) {
                TRY(raise_bitmaps(m, last, err));
                TRY(pull(m, last, err));
        }
        TRY(lvm_before(m->l, "snapshot.detached", err));
        return replace_drop(m->l, m->vol, m->snapshot->lv, err);
}

static int delete_snapshot(void *self, STORAGED_VOL, const char *snap, bool is_dry_run, struct storaged_error *err)
{
        AUTO(freep) Links *all = NULL;
        AUTO(chain_let_go) ChainHold hold = { 0 };
        const char *last = NULL;
        Merge m = { .l = self, .vol = vol };

        TRY(chain_begin(self, vol, false, &all, err));
        m.all = all;
        TRY(links_find(m.l, vol, all, snap, &m.snapshot, err));
        TRY(lvm_refuse_open(m.l, m.snapshot->lv, err));
        if (links_users(all, m.snapshot->lv, vol->name, &last) > 0)
                TRY(links_need_own(m.l, vol, all, m.snapshot, err));
        TRY(chain_hold(m.l, vol->name, all, &hold, err));
        TRY(refuse_inner_snapshots(&m, err));
        return is_dry_run ? 0 : merge(&m, last, err);
}

int lvm_check_delete_snapshot(void *self, STORAGED_VOL, const char *snap, struct storaged_error *err)
{
        return delete_snapshot(self, vol, snap, true, err);
}

int lvm_delete_snapshot(void *self, STORAGED_VOL, const char *snap, struct storaged_error *err)
{
        return delete_snapshot(self, vol, snap, false, err);
}

/* --- preparing a merge that a running QEMU performs */

/*
 * Extends and tags the layer that a running QEMU will merge into. Adds spare space, because the guest may write
 * meanwhile.
 */
static int prepare_chain(const Merge *m, const char *child, bool commits, struct storaged_error *err)
{
        Lvm *l = m->l;
        const char *lv = m->snapshot->lv;
        const Link *above = links_of(m->all, child);
        uint64_t more = (above ? 1 : 2) * l->thin_step, most, need;

        if (!commits && links_of(m->all, m->snapshot->on)) {
                if (above)
                        TRY(layer_change(l, child, err, "--addtag " LOOSE_TAG));
                return extend_layer(m, child, measure_need(l, lv, child, space_used_now(l, lv)), more, err);
        }
        if (above && above->is_deleting)
                return links_need_content(l, m->vol, above, err);
        /*
         * For the top layer, use the LV's whole size as the bound, because its current tables may be only in QEMU's
         * cache.
         */
        most = above ? space_used_now(l, child) : vg_find(&l->state, child)->bytes;
        need = measure_need(l, child, lv, most);
        TRY(allow_size_of(m, child, err));
        TRY(extend_layer(m, lv, need, most - need + more, err));
        return layer_change(l, lv, err, "--addtag " DELETING_TAG " --addtag " LOOSE_TAG);
}

int chain_check_merge(Lvm *l, STORAGED_VOL, const char *snap, struct storaged_error *err)
{
        AUTO(freep) Links *all = NULL;
        Merge m = { .l = l, .vol = vol };

        TRY(vg_refresh(&l->state, &l->cmd, l->vg, err));
        TRY(thin_refuse_inflating(l, vol->name, err));
        TRY(links_read(l, vol, &all, err));
        m.all = all;
        TRY(links_find(l, vol, all, snap, &m.snapshot, err));
        TRY(links_need_own(l, vol, all, m.snapshot, err));
        return refuse_inner_snapshots(&m, err);
}

int lvm_prepare_merge(void *self, STORAGED_VOL, const char *snap, bool commits, struct storaged_error *err)
{
        AUTO(freep) Links *all = NULL;
        AUTO(chain_let_go) ChainHold hold = { 0 };
        const char *child;
        Merge m = { .l = self, .vol = vol };

        TRY(chain_begin(self, vol, true, &all, err));
        m.all = all;
        TRY(links_find(m.l, vol, all, snap, &m.snapshot, err));
        TRY(links_need_own(m.l, vol, all, m.snapshot, err));
        TRY(chain_hold(m.l, vol->name, all, &hold, err));
        chain_unprotect(m.l, vol, true);
        child = links_above(all, m.snapshot->lv, vol->name);
        TRY(refuse_inner_snapshots(&m, err));
        TRY(pull_others(&m, child, err));
        return child ? prepare_chain(&m, child, commits, err) : 0;
}
