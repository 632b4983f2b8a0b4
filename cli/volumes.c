/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Rows are read and formatted while the answer arrives, without a tree and without an allocation for each row. Printing
 * has to wait for the last one, which may widen a column. json-c only decodes strings with escapes.
 */
#include "cli/volumes.h"

#include <errno.h>
#include <stdckdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/try.h"
#include "cli/output.h"
#include "wire/json.h"

#define WRITE_SIZE (32u << 10)

typedef struct Volume {
        Slice volid, format, content; /* ready to be printed */
        Slice size;                   /* digits; without data: unknown */
        Slice vmid;                   /* digits; without data: no owner */
        Slice space;                  /* an object; without data: not thin */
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

static bool slice_is(Slice s, const char *text)
{
        return strlen(text) == s.len && memcmp(s.data, text, s.len) == 0;
}

/* Finds the content of a string that is printable ASCII without escapes. Returns false for any other value. */
static bool read_plain_string(Slice value, Slice *ret)
{
        if (value.len < 2 || value.data[0] != '"' || value.data[value.len - 1] != '"')
                return false;
        for (size_t i = 1; i < value.len - 1; i++)
                if (value.data[i] < 0x20 || value.data[i] >= 0x7f || value.data[i] == '"' || value.data[i] == '\\')
                        return false;
        *ret = (Slice) { value.data + 1, value.len - 2 };
        return true;
}

/* Returns false unless the value is a number of digits only. */
static bool read_uint(Slice value, uint64_t *ret)
{
        uint64_t n = 0;

        for (size_t i = 0; i < value.len; i++)
                if (value.data[i] < '0' || value.data[i] > '9' || ckd_mul(&n, n, 10) ||
                    ckd_add(&n, n, value.data[i] - '0'))
                        return false;
        *ret = n;
        return value.len > 0;
}

/* A string as it is printed, with control characters escaped. */
static int read_text(Volumes *v, Slice value, Slice *ret)
{
        AUTO(strbuf_deinit) StrBuf escaped = STRBUF_INIT;
        AUTO_JSON *o = NULL;
        const char *s;

        *ret = (Slice) { "", 0 };
        if (value.data[0] != '"' || read_plain_string(value, ret))
                return 0;
        if (json_parse(value.data, value.len, &o) < 0)
                return -EINVAL;
        output_escape(&escaped, json_object_get_string(o), false);
        if (strbuf_error(&escaped) < 0 || strlist_add(&v->aside, escaped.data ? escaped.data : "", escaped.len) < 0)
                return -ENOMEM;
        s = v->aside.items[v->aside.n - 1];
        *ret = (Slice) { s, strlen(s) };
        return 0;
}

/* A number, maybe in quotes. */
static Slice read_number(Slice value)
{
        uint64_t number;
        Slice s = value;

        (void) read_plain_string(value, &s);
        return read_uint(s, &number) ? s : (Slice) { 0 };
}

static int read_member(Volumes *v, Volume *row, const JsonScan *member)
{
        const Slice value = member->value;

        if (json_scan_is_named(member, "volid"))
                return read_text(v, value, &row->volid);
        if (json_scan_is_named(member, "format"))
                return read_text(v, value, &row->format);
        if (json_scan_is_named(member, "content"))
                return read_text(v, value, &row->content);
        if (json_scan_is_named(member, "size"))
                row->size = read_number(value);
        else if (json_scan_is_named(member, "vmid"))
                row->vmid = slice_is(value, "0") ? (Slice) { 0 } : read_number(value);
        else if (json_scan_is_named(member, "space"))
                row->space = value;
        else if (json_scan_is_named(member, "approximate-size"))
                row->is_approximate = slice_is(value, "1") || slice_is(value, "true");
        return 0;
}

static size_t width_of(Slice s)
{
        return output_width(s.data, s.len);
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

static void add_left(StrBuf *b, Slice s, size_t width)
{
        strbuf_add(b, s.data ? s.data : "", s.len);
        add_padding(b, width, width_of(s));
        strbuf_addc(b, ' ');
}

static void add_space(StrBuf *b, Slice space)
{
        char buf[OUTPUT_CELL_SIZE];
        JsonScan members;
        uint64_t bytes;

        if (!json_scan_begin(&members, space, '{'))
                return;
        while (json_scan_next(&members) > 0)
                if (json_scan_is_named(&members, "allocated") && read_uint(members.value, &bytes))
                        strbuf_addf(b, "  %s allocated", output_size(bytes, 1, buf));
                else if (json_scan_is_named(&members, "used") && read_uint(members.value, &bytes))
                        strbuf_addf(b, ", %s of data", output_size(bytes, 1, buf));
}

/* Formats all that does not depend on other rows. */
static Line line_make(StrBuf *b, const Volume *row)
{
        Slice size = row->size.data ? row->size : (Slice) { "-", 1 };
        Line l = { .at = b->len,
                   .volid_width = (uint32_t) width_of(row->volid),
                   .volid_end = (uint32_t) row->volid.len,
                   .format_len = (uint32_t) row->format.len };

        strbuf_add(b, row->volid.data, row->volid.len);
        add_left(b, row->format, 7);
        add_left(b, row->content, 9);
        l.size_start = (uint32_t) (b->len - l.at);
        if (row->size.data && row->is_approximate)
                strbuf_addc(b, '~');
        strbuf_add(b, size.data, size.len);
        l.size_end = (uint32_t) (b->len - l.at);
        if (row->vmid.data) {
                strbuf_addc(b, ' ');
                strbuf_add(b, row->vmid.data, row->vmid.len);
                if (row->space.data && output_is_for_people())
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

        if (output_is_human() && row->size.data && read_uint(row->size, &bytes)) {
                shown = *row;
                shown.size.data = output_size(bytes, 1, buf);
                shown.size.len = strlen(buf);
                row = &shown;
        }
        l = line_make(&v->text, row);
        v->volid_width = MAX(v->volid_width, l.volid_width);
        v->size_digits = MAX(v->size_digits, row->size.data ? row->size.len : 1);
        v->any_approximate |= row->is_approximate;
        return VEC_PUSH(&v->lines, l);
}

/* Returns as json_scan_next(). */
static int next_row(Volumes *v, JsonScan *rows, Volume *ret)
{
        JsonScan members;

        if (!TRY(json_scan_enter_next(rows)))
                return 0;
        if (!json_scan_begin(&members, rows->value, '{'))
                return -EINVAL;
        *ret = (Volume) { 0 };
        while (TRY(json_scan_next(&members)))
                TRY(read_member(v, ret, &members));
        json_scan_leave(rows, &members);
        return 1;
}

void volumes_consume(void *volumes, StrBuf *body)
{
        JsonScan rows;
        size_t taken = 0;
        Volume row;

        if (!body->data ||
            !json_scan_begin(&rows, json_scan_find_start((Slice) { body->data, body->len }, "data"), '['))
                return;
        const char *first = rows.rest.data;
        /* A row goes together with its comma, so another one must follow. */
        while (next_row(volumes, &rows, &row) > 0 && str_skip(rows.rest.data, ",{") && volumes_add(volumes, &row) >= 0)
                taken = (size_t) (rows.rest.data + 1 - first);
        if (taken > 0)
                strbuf_remove(body, (size_t) (first - body->data), taken);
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

int volumes_print(Volumes *v, FILE *f, Slice rows)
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
        JsonScan scan;
        Volume row;
        int r;

        if (!json_scan_begin(&scan, rows, '['))
                return -EINVAL;
        while ((r = next_row(v, &scan, &row)) > 0)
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
