/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Any text as a file of secrets, and as a log that repeats them. */
#include <assert.h>
#include <stdlib.h>

#include "modules/report/redact.h"

static void check(enum secret_syntax syntax, const char *text)
{
        AUTO(secrets_deinit) Secrets secrets = { 0 };
        AUTO(freep) char *clean = NULL;

        secrets_add_file(&secrets, syntax, text);
        clean = redact_text(&secrets, text);
        for (size_t i = 0; i < secrets.values.n; i++) {
                const char *value = secrets.values.items[i];

                /* The word that replaces a secret may itself contain, begin or end another one. */
                if (!strpbrk(value, "[]") && !strstr(REDACTED, value))
                        assert(!strstr(clean, value));
        }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
        AUTO(freep) char *text = strndup((const char *) data, size);

        check(SECRETS_IN_LINES, text);
        check(SECRETS_IN_PROPERTIES, text);
        check(SECRETS_IN_LONG_WORDS, text);
        return 0;
}
