/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Rows are read and formatted while the answer arrives, without a tree and without an allocation for each row. Printing
 * has to wait for the last one, which may widen a column. json-c only decodes strings with escapes.
 */
#include "cli/volumes.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "cli/output.h"
#include "wire/json.h"

#define WRITE_SIZE (32u << 10)

typedef struct Volume {
        Span volid, format, content; /* ready to be printed */
        Span size;                   /* digits; SPAN_NONE: unknown */
        Span vmid;                   /* digits; SPAN_NONE: no owner */
        Span space;                  /* an object; SPAN_NONE: not thin */
        bool is_approximate;
} Volume;

/* A row of the table, without the padding after the volume id and before the size. */
typedef struct Line {
        size_t at;                                     /* in Volumes.text */
        uint32_t volid_end, size_start, size_end, end; /* relative to that */
        uint32_t volid_width, format_len;
} Line;

void volumes_deinit(Volumes *v)
{
        VEC_DEINIT(&v->lines);
        strbuf_deinit(&v->text);
        strlist_deinit(&v->aside);
}

static bool is_plain(Span s)
{
        for (size_t i = 0; i < s.len; i++)
                if ((unsigned char) s.p[i] < 0x20 || (unsigned char) s.p[i] >= 0x7f)
                        return false;
        return true;
}

/* A string as it is printed, with control characters escaped. */
static int read_text(Volumes *v, Span value, Span *ret)
{
        AUTO(strbuf_deinit) StrBuf escaped = STRBUF_INIT;
        AUTO_JSON *o = NULL;
        const char *s;
        Span plain;

        *ret = (Span) { "", 0 };
        if (!span_is_string(value))
                return 0;
        if (span_plain_string(value, &plain) && is_plain(plain)) {
                *ret = plain;
                return 0;
        }
        if (json_parse(value.p, value.len, &o) < 0)
                return -EINVAL;
        output_escape(&escaped, json_object_get_string(o), false);
        if (strbuf_error(&escaped) < 0 || strlist_add(&v->aside, escaped.data ? escaped.data : "", escaped.len) < 0)
                return -ENOMEM;
        s = v->aside.items[v->aside.n - 1];
        *ret = (Span) { s, strlen(s) };
        return 0;
}

/* A number, maybe in quotes. */
static Span read_number(Span value)
{
        uint64_t number;
        Span s = value;

        (void) span_plain_string(value, &s);
        return span_uint(s, &number) ? s : SPAN_NONE;
}

static int read_member(Volumes *v, Volume *row, Span key, Span value)
{
        if (span_is(key, "volid"))
                return read_text(v, value, &row->volid);
        if (span_is(key, "format"))
                return read_text(v, value, &row->format);
        if (span_is(key, "content"))
                return read_text(v, value, &row->content);
        if (span_is(key, "size"))
                row->size = read_number(value);
        else if (span_is(key, "vmid"))
                row->vmid = span_is(value, "0") ? SPAN_NONE : read_number(value);
        else if (span_is(key, "space"))
                row->space = value;
        else if (span_is(key, "approximate-size"))
                row->is_approximate = span_is(value, "1") || span_is(value, "true");
        return 0;
}

static size_t width_of(Span s)
{
        return output_width(s.p, s.len);
}

static void add_padding(StrBuf *b, size_t width, size_t used)
{
        static const char blanks[] = "                                ";

        while (used < width) {
                size_t n = width - used < sizeof(blanks) - 1 ? width - used : sizeof(blanks) - 1;

                strbuf_add(b, blanks, n);
                used += n;
        }
}

static void add_left(StrBuf *b, Span s, size_t width)
{
        strbuf_add(b, s.p ? s.p : "", s.len);
        add_padding(b, width, width_of(s));
        strbuf_addc(b, ' ');
}

static void add_space(StrBuf *b, Span space)
{
        char buf[OUTPUT_CELL_SIZE];
        Span key, value;
        uint64_t bytes;
        size_t at = 0;

        while (span_next_member(space, &at, &key, &value) > 0)
                if (span_is(key, "allocated") && span_uint(value, &bytes))
                        strbuf_addf(b, "  %s allocated", output_size(bytes, 1, buf));
                else if (span_is(key, "used") && span_uint(value, &bytes))
                        strbuf_addf(b, ", %s of data", output_size(bytes, 1, buf));
}

/* Formats all that does not depend on other rows. */
static Line line_make(StrBuf *b, const Volume *row)
{
        Span size = row->size.p ? row->size : (Span) { "-", 1 };
        Line l = { .at = b->len,
                   .volid_width = (uint32_t) width_of(row->volid),
                   .volid_end = (uint32_t) row->volid.len,
                   .format_len = (uint32_t) row->format.len };

        strbuf_add(b, row->volid.p, row->volid.len);
        add_left(b, row->format, 7);
        add_left(b, row->content, 9);
        l.size_start = (uint32_t) (b->len - l.at);
        if (row->size.p && row->is_approximate)
                strbuf_addc(b, '~');
        strbuf_add(b, size.p, size.len);
        l.size_end = (uint32_t) (b->len - l.at);
        if (row->vmid.p) {
                strbuf_addc(b, ' ');
                strbuf_add(b, row->vmid.p, row->vmid.len);
                if (row->space.p && output_is_for_people())
                        add_space(b, row->space);
        }
        l.end = (uint32_t) (b->len - l.at);
        return l;
}

static int volumes_add(Volumes *v, const Volume *row)
{
        char buf[OUTPUT_CELL_SIZE];
        Volume shown;
        uint64_t bytes;
        Line l;

        if (output_is_human() && row->size.p && span_uint(row->size, &bytes)) {
                shown = *row;
                shown.size.p = output_size(bytes, 1, buf);
                shown.size.len = strlen(buf);
                row = &shown;
        }
        l = line_make(&v->text, row);
        v->volid_width = MAX(v->volid_width, l.volid_width);
        v->size_digits = MAX(v->size_digits, row->size.p ? row->size.len : 1);
        v->any_approximate |= row->is_approximate;
        return VEC_PUSH(&v->lines, l);
}

/* Returns as span_next_element(), and moves *at past the row. */
static int next_row(Volumes *v, Span rows, size_t *at, Volume *ret)
{
        Span object, key, value;
        size_t len = 0;
        int r = span_next_element(rows, at, &object);

        if (r <= 0)
                return r;
        *ret = (Volume) { 0 };
        while ((r = span_next_member(object, &len, &key, &value)) > 0) {
                r = read_member(v, ret, key, value);
                if (r < 0)
                        return r;
        }
        if (r < 0)
                return r;
        span_move(rows, at, object, len);
        return 1;
}

void volumes_consume(void *volumes, StrBuf *body)
{
        Span rows = body->data ? span_member((Span) { body->data, body->len }, "data") : SPAN_NONE;
        size_t at = 0, taken = 0;
        Volume row;

        /* A row goes together with its comma, so another one must follow. */
        while (next_row(volumes, rows, &at, &row) > 0 && str_skip(rows.p + at, ",{") && volumes_add(volumes, &row) >= 0)
                taken = at;
        if (taken > 0)
                strbuf_remove(body, (size_t) (rows.p - body->data) + 1, taken);
}

static bool has_owner(const Line *l)
{
        return l->end > l->size_end;
}

/* First the volumes with an owner, in their order; then the others by format. */
static int by_owner_and_format(const void *a, const void *b, void *userdata)
{
        const char *text = userdata;
        const Line *x = a, *y = b;
        int r = 0;

        if (has_owner(x) != has_owner(y))
                return has_owner(x) ? -1 : 1;
        if (!has_owner(x)) {
                r = memcmp(text + x->at + x->volid_end, text + y->at + y->volid_end, MIN(x->format_len, y->format_len));
                if (r == 0)
                        r = (x->format_len > y->format_len) - (x->format_len < y->format_len);
        }
        return r != 0 ? r : (x->at > y->at) - (x->at < y->at);
}

static bool is_sorted(const Volumes *v)
{
        for (size_t i = 1; i < v->lines.n; i++)
                if (by_owner_and_format(&v->lines.items[i - 1], &v->lines.items[i], v->text.data) > 0)
                        return false;
        return true;
}

/* The column of sizes gets one more character if one of them has a ~. */
static void add_line(StrBuf *b, const Volumes *v, const Line *l)
{
        const char *text = v->text.data + l->at;

        strbuf_add(b, text, l->volid_end);
        add_padding(b, v->volid_width, l->volid_width);
        strbuf_addc(b, ' ');
        strbuf_add(b, text + l->volid_end, l->size_start - l->volid_end);
        add_padding(b, v->size_digits + v->any_approximate, l->size_end - l->size_start);
        strbuf_add(b, text + l->size_start, l->end - l->size_start);
        strbuf_addc(b, '\n');
}

int volumes_print(Volumes *v, FILE *f, Span rows)
{
        static const Volume titles = {
                .volid = { "Volid", 5 },
                .format = { "Format", 6 },
                .content = { "Type", 4 },
                .size = { "Size", 4 },
                .vmid = { "VMID", 4 },
        };
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        Line header = line_make(&v->text, &titles);
        size_t at = 0;
        Volume row;
        int r;

        while ((r = next_row(v, rows, &at, &row)) > 0)
                if (volumes_add(v, &row) < 0)
                        return -ENOMEM;
        if (r >= 0)
                r = strbuf_error(&v->text);
        if (r < 0)
                return r;
        if (!is_sorted(v))
                qsort_r(v->lines.items, v->lines.n, sizeof(*v->lines.items), by_owner_and_format, v->text.data);
        if (v->lines.n == 0 && v->empty) {
                (void) fprintf(f, "%s\n", v->empty);
                return 0;
        }
        if (output_is_for_people()) /* scripts get the titles of Proxmox VE, which may stick out */
                v->size_digits = MAX(v->size_digits, titles.size.len);
        add_line(&b, v, &header);
        for (size_t i = 0; i < v->lines.n; i++) {
                if (b.len >= WRITE_SIZE) {
                        (void) fwrite(b.data, 1, b.len, f);
                        strbuf_remove(&b, 0, b.len);
                }
                add_line(&b, v, &v->lines.items[i]);
        }
        if (strbuf_error(&b) < 0)
                return -ENOMEM;
        (void) fwrite(b.data, 1, b.len, f);
        return 0;
}
