/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lvm/layers/layer.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/param.h>

#include "base/str.h"
#include "base/try.h"
#include "common-lvm/dm.h"
#include "lvm/places.h"
#include "lvm/share.h"
#include "wire/image/layout.h"

/*
 * The offset of the autoclear bits in a qcow2 header. If these bits are cleared, QEMU treats the image's bitmaps as
 * invalid.
 */
#define AUTOCLEAR_OFFSET 88

bool layer_get_tag(const VgLv *lv, const char *prefix, char ret[static LVM_NAME_MAX])
{
        const char *tag = lv ? strstr(lv->tags, prefix) : NULL, *value = tag ? tag + strlen(prefix) : "";

        (void) snprintf(ret, LVM_NAME_MAX, "%.*s", (int) strcspn(value, ","), value);
        return tag;
}

uint64_t layer_get_size(const VgLv *lv)
{
        char size[LVM_NAME_MAX];

        return layer_get_tag(lv, LVM_SIZE_TAG, size) ? strtoull(size, NULL, 10) : 0;
}

bool layer_is_of(const VgLv *lv, const char *volume)
{
        char tag[sizeof(LVM_CHAIN_TAG) + LVM_NAME_MAX];

        (void) snprintf(tag, sizeof(tag), LVM_CHAIN_TAG "%.127s", volume);
        return vg_has_tag(lv->tags, tag);
}

bool layer_has_tag(const Lvm *l, const char *name, const char *tag)
{
        const VgLv *lv = vg_find(&l->state, name);

        return lv && vg_has_tag(lv->tags, tag);
}

bool layer_is_thin(const Lvm *l, const char *name)
{
        return layer_has_tag(l, name, THIN_TAG);
}

/* --- changing a layer's LVM metadata */

static int after_change(Lvm *l, int r, struct storaged_error *err)
{
        vg_forget(&l->state);
        if (r < 0)
                return r;
        return vg_refresh(&l->state, &l->cmd, l->vg, err);
}

int layer_change(Lvm *l, const char *name, struct storaged_error *err, const char *fmt, ...)
{
        char options[6 * LVM_NAME_MAX];
        va_list ap;

        va_start(ap, fmt);
        (void) vsnprintf(options, sizeof(options), fmt, ap);
        va_end(ap);
        return after_change(l,
                            lvm_cmd(&l->cmd, ACTION_MSG(TO_TAG_VOLUME, "tag a volume"), err, "lvchange -y %s %s/%s",
                                    options, l->vg, name),
                            err);
}

int layer_rename(Lvm *l, const char *from, const char *to, struct storaged_error *err)
{
        return after_change(l, lvm_rename_lv(l, ACTION_MSG(TO_RENAME_VOLUME, "rename a volume"), from, to, err), err);
}

int layer_allow_size(Lvm *l, const char *name, uint64_t bytes, struct storaged_error *err)
{
        const VgLv *lv = NULL;
        uint64_t old;

        TRY(lvm_find(l, name, &lv, err));
        old = layer_get_size(lv);
        if (!thin_is(lv) && lv->bytes < lvm_qcow2_image_bytes(bytes)) {
                TRY(lvm_extend(l, lv, lvm_qcow2_bytes(bytes), err));
                TRY(vg_refresh(&l->state, &l->cmd, l->vg, err));
        }
        if (old == 0 || old == bytes)
                return 0;
        return layer_change(l, name, err, "--deltag " LVM_SIZE_TAG "%" PRIu64 " --addtag " LVM_SIZE_TAG "%" PRIu64, old,
                            bytes);
}

void layer_trim(Lvm *l, const char *name, uint64_t spare)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (thin_trim(l, name, spare, &why) < 0 ||
            (layer_has_tag(l, name, LOOSE_TAG) && layer_change(l, name, &why, "--deltag " LOOSE_TAG) < 0))
                l->host->log(l->host->handle, STORAGED_LOG_WARNING, "%s", why.text);
}

/* --- creating and changing the qcow2 image on a layer */

uint64_t layer_get_table_bytes(const Lvm *l, const char *name)
{
        ImageInfo image;

        return places_read_header(l, NULL, name, &image) == 0 ? image.cluster_bytes : LAYOUT_CLUSTER_MIN;
}

void layer_name_for_scan(const Lvm *l, const char *name, bool is_alone, char ret[static PATH_MAX])
{
        (void) snprintf(ret, PATH_MAX,
                        "json:{\"driver\":\"qcow2\",%s\"l2-cache-entry-size\":%" PRIu64
                        ",\"file\":{\"driver\":\"host_device\",\"filename\":\"/dev/%s/%s\"}}",
                        is_alone ? "\"backing\":null," : "", layer_get_table_bytes(l, name), l->vg, name);
}

/*
 * Makes QEMU allocate all L2 tables of a new image, by discarding a range in each. The image is opened without its
 * backing file, so the discards change nothing else.
 */
static int write_tables(Lvm *l, const char *path, uint64_t bytes, uint64_t cluster, struct storaged_error *err)
{
        char image[PATH_MAX + 192];
        const char *const argv[] = { "qemu-io", "-d", "unmap", image, NULL };
        AUTO(closep) int commands = memfd_create("commands", MFD_CLOEXEC), device = open(path, O_RDONLY | O_CLOEXEC);
        const struct storaged_proc proc = { .size = sizeof(proc), .argv = argv, .stdin_fd = commands, .stdout_fd = -1 };
        struct storaged_proc_result result = { .size = sizeof(result) };
        bool is_ready = commands >= 0 && device >= 0;
        int r;

        /* Flush only once at the end, instead of three times for each table. */
        (void) snprintf(image, sizeof(image),
                        "json:{\"driver\":\"qcow2\",\"backing\":null,\"l2-cache-entry-size\":%" PRIu64
                        ",\"file\":{\"driver\":\"host_device\",\"cache\":{\"direct\":true,\"no-flush\":true},"
                        "\"filename\":\"%s\"}}",
                        cluster, path);
        for (uint64_t at = 0; is_ready && at < bytes; at += layout_get_table_coverage(cluster))
                is_ready = dprintf(commands, "discard -q %" PRIu64 " %" PRIu64 "\n", at, MIN(bytes - at, cluster)) > 0;
        if (!is_ready || dprintf(commands, "flush\n") < 0 || lseek(commands, 0, SEEK_SET) < 0)
                return error_set(err, -errno, MSG(CANNOT_WRITE_TABLES, "cannot write the tables of %s: %s"), path,
                                 strerror(errno));
        r = l->host->proc_run(l->host->handle, &proc, &result, err);
        free(result.out);
        if (r >= 0 && (result.status != 0 || fsync(device) < 0))
                return error_set(err, -EIO, MSG(CANNOT_WRITE_TABLES, "cannot write the tables of %s: %s"), path,
                                 result.last_error[0] ? result.last_error : strerror(EIO));
        return r;
}

/*
 * Preallocates the L2 tables of a thin image, but only if they fit in its LV, because a rollback must not need more
 * space. A full-size volume needs no preallocated tables.
 */
static int add_tables(Lvm *l, const char *name, const char *path, uint64_t bytes, uint64_t cluster,
                      struct storaged_error *err)
{
        uint64_t tables = share_for_tables(cluster, bytes, l->thin_step);
        DmDevice d;

        if (tables == 0)
                return 0;
        TRY(dm_lookup(l->vg, name, &d, err));
        if (d.bytes >= bytes || d.bytes < tables + tables / 64 + 8 * cluster)
                return 0;
        return write_tables(l, path, bytes, cluster, err);
}

uint64_t layer_choose_cluster(const Lvm *l, uint64_t bytes, uint64_t most)
{
        const uint64_t chosen = layout_choose_cluster(bytes);

        if (!l->is_thin)
                return LAYOUT_CLUSTER_MIN;
        return most > 0 && most < chosen ? layout_inherit_cluster(most, bytes) : chosen;
}

int layer_format(Lvm *l, const char *name, const char *backing, uint64_t bytes, uint64_t cluster,
                 struct storaged_error *err)
{
        char path[PATH_MAX], size[32], options[LAYOUT_OPTIONS_SIZE];
        /* The backing file is a name without a directory, so it stays valid if the VG is renamed. */
        const char *const overlay[] = { "qemu-img", "create", "-q", "-u",    "-f", "qcow2", "-b", backing,
                                        "-F",       "qcow2",  "-o", options, path, size,    NULL };
        const char *const alone[] = { "qemu-img", "create", "-q", "-f", "qcow2", "-o", options, path, size, NULL };

        (void) snprintf(size, sizeof(size), "%" PRIu64, bytes);
        layout_print_options(cluster, options);
        TRY(lvm_device_path(l, name, path, sizeof(path), err));
        TRY(qemu_img_run(&l->dir, backing[0] ? overlay : alone, "make", name, err));
        return add_tables(l, name, path, bytes, cluster, err);
}

static int write_zeroes(int fd, uint64_t offset, size_t n)
{
        AUTO(freep) void *zeroes = calloc(n + 1, 1);

        if (!zeroes)
                return -ENOMEM;
        return pwrite(fd, zeroes, n, (off_t) offset) == (ssize_t) n && fsync(fd) == 0 ? 0 : -EIO;
}

/* Empties the overlay's image. Unlike layer_format(), this leaves a valid image wherever it is interrupted. */
int layer_empty(Lvm *l, const char *name, struct storaged_error *err)
{
        AUTO(closep) int fd = -EBADF;
        char path[PATH_MAX];
        ImageInfo image = { 0 };
        int r;

        TRY(lvm_device_path(l, name, path, sizeof(path), err));
        TRY(lvm_refuse_open(l, name, err));
        fd = open(path, O_WRONLY | O_CLOEXEC);
        r = fd < 0 ? -errno : places_read_header(l, NULL, name, &image);
        if (r == 0 && image.has_bitmaps)
                r = write_zeroes(fd, AUTOCLEAR_OFFSET, sizeof(uint64_t));
        if (r == 0)
                r = write_zeroes(fd, image.l1_offset, (size_t) image.l1_bytes);
        return r < 0 ? error_set(err, r, MSG(CANNOT_EMPTY_QCOW2_IMAGE, "cannot empty the qcow2 image in %s: %s"), path,
                                 strerror(-r))
                     : 0;
}

int layer_set_backing(Lvm *l, const char *name, const char *backing, struct storaged_error *err)
{
        enum LvmHold hold = LVM_NOT_HELD;
        char path[PATH_MAX];
        const char *const argv[] = {
                "qemu-img", "rebase", "-u", "-f", "qcow2", "-b", backing, "-F", "qcow2", path, NULL
        };
        int r;

        TRY(lvm_device_path(l, name, path, sizeof(path), err));
        r = lvm_hold(l, name, STORAGED_ACTIVATION_EXCLUSIVE, &hold, err);
        if (r == 0)
                r = qemu_img_run(&l->dir, argv, "set the backing file of", name, err);
        lvm_let_go(l, name, hold);
        return r;
}

uint64_t layer_get_rate(const Lvm *l)
{
        return l->host->get_rate(l->host->handle);
}

int layer_copy(Lvm *l, const char *const *argv, const char *action, const char *name, struct storaged_error *err)
{
        int r;

        lvm_unlock(l);
        r = qemu_img_run(&l->dir, argv, action, name, err);
        TRY(after_change(l, lvm_lock(l, err), err));
        return r;
}

/* --- managing the dirty bitmaps of a layer's image */

#define IMAGE_NAME_MAX (2 * LVM_NAME_MAX + sizeof(THIN_IMAGE_ALONE))

bool layer_has_bitmaps(const Lvm *l, const char *name)
{
        ImageInfo image;

        return places_read_header(l, NULL, name, &image) == 0 && image.has_bitmaps && !image.has_data_file;
}

int layer_drop_bitmaps(Lvm *l, const char *name, enum bitmaps_choice which, struct storaged_error *err)
{
        char image[IMAGE_NAME_MAX];

        (void) snprintf(image, sizeof(image), THIN_IMAGE_ALONE, l->vg, name);
        return layer_has_bitmaps(l, name) ? bitmaps_drop(&l->dir, image, which, name, err) : 0;
}

int layer_copy_bitmaps(Lvm *l, const char *from, const char *to, struct storaged_error *err)
{
        char source[IMAGE_NAME_MAX], target[IMAGE_NAME_MAX];

        (void) snprintf(source, sizeof(source), THIN_IMAGE_ALONE, l->vg, from);
        (void) snprintf(target, sizeof(target), THIN_IMAGE_ALONE, l->vg, to);
        return layer_has_bitmaps(l, from) ? bitmaps_copy(&l->dir, source, target, from, err) : 0;
}

int layer_raise_bitmaps(Lvm *l, const char *lower, const char *to, uint64_t end_usec, struct storaged_error *err)
{
        char source[IMAGE_NAME_MAX], target[IMAGE_NAME_MAX];

        (void) snprintf(source, sizeof(source), THIN_IMAGE_ALONE, l->vg, lower);
        (void) snprintf(target, sizeof(target), THIN_IMAGE_ALONE, l->vg, to);
        return layer_has_bitmaps(l, lower) ? bitmaps_raise(&l->dir, source, target, to, end_usec, err) : 0;
}
