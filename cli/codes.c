/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Looks up the problem codes of `doctor` and `health` for the help. The manual's page that lists these codes is
 * compiled into the program, so that the help works without an installed manual.
 */
#include "base/alloc.h"
#include "cli/codes.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

/* The tables of codes come before this heading, and that of the alarms after it. */
#define GOOD_CODES_HEADING "## All is well"
#define ALARMS_HEADING "## Alarms"

extern const char codes_page[];
__asm__(".pushsection .rodata\n"
        ".globl codes_page\n"
        ".hidden codes_page\n"
        "codes_page: .incbin \"docs/reference/codes.md\"\n"
        ".byte 0\n"
        ".popsection");

/* Appends one cell of a table. The link "[text](page)" becomes "text (page)". */
static int add_cell(StrList *cells, const char *begin, const char *end)
{
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;
        bool is_command = false;

        for (const char *p = begin; p < end; p++) {
                is_command ^= *p == '`';
                if (*p == '\\' && p[1] == '|')
                        continue;
                if (is_command || !strchr("[]*", *p))
                        strbuf_addc(&text, *p);
                else if (*p == ']')
                        strbuf_addc(&text, ' ');
        }
        if (strbuf_error(&text) < 0)
                return -ENOMEM;
        strlist_append(cells, text.data ?: "");
        return 0;
}

static int split_row(const char *row, StrList *cells)
{
        const char *end;

        for (const char *bar = row; cells->n < CODE_COLUMNS && (end = strstr(bar, " |")); bar = end + 1)
                if (add_cell(cells, bar + 2, end) < 0)
                        return -ENOMEM;
        return 0;
}

int code_explain(const char *code, StrList *ret)
{
        AUTO(freep) char *quoted = xasprintf("`%s`", code);
        const char *good = strstr(codes_page, GOOD_CODES_HEADING), *alarms = strstr(good, ALARMS_HEADING);

        for (const char *row = codes_page; (row = strstr(row, "\n| `")) && row < good; row++) {
                const char *names = row + 2;

                if (memmem(names, strcspn(names, "|"), quoted, strlen(quoted)))
                        return split_row(row + 1, ret);
        }
        if (!memmem(good, (size_t) (alarms - good), quoted, strlen(quoted)))
                return -ENOENT;
        strlist_append(ret, quoted);
        strlist_append(ret, "A check was made and found nothing.");
        return 0;
}
