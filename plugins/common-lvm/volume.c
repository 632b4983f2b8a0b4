/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Shared by thick and thin volumes: find, list, name, create and remove them. An LV that isn't a complete volume yet
 * (an image without header, a running import) has a tag that names the process working on it. Such LVs are not listed,
 * and the next activation of the storage removes those of dead processes of this node (unfinished.c).
 */
#include <errno.h>
#include <poll.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "base/try.h"
#include "common-lvm/fstab.h"
#include "common-lvm/reserve.h"
#include "common-lvm/signatures.h"
#include "common-lvm/spread.h"
#include "common-lvm/store.h"
#include "common-lvm/stray.h"
#include "common-lvm/unfinished.h"
#include "common-lvm/vg-text.h"
#include "common-lvm/writer.h"
#include "wire/image/layout.h"

#define BITMAP_BYTE_COVERS (512u << 10)
#define BITMAPS_ROOM 64       /* those of a month, twice: QEMU stores them all anew before it frees the old ones */
#define UDEV_WAIT_MSEC 180000 /* udev's own limit for one event */
#define UDEV_POLL_MSEC 5
#define MIB (1u << 20)

int lvm_fault(Lvm *l, const char *point, struct storaged_error *err)
{
        char name[96];
        int r;

        (void) snprintf(name, sizeof(name), "%s.%s", l->dir.type, point);
        r = l->host->fault(l->host->handle, name);
        return r < 0 ? error_set(err, r, "storage \"%s\": fault point %s", l->storage, name) : 0;
}

int lvm_before(Lvm *l, const char *point, struct storaged_error *err)
{
        int r = lvm_cmd_check_lock(&l->cmd, err) ?: lvm_fault(l, point, err);

        return r == 0 ? l->host->may_commit(l->host->handle, err) : r;
}

int lvm_lock(Lvm *l, struct storaged_error *err)
{
        return l->host->lock(l->host->handle, true, err);
}

void lvm_unlock(Lvm *l)
{
        (void) l->host->lock(l->host->handle, false, NULL); /* released at the end of the call anyway */
}

/* Thick volumes belong to type lvm, thin ones to the lvmthin storage of their pool. */
bool lvm_is_ours(const Lvm *l, const VgLv *lv)
{
        return l->pool ? strcmp(lv->pool, l->pool) == 0 : !lv->pool[0];
}

int lvm_find(Lvm *l, const char *name, const VgLv **ret, struct storaged_error *err)
{
        const VgLv *lv = vg_find(&l->state, name);

        if (lv && !unfinished_is(lv) && !lvm_is_ours(l, lv))
                return error_set_param(
                        err, -ENOENT, "volume", MSG(VOLUME_NOT_EXIST_IS, "volume %s:%s does not exist (%s/%s is %s%s)"),
                        l->storage, name, l->vg, name,
                        lv->pool[0] ? "a thin volume of pool " : MSG(NOT_THIN_VOLUME, "not a thin volume"), lv->pool);
        if (!lv || unfinished_is(lv))
                return error_set_param(
                        err, -ENOENT, "volume",
                        MSG(VOLUME_NOT_EXIST_VG, "volume %s:%s does not exist (volume group \"%s\" has no such LV)"),
                        l->storage, name, l->vg);
        *ret = lv;
        return 0;
}

int lvm_device_path(const Lvm *l, const char *lv, char *ret, size_t ret_size, struct storaged_error *err)
{
        int n = snprintf(ret, ret_size, "/dev/%s/%s", l->vg, lv);

        return n < 0 || (size_t) n >= ret_size
                       ? error_set(err, -ENAMETOOLONG, MSG(PATH_VOLUME_TOO_LONG, "the path of volume %s is too long"),
                                   lv)
                       : 0;
}

/* --- listing */

static int by_number(const void *a, const void *b)
{
        uint32_t x = *(const uint32_t *) a, y = *(const uint32_t *) b;

        return x < y ? -1 : x > y;
}

static bool is_container(const struct storaged_list_filter *f, uint32_t vmid)
{
        return f && f->n_container_vmids &&
               bsearch(&vmid, f->container_vmids, f->n_container_vmids, sizeof(vmid), by_number);
}

/*
 * A qcow2 image is smaller than its LV, which also holds its tables. We record its size in a tag; other tools don't
 * update that when they resize it.
 */
static bool qcow2_bytes_noted(const Lvm *l, const VgLv *lv, uint64_t *ret)
{
        const char *tag = strstr(lv->tags, LVM_SIZE_TAG);
        uint64_t bytes = tag ? strtoull(tag + strlen(LVM_SIZE_TAG), NULL, 10) : 0;
        bool is_full = lv->bytes == lvm_round_up(l, lvm_qcow2_bytes(bytes)) ||
                       lv->bytes == lvm_round_up(l, lvm_qcow2_image_bytes(bytes));

        if (bytes == 0 || (!thin_is(lv) && !is_full))
                return false;
        *ret = bytes;
        return true;
}

static int give_row(Lvm *l, const VgLv *lv, const struct storaged_volname *vol, uint32_t content, storaged_volume_fn fn,
                    void *userdata)
{
        uint64_t bytes = lv->bytes;
        bool is_known = strcmp(vol->format, "qcow2") != 0 || qcow2_bytes_noted(l, lv, &bytes);
        struct storaged_volume row = {
                .size = sizeof(row),
                .content = content,
                .volname = vol->name,
                .format = vol->format,
                .bytes = bytes,
                .used_bytes = l->used_by ? l->used_by(l, lv) : lv->bytes,
                .ctime = lv->ctime,
                .vmid = vol->vmid,
                .is_approximate = !is_known,
        };

        return fn(userdata, &row);
}

/*
 * During a snapshot or rollback a volume is temporarily called only new-NAME. If the node dies then, it keeps that name
 * until it is repaired. Meanwhile NAME must not be reused, or a new volume would get the old one's snapshots.
 */
#define BETWEEN_PREFIX "new-"

bool lvm_is_for_guests(const Lvm *l, const VgLv *lv)
{
        static const char *const prefixes[] = { "snap_", "del-", SCRATCH_PREFIX, BETWEEN_PREFIX, LVM_REPLACED_PREFIX };
        struct storaged_volname vol = { .size = sizeof(vol) };
        const char *name = lv->name;

        for (size_t i = 0; i < sizeof(prefixes) / sizeof(prefixes[0]); i++)
                if (str_skip(lv->name, prefixes[i]))
                        name = lv->name + strlen(prefixes[i]);
        return l->host->parse_volname(l->host->handle, name, &vol, NULL) == 0 && lvm_is_ours(l, lv);
}

/* Such a volume still exists for its guest, and a drain must not overlook it. */
static const char *get_listed_name(const Lvm *l, const VgLv *lv)
{
        const char *name = str_skip(lv->name, BETWEEN_PREFIX) ?: str_skip(lv->name, LVM_REPLACED_PREFIX);
        char tag[LVM_NAME_MAX + sizeof(LVM_CHAIN_TAG)];

        if (!name || vg_find(&l->state, name))
                return lv->name;
        (void) snprintf(tag, sizeof(tag), LVM_CHAIN_TAG "%s", name);
        return vg_has_tag(lv->tags, tag) ? name : lv->name;
}

const char *lvm_get_present_name(const Lvm *l, const char *volume)
{
        if (vg_find(&l->state, volume))
                return volume;
        for (size_t i = 0; i < l->state.n_lvs; i++)
                if (str_eq(get_listed_name(l, &l->state.lvs[i]), volume) && !unfinished_is(&l->state.lvs[i]))
                        return l->state.lvs[i].name;
        return volume;
}

/* Whether the LV is a volume of this storage; *ret: its parsed name. */
static bool is_volume(Lvm *l, const VgLv *lv, struct storaged_volname *ret)
{
        const char *name = get_listed_name(l, lv);
        char tag[32];

        if (strncmp(name, "vm-", 3) != 0 && strncmp(name, "base-", 5) != 0)
                return false; /* most other LVs: needn't be parsed */
        *ret = (struct storaged_volname) { .size = sizeof(*ret) };
        if (l->host->parse_volname(l->host->handle, name, ret, NULL) < 0 || unfinished_is(lv) || !lvm_is_ours(l, lv))
                return false;
        if (!l->is_tagged_only)
                return true;
        (void) snprintf(tag, sizeof(tag), "pve-vm-%u", ret->vmid);
        return vg_has_tag(lv->tags, tag);
}

/* Everything in a listing comes from the metadata, except the used sizes of some types. */
int lvm_list_stamp(void *self, uint64_t *ret, struct storaged_error *err)
{
        Lvm *l = self;
        int r = vg_refresh(&l->state, &l->cmd, l->vg, err);

        if (r == 0)
                *ret = l->state.is_sure && !l->used_by ? l->state.number : 0;
        return r;
}

int lvm_list(void *self, const struct storaged_list_filter *filter, storaged_volume_fn fn, void *userdata,
             struct storaged_error *err)
{
        Lvm *l = self;
        struct storaged_volname vol;
        int r = vg_refresh(&l->state, &l->cmd, l->vg, err);

        for (size_t i = 0; r == 0 && i < l->state.n_lvs; i++) {
                const VgLv *lv = &l->state.lvs[i];
                uint32_t content;

                if (!is_volume(l, lv, &vol) || (filter->vmid && filter->vmid != vol.vmid))
                        continue;
                content = is_container(filter, vol.vmid) ? STORAGED_CONTENT_ROOTDIR : STORAGED_CONTENT_IMAGES;
                if (filter->contents & content)
                        r = give_row(l, lv, &vol, content, fn, userdata);
        }
        return r;
}

int lvm_stat(void *self, STORAGED_VOL, storaged_volume_fn fn, void *userdata, struct storaged_error *err)
{
        Lvm *l = self;
        const VgLv *lv = NULL;
        int r = vg_refresh(&l->state, &l->cmd, l->vg, err);

        if (r == 0)
                r = lvm_find(l, lvm_get_present_name(l, vol->name), &lv, err);
        return r < 0 ? r : give_row(l, lv, vol, STORAGED_CONTENT_IMAGES, fn, userdata);
}

static bool is_between(const Lvm *l, const char *name)
{
        char between[LVM_NAME_MAX + sizeof(LVM_REPLACED_PREFIX)];

        (void) snprintf(between, sizeof(between), LVM_REPLACED_PREFIX "%s", name);
        if (vg_find(&l->state, between))
                return true;
        (void) snprintf(between, sizeof(between), BETWEEN_PREFIX "%s", name);
        return vg_find(&l->state, between) != NULL;
}

int lvm_new_name(Lvm *l, uint32_t vmid, uint32_t format, const char *wanted, char ret[static LVM_NAME_MAX],
                 struct storaged_error *err)
{
        struct storaged_volname vol = { .size = sizeof(vol) };
        const char *extension = format == STORAGED_FORMAT_QCOW2 ? ".qcow2" : "";
        AUTO(freep) const char **used = NULL;
        char base[LVM_NAME_MAX];
        size_t n = 0;
        int r;

        if (wanted) {
                r = l->host->parse_volname(l->host->handle, wanted, &vol, err);
                if (r < 0)
                        return r;
                if (!l->pool && !str_skip(wanted, "vm-"))
                        return error_set_param(err, -EINVAL, "name",
                                               MSG(INVALID_NAME_USE_VM_VMID, "invalid name \"%s\": use vm-VMID-NAME"),
                                               wanted);
                if (vol.vmid != vmid)
                        return error_set_param(
                                err, -EINVAL, "name",
                                MSG(VOLUME_NAME_NOT_BELONG_GUEST, "volume name \"%s\" doesn't belong to guest %u"),
                                wanted, vmid);
                if ((strcmp(vol.format, "qcow2") == 0) != (format == STORAGED_FORMAT_QCOW2))
                        return error_set_param(
                                err, -EINVAL, "name",
                                MSG(VOLUME_NAME_NOT_MATCH_FORMAT,
                                    "volume name \"%s\" doesn't match the format %s: on lvm, names of qcow2 volumes "
                                    "must end in .qcow2, and those of raw volumes must not"),
                                wanted, format == STORAGED_FORMAT_QCOW2 ? "qcow2" : "raw");
                if (vg_find(&l->state, wanted))
                        return error_set_param(err, -EEXIST, "name",
                                               MSG(VOLID_ALREADY_EXISTS, "volume %s:%s already exists"), l->storage,
                                               wanted);
                if (is_between(l, wanted))
                        return error_set_param(
                                err, -EEXIST, "name",
                                MSG(VOLUME_TEMPORARILY_CALLED,
                                    "volume %s:%s is temporarily "
                                    "called " BETWEEN_PREFIX) "%s: " MSG(SNAPSHOT_ROLLBACK_RUNNING,
                                                                         "a snapshot or rollback of it is running or "
                                                                         "was interrupted; "
                                                                         "activate it to finish that, or rename the LV "
                                                                         "if storaged did "
                                                                         "not create it"),
                                l->storage, wanted, wanted);
                (void) snprintf(ret, LVM_NAME_MAX, "%.127s", vol.name);
                return 0;
        }
        used = calloc(l->state.n_lvs + 1, sizeof(*used));
        if (!used)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        for (size_t i = 0; i < l->state.n_lvs; i++) {
                const char *lv = l->state.lvs[i].name;
                const char *name = str_skip(lv, BETWEEN_PREFIX) ?: str_skip(lv, LVM_REPLACED_PREFIX) ?: lv;

                if (strncmp(name, "vm-", 3) == 0 || strncmp(name, "base-", 5) == 0)
                        used[n++] = name;
        }
        r = l->host->next_disk_name(l->host->handle, vmid, "vm", used, n, base, sizeof(base) - 8, err);
        if (r == 0)
                (void) snprintf(ret, LVM_NAME_MAX, "%.*s%s", LVM_NAME_MAX - 8, base, extension);
        return r;
}

uint64_t lvm_qcow2_image_bytes(uint64_t bytes)
{
        return layout_get_full_size(LAYOUT_CLUSTER_MIN, bytes);
}

/* Each bitmap has a table and its bits. Small disks, such as those of EFI and cloud-init, get no room for them. */
uint64_t lvm_qcow2_bytes(uint64_t bytes)
{
        uint64_t clusters = 1 + (bytes / BITMAP_BYTE_COVERS + LAYOUT_CLUSTER_MIN - 1) / LAYOUT_CLUSTER_MIN;

        return lvm_qcow2_image_bytes(bytes) + (bytes < 1024 * MIB ? 0 : BITMAPS_ROOM * clusters * LAYOUT_CLUSTER_MIN);
}

bool lvm_wants_skip_flag(const Lvm *l, const char *name)
{
        AUTO(strlist_deinit) StrList sources = STRLIST_INIT;
        AUTO(freep) char *record = NULL;

        if (!vg_writer_is_needed(&l->cmd) ||
            str_printf(&record, "%s" VG_ACTIVATION_SKIP "/%s", l->host->root, l->storage) < 0 ||
            access(record, F_OK) < 0)
                return false;
        return fstab_list_sources(l->host->root, &sources) == 0 && !fstab_names_lv(&sources, l->vg, name);
}

static int wipe(Lvm *l, const char *device, uint64_t offset, uint64_t bytes, struct storaged_error *err)
{
        int r = signatures_wipe(device, offset, bytes);

        if (r == -ENOSPC)
                return lvm_cmd_blame_array(&l->cmd, ACTION_MSG(TO_WIPE_NEW_VOLUME, "wipe a new volume"), err);
        return r < 0 ? error_set(err, -EIO, "%s: cannot %s: %s", l->storage,
                                 ACTION_MSG(TO_WIPE_NEW_VOLUME, "wipe a new volume"), strerror(-r))
                     : 0;
}

static int activate_and_wipe(Lvm *l, const char *name, struct storaged_error *err)
{
        char path[PATH_MAX];
        DmDevice d;

        TRY(lvm_device_path(l, name, path, sizeof(path), err));
        TRY(lvm_cmd(&l->cmd, ACTION_MSG(TO_ACTIVATE_NEW_VOLUME, "activate a new volume"), err,
                    "lvchange -y -ay -K %s/%s", l->vg, name));
        TRY(dm_lookup(l->vg, name, &d, err));
        return wipe(l, path, 0, d.bytes, err);
}

static int deactivate_new(Lvm *l, const char *name, struct storaged_error *err)
{
        return lvm_cmd(&l->cmd, ACTION_MSG(TO_DEACTIVATE_NEW_VOLUME, "deactivate a new volume"), err,
                       "lvchange -y -an %s/%s", l->vg, name);
}

/* Finds the physical volume that has all of a new LV, by the metadata that is committed now. Returns NULL in doubt. */
static const VgPv *locate(Lvm *l, const char *name, uint64_t *ret_offset, uint64_t *ret_bytes)
{
        AUTO(extent_map_freep) ExtentMap *map = NULL;
        const VgLv *lv = vg_find(&l->state, name);
        ExtentRange range;
        uint64_t ignored;

        if (lv && l->state.description)
                map = vg_text_read(&l->state, &ignored);
        if (!map || !extent_map_locate(map, lv->uuid, &range) || range.length * MDA_SECTOR != lv->bytes)
                return NULL;
        if (range.offset * MDA_SECTOR % SIGNATURES_ALIGNMENT != 0)
                return NULL;
        *ret_offset = range.offset * MDA_SECTOR;
        *ret_bytes = lv->bytes;
        for (const VgPv *pv = l->state.pvs; pv < l->state.pvs + l->state.n_pvs; pv++)
                if (str_eq(pv->uuid, range.pv_uuid) && pv->begin > 0 && pv->begin <= *ret_offset)
                        return pv;
        return NULL;
}

/*
 * Wipes a new LV that is to stay inactive. One that lies in one piece is wiped on its physical volume, which saves two
 * commands of LVM and three events of udev.
 */
static int wipe_inactive(Lvm *l, const char *name, struct storaged_error *err)
{
        uint64_t offset = 0, bytes = 0;
        const VgPv *pv;

        vg_forget(&l->state);
        TRY(vg_refresh(&l->state, &l->cmd, l->vg, err));
        pv = locate(l, name, &offset, &bytes);
        if (pv)
                return wipe(l, pv->device, offset, bytes, err);
        TRY(activate_and_wipe(l, name, err));
        return deactivate_new(l, name, err);
}

/* Under a mark, lvcreate only commits. Its activation would wait for udev, and its zeroing for the array. */
static int create_at(Lvm *l, const NewLv *lv, const char *where, struct storaged_error *err)
{
        const bool is_marked = vg_writer_is_needed(&l->cmd);
        const bool is_skipped = lv->is_skipped || strstr(lv->options, THIN_TAG) || lvm_wants_skip_flag(l, lv->name);
        const char *at_once = vg_is_shared(&l->state) ? "-aey -Wy -Zy" : "-ay -Wy -Zy";
        int r = 0;

        TRY(lvm_cmd(&l->cmd, ACTION_MSG(TO_CREATE_VOLUME, "create a volume"), err,
                    "lvcreate -y %s %s -n %s -L %llub --addtag pve-vm-%u --setautoactivation n %s %s %s",
                    is_marked ? "-an -Wn -Zn" : at_once, is_skipped ? "--setactivationskip y -K" : "", lv->name,
                    (unsigned long long) lv->bytes, lv->vmid, lv->options, l->vg, where));
        if (is_marked)
                r = lv->is_used_next ? activate_and_wipe(l, lv->name, err) : wipe_inactive(l, lv->name, err);
        else if (!lv->is_used_next)
                r = deactivate_new(l, lv->name, err);
        if (r < 0)
                (void) lvm_remove(l, lv->name, NULL); /* report the first error */
        return r;
}

int lvm_create_lv(Lvm *l, const NewLv *lv, struct storaged_error *err)
{
        const char *name = lv->volume ?: lv->name, *options = lv->options;
        const uint64_t bytes = lv->bytes;
        char where[PATH_MAX];
        int r = lvm_forget(l, lv->name, err); /* else LVM can't create the device: "Device or resource busy" */

        (void) snprintf(where, sizeof(where), "%s", lv->device ?: "");
        if (r == 0 && l->pool)
                return lvm_cmd(&l->cmd, ACTION_MSG(TO_CREATE_VOLUME, "create a volume"), err,
                               "lvcreate -y -an -ky -n %s -V %llub --addtag pve-vm-%u %s --thinpool "
                               "%s %s",
                               lv->name, (unsigned long long) bytes, lv->vmid, options, l->pool, l->vg);
        if (r == 0)
                r = stray_refuse_allocation(l, err);
        if (r == 0 && (thin_spare_reserve(l, name, bytes, err) < 0 || thin_spare_metadata(l, name, err) < 0))
                return -ENOSPC;
        if (r == 0 && strstr(options, THIN_TAG))
                spread_choose(l, bytes, where);
        if (r == 0)
                r = create_at(l, lv, where, err);
        if (r == -ENOSPC && where[0]) /* that device is full, or an extension has just taken those extents */
                r = create_at(l, lv, "", err);
        if (r == -ENOSPC && strstr(options, THIN_TAG) && bytes <= 2 * l->thin_step)
                return error_set(err, r,
                                 MSG(STORAGE_VG_MIB_FREE_THIN,
                                     "storage \"%s\": volume group \"%s\" has %llu MiB free, but thin disk %s starts "
                                     "with %llu MiB; extend the group, or lower thin-step"),
                                 l->storage, l->vg, (unsigned long long) (l->state.free / MIB), name,
                                 (unsigned long long) ((bytes + MIB - 1) / MIB));
        if (r == -ENOSPC)
                return error_set(
                        err, r,
                        MSG(STORAGE_VG_MIB_FREE,
                            "storage \"%s\": volume group \"%s\" has %llu MiB free, but volume %s needs %llu MiB"),
                        l->storage, l->vg, (unsigned long long) (l->state.free / MIB), name,
                        (unsigned long long) ((bytes + MIB - 1) / MIB));
        return r;
}

int lvm_create(Lvm *l, const char *name, uint32_t vmid, uint64_t bytes, struct storaged_error *err, const char *fmt,
               ...)
{
        char options[UNFINISHED_TAG_MAX + LVM_NAME_MAX + 256];
        va_list ap;

        va_start(ap, fmt);
        (void) vsnprintf(options, sizeof(options), fmt, ap);
        va_end(ap);
        return lvm_create_lv(l, &(NewLv) { name, vmid, bytes, options, .is_used_next = true }, err);
}

int lvm_make(Lvm *l, const char *name, uint32_t vmid, uint64_t bytes, struct storaged_error *err)
{
        return lvm_create_lv(l, &(NewLv) { name, vmid, bytes, .options = "" }, err);
}

/* --- removing */

/* Whether a change of the LV makes an event for which LVM will not wait, because it runs under a mark. */
static bool needs_own_udev_wait(const Lvm *l, const char *name, DmDevice *ret)
{
        return vg_writer_is_needed(&l->cmd) && dm_lookup(l->vg, name, ret, NULL) == 0 && ret->exists;
}

int lvm_remove(Lvm *l, const char *name, struct storaged_error *err)
{
        const char *action = ACTION_MSG(TO_REMOVE_VOLUME, "remove a volume");
        DmDevice d;
        int r = lvm_cmd_check_change(&l->cmd, action, err);

        if (r == 0 && needs_own_udev_wait(l, name, &d))
                r = lvm_cmd(&l->cmd, action, err, "lvchange -y -an %s/%s", l->vg, name);
        if (r == 0)
                r = lvm_cmd(&l->cmd, action, err, "lvremove -y -f %s/%s", l->vg, name);
        vg_forget(&l->state);
        return r;
}

/* --- renaming */

static bool is_linked(const Lvm *l, const char *name, const DmDevice *d)
{
        char path[PATH_MAX];
        struct stat st;

        return lvm_device_path(l, name, path, sizeof(path), NULL) == 0 && stat(path, &st) == 0 &&
               st.st_rdev == makedev(d->major, d->minor);
}

int lvm_rename_lv(Lvm *l, const char *action, const char *from, const char *to, struct storaged_error *err)
{
        DmDevice d;
        int r = lvm_cmd(&l->cmd, action, err, "lvrename %s %s %s", l->vg, from, to);

        if (r < 0 || !needs_own_udev_wait(l, to, &d))
                return r;
        for (int waited = 0; waited < UDEV_WAIT_MSEC; waited += UDEV_POLL_MSEC) {
                if (is_linked(l, to, &d))
                        return 0;
                (void) poll(NULL, 0, UDEV_POLL_MSEC);
        }
        return error_set(
                err, -ETIMEDOUT,
                MSG(UDEV_NOT_CREATED_DEV_NODE, "udev has not created /dev/%s/%s on node %s: check systemd-udevd"),
                l->vg, to, l->host->node);
}

int lvm_move(Lvm *l, STORAGED_VOL, uint32_t vmid, const char *to, struct storaged_error *err)
{
        int r = lvm_before(l, "rename.before", err);

        if (r == 0 && vmid != vol->vmid)
                r = lvm_cmd(&l->cmd, ACTION_MSG(TO_TAG_VOLUME, "tag a volume"), err,
                            "lvchange -y --addtag pve-vm-%u %s/%s", vmid, l->vg, vol->name);
        if (r == 0)
                r = lvm_rename_lv(l, ACTION_MSG(TO_RENAME_VOLUME, "rename a volume"), vol->name, to, err);
        vg_forget(&l->state);
        if (r == 0)
                r = lvm_fault(l, "rename.renamed", err);
        if (r == 0 && vmid != vol->vmid)
                r = lvm_cmd(&l->cmd, ACTION_MSG(TO_TAG_VOLUME, "tag a volume"), err,
                            "lvchange -y --deltag pve-vm-%u %s/%s", vol->vmid, l->vg, to);
        return r;
}
