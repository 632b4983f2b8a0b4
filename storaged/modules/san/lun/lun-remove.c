/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Removes a LUN from all nodes, in an order that loses no data:
 *
 *   check   no node uses it, and every node has answered
 *   block   no node may assemble its map again
 *   flush   caches are written, then the maps are removed
 *   delete  all nodes delete all disks with that WWID
 *   unmap   the administrator unmaps it on the array; here the task ends
 *   prove   every node scans where the LUN was and does not find it
 *
 * The journal names the next step and is written before that step. Steps may be repeated. After a crash the removal
 * resumes at the block, because a node that was rebooted since has lost its block and has its map back. Until all nodes
 * have flushed, a failure undoes everything. Later the removal can only be completed; a node that dies then is left
 * out, because it had no map and nothing to write.
 */
#include <assert.h>
#include <errno.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/fault.h"
#include "base/log.h"
#include "cluster/membership.h"
#include "core/job/record.h"
#include "core/nodes/links.h"
#include "core/nodes/releases.h"
#include "modules/san/lun/lun-guests.h"
#include "modules/san/lun/lun-job.h"
#include "modules/san/lun/lun-journal.h"
#include "modules/san/multipath/multipath-pve.h"
#include "modules/san/record-kinds.h"
#include "wire/json-rows.h"

#define TRIES 6u
#define PAUSE_USEC (5 * USEC_PER_SEC)
#define RESUME_PAUSE_USEC (3 * USEC_PER_SEC)

/* The rows of steps[]. The journal has their names. */
enum step { BLOCK, FLUSH, DELETE, UNMAP, PROVE };

typedef struct Removal {
        LunJob *l;
        bool keeps_journal; /* it stays at `unmap` */
        bool is_saved;      /* this run has written the journal */
        StrBuf seen_by;     /* the nodes to which the array still shows the LUN */
} Removal;

/* --- may it be removed? */

static size_t length_of(json_object *o, const char *key)
{
        json_object *v = json_get(o, key);

        return json_object_is_type(v, json_type_array) ? json_object_array_length(v) : 0;
}

static const char *first_of(json_object *o, const char *key)
{
        return json_object_get_string(json_object_array_get_idx(json_get(o, key), 0));
}

/* One node's view of the LUN. */
static int check_use(const char *node, json_object *lun, struct storaged_error *err)
{
        const char *wwid = json_get_string(lun, "wwid");

        if (length_of(lun, "mounts") > 0)
                return error_set(err, -EBUSY, MSG(LUN_MOUNTED_NODE, "LUN %s is mounted on node %s at %s"), wwid, node,
                                 first_of(lun, "mounts"));
        if (length_of(lun, "holders") > 0)
                return error_set(
                        err, -EBUSY,
                        MSG(LUN_IN_USE_NODE, "LUN %s is in use on node %s by %s%s; deactivate those devices first%s"),
                        wwid, node, first_of(lun, "holders"), length_of(lun, "holders") > 1 ? " and others" : "",
                        length_of(lun, "paths") == 0 ? MSG(DMSETUP_REMOVE_LVM_CANNOT_READ_LUN,
                                                           " (with dmsetup remove, as LVM can't read the LUN)")
                                                     : "");
        /* Without an active path, whoever has it open is waiting for I/O. The flush ends that, and fails if it stays
         * open. */
        if (json_get_uint(lun, "n_open", 0) > 0 && json_get_int(lun, "n_active", 0) > 0)
                return error_set(err, -EBUSY,
                                 MSG(LUN_OPEN_NODE, "LUN %s is open on node %s (%llu times); stop what uses %s first"),
                                 wwid, node, (unsigned long long) json_get_uint(lun, "n_open", 0),
                                 json_get_string(lun, "device"));
        return 0;
}

/* A node that does not answer may use the LUN. */
static int check_node(json_object *node, json_object *lun, struct storaged_error *err)
{
        const char *name = json_get_string(node, "node"), *doubt = json_get_string(node, "doubt"),
                   *no_daemon = json_get_string(node, "no_multipathd");
        int r;

        if (!json_get_bool(node, "online", false))
                return error_set(err, -EHOSTDOWN,
                                 MSG(NODE_CANNOT_REACHED_USE,
                                     "node %s can't be reached (%s) and may use the LUN; bring the "
                                     "node back or remove it from the cluster first"),
                                 name, json_get_string(node, "error"));
        if (doubt)
                return error_set(
                        err, -EAGAIN,
                        MSG(NODE_CANNOT_TELL_WHETHER_USES_LUN, "node %s can't tell whether it uses the LUN: %s"), name,
                        doubt);
        if (!lun)
                return 0;
        r = check_use(name, lun, err);
        if (r >= 0 && json_get(lun, "dm") && no_daemon)
                r = error_set(err, -EAGAIN,
                              MSG(NODE_CANNOT_REMOVE_MAP_LUN, "node %s can't remove the map of LUN %s: %s"), name,
                              json_get_string(lun, "wwid"), no_daemon);
        return r;
}

static int check_content(const LunJob *l, json_object *lun, struct storaged_error *err)
{
        json_object *lookalike = json_get_row(json_get(lun, "lookalike_of"), 0);
        const char *vg = json_get_string(lun, "vg");

        if (length_of(lun, "storages") > 0)
                return error_set(err, -EBUSY,
                                 MSG(STORAGE_USES_LUN, "storage '%s' uses LUN %s; remove the storage first"),
                                 first_of(lun, "storages"), l->wwid);
        if (lookalike && !l->force)
                return error_set(err, -EBUSY,
                                 MSG(LUN_HAS_VG_STORAGE, "LUN %s has a volume group %s, but not that of storage '%s'; "
                                                         "use --force to remove the LUN with its data"),
                                 l->wwid, json_get_string(lookalike, "vg"), json_get_string(lookalike, "storage"));
        if (vg && *vg && !l->force)
                return error_set(err, -EBUSY,
                                 MSG(LUN_PHYSICAL_VOLUME_VG,
                                     "LUN %s is a physical volume of volume group %s; destroy or reduce "
                                     "the group first, or use --force to remove the LUN with its data"),
                                 l->wwid, vg);
        return 0;
}

/* The nodes come first: also a LUN that no other node sees may be in use on one that did not answer. */
static int check(const LunJob *l, json_object *matrix, json_object *lun, struct storaged_error *err)
{
        json_object *nodes = json_get(matrix, "nodes");

        for (size_t i = 0; nodes && i < json_object_array_length(nodes); i++) {
                json_object *node = json_object_array_get_idx(nodes, i);
                int r = check_node(node, json_get(json_get(lun, "nodes"), json_get_string(node, "node")), err);

                if (r < 0)
                        return r;
        }
        if (!lun)
                return error_set(err, -ENOENT,
                                 MSG(NO_NODE_SEES_LUN, "no node sees LUN %s; find new LUNs with pvesm lun scan"),
                                 l->wwid);
        if (str_eq(json_get_string(lun, "transport"), "nvme"))
                return error_set(err, -EOPNOTSUPP,
                                 MSG(LUN_NVME_NAMESPACE,
                                     "LUN %s is an NVMe namespace: when nothing uses it any more, detach it "
                                     "on the array; the nodes then drop it by themselves"),
                                 l->wwid);
        return check_content(l, lun, err);
}

/* --- the journal */

/* The array has unmapped it already. */
static bool is_dead_everywhere(json_object *lun)
{
        json_object_object_foreach (json_get(lun, "nodes"), node, view) {
                (void) node;
                if (json_get_int(view, "n_active", 0) > 0)
                        return false;
        }
        return true;
}

static int add_places(json_object *places, const char *node, json_object *view)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        json_object *paths = json_get(view, "paths");

        for (size_t i = 0; paths && i < json_object_array_length(paths); i++) {
                const char *hctl = json_get_string(json_object_array_get_idx(paths, i), "hctl");

                if (hctl)
                        strbuf_addf(&b, "%s%s", b.len > 0 ? "," : "", hctl);
        }
        return json_add_string(places, node, b.data ? b.data : "");
}

static int journal_new(LunJob *l, json_object *lun)
{
        json_object *places = json_object_new_object();
        int r;

        l->journal = json_object_new_object();
        r = places ? json_add_string(l->journal, "wwid", l->wwid) : -ENOMEM;
        if (r >= 0)
                r = json_add_string(l->journal, "user", l->user);
        if (r >= 0)
                r = json_add_bool01(l->journal, "force", l->force);
        if (r >= 0)
                r = json_add_bool01(l->journal, "gone", is_dead_everywhere(lun));
        json_object_object_foreach (json_get(lun, "nodes"), node, view) {
                if (r >= 0)
                        r = add_places(places, node, view);
        }
        if (r < 0)
                json_object_put(places);
        return r < 0 ? r : json_add(l->journal, "places", places);
}

static bool is_flushed(const LunJob *l)
{
        return json_get_bool(l->journal, "flushed", false);
}

/* --- a step on all nodes */

/* It died after it had flushed like all others, and this side has the majority to say so. */
static bool is_done_without(const Job *j, const LunJob *l, const char *node)
{
        const Membership *members = job_get_core(j)->members;
        const Member *m = membership_find(members, node);

        return is_flushed(l) && m && !m->is_online && membership_is_majority(members);
}

static const NodeAnswer *find_failure(const Job *j, const LunJob *l, const Answers *answers)
{
        const NodeAnswer *first = NULL;

        for (size_t i = 0; i < answers->n; i++) {
                const NodeAnswer *a = &answers->items[i];

                if (a->err.code >= 0)
                        continue;
                if (is_done_without(j, l, a->node))
                        job_log(j, "node '%s' had flushed the LUN before it went down: continuing without it", a->node);
                else if (!first)
                        first = a;
        }
        return first;
}

/*
 * A map may be open for a moment, and it takes some seconds until a silent node is known to be dead. Before all have
 * flushed a silent node fails the removal, because its state is unknown.
 */
static bool is_worth_a_retry(const LunJob *l, enum step step, int code)
{
        bool is_silent = code == -EHOSTDOWN || code == -ETIMEDOUT;

        return is_silent ? is_flushed(l) : step == FLUSH;
}

static bool had_no_path(const LunJob *l, const char *node)
{
        return str_eq(json_get_string(json_get(l->journal, "places"), node), "");
}

/* All nodes scan wherever one of them saw it, or everywhere if the map of one had no path left. */
static int add_all_places(const LunJob *l, StrBuf *b)
{
        json_object *places = json_get(l->journal, "places");

        strbuf_adds(b, "");
        if (json_object_is_type(places, json_type_object)) {
                json_object_object_foreach (places, node, list) {
                        strbuf_addf(b, "%s%s", b->len > 0 ? "," : "",
                                    had_no_path(l, node) ? "all" : json_object_get_string(list));
                }
        }
        return strbuf_error(b);
}

/* `arg` is the argument of the step's action besides the WWID. */
static int act_on_all(Job *j, LunJob *l, enum step step, struct storaged_pair arg, Answers *ret,
                      struct storaged_error *err)
{
        const Step *row = &lun_remove_procedure.steps[step];
        JobAction a = { .action = row->detail, .args = { { "wwid", l->wwid }, arg } };
        int r;

        for (unsigned n = 1;; n++) {
                const NodeAnswer *failed;

                job_log(j, "%s", row->name);
                r = lun_job_act(j, l, &a, ret, err);
                if (r < 0 && ret->n == 0)
                        return r;
                failed = find_failure(j, l, ret);
                if (!failed)
                        return 0;
                if (n == TRIES || !is_worth_a_retry(l, step, failed->err.code))
                        return error_set(err, failed->err.code,
                                         is_flushed(l) ? MSG(RUN_LUN_REMOVE_AGAIN_RESUME,
                                                             "%s; run pvesm lun remove %s again to resume")
                                                       : "%s",
                                         failed->err.text, l->wwid);
                job_log(j, "%s; trying again", failed->err.text);
                answers_deinit(ret);
                r = job_sleep(j, PAUSE_USEC, err);
                if (r < 0)
                        return r;
        }
}

/* --- the steps */

/* Drops the journal, then each node's block. is_gone: for good; else the nodes assemble the map again. */
static int forget(Job *j, const LunJob *l, bool is_gone, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        JobAction a = { .action = "lun-unblock", .args = { { "wwid", l->wwid }, { "gone", is_gone ? "1" : "0" } } };
        AUTO(answers_deinit) Answers answers = { 0 };
        AUTO(fence_deinit) Fence fence = { 0 };
        int r = fault_point("lun.remove.forget");

        if (r < 0)
                return error_set(err, r, "%s", strerror(-r));
        /* Without the journal nothing would ever lift the blocks: do both or neither, without a wait in between. */
        if (job_get_core(j)->is_stopping)
                return error_set(err, -ECANCELED, "%s: " PUBLIC_MSG(STOPPING, "storaged is stopping"), job_get_name(j));
        job_undo(j);
        r = cluster_lock_prove(job_get_lock(j), &fence, err);
        if (r >= 0)
                r = record_remove(&job_get_core(j)->paths, &lun_removal_record_kind, l->wwid, &fence, err);
        if (r >= 0 && lun_job_act(j, l, &a, &answers, &why) < 0)
                job_log(j, "%s; the LUN stays blocked on that node until it reboots", why.text);
        return r;
}

static int block(Job *j, void *data, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };

        return act_on_all(j, ((Removal *) data)->l, BLOCK, (struct storaged_pair) { 0 }, &answers, err);
}

static int unblock(Job *j, void *data, struct storaged_error *err)
{
        const LunJob *l = ((Removal *) data)->l;

        assert(!is_flushed(l));
        return forget(j, l, false, err);
}

static int flush(Job *j, void *data, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };
        LunJob *l = ((Removal *) data)->l;
        struct storaged_pair force = { "force", json_get_bool(l->journal, "force", false) ? "1" : NULL };
        int r = act_on_all(j, l, FLUSH, force, &answers, err);

        return r >= 0 && json_add_bool01(l->journal, "flushed", true) < 0 ? error_oom(err) : r;
}

static int delete_disks(Job *j, void *data, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };
        LunJob *l = ((Removal *) data)->l;

        assert(is_flushed(l));
        return act_on_all(j, l, DELETE, (struct storaged_pair) { 0 }, &answers, err);
}

static int prove(Job *j, void *data, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf places = STRBUF_INIT;
        AUTO(answers_deinit) Answers answers = { 0 };
        StrBuf *seen_by = &((Removal *) data)->seen_by;
        LunJob *l = ((Removal *) data)->l;
        int r = add_all_places(l, &places) < 0
                        ? error_oom(err)
                        : act_on_all(j, l, PROVE, (struct storaged_pair) { "places", places.data }, &answers, err);

        for (size_t i = 0; r >= 0 && i < answers.n; i++) {
                const NodeAnswer *a = &answers.items[i];

                if (length_of(a->data, "seen") > 0)
                        strbuf_addf(seen_by, "%s%s", seen_by->len > 0 ? ", " : "", a->node);
        }
        return r;
}

/* `detail` is the plugin's action. */
static const Step steps[] = {
        [BLOCK] = { "block", .run = block, .undo = unblock, .detail = "lun-block" },
        [FLUSH] = { "flush", .run = flush, .detail = "lun-flush" },
        [DELETE] = { "delete", .run = delete_disks, .is_final = true, .detail = "lun-delete" },
        [UNMAP] = { "unmap" },
        [PROVE] = { "prove", .run = prove, .detail = "lun-prove" },
        { 0 },
};

static int save_step(Job *j, StepRun *run, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        Removal *m = run->data;

        if (!m->keeps_journal) {
                int r;

                if (json_add_string(m->l->journal, "step", run->step->name) < 0 ||
                    json_add_string(m->l->journal, "node", c->node) < 0)
                        return error_oom(err);
                r = job_record_write(j, &lun_removal_record_kind, m->l->wwid, m->l->journal, job_get_lock(j), err);
                if (r < 0)
                        return r;
                m->is_saved = true;
        }
        if (run->step->run)
                job_reach(j, run->step->name);
        return 0;
}

const Procedure lun_remove_procedure = { steps, .fault_before = "lun.remove.*", .save = save_step };

/* --- the removal */

/* Blocks, flushes, deletes. Until all nodes have flushed, nothing is lost yet, and a failure is undone. */
static int take_from_nodes(Job *j, Removal *m, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        StepRun run = { &lun_remove_procedure, m };
        int r = job_steps_run(j, &run, err);

        /* If storaged stops, the next one resumes the removal instead. */
        if (r >= 0 || !m->is_saved || is_flushed(m->l) || job_get_core(j)->is_stopping)
                return r;
        if (job_steps_undo(j, &run, &why) < 0)
                job_log(j, "%s", why.text);
        else
                job_log(j, "the removal was undone");
        return r;
}

static int begin(Job *j, LunJob *l, struct storaged_error *err)
{
        AUTO_JSON *matrix = NULL;
        json_object *lun = NULL;
        int r = lun_job_read(j, l, &matrix, &lun, err);

        if (r >= 0)
                r = MODULES_CHECK(check_lun_not_tested, j, l->wwid, err);
        if (r >= 0)
                r = check(l, matrix, lun, err) ?: job_lun_check_guests(j, lun, LUN_TAKEN, err);
        if (r >= 0)
                r = job_multipath_check_removal(j, lun, is_dead_everywhere(lun), err);
        if (r < 0)
                return r;
        if (journal_new(l, lun) < 0)
                return error_oom(err);
        r = fault_point("lun.remove.checked");
        return r < 0 ? error_set(err, r, "%s", strerror(-r)) : 0;
}

/* The journal names the step that was next when the removal was interrupted, or ended at the array. */
static int resume(const Job *j, const LunJob *l, enum step *ret, struct storaged_error *err)
{
        const char *name = json_get_string(l->journal, "step");
        const Step *next = steps_find(&lun_remove_procedure, name);

        if (!next)
                return error_set(err, -EINVAL,
                                 MSG(JOURNAL_LUN_NAMES_STEP_VERSION,
                                     "the journal of LUN %s names a step '%s' that this version does not know"),
                                 l->wwid, name);
        *ret = next < &steps[UNMAP] ? BLOCK : PROVE;
        job_log(j, "resumes at: %s", steps[*ret].name);
        return 0;
}

/* pvesm shows the message, which names the nodes: "all nodes", or "all nodes but n3, which is down". */
static int end_with(const Job *j, const LunJob *l, const char *step, const char *before, const char *after,
                    json_object **ret)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        size_t n = 0, n_down = 0;
        const Member *members = membership_get_members(job_get_core(j)->members, &n);

        strbuf_addf(&b, "%s all nodes", before);
        for (size_t i = 0; i < n; i++)
                if (!members[i].is_online)
                        strbuf_addf(&b, "%s%s", n_down++ ? ", " : " but ", members[i].name);
        if (n_down > 0)
                strbuf_adds(&b, n_down > 1 ? ", which are down" : ", which is down");
        strbuf_adds(&b, after);
        *ret = json_object_new_object();
        (void) json_add_string(*ret, "wwid", l->wwid);
        (void) json_add_string(*ret, "step", step);
        (void) json_add_string(*ret, "message", b.data);
        return 0;
}

static void removal_deinit(Removal *m)
{
        strbuf_deinit(&m->seen_by);
}

static int remove_run(Job *j, LunJob *l, json_object **ret, struct storaged_error *err)
{
        AUTO(removal_deinit) Removal m = { l };
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        enum step next = BLOCK;
        int r;

        job_plan(j, (const char *const[]) { "check", "block", "flush", "delete", "unmap", "prove", NULL });
        r = releases_check(job_get_core(j), err);
        if (r >= 0)
                r = job_lock_lun_with_pve(j, l->wwid, &lock, err);
        if (r < 0)
                return r;
        r = lun_journal_read(job_get_core(j), l->wwid, &l->journal, err);
        if (r == -ENOENT)
                r = begin(j, l, err);
        else if (r >= 0)
                r = resume(j, l, &next, err);
        if (r >= 0 && next == BLOCK)
                r = take_from_nodes(j, &m, err);
        if (r < 0)
                return r;
        if (next == BLOCK && !json_get_bool(l->journal, "gone", false))
                return end_with(j, l, "unmap", "removed from",
                                "; now unmap the LUN on the array, then run the same command again to verify that it "
                                "is gone",
                                ret);
        r = job_steps_run(j, &(StepRun) { &lun_remove_procedure, &m, &steps[PROVE] }, err);
        if (r >= 0 && m.seen_by.len > 0) { /* the scan has brought its disks back */
                r = job_steps_run(j, &(StepRun) { &lun_remove_procedure, &m }, err);
                if (r < 0)
                        return r;
                job_reach(j, steps[UNMAP].name);
                return error_set(
                        err, -EBUSY,
                        MSG(ARRAY_STILL_SHOWS_LUN,
                            "the array still shows LUN %s to %s; unmap it there, then run pvesm lun remove %s again"),
                        l->wwid, m.seen_by.data, l->wwid);
        }
        if (r >= 0)
                r = forget(j, l, true, err);
        return r < 0 ? r : end_with(j, l, "gone", "the LUN is gone from", "", ret);
}

int job_lun_remove(Job *j, const LunRequest *rq, json_object **ret, struct storaged_error *err)
{
        return lun_job_run(j, rq, true, remove_run, ret, err);
}

/* --- while the LUN waits to be unmapped, a scan or a reboot finds it again, and multipathd may give it a map */

static bool waits_for_array(json_object *journal)
{
        return str_eq(json_get_string(journal, "step"), steps[UNMAP].name);
}

/* The journal stays at `unmap`. A node that uses the LUN by now refuses the flush. */
static int take_again(Job *j, LunJob *l, json_object **ret, struct storaged_error *err)
{
        int r = lun_journal_read(job_get_core(j), l->wwid, &l->journal, err);

        (void) ret;
        if (r < 0 || !waits_for_array(l->journal) || !is_flushed(l))
                return r == -ENOENT ? 0 : r;
        job_log(j, "LUN %s is being removed and waits to be unmapped: removing it from the nodes again", l->wwid);
        return job_steps_run(j, &(StepRun) { &lun_remove_procedure, &(Removal) { l, .keeps_journal = true } }, err);
}

void lun_remove_again(Job *j, const LunJob *scan, const char *wwid)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        LunJob l = { .wwid = (char *) wwid, .user = scan->user };
        AUTO_JSON *journal = NULL;
        ClusterLock *lock = NULL;

        if (lun_journal_read(job_get_core(j), wwid, &journal, &err) < 0 || !waits_for_array(journal))
                return;
        if (job_lock(j, LUN_LOCK_NAME, false, LOCK_WAIT_USEC, &lock, &err) < 0 || take_again(j, &l, NULL, &err) < 0)
                job_log(j, "WARN: %s", err.text);
        (void) cluster_lock_release(lock);
        json_object_put(l.journal);
}

/* The block is a file below /run. */
static bool has_lost_block(const Core *c, const char *wwid)
{
        AUTO(freep) char *path = NULL;

        return str_printf(&path, "%s/held/%s", c->paths.run, wwid) >= 0 && fs_exists(path) == 0;
}

/* --- after a crash */

static void on_resumed(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        (void) userdata;
        if (err)
                log_warning("can't resume an interrupted removal of a LUN: %s", err->text);
        else
                log_info("an interrupted removal of a LUN resumes: %s", json_object_get_string(reply->data));
}

/* The data of a job that resumes a removal. */
typedef struct Resumption {
        char *wwid;
        char *user; /* or NULL */
        lun_job_fn run;
} Resumption;

static void resumption_free(void *data)
{
        Resumption *resumption = data;

        free(resumption->wwid);
        free(resumption->user);
        free(resumption);
}

static int run_resumption(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        const Resumption *resumption = data;
        const LunRequest rq = { .wwid = resumption->wwid, .user = resumption->user };

        return lun_job_run(j, &rq, true, resumption->run, ret, err);
}

static void begin_resumption(Core *c, const char *wwid, json_object *journal, lun_job_fn run)
{
        Resumption *resumption = xcalloc(1, sizeof(*resumption));
        const JobSpec spec = {
                .name = "lunremove", .id = wwid, .run = run_resumption, .data = resumption, .free_data = resumption_free
        };

        str_assign(&resumption->wwid, wwid);
        str_assign(&resumption->user, json_get_string(journal, "user"));
        resumption->run = run;
        job_begin(c, &spec, on_resumed, NULL);
}

static void resume_one(void *userdata, const char *wwid)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO_JSON *journal = NULL;
        Core *c = userdata;

        if (lun_journal_read(c, wwid, &journal, &err) < 0) {
                log_warning("%s", err.text);
                return;
        }
        if (waits_for_array(journal) && has_lost_block(c, wwid))
                begin_resumption(c, wwid, journal, take_again);
        /* Another node's removal is resumed there, or by the command; `unmap` waits for the administrator. */
        if (!str_eq(json_get_string(journal, "node"), c->node) || waits_for_array(journal))
                return;
        begin_resumption(c, wwid, journal, remove_run);
}

static int resume_all(Job *j, void *data, struct storaged_error *err)
{
        Core *c = job_get_core(j);

        (void) data, (void) err;
        if (!membership_is_settled(c->members) || !membership_is_quorate(c->members) ||
            links_lack_certificate(c->links))
                return BACKGROUND_E_AGAIN;
        lun_journal_each(c, resume_one, c);
        return 0;
}

const BackgroundTask lun_remove_background_task = {
        .name = "resume",
        .id = "LUNs",
        .wake_on = WAKE_ON_START,
        .delay_usec = RESUME_PAUSE_USEC,
        .run = resume_all,
        .retry_first_usec = RESUME_PAUSE_USEC,
        .retry_max_usec = RESUME_PAUSE_USEC,
};
