/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Helpers for exports and imports that use the host's copy engine. */
#include <errno.h>
#include <inttypes.h>

#include <storaged/plugin.h>

#include "base/message.h"

#define STREAM_OF(storage_id, stream_fd)          \
        { .size = sizeof(struct storaged_stream), \
          .fd = (stream_fd),                      \
          .storage = (storage_id),                \
          .bytes = STORAGED_SIZE_UNKNOWN }

/* Returns -EIO unless all bytes that the stream has announced were received. */
static inline int stream_need_all(const struct storaged_stream *s, STORAGED_ERR)
{
        if (s->received >= s->bytes)
                return 0;
        return error_set(err, -EIO,
                         "storage \"%s\": " MSG(STREAM_ENDED_AFTER_BYTES, "the stream ended after %" PRIu64
                                                                          " of %" PRIu64 " bytes; nothing was created"),
                         s->storage, s->received, s->bytes);
}

/*
 * Like stream_need_all(), but accepts an incomplete last sector. Proxmox VE announces the size from qemu-img, which is
 * rounded up to 512, and sends the file as it is.
 */
static inline int stream_need_sectors(const struct storaged_stream *s, STORAGED_ERR)
{
        return (s->received + 511) / 512 * 512 == s->bytes ? 0 : stream_need_all(s, err);
}
