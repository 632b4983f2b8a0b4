/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * libvirt calls no hook when a disk is plugged, unplugged or replaced, but it rewrites the guest's status file. Only
 * the files that have changed are read, and libvirtd is not asked, so it may hang.
 */
#include "modules/guest/follow.h"

#include <sys/inotify.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/macro.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/volume/lapse.h"
#include "core/volume/managed.h"
#include "core/volume/state.h"
#include "core/volume/volume.h"
#include "modules/guest/agent.h"
#include "modules/guest/domain/domain.h"
#include "modules/guest/domain/saved.h"
#include "modules/guest/domain/unsaved.h"
#include "modules/guest/incidents.h"
#include "modules/guest/module-state.h"
#include "modules/guest/places.h"
#include "modules/guest/publish-running.h"
#include "modules/guest/volumes.h"
#include "wire/json-build.h"
#include "wire/json-rows.h"
#include "wire/traits.h"
#include "wire/volname.h"

#define LEASES_WAIT_USEC (100 * USEC_PER_SEC)

typedef struct Followed {
        char *name;
        pid_t pid;
        FsSeen seen;     /* its status file, when its leases were last right */
        FsSeen compared; /* the same, when it was last compared with the definition */
        SeenRun run;
        GuestVolumes volumes;
        char *conflict; /* says which of its disks another node holds; or NULL */
} Followed;

typedef struct Follower {
        sd_event_source *watch;
        VEC(Followed) guests; /* only the background task's job changes them */
        bool doubts_all;      /* leases may be gone, or paths may have become volumes */
} Follower;

static void drop(Follower *all, size_t i)
{
        free(all->guests.items[i].name);
        free(all->guests.items[i].conflict);
        guest_volumes_deinit(&all->guests.items[i].volumes);
        VEC_REMOVE(&all->guests, i);
}

void follow_end(Core *c)
{
        if (!guest_module_state(c)->follower)
                return;
        while (guest_module_state(c)->follower->guests.n > 0)
                drop(guest_module_state(c)->follower, 0);
        VEC_DEINIT(&guest_module_state(c)->follower->guests);
        (void) sd_event_source_disable_unref(guest_module_state(c)->follower->watch);
        free(TAKE(guest_module_state(c)->follower));
}

int job_lock_leases(Job *j, const Guest *g, ClusterLock **ret, struct storaged_error *err)
{
        char name[64];

        (void) snprintf(name, sizeof(name), "leases-%s", g->uuid ?: "");
        return job_lock(j, name, true, LEASES_WAIT_USEC, ret, err);
}

/* Changes only the lease. With a `pid`, it is tied to that process or untied from it; with 0, taken or released. */
static int follow_volume(Job *j, enum volume_op op, const char *volid, pid_t pid, struct storaged_error *err)
{
        AUTO_JSON *args = TEXTS("follow", "1");
        char storage[STORAGE_ID_MAX];
        VolumeCall call = { op, storage, .args = args, .is_part = true };

        if (json_add_int(args, "pid", pid) >= 0)
                TRY(volid_split(volid, storage, &call.volname, err));
        else
                return error_oom(err);
        if (op == VOLUME_DEACTIVATE && !core_find_usable(job_get_core(j), storage, NULL))
                return job_lapse_drop(j, volid, err);
        return job_volume(j, &call, NULL, err);
}

/* --- one guest */

/* Activates or deactivates the volume, unless that is done or a move is in charge of it. */
static int settle(Job *j, const Followed *f, const Guest *g, const char *volid, enum volume_op op,
                  struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        char storage[STORAGE_ID_MAX];
        VolumeCall call = { op, storage, .is_part = true };
        GuestVolumeState state;
        pid_t pid = 0;
        int r;

        TRY(job_guest_volume_state(j, volid, &state, err));
        if (!state.is_contested || state.is_moving || state.is_held == (op == VOLUME_ACTIVATE))
                return 0;
        TRY(job_lock_leases(j, g, &lock, err));
        TRY(domain_read_pid(job_get_core(j), f->name, &pid, err));
        if (pid != f->pid)
                return 0;
        r = op == VOLUME_ACTIVATE ? job_lapse_ask(j, volid, err) : 0;
        if (r >= 0)
                r = volid_split(volid, storage, &call.volname, err) ?: job_volume(j, &call, NULL, err);
        if (r >= 0)
                log_info("guest %s: %s volume '%s'", f->name, op == VOLUME_ACTIVATE ? "activated" : "deactivated",
                         volid);
        return r;
}

/*
 * The guest may end while storaged is down or has no quorum. With its process in the lease, another node can then have
 * the volume by asking. False: try again.
 */
static bool tie_to_process(Job *j, const Followed *f, const char *volid)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        GuestVolumeState state;

        if (job_guest_volume_state(j, volid, &state, &ignored) < 0)
                return false;
        if (!state.is_contested || !state.is_held || state.is_followed)
                return true;
        return !state.is_migrating && !state.is_moving &&
               follow_volume(j, VOLUME_ACTIVATE, volid, f->pid, &ignored) >= 0;
}

static bool is_unplugged(const GuestVolume *old, const Guest *g, const GuestVolumes *now)
{
        GUEST_EACH_DISK_REF (n, g)
                if (str_eq(n->path, old->path))
                        return false;
        return old->lease == DISK_REF_LEASE_TAKE && !guest_volumes_find(now, old->volid);
}

/* Whoever plugs a device in again expects it to exist. So it stays active, until another node asks for it. */
static int release(Job *j, const Followed *f, const Guest *g, const GuestVolume *v, struct storaged_error *err)
{
        if (path_is_device(v->path ?: ""))
                return follow_volume(j, VOLUME_DEACTIVATE, v->volid, f->pid, err);
        return settle(j, f, g, v->volid, VOLUME_DEACTIVATE, err);
}

static int read_status(Job *j, const char *name, Guest *ret, struct storaged_error *err)
{
        AUTO_JSON *args = places_make_args(job_get_core(j)), *answer = NULL;

        if (!args)
                return error_oom(err);
        TRY(job_domain_call(j, "read-status", name, args, &answer, err));
        if (guest_from_json(answer, ret) < 0)
                return error_oom(err);
        return job_guest_choose_volumes(j, ret, err);
}

/* A migration decides its own leases. After an I/O error, a new lease would hide that another node has written. */
static bool may_take_leases(const Guest *g)
{
        return g->is_container || str_eq(g->state, "running") || str_eq(g->state, "paused") ||
               str_eq(g->state, "prelaunch");
}

int job_domain_may_take_leases(Job *j, const char *name, struct storaged_error *err)
{
        AUTO(guest_deinit) Guest g = { 0 };

        TRY(read_status(j, name, &g, err));
        return may_take_leases(&g);
}

/* Describes a disk that the guest writes to although another node holds it, or returns NULL. The caller frees it. */
static char *describe_conflict(Job *j, const char *name, const GuestVolumes *volumes)
{
        VEC_EACH (v, volumes) {
                struct storaged_error ignored = STORAGED_ERROR_INIT;
                AUTO(freep) VolumeRecords *records = NULL;
                char *text = NULL;

                if (v->lease != DISK_REF_LEASE_TAKE || job_read_records(j, v->volid, &records, &ignored) < 0 ||
                    records->is_shared_disk || volume_get_place(records, job_get_core(j)->node) != HELD_ELSEWHERE)
                        continue;
                (void) str_printf(&text, "guest %s writes to volume '%s', which node '%s' holds", name, v->volid,
                                  volume_get_holder(records));
                return text;
        }
        return NULL;
}

static void set_conflict(Followed *f, char *text)
{
        free(f->conflict);
        f->conflict = text;
}

static int follow_guest(Job *j, Followed *f, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(guest_volumes_deinit) GuestVolumes now = { 0 };
        AUTO(guest_deinit) Guest g = { 0 };
        int r = read_status(j, f->name, &g, err) ?: job_guest_volumes(j, &g, &now, err);

        if (r < 0)
                return r == -ESRCH ? 0 : r;
        if (!may_take_leases(&g))
                return 0;
        VEC_EACH (v, &now)
                if (v->lease == DISK_REF_LEASE_TAKE &&
                    (saved_note_change(job_get_core(j), v->volid, g.uuid, &why)
                             ?: settle(j, f, &g, v->volid, VOLUME_ACTIVATE, &why)) < 0)
                        r = error_set(err, why.code, "guest %s: %s", f->name, why.text);
        set_conflict(f, r < 0 ? describe_conflict(j, f->name, &now) : NULL);
        VEC_EACH (v, &now)
                if (r == 0 && v->lease == DISK_REF_LEASE_TAKE && !tie_to_process(j, f, v->volid))
                        r = BACKGROUND_E_AGAIN;
        GUEST_EACH_DISK_REF (n, &g)
                if (r == 0 && n->is_drive && n->is_unresolved)
                        r = BACKGROUND_E_AGAIN;
        /* Not repeated: by then the lease may be that of another guest. */
        VEC_EACH (v, &f->volumes)
                if (is_unplugged(v, &g, &now) && release(j, f, &g, v, &why) < 0)
                        log_info("guest %s: volume '%s' stays active: %s", f->name, v->volid, why.text);
        guest_volumes_deinit(&f->volumes);
        f->volumes = now;
        now = (GuestVolumes) { 0 };
        return r;
}

static int follow_if_changed(Job *j, Followed *f, struct storaged_error *err)
{
        const FsSeen seen = domain_query(job_get_core(j), "run", f->name);
        pid_t pid = 0;
        int r;

        if (memcmp(&seen, &f->compared, sizeof(seen)) != 0 && job_unsaved_check(j, f->name, &f->run, err) >= 0)
                f->compared = seen;
        if (memcmp(&seen, &f->seen, sizeof(seen)) == 0 || !membership_is_quorate(job_get_core(j)->members))
                return 0;
        r = domain_read_pid(job_get_core(j), f->name, &pid, err);
        if (pid != f->pid)
                guest_volumes_deinit(&f->volumes);
        f->pid = pid;
        if (pid > 0)
                r = follow_guest(j, f, err);
        if (r == 0)
                f->seen = seen;
        return r;
}

/* --- the background task */

static int on_status(sd_event_source *source, const struct inotify_event *event, void *core)
{
        (void) source, (void) event;
        background_task_schedule(core, &follow_background_task, 0);
        publish_running_soon(core);
        return 0;
}

/* The directory may have been replaced, so the watch is renewed. */
static int list_names(Core *c, StrList *ret)
{
        AUTO(freep) char *dir = NULL;
        sd_event_source *watch = NULL;
        int r = str_printf(&dir, "%s/run/libvirt/qemu", c->paths.root);

        if (r >= 0)
                r = sd_event_add_inotify(c->event, &watch, dir, IN_MOVED_TO, on_status, c);
        if (r < 0)
                return r == -ENOENT ? 0 : r;
        (void) sd_event_source_disable_unref(guest_module_state(c)->follower->watch);
        guest_module_state(c)->follower->watch = watch;
        return domain_list_names(c, "run", ret, NULL);
}

static int update_guests(Core *c)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT, known = STRLIST_INIT;
        Follower *all = guest_module_state(c)->follower;
        int r = list_names(c, &names);

        for (size_t i = all->guests.n; r >= 0 && i-- > 0;) {
                Followed *f = &all->guests.items[i];

                if (all->doubts_all)
                        f->seen = (FsSeen) { 0 };
                if (strlist_has(&names, f->name)) {
                        r = strlist_adds(&known, f->name);
                        continue;
                }
                unsaved_note_end(c, &f->run);
                drop(all, i);
        }
        all->doubts_all &= r < 0;
        VEC_EACH (name, &names)
                if (r >= 0 && !strlist_has(&known, *name) && (r = VEC_PUSH(&all->guests, (Followed) { *name })) >= 0)
                        *name = NULL;
        return r;
}

static int follow_all(Job *j, void *data, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        Core *c = job_get_core(j);
        int r;

        (void) data;
        if (!domain_has_hook(c)) /* without the hook, no lease would end */
                return 0;
        guest_module_state(c)->follower = guest_module_state(c)->follower ?: calloc(1, sizeof(Follower));
        r = guest_module_state(c)->follower ? update_guests(c) : -ENOMEM;
        if (r < 0)
                return error_set(err, r, "%s: %s", "/run/libvirt/qemu", strerror(-r));
        VEC_EACH (f, &guest_module_state(c)->follower->guests) {
                int n = r == -ECANCELED ? 0 : follow_if_changed(j, f, &why);

                r = n < 0 ? error_set(err, why.code, "%s", why.text) : r ?: n;
        }
        return r;
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        (void) e;
        if (guest_module_state(c)->follower)
                guest_module_state(c)->follower->doubts_all = true;
        if (!c->is_stopping && domain_has_hook(c))
                background_task_schedule(c, &follow_background_task, 0);
}

const BackgroundTask follow_background_task = {
        .name = "follow",
        .id = "guests",
        .wake_on = WAKE_ON_READY | WAKE_ON_MEMBERS | WAKE_ON_CONFIG,
        .on_event = on_event,
        .run = follow_all,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 30 * USEC_PER_SEC,
        .failure = "can't take the leases of a running guest",
};

void follow_report_conflicts(Problems *list)
{
        if (!guest_module_state(list->core)->follower)
                return;
        VEC_EACH (f, &guest_module_state(list->core)->follower->guests) {
                const Problem p = { "GUEST_WITHOUT_LEASE",
                                    SEVERITY_ERROR,
                                    .object = f->name,
                                    .is_cached = true,
                                    .remedy = "unplug the disk with `virsh detach-disk`, or deactivate it on that node",
                                    .alarm = { GUEST_DATA_ALARM, .is_immediate = true } };

                if (f->conflict)
                        problem_add(list, &p, "%s", f->conflict);
        }
}

/* --- guests without a hook */

/* 1 or 0. On a storage that is not managed, Proxmox VE would migrate the guest without its lease. */
static int lacks_lease(Job *j, const Guest *g, const GuestVolume *v, struct storaged_error *err)
{
        AUTO(freep) char *storage = strndup(v->volid, strcspn(v->volid, ":"));
        GuestVolumeState state;
        int r;

        if (v->lease != DISK_REF_LEASE_TAKE || !storage || !core_find_usable(job_get_core(j), storage, NULL))
                return storage ? 0 : error_oom(err);
        r = g->owner == GUEST_PVE ? job_managed_get(j, storage, err) : 1;
        if (r <= 0)
                return r;
        TRY(job_guest_volume_state(j, v->volid, &state, err));
        return state.is_contested && !state.is_held;
}

int job_follow_guest(Job *j, Guest *g, StrList *followed, struct storaged_error *err)
{
        AUTO(guest_volumes_deinit) GuestVolumes volumes = { 0 };
        const bool may_take = followed && may_take_leases(g);
        Guest view = *g;
        int r, n_lacking = 0;

        if (g->owner == GUEST_NONE || (g->owner == GUEST_LIBVIRT && domain_has_hook(job_get_core(j))))
                return 0;
        view.is_running = !g->is_container; /* only its configuration says what a container has open */
        r = job_guest_choose_volumes(j, g, err) ?: job_guest_volumes(j, &view, &volumes, err);
        for (size_t i = 0; r >= 0 && i < volumes.n; i++) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                const char *volid = volumes.items[i].volid;

                r = lacks_lease(j, g, &volumes.items[i], err);
                n_lacking += r > 0;
                if (r <= 0 || !may_take)
                        continue;
                if (follow_volume(j, VOLUME_ACTIVATE, volid, 0, &why) < 0)
                        log_info("guest %s: can't take its lease yet: %s", g->id, why.text);
                else if (!strlist_has(followed, volid) && strlist_adds(followed, volid) < 0)
                        r = error_oom(err);
        }
        if (r < 0)
                return r;
        return n_lacking > 0;
}

static bool is_needed(const Inventory *running, const char *volid)
{
        INVENTORY_EACH (g, running) {
                const DiskRef *n = g->owner == GUEST_NONE ? NULL : guest_find_disk_ref(g, volid);

                if (n && disk_ref_is_in_use(g, n))
                        return true;
        }
        return false;
}

/* Without its storage on this node, no open file is known as that volume. So it takes a closer look, or the storage. */
static bool may_be_needed_unseen(Job *j, const char *volid)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(freep) char *storage = strndup(volid, strcspn(volid, ":"));
        AUTO(inventory_deinit) Inventory running = { 0 };
        const StorageConfig *s = storage ? config_find(job_get_core(j)->config, storage) : NULL;

        if (!s || !s->type)
                return true;
        if (core_find_usable(job_get_core(j), storage, NULL))
                return false;
        return job_inventory_here(j, &(InventoryQuery) { INVENTORY_PROCESSES, .volid = volid }, &running, &ignored) <
                       0 ||
               is_needed(&running, volid);
}

/* A lease that can't be released now is given up when another node asks for it. */
int job_follow_ends(Job *j, const Inventory *running, json_object *volids, StrList *ret_kept,
                    struct storaged_error *err)
{
        JSON_EACH (row, volids) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                const char *volid = json_object_get_string(row) ?: "";
                bool is_kept = is_needed(running, volid) || may_be_needed_unseen(j, volid);

                if (is_kept)
                        strlist_append(ret_kept, volid);
                if (!is_kept && follow_volume(j, VOLUME_DEACTIVATE, volid, 0, &why) < 0)
                        log_info("volume '%s' keeps its lease: %s", volid, why.text);
        }
        return job_check_stop(j, err);
}
