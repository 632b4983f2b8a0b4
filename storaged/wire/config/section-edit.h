/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Edits a configuration file that consists of sections (section.h).
 *
 * People and other tools keep things in such a file that storaged does not understand, so the file is never regenerated
 * from its parsed form. An edit only drops lines and adds text after lines, and all other lines keep their bytes. The
 * exception is a file in UTF-16, which becomes UTF-8.
 *
 * Lines count from 1. This code does no I/O, and is fuzzed through its callers.
 */
#include "base/str.h"
#include "wire/config/section.h"

enum {
        /* Keeps the byte-order mark and the line endings. The default is plain LF, which Proxmox VE's tools need. */
        SECTION_EDIT_KEEP_NEWLINES = 1 << 0,
        /* Adds a missing empty line before a section, because Proxmox VE's tools would ignore the section. */
        SECTION_EDIT_SEPARATE = 1 << 1,
        /*
         * Treats the empty line before a section as part of that section, so that both are added and removed together.
         * By default, the empty line after a section belongs to it, as in Proxmox VE.
         */
        SECTION_EDIT_TIGHT = 1 << 2,
        /* Ends lines with LF, as by default, but keeps an existing CR before the LF. */
        SECTION_EDIT_KEEP_CR = 1 << 3,
        /* Keeps the unindented lines within a section that is replaced or removed. */
        SECTION_EDIT_KEEP_COMMENTS = 1 << 4,
};

typedef struct SectionEdit {
        TextFile text;
        SectionFile file;
        unsigned flags;
        const char *bytes; /* the original text, to which the lines' offsets refer; borrowed */
        size_t len;
        struct EditedLine *lines;
} SectionEdit;

/* Parses the file. `e` starts zeroed, and needs section_edit_deinit() even after a failure. */
int section_edit_begin(SectionEdit *e, const char *bytes, size_t len, unsigned flags);
void section_edit_deinit(SectionEdit *e);
/* Appends the edited file to `ret`. 0 or -ENOMEM. */
int section_edit_finish(const SectionEdit *e, StrBuf *ret);

/* --- dropping and inserting single lines */

void section_edit_drop(SectionEdit *e, unsigned line);
/* Returns a buffer for whole lines, ending in LF, to insert after `line`. They stay if `line` is dropped. */
StrBuf *section_edit_after(SectionEdit *e, unsigned line);

/* --- editing whole sections. Each Section must come from e->file. */

/* Drops the section's lines with this key. */
void section_edit_unset(SectionEdit *e, const Section *s, const char *key);
/* Returns a buffer for lines to append to the section. If `s` is NULL, begins a new section at the file's end. */
StrBuf *section_edit_extend(SectionEdit *e, const Section *s, const char *type, const char *id);
/* Drops all lines of the section, and returns a buffer for the lines that replace them. */
StrBuf *section_edit_replace(SectionEdit *e, const Section *s);
/* Drops all lines of the section, and the empty line that separated it. */
void section_edit_remove(SectionEdit *e, const Section *s);
