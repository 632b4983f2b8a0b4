/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Changes a file of sections (section.h) in place. People and other tools keep things there that storaged does not
 * understand, so the file is never written from memory: an edit drops lines and adds text after lines, and all other
 * lines keep their bytes. A file in UTF-16 becomes UTF-8. Lines count from 1. Pure; fuzzed through its users.
 */
#include "base/str.h"
#include "wire/config/section.h"

enum {
        /* Keeps the byte-order mark and the line endings. The default is plain LF, which Proxmox VE's tools need. */
        SECTION_EDIT_KEEP_NEWLINES = 1 << 0,
        /* Adds the empty line before a section where it is missing: without it, those tools ignore the section. */
        SECTION_EDIT_SEPARATE = 1 << 1,
        /* The empty line before a section comes and goes with it. By default one follows it, as in Proxmox VE. */
        SECTION_EDIT_TIGHT = 1 << 2,
        /* Lines end in LF as by default, but keep a CR before that. */
        SECTION_EDIT_KEEP_CR = 1 << 3,
        /* When a section is replaced or removed, what stands in column 0 between its lines stays. */
        SECTION_EDIT_KEEP_COMMENTS = 1 << 4,
};

typedef struct SectionEdit {
        TextFile text;
        SectionFile file;
        unsigned flags;
        const char *bytes; /* borrowed; the offsets of the lines refer to it */
        size_t len;
        struct EditedLine *lines;
} SectionEdit;

/* Parses the file. `e` starts zeroed, and needs section_edit_deinit() even after a failure. */
int section_edit_begin(SectionEdit *e, const char *bytes, size_t len, unsigned flags);
void section_edit_deinit(SectionEdit *e);
/* Appends the edited file to `ret`. 0 or -ENOMEM. */
int section_edit_finish(const SectionEdit *e, StrBuf *ret);

/* --- lines */

void section_edit_drop(SectionEdit *e, unsigned line);
/* Takes whole lines, ending in LF, that follow `line`. They stay if that line is dropped. */
StrBuf *section_edit_after(SectionEdit *e, unsigned line);

/* --- sections, borrowed from e->file */

/* Drops the section's lines with this key. */
void section_edit_unset(SectionEdit *e, const Section *s, const char *key);
/* Takes new lines of the section, which follow its last one. With `s` NULL it begins a section at the file's end. */
StrBuf *section_edit_extend(SectionEdit *e, const Section *s, const char *type, const char *id);
/* Drops all its lines, and takes those that replace them. */
StrBuf *section_edit_replace(SectionEdit *e, const Section *s);
/* Drops all its lines, and the empty line that it needed. */
void section_edit_remove(SectionEdit *e, const Section *s);
