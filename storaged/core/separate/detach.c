/* SPDX-License-Identifier: GPL-2.0-or-later */
/* First the node releases each shared storage, then the storage is told to refuse the node. */
#include "base/clock.h"
#include "core/config/config-file.h"
#include "core/fencing/cutoff.h"
#include "core/separate/parts.h"
#include "core/storage/storage.h"

#define TIMEOUT_USEC (60 * USEC_PER_SEC)
#define DEACTIVATE_TRIES 20u
#define FSID_LENGTH 36

typedef int (*storage_fn)(Job *j, Separation *s, json_object *row, struct storaged_error *err);

static int each_storage(Job *j, Separation *s, storage_fn fn, struct storaged_error *err)
{
        json_object *row;
        int r = job_read_config(j, err);

        for (size_t i = 0; r >= 0 && (row = json_get_row(json_get(s->journal, "storages"), i)); i++)
                if (side_is_provable(config_find(job_get_core(j)->config, row_text(row, "storage"))))
                        r = fn(j, s, row, err);
        return r;
}

/* The storage's own worker is unmounting it, too, and may still have it open. */
int deactivate_work(Job *j, void *args, json_object **ret, struct storaged_error *err)
{
        const StorageCall call = { .op = "deactivate", .fd = -1, .timeout_usec = TIMEOUT_USEC };
        int r = job_read_config(j, err);

        (void) ret;
        for (unsigned n = 1; r >= 0; n++) {
                const StorageConfig *s = config_find(job_get_core(j)->config, row_text(args, "storage"));

                r = side_is_provable(s) ? job_worker(j, s->type, s, &call, NULL, err) : 0;
                if (r >= 0 || r == -EOPNOTSUPP)
                        return 0;
                if (r != -ETIMEDOUT && n < DEACTIVATE_TRIES)
                        r = job_sleep(j, 500 * USEC_PER_MSEC, err);
        }
        return r;
}

static int release(Job *j, Separation *s, json_object *row, struct storaged_error *err)
{
        const char *id = row_text(row, "storage"),
                   *text = row_is(row, "type", "nfs") || row_is(row, "type", "cephfs") ? "unmounted" : "deactivated";
        int r = ask_work(j, s->node, "deactivate", row, NULL, err);

        if (r >= 0 && json_get(row, "vg")) {
                text = json_count_rows(json_get(row, "wwids")) > 0 ? "locks stopped, LUNs removed" : "locks stopped";
                r = luns_switch_locks(j, s->node, row, "lock-stop", err);
                /* Not every array has reservations. A key that stays is preempted in the next step. */
                if (r > 0 && job_cutoff_withdraw(j, s->node, id, err) < 0)
                        separation_log(j, s, "  %s: %s", id, err->text);
                if (r >= 0)
                        r = luns_release(j, s->node, row, err);
        }
        if (r < 0)
                return r;
        separation_log(j, s, "  %s: %s", id, text);
        return json_add_string(row, "released", text) < 0 ? no_memory(err) : separation_save(j, s, err);
}

static int attach(Job *j, Separation *s, json_object *row, struct storaged_error *err)
{
        bool is_listed = json_get_bool(row, "listed", false);
        int r = 0;

        if (json_count_rows(json_get(row, "wwids")) > 0) {
                r = luns_rescan(j, s->node, row, err);
                if (r == 0 && is_listed)
                        return error_set(err, -ENODEV,
                                         "node '%s' does not see the LUNs of storage '%s': map them to it again, then "
                                         "repeat abort",
                                         s->node, row_text(row, "storage"));
                if (r > 0)
                        r = luns_restore(j, s->node, row, err);
        }
        json_object_object_del(row, "released");
        return r >= 0 && is_listed && json_get(row, "vg") ? luns_switch_locks(j, s->node, row, "lock-start", err) : r;
}

int detach_release(Job *j, Separation *s, struct storaged_error *err)
{
        int r = each_storage(j, s, release, err);

        return r < 0 ? r : separation_found(s, "node %s has released all shared storages", s->node);
}

int detach_attach(Job *j, Separation *s, struct storaged_error *err)
{
        return each_storage(j, s, attach, err);
}

static bool is_ceph(json_object *row)
{
        return row_is(row, "type", "rbd") || row_is(row, "type", "cephfs");
}

/*
 * A blocklist entry counts for a whole Ceph cluster, and would stop guests on a pool that the node keeps there. The id
 * of a Ceph storage begins with the cluster's fsid; in doubt it is the same.
 */
static int keeps_same_ceph(Job *j, const Separation *s, json_object *shared, struct storaged_error *err)
{
        AUTO_JSON *own = json_object_new_array();
        json_object *row;
        int r = side_collect(j, side_is_node, s->node, own, err);

        for (size_t i = 0; r >= 0 && (row = json_get_row(own, i)); i++) {
                AUTO_JSON *a = NULL, *b = NULL;

                if (!is_ceph(row))
                        continue;
                (void) probe_storage(j, s->node, row_text(row, "storage"), "look", NULL, &a, err);
                (void) probe_storage(j, job_get_core(j)->node, row_text(shared, "storage"), "look", NULL, &b, err);
                if (!*row_text(a, "id") || !*row_text(b, "id") ||
                    strncmp(row_text(a, "id"), row_text(b, "id"), FSID_LENGTH) == 0)
                        return 1;
        }
        return r;
}

/* A failure does not end the step: the administrator can revoke the access by hand, and only `verify` decides. */
static int cut_off(Job *j, Separation *s, json_object *row, struct storaged_error *err)
{
        const char *id = row_text(row, "storage");
        CutoffProof proof = { 0 };
        int r = is_ceph(row) ? keeps_same_ceph(j, s, row, err) : 0;

        if (r < 0)
                return r;
        r = job_cutoff_storage(j, s->node, id, r > 0 ? CUTOFF_KEEP_CEPH : 0, &proof, err);
        if (r == -ECANCELED)
                return r;
        if (r < 0)
                (void) separation_found(s, "some storages need the node's access revoked by hand");
        if (row_printf(row, "cut_off", "%s: %s", r < 0 ? "to do by hand" : proof.method,
                       r < 0 ? err->text : proof.text) < 0)
                return no_memory(err);
        separation_log(j, s, "  %s: %s", id, row_text(row, "cut_off"));
        return separation_save(j, s, err);
}

static int let_in(Job *j, Separation *s, json_object *row, struct storaged_error *err)
{
        int r = job_cutoff_undo(j, s->node, row_text(row, "storage"), err);

        json_object_object_del(row, "cut_off");
        return r == -EOPNOTSUPP ? 0 : r;
}

int detach_cut_off(Job *j, Separation *s, struct storaged_error *err)
{
        (void) separation_found(s, "all shared storages have confirmed it");
        return each_storage(j, s, cut_off, err);
}

int detach_let_in(Job *j, Separation *s, struct storaged_error *err)
{
        return each_storage(j, s, let_in, err);
}
