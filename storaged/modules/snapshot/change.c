/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The journal of a change, and its calls to the storage and to the guest. */
#include "modules/snapshot/change.h"

#include <storaged/plugin.h>

#include "base/fault.h"
#include "base/log.h"
#include "core/config/config.h"
#include "core/job/record.h"
#include "core/storage/action.h"
#include "modules/guest/agent.h"
#include "modules/snapshot/record-kinds.h"
#include "modules/thin/extend.h"
#include "wire/volname.h"

#define LINK_ACTION "link-layers"
#define SNAPSHOT_MAX_S 300 /* for one disk, with the wait for its lock */

static const char *const actions[] = { "add", "remove" };

static const JsonField disk_fields[] = {
        JSON_STRING(ChangeDisk, storage, "storage", JSON_REQUIRED),
        JSON_STRING(ChangeDisk, volname, "volname", JSON_REQUIRED),
        JSON_STRING(ChangeDisk, device, "device"),
        { 0 },
};

static const JsonField fields[] = {
        JSON_STRING(Change, id, "guest", JSON_REQUIRED),
        JSON_ENUM(Change, action, "state", actions, JSON_REQUIRED),
        JSON_STRING(Change, name, "snapshot", JSON_REQUIRED),
        JSON_STRING(Change, user, "user"),
        JSON_INT(Change, bwlimit, "bwlimit"),
        JSON_TREE(Change, process, "process", JSON_REQUIRED),
        JSON_STRUCTS(Change, disks, "disks", disk_fields, JSON_REQUIRED),
        JSON_BOOL(Change, has_paused, "paused"),
        JSON_BOOL(Change, may_be_frozen, "frozen"),
        JSON_BOOL(Change, is_in_place, "in-place"),
        JSON_STRING(Change, child_name, "child"),
        JSON_STRING(Change, child_link, "child-link"),
        JSON_STRING(Change, child_file, "child-file"),
        JSON_UINT(Change, partial_until, "partial-until"),
        { 0 },
};

Change *change_free(Change *c)
{
        if (!c)
                return NULL;
        CHANGE_EACH_DISK (d, c) {
                layers_deinit(&d->layers);
                (void) op_lock_free(d->hold);
        }
        (void) cluster_lock_release(c->lock);
        guest_control_deinit(&c->control);
        guest_deinit(&c->guest);
        json_struct_deinit(fields, c);
        free(c);
        return NULL;
}

int change_new(const SnapshotRequest *request, const Guest *g, Change **ret, struct storaged_error *err)
{
        AUTO(change_freep) Change *c = calloc(1, sizeof(*c));
        Guest bare = *g;

        if (!c)
                return error_oom(err);
        bare.disk_refs.n = 0;
        *c = (Change) { .action = request->action, .bwlimit = request->bwlimit, .process = guest_to_json(&bare) };
        if (!c->process || guest_from_json(c->process, &c->guest) < 0 || str_set(&c->id, g->id) < 0 ||
            str_set(&c->name, request->name) < 0 || str_set(&c->user, request->user) < 0)
                return error_oom(err);
        c->control = (GuestControl) { &c->guest, PAUSE_SNAPSHOT };
        *ret = TAKE(c);
        return 0;
}

int change_from_json(json_object *journal, Change **ret, struct storaged_error *err)
{
        AUTO(change_freep) Change *c = calloc(1, sizeof(*c));
        int r = c ? json_struct_read(fields, journal, c, err) : error_oom(err);

        if (r < 0)
                return r;
        if (c->disks.n == 0)
                return error_set(err, -EBADMSG, "it has no disks");
        if (guest_from_json(c->process, &c->guest) < 0)
                return error_oom(err);
        c->control = (GuestControl) { &c->guest, PAUSE_SNAPSHOT };
        *ret = TAKE(c);
        return 0;
}

int change_add_disk(Change *c, const DiskRef *n, struct storaged_error *err)
{
        const char *volname, *device = c->guest.owner == GUEST_LIBVIRT ? n->slot : n->device ?: n->qdev;
        char storage[STORAGE_ID_MAX];
        ChangeDisk d = { 0 };
        int r = volid_split(n->volid, storage, &volname, err);

        if (r >= 0 && (str_set(&d.storage, storage) < 0 || str_set(&d.volname, volname) < 0 ||
                       str_set(&d.device, n->is_attached ? device : NULL) < 0 || VEC_PUSH(&c->disks, d) < 0)) {
                json_struct_deinit(disk_fields, &d);
                return error_oom(err);
        }
        return r;
}

int change_hold(Core *core, Change *c, struct storaged_error *err)
{
        int r = 0;

        CHANGE_EACH_DISK (d, c)
                r = r ?: volume_hold_snapshots(core, d->storage, d->volname, &d->hold, err);
        return r;
}

/* --- the journal */

static int name_journal(const Change *c, char **ret, struct storaged_error *err)
{
        return record_name(c->id, ret) < 0 ? error_oom(err) : 0;
}

int change_check_first(Job *j, const Change *c, struct storaged_error *err)
{
        AUTO(freep) char *name = NULL;
        AUTO_JSON *journal = NULL;
        int r = name_journal(c, &name, err) ?: job_record_read(j, &snapshot_record_kind, name, &journal, err);

        if (r >= 0 && journal)
                return error_set(err, -EBUSY,
                                 "guest %s: its snapshot '%s' is still being changed: see `pvesm work list`", c->id,
                                 json_get_string(journal, "snapshot"));
        return r;
}

int change_save(Job *j, const Change *c, struct storaged_error *err)
{
        AUTO_JSON *journal = json_struct_new(fields, c);
        AUTO(freep) char *name = NULL;
        int r = journal ? name_journal(c, &name, err) : error_oom(err);

        return r ?: job_record_write(j, &snapshot_record_kind, name, journal, NULL, err);
}

/* The journal is seldom written again, because the guest may be paused. */
int change_announce_disk(Job *j, Change *c, struct storaged_error *err)
{
        uint64_t until = clock_usec(CLOCK_REALTIME) / USEC_PER_SEC + SNAPSHOT_MAX_S;
        int r = change_fault("snap.disk", err);

        if (r < 0 || c->disks.n == 1 || c->partial_until >= until)
                return r;
        c->partial_until = until + SNAPSHOT_MAX_S;
        return change_save(j, c, err);
}

int change_forget(Job *j, const Change *c, struct storaged_error *err)
{
        AUTO(freep) char *name = NULL;

        return name_journal(c, &name, err) ?: job_record_remove(j, &snapshot_record_kind, name, NULL, err);
}

/* --- the storage */

bool change_can_be_live(const Core *core, const char *volid)
{
        char id[STORAGE_ID_MAX];
        const char *volname;
        const StorageConfig *s = volid_split(volid, id, &volname, NULL) < 0 ? NULL : config_find(core->config, id);

        return s && s->type && type_find_action(s->type, LINK_ACTION) && str_ends_with(volid, ".qcow2");
}

int change_fault(const char *point, struct storaged_error *err)
{
        int r = fault_point(point);

        return r < 0 ? error_set(err, r, "failed at the fault point %s: %s", point, strerror(-r)) : 0;
}

int change_call(Job *j, Change *c, const ChangeDisk *d, enum volume_op op, json_object *args, json_object **ret,
                struct storaged_error *err)
{
        AUTO_JSON *owned = args;
        const VolumeCall call = { .op = op,
                                  .storage = d->storage,
                                  .volname = d->volname,
                                  .args = owned,
                                  .is_part = true,
                                  .has_hold = d->hold,
                                  .lock = &c->lock };

        return owned ? job_volume(j, &call, ret, err) : error_oom(err);
}

int change_step(Job *j, Change *c, const ChangeDisk *d, const char *step, const char *image, struct storaged_error *err)
{
        return change_call(j, c, d, VOLUME_STEP_CHAIN,
                           TEXTS("step", step, "snapshot", image, "target", c->child_name ?: STORAGED_CHAIN_TOP), NULL,
                           err);
}

int change_act(Job *j, const ChangeDisk *d, const char *action, const char *key, const char *value, json_object **ret,
               struct storaged_error *err)
{
        const StorageConfig *s = core_find_usable(job_get_core(j), d->storage, err);
        const struct storaged_pair args[] = { { "volume", d->volname }, { key, value } };

        return s ? job_act_here(j, &(ActionCall) { s->type_name, action, d->storage, args, value ? 2 : 1 }, ret, err)
                 : err->code;
}

int change_read_layers(Job *j, const Change *c, ChangeDisk *d, struct storaged_error *err)
{
        AUTO_JSON *answer = NULL;
        int r = change_act(j, d, LINK_ACTION, NULL, NULL, &answer, err);

        if (r < 0)
                return r;
        layers_deinit(&d->layers);
        return json_struct_read(layers_fields, answer, &d->layers, err) ?: change_read_open(j, c, d, err);
}

/* --- the guest */

int change_ask(Job *j, const Change *c, const ChangeDisk *d, const char *op, json_object *args, json_object **ret,
               struct storaged_error *err)
{
        AUTO_JSON *owned = args;
        int r = json_add_string(owned, "disk", d->device)
                        ?: json_add_string(owned, "volname", volid_get_file_name(d->volname));
        char name[32];

        if (r < 0)
                return error_oom(err);
        (void) snprintf(name, sizeof(name), "stack-%s", op);
        return job_guest_agent(j, &c->guest, NULL, name, TAKE(owned), ret, err);
}

int change_tell(Job *j, const Change *c, const ChangeDisk *d, const char *op, struct storaged_error *err)
{
        return change_ask(j, c, d, op, json_object_new_object(), NULL, err);
}

/*
 * A disk is flushed before it is reopened. In a full group that fails if one of its tables lies beyond the end of the
 * volume, and only this removal can end the guest's wait.
 */
static void make_room_to_flush(Job *j, Change *c, ChangeDisk *d)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(worker_freep) Worker *worker = NULL;
        const ThinCall call = { &worker, d->storage, d->volname, .is_for_guest = true, .is_for_merge = true };
        uint64_t size;

        if (c->action != SNAPSHOT_REMOVE || !d->layers.is_thin ||
            job_guest_get_state(j, &c->control, &why) != RUN_STALLED)
                return;
        if (change_read_open(j, c, d, &why) < 0 || job_thin_extend(j, &call, d->layers.written, &size, &why) < 0)
                log_debug("%s", why.text); /* most flushes need no room */
}

int change_reopen(Job *j, Change *c, ChangeDisk *d, enum layers_match wanted, json_object *args,
                  struct storaged_error *err)
{
        AUTO_JSON *owned = args;
        json_object *names = json_ensure(owned, "links", json_object_new_object);
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        bool pins = wanted == LAYERS_PINNED;
        int r;

        VEC_EACH (layer, &d->layers.stored)
                if (json_add_string(names, pins ? layer->path : layer->link, pins ? layer->link : layer->path) < 0)
                        return error_oom(err);
        r = change_pause(j, c, err);
        if (r >= 0)
                make_room_to_flush(j, c, d);
        r = r ?: change_ask(j, c, d, "pin", TAKE(owned), NULL, err);
        if (r < 0 && c->has_paused && change_tell(j, c, d, "tidy", &ignored) >= 0)
                (void) change_resume(j, c, &ignored); /* it need not wait for the next attempt */
        if (!c->has_paused)
                guest_control_deinit(&c->control);
        return r ?: change_resume(j, c, err);
}

int change_read_open(Job *j, const Change *c, ChangeDisk *d, struct storaged_error *err)
{
        AUTO_JSON *answer = NULL;
        int r = change_ask(j, c, d, "show", json_object_new_object(), &answer, err);

        strlist_deinit(&d->layers.open);
        return r ?: json_struct_read(layers_fields, answer, &d->layers, err);
}

static int note_pause(Job *j, void *change, struct storaged_error *err)
{
        ((Change *) change)->has_paused = true;
        return change_save(j, change, err);
}

/* A stalled guest is noted, too: the next storaged must take its turn, or it would resume it half-way. */
int change_pause(Job *j, Change *c, struct storaged_error *err)
{
        int r = job_guest_pause(j, &c->control, note_pause, c, err) ?: job_guest_get_state(j, &c->control, err);

        if (r == RUN_STALLED && !c->is_in_place)
                return note_pause(j, c, err);
        if (r >= 0 && r != RUN_PAUSED)
                return error_set(err, -EBUSY,
                                 "guest %s can't be paused in its present state: see `pvesm guest list`, and try again "
                                 "when it runs",
                                 c->id);
        return r < 0 ? r : 0;
}

int change_resume(Job *j, Change *c, struct storaged_error *err)
{
        int r = c->has_paused ? job_guest_resume(j, &c->control, err) : 0;

        guest_control_deinit(&c->control);
        if ((r < 0 && r != -EALREADY) || !c->has_paused)
                return r;
        c->has_paused = false;
        return change_save(j, c, err);
}

int change_freeze(Job *j, Change *c, struct storaged_error *err)
{
        AUTO_JSON *answer = NULL;
        int r;

        if (c->guest.owner != GUEST_LIBVIRT)
                return 0;
        c->may_be_frozen = true;
        r = change_save(j, c, err)
                    ?: change_ask(j, c, c->disks.items, "freeze", json_object_new_object(), &answer, err);
        if (r >= 0)
                c->may_be_frozen = c->is_frozen = json_get(answer, "frozen");
        return r;
}

/* A guest that has rebooted may have no agent any more, so it is frozen for certain only the first time. */
int change_thaw(Job *j, Change *c, struct storaged_error *err)
{
        int r = c->may_be_frozen ? change_ask(j, c, c->disks.items, "thaw", TEXTS("frozen", c->is_frozen ? "1" : NULL),
                                              NULL, err)
                                 : 0;

        c->is_frozen = false;
        c->may_be_frozen = r < 0;
        return r;
}
