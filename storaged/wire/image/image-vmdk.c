/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * VMDK as QEMU writes and reads it: a sparse extent that contains its descriptor ("KDMV", little-endian), or a plain
 * text descriptor whose extents are other files. Which files an image refers to is decided as in QEMU, not as in the
 * format's specification:
 *   - a sparse header with capacity 0 makes QEMU open the extents that its descriptor lists, wherever they are;
 *   - the backing file is whatever follows the first "parentFileNameHint" in the 10 KiB after the first sector, even
 * in a comment, and wherever the header puts the descriptor.
 */
#include "wire/image/image.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <storaged/cleanup.h>

#define VMDK_SECTOR 512u
#define VMDK_DESCRIPTOR_MAX (20u * VMDK_SECTOR)
#define VMDK_EXTENT_LIST_MAX (1u << 20) /* QEMU reads no more */
#define VMDK_PARENT "parentFileNameHint"
#define VMDK_CAPACITY_MAX (INT64_MAX / VMDK_SECTOR)

static uint32_t le32(const uint8_t *p)
{
        return (uint32_t) p[0] | (uint32_t) p[1] << 8 | (uint32_t) p[2] << 16 | (uint32_t) p[3] << 24;
}

static uint64_t le64(const uint8_t *p)
{
        return (uint64_t) le32(p + 4) << 32 | le32(p);
}

/* The text between the two characters after the keyword (QEMU takes them for `="`) and the next quote. */
static int find_parent(const char *text, ImageInfo *info)
{
        const char *v = strstr(text, VMDK_PARENT), *end;

        if (!v)
                return 0;
        v += strlen(VMDK_PARENT);
        if (strlen(v) < 2)
                return -EBADMSG;
        v += 2;
        end = strchr(v, '"');
        if (!end || (size_t) (end - v) >= sizeof(info->backing))
                return -EBADMSG;
        memcpy(info->backing, v, (size_t) (end - v));
        info->backing[end - v] = '\0';
        if (info->backing[0])
                (void) snprintf(info->backing_format, sizeof(info->backing_format), "vmdk");
        return 0;
}

/* `RW 4192256 SPARSE "file.vmdk"`: the number of sectors; 0: the line is not an extent. */
static uint64_t line_extent(const char *line)
{
        static const char *const access[] = { "RW ", "RDONLY ", "NOACCESS " };

        for (size_t i = 0; i < sizeof(access) / sizeof(access[0]); i++) {
                size_t n = strlen(access[i]);
                char *end;
                unsigned long long v;

                if (strncmp(line, access[i], n) != 0 || line[n] < '0' || line[n] > '9')
                        continue;
                errno = 0;
                v = strtoull(line + n, &end, 10);
                return errno == 0 && *end == ' ' ? v : 0;
        }
        return 0;
}

/* The size of the disk of a plain descriptor. Modifies the text. */
static int sum_extents(char *text, ImageInfo *info)
{
        uint64_t sectors = 0;
        char *save = NULL;

        for (char *line = strtok_r(text, "\r\n", &save); line; line = strtok_r(NULL, "\r\n", &save)) {
                uint64_t n = line_extent(line);

                if (n > VMDK_CAPACITY_MAX - sectors)
                        return -EBADMSG;
                sectors += n;
        }
        if (sectors == 0)
                return -EBADMSG;
        info->bytes = sectors * VMDK_SECTOR;
        info->has_extents = true;
        return 0;
}

static int read_sparse(ImageReadFn read, void *userdata, const uint8_t *head, char *text, ImageInfo *info)
{
        uint32_t version = le32(head + 4);
        uint64_t capacity = le64(head + 12), descriptor = le64(head + 28);
        ssize_t k;

        if (version < 1 || version > 3 || capacity > VMDK_CAPACITY_MAX || descriptor > VMDK_CAPACITY_MAX)
                return -EBADMSG;
        info->bytes = capacity * VMDK_SECTOR;
        info->has_extents = capacity == 0 && descriptor != 0;
        k = read(userdata, text, VMDK_DESCRIPTOR_MAX, VMDK_SECTOR);
        if (k < 0)
                return (int) k;
        text[k] = '\0'; /* the descriptor is padded with NULs */
        return find_parent(text, info);
}

int image_vmdk_read(ImageReadFn read, void *userdata, ImageInfo *ret)
{
        AUTO(freep) char *text = malloc(VMDK_DESCRIPTOR_MAX + 1);
        uint8_t head[VMDK_SECTOR];
        ImageInfo info = { 0 };
        ssize_t n;
        int r;

        if (!text)
                return -ENOMEM;
        n = read(userdata, head, sizeof(head), 0);
        if (n < 0)
                return (int) n;
        if (n >= 79 && memcmp(head, "KDMV", 4) == 0) {
                r = read_sparse(read, userdata, head, text, &info);
        } else {
                n = read(userdata, text, VMDK_DESCRIPTOR_MAX, 0);
                if (n < 0)
                        return (int) n;
                text[n] = '\0';
                if (!strstr(text, "# Disk DescriptorFile")) /* as QEMU does: read up to the first NUL */
                        return -EBADMSG;
                r = find_parent(text, &info);
                if (r == 0)
                        r = sum_extents(text, &info);
        }
        if (r < 0)
                return r;
        *ret = info;
        return 0;
}

/* The file that a line names as an extent, or NULL. QEMU takes any white space around the words. Modifies the line. */
static const char *line_extent_file(char *line)
{
        char access[sizeof("NOACCESS")], *name = strchr(line, '"');

        if (!name || sscanf(line, "%8s", access) != 1 ||
            (strcmp(access, "RW") != 0 && strcmp(access, "RDONLY") != 0 && strcmp(access, "NOACCESS") != 0))
                return NULL;
        name++;
        name[strcspn(name, "\"")] = '\0';
        return name[0] && strlen(name) < IMAGE_BACKING_MAX ? name : NULL;
}

int image_vmdk_extents(ImageReadFn read, void *userdata, ImageExtentFn fn, void *fn_userdata)
{
        AUTO(freep) char *text = malloc(VMDK_EXTENT_LIST_MAX + 1);
        uint8_t head[VMDK_SECTOR] = { 0 };
        ssize_t n = text ? read(userdata, head, sizeof(head), 0) : -ENOMEM;
        uint64_t sector = memcmp(head, "KDMV", 4) == 0 ? le64(head + 28) : 0;
        char *save = NULL;
        int r = 0;

        if (sector > VMDK_CAPACITY_MAX)
                return -EBADMSG;
        if (n >= 0)
                n = read(userdata, text, VMDK_EXTENT_LIST_MAX, sector * VMDK_SECTOR);
        if (n < 0)
                return (int) n;
        text[n] = '\0';
        for (char *line = strtok_r(text, "\r\n", &save); r >= 0 && line; line = strtok_r(NULL, "\r\n", &save)) {
                const char *name = line_extent_file(line);

                if (name)
                        r = fn(fn_userdata, name);
        }
        return r;
}
