/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Quotes words for a shell. We use single quotes, between which only the quote itself needs escaping. */
#include "base/shell.h"

bool shell_is_plain(const char *word)
{
        return *word && !word[strspn(word, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-.:/+@")];
}

void shell_add_word(StrBuf *line, const char *before, const char *word)
{
        const char *quote = shell_is_plain(word) ? "" : "'";

        strbuf_addf(line, "%s%s", before, quote);
        for (; *word; word++)
                if (*word == '\'')
                        strbuf_adds(line, "'\\''");
                else
                        strbuf_addc(line, *word);
        strbuf_adds(line, quote);
}

char *shell_quote(const char *word)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        shell_add_word(&b, "", word);
        return strbuf_take(&b);
}
