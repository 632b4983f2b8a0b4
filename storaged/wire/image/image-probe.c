/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Detects the image formats that can refer to other files, and that QEMU would recognize by itself. This matters
 * because a program that is not told a file's format guesses it from the first bytes, whatever the file is called.
 */
#include "wire/image/image.h"

#include <errno.h>
#include <string.h>

#define PROBE_BYTES 2048 /* as many bytes as QEMU examines to guess a format */
#define QED_FEATURES 16
#define QED_HAS_BACKING 1

static bool begins_with(const char *head, size_t n, const char *text)
{
        return n >= strlen(text) && memcmp(head, text, strlen(text)) == 0;
}

/* Detects a VMDK descriptor. libvirt goes by its title, and QEMU by its first line that is not a comment or blank. */
static bool is_vmdk_descriptor(const char *head, size_t n)
{
        size_t at = 0;

        if (begins_with(head, n, "# Disk DescriptorFile"))
                return true;
        while (at < n && memchr("# \r\n", head[at], 4)) {
                const char *end = memchr(head + at, '\n', n - at);

                at = end ? (size_t) (end - head) + 1 : n;
        }
        return begins_with(head + at, n - at, "version=");
}

int image_probe(ImageReadFn read, void *userdata, ImageInfo *ret)
{
        char head[PROBE_BYTES] = "";
        ssize_t n = read(userdata, head, sizeof(head), 0);
        ImageInfo info = { 0 };

        if (n < 0)
                return (int) n;
        if (memcmp(head, "QFI\xfb\0\0\0\1", 8) == 0) /* qcow, the first version */
                info.has_data_file = memcmp(head + 8, "\0\0\0\0\0\0\0\0", 8) != 0;
        else if (memcmp(head, "QFI\xfb", 4) == 0)
                return image_qcow2_read(read, userdata, ret);
        else if (memcmp(head, "KDMV", 4) == 0)
                return image_vmdk_read(read, userdata, ret);
        else if (memcmp(head, "QED", 4) == 0)
                info.has_data_file = head[QED_FEATURES] & QED_HAS_BACKING;
        else /* VMware's COWD format, which holds the changes to a parent image */
                info.has_extents = memcmp(head, "COWD", 4) == 0 || is_vmdk_descriptor(head, (size_t) n);
        *ret = info;
        return 0;
}
