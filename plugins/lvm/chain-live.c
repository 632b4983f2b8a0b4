/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The steps of common/chain-step.c on LVs. An LV keeps its device and its lock when it is renamed, so QEMU notices
 * nothing. Two steps can be left half done, and first tag the snapshot's LV:
 *
 * MERGED_TAG: the guest writes to this snapshot; the overlay with that UUID is outdated. Whoever finds the tag removes
 * the overlay and gives the snapshot the volume's name.
 * RENAMED_TAG: the header above this snapshot may still have its old name. QEMU rewrites it; if it never does, we do
 * once the guest has stopped.
 */
#include <errno.h>
#include <string.h>

#include "common-lvm/owner.h"
#include "common/chain-step.h"
#include "common/open-files.h"
#include "common/qemu-img.h"
#include "lvm/chain.h"

#define MERGED_TAG "storaged-merged/"   /* + the UUID of the overlay */
#define RENAMED_TAG "storaged-renamed/" /* + the snapshot's old name */

/* --- tags */

typedef struct Tagged {
        const char *prefix;
        char lv[LVM_NAME_MAX], value[LVM_NAME_MAX];
} Tagged;

static int match_tag(void *userdata, const VgLv *lv, const char *snap)
{
        Tagged *t = userdata;
        const char *tag = lv ? strstr(lv->tags, t->prefix) : NULL;

        (void) snap;
        if (!tag)
                return 0;
        tag += strlen(t->prefix);
        (void) snprintf(t->lv, sizeof(t->lv), "%s", lv->name);
        (void) snprintf(t->value, sizeof(t->value), "%.*s", (int) strcspn(tag, ","), tag);
        return 1;
}

/* Searches the volume and its snapshots. */
static bool find_tag(Lvm *l, STORAGED_VOL, Tagged *t)
{
        return match_tag(t, vg_find(&l->state, vol->name), NULL) || lvm_each_snapshot(l, vol, match_tag, t);
}

/* `option`: addtag or deltag. */
static int change_tag(Lvm *l, const char *option, const Tagged *t, struct storaged_error *err)
{
        int r = lvm_cmd(&l->cmd, "tag a snapshot", err, "lvchange -y --%s %s%s %s/%s", option, t->prefix, t->value,
                        l->vg, t->lv);

        vg_forget(&l->state);
        return r < 0 ? r : vg_refresh(&l->state, &l->cmd, l->vg, err);
}

static int rename_lv(Lvm *l, const char *from, const char *to, struct storaged_error *err)
{
        int r = lvm_cmd(&l->cmd, "rename a snapshot", err, "lvrename %s %s %s", l->vg, from, to);

        vg_forget(&l->state);
        return r < 0 ? r : vg_refresh(&l->state, &l->cmd, l->vg, err);
}

/* --- finishing what is half done */

/* The snapshot becomes the volume: it loses its time, and QEMU may have grown it. */
static int promote(Lvm *l, STORAGED_VOL, const char *lv, struct storaged_error *err)
{
        Tagged time = { .prefix = SNAPSHOT_TAG };
        uint64_t bytes = 0;
        int r = match_tag(&time, vg_find(&l->state, lv), NULL) ? change_tag(l, "deltag", &time, err) : 0;

        if (r == 0 && lvm_qcow2_size(l, lv, &bytes, NULL) == 0)
                lvm_note_size(l, lv, bytes);
        return r < 0 ? r : rename_lv(l, lv, vol->name, err);
}

static int finish_merge(Lvm *l, STORAGED_VOL, Tagged *t, struct storaged_error *err)
{
        const VgLv *top = vg_find(&l->state, vol->name);
        int r = 0;

        if (top && strcmp(top->uuid, t->value) != 0) /* only the tag is left */
                return change_tag(l, "deltag", t, err);
        if (top)
                r = lvm_refuse_open(l, vol->name, err);
        if (r == 0 && top)
                r = lvm_discard(l, vol->name, err);
        if (r == 0)
                r = lvm_fault(l, "chain.removed", err);
        if (r == 0)
                r = vg_refresh(&l->state, &l->cmd, l->vg, err);
        if (r == 0)
                r = promote(l, vol, t->lv, err);
        if (r == 0)
                r = lvm_fault(l, "chain.promoted", err);
        (void) snprintf(t->lv, sizeof(t->lv), "%.*s", LVM_NAME_MAX - 1, vol->name);
        return r < 0 ? r : change_tag(l, "deltag", t, err);
}

/* Changes only the header: the data is the same. */
static int set_backing(Lvm *l, const char *child, const char *backing, struct storaged_error *err)
{
        enum LvmHold hold = LVM_NOT_HELD;
        char path[PATH_MAX];
        int r = lvm_device_path(l, child, path, sizeof(path), err);

        if (r == 0)
                r = lvm_hold(l, child, STORAGED_ACTIVATION_EXCLUSIVE, &hold, err);
        if (r == 0)
                r = qemu_img_run(&l->dir,
                                 (const char *const[]) { "qemu-img", "rebase", "-u", "-f", "qcow2", "-b", backing, "-F",
                                                         "qcow2", path, NULL },
                                 "set the backing file of", child, err);
        lvm_let_go(l, child, hold);
        return r;
}

static int finish_rename(Lvm *l, STORAGED_VOL, const Tagged *t, struct storaged_error *err)
{
        AUTO(freep) Links *all = NULL;
        const char *child = NULL;
        char old[LVM_NAME_MAX];
        int r = lvm_snapshot_name(vol, t->value, old, err);

        if (r == 0)
                r = links_read(l, vol, &all, err);
        if (r == 0 && !vg_find(&l->state, old) && links_users(all, old, vol->name, &child) > 0) {
                if (lvm_refuse_open(l, child, NULL) < 0)
                        return 0; /* QEMU may still do it */
                r = set_backing(l, child, t->lv, err);
        }
        return r < 0 ? r : change_tag(l, "deltag", t, err);
}

int chain_settle_steps(Lvm *l, STORAGED_VOL, bool may_write, struct storaged_error *err)
{
        Tagged merged = { .prefix = MERGED_TAG }, renamed = { .prefix = RENAMED_TAG };
        const VgLv *top = vg_find(&l->state, vol->name);
        bool has_merged = find_tag(l, vol, &merged);
        int r = 0;

        if (!may_write && has_merged && (!top || strcmp(top->uuid, merged.value) == 0))
                return error_set(err, -EBUSY,
                                 "volume %s:%s: the deletion of a snapshot was interrupted; activate it on a single "
                                 "node to finish it",
                                 l->storage, vol->name);
        if (may_write && has_merged)
                r = finish_merge(l, vol, &merged, err);
        if (r == 0 && may_write && find_tag(l, vol, &renamed))
                r = finish_rename(l, vol, &renamed, err);
        return r;
}

/* --- what there is */

static int find_holder(Lvm *l, const OpenFiles *open, const char *lv, struct storaged_error *err)
{
        char path[PATH_MAX];
        int r = lvm_device_path(l, lv, path, sizeof(path), err);

        if (r == 0)
                r = open_files_query(open, path, err);
        if (r < 0 || r == HOLDER_WRITER)
                return r;
        /* This waits for udev, which reads each device that QEMU has just closed. */
        return lvm_refuse_open(l, lv, NULL) < 0 ? HOLDER_READER : HOLDER_NONE;
}

typedef struct Survey {
        Lvm *l;
        OpenFiles open;
        LiveChain *chain;
        struct storaged_error *err;
} Survey;

static int survey_lv(void *userdata, const VgLv *lv, const char *name)
{
        Survey *s = userdata;
        LiveImage *image = &s->chain->images[s->chain->n];
        int r = s->chain->n <= CHAIN_MAX ? find_holder(s->l, &s->open, lv->name, s->err) : -EMLINK;

        if (r < 0)
                return r;
        (void) snprintf(image->name, sizeof(image->name), "%s", name);
        image->holder = (enum HolderState) r;
        s->chain->n++;
        return 0;
}

static int add_header(Lvm *l, STORAGED_VOL, const Links *all, LiveImage *image, struct storaged_error *err)
{
        const Link *k = NULL;
        int r = chain_is_top(image->name) ? 0 : links_find(l, vol, all, image->name, &k, err);
        const char *on = k ? k->on : all->on;

        if (r < 0)
                return r;
        image->bytes = k ? k->bytes : all->bytes;
        if ((k ? k->is_sound : all->bytes > 0) && (!on[0] || chain_is_snapshot_of(on, vol->name, image->on)))
                return 0;
        return error_set(err, -EIO, "volume %s:%s: nothing was changed, because its image \"%s\" is damaged: %s",
                         l->storage, vol->name, image->name, all->why[0] ? all->why : "it is based on another volume");
}

/* The headers are read last, as finding the holders flushes them. */
static int survey(Lvm *l, STORAGED_VOL, LiveChain *c, Links **ret, struct storaged_error *err)
{
        Survey s = { .l = l, .chain = c, .err = err };
        const VgLv *top = vg_find(&l->state, vol->name);
        int r = open_files_read(&s.open, err);

        c->volume = vol->volname;
        if (r == 0 && top)
                r = survey_lv(&s, top, STORAGED_CHAIN_TOP);
        if (r == 0)
                r = lvm_each_snapshot(l, vol, survey_lv, &s);
        open_files_deinit(&s.open);
        if (r == 0)
                r = links_read(l, vol, ret, err);
        for (size_t i = 0; r == 0 && i < c->n; i++)
                r = add_header(l, vol, *ret, &c->images[i], err);
        return r;
}

/* --- the steps */

static int drop_top(Lvm *l, STORAGED_VOL, const Links *all, struct storaged_error *err)
{
        Tagged t = { .prefix = MERGED_TAG };
        int r;

        (void) snprintf(t.lv, sizeof(t.lv), "%s", all->on);
        (void) snprintf(t.value, sizeof(t.value), "%s", vg_find(&l->state, vol->name)->uuid);
        r = change_tag(l, "addtag", &t, err);
        if (r == 0)
                r = lvm_fault(l, "chain.tagged", err);
        return r < 0 ? r : finish_merge(l, vol, &t, err);
}

static int rename_snapshot(Lvm *l, STORAGED_VOL, const char *lv, const struct storaged_chain_spec *spec,
                           struct storaged_error *err)
{
        Tagged t = { .prefix = RENAMED_TAG };
        char to[LVM_NAME_MAX];
        int r = lvm_snapshot_name(vol, spec->target, to, err);

        (void) snprintf(t.lv, sizeof(t.lv), "%s", lv);
        (void) snprintf(t.value, sizeof(t.value), "%s", spec->image);
        if (r == 0)
                r = change_tag(l, "addtag", &t, err);
        if (r == 0)
                r = lvm_fault(l, "chain.tagged", err);
        return r < 0 ? r : rename_lv(l, lv, to, err);
}

static int make_room(Lvm *l, const char *lv, uint64_t bytes, struct storaged_error *err)
{
        int r = lvm_extend(l, vg_find(&l->state, lv), lvm_qcow2_bytes(bytes), err);

        if (r == 0)
                r = vg_refresh(&l->state, &l->cmd, l->vg, err);
        if (r == 0)
                lvm_note_size(l, lv, bytes);
        return r;
}

static int take_step(Lvm *l, STORAGED_VOL, Links *all, const struct storaged_chain_spec *spec,
                     struct storaged_error *err)
{
        char lv[LVM_NAME_MAX];
        int r = chain_is_top(spec->image) ? 0 : lvm_snapshot_name(vol, spec->image, lv, err);

        if (r < 0)
                return r;
        if (chain_is_top(spec->image))
                return spec->step == STORAGED_CHAIN_DROP ? drop_top(l, vol, all, err)
                                                         : make_room(l, vol->name, spec->bytes, err);
        if (spec->step == STORAGED_CHAIN_ADD)
                return chain_add_overlay(l, vol, all, spec->image, err);
        if (spec->step == STORAGED_CHAIN_DROP)
                return lvm_discard(l, lv, err);
        if (spec->step == STORAGED_CHAIN_RESIZE)
                return make_room(l, lv, spec->bytes, err);
        return chain_is_top(spec->target) ? promote(l, vol, lv, err) : rename_snapshot(l, vol, lv, spec, err);
}

static int begin(Lvm *l, STORAGED_VOL, struct storaged_error *err)
{
        if (strcmp(vol->format, "qcow2") != 0)
                return error_set(err, -EOPNOTSUPP, "volume \"%s\" is raw: on lvm only qcow2 volumes have a chain",
                                 vol->name);
        return vg_refresh(&l->state, &l->cmd, l->vg, err);
}

int lvm_step_chain(void *self, STORAGED_VOL, const struct storaged_chain_spec *spec, struct storaged_error *err)
{
        Lvm *l = self;
        AUTO(freep) LiveChain *c = calloc(1, sizeof(*c));
        AUTO(freep) Links *all = NULL;
        int r = c ? begin(l, vol, err) : error_set(err, -ENOMEM, "out of memory");

        if (r == 0)
                r = owner_need_certain(l, vol->name, err);
        if (r == 0)
                r = chain_settle(l, vol, true, err);
        if (r == 0)
                r = survey(l, vol, c, &all, err);
        if (r == 0)
                r = chain_step_judge(c, spec, err);
        if (r == 0)
                r = lvm_before(l, "chain.before", err);
        if (r == 0)
                r = take_step(l, vol, all, spec, err);
        if (r >= 0)
                r = lvm_fault(l, "chain.done", err);
        if (r < 0 || spec->step != STORAGED_CHAIN_ADD)
                return r;
        r = vg_refresh(&l->state, &l->cmd, l->vg, err);
        return r < 0 ? r : lvm_activate(l, vol->name, STORAGED_ACTIVATION_EXCLUSIVE, err); /* for QEMU to open */
}

int lvm_list_chain(void *self, STORAGED_VOL, storaged_snapshot_fn fn, void *userdata, struct storaged_error *err)
{
        Lvm *l = self;
        AUTO(freep) Links *all = NULL;
        struct storaged_snapshot row = { .size = sizeof(row), .name = STORAGED_CHAIN_TOP };
        const VgLv *lv = NULL;
        int r = begin(l, vol, err);

        if (r == 0)
                r = lvm_find(l, vol->name, &lv, err);
        if (r == 0)
                r = links_read(l, vol, &all, err);
        if (r == 0)
                r = links_need_sound(l, vol, all, err);
        if (r < 0)
                return r;
        row.bytes = all->bytes;
        for (const Link *k = links_of(all, all->on);; k = links_of(all, k->on)) {
                row.parent = k ? k->snap : NULL;
                r = fn(userdata, &row);
                if (r != 0 || !k)
                        return r;
                row.name = k->snap;
                row.bytes = k->bytes;
        }
}
