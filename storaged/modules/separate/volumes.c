/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Moves the volumes to the leaving node's dedicated storage, or back.
 *
 * Each move runs as a task on the leaving node, and has its own journal (move/move.h). So after a crash, the separation
 * only has to ask that node how the move has ended. Moving back copies the data again, because the old volume is
 * outdated as soon as the guest writes to the new one.
 */
#include <assert.h>
#include <inttypes.h>

#include "base/alloc.h"
#include "base/fault.h"
#include "base/try.h"
#include "core/job/task.h"
#include "core/storage/storage.h"
#include "core/volume/volume.h"
#include "modules/guest/agent.h"
#include "modules/guest-domain/ceph-login.h"
#include "modules/guest/inventory.h"
#include "modules/guest-domain/switch.h"
#include "modules/move/plan.h"
#include "modules/separate/parts.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/volname.h"

typedef int (*volume_fn)(Job *j, Separation *s, SeparateVolume *v, struct storaged_error *err);
enum order { BASES_FIRST, CLONES_FIRST };

static int each_volume(Job *j, Separation *s, enum order order, volume_fn fn, struct storaged_error *err)
{
        for (int round = 0; round < 2; round++)
                VEC_EACH (v, &s->volumes)
                        if (v->action != ACTION_STAY && (v->base != NULL) == (round != (int) order))
                                TRY(fn(j, s, v, err));
        return 0;
}

static void get_storage(const char *volid, char ret[static STORAGE_ID_MAX])
{
        (void) snprintf(ret, STORAGE_ID_MAX, "%.*s", (int) strcspn(volid, ":"), volid);
}

static int ask_volume(Job *j, const Separation *s, const char *method, const char *volid, json_object **ret,
                      struct storaged_error *err)
{
        char id[STORAGE_ID_MAX];

        get_storage(volid, id);
        return job_node_call(j, &(NodeCall) { s->node, method, { "storage", id, "content", volid } }, ret, err);
}

static int ask_pair(Job *j, const char *node, enum separate_work work, const char *from, const char *to,
                    struct storaged_error *err)
{
        AUTO_JSON *args = json_empty_object();

        JSON_SET(args, J_STRING("from", from), J_STRING("to", to));
        return ask_work(j, node, work, args, NULL, err);
}

static int follow(Job *j, const Separation *s, const char *upid, const TaskShare *share, json_object **ret,
                  struct storaged_error *err)
{
        AUTO(task_status_deinit) TaskStatus status = { 0 };

        TRY(job_task_follow(j, &(NodeTask) { s->node, upid }, &(TaskFollow) { share, .copies_log = true }, &status,
                            err));
        if (ret)
                *ret = TAKE(status.result);
        return 0;
}

/* Starts a task on the node that moves or copies `volid`, and waits for it. */
static int transfer(Job *j, const Separation *s, const SeparateVolume *v, const char *volid,
                    const struct storaged_pair params[static 2], json_object **ret, struct storaged_error *err)
{
        const TaskShare share = { separation_count_done(s, v), v->size, separation_count_bytes(s) };
        char id[STORAGE_ID_MAX], limit[24];
        const NodeCall call = {
                s->node,
                "POST",
                { "storage", id, "content", volid, v->action == ACTION_MOVE ? "move" : NULL },
                .form = { params[0],
                          params[1],
                          { "bwlimit", s->request->has_bwlimit || s->has_bwlimit ? limit : NULL } },
        };
        AUTO(freep) char *upid = NULL;
        int r;

        get_storage(volid, id);
        (void) snprintf(limit, sizeof(limit), "%" PRIu64, s->request->has_bwlimit ? s->request->bwlimit : s->bwlimit);
        job_log(j, "  %s", volid);
        task_set_phase(job_get_task(j), "copying"); /* until the node's task names another phase */
        r = job_task_start(j, &call, &upid, err);
        (void) fault_point("separate.volume.begun");
        if (r >= 0)
                r = follow(j, s, upid, &share, ret, err);
        (void) fault_point("separate.volume.moved");
        return r;
}

/* --- moving disks, and waiting for their moves */

/* Moves a disk to the dedicated storage, or back if it has moved already. */
static int move_disk(Job *j, Separation *s, SeparateVolume *v, struct storaged_error *err)
{
        bool is_back = v->target, has_format = str_eq(v->format, "raw") || str_eq(v->format, "qcow2");
        char home[STORAGE_ID_MAX];
        const struct storaged_pair params[] = { { "target-storage", is_back ? home : s->target.storage },
                                                { "format", is_back && has_format ? v->format : NULL } };
        AUTO_JSON *result = NULL;
        const char *to;

        assert(v->action == ACTION_MOVE && is_back == (s->phase == SEPARATE_ABORT));
        get_storage(v->volid, home);
        TRY(transfer(j, s, v, v->target ?: v->volid, params, &result, err));
        to = json_get_string(json_get_row(result, 0), "to");
        if (!to)
                return error_set(
                        err, -EPROTO,
                        MSG(NODE_NOT_SAY_WHERE_VOLUME_MOVED, "node '%s' did not say where volume '%s' has moved"),
                        s->node, v->volid);
        str_assign(is_back ? &v->returned : &v->target, to);
        return separation_save(j, s, err);
}

/*
 * Records the moves that have ended while no task was waiting for them. *ret_busy gets a volume whose move is
 * unfinished.
 */
static int note_moves(Separation *s, json_object *moves, const char **ret_busy)
{
        VEC_EACH (v, &s->volumes) {
                json_object *move = json_find_row(moves, "volume", v->target ?: v->volid);
                const char *to = json_get_string(move, "to");

                if (!move || v->action != ACTION_MOVE || !str_eq(json_get_string(move, "node"), s->node))
                        continue;
                if (!str_eq(json_get_string(move, "state"), "moved"))
                        *ret_busy = json_get_string(move, "from") ?: "";
                else if (to)
                        str_assign(v->target ? &v->returned : &v->target, to);
        }
        return 0;
}

/*
 * Waits for the moves on the leaving node, which continue even if the node that requested them crashes. Also checks the
 * node's tasks, because a move that has just begun has a task, but no journal yet.
 */
static int wait_for_moves(Job *j, Separation *s, struct storaged_error *err)
{
        const NodeCall list_tasks = {
                s->node, "GET", { "tasks" }, .query = { { "source", "active" }, { "limit", "0" } }, .row_key = "type"
        };
        const NodeCall list_moves = { s->node, "GET", { "moves" }, .row_key = "volume" };

        for (unsigned n = 0;; n++) {
                AUTO_JSON *moves = NULL, *tasks = NULL;
                const char *busy = NULL;
                TRY(job_node_call(j, &list_tasks, &tasks, err));
                TRY(job_node_call(j, &list_moves, &moves, err));
                JSON_EACH (task, tasks)
                        if (str_eq(json_get_string(task, "type"), "imgmove") ||
                            str_eq(json_get_string(task, "type"), "imgcopy"))
                                busy = json_get_string(task, "id") ?: "";
                TRY(note_moves(s, moves, &busy));
                if (!busy)
                        return separation_save(j, s, err);
                if (n == 0)
                        job_log(j, "  waiting for the move of %s on node %s; see pvesm move list there", busy, s->node);
                TRY(job_sleep(j, 300 * USEC_PER_MSEC, err));
        }
}

/* --- copying ISO images and snippets. They are not moved, because other guests may need them. */

int volumes_find_path(Job *j, const char *volid, char **ret, struct storaged_error *err)
{
        char id[STORAGE_ID_MAX];
        VolumeCall call = { .op = VOLUME_PATH, .storage = id };
        AUTO_JSON *answer = NULL;

        TRY(volid_split(volid, id, &call.volname, err));
        TRY(job_volume(j, &call, &answer, err));
        str_assign(ret, json_get_string(answer, "path") ?: "");
        return 0;
}

/* Gives a copy the mode of its original, since a hook script must stay executable. */
int attributes_work(Job *j, void *given, json_object **ret, struct storaged_error *err)
{
        const char *original = json_get_string(given, "from") ?: "", *copy = json_get_string(given, "to") ?: "";
        AUTO(freep) char *from = NULL, *to = NULL;
        AUTO_JSON *args = json_empty_object();
        char id[STORAGE_ID_MAX];
        const StorageConfig *s;
        const char *volname;

        (void) ret;
        TRY(volid_split(copy, id, &volname, err));
        TRY(volumes_find_path(j, original, &from, err));
        TRY(volumes_find_path(j, copy, &to, err));
        s = core_find_usable(job_get_core(j), id, err);
        if (!s)
                return err->code;
        JSON_SET(args, J_STRING("volume", volname), J_STRING("from", from), J_STRING("to", to));
        return job_worker(j, s->type, s,
                          &(StorageCall) { .op = "copy_attributes",
                                           .args = args,
                                           .fd = -1,
                                           .needs_activation = true,
                                           .timeout_usec = 60 * USEC_PER_SEC },
                          NULL, err);
}

int media_work(Job *j, void *args, json_object **ret, struct storaged_error *err)
{
        GuestSwitch pair = { .from = json_get_string(args, "from") ?: "",
                             .to = json_get_string(args, "to") ?: "",
                             .format = "raw",
                             .with_snapshots = true };
        AUTO(inventory_deinit) Inventory here = { 0 };
        AUTO(freep) char *path = NULL;
        int r = volumes_find_path(j, pair.to, &path, err);

        (void) ret;
        if (r >= 0)
                r = job_inventory_here(j, &(InventoryQuery) { INVENTORY_ALL }, &here, err);
        pair.to_path = path;
        for (size_t i = 0; r >= 0 && i < here.guests.n; i++) {
                const Guest *g = &here.guests.items[i];

                if (g->is_running && guest_find_drive(g, pair.from))
                        return error_set_about(err, -EBUSY, ABOUT(.guest = g->id),
                                               MSG(RUNNING_GUEST_HAS_DRIVE_EJECT,
                                                   "running guest %s has '%s' in its drive: eject the image"),
                                               g->id, pair.from);
                if (scan_guest_has(g, pair.from))
                        r = TRY(job_guest_switch(j, g, &pair, 1, err));
        }
        return r;
}

/*
 * Copies an ISO image or snippet. The target is journaled before the copy begins, which distinguishes our copy from a
 * file that existed before.
 */
static int copy_media(Job *j, Separation *s, SeparateVolume *v, struct storaged_error *err)
{
        AUTO(freep) char *target = xasprintf("%s%s", s->target.storage, v->volid + strcspn(v->volid, ":"));
        int r = ask_volume(j, s, "GET", target, NULL, err);

        if (r >= 0 && !v->target)
                return error_set(err, -EEXIST,
                                 MSG(EXISTS_LET_GUESTS_USE_INSTEAD,
                                     "'%s' exists already: let the guests use it instead of '%s'"),
                                 target, v->volid);
        if (r == -ENOENT) {
                str_assign(&v->target, target);
                TRY(separation_save(j, s, err));
                TRY(transfer(j, s, v, v->volid, (struct storaged_pair[2]) { { "target", target } }, NULL, err));
        } else if (r < 0) {
                return r;
        }
        if (str_eq(v->content, "snippets"))
                TRY(ask_pair(j, s->node, WORK_ATTRIBUTES, v->volid, target, err));
        return ask_pair(j, s->node, WORK_MEDIA, v->volid, target, err);
}

static int return_media(Job *j, const Separation *s, const SeparateVolume *v, struct storaged_error *err)
{
        AUTO_JSON *upid = NULL;
        int r;

        assert(v->action == ACTION_COPY && v->target); /* only our own copy is deleted */
        TRY(ask_pair(j, s->node, WORK_MEDIA, v->target, v->volid, err));
        r = TRY(ask_volume(j, s, "DELETE", v->target, &upid, err));
        return !upid ? r : follow(j, s, json_object_get_string(upid), &(TaskShare) { 0 }, NULL, err);
}

/* --- checking the copies before the old volumes are deleted, which may be weeks after the move */

static bool is_template(const char *volid)
{
        return str_skip(volid_get_file_name(volid), "base-") != NULL;
}

static int open_copy(Job *j, const Guest *g, const DiskRef *n, const char *volid, struct storaged_error *err)
{
        AUTO(volume_stat_deinit) VolumeStat stat = { 0 };
        char id[STORAGE_ID_MAX];
        TRY(move_stat(j, volid, &stat, err));
        if (!g->is_running && str_eq(stat.format, "invalid"))
                return error_set(err, -EBADMSG, MSG(HEADER_CANNOT_READ, "its header can't be read"));
        if (g->owner != GUEST_LIBVIRT || !disk_ref_is_drive(n) || is_template(volid))
                return 0;
        get_storage(volid, id);
        if (!path_is_local(stat.path))
                return job_ceph_login_check(j, id, err);
        return job_guest_agent(j, g, NULL, "grant", JSON_OBJECT(J_STRING("path", stat.path), J_STRING("disk", n->slot)),
                               NULL, err);
}

static void check_copy(Job *j, const Inventory *guests, const char *volid, SeparatePlan *plan)
{
        INVENTORY_EACH (g, guests) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                const DiskRef *n = guest_find_disk_ref(g, volid);

                if (!n || open_copy(j, g, n, volid, &why) >= 0)
                        continue;
                finding_add(plan, FINDING_VOLUME_MISSING, MSG(GUEST_CANNOT_OPEN, "guest %s can't open '%s' (%s)"),
                            g->id, volid, why.text);
                finding_set_remedy(plan, MSG(REPAIR_REMOVE_GUEST_CONFIG,
                                             "repair that, or remove it from the guest's configuration"));
        }
}

/* The copies to check are taken from this node's own copy of the journal. */
int volumes_check_copies(Job *j, const Inventory *guests, SeparatePlan *plan, struct storaged_error *err)
{
        AUTO(separation_deinit) Separation s = { 0 };
        int r = journal_load_copy(job_get_core(j), &s, err);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        VEC_EACH (v, &s.volumes)
                if (v->target)
                        check_copy(j, guests, v->target, plan);
        return 0;
}

/*
 * Marks the old volume to be kept if its copy is gone, because the old volume may then have the only data. Checking the
 * guests' definitions would not reveal every lost copy, because not every guest has a definition.
 */
static int note_lost_copy(Job *j, Separation *s, SeparateVolume *v, struct storaged_error *err)
{
        int r = v->action == ACTION_MOVE && v->target ? ask_volume(j, s, "GET", v->target, NULL, err) : 0;

        v->has_kept = v->is_kept = r == -ENOENT;
        if (v->is_kept)
                separation_log(j, s, "  %s no longer exists; %s is kept", v->target, v->volid);
        return v->is_kept ? 0 : r;
}

/* --- the steps that move the volumes, delete the old ones, or move them back */

static int scan_node(Job *j, const Separation *s, SeparatePlan *ret, struct storaged_error *err)
{
        const StorageConfig *target = config_find(job_get_core(j)->config, s->target.storage);

        TRY(plan_scan(j, s->node, s->phase == SEPARATE_MOVE ? target : NULL, ret, err));
        return findings_check(ret, err);
}

static int move_one(Job *j, Separation *s, SeparateVolume *v, struct storaged_error *err)
{
        if (v->action == ACTION_COPY)
                return copy_media(j, s, v, err);
        return v->target ? 0 : move_disk(j, s, v, err);
}

int volumes_move(Job *j, void *separation, struct storaged_error *err)
{
        AUTO(separate_plan_deinit) SeparatePlan plan = { 0 };
        Separation *s = separation;

        TRY(wait_for_moves(j, s, err));
        /* Scan the node again, because guests and disks may have been added or removed since the plan was made. */
        TRY(scan_node(j, s, &plan, err));
        if (separation_update_volumes(s, &plan.volumes) < 0)
                return error_oom(err);
        TRY(separation_save(j, s, err));
        TRY(each_volume(j, s, BASES_FIRST, move_one, err));
        return separation_found(
                s, MSG(VOLUMES_MOVED_OLD_ONES_KEPT, "volumes moved: %zu; the old ones are kept until the end"),
                s->volumes.n);
}

int volumes_check_moved(Job *j, void *separation, struct storaged_error *err)
{
        AUTO(separate_plan_deinit) SeparatePlan plan = { 0 };
        Separation *s = separation;

        TRY(scan_node(j, s, &plan, err));
        VEC_EACH (v, &plan.volumes)
                if (v->action != ACTION_STAY) {
                        separation_repeat_step(s, STEP_MOVE);
                        return error_set(err, -EBUSY,
                                         MSG(GUEST_NODE_USES,
                                             "a guest of node '%s' uses '%s': run pvesm separate move %s again"),
                                         s->node, v->volid, s->node);
                }
        TRY(each_volume(j, s, BASES_FIRST, note_lost_copy, err));
        return separation_found(
                s, MSG(NO_DISK_LEASE_MIGRATION_SHARED, "node %s has no disk, lease or migration on a shared storage"),
                s->node);
}

int delete_work(Job *j, void *args, json_object **ret, struct storaged_error *err)
{
        (void) ret;
        return job_move_delete_old(j, json_get_string(args, "from") ?: "", err);
}

/*
 * Deletes `outdated`, which is v->volid or v->target, if its move state says that it has moved. A volume that stays
 * costs space but does no harm, so it does not stop the command.
 */
static int delete_old(Job *j, Separation *s, const char *node, SeparateVolume *v, const char *outdated,
                      struct storaged_error *err)
{
        int r = v->action == ACTION_MOVE && v->target ? ask_pair(j, node, WORK_DELETE, outdated, NULL, err) : 0;

        if (r < 0)
                separation_log(j, s, "  %s is kept: %s", outdated, err->text);
        v->has_kept = true;
        v->is_kept = r < 0;
        return job_check_stop(j, err);
}

/* Answers why a volume could not move back. A volume with a move state is on its way already, and is not checked. */
int return_work(Job *j, void *args, json_object **ret, struct storaged_error *err)
{
        AUTO(source_deinit) Source source = { 0 };
        AUTO(plan_deinit) MovePlan move = { 0 };
        int r = source_read(j, NULL, json_get_string(args, "from") ?: "", &source, err);
        const StorageConfig *home = config_find(job_get_core(j)->config, json_get_string(args, "storage") ?: "");

        if (r >= 0 && source.move_state.state == MOVE_PHASE_NONE && side_is_provable(home))
                r = plan_preview(j, &source, home, &move, err);
        *ret = JSON_OBJECT(J_STRING("reason", move.reason),
                           J_STRING("remedy", move.obstacle == OBSTACLE_SNAPSHOTS ? "stop the guest, or delete them"
                                                                                  : move.remedy));
        return r;
}

/*
 * Checks that the volumes could move back. If the node can't tell, the abort proceeds, because its steps make their own
 * checks.
 */
int volumes_check_return(Job *j, const Separation *s, struct storaged_error *err)
{
        VEC_EACH (v, &s->volumes) {
                AUTO_JSON *args = NULL, *answer = NULL;
                char home[STORAGE_ID_MAX];

                if (v->action != ACTION_MOVE || !v->target || v->returned)
                        continue;
                get_storage(v->volid, home);
                args = JSON_OBJECT(J_STRING("from", v->target), J_STRING("storage", home));
                if (ask_work(j, s->node, WORK_RETURN, args, &answer, err) >= 0 && json_get_string(answer, "reason"))
                        return error_set(err, -EBUSY, "can't move volume '%s': %s; %s", v->target,
                                         json_get_string(answer, "reason"), json_get_string(answer, "remedy") ?: "");
        }
        return job_check_stop(j, err);
}

/* Deletes the outdated volume to free its space and its name, but only if the current volume can be reached. */
static int free_old_volume(Job *j, Separation *s, SeparateVolume *v, struct storaged_error *err)
{
        int r;

        if (!v->target || v->returned)
                return 0;
        r = ask_volume(j, s, "GET", v->target, NULL, err);
        if (r != -ENOENT) {
                if (r < 0)
                        return r;
                return delete_old(j, s, s->node, v, v->volid, err);
        }
        separation_log(j, s, "  %s no longer exists; %s is kept", v->target, v->volid);
        free(TAKE(v->target));
        return 0;
}

static int return_one(Job *j, Separation *s, SeparateVolume *v, struct storaged_error *err)
{
        if (!v->target || v->returned)
                return 0;
        return v->action == ACTION_COPY ? return_media(j, s, v, err) : move_disk(j, s, v, err);
}

static int delete_target(Job *j, Separation *s, SeparateVolume *v, struct storaged_error *err)
{
        assert(v->action != ACTION_MOVE || !v->target || v->returned);
        return delete_old(j, s, s->node, v, v->target, err);
}

int volumes_return(Job *j, void *s, struct storaged_error *err)
{
        TRY(wait_for_moves(j, s, err));
        TRY(each_volume(j, s, CLONES_FIRST, free_old_volume, err));
        TRY(each_volume(j, s, BASES_FIRST, return_one, err));
        return each_volume(j, s, CLONES_FIRST, delete_target, err);
}

static int delete_source(Job *j, Separation *s, SeparateVolume *v, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        const Core *c = job_get_core(j);
        char id[STORAGE_ID_MAX];
        const char *volname;
        int r = volid_split(v->volid, id, &volname, err);

        if (v->is_kept)
                return 0;
        if (r < 0)
                return r;
        TRY(side_get_others(c, config_find(c->config, id), s->node, &nodes, err));
        return delete_old(j, s, nodes.n == 0 || strlist_has(&nodes, c->node) ? c->node : nodes.items[0], v, v->volid,
                          err);
}

/* A template never changes, so one that stays for the cluster's linked clones is not outdated, and can be cloned. */
static int release_template(Job *j, Separation *s, SeparateVolume *v, struct storaged_error *err)
{
        int r = v->is_kept && is_template(v->volid) ? job_move_unmark(j, v->volid, err) : 0;

        if (r < 0 && r != -ENOENT)
                separation_log(j, s, "  %s still counts as moved: %s", v->volid, err->text);
        return job_check_stop(j, err);
}

int volumes_delete_old(Job *j, void *separation, struct storaged_error *err)
{
        Separation *s = separation;
        size_t n = 0, n_kept = 0;
        int r;

        assert(separation_is_committed(s) && !s->is_alone);
        r = each_volume(j, s, CLONES_FIRST, delete_source, err);
        VEC_EACH (v, &s->volumes) {
                n += v->action == ACTION_MOVE;
                n_kept += v->is_kept;
        }
        if (r < 0)
                return r;
        TRY(each_volume(j, s, BASES_FIRST, release_template, err));
        return separation_found(s, MSG(OF_DELETED, "%zu of %zu deleted"), n - n_kept, n);
}
