/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "wire/packed.h"

#include <errno.h>
#include <stdlib.h>
#include <zlib.h>

#include "wire/protocol/join.h"

int packed_encode(const char *data, size_t len, char **ret)
{
        uLongf size = compressBound(len);
        AUTO(freep) char *packed = malloc(size);

        if (!packed || compress((Bytef *) packed, &size, (const Bytef *) data, len) != Z_OK)
                return -ENOMEM;
        *ret = join_encode_base64(packed, size);
        return *ret ? 0 : -ENOMEM;
}

int packed_decode(const char *text, char **ret, size_t *ret_len)
{
        AUTO(strbuf_deinit) StrBuf packed = STRBUF_INIT;
        AUTO(freep) char *data = malloc(PACKED_MAX);
        uLongf len = PACKED_MAX;

        if (!data)
                return -ENOMEM;
        if (join_decode_base64(text, &packed) < 0 ||
            uncompress((Bytef *) data, &len, (const Bytef *) packed.data, packed.len) != Z_OK)
                return -EBADMSG;
        *ret = TAKE(data);
        *ret_len = len;
        return 0;
}
