/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "access/login/secret-lines.h"

#include "base/alloc.h"
#include "base/message.h"
#include "wire/json-literal.h"
#include "wire/json.h"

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

/* Returns the length of the line's name, or 0 if the line is malformed. */
static size_t measure_name(SecretFormat format, const char *line)
{
        size_t n = strcspn(line, format == SECRET_SHADOW ? BLANKS "\n:" : BLANKS "\n");
        const char *end;

        if (line[n] != (char) format)
                return 0;
        end = line + n + 1 + strcspn(line + n + 1, format == SECRET_SHADOW ? BLANKS "\n:" : BLANKS "\n");
        if (format == SECRET_SHADOW)
                return *end == ':' ? n : 0;
        return end > line + n + 1 && strchr("\n", end[strspn(end, BLANKS)]) ? n : 0;
}

int secret_lines_check(SecretFormat format, const char *text, IgnoredLines *ignored)
{
        AUTO_JSON *lines = json_empty_object();
        unsigned number = 1;
        int r = 0;

        for (const char *line = text; r >= 0 && *line; line = next_line(line), number++) {
                const char *start = line + strspn(line, BLANKS);
                AUTO(freep) char *name = xstrndup(start, measure_name(format, start));

                if (strchr("#\n", *start))
                        continue;
                if (!*name || str_skip(name, "\xef\xbb\xbf"))
                        r = ignored_add(ignored, number,
                                        MSG(LINE_IGNORED_WRITE_UTF,
                                            "this line is ignored: write '%s', in UTF-8 without a byte-order mark"),
                                        format == SECRET_SHADOW ? "NAME:HASH:" : "USER@REALM!NAME SECRET");
                else if (json_get(lines, name))
                        r = ignored_add(ignored, (unsigned) json_get_uint(lines, name, 0),
                                        MSG(LINE_REPLACES_ONE, "line %u replaces this one"), number);
                if (r >= 0 && *name)
                        JSON_SET(lines, J_UINT(name, number));
        }
        return r;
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

                /* Text with another '@' is not a token of this user: "a@pve!b@pve" is the name of a different user. */
                if (!token || token[strcspn(token, " \n@")] == '@')
                        copy_line(line, ret);
        }
        return strbuf_error(ret);
}

/* All lines with one name. */
typedef struct SecretLines {
        StrMapEntry entry;
        char *name;
        StrBuf text;
} SecretLines;

static int index_line(SecretIndex *index, const char *line)
{
        const char *start = line + strspn(line, BLANKS);
        AUTO(freep) char *name = xstrndup(start, strcspn(start, index->format == SECRET_SHADOW ? ":\n" : " \n"));
        SecretLines *lines = strmap_get(&index->by_name, name);

        if (!lines) {
                lines = xcalloc(1, sizeof(*lines));
                VEC_APPEND(&index->names, lines);
                lines->name = TAKE(name);
                strmap_add(&index->by_name, &lines->entry, lines->name, lines);
        }
        copy_line(line, &lines->text);
        return strbuf_error(&lines->text);
}

int secret_index_new(SecretFormat format, const char *text, SecretIndex **ret)
{
        AUTO(secret_index_freep) SecretIndex *index = xcalloc(1, sizeof(*index));

        index->format = format;
        for (const char *line = text; *line; line = next_line(line))
                if (index_line(index, line) < 0)
                        return -ENOMEM;
        *ret = TAKE(index);
        return 0;
}

SecretIndex *secret_index_free(SecretIndex *index)
{
        if (!index)
                return NULL;
        for (size_t i = 0; i < index->names.n; i++) {
                strbuf_deinit(&index->names.items[i]->text);
                free(index->names.items[i]->name);
                free(index->names.items[i]);
        }
        VEC_DEINIT(&index->names);
        strmap_deinit(&index->by_name);
        free(index);
        return NULL;
}

Slice secret_index_find(const SecretIndex *index, const char *name)
{
        const SecretLines *lines = strmap_get(&index->by_name, name);

        return secret_lines_find(index->format, lines ? lines->text.data : "", name);
}
