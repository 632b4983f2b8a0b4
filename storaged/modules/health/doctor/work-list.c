/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lists unfinished work, and implements the doctor's checks for damaged records and stuck work. Both are driven by the
 * table of record kinds.
 */
#include <time.h>

#include "base/try.h"
#include "cluster/file-cache.h"
#include "cluster/membership.h"
#include "core/job/work.h"
#include "core/nodes/node-call.h"
#include "core/record-kinds.h"
#include "modules/fencing/record-kinds.h"
#include "modules/health/doctor/examination.h"
#include "core/volume/records.h"
#include "core/volume/ticket.h"
#include "modules/move/move.h"
#include "modules/move/record-kinds.h"
#include "modules/san/record-kinds.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define STUCK_S 600

/*
 * Loads the unfinished work from this node's journals. The journal of a volume move does not name its task, so the task
 * is looked up among the running moves.
 */
static int load_own(Core *c, WorkList *list, struct storaged_error *err)
{
        int r = work_list_load(list, &c->paths, RECORD_ON_NODE, c->node, err);

        for (size_t i = 0; i < list->n; i++)
                if (str_eq(list->items[i].kind, move_record_kind.work) && move_is_running(list->items[i].object))
                        list->items[i].state = WORK_RUNNING;
        return r;
}

static int load_shared(Core *c, void *list, struct storaged_error *err)
{
        AUTO(file_scan_end) FileScan scan = file_scan_begin();
        return work_list_load(list, &c->paths, RECORD_IN_CLUSTER, c->node, err);
}

static bool is_online(const Core *c, const char *node)
{
        const Member *m = node ? membership_find(c->members, node) : NULL;

        return str_eq(node, c->node) || (m && m->is_online);
}

/*
 * Corrects the state of work whose task has failed or is gone, because the work's record still says "running" after the
 * task was killed. A task that has succeeded needs no correction: it was still running when the record was read.
 */
static void check_task(Job *j, Work *w)
{
        AUTO(task_status_deinit) TaskStatus status = { 0 };
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = -EHOSTDOWN;

        if (w->state != WORK_RUNNING || !w->upid)
                return;
        if (is_online(job_get_core(j), w->node))
                r = job_task_status(j, &(NodeTask) { w->node, w->upid }, &status, &why);
        if (r < 0 || status.state == TASK_FAILED)
                w->state = r >= 0 || r == -ENOENT ? WORK_STOPPED : WORK_UNKNOWN;
}

/*
 * Adds a row for a node that could not be asked, so that an empty list always means that there is no unfinished work.
 */
static int add_node(WorkList *list, const char *node, const char *reason)
{
        return work_list_add(list, &(Work) { "node", (char *) node, (char *) node, .state = WORK_UNKNOWN,
                                             .error = (char *) reason });
}

static int list_all(Job *j, WorkList *list, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };
        const Member *members;
        size_t n = 0;
        int r = 0;

        TRY(load_own(job_get_core(j), list, err));
        doctor_ask_nodes(j, "/work", &answers);
        for (size_t i = 0; r >= 0 && i < answers.n; i++) {
                const NodeAnswer *a = &answers.items[i];
                const char *reason = a->err.code == -ENOENT ? MSG(RELEASE_CANNOT_LIST_OWN_JOURNALS,
                                                                  "its release can't list its own journals: upgrade it")
                                                            : a->err.text;

                r = a->data ? work_list_parse(list, a->data) : add_node(list, a->node, reason);
        }
        members = membership_get_members(job_get_core(j)->members, &n);
        for (size_t i = 0; r >= 0 && i < n; i++)
                if (!is_online(job_get_core(j), members[i].name))
                        r = add_node(list, members[i].name,
                                     MSG(OFFLINE_OWN_JOURNALS_CANNOT_READ,
                                         "it is offline, so its own journals can't be read"));
        TRY(r < 0 ? error_oom(err) : job_in_io_thread(j, load_shared, list, err));
        for (size_t i = 0; i < list->n; i++)
                check_task(j, &list->items[i]);
        return job_check_stop(j, err);
}

int job_list_work(Job *j, bool is_cluster, json_object **ret, struct storaged_error *err)
{
        AUTO(work_list_deinit) WorkList list = { 0 };

        if (is_cluster)
                TRY(list_all(j, &list, err));
        else
                TRY(load_own(job_get_core(j), &list, err));
        return (*ret = work_list_to_json(&list)) ? 0 : error_oom(err);
}

/* --- the doctor's checks for damaged records and stuck work */

static void report(Doctor *d, enum severity severity, const char *code, const Work *w, const char *verb)
{
        AUTO(strbuf_deinit) StrBuf action = STRBUF_INIT;

        if (w->resume)
                strbuf_addf(&action, MSG(TO_CONTINUE, "to continue: %s"), w->resume);
        if (w->undo)
                strbuf_addf(&action, MSG(TO_UNDO, "%sto undo: %s"), w->resume ? "; " : "", w->undo);
        problem_add(
                &d->problems,
                &(Problem) {
                        code, severity, .object = w->object, .storage = str_eq(w->kind, "drain") ? w->object : NULL,
                        .remedy =
                                action.data
                                        ?: PUBLIC_MSG(DO_WAIT_FOR_RETRY,
                                                      "storaged tries again by itself; its log says why that fails") },
                "this %s %s%s%s%s%s", w->kind, verb, w->step ? ", at the step " : "", w->step ?: "",
                w->error ? ": " : "", w->error ?: "");
}

static bool is_damaged(const RecordKind *kind, const RecordEntry *entry)
{
        if (record_is_temporary(entry))
                return false;
        return !entry->data || !volume_record_is_valid(kind, entry->data);
}

/* Reports damaged records, and returns their number. Reads the files themselves instead of the cache. */
static int find_damage(Core *c, void *data, struct storaged_error *err)
{
        AUTO(file_scan_end) FileScan scan = file_scan_begin_uncached();
        Doctor *d = data;
        unsigned n = 0;
        int r = 0;

        RECORD_KIND_EACH (kind) {
                AUTO(record_list_deinit) RecordList records = { 0 };

                if (r < 0)
                        break;
                if (d->skips_shared && kind->place == RECORD_IN_CLUSTER)
                        continue;
                const bool has_own_check =
                        kind == &lun_removal_record_kind ||
                        (kind == &fenced_record_kind && doctor_has_row(d, "FENCE_RECORD_DAMAGED", NULL));
                if (!(kind->flags & RECORD_OPAQUE) && !has_own_check)
                        r = record_list(&c->paths, kind, &records, err);
                for (size_t i = 0; i < records.n && n < DOCTOR_ROWS_MAX; i++) {
                        const RecordEntry *entry = &records.items[i];
                        AUTO(strbuf_deinit) StrBuf remedy = STRBUF_INIT;

                        if (!is_damaged(kind, entry))
                                continue;
                        n++;
                        record_expand(&remedy, kind->remedy ?: "remove it", entry->name, entry->path);
                        problem_add(&d->problems,
                                    &(Problem) { "RECORD_DAMAGED", SEVERITY_ERROR, .object = entry->path,
                                                 .remedy = remedy.data },
                                    PUBLIC_MSG(RECORD_DAMAGED, "%s is damaged, or of a newer release", value),
                                    entry->path);
                }
        }
        if (r < 0)
                return r;
        return (int) n;
}

/* Reports damaged records and stuck work. Each node reports only the work that it was doing itself. */
void check_records(Doctor *d)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(work_list_deinit) WorkList list = { 0 };
        int n = job_in_io_thread(d->job, find_damage, d, &err);
        int r = n;
        size_t n_own; /* pending work in the cluster directory is reported by other checks */

        if (r >= 0)
                r = load_own(d->core, &list, &err);
        n_own = list.n;
        if (r >= 0)
                r = job_in_io_thread(d->job, load_shared, &list, &err);
        for (size_t i = 0; r >= 0 && i < list.n && n < (int) DOCTOR_ROWS_MAX; i++) {
                Work *w = &list.items[i];

                if (!str_eq(w->node, d->node))
                        continue;
                check_task(d->job, w);
                const bool is_stuck = i < n_own && w->state == WORK_PENDING && time(NULL) - w->since > STUCK_S;
                if (w->state == WORK_STOPPED || is_stuck) {
                        report(d, SEVERITY_WARNING, "WORK_STOPPED", w,
                               w->state == WORK_STOPPED ? "has stopped" : "makes no progress");
                        n++;
                }
        }
        if (r < 0)
                problem_add(&d->problems,
                            &(Problem) { "CHECK_FAILED", SEVERITY_WARNING,
                                         .remedy = PUBLIC_MSG(DO_READ_CLUSTERFS_LOG,
                                                              "see the log of the cluster file system") },
                            "%s", err.text);
        else if (n == 0)
                problem_add(&d->problems, &(Problem) { "RECORDS", SEVERITY_OK },
                            MSG(NO_DAMAGED_RECORDS, "no damaged records, and no work that has stopped"));
}

/*
 * Mentions unfinished work before an upgrade. That work is no obstacle: it survives a restart, and a renewal of keys
 * even waits for the upgrade. Tasks, migrations and nodes that don't answer are covered by other checks.
 */
void check_work_before_upgrade(Doctor *d)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(work_list_deinit) WorkList list = { 0 };

        d->check = "work";
        if (list_all(d->job, &list, &err) < 0)
                problem_add(&d->problems, &(Problem) { "CHECK_FAILED", SEVERITY_INFO },
                            MSG(CANNOT_LIST_UNFINISHED_WORK, "can't list the unfinished work: %s"), err.text);
        for (size_t i = 0, n = 0; i < list.n && n < DOCTOR_ROWS_MAX; i++) {
                const Work *w = &list.items[i];

                if (w->state != WORK_RUNNING && !str_eq(w->kind, "node") && !str_eq(w->kind, ticket_record_kind.work)) {
                        report(d, SEVERITY_INFO, "WORK_UNFINISHED", w, "is unfinished");
                        n++;
                }
        }
}
