/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest/domain/published-list.h"

#include <sys/param.h>

#include "base/alloc.h"
#include "base/try.h"
#include "modules/guest/record-kinds.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/json-scan.h"

#define PART_BYTES_MAX ((1u << 20) - 1024) /* for the rows; the rest is room for the other members of the record */
#define PARTS_MAX 1024                     /* more than a cluster directory holds */

void published_list_deinit(PublishedList *list)
{
        json_object_put(list->parts);
        json_object_put(list->rows);
}

bool published_list_is_part(const char *name, const char *node)
{
        const char *rest = str_skip(name, node);

        return rest && (rest[0] == '\0' || rest[0] == '@');
}

/* --- reading */

static int list_names(Core *c, void *names, struct storaged_error *err)
{
        return record_list_names(&c->paths, &definitions_record_kind, names, err);
}

int job_published_list_read(Job *j, PublishedList *ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        *ret = (PublishedList) { json_array(), json_array() };
        TRY(job_in_io_thread(j, list_names, &names, err));
        VEC_EACH (name, &names) {
                const char *at = strchr(*name, '@');
                const size_t index = at ? strtoul(at + 1, NULL, 10) : 0;
                AUTO_JSON *record = NULL;

                if (!published_list_is_part(*name, job_get_core(j)->node) || index >= PARTS_MAX)
                        continue;
                TRY(job_record_read(j, &definitions_record_kind, *name, &record, err));
                if (json_object_array_put_idx(ret->parts, index, json_object_get(json_get(record, "guests"))) < 0)
                        return error_oom(err);
                JSON_EACH (row, json_get(record, "guests"))
                        json_array_append(ret->rows, json_object_get(row));
        }
        return 0;
}

int job_published_list_read_all(Job *j, RecordList *ret, struct storaged_error *err)
{
        int r = job_record_list(j, &definitions_record_kind, ret, err);

        VEC_EACH (record, ret)
                record->name[strcspn(record->name, "@")] = '\0';
        return r;
}

/* --- writing */

static const char *get_uuid(json_object *row)
{
        return json_get_string(row, "uuid") ?: "";
}

/* Returns an object that maps the UUID of each guest to the last part that lists it. */
static json_object *index_parts(json_object *parts)
{
        json_object *index = json_empty_object();

        for (size_t i = 0; i < json_count_rows(parts); i++)
                JSON_EACH (row, json_get_row(parts, i))
                        JSON_SET(index, J_UINT(get_uuid(row), i));
        return index;
}

/* Finds the first part from `first` on that has room for the row, and adds the row's size to that part's `bytes`. */
static int find_room(size_t bytes[static PARTS_MAX], size_t first, json_object *row)
{
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;
        size_t i = first;

        jsonw_tree(&text, row);
        TRY(strbuf_error(&text));
        while (i < PARTS_MAX - 1 && bytes[i] > 0 && bytes[i] + text.len > PART_BYTES_MAX)
                i++;
        bytes[i] += text.len + strlen(",");
        return (int) i;
}

/* Appends the new parts to `parts`. The known guests are placed first, so that new guests don't displace them. */
static int distribute(json_object *old_parts, json_object *rows, json_object *parts)
{
        AUTO(freep) size_t *bytes = xcalloc(PARTS_MAX, sizeof(*bytes));
        AUTO_JSON *old_index = index_parts(old_parts), *index = json_empty_object();

        JSON_EACH (row, rows) {
                const char *uuid = get_uuid(row);
                int part;

                if (!json_get(old_index, uuid))
                        continue;
                part = TRY(find_room(bytes, json_get_uint(old_index, uuid, 0), row));
                JSON_SET(index, J_INT(uuid, part));
        }
        JSON_EACH (row, rows) {
                int part = (int) json_get_int(index, get_uuid(row), -1);

                if (part < 0)
                        part = TRY(find_room(bytes, 0, row));
                while (json_count_rows(parts) <= (size_t) part)
                        json_array_append(parts, json_array());
                json_array_append(json_get_row(parts, (size_t) part), json_object_get(row));
        }
        return 0;
}

static bool is_same_part(json_object *old_rows, json_object *rows)
{
        return json_count_rows(rows) > 0 ? json_object_equal(old_rows, rows) : json_count_rows(old_rows) == 0;
}

static int write_further_part(Job *j, size_t index, json_object *rows, struct storaged_error *err)
{
        const char *node = job_get_core(j)->node;
        AUTO(freep) char *name = xasprintf("%s@%zu", node, index);
        AUTO_JSON *record = NULL;

        if (json_count_rows(rows) == 0)
                return job_record_remove(j, &definitions_record_kind, name, NULL, err);
        record = JSON_OBJECT(J_STRING("node", node), J_VALUE("guests", json_object_get(rows)));
        return job_record_write(j, &definitions_record_kind, name, record, NULL, err);
}

int job_published_list_write(Job *j, const PublishedList *old, json_object *rows, struct storaged_error *err)
{
        AUTO_JSON *parts = json_array(), *first = NULL;
        const char *node = job_get_core(j)->node;
        bool has_changed;

        if (distribute(old->parts, rows, parts) < 0)
                return error_oom(err);
        has_changed = !is_same_part(json_get_row(old->parts, 0), json_get_row(parts, 0));
        for (size_t i = MAX(json_count_rows(old->parts), json_count_rows(parts)); i-- > 1;) {
                if (is_same_part(json_get_row(old->parts, i), json_get_row(parts, i)))
                        continue;
                TRY(write_further_part(j, i, json_get_row(parts, i), err));
                has_changed = true;
        }
        if (!has_changed)
                return 0;
        if (json_count_rows(rows) == 0)
                return job_record_remove(j, &definitions_record_kind, node, NULL, err);
        /* The first part is written after every change, because `guest recover` takes its time for that of the list. */
        first = JSON_OBJECT(J_VALUE("guests", json_object_get(json_get_row(parts, 0))));
        return job_record_write(j, &definitions_record_kind, node, first, NULL, err);
}
