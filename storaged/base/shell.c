/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Between single quotes, only the quote itself is special. */
#include "base/shell.h"

#include "base/str.h"

char *shell_quote(const char *word)
{
        static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.:/+@";
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        if (*word && !word[strspn(word, plain)])
                return strdup(word);
        strbuf_addc(&b, '\'');
        for (; *word; word++)
                if (*word == '\'')
                        strbuf_adds(&b, "'\\''");
                else
                        strbuf_addc(&b, *word);
        strbuf_addc(&b, '\'');
        return strbuf_take(&b);
}
