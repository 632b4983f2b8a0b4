/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Extends thin disks. A guest may be waiting, so we usually run only lvextend, and skip LVM's metadata report, which
 * would double the time. That is safe because sizes are absolute and lvextend never reduces an LV. A failed extension
 * is tried once more with the current metadata.
 *
 * LVM extends only one LV in a command. If several disks wait, these commands run under one hold of the writer lock and
 * only change the metadata. One lvchange then refreshes all the devices, when the other nodes no longer wait. A device
 * that a crash leaves at its old size is safe to use, and the next listing reports it as behind.
 */
#include "lvm/grow.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <sys/sysmacros.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/try.h"
#include "common-lvm/disk.h"
#include "common-lvm/stray.h"
#include "lvm/layers/layer.h"
#include "lvm/layers/links.h"
#include "lvm/places.h"
#include "lvm/share.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define SAMPLES 64
#define SAMPLE_BYTES (256 << 10)      /* large enough to include a whole qcow2 cluster */
#define BATCH_MAX 32                  /* a command of LVM has at most 64 words */
#define BATCH_USEC (7 * USEC_PER_SEC) /* no further commit begins after that; other nodes wait for 10 s */
#define PLENTY 8 /* skip rereading LVM's metadata while the free space is this many times the extension */

const struct storaged_property grow_params[] = {
        { .name = "volume",
          .type = STORAGED_PROPERTY_STRING,
          .flags = STORAGED_PROPERTY_REQUIRED,
          .description = "The volume's name." },
        { .name = "size",
          .type = STORAGED_PROPERTY_INTEGER,
          .flags = STORAGED_PROPERTY_REQUIRED,
          .max = INT64_MAX / 2,
          .description = "The size that its logical volume should have, in bytes." },
        { .name = "uuid", .type = STORAGED_PROPERTY_STRING, .description = "The UUID that its device must have." },
        { .name = "for-guest", .type = STORAGED_PROPERTY_BOOLEAN, .description = "Use the reserve if necessary." },
        { .name = "early", .type = STORAGED_PROPERTY_BOOLEAN, .description = "For a guest that still has room." },
        { .name = "loan", .type = STORAGED_PROPERTY_BOOLEAN, .description = "For a writer that can't wait." },
        { .name = "for-merge", .type = STORAGED_PROPERTY_BOOLEAN, .description = "Use all of the reserve." },
        { .name = "shared", .type = STORAGED_PROPERTY_BOOLEAN, .description = "The volume is being migrated." },
        { .name = "outgrown", .type = STORAGED_PROPERTY_BOOLEAN, .description = "Exceed the size of a full image." },
        { .name = "unlocked",
          .type = STORAGED_PROPERTY_BOOLEAN,
          .description = "The caller lacks the storage's lock." },
        { .name = "lead",
          .type = STORAGED_PROPERTY_INTEGER,
          .max = INT64_MAX / 2,
          .description = "A larger size in bytes, which it gets as far as the volume group has ample space." },
        { .name = "busy",
          .type = STORAGED_PROPERTY_INTEGER,
          .min = 1,
          .max = INT32_MAX,
          .description = "The number of disks that share the space for leads." },
        { 0 },
};

const struct storaged_property grow_all_params[] = {
        { .name = "disks",
          .type = STORAGED_PROPERTY_STRING,
          .flags = STORAGED_PROPERTY_REQUIRED,
          .description = "A JSON array of at most 32 objects with volume, size, uuid, early, lead and busy, as for "
                         "thin-grow." },
        { 0 },
};

const struct storaged_property grow_measure_params[] = {
        { .name = "volume",
          .type = STORAGED_PROPERTY_STRING,
          .flags = STORAGED_PROPERTY_REQUIRED,
          .description = "The volume's name." },
        { .name = "trace", .type = STORAGED_PROPERTY_BOOLEAN, .description = "Ask the kernel where it is written to." },
        { .name = "anew", .type = STORAGED_PROPERTY_BOOLEAN, .description = "Forget the earlier writes." },
        { 0 },
};

typedef struct Listing {
        Lvm *l;
        json_object *disks;
        bool has_images;
} Listing;

/* Returns the thin LV that has this name and this device in the LVM metadata that was read last, or NULL. */
static const VgLv *find_thin(const Lvm *l, const char *name, const DmDevice *d)
{
        const VgLv *lv = vg_find(&l->state, name);
        const char *uuid;

        if (!lv || !thin_is(lv))
                return NULL;
        if (!d->exists || d->is_error || !dm_is_of_vg(d, l->state.uuid, &uuid))
                return NULL;
        return vg_find_uuid(&l->state, uuid) == lv ? lv : NULL;
}

/*
 * Whether the device needs a refresh, because the other node of a migration has extended the LV, or an lvextend was
 * killed.
 */
static bool is_behind(const VgLv *lv, const DmDevice *d)
{
        return d->bytes < lv->bytes || d->is_suspended;
}

static int add_disk(void *userdata, const char *name, const DmDevice *d)
{
        Listing *list = userdata;
        const VgLv *lv = str_skip(name, "vm-") ? find_thin(list->l, name, d) : NULL;

        list->has_images |= str_ends_with(name, ".qcow2");
        if (lv)
                json_array_append(list->disks,
                                  JSON_OBJECT(J_STRING("volume", name), J_STRING("uuid", d->uuid),
                                              J_UINT("device", makedev(d->major, d->minor)),
                                              J_BOOL01("behind", is_behind(lv, d)), J_UINT("size", d->bytes),
                                              J_UINT("limit", thin_limit(list->l, lv)),
                                              J_BOOL01("inflating", vg_has_tag(lv->tags, INFLATING_TAG))));
        return 0;
}

int grow_list(Lvm *l, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *disks = json_array();
        Listing list = { l, disks };

        TRY(vg_reload(&l->state, &l->cmd, l->vg, err));
        TRY(dm_each(l->vg, l->state.uuid, add_disk, &list, err));
        *ret = JSON_OBJECT(J_VALUE("disks", TAKE(disks)), J_UINT("step", l->thin_step),
                           J_UINT("extent", l->state.extent), J_BOOL01("wipes", l->is_saferemove),
                           J_BOOL01("locks", vg_is_shared(&l->state)), J_BOOL01("images", list.has_images));
        return 0;
}

/*
 * Returns the size up to which the LV may grow, or 0 if that is unknown. The qcow2 header does not tell how much space
 * internal snapshots and bitmaps may need, so an image that has them is always allowed to double in size.
 */
static uint64_t measure_limit(const Lvm *l, const ImageInfo *image, uint64_t size)
{
        uint64_t full;

        if (image->cluster_bytes == 0)
                return 0;
        full = lvm_round_up(l, lvm_qcow2_bytes(image->bytes));
        return image->n_snapshots > 0 || image->has_bitmaps ? 2 * MAX(full, size) : full;
}

/*
 * Flushes a few sample ranges of the page cache beyond the offset `end`. We learn how far the image has grown from the
 * kernel's trace of writes to the device, which sees cached writes only when they are flushed. An image grows without
 * gaps, so a few samples are enough; flushing everything would take too long.
 */
static void write_samples_back(const Lvm *l, const char *name, uint64_t end, uint64_t size)
{
        static const unsigned passes[] = { SYNC_FILE_RANGE_WRITE, SYNC_FILE_RANGE_WAIT_AFTER };
        uint64_t spacing = MAX((size - MIN(size, end)) / SAMPLES, SAMPLE_BYTES);
        AUTO(closep) int fd = -EBADF;
        char path[PATH_MAX];

        if (lvm_device_path(l, name, path, sizeof(path), NULL) == 0)
                fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
        for (size_t i = 0; fd >= 0 && i < 2; i++)
                for (uint64_t at = end; at < size; at += spacing)
                        /* Ignore write errors, because the kernel also reports them to QEMU. */
                        (void) sync_file_range(fd, (off_t) at, SAMPLE_BYTES, passes[i]);
}

/*
 * Reads the highest offset that was written to the device, from the kernel's trace of its writes. If there is no trace
 * yet, returns false and starts one, unless that would wait for a suspended device.
 */
static bool read_trace(const Lvm *l, const char *name, bool is_anew, uint64_t end, uint64_t *ret)
{
        DmDevice d;
        int r = dm_lookup(l->vg, name, &d, NULL);

        if (r < 0 || d.is_suspended)
                return false;
        r = is_anew ? -ENODATA : dm_get_write_end(l->vg, name, d.bytes, ret);
        if (r == -ENODATA)
                /*
                 * Ignore a failure, because without a trace of the writes the daemon estimates how far the image has
                 * grown.
                 */
                (void) dm_trace_writes(l->vg, name, d.bytes);
        if (r < 0)
                return false;
        write_samples_back(l, name, MAX(end, *ret), d.bytes);
        return dm_get_write_end(l->vg, name, d.bytes, ret) == 0;
}

/*
 * Tells whether an image whose end is unreadable has a qcow2 header. While dd copies a qcow2 file, its tables point
 * beyond the device, and only the trace of its writes shows how far it has come.
 */
static bool is_half_copied(Lvm *l, const char *name, uint64_t *ret_end)
{
        ImageInfo image = { 0 };

        if (places_read_header(l, NULL, name, &image) < 0)
                return false;
        *ret_end = image.cluster_bytes;
        return true;
}

int grow_measure(Lvm *l, const struct storaged_config *args, json_object **ret, struct storaged_error *err)
{
        struct storaged_volname vol = { .size = sizeof(vol) };
        uint64_t end = 0, written = 0;
        bool is_traced = false;
        DmDevice device = { 0 };
        ImageInfo image = { 0 };
        int r;

        TRY(l->host->parse_volname(l->host->handle, storaged_config_get(args, "volume") ?: "", &vol, err));
        /*
         * Read the image before starting to trace its writes. Starting a trace suspends the device, which would stay
         * suspended for as long as the storage hangs.
         */
        r = thin_end(l, vol.name, &end, err);
        if (r < 0 && !(storaged_config_get_bool(args, "trace") && is_half_copied(l, vol.name, &end)))
                return r;
        TRY(dm_lookup(l->vg, vol.name, &device, err));
        if (storaged_config_get_bool(args, "trace"))
                is_traced = read_trace(l, vol.name, storaged_config_get_bool(args, "anew"), end, &written);
        (void) places_read_header(l, NULL, vol.name, &image); /* after a failure, its values are reported as unknown */
        *ret = JSON_OBJECT(J_UINT("end", MAX(end, written)), J_UINT("limit", measure_limit(l, &image, device.bytes)),
                           J_UINT("flushed", end), J_UINT("size", device.bytes), J_UINT("cluster", image.cluster_bytes),
                           J_BOOL01("traced", is_traced));
        return 0;
}

/* --- extending the LV of a thin disk */

typedef struct Growth {
        Lvm *l;
        const char *name;
        DmDevice device;
        uint64_t bytes, lead_bytes;
        unsigned n_busy;
        bool is_for_guest, is_for_merge, is_early, is_loan, is_shared, is_unlocked, is_outgrown;
        /* In a batch: the group's free bytes, which each extension lowers. Only the metadata is changed. Else NULL. */
        uint64_t *batch_free;
        uint64_t committed_bytes; /* the size that the LV has got; or 0 */
} Growth;

static uint64_t get_new_size(const Growth *g, const VgLv *lv)
{
        return lvm_round_up(g->l, g->is_outgrown ? g->bytes : MIN(g->bytes, thin_limit(g->l, lv)));
}

/*
 * Returns `bytes`, the size that the LV gets anyway, plus as much of its lead as the group can spare. The largest
 * possible reserve is left alone, so the result needs no current list of the group's volumes.
 */
static uint64_t add_lead(const Growth *g, const VgLv *lv, uint64_t bytes, uint64_t free_bytes)
{
        const Lvm *l = g->l;
        const uint64_t wanted = MIN(g->lead_bytes, thin_limit(l, lv));
        const uint64_t kept = bytes - g->device.bytes + thin_reserve_max(l);

        if (wanted <= bytes || free_bytes <= kept)
                return bytes;
        return lvm_round_up(l, bytes + share_for_lead(wanted - bytes, free_bytes - kept, g->n_busy, l->thin_step));
}

static int extend(Growth *g, uint64_t bytes, struct storaged_error *err)
{
        Lvm *l = g->l;
        const char *options = g->batch_free ? "--driverloaded n" : "";
        int r;

        TRY(lvm_before(l, "thin.locked", err));
        if (!l->cmd.held) /* a batch has checked that just before it took the writer lock */
                TRY(stray_refuse_allocation(l, err));
        /*
         * If the LV is also active on another node, the daemon refreshes it there, because LVM's own remote refresh
         * does not work.
         */
        if (g->is_shared && vg_is_shared(&l->state))
                options = "--lockopt shupdate,norefresh";
        r = lvm_cmd(&l->cmd, ACTION_MSG(TO_EXTEND_VOLUME, "extend a volume"), err,
                    "lvextend -y %s -L %" PRIu64 "b %s/%s", options, bytes, l->vg, g->name);
        vg_forget(&l->state);
        if (r < 0 && strstr(err->text, "incompatible mode"))
                return error_set(err, -EUSERS,
                                 MSG(CANNOT_GROW_WHILE_LOCK_SHARED, "volume %s:%s can't grow while its lock is shared"),
                                 l->storage, g->name);
        if (r < 0)
                return r;
        g->committed_bytes = bytes;
        if (g->batch_free)
                *g->batch_free -= MIN(*g->batch_free, bytes - g->device.bytes);
        return lvm_fault(l, "thin.extended", err);
}

/*
 * Returns whether each device name of the volume group still refers to the same LUN. A snapshot of a LUN on the array
 * may have appeared under one of these names.
 */
static bool has_same_luns(const Vg *v)
{
        for (const VgPv *pv = v->pvs; pv < v->pvs + v->n_pvs; pv++) {
                char lun[WWID_SIZE];

                disk_get_lun(pv->device, lun);
                if (!str_eq(lun, pv->lun))
                        return false;
        }
        return true;
}

/*
 * Reads the group's free space from the metadata on the disk, because other workers and nodes may have taken space
 * since the last report. Returns 0 if that fails.
 */
static uint64_t read_free_bytes(const Vg *v)
{
        uint64_t n_free = 0;

        for (const VgPv *pv = v->pvs; pv < v->pvs + v->n_pvs; pv++)
                if (pv->has_mda && mda_read_free(pv->device, &n_free) == 0)
                        break;
        return n_free * v->extent;
}

/* Whether the group has far more free space than needed, even if disks and snapshots were added since the last report.
 */
static bool has_plenty(const Lvm *l, uint64_t free_bytes, uint64_t more, bool is_early)
{
        const uint64_t kept = is_early ? thin_reserve_max(l) : thin_reserve_max(l) / 2;

        return free_bytes / PLENTY >= more + kept / PLENTY;
}

/*
 * Returns the size to which the LV can be extended without rereading LVM's metadata, or 0 if the metadata must be
 * reread.
 */
static uint64_t get_size_without_report(const Growth *g)
{
        Lvm *l = g->l;
        const VgLv *lv = find_thin(l, g->name, &g->device);
        uint64_t bytes, free_bytes;
        const bool is_usual_case = g->is_for_guest && !g->is_shared && !g->device.is_suspended;

        if (!is_usual_case || !lv || !has_same_luns(&l->state))
                return 0;
        bytes = MAX(get_new_size(g, lv), g->device.bytes);
        free_bytes = l->cmd.held ? *g->batch_free : read_free_bytes(&l->state);
        if (!has_plenty(l, free_bytes, bytes - g->device.bytes, g->is_early))
                return 0;
        bytes = add_lead(g, lv, bytes, free_bytes);
        return bytes > g->device.bytes ? bytes : 0;
}

/*
 * Extends a thin disk before its guest needs the space. It leaves the group's reserve for running guests alone, and
 * takes at most half of the other free space, because other guests may need space sooner. Only a loan gets the rest.
 */
static int extend_early(Growth *g, const VgLv *lv, uint64_t bytes, struct storaged_error *err)
{
        const Lvm *l = g->l;
        const uint64_t spare = l->state.free - MIN(l->state.free, thin_reserve(l));
        const uint64_t usable = g->is_loan ? share_for_loan(spare, l->thin_step, l->state.extent) : spare / 2;
        const uint64_t least = g->is_loan ? l->state.extent : MIN(bytes - lv->bytes, l->thin_step);

        if (usable < least)
                return error_set(err, -ENOSPC, MSG(VG_FULL, "volume group \"%s\" is full"), l->vg);
        return extend(g, lvm_round_up(l, MIN(bytes, lv->bytes + usable)), err);
}

static int extend_by_report(Growth *g, struct storaged_error *err)
{
        Lvm *l = g->l;
        int r = vg_reload(&l->state, &l->cmd, l->vg, err);
        const VgLv *lv = vg_find(&l->state, g->name);
        uint64_t bytes, with_lead, usable;

        if (r < 0 || (lv && !thin_is(lv)))
                return r;
        if (!find_thin(l, g->name, &g->device))
                return error_set(
                        err, -ESTALE,
                        MSG(DEVICE_VOLUME_NODE_CUT_OFF, "the device of volume %s:%s on node %s is cut off or outdated"),
                        l->storage, g->name, l->host->node);
        bytes = get_new_size(g, lv);
        if (is_behind(lv, &g->device)) {
                if (g->is_unlocked)
                        return error_set(err, -EUSERS, MSG(VOLUME_MAY_MIGRATING, "volume %s:%s may be migrating"),
                                         l->storage, g->name);
                TRY(lvm_fault(l, "thin.refresh", err));
                TRY(lvm_refresh_unless_stray(l, g->name, &g->device, err));
                if (g->is_for_guest)
                        return 0;
        }
        bytes = MAX(bytes, lv->bytes);
        with_lead = add_lead(g, lv, bytes, l->state.free);
        if (with_lead > bytes && has_plenty(l, l->state.free, bytes - lv->bytes, g->is_early))
                return extend(g, with_lead, err);
        if (bytes == lv->bytes)
                return 0;
        if (!g->is_for_guest) {
                TRY(thin_spare_reserve(l, g->name, bytes - lv->bytes, err));
                return extend(g, bytes, err);
        }
        if (g->is_early)
                return extend_early(g, lv, bytes, err);
        if (l->state.free == 0)
                return error_set(err, -ENOSPC, MSG(VG_FULL, "volume group \"%s\" is full"), l->vg);
        usable = g->is_for_merge ? l->state.free : thin_free_for_guests(l);
        if (usable == 0)
                return error_set(err, -ENOSPC,
                                 MSG(VG_FULL_LAST_MIB_KEPT_REMOVING, "volume group \"%s\" is full: its last %" PRIu64
                                                                     " MiB are kept for removing snapshots"),
                                 l->vg, l->state.free >> 20);
        return extend(g, lv->bytes + lvm_round_up(l, share_for_guest(bytes - lv->bytes, usable, l->thin_step / 4)),
                      err);
}

static int is_commit_target(void *userdata, const VgLv *lv, const char *snap)
{
        (void) userdata, (void) snap;
        return vg_has_tag(lv->tags, DELETING_TAG) && vg_has_tag(lv->tags, LOOSE_TAG);
}

/*
 * Extends the snapshot into which QEMU is committing the top layer, because the guest's new data goes there, too. If
 * there is no space, the commit fails but the guest continues.
 *
 * The snapshot is identified by the image's header and not by its LV tags alone, because a failed merge may have left
 * the same tags on other snapshots.
 */
static void extend_commit_target(Lvm *l, STORAGED_VOL, uint64_t more)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        char name[LVM_NAME_MAX];

        if (lvm_each_snapshot(l, vol, is_commit_target, NULL) <= 0 ||
            vg_reload(&l->state, &l->cmd, l->vg, &ignored) != 0)
                return;
        if (links_read_one(l, vol->name, name) && layer_has_tag(l, name, DELETING_TAG))
                (void) thin_need(l, name, vg_find(&l->state, name)->bytes + more, &ignored);
}

/*
 * Records the new virtual size after the program that manages the guest has enlarged the disk. If this fails, the next
 * extension tries again.
 */
static void record_new_size(Lvm *l, const char *name)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        ImageInfo image;

        if (places_read_header(l, NULL, name, &image) == 0 && image.bytes > layer_get_size(vg_find(&l->state, name)) &&
            vg_reload(&l->state, &l->cmd, l->vg, &ignored) == 0)
                (void) layer_allow_size(l, name, image.bytes, &ignored);
}

/*
 * Extends the volume. It first tries without rereading LVM's metadata, which is faster, and then with the current
 * metadata.
 */
static int extend_volume(Growth *g, struct storaged_error *err)
{
        const uint64_t bytes = get_size_without_report(g);

        if (bytes > 0) {
                int r = extend(g, bytes, err);

                if (r >= 0 || r == -EUSERS)
                        return r;
        }
        lvm_cmd_release(&g->l->cmd); /* a report may have to wait for other programs on this node */
        return extend_by_report(g, err);
}

static void restore_priority(const int *before)
{
        (void) setpriority(PRIO_PROCESS, 0, *before);
}

/*
 * Raises this process's priority, and returns the previous one. Busy guests would otherwise leave LVM so little
 * processor time that they run out of space, and other nodes would wait that long for the group's locks.
 */
static int raise_priority(void)
{
        const int before = getpriority(PRIO_PROCESS, 0);

        (void) setpriority(PRIO_PROCESS, 0, MIN(before, LVM_PRIORITY)); /* a failure only costs time */
        return before;
}

/* Takes the lock for the volume's size, which the caller closes, and finds the volume's device. */
static int find_device(Growth *g, const char *uuid, int *ret_lock, struct storaged_error *err)
{
        Lvm *l = g->l;
        const int lock = thin_lock_size(l, g->name, true, err);

        if (lock < 0 && lock != -ENOENT)
                return lock;
        *ret_lock = lock;
        TRY(dm_lookup(l->vg, g->name, &g->device, err));
        if (!g->device.exists || (uuid && !str_eq(uuid, g->device.uuid)))
                return error_set(err, -ESTALE,
                                 MSG(VOLUME_NO_LONGER_ACTIVE_NODE, "volume %s:%s is no longer active on node %s"),
                                 l->storage, g->name, l->host->node);
        return 0;
}

int grow_extend(Lvm *l, const struct storaged_config *args, json_object **ret, struct storaged_error *err)
{
        struct storaged_volname vol = { .size = sizeof(vol) };
        const char *uuid = storaged_config_get(args, "uuid");
        Growth g = { .l = l,
                     .name = vol.name,
                     .bytes = strtoull(storaged_config_get(args, "size") ?: "", NULL, 10),
                     .lead_bytes = strtoull(storaged_config_get(args, "lead") ?: "", NULL, 10),
                     .n_busy = (unsigned) strtoul(storaged_config_get(args, "busy") ?: "", NULL, 10),
                     .is_for_guest = storaged_config_get_bool(args, "for-guest"),
                     .is_for_merge = storaged_config_get_bool(args, "for-merge"),
                     .is_early = storaged_config_get_bool(args, "early"),
                     .is_loan = storaged_config_get_bool(args, "loan"),
                     .is_shared = storaged_config_get_bool(args, "shared"),
                     .is_unlocked = storaged_config_get_bool(args, "unlocked"),
                     .is_outgrown = storaged_config_get_bool(args, "outgrown") };
        AUTO(closep) int lock = -EBADF;
        AUTO(restore_priority) int priority = raise_priority();
        uint64_t before;

        g.is_early |= g.is_loan;
        g.is_for_guest |= g.is_for_merge || g.is_early;
        TRY(l->host->parse_volname(l->host->handle, storaged_config_get(args, "volume") ?: "", &vol, err));
        TRY(find_device(&g, uuid, &lock, err));
        before = g.device.bytes;
        TRY(extend_volume(&g, err));
        TRY(dm_lookup(l->vg, g.name, &g.device, err));
        if (g.device.bytes > before)
                extend_commit_target(l, &vol, g.device.bytes - before);
        if (g.is_outgrown && !g.is_shared)
                record_new_size(l, g.name);
        *ret = JSON_OBJECT(J_UINT("size", g.device.bytes));
        return 0;
}

/* --- extending the LVs of several thin disks */

typedef struct Member {
        Growth growth;
        struct storaged_volname vol;
        int lock; /* see thin_lock_size() */
        bool has_had_turn;
        struct storaged_error err;
} Member;

typedef struct Batch {
        Lvm *l;
        Member *members;
        size_t n;
        uint64_t free_bytes;
} Batch;

static void batch_deinit(Batch *b)
{
        for (size_t i = 0; i < b->n; i++)
                closep(&b->members[i].lock);
        free(b->members);
}

/* A disk whose device is gone fails by itself, and does not fail the batch. */
static int add_member(Batch *b, json_object *row, struct storaged_error *err)
{
        const struct storaged_host *host = b->l->host;
        Member *m = &b->members[b->n++];

        *m = (Member) { .vol.size = sizeof(m->vol), .lock = -EBADF, .err = STORAGED_ERROR_INIT };
        m->growth = (Growth) { .l = b->l,
                               .name = m->vol.name,
                               .bytes = MIN(json_get_uint(row, "size", 0), INT64_MAX / 2),
                               .lead_bytes = json_get_uint(row, "lead", 0),
                               .n_busy = (unsigned) json_get_uint(row, "busy", 1),
                               .is_for_guest = true,
                               .is_early = json_get_bool(row, "early", false),
                               .batch_free = &b->free_bytes };
        TRY(host->parse_volname(host->handle, json_get_string(row, "volume") ?: "", &m->vol, err));
        for (const Member *other = b->members; other < m; other++)
                if (str_eq(other->vol.name, m->vol.name))
                        return error_set_param(err, -EINVAL, "disks",
                                               MSG(DISK_NAMED_TWICE_IN_BATCH, "volume %s is named twice"), m->vol.name);
        m->has_had_turn = find_device(&m->growth, json_get_string(row, "uuid"), &m->lock, &m->err) < 0;
        return 0;
}

static int read_members(Batch *b, const char *text, struct storaged_error *err)
{
        AUTO_JSON *rows = json_tokener_parse(text ?: "");
        const size_t n = json_count_rows(rows);

        if (n == 0 || n > BATCH_MAX)
                return error_set_param(
                        err, -EINVAL, "disks",
                        MSG(INVALID_BATCH_OF_DISKS, "invalid list of disks: use a JSON array of 1 to %d objects"),
                        BATCH_MAX);
        b->members = xcalloc(n, sizeof(*b->members));
        for (size_t i = 0; i < n; i++)
                TRY(add_member(b, json_get_row(rows, i), err));
        return 0;
}

/* Commits the new size of one LV after the other, for as long as the other nodes can wait. */
static int commit_all(Batch *b, struct storaged_error *err)
{
        Lvm *l = b->l;
        uint64_t end;

        TRY(vg_reload(&l->state, &l->cmd, l->vg, err));
        if (vg_is_shared(&l->state))
                return error_set(err, -EOPNOTSUPP,
                                 MSG(NO_BATCH_WITH_LOCK_MANAGER,
                                     "volume group %s has a lock manager: extend its disks one by one"),
                                 l->vg);
        TRY(stray_refuse_allocation(l, err));
        TRY(lvm_cmd_hold(&l->cmd, ACTION_MSG(TO_EXTEND_VOLUME, "extend a volume"), err));
        end = now_usec() + BATCH_USEC;
        b->free_bytes = read_free_bytes(&l->state);
        for (Member *m = b->members; m < b->members + b->n && now_usec() < end; m++) {
                if (m->has_had_turn)
                        continue;
                m->has_had_turn = true;
                if (extend_volume(&m->growth, &m->err) >= 0)
                        m->err = (struct storaged_error) STORAGED_ERROR_INIT;
        }
        lvm_cmd_release(&l->cmd);
        return 0;
}

static bool awaits_refresh(const Member *m)
{
        return m->growth.committed_bytes > 0 && m->err.code == 0;
}

/*
 * Makes the same checks as lvm_refresh_unless_stray(). A device may grow only while the caller's locks hold, because
 * they keep a migration from beginning.
 */
static int refresh_all(Batch *b, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList stray = STRLIST_INIT;
        AUTO(strbuf_deinit) StrBuf lvs = STRBUF_INIT;
        Lvm *l = b->l;

        for (Member *m = b->members; m < b->members + b->n; m++)
                if (awaits_refresh(m))
                        extend_commit_target(l, &m->vol, m->growth.committed_bytes - m->growth.device.bytes);
        TRY(stray_list(l, &stray, &stray, NULL, err));
        for (Member *m = b->members; m < b->members + b->n; m++) {
                const char *name = m->vol.name;

                if (awaits_refresh(m) && !strlist_has(&stray, name) && lvm_prepare_refresh(l, name, &m->err) == 0)
                        strbuf_addf(&lvs, " %s/%s", l->vg, name);
        }
        if (strbuf_error(&lvs) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (lvs.len == 0)
                return 0;
        TRY(lvm_before(l, "thin.committed", err));
        /* The devices keep their names, so there is no need to wait for udev. */
        return lvm_cmd(&l->cmd, ACTION_MSG(TO_REFRESH_VOLUME_TABLE, "refresh a volume's table"), err,
                       "lvchange --refresh --noudevsync%s", lvs.data);
}

/* Asks the kernel for each device's size, because a refresh that has failed may have reached some of them. */
static json_object *describe_outcome(const Lvm *l, Member *m, const struct storaged_error *refresh_error)
{
        const bool was_to_grow = awaits_refresh(m);
        DmDevice d = { 0 };

        if (m->err.code == 0)
                (void) dm_lookup(l->vg, m->vol.name, &d, &m->err);
        const bool is_short = d.is_suspended || d.bytes < m->growth.committed_bytes;
        if (was_to_grow && is_short && refresh_error->code < 0)
                m->err = *refresh_error;
        if (m->err.code < 0)
                return JSON_OBJECT(J_UINT("errno", (uint64_t) -m->err.code), J_STRING("error", m->err.text));
        return JSON_OBJECT(J_UINT("size", d.bytes));
}

int grow_extend_all(Lvm *l, const struct storaged_config *args, json_object **ret, struct storaged_error *err)
{
        struct storaged_error refresh_error = STORAGED_ERROR_INIT;
        AUTO(restore_priority) int priority = raise_priority();
        AUTO(batch_deinit) Batch b = { .l = l };

        TRY(read_members(&b, storaged_config_get(args, "disks"), err));
        TRY(commit_all(&b, err));
        (void) refresh_all(&b, &refresh_error);
        *ret = json_empty_object();
        for (Member *m = b.members; m < b.members + b.n; m++)
                if (m->has_had_turn)
                        JSON_SET(*ret, J_VALUE(m->vol.name, describe_outcome(l, m, &refresh_error)));
        return 0;
}
