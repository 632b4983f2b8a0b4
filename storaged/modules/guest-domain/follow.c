/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Watches the status files of libvirt's running guests to keep their leases correct. libvirt calls no hook when a disk
 * is plugged, unplugged or replaced, but it rewrites the status file. Only changed files are read. libvirtd is never
 * called, so this also works while it hangs.
 */
#include "modules/guest-domain/follow.h"

#include <sys/inotify.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/macro.h"
#include "base/sorted.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/storage/managed.h"
#include "core/volume/lapse.h"
#include "core/volume/state.h"
#include "core/volume/volume.h"
#include "modules/guest-domain/disk-links.h"
#include "modules/guest/agent.h"
#include "modules/guest/domain/domain.h"
#include "modules/guest-domain/saved.h"
#include "modules/guest-domain/status.h"
#include "modules/guest-domain/unsaved.h"
#include "modules/guest-domain/hot-plug/removal.h"
#include "modules/guest-domain/incidents.h"
#include "modules/guest/inventory-index.h"
#include "modules/guest-domain/module-state.h"
#include "modules/guest/places.h"
#include "modules/guest-domain/publish-running.h"
#include "modules/guest/volumes.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/traits.h"
#include "wire/volname.h"

#define LEASES_WAIT_USEC (100 * USEC_PER_SEC)

typedef struct Followed {
        char *name;
        pid_t pid;
        FsSeen seen;     /* the guest's status file when the leases were last correct */
        FsSeen compared; /* the status file when it was last compared with the definition */
        SeenRun run;
        GuestVolumes volumes;
        char *conflict; /* describes a disk of the guest that another node holds; or NULL */
} Followed;

typedef struct Follower {
        sd_event_source *watch;
        VEC(Followed) guests; /* only the background task's job changes this list */
        /* Recheck all guests, because leases may have vanished, or a disk's path may now belong to a storage. */
        bool needs_full_check;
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
        if (!guest_domain_module_state(c)->follower)
                return;
        while (guest_domain_module_state(c)->follower->guests.n > 0)
                drop(guest_domain_module_state(c)->follower, guest_domain_module_state(c)->follower->guests.n - 1);
        VEC_DEINIT(&guest_domain_module_state(c)->follower->guests);
        (void) sd_event_source_disable_unref(guest_domain_module_state(c)->follower->watch);
        free(TAKE(guest_domain_module_state(c)->follower));
}

int job_lock_leases(Job *j, const Guest *g, ClusterLock **ret, struct storaged_error *err)
{
        char name[64];

        (void) snprintf(name, sizeof(name), "leases-%s", g->uuid ?: "");
        return job_lock(j, name, true, LEASES_WAIT_USEC, ret, err);
}

/*
 * Changes the volume's lease without touching its device. With a `pid`, records that process in the lease or removes it
 * from there, depending on `op`. With 0, takes or releases the lease.
 */
static int follow_volume(Job *j, enum volume_op op, const char *volid, pid_t pid, struct storaged_error *err)
{
        AUTO_JSON *args = JSON_OBJECT(J_STRING("follow", "1"));
        char storage[STORAGE_ID_MAX];
        VolumeCall call = { op, storage, .args = args, .is_part = true };

        JSON_SET(args, J_INT("pid", pid));
        TRY(volid_split(volid, storage, &call.volname, err));
        if (op == VOLUME_DEACTIVATE && !core_find_usable(job_get_core(j), storage, NULL))
                return job_lapse_drop(j, volid, err);
        return job_volume(j, &call, NULL, err);
}

/* --- matching one guest's leases to its current disks */

/* Activates or deactivates the volume, unless that is done or a move is in charge of it. */
static int reconcile_volume(Job *j, const Followed *f, const Guest *g, const char *volid, enum volume_op op,
                            struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        char storage[STORAGE_ID_MAX];
        VolumeCall call = { op, storage, .is_part = true };
        GuestVolumeState state;
        pid_t pid = 0;

        TRY(job_guest_volume_state(j, volid, &state, err));
        if (!state.is_contested || state.is_moving || state.is_held == (op == VOLUME_ACTIVATE))
                return 0;
        TRY(job_lock_leases(j, g, &lock, err));
        TRY(domain_read_pid(job_get_core(j), f->name, &pid, err));
        if (pid != f->pid)
                return 0;
        if (op == VOLUME_ACTIVATE)
                TRY(job_lapse_ask(j, volid, err));
        TRY(volid_split(volid, storage, &call.volname, err));
        TRY(job_volume(j, &call, NULL, err));
        log_info("guest %s: %s volume '%s'", f->name, op == VOLUME_ACTIVATE ? "activated" : "deactivated", volid);
        return 0;
}

/*
 * Writes the guest's process into the lease. If the guest ends while storaged is down or has no quorum, another node
 * can then get the volume by asking. Returns false if the caller has to try again.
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

/*
 * Releases an unplugged volume. A device stays active until another node asks for it, since a user who plugs the device
 * in again expects it to exist.
 */
static int release(Job *j, const Followed *f, const Guest *g, const GuestVolume *v, struct storaged_error *err)
{
        if (path_is_device(v->path ?: ""))
                return follow_volume(j, VOLUME_DEACTIVATE, v->volid, f->pid, err);
        return reconcile_volume(j, f, g, v->volid, VOLUME_DEACTIVATE, err);
}

/*
 * Returns whether new leases may be taken for the guest in its present state. They may not during a migration, which
 * manages the leases itself. Nor may they after an I/O error, because a new lease would hide that another node has
 * written to the disk meanwhile.
 */
static bool may_take_leases(const Guest *g)
{
        return g->is_container || status_is_settled(g);
}

int job_domain_may_take_leases(Job *j, const char *name, struct storaged_error *err)
{
        AUTO(guest_deinit) Guest g = { 0 };

        TRY(job_status_read(j, name, &g, err));
        return may_take_leases(&g);
}

/* Describes a disk that the guest writes to although another node holds it, or returns NULL. The caller frees it. */
static char *describe_conflict(Job *j, const char *name, const GuestVolumes *volumes)
{
        VEC_EACH (v, volumes) {
                struct storaged_error ignored = STORAGED_ERROR_INIT;
                AUTO(freep) VolumeRecords *records = NULL;
                char *text = NULL;

                if (v->lease != DISK_REF_LEASE_TAKE || job_read_records(j, v->volid, &records, &ignored) < 0)
                        continue;
                if (records->is_shared_disk || volume_get_place(records, job_get_core(j)->node) != HELD_ELSEWHERE)
                        continue;
                text = xasprintf(MSG(GUEST_WRITES_VOLUME, "guest %s writes to volume '%s', which node '%s' holds"),
                                 name, v->volid, volume_get_holder(records));
                return text;
        }
        return NULL;
}

static void set_conflict(Followed *f, char *text)
{
        free(f->conflict);
        f->conflict = text;
}

static bool has_qcow2_name_as_raw(const Guest *g)
{
        GUEST_EACH_DISK_REF (n, g)
                if (guest_has_qcow2_name_as_raw(n))
                        return true;
        return false;
}

static int follow_guest(Job *j, Followed *f, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(guest_volumes_deinit) GuestVolumes now = { 0 };
        AUTO(guest_deinit) Guest g = { 0 };
        int r = job_status_read(j, f->name, &g, err);

        if (r == 0)
                r = job_guest_volumes(j, &g, &now, err);
        if (r < 0)
                return r == -ESRCH ? 0 : r;
        if (!may_take_leases(&g))
                return 0;
        VEC_EACH (v, &now)
                if (v->lease == DISK_REF_LEASE_TAKE &&
                    (saved_note_change(job_get_core(j), v->volid, g.uuid, &why) < 0 ||
                     reconcile_volume(j, f, &g, v->volid, VOLUME_ACTIVATE, &why) < 0))
                        r = error_set_about(err, why.code, ABOUT(.guest = f->name), MSG(ON_GUEST, "guest %s: %s"),
                                            f->name, why.text);
        set_conflict(f, r < 0 ? describe_conflict(j, f->name, &now) : NULL);
        /* on_status() has missed the disk if it was plugged in while storaged was down, or had no quorum. */
        if (f->conflict || has_qcow2_name_as_raw(&g))
                removal_check_guest(job_get_core(j), f->name);
        VEC_EACH (v, &now)
                if (r == 0 && v->lease == DISK_REF_LEASE_TAKE && !tie_to_process(j, f, v->volid))
                        r = BACKGROUND_E_AGAIN;
        GUEST_EACH_DISK_REF (n, &g)
                if (r == 0 && n->is_drive && n->is_unresolved)
                        r = BACKGROUND_E_AGAIN;
        /* A failed release is not repeated: by then the lease may belong to another guest. */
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

        if (f->compared.inode == 0)
                removal_continue(job_get_core(j), f->name);
        if (memcmp(&seen, &f->compared, sizeof(seen)) != 0 && job_unsaved_check(j, f->name, &f->run, err) >= 0) {
                f->compared = seen;
                disk_links_follow_soon(job_get_core(j), f->name);
        }
        if (memcmp(&seen, &f->seen, sizeof(seen)) == 0 || !membership_is_quorate(job_get_core(j)->members))
                return 0;
        r = domain_read_pid(job_get_core(j), f->name, &pid, err);
        if (pid != f->pid)
                guest_volumes_deinit(&f->volumes);
        f->pid = pid;
        if (pid > 0)
                r = TRY(follow_guest(j, f, err));
        if (r == 0)
                f->seen = seen;
        return r;
}

/* --- the background task that watches libvirt's status files */

static int on_status(sd_event_source *source, const struct inotify_event *event, void *core)
{
        (void) source;
        if (event->len > 0 && str_ends_with(event->name, ".xml")) {
                AUTO(freep) char *name = xstrndup(event->name, strlen(event->name) - strlen(".xml"));

                removal_note_status(core, name);
        }
        background_task_schedule(core, &follow_background_task, 0);
        publish_running_soon(core);
        return 0;
}

/* Lists the running domains, and renews the watch on their directory, which may have been replaced. */
static int list_names(Core *c, StrList *ret)
{
        AUTO(freep) char *dir = xasprintf("%s/run/libvirt/qemu", c->paths.root);
        sd_event_source *watch = NULL;
        int r = sd_event_add_inotify(c->event, &watch, dir, IN_MOVED_TO, on_status, c);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        (void) sd_event_source_disable_unref(guest_domain_module_state(c)->follower->watch);
        guest_domain_module_state(c)->follower->watch = watch;
        return domain_list_names(c, "run", ret, NULL);
}

static int update_guests(Core *c)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT, known = STRLIST_INIT;
        Follower *all = guest_domain_module_state(c)->follower;
        int r = list_names(c, &names);

        strlist_sort(&names);
        for (size_t i = all->guests.n; r >= 0 && i-- > 0;) {
                Followed *f = &all->guests.items[i];

                if (all->needs_full_check)
                        f->seen = (FsSeen) { 0 };
                if (sorted_has(&names, f->name)) {
                        strlist_append(&known, f->name);
                        continue;
                }
                unsaved_note_end(c, &f->run);
                removal_forget(c, f->name);
                disk_links_follow_soon(c, f->name);
                drop(all, i);
        }
        all->needs_full_check &= r < 0;
        strlist_sort(&known);
        VEC_EACH (name, &names)
                if (r >= 0 && !sorted_has(&known, *name) && (r = VEC_PUSH(&all->guests, (Followed) { *name })) >= 0)
                        *name = NULL;
        return r;
}

static int follow_all(Job *j, void *data, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        Core *c = job_get_core(j);
        int r;

        (void) data;
        /* Take no leases if storaged's libvirt hook is not installed, because they would never be released. */
        if (!domain_has_hook(c))
                return 0;
        guest_domain_module_state(c)->follower = guest_domain_module_state(c)->follower ?: xcalloc(1, sizeof(Follower));
        r = guest_domain_module_state(c)->follower ? update_guests(c) : -ENOMEM;
        if (r < 0)
                return error_set(err, r, "%s: %s", "/run/libvirt/qemu", strerror(-r));
        VEC_EACH (f, &guest_domain_module_state(c)->follower->guests) {
                int n = r == -ECANCELED ? 0 : follow_if_changed(j, f, &why);

                if (n < 0)
                        r = error_quote(err, why.code, &why, "%s", why.text);
                else if (r == 0)
                        r = n;
        }
        return r;
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        (void) e;
        if (guest_domain_module_state(c)->follower)
                guest_domain_module_state(c)->follower->needs_full_check = true;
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
        if (!guest_domain_module_state(list->core)->follower)
                return;
        VEC_EACH (f, &guest_domain_module_state(list->core)->follower->guests) {
                const Problem p = { "GUEST_WITHOUT_LEASE",
                                    SEVERITY_ERROR,
                                    .guest = f->name,
                                    .is_cached = true,
                                    .remedy = MSG(
                                            UNPLUG_DISK_VIRSH_DETACH,
                                            "unplug the disk with `virsh detach-disk`, or deactivate it on that node"),
                                    .alarm = { GUEST_DATA_ALARM, .is_immediate = true } };

                if (f->conflict && !removal_is_under_way(list->core, f->name))
                        problem_add(list, &p, "%s", f->conflict);
        }
}

/* --- taking and releasing leases for guests whose start and end no hook reports */

/*
 * Returns 1 if the guest should have a lease on the volume and has none, else 0. A guest of Proxmox VE gets no lease on
 * a storage that is not managed, since Proxmox VE would migrate the guest without the lease.
 */
static int lacks_lease(Job *j, const Guest *g, const GuestVolume *v, struct storaged_error *err)
{
        AUTO(freep) char *storage = xstrndup(v->volid, strcspn(v->volid, ":"));
        GuestVolumeState state;
        int r;

        if (v->lease != DISK_REF_LEASE_TAKE || !core_find_usable(job_get_core(j), storage, NULL))
                return 0;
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
        int n_lacking = 0;

        if (g->owner == GUEST_NONE || (g->owner == GUEST_LIBVIRT && domain_has_hook(job_get_core(j))))
                return 0;
        /*
         * Treat a container as stopped, so that its disks are taken from its configuration: nothing else shows which
         * volumes a container has open.
         */
        view.is_running = !g->is_container;
        TRY(job_guest_choose_volumes(j, g, err));
        TRY(job_guest_volumes(j, &view, &volumes, err));
        VEC_EACH (v, &volumes) {
                struct storaged_error why = STORAGED_ERROR_INIT;

                if (TRY(lacks_lease(j, g, v, err)) == 0)
                        continue;
                n_lacking++;
                if (!may_take)
                        continue;
                if (follow_volume(j, VOLUME_ACTIVATE, v->volid, 0, &why) < 0)
                        log_info("guest %s: can't take its lease yet: %s", g->id, why.text);
                else if (!strlist_has(followed, v->volid))
                        strlist_append(followed, v->volid);
        }
        return n_lacking > 0;
}

static bool is_needed(const Inventory *running, const char *volid)
{
        INVENTORY_EACH_WITH_VOLUME (g, running, volid) {
                const DiskRef *n = g->owner == GUEST_NONE ? NULL : guest_find_disk_ref(g, volid);

                if (n && disk_ref_is_in_use(g, n))
                        return true;
        }
        return false;
}

/*
 * Returns whether a guest may be using a volume whose storage is not usable on this node. A scan of all guests does not
 * recognize open files on such a storage, so this function scans for the specific volume.
 */
static bool may_be_needed_unseen(Job *j, const char *volid)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(freep) char *storage = xstrndup(volid, strcspn(volid, ":"));
        AUTO(inventory_deinit) Inventory running = { 0 };
        const StorageConfig *s = config_find(job_get_core(j)->config, storage);

        if (!s || !s->type)
                return true;
        if (core_find_usable(job_get_core(j), storage, NULL))
                return false;
        return job_inventory_here(j, &(InventoryQuery) { INVENTORY_PROCESSES, .volid = volid }, &running, &ignored) <
                       0 ||
               is_needed(&running, volid);
}

/*
 * Releases the leases that no running guest needs any more. A lease that can't be released now is given up when another
 * node asks for it.
 */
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
