/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A list of ten thousand volumes has to fit a worker's few megabytes. So each row is converted to JSON at once and
 * appended to the previous ones, and only offsets are sorted: there is no tree, and no allocation for each row. The
 * sort makes use of existing order, because plugins return rows by directory or pool.
 */
#include "host/worker/rows.h"

#include <strings.h>

#include "wire/backup-name.h"
#include "wire/json.h"
#include "wire/space.h"
#include "wire/volname-types.h"
#include "wire/volname.h"

/* Keys are passed as JSON, with comma and colon, so that ten thousand rows need not escape the same words. */
static inline void add_text(StrBuf *b, const char *key, const char *value)
{
        if (!value)
                return;
        strbuf_adds(b, key);
        jsonw_string(b, value);
}

static inline void add_uint(StrBuf *b, const char *key, uint64_t value)
{
        strbuf_adds(b, key);
        jsonw_uint(b, value);
}

/* snprintf() would be the most expensive part of a row. */
static void add_volid(StrBuf *b, const char *storage, const char *volname)
{
        char volid[STORAGE_ID_MAX + STORAGED_VOLNAME_MAX];
        size_t n = strnlen(storage, STORAGE_ID_MAX - 1), k = strnlen(volname, STORAGED_VOLNAME_MAX - 1);

        memcpy(volid, storage, n);
        volid[n] = ':';
        memcpy(volid + n + 1, volname, k);
        volid[n + 1 + k] = '\0';
        add_text(b, "\"volid\":", volid);
}

/* A backup that lacks disks must not pass for a complete one. */
static void add_excluded_disks(StrBuf *b, const char *volname)
{
        GuestBackupName name;

        if (guest_backup_name_parse(volname, &name) && name.excluded[0])
                add_text(b, ",\"excluded-disks\":", name.excluded);
}

void row_write(StrBuf *b, const char *storage, const struct storaged_volume *v, const char *path)
{
        jsonw_object_begin(b);
        add_volid(b, storage, v->volname);
        add_text(b, ",\"content\":", content_to_string(v->content));
        if (!path) /* a row of a list */
                add_text(b, ",\"vtype\":", volume_type_of(v->content, v->volname, v->format));
        add_text(b, ",\"format\":", v->format);
        if (v->bytes != STORAGED_SIZE_UNKNOWN)
                add_uint(b, ",\"size\":", v->bytes);
        if (v->used_bytes != STORAGED_SIZE_UNKNOWN)
                add_uint(b, ",\"used\":", v->used_bytes);
        if (v->vmid != 0)
                add_uint(b, ",\"vmid\":", v->vmid);
        if (v->ctime != 0) {
                strbuf_adds(b, ",\"ctime\":");
                jsonw_int(b, v->ctime);
        }
        add_text(b, ",\"parent\":", v->parent);
        add_text(b, ",\"notes\":", v->notes);
        if (v->is_protected)
                add_uint(b, ",\"protected\":", 1);
        if (v->content == STORAGED_CONTENT_BACKUP)
                add_excluded_disks(b, v->volname);
        if (v->is_approximate)
                add_uint(b, ",\"approximate-size\":", 1);
        if (v->file_bytes > 0)
                add_uint(b, ",\"file-size\":", v->file_bytes);
        if (v->chain_bytes > 0)
                add_uint(b, ",\"chain-used\":", v->chain_bytes);
        if (v->is_encrypted)
                add_uint(b, ",\"image-encrypted\":", 1);
        if (v->has_data_file)
                add_uint(b, ",\"data-file\":", 1);
        if (v->has_inner_snapshots)
                add_uint(b, ",\"inner-snapshots\":", 1);
        if (v->has_bitmaps)
                add_uint(b, ",\"bitmaps\":", 1);
        if (v->cluster_bytes > 0)
                add_uint(b, ",\"cluster-size\":", v->cluster_bytes);
        space_write(b, &v->space);
        add_text(b, ",\"path\":", path);
        jsonw_object_end(b);
}

void rows_deinit(Rows *r)
{
        strbuf_deinit(&r->names);
        strbuf_deinit(&r->json);
        VEC_DEINIT(&r->rows);
}

int rows_add(Rows *r, const char *storage, const struct storaged_volume *volume)
{
        Row row = { .name = r->names.len, .json = r->json.len };

        strbuf_add(&r->names, volume->volname, strlen(volume->volname) + 1);
        row_write(&r->json, storage, volume, NULL);
        if (strbuf_error(&r->names) < 0 || strbuf_error(&r->json) < 0)
                return -ENOMEM;
        if (r->json.data[row.json] == ',') /* the writer has separated it from the previous row */
                row.json++;
        row.json_len = r->json.len - row.json;
        return VEC_PUSH(&r->rows, row);
}

static int compare_rows(const char *names, const Row *a, const Row *b)
{
        const char *x = names + a->name, *y = names + b->name;
        int r = strcasecmp(x, y);

        return r ? r : strcmp(x, y);
}

/* How many of the sorted rows come before `row`, or are equal to it if `with_equal`. */
static size_t count_before(const char *names, const Row *rows, size_t n, const Row *row, bool with_equal)
{
        size_t lo = 0;

        while (lo < n) {
                size_t mid = lo + (n - lo) / 2;
                int r = compare_rows(names, &rows[mid], row);

                if (r < 0 || (r == 0 && with_equal))
                        lo = mid + 1;
                else
                        n = mid;
        }
        return lo;
}

/*
 * A merge sort that moves only rows that are out of place: of two sorted halves, the rows before the second half's
 * first one and those after the first half's last one stay where they are. `spare` has room for half of the rows.
 */
static void sort_rows(const char *names, Row *rows, size_t n, Row *spare)
{
        size_t half = n / 2, skip, n_left, n_right, left = 0, right, at;

        if (n < 2)
                return;
        sort_rows(names, rows, half, spare);
        sort_rows(names, rows + half, n - half, spare);
        if (compare_rows(names, &rows[half - 1], &rows[half]) <= 0)
                return;
        skip = count_before(names, rows, half, &rows[half], true);
        n_left = half - skip;
        n_right = count_before(names, rows + half, n - half, &rows[half - 1], false);
        memcpy(spare, rows + skip, n_left * sizeof(*rows));
        for (at = skip, right = half; left < n_left && right < half + n_right; at++)
                rows[at] = compare_rows(names, &rows[right], &spare[left]) < 0 ? rows[right++] : spare[left++];
        memcpy(rows + at, spare + left, (n_left - left) * sizeof(*rows));
}

int rows_write(Rows *r, StrBuf *b, rows_flush_fn flush, void *userdata)
{
        if (r->rows.n > 1) {
                Row *spare = reallocarray(NULL, r->rows.n / 2, sizeof(*spare));

                if (!spare)
                        return -ENOMEM;
                sort_rows(r->names.data, r->rows.items, r->rows.n, spare);
                free(spare);
        }
        jsonw_array_begin(b);
        for (size_t i = 0; i < r->rows.n; i++) {
                int k;

                jsonw_raw(b, r->json.data + r->rows.items[i].json, r->rows.items[i].json_len);
                k = flush ? flush(userdata, b) : 0;
                if (k < 0)
                        return k;
        }
        jsonw_array_end(b);
        return strbuf_error(b);
}
