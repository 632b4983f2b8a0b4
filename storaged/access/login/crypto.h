/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Random values, and comparison of secrets. */
#include <stdbool.h>
#include <stddef.h>

#define CRYPTO_UUID_SIZE 37

/* Compares two secrets in a time that does not depend on where they differ. */
bool crypto_is_equal(const char *a, size_t a_len, const char *b);
/* Fills `ret` with lower-case hex digits and a NUL. `size` is at most 256. */
int crypto_make_hex(char *ret, size_t size);
/* Makes a random UUID (version 4) in lower case. Some clients refuse any other form of token secret. */
int crypto_make_uuid(char ret[static CRYPTO_UUID_SIZE]);
