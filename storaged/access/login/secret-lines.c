/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "access/login/secret-lines.h"

#define BLANKS " \t\r"

static const char *next_line(const char *line)
{
        const char *end = strchrnul(line, '\n');

        return *end ? end + 1 : end;
}

/* What follows the name and the separator, or NULL if the line starts differently. */
static const char *skip_name(const char *line, const char *name, int separator)
{
        const char *rest = str_skip(line + strspn(line, BLANKS), name);

        return rest && *rest == separator ? rest + 1 : NULL;
}

Slice secret_lines_find(SecretFormat format, const char *text, const char *name)
{
        Slice found = { "", 0 };

        for (const char *line = text; *line; line = next_line(line)) {
                const char *secret = skip_name(line, name, format), *rest;
                size_t len;

                if (!secret)
                        continue;
                len = strcspn(secret, format == SECRET_SHADOW ? BLANKS "\n:" : BLANKS "\n");
                rest = secret + len + strspn(secret + len, BLANKS);
                if (format == SECRET_SHADOW ? secret[len] == ':' : *rest == '\n' || !*rest)
                        found = (Slice) { secret, len };
        }
        return found;
}

static void copy_line(const char *line, StrBuf *ret)
{
        strbuf_add(ret, line, strcspn(line, "\n"));
        strbuf_addc(ret, '\n');
}

int secret_lines_set(SecretFormat format, const char *text, const char *name, const char *secret, StrBuf *ret)
{
        strbuf_adds(ret, "");
        for (const char *line = text; *line; line = next_line(line))
                if (!skip_name(line, name, format))
                        copy_line(line, ret);
        if (secret)
                strbuf_addf(ret, format == SECRET_SHADOW ? "%s:%s:\n" : "%s %s\n", name, secret);
        return strbuf_error(ret);
}

int secret_lines_remove_tokens(const char *text, const char *userid, StrBuf *ret)
{
        strbuf_adds(ret, "");
        for (const char *line = text; *line; line = next_line(line)) {
                const char *token = skip_name(line, userid, '!');

                /* "a@pve!b@pve" is the name of another user. */
                if (!token || token[strcspn(token, " \n@")] == '@')
                        copy_line(line, ret);
        }
        return strbuf_error(ret);
}
