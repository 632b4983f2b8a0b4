/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Builds an overview of the SAN from the summaries that each node makes of its own LUNs. */
#include <errno.h>

#include "base/alloc.h"
#include "base/guard.h"
#include "base/message.h"
#include "base/try.h"
#include "core/job/job.h"
#include "core/module.h"
#include "core/nodes/fenced.h"
#include "modules/san/lun/lun-cluster.h"
#include "modules/san/lun/lun-journal.h"
#include "modules/san/lun/lun-summary.h"
#include "modules/san/lun/lun.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/json-scan.h"

typedef struct Glance {
        unsigned flags;
        bool with_luns;
} Glance;

/* Asks all nodes for their LUNs. Succeeds if there are answers, even if each is an error. */
static int ask(Job *j, Glance *g, const char *more, Answers *ret, struct storaged_error *err)
{
        char path[64];
        EverywhereCall call = { .method = "GET", .path = path, .keeps_text = g->with_luns };
        int r;

        (void) snprintf(path, sizeof(path), "/luns?whole=1%s%s", g->flags & LUNS_FRESH ? "&fresh=1" : "", more);
        r = job_ask(j, &call, ret, err);
        return ret->n > 0 ? 0 : r;
}

static int gather(Job *j, Glance *g, Answers *ret, struct storaged_error *err)
{
        return ask(j, g, g->with_luns ? "&summary=luns" : "&summary=ports", ret, err);
}

/*
 * Removes from a LUN's per-node entries (cells) the members that the LUN's `row` already has. The cells are changed in
 * place and not copied, because they make up most of the answer.
 */
static void trim_cells(json_object *row)
{
        json_object_object_foreach (json_get(row, "nodes"), node, cell) {
                (void) node;
                json_object_object_del(cell, "dm");
                for (const char *const *key = lun_common_keys; *key; key++)
                        if (!str_eq(*key, "size"))
                                json_object_object_del(cell, *key);
        }
}

static void add_removal(void *rows, const char *wwid)
{
        JSON_SET(json_push_object(rows), J_STRING("wwid", wwid));
}

static int read_removals(Core *c, void *rows, struct storaged_error *err)
{
        json_object *row;

        lun_journal_each(c, add_removal, rows);
        for (size_t i = 0; (row = json_get_row(rows, i)) && json_get(row, "wwid"); i++) {
                AUTO_JSON *journal = NULL;
                int r = lun_journal_read(c, json_get_string(row, "wwid"), &journal, err);

                JSON_SET(row, J_STRING("step", r < 0 ? "unknown" : json_get_string(journal, "step")));
        }
        return 0;
}

static json_object *ports_to_json(const Answers *answers)
{
        AUTO_JSON *rows = json_array();

        for (const NodeAnswer *a = answers->items; a < answers->items + answers->n; a++) {
                json_object *row =
                        JSON_OBJECT(J_STRING("node", a->node), J_BOOL01("online", a->data != NULL),
                                    J_STRING("error", a->data ? json_get_string(a->data, "stale") : a->err.text));

                json_array_append(rows, row);
                if (json_copy_members(row, a->data, (const char *const[]) { "ports", "links", NULL }) < 0 ||
                    !json_ensure(row, "ports", json_array) || !json_ensure(row, "links", json_array))
                        return NULL;
        }
        return TAKE(rows);
}

/* Reads the records that explain a LUN's use. The LUNs must be shown even if the cluster directory fails. */
static void read_purposes(Job *j, StrList *detached, StrList *tested)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *fenced = NULL;

        if (guard_is_slow() || job_fenced_read(j, &fenced, &ignored) < 0)
                return;
        json_object_object_foreach (fenced, node, entry)
                if (entry && fenced_is_detached(fenced, node))
                        strlist_append(detached, node);
        (void) MODULES_CHECK(list_tested_luns, j, tested, &ignored);
}

int job_list_luns(Job *j, unsigned flags, const char *transport, bool is_summary, StrBuf *to,
                  struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };
        AUTO_JSON *removals = json_array();
        Glance g = { flags, true };
        AUTO(strlist_deinit) StrList detached = STRLIST_INIT, tested = STRLIST_INIT;
        LunFilter filter = {
                .transport = transport, .trim = is_summary ? trim_cells : NULL, .detached = &detached, .tested = &tested
        };
        int r = is_summary ? gather(j, &g, &answers, err) : ask(j, &g, "", &answers, err);

        read_purposes(j, &detached, &tested);
        jsonw_object_begin(to);
        if (r >= 0)
                r = luns_merge_text(answers.items, answers.n, &filter, to, err);
        if (r >= 0 && is_summary) {
                r = job_in_io_thread(j, read_removals, removals, err);
                jsonw_key(to, "removals");
                jsonw_tree(to, removals);
        }
        jsonw_object_end(to);
        return r;
}

int job_list_ports(Job *j, unsigned flags, json_object **ret, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };

        TRY(gather(j, &(Glance) { .flags = flags }, &answers, err));
        *ret = ports_to_json(&answers);
        return *ret ? 0 : error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
}
