/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The edits are noted for each line and applied in one pass, so line numbers stay valid meanwhile. */
#include "base/try.h"
#include "wire/config/section-edit.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define BLANKS " \t\v\f\r"

/* The edits of one line. lines[0] stands before the file, and lines[n_lines + 1] holds the appended section. */
typedef struct EditedLine {
        bool is_dropped;
        bool begins_section; /* the line begins a section, or the comments above a section */
        StrBuf after;
} EditedLine;

static unsigned count_lines(const SectionEdit *e)
{
        return (unsigned) e->text.n_lines;
}

static bool is_empty(const SectionEdit *e, unsigned line)
{
        return line == 0 || e->text.lines[line - 1].len == 0;
}

static bool is_comment(const SectionEdit *e, unsigned line)
{
        const char *s = line > 0 ? e->text.lines[line - 1].s : "";

        return s[strspn(s, BLANKS)] == '#';
}

static unsigned last_line(const Section *s)
{
        return s->n_pairs > 0 ? s->pairs[s->n_pairs - 1].line : s->line;
}

int section_edit_begin(SectionEdit *e, const char *bytes, size_t len, unsigned flags)
{
        TRY(textfile_read(bytes, len, 0, &e->text));
        TRY(section_file_parse(&e->text, &e->file));
        e->flags = flags;
        e->bytes = str_eq(e->text.encoding, "UTF-8") ? bytes : e->text.text;
        e->len = e->bytes == bytes ? len : e->text.len;
        e->lines = calloc(e->text.n_lines + 2, sizeof(*e->lines));
        if (!e->lines)
                return -ENOMEM;
        for (size_t i = 0; (flags & SECTION_EDIT_SEPARATE) && i < e->file.n_sections; i++) {
                unsigned first = e->file.sections[i].line;

                while (is_comment(e, first - 1))
                        first--;
                e->lines[first].begins_section = true;
        }
        return 0;
}

void section_edit_deinit(SectionEdit *e)
{
        for (size_t i = 0; e->lines && i < e->text.n_lines + 2; i++)
                strbuf_deinit(&e->lines[i].after);
        free(TAKE(e->lines));
        section_file_deinit(&e->file);
        textfile_deinit(&e->text);
}

/* --- recording edits to lines and sections */

void section_edit_drop(SectionEdit *e, unsigned line)
{
        assert(line >= 1 && line <= count_lines(e));
        e->lines[line].is_dropped = true;
}

StrBuf *section_edit_after(SectionEdit *e, unsigned line)
{
        assert(line <= count_lines(e));
        return &e->lines[line].after;
}

void section_edit_unset(SectionEdit *e, const Section *s, const char *key)
{
        for (size_t i = 0; s && i < s->n_pairs; i++)
                if (str_eq(s->pairs[i].key, key))
                        section_edit_drop(e, s->pairs[i].line);
}

StrBuf *section_edit_extend(SectionEdit *e, const Section *s, const char *type, const char *id)
{
        EditedLine *end = &e->lines[count_lines(e) + 1];

        if (s)
                return section_edit_after(e, last_line(s));
        assert(!end->begins_section);
        end->begins_section = true;
        strbuf_addf(&end->after, "%s: %s\n", type, id);
        return &end->after;
}

StrBuf *section_edit_replace(SectionEdit *e, const Section *s)
{
        section_edit_drop(e, s->line);
        for (unsigned i = s->line + 1; i <= last_line(s); i++)
                if (!(e->flags & SECTION_EDIT_KEEP_COMMENTS) || strspn(e->text.lines[i - 1].s, BLANKS) > 0)
                        section_edit_drop(e, i);
        return section_edit_after(e, s->line);
}

void section_edit_remove(SectionEdit *e, const Section *s)
{
        unsigned next = last_line(s) + 1, before = last_line(s);

        (void) section_edit_replace(e, s);
        while (e->lines[before].is_dropped)
                before--;
        if (e->flags & SECTION_EDIT_TIGHT) {
                if (s->line > 1 && is_empty(e, s->line - 1))
                        section_edit_drop(e, s->line - 1);
        } else if (next <= count_lines(e) && is_empty(e, next) && is_empty(e, before)) {
                section_edit_drop(e, next);
        }
}

/* --- applying the edits to produce the new text */

typedef struct Output {
        StrBuf text;
        const char *newline;
        bool is_line_open; /* the file's last line has no newline */
        bool was_empty;    /* the last line was empty, or there is no line yet */
} Output;

static const char *find_newline(const SectionEdit *e)
{
        if (!(e->flags & SECTION_EDIT_KEEP_NEWLINES) || e->len == 0)
                return "\n";
        if (memmem(e->bytes, e->len, "\r\n", 2))
                return "\r\n";
        return memchr(e->bytes, '\r', e->len) && !memchr(e->bytes, '\n', e->len) ? "\r" : "\n";
}

static void put_line(Output *out, const char *s, size_t len)
{
        if (out->is_line_open)
                strbuf_adds(&out->text, out->newline);
        strbuf_add(&out->text, s, len);
        strbuf_adds(&out->text, out->newline);
        out->is_line_open = false;
        out->was_empty = len == 0;
}

/* Copies a line with its original bytes, because a password must not be converted. */
static void copy_line(const SectionEdit *e, const TextLine *line, Output *out)
{
        const char *s = e->bytes + line->offset;
        size_t size = line->offset + line->size <= e->len ? line->size : e->len - line->offset, len = size;

        while (len > 0 && (s[len - 1] == '\n' || s[len - 1] == '\r'))
                len--;
        if (!(e->flags & SECTION_EDIT_KEEP_NEWLINES)) {
                put_line(out, s, e->flags & SECTION_EDIT_KEEP_CR ? size - (size > 0 && s[size - 1] == '\n') : len);
                return;
        }
        strbuf_add(&out->text, s, size);
        out->is_line_open = size == 0 || s[size - 1] != out->newline[strlen(out->newline) - 1];
        out->was_empty = len == 0;
}

static void put_added(Output *out, const StrBuf *added)
{
        if (strbuf_error(added) < 0) {
                out->text.error = -ENOMEM;
                return;
        }
        for (const char *s = added->data, *end; s && *s; s = end + 1) {
                end = strchr(s, '\n');
                assert(end);
                put_line(out, s, (size_t) (end - s));
        }
}

int section_edit_finish(const SectionEdit *e, StrBuf *ret)
{
        Output out = { .newline = find_newline(e), .was_empty = true };
        unsigned n = count_lines(e);
        int r;

        strbuf_adds(&out.text, ""); /* allocates the text even for an empty file */
        if ((e->flags & SECTION_EDIT_KEEP_NEWLINES) && n > 0)
                strbuf_add(&out.text, e->bytes, e->text.lines[0].offset);
        for (unsigned i = 0; i <= n + 1; i++) {
                const EditedLine *line = &e->lines[i];
                bool is_apart = e->flags & SECTION_EDIT_TIGHT ? n == 0 : out.was_empty;
                bool has_output = !line->is_dropped || line->after.len > 0;

                if (line->begins_section && has_output && !is_apart)
                        put_line(&out, "", 0);
                if (i >= 1 && i <= n && !line->is_dropped)
                        copy_line(e, &e->text.lines[i - 1], &out);
                put_added(&out, &line->after);
        }
        if (e->lines[n + 1].begins_section && !(e->flags & SECTION_EDIT_TIGHT))
                put_line(&out, "", 0);
        r = strbuf_error(&out.text);
        if (r >= 0) {
                /*
                 * If the text now begins like a UTF-16 byte-order mark, add UTF-8's mark, or the next reader would
                 * misread the file.
                 */
                if (str_skip(out.text.data, "\xff\xfe") || str_skip(out.text.data, "\xfe\xff"))
                        strbuf_adds(ret, "\xef\xbb\xbf");
                strbuf_add(ret, out.text.data, out.text.len);
                r = strbuf_error(ret);
        }
        strbuf_deinit(&out.text);
        return r;
}
