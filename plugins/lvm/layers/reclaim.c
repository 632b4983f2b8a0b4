/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Returns unused space of a thin volume to its group. An LV can only lose its end, so a layer with gaps is copied to a
 * new LV, which then replaces it. All layers are trimmed first, to make room for that.
 */
#include <errno.h>
#include <inttypes.h>
#include <sys/param.h>

#include "base/try.h"
#include "lvm/layers/chain.h"
#include "lvm/layers/replace.h"
#include "lvm/layers/template.h"
#include "lvm/places.h"
#include "lvm/share.h"
#include "lvm/space.h"
#include "wire/image/layout.h"
#include "wire/json.h"

#define GAIN_MIN_PERCENT 5 /* a smaller gain is not worth copying the layer */

/*
 * Measures how large a compact copy of the layer would be. The qcow2 reference counts don't show that, because with
 * discard-no-unref, which Proxmox VE sets, freed clusters keep their reference.
 */
static int measure_copy(Lvm *l, const Link *k, uint64_t *ret, struct storaged_error *err)
{
        const uint64_t cluster = layout_inherit_cluster(k->cluster, k->bytes);
        char image[PATH_MAX], options[LAYOUT_OPTIONS_SIZE];
        const char *const argv[] = {
                "qemu-img", "measure", "--output=json", "-O", "qcow2", "-o", options, image, NULL
        };
        const struct storaged_proc proc = { .size = sizeof(proc), .argv = argv, .stdin_fd = -1, .stdout_fd = -1 };
        struct storaged_proc_result result = { .size = sizeof(result) };
        AUTO_JSON *report = NULL;
        uint64_t bytes;

        layout_print_options(cluster, options);
        layer_name_for_scan(l, k->lv, true, image);
        TRY(l->host->proc_run(l->host->handle, &proc, &result, err));
        report = result.out && result.status == 0 ? json_tokener_parse(result.out) : NULL;
        free(result.out);
        if (!json_get(report, "required"))
                return error_set(err, -EIO, MSG(CANNOT_MEASURE_IMAGE, "cannot measure the image in %s/%s: %s"), l->vg,
                                 k->lv, result.last_error);
        bytes = json_get_uint(report, "required", 0) + json_get_uint(report, "bitmaps", 0);
        /*
         * Add space for all L2 tables, because the copy gets them preallocated even if the original layer lacks them.
         */
        *ret = space_used_now(l, k->lv) + share_for_tables(cluster, k->bytes, l->thin_step);
        *ret = MIN(*ret, bytes);
        return 0;
}

static int run_convert(Lvm *l, const Link *k, const char *copy, struct storaged_error *err)
{
        char from[PATH_MAX], to[PATH_MAX], rate[32], below[LVM_NAME_MAX + 2] = "--target-is-zero";
        const char *const argv[] = { "qemu-img", "convert", "-p", "-n",    "-t",        "none",
                                     "-T",       "none",    "-r", rate,    "--bitmaps", "--skip-broken-bitmaps",
                                     "-f",       "qcow2",   "-O", "qcow2", below,       from,
                                     to,         NULL };
        int r = lvm_device_path(l, copy, to, sizeof(to), err);

        layer_name_for_scan(l, k->lv, false, from);
        (void) snprintf(rate, sizeof(rate), "%" PRIu64, layer_get_rate(l));
        if (k->on[0])
                (void) snprintf(below, sizeof(below), "-B%s", k->on);
        if (r < 0)
                return r;
        return layer_copy(l, argv, "compact", k->lv, err);
}

/* Copies the layer to a new LV of `bytes`, which then replaces it. */
static int replace_by_copy(Lvm *l, STORAGED_VOL, const Link *k, uint64_t bytes, struct storaged_error *err)
{
        char copy[LVM_NAME_MAX];

        replace_name_copy(vol, copy);
        TRY(lvm_before(l, "reclaim.before", err));
        TRY(thin_make(l, copy, vol->vmid, k->bytes, vol->name, bytes, err));
        TRY(unfinished_end(l, copy, err));
        TRY(template_pass_on(l, vol->name, copy, err));
        TRY(layer_format(l, copy, k->on, k->bytes, layout_inherit_cluster(k->cluster, k->bytes), err));
        TRY(lvm_fault(l, "reclaim.made", err));
        TRY(run_convert(l, k, copy, err));
        return replace_layer(l, vol, k->lv, copy, err);
}

static int compact(Lvm *l, STORAGED_VOL, const Link *k, uint64_t spare, struct storaged_error *err)
{
        uint64_t end = 0, needed = 0;
        ImageInfo info;
        int r;

        if (k->is_deleting || !layer_is_thin(l, k->lv))
                return 0;
        /* Skip an image with internal snapshots, because a copy would lose them. */
        if (places_read_header(l, NULL, k->lv, &info) < 0 || info.n_snapshots > 0)
                return 0;
        TRY(thin_end(l, k->lv, &end, err));
        TRY(measure_copy(l, k, &needed, err));
        if (needed + MAX(l->state.extent, end / 100 * GAIN_MIN_PERCENT) > end)
                return 0;
        if (lvm_round_up(l, needed + spare) >= vg_find(&l->state, k->lv)->bytes)
                return 0; /* skip the copy, because with its headroom it would be no smaller than the layer */
        r = replace_by_copy(l, vol, k, needed + MAX(spare, l->state.extent), err);
        if (r < 0 && vg_refresh(&l->state, &l->cmd, l->vg, NULL) == 0 &&
            l->host->may_commit(l->host->handle, &(struct storaged_error) STORAGED_ERROR_INIT) == 0)
                (void) replace_reconcile(l, vol, true, NULL); /* if this fails, the volume's next use cleans up */
        if (r != 0)
                return r;
        return thin_trim(l, k->lv, spare, err);
}

static int reclaim_layers(Lvm *l, STORAGED_VOL, const Links *all, struct storaged_error *err)
{
        Link top = { .bytes = all->bytes, .cluster = all->cluster };

        TRY(thin_trim(l, vol->name, l->thin_step, err));

        (void) snprintf(top.lv, sizeof(top.lv), "%.127s", vol->name);
        memcpy(top.on, all->on, sizeof(top.on));
        for (const Link *k = all->links; k < all->links + all->n; k++) {
                TRY(links_need_own(l, vol, all, k, err));
                TRY(lvm_refuse_open(l, k->lv, err));
                TRY(thin_trim(l, k->lv, 0, err));
        }
        for (size_t i = 0; i < all->n; i++)
                TRY(compact(l, vol, &all->links[i], 0, err));
        return compact(l, vol, &top, l->thin_step, err);
}

int lvm_reclaim(void *self, STORAGED_VOL, uint64_t *ret_bytes, struct storaged_error *err)
{
        Lvm *l = self;
        AUTO(freep) Links *all = NULL;
        AUTO(chain_let_go) ChainHold hold = { 0 };
        uint64_t before, after;
        int r;

        r = chain_begin(l, vol, false, &all, err);
        if (r == -EOPNOTSUPP || (r == 0 && !layer_is_thin(l, vol->name)))
                return error_set_param(
                        err, -EOPNOTSUPP, "volume",
                        MSG(VOLUME_NOT_THIN,
                            "volume %s:%s is not thin, so it has no space to return; a move converts it"),
                        l->storage, vol->name);
        if (r < 0)
                return r;
        TRY(chain_hold(l, vol->name, all, &hold, err));
        before = space_of_volume(l, vol).allocated;
        TRY(reclaim_layers(l, vol, all, err));
        after = space_of_volume(l, vol).allocated;
        *ret_bytes = before > after ? before - after : 0;
        return 0;
}
