/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzzes the parsers for corosync.conf, links, tokens and keys. A written value must read back unchanged. */
#include <assert.h>

#include "wire/config/coroconf.h"
#include "wire/protocol/join.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(freep)
        char *text = strndup((const char *) data, size), *encoded = join_encode_base64(data, size), *written = NULL;
        AUTO_JSON *key = join_key_to_json(data, size), *raw = json_object_new_string(text);
        AUTO_JSON *conf = NULL, *again = NULL, *token = NULL;
        AUTO(strbuf_deinit) StrBuf bytes = STRBUF_INIT;
        CoroLink link;

        assert(join_key_from_json(key, &bytes) == 0 && bytes.len == size);
        assert(size == 0 || memcmp(bytes.data, data, size) == 0);
        (void) join_key_from_json(raw, &bytes);
        (void) join_decode_base64(text, &bytes);
        (void) join_parse_token(encoded, &token, NULL);
        if (coroconf_parse_link("link0", text, &link, NULL) == 0)
                assert(strcspn(link.address, "{} \n") == strlen(link.address));
        (void) coroconf_is_alone(text);
        (void) coroconf_scan_version((const char *) data, size);
        if (coroconf_parse(text, &conf, NULL) < 0)
                return 0;
        (void) coroconf_verify(conf, NULL);
        written = coroconf_format(conf);
        assert(coroconf_parse(written, &again, NULL) == 0 && json_object_equal(conf, again));
        return 0;
}
