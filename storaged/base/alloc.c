/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "base/alloc.h"

#include <stdio.h>

#include "base/macro.h"

void alloc_abort(void)
{
        (void) fputs("out of memory\n", stderr);
        abort();
}

void *xcalloc(size_t n, size_t size)
{
        void *memory = calloc(n ?: 1, size ?: 1);

        alloc_check(memory);
        return memory;
}

char *xstrndup(const char *text, size_t len)
{
        char *copy = strndup(text, len);

        alloc_check(copy);
        return copy;
}

char *xstrdup(const char *text)
{
        return text ? xstrndup(text, strlen(text)) : NULL;
}

char *xasprintf(const char *fmt, ...)
{
        char *text = NULL;
        va_list ap;

        va_start(ap, fmt);
        alloc_check(str_vprintf(&text, fmt, ap) >= 0);
        va_end(ap);
        return text;
}

void str_assign(char **member, const char *text)
{
        alloc_check(str_set(member, text) >= 0);
}

void strlist_append(StrList *list, const char *text)
{
        alloc_check(strlist_adds(list, text) >= 0);
}
