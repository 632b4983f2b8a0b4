/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Reads text files as people save them, and returns UTF-8 lines. Accepts a byte-order mark, UTF-16 with that mark, CR
 * LF or CR line endings, a missing final newline, some bytes in Windows-1252 or Latin-1, and no-break spaces (which
 * become plain ones). The functions are pure, and are fuzzed.
 */
#include <stdbool.h>
#include <stddef.h>

#include <storaged/cleanup.h>

#include "base/message.h"

/* The format of the message for TextFile.nul_line. */
#define TEXTFILE_NUL_MESSAGE                                                                                        \
        MSG(LINE_HAS_NUL_BYTE, "line %u has a NUL byte, so the file is damaged, or is UTF-16 without a byte-order " \
                               "mark")

typedef struct TextLine {
        const char *s;  /* UTF-8, up to the newline; may hold NUL bytes */
        size_t len;     /* without the newline; with TEXTFILE_TRIM also without trailing blanks */
        size_t offset;  /* where the line begins in the file (for UTF-16: in `text`), after a byte-order mark */
        size_t size;    /* the line's bytes in the file, including the newline */
        bool is_legacy; /* the line is not UTF-8 and was read as Windows-1252, which is only a guess */
} TextLine;

typedef struct TextFile {
        char *text; /* all lines, each followed by '\n'; NUL-terminated */
        size_t len;
        TextLine *lines; /* line 1 is lines[0] */
        size_t n_lines;
        const char *encoding; /* "UTF-8", "UTF-16LE" or "UTF-16BE" */
        unsigned nul_line;    /* the first line with a NUL byte, which text files never have; 0: none */
} TextFile;

#define TEXTFILE_INIT (TextFile){ 0 }

enum {
        TEXTFILE_TRIM = 1 << 0, /* drops trailing blanks */
};

/* Splits any bytes into lines. Returns 0, -ENOMEM, or -EOPNOTSUPP if the C library lacks its conversions (gconv). */
int textfile_read(const void *bytes, size_t len, unsigned flags, TextFile *ret);
void textfile_deinit(TextFile *t);
/* The length of the no-break space at `s`, in UTF-8 or Latin-1, or 0. Text copied from web pages has them. */
size_t textfile_no_break_space(const char *s, size_t len);
