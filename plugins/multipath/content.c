/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Detects the content of devices in child processes, several in parallel. If a device hangs, its child is abandoned,
 * and the content stays `unknown`, with the reason, until an event concerns the device. Devices are opened read-only,
 * as udev would scan them again after a writer closes them. Other nodes write to the same LUN, so we first drop what
 * this kernel has cached.
 */
#include "multipath/content.h"

#include <blkid/blkid.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <storaged/cleanup.h>

#include "base/message.h"
#include "common/work.h"

#define PROBES_AT_ONCE 8
#define PROBE_DEADLINE_MS 4000u

typedef struct Area {
        int fd;
        uint64_t start;
} Area;

static int read_at(void *userdata, uint64_t offset, uint8_t *ret, size_t len)
{
        const Area *a = userdata;
        ssize_t n = pread(a->fd, ret, len, (off_t) (a->start + offset));

        return n < 0 ? -errno : (int) n;
}

static void take_value(blkid_probe pr, const char *name, char *ret, size_t size)
{
        const char *v = NULL;

        if (blkid_probe_lookup_value(pr, name, &v, NULL) == 0 && v)
                (void) snprintf(ret, size, "%s", v);
}

static const char *kind_of(const char *usage, const char *type)
{
        if (strcmp(type, "LVM2_member") == 0)
                return "pv";
        if (strcmp(usage, "filesystem") == 0)
                return "filesystem";
        if (strcmp(usage, "raid") == 0)
                return "raid";
        return "other";
}

/* From the table on the LUN: this node may have no devices for its partitions. */
static int look_at_partitions(blkid_probe pr, int fd, Content *c)
{
        blkid_partlist list = blkid_probe_get_partitions(pr);
        int n = list ? blkid_partlist_numof_partitions(list) : 0;

        for (int i = 0; i < n && c->n_partitions < CONTENT_PARTITIONS_MAX; i++) {
                blkid_partition p = blkid_partlist_get_partition(list, i);
                ContentPartition *found = &c->partitions[c->n_partitions];
                Area area = { fd, (uint64_t) blkid_partition_get_start(p) * 512 };
                int r;

                *found = (ContentPartition) { .number = blkid_partition_get_partno(p) };
                r = blkid_partition_is_extended(p) ? -ENODATA : lvm_label_read(read_at, &area, &found->label);
                if (found->label.pv_uuid[0])
                        c->n_partitions++;
                else if (r != -ENODATA)
                        return r;
        }
        return 0;
}

static int look(int fd, Content *c)
{
        blkid_probe pr = blkid_new_probe();
        char usage[32] = "";
        int r;

        if (!pr)
                return -ENOMEM;
        (void) blkid_probe_enable_superblocks(pr, 1);
        (void) blkid_probe_set_superblocks_flags(pr, BLKID_SUBLKS_TYPE | BLKID_SUBLKS_USAGE | BLKID_SUBLKS_LABEL |
                                                             BLKID_SUBLKS_UUID);
        (void) blkid_probe_enable_partitions(pr, 1);
        r = blkid_probe_set_device(pr, fd, 0, 0) < 0 ? -1 : blkid_do_safeprobe(pr);
        if (r == 0) {
                take_value(pr, "TYPE", c->signature, sizeof(c->signature));
                take_value(pr, "USAGE", usage, sizeof(usage));
                take_value(pr, "LABEL", c->label, sizeof(c->label));
                take_value(pr, "UUID", c->uuid, sizeof(c->uuid));
                if (c->signature[0]) {
                        (void) snprintf(c->kind, sizeof(c->kind), "%s", kind_of(usage, c->signature));
                } else {
                        take_value(pr, "PTTYPE", c->signature, sizeof(c->signature));
                        (void) snprintf(c->kind, sizeof(c->kind), "partitions");
                }
        } else if (r == 1) {
                (void) snprintf(c->kind, sizeof(c->kind), "none");
        } else if (r == -2) {
                (void) snprintf(c->kind, sizeof(c->kind), "other");
                (void) snprintf(c->signature, sizeof(c->signature), "ambiguous");
        }
        if (r == 0 && strcmp(c->kind, "partitions") == 0 && look_at_partitions(pr, fd, c) < 0)
                r = -1;
        blkid_free_probe(pr);
        return r == -1 ? -EIO : 0;
}

static int probe_child(void *arg, int out)
{
        ContentProbe *p = arg;
        ContentPartition partitions[CONTENT_PARTITIONS_MAX];
        Content c = { .partitions = partitions };
        LvmLabel label = { 0 };
        int fd = open(p->device, O_RDONLY | O_CLOEXEC | O_NONBLOCK), r;
        size_t size;

        if (fd < 0)
                return -errno;
        (void) posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
        r = look(fd, &c);
        if (r < 0)
                return r;
        if (strcmp(c.kind, "pv") == 0 && lvm_label_read(read_at, &(Area) { fd, 0 }, &label) != -ENODATA) {
                memcpy(c.vg, label.vg, sizeof(c.vg));
                memcpy(c.pv_uuid, label.pv_uuid, sizeof(c.pv_uuid));
                memcpy(c.vg_uuid, label.vg_uuid, sizeof(c.vg_uuid));
                memcpy(c.lock_type, label.lock_type, sizeof(c.lock_type));
        }
        size = c.n_partitions * sizeof(*partitions);
        return write(out, &c, sizeof(c)) == (ssize_t) sizeof(c) && write(out, partitions, size) == (ssize_t) size
                       ? 0
                       : -EIO;
}

/* The child's output: a Content, then its partitions. */
static void take_content(Content *c, const Work *w)
{
        size_t size = w->out_len - sizeof(*c);
        ContentPartition *partitions = size > 0 ? malloc(size) : NULL;

        if (size > 0 && !partitions)
                return;
        memcpy(c, w->out, sizeof(*c));
        c->n_partitions = size / sizeof(*partitions);
        c->partitions = partitions ? memcpy(partitions, w->out + sizeof(*c), size) : NULL;
}

static void take_result(ContentProbe *p, const Work *w)
{
        p->content = (Content) { .kind = "unknown" };
        if (w->result == 0 && w->out_len >= sizeof(Content))
                take_content(&p->content, w);
        else if (w->result == -ETIMEDOUT)
                (void) snprintf(p->content.reason, sizeof(p->content.reason),
                                MSG(NOT_ANSWER_WITHIN, "%.130s did not answer within %u s"), p->device,
                                PROBE_DEADLINE_MS / 1000);
        else
                (void) snprintf(p->content.reason, sizeof(p->content.reason),
                                MSG(CANNOT_READ, "can't read %.130s: %.40s"), p->device, strerror(-w->result));
}

void content_probe(ContentProbe *probes, size_t n)
{
        AUTO(freep) Work *works = calloc(n ? n : 1, sizeof(*works));

        for (size_t i = 0; i < n; i++) {
                probes[i].content = (Content) { .kind = "unknown", .reason = MSG(OUT_OF_MEMORY, "out of memory") };
                if (works)
                        works[i] = (Work) { .fn = probe_child, .arg = &probes[i] };
        }
        if (!works || n == 0 || work_run(works, n, PROBES_AT_ONCE, PROBE_DEADLINE_MS) < 0)
                return;
        for (size_t i = 0; i < n; i++) {
                take_result(&probes[i], &works[i]);
                free(works[i].out);
        }
}
