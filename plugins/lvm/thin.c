/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Creates, extends and reduces thin LVs. All sizes are absolute, so each change can be repeated after a crash, and no
 * state is kept outside LVM's metadata.
 */
#include "lvm/thin.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sys/file.h>
#include <sys/param.h>

#include "base/try.h"
#include "common-lvm/dm.h"
#include "common-lvm/unfinished.h"
#include "lvm/places.h"
#include "wire/json.h"

/*
 * A tag that keeps old releases, which would not grow the LV, from using it. lvm_create() also sets the activation-skip
 * flag of every thin LV.
 */
#define OLD_RELEASE_TAG_OPTION "--addtag " UNFINISHED_FOR_OLD_TAG
#define CHECK_LEAKS 3 /* exit status of qemu-img check: clusters are lost, as after a crash, but no data is */

int thin_make(Lvm *l, const char *name, uint32_t vmid, uint64_t bytes, const char *image_of, uint64_t room,
              struct storaged_error *err)
{
        char tag[UNFINISHED_TAG_MAX];

        unfinished_tag(l, tag);
        return lvm_create(l, name, vmid, MIN(lvm_round_up(l, room), lvm_qcow2_bytes(bytes)), err,
                          OLD_RELEASE_TAG_OPTION " --addtag %s --addtag " THIN_TAG " --addtag " LVM_SIZE_TAG "%" PRIu64
                                                 " --addtag " LVM_CHAIN_TAG "%s",
                          tag, bytes, image_of);
}

bool thin_may_shrink(const Lvm *l, const VgLv *lv)
{
        if (!thin_is(lv))
                return false;
        for (const VgLv *top = l->state.lvs; top < l->state.lvs + l->state.n_lvs; top++) {
                char tag[sizeof(LVM_CHAIN_TAG) + LVM_NAME_MAX];

                if (!vg_has_tag(top->tags, INFLATING_TAG))
                        continue;
                (void) snprintf(tag, sizeof(tag), LVM_CHAIN_TAG "%.127s", top->name);
                if (top == lv || vg_has_tag(lv->tags, tag))
                        return false;
        }
        return true;
}

int thin_refuse_inflating(const Lvm *l, const char *volume, struct storaged_error *err)
{
        const VgLv *lv = vg_find(&l->state, volume);

        if (!lv || !vg_has_tag(lv->tags, INFLATING_TAG))
                return 0;
        return error_set(err, -EBUSY,
                         MSG(VOLUME_IS_BEING_INFLATED, "volume %s:%s is being inflated: wait for that, or end it with "
                                                       "`pvesm inflate`, with or without --abort"),
                         l->storage, volume);
}

int thin_end(Lvm *l, const char *name, uint64_t *ret, struct storaged_error *err)
{
        char path[PATH_MAX];
        int r;

        TRY(lvm_device_path(l, name, path, sizeof(path), err));
        r = places_read_end(l, NULL, name, ret);
        return r < 0 ? error_set(err, r, MSG(CANNOT_READ_QCOW2_IMAGE, "cannot read the qcow2 image in %s: %s"), path,
                                 strerror(-r))
                     : 0;
}

/* Finds an LV in the current metadata, even if its creation is unfinished. */
static int find_current(Lvm *l, const char *name, const VgLv **ret, struct storaged_error *err)
{
        TRY(vg_refresh(&l->state, &l->cmd, l->vg, err));
        *ret = vg_find(&l->state, name);
        return *ret ? 0 : lvm_find(l, name, ret, err);
}

int thin_need(Lvm *l, const char *name, uint64_t bytes, struct storaged_error *err)
{
        const VgLv *lv = NULL;

        TRY(find_current(l, name, &lv, err));
        TRY(lvm_extend(l, lv, lvm_round_up(l, MIN(bytes, thin_limit(l, lv))), err));
        return vg_refresh(&l->state, &l->cmd, l->vg, err);
}

int thin_borrow(Lvm *l, const char *name, uint64_t least, uint64_t bytes, struct storaged_error *err)
{
        const VgLv *lv = NULL;

        TRY(find_current(l, name, &lv, err));
        least = lvm_round_up(l, MIN(least, thin_limit(l, lv)));
        if (least > lv->bytes + l->state.free)
                return error_set(
                        err, -ENOSPC,
                        MSG(STORAGE_MERGE_NEEDS_MIB_UNTIL_ENDS,
                            "storage \"%s\": the merge into %s needs %" PRIu64 " MiB until it ends, but only %" PRIu64
                            " MiB are free; remove a smaller snapshot first, free volumes, or extend the group"),
                        l->storage, name, (least - lv->bytes) >> 20, l->state.free >> 20);
        bytes = MAX(least, MIN(bytes, lv->bytes + l->state.free / 2));
        TRY(lvm_extend_freely(l, lv, lvm_round_up(l, MIN(bytes, thin_limit(l, lv))), err));
        return vg_refresh(&l->state, &l->cmd, l->vg, err);
}

int thin_check_end(Lvm *l, const char *name, uint64_t *ret, struct storaged_error *err)
{
        char image[2 * LVM_NAME_MAX + 128];
        const char *const argv[] = { "qemu-img", "check", "-U", "-T", "none", "--output=json", image, NULL };
        const struct storaged_proc proc = { .size = sizeof(proc), .argv = argv, .stdin_fd = -1, .stdout_fd = -1 };
        struct storaged_proc_result result = { .size = sizeof(result) };
        AUTO_JSON *report = NULL;

        (void) snprintf(image, sizeof(image), THIN_IMAGE_ALONE, l->vg, name);
        TRY(l->host->proc_run(l->host->handle, &proc, &result, err));
        if (result.out && (result.status == 0 || result.status == CHECK_LEAKS))
                report = json_tokener_parse(result.out);
        free(result.out);
        if (json_get_uint(report, "image-end-offset", 0) == 0)
                return error_set(err, -EIO,
                                 MSG(KEEPS_SIZE_BECAUSE_QEMU_IMG_CHECK,
                                     "volume %s:%s keeps its size, because `qemu-img check` fails on it: %s"),
                                 l->storage, name, result.last_error);
        *ret = json_get_uint(report, "image-end-offset", 0);
        return 0;
}

int thin_reduce(Lvm *l, const char *name, uint64_t bytes, struct storaged_error *err)
{
        int r = lvm_cmd(&l->cmd, ACTION_MSG(TO_REDUCE_VOLUME, "reduce a volume"), err,
                        "lvreduce -y -f -L %" PRIu64 "b %s/%s", bytes, l->vg, name);

        vg_forget(&l->state);
        return r;
}

int thin_trim(Lvm *l, const char *name, uint64_t spare, struct storaged_error *err)
{
        const VgLv *lv = NULL;
        uint64_t end = 0, counted = 0;

        TRY(find_current(l, name, &lv, err));
        if (!thin_may_shrink(l, lv))
                return 0;
        TRY(thin_end(l, name, &counted, err));
        if (lvm_round_up(l, counted + spare) >= lv->bytes)
                return 0;
        TRY(thin_check_end(l, name, &end, err));
        end = lvm_round_up(l, MAX(end, counted) + spare);
        if (end >= lv->bytes)
                return 0;
        TRY(lvm_before(l, "thin.trim", err));
        TRY(lvm_clear_from(l, name, end, err));
        TRY(thin_reduce(l, name, end, err));
        return vg_refresh(&l->state, &l->cmd, l->vg, err);
}

/* --- reducing a layer while its guest is running */

/*
 * Takes the lock for changing the volume's size. We lock the device's directory in sysfs and not the device, because an
 * open device would count as being in use.
 */
int thin_lock_size(const Lvm *l, const char *volume, bool waits, struct storaged_error *err)
{
        AUTO(closep) int fd = -EBADF;
        char path[64];
        DmDevice d;

        TRY(dm_lookup(l->vg, volume, &d, err));
        (void) snprintf(path, sizeof(path), "/sys/dev/block/%u:%u", d.major, d.minor);
        fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (fd < 0 || TEMP_FAILURE_RETRY(flock(fd, waits ? LOCK_EX : LOCK_EX | LOCK_NB)) < 0)
                return error_set(err, -errno, MSG(CANNOT_LOCK, "can't lock %s: %s"), path, strerror(errno));
        return TAKE_FD(fd);
}

int thin_shorten(Lvm *l, const char *volume, const char *name, uint64_t written, struct storaged_error *err)
{
        AUTO(closep) int lock = thin_lock_size(l, volume, false, err);
        uint64_t end = 0;
        DmDevice d;

        if (lock < 0)
                return lock;
        TRY(thin_end(l, name, &end, err));
        TRY(dm_lookup(l->vg, name, &d, err));
        end = roundup(MAX(end, written) + 2 * l->thin_step, 1 << 20);
        return end < d.bytes ? dm_shorten(l->vg, name, end, err) : 0;
}

int thin_fit(Lvm *l, const char *volume, const char *name, struct storaged_error *err)
{
        AUTO(closep) int lock = thin_lock_size(l, volume, true, err);
        const VgLv *lv = NULL;
        uint64_t end = 0;
        DmDevice d;

        if (lock < 0)
                return lock;
        TRY(find_current(l, name, &lv, err));
        TRY(dm_lookup(l->vg, name, &d, err));
        if (!thin_may_shrink(l, lv) || d.n_open == 0 || lvm_round_up(l, d.bytes) >= lv->bytes)
                return 0;
        TRY(thin_end(l, name, &end, err));
        TRY(lvm_before(l, "thin.fit", err));
        if (end > d.bytes)
                return 0;
        TRY(thin_reduce(l, name, lvm_round_up(l, d.bytes), err));
        return vg_refresh(&l->state, &l->cmd, l->vg, err);
}
