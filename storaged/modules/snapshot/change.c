/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Writes the journal of a Change, which is one operation on a guest's snapshots, and makes its calls to the storage and
 * to the guest.
 */
#include "modules/snapshot/change.h"

#include <assert.h>
#include <limits.h>
#include <storaged/plugin.h>

#include "base/alloc.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/job/record.h"
#include "core/storage/action.h"
#include "modules/guest/agent.h"
#include "modules/guest-control/frozen.h"
#include "modules/snapshot/record-kinds.h"
#include "modules/thin/extend.h"
#include "wire/error-objects.h"
#include "wire/image/layer-link.h"
#include "wire/json-literal.h"
#include "wire/volname.h"

#define SNAPSHOT_MAX_S 300 /* the longest time for one disk's snapshot, including the wait for its lock */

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
        JSON_BOOL(Change, had_agent, "had-agent"),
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
                (void) op_lock_free(d->op_lock);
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
        AUTO(change_freep) Change *c = xcalloc(1, sizeof(*c));
        Guest bare = *g;

        bare.disk_refs.n = 0;
        *c = (Change) { .id = xstrdup(g->id),
                        .action = request->action,
                        .name = xstrdup(request->name),
                        .user = xstrdup(request->user),
                        .bwlimit = request->bwlimit,
                        .process = json_checked(guest_to_json(&bare)) };
        if (guest_from_json(c->process, &c->guest) < 0)
                return error_oom(err);
        c->control = (GuestControl) { &c->guest, PAUSE_SNAPSHOT };
        *ret = TAKE(c);
        return 0;
}

int change_from_json(json_object *journal, Change **ret, struct storaged_error *err)
{
        AUTO(change_freep) Change *c = xcalloc(1, sizeof(*c));

        TRY(json_struct_read(fields, journal, c, err));
        if (c->disks.n == 0)
                return error_set(err, -EBADMSG, MSG(HAS_NO_DISKS, "it has no disks"));
        if (guest_from_json(c->process, &c->guest) < 0)
                return error_oom(err);
        c->control = (GuestControl) { &c->guest, PAUSE_SNAPSHOT };
        *ret = TAKE(c);
        return 0;
}

static const char *get_device_name(const Change *c, const DiskRef *n)
{
        if (!n->is_attached)
                return NULL;
        if (c->guest.owner == GUEST_LIBVIRT)
                return n->slot;
        return n->device ?: n->qdev;
}

int change_add_disk(Change *c, const DiskRef *n, struct storaged_error *err)
{
        char storage[STORAGE_ID_MAX];
        const char *volname;
        ChangeDisk d = { 0 };

        TRY(volid_split(n->volid, storage, &volname, err));
        d.storage = xstrdup(storage);
        d.volname = xstrdup(volname);
        d.device = xstrdup(get_device_name(c, n));
        VEC_APPEND(&c->disks, d);
        return 0;
}

int change_lock_volumes(Core *core, Change *c, struct storaged_error *err)
{
        CHANGE_EACH_DISK (d, c)
                TRY(volume_lock_snapshots(core, d->storage, d->volname, &d->op_lock, err));
        return 0;
}

/* --- writing and removing the journal of a change */

static char *make_journal_name(const Change *c)
{
        char *name = NULL;

        alloc_check(record_name(c->id, &name) >= 0);
        return name;
}

int change_check_no_journal(Job *j, const Change *c, struct storaged_error *err)
{
        AUTO(freep) char *name = make_journal_name(c);
        AUTO_JSON *journal = NULL;

        TRY(job_record_read(j, &snapshot_record_kind, name, &journal, err));
        if (journal)
                return error_set_about(err, -EBUSY, ABOUT(.guest = c->id),
                                       MSG(GUEST_SNAPSHOT_STILL_CHANGED,
                                           "guest %s: its snapshot '%s' is still being changed: see `pvesm work list`"),
                                       c->id, json_get_string(journal, "snapshot"));
        return 0;
}

int change_save(Job *j, const Change *c, struct storaged_error *err)
{
        AUTO_JSON *journal = json_checked(json_struct_new(fields, c));
        AUTO(freep) char *name = make_journal_name(c);

        return job_record_write(j, &snapshot_record_kind, name, journal, NULL, err);
}

/*
 * Sets `partial_until`, the latest time at which a disk may get the new snapshot. The time has a margin, so that the
 * journal seldom has to be written again while the guest is paused.
 */
int change_announce_disk(Job *j, Change *c, struct storaged_error *err)
{
        uint64_t until = clock_usec(CLOCK_REALTIME) / USEC_PER_SEC + SNAPSHOT_MAX_S;

        TRY(change_fault("snap.disk", err));
        if (c->disks.n == 1 || c->partial_until >= until)
                return 0;
        c->partial_until = until + SNAPSHOT_MAX_S;
        return change_save(j, c, err);
}

int change_remove_journal(Job *j, const Change *c, struct storaged_error *err)
{
        AUTO(freep) char *name = make_journal_name(c);

        return job_record_remove(j, &snapshot_record_kind, name, NULL, err);
}

/* --- running operations on the disks' storages */

bool change_can_be_live(const Core *core, const char *volid)
{
        char id[STORAGE_ID_MAX];
        const char *volname;
        const StorageConfig *s = volid_split(volid, id, &volname, NULL) < 0 ? NULL : config_find(core->config, id);

        return s && s->type && type_find_action(s->type, LAYER_LINK_ACTION) && str_ends_with(volid, ".qcow2");
}

int change_fault(const char *point, struct storaged_error *err)
{
        int r = fault_point(point);

        return r < 0 ? error_set(err, r, "failed at the fault point %s: %s", point, strerror(-r)) : 0;
}

int change_call_volume(Job *j, Change *c, const ChangeDisk *d, enum volume_op op, json_object *args, json_object **ret,
                       struct storaged_error *err)
{
        AUTO_JSON *owned = args;
        const VolumeCall call = { .op = op,
                                  .storage = d->storage,
                                  .volname = d->volname,
                                  .args = owned,
                                  .is_part = true,
                                  .has_op_lock = d->op_lock,
                                  .lock = &c->lock };

        return job_volume(j, &call, ret, err);
}

int change_step(Job *j, Change *c, const ChangeDisk *d, const char *step, const char *image, struct storaged_error *err)
{
        return change_call_volume(j, c, d, VOLUME_STEP_CHAIN,
                                  JSON_OBJECT(J_STRING("step", step), J_STRING("snapshot", image),
                                              J_STRING("target", c->child_name ?: STORAGED_CHAIN_TOP)),
                                  NULL, err);
}

int change_run_action(Job *j, const ChangeDisk *d, const char *action, const char *key, const char *value,
                      json_object **ret, struct storaged_error *err)
{
        const StorageConfig *s = core_find_usable(job_get_core(j), d->storage, err);
        const struct storaged_pair args[] = { { "volume", d->volname }, { key, value } };

        if (!s)
                return err->code;
        return job_act_here(j, &(ActionCall) { s->type_name, action, d->storage, args, value ? 2 : 1 }, ret, err);
}

int change_read_layers(Job *j, const Change *c, ChangeDisk *d, struct storaged_error *err)
{
        AUTO_JSON *answer = NULL;

        TRY(change_run_action(j, d, LAYER_LINK_ACTION, NULL, NULL, &answer, err));
        layers_deinit(&d->layers);
        TRY(json_struct_read(layers_fields, answer, &d->layers, err));
        return change_read_open(j, c, d, err);
}

/* --- controlling the guest: pausing it, freezing it and reopening its images */

int change_call_guest(Job *j, const Change *c, const ChangeDisk *d, const char *op, json_object *args,
                      json_object **ret, struct storaged_error *err)
{
        char name[32];

        JSON_SET(args, J_STRING("disk", d->device), J_STRING("volname", volid_get_file_name(d->volname)));
        (void) snprintf(name, sizeof(name), "stack-%s", op);
        return job_guest_agent(j, &c->guest, NULL, name, args, ret, err);
}

int change_run_in_guest(Job *j, const Change *c, const ChangeDisk *d, const char *op, struct storaged_error *err)
{
        return change_call_guest(j, c, d, op, json_empty_object(), NULL, err);
}

/*
 * Extends the thin disk of a guest that an I/O error has paused, so that QEMU can flush the disk before reopening it.
 * If the volume group is full, a qcow2 table may lie beyond the end of the volume, which makes the flush fail. That
 * would block the removal of this snapshot, which is the only way to free the space that the guest waits for.
 */
static void extend_for_flush(Job *j, Change *c, ChangeDisk *d)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(worker_freep) Worker *worker = NULL;
        const ThinCall call = { &worker, d->storage, d->volname, .is_for_guest = true, .is_for_merge = true };
        uint64_t size;

        if (c->action != SNAPSHOT_REMOVE || !d->layers.is_thin ||
            job_guest_get_state(j, &c->control, &why) != RUN_STALLED)
                return;
        if (change_read_open(j, c, d, &why) < 0 || job_thin_extend(j, &call, d->layers.written, &size, &why) < 0)
                log_debug("%s", why.text); /* continue, because most flushes need no more space */
}

static int pause_and_pin(Job *j, Change *c, ChangeDisk *d, json_object *args, struct storaged_error *err)
{
        AUTO_JSON *owned = args;

        TRY(change_pause(j, c, err));
        extend_for_flush(j, c, d);
        return change_call_guest(j, c, d, "pin", TAKE(owned), NULL, err);
}

int change_reopen(Job *j, Change *c, ChangeDisk *d, enum layers_match wanted, json_object *args,
                  struct storaged_error *err)
{
        json_object *names = json_ensure(args, "links", json_empty_object);
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        bool pins = wanted == LAYERS_PINNED;
        int r;

        assert(pins || wanted == LAYERS_BY_PATH);
        VEC_EACH (layer, &d->layers.stored)
                JSON_SET(names, J_STRING(pins ? layer->path : layer->link, pins ? layer->link : layer->path));
        r = pause_and_pin(j, c, d, args, err);
        /* After a failure, try to resume the guest now, so that it does not wait for the next attempt. */
        if (r < 0 && c->has_paused && change_run_in_guest(j, c, d, "tidy", &ignored) >= 0)
                (void) change_resume(j, c, &ignored);
        if (!c->has_paused)
                guest_control_deinit(&c->control);
        TRY(r);
        return change_resume(j, c, err);
}

int change_read_open(Job *j, const Change *c, ChangeDisk *d, struct storaged_error *err)
{
        AUTO_JSON *answer = NULL;
        int r = change_call_guest(j, c, d, "show", json_empty_object(), &answer, err);

        strlist_deinit(&d->layers.open);
        TRY(r);
        TRY(json_struct_read(layers_fields, answer, &d->layers, err));
        /* A layer can have several links, and the guest keeps the one by which it has opened the layer. */
        VEC_EACH (path, &d->layers.open) {
                char device[PATH_MAX] = "";

                if (layer_is_link(*path) && readlink(*path, device, sizeof(device) - 1) > 0)
                        layers_adopt_link(&d->layers, *path, device);
        }
        return 0;
}

static int note_pause(Job *j, void *change, struct storaged_error *err)
{
        ((Change *) change)->has_paused = true;
        return change_save(j, change, err);
}

/*
 * Pauses the guest, and journals the pause. A guest that an I/O error has stalled is journaled as paused, too.
 * Otherwise a restarted storaged would resume the guest in the middle of the change.
 */
int change_pause(Job *j, Change *c, struct storaged_error *err)
{
        int state;

        TRY(job_guest_pause(j, &c->control, note_pause, c, err));
        state = TRY(job_guest_get_state(j, &c->control, err));
        if (state == RUN_STALLED && !c->is_in_place)
                return note_pause(j, c, err);
        if (state != RUN_PAUSED)
                return error_set_about(err, -EBUSY, ABOUT(.guest = c->id),
                                       MSG(GUEST_CANNOT_PAUSED_PRESENT_STATE,
                                           "guest %s can't be paused in its present state: see "
                                           "`pvesm guest list`, and try again when it runs"),
                                       c->id);
        return 0;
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

        if (c->guest.owner != GUEST_LIBVIRT)
                return 0;
        c->had_agent = TRY(job_guest_has_agent(j, &c->guest, err));
        c->may_be_frozen = true;
        TRY(change_save(j, c, err));
        TRY(change_call_guest(j, c, c->disks.items, "freeze", json_empty_object(), &answer, err));
        c->may_be_frozen = c->is_frozen = json_get(answer, "frozen");
        frozen_log_failure(j, answer);
        return 0;
}

/*
 * Thaws the guest's file systems. Only the first attempt treats the guest as certainly frozen. A later one also ends if
 * the agent refuses it, as it does each time if its hook fails after the thaw.
 */
int change_thaw(Job *j, Change *c, struct storaged_error *err)
{
        int r;

        if (!c->may_be_frozen)
                return 0;
        r = change_call_guest(j, c, c->disks.items, "thaw",
                              JSON_OBJECT(J_STRING("frozen", c->is_frozen ? "1" : NULL),
                                          J_STRING("had-agent", c->had_agent ? "1" : NULL)),
                              NULL, err);
        c->is_frozen = false;
        c->may_be_frozen = r < 0;
        frozen_note(job_get_core(j), c->process, c->had_agent && r < 0);
        return r;
}
