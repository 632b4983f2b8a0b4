/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Turns a thin disk into a full-size one by changing only LVM's metadata. The result is a volume chain as Proxmox VE's
 * own code makes it: each layer can hold a full image, because that code merges layers without extending them.
 *
 * INFLATING_TAG on the top layer is the journal. While the tag is there, no layer shrinks and the snapshots don't
 * change, so no other code meets a chain that is only partly thin. Each layer is always either thin or large enough.
 */
#include "lvm/layers/inflate.h"

#include <errno.h>
#include <inttypes.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "base/try.h"
#include "lvm/layers/chain.h"
#include "lvm/layers/inflate-rules.h"
#include "lvm/layers/layer.h"
#include "lvm/layers/template.h"
#include "wire/json-literal.h"

#define VOLUME_PROPERTY(required) \
        { .name = "volume", .type = STORAGED_PROPERTY_STRING, .flags = required, .description = "The volume's name." }

const struct storaged_property inflate_plan_params[] = { VOLUME_PROPERTY(0), { 0 } };

const struct storaged_property inflate_step_params[] = {
        VOLUME_PROPERTY(STORAGED_PROPERTY_REQUIRED),
        { .name = "begin", .type = STORAGED_PROPERTY_BOOLEAN, .description = "Begin if no inflation is unfinished." },
        { 0 },
};

/* --- reading a disk */

typedef struct Disk {
        Lvm *l;
        struct storaged_volname vol;
        char top[LVM_NAME_MAX]; /* the LV of the top layer, which has another name after an interrupted snapshot */
        char template[LVM_NAME_MAX];
        Links *links;
        InflateLayer layers[LINKS_MAX + 1]; /* those of `links`, then the top layer */
        size_t n;
} Disk;

static Disk *disk_free(Disk *d)
{
        if (d)
                free(d->links);
        free(d);
        return NULL;
}
DEFINE_CLEANUP(Disk *, disk_free)

static const char *get_lv_name(const Disk *d, size_t layer)
{
        return layer < d->links->n ? d->links->links[layer].lv : d->top;
}

/* Returns the virtual size in the image's header. The tag is outdated if the guest's manager has enlarged the disk. */
static uint64_t get_image_bytes(const Disk *d, size_t layer)
{
        return layer < d->links->n ? d->links->links[layer].bytes : d->links->bytes;
}

static bool has_begun(const Disk *d)
{
        return layer_has_tag(d->l, d->top, INFLATING_TAG);
}

static void measure_layers(Disk *d)
{
        d->n = d->links->n + 1;
        for (size_t i = 0; i < d->n; i++) {
                const VgLv *lv = vg_find(&d->l->state, get_lv_name(d, i));
                const uint64_t full = lvm_round_up(d->l, lvm_qcow2_bytes(get_image_bytes(d, i)));

                d->layers[i] = (InflateLayer) { .allocated = lv->bytes,
                                                .full = thin_is(lv) ? MAX(full, thin_limit(d->l, lv)) : lv->bytes,
                                                .is_thin = thin_is(lv) };
        }
}

/* Reads a volume's layers according to l->state. `places` may be NULL. */
static int disk_read(Lvm *l, const char *volume, const Places *places, Disk **ret, struct storaged_error *err)
{
        AUTO(disk_freep) Disk *d = xcalloc(1, sizeof(*d));
        const VgLv *lv = NULL;

        d->l = l;
        d->vol.size = sizeof(d->vol);
        TRY(l->host->parse_volname(l->host->handle, volume ?: "", &d->vol, err));
        TRY(lvm_find(l, lvm_get_present_name(l, d->vol.name), &lv, err));
        (void) snprintf(d->top, sizeof(d->top), "%s", lv->name);
        (void) template_of(l, d->top, d->template);
        TRY(links_read_at(l, &d->vol, places, &d->links, err));
        measure_layers(d);
        *ret = TAKE(d);
        return 0;
}

/* Returns the free space of the group, apart from the reserve for the other thin disks. */
static uint64_t get_available(const Disk *d)
{
        return d->l->state.free - MIN(d->l->state.free, thin_reserve_without(d->l, d->top));
}

/* --- finding what keeps a disk from being inflated */

/* A template or a linked clone is refused even if it is not thin, because Proxmox VE's own code can use neither. */
static int check_independent(const Disk *d, struct storaged_error *err)
{
        if (d->vol.is_base)
                return error_set(err, -EPERM,
                                 MSG(INFLATE_IS_TEMPLATE, "volume %s:%s is a template: make its clones independent, "
                                                          "then replace it with an ordinary copy"),
                                 d->l->storage, d->vol.name);
        if (d->template[0])
                return error_set(
                        err, -EPERM,
                        MSG(INFLATE_IS_CLONE, "volume %s:%s is a linked clone: move it to make it independent"),
                        d->l->storage, d->vol.name);
        return 0;
}

/* A full-size disk can't have snapshots on other branches, nor any that are half removed. */
static bool is_in_the_way(const Disk *d, const Link *k)
{
        return k->is_deleting || !links_above(d->links, k->lv, d->vol.name);
}

static int check_snapshots(const Disk *d, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf names = STRBUF_INIT;

        for (const Link *k = d->links->links; k < d->links->links + d->links->n; k++)
                if (is_in_the_way(d, k))
                        strbuf_addf(&names, "%s%s", names.data ? ", " : "", k->snap);
        if (!names.data)
                return 0;
        return error_set(err, -EBUSY,
                         MSG(INFLATE_HAS_BRANCHES,
                             "volume %s:%s has snapshots that are on another branch or half removed (%.400s): remove "
                             "them, because the snapshots of a full-size disk form one chain"),
                         d->l->storage, d->vol.name, names.data);
}

/* An image with internal snapshots may outgrow the full size, and nothing would extend its LV any more. */
static int check_inner_snapshots(const Disk *d, struct storaged_error *err)
{
        for (const Link *k = d->links->links; k < d->links->links + d->links->n; k++)
                if (k->has_inner)
                        return links_refuse_inner(d->l, k->lv, err);
        return d->links->has_inner ? links_refuse_inner(d->l, d->top, err) : 0;
}

/* Fails if the disk can't be inflated, whatever space there is. */
static int check_disk(const Disk *d, struct storaged_error *err)
{
        TRY(check_independent(d, err));
        if (inflate_next(d->layers, d->n, has_begun(d)).action == INFLATE_DONE)
                return 0;
        TRY(links_need_sound(d->l, &d->vol, d->links, err));
        TRY(check_snapshots(d, err));
        return check_inner_snapshots(d, err);
}

/* --- the plan */

/* Lists none of a damaged chain, whose branches are not known. */
static json_object *list_snapshots_in_the_way(const Disk *d)
{
        json_object *names = json_array();

        for (const Link *k = d->links->links; !d->links->why[0] && k < d->links->links + d->links->n; k++)
                if (is_in_the_way(d, k))
                        json_array_append(names, json_object_new_string(k->snap));
        return names;
}

static void add_row(const Disk *d, json_object *rows)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const bool is_blocked = check_disk(d, &why) < 0;
        char volname[STORAGED_VOLNAME_MAX];
        uint64_t snapshot_bytes = 0;

        if (!is_blocked && inflate_next(d->layers, d->n, has_begun(d)).action == INFLATE_DONE)
                return;
        for (size_t i = 0; i < d->links->n; i++)
                snapshot_bytes = MAX(snapshot_bytes, d->layers[i].full);
        template_name_clone(d->template, d->vol.name, volname);
        json_array_append(rows, JSON_OBJECT(J_STRING("volume", volname),
                                            J_UINT("needs", inflate_count_needed(d->layers, d->n)),
                                            J_UINT("snapshots", d->links->n), J_UINT("snapshot-size", snapshot_bytes),
                                            J_BOOL01("unfinished", has_begun(d)),
                                            J_STRING("reason", is_blocked ? why.text : NULL),
                                            J_BOOL01("template", d->vol.is_base), J_BOOL01("clone", d->template[0]),
                                            J_VALUE("remove-snapshots", list_snapshots_in_the_way(d))));
}

static int add_image_name(void *names, const struct storaged_volume *row)
{
        if (str_eq(row->format, "qcow2") || str_skip(row->volname, "base-"))
                strlist_append(names, row->volname);
        return 0;
}

static int plan_storage(Lvm *l, json_object *plan, struct storaged_error *err)
{
        const struct storaged_list_filter filter = { .size = sizeof(filter), .contents = STORAGED_CONTENT_IMAGES };
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        AUTO(places_deinit) Places places = { 0 };

        TRY(lvm_list(l, &filter, add_image_name, &names, err));
        TRY(places_read(l, true, &places, err));
        VEC_EACH (name, &names) {
                AUTO(disk_freep) Disk *d = NULL;

                TRY(disk_read(l, *name, &places, &d, err));
                add_row(d, json_get(plan, "disks"));
        }
        /* No reserve is needed, because no thin disk will be left. */
        JSON_SET(plan, J_UINT("available", l->state.free), J_BOOL01("images", names.n > 0));
        return 0;
}

static int plan_volume(Lvm *l, const char *volume, json_object *plan, struct storaged_error *err)
{
        AUTO(disk_freep) Disk *d = NULL;

        TRY(disk_read(l, volume, NULL, &d, err));
        add_row(d, json_get(plan, "disks"));
        JSON_SET(plan, J_UINT("available", get_available(d)), J_BOOL01("images", str_eq(d->vol.format, "qcow2")));
        return 0;
}

int inflate_plan(Lvm *l, const struct storaged_config *args, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *plan = JSON_OBJECT(J_VALUE("disks", json_array()));
        const char *volume = storaged_config_get(args, "volume");

        TRY(vg_reload(&l->state, &l->cmd, l->vg, err));
        TRY(lvm_cmd_check_change(&l->cmd, ACTION_MSG(TO_INFLATE_VOLUME, "inflate a volume"), err));
        TRY(volume ? plan_volume(l, volume, plan, err) : plan_storage(l, plan, err));
        *ret = TAKE(plan);
        return 0;
}

/* --- the steps */

static int check_step(const Disk *d, struct storaged_error *err)
{
        const uint64_t needed = inflate_count_needed(d->layers, d->n);

        TRY(check_disk(d, err));
        if (needed <= get_available(d))
                return 0;
        return error_set(err, -ENOSPC,
                         MSG(INFLATE_VOLUME_LACKS_SPACE,
                             "volume %s:%s needs %" PRIu64 " MiB more for its full size, but only %" PRIu64
                             " MiB are available: free volumes, or extend the group"),
                         d->l->storage, d->vol.name, needed >> 20, get_available(d) >> 20);
}

static int is_device_behind(Lvm *l, const char *name, DmDevice *device, struct storaged_error *err)
{
        TRY(dm_lookup(l->vg, name, device, err));
        return device->exists && (device->is_suspended || device->bytes < vg_find(&l->state, name)->bytes);
}

/* Finds the devices that a killed LVM command has left behind. Nothing would refresh them once the disk is not thin. */
static int check_devices(Disk *d, struct storaged_error *err)
{
        for (size_t i = 0; i < d->n; i++) {
                DmDevice device;

                TRY(lvm_forget(d->l, get_lv_name(d, i), err));
                d->layers[i].is_behind = TRY(is_device_behind(d->l, get_lv_name(d, i), &device, err)) > 0;
        }
        return 0;
}

/* Finishes interrupted changes of the snapshots first, because the tag will keep them from changing. */
static int begin(const Disk *before, struct storaged_error *err)
{
        AUTO(disk_freep) Disk *d = NULL;
        AUTO(freep) Links *all = NULL;
        Lvm *l = before->l;

        TRY(chain_begin(l, &before->vol, true, &all, err));
        chain_drop_unused(l, before->vol.name);
        TRY(vg_refresh(&l->state, &l->cmd, l->vg, err));
        TRY(disk_read(l, before->vol.name, NULL, &d, err));
        TRY(check_step(d, err));
        return layer_change(l, d->top, err, "--addtag " INFLATING_TAG);
}

static int refresh(Lvm *l, const char *name, struct storaged_error *err)
{
        DmDevice device;

        TRY(dm_lookup(l->vg, name, &device, err));
        TRY(lvm_refresh_unless_stray(l, name, &device, err));
        if (TRY(is_device_behind(l, name, &device, err)) > 0)
                return error_set(
                        err, -ESTALE,
                        MSG(DEVICE_VOLUME_NODE_CUT_OFF, "the device of volume %s:%s on node %s is cut off or outdated"),
                        l->storage, name, l->host->node);
        return 0;
}

/*
 * Makes the layer an ordinary one, in one commit. The tag for old releases must go, too: it has a colon, and Proxmox VE
 * splits the output of `lvs` at colons.
 */
static int finish(const Disk *d, size_t layer, struct storaged_error *err)
{
        const char *name = get_lv_name(d, layer);
        const VgLv *lv = vg_find(&d->l->state, name);
        const bool clears_skip_flag = lv->is_skipped && !lvm_wants_skip_flag(d->l, name);
        char size_tags[128] = "";

        if (layer_get_size(lv) != get_image_bytes(d, layer))
                (void) snprintf(size_tags, sizeof(size_tags),
                                "--deltag " LVM_SIZE_TAG "%" PRIu64 " --addtag " LVM_SIZE_TAG "%" PRIu64,
                                layer_get_size(lv), get_image_bytes(d, layer));
        return layer_change(d->l, name, err,
                            "--deltag " THIN_TAG " --deltag " UNFINISHED_FOR_OLD_TAG " --deltag " LOOSE_TAG
                            " --deltag " INFLATING_TAG " %s %s",
                            size_tags, clears_skip_flag ? "--setactivationskip n" : "");
}

static int take_step(const Disk *d, InflateStep step, StrBuf *log, struct storaged_error *err)
{
        const char *name = get_lv_name(d, step.layer);
        const uint64_t full = d->layers[step.layer].full;

        switch (step.action) {
        case INFLATE_BEGIN:
                TRY(begin(d, err));
                return lvm_fault(d->l, "inflate.tagged", err);
        case INFLATE_REFRESH:
                return refresh(d->l, name, err);
        case INFLATE_EXTEND:
                TRY(lvm_extend_freely(d->l, vg_find(&d->l->state, name), full, err));
                strbuf_addf(log, "extended %s to %" PRIu64 " MiB", name, full >> 20);
                return lvm_fault(d->l, "inflate.extended", err);
        case INFLATE_FINISH:
                TRY(finish(d, step.layer, err));
                return lvm_fault(d->l, "inflate.finished", err);
        case INFLATE_DONE:
                break;
        }
        return 0;
}

static int read_current(Lvm *l, const struct storaged_config *args, Disk **ret, struct storaged_error *err)
{
        TRY(vg_reload(&l->state, &l->cmd, l->vg, err));
        return disk_read(l, storaged_config_get(args, "volume"), NULL, ret, err);
}

int inflate_step(Lvm *l, const struct storaged_config *args, json_object **ret, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf log = STRBUF_INIT;
        AUTO(disk_freep) Disk *d = NULL;
        InflateStep step;
        bool is_last;

        TRY(read_current(l, args, &d, err));
        if (has_begun(d))
                TRY(check_devices(d, err));
        step = inflate_next(d->layers, d->n, has_begun(d));
        if (step.action == INFLATE_DONE || (step.action == INFLATE_BEGIN && !storaged_config_get_bool(args, "begin"))) {
                *ret = JSON_OBJECT(J_STRING("state", step.action == INFLATE_DONE ? "done" : "thin"));
                return 0;
        }
        TRY(check_step(d, err));
        TRY(lvm_before(l, "inflate.before", err));
        TRY(take_step(d, step, &log, err));
        is_last = step.action == INFLATE_FINISH && step.layer == d->n - 1;
        *ret = JSON_OBJECT(J_STRING("state", is_last ? "done" : "more"), J_STRING("log", log.data));
        return 0;
}

int inflate_abort(Lvm *l, const struct storaged_config *args, struct storaged_error *err)
{
        AUTO(disk_freep) Disk *d = NULL;

        TRY(read_current(l, args, &d, err));
        if (!has_begun(d))
                return 0;
        if (!inflate_can_abort(d->layers, d->n))
                return error_set(err, -EBUSY,
                                 MSG(INFLATE_TOO_LATE_TO_ABORT,
                                     "volume %s:%s can't stay thin, because some of its layers are no longer thin: "
                                     "finish with `pvesm inflate`, which needs no more space"),
                                 l->storage, d->vol.name);
        TRY(lvm_before(l, "inflate.abort", err));
        return layer_change(l, d->top, err, "--deltag " INFLATING_TAG);
}
