/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A section is a line `wwid: WWID` and the indented lines up to the next line that is not indented; comments and blank
 * lines may be anywhere. An edit copies the other lines byte for byte. A file in UTF-16 becomes UTF-8.
 */
#include "modules/san/multipath/multipath-text.h"

#include <errno.h>
#include <stdbool.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "wire/config/section-edit.h"
#include "wire/wwid.h"

#define BLANKS " \t\r"
#define SECTION_LINES_MAX 200u /* the most lines of a section that are searched for a repeated key */

static bool is_blank(const TextLine *l)
{
        return strspn(l->s, BLANKS) >= l->len;
}

static bool is_comment(const TextLine *l)
{
        size_t n = strspn(l->s, BLANKS);

        return n < l->len && l->s[n] == '#';
}

/* Whether the line is not indented, so that it either begins a section or is a mistake. */
static bool is_head(const TextLine *l)
{
        return !is_blank(l) && !is_comment(l) && !strchr(BLANKS, l->s[0]);
}

/* The word after `wwid:`, and its position. False for any other line. */
static bool get_wwid(const TextLine *l, char ret[static WWID_SIZE], size_t *ret_at)
{
        size_t at, n;

        if (!is_head(l) || !str_skip(l->s, "wwid:"))
                return false;
        at = strlen("wwid:") + strspn(l->s + strlen("wwid:"), BLANKS);
        for (n = 0; at + n < l->len && !strchr(BLANKS, l->s[at + n]); n++)
                ;
        if (at > l->len || n == 0 || n >= WWID_SIZE)
                return false;
        memcpy(ret, l->s + at, n);
        ret[n] = '\0';
        *ret_at = at;
        return true;
}

static bool names(const TextLine *l, const char *wwid)
{
        char text[WWID_SIZE];
        size_t at;

        return get_wwid(l, text, &at) && wwid_is_same(text, wwid);
}

/* --- decoding and checking the file */

/* In a file of unknown encoding, only comments may have bytes that are not ASCII. */
static bool is_readable(const TextLine *l)
{
        if (!l->is_legacy)
                return true;
        for (size_t i = 0; i < l->len && l->s[i] != '#' && l->s[i] != '!'; i++)
                if ((unsigned char) l->s[i] >= 0x80)
                        return false;
        return true;
}

static int open_text(const char *name, const char *bytes, size_t len, TextFile *ret, struct storaged_error *err)
{
        int r = textfile_read(bytes, len, TEXTFILE_TRIM, ret);

        if (r < 0)
                return error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), name, strerror(-r));
        if (ret->nul_line)
                return error_set(err, -EINVAL, "%s: " TEXTFILE_NUL_MESSAGE, name, ret->nul_line);
        for (size_t i = 0; i < ret->n_lines; i++)
                if (!is_readable(&ret->lines[i]))
                        return error_set(
                                err, -EINVAL,
                                "%s: " MSG(LINE_CHARACTERS_NOT_UTF,
                                           "line %zu has characters that are not UTF-8; save the file as UTF-8"),
                                name, i + 1);
        return 0;
}

int multipath_text_read(const char *name, const char *bytes, size_t len, char **ret, struct storaged_error *err)
{
        AUTO(textfile_deinit) TextFile t = TEXTFILE_INIT;

        TRY(open_text(name, bytes, len, &t, err));
        *ret = TAKE(t.text);
        return 0;
}

/*
 * Appends a section's header line to `b`, with the WWID in multipath's spelling. If an earlier section has named the
 * same LUN in another spelling, the header becomes `again: WWID`.
 */
static void put_head(const TextLine *l, StrList *typed, StrList *read, StrBuf *b)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        char text[WWID_SIZE], wwid[WWID_SIZE];
        bool is_again = false;
        size_t at;

        const bool is_plain_header = get_wwid(l, text, &at) && at + strlen(text) == l->len;
        /*
         * Copy the line unchanged if it has no WWID to respell. An id eui.… is not respelled, because it is the real
         * name of an NVMe namespace.
         */
        if (!is_plain_header || str_skip(text, "eui.") || wwid_read(text, wwid, &err) < 0) {
                strbuf_add(b, l->s, l->len);
                return;
        }
        for (size_t i = 0; i < read->n; i++)
                is_again |= str_eq(read->items[i], wwid) && !str_eq(typed->items[i], text);
        strlist_append(typed, text);
        strlist_append(read, wwid);
        strbuf_addf(b, "%s %s", is_again ? "again:" : "wwid:", wwid);
}

int multipath_text_read_cfg(const char *name, const char *bytes, size_t len, char **ret, struct storaged_error *err)
{
        AUTO(textfile_deinit) TextFile t = TEXTFILE_INIT;
        AUTO(strlist_deinit) StrList typed = STRLIST_INIT, read = STRLIST_INIT;
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        int r = open_text(name, bytes, len, &t, err);

        for (size_t i = 0; r >= 0 && i < t.n_lines; i++) {
                put_head(&t.lines[i], &typed, &read, &b);
                strbuf_addc(&b, '\n');
        }
        strbuf_adds(&b, "");
        if (r >= 0 && strbuf_error(&b) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (r >= 0)
                *ret = strbuf_take(&b);
        return r;
}

static size_t get_key(const TextLine *l, const char **ret)
{
        *ret = l->s + strspn(l->s, BLANKS);
        return is_head(l) || is_comment(l) ? 0 : strcspn(*ret, BLANKS "\n");
}

int multipath_text_check(const char *bytes, size_t len, IgnoredLines *ignored)
{
        AUTO(textfile_deinit) TextFile t = TEXTFILE_INIT;
        int r = TRY(textfile_read(bytes, len, TEXTFILE_TRIM, &t));

        for (size_t i = 0; r >= 0 && i < t.n_lines; i++) {
                const char *key, *other;
                size_t n = get_key(&t.lines[i], &key);

                if (n == 0)
                        continue;
                for (size_t k = i; i - k < SECTION_LINES_MAX && k-- > 0 && !is_head(&t.lines[k]);)
                        if (get_key(&t.lines[k], &other) == n && memcmp(key, other, n) == 0) {
                                r = ignored_add(ignored, (unsigned) i + 1,
                                                MSG(KEY_ALSO_SET_LINE,
                                                    "this key is also set in line %zu, and only one of them counts"),
                                                k + 1);
                                break;
                        }
        }
        return r;
}

/* --- changing the file. This works on lines, because an empty line does not end a section here. */

static bool is_alias(const TextLine *l)
{
        const char *rest = str_skip(l->s + strspn(l->s, BLANKS), "alias");

        return !is_head(l) && rest && strchr(" \t\r\n", *rest);
}

/* Finds the LUN's first `wwid:` line and its last alias. A line that is missing is reported as t->n_lines. */
static void find_section(const TextFile *t, const char *wwid, size_t *ret_head, size_t *ret_alias)
{
        bool is_in = false;

        *ret_head = *ret_alias = t->n_lines;
        for (size_t i = 0; i < t->n_lines; i++) {
                if (is_head(&t->lines[i])) {
                        is_in = names(&t->lines[i], wwid);
                        if (is_in && *ret_head == t->n_lines)
                                *ret_head = i;
                } else if (is_in && is_alias(&t->lines[i])) {
                        *ret_alias = i;
                }
        }
}

/*
 * Returns true if the file ends inside a section. A new section then needs an empty line before it, because for Proxmox
 * VE only an empty line ends a section.
 */
static bool ends_in_section(const SectionEdit *e)
{
        const TextFile *t = &e->text;
        const char *raw = str_eq(t->encoding, "UTF-8") ? e->bytes : t->text;

        for (size_t i = t->n_lines; i-- > 0;)
                if (!is_comment(&t->lines[i]))
                        return raw[t->lines[i].offset] != '\r' && raw[t->lines[i].offset] != '\n';
        return false;
}

int multipath_text_allow(const char *bytes, size_t len, const char *wwid, const char *alias, StrBuf *ret)
{
        AUTO(section_edit_deinit) SectionEdit e = { 0 };
        TRY(section_edit_begin(&e, bytes, len, SECTION_EDIT_KEEP_NEWLINES));
        size_t head = 0, old = 0, n = e.text.n_lines;
        StrBuf *to;

        find_section(&e.text, wwid, &head, &old);
        const size_t anchor = old < n ? old : head;
        to = section_edit_after(&e, (unsigned) (anchor < n ? anchor + 1 : n));
        if (head == n)
                strbuf_addf(to, "%swwid: %s\n", ends_in_section(&e) ? "\n" : "", wwid);
        if (alias)
                strbuf_addf(to, "\talias %s\n", alias);
        if (alias && old < n)
                section_edit_drop(&e, (unsigned) old + 1);
        if (head == n)
                strbuf_addc(to, '\n');
        TRY(section_edit_finish(&e, ret));
        return head == n || alias;
}

int multipath_text_disallow(const char *bytes, size_t len, const char *wwid, StrBuf *ret)
{
        AUTO(section_edit_deinit) SectionEdit e = { 0 };
        bool is_in = false, is_there = false, was_blank = true;

        TRY(section_edit_begin(&e, bytes, len, SECTION_EDIT_KEEP_NEWLINES));
        for (unsigned i = 0; i < e.text.n_lines; i++) {
                const TextLine *l = &e.text.lines[i];

                if (is_head(l))
                        is_in = names(l, wwid);
                is_there |= is_in;
                /* The blank line after a section is removed with it. */
                if (is_in && (is_blank(l) ? was_blank : is_head(l) || strchr(BLANKS, l->s[0])))
                        section_edit_drop(&e, i + 1);
                else
                        was_blank = is_blank(l);
        }
        TRY(section_edit_finish(&e, ret));
        return is_there ? 1 : -ENOENT;
}
