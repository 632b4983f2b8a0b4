/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Edits the text of storage.cfg (see wire/config/section-edit.h), and checks whether the file is safe to overwrite. */
#include "base/alloc.h"
#include "base/try.h"
#include "core/config/config-parts.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "wire/config/section-edit.h"
#include "wire/volname.h"

#define REPLACEMENT "\xef\xbf\xbd"

/* --- checking whether the text is an intact storage.cfg */

static bool is_blank(char c)
{
        return c == ' ' || (c >= '\t' && c <= '\r');
}

static bool is_understood(const Schema *schema, const Section *s)
{
        return schema_find(schema, s->type) || (s->n_pairs > 0 && storage_id_is_valid(s->id, strlen(s->id)));
}

/* Returns the number of the first line that is neither blank nor a comment, or 0 if there is none. */
static unsigned first_line_of_content(const TextFile *t)
{
        for (size_t i = 0; i < t->n_lines; i++) {
                const TextLine *l = &t->lines[i];
                size_t n = 0;

                while (n < l->len && is_blank(l->s[n]))
                        n++;
                if (n < l->len && l->s[n] != '#')
                        return (unsigned) i + 1;
        }
        return 0;
}

static unsigned first_unreadable_line(const TextFile *t)
{
        for (size_t i = 0; i < t->n_lines; i++)
                if (memmem(t->lines[i].s, t->lines[i].len, REPLACEMENT, strlen(REPLACEMENT)))
                        return (unsigned) i + 1;
        return 0;
}

/* Sets Config.foreign if the file is damaged or is no storage.cfg. Such a file is never written, so nothing is lost. */
static int find_foreign(Config *c, const Schema *schema, const TextFile *t, SectionFile *f)
{
        unsigned line = t->nul_line;
        char shown[64];

        if (line > 0) {
                c->foreign = xasprintf(TEXTFILE_NUL_MESSAGE, line);
        } else if (!str_eq(t->encoding, "UTF-8") && (line = first_unreadable_line(t)) > 0) {
                c->foreign = xasprintf(MSG(LINE_CANNOT_READ, "line %u can't be read as %s"), line, t->encoding);
        } else {
                for (size_t i = 0; i < f->n_sections; i++)
                        if (is_understood(schema, &f->sections[i]))
                                return 0;
                line = first_line_of_content(t);
                if (line == 0)
                        return 0;
                c->foreign =
                        xasprintf(MSG(DEFINES_NO_STORAGE,
                                      "it defines no storage, and line %u is '%s', so it may be another file"),
                                  line, str_show(t->lines[line - 1].s, t->lines[line - 1].len, shown, sizeof(shown)));
        }
        return section_file_warn(f, line, "%s: " MSG(STORAGED_NOT_WRITE, "storaged does not write to it"), c->foreign);
}

static int finish(const SectionEdit *e, char **ret)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        TRY(section_edit_finish(e, &b));
        *ret = strbuf_take(&b);
        return 0;
}

int config_text_take(Config *c, const Schema *schema, SectionEdit *e)
{
        /*
         * Normalize the line endings. With CR LF, Proxmox VE's tools would read all sections as lines of the first one,
         * and lose them.
         */

        TRY(finish(e, &c->text));
        return find_foreign(c, schema, &e->text, &e->file);
}

/* --- formatting a storage's properties as the lines of its section */

/* Ranks a property in Proxmox VE's order of lines: `disable`, then required properties, then the others. */
static int find_rank(const Type *type, const char *key)
{
        const Property *p = type_find_property(type, key);

        if (str_eq(key, "disable"))
                return 0;
        return p && (p->flags & STORAGED_PROPERTY_REQUIRED) ? 1 : 2;
}

static int compare_keys(const Type *type, const char *a, const char *b)
{
        int ranks[] = { find_rank(type, a), find_rank(type, b) };

        return ranks[0] != ranks[1] ? ranks[0] - ranks[1] : strcmp(a, b);
}

static void write_pair(const ConfigPair *p, StrBuf *b)
{
        if (!str_eq(p->key, "disable"))
                strbuf_addf(b, "\t%s %s\n", p->key, p->value);
        else if (str_eq(p->value, "1"))
                strbuf_adds(b, "\tdisable\n");
}

static void write_pairs(const StorageConfig *s, StrBuf *b)
{
        for (int rank = 0; rank < 3; rank++)
                for (size_t i = 0; i < s->n_pairs; i++) {
                        const ConfigPair *p = &s->pairs[i];

                        /*
                         * Don't write `shared` and `content` if they have their defaults, because those follow from the
                         * storage's type.
                         */
                        bool is_implied = p->is_default && (str_eq(p->key, "shared") || str_eq(p->key, "content"));

                        if (find_rank(s->type, p->key) == rank && !is_implied)
                                write_pair(p, b);
                }
}

/* --- adding, changing and removing sections */

static int begin(SectionEdit *e, const Config *c)
{
        return section_edit_begin(e, c->text, strlen(c->text), SECTION_EDIT_SEPARATE | SECTION_EDIT_KEEP_COMMENTS);
}

/* The section that a storage was read from; it always exists. */
static const Section *find_section(const SectionFile *f, unsigned line)
{
        size_t i = 0;

        while (i < f->n_sections && f->sections[i].line != line)
                i++;
        assert(i < f->n_sections);
        return &f->sections[i];
}

int config_text_copy(const Config *c, char **ret)
{
        AUTO(section_edit_deinit) SectionEdit e = { 0 };

        TRY(begin(&e, c));
        return finish(&e, ret);
}

int config_text_append(const Config *c, const StorageConfig *s, char **ret)
{
        AUTO(section_edit_deinit) SectionEdit e = { 0 };

        TRY(begin(&e, c));
        write_pairs(s, section_edit_extend(&e, NULL, s->type_name, s->id));
        return finish(&e, ret);
}

int config_text_replace(const Config *c, unsigned line, const StorageConfig *s, char **ret)
{
        AUTO(section_edit_deinit) SectionEdit e = { 0 };
        StrBuf *to;

        TRY(begin(&e, c));
        to = section_edit_replace(&e, find_section(&e.file, line));
        strbuf_addf(to, "%s: %s\n", s->type_name, s->id);
        write_pairs(s, to);
        return finish(&e, ret);
}

int config_text_remove(const Config *c, const char *id, char **ret)
{
        AUTO(section_edit_deinit) SectionEdit e = { 0 };

        TRY(begin(&e, c));
        for (size_t i = 0; i < e.file.n_sections; i++)
                if (str_eq(e.file.sections[i].id, id))
                        section_edit_remove(&e, &e.file.sections[i]);
        return finish(&e, ret);
}

/* Returns the line that has the key now, or else the line after which the key belongs. */
static unsigned find_place(const Section *section, const Type *type, const char *key)
{
        unsigned place = section->line;

        for (size_t i = 0; i < section->n_pairs; i++) {
                const SectionPair *p = &section->pairs[i];

                if (str_eq(p->key, key))
                        return p->line;
                if (compare_keys(type, p->key, key) < 0)
                        place = p->line;
        }
        return place;
}

static int compare_given(const void *a, const void *b, void *type)
{
        const ConfigPair *const *x = a, *const *y = b;

        return compare_keys(type, (*x)->key, (*y)->key);
}

int config_text_change(const Config *c, unsigned line, const StorageConfig *given, const StrList *remove, char **ret)
{
        AUTO(freep) const ConfigPair **sorted = xcalloc(given->n_pairs + 1, sizeof(*sorted));
        AUTO(section_edit_deinit) SectionEdit e = { 0 };
        const Section *section;

        TRY(begin(&e, c));
        section = find_section(&e.file, line);
        for (size_t i = 0; remove && i < remove->n; i++)
                section_edit_unset(&e, section, remove->items[i]);
        for (size_t i = 0; i < given->n_pairs; i++)
                sorted[i] = &given->pairs[i];
        qsort_r(sorted, given->n_pairs, sizeof(*sorted), compare_given, (void *) given->type);
        for (size_t i = 0; i < given->n_pairs; i++) {
                section_edit_unset(&e, section, sorted[i]->key);
                write_pair(sorted[i], section_edit_after(&e, find_place(section, given->type, sorted[i]->key)));
        }
        return finish(&e, ret);
}
