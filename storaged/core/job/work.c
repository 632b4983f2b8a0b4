/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads only members that every release has stored, so the list also shows what older nodes are doing. */
#include "core/job/work.h"

#include "base/shell.h"
#include "core/job/upid.h"
#include "wire/json-struct.h"
#include "wire/volname.h"

#define TEXT(o, key) ((char *) json_get_string(o, key))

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

/* --- the list */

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
                r = VEC_PUSH(list, w);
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
        return !row ? -ENOMEM : strbuf_error(&resume) ?: strbuf_error(&undo) ?: add_row(list, row);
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
        AUTO_JSON *rows = json_object_new_array();

        for (size_t i = 0; i < list->n; i++)
                if (json_struct_write(fields, &list->items[i], json_push_object(rows)) < 0)
                        return NULL;
        return TAKE(rows);
}

static int add_record(WorkList *list, const Paths *p, enum record_kind kind, const RecordEntry *entry, const char *here)
{
        const RecordKind *k = &record_kinds[kind];
        struct storaged_error why = STORAGED_ERROR_INIT;
        Work w = { (char *) k->work, entry->name ?: (char *) here,
                   k->place == RECORD_IN_CLUSTER ? NULL : (char *) here };
        AUTO(freep) char *text = NULL;
        FsSeen seen = { 0 };
        int r = fs_look(entry->path, &seen);

        if (r < 0 || record_is_temporary(entry))
                return r;
        w.since = (int64_t) (seen.mtime_ns / UINT64_C(1000000000));
        if (k->flags & RECORD_OPAQUE) {
                r = record_load_text(p, kind, entry->name, &text, NULL);
                w.step = text;
                return text ? k->describe(NULL, w, list) : r;
        }
        if (entry->data)
                return k->describe(entry->data, w, list);
        (void) record_damaged(p, kind, entry->name, &why);
        w.state = WORK_DAMAGED;
        w.error = why.text;
        return work_list_add(list, &w);
}

int work_list_load(WorkList *list, const Paths *p, enum record_place place, const char *here,
                   struct storaged_error *err)
{
        int r = 0;

        for (enum record_kind kind = 0; r >= 0 && kind < RECORD_KIND_MAX; kind++) {
                AUTO(record_list_deinit) RecordList records = { 0 };

                if (record_kinds[kind].place == place && record_kinds[kind].work)
                        r = record_list(p, kind, &records, err);
                for (size_t i = 0; r >= 0 && i < records.n; i++) {
                        r = add_record(list, p, kind, &records.items[i], here);
                        if (r < 0)
                                (void) error_set(err, r, "can't read %s: %s", records.items[i].path, fs_strerror(r));
                }
        }
        return r;
}

/* --- the kinds */

/* For a record that names its task. */
static void take_task(json_object *record, Work *w)
{
        Upid upid;

        w->upid = TEXT(record, "upid");
        w->error = TEXT(record, "error");
        w->state = w->error ? WORK_STOPPED : WORK_RUNNING;
        if (w->upid && upid_parse(w->upid, &upid) >= 0)
                w->since = upid.start;
}

int work_of_ticket(json_object *record, Work w, WorkList *list)
{
        AUTO(freep) char *volume = NULL;

        if (TEXT(record, "volume") && volid_canonical(TEXT(record, "volume"), &volume) == -ENOMEM)
                return -ENOMEM;
        w.object = volume ?: w.object; /* a linked clone has two files */
        w.node = TEXT(record, "source");
        w.step = TEXT(record, "state");
        w.since = json_get_int(record, "created", w.since);
        w.state = str_eq(w.step, "prepared") ? WORK_WAITING : WORK_PENDING;
        w.resume = str_eq(w.step, "aborting") ? NULL : "pvesm migrate commit {name}";
        w.undo = str_eq(w.step, "committing") ? NULL : "pvesm migrate abort {name}";
        return work_list_add(list, &w);
}

int work_of_migration(json_object *record, Work w, WorkList *list)
{
        w.object = TEXT(record, "guest");
        w.step = TEXT(record, "state");
        return str_eq(w.step, "taken") ? 0 : work_list_add(list, &w);
}

int work_of_removal(json_object *record, Work w, WorkList *list)
{
        AUTO(freep) char *resume = NULL;

        if (str_printf(&resume, "pvesm snapshot remove {name} %s", TEXT(record, "snapshot")) < 0)
                return -ENOMEM;
        w.object = TEXT(record, "volume");
        w.resume = resume;
        return work_list_add(list, &w);
}

int work_of_move(json_object *record, Work w, WorkList *list)
{
        w.step = TEXT(record, "state");
        JSON_EACH (disk, json_get(record, "disks")) {
                w.object = TEXT(disk, "from");
                if (work_list_add(list, &w) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* The journal says more, and comes first. The marks remain if its node is gone. */
int work_of_mark(json_object *record, Work w, WorkList *list)
{
        AUTO(freep) char *resume = NULL;

        w.object = TEXT(record, "from");
        w.node = TEXT(record, "node");
        w.step = TEXT(record, "state");
        w.since = json_get_int(record, "since", w.since);
        w.state = WORK_UNKNOWN;
        w.undo = "pvesm unmark {name}";
        if (str_eq(w.step, "rolling-back")) {
                if (str_printf(&resume, "pvesm snapshot rollback {name} %s", TEXT(record, "id")) < 0)
                        return -ENOMEM;
                w.resume = resume;
                w.kind = "snapshot";
                w.state = WORK_STOPPED;
        }
        return str_eq(w.step, "moved") || str_eq(w.step, "incomplete") ? 0 : work_list_add(list, &w);
}

int work_of_drain(json_object *record, Work w, WorkList *list)
{
        AUTO(strbuf_deinit) StrBuf resume = STRBUF_INIT;

        strbuf_adds(&resume, "pvesm drain {name} --to ");
        JSON_EACH (target, json_get(record, "to"))
                strbuf_addf(&resume, "%s%s", target_i > 0 ? "," : "", json_object_get_string(target) ?: "");
        strbuf_adds(&resume, json_get_bool(record, "partial", false) ? " --partial" : "");
        strbuf_adds(&resume, json_get_bool(record, "drop_snapshots", false) ? " --drop-snapshots" : "");
        take_task(record, &w);
        w.node = TEXT(record, "node");
        w.step = json_get_bool(record, "emptied", false) ? "disabling" : "moving";
        w.state = str_eq(TEXT(record, "state"), "stopped") ? WORK_STOPPED : WORK_RUNNING;
        w.resume = resume.data;
        w.undo = "pvesm undrain {name}";
        return strbuf_error(&resume) ?: work_list_add(list, &w);
}

int work_of_setup(json_object *record, Work w, WorkList *list)
{
        take_task(record, &w);
        w.node = TEXT(record, "node");
        w.step = TEXT(record, "step");
        w.resume = "pvesm lun resume-setup {name}";
        w.undo = "pvesm lun undo-setup {name}";
        return work_list_add(list, &w);
}

int work_of_lun_removal(json_object *record, Work w, WorkList *list)
{
        w.node = TEXT(record, "node");
        w.step = TEXT(record, "step");
        w.state = str_eq(w.step, "unmap") ? WORK_WAITING : WORK_PENDING;
        w.resume = "pvesm lun remove {name}";
        return work_list_add(list, &w);
}

int work_of_new_pool(json_object *record, Work w, WorkList *list)
{
        (void) record;
        w.step = "creating";
        w.resume = "pvesm ceph pool add {name}";
        return work_list_add(list, &w);
}

int work_of_separation(json_object *record, Work w, WorkList *list)
{
        const char *state = TEXT(record, "state");
        char resume[64];

        take_task(record, &w);
        w.object = TEXT(record, "node");
        w.node = TEXT(record, "runner");
        w.step = TEXT(record, "phase");
        w.since = json_get_int(record, "started", w.since);
        w.state = str_eq(state, "running") ? WORK_RUNNING : str_eq(state, "waiting") ? WORK_WAITING : WORK_STOPPED;
        /* Which phase comes next depends on the age of the proof. */
        (void) snprintf(resume, sizeof(resume), "pvesm separate %.16s {name}",
                        w.state == WORK_WAITING || !w.step ? "status" : w.step);
        w.resume = resume;
        w.undo = json_get(json_get(record, "steps"), "leave") ? NULL : "pvesm separate abort {name}";
        return str_eq(state, "done") ? 0 : work_list_add(list, &w);
}

int work_of_fences(json_object *record, Work w, WorkList *list)
{
        json_object_object_foreach (json_get(record, "nodes"), node, entry) {
                bool is_undoing;

                w.object = node;
                w.node = TEXT(entry, "by");
                w.step = TEXT(entry, "state");
                is_undoing = str_eq(w.step, "unfencing");
                w.state = str_eq(w.step, "fenced") ? WORK_WAITING : WORK_PENDING;
                w.resume = is_undoing ? "pvesm unfence {name}" : w.state == WORK_WAITING ? NULL : "pvesm fence {name}";
                w.undo = is_undoing ? NULL : "pvesm unfence {name}";
                if (!str_eq(w.step, "separated") && work_list_add(list, &w) < 0)
                        return -ENOMEM;
        }
        return 0;
}

int work_of_join(json_object *record, Work w, WorkList *list)
{
        w.step = TEXT(record, "step");
        w.error = TEXT(record, "failure");
        w.resume = "systemctl restart storaged";
        return work_list_add(list, &w);
}

int work_of_leaving(json_object *record, Work w, WorkList *list)
{
        (void) record;
        w.step = "leaving";
        return work_list_add(list, &w);
}

/* The file's text is the step. */
int work_of_renewal(json_object *record, Work w, WorkList *list)
{
        (void) record;
        w.object = "keys";
        return work_list_add(list, &w);
}
