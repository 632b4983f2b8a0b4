/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Fuzzes shadow.cfg and token.cfg. A change must take effect, and leave the other names' entries unchanged. */
#include <assert.h>
#include <stdint.h>

#include "access/login/crypto.h"
#include "access/login/secret-lines.h"

static bool has(SecretFormat format, const char *text, const char *name, const char *secret)
{
        Slice found = secret_lines_find(format, text, name);

        return crypto_is_equal(found.data, found.len, secret);
}

static void check(SecretFormat format, const char *text, const char *name, const char *other)
{
        AUTO(strbuf_deinit) StrBuf set = STRBUF_INIT, removed = STRBUF_INIT;
        AUTO(secret_index_freep) SecretIndex *index = NULL;
        Slice found = secret_lines_find(format, text, other);
        AUTO(freep) char *before = strndup(found.data, found.len);
        AUTO(ignored_deinit) IgnoredLines ignored = { 0 };

        assert(secret_index_new(format, text, &index) == 0);
        found = secret_index_find(index, other);
        assert(crypto_is_equal(found.data, found.len, before));
        assert(secret_lines_check(format, text, &ignored) == 0);
        assert(secret_lines_set(format, text, name, "new", &set) == 0);
        assert(has(format, set.data, name, "new") && has(format, set.data, other, before));
        if (format == SECRET_TOKEN)
                assert(secret_lines_remove_tokens(set.data, "ann@pve", &removed) == 0);
        else
                assert(secret_lines_set(format, set.data, name, NULL, &removed) == 0);
        assert(has(format, removed.data, name, "") && has(format, removed.data, other, before));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(freep) char *text = strndup((const char *) data, size);

        check(SECRET_SHADOW, text, "ann", "anne");
        check(SECRET_TOKEN, text, "ann@pve!ci", "ann@pve!ci@pam!ci");
        return 0;
}
