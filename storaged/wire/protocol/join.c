/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Converts join tokens and Corosync keys to and from text. */
#include "wire/protocol/join.h"

#include <errno.h>
#include <nettle/base64.h>

#include "base/message.h"
#include "wire/config/coroconf.h"

char *join_encode_base64(const void *data, size_t len)
{
        char *text = calloc(BASE64_ENCODE_RAW_LENGTH(len) + 1, 1);

        if (text)
                base64_encode_raw(text, len, data);
        return text;
}

int join_decode_base64(const char *text, StrBuf *ret)
{
        size_t len = BASE64_DECODE_LENGTH(strlen(text));
        AUTO(freep) uint8_t *bytes = malloc(len + 1);
        struct base64_decode_ctx ctx;

        if (!bytes)
                return -ENOMEM;
        base64_decode_init(&ctx);
        if (!base64_decode_update(&ctx, &len, bytes, strlen(text), text) || !base64_decode_final(&ctx) || len == 0)
                return -EINVAL;
        strbuf_add(ret, bytes, len);
        return strbuf_error(ret);
}

static bool is_complete_token(json_object *token)
{
        return coroconf_is_address(json_get_string(token, "address") ?: "") &&
               coroconf_get_number(token, "port", UINT64_MAX) <= UINT16_MAX && json_get_string(token, "fingerprint") &&
               json_get_string(token, "secret");
}

int join_parse_token(const char *text, json_object **ret, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf bytes = STRBUF_INIT;
        AUTO_JSON *token = NULL;

        if (join_decode_base64(text, &bytes) < 0 || json_parse(bytes.data, bytes.len, &token) < 0 ||
            !is_complete_token(token))
                return error_set_param(err, -EINVAL, "token",
                                       MSG(INVALID_TOKEN_COPY_WHOLE_LINE,
                                           "invalid token: copy the whole line that pvecm token prints on a member"));
        *ret = TAKE(token);
        return 0;
}

json_object *join_key_to_json(const void *key, size_t len)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        const uint8_t *bytes = key;

        for (size_t i = 0; i < len; i++) {
                if (bytes[i] >= 0x80)
                        strbuf_addc(&b, (char) (0xc0 | bytes[i] >> 6));
                strbuf_addc(&b, (char) (bytes[i] >= 0x80 ? bytes[i] & 0xbf : bytes[i]));
        }
        return strbuf_error(&b) < 0 ? NULL : json_object_new_string_len(b.data ?: "", (int) b.len);
}

int join_key_from_json(json_object *string, StrBuf *ret)
{
        const uint8_t *text = (const uint8_t *) json_object_get_string(string);

        if (!json_object_is_type(string, json_type_string))
                return -EINVAL;
        for (int i = 0, n = json_object_get_string_len(string); i < n; i++) {
                unsigned byte = text[i];

                if (byte >= 0x80) {
                        if ((byte & 0xfe) != 0xc2 || (text[++i] & 0xc0) != 0x80)
                                return -EINVAL;
                        byte = (byte & 3) << 6 | (text[i] & 0x3f);
                }
                strbuf_addc(ret, (char) byte);
        }
        return strbuf_error(ret);
}
