/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Publishes a record of the shared volumes that this node's guests use without a lease.
 *
 * No event reports that somebody has started QEMU by hand, or has plugged a disk into it. So this file watches for
 * QEMU's executable being opened, and periodically checks whether the open files of running guests have changed. The
 * open files of other processes are checked less often. The guests' QEMU monitors are queried only after a change.
 */
#include "modules/guest-domain/publish-running.h"

#include <glob.h>
#include <limits.h>
#include <sys/utsname.h>

#include "base/alloc.h"
#include "base/boot-id.h"
#include "base/procfs.h"
#include "base/sorted.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/job/record.h"
#include "core/job/thread.h"
#include "core/record-kinds.h"
#include "host/guest-process.h"
#include "modules/guest/domain/definitions.h"
#include "modules/guest-domain/follow.h"
#include "modules/guest/inventory-index.h"
#include "modules/guest/inventory.h"
#include "modules/guest-domain/module-state.h"
#include "modules/guest/volumes.h"
#include "wire/json-literal.h"

#define MOUNTS_MAX (16u << 20)
#define START_USEC (500 * USEC_PER_MSEC) /* the time that a new QEMU gets to open its disks */
/*
 * The delay before a running guest gets its missing leases. Meanwhile, the published record of volumes in use protects
 * the guest. The delay spares a QEMU process that only inspects a disk, and so needs no lease.
 */
#define FOLLOW_USEC (10 * USEC_PER_SEC)
#define BUSY_USEC (5 * USEC_PER_SEC)
/*
 * The polling interval while no guest runs. Polling is still needed, because the watch on QEMU's executable misses a
 * QEMU that is installed in another directory.
 */
#define IDLE_USEC (60 * USEC_PER_SEC)

typedef struct RunningPublisher {
        sd_event_source *watch;
        char *published; /* the fingerprint of open files that the record was made from; or NULL */
        char *others;    /* the part of the fingerprint for processes that are not guests; or NULL */
        uint64_t others_usec;
        uint64_t follow_usec; /* when guests get the leases that they lack; 0 if no lease is missing */
        StrList leased;       /* sorted: "PID VOLUME" for each known lease, which stays while the guest runs */
        /*
         * Forces a full check, because the published record or leases may be gone, or open paths may have become
         * volumes.
         */
        bool needs_full_check;
} RunningPublisher;

void publish_running_end(Core *c)
{
        if (!guest_domain_module_state(c)->running_publisher)
                return;
        (void) sd_event_source_disable_unref(guest_domain_module_state(c)->running_publisher->watch);
        free(guest_domain_module_state(c)->running_publisher->published);
        free(guest_domain_module_state(c)->running_publisher->others);
        strlist_deinit(&guest_domain_module_state(c)->running_publisher->leased);
        free(TAKE(guest_domain_module_state(c)->running_publisher));
}

/* --- detecting changes in the files that processes and the kernel have open */

/* A text that changes when a guest starts, ends, or opens or closes a file. It is empty if nothing runs. */
typedef struct Fingerprint {
        const char *root;
        StrBuf text, others;
        bool wants_others;
} Fingerprint;

static void fingerprint_deinit(Fingerprint *s)
{
        strbuf_deinit(&s->text);
        strbuf_deinit(&s->others);
}

static int add_file(void *text, const OpenFile *f)
{
        strbuf_addf(text, " %s", f->path);
        return 0;
}

static int add_image(void *text, const OpenFile *f)
{
        return strstr(f->path, "/images/") || str_skip(f->path, "/dev/dm-") ? add_file(text, f) : 0;
}

/*
 * Appends what the kernel has open to the fingerprint: the files of loop devices, the mounted devices, and the devices
 * that other devices are built on.
 */
static void add_kernel(StrBuf *text)
{
        AUTO(globfree) glob_t loops = { 0 }, holders = { 0 };
        AUTO(freep) char *mounts = NULL;

        (void) glob("/sys/block/loop*/loop/backing_file", 0, NULL, &loops);
        for (size_t i = 0; i < loops.gl_pathc; i++) {
                AUTO(freep) char *path = NULL;

                if (fs_read_file(loops.gl_pathv[i], PATH_MAX, &path, NULL) >= 0)
                        (void) add_image(text, &(OpenFile) { path });
        }
        (void) glob("/sys/block/dm-*/holders/*", 0, NULL, &holders);
        for (size_t i = 0; i < holders.gl_pathc; i++)
                strbuf_addf(text, " %s", holders.gl_pathv[i]);
        (void) fs_read_file("/proc/self/mounts", MOUNTS_MAX, &mounts, NULL);
        for (const char *at = mounts; at && (at = strstr(at, "/dev/mapper/")); at++)
                strbuf_addf(text, " %.*s", (int) strcspn(at, " "), at);
}

static int add_process(void *fingerprint, pid_t pid)
{
        Fingerprint *s = fingerprint;
        char name[64];

        if (guest_process_is_qemu(pid)) {
                strbuf_addf(&s->text, "\n%d", pid);
                return procfs_each_file_of(pid, add_file, &s->text);
        }
        if (!s->wants_others || !guest_process_describe_foreign(pid, name, sizeof(name)))
                return 0;
        return procfs_each_file_of(pid, add_image, &s->others);
}

static int make_fingerprint(void *data, atomic_bool *is_ending, struct storaged_error *err)
{
        AUTO_JSON *containers = json_array();
        Fingerprint *s = data;
        int r = guest_process_list_containers(s->root, containers);

        (void) is_ending;
        JSON_EACH (vmid, containers)
                strbuf_addf(&s->text, "\nct %s", json_object_get_string(vmid));
        if (r >= 0)
                r = procfs_each_process(add_process, s);
        if (s->wants_others)
                add_kernel(&s->others);
        if (r >= 0 && (strbuf_error(&s->text) < 0 || strbuf_error(&s->others) < 0))
                r = -ENOMEM;
        return r < 0 ? error_set(err, r, "can't read /proc: %s", strerror(-r)) : 0;
}

void publish_running_soon(Core *c)
{
        if (membership_is_cluster(c->members))
                background_task_schedule(c, &publish_running_background_task, START_USEC);
}

static int on_opened(sd_event_source *source, const struct inotify_event *event, void *core)
{
        (void) source, (void) event;
        background_task_schedule(core, &publish_running_background_task, START_USEC);
        return 0;
}

/* Renews the watch on QEMU's program, which an upgrade replaces. If that fails, the periodic checks remain. */
static void watch_qemu(Core *c)
{
        AUTO(freep) char *path = NULL;
        sd_event_source *watch = NULL;
        struct utsname host;

        if (uname(&host) == 0) {
                path = xasprintf("%s/usr/bin/qemu-system-%s", c->paths.root, host.machine);

                (void) sd_event_add_inotify(c->event, &watch, path, IN_OPEN, on_opened, c);
        }
        (void) sd_event_source_disable_unref(guest_domain_module_state(c)->running_publisher->watch);
        guest_domain_module_state(c)->running_publisher->watch = watch;
}

/* --- publishing the shared volumes that are in use without a lease */

static bool is_shared(const Core *c, const DiskRef *n)
{
        for (size_t i = 0; n->volid && i < c->config->n_storages; i++) {
                const StorageConfig *s = c->config->storages[i];

                if (s->is_shared && volid_is_on(n->volid, s->id))
                        return true;
        }
        return n->aliases.n > 0;
}

/* Returns 1 if this node has the volume's lease, and then notes the lease in `leased` for the next periodic check. */
static int has_lease(Job *j, const Guest *g, const DiskRef *n, StrList *leased, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(freep) char *key = NULL;
        GuestVolumeState state = { 0 };

        key = xasprintf("%ju %s", (uintmax_t) g->pid, n->volid);
        state.is_held = sorted_has(&guest_domain_module_state(job_get_core(j))->running_publisher->leased, key);
        if (!state.is_held && job_guest_volume_state(j, n->volid, &state, &ignored) < 0)
                return job_check_stop(j, err);
        /* A lease from before a reboot does not count, because other nodes take the reboot as proof that it is unused.
         */
        if (!state.is_held || state.is_from_earlier_boot)
                return 0;
        strlist_append(leased, key);
        return 1;
}

/*
 * Adds the guest's shared volumes that have no lease to `rows`, for publishing. Volumes with a lease are already
 * protected and are left out, so an ordinary start of a guest causes no write.
 */
static int add_row(Job *j, const Guest *g, json_object *rows, StrList *leased, struct storaged_error *err)
{
        AUTO_JSON *row = JSON_OBJECT(J_STRING("id", g->id), J_STRING("name", g->name), J_STRING("uuid", g->uuid),
                                     J_STRING("owner", g->owner == GUEST_NONE ? guest_owners[GUEST_NONE].name : NULL));

        GUEST_EACH_DISK_REF (n, g) {
                const DiskRef kept = { n->role,
                                       n->slot,
                                       NULL,
                                       n->volid,
                                       n->aliases,
                                       .is_drive = n->is_drive,
                                       .is_configured = true,
                                       .is_written = n->is_written,
                                       .is_readonly = n->is_readonly,
                                       .is_cdrom = n->is_cdrom,
                                       .is_shareable = n->is_shareable };
                int r;

                if ((g->owner != GUEST_NONE && !disk_ref_is_in_use(g, n)) || !is_shared(job_get_core(j), n))
                        continue;
                r = TRY(has_lease(j, g, n, leased, err));
                if (r == 0)
                        json_array_append(json_ensure(row, "needs", json_array), disk_ref_to_json(g, &kept));
        }
        if (json_get(row, "needs"))
                json_array_append(rows, TAKE(row));
        return 0;
}

static int add_rows(Job *j, Inventory *v, json_object *rows, StrList *followed, struct storaged_error *err)
{
        RunningPublisher *p = guest_domain_module_state(job_get_core(j))->running_publisher;
        AUTO(strlist_deinit) StrList leased = STRLIST_INIT;
        const bool is_due = p->follow_usec > 0 && now_usec() >= p->follow_usec;
        const size_t n_followed = followed->n;
        bool lacks_leases = false;
        int r = 0;

        INVENTORY_EACH (g, v) {
                size_t n_rows = json_count_rows(rows);

                if (r >= 0)
                        r = add_row(j, g, rows, &leased, err);
                if (r >= 0 && json_count_rows(rows) > n_rows)
                        lacks_leases |= (r = job_follow_guest(j, g, is_due ? followed : NULL, err)) > 0;
        }
        strlist_deinit(&p->leased);
        strlist_sort(&leased);
        p->leased = leased;
        leased = STRLIST_INIT;
        if (!lacks_leases)
                p->follow_usec = 0;
        /* The next check removes the newly leased volumes from the published record. */
        else if (followed->n > n_followed)
                p->follow_usec = now_usec();
        else if (is_due || p->follow_usec == 0)
                p->follow_usec = now_usec() + (is_due ? 3 : 1) * FOLLOW_USEC;
        if (r < 0)
                return r;
        return 0;
}

static int write_record(Job *j, bool has_guests, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList followed = STRLIST_INIT;
        AUTO(inventory_deinit) Inventory v = { 0 };
        AUTO_JSON *record = json_empty_object(), *old = NULL;
        json_object *rows = json_ensure(record, "guests", json_array);
        Core *c = job_get_core(j);
        char boot[BOOT_ID_SIZE] = "";

        (void) boot_id_read(boot); /* a record without a boot id is never trusted */
        JSON_SET(record, J_STRING("boot", boot));
        if (has_guests)
                TRY(job_inventory_here(j, &(InventoryQuery) { INVENTORY_PROCESSES, .with_others = true }, &v, err));
        TRY(job_record_read(j, &running_record_kind, c->node, &old, err));
        if (json_get(old, "followed"))
                inventory_index_build(&v);
        TRY(job_follow_ends(j, &v, json_get(old, "followed"), &followed, err));
        inventory_index_drop(&v);
        TRY(add_rows(j, &v, rows, &followed, err));
        sorted_make_unique(&followed);
        VEC_EACH (volid, &followed)
                json_array_append(json_checked(json_ensure(record, "followed", json_array)), json_string(*volid));
        if (old)
                json_object_object_del(old, "version");
        return json_object_equal(record, old) ? 0
                                              : job_record_write(j, &running_record_kind, c->node, record, NULL, err);
}

static int take_fingerprint(Job *j, RunningPublisher *p, Fingerprint *s, struct storaged_error *err)
{
        s->wants_others = !p->others || now_usec() >= p->others_usec + IDLE_USEC;
        TRY(job_thread(j, "looking for guests", make_fingerprint, s, err));
        if (s->wants_others) {
                p->others_usec = now_usec();
                str_assign(&p->others, s->others.data ?: "");
        }
        strbuf_adds(&s->text, p->others);
        return strbuf_error(&s->text) < 0 ? error_oom(err) : 0;
}

static int publish(Job *j, void *data, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        Core *c = job_get_core(j);
        AUTO(fingerprint_deinit) Fingerprint s = { c->paths.root, STRBUF_INIT, STRBUF_INIT };
        RunningPublisher *p;
        int r;

        (void) data;
        if (!membership_is_quorate(c->members) || c->is_config_unknown)
                return 0;
        p = guest_domain_module_state(c)->running_publisher =
                guest_domain_module_state(c)->running_publisher ?: xcalloc(1, sizeof(*p));
        if (!p)
                return error_oom(err);
        watch_qemu(c);
        if (p->needs_full_check) {
                free(TAKE(p->published));
                free(TAKE(p->others));
                strlist_deinit(&p->leased);
                p->needs_full_check = false;
        }
        r = take_fingerprint(j, p, &s, err);
        const bool are_leases_due = p->follow_usec > 0 && now_usec() >= p->follow_usec;
        if (r >= 0 && (!str_eq(p->published, s.text.data ?: "") || are_leases_due)) {
                r = write_record(j, s.text.len > 0, err);
                background_task_schedule(c, &definitions_background_task,
                                         BUSY_USEC); /* an image may have been made or rebased for this start */
        }
        free(p->published);
        p->published = r < 0 ? NULL : xstrdup(s.text.data ?: "");
        if (r >= 0)
                background_task_schedule(c, &publish_running_background_task,
                                         s.text.len > strlen(p->others) ? BUSY_USEC : IDLE_USEC);
        /* Remove the published record after a failure, so that other nodes don't rely on outdated data. */
        else if (r != -ECANCELED)
                (void) job_record_remove(j, &running_record_kind, c->node, NULL, &ignored);
        return r;
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        (void) e;
        if (c->is_stopping || !membership_is_cluster(c->members))
                return;
        if (guest_domain_module_state(c)->running_publisher)
                guest_domain_module_state(c)->running_publisher->needs_full_check = true;
        background_task_schedule(c, &publish_running_background_task, 0);
}

const BackgroundTask publish_running_background_task = {
        .name = "publish",
        .id = "running guests",
        .wake_on = WAKE_ON_READY | WAKE_ON_MEMBERS | WAKE_ON_CONFIG,
        .on_event = on_event,
        .run = publish,
        .retry_first_usec = 2 * USEC_PER_SEC,
        .retry_max_usec = IDLE_USEC,
        .failure = "can't publish the volumes of running guests",
};
