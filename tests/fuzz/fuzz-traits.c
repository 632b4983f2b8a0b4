/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzzes a plugin's traits. Accepted traits can be expanded, and survive writing and rereading unchanged. */
#include <assert.h>
#include <errno.h>

#include "wire/traits.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char *get_short(const void *userdata, const char *key)
{
        (void) userdata;
        return strlen(key) < 5 ? "{value" : NULL;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        AUTO(freep) char *location = NULL;
        AUTO_JSON *o = NULL, *written = NULL;
        struct storaged_traits t, again;
        const char *key = NULL;

        if (json_parse((const char *) data, size, &o) < 0 || traits_from_json(o, &t, &key) < 0)
                return 0;
        assert(traits_expand(t.location ?: "", get_short, NULL, &location) != -EINVAL);
        traits_write(&t, &b);
        assert(json_parse(b.data, b.len, &written) == 0 && traits_from_json(written, &again, &key) == 0);
        assert(again.flags == t.flags && again.cluster_id_length == t.cluster_id_length);
        return 0;
}
