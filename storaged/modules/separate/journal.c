/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Loads and stores the journal of a separation. separation_record_kind and separation_copy_record_kind define where it
 * is kept.
 */
#include <time.h>

#include "base/alloc.h"
#include "base/try.h"
#include "core/job/record.h"
#include "modules/separate/parts.h"
#include "modules/separate/record-kinds.h"

#define LOG_MAX 200u

void separation_log(const Job *j, Separation *s, const char *fmt, ...)
{
        SeparateLogLine line = { .time = time(NULL) };
        char text[STORAGED_ERROR_TEXT];
        va_list ap;

        va_start(ap, fmt);
        (void) vsnprintf(text, sizeof(text), fmt, ap);
        va_end(ap);
        job_log(j, "%s", text);
        str_assign(&line.text, text);
        VEC_APPEND(&s->log, line);
        if (s->log.n > LOG_MAX)
                separation_shorten_log(s);
}

int separation_found(Separation *s, const char *fmt, ...)
{
        va_list ap;

        va_start(ap, fmt);
        (void) vsnprintf(s->found, sizeof(s->found), fmt, ap);
        va_end(ap);
        return 0;
}

/* --- loading and listing journals */

static int parse(const Core *c, const RecordKind *kind, const char *name, json_object *journal, Separation *ret,
                 struct storaged_error *err)
{
        int r = separation_from_json(journal, ret);

        if (r == -EBADMSG)
                return record_damaged(&c->paths, kind, name, err);
        return r < 0 ? error_oom(err) : 0;
}

int journal_load(Job *j, const char *node, Separation *ret, struct storaged_error *err)
{
        AUTO_JSON *journal = NULL;

        TRY(job_record_read(j, &separation_record_kind, node, &journal, err));
        if (!journal)
                return error_set(err, -ENOENT,
                                 MSG(NODE_NOT_SEPARATED,
                                     "node '%s' is not being separated: begin with pvesm separate plan and prepare"),
                                 node);
        return parse(job_get_core(j), &separation_record_kind, node, journal, ret, err);
}

int journal_load_copy(const Core *c, Separation *ret, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        AUTO_JSON *journal = NULL;

        TRY(record_load(&c->paths, &separation_copy_record_kind, NULL, &journal, err));
        if (journal)
                return parse(c, &separation_copy_record_kind, NULL, journal, ret, err);
        if (record_path(&c->paths, &separation_copy_record_kind, NULL, &path) < 0)
                return error_oom(err);
        return error_set(err, -ENOENT, MSG(CANNOT_READ, "can't read %s: %s"), path, fs_strerror(-ENOENT));
}

void separations_deinit(Separations *list)
{
        VEC_EACH (s, list)
                separation_deinit(s);
        VEC_DEINIT(list);
}

int journal_list(Job *j, Separations *ret, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList records = { 0 };

        TRY(job_record_list(j, &separation_record_kind, &records, err));
        for (size_t i = 0; i < records.n; i++) {
                VEC_APPEND(ret, (Separation) { 0 });
                TRY(parse(job_get_core(j), &separation_record_kind, records.items[i].name, records.items[i].data,
                          &ret->items[ret->n - 1], err));
        }
        return 0;
}

/* --- saving and removing a journal, and sending it to the leaving node */

int journal_remove(Job *j, const char *node, struct storaged_error *err)
{
        return job_record_remove(j, &separation_record_kind, node, job_get_lock(j), err);
}

int journal_store_copy(Job *j, const Separation *s, struct storaged_error *err)
{
        AUTO_JSON *journal = separation_to_json(s);

        return job_record_write(j, &separation_copy_record_kind, NULL, journal, NULL, err);
}

int journal_send(Job *j, const Separation *s, enum separate_work work, struct storaged_error *err)
{
        AUTO_JSON *journal = separation_to_json(s);

        return journal ? ask_work(j, s->node, work, journal, NULL, err) : error_oom(err);
}

int keep_work(Job *j, void *journal, json_object **ret, struct storaged_error *err)
{
        (void) ret;
        return json_get(journal, "node") ? job_record_write(j, &separation_copy_record_kind, NULL, journal, NULL, err)
                                         : job_record_remove(j, &separation_copy_record_kind, NULL, NULL, err);
}

int separation_save(Job *j, Separation *s, struct storaged_error *err)
{
        AUTO_JSON *journal = NULL;
        int r;

        s->time = time(NULL);
        if (s->is_alone)
                return journal_store_copy(j, s, err);
        journal = separation_to_json(s);
        r = TRY(job_record_write(j, &separation_record_kind, s->node, journal, job_get_lock(j), err));
        /*
         * Send the leaving node a copy of the journal, unless it was already told to leave. From then on, the node and
         * the cluster each keep their own journal.
         */
        return separation_is_committed(s) ? r : ask_work(j, s->node, WORK_KEEP, journal, NULL, err);
}

/* --- answering other modules about separations */

static bool is_done(json_object *journal)
{
        return str_eq(json_get_string(journal, "state"), "done");
}

int job_separation_is_unfinished(Job *j, const char *node, struct storaged_error *err)
{
        AUTO_JSON *journal = NULL;

        TRY(job_record_read(j, &separation_record_kind, node, &journal, err));
        return journal && !is_done(journal);
}

int job_separations_find(Job *j, uint64_t since, StrList *unfinished, StrList *left, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList journals = { 0 };

        TRY(job_record_list(j, &separation_record_kind, &journals, err));
        /* A node that has left has only its own copy of the journal. */
        TRY(job_record_list(j, &separation_copy_record_kind, &journals, err));
        VEC_EACH (journal, &journals) {
                const char *node = journal->name ?: job_get_core(j)->node;
                json_object *leave = json_get(json_get(journal->data, "steps"), "leave");

                if (!is_done(journal->data))
                        strlist_append(unfinished, node);
                else if (since < json_get_uint(leave, "time", json_get_uint(journal->data, "time", UINT64_MAX)))
                        strlist_append(left, node);
        }
        return 0;
}
