/* SPDX-License-Identifier: GPL-2.0-or-later */
/* A raw image is never taken for anything else: its guest could have written any header into it. */
#include "guest/layers.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "guest/place.h"
#include "wire/image.h"
#include "wire/json-rows.h"

#define DEPTH_MAX 256 /* ends a chain that is a circle */

static ssize_t read_at(void *userdata, void *buf, size_t n, uint64_t offset)
{
        ssize_t got = pread(*(const int *) userdata, buf, n, (off_t) offset);

        return got < 0 ? -errno : got;
}

/* Without a format, QEMU guesses it from the content. Devices are left alone: an open one can't be deactivated. */
static int read_header(const char *path, const char *format, ImageInfo *ret)
{
        AUTO(closep) int fd = -EBADF;
        struct stat st;

        if (str_eq(format, "raw") || path[0] != '/' || stat(path, &st) < 0 || !S_ISREG(st.st_mode))
                return -EINVAL;
        fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
        if (fd < 0)
                return -errno;
        return image_qcow2_read(read_at, &fd, ret) >= 0 ? 0 : image_vmdk_read(read_at, &fd, ret);
}

/* A name in a header is relative to the directory of its image, unless it has a protocol. */
static char *resolve(const char *image, const char *name)
{
        AUTO(freep) char *joined = NULL;

        if (name[0] == '/' || name[strcspn(name, ":/")] == ':')
                return strdup(name);
        if (str_printf(&joined, "%.*s/%s", (int) (strrchr(image, '/') - image), image, name) < 0)
                return NULL;
        return realpath(joined, NULL) ?: TAKE(joined);
}

static int add_layer(json_object *places, const char *role, const char *name, json_object *layers)
{
        json_object *layer;

        if (name && !json_is_utf8(name, strlen(name)))
                return 0; /* no volume has such a name */
        layer = json_push_object(layers);
        if (!name || json_add_string(layer, "role", role) < 0 ||
            json_add_bool01(layer, "readonly", str_eq(role, "backing")) < 0)
                return -ENOMEM;
        return place_describe(places, name, layer);
}

static int add_chain(json_object *places, json_object *disk, json_object *layers)
{
        const char *volid = json_get_string(disk, "volume"), *given = json_get_string(disk, "path");
        AUTO(freep) char *path = given ? strdup(given) : NULL;
        ImageInfo info = { 0 };
        int r = path || !volid ? 0 : place_name(places, volid, &path);

        if (r < 0 || !path)
                return r == -ENOMEM ? r : 0;
        for (unsigned i = 0; r >= 0 && i < DEPTH_MAX && read_header(path, info.backing_format, &info) >= 0; i++) {
                AUTO(freep) char *image = TAKE(path), *data = info.data_file[0] ? resolve(image, info.data_file) : NULL;

                if (info.data_file[0])
                        r = add_layer(places, "data-file", data, layers);
                if (r < 0 || !info.backing[0])
                        break;
                path = resolve(image, info.backing);
                r = add_layer(places, "backing", path, layers);
        }
        return r;
}

int layers_find(json_object *places, json_object *disks, json_object **ret)
{
        int r = (*ret = json_object_new_array()) ? 0 : -ENOMEM;

        for (size_t i = 0; r >= 0 && i < json_count_rows(disks); i++) {
                json_object *layers = json_object_new_array();

                r = layers ? json_push(*ret, layers) : -ENOMEM;
                if (r >= 0)
                        r = add_chain(places, json_get_row(disks, i), layers);
        }
        return r;
}
