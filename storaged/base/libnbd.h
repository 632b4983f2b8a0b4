/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Loads libnbd at run time, when the first disk image is opened. Few workers read images, and linking libnbd would slow
 * down the start of all of them, because it depends on some twenty other libraries (TLS, XML, Unicode).
 */
#include <libnbd.h>

#include <storaged/error.h>

#define LIBNBD_EACH_FUNCTION(X)              \
        X(add_meta_context)                  \
        X(aio_get_fd)                        \
        X(block_status)                      \
        X(close)                             \
        X(connect_systemd_socket_activation) \
        X(connect_unix)                      \
        X(create)                            \
        X(flush)                             \
        X(get_errno)                         \
        X(get_error)                         \
        X(get_size)                          \
        X(pread)                             \
        X(pwrite)                            \
        X(set_export_name)                   \
        X(set_pread_initialize)              \
        X(shutdown)                          \
        X(zero)

#define LIBNBD_MEMBER(name) __typeof__(nbd_##name) *name;
typedef struct Libnbd {
        void *library; /* never unloaded */
        LIBNBD_EACH_FUNCTION(LIBNBD_MEMBER)
} Libnbd;

extern Libnbd nbd; /* usable after libnbd_load() */

int libnbd_load(struct storaged_error *err);
