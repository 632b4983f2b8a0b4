/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Reads the format of storage.cfg and similar files: sections of `type: id` and indented `key value` lines. This is the
 * grammar only; core/config knows the types and keys. Pure; fuzzed.
 */
#include <stdbool.h>
#include <stddef.h>
#include <storaged/error.h>

#include "base/textfile.h"

typedef struct SectionPair {
        char *key, *value; /* value "" if the line has only a key */
        size_t value_len;  /* can exceed strlen(value), because a value may contain NUL bytes */
        unsigned line;
        bool has_value;
        bool is_legacy; /* the line in the file is not UTF-8 (base/textfile.h) */
} SectionPair;

typedef struct Section {
        char *type, *id; /* type in lower case */
        unsigned line;
        SectionPair *pairs;
        size_t n_pairs;
} Section;

typedef struct SectionWarning {
        unsigned line; /* 1-based; 0: the whole file */
        char *text;
        bool is_harmless; /* the lines are read as they were meant, and none is ignored */
} SectionWarning;

typedef struct SectionFile {
        Section *sections;
        size_t n_sections;
        SectionWarning *warnings;
        size_t n_warnings;
} SectionFile;

#define SECTION_WARNINGS_MAX 1000u
#define SECTION_FILE_INIT (SectionFile){ 0 }

/* Accepts any text: each line that can't be read becomes a warning. 0 or -ENOMEM. */
int section_file_parse(const TextFile *text, SectionFile *ret);
void section_file_deinit(SectionFile *f);
/* Adds a warning; after SECTION_WARNINGS_MAX a last one says that there are more. Control characters become `?`. */
int section_file_warn(SectionFile *f, unsigned line, const char *fmt, ...) __attribute__((format(printf, 3, 4)));
