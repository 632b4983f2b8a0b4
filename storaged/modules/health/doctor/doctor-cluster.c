/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The doctor of the cluster: every node examines itself, and what only a comparison shows is checked here: clocks,
 * versions, and for each shared storage whether all nodes reach the same one.
 */
#include "modules/health/doctor/examination.h"

#include <math.h>

#include "base/clock.h"
#include "base/message.h"
#include "cluster/membership.h"
#include "core/config/traits.h"
#include "core/nodes/everywhere.h"
#include "core/nodes/releases.h"
#include "core/storage/declared-local.h"
#include "core/storage/preflight.h"
#include "core/storage/proof.h"
#include "core/storage/sharing.h"
#include "wire/json.h"

#define CLOCK_WARNING_SEC 1.0
#define CLOCK_ERROR_SEC 10.0
/* Each takes two jobs, and migrations must still find room. */
#define PROOFS_AT_ONCE (JOBS_MAX / 8)

static void next_row(Doctor *d, const char *node, const char *check)
{
        d->node = node;
        d->check = check;
}

static void ask_nodes(Job *j, EverywhereCall call, Answers *ret)
{
        struct storaged_error err = STORAGED_ERROR_INIT; /* each node's is in its answer */
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        size_t n = 0;
        const Member *members = membership_get_members(job_get_core(j)->members, &n);

        for (size_t i = 0; i < n; i++)
                if (members[i].is_online)
                        (void) strlist_adds(&nodes, members[i].name);
        call.nodes = (const char *const *) nodes.items;
        (void) job_ask(j, &call, ret, &err);
}

void doctor_ask_nodes(Job *j, const char *path, Answers *ret)
{
        ask_nodes(j, (EverywhereCall) { .method = "GET", .path = path }, ret);
}

/* --- the nodes' own checks. This node examines the shared records for all. */

static void examine_here(Core *c, void *data, reply_fn fn, void *userdata)
{
        (void) data;
        doctor_run(c, fn, userdata);
}

int doctor_examine_nodes(Job *j, void *data, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };
        Doctor *d = data;

        (void) err;
        ask_nodes(j, (EverywhereCall) { .method = "GET", .path = "/doctor?shared=0", .here = examine_here }, &answers);
        for (size_t i = 0; i < answers.n; i++) {
                const NodeAnswer *a = &answers.items[i];
                size_t n = json_object_is_type(a->data, json_type_array) ? json_object_array_length(a->data) : 0;

                for (size_t k = 0; k < n; k++)
                        (void) json_object_array_add(d->rows, json_object_get(json_object_array_get_idx(a->data, k)));
                if (n > 0 || release_check(d->core, a->node, NULL) < 0) /* this node's own rows have NODE_TOO_OLD */
                        continue;
                next_row(d, a->node, "node");
                doctor_row(d, "error", "NODE_UNREACHABLE", NULL,
                           PUBLIC_MSG(DO_CHECK_DAEMON, "check that storaged runs there, and see its log"), "%s",
                           a->err.code < 0 ? a->err.text : PUBLIC_MSG(ANSWER_UNREADABLE, "its answer can't be read"));
        }
        return 0;
}

/* --- clocks and versions */

/* The node read its clock at some time between our request and its answer. */
static void compare_clock(Doctor *d, const NodeAnswer *a, uint64_t asked_usec)
{
        double unsure = fabs((double) a->usec - (double) asked_usec) / 2 / USEC_PER_SEC,
               ours = (double) asked_usec / USEC_PER_SEC + unsure,
               off = json_object_get_double(json_get(a->data, "time")) - ours, least = fabs(off) - unsure;
        bool differs = least > CLOCK_WARNING_SEC;

        next_row(d, a->node, "clock");
        doctor_row(d,
                   least > CLOCK_ERROR_SEC ? "error"
                   : differs               ? "warning"
                                           : "ok",
                   differs ? "CLOCK_DIFFERS" : "CLOCK", NULL,
                   differs ? PUBLIC_MSG(DO_SYNC_CLOCKS,
                                        "synchronize all nodes with the same time servers (chronyc sources)")
                           : NULL,
                   "its clock is %.2f s %s that of '%s' (to within %.2f s)", fabs(off), off < 0 ? "behind" : "ahead of",
                   d->core->node, unsure);
}

static int compare_clocks(Job *j, void *data, struct storaged_error *err)
{
        uint64_t asked_usec = clock_usec(CLOCK_REALTIME);
        AUTO(answers_deinit) Answers answers = { 0 };
        Doctor *d = data;

        (void) err;
        doctor_ask_nodes(j, "/clock", &answers);
        for (size_t i = 0; i < answers.n && answers.n > 1; i++) {
                const NodeAnswer *a = &answers.items[i];
                const char *version = json_get_string(a->data, "version");

                if (!version) /* doctor_examine_nodes() reports that it did not answer */
                        continue;
                compare_clock(d, a, asked_usec);
                next_row(d, a->node, "version");
                if (str_eq(version, STORAGED_VERSION))
                        doctor_row(d, "ok", "VERSION", NULL, NULL, "storaged " STORAGED_VERSION);
                else
                        doctor_row(d, "warning", "VERSION_DIFFERS", NULL,
                                   PUBLIC_MSG(DO_FINISH_UPGRADE, "finish the upgrade: all nodes need the same version"),
                                   MSG(VERSIONS_DIFFER, "storaged %s, on '%s' it is " STORAGED_VERSION), version,
                                   d->core->node);
        }
        return 0;
}

/* --- what the nodes reach as one storage */

static void take_proof(Doctor *d, const char *storage, json_object *rows, const struct storaged_error *err)
{
        size_t n = rows ? json_object_array_length(rows) : 0;

        proof_set(d->core, storage, rows);
        for (size_t i = 0; i < n; i++) {
                json_object *row = json_object_array_get_idx(rows, i);
                const char *state = json_get_string(row, "state"), *reason = json_get_string(row, "reason"),
                           *detail = json_get_string(row, "detail"), *id = json_get_string(row, "id");

                next_row(d, json_get_string(row, "node"), "identity");
                if (str_eq(state, "same"))
                        doctor_row(d, "ok", "IDENTITY", storage, NULL, MSG(REACHES_PLACE, "reaches %s%s%s"),
                                   id ? id : "", id && *id ? " at " : "", detail ? detail : "");
                else if (str_eq(state, "offline") || str_eq(state, "unproved"))
                        doctor_row(d, "info", "IDENTITY_UNPROVED", storage, NULL, "%s", reason ? reason : state);
                else
                        doctor_row(d, "error", "IDENTITY_DIFFERS", storage,
                                   PUBLIC_MSG(DO_COMPARE_NODES,
                                              "compare the nodes: cabling, exports, host names, monitors"),
                                   "%s",
                                   reason ? reason
                                          : PUBLIC_MSG(REACHES_OTHER_STORAGE,
                                                       "reaches a different storage than the other nodes"));
        }
        if (!err || n > 0)
                return;
        next_row(d, d->core->node, "identity");
        doctor_row(d, "warning", "CHECK_FAILED", storage, NULL, "%s", err->text);
}

/* Only with quorum: the proof writes a mark to the storage. */
static void ask_storages(Doctor *d)
{
        AUTO(strlist_deinit) StrList ids = STRLIST_INIT;
        Core *c = d->core;

        for (size_t i = 0; i < c->config->n_storages; i++)
                if (strlist_adds(&ids, c->config->storages[i]->id) < 0)
                        (void) error_set(&d->err, -ENOMEM, "doctor: " MSG(OUT_OF_MEMORY, "out of memory"));
        for (size_t i = 0; membership_is_quorate(c->members) && i < ids.n; i++) {
                const StorageConfig *s = config_find(c->config, ids.items[i]);
                JobCall *call =
                        s && !s->is_disabled && preflight_is_needed(c, s) ? doctor_ask(d, s->id, take_proof) : NULL;

                if (call)
                        preflight_run(c, s, job_call_done, call);
                if (d->questions.n == PROOFS_AT_ONCE)
                        doctor_take_answers(d);
        }
}

/* With locks, each node's own check of the storage reports it. */
void check_unshared(Doctor *d, bool is_declared)
{
        size_t n = 0;

        (void) membership_get_members(d->core->members, &n);
        for (size_t i = 0; n > 1 && i < d->core->config->n_storages; i++) {
                const StorageConfig *s = d->core->config->storages[i];
                struct storaged_error err = STORAGED_ERROR_INIT;
                Sharing sharing;
                char id[256];

                if (s->is_shared || s->is_disabled || s->nodes.n == 1)
                        continue;
                if (is_declared != storage_is_declared_local(d->core, s))
                        continue;
                (void) snprintf(id, sizeof(id), "%s", s->id);
                if (job_ask_sharing(d->job, s, &sharing, &err) < 0)
                        return;
                next_row(d, d->core->node, "identity");
                if (sharing.is_known && sharing.warning[0])
                        doctor_row(d, "warning", "SAME_DATA_NOT_SHARED", id,
                                   PUBLIC_MSG(DO_SET_SHARED, "set 'shared'; or, if only one node has guests on it, "
                                                             "name that node in 'nodes'"),
                                   "%s", sharing.warning);
        }
}

/* --- the names by which targets know the nodes */

static void compare_initiator(Doctor *d, const Answers *answers, const NodeAnswer *a, const char *key,
                              const char *file_key)
{
        const char *name = json_get_string(a->data, key);
        char action[512];

        (void) snprintf(action, sizeof(action),
                        MSG(PUT_NEW_NAME_ONE_ALLOW_ARRAY,
                            "put a new name into %s on one of them, allow it on the array, and reboot that node"),
                        json_get_string(a->data, file_key) ?: MSG(ITS_CONFIG, "its configuration"));
        for (const NodeAnswer *other = answers->items; name && other < a; other++) {
                if (strcasecmp(name, json_get_string(other->data, key) ?: "") != 0)
                        continue;
                next_row(d, a->node, "identity");
                doctor_row(d, "error", "INITIATOR_NAME_SHARED", name, action,
                           MSG(NODES_SAME_INITIATOR_NAME, "nodes '%s' and '%s' have the same initiator name: they push "
                                                          "each other off the array, and it can't fence only one"),
                           other->node, a->node);
                return;
        }
}

static void check_initiators(Doctor *d)
{
        AUTO(strlist_deinit) StrList asked = STRLIST_INIT;

        for (size_t i = 0; i < d->core->config->n_storages; i++) {
                const StorageConfig *s = d->core->config->storages[i];
                AUTO(answers_deinit) Answers answers = { 0 };
                char path[128];

                if (!storage_has_sessions(s) || strlist_has(&asked, s->type_name) ||
                    strlist_adds(&asked, s->type_name) < 0)
                        continue;
                (void) snprintf(path, sizeof(path), "/actions/%s/initiator", s->type_name);
                doctor_ask_nodes(d->job, path, &answers);
                for (size_t k = 0; k < answers.n; k++) {
                        compare_initiator(d, &answers, &answers.items[k], "name", "file");
                        compare_initiator(d, &answers, &answers.items[k], "id", "id-file");
                }
        }
}

static void examine_cluster(Doctor *d)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        d->report = "cluster";
        ask_storages(d);
        (void) job_both(d->job, doctor_examine_nodes, compare_clocks, d, &err);
        doctor_drop_repeated_alarms(d);
        check_unshared(d, false);
        check_initiators(d);
}

int job_examine_cluster(Job *j, json_object **ret, struct storaged_error *err)
{
        return job_doctor(j, examine_cluster, ret, err);
}
