/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Parses, edits and formats the entries of multipath.cfg.
 *
 * storaged's grammar is more lenient than Proxmox VE's. In Proxmox VE, only an empty line ends a section, the first of
 * two equal keys counts, and the file must be UTF-8 with plain line feeds. The parser sets `is_misread` if the text
 * relies on any of these differences.
 */
#include "modules/san/multipath/multipath-entries.h"

#include "base/alloc.h"
#include "base/textfile.h"
#include "base/try.h"
#include "wire/wwid.h"

#define BLANKS " \t\r"
#define PVE_ALIAS_MAX 64
#define PVE_WWID_MAX 128
#define NO_ENTRY ((size_t) -1)

typedef struct Parser {
        MultipathEntries *entries;
        const StrList *old_luns;
        size_t current; /* the entry that takes the next key */
        bool is_open;   /* no empty line has followed the current entry's header */
} Parser;

static void entry_deinit(MultipathEntry *entry)
{
        free(entry->header);
        free(entry->wwid);
        strlist_deinit(&entry->comments);
        strlist_deinit(&entry->lines);
}

void multipath_entries_deinit(MultipathEntries *e)
{
        VEC_EACH (entry, &e->list)
                entry_deinit(entry);
        VEC_DEINIT(&e->list);
        strlist_deinit(&e->comments);
}

/* --- finding and changing entries and their keys */

static bool is_defaults(const MultipathEntry *entry)
{
        return str_skip(entry->header, "defaults:");
}

MultipathEntry *multipath_entries_find(const MultipathEntries *e, const char *wwid)
{
        VEC_EACH (entry, &e->list)
                if (wwid ? str_eq(entry->wwid, wwid) : is_defaults(entry))
                        return entry;
        VEC_EACH (entry, &e->list)
                if (wwid && entry->wwid && wwid_is_same(entry->wwid, wwid))
                        return entry;
        return NULL;
}

/*
 * Appends an entry for the WWID, or with `header` if `wwid` is NULL. The comments at the end of the file move above the
 * new entry.
 */
static MultipathEntry *append(MultipathEntries *e, const char *header, const char *wwid)
{
        MultipathEntry entry = { .header = wwid ? xasprintf("wwid: %s", wwid) : xstrdup(header) };

        str_assign(&entry.wwid, wwid);
        VEC_APPEND(&e->list, entry);
        e->list.items[e->list.n - 1].comments = e->comments;
        e->comments = STRLIST_INIT;
        return &e->list.items[e->list.n - 1];
}

MultipathEntry *multipath_entries_ensure(MultipathEntries *e, const char *wwid)
{
        MultipathEntry *entry = multipath_entries_find(e, wwid);

        return entry ? entry : append(e, "defaults: all", wwid);
}

static const char *get_value(const char *line)
{
        line += strcspn(line, BLANKS);
        return line + strspn(line, BLANKS);
}

/* Whether the line sets that key. `key` ends at its first blank, so it may be a whole line. */
static bool has_key(const char *line, const char *key)
{
        size_t n = strcspn(key, BLANKS);

        return strcspn(line, BLANKS) == n && memcmp(line, key, n) == 0;
}

static char **find_line(const MultipathEntry *entry, const char *key)
{
        for (size_t i = 0; entry && i < entry->lines.n; i++)
                if (has_key(entry->lines.items[i], key))
                        return &entry->lines.items[i];
        return NULL;
}

const char *multipath_entry_get(const MultipathEntry *entry, const char *key)
{
        char **line = find_line(entry, key);

        return line ? get_value(*line) : NULL;
}

static int set_line(MultipathEntry *entry, const char *line)
{
        char **old = find_line(entry, line), *copy;

        if (!old) {
                strlist_append(&entry->lines, line);
                return 1;
        }
        if (str_eq(get_value(*old), get_value(line)))
                return 0;
        copy = xstrdup(line);
        free(*old);
        *old = copy;
        return 1;
}

int multipath_entry_set(MultipathEntry *entry, const char *key, const char *value)
{
        AUTO(freep) char *line = xasprintf("%s %s", key, value);

        return set_line(entry, line);
}

bool multipath_is_pve_wwid(const char *wwid)
{
        size_t n = strspn(wwid, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._:-");
        size_t n_digits = strspn(wwid, "0123456789");
        bool is_device_number = n_digits > 0 && wwid[n_digits] == ':';
        bool is_nvme = str_skip(wwid, "eui.") || str_skip(wwid, "uuid.") || str_skip(wwid, "nvme.");

        return n > 0 && n <= PVE_WWID_MAX && wwid[n] == '\0' && wwid[0] != '-' && !is_device_number && !is_nvme;
}

/* --- parsing and formatting the file's text */

/*
 * Looks up the WWID `typed`, in any spelling, among the LUNs whose multipath settings storaged applied before Proxmox
 * VE took over. Returns the WWID from that list, or NULL.
 */
static const char *find_old_lun(const Parser *p, const char *typed)
{
        if (p->old_luns && strlist_has(p->old_luns, typed))
                return typed;
        for (size_t i = 0; p->old_luns && i < p->old_luns->n; i++)
                if (wwid_is_same(p->old_luns->items[i], typed))
                        return p->old_luns->items[i];
        return NULL;
}

static int parse_header(Parser *p, const char *line)
{
        MultipathEntries *e = p->entries;
        const char *wwid = str_skip(line, "wwid:"), *old = NULL;
        MultipathEntry *entry;

        if (wwid) {
                wwid += strspn(wwid, BLANKS);
                old = find_old_lun(p, wwid);
        }
        if (wwid && !wwid_is_valid(old ? old : wwid))
                wwid = NULL;
        const bool is_respelled_or_repeated = old && (!str_eq(old, wwid) || multipath_entries_find(e, old));
        if (p->is_open || is_respelled_or_repeated)
                e->is_misread = true;

        entry = old ? multipath_entries_ensure(e, old) : append(e, line, wwid);
        if (!entry)
                return -ENOMEM;
        p->current = (size_t) (entry - e->list.items);
        p->is_open = true;
        return 0;
}

static int parse_key(Parser *p, const char *line)
{
        MultipathEntries *e = p->entries;
        MultipathEntry *entry = &e->list.items[p->current];

        if (!p->is_open || find_line(entry, line))
                e->is_misread = true;
        for (size_t i = 0; i < e->comments.n; i++)
                strlist_append(&entry->lines, e->comments.items[i]);
        strlist_deinit(&e->comments);
        e->comments = STRLIST_INIT;
        return set_line(entry, line);
}

static int parse_line(Parser *p, const TextLine *l)
{
        AUTO(freep) char *line = xstrndup(l->s, l->len);
        const char *text;

        text = line + strspn(line, BLANKS);
        if (!*text) {
                if (l->size <= 1) /* a line of blanks does not end a section in Proxmox VE */
                        p->is_open = false;
                return 0;
        }
        if (*text == '#' || (text != line && p->current == NO_ENTRY)) {
                strlist_append(&p->entries->comments, line);
                return 0;
        }
        return text == line ? parse_header(p, line) : parse_key(p, text);
}

int multipath_entries_parse(MultipathEntries *e, const char *bytes, size_t len, const StrList *old_luns)
{
        AUTO(textfile_deinit) TextFile t = TEXTFILE_INIT;
        Parser p = { .entries = e, .old_luns = old_luns, .current = NO_ENTRY };

        TRY(textfile_read(bytes, len, TEXTFILE_TRIM, &t));
        if (t.nul_line)
                return -EINVAL;
        e->is_misread =
                !str_eq(t.encoding, "UTF-8") || memchr(bytes, '\r', len) || (t.n_lines > 0 && t.lines[0].offset > 0);
        for (size_t i = 0; i < t.n_lines; i++)
                TRY(parse_line(&p, &t.lines[i]));
        return 0;
}

static void write_lines(const StrList *lines, const char *indent, StrBuf *to)
{
        for (size_t i = 0; i < lines->n; i++)
                strbuf_addf(to, "%s%s\n", indent, lines->items[i] + (*indent ? strspn(lines->items[i], BLANKS) : 0));
}

char *multipath_entries_to_text(const MultipathEntries *e)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        VEC_EACH (entry, &e->list) {
                write_lines(&entry->comments, "", &b);
                strbuf_addf(&b, "%s\n", entry->header);
                write_lines(&entry->lines, "\t", &b);
                strbuf_addc(&b, '\n');
        }
        write_lines(&e->comments, "", &b);
        return strbuf_take(&b);
}

/* --- copying and removing the keys that only storaged understands */

static bool is_own_line(const MultipathEntry *entry, const char *line)
{
        /* The keys of a LUN in plugins/multipath/cfg.c that Proxmox VE lacks. */
        static const char *const keys[] = { "failback",        "path-grouping-policy", "path-selector", "prio",
                                            "reservation-key", "rr-min-io-rq",         "rr-weight",     "skip-kpartx" };

        if (!entry->wwid)
                return is_defaults(entry) && line[strspn(line, BLANKS)] != '#';
        for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++)
                if (has_key(line, keys[i]))
                        return true;
        return has_key(line, "alias") && strlen(get_value(line)) > PVE_ALIAS_MAX;
}

int multipath_entries_copy_own(const MultipathEntries *file, MultipathEntries *extras)
{
        bool is_changed = false;

        VEC_EACH (entry, &file->list)
                for (size_t i = 0; i < entry->lines.n; i++) {
                        MultipathEntry *copy;
                        int r;

                        if (!is_own_line(entry, entry->lines.items[i]))
                                continue;
                        copy = multipath_entries_ensure(extras, entry->wwid);
                        r = TRY(copy ? set_line(copy, entry->lines.items[i]) : -ENOMEM);
                        is_changed |= r > 0;
                }
        return is_changed;
}

static bool drop_own_lines(MultipathEntry *entry)
{
        size_t n_before = entry->lines.n;

        entry->lines.n = 0;
        for (size_t i = 0; i < n_before; i++) {
                char *line = TAKE(entry->lines.items[i]);

                if (is_own_line(entry, line))
                        free(line);
                else
                        entry->lines.items[entry->lines.n++] = line;
        }
        return entry->lines.n < n_before;
}

bool multipath_entries_drop_own(MultipathEntries *file)
{
        bool is_changed = false;

        for (size_t i = file->list.n; i-- > 0;) {
                if (is_defaults(&file->list.items[i])) {
                        entry_deinit(&file->list.items[i]);
                        VEC_REMOVE(&file->list, i);
                        is_changed = true;
                } else if (drop_own_lines(&file->list.items[i])) {
                        is_changed = true;
                }
        }
        return is_changed;
}

/*
 * Converts a WWID to multipath's spelling, the only one that the plugin accepts. An NVMe id of the form eui.… is left
 * unchanged, because it is the namespace's real name and not another spelling.
 */
static const char *spell_for_multipath(const char *typed, char buf[static WWID_SIZE])
{
        return str_skip(typed, "eui.") || wwid_read(typed, buf, NULL) < 0 ? typed : buf;
}

void multipath_entries_write_missing(const MultipathEntries *file, const MultipathEntries *extras, StrBuf *to)
{
        VEC_EACH (extra, &extras->list) {
                const MultipathEntry *entry = multipath_entries_find(file, extra->wwid);
                char wwid[WWID_SIZE];

                if (extra->wwid && entry)
                        strbuf_addf(to, "again: %s\n", spell_for_multipath(entry->wwid, wwid));
                else if (is_defaults(extra) && !entry)
                        strbuf_addf(to, "%s\n", extra->header);
                else
                        continue;
                for (size_t i = 0; i < extra->lines.n; i++)
                        if (!find_line(entry, extra->lines.items[i]))
                                strbuf_addf(to, "\t%s\n", extra->lines.items[i]);
        }
}

static void summarize(const MultipathEntry *entry, const char *wwid, StrBuf *to)
{
        strbuf_addf(to, "%s%s%s\n", wwid, find_line(entry, "alias") ? " alias" : "",
                    find_line(entry, "no-path-retry") ? " no_path_retry" : "");
}

void multipath_entries_summarize(const MultipathEntries *file, StrBuf *to)
{
        VEC_EACH (entry, &file->list) {
                char buf[WWID_SIZE];
                const char *wwid;

                if (!entry->wwid)
                        continue;
                summarize(entry, entry->wwid, to);
                wwid = spell_for_multipath(entry->wwid, buf);
                if (!str_eq(wwid, entry->wwid))
                        summarize(entry, wwid, to);
        }
}
