/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Plans a move. The first part of this file decides without I/O, and the second part collects the facts. The functions
 * check_*() and choose_*() of the first part return false at an obstacle. Only the first obstacle is reported.
 */
#include "modules/move/plan.h"

#include <inttypes.h>
#include <sys/param.h>

#include "access/access.h"
#include "base/alloc.h"
#include "base/try.h"
#include "core/config/traits.h"
#include "core/module.h"
#include "core/nodes/nodes.h"
#include "core/storage/status.h"
#include "core/storage/storage.h"
#include "host/args.h"
#include "modules/guest-domain/ceph-login.h"
#include "modules/guest/ha-volumes.h"
#include "modules/guest/places.h"
#include "modules/guest-claim/split-cluster.h"
#include "modules/move/driver.h"
#include "modules/move/file.h"
#include "modules/move/parts.h"
#include "modules/move/reach.h"
#include "wire/backup-name.h"
#include "wire/backup-reserve.h"
#include "wire/image/image.h"
#include "wire/json-literal.h"
#include "wire/volname-types.h"
#include "wire/volname.h"

#define FIGURES_WAIT_USEC (30 * USEC_PER_SEC) /* counted from when the storage became active */

/* How much a storage may round a size up. After a mirror, the guest still sees the size from before the rounding. */
#define ROUNDING_BYTES (UINT64_C(1) << 20)
#define LVM_ROUNDING_BYTES (UINT64_C(64) << 20)

/* The working state while a plan is made. The strings are borrowed. */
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
        bool is_file; /* the source is given by its path, and is not a volume */

        const char *format, *stream;
        const char *loss; /* why the snapshots can't move with the volume, or NULL */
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

/* Advises to delete the old volume of a move only if its copy exists. */
static bool refuse_old_volume(Plan *p)
{
        const char *to = p->source->move_state.to;

        if (p->source->copy == COPY_PRESENT)
                return refuse(p, OBSTACLE_MOVED, MSG(DELETE_FREE, "delete it with `pvesm free`"),
                              MSG(IT_OLD_COPY, "it is the old copy of '%s'"), to);
        if (p->source->copy == COPY_GONE)
                return refuse(p, OBSTACLE_ONLY_COPY, MSG(UNMARK_TO_USE_IT, "run `pvesm unmark` to use it again"),
                              MSG(MAY_BE_ONLY_COPY, "it has moved to '%s', which is gone, so it may be the only copy"),
                              to);
        return refuse(
                p, OBSTACLE_ONLY_COPY,
                MSG(MAKE_COPY_AVAILABLE, "make that storage available, or run `pvesm unmark` to use it again"),
                MSG(COPY_NOT_FOUND, "it has moved to '%s', whose storage can't be asked, so it may be the only copy"),
                to);
}

static bool check_move_state(Plan *p)
{
        const VolumeMoveState *move_state = &p->source->move_state;

        if (volume_move_state_is_stale(move_state, p->stat->ctime))
                return refuse(
                        p, OBSTACLE_CHANGED, MSG(UNMARK_TO_USE_IT, "run `pvesm unmark` to use it again"),
                        MSG(HAS_MOVED_BUT_CHANGED_REPLACED, "it has moved to '%s', but was changed or replaced since"),
                        move_state->to);
        if (move_state->state == MOVE_PHASE_MOVED)
                return refuse_old_volume(p);
        if (move_state->state != MOVE_PHASE_NONE)
                return refuse(p, OBSTACLE_MOVING, MSG(WAIT_MOVE_STOP_TASK, "wait for that move, or stop its task"),
                              MSG(PART_UNFINISHED_MOVE_NODE, "it is part of an unfinished move on node '%s'"),
                              move_state->node);
        return true;
}

static bool check_link(Plan *p)
{
        return !p->source->is_link ||
               refuse(p, OBSTACLE_LINK,
                      MSG(MAKE_SAME_LINK_OTHER_STORAGE_LN, "make the same link on the other storage with `ln -s`"),
                      MSG(SYMBOLIC_LINK, "it is a symbolic link"));
}

static bool check_backing(Plan *p)
{
        const char *parent = p->stat->parent, *overlay = p->source->overlay;
        const bool has_foreign_parent =
                parent && !file_is_template(volid_get_file_name(parent)) && !str_skip(parent, "snap-");

        if (overlay)
                return refuse(p, OBSTACLE_BACKING,
                              MSG(STOP_IMAGE_GUEST_DETACH_QEMU_IMG, "stop that image's guest, then detach it with "
                                                                    "`qemu-img rebase -b ''` or `qemu-img convert`"),
                              MSG(IMAGE_BUILT, "the image %s is built on it"), overlay);
        if (has_foreign_parent && !p->is_running && p->from->type->naming == STORAGED_NAMING_FILE)
                return refuse(p, OBSTACLE_BACKING,
                              MSG(STOP_GUEST_DETACH_QEMU_IMG_REBASE,
                                  "stop its guest, then detach it with `qemu-img rebase -b ''`"),
                              MSG(BACKING_FILE_NOT_TEMPLATE, "its backing file '%s' is not a template"), parent);
        return true;
}

static bool refuse_same_storage(Plan *p)
{
        return refuse(p, OBSTACLE_SAME_STORAGE, MSG(CHOOSE_ANOTHER_STORAGE, "choose another storage"),
                      MSG(STORAGE_ALREADY, "it is on storage '%s' already"), p->from->id);
}

/* Returns true for a linked clone on a storage where no move keeps it linked, so that moving it in place has a use. */
static bool becomes_independent(const Plan *p)
{
        return p->source->name.basename && storage_has_trait(p->from, STORAGED_TRAIT_CHAIN_ONLY);
}

static bool changes_format(const Plan *p)
{
        return p->spec->format && !str_eq(p->spec->format, p->old_format);
}

static bool check_storage(Plan *p)
{
        const char *id = p->target->id;
        uint32_t content = p->source->name.content;
        const char *volume_type;
        const bool may_convert = p->stat->is_thin || storage_is_thin(p->from) || becomes_independent(p);

        if (str_eq(id, p->from->id) && !may_convert && !changes_format(p))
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
        /* A storage of whole LUNs must have the content "images", or the guests on its LUNs are not tracked. */
        if (storage_has_whole_luns(p->from) && !(p->from->contents & STORAGED_CONTENT_IMAGES))
                return refuse(p, OBSTACLE_CONTENT, MSG(SET_CONTENT_IMAGES_FIRST, "set its content to images first"),
                              MSG(STORAGE_NOT_HOLD_CONTENT, "storage '%s' does not hold content '%s'"), p->from->id,
                              "images");
        if (!(p->to->contents & content))
                return refuse(
                        p, OBSTACLE_CONTENT,
                        MSG(ALLOW_SET_CONTENT_CHOOSE, "allow it with `pvesm set --content`, or choose another storage"),
                        MSG(STORAGE_NOT_HOLD_CONTENT, "storage '%s' does not hold content '%s'"), id,
                        content_to_string(content));
        volume_type = volume_type_of(content, volid_get_file_name(p->source->volid), p->old_format);
        if (content_is_volume_type(volume_type) && storage_config_get(p->to, "content") &&
            !content_list_allows(storage_config_get(p->to, "content"), volume_type))
                return refuse(
                        p, OBSTACLE_CONTENT,
                        MSG(ALLOW_SET_CONTENT_CHOOSE, "allow it with `pvesm set --content`, or choose another storage"),
                        MSG(STORAGE_NOT_HOLD_CONTENT, "storage '%s' does not hold content '%s'"), id, volume_type);
        if (p->target->inactive)
                return refuse(p, OBSTACLE_UNUSABLE, "see `pvesm doctor`",
                              MSG(STORAGE_NOT_ACTIVE, "storage '%s' is not active: %s"), id, p->target->inactive);
        if (!type_has_op(p->to->type, SCHEMA_OP_ALLOC) || !type_has_op(p->to->type, SCHEMA_OP_RENAME))
                return refuse(p, OBSTACLE_UNSUPPORTED, MSG(CHOOSE_ANOTHER_STORAGE, "choose another storage"),
                              MSG(TYPE_CANNOT_CREATE_RENAME_VOLUMES, "type '%s' can't create and rename volumes"),
                              p->to->type_name);
        if (source_is_image(p->source) && p->source->name.vmid == 0 && p->use->guest.vmid == 0)
                return refuse(p, OBSTACLE_UNSUPPORTED,
                              MSG(CHOOSE_NUMBER_NEW_NAME_VMID, "choose a number for its new name, with --vmid"),
                              MSG(BELONGS_NO_GUEST_VMID, "it belongs to no guest with a VMID"));
        return true;
}

static bool is_machine_too_old(const Plan *p, const char *format)
{
        return p->use->rules_out_chains && storage_has_chains(p->to) && str_eq(format, "qcow2");
}

static bool refuse_old_machine(Plan *p)
{
        return refuse(p, OBSTACLE_FORMAT,
                      PUBLIC_MSG(DO_RAISE_MACHINE, "raise its machine version, or use a raw volume"),
                      PUBLIC_MSG(MOVE_MACHINE_OLD,
                                 "guest %s or one of its snapshots has a machine version below 10.0, which can't use "
                                 "qcow2 on storage '%s'",
                                 value, storage),
                      p->use->guest.id, p->to->id);
}

static bool guest_accepts(const Plan *p, const char *format)
{
        return !p->use->has_formats || (p->use->formats & format_from_string(format)) || str_eq(format, p->old_format);
}

/* Returns true if a sparse file should become qcow2, because libvirt's mirror would fill the holes of a raw copy. */
static bool needs_qcow2_to_stay_sparse(const Plan *p)
{
        const bool is_sparse_file = p->is_file && p->stat->used < p->stat->size;
        const bool fills_holes = p->is_running && p->use->guest.owner == GUEST_LIBVIRT && !p->use->disk.can_unmap;

        if (!is_sparse_file || !fills_holes || p->use->disk.is_shareable)
                return false;
        return p->to->type->naming == STORAGED_NAMING_FILE && has_format(p->to, "qcow2");
}

static bool prefers_qcow2(const Plan *p)
{
        if (needs_qcow2_to_stay_sparse(p))
                return true;
        if (p->n_snapshots > 0)
                return has_feature(p->to, "qcow2", STORAGED_FEATURE_SNAPSHOT);
        if (!storage_is_thin(p->to) || p->is_rootdir || p->use->disk.is_shareable)
                return false;
        return !p->use->disk.never_pauses || str_eq(p->to->id, p->from->id);
}

/* The backup of a libvirt guest moves as it is, even if it is damaged. */
static bool choose_backup_format(Plan *p)
{
        if (!storage_has_files(p->to))
                return refuse(p, OBSTACLE_FORMAT,
                              MSG(CHOOSE_DIRECTORY_NFS_STORAGE, "choose a directory or NFS storage"),
                              MSG(BACKUP_OF_SEVERAL_FILES, "it is a backup that consists of several files"));
        if (p->spec->format)
                return refuse(p, OBSTACLE_FORMAT, MSG(LEAVE_FORMAT_OUT, "leave the format out"),
                              MSG(FORMAT_CANNOT_CONVERTED, "format '%s' can't be converted"), GUEST_BACKUP_FORMAT);
        p->format = GUEST_BACKUP_FORMAT;
        return true;
}

static bool choose_format(Plan *p)
{
        const char *requested = p->spec->format;
        bool is_disk = source_is_image(p->source) && !str_eq(p->old_format, "subvol");

        if (source_is_guest_backup(p->source))
                return choose_backup_format(p);
        if (!p->old_format || str_eq(p->old_format, "invalid"))
                return refuse(p, OBSTACLE_FORMAT, MSG(RUN_QEMU_IMG_CHECK, "run `qemu-img check` on it"),
                              MSG(HEADER_CANNOT_READ, "its header can't be read"));
        if (p->stat->is_encrypted)
                return refuse(p, OBSTACLE_FORMAT,
                              MSG(COPY_FILE_CHANGE_GUEST_HAND, "copy its file, and change the guest by hand"),
                              MSG(ENCRYPTED_STORAGED_NO_KEY, "it is encrypted, and storaged has no key"));
        if (p->stat->has_data_file)
                return refuse(p, OBSTACLE_FORMAT,
                              MSG(MAKE_ONE_FILE_QEMU_IMG_CONVERT, "make one file of it with `qemu-img convert`"),
                              MSG(KEEPS_DATA_ANOTHER_FILE, "it keeps its data in another file"));
        if (requested && !str_eq(requested, p->old_format) && !is_disk)
                return refuse(p, OBSTACLE_FORMAT,
                              str_eq(p->old_format, "subvol") ? "leave the format out, or use `pct move-volume`"
                                                              : MSG(LEAVE_FORMAT_OUT, "leave the format out"),
                              MSG(FORMAT_CANNOT_CONVERTED, "format '%s' can't be converted"), p->old_format);
        p->format = requested ?: p->old_format;
        if (!requested && p->is_file && !str_eq(p->old_format, "raw"))
                p->format = "qcow2";
        if (!is_disk)
                p->stream = source_is_image(p->source) ? "tar+size" : "raw+size";
        else if (!requested && prefers_qcow2(p) && guest_accepts(p, "qcow2"))
                p->format = "qcow2";
        else if (!requested && !has_format(p->to, p->format))
                p->format = format_to_string(p->to->type->default_format);
        if (is_disk && is_machine_too_old(p, p->format)) {
                if (requested || (str_eq(p->to->id, p->from->id) && !p->stat->is_thin))
                        return refuse_old_machine(p);
                p->format = "raw";
        }
        if (source_is_image(p->source) && !has_format(p->to, p->format))
                return refuse(p, OBSTACLE_FORMAT,
                              MSG(CHOOSE_ANOTHER_FORMAT_STORAGE, "choose another format or storage"),
                              MSG(STORAGE_HAS_NO_FORMAT, "storage '%s' has no format '%s'"), p->to->id, p->format);
        if (is_disk && !guest_accepts(p, p->format))
                return refuse(p, OBSTACLE_FORMAT, MSG(LEAVE_FORMAT_OUT, "leave the format out"),
                              MSG(GUEST_CANNOT_USE_FORMAT, "guest %s can't use it in format '%s'"), p->use->guest.id,
                              p->format);
        return true;
}

/* Decides whether a linked clone stays linked to its moved template. On a file storage, a clone is always qcow2. */
static void choose_link(Plan *p)
{
        const char *base = p->source->base, *rest = base ? str_skip(base, p->to->id) : NULL;
        const char *format = p->to->type->naming == STORAGED_NAMING_FILE ? "qcow2" : "raw";
        const bool is_base_on_target = rest && *rest == ':' && strstr(rest, "base-");
        const bool is_stopped_disk = !p->is_running && !p->stream && !p->source->name.is_template;
        const bool can_clone = type_has_op(p->to->type, SCHEMA_OP_CLONE) && p->to->type->naming != STORAGED_NAMING_LVM;

        if (!is_base_on_target || !is_stopped_disk || !can_clone)
                return;
        p->is_linked = !is_machine_too_old(p, format) && (!p->spec->format || str_eq(p->spec->format, format));
        if (p->is_linked)
                p->format = format;
}

/*
 * Decides whether the target is a thin disk. Within one storage, a move must change the format, convert from or to a
 * thin disk, or make a linked clone independent.
 */
static bool choose_thin(Plan *p)
{
        if (storage_is_thin(p->to) && str_eq(p->format, "qcow2"))
                p->thin_step = storage_get_thin_step(p->to);
        if (p->thin_step > 0 && p->use->disk.never_pauses)
                return refuse(
                        p, OBSTACLE_FORMAT,
                        MSG(REMOVE_WERROR_ERROR_POLICY_USE, "remove its werror or error_policy, or use --format raw"),
                        MSG(LOSE_WRITES_INSTEAD_WAITING_THIN,
                            "guest %s would lose writes instead of waiting for a thin disk to grow"),
                        p->use->guest.id);
        if (!str_eq(p->to->id, p->from->id))
                return true;
        if (p->stat->is_thin == (p->thin_step > 0) && !becomes_independent(p) && !changes_format(p))
                return refuse_same_storage(p);
        if (p->is_running && p->use->guest.owner == GUEST_PVE && str_eq(p->format, p->old_format))
                return refuse(p, OBSTACLE_IN_USE, MSG(STOP_GUEST, "stop the guest"),
                              MSG(PVE_MOVES_DISK_WITHIN_STORAGE,
                                  "Proxmox VE moves a disk within its storage only to another format"));
        return true;
}

/*
 * Returns true if all snapshot names pass `is_valid`. QEMU accepts any name, and the rules for recreating a snapshot
 * are stricter than the rules for reading it.
 */
static bool has_valid_names(const Plan *p, bool (*is_valid)(const char *name))
{
        for (size_t i = 0; i < p->n_snapshots; i++)
                if (!is_valid(p->source->snapshots.items[i]))
                        return false;
        return true;
}

/*
 * Returns true if the snapshots of a whole-volume copy can be verified. Comparing a snapshot takes a valid name, but
 * ZFS needs no comparison, because its stream has checksums.
 */
static bool can_verify_snapshots(const Plan *p)
{
        return has_valid_names(p, args_is_snapshot) || p->from->type->naming == STORAGED_NAMING_ZFS;
}

/* Returns true if one stream can carry the volume with all its snapshots to the target. */
static bool can_stream_snapshots(const Plan *p, const Feature *from, const Feature *to)
{
        if (p->is_running || p->is_linked || p->stat->parent)
                return false;
        if (storage_has_chains(p->from) || storage_has_chains(p->to) || !can_verify_snapshots(p))
                return false;
        return *to->exports_with_snapshots && str_eq(from->exports_with_snapshots, to->exports_with_snapshots);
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
                p->loss = MSG(TARGET_NO_SNAPSHOTS_FORMAT, "the target has no snapshots in this format");
        else if (p->source->name.is_template)
                p->loss = MSG(NEW_TEMPLATE_CANNOT_SNAPSHOTS, "a new template can't have snapshots");
        else if (p->is_running && p->use->guest.owner != GUEST_QEMU)
                p->loss = MSG(MANAGER_COPIES_ONLY_CURRENT_STATE,
                              "the guest's manager copies only the current state while the guest runs");
        else if (p->stat->has_inner_snapshots)
                p->loss = MSG(FILES_CHAIN_CONTAIN_FURTHER,
                              "the files of its chain contain further snapshots, which `qemu-img snapshot -l` shows");
        else if (p->is_running && is_file && !p->stat->chain_used)
                p->loss = MSG(SNAPSHOTS_INSIDE_QCOW2_FILE,
                              "snapshots inside a qcow2 file can't be read while the guest runs");
        else if (can_stream_snapshots(p, from, to))
                p->stream = to->exports_with_snapshots;
        else if (p->stream)
                p->loss = MSG(ARCHIVE_DIRECTORY_ONLY_CURRENT, "an archive of a directory has only its current state");
        else if (!has_valid_names(p, snapshot_name_is_valid))
                p->loss = MSG(NAME_NOT_LETTERS_DIGITS_BEGINNING,
                              "one has a name that is not 2 to 40 letters, digits, - or _, beginning with a letter");
        else if (p->source->largest_snapshot > p->stat->size)
                p->loss = MSG(ONE_LARGER_THAN_DISK, "one is larger than the disk, so enlarge the disk first");
        else if (p->source->has_vmstate)
                p->loss = MSG(CONTAIN_GUEST_MEMORY,
                              "they contain the guest's memory, which only a copy of the whole qcow2 file keeps");
}

/*
 * Checks that the guest can use a target volume on a storage with iSCSI or NVMe sessions. Such a volume has a device
 * only while storaged has activated it, and Proxmox VE opens the volume by a URL instead.
 */
static bool check_lun_target(Plan *p)
{
        const Guest *g = &p->use->guest;
        const DiskRef *disk = &p->use->disk;

        if (g->owner == GUEST_PVE && p->is_running)
                return refuse(p, OBSTACLE_IN_USE,
                              MSG(STOP_GUEST_USE_QM_DISK_MOVE, "stop the guest, or use `qm disk move`"),
                              MSG(CANNOT_FOLLOW_LIVE_MOVE_PVE,
                                  "storaged can't follow a live move of Proxmox VE to storage '%s'"),
                              p->to->id);
        if (g->owner == GUEST_PVE ? disk->role == DISK_REF_TPM
                                  : g->owner == GUEST_LIBVIRT && (disk->is_cdrom || disk->is_shareable))
                return refuse(p, OBSTACLE_FORMAT,
                              MSG(CHOOSE_DIRECTORY_NFS_STORAGE, "choose a directory or NFS storage"),
                              MSG(CANNOT_OPEN_SUCH_DISK_STORAGE, "guest %s could not open such a disk on storage '%s'"),
                              g->id, p->to->id);
        return true;
}

/* Returns another node that has the volume's lease or its guest, or NULL. */
static const char *find_other_node(const Plan *p)
{
        const char *holder = p->source->holder, *node = p->use->guest.node;

        if (holder && !str_eq(holder, p->here))
                return holder;
        return str_eq(node, p->here) ? NULL : node;
}

/* Returns true if the source is a writable, unshared disk of a virtual machine that has a mirror driver. */
static bool can_mirror(const Plan *p)
{
        const DiskRef *disk = &p->use->disk;

        if (!mirror_find_driver(p->use->guest.owner) || p->use->guest.is_container)
                return false;
        if (!p->use->has_disk || p->stream || str_eq(disk->slot, "tpmstate0"))
                return false;
        if (disk->is_readonly || disk->is_cdrom || disk->is_shareable)
                return false;
        return source_needs_lease(p->source) || p->is_file;
}

static bool check_guest(Plan *p)
{
        const char *id = p->use->guest.id, *problem = p->use->guest.problem;
        const DiskRef *disk = &p->use->disk;
        const bool uses_other_format = disk->format && !str_eq(disk->format, p->old_format);

        p->node = find_other_node(p);
        if (p->node)
                return refuse(p, OBSTACLE_ELSEWHERE, MSG(MOVE_NODE, "move it there, with --node"),
                              MSG(USED_NODE, "it is used on node '%s'"), p->node);
        if (p->source->problem)
                return refuse(p, OBSTACLE_IN_USE, MSG(SEE_GUEST_LIST, "see `pvesm guest list`"), "%s",
                              p->source->problem);
        if (p->use->guest.lock)
                return refuse(p, OBSTACLE_IN_USE, MSG(WAIT_UNTIL_UNLOCKED, "wait until it is unlocked"),
                              MSG(GUEST_LOCKED, "guest %s is locked (%s)"), id, p->use->guest.lock);
        if (p->use->needs_file && p->to->type->naming != STORAGED_NAMING_FILE)
                return refuse(p, OBSTACLE_FORMAT,
                              MSG(CHOOSE_DIRECTORY_NFS_STORAGE, "choose a directory or NFS storage"),
                              MSG(HOLDS_UEFI_VARIABLES_GUEST,
                                  "it holds the UEFI variables of guest %s, which must stay a file"),
                              id);
        if (!p->is_running && source_is_image(p->source) && uses_other_format)
                return refuse(p, OBSTACLE_FORMAT,
                              MSG(USE_COPY_CHANGE_GUEST_HAND, "use `pvesm copy`, and change the guest by hand"),
                              MSG(GUEST_USES_BUT_LISTED, "guest %s uses it as %s, but it is listed as %s"), id,
                              disk->format, p->old_format);
        if (storage_has_sessions(p->to) && !check_lun_target(p))
                return false;
        if (!p->is_running)
                return true;
        if (problem)
                return refuse(p, OBSTACLE_IN_USE, MSG(STOP_GUEST, "stop the guest"), MSG(ON_GUEST, "guest %s: %s"), id,
                              problem);
        if (!can_mirror(p))
                return refuse(
                        p, OBSTACLE_IN_USE, MSG(STOP_GUEST_DETACH_VOLUME, "stop the guest, or detach the volume"),
                        MSG(RUNS_ONLY_WRITABLE_UNSHARED_DISKS,
                            "guest %s runs, and only writable, unshared disks of virtual machines can be mirrored"),
                        id);
        return true;
}

/* Returns by how many bytes the storage may have rounded the size of a volume up. */
static uint64_t get_rounding(const StorageConfig *s)
{
        if (s->type->naming == STORAGED_NAMING_LVM)
                return LVM_ROUNDING_BYTES;
        return s->type->naming == STORAGED_NAMING_FILE ? IMAGE_RAW_UNIT : ROUNDING_BYTES;
}

/*
 * Refuses if the running guest sees only a part of the volume, because a mirror copies only that part. An EFI disk is
 * exempt: Proxmox VE shows the guest only its used part.
 */
static bool check_visible(Plan *p)
{
        uint64_t size = p->stat->size, seen = p->use->disk.size ?: size;

        if (p->is_running && seen + get_rounding(p->from) <= size && !str_eq(p->use->disk.slot, "efidisk0"))
                return refuse(p, OBSTACLE_IN_USE,
                              MSG(STOP_GUEST_TELL_VOLUME_SIZE, "stop the guest, or tell it the volume's size"),
                              MSG(GUEST_SEES_ONLY_MIB, "guest %s sees only %" PRIu64 " of its %" PRIu64 " MiB"),
                              p->use->guest.id, seen >> 20, size >> 20);
        return true;
}

/*
 * Returns the bytes that the volume takes now, with the snapshots in its chain and the part of its template that the
 * copy has to hold.
 */
static uint64_t count_data(const Plan *p)
{
        uint64_t used = (p->stat->has_used ? p->stat->used : p->stat->size) + p->stat->chain_used;

        if (p->stat->thin_used > 0)
                used = p->stat->thin_used;
        if (!p->is_linked)
                used += p->source->base_used;
        if (p->n_snapshots == 0 || p->loss)
                return source_is_image(p->source) && p->stat->size > 0 ? MIN(used, p->stat->size) : used;
        /*
         * For a running guest, count the current data a second time, unless the volume is a qcow2 chain. The mirror's
         * output shares data with the last copied snapshot only if the mirror can copy just the top layer of a chain.
         */
        return p->is_running && !p->stat->chain_used && !p->stat->is_thin ? used + MIN(used, p->stat->size) : used;
}

/* Returns true if the mirror allocates space when it zeroes the target. */
static bool mirror_fills_holes(const Plan *p)
{
        enum guest_owner owner = p->use->guest.owner;
        bool is_raw_file = str_eq(p->format, "raw") && p->to->type->naming == STORAGED_NAMING_FILE;
        bool is_readable = str_eq(p->old_format, "raw") && path_is_local(p->stat->path);

        if (storage_has_trait(p->to, STORAGED_TRAIT_ZEROES_ALLOCATE))
                return true;
        if (owner == GUEST_LIBVIRT && str_eq(p->format, "raw") && !p->use->disk.can_unmap)
                return true;
        /*
         * The target is not zeroed in two cases: Proxmox VE skips that step, and storaged skips it for a plain QEMU
         * guest if storaged can read the source itself.
         */
        if (owner == GUEST_PVE || (owner == GUEST_QEMU && is_readable))
                return false;
        return is_raw_file && !storage_can_punch_holes(p->to);
}

/* Returns true if the driver turns zero detection on only after libvirt's mirror has written its first buffer. */
static bool detects_zeroes_late(const Plan *p)
{
        return p->use->guest.owner == GUEST_LIBVIRT && str_eq(p->format, "qcow2") && !p->use->disk.has_zero_detection;
}

/*
 * Returns true if the mirror's target detects zeroes. With -blockdev, Proxmox VE gives the target the settings of the
 * disk. A drive without a name shows that -blockdev is used.
 */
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

        if (type_find_property(p->to->type, "sparse")) /* without "sparse", a disk reserves its whole size */
                return !str_eq(storage_config_get(p->to, "sparse"), "1") && str_eq(p->format, "raw") && !p->is_linked;
        return (str_eq(mode, "full") || str_eq(mode, "falloc")) && !p->stream && !p->is_linked;
}

/*
 * Chooses to copy a volume without snapshots in one stream instead of block by block, where that is faster. A qcow2
 * file is then copied without QEMU, and the storage may even do the copying itself. Ceph can also copy by itself, but
 * that saves nothing if the source has to be read for its checksum anyway.
 */
static void choose_shortcut(Plan *p)
{
        const Feature *from = type_find_feature(p->from->type, p->old_format, false);
        const Feature *to = type_find_feature(p->to->type, p->format, false);
        const bool is_stopped_volume = !p->is_file && !p->is_running && !p->source->name.is_template;
        const bool has_layers = p->n_snapshots > 0 || p->is_linked || p->stat->parent;
        const bool is_decided = p->stream || p->spec->format;
        bool streams_qcow2, has_chains;

        if (!is_stopped_volume || has_layers || is_decided)
                return;
        if (!from || !to || !storage_has_trait(p->to, STORAGED_TRAIT_HOST_STREAMS))
                return;
        streams_qcow2 =
                str_eq(from->exports_with_snapshots, "qcow2+size") && str_eq(to->exports_with_snapshots, "qcow2+size");
        has_chains = storage_has_chains(p->from) || storage_has_chains(p->to);
        if (streams_qcow2 && !has_chains && !is_preallocated(p))
                p->stream = "qcow2+size";
        else if (p->spec->skip_verify && p->from->type == p->to->type &&
                 str_eq(from->exports_with_snapshots, "rbd+size"))
                p->stream = "raw+size";
}

/*
 * Returns true if it is known how much data will be written to a thin target. The space that a full-size logical volume
 * takes does not show how much data it holds. For such a source, the amount is known only if the mirror also writes all
 * zeroes.
 */
static bool is_thin_data_known(const Plan *p)
{
        if (p->stat->is_thin)
                return true;
        if (has_feature(p->from, p->old_format, STORAGED_FEATURE_SPARSEINIT))
                return p->stat->has_used;
        return p->is_running && !mirror_detects_zeroes(p) && str_eq(p->old_format, "raw");
}

/* Adds the qcow2 tables and the spare space of each layer to p->needed. Returns true if the amount of data is known. */
static bool count_thin(Plan *p)
{
        uint64_t layers = p->loss ? 1 : 1 + p->n_snapshots, size = p->stat->size;
        bool is_known = is_thin_data_known(p);

        p->thin_data = (is_known ? p->needed : 0) + storage_count_thin(p->to, size, 0, 0);
        p->needed = storage_count_thin(p->to, size, p->needed, layers);
        return is_known;
}

/*
 * Computes the space that the copy needs, and refuses if the target has less. If the used space of a thin volume is
 * unknown, the move is allowed.
 */
static bool check_space(Plan *p)
{
        bool is_thin = !source_is_image(p->source) || p->thin_step > 0 ||
                       has_feature(p->to, p->format, STORAGED_FEATURE_SPARSEINIT);
        bool is_known =
                !is_thin || p->stat->has_used || !has_feature(p->from, p->old_format, STORAGED_FEATURE_SPARSEINIT);
        const bool is_thin_mirror = is_thin && p->is_running;
        uint64_t avail = p->target->avail, layers = p->loss ? 1 : 1 + p->n_snapshots;

        p->needed = is_thin ? count_data(p) : p->stat->size * layers;
        /*
         * Without zero detection, count the whole length of the source file. The mirror copies preallocated clusters as
         * data, although they are holes in the file.
         */
        if (is_thin_mirror && !mirror_detects_zeroes(p))
                p->needed = MAX(p->needed, MIN(p->stat->size, p->stat->file_size + p->source->base_used));
        if (is_thin_mirror && detects_zeroes_late(p) && p->needed < p->stat->size)
                p->needed = MIN(p->stat->size, p->needed + MIRROR_GENTLE_BUFFER_BYTES);
        if (is_preallocated(p) || (p->is_running && mirror_fills_holes(p))) {
                p->needed = MAX(p->needed, p->stat->size);
                is_known = true;
        }
        if (p->thin_step > 0)
                is_known = count_thin(p);
        if (source_is_guest_backup(p->source)) /* check_guest_backup() finds out which files the target lacks */
                is_known = false;
        if (is_known && p->needed > avail && p->target->is_active)
                return refuse(p, OBSTACLE_SPACE,
                              MSG(FREE_SOME_SPACE_CHOOSE, "free some space, or choose another storage"),
                              MSG(NEEDS_MIB_STORAGE_FREE,
                                  "it needs %" PRIu64 " MiB, and storage '%s' has %" PRIu64 " MiB free"),
                              (p->needed + (1 << 20) - 1) >> 20, p->to->id, avail >> 20);
        return true;
}

static bool check_rights(Plan *p)
{
        return !p->target->forbidden ||
               refuse(p, OBSTACLE_FORBIDDEN,
                      MSG(ASK_ADMINISTRATOR_PRIVILEGE, "ask an administrator for this privilege"), "%s",
                      p->target->forbidden);
}

/*
 * Returns true if incremental backups may skip the disk after the move. A raw disk has no dirty bitmaps, and
 * virtnbdbackup 1.9 reads only files. It skips other disks without an error.
 */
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
                        return refuse(
                                p, OBSTACLE_IN_USE,
                                MSG(REMOVE_JOB_PVESR_DELETE,
                                    "remove the job with `pvesr delete`; if it is gone, remove that snapshot"),
                                MSG(SNAPSHOT_BELONGS_REPLICATION_JOB, "its snapshot '%s' belongs to a replication job"),
                                *name);
        return true;
}

static bool keeps_snapshots_if_stopped(const Plan *p)
{
        Plan stopped = *p;

        stopped.is_running = false;
        stopped.loss = NULL;
        choose_snapshots(&stopped);
        return !stopped.loss;
}

static void decide(Plan *p)
{
        if (!check_move_state(p) || !check_link(p) || !check_storage(p))
                return;
        if (!check_rights(p) || !check_backing(p) || !choose_format(p))
                return;
        choose_link(p);
        if (!choose_thin(p))
                return;
        choose_snapshots(p);
        choose_shortcut(p);
        if (!check_guest(p) || !check_visible(p) || !check_space(p))
                return;
        if (check_replication(p) && p->loss && !p->spec->drop_snapshots)
                (void) refuse(
                        p, OBSTACLE_SNAPSHOTS,
                        keeps_snapshots_if_stopped(p)
                                ? MSG(STOP_GUEST_OR_DROP_SNAPSHOTS,
                                      "stop the guest to keep them, or use --drop-snapshots to move it without them")
                                : MSG(USE_DROP_SNAPSHOTS_MOVE, "use --drop-snapshots to move it without them"),
                        MSG(SNAPSHOTS_CANNOT_GO_ALONG, "its snapshots can't go along: %s"), p->loss);
}

void plan_deinit(MovePlan *p)
{
        json_struct_deinit(plan_fields, p);
}

static void set_obstacle(MovePlan *p, enum move_obstacle obstacle, const char *remedy, const char *reason)
{
        p->obstacle = obstacle;
        p->is_possible = obstacle == OBSTACLE_NONE;
        if (p->is_possible)
                return;
        str_assign(&p->remedy, remedy);
        str_assign(&p->reason, reason);
}

static enum clone_fate get_clone_fate(const Plan *p)
{
        if (p->is_linked)
                return CLONE_KEPT;
        return p->source->name.basename ? CLONE_FLATTENED : CLONE_NONE;
}

static enum snapshot_fate get_snapshot_fate(const Plan *p)
{
        if (p->n_snapshots == 0)
                return SNAPSHOTS_NONE;
        return p->loss || !p->format ? SNAPSHOTS_LOST : SNAPSHOTS_MOVED;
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
                .storage = xstrdup(facts->to.id),
                .type = xstrdup(facts->to.type),
                .node = xstrdup(p.node),
                .format = xstrdup(p.format),
                .stream = xstrdup(p.stream),
                .clone = get_clone_fate(&p),
                .snapshots.fate = get_snapshot_fate(&p),
                .snapshots.loss = xstrdup(p.loss),
                .snapshots.is_referenced = p.loss && source->is_in_guest_snapshot,
                .loses_backups = loses_backups(&p),
                .ends_bitmaps = ends_bitmaps(&p),
                .size = source->stat.size,
                .needed = p.needed,
                .thin_step = p.thin_step,
                .thin_data = p.thin_data,
                .avail = facts->to.avail,
        };
        VEC_EACH (name, &source->snapshots)
                strlist_append(&ret->snapshots.names, *name);
        set_obstacle(ret, p.obstacle, p.remedy, p.why.text);
        return 0;
}

/* --- collecting the facts for a plan */

int move_require_target(Core *c, const char *user, json_object *name, const char *storage, struct storaged_error *err)
{
        return access_require_content(c, user ?: ROOT_USER, storage, json_get_string(name, "vtype"),
                                      (uint32_t) json_get_uint(name, "vmid", 0), err);
}

/*
 * Returns -EACCES unless the user may change each guest that would follow the volume. Also applies to a drain's moves.
 */
static int require_guests(Core *c, const char *user, const GuestUse *use, struct storaged_error *err)
{
        if (use->guest.id)
                TRY(access_require_guest(c, user ?: ROOT_USER, &use->guest, err));
        VEC_EACH (follower, &use->followers)
                TRY(require_guests(c, user, follower, err));
        return 0;
}

static int check_storages_usable(Core *c, const StorageConfig *from, const PlanTarget *to, struct storaged_error *err)
{
        TRY(MODULES_CHECK(check_new_volume, c, to->id, err));
        TRY(node_check_quorum(c, to->config, err));
        TRY(node_check_quorum(c, from, err));
        return split_cluster_check_switch(c, err);
}

/* Describes a target storage from its row of status_query(). The result borrows strings from `status` and `why`. */
static PlanTarget read_target(Core *c, const PlanFacts *f, json_object *status, struct storaged_error *why)
{
        PlanTarget t = { .id = json_get_string(status, "storage"),
                         .type = json_get_string(status, "type"),
                         .is_active = json_get_bool(status, "active", false),
                         .avail = json_get_uint(status, "avail", 0),
                         .total = json_get_uint(status, "total", 0) };

        if (!t.is_active && !str_eq(json_get_string(status, "state"), "unknown"))
                t.inactive = json_get_string(status, "reason") ?: MSG(NOT_ANSWER, "it does not answer");
        t.config = core_find_usable(c, t.id, why);
        if (!t.config || check_storages_usable(c, f->from, &t, why) < 0)
                t.unusable = why->text;
        else if (move_require_target(c, f->spec->user, f->source->name.json, t.id, why) < 0 ||
                 require_guests(c, f->spec->user, &f->source->use, why) < 0)
                t.forbidden = why->text;
        return t;
}

static int check_place(Job *j, const Source *source, MovePlan *p, struct storaged_error *err)
{
        AUTO(freep) char *reason = NULL;

        if (!TRY(job_is_also_on(j, source->volid, p->storage, err)))
                return 0;
        reason = xasprintf(MSG(STORAGE_SAME_PLACE, "storage '%s' is the same place, and has this very volume"),
                           p->storage);
        set_obstacle(p, OBSTACLE_SAME_PLACE, MSG(CHOOSE_ANOTHER_STORAGE, "choose another storage"), reason);
        return 0;
}

static void check_login(Job *j, const GuestUse *use, MovePlan *p)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        bool has_domain = use->guest.owner == GUEST_LIBVIRT;

        VEC_EACH (follower, &use->followers)
                has_domain |= follower->guest.owner == GUEST_LIBVIRT;
        if (has_domain && job_ceph_login_check(j, p->storage, &why) < 0)
                set_obstacle(p, OBSTACLE_UNSUPPORTED, "change it with `pvesm set`, or choose another storage",
                             why.text);
}

/* Sets an obstacle if the target has a volume with the source's name. A file that is not a disk must keep its name. */
static void check_name(Job *j, const Source *source, MovePlan *p)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(freep) char *volid = xasprintf("%s%s", p->storage, strchr(source->volid, ':')), *reason = NULL;

        if (move_do(j, VOLUME_STAT, volid, &why) < 0)
                return;
        reason = xasprintf(MSG(VOLUME_EXISTS_ALREADY, "volume '%s' exists already"), volid);
        set_obstacle(p, OBSTACLE_EXISTS, MSG(DELETE_ONE_TWO, "delete one of the two"), reason);
}

/* Sets an obstacle if the files of a guest's backup can't be found, or don't fit beside the target's reserve. */
static int check_guest_backup(Job *j, const Source *source, const PlanTarget *to, MovePlan *p,
                              struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const uint64_t reserve = backup_reserve_get_bytes(to->total);
        const int r = backup_move_measure(j, source, p, &why);

        p->avail -= MIN(p->avail, reserve);
        if (r == -EBADMSG) {
                set_obstacle(p, OBSTACLE_FORMAT,
                             MSG(VERIFY_OR_FREE_BACKUP, "free it; or, if only a file is damaged, mark it with "
                                                        "`pvesm guest verify`, and repeat the move"),
                             why.text);
        } else if (r < 0) {
                set_obstacle(p, OBSTACLE_UNUSABLE, "see `pvesm doctor`", why.text);
        } else if (p->needed > p->avail && to->is_active) {
                AUTO(freep)
                char *reason = xasprintf(MSG(NEEDS_MIB_BESIDE_RESERVE,
                                             "it needs %" PRIu64 " MiB, and storage '%s' has %" PRIu64
                                             " MiB free besides the %" PRIu64 " MiB that backups leave to guests"),
                                         howmany(p->needed, 1 << 20), p->storage, p->avail >> 20, reserve >> 20);

                set_obstacle(p, OBSTACLE_SPACE,
                             MSG(FREE_SOME_SPACE_CHOOSE, "free some space, or choose another storage"), reason);
        }
        return job_check_stop(j, err);
}

/* Returns 1 if the guest, or another one that follows the volume, is under HA and needs the volume to start. */
static int has_ha_guest(Job *j, const GuestUse *use, struct storaged_error *err)
{
        /* Proxmox VE creates a cloud-init drive again on the new node. */
        const bool is_needed = use->has_disk && !use->disk.is_optional && use->disk.role != DISK_REF_CLOUDINIT;

        if (is_needed && TRY(job_guest_is_under_ha(j, &use->guest, err)) > 0)
                return 1;
        VEC_EACH (follower, &use->followers)
                if (TRY(has_ha_guest(j, follower, err)) > 0)
                        return 1;
        return 0;
}

static int check_reach(Job *j, const Source *source, MovePlan *plan, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        const StorageConfig *from = config_find(c->config, source->name.storage ?: "");
        const StorageConfig *to = config_find(c->config, plan->storage);
        /* The QEMU of Proxmox VE takes no image locks, and neither do its containers. */
        const bool is_locked_by_qemu =
                source_is_image(source) && !source->name.is_template && source->use.guest.owner != GUEST_PVE;
        const bool adds_lock = is_locked_by_qemu && move_adds_lasting_lock(c, from, to);
        bool is_stranded;

        plan->is_local = to && !to->is_shared;
        plan->loses_nodes = !move_keeps_nodes(c, from, to);
        if (!plan->is_possible || (!plan->loses_nodes && !adds_lock))
                return 0;
        is_stranded = !move_is_on_several_nodes(c, to);
        if (TRY(has_ha_guest(j, &source->use, err)) == 0)
                return 0;
        plan->has_lasting_lock = adds_lock;
        plan->loses_failover = is_stranded || adds_lock ? FAILOVER_LOST : FAILOVER_RESTRICTED;
        return 0;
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

        if (!f.from)
                return err->code;
        f.to = read_target(c, &f, status, &why);
        TRY(plan_decide(&f, ret));
        if (!ret->is_possible)
                return check_reach(j, source, ret, err);
        /*
         * The following checks let other jobs run, which may invalidate the pointers in `f`. So `f` must not be used
         * after the first check.
         */
        if (f.from != &outside && f.from != f.to.config && f.from->type->naming == f.to.config->type->naming)
                TRY(check_place(j, source, ret, err));
        if (ret->is_possible)
                check_login(j, &source->use, ret);
        if (ret->is_possible && !source_is_image(source))
                check_name(j, source, ret);
        if (ret->is_possible && source_is_guest_backup(source))
                TRY(check_guest_backup(j, source, &f.to, ret, err));
        return check_reach(j, source, ret, err);
}

/* Reads the status of one storage, or of all storages if `storage` is NULL. */
static int query_status(Job *j, const char *storage, json_object **ret, struct storaged_error *err)
{
        JobCall *call;

        if (storage && !config_find(job_get_core(j)->config, storage))
                return error_set_param(err, -ENOENT, "target-storage",
                                       PUBLIC_MSG(STORAGE_NOT_FOUND, "storage '%s' does not exist", storage), storage);
        call = job_call_new(j, err, "reading the status of the storages");
        if (!call)
                return err->code;
        status_query(job_get_core(j), &(StatusFilter) { .storage = storage, .is_fresh = storage != NULL },
                     job_call_on_reply, call);
        TRY(job_call_wait(call, NULL, NULL, ret, err));
        if (storage && json_count_rows(*ret) != 1)
                return error_set_param(err, -ENOENT, "target-storage",
                                       MSG(STORAGE_NOT_AVAILABLE_NODE, "storage '%s' is not available on this node"),
                                       storage);
        return 0;
}

/*
 * Returns whether a new storage has not reported its size yet. Ceph, for example, needs some seconds for the figures of
 * a new pool.
 */
static bool awaits_figures(Core *c, const char *storage)
{
        const StorageConfig *s = config_find(c->config, storage);
        const StorageStatus *status = s ? storage_get_status(c, s) : NULL;

        if (!status || !s->type || !type_has_op(s->type, SCHEMA_OP_ALLOC))
                return false;
        return status->state == STORAGE_ACTIVE && status->total_bytes == 0 &&
               now_usec() - status->since_usec < FIGURES_WAIT_USEC;
}

/* Like query_status(), but waits for the figures of the one storage that was named. */
static int read_status(Job *j, const char *storage, json_object **ret, struct storaged_error *err)
{
        for (;;) {
                AUTO_JSON *rows = NULL;

                TRY(query_status(j, storage, &rows, err));
                if (!storage || !awaits_figures(job_get_core(j), storage)) {
                        *ret = TAKE(rows);
                        return 0;
                }
                TRY(job_sleep(j, USEC_PER_SEC / 2, err));
        }
}

int plan_make(Job *j, const MoveSpec *spec, const Source *source, MovePlan *ret, struct storaged_error *err)
{
        AUTO_JSON *statuses = NULL;

        assert(spec->storage);
        TRY(read_status(j, spec->storage, &statuses, err));
        return plan_target(j, spec, source, json_get_row(statuses, 0), ret, err);
}

int plan_preview(Job *j, const Source *source, const StorageConfig *to, MovePlan *ret, struct storaged_error *err)
{
        const PlanFacts f = { .spec = &(MoveSpec) { 0 },
                              .here = job_get_core(j)->node,
                              .source = source,
                              .from = move_find_storage(j, source->volid, err),
                              .to = { to->id, to->type_name, to } };

        return f.from ? plan_decide(&f, ret) : err->code;
}

int job_move_plan(Job *j, const MoveSpec *given, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *statuses = NULL, *rows = json_array();
        AUTO(source_deinit) Source source = { 0 };
        AUTO(strlist_deinit) StrList sources = STRLIST_INIT;
        MoveSpec spec = *given;

        TRY(move_file_complete(j, &spec, &sources, err));
        TRY(source_read_requested(j, &spec, spec.volumes[0], &source, err));
        source_give_vmid(&source, spec.vmid);
        TRY(read_status(j, spec.storage, &statuses, err));
        JSON_EACH (status, statuses) {
                AUTO(plan_deinit) MovePlan plan = { 0 };

                TRY(plan_target(j, &spec, &source, status, &plan, err));
                json_array_append(rows, json_checked(json_struct_new(plan_fields, &plan)));
        }
        *ret = TAKE(rows);
        return 0;
}
