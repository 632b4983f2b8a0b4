/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Moves the volumes to the dedicated storage, or back. Each move is a task of the node with a journal of its own
 * (move/move.h), so after a crash we only have to ask the node how it has ended.
 *
 * A row of the journal gets "target" once the volume has moved, and "returned" once it has moved back. The old volume
 * is outdated from the first write on, so moving back copies the data again.
 */
#include "base/clock.h"
#include "base/fault.h"
#include "core/guest/guest.h"
#include "core/guest/switch.h"
#include "core/move/move.h"
#include "core/separate/parts.h"
#include "core/storage/storage.h"
#include "core/volume/volume.h"
#include "wire/volname.h"

typedef int (*volume_fn)(Job *j, Separation *s, json_object *row, struct storaged_error *err);
enum order { BASES_FIRST, CLONES_FIRST };

static int each_volume(Job *j, Separation *s, enum order order, volume_fn fn, struct storaged_error *err)
{
        json_object *row;
        int r = 0;

        for (int round = 0; round < 2; round++)
                for (size_t i = 0; r >= 0 && (row = json_get_row(json_get(s->journal, "volumes"), i)); i++)
                        if (!row_is(row, "action", "stay") && (json_get(row, "base") != NULL) == (round != (int) order))
                                r = fn(j, s, row, err);
        return r;
}

static int ask_volume(Job *j, const char *node, const char *method, const char *volid, const char *rest,
                      const StrBuf *form, json_object **ret, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf path = STRBUF_INIT;

        strbuf_addf(&path, "/storage/%.*s/content/", (int) strcspn(volid, ":"), volid);
        everywhere_encode(&path, volid);
        strbuf_adds(&path, rest);
        if (strbuf_error(&path) < 0 || (form && strbuf_error(form) < 0))
                return no_memory(err);
        return ask_node(j, node, method, path.data, form ? form->data : NULL, ret, err);
}

static int ask_pair(Job *j, const char *node, const char *work, const char *from, const char *to,
                    struct storaged_error *err)
{
        AUTO_JSON *args = json_object_new_object();

        return json_add_string(args, "from", from) < 0 || json_add_string(args, "to", to) < 0
                       ? no_memory(err)
                       : ask_work(j, node, work, args, NULL, err);
}

static Share share_of(const Separation *s, json_object *row)
{
        const char *done = row_is(s->journal, "phase", "abort") ? "returned" : "target";
        Share share = { .size = json_get_uint(row, "size", 0) };
        json_object *other;

        EACH_ROW (other, json_get(s->journal, "volumes")) {
                uint64_t size = row_is(other, "action", "stay") ? 0 : json_get_uint(other, "size", 0);

                share.total += size;
                share.before += other != row && json_get(other, done) ? size : 0;
        }
        return share;
}

/* Starts a task on the node, and waits for it. */
static int transfer(Job *j, const Separation *s, json_object *row, const char *volid, const char *rest, StrBuf *form,
                    json_object **ret, struct storaged_error *err)
{
        int64_t limit = json_get_int(s->request, "bwlimit", json_get_int(s->journal, "bwlimit", -1));
        const Share share = share_of(s, row);
        AUTO_JSON *upid = NULL;
        int r;

        if (limit >= 0)
                strbuf_addf(form, "&bwlimit=%lld", (long long) limit);
        job_log(j, "  %s", volid);
        r = ask_volume(j, s->node, "POST", volid, rest, form, &upid, err);
        (void) fault_point("separate.volume.begun");
        if (r >= 0)
                r = ask_result(j, s->node, json_object_get_string(upid), &share, ret, err);
        (void) fault_point("separate.volume.moved");
        return r;
}

/* --- disks */

static int move_disk(Job *j, Separation *s, json_object *row, bool is_back, struct storaged_error *err)
{
        const char *volid = row_text(row, "volid"), *to;
        AUTO(strbuf_deinit) StrBuf form = STRBUF_INIT;
        AUTO_JSON *result = NULL;
        int r;

        if (is_back)
                strbuf_addf(&form, "target-storage=%.*s", (int) strcspn(volid, ":"), volid);
        else
                everywhere_add_param(&form, "target-storage", s->storage);
        if (is_back && (row_is(row, "format", "raw") || row_is(row, "format", "qcow2")))
                everywhere_add_param(&form, "format", row_text(row, "format"));
        r = transfer(j, s, row, is_back ? row_text(row, "target") : volid, "/move", &form, &result, err);
        if (r < 0)
                return r;
        to = json_get_string(json_get_row(result, 0), "to");
        if (!to)
                return error_set(err, -EPROTO, "node '%s' did not say where volume '%s' has moved", s->node, volid);
        return json_add_string(row, is_back ? "returned" : "target", to) < 0 ? no_memory(err)
                                                                             : separation_save(j, s, err);
}

/* Notes the moves that have ended without us. *ret_busy: a volume whose move has not ended. */
static int note_moves(const Separation *s, json_object *moves, const char **ret_busy)
{
        json_object *row;

        EACH_ROW (row, json_get(s->journal, "volumes")) {
                bool is_back = json_get(row, "target") != NULL;
                json_object *move = json_find_row(moves, "volume", row_text(row, is_back ? "target" : "volid"));

                if (!move || !row_is(row, "action", "move") || !row_is(move, "node", s->node))
                        continue;
                if (!row_is(move, "state", "moved"))
                        *ret_busy = row_text(move, "from");
                else if (json_add_string(row, is_back ? "returned" : "target", json_get_string(move, "to")) < 0)
                        return -ENOMEM;
        }
        return 0;
}

/* A move continues when the node that began it crashes. Its task exists before its journal does. */
static int settle(Job *j, Separation *s, struct storaged_error *err)
{
        for (unsigned n = 0;; n++) {
                AUTO_JSON *moves = NULL, *tasks = NULL;
                const char *busy = NULL;
                json_object *task;
                int r = ask_node(j, s->node, "GET", "/tasks?source=active", NULL, &tasks, err);

                if (r >= 0)
                        r = ask_node(j, s->node, "GET", "/moves", NULL, &moves, err);
                EACH_ROW (task, tasks)
                        if (row_is(task, "type", "imgmove") || row_is(task, "type", "imgcopy"))
                                busy = row_text(task, "id");
                if (r >= 0 && note_moves(s, moves, &busy) < 0)
                        r = no_memory(err);
                if (r < 0 || !busy)
                        return r < 0 ? r : separation_save(j, s, err);
                if (n == 0)
                        job_log(j, "  waiting for the move of %s on node %s; see pvesm moves there", busy, s->node);
                r = job_sleep(j, 300 * USEC_PER_MSEC, err);
                if (r < 0)
                        return r;
        }
}

/* --- ISO images and snippets are copied, because other guests may need them */

static int find_path(Job *j, const char *volid, json_object **ret, struct storaged_error *err)
{
        char id[STORAGE_ID_MAX];
        VolumeCall call = { .op = VOLUME_PATH, .storage = id };
        int r = volid_split(volid, id, &call.volname, err);

        return r < 0 ? r : job_volume(j, &call, ret, err);
}

/* A copy is a new file, and a hook script must stay executable. */
int attributes_work(Job *j, void *given, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *from = NULL, *to = NULL, *args = json_object_new_object();
        char id[STORAGE_ID_MAX];
        const StorageConfig *s;
        const char *volname;
        int r = volid_split(row_text(given, "to"), id, &volname, err);

        (void) ret;
        if (r >= 0)
                r = find_path(j, row_text(given, "from"), &from, err);
        if (r >= 0)
                r = find_path(j, row_text(given, "to"), &to, err);
        s = r < 0 ? NULL : core_find_usable(job_get_core(j), id, err);
        if (!s)
                return err->code;
        if (json_add_string(args, "volume", volname) < 0 || json_add_string(args, "from", row_text(from, "path")) < 0 ||
            json_add_string(args, "to", row_text(to, "path")) < 0)
                return no_memory(err);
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
        GuestSwitch pair = {
                .from = row_text(args, "from"), .to = row_text(args, "to"), .format = "raw", .with_snapshots = true
        };
        AUTO_JSON *guests = NULL, *path = NULL;
        json_object *guest;
        int r = find_path(j, pair.to, &path, err);

        (void) ret;
        if (r >= 0)
                r = job_guests_here(j, &guests, err);
        pair.to_path = row_text(path, "path");
        for (size_t i = 0; r >= 0 && (guest = json_get_row(guests, i)); i++) {
                if (json_get_bool(guest, "running", false) && guest_get_disk(guest, pair.from))
                        return error_set(err, -EBUSY, "running guest %s has '%s' in its drive: eject the image",
                                         row_text(guest, "id"), pair.from);
                if (survey_guest_has(guest, pair.from))
                        r = job_guest_switch(j, guest, &pair, 1, err);
        }
        return r;
}

/* "target" is noted before the copy begins, which tells our copy from a file that was there before. */
static int copy_media(Job *j, Separation *s, json_object *row, struct storaged_error *err)
{
        const char *volid = row_text(row, "volid");
        AUTO(strbuf_deinit) StrBuf form = STRBUF_INIT;
        AUTO(freep) char *target = NULL;
        int r = str_printf(&target, "%s%s", s->storage, volid + strcspn(volid, ":"));

        r = r < 0 ? no_memory(err) : ask_volume(j, s->node, "GET", target, "", NULL, NULL, err);
        if (r >= 0 && !json_get(row, "target"))
                return error_set(err, -EEXIST, "'%s' exists already: let the guests use it instead of '%s'", target,
                                 volid);
        if (r == -ENOENT) {
                everywhere_add_param(&form, "target", target);
                r = json_add_string(row, "target", target) < 0 ? no_memory(err) : separation_save(j, s, err);
                if (r >= 0)
                        r = transfer(j, s, row, volid, "", &form, NULL, err);
        }
        if (r >= 0 && row_is(row, "content", "snippets"))
                r = ask_pair(j, s->node, "attributes", volid, target, err);
        return r < 0 ? r : ask_pair(j, s->node, "media", volid, target, err);
}

static int return_media(Job *j, const Separation *s, json_object *row, struct storaged_error *err)
{
        AUTO_JSON *upid = NULL;
        int r = ask_pair(j, s->node, "media", row_text(row, "target"), row_text(row, "volid"), err);

        if (r >= 0)
                r = ask_volume(j, s->node, "DELETE", row_text(row, "target"), "", NULL, &upid, err);
        return r < 0 || !upid ? r : ask_result(j, s->node, json_object_get_string(upid), &(Share) { 0 }, NULL, err);
}

/* --- the steps */

static int survey(Job *j, const Separation *s, json_object **ret, struct storaged_error *err)
{
        int r = plan_survey(j, s->node, ret, err);

        return r < 0 ? r : findings_check(*ret, err);
}

/* Guests and disks may have come and gone since the plan was made. */
static int update_list(const Separation *s, json_object *plan)
{
        json_object *rows = json_get(s->journal, "volumes"), *row;

        for (size_t i = json_count_rows(rows); i-- > 0;)
                if (!json_get(json_get_row(rows, i), "target"))
                        (void) json_object_array_del_idx(rows, i, 1);
        EACH_ROW (row, json_get(plan, "volumes"))
                if (!row_is(row, "action", "stay") && !json_find_row(rows, "volid", row_text(row, "volid")) &&
                    json_push(rows, json_object_get(row)) < 0)
                        return -ENOMEM;
        return json_add_uint(s->journal, "bytes", share_of(s, NULL).total);
}

static int move_one(Job *j, Separation *s, json_object *row, struct storaged_error *err)
{
        if (row_is(row, "action", "copy"))
                return copy_media(j, s, row, err);
        return json_get(row, "target") ? 0 : move_disk(j, s, row, false, err);
}

int volumes_move(Job *j, Separation *s, struct storaged_error *err)
{
        AUTO_JSON *plan = NULL;
        int r = settle(j, s, err);

        if (r >= 0)
                r = survey(j, s, &plan, err);
        if (r >= 0)
                r = update_list(s, plan) < 0 ? no_memory(err) : separation_save(j, s, err);
        if (r >= 0)
                r = each_volume(j, s, BASES_FIRST, move_one, err);
        return r < 0 ? r
                     : separation_found(s, "volumes moved: %zu; the old ones are kept until the end",
                                        json_count_rows(json_get(s->journal, "volumes")));
}

int volumes_check_moved(Job *j, Separation *s, struct storaged_error *err)
{
        AUTO_JSON *plan = NULL;
        json_object *row;
        int r = survey(j, s, &plan, err);

        if (r < 0)
                return r;
        EACH_ROW (row, json_get(plan, "volumes"))
                if (!row_is(row, "action", "stay")) {
                        separation_repeat(s, "move");
                        return error_set(err, -EBUSY,
                                         "a guest of node '%s' uses '%s': run pvesm separate move %s again", s->node,
                                         row_text(row, "volid"), s->node);
                }
        return separation_found(s, "node %s has no disk, lease or migration on a shared storage", s->node);
}

int delete_work(Job *j, void *args, json_object **ret, struct storaged_error *err)
{
        (void) ret;
        return job_move_delete_old(j, row_text(args, "from"), err);
}

/* Only a marked volume is deleted. One that stays costs space but does no harm, so it does not stop the command. */
static int delete_old(Job *j, Separation *s, const char *node, json_object *row, const char *key,
                      struct storaged_error *err)
{
        int r = row_is(row, "action", "move") && json_get(row, "target")
                        ? ask_pair(j, node, "delete", row_text(row, key), NULL, err)
                        : 0;

        if (r < 0)
                separation_log(j, s, "  %s is kept: %s", row_text(row, key), err->text);
        return json_add_bool01(row, "kept", r < 0) < 0 ? no_memory(err) : job_check_stop(j, err);
}

/* The outdated volume makes room and frees its name, but only if the current one can be reached. */
static int make_room(Job *j, Separation *s, json_object *row, struct storaged_error *err)
{
        int r;

        if (!json_get(row, "target") || json_get(row, "returned"))
                return 0;
        r = ask_volume(j, s->node, "GET", row_text(row, "target"), "", NULL, NULL, err);
        if (r != -ENOENT)
                return r < 0 ? r : delete_old(j, s, s->node, row, "volid", err);
        separation_log(j, s, "  %s no longer exists; %s is kept", row_text(row, "target"), row_text(row, "volid"));
        json_object_object_del(row, "target");
        return 0;
}

static int return_one(Job *j, Separation *s, json_object *row, struct storaged_error *err)
{
        if (!json_get(row, "target") || json_get(row, "returned"))
                return 0;
        return row_is(row, "action", "copy") ? return_media(j, s, row, err) : move_disk(j, s, row, true, err);
}

static int delete_target(Job *j, Separation *s, json_object *row, struct storaged_error *err)
{
        return delete_old(j, s, s->node, row, "target", err);
}

int volumes_return(Job *j, Separation *s, struct storaged_error *err)
{
        int r = settle(j, s, err);

        if (r >= 0)
                r = each_volume(j, s, CLONES_FIRST, make_room, err);
        if (r >= 0)
                r = each_volume(j, s, BASES_FIRST, return_one, err);
        return r < 0 ? r : each_volume(j, s, CLONES_FIRST, delete_target, err);
}

static int delete_source(Job *j, Separation *s, json_object *row, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        const Core *c = job_get_core(j);
        char id[STORAGE_ID_MAX];
        const char *volname;
        int r = volid_split(row_text(row, "volid"), id, &volname, err);

        if (r >= 0)
                r = side_get_others(c, config_find(c->config, id), s->node, &nodes, err);
        return r < 0 ? r
                     : delete_old(j, s, nodes.n == 0 || strlist_has(&nodes, c->node) ? c->node : nodes.items[0], row,
                                  "volid", err);
}

int volumes_delete_old(Job *j, Separation *s, struct storaged_error *err)
{
        size_t n = 0, n_kept = 0;
        json_object *row;
        int r = each_volume(j, s, CLONES_FIRST, delete_source, err);

        EACH_ROW (row, json_get(s->journal, "volumes")) {
                n += row_is(row, "action", "move");
                n_kept += json_get_bool(row, "kept", false);
        }
        return r < 0 ? r : separation_found(s, "%zu of %zu deleted", n - n_kept, n);
}
