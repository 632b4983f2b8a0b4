/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Converts text files to UTF-8, whichever editor has saved them. The C library's iconv does the conversion.
 *
 * A UTF-16 file is converted as a whole. It is recognised only by its byte-order mark.
 *
 * Any other file is read as UTF-8, and only its invalid bytes are converted from Windows-1252. They are converted one
 * by one, because two people may have edited the file with different encodings.
 */
#include "base/textfile.h"

#include <errno.h>
#include <iconv.h>
#include <stdlib.h>
#include <string.h>

#include "base/str.h"
#include "base/try.h"
#include "base/vec.h"

#define NO_CONVERSION ((iconv_t) - 1)
#define BYTE_ORDER_MARK "\xef\xbb\xbf" /* U+FEFF, the byte-order mark */
#define REPLACEMENT "\xef\xbf\xbd"     /* U+FFFD: replaces what can't be read */

typedef struct Reader {
        unsigned flags;
        iconv_t legacy; /* the converter from Windows-1252, opened when first needed */
        StrBuf text;
        VEC(TextLine) lines; /* each line's pointer `s` is set last, because the text is reallocated as it grows */
        unsigned nul_line;
} Reader;

static void iconv_closep(iconv_t *cd)
{
        if (*cd != NO_CONVERSION)
                (void) iconv_close(*cd);
}

/* Appends `len` bytes, converted; an invalid character of `unit` bytes becomes U+FFFD. */
static void convert(iconv_t cd, const char *bytes, size_t len, size_t unit, StrBuf *out)
{
        char *in = (char *) bytes; /* iconv() does not change its input */

        while (len > 0) {
                char buf[1024], *end = buf;
                size_t space = sizeof(buf), skipped, r = iconv(cd, &in, &len, &end, &space);

                strbuf_add(out, buf, sizeof(buf) - space);
                if (r != (size_t) -1 || errno == E2BIG)
                        continue;
                strbuf_adds(out, REPLACEMENT);
                skipped = len < unit ? len : unit;
                in += skipped;
                len -= skipped;
                (void) iconv(cd, NULL, NULL, NULL, NULL);
        }
}

/* Returns the encoding that the byte-order mark names, or NULL if the text has no mark of UTF-16. */
static const char *find_utf16(const unsigned char *p, size_t len)
{
        if (len >= 2 && p[0] == 0xff && p[1] == 0xfe)
                return "UTF-16LE";
        if (len >= 2 && p[0] == 0xfe && p[1] == 0xff)
                return "UTF-16BE";
        return NULL;
}

static int add_legacy(Reader *r, const char *byte)
{
        if (r->legacy == NO_CONVERSION)
                r->legacy = iconv_open("UTF-8", "CP1252");
        if (r->legacy == NO_CONVERSION)
                return errno == ENOMEM ? -ENOMEM : -EOPNOTSUPP;
        convert(r->legacy, byte, 1, 1, &r->text);
        return 0;
}

static void trim(StrBuf *b, size_t start, const char *blanks)
{
        while (b->len > start && b->data[b->len - 1] != '\0' && strchr(blanks, b->data[b->len - 1]))
                b->len--;
}

size_t textfile_no_break_space(const char *s, size_t len)
{
        if (len >= 2 && s[0] == '\xc2' && s[1] == '\xa0')
                return 2;
        return len >= 1 && s[0] == '\xa0';
}

/* The number of bytes that can be copied unchanged. */
static size_t find_plain(const char *s, size_t len)
{
        size_t i = 0, n;

        while (i < len && (n = str_utf8_sequence(s + i, len - i)) > 0 && textfile_no_break_space(s + i, n) == 0)
                i += n;
        return i;
}

/* Converts one line and appends it. The caller has set the offset and the size in `line`. */
static int add_line(Reader *r, const char *s, size_t len, TextLine line)
{
        size_t start = r->text.len;

        if (r->nul_line == 0 && memchr(s, '\0', len))
                r->nul_line = (unsigned) r->lines.n + 1;
        for (size_t i = 0, n; i < len; i += n) {

                n = find_plain(s + i, len - i);
                if (n > 0) {
                        strbuf_add(&r->text, s + i, n);
                        continue;
                }
                n = textfile_no_break_space(s + i, len - i);
                if (n > 0) {
                        strbuf_addc(&r->text, ' ');
                        continue;
                }
                n = 1;
                line.is_legacy = true;
                TRY(add_legacy(r, s + i));
        }
        trim(&r->text, start, r->flags & TEXTFILE_TRIM ? " \t\v\f\r" : "\r");
        line.len = r->text.len - start;
        strbuf_addc(&r->text, '\n');
        return VEC_PUSH(&r->lines, line);
}

/*
 * Splits the bytes into lines. A lone CR ends a line only in a file without any LF, because in other files it is left
 * over from a line ending that was converted twice. A byte-order mark is skipped at the beginning of any line, because
 * files may have been joined with cat(1).
 */
static int add_lines(Reader *r, const char *bytes, size_t len)
{
        char newline = len > 0 && !memchr(bytes, '\n', len) ? '\r' : '\n';
        const char *p = bytes, *end = bytes + len;

        while (p < end) {
                const char *stop = memchr(p, newline, (size_t) (end - p));
                const char *next = stop ? stop + 1 : end;

                while (end - p >= 3 && memcmp(p, BYTE_ORDER_MARK, 3) == 0)
                        p += 3;
                TRY(add_line(r, p, (size_t) ((stop ? stop : end) - p),
                             (TextLine) { .offset = (size_t) (p - bytes), .size = (size_t) (next - p) }));
                p = next;
        }
        return strbuf_error(&r->text);
}

static int convert_utf16(const char *encoding, const char *bytes, size_t len, StrBuf *ret)
{
        AUTO(iconv_closep) iconv_t cd = iconv_open("UTF-8", encoding);

        if (cd == NO_CONVERSION)
                return errno == ENOMEM ? -ENOMEM : -EOPNOTSUPP;
        convert(cd, bytes, len, 2, ret);
        return strbuf_error(ret);
}

int textfile_read(const void *bytes, size_t len, unsigned flags, TextFile *ret)
{
        const char *utf16 = find_utf16(bytes, len), *at;
        AUTO(strbuf_deinit) StrBuf narrow = STRBUF_INIT;
        Reader r = { .flags = flags, .legacy = NO_CONVERSION };
        int k = utf16 ? convert_utf16(utf16, bytes, len, &narrow) : 0;

        if (k == 0)
                k = utf16 ? add_lines(&r, narrow.data, narrow.len) : add_lines(&r, bytes, len);
        iconv_closep(&r.legacy);
        *ret = (TextFile) { .len = r.text.len, .lines = r.lines.items, .n_lines = r.lines.n, .nul_line = r.nul_line };
        ret->encoding = utf16 ? utf16 : "UTF-8";
        ret->text = strbuf_take(&r.text);
        if (k >= 0 && !ret->text)
                k = -ENOMEM;
        if (k < 0) {
                textfile_deinit(ret);
                return k;
        }
        at = ret->text;
        for (size_t i = 0; i < ret->n_lines; i++) {
                TextLine *l = &ret->lines[i];

                l->s = at;
                if (utf16) {
                        l->offset = (size_t) (at - ret->text);
                        l->size = l->len + 1;
                }
                at += l->len + 1;
        }
        return 0;
}

void textfile_deinit(TextFile *t)
{
        free(t->text);
        free(t->lines);
        *t = TEXTFILE_INIT;
}
