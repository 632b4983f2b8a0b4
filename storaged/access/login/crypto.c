/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "access/login/crypto.h"
#include "base/try.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include <nettle/memops.h>

bool crypto_is_equal(const char *a, size_t a_len, const char *b)
{
        return a_len == strlen(b) && memeql_sec(a, b, a_len);
}

int crypto_make_hex(char *ret, size_t size)
{
        if (getentropy(ret, size) < 0)
                return -errno;
        for (size_t i = 0; i < size; i++)
                ret[i] = "0123456789abcdef"[ret[i] & 15];
        ret[size - 1] = '\0';
        return 0;
}

int crypto_make_uuid(char ret[static CRYPTO_UUID_SIZE])
{
        TRY(crypto_make_hex(ret, CRYPTO_UUID_SIZE));
        ret[8] = ret[13] = ret[18] = ret[23] = '-';
        ret[14] = '4';
        ret[19] = "89ab"[ret[19] & 3];
        return 0;
}
