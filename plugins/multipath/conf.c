/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reading multipath.conf (multipath.conf(5)): a line is `keyword value`, `section {` or `}`; `#` and `!` begin a
 * comment, a value with blanks is quoted. This only checks the syntax.
 */
#include "multipath/conf.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/message.h"

#define DEPTH_MAX 3u
#define WORD_MAX 256u

typedef struct Reader {
        char section[DEPTH_MAX][WORD_MAX];
        unsigned depth, line;
        conf_fn fn;
        void (*end)(void *userdata);
        void *userdata;
        struct storaged_error *err;
} Reader;

/*
 * Copies the next word of a line to `ret` and returns the rest of the line; NULL: an unterminated quote, or too long.
 */
static const char *take_word(const char *at, char ret[static WORD_MAX])
{
        size_t n = 0;
        char quote = *at == '"' ? *at++ : '\0';

        while (*at && (quote ? *at != quote : !isspace((unsigned char) *at) && *at != '{' && *at != '}')) {
                if (n + 1 >= WORD_MAX)
                        return NULL;
                ret[n++] = *at++;
        }
        ret[n] = '\0';
        if (quote && *at++ != quote)
                return NULL;
        while (isspace((unsigned char) *at))
                at++;
        return at;
}

static int give(Reader *r, const char *key, const char *value)
{
        char section[DEPTH_MAX * WORD_MAX];
        size_t n = 0;

        for (unsigned i = 0; i < r->depth; i++)
                n += (size_t) snprintf(section + n, sizeof(section) - n, "%s%s", i > 0 ? "/" : "", r->section[i]);
        return r->fn ? r->fn(r->userdata, section, key, value) : 0;
}

static int read_line(Reader *r, const char *at)
{
        char key[WORD_MAX], value[WORD_MAX];

        if (*at == '}') {
                if (r->depth == 0)
                        return error_set(r->err, -EINVAL, "line %u: " MSG(UNMATCHED_BRACE, "unmatched }"), r->line);
                r->depth--;
                if (r->end)
                        r->end(r->userdata);
                for (at++; isspace((unsigned char) *at); at++)
                        ;
                return *at == '\0' || *at == '#' || *at == '!' ? 0 : read_line(r, at);
        }
        at = take_word(at, key);
        if (!at || !key[0])
                return error_set(r->err, -EINVAL,
                                 "line %u: " MSG(UNTERMINATED_TOO_LONG_WORD, "unterminated or too long word"), r->line);
        if (*at == '{') {
                if (r->depth == DEPTH_MAX)
                        return error_set(r->err, -EINVAL,
                                         "line %u: " MSG(TOO_MANY_NESTED_SECTIONS, "too many nested sections"),
                                         r->line);
                memcpy(r->section[r->depth++], key, sizeof(key));
                for (at++; isspace((unsigned char) *at); at++)
                        ;
                return *at == '\0' || *at == '#' || *at == '!' ? 0 : read_line(r, at);
        }
        if (r->depth == 0)
                return error_set(r->err, -EINVAL, "line %u: " MSG(OUTSIDE_SECTION, "'%.40s' is outside of a section"),
                                 r->line, key);
        at = take_word(at, value);
        if (!at)
                return error_set(
                        r->err, -EINVAL,
                        "line %u: " MSG(VALUE_UNTERMINATED_TOO_LONG, "the value of %.40s is unterminated or too long"),
                        r->line, key);
        return give(r, key, value);
}

int conf_read(const char *text, size_t len, conf_fn fn, void *userdata, struct storaged_error *err)
{
        return conf_read_sections(text, len, fn, NULL, userdata, err);
}

int conf_read_sections(const char *text, size_t len, conf_fn fn, void (*on_end)(void *userdata), void *userdata,
                       struct storaged_error *err)
{
        Reader r = { .fn = fn, .end = on_end, .userdata = userdata, .err = err };
        const char *end = text + len;

        for (const char *at = text; at < end; r.line++) {
                const char *newline = memchr(at, '\n', (size_t) (end - at));
                size_t n = (size_t) ((newline ? newline : end) - at), from = 0;
                char line[1024];
                int result;

                r.line += r.line == 0;
                if (n >= sizeof(line) || memchr(at, '\0', n))
                        return error_set(err, -EINVAL, "line %u: " MSG(TOO_LONG_NOT_TEXT, "too long, or not text"),
                                         r.line);
                while (from < n && isspace((unsigned char) at[from]))
                        from++;
                memcpy(line, at + from, n - from);
                line[n - from] = '\0';
                at = newline ? newline + 1 : end;
                if (line[0] == '\0' || line[0] == '#' || line[0] == '!')
                        continue;
                result = read_line(&r, line);
                if (result != 0)
                        return result;
        }
        return r.depth == 0 ? 0
                            : error_set(err, -EINVAL, MSG(SECTION_NOT_CLOSED, "section '%.40s' is not closed"),
                                        r.section[r.depth - 1]);
}
