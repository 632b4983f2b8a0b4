/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Each node answers at once, from its last two samples. A node that nobody has watched has no samples yet, so the
 * question is repeated for a few seconds. core/nodes/gather.h keeps a silent node from delaying the answer.
 */
#include "modules/top/cluster-report.h"

#include <math.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/message.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/nodes/gather.h"
#include "modules/top/disks.h"
#include "modules/top/rights.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define START_WAIT_USEC (4 * USEC_PER_SEC)
#define RETRY_USEC (550 * USEC_PER_MSEC)
#define ANSWER_AGE_MAX_USEC (5 * USEC_PER_SEC) /* for how long a busy node's previous answer stands in */

static const char *const lun_tables[] = { "luns", "paths", NULL };

/* --- asking the nodes */

static json_object *missing_node(const Member *m, const char *state, const char *reason)
{
        return JSON_OBJECT(J_STRING("node", m->name), J_STRING("state", state), J_STRING("reason", reason));
}

static json_object *report_of(const Member *m, const Gathered *answer)
{
        bool is_recent = answer->data && now_usec() - answer->usec < ANSWER_AGE_MAX_USEC;

        if (!m->is_online)
                return missing_node(m, "offline", "the node is offline");
        if (is_recent && (answer->err.code == 0 || answer->err.code == -ETIMEDOUT))
                return json_object_get(answer->data);
        return missing_node(m, "failed", answer->err.text);
}

static int add_report(json_object *reports, const Core *c, const Member *m, const Gathered *answer)
{
        (void) c;
        json_array_append(reports, report_of(m, answer));
        return 0;
}

static int gather_reports(Job *j, json_object **ret, struct storaged_error *err)
{
        static const GatherSpec specs[] = { { "/io", json_type_object, add_report }, { 0 } };
        uint64_t deadline = now_usec() + START_WAIT_USEC;

        for (;;) {
                JobCall *call = job_call_new(j, err, "asking all nodes for their I/O figures");
                AUTO_JSON *reports = NULL;

                if (!call)
                        return err->code;
                gather_query(job_get_core(j), specs, job_call_on_reply, call);
                TRY(job_call_wait(call, NULL, NULL, &reports, err));
                if (!json_find_row(reports, "state", "starting") || now_usec() >= deadline) {
                        *ret = TAKE(reports);
                        return 0;
                }
                TRY(job_sleep(j, RETRY_USEC, err));
        }
}

/* --- selecting the rows for one user; other requests share the nodes' reports, so nothing is removed from those */

static bool matches(const char *wanted, json_object *row, const char *key)
{
        return !wanted || str_eq(wanted, json_get_string(row, key));
}

static json_object *copy_without_volume(json_object *disk)
{
        json_object *copy = NULL;

        alloc_check(json_object_deep_copy(disk, &copy, NULL) >= 0);
        json_object_object_del(copy, "storage");
        json_object_object_del(copy, "volid");
        return copy;
}

static void add_disks(Core *c, const TopQuery *q, json_object *disks, json_object *to)
{
        JSON_EACH (disk, disks) {
                const char *storage = json_get_string(disk, "storage");
                bool is_of_guest = matches(q->guest, disk, "guest") || matches(q->guest, disk, "name");

                if (!is_of_guest || !matches(q->storage, disk, "storage"))
                        continue;
                if (!top_may_see_disk(c, q->user, json_get_string(disk, "guest"), json_get_string(disk, "uuid"),
                                      storage))
                        continue;
                if (storage && !top_may_see_storage(c, q->user, storage))
                        json_array_append(to, copy_without_volume(disk));
                else
                        json_array_append(to, json_object_get(disk));
        }
}

/* Tells whether a LUN or path belongs to the storage that the query names, and to a storage of the named guest. */
static bool is_selected_lun(const TopQuery *q, json_object *row, json_object *selected_disks)
{
        if (!q->storage && !q->guest)
                return true;
        JSON_EACH (storage, json_get(row, "storages")) {
                const char *id = json_object_get_string(storage);

                if (q->guest ? json_find_row(selected_disks, "storage", id) != NULL : str_eq(id, q->storage))
                        return true;
        }
        return false;
}

static void add_node(Core *c, const TopQuery *q, json_object *report, json_object *all)
{
        json_object *disks = json_get(all, "disks");
        size_t n_before = json_count_rows(disks);

        json_array_append(json_get(all, "nodes"), JSON_OBJECT(J_COPY("node", report), J_COPY("state", report),
                                                              J_COPY("reason", report), J_COPY("interval_ms", report)));
        add_disks(c, q, json_get(report, "disks"), disks);

        const bool is_guest_elsewhere = q->guest && json_count_rows(disks) == n_before;
        if (is_guest_elsewhere || !top_may_see_luns(c, q->user, json_get_string(report, "node")))
                return;
        for (const char *const *table = lun_tables; *table; table++)
                JSON_EACH (row, json_get(report, *table))
                        if (is_selected_lun(q, row, disks))
                                json_array_append(json_get(all, *table), json_object_get(row));
}

static json_object *list_uncounted_storages(Core *c, const TopQuery *q)
{
        json_object *rows = json_array();

        for (size_t i = 0; i < c->config->n_storages; i++) {
                const StorageConfig *s = c->config->storages[i];
                bool has_disks =
                        !s->is_disabled && (s->contents & (STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_ROOTDIR));
                bool is_selected = q->storage ? str_eq(q->storage, s->id) : has_disks;

                if (is_selected && !storage_has_io_counters(s) && top_may_see_storage(c, q->user, s->id))
                        json_array_append(rows,
                                          JSON_OBJECT(J_STRING("storage", s->id), J_STRING("type", s->type_name)));
        }
        return rows;
}

/* --- sorting */

typedef struct RankedRow {
        json_object *row;
        double value;
        size_t index;
} RankedRow;

static double get_rank(json_object *row, const char *key)
{
        if (json_get_bool(row, "stalled", false))
                return INFINITY;
        if (!json_get_bool(row, "counted", false))
                return -INFINITY;
        return json_get(row, key) ? json_object_get_double(json_get(row, key)) : -1;
}

/* Keeps the order of equal rows, so that idle rows don't jump around on a terminal. */
static int compare_ranks(const void *a, const void *b)
{
        const RankedRow *x = a, *y = b;
        int order = (x->value < y->value) - (x->value > y->value);

        return order != 0 ? order : (x->index > y->index) - (x->index < y->index);
}

static void sort_table(json_object *all, const char *table, const char *key)
{
        json_object *rows = json_get(all, table), *sorted = json_array();
        size_t n = json_count_rows(rows);
        AUTO(freep) RankedRow *ranked = xcalloc(n, sizeof(*ranked));

        JSON_EACH (row, rows)
                ranked[row_i] = (RankedRow) { row, get_rank(row, key), row_i };
        qsort(ranked, n, sizeof(*ranked), compare_ranks);
        for (size_t i = 0; i < n; i++)
                json_array_append(sorted, json_object_get(ranked[i].row));
        JSON_SET(all, J_VALUE(table, sorted));
}

int job_cluster_report(Job *j, const TopQuery *q, json_object **ret, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        AUTO_JSON *reports = NULL;
        json_object *all;

        TRY(gather_reports(j, &reports, err));
        all = JSON_OBJECT(J_VALUE("nodes", json_array()), J_VALUE("disks", json_array()), J_VALUE("luns", json_array()),
                          J_VALUE("paths", json_array()), J_VALUE("uncounted", list_uncounted_storages(c, q)));
        JSON_EACH (report, reports)
                if (matches(q->node, report, "node"))
                        add_node(c, q, report, all);
        sort_table(all, "disks", q->sort);
        sort_table(all, "luns", q->sort);
        sort_table(all, "paths", q->sort);
        *ret = all;
        return 0;
}
