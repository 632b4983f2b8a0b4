/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Strings. The buffer remembers its first failure, so code that builds a text is a sequence of additions with one check
 * at the end.
 */
#include "base/str.h"

#include <errno.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

bool str_ends_with(const char *s, const char *suffix)
{
        size_t n = strlen(s), m = strlen(suffix);

        return n >= m && memcmp(s + n - m, suffix, m) == 0;
}

int str_vprintf(char **ret, const char *fmt, va_list ap)
{
        char *s = NULL;

        if (vasprintf(&s, fmt, ap) < 0)
                return -ENOMEM;

        *ret = s;
        return 0;
}

int str_printf(char **ret, const char *fmt, ...)
{
        va_list ap;
        int r;

        va_start(ap, fmt);
        r = str_vprintf(ret, fmt, ap);
        va_end(ap);
        return r;
}

bool str_has_control(const char *s)
{
        for (; *s; s++)
                if ((unsigned char) *s < 0x20 || *s == 0x7f)
                        return true;
        return false;
}

size_t str_utf8_sequence(const char *s, size_t len)
{
        const unsigned char *p = (const unsigned char *) s;
        unsigned char low = 0x80, high = 0xbf;
        size_t n;

        if (len == 0)
                return 0;
        if (p[0] < 0x80)
                return 1;
        if (p[0] >= 0xc2 && p[0] <= 0xdf)
                n = 2;
        else if (p[0] >= 0xe0 && p[0] <= 0xef)
                n = 3;
        else if (p[0] >= 0xf0 && p[0] <= 0xf4)
                n = 4;
        else
                return 0;
        if (len < n)
                return 0;
        if (p[0] == 0xe0)
                low = 0xa0;
        else if (p[0] == 0xed)
                high = 0x9f;
        else if (p[0] == 0xf0)
                low = 0x90;
        else if (p[0] == 0xf4)
                high = 0x8f;
        if (p[1] < low || p[1] > high)
                return 0;
        for (size_t i = 2; i < n; i++)
                if (p[i] < 0x80 || p[i] > 0xbf)
                        return 0;
        return n;
}

const char *str_show(const char *s, size_t len, char *buf, size_t size)
{
        size_t n = len < size ? len : size - 4;

        if (n < len)
                while (n > 0 && ((unsigned char) s[n] & 0xc0) == 0x80)
                        n--;
        for (size_t i = 0; i < n; i++)
                buf[i] = (unsigned char) s[i] < 0x20 || s[i] == 0x7f ? '?' : s[i];
        memcpy(buf + n, n < len ? "..." : "", n < len ? 4 : 1);
        return buf;
}

void strbuf_deinit(StrBuf *b)
{
        free(b->data);
        *b = STRBUF_INIT;
}

bool strbuf_reserve(StrBuf *b, size_t more)
{
        size_t want, size = b->size ? b->size : 256;
        char *p;

        if (b->error)
                return false;
        if (more > SIZE_MAX / 4 - b->len)
                goto fail;
        want = b->len + more + 1;
        if (want <= b->size)
                return true;
        while (size < want)
                size *= 2;
        p = realloc(b->data, size);
        if (!p)
                goto fail;
        b->data = p;
        b->size = size;
        return true;
fail:
        b->error = -ENOMEM;
        return false;
}

void strbuf_remove(StrBuf *b, size_t at, size_t len)
{
        if (len == 0)
                return;
        memmove(b->data + at, b->data + at + len, b->len - at - len + 1);
        b->len -= len;
}

void strbuf_addf(StrBuf *b, const char *fmt, ...)
{
        va_list ap;
        int n;

        va_start(ap, fmt);
        n = vsnprintf(NULL, 0, fmt, ap);
        va_end(ap);
        if (n < 0 || !strbuf_reserve(b, (size_t) n)) {
                b->error = b->error ? b->error : -ENOMEM;
                return;
        }
        va_start(ap, fmt);
        (void) vsnprintf(b->data + b->len, (size_t) n + 1, fmt, ap);
        va_end(ap);
        b->len += (size_t) n;
}

int strbuf_error(const StrBuf *b)
{
        return b->error;
}

char *strbuf_take(StrBuf *b)
{
        char *s;

        strbuf_add(b, "", 0);
        if (b->error) {
                strbuf_deinit(b);
                return NULL;
        }
        s = b->data;
        *b = STRBUF_INIT;
        return s;
}

void strlist_deinit(StrList *l)
{
        for (size_t i = 0; i < l->n; i++)
                free(l->items[i]);
        free(l->items);
        *l = STRLIST_INIT;
}

int strlist_add(StrList *l, const char *s, size_t len)
{
        /* Room for n + 1 items and the NULL; grown at powers of two. */
        if (l->n == 0 || ((l->n + 1) & l->n) == 0) {
                char **p = realloc(l->items, sizeof(*p) * ((l->n + 1) * 2));

                if (!p)
                        return -ENOMEM;
                l->items = p;
        }
        l->items[l->n] = strndup(s, len);
        if (!l->items[l->n])
                return -ENOMEM;
        l->items[++l->n] = NULL;
        return 0;
}

int strlist_adds(StrList *l, const char *s)
{
        return strlist_add(l, s, strlen(s));
}

bool strlist_has(const StrList *l, const char *s)
{
        for (size_t i = 0; i < l->n; i++)
                if (strcmp(l->items[i], s) == 0)
                        return true;
        return false;
}

static int compare_strings(const void *a, const void *b)
{
        return strcmp(*(char *const *) a, *(char *const *) b);
}

void strlist_sort(StrList *l)
{
        if (l->n > 1)
                qsort(l->items, l->n, sizeof(*l->items), compare_strings);
}

int strlist_split(StrList *l, const char *s, const char *separators)
{
        for (;;) {
                size_t n;
                int r;

                s += strspn(s, separators);
                n = strcspn(s, separators);
                if (n == 0)
                        return 0;
                r = strlist_add(l, s, n);
                if (r < 0)
                        return r;
                s += n;
        }
}

char *strlist_join(const StrList *l, const char *separator)
{
        StrBuf b = STRBUF_INIT;

        for (size_t i = 0; i < l->n; i++) {
                if (i > 0)
                        strbuf_adds(&b, separator);
                strbuf_adds(&b, l->items[i]);
        }
        return strbuf_take(&b);
}
