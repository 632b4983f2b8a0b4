/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Builds the list of unfinished operations from their state files (records). It reads only JSON members that every
 * release writes, so the list also shows what nodes with older releases are doing.
 */
#include "core/job/work.h"

#include "base/alloc.h"
#include "base/shell.h"
#include "base/try.h"
#include "core/job/upid.h"
#include "wire/json-literal.h"
#include "wire/json-struct.h"
#include "wire/volname.h"

static const char *const states[] = {
        [WORK_PENDING] = "pending", [WORK_RUNNING] = "running", [WORK_WAITING] = "waiting",
        [WORK_STOPPED] = "stopped", [WORK_DAMAGED] = "damaged", [WORK_UNKNOWN] = "unknown"
};

static const JsonField fields[] = {
        JSON_STRING(Work, kind, "kind", JSON_REQUIRED),
        JSON_STRING(Work, object, "object", JSON_REQUIRED),
        JSON_STRING(Work, node, "node"),
        JSON_STRING(Work, step, "step"),
        JSON_ENUM(Work, state, "state", states, JSON_LENIENT),
        JSON_INT(Work, since, "since"),
        JSON_STRING(Work, upid, "upid"),
        JSON_STRING(Work, error, "error"),
        JSON_STRING(Work, resume, "resume"),
        JSON_STRING(Work, undo, "undo"),
        { 0 },
};

/* --- building the list of unfinished work */

void work_list_deinit(WorkList *list)
{
        for (size_t i = 0; i < list->n; i++)
                json_struct_deinit(fields, &list->items[i]);
        VEC_DEINIT(list);
}

static int add_row(WorkList *list, json_object *row)
{
        Work w = { 0 };
        int r = json_struct_read(fields, row, &w, NULL);

        for (size_t i = 0; r == 0 && i < list->n; i++)
                r = str_eq(list->items[i].kind, w.kind) && str_eq(list->items[i].object, w.object) &&
                    str_eq(list->items[i].node, w.node);
        if (r == 0)
                VEC_APPEND(list, w);
        if (r != 0)
                json_struct_deinit(fields, &w);
        return r == -ENOMEM ? r : 0;
}

int work_list_add(WorkList *list, const Work *work)
{
        AUTO(strbuf_deinit) StrBuf resume = STRBUF_INIT, undo = STRBUF_INIT;
        AUTO_JSON *row = NULL;
        AUTO(freep) char *word = shell_quote(work->object ?: "");
        Work w = *work;

        if (!word)
                return -ENOMEM;
        record_expand(&resume, w.resume ?: "", word, NULL);
        record_expand(&undo, w.undo ?: "", word, NULL);
        w.resume = resume.data;
        w.undo = undo.data;
        row = json_struct_new(fields, &w);
        if (!row)
                return -ENOMEM;
        TRY(strbuf_error(&resume));
        TRY(strbuf_error(&undo));
        return add_row(list, row);
}

int work_list_parse(WorkList *list, json_object *rows)
{
        JSON_EACH (row, rows)
                if (add_row(list, row) < 0)
                        return -ENOMEM;
        return 0;
}

json_object *work_list_to_json(const WorkList *list)
{
        AUTO_JSON *rows = json_array();

        for (size_t i = 0; i < list->n; i++)
                if (json_struct_write(fields, &list->items[i], json_push_object(rows)) < 0)
                        return NULL;
        return TAKE(rows);
}

static int add_record(WorkList *list, const Paths *p, const RecordKind *kind, const RecordEntry *entry,
                      const char *here)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        Work w = { (char *) kind->work, entry->name ?: (char *) here,
                   kind->place == RECORD_IN_CLUSTER ? NULL : (char *) here };
        AUTO(freep) char *text = NULL;
        FsSeen seen = { 0 };
        int r = TRY(fs_look(entry->path, &seen));

        if (record_is_temporary(entry))
                return r;
        w.since = (int64_t) (seen.mtime_ns / UINT64_C(1000000000));
        if (kind->flags & RECORD_OPAQUE) {
                r = record_load_text(p, kind, entry->name, &text, NULL);
                w.step = text;
                return text ? kind->describe(NULL, w, list) : r;
        }
        if (entry->data)
                return kind->describe(entry->data, w, list);
        (void) record_damaged(p, kind, entry->name, &why);
        w.state = WORK_DAMAGED;
        w.error = why.text;
        return work_list_add(list, &w);
}

/* Returns the kind of record with the next higher `work_order` after `order`, or NULL. */
static const RecordKind *find_next_kind(unsigned order)
{
        const RecordKind *next = NULL;

        RECORD_KIND_EACH (kind)
                if (kind->work_order > order && (!next || kind->work_order < next->work_order))
                        next = kind;
        return next;
}

int work_list_load(WorkList *list, const Paths *p, enum record_place place, const char *here,
                   struct storaged_error *err)
{
        for (const RecordKind *kind = find_next_kind(0); kind; kind = find_next_kind(kind->work_order)) {
                AUTO(record_list_deinit) RecordList records = { 0 };

                if (kind->place == place)
                        TRY(record_list(p, kind, &records, err));
                VEC_EACH (record, &records) {
                        int r = add_record(list, p, kind, record, here);

                        if (r < 0)
                                return error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), record->path,
                                                 fs_strerror(r));
                }
        }
        return 0;
}

void work_take_task(json_object *record, Work *w)
{
        Upid upid;

        w->upid = WORK_TEXT(record, "upid");
        w->error = WORK_TEXT(record, "error");
        w->state = w->error ? WORK_STOPPED : WORK_RUNNING;
        if (w->upid && upid_parse(w->upid, &upid) >= 0)
                w->since = upid.start;
}
