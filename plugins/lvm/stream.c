/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Exports and imports volumes. The LV is active on this node meanwhile; LVM refuses this if another node uses it.
 * Unlike a sparse file, a new LV contains old data of others. So an import must write every byte; for zeroes it uses a
 * command to the device.
 */
#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/try.h"
#include "common-lvm/stray.h"
#include "common-lvm/unfinished.h"
#include "lvm/layers/chain.h"
#include "lvm/layers/layer.h"
#include "lvm/layers/links.h"
#include "lvm/layers/template.h"
#include "lvm/free-space.h"
#include "lvm/incomplete.h"
#include "lvm/space.h"
#include "lvm/thin.h"
#include "wire/image/layout.h"

/* --- export */

typedef struct OpLocks {
        Lvm *l;
        struct storaged_error *err;
        char names[LINKS_MAX + 1][LVM_NAME_MAX];
        enum LvmHold holds[LINKS_MAX + 1];
        size_t n;
        char base[LVM_NAME_MAX];
} OpLocks;

static int hold_link(void *userdata, const VgLv *lv, const char *snap)
{
        OpLocks *h = userdata;
        int r;

        (void) snap;
        if (h->n == sizeof(h->holds) / sizeof(h->holds[0]))
                return error_set(h->err, -E2BIG, MSG(TOO_MANY_SNAPSHOTS, "too many snapshots"));
        (void) snprintf(h->names[h->n], LVM_NAME_MAX, "%s", lv->name);
        TRY(stray_refuse_activation(h->l, h->names[h->n], h->err));
        r = lvm_hold(h->l, h->names[h->n], STORAGED_ACTIVATION_SHARED, &h->holds[h->n], h->err);
        if (r == 0)
                h->n++;
        return r;
}

static void holds_free(OpLocks *h)
{
        while (h && h->n > 0) {
                h->n--;
                lvm_let_go(h->l, h->names[h->n], h->holds[h->n]);
        }
        if (h)
                (void) template_let_go(h->l, h->base, NULL); /* others may read it */
        free(h);
}
DEFINE_CLEANUP(OpLocks *, holds_free)

/* QEMU opens whatever the headers name. A sound snapshot can be exported even if newer images are damaged. */
static int check_headers(Lvm *l, STORAGED_VOL, const char *snap, struct storaged_error *err)
{
        AUTO(freep) Links *all = NULL;
        const Link *k = NULL;
        int r = snap ? 0 : chain_reconcile(l, vol, false, err);

        if (r == 0)
                r = links_read(l, vol, &all, err);
        if (r < 0)
                return r;
        if (!snap)
                return links_need_sound(l, vol, all, err);
        r = links_find(l, vol, all, snap, &k, err);
        return r ?: links_need_own(l, vol, all, k, err) ?: links_need_content(l, vol, k, err);
}

int lvm_export_stream(void *self, STORAGED_VOL, const char *stream_format, const char *snap, bool with_snapshots,
                      int fd, struct storaged_error *err)
{
        Lvm *l = self;
        bool is_qcow2 = strcmp(vol->format, "qcow2") == 0;
        AUTO(holds_freep) OpLocks *h = calloc(1, sizeof(*h));
        char name[LVM_NAME_MAX];
        const VgLv *lv = NULL;
        int r;

        if (strcmp(stream_format, "raw+size") != 0 || with_snapshots)
                return error_set_param(err, -EOPNOTSUPP, "format",
                                       MSG(VOLUME_CANNOT_EXPORTED, "volume \"%s\" cannot be exported as %.32s%s"),
                                       vol->volname, stream_format, with_snapshots ? " with snapshots" : "");
        if (!h)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        *h = (OpLocks) { .l = l, .err = err };
        (void) snprintf(name, sizeof(name), "%.127s", vol->name);
        r = vg_refresh(&l->state, &l->cmd, l->vg, err);
        if (r == 0)
                r = lvm_find(l, vol->name, &lv, err);
        if (r == 0)
                r = incomplete_refuse_unguarded(l, vol->name, err);
        if (r == 0 && is_qcow2)
                r = check_headers(l, vol, snap, err);
        if (r == 0 && snap)
                r = lvm_snapshot_name(vol, snap, name, err);
        if (r == 0)
                r = lvm_find(l, name, &lv, err);
        if (r == 0 && vol->is_base)
                memcpy(h->base, name, sizeof(name));
        else if (r == 0)
                r = hold_link(h, lv, NULL);
        if (r == 0 && (vol->is_base || template_of(l, vol->name, h->base)))
                r = template_hold(l, h->base, err);
        if (r == 0 && is_qcow2)
                r = lvm_each_snapshot(l, vol, hold_link, h);
        return r < 0 ? r : lvm_export_data(l, name, is_qcow2 ? "qcow2" : "raw", fd, err);
}

/* --- import */

typedef struct Import {
        const struct storaged_host *host;
        struct storaged_stream *stream;
        struct storaged_error *err;
} Import;

static int receive_image(void *userdata, const struct storaged_disk *disk)
{
        const Import *i = userdata;
        struct storaged_disk empty = *disk;

        empty.flags = STORAGED_DISK_ZEROED;
        return i->host->stream_receive(i->host->handle, i->stream, &empty, i->err)
                       ?: stream_need_sectors(i->stream, i->err);
}

static int import_qcow2(Lvm *l, const char *name, struct storaged_stream *s, struct storaged_error *err)
{
        const uint64_t bytes = (s->bytes + 511) / 512 * 512;

        /* A stream does not say how scattered its data is, so only the smallest clusters keep it from growing. */
        TRY(layer_format(l, name, "", bytes, LAYOUT_CLUSTER_MIN, err));
        return free_space_write(l, name, receive_image, &(Import) { l->host, s, err }, err);
}

/* Proxmox VE's own code does not know our tags. The activation-skip flag keeps it from the old data in the LV. */
static int make_raw_target(Lvm *l, const char *name, uint32_t vmid, uint64_t bytes, struct storaged_error *err)
{
        char tag[UNFINISHED_TAG_MAX], options[UNFINISHED_TAG_MAX + 16];

        unfinished_tag(l, tag);
        (void) snprintf(options, sizeof(options), "--addtag %s", tag);
        return lvm_create_lv(l, &(NewLv) { name, vmid, bytes, options, .is_used_next = true, .is_skipped = true }, err);
}

/* Refresh the state: another node may have changed the group while we waited for the lock. */
static int make_target(Lvm *l, const struct storaged_import_spec *spec, STORAGED_VOL, uint32_t format, uint64_t bytes,
                       char name[static LVM_NAME_MAX], struct storaged_error *err)
{
        int r = lvm_lock(l, err);

        if (r == 0)
                r = lvm_import_name(l, spec, vol, format, name, err);
        if (r == 0)
                r = space_may_promise(l, name, bytes, err);
        if (r == 0 && l->is_thin && format == STORAGED_FORMAT_QCOW2)
                r = thin_make(l, name, vol->vmid, (bytes + 511) / 512 * 512, name, 2 * l->thin_step, err);
        else if (r == 0 && format == STORAGED_FORMAT_QCOW2)
                r = unfinished_make(l, name, vol->vmid, bytes, name, err);
        else if (r == 0)
                r = make_raw_target(l, name, vol->vmid, bytes, err);
        vg_forget(&l->state);
        lvm_unlock(l);
        return r;
}

/* Turns the written LV into a volume, or removes it after an error. */
static int end_import(Lvm *l, const char *name, int r, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        bool is_wiped = r < 0 && lvm_wipes_removed(l) && lvm_clear_from(l, name, 0, &why) == 0;
        int locked = lvm_lock(l, r == 0 ? err : &why);

        if (r == 0)
                r = locked;
        if (r == 0)
                r = lvm_cmd(&l->cmd, ACTION_MSG(TO_DEACTIVATE_NEW_VOLUME, "deactivate a new volume"), err,
                            "lvchange -y -an %s/%s", l->vg, name);
        if (r == 0)
                r = str_ends_with(name, ".qcow2") ? unfinished_end(l, name, err) : unfinished_end_skipped(l, name, err);
        if (r < 0 && locked == 0) /* if this fails, its tag marks it as unfinished; report the first error */
                (void) (is_wiped ? lvm_remove : lvm_discard)(l, name, &why);
        lvm_unlock(l);
        return r;
}

int lvm_import_stream(void *self, const struct storaged_import_spec *spec, STORAGED_VOL, int fd,
                      char ret_volname[static STORAGED_VOLNAME_MAX], struct storaged_error *err)
{
        Lvm *l = self;
        uint32_t format = strcmp(vol->format, "qcow2") == 0 ? STORAGED_FORMAT_QCOW2 : STORAGED_FORMAT_RAW;
        bool is_qcow2 = format == STORAGED_FORMAT_QCOW2;
        struct storaged_stream s;
        char name[LVM_NAME_MAX];
        int r = lvm_import_begin(l, spec, vol, format, fd, &s, name, err);

        if (r == 0)
                r = make_target(l, spec, vol, format, s.bytes, name, err);
        if (r < 0)
                return r;
        r = lvm_fault(l, "import.created", err);
        if (r == 0)
                r = is_qcow2 ? import_qcow2(l, name, &s, err) : lvm_import_data(l, name, &s, err);
        if (r == 0)
                r = lvm_fault(l, "import.written", err);
        r = end_import(l, name, r, err);
        if (r < 0)
                return r;
        (void) snprintf(ret_volname, STORAGED_VOLNAME_MAX, "%s", name);
        return 0;
}
