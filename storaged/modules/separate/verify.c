/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Verifies with real accesses that each storage belongs either to the leaving node or to the cluster. The owning side
 * must reach the storage, or a dead server would pass the test. The other side must be refused, and a timeout does not
 * count as a refusal.
 */
#include "base/alloc.h"
#include "base/clock.h"
#include "base/try.h"
#include "core/config/config-file.h"
#include "core/nodes/stream.h"
#include "core/storage/storage.h"
#include "modules/fencing/cutoff.h"
#include "modules/fencing/rules.h"
#include "modules/separate/parts.h"
#include "wire/json-literal.h"

#define PROBE_TIMEOUT_USEC (60 * USEC_PER_SEC)
#define ONLY_ROOT "only root was refused, and QEMU's user may still write"

typedef struct Trial {
        Separation *s;
        SeparateStorage *storage;
        const struct storaged_traits *traits;
        bool is_own; /* the storage belongs to the node that leaves */
        char mark[STREAM_TOKEN_SIZE];
        SeparateProbe written; /* the probe that has written the probe file */
} Trial;

static void trial_deinit(Trial *t)
{
        separate_probe_deinit(&t->written);
}

static const char *remedy_of(const Trial *t, bool is_owner)
{
        if (is_owner)
                return MSG(RESTORE_NODE_ACCESS_STORAGE, "restore that node's access to the storage, or disable it with "
                                                        "pvesm set --disable 1 if nobody uses it");
        return t->traits->revoke_remedy
                       ?: MSG(UNMOUNT_NODE_GOOD,
                              "unmount it on that node, for good, and revoke the node's access on the server");
}

/*
 * Adds the result of one storage access test to the separation's list `proof`. If `remedy` is NULL, a failure gets the
 * default remedy.
 */
static void note(const Trial *t, const char *node, const char *tried, const char *result, bool is_ok,
                 const char *remedy)
{
        bool is_leaving = str_eq(node, t->s->node);
        SeparateProof p = { .side = is_leaving ? SIDE_NODE : SIDE_CLUSTER,
                            .is_owner = is_leaving == t->is_own,
                            .is_ok = is_ok };

        remedy = remedy ?: remedy_of(t, p.is_owner);
        p.storage = xstrdup(t->storage->id);
        p.node = xstrdup(node);
        p.tried = xstrdup(tried);
        p.result = xstrdup(result ?: "");
        p.remedy = is_ok ? NULL : xstrdup(remedy);
        VEC_APPEND(&t->s->proof, p);
}

static void note_uncertainty(const Trial *t, const char *node, const char *tried, const char *reason)
{
        note(t, node, tried, reason, false,
             MSG(PROVES_NOTHING_MAKE_STORAGE_ANSWER, "this proves nothing: make the storage answer that node"));
}

/*
 * Returns true if a successful read is enough to show that the storage's server works. That applies to a library of ISO
 * images, which even its owners may be unable to write to.
 */
static bool is_read_enough(const Job *j, const Trial *t)
{
        const StorageConfig *s = config_find(job_get_core(j)->config, t->storage->id);

        return s && !str_eq(t->storage->id, t->s->target.storage) &&
               fencing_may_be_read_only(s->contents, storage_config_get(s, "options"));
}

static int try_write(Job *j, const Trial *t, const char *node, bool is_owner, struct storaged_error *err)
{
        CutoffProof proof = { 0 };
        int r = job_cutoff_try(j, node, t->storage->id, &proof, err);

        if (r < 0) {
                if (r == -ECANCELED)
                        return r;
                note_uncertainty(t, node, "write", err->text);
                return 0;
        }
        if (is_owner && proof.can_read && is_read_enough(j, t)) {
                note(t, node, "read", MSG(STORAGE_READ, "the storage is read-only"), true, NULL);
                return 0;
        }
        /*
         * Fail the test if a node that should be locked out can still read. Only root may be refused, as with
         * root_squash.
         */
        if (!is_owner && proof.can_read && !proof.is_read_only) {
                note(t, node, proof.method, ONLY_ROOT, false, NULL);
                return 0;
        }
        note(t, node, proof.method, proof.text, is_owner == (r == CUTOFF_E_WRITTEN), NULL);
        return 0;
}

static int try_mark(Job *j, const Trial *t, const char *node, bool is_owner, struct storaged_error *err)
{
        const char *tried = t->written.mark == PROBE_FILE_WRITTEN ? MSG(READ_TEST_FILE, "read a test file")
                                                                  : MSG(READ_IDENTITY, "read its identity");
        AUTO(separate_probe_deinit) SeparateProbe seen = { 0 };
        TRY(probe_storage(j, node, t->storage->id, "look", t->mark, &seen, err));
        bool is_same = probe_is_same(&t->written, &seen);

        if (!probe_is_conclusive(&seen)) {
                note_uncertainty(t, node, tried, seen.reason);
                return 0;
        }
        if (!is_owner && probe_is_squashed(&seen, t->traits)) {
                note(t, node, tried, ONLY_ROOT, false, NULL);
                return 0;
        }
        if (is_same) {
                note(t, node, tried, "found", is_owner, NULL);
                return 0;
        }
        note(t, node, tried, seen.code != 0 ? seen.reason : "not found", !is_owner, NULL);
        return 0;
}

/*
 * Tests the node's access to the storage's LUNs, after restoring the LUNs that the node has removed. Their removal
 * proves nothing, because a reboot would bring them back.
 */
static int try_luns(Job *j, const Trial *t, const char *node, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(separate_probe_deinit) SeparateProbe seen = { 0 };
        int r = luns_rescan(j, node, t->storage, err);

        if (r <= 0 || t->is_own) {
                if (r < 0)
                        return r;
                note(t, node, "scan the SAN", r > 0 ? MSG(LUN_MAPPED, "the LUN is mapped") : PROOF_UNMAPPED, r == 0,
                     NULL);
                return 0;
        }
        r = luns_restore(j, node, t->storage, err);
        if (r >= 0)
                r = probe_storage(j, node, t->storage->id, "look", NULL, &seen, err);
        /* Fail the test if the LUN can't be read, because a failed test write would then be mistaken for a refusal. */
        if (r >= 0 && seen.reason)
                note(t, node, MSG(READ_MAPPED_LUN, "read the mapped LUN"), seen.reason, false, NULL);
        else if (r >= 0)
                r = try_write(j, t, node, false, err);
        if (r >= 0)
                return luns_release(j, node, t->storage, err);
        (void) luns_release(j, node, t->storage, &why);
        return r;
}

static bool has_trial_write(const Trial *t)
{
        return (t->traits->flags & STORAGED_TRAIT_TRIAL_WRITE) || (!t->is_own && t->storage->wwids.n > 0);
}

static int try_node(Job *j, const Trial *t, const char *node, struct storaged_error *err)
{
        bool is_owner = str_eq(node, t->s->node) == t->is_own;

        if (!is_owner && t->storage->wwids.n > 0)
                return try_luns(j, t, node, err);
        return (has_trial_write(t) ? try_write : try_mark)(j, t, node, is_owner, err);
}

/*
 * Tests whether the node reaches the storage's data through another storage, which may use another name of the server,
 * or a link.
 */
static int try_definitions(Job *j, const Trial *t, const char *node, struct storaged_error *err)
{
        AUTO(separate_storages_deinit) SeparateStorages rows = { 0 };
        const Core *c = job_get_core(j);

        TRY(side_collect(j, NULL, node, &rows, err));
        for (size_t i = 0; i < rows.n; i++) {
                const StorageConfig *own = config_find(c->config, t->storage->id),
                                    *other = config_find(c->config, rows.items[i].id);
                char tried[STORAGED_ERROR_TEXT];
                AUTO(separate_probe_deinit) SeparateProbe seen = { 0 };

                if (own == other || !side_is_provable(own) || !side_is_provable(other))
                        continue;
                if (!side_lists(other, node) || own->type->naming != other->type->naming)
                        continue;
                (void) snprintf(tried, sizeof(tried), MSG(REACH_STORAGE, "reach it as storage '%s'"), other->id);
                TRY(probe_storage(j, node, rows.items[i].id, "look", t->mark, &seen, err));
                if (probe_is_same(&t->written, &seen))
                        note(t, node, tried, "found", false,
                             MSG(REMOVE_DEFINITION_ABORT_USE,
                                 "remove that definition, or abort and use another storage"));
        }
        return 0;
}

/* Tries the storage on each node. `nodes` has the nodes that stay, then the one that leaves. */
static int try_nodes(Job *j, Trial *t, const StrList *nodes, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const char *owner = t->is_own ? t->s->node : nodes->items[0];
        bool is_target = str_eq(t->storage->id, t->s->target.storage);
        AUTO(separate_probe_deinit) SeparateProbe removed = { 0 };
        int r = is_target || !has_trial_write(t)
                        ? probe_storage(j, owner, t->storage->id, "write", t->mark, &t->written, err)
                        : 0;

        if (t->written.reason) {
                note(t, owner, "write", t->written.reason, false, NULL);
                return 0;
        }
        for (size_t i = 0; r >= 0 && i < nodes->n; i++) {
                r = try_node(j, t, nodes->items[i], err);
                if (r >= 0 && is_target)
                        r = try_definitions(j, t, nodes->items[i], err);
        }
        if (r == -ECANCELED)
                job_undo(j);
        if (t->written.mark == PROBE_FILE_WRITTEN &&
            probe_storage(j, owner, t->storage->id, "remove", t->mark, &removed, &why) < 0)
                job_log(j, "%s", why.text);
        return r;
}

static int try_storage(Job *j, Separation *s, SeparateStorage *row, bool with_shared, struct storaged_error *err)
{
        const StorageConfig *storage = config_find(job_get_core(j)->config, row->id);
        AUTO(trial_deinit) Trial t = { .s = s, .storage = row, .traits = storage_get_traits(storage) };
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;

        if (!storage)
                return 0;
        t.is_own = !side_is_cluster(storage, s->node);
        const bool is_kept_by_both = t.is_own && !side_is_node(storage, s->node);
        if (!str_eq(row->id, s->target.storage) && (!with_shared || is_kept_by_both))
                return 0;
        if (!t.is_own && side_lists(storage, s->node)) {
                separation_repeat_step(s, STEP_UNUSED);
                note(&t, s->node, "read storage.cfg", MSG(STORAGE_DEFINED_NODE, "the storage is defined for this node"),
                     false, MSG(RUN_SEPARATE_DETACH_AGAIN, "run pvesm separate detach again"));
                return 0;
        }
        if (!side_is_provable(storage)) {
                separation_log(j, s, "  %s: not tried, because it is disabled or has no plugin", row->id);
                return 0;
        }
        stream_make_token(t.mark);
        TRY(side_get_others(job_get_core(j), t.is_own ? NULL : storage, s->node, &nodes, err));
        if (nodes.n == 0)
                return 0;
        strlist_append(&nodes, s->node);
        TRY(luns_note(j, s->node, t.is_own, row, err));
        return try_nodes(j, &t, &nodes, err);
}

static int verify(Job *j, Separation *s, bool with_shared, struct storaged_error *err)
{
        AUTO(separate_storages_deinit) SeparateStorages storages = { 0 };
        const SeparateProof *failed;

        TRY(side_collect(j, NULL, s->node, &storages, err));
        if (!side_is_provable(config_find(job_get_core(j)->config, s->target.storage)))
                return error_set(
                        err, -ENOENT,
                        MSG(STORAGE_REMOVED_DISABLED, "storage '%s' was removed or disabled: restore it, or abort"),
                        s->target.storage);
        VEC_EACH (p, &s->proof)
                separate_proof_deinit(p);
        VEC_DEINIT(&s->proof);
        for (size_t i = 0; i < storages.n; i++)
                TRY(try_storage(j, s, &storages.items[i], with_shared, err));
        failed = separation_find_failed_proof(s);
        if (!failed)
                return 0;
        return error_set(err, -EBUSY,
                         MSG(STORAGE_FAILED_CHECK_NODE, "storage '%s' failed the check on node '%s' (%s: %.300s): %s"),
                         failed->storage, failed->node, failed->tried, failed->result, failed->remedy);
}

int verify_own(Job *j, void *separation, struct storaged_error *err)
{
        Separation *s = separation;

        TRY(verify(j, s, false, err));
        s->notes.is_exclusive = true;
        return separation_found(
                s, MSG(NO_OTHER_NODE_DEFINITION_REACHES, "no other node and no other definition reaches storage '%s'"),
                s->target.storage);
}

int verify_all(Job *j, void *s, struct storaged_error *err)
{
        TRY(volumes_check_moved(j, s, err));
        TRY(verify(j, s, true, err));
        return separation_found(s,
                                MSG(NEITHER_SIDE_CAN_WRITE, "neither side can write to the other's enabled storages"));
}

/* --- probing which data this node reaches through a storage's definition, even if the definition excludes this node */

/* The storage's failure is returned as an answer, since the errno of an error would not reach the asking node. */
int probe_work(Job *j, void *given, json_object **ret, struct storaged_error *err)
{
        const char *id = json_get_string(given, "storage") ?: "";
        Core *c = job_get_core(j);
        AUTO_JSON *args = NULL;
        const StorageConfig *s;
        int r;

        TRY(job_read_config(j, err));
        s = config_find(c->config, id);
        if (!side_is_provable(s))
                return error_set(err, -EINVAL,
                                 MSG(NODE_CANNOT_TRY_STORAGE,
                                     "node '%s' can't try storage '%s': it is missing, disabled or invalid"),
                                 c->node, id);
        args = storage_start_args(c, s);
        if (json_copy_members(args, given, (const char *const[]) { "mark", "name", NULL }) < 0)
                return error_oom(err);
        r = job_worker(j, s->type, NULL,
                       &(StorageCall) { .op = "try", .args = args, .fd = -1, .timeout_usec = PROBE_TIMEOUT_USEC }, ret,
                       err);
        if (r >= 0 || r == -ECANCELED)
                return r;
        json_object_put(*ret);
        *ret = json_struct_new(separate_probe_fields, &(SeparateProbe) { .code = -r, .reason = err->text });
        return *ret ? 0 : error_oom(err);
}

int probe_storage(Job *j, const char *node, const char *storage, const char *mark, const char *name, SeparateProbe *ret,
                  struct storaged_error *err)
{
        AUTO_JSON *args = json_empty_object(), *answer = NULL;
        char token[STREAM_TOKEN_SIZE];

        stream_make_token(token);
        JSON_SET(args, J_STRING("storage", storage), J_STRING("mark", mark), J_STRING("name", name ? name : token));
        TRY(ask_work(j, node, WORK_PROBE, args, &answer, err));
        return json_struct_read(separate_probe_fields, answer, ret, err);
}
