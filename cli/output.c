/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * All formats are made from the JSON value of the answer. Its text may come from file names or from servers, so
 * characters that could control a terminal or break a table are printed as \xNN.
 */
#include "cli/output.h"

#include <errno.h>
#include <inttypes.h>
#include <locale.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>
#include <wchar.h>

#include "cli/progress.h"
#include "wire/json.h"

#define DEFAULT_TERMINAL_WIDTH 80
#define SHRUNK_WIDTH_MIN 8
#define ELLIPSIS "..."

static OutputStyle style;

void output_set_style(OutputStyle new_style)
{
        style = new_style;
}

bool output_is_for_people(void)
{
        return style.terminal_width > 0 || style.is_human;
}

bool output_is_human(void)
{
        return style.is_human;
}

size_t output_get_terminal_width(FILE *f)
{
        struct winsize size;

        if (!isatty(fileno(f)))
                return 0;
        return ioctl(fileno(f), TIOCGWINSZ, &size) == 0 && size.ws_col > 0 ? size.ws_col : DEFAULT_TERMINAL_WIDTH;
}

const char *output_size(uint64_t bytes, uint64_t unit, char buf[OUTPUT_CELL_SIZE])
{
        if (style.is_human)
                progress_format_bytes(buf, OUTPUT_CELL_SIZE, bytes);
        else
                (void) snprintf(buf, OUTPUT_CELL_SIZE, "%" PRIu64, bytes / unit);
        return buf;
}

int output_format_from_string(const char *s, enum output_format *ret)
{
        static const char *const names[] = { "text", "json", "json-pretty", "yaml" };

        for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
                if (str_eq(s, names[i])) {
                        *ret = (enum output_format) i;
                        return 0;
                }
        return -EINVAL;
}

/* The length of the printable character at `p`; 0 for a control character or invalid UTF-8. */
static size_t printable(const unsigned char *p)
{
        size_t n;

        if (p[0] < 0x80)
                return p[0] >= 0x20 && p[0] != 0x7f;
        n = p[0] >= 0xf0 && p[0] <= 0xf4 ? 4 : p[0] >= 0xe0 ? 3 : p[0] >= 0xc2 ? 2 : 0;
        if (p[0] > 0xf4)
                n = 0;
        for (size_t i = 1; i < n; i++)
                if ((p[i] & 0xc0) != 0x80) /* also false for the NUL at the end */
                        return 0;
        if (n == 2 && p[0] == 0xc2 && p[1] < 0xa0) /* C1 */
                return 0;
        return n;
}

static bool is_plain(const char *s)
{
        for (const unsigned char *p = (const unsigned char *) s; *p; p++)
                if (*p < 0x20 || *p >= 0x7f)
                        return false;
        return true;
}

void output_escape(StrBuf *b, const char *s, bool is_text)
{
        const unsigned char *p = (const unsigned char *) s;

        while (*p) {
                size_t n = is_text && (*p == '\n' || *p == '\t') ? 1 : printable(p);

                if (n > 0)
                        strbuf_add(b, p, n);
                else
                        strbuf_addf(b, "\\x%02x", *p);
                p += n ? n : 1;
        }
}

void output_text(FILE *f, const char *s)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;

        if (is_plain(s) || !isatty(fileno(f))) {
                (void) fputs(s, f);
                return;
        }
        output_escape(&b, s, true);
        (void) fwrite(b.data ? b.data : "", 1, b.len, f);
}

const char *output_scalar(json_object *v, char buf[OUTPUT_CELL_SIZE])
{
        switch (json_object_get_type(v)) {
        case json_type_null:
                return "";
        case json_type_string:
                return json_object_get_string(v);
        case json_type_int:
                if (json_object_get_int64(v) < 0)
                        (void) snprintf(buf, OUTPUT_CELL_SIZE, "%" PRId64, json_object_get_int64(v));
                else
                        (void) snprintf(buf, OUTPUT_CELL_SIZE, "%" PRIu64, json_object_get_uint64(v));
                return buf;
        default:
                return json_text(v);
        }
}

/* --- yaml */

/* True if YAML reads the text as a string without quotes. */
static bool yaml_is_bare(const char *s)
{
        static const char *const words[] = { "null", "true", "false", "yes", "no", "on", "off", "y", "n" };

        if (!((*s >= 'a' && *s <= 'z') || (*s >= 'A' && *s <= 'Z') || *s == '/'))
                return false;
        for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
                if (strcasecmp(s, words[i]) == 0)
                        return false;
        for (const char *p = s; *p; p++) {
                if ((signed char) *p < 0x20 || *p == 0x7f) /* bytes of non-ASCII characters are negative */
                        return false;
                if ((*p == ':' && (p[1] == ' ' || !p[1])) || (*p == ' ' && (p[1] == '#' || !p[1])))
                        return false;
        }
        return true;
}

/* YAML forbids these characters, or takes them for line breaks; JSON does not. Returns the bytes of one at `s`, or 0.
 */
static size_t yaml_find_special(const char *s, unsigned *ret)
{
        const unsigned char *p = (const unsigned char *) s;

        if (p[0] == 0x7f || (p[0] == 0xc2 && p[1] >= 0x80 && p[1] <= 0x9f)) {
                *ret = p[p[0] == 0xc2];
                return p[0] == 0xc2 ? 2 : 1;
        }
        if ((p[0] & 0xf0) != 0xe0 || !p[1] || !p[2])
                return 0;
        *ret = (p[0] & 0x0fu) << 12 | (p[1] & 0x3fu) << 6 | (p[2] & 0x3fu);
        return *ret == 0x2028 || *ret == 0x2029 || *ret == 0xfeff || *ret >= 0xfffe ? 3 : 0;
}

static void yaml_string(StrBuf *b, const char *s)
{
        AUTO(strbuf_deinit) StrBuf quoted = STRBUF_INIT;

        if (yaml_is_bare(s)) {
                strbuf_adds(b, s);
                return;
        }
        jsonw_string(&quoted, s);
        for (size_t i = 0; i < quoted.len;) {
                unsigned code = 0;
                size_t n = yaml_find_special(quoted.data + i, &code);

                if (n > 0)
                        strbuf_addf(b, "\\u%04x", code);
                else
                        strbuf_add(b, quoted.data + i, 1);
                i += n > 0 ? n : 1;
        }
}

static void yaml_indent(StrBuf *b, int depth)
{
        for (int i = 0; i < depth; i++)
                strbuf_adds(b, "  ");
}

static void yaml_value(StrBuf *b, json_object *v, int depth, bool in_line);

static bool yaml_is_block(json_object *v)
{
        return (json_object_is_type(v, json_type_object) && json_object_object_length(v) > 0) ||
               (json_object_is_type(v, json_type_array) && json_object_array_length(v) > 0);
}

static void yaml_object(StrBuf *b, json_object *o, int depth, bool in_line)
{
        json_object_object_foreach (o, key, value) {
                if (!in_line)
                        yaml_indent(b, depth);
                in_line = false;
                yaml_string(b, key);
                strbuf_adds(b, yaml_is_block(value) ? ":\n" : ": ");
                yaml_value(b, value, depth + 1, false);
        }
}

static void yaml_array(StrBuf *b, json_object *a, int depth, bool in_line)
{
        for (size_t i = 0; i < json_object_array_length(a); i++) {
                if (!in_line)
                        yaml_indent(b, depth);
                in_line = false;
                strbuf_adds(b, "- ");
                yaml_value(b, json_object_array_get_idx(a, i), depth + 1, true);
        }
}

static void yaml_value(StrBuf *b, json_object *v, int depth, bool in_line)
{
        if (yaml_is_block(v)) {
                if (json_object_is_type(v, json_type_object))
                        yaml_object(b, v, depth, in_line);
                else
                        yaml_array(b, v, depth, in_line);
                return;
        }
        if (json_object_is_type(v, json_type_string))
                yaml_string(b, json_object_get_string(v));
        else
                strbuf_adds(b, v ? json_text(v) : "null");
        strbuf_addc(b, '\n');
}

void output_yaml(StrBuf *b, json_object *value)
{
        strbuf_adds(b, "---\n");
        yaml_value(b, value, 0, false);
}

int output_value(FILE *f, json_object *value, enum output_format format)
{
        int flags = JSON_C_TO_STRING_NOSLASHESCAPE;
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        size_t len = 0;
        const char *s;

        if (format == OUTPUT_YAML) {
                output_yaml(&b, value);
                (void) fwrite(b.data, 1, b.len, f);
                return strbuf_error(&b);
        }
        if (format == OUTPUT_JSON_PRETTY)
                flags |= JSON_C_TO_STRING_PRETTY | JSON_C_TO_STRING_SPACED;
        s = value ? json_object_to_json_string_length(value, flags, &len) : "null";
        if (!s)
                return -ENOMEM;
        (void) fwrite(s, 1, value ? len : strlen(s), f);
        (void) fputc('\n', f);
        return 0;
}

/* --- tables */

/* The columns of the character at `s`: 2 for a Chinese one, 0 for a combining one. Our text is UTF-8 in any locale. */
static size_t character_width(const char *s, size_t len)
{
        static locale_t utf8;
        mbstate_t state = { 0 };
        locale_t previous;
        wchar_t c;
        int width;

        if (!utf8)
                utf8 = newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t) 0);
        if (!utf8)
                return 1;
        previous = uselocale(utf8);
        width = mbrtowc(&c, s, len, &state) <= len ? wcwidth(c) : 1;
        (void) uselocale(previous);
        return width < 0 ? 1 : (size_t) width;
}

size_t output_width(const char *s, size_t len)
{
        size_t n = 0;

        for (size_t i = 0; i < len; i++) {
                unsigned char byte = (unsigned char) s[i];

                if (byte >= 0xc0 && output_is_for_people())
                        n += character_width(s + i, len - i);
                else
                        n += (byte & 0xc0) != 0x80;
        }
        return n;
}

static size_t text_width(const char *s)
{
        return output_width(s, strlen(s));
}

static const char *title_of(const Column *c)
{
        return style.is_human && c->human_title ? c->human_title : c->title;
}

static const char *cell_of(const Column *c, json_object *row, char buf[OUTPUT_CELL_SIZE])
{
        if (c->cell)
                return c->cell(row, buf);
        if (c->is_bytes && style.is_human && json_get(row, c->key))
                return output_size(json_get_uint(row, c->key, 0), 1, buf);
        return output_scalar(json_get(row, c->key), buf);
}

/* The text of a cell, on one line. `escaped` holds it if it had to be escaped. */
static const char *cell_text(const Column *c, json_object *row, char buf[OUTPUT_CELL_SIZE], StrBuf *escaped)
{
        const char *s = cell_of(c, row, buf);

        if (!s || is_plain(s))
                return s;
        escaped->len = 0;
        output_escape(escaped, s, false);
        return strbuf_error(escaped) ? "" : escaped->len ? escaped->data : "";
}

static size_t column_width(const Column *c, json_object *const *rows, size_t n_rows, StrBuf *escaped)
{
        char buf[OUTPUT_CELL_SIZE];
        size_t max = c->fits_title ? strlen(title_of(c)) : 0;

        if (c->is_fixed)
                return c->width;
        for (size_t i = 0; i < n_rows; i++) {
                const char *s = cell_text(c, rows[i], buf, escaped);
                size_t n = s ? text_width(s) : 0;

                max = n > max ? n : max;
        }
        max += c->extra;
        return max > c->width ? max : c->width;
}

static void add_cell(StrBuf *b, const char *s, size_t width, bool is_right, bool is_last)
{
        static const char blanks[] = "                                                                ";
        size_t n = text_width(s), pad = width > n ? width - n : 0;

        if (!is_right)
                strbuf_adds(b, s);
        while (pad > 0 && (is_right || !is_last)) {
                size_t k = pad < sizeof(blanks) - 1 ? pad : sizeof(blanks) - 1;

                strbuf_add(b, blanks, k);
                pad -= k;
        }
        if (is_right)
                strbuf_adds(b, s);
}

/* Returns `s`, or in `cut` as much of it as fits in `width`. */
static const char *shorten(const char *s, size_t width, StrBuf *cut)
{
        size_t len = 0, used = strlen(ELLIPSIS);

        if (text_width(s) <= width)
                return s;
        for (size_t n; (n = printable((const unsigned char *) s + len)) > 0; len += n) {
                used += output_width(s + len, n);
                if (used > width)
                        break;
        }
        strbuf_addf(cut, "%.*s" ELLIPSIS, (int) len, s);
        return cut->data ?: "";
}

/* Narrows the widest of the columns that allow it, until the table fits the terminal. */
static void shrink(const Column *columns, size_t *widths, size_t n)
{
        size_t total = n - 1;

        for (size_t i = 0; i < n; i++)
                total += widths[i];
        for (; style.terminal_width > 0 && total > style.terminal_width; total--) {
                size_t *widest = NULL;

                for (size_t i = 0; i < n; i++)
                        if (columns[i].may_shrink && widths[i] > (widest ? *widest : SHRUNK_WIDTH_MIN))
                                widest = &widths[i];
                if (!widest)
                        return;
                (*widest)--;
        }
}

static void add_row(StrBuf *b, const Column *columns, const size_t *widths, size_t n, json_object *row, StrBuf *escaped)
{
        char buf[OUTPUT_CELL_SIZE];

        for (size_t i = 0; i < n; i++) {
                const char *s = row ? cell_text(&columns[i], row, buf, escaped) : title_of(&columns[i]);
                AUTO(strbuf_deinit) StrBuf cut = STRBUF_INIT;

                if (!s)
                        break;
                if (columns[i].may_shrink)
                        s = shorten(s, widths[i], &cut);
                if (i > 0)
                        strbuf_addc(b, ' ');
                add_cell(b, s, widths[i], columns[i].is_right, i + 1 == n);
        }
        strbuf_addc(b, '\n');
}

int output_table(FILE *f, const Column *columns, size_t n_columns, json_object *const *rows, size_t n_rows,
                 bool without_header)
{
        AUTO(freep) size_t *widths = calloc(n_columns, sizeof(*widths));
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        AUTO(strbuf_deinit) StrBuf escaped = STRBUF_INIT;

        if (!widths)
                return -ENOMEM;
        for (size_t i = 0; i < n_columns; i++)
                widths[i] = column_width(&columns[i], rows, n_rows, &escaped);
        shrink(columns, widths, n_columns);
        if (n_rows == 0 && output_is_for_people())
                strbuf_adds(&b, "There is nothing to list.\n");
        else if (!without_header && !style.without_header)
                add_row(&b, columns, widths, n_columns, NULL, &escaped);
        for (size_t i = 0; i < n_rows; i++)
                add_row(&b, columns, widths, n_columns, rows[i], &escaped);
        if (strbuf_error(&b) || strbuf_error(&escaped))
                return -ENOMEM;
        (void) fwrite(b.data ? b.data : "", 1, b.len, f);
        return 0;
}

int output_rows(json_object *array, json_object ***ret, size_t *ret_n)
{
        size_t n = json_object_is_type(array, json_type_array) ? json_object_array_length(array) : 0;
        json_object **rows = calloc(n + 1, sizeof(*rows));

        if (!rows)
                return -ENOMEM;
        for (size_t i = 0; i < n; i++)
                rows[i] = json_object_array_get_idx(array, i);

        *ret = rows;
        *ret_n = n;
        return 0;
}

int output_object(FILE *f, json_object *o)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        char buf[OUTPUT_CELL_SIZE];
        size_t max = 0;

        if (!json_object_is_type(o, json_type_object))
                return 0;
        json_object_object_foreach (o, name, unused) {
                (void) unused;
                max = text_width(name) > max ? text_width(name) : max;
        }
        json_object_object_foreach (o, key, value) {
                output_escape(&b, key, false);
                strbuf_addc(&b, ':');
                for (size_t i = text_width(key); i <= max; i++)
                        strbuf_addc(&b, ' ');
                output_escape(&b, value ? output_scalar(value, buf) : "-", false);
                strbuf_addc(&b, '\n');
        }
        (void) fwrite(b.data ? b.data : "", 1, b.len, f);
        return strbuf_error(&b);
}

void output_array(const Column *columns, size_t n_columns, json_object *data)
{
        AUTO(freep) json_object **rows = NULL;
        size_t n = 0;

        if (output_rows(data, &rows, &n) >= 0)
                (void) output_table(stdout, columns, n_columns, rows, n, false);
}
