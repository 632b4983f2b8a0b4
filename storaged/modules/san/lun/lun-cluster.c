/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Merges the inventories of all nodes. A LUN of a SAN should look the same from every node: each difference becomes a
 * finding that names the node. A disk inside a node (SATA, NVMe over PCIe, a virtual one) is not expected elsewhere.
 */
#include "modules/san/lun/lun-cluster.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>

#include "base/macro.h"
#include "cluster/membership.h"
#include "core/job/job.h"
#include "core/nodes/everywhere.h"
#include "core/nodes/fenced.h"
#include "modules/san/lun/lun-storages.h"
#include "modules/san/lun/lun-summary.h"
#include "modules/san/lun/lun.h"
#include "wire/json-rows.h"

/* From harmless to dangerous. */
static const char *const states[] = { "ok", "nomap", "degraded", "missing", "failed", "changed" };

static size_t rank_of(const char *state)
{
        for (size_t i = 0; i < sizeof(states) / sizeof(states[0]); i++)
                if (str_eq(states[i], state))
                        return i;
        return 0;
}

static bool is_shared(json_object *lun)
{
        static const char *const words[] = { "fc", "iscsi", "sas" };

        for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++)
                if (str_eq(json_get_string(lun, "transport"), words[i]))
                        return true;
        return json_get(lun, "dm") || json_get(lun, "fabric");
}

static void worsen(json_object *row, const char *state)
{
        if (rank_of(state) > rank_of(json_get_string(row, "state"))) {
                json_object_object_del(row, "state");
                (void) json_add_string(row, "state", state);
        }
}

static int add_finding(json_object *row, const char *node, const char *fmt, ...) __attribute__((format(printf, 3, 4)));
static int add_finding(json_object *row, const char *node, const char *fmt, ...)
{
        char text[512], line[800];
        va_list ap;

        va_start(ap, fmt);
        (void) vsnprintf(text, sizeof(text), fmt, ap);
        va_end(ap);
        (void) snprintf(line, sizeof(line), "%.255s: %s", node, text);
        return json_object_array_add(json_get(row, "findings"), json_object_new_string(line)) < 0 ? -ENOMEM : 0;
}

/* With the members that should be the same on all nodes, from the first node that sees the LUN. */
static int row_new(json_object *lun, json_object **ret)
{
        AUTO_JSON *row = json_object_new_object();
        int r = row ? json_add_string(row, "state", "ok") : -ENOMEM;

        if (r >= 0)
                r = json_copy_members(row, lun, lun_common_keys);
        if (r >= 0)
                r = json_add(row, "findings", json_object_new_array());
        if (r >= 0)
                r = json_add(row, "nodes", json_object_new_object());
        if (r >= 0)
                *ret = TAKE(row);
        return r;
}

/* `index`: the same rows by WWID. */
static int add_lun(json_object *rows, json_object *index, const char *node, json_object *lun)
{
        const char *wwid = json_get_string(lun, "wwid");
        json_object *row = json_get(index, wwid);
        int r = 0;

        if (!row) {
                r = row_new(lun, &row);
                if (r >= 0)
                        r = json_push(rows, row);
                if (r >= 0)
                        r = json_add(index, wwid, json_object_get(row));
        }
        return r < 0 ? r : json_add(json_get(row, "nodes"), node, json_object_get(lun));
}

static int64_t most_paths(json_object *row)
{
        int64_t most = 0;

        json_object_object_foreach (json_get(row, "nodes"), node, lun) {
                (void) node;
                if (json_get_int(lun, "n_paths", 0) > most)
                        most = json_get_int(lun, "n_paths", 0);
        }
        return most;
}

/* Adds a finding for each way in which the node's view differs from the others. */
static int compare_node(json_object *row, const NodeAnswer *a, int64_t most)
{
        json_object *lun = json_get(json_get(row, "nodes"), a->node);
        const char *state = json_get_string(lun, "state"), *reason = json_get_string(lun, "reason");
        int r = 0;

        if (!lun && !a->data)
                return add_finding(row, a->node, "unknown: %s", a->err.text);
        if (!lun) {
                worsen(row, "missing");
                return add_finding(row, a->node, MSG(NOT_SEE, "does not see it"));
        }
        worsen(row, state);
        if (!str_eq(state, "ok"))
                r = add_finding(row, a->node, "%s: %s", state ? state : "?", reason ? reason : "?");
        if (r >= 0 && json_get_int(lun, "n_paths", 0) < most) {
                worsen(row, "degraded");
                r = add_finding(row, a->node, MSG(PATHS_OTHERS_HAVE, "%" PRId64 " paths, others have %" PRId64),
                                json_get_int(lun, "n_paths", 0), most);
        }
        if (r >= 0 && json_get_uint(lun, "size", 0) != json_get_uint(row, "size", 0)) {
                worsen(row, "changed");
                r = add_finding(
                        row, a->node,
                        MSG(BYTES_OTHERS_SEE, "%" PRIu64 " bytes, others see %" PRIu64 "; run pvesm lun resize"),
                        json_get_uint(lun, "size", 0), json_get_uint(row, "size", 0));
        }
        return r;
}

/* A detached node and the rest of the cluster have no LUN in common, and that is on purpose. */
static bool is_absent_on_purpose(json_object *views, const NodeAnswer *answers, size_t n, const NodeAnswer *a)
{
        if (!a->data || json_get(views, a->node))
                return false;
        if (json_get(a->data, "detached"))
                return true;
        for (size_t i = 0; i < n; i++)
                if (json_get(views, answers[i].node) && !json_get(answers[i].data, "detached"))
                        return false;
        return true;
}

static int compare(json_object *row, const NodeAnswer *answers, size_t n)
{
        json_object *nodes = json_get(row, "nodes"), *first = NULL;
        int64_t most = most_paths(row);
        int r = lun_merge_storages(row);

        json_object_object_foreach (nodes, node, lun) {
                (void) node;
                first = first ? first : lun;
        }
        for (size_t i = 0; r >= 0 && i < n; i++)
                if (is_absent_on_purpose(nodes, answers, n, &answers[i]))
                        r = json_push_unique(json_ensure(row, "absent", json_object_new_array), answers[i].node);
                else if (is_shared(first) || json_get(nodes, answers[i].node))
                        r = compare_node(row, &answers[i], most);
        if (r >= 0 && most == 1 && is_shared(first))
                r = json_add_string(row, "remark",
                                    "it has only one path, so there is no redundancy; connect a second path; with "
                                    "iSCSI, name the array's other portals with `pvesm set STORAGE --portals`");
        return r;
}

/*
 * Why the node's inventory does not prove that a LUN is unused there: it is outdated, or from a version that learns of
 * maps only from multipathd, which did not answer. Such an inventory is shown, but no removal relies on it.
 */
static const char *doubt_of(json_object *data)
{
        json_object *daemon = json_get(data, "multipathd");
        const char *stale = json_get_string(data, "stale");

        return stale || json_get_bool(daemon, "kernel", false) ? stale : json_get_string(daemon, "error");
}

static int add_node(json_object *nodes, const NodeAnswer *a)
{
        json_object *o = json_object_new_object();
        const char *stale = json_get_string(a->data, "stale"), *mpathd;
        int r = o ? json_add_string(o, "node", a->node) : -ENOMEM;

        mpathd = json_get_string(json_get(a->data, "multipathd"), "error");
        if (r >= 0)
                r = json_add_string(o, "doubt", doubt_of(a->data));
        if (r >= 0 && json_get_bool(json_get(a->data, "multipathd"), "absent", false))
                r = json_add_string(o, "no_multipathd", mpathd);
        if (r >= 0)
                r = json_add_bool01(o, "online", a->data != NULL);
        if (r >= 0 && (!a->data || stale || mpathd))
                r = json_add_string(o, "error", !a->data ? a->err.text : stale ? stale : mpathd);
        if (r >= 0)
                r = json_object_array_add(nodes, o) < 0 ? -ENOMEM : 0;
        if (r < 0)
                json_object_put(o);
        return r;
}

static int by_wwid(const void *a, const void *b)
{
        const char *x = json_get_string(*(json_object *const *) a, "wwid");
        const char *y = json_get_string(*(json_object *const *) b, "wwid");

        return strcmp(x ? x : "", y ? y : "");
}

static bool is_wanted(json_object *lun, const char *wwid)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const char *name = json_get_string(lun, "wwid");
        char read[WWID_SIZE];

        if (!name || !wwid || str_eq(name, wwid))
                return name != NULL;
        return wwid_read(wwid, read, &err) == 0 && (wwid_is_same(name, read) || luns_is_also_called(lun, read));
}

static int add_luns(json_object *rows, json_object *index, const NodeAnswer *a, const char *wwid)
{
        json_object *luns = json_get(a->data, "luns");
        int r = 0;

        if (!json_object_is_type(luns, json_type_array))
                return 0;
        for (size_t i = 0; r >= 0 && i < json_object_array_length(luns); i++) {
                json_object *lun = json_object_array_get_idx(luns, i);

                if (is_wanted(lun, wwid))
                        r = add_lun(rows, index, a->node, lun);
        }
        return r;
}

json_object *luns_merge(const NodeAnswer *answers, size_t n, const char *wwid)
{
        AUTO_JSON *index = json_object_new_object();
        AUTO_JSON *o = json_object_new_object();
        json_object *nodes = json_object_new_array(), *rows = json_object_new_array();
        int r = o && nodes && rows ? 0 : -ENOMEM;

        for (size_t i = 0; r >= 0 && i < n; i++) {
                r = add_node(nodes, &answers[i]);
                if (r >= 0)
                        r = add_luns(rows, index, &answers[i], wwid);
        }
        for (size_t i = 0; r >= 0 && i < json_object_array_length(rows); i++)
                r = compare(json_object_array_get_idx(rows, i), answers, n);
        if (r < 0) {
                json_object_put(nodes);
                json_object_put(rows);
                return NULL;
        }
        json_object_array_sort(rows, by_wwid);
        r = json_add(o, "nodes", nodes);
        if (json_add(o, "luns", rows) < 0 || r < 0)
                return NULL;
        return TAKE(o);
}

/* --- the query */

typedef struct Query {
        char *wwid; /* or NULL */
        reply_fn fn;
        void *userdata;
} Query;

static void query_end(Query *q, json_object *data, const struct storaged_error *err)
{
        Reply reply = { .data = data };

        q->fn(q->userdata, err ? NULL : &reply, err);
        free(q->wwid);
        free(q);
}

static void on_answers(void *userdata, const NodeAnswer *answers, size_t n)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        Query *q = userdata;
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;
        AUTO_JSON *merged = NULL;
        int r;

        jsonw_object_begin(&text);
        r = luns_merge_text(answers, n, &(LunFilter) { .wwid = q->wwid }, &text, &err);
        jsonw_object_end(&text);
        if (r >= 0 && (strbuf_error(&text) < 0 || json_parse(text.data, text.len, &merged) < 0))
                (void) error_set(&err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        query_end(q, merged, merged ? NULL : &err);
}

void luns_cluster_query(Core *c, const char *wwid, unsigned flags, reply_fn fn, void *userdata)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        Query *q = calloc(1, sizeof(*q));
        EverywhereCall call = { .method = "GET",
                                .path = flags & LUNS_FRESH ? "/luns?fresh=1&whole=1" : "/luns?whole=1",
                                .fn = on_answers,
                                .userdata = q,
                                .keeps_text = true };

        (void) error_set(&err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (!q) {
                fn(userdata, NULL, &err);
                return;
        }
        *q = (Query) { wwid ? strdup(wwid) : NULL, fn, userdata };
        if ((wwid && !q->wwid) || everywhere_ask(c, &call) < 0)
                query_end(q, NULL, &err);
}

int job_luns(Job *j, const char *wwid, unsigned flags, json_object **ret, struct storaged_error *err)
{
        JobCall *call = job_call_new(j, err, "reading LUN %s on all nodes", wwid);

        if (!call)
                return err->code;
        luns_cluster_query(job_get_core(j), wwid, flags, job_call_on_reply, call);
        return job_call_wait(call, NULL, NULL, ret, err);
}

int job_list_absent(Job *j, StrList *ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList offline = STRLIST_INIT;
        AUTO_JSON *fenced = NULL;
        size_t n = 0;
        const Member *members = membership_get_members(job_get_core(j)->members, &n);
        int r;

        for (size_t i = 0; i < n; i++)
                if (!members[i].is_online && !members[i].is_local && strlist_adds(&offline, members[i].name) < 0)
                        return error_oom(err);
        r = offline.n > 0 ? job_fenced_read(j, &fenced, err) : 0;
        for (size_t i = 0; r >= 0 && i < offline.n; i++) {
                if (!fenced_has(fenced, offline.items[i]))
                        continue;
                job_log(j, "node %s is left out: it is offline and fenced", offline.items[i]);
                r = strlist_adds(ret, offline.items[i]) < 0 ? error_oom(err) : 0;
        }
        return r;
}

void luns_drop_nodes(json_object *matrix, const StrList *names)
{
        json_object *nodes = json_get(matrix, "nodes");

        for (size_t i = json_count_rows(nodes); i-- > 0;)
                if (strlist_has(names, json_get_string(json_get_row(nodes, i), "node") ?: ""))
                        (void) json_object_array_del_idx(nodes, i, 1);
}

void job_luns_reread(Job *j)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT; /* the list of LUNs shows the nodes that don't answer */
        AUTO(answers_deinit) Answers answers = { 0 };

        (void) job_ask(j, &(EverywhereCall) { .method = "GET", .path = "/luns?fresh=1&summary=ports" }, &answers,
                       &ignored);
}
