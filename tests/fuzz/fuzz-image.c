/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Guarantee: access */
/*
 * Image headers from anywhere: qcow2, its snapshot table, vmdk. What was read must keep its promises: names end within
 * their room, sizes are below 2^63, and no read was larger than the format's bounds allow.
 */
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "wire/image/image.h"

#define READ_MAX (20u * 1024)
#define EXTENTS_READ_MAX (1u << 20) /* a whole descriptor, as far as QEMU reads it */
#define READS_MAX (4u * IMAGE_SNAPSHOTS_MAX)

typedef struct Input {
        const uint8_t *data;
        size_t n, read_max;
        unsigned n_reads;
} Input;

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static ssize_t read_input(void *userdata, void *buf, size_t n, uint64_t offset)
{
        Input *in = userdata;

        if (n > in->read_max || offset > INT64_MAX || ++in->n_reads > READS_MAX)
                abort();
        if (offset >= in->n)
                return 0;
        if (n > in->n - offset)
                n = in->n - (size_t) offset;
        memcpy(buf, in->data + offset, n);
        return (ssize_t) n;
}

static int check_snapshot(void *userdata, const ImageSnapshot *s)
{
        *(ImageSnapshot *) userdata = *s;
        if (strnlen(s->name, sizeof(s->name)) == sizeof(s->name) || strnlen(s->id, sizeof(s->id)) == sizeof(s->id))
                abort();
        return 0;
}

static void check_range(void *userdata, uint64_t offset, uint64_t end)
{
        (void) userdata;
        if (offset > end)
                abort();
}

static int check_extent(void *userdata, const char *name)
{
        (void) userdata;
        if (!name[0] || strlen(name) >= IMAGE_BACKING_MAX)
                abort();
        return 0;
}

static void check(int r, const ImageInfo *info)
{
        if (r == 0 &&
            (info->bytes > INT64_MAX || strnlen(info->backing, sizeof(info->backing)) == sizeof(info->backing) ||
             strnlen(info->backing_format, sizeof(info->backing_format)) == sizeof(info->backing_format)))
                abort();
}

/* A place is never the header or longer than was asked, and what may be written in place may also be read there. */
static void check_place(Input *in, uint64_t offset, uint64_t n)
{
        ImagePlace read, written;

        (void) image_qcow2_locate(read_input, in, offset, n, false, &read);
        (void) image_qcow2_locate(read_input, in, offset, n, true, &written);
        if (read.n > n || written.n > read.n || (read.n > 0 && read.file_offset < 512))
                abort();
        if (written.n > 0 && written.file_offset != read.file_offset)
                abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
        Input in = { .data = data, .n = n, .read_max = IMAGE_COUNTS_READ };
        uint64_t end = 0;
        ImageInfo info;
        ImageSnapshot last = { 0 };
        uint64_t used;

        if (image_qcow2_end(read_input, &in, &end) == 0 && (end == 0 || end > INT64_MAX))
                abort();
        in.n_reads = 0;
        in.read_max = READ_MAX;
        check(image_qcow2_read(read_input, &in, &info), &info);
        check(image_vmdk_read(read_input, &in, &info), &info);
        check(image_probe(read_input, &in, &info), &info);
        (void) image_qcow2_snapshots(read_input, &in, check_snapshot, &last);
        in.read_max = IMAGE_COUNTS_READ;
        if (image_qcow2_used(read_input, &in, n, &used) == 0 && used > n)
                abort();
        in.read_max = EXTENTS_READ_MAX;
        (void) image_vmdk_extents(read_input, &in, check_extent, NULL);
        in.n_reads = 0;
        (void) image_qcow2_changes(read_input, &in, last.name, NULL, check_range, NULL);
        in.n_reads = 0;
        check_place(&in, 0, 2u << 20);
        check_place(&in, (uint64_t) n * 512, UINT64_MAX);
        return 0;
}
