/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads a stopped guest's disk that no storage exports as the guest sees it. The argument "source" describes it as
 * {"path", "format", "qemu-name"?, "opaque"?}. An opaque image is encrypted, so its file is read as raw data.
 */
#include "base/message.h"
#include "base/try.h"
#include "host/worker/backup-files.h"
#include "wire/image/image.h"

/* The file of an opaque image is the whole disk only if the image needs no other file. */
static int check_stands_alone(Call *c, const char *path)
{
        ImageInfo info = { 0 };
        const int r = backup_files_read_header(path, 0, &info);

        if (r < 0)
                return error_set(c->err, r, MSG(CANNOT_READ, "can't read %s: %s"), path, strerror(-r));
        if (image_refers_to_files(&info))
                return error_set(
                        c->err, -EOPNOTSUPP,
                        MSG(ENCRYPTED_IMAGE_HAS_LAYERS,
                            "the encrypted image %s needs other files: make one file of it with `qemu-img convert`"),
                        path);
        return 0;
}

int call_find_image(Call *c, struct storaged_disk *ret)
{
        json_object *source = json_get(c->args, "source");
        struct storaged_disk image = { .size = sizeof(image) };

        TRY(args_absolute_path(source, "path", &image.name, c->err));
        TRY(args_string(source, "format", &image.format, c->err));
        image.image = json_get_string(source, "qemu-name") ?: image.name;
        if (json_get_bool(source, "opaque", false)) {
                TRY(check_stands_alone(c, image.name));
                image.image = image.name;
                image.format = "raw";
        }
        *ret = image;
        return 0;
}

/* Sends the image as a raw+size stream. */
int call_image_send(Call *c)
{
        struct storaged_stream stream = {
                .size = sizeof(stream), .fd = c->fd, .storage = c->target->storage, .bytes = STORAGED_SIZE_UNKNOWN
        };
        struct storaged_disk image;

        TRY(call_find_image(c, &image));
        c->target->transfer->is_local = json_get_bool(c->args, "is-local", false);
        return transfer_send(c->target->transfer, &stream, &image, c->err);
}
