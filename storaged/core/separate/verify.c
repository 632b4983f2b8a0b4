/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Proves by trying that each storage belongs to one side only. Its owners must reach it, and the other side must be
 * refused: without the first, a dead server would pass. A timeout is not a refusal.
 */
#include "core/fencing/cutoff.h"
#include "core/fencing/rules.h"
#include "core/nodes/stream.h"
#include "core/separate/parts.h"
#include "base/clock.h"
#include "core/config/config-file.h"
#include "core/storage/storage.h"

typedef struct Trial {
        Separation *s;
        json_object *storage; /* its row */
        const char *id;
        bool is_own; /* it belongs to the node that leaves */
        char mark[STREAM_TOKEN_SIZE];
        json_object *written; /* the probe that has left the mark */
} Trial;

static const char *remedy_of(const Trial *t, bool is_owner)
{
        if (is_owner)
                return "restore that node's access to the storage, or disable it with pvesm set --disable 1 if nobody "
                       "uses it";
        if (json_get(t->storage, "vg"))
                return "unmap the LUNs from that node on the array";
        if (row_is(t->storage, "type", "nfs"))
                return "remove all addresses of that node from the export on the server";
        if (row_is(t->storage, "type", "rbd") || row_is(t->storage, "type", "cephfs"))
                return "limit the storage's Ceph user to the other side's addresses, with 'network' in its osd caps";
        return "unmount it on that node, for good, and revoke the node's access on the server";
}

/* remedy NULL: the usual one. */
static int note(const Trial *t, const char *node, const char *tried, const char *result, bool is_ok, const char *remedy,
                struct storaged_error *err)
{
        json_object *row = json_push_object(json_get(t->s->journal, "proof"));
        bool is_leaving = str_eq(node, t->s->node);

        if (json_add_string(row, "storage", t->id) < 0 ||
            json_add_string(row, "side", is_leaving ? "node" : "cluster") < 0 ||
            json_add_string(row, "node", node) < 0 || json_add_bool01(row, "owner", is_leaving == t->is_own) < 0 ||
            row_printf(row, "tried", "%s", tried) < 0 || row_printf(row, "result", "%s", result) < 0 ||
            json_add_bool01(row, "ok", is_ok) < 0 ||
            json_add_string(row, "remedy",
                            is_ok    ? NULL
                            : remedy ? remedy
                                     : remedy_of(t, is_leaving == t->is_own)) < 0)
                return no_memory(err);
        return 0;
}

static int note_doubt(const Trial *t, const char *node, const char *tried, const char *reason,
                      struct storaged_error *err)
{
        return note(t, node, tried, reason, false, "this proves nothing: make the storage answer that node", err);
}

/* The owners of a library of ISO images may be unable to write, too. A read then shows that the server works. */
static bool is_read_enough(const Job *j, const Trial *t)
{
        const StorageConfig *s = config_find(job_get_core(j)->config, t->id);

        return s && !str_eq(t->id, t->s->storage) &&
               fencing_may_be_read_only(s->contents, storage_config_get(s, "options"));
}

static int try_write(Job *j, const Trial *t, const char *node, bool is_owner, struct storaged_error *err)
{
        CutoffProof proof = { 0 };
        int r = job_cutoff_try(j, node, t->id, &proof, err);

        if (r < 0)
                return r == -ECANCELED ? r : note_doubt(t, node, "write", err->text, err);
        if (is_owner && proof.can_read && is_read_enough(j, t))
                return note(t, node, "read", "the storage is read-only", true, NULL, err);
        return note(t, node, proof.method, proof.text, is_owner == (r == CUTOFF_E_WRITTEN), NULL, err);
}

static int try_mark(Job *j, const Trial *t, const char *node, bool is_owner, struct storaged_error *err)
{
        const char *tried = row_is(t->written, "mark", "write") ? "read a test file" : "read its identity";
        AUTO_JSON *seen = NULL;
        int r = probe_storage(j, node, t->id, "look", t->mark, &seen, err);
        int64_t code = json_get_int(seen, "errno", 0);
        bool is_same = probe_is_same(t->written, seen);

        if (r < 0)
                return r;
        if (code != 0 && code != ENOENT && code != ENODEV && code != ENOMEDIUM && code != EACCES && code != EPERM)
                return note_doubt(t, node, tried, row_text(seen, "reason"), err);
        return note(t, node, tried,
                    is_same     ? "found"
                    : code != 0 ? row_text(seen, "reason")
                                : "not found",
                    is_owner == is_same, NULL, err);
}

/* That the node has removed a LUN proves nothing, because a reboot brings it back. So we bring it back for the trial.
 */
static int try_luns(Job *j, const Trial *t, const char *node, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *seen = NULL;
        int r = luns_rescan(j, node, t->storage, err);

        if (r <= 0 || t->is_own)
                return r < 0 ? r
                             : note(t, node, "scan the SAN", r > 0 ? "the LUN is mapped" : PROOF_UNMAPPED, r == 0, NULL,
                                    err);
        r = luns_restore(j, node, t->storage, err);
        if (r >= 0)
                r = probe_storage(j, node, t->id, "look", NULL, &seen, err);
        if (r >= 0 && json_get(seen, "reason")) /* a trial write would count that as a refusal */
                r = note(t, node, "read the mapped LUN", row_text(seen, "reason"), false, NULL, err);
        else if (r >= 0)
                r = try_write(j, t, node, false, err);
        if (r >= 0)
                return luns_release(j, node, t->storage, err);
        (void) luns_release(j, node, t->storage, &why);
        return r;
}

static bool has_trial_write(const Trial *t)
{
        return row_is(t->storage, "type", "nfs") || row_is(t->storage, "type", "rbd") ||
               row_is(t->storage, "type", "cephfs") ||
               (!t->is_own && json_count_rows(json_get(t->storage, "wwids")) > 0);
}

static int try_node(Job *j, const Trial *t, const char *node, struct storaged_error *err)
{
        bool is_owner = str_eq(node, t->s->node) == t->is_own;

        if (!is_owner && json_count_rows(json_get(t->storage, "wwids")) > 0)
                return try_luns(j, t, node, err);
        return (has_trial_write(t) ? try_write : try_mark)(j, t, node, is_owner, err);
}

/* Another definition may lead to the same data by another name of the server, or by a link. */
static int try_definitions(Job *j, const Trial *t, const char *node, struct storaged_error *err)
{
        AUTO_JSON *rows = json_object_new_array();
        const Core *c = job_get_core(j);
        json_object *row;
        int r = side_collect(j, NULL, node, rows, err);

        for (size_t i = 0; r >= 0 && (row = json_get_row(rows, i)); i++) {
                const StorageConfig *own = config_find(c->config, t->id),
                                    *other = config_find(c->config, row_text(row, "storage"));
                char tried[STORAGED_ERROR_TEXT];
                AUTO_JSON *seen = NULL;

                if (own == other || !side_is_provable(own) || !side_is_provable(other) || !side_lists(other, node) ||
                    own->type->naming != other->type->naming)
                        continue;
                (void) snprintf(tried, sizeof(tried), "reach it as storage '%s'", other->id);
                r = probe_storage(j, node, row_text(row, "storage"), "look", t->mark, &seen, err);
                if (r >= 0 && probe_is_same(t->written, seen))
                        r = note(t, node, tried, "found", false,
                                 "remove that definition, or abort and use another storage", err);
        }
        return r;
}

/* `nodes`: those that stay, then the one that leaves. */
static int try_nodes(Job *j, Trial *t, const StrList *nodes, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const char *owner = t->is_own ? t->s->node : nodes->items[0];
        bool is_target = str_eq(t->id, t->s->storage);
        AUTO_JSON *written = NULL;
        int r = is_target || !has_trial_write(t) ? probe_storage(j, owner, t->id, "write", t->mark, &written, err) : 0;

        if (json_get(written, "reason"))
                return note(t, owner, "write", row_text(written, "reason"), false, NULL, err);
        t->written = written;
        for (size_t i = 0; r >= 0 && i < nodes->n; i++) {
                r = try_node(j, t, nodes->items[i], err);
                if (r >= 0 && is_target)
                        r = try_definitions(j, t, nodes->items[i], err);
        }
        if (r == -ECANCELED)
                job_undo(j);
        if (row_is(written, "mark", "write") && probe_storage(j, owner, t->id, "remove", t->mark, NULL, &why) < 0)
                job_log(j, "%s", why.text);
        return r;
}

static int try_storage(Job *j, Separation *s, json_object *row, bool with_shared, struct storaged_error *err)
{
        Trial t = { .s = s, .storage = row, .id = row_text(row, "storage") };
        const StorageConfig *storage = config_find(job_get_core(j)->config, t.id);
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        int r;

        if (!storage)
                return 0;
        t.is_own = !side_is_cluster(storage, s->node);
        if (!str_eq(t.id, s->storage) && (!with_shared || (t.is_own && !side_is_node(storage, s->node))))
                return 0;
        if (!t.is_own && side_lists(storage, s->node)) {
                separation_repeat(s, "unused");
                return note(&t, s->node, "read storage.cfg", "the storage is defined for this node", false,
                            "run pvesm separate detach again", err);
        }
        if (!side_is_provable(storage)) {
                separation_log(j, s, "  %s: not tried, because it is disabled or has no plugin", t.id);
                return 0;
        }
        stream_make_token(t.mark);
        r = side_get_others(job_get_core(j), t.is_own ? NULL : storage, s->node, &nodes, err);
        if (r < 0 || nodes.n == 0)
                return r;
        r = strlist_adds(&nodes, s->node) < 0 ? no_memory(err) : luns_note(j, s->node, t.is_own, row, err);
        return r < 0 ? r : try_nodes(j, &t, &nodes, err);
}

static int verify(Job *j, Separation *s, bool with_shared, struct storaged_error *err)
{
        AUTO_JSON *storages = json_object_new_array();
        json_object *row;
        int r = side_collect(j, NULL, s->node, storages, err);

        if (r >= 0 && !side_is_provable(config_find(job_get_core(j)->config, s->storage)))
                r = error_set(err, -ENOENT, "storage '%s' was removed or disabled: restore it, or abort", s->storage);
        if (r >= 0 && json_add_new(s->journal, "proof", json_object_new_array()) < 0)
                r = no_memory(err);
        for (size_t i = 0; r >= 0 && (row = json_get_row(storages, i)); i++)
                r = try_storage(j, s, row, with_shared, err);
        if (r < 0)
                return r;
        EACH_ROW (row, json_get(s->journal, "proof"))
                if (!json_get_bool(row, "ok", false))
                        return error_set(err, -EBUSY, "storage '%s' failed the check on node '%s' (%s: %.300s): %s",
                                         row_text(row, "storage"), row_text(row, "node"), row_text(row, "tried"),
                                         row_text(row, "result"), row_text(row, "remedy"));
        return 0;
}

int verify_own(Job *j, Separation *s, struct storaged_error *err)
{
        int r = verify(j, s, false, err);

        if (r >= 0 && json_add_bool01(s->notes, "exclusive", true) < 0)
                r = no_memory(err);
        return r < 0 ? r
                     : separation_found(s, "no other node and no other definition reaches storage '%s'", s->storage);
}

int verify_all(Job *j, Separation *s, struct storaged_error *err)
{
        int r = volumes_check_moved(j, s, err);

        if (r >= 0)
                r = verify(j, s, true, err);
        return r < 0 ? r : separation_found(s, "neither side can write to the other's enabled storages");
}

/* --- which data a node reaches under the definition of a storage, even one that is not meant for it */

#define TIMEOUT_USEC (60 * USEC_PER_SEC)

/* A failure is an answer: as an error, its errno would not reach the asking node. */
int probe_work(Job *j, void *given, json_object **ret, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        AUTO_JSON *args = NULL;
        const StorageConfig *s;
        int r = job_read_config(j, err);

        if (r < 0)
                return r;
        s = config_find(c->config, row_text(given, "storage"));
        if (!side_is_provable(s))
                return error_set(err, -EINVAL, "node '%s' can't try storage '%s': it is missing, disabled or invalid",
                                 c->node, row_text(given, "storage"));
        args = storage_start_args(c, s);
        if (json_copy_members(args, given, (const char *const[]) { "mark", "name", NULL }) < 0)
                return no_memory(err);
        r = job_worker(j, s->type, NULL,
                       &(StorageCall) { .op = "try", .args = args, .fd = -1, .timeout_usec = TIMEOUT_USEC }, ret, err);
        if (r >= 0 || r == -ECANCELED)
                return r;
        json_object_put(*ret);
        *ret = json_object_new_object();
        return json_add_int(*ret, "errno", -r) < 0 || row_printf(*ret, "reason", "%s", err->text) < 0 ? no_memory(err)
                                                                                                      : 0;
}

int probe_storage(Job *j, const char *node, const char *storage, const char *mark, const char *name, json_object **ret,
                  struct storaged_error *err)
{
        AUTO_JSON *args = json_object_new_object();
        char token[STREAM_TOKEN_SIZE];

        stream_make_token(token);
        if (json_add_string(args, "storage", storage) < 0 || json_add_string(args, "mark", mark) < 0 ||
            json_add_string(args, "name", name ? name : token) < 0)
                return no_memory(err);
        return ask_work(j, node, "probe", args, ret, err);
}

bool probe_is_same(json_object *written, json_object *seen)
{
        if (row_is(written, "mark", "write"))
                return row_is(seen, "mark", "look");
        return row_is(seen, "kind", row_text(written, "kind")) && str_eq(row_text(seen, "id"), row_text(written, "id"));
}
