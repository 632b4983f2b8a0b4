/* SPDX-License-Identifier: GPL-2.0-or-later */
/* First the pure decision, then how its facts are collected. The first obstacle is the one that is reported. */
#include "modules/move/plan.h"

#include <inttypes.h>
#include <sys/param.h>

#include "access/access.h"
#include "core/config/traits.h"
#include "core/nodes/nodes.h"
#include "core/storage/draining.h"
#include "core/storage/status.h"
#include "host/args.h"
#include "modules/guest/domain/ceph-login.h"
#include "modules/guest/places.h"
#include "modules/move/driver.h"
#include "modules/move/file.h"
#include "modules/move/parts.h"
#include "wire/image/image.h"
#include "wire/volname-types.h"
#include "wire/volname.h"

/* After a mirror, the guest sees the disk's size and not what the target has rounded it up to. */
#define ROUNDING_BYTES (UINT64_C(1) << 20)
#define LVM_ROUNDING_BYTES (UINT64_C(64) << 20)

/* A plan in the making. Its texts are borrowed. */
typedef struct Plan {
        const MoveSpec *spec;
        const char *here;
        const Source *source;
        const VolumeStat *stat;
        const GuestUse *use;
        const PlanTarget *target;
        const StorageConfig *from, *to;
        const char *old_format;
        size_t n_snapshots;
        bool is_running;
        bool is_file; /* and no volume */

        const char *format, *stream;
        const char *loss; /* why its snapshots can't go along */
        bool is_linked;
        bool is_rootdir;
        uint64_t needed, thin_step, thin_data;
        enum move_obstacle obstacle;
        const char *remedy, *node;
        struct storaged_error why;
} Plan;

__attribute__((format(printf, 4, 5))) static bool refuse(Plan *p, enum move_obstacle obstacle, const char *remedy,
                                                         const char *fmt, ...)
{
        va_list ap;

        va_start(ap, fmt);
        (void) storaged_error_setv(&p->why, -EINVAL, NULL, fmt, ap);
        va_end(ap);
        p->obstacle = obstacle;
        p->remedy = remedy;
        return false;
}

static bool has_format(const StorageConfig *s, const char *format)
{
        return (s->type->formats & format_from_string(format)) &&
               (s->type->naming != STORAGED_NAMING_LVM || !str_eq(format, "qcow2") || storage_has_chains(s));
}

static bool has_feature(const StorageConfig *s, const char *format, uint32_t feature)
{
        const Feature *f = type_find_feature(s->type, format, false);

        return f && (f->current & feature) && has_format(s, format);
}

static bool check_mark(Plan *p)
{
        const VolumeMoveState *move_state = &p->source->move_state;

        if (volume_move_state_is_stale(move_state, p->stat->ctime))
                return refuse(p, OBSTACLE_CHANGED, "delete it with `pvesm free`, or keep it with `pvesm unmark`",
                              "it has moved to '%s', but was changed or replaced since", move_state->to);
        if (move_state->state == MOVE_PHASE_MOVED)
                return refuse(p, OBSTACLE_MOVED, "delete it with `pvesm free`", "it is the old copy of '%s'",
                              move_state->to);
        if (move_state->state != MOVE_PHASE_NONE)
                return refuse(p, OBSTACLE_MOVING, "wait for that move, or stop its task",
                              "it is part of an unfinished move on node '%s'", move_state->node);
        return true;
}

static bool check_link(Plan *p)
{
        return !p->source->is_link || refuse(p, OBSTACLE_LINK, "make the same link on the other storage with `ln -s`",
                                             "it is a symbolic link");
}

static bool check_backing(Plan *p)
{
        const char *parent = p->stat->parent, *overlay = p->source->overlay;

        if (overlay)
                return refuse(
                        p, OBSTACLE_BACKING,
                        "stop that image's guest, then detach it with `qemu-img rebase -b ''` or `qemu-img convert`",
                        "the image %s is built on it", overlay);
        if (parent && !p->is_running && p->from->type->naming == STORAGED_NAMING_FILE && !strstr(parent, "base-") &&
            !str_skip(parent, "snap-"))
                return refuse(p, OBSTACLE_BACKING, "stop its guest, then detach it with `qemu-img rebase -b ''`",
                              "its backing file '%s' is not a template", parent);
        return true;
}

static bool refuse_same_storage(Plan *p)
{
        return refuse(p, OBSTACLE_SAME_STORAGE, "choose another storage", "it is on storage '%s' already", p->from->id);
}

static bool check_storage(Plan *p)
{
        const char *id = p->target->id;
        uint32_t content = p->source->name.content;
        const char *volume_type;

        if (str_eq(id, p->from->id) && !p->stat->is_thin && !storage_is_thin(p->from))
                return refuse_same_storage(p);
        if (p->target->unusable)
                return refuse(p, OBSTACLE_UNUSABLE, "see `pvesm status`", "%s", p->target->unusable);
        assert(p->to);
        if (source_is_image(p->source))
                content = p->use->guest.is_container || str_eq(p->old_format, "subvol") ||
                                          !(p->from->contents & STORAGED_CONTENT_IMAGES)
                                  ? STORAGED_CONTENT_ROOTDIR
                                  : STORAGED_CONTENT_IMAGES;
        p->is_rootdir = content == STORAGED_CONTENT_ROOTDIR;
        /* Otherwise the guests on its LUNs are not tracked. */
        if (storage_has_whole_luns(p->from) && !(p->from->contents & STORAGED_CONTENT_IMAGES))
                return refuse(p, OBSTACLE_CONTENT, "set its content to images first",
                              "storage '%s' does not hold content '%s'", p->from->id, "images");
        if (!(p->to->contents & content))
                return refuse(p, OBSTACLE_CONTENT, "allow it with `pvesm set --content`, or choose another storage",
                              "storage '%s' does not hold content '%s'", id, content_to_string(content));
        volume_type = volume_type_of(content, volid_get_file_name(p->source->volid), p->old_format);
        if (content_is_volume_type(volume_type) && storage_config_get(p->to, "content") &&
            !content_list_allows(storage_config_get(p->to, "content"), volume_type))
                return refuse(p, OBSTACLE_CONTENT, "allow it with `pvesm set --content`, or choose another storage",
                              "storage '%s' does not hold content '%s'", id, volume_type);
        if (p->target->inactive)
                return refuse(p, OBSTACLE_UNUSABLE, "see `pvesm doctor`", "storage '%s' is not active: %s", id,
                              p->target->inactive);
        if (!type_has_op(p->to->type, SCHEMA_OP_ALLOC) || !type_has_op(p->to->type, SCHEMA_OP_RENAME))
                return refuse(p, OBSTACLE_UNSUPPORTED, "choose another storage",
                              "type '%s' can't create and rename volumes", p->to->type_name);
        if (source_is_image(p->source) && p->source->name.vmid == 0 && p->use->guest.vmid == 0)
                return refuse(p, OBSTACLE_UNSUPPORTED, "choose a number for its new name, with --vmid",
                              "it belongs to no guest with a VMID");
        return true;
}

static bool is_machine_too_old(const Plan *p, const char *format)
{
        return p->use->rules_out_chains && storage_has_chains(p->to) && str_eq(format, "qcow2");
}

static bool refuse_old_machine(Plan *p)
{
        return refuse(p, OBSTACLE_FORMAT, "raise its machine version, or use a raw volume",
                      "guest %s or one of its snapshots has a machine version below 10.0, which can't use qcow2 on "
                      "storage '%s'",
                      p->use->guest.id, p->to->id);
}

static bool guest_accepts(const Plan *p, const char *format)
{
        return !p->use->has_formats || (p->use->formats & format_from_string(format)) || str_eq(format, p->old_format);
}

/* libvirt's mirror would fill the holes of a raw copy. */
static bool needs_qcow2_to_stay_sparse(const Plan *p)
{
        return p->is_file && p->is_running && p->use->guest.owner == GUEST_LIBVIRT && !p->use->disk.can_unmap &&
               !p->use->disk.is_shareable && p->stat->used < p->stat->size &&
               p->to->type->naming == STORAGED_NAMING_FILE && has_format(p->to, "qcow2");
}

static bool prefers_qcow2(const Plan *p)
{
        if (needs_qcow2_to_stay_sparse(p))
                return true;
        if (p->n_snapshots > 0)
                return has_feature(p->to, "qcow2", STORAGED_FEATURE_SNAPSHOT);
        return storage_is_thin(p->to) && !p->is_rootdir && !p->use->disk.is_shareable &&
               (!p->use->disk.never_pauses || str_eq(p->to->id, p->from->id));
}

static bool choose_format(Plan *p)
{
        const char *wish = p->spec->format;
        bool is_disk = source_is_image(p->source) && !str_eq(p->old_format, "subvol");

        if (!p->old_format || str_eq(p->old_format, "invalid"))
                return refuse(p, OBSTACLE_FORMAT, "run `qemu-img check` on it", "its header can't be read");
        if (p->stat->is_encrypted)
                return refuse(p, OBSTACLE_FORMAT, "copy its file, and change the guest by hand",
                              "it is encrypted, and storaged has no key");
        if (p->stat->has_data_file)
                return refuse(p, OBSTACLE_FORMAT, "make one file of it with `qemu-img convert`",
                              "it keeps its data in another file");
        if (wish && !str_eq(wish, p->old_format) && !is_disk)
                return refuse(p, OBSTACLE_FORMAT,
                              str_eq(p->old_format, "subvol") ? "leave the format out, or use `pct move-volume`"
                                                              : "leave the format out",
                              "format '%s' can't be converted", p->old_format);
        p->format = wish ? wish : p->is_file && !str_eq(p->old_format, "raw") ? "qcow2" : p->old_format;
        if (!is_disk)
                p->stream = source_is_image(p->source) ? "tar+size" : "raw+size";
        else if (!wish && prefers_qcow2(p) && guest_accepts(p, "qcow2"))
                p->format = "qcow2";
        else if (!wish && !has_format(p->to, p->format))
                p->format = format_to_string(p->to->type->default_format);
        if (is_disk && is_machine_too_old(p, p->format)) {
                if (wish || (str_eq(p->to->id, p->from->id) && !p->stat->is_thin))
                        return refuse_old_machine(p);
                p->format = "raw";
        }
        if (source_is_image(p->source) && !has_format(p->to, p->format))
                return refuse(p, OBSTACLE_FORMAT, "choose another format or storage", "storage '%s' has no format '%s'",
                              p->to->id, p->format);
        if (is_disk && !guest_accepts(p, p->format))
                return refuse(p, OBSTACLE_FORMAT, "leave the format out", "guest %s can't use it in format '%s'",
                              p->use->guest.id, p->format);
        return true;
}

/* A clone of files is always qcow2. */
static void choose_link(Plan *p)
{
        const char *base = p->source->base, *rest = base ? str_skip(base, p->to->id) : NULL;
        const char *format = p->to->type->naming == STORAGED_NAMING_FILE ? "qcow2" : "raw";

        p->is_linked = rest && *rest == ':' && strstr(rest, "base-") && !p->is_running && !p->stream &&
                       !p->source->name.is_template && type_has_op(p->to->type, SCHEMA_OP_CLONE) &&
                       p->to->type->naming != STORAGED_NAMING_LVM && !is_machine_too_old(p, format) &&
                       (!p->spec->format || str_eq(p->spec->format, format));
        if (p->is_linked)
                p->format = format;
}

/* Within one storage, a move only converts from or to a thin disk. */
static bool choose_thin(Plan *p)
{
        if (storage_is_thin(p->to) && str_eq(p->format, "qcow2"))
                p->thin_step = storage_get_thin_step(p->to);
        if (p->thin_step > 0 && p->use->disk.never_pauses)
                return refuse(p, OBSTACLE_FORMAT, "remove its werror or error_policy, or use --format raw",
                              "guest %s would lose writes instead of waiting for a thin disk to grow",
                              p->use->guest.id);
        if (!str_eq(p->to->id, p->from->id))
                return true;
        if (p->stat->is_thin == (p->thin_step > 0))
                return refuse_same_storage(p);
        if (p->is_running && p->use->guest.owner == GUEST_PVE && str_eq(p->format, p->old_format))
                return refuse(p, OBSTACLE_IN_USE, "stop the guest",
                              "Proxmox VE moves a disk within its storage only to another format");
        return true;
}

/* QEMU accepts any name. A snapshot that is recreated has to follow stricter rules than one that is only read. */
static bool has_valid_names(const Plan *p, bool (*is_valid)(const char *name))
{
        for (size_t i = 0; i < p->n_snapshots; i++)
                if (!is_valid(p->source->snapshots.items[i]))
                        return false;
        return true;
}

/* A snapshot is compared under its name. ZFS's stream has checksums, so one that can't be named may come along. */
static bool can_verify_snapshots(const Plan *p)
{
        return has_valid_names(p, args_is_snapshot) || p->from->type->naming == STORAGED_NAMING_ZFS;
}

static void choose_snapshots(Plan *p)
{
        const Feature *from = type_find_feature(p->from->type, p->old_format, false);
        const Feature *to = type_find_feature(p->to->type, p->format, false);
        bool is_file = p->from->type->naming == STORAGED_NAMING_FILE;

        if (p->n_snapshots == 0)
                return;
        if (p->is_file)
                p->loss = "only the current state of a file is copied";
        else if (!from || !storage_can_hold_snapshots(p->to) ||
                 !has_feature(p->to, p->format, STORAGED_FEATURE_SNAPSHOT))
                p->loss = "the target has no snapshots in this format";
        else if (p->source->name.is_template)
                p->loss = "a new template can't have snapshots";
        else if (p->is_running && p->use->guest.owner != GUEST_QEMU)
                p->loss = "the guest's manager copies only the current state while the guest runs";
        else if (p->stat->has_inner_snapshots)
                p->loss = "the files of its chain contain further snapshots, which `qemu-img snapshot -l` shows";
        else if (p->is_running && is_file && !p->stat->chain_used)
                p->loss = "snapshots inside a qcow2 file can't be read while the guest runs";
        else if (!p->is_running && !p->is_linked && !p->stat->parent && !storage_has_chains(p->from) &&
                 can_verify_snapshots(p) && !storage_has_chains(p->to) && *to->exports_with_snapshots &&
                 str_eq(from->exports_with_snapshots, to->exports_with_snapshots))
                p->stream = to->exports_with_snapshots;
        else if (p->stream)
                p->loss = "an archive of a directory has only its current state";
        else if (!has_valid_names(p, snapshot_name_is_valid))
                p->loss = "one has a name that is not 2 to 40 letters, digits, - or _, beginning with a letter";
        else if (p->source->largest_snapshot > p->stat->size)
                p->loss = "one is larger than the disk, so enlarge the disk first";
        else if (p->source->has_vmstate)
                p->loss = "they contain the guest's memory, which only a copy of the whole qcow2 file keeps";
}

/* Such a target has a device only while storaged has activated it. Proxmox VE opens it by a URL instead. */
static bool check_lun_target(Plan *p)
{
        const Guest *g = &p->use->guest;
        const DiskRef *disk = &p->use->disk;

        if (g->owner == GUEST_PVE && p->is_running)
                return refuse(p, OBSTACLE_IN_USE, "stop the guest, or use `qm disk move`",
                              "storaged can't follow a live move of Proxmox VE to storage '%s'", p->to->id);
        if (g->owner == GUEST_PVE ? disk->role == DISK_REF_TPM
                                  : g->owner == GUEST_LIBVIRT && (disk->is_cdrom || disk->is_shareable))
                return refuse(p, OBSTACLE_FORMAT, "choose a directory or NFS storage",
                              "guest %s could not open such a disk on storage '%s'", g->id, p->to->id);
        return true;
}

static bool check_guest(Plan *p)
{
        const char *holder = p->source->holder, *id = p->use->guest.id;
        const char *node = p->use->guest.node, *problem = p->use->guest.problem;
        const DiskRef *disk = &p->use->disk;

        p->node = holder && !str_eq(holder, p->here) ? holder : node && !str_eq(node, p->here) ? node : NULL;
        if (p->node)
                return refuse(p, OBSTACLE_ELSEWHERE, "move it there, with --node", "it is used on node '%s'", p->node);
        if (p->source->problem)
                return refuse(p, OBSTACLE_IN_USE, "see `pvesm guest list`", "%s", p->source->problem);
        if (p->use->guest.lock)
                return refuse(p, OBSTACLE_IN_USE, "wait until it is unlocked", "guest %s is locked (%s)", id,
                              p->use->guest.lock);
        if (p->use->needs_file && p->to->type->naming != STORAGED_NAMING_FILE)
                return refuse(p, OBSTACLE_FORMAT, "choose a directory or NFS storage",
                              "it holds the UEFI variables of guest %s, which must stay a file", id);
        if (!p->is_running && source_is_image(p->source) && disk->format && !str_eq(disk->format, p->old_format))
                return refuse(p, OBSTACLE_FORMAT, "use `pvesm copy`, and change the guest by hand",
                              "guest %s uses it as %s, but it is listed as %s", id, disk->format, p->old_format);
        if (storage_has_sessions(p->to) && !check_lun_target(p))
                return false;
        if (!p->is_running)
                return true;
        if (problem)
                return refuse(p, OBSTACLE_IN_USE, "stop the guest", "guest %s: %s", id, problem);
        if (!p->use->has_disk || p->stream || !mirror_find_driver(p->use->guest.owner) || p->use->guest.is_container ||
            !(source_needs_lease(p->source) || p->is_file) || str_eq(disk->slot, "tpmstate0") || disk->is_readonly ||
            disk->is_cdrom || disk->is_shareable)
                return refuse(p, OBSTACLE_IN_USE, "stop the guest, or detach the volume",
                              "guest %s runs, and only writable, unshared disks of virtual machines can be mirrored",
                              id);
        return true;
}

/* A mirror copies only what the guest sees. Proxmox VE shows only the used part of an EFI disk. */
static bool check_visible(Plan *p)
{
        uint64_t size = p->stat->size, seen = p->use->disk.size ?: size;
        uint64_t rounding = p->from->type->naming == STORAGED_NAMING_LVM    ? LVM_ROUNDING_BYTES
                            : p->from->type->naming == STORAGED_NAMING_FILE ? IMAGE_RAW_UNIT
                                                                            : ROUNDING_BYTES;

        if (p->is_running && seen + rounding <= size && !str_eq(p->use->disk.slot, "efidisk0"))
                return refuse(p, OBSTACLE_IN_USE, "stop the guest, or tell it the volume's size",
                              "guest %s sees only %" PRIu64 " of its %" PRIu64 " MiB", p->use->guest.id, seen >> 20,
                              size >> 20);
        return true;
}

/* What the volume takes now, with the snapshots in its chain and the part of its template that the copy has to hold. */
static uint64_t count_data(const Plan *p)
{
        uint64_t used = (p->stat->has_used ? p->stat->used : p->stat->size) + p->stat->chain_used;

        if (p->stat->thin_used > 0)
                used = p->stat->thin_used;
        if (!p->is_linked)
                used += p->source->base_used;
        if (p->n_snapshots == 0 || p->loss)
                return source_is_image(p->source) && p->stat->size > 0 ? MIN(used, p->stat->size) : used;
        /* A mirror shares data with the last snapshot only if it can copy just the top of a chain. */
        return p->is_running && !p->stat->chain_used && !p->stat->is_thin ? used + MIN(used, p->stat->size) : used;
}

/* Whether the mirror allocates its target where it zeroes it. */
static bool mirror_fills_holes(const Plan *p)
{
        enum guest_owner owner = p->use->guest.owner;
        bool is_raw_file = str_eq(p->format, "raw") && p->to->type->naming == STORAGED_NAMING_FILE;
        bool is_readable = str_eq(p->old_format, "raw") && path_is_local(p->stat->path);

        if (storage_has_trait(p->to, STORAGED_TRAIT_ZEROES_ALLOCATE))
                return true;
        if (owner == GUEST_LIBVIRT && str_eq(p->format, "raw") && !p->use->disk.can_unmap)
                return true;
        /* Proxmox VE skips the zeroing, and so do we if we can read the source ourselves. */
        return is_raw_file && !storage_can_punch_holes(p->to) && owner != GUEST_PVE &&
               !(owner == GUEST_QEMU && is_readable);
}

/* libvirt's mirror has written its first buffer by the time that the driver turns the detection on. */
static bool detects_zeroes_late(const Plan *p)
{
        return p->use->guest.owner == GUEST_LIBVIRT && str_eq(p->format, "qcow2") && !p->use->disk.has_zero_detection;
}

/* Proxmox VE gives a target the disk's settings since it uses -blockdev, with which drives have no name. */
static bool mirror_detects_zeroes(const Plan *p)
{
        enum guest_owner owner = p->use->guest.owner;

        if (detects_zeroes_late(p))
                return true;
        return owner == GUEST_QEMU || p->use->disk.has_zero_detection || (owner == GUEST_PVE && !p->use->disk.device);
}

static bool is_preallocated(const Plan *p)
{
        const char *mode = storage_config_get(p->to, "preallocation");

        if (type_find_property(p->to->type, "sparse")) /* without it, a disk reserves its whole size */
                return !str_eq(storage_config_get(p->to, "sparse"), "1") && str_eq(p->format, "raw") && !p->is_linked;
        return (str_eq(mode, "full") || str_eq(mode, "falloc")) && !p->stream && !p->is_linked;
}

/*
 * Without snapshots, too, some volumes are faster as a whole. A qcow2 file needs no QEMU then, and the storage may copy
 * it. So may Ceph; but if the source has to be read for its checksum anyway, that saves nothing.
 */
static void choose_shortcut(Plan *p)
{
        const Feature *from = type_find_feature(p->from->type, p->old_format, false);
        const Feature *to = type_find_feature(p->to->type, p->format, false);

        if (p->stream || p->is_file || p->n_snapshots > 0 || p->is_running || p->is_linked || p->spec->format ||
            !from || !to || p->source->name.is_template || p->stat->parent ||
            !storage_has_trait(p->to, STORAGED_TRAIT_HOST_STREAMS))
                return;
        if (str_eq(from->exports_with_snapshots, "qcow2+size") && str_eq(to->exports_with_snapshots, "qcow2+size") &&
            !storage_has_chains(p->from) && !storage_has_chains(p->to) && !is_preallocated(p))
                p->stream = "qcow2+size";
        else if (p->spec->skip_verify && p->from->type == p->to->type &&
                 str_eq(from->exports_with_snapshots, "rbd+size"))
                p->stream = "raw+size";
}

/*
 * Adds the tables and the free room of each layer. Returns whether the data is known: what a full-size logical volume
 * takes says nothing about that, unless the mirror writes all its zeroes.
 */
static bool count_thin(Plan *p)
{
        uint64_t layers = p->loss ? 1 : 1 + p->n_snapshots, size = p->stat->size;
        bool is_known = p->stat->is_thin ||
                        (has_feature(p->from, p->old_format, STORAGED_FEATURE_SPARSEINIT)
                                 ? p->stat->has_used
                                 : p->is_running && !mirror_detects_zeroes(p) && str_eq(p->old_format, "raw"));

        p->thin_data = (is_known ? p->needed : 0) + storage_count_thin(p->to, size, 0, 0);
        p->needed = storage_count_thin(p->to, size, p->needed, layers);
        return is_known;
}

/* If it is not known how much of a thin volume is used, the move is tried. */
static bool check_space(Plan *p)
{
        bool is_thin = !source_is_image(p->source) || p->thin_step > 0 ||
                       has_feature(p->to, p->format, STORAGED_FEATURE_SPARSEINIT);
        bool is_known =
                !is_thin || p->stat->has_used || !has_feature(p->from, p->old_format, STORAGED_FEATURE_SPARSEINIT);
        uint64_t avail = p->target->avail;

        p->needed = is_thin ? count_data(p) : p->stat->size * (p->loss ? 1 : 1 + p->n_snapshots);
        /* Clusters that were preallocated count as data, although they are holes in the file. */
        if (is_thin && p->is_running && !mirror_detects_zeroes(p))
                p->needed = MAX(p->needed, MIN(p->stat->size, p->stat->file_size + p->source->base_used));
        if (is_thin && p->is_running && detects_zeroes_late(p) && p->needed < p->stat->size)
                p->needed = MIN(p->stat->size, p->needed + MIRROR_GENTLE_BUFFER_BYTES);
        if (is_preallocated(p) || (p->is_running && mirror_fills_holes(p))) {
                p->needed = MAX(p->needed, p->stat->size);
                is_known = true;
        }
        if (p->thin_step > 0)
                is_known = count_thin(p);
        if (is_known && p->needed > avail && p->target->is_active)
                return refuse(p, OBSTACLE_SPACE, "free some space, or choose another storage",
                              "it needs %" PRIu64 " MiB, and storage '%s' has %" PRIu64 " MiB free",
                              (p->needed + (1 << 20) - 1) >> 20, p->to->id, avail >> 20);
        return true;
}

static bool check_rights(Plan *p)
{
        return !p->target->forbidden ||
               refuse(p, OBSTACLE_FORBIDDEN, "ask an administrator for this privilege", "%s", p->target->forbidden);
}

/* A raw disk has no dirty bitmaps, and virtnbdbackup 1.9 reads only files. It skips the others without an error. */
static bool loses_backups(const Plan *p)
{
        if (p->use->guest.owner != GUEST_LIBVIRT || !p->format || !str_eq(p->old_format, "qcow2"))
                return false;
        return !str_eq(p->format, "qcow2") ||
               (p->from->type->naming == STORAGED_NAMING_FILE && p->to->type->naming != STORAGED_NAMING_FILE);
}

static bool ends_bitmaps(const Plan *p)
{
        bool is_by_libvirt = p->is_running && p->use->guest.owner == GUEST_LIBVIRT;

        return p->stat->has_bitmaps && !(is_by_libvirt ? str_eq(p->format, "qcow2") : str_eq(p->stream, "qcow2+size"));
}

static bool check_replication(Plan *p)
{
        VEC_EACH (name, &p->source->snapshots)
                if (p->loss && str_skip(*name, "__replicate_"))
                        return refuse(p, OBSTACLE_IN_USE,
                                      "remove the job with `pvesr delete`; if it is gone, remove that snapshot",
                                      "its snapshot '%s' belongs to a replication job", *name);
        return true;
}

static void decide(Plan *p)
{
        if (!check_mark(p) || !check_link(p) || !check_storage(p) || !check_rights(p) || !check_backing(p) ||
            !choose_format(p))
                return;
        choose_link(p);
        if (!choose_thin(p))
                return;
        choose_snapshots(p);
        choose_shortcut(p);
        if (check_guest(p) && check_visible(p) && check_space(p) && check_replication(p) && p->loss &&
            !p->spec->drop_snapshots)
                (void) refuse(p, OBSTACLE_SNAPSHOTS, "use --drop-snapshots to move it without them",
                              "its snapshots can't go along: %s", p->loss);
}

void plan_deinit(MovePlan *p)
{
        json_struct_deinit(plan_fields, p);
}

static int set_obstacle(MovePlan *p, enum move_obstacle obstacle, const char *remedy, const char *reason)
{
        p->obstacle = obstacle;
        p->is_possible = obstacle == OBSTACLE_NONE;
        return p->is_possible ? 0 : str_set(&p->remedy, remedy) ?: str_set(&p->reason, reason);
}

int plan_decide(const PlanFacts *facts, MovePlan *ret)
{
        const Source *source = facts->source;
        Plan p = { .spec = facts->spec,
                   .here = facts->here,
                   .source = source,
                   .stat = &source->stat,
                   .use = &source->use,
                   .target = &facts->to,
                   .from = facts->from,
                   .to = facts->to.config,
                   .old_format = source->stat.format,
                   .n_snapshots = source->snapshots.n,
                   .is_running = source->use.guest.is_running,
                   .is_file = path_is_local(source->volid),
                   .why = STORAGED_ERROR_INIT };

        decide(&p);
        assert(p.obstacle != OBSTACLE_NONE || p.format);
        *ret = (MovePlan) {
                .method = p.is_running ? METHOD_MIRROR : METHOD_COPY,
                .clone = p.is_linked             ? CLONE_KEPT
                         : source->name.basename ? CLONE_FLATTENED
                                                 : CLONE_NONE,
                .snapshots.fate = p.n_snapshots == 0    ? SNAPSHOTS_NONE
                                  : p.loss || !p.format ? SNAPSHOTS_LOST
                                                        : SNAPSHOTS_MOVED,
                .snapshots.is_referenced = p.loss && source->is_in_guest_snapshot,
                .loses_backups = loses_backups(&p),
                .ends_bitmaps = ends_bitmaps(&p),
                .size = source->stat.size,
                .needed = p.needed,
                .thin_step = p.thin_step,
                .thin_data = p.thin_data,
                .avail = facts->to.avail,
        };
        for (size_t i = 0; i < p.n_snapshots; i++)
                if (strlist_adds(&ret->snapshots.names, source->snapshots.items[i]) < 0)
                        return -ENOMEM;
        if (str_set(&ret->storage, facts->to.id) < 0 || str_set(&ret->type, facts->to.type) < 0 ||
            str_set(&ret->node, p.node) < 0 || str_set(&ret->format, p.format) < 0 ||
            str_set(&ret->stream, p.stream) < 0 || str_set(&ret->snapshots.loss, p.loss) < 0)
                return -ENOMEM;
        return set_obstacle(ret, p.obstacle, p.remedy, p.why.text);
}

/* --- the facts */

int move_require_target(Core *c, const char *user, json_object *name, const char *storage, struct storaged_error *err)
{
        return access_require_content(c, user ?: ROOT_USER, storage, json_get_string(name, "vtype"),
                                      (uint32_t) json_get_uint(name, "vmid", 0), err);
}

/* -EACCES unless the user may change each guest that would follow the volume. This also holds for a drain's moves. */
static int require_guests(Core *c, const char *user, const GuestUse *use, struct storaged_error *err)
{
        int r = use->guest.id ? access_require_guest(c, user ?: ROOT_USER, &use->guest, err) : 0;

        for (size_t i = 0; r >= 0 && i < use->followers.n; i++)
                r = require_guests(c, user, &use->followers.items[i], err);
        return r;
}

/* `status` is its row of status_query(). The result borrows from that and from `why`. */
static PlanTarget read_target(Core *c, const PlanFacts *f, json_object *status, struct storaged_error *why)
{
        PlanTarget t = { .id = json_get_string(status, "storage"),
                         .type = json_get_string(status, "type"),
                         .is_active = json_get_bool(status, "active", false),
                         .avail = json_get_uint(status, "avail", 0) };

        if (!t.is_active && !str_eq(json_get_string(status, "state"), "unknown"))
                t.inactive = json_get_string(status, "reason") ?: "it does not answer";
        t.config = core_find_usable(c, t.id, why);
        if (!t.config || draining_check(c, t.id, why) < 0 || node_check_quorum(c, t.config, why) < 0 ||
            node_check_quorum(c, f->from, why) < 0)
                t.unusable = why->text;
        else if (move_require_target(c, f->spec->user, f->source->name.json, t.id, why) < 0 ||
                 require_guests(c, f->spec->user, &f->source->use, why) < 0)
                t.forbidden = why->text;
        return t;
}

static int check_place(Job *j, const Source *source, MovePlan *p, struct storaged_error *err)
{
        AUTO(freep) char *reason = NULL;
        int r = job_is_also_on(j, source->volid, p->storage, err);

        if (r <= 0)
                return r;
        r = str_printf(&reason, "storage '%s' is the same place, and has this very volume", p->storage);
        return move_check_memory(r < 0 ? r : set_obstacle(p, OBSTACLE_SAME_PLACE, "choose another storage", reason),
                                 err);
}

static int check_login(Job *j, const GuestUse *use, MovePlan *p, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        bool has_domain = use->guest.owner == GUEST_LIBVIRT;

        VEC_EACH (follower, &use->followers)
                has_domain |= follower->guest.owner == GUEST_LIBVIRT;
        if (!has_domain || job_ceph_login_check(j, p->storage, &why) >= 0)
                return 0;
        return move_check_memory(set_obstacle(p, OBSTACLE_UNSUPPORTED,
                                              "change it with `pvesm set`, or choose another storage", why.text),
                                 err);
}

/* A file keeps its name. */
static int check_name(Job *j, const Source *source, MovePlan *p, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(freep) char *volid = NULL, *reason = NULL;
        int r = str_printf(&volid, "%s%s", p->storage, strchr(source->volid, ':'));

        if (r >= 0 && move_do(j, VOLUME_STAT, volid, &why) >= 0) {
                r = str_printf(&reason, "volume '%s' exists already", volid);
                if (r >= 0)
                        r = set_obstacle(p, OBSTACLE_EXISTS, "delete one of the two", reason);
        }
        return move_check_memory(r, err);
}

static int plan_target(Job *j, const MoveSpec *spec, const Source *source, json_object *status, MovePlan *ret,
                       struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        Core *c = job_get_core(j);
        const StorageConfig outside = storage_of_plain_files(c->schema);
        PlanFacts f = { .spec = spec,
                        .here = c->node,
                        .source = source,
                        .from = path_is_local(source->volid) && outside.type
                                        ? &outside
                                        : move_find_storage(j, source->volid, err) };
        int r;

        if (!f.from)
                return err->code;
        f.to = read_target(c, &f, status, &why);
        r = move_check_memory(plan_decide(&f, ret), err);
        /* These wait, so afterwards the facts must not be used. */
        if (r >= 0 && ret->is_possible && f.from != &outside && f.from != f.to.config &&
            f.from->type->naming == f.to.config->type->naming)
                r = check_place(j, source, ret, err);
        if (r >= 0 && ret->is_possible)
                r = check_login(j, &source->use, ret, err);
        return r < 0 || !ret->is_possible || source_is_image(source) ? r : check_name(j, source, ret, err);
}

/* Of one storage, or of all if that is NULL. */
static int read_status(Job *j, const char *storage, json_object **ret, struct storaged_error *err)
{
        JobCall *call;
        int r;

        if (storage && !config_find(job_get_core(j)->config, storage))
                return error_set_param(err, -ENOENT, "target-storage", "storage '%s' does not exist", storage);
        call = job_call_new(j, err, "reading the status of the storages");
        if (!call)
                return err->code;
        status_query(job_get_core(j), &(StatusFilter) { .storage = storage, .is_fresh = storage != NULL },
                     job_call_on_reply, call);
        r = job_call_wait(call, NULL, NULL, ret, err);
        if (r >= 0 && storage && json_count_rows(*ret) != 1)
                return error_set_param(err, -ENOENT, "target-storage", "storage '%s' is not available on this node",
                                       storage);
        return r;
}

int plan_make(Job *j, const MoveSpec *spec, const Source *source, MovePlan *ret, struct storaged_error *err)
{
        AUTO_JSON *statuses = NULL;
        int r = read_status(j, spec->storage, &statuses, err);

        assert(spec->storage);
        return r < 0 ? r : plan_target(j, spec, source, json_get_row(statuses, 0), ret, err);
}

int plan_preview(Job *j, const Source *source, const StorageConfig *to, MovePlan *ret, struct storaged_error *err)
{
        const PlanFacts f = { .spec = &(MoveSpec) { 0 },
                              .here = job_get_core(j)->node,
                              .source = source,
                              .from = move_find_storage(j, source->volid, err),
                              .to = { to->id, to->type_name, to } };

        return f.from ? move_check_memory(plan_decide(&f, ret), err) : err->code;
}

int job_move_plan(Job *j, const MoveSpec *given, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *statuses = NULL, *rows = json_object_new_array();
        AUTO(source_deinit) Source source = { 0 };
        AUTO(strlist_deinit) StrList sources = STRLIST_INIT;
        MoveSpec *spec = (MoveSpec[]) { *given };
        int r = move_file_complete(j, spec, &sources, err) ?: source_read(j, spec->guests, spec->volumes[0], &source, err)
                        ?: source_give_vmid(&source, spec->vmid, err);

        if (r >= 0)
                r = read_status(j, spec->storage, &statuses, err);
        for (size_t i = 0; r >= 0 && i < json_count_rows(statuses); i++) {
                AUTO(plan_deinit) MovePlan plan = { 0 };

                r = plan_target(j, spec, &source, json_get_row(statuses, i), &plan, err);
                if (r >= 0)
                        r = move_check_memory(json_struct_write(plan_fields, &plan, json_push_object(rows)), err);
        }
        if (r >= 0)
                *ret = TAKE(rows);
        return r;
}
