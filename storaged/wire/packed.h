/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Packs a small file, such as a guest's UEFI variables, into a string that JSON can carry. */
#include <stddef.h>

#define PACKED_MAX (65u << 20) /* the flash of an ARM guest has 64 MiB, nearly all empty */

/* Compresses the data, and encodes it in Base64. The caller frees *ret. */
int packed_encode(const char *data, size_t len, char **ret);
/* Returns -EBADMSG if the text is not packed data of at most PACKED_MAX bytes. The caller frees *ret. */
int packed_decode(const char *text, char **ret, size_t *ret_len);
