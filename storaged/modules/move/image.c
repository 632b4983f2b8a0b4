/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/move/image.h"

#include <stdlib.h>

void move_images_deinit(MoveImages *images)
{
        VEC_EACH (image, &images->list) {
                free(image->path);
                free(image->qemu_name);
        }
        VEC_DEINIT(&images->list);
        strlist_deinit(&images->avoided);
}

MoveImage *move_images_find(const MoveImages *images, const char *path)
{
        for (size_t i = 0; images && i < images->list.n; i++)
                if (str_eq(images->list.items[i].path, path))
                        return &images->list.items[i];
        return NULL;
}
