/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "lvm/places.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "base/try.h"
#include "wire/json-rows.h"

#define ALIGNMENT 4096u

typedef struct Place {
        const char *lv, *device;
        uint64_t offset, bytes; /* the segment's range within the LV */
        uint64_t at;            /* the segment's offset on the device */
} Place;

/* Parses a linear segment from LVM's report, which gives its extents as DEVICE:FIRST-LAST. */
static bool read_place(const Vg *vg, json_object *row, Place *ret)
{
        const char *range = json_get_string(row, "seg_pe_ranges") ?: "", *colon = strrchr(range, ':');

        if (!str_eq(json_get_string(row, "segtype"), "linear") || !colon)
                return false;
        for (const VgPv *pv = vg->pvs; pv < vg->pvs + vg->n_pvs; pv++)
                if (str_skip(range, pv->device) == colon && pv->begin > 0) {
                        *ret = (Place) { .lv = json_get_string(row, "lv_name") ?: "",
                                         .device = pv->device,
                                         .offset = strtoull(json_get_string(row, "seg_start") ?: "", NULL, 10),
                                         .bytes = strtoull(json_get_string(row, "seg_size") ?: "", NULL, 10),
                                         .at = pv->begin + strtoull(colon + 1, NULL, 10) * vg->extent };
                        return true;
                }
        return false;
}

/*
 * Orders segments by LV and offset. Ranges that overlap compare as equal, so bsearch() finds the segment of an offset.
 */
static int compare_places(const void *a, const void *b)
{
        const Place *x = a, *y = b;

        return strcmp(x->lv, y->lv) ?: (x->offset >= y->offset + y->bytes) - (y->offset >= x->offset + x->bytes);
}

void places_deinit(Places *p)
{
        json_object_put(p->report);
        free(p->items);
        *p = (Places) { 0 };
}

int places_read(Lvm *l, bool only_first, Places *ret, struct storaged_error *err)
{
        AUTO_JSON *report = NULL;
        json_object *rows, *row;
        Places p = { 0 };

        TRY(lvm_cmd_report(&l->cmd, ACTION_MSG(TO_FIND_VOLUMES_LUNS, "find its volumes on the LUNs"), &report, err,
                           "lvs --lockopt skipvg --reportformat json --units b --nosuffix "
                           "-o lv_name,segtype,seg_start,seg_size,seg_pe_ranges %s %s",
                           only_first ? "-S seg_start=0" : "", l->vg));
        rows = json_get(json_get_row(json_get(report, "report"), 0), "lv");
        p.items = calloc(json_count_rows(rows) + 1, sizeof(*p.items));
        if (!p.items)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        for (size_t i = 0; (row = json_get_row(rows, i)); i++)
                p.n += read_place(&l->state, row, &p.items[p.n]);
        qsort(p.items, p.n, sizeof(*p.items), compare_places);
        p.report = TAKE(report);
        *ret = p;
        return 0;
}

const char *places_find(const Places *p, const char *lv, uint64_t offset, uint64_t *ret_offset, uint64_t *ret_bytes)
{
        const Place key = { .lv = lv, .offset = offset, .bytes = 1 };
        const Place *segment = bsearch(&key, p->items, p->n, sizeof(key), compare_places);

        if (!segment)
                return NULL;
        *ret_offset = segment->at;
        *ret_bytes = segment->bytes;
        return segment->device;
}

const char *places_find_start(const Places *p, const char *lv, uint64_t *ret_offset, uint64_t *ret_bytes)
{
        return places_find(p, lv, 0, ret_offset, ret_bytes);
}

static ssize_t read_direct(const char *device, void *buf, size_t n, uint64_t at)
{
        AUTO(closep) int fd = open(device, O_RDONLY | O_DIRECT | O_CLOEXEC | O_NONBLOCK);
        size_t skip = (size_t) (at % ALIGNMENT), size = roundup(skip + n, ALIGNMENT);
        AUTO(freep) void *window = NULL;
        ssize_t k;

        if (fd < 0)
                return -errno;
        if (posix_memalign(&window, ALIGNMENT, size) != 0)
                return -ENOMEM;
        k = TEMP_FAILURE_RETRY(pread(fd, window, size, (off_t) (at - skip)));
        if (k < 0)
                return -errno;
        n = (size_t) k > skip ? MIN(n, (size_t) k - skip) : 0;
        memcpy(buf, (char *) window + skip, n);
        return (ssize_t) n;
}

typedef struct Reader {
        const Lvm *l;
        const Places *places;
        const char *lv;
} Reader;

/*
 * Reads from an LV, but not beyond the end of a segment. An extent is a multiple of a cluster, so no table of an image
 * spans two segments.
 */
static ssize_t read_bytes(void *userdata, void *buf, size_t n, uint64_t offset)
{
        const Reader *r = userdata;
        const Place key = { .lv = r->lv, .offset = offset, .bytes = 1 }, *p;
        char path[PATH_MAX];

        if (!r->places) {
                int result = lvm_device_path(r->l, r->lv, path, sizeof(path), NULL);

                if (result < 0)
                        return result;
                return read_direct(path, buf, n, offset);
        }
        p = bsearch(&key, r->places->items, r->places->n, sizeof(key), compare_places);
        if (!p)
                return offset == 0 ? -ENXIO : 0;
        offset -= p->offset;
        return read_direct(p->device, buf, (size_t) MIN(n, p->bytes - offset), p->at + offset);
}

int places_read_header(const Lvm *l, const Places *p, const char *lv, ImageInfo *ret)
{
        return image_qcow2_read(read_bytes, &(Reader) { l, p, lv }, ret);
}

bool places_lacks_magic(const Lvm *l, const Places *p, const char *lv)
{
        char magic[4];

        return read_bytes(&(Reader) { l, p, lv }, magic, 4, 0) == 4 && memcmp(magic, "QFI\xfb", 4) != 0;
}

int places_read_used(const Lvm *l, const Places *p, const VgLv *lv, uint64_t *ret)
{
        return image_qcow2_used(read_bytes, &(Reader) { l, p, lv->name }, lv->bytes, ret);
}

int places_read_end(const Lvm *l, const Places *p, const char *lv, uint64_t *ret)
{
        return image_qcow2_end(read_bytes, &(Reader) { l, p, lv }, ret);
}

int places_read_lacking(const Lvm *l, const char *from, const char *to, uint64_t *ret)
{
        return image_qcow2_lacking(read_bytes, &(Reader) { l, NULL, from }, &(Reader) { l, NULL, to }, ret);
}
