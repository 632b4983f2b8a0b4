/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Asks a disk for its identity and size. The kernel caches both, so this is the only way to notice that an array has
 * reassigned a LUN number or resized a LUN. Uses commands that change nothing: INQUIRY page 0x83, READ
 * CAPACITY(16) and MODE SENSE. A unit attention is reported only once, so the command is repeated after it. The disk is
 * opened read-only, as udev would scan it again after a writer closes it.
 */
#include "multipath/scsi.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <storaged/cleanup.h>

#include "base/message.h"
#include "common/scsi-command.h"
#include "multipath/identify.h"
#include "common/sysfs.h"
#include "common/work.h"

#define AT_ONCE 32
#define DEADLINE_MS 8000

static uint64_t be(const uint8_t *p, int n)
{
        uint64_t v = 0;

        for (int i = 0; i < n; i++)
                v = v << 8 | p[i];
        return v;
}

/* Compares pages with the same parser, regardless of the name that udev or multipath use. */
static void take_names(LiveDisk *d, const uint8_t *page, size_t len)
{
        char path[96], vendor[16], model[48];
        uint8_t known[4096];
        VpdIdentity id;
        AUTO(closep) int dir = -EBADF;
        int n;

        (void) snprintf(path, sizeof(path), "/sys/block/%.31s/device", d->dev);
        dir = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        (void) sysfs_text(dir, "vendor", vendor, sizeof(vendor));
        (void) sysfs_text(dir, "model", model, sizeof(model));
        if (vpd_parse_page(page, len, vendor, model, &id) == 0) {
                memcpy(d->wwid, id.wwid, sizeof(d->wwid));
                memcpy(d->names, id.names, sizeof(d->names));
        }
        n = sysfs_bytes(dir, "vpd_pg83", known, sizeof(known));
        if (n > 0 && vpd_parse_page(known, (size_t) n, vendor, model, &id) == 0)
                memcpy(d->before, id.names, sizeof(d->before));
}

static int ask(int fd, LiveDisk *d)
{
        uint8_t inquiry[] = { 0x12, 1, 0x83, 0x03, 0xfc, 0 };
        uint8_t capacity[16] = { 0x9e, 0x10, [13] = 32 };
        uint8_t page[1020] = { 0 }, answer[32] = { 0 };
        int n = scsi_command(fd, inquiry, sizeof(inquiry), page, sizeof(page));

        if (n < 0)
                return n;
        if ((page[0] & 0xe0) == 0x60 || (page[0] & 0xe0) == 0x20) /* there is no LUN with this number any more */
                return -ENODEV;
        take_names(d, page, (size_t) n);
        n = scsi_command(fd, capacity, sizeof(capacity), answer, sizeof(answer));
        if (n < 12)
                return n < 0 ? n : -EIO;
        d->bytes = (be(answer, 8) + 1) * be(answer + 8, 4);
        d->is_write_protected = scsi_is_write_protected(fd);
        return 0;
}

static int ask_child(void *arg, int out)
{
        LiveDisk d = *(LiveDisk *) arg;
        char path[64];
        int fd;

        if (strncmp(d.dev, "nvme", 4) == 0) {
                d.result = identify_ask(&d);
        } else {
                (void) snprintf(path, sizeof(path), "/dev/%.31s", d.dev);
                fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
                d.result = fd < 0 ? -errno : ask(fd, &d);
        }
        return write(out, &d, sizeof(d)) == (ssize_t) sizeof(d) ? 0 : -EIO;
}

void scsi_ask(LiveDisk *disks, size_t n)
{
        AUTO(freep) Work *works = calloc(n ? n : 1, sizeof(*works));

        for (size_t i = 0; i < n; i++) {
                disks[i].result = -ENOMEM;
                if (works)
                        works[i] = (Work) { .fn = ask_child, .arg = &disks[i] };
        }
        if (!works || work_run(works, n, AT_ONCE, DEADLINE_MS) < 0)
                return;
        for (size_t i = 0; i < n; i++) {
                disks[i].result = works[i].result;
                if (works[i].result == 0 && works[i].out_len == sizeof(LiveDisk))
                        memcpy(&disks[i], works[i].out, sizeof(LiveDisk));
                free(works[i].out);
        }
}

const char *scsi_result_text(int result)
{
        switch (result) {
        case -ENODEV:
                return MSG(ARRAY_NO_LONGER_LUN_PATH, "the array no longer has this LUN on this path");
        case -ETIMEDOUT:
                return MSG(NO_ANSWER, "no answer");
        case -ENOLINK:
                return MSG(PATH_DOWN, "the path is down");
        case -EAGAIN:
                return MSG(ENDLESS_UNIT_ATTENTIONS, "endless unit attentions");
        default:
                return strerror(-result);
        }
}
