/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Extends a thin volume for the duration of an operation such as a copy, and shrinks it afterwards. A record of the
 * temporary extension is written before the volume is extended, and removed after it has shrunk again.
 *
 * Shrinking is safe only while nothing writes to the volume. So it happens while the volume is closed, and under the
 * storage's lock, which keeps other nodes from activating the volume. The plugin deals with a program that opens the
 * device meanwhile.
 *
 * If a guest runs on the volume, the guest is paused, but only while its device is shortened. storaged holds QEMU's
 * monitor meanwhile, so that nobody can resume the guest. The logical volume is reduced afterwards.
 */
#include "modules/thin/temp-extension.h"

#include <inttypes.h>
#include <sys/param.h>

#include "base/alloc.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/try.h"
#include "core/job/background-task.h"
#include "core/job/record.h"
#include "core/storage/call-lock.h"
#include "core/storage/storage.h"
#include "core/volume/access.h"
#include "core/volume/lock.h"
#include "core/volume/state.h"
#include "core/volume/volume.h"
#include "modules/guest/agent.h"
#include "modules/guest-control/control.h"
#include "modules/guest/inventory.h"
#include "modules/guest-domain/switch.h"
#include "modules/thin/extend.h"
#include "modules/thin/module-state.h"
#include "modules/thin/record-kinds.h"
#include "modules/thin/thin.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/volname.h"

/*
 * How long to wait for the storage's lock while holding a guest's lock. The wait is short, because Proxmox VE waits
 * only 10 s for a guest's lock.
 */
#define WAIT_UNDER_GUEST_LOCK_USEC USEC_PER_SEC

typedef struct TempExtension {
        Job *job;
        const char *volid, *volname;
        char storage[STORAGE_ID_MAX];
        bool ignores_activator; /* the process that has activated the volume may still run */
        bool is_of_daemon;      /* the client is a daemon, whose process does not end with its copy */
        /*
         * Only surplus space is being returned. Nothing was extended, so the record only notes that the guest is
         * paused.
         */
        bool is_surplus;
        bool is_lead; /* the watcher has made the extension: the lead of a fast guest, or the loan to another writer */
        uint64_t cut; /* where to cut surplus space; see thin_get_cut() */
        ClusterLock *lock;
        VolumeRecords *records;
        Worker *worker;
        Inventory guests;
        const Guest *guest; /* the guest that runs on the volume; or NULL */
        QmpHold monitor;
        GuestControl control;
        struct storaged_error *err;
} TempExtension;

static void temp_extension_deinit(TempExtension *l)
{
        guest_control_deinit(&l->control);
        qmp_hold_deinit(&l->monitor);
        (void) worker_free(l->worker);
        (void) cluster_lock_release(l->lock);
        free(l->records);
        inventory_deinit(&l->guests);
}

static int temp_extension_init(TempExtension *l, Job *j, const char *volid, struct storaged_error *err)
{
        *l = (TempExtension) { .job = j, .volid = volid, .err = err };
        return volid ? volid_split(volid, l->storage, &l->volname, err) : error_oom(err);
}

/* Writes the record of the temporary extension. `paused` is a guest that is about to be paused, or NULL. */
static int save(TempExtension *l, const Guest *paused)
{
        AUTO_JSON *record = json_empty_object();

        JSON_SET(record, J_STRING("volume", l->volid), J_BOOL01("daemon", l->is_of_daemon),
                 J_BOOL01("surplus", l->is_surplus), J_IF(l->is_lead, J_BOOL01("lead", true)),
                 J_STRING("paused", paused ? paused->started : NULL));
        return job_record_write(l->job, &temp_extension_record_kind, l->volid, record, NULL, l->err);
}

/*
 * Checks the volume's lease. Returns -ESTALE if another node holds the volume now, and -EAGAIN if another operation on
 * it is in progress.
 */
static int check_lease(TempExtension *l)
{
        const char *here = job_get_core(l->job)->node;

        free(TAKE(l->records));
        TRY(job_read_records(l->job, l->volid, &l->records, l->err));
        if (l->records->is_shared_disk || volume_access_next(l->records, &(VolumeAccess) { TO_GROW, here }, NULL) < 0)
                return error_set(l->err, -ESTALE, "volume '%s' may be in use on another node", l->volid);
        if (volume_access_next(l->records, &(VolumeAccess) { TO_CHANGE, here }, NULL) < 0 ||
            (!l->ignores_activator && volume_find_activator(l->records, here)))
                return error_set(l->err, -EAGAIN, "volume '%s' is part of a running task", l->volid);
        return 0;
}

/* Waits until the storage's LUNs answer. The wait lasts as long as the LUNs hang, so the caller must hold no lock. */
static int await_luns(TempExtension *l)
{
        return job_thin_await(l->job, &(ThinCall) { &l->worker, l->storage }, l->err);
}

static int lock_storage(TempExtension *l, uint64_t wait_usec)
{
        return job_lock_volume(l->job, l->volid, LOCK_FOR_GUEST, wait_usec, &l->lock, l->err);
}

static int lock(TempExtension *l)
{
        TRY(await_luns(l));
        TRY(lock_storage(l, LOCK_WAIT_USEC));
        return check_lease(l);
}

static int act(TempExtension *l, const char *name, const char *key, const char *value, json_object **ret)
{
        Core *c = job_get_core(l->job);
        const ThinCall call = { .worker = &l->worker, .storage = l->storage };
        const JobAction action = { .action = name, .args = { { "volume", l->volname }, { key, value } } };
        int r = job_thin_act(l->job, &call, &action, l->lock, ret, l->err);

        storage_touch(c, l->storage);
        if (r >= 0) /* the watcher has to learn the new size */
                background_tasks_notify(c, &(BackgroundEvent) { WAKE_ON_VOLUME, .storage = l->storage,
                                                                .action = "resize", .volname = l->volname });
        return r;
}

/* --- shrinking a volume while its guest runs */

static bool is_libvirt(const TempExtension *l)
{
        return l->guest && l->guest->owner == GUEST_LIBVIRT;
}

static int find_guest(TempExtension *l)
{
        const InventoryQuery query = { .depth = INVENTORY_VISIBLE, .volid = l->volid };
        int r = job_inventory_here(l->job, &query, &l->guests, l->err);

        l->guest = inventory_find_user(&l->guests, l->volid, NULL);
        l->control = (GuestControl) { l->guest, PAUSE_TEMP_EXTENSION, is_libvirt(l) ? NULL : &l->monitor };
        return r;
}

static int ask(TempExtension *l, const char *command, json_object **ret)
{
        return job_qmp(l->job, &l->monitor, l->guest, command, NULL, ret, l->err);
}

static int ask_libvirt(TempExtension *l, const DiskRef *drive, const char *op, json_object **ret)
{
        return job_guest_agent(
                l->job, l->guest, NULL, op,
                JSON_OBJECT(J_STRING("disk", drive->slot), J_STRING("volname", volid_get_file_name(l->volname))), ret,
                l->err);
}

/* Fails with -EAGAIN if QEMU has block jobs or exports, which write even while the guest is paused. */
static int check_only_guest_writes(TempExtension *l, const DiskRef *drive)
{
        AUTO_JSON *jobs = NULL, *exports = NULL;
        if (is_libvirt(l)) {
                TRY(ask_libvirt(l, drive, "stack-check", NULL));
        } else {
                TRY(ask(l, "query-jobs", &jobs));
                TRY(ask(l, "query-block-exports", &exports));
        }
        if (TRY(job_guest_get_state(l->job, &l->control, l->err)) != RUN_RUNNING)
                return -EAGAIN;
        return json_count_rows(jobs) + json_count_rows(exports) == 0 ? 0 : -EAGAIN;
}

/*
 * Asks libvirt how far the guest has written. Fails with -EAGAIN if libvirt does not know, or a backup script has just
 * added an overlay.
 */
static int read_written_of_libvirt(TempExtension *l, const DiskRef *drive, uint64_t *ret)
{
        AUTO_JSON *stack = NULL;
        int r = ask_libvirt(l, drive, "stack-show", &stack);
        const char *top = json_object_get_string(json_get_row(json_get(stack, "layers"), 0));

        *ret = json_get_uint(stack, "written", 0);
        if (r >= 0 && (*ret == 0 || !str_eq(top, drive->path)))
                return error_set(l->err, -EAGAIN, "libvirt does not say how far the guest has written");
        return r;
}

static int read_written_of_qemu(TempExtension *l, const DiskRef *drive, uint64_t *ret)
{
        AUTO_JSON *stats = NULL;
        int r = ask(l, "query-blockstats", &stats);
        json_object *node = json_get(json_find_row(stats, "node-name", drive->node_name), "parent"), *highest;

        while (json_get(node, "parent"))
                node = json_get(node, "parent");
        highest = json_get(json_get(node, "stats"), "wr_highest_offset");
        if (r >= 0 && !highest)
                return error_set(l->err, -EIO, "QEMU does not say how far it has written");
        *ret = json_object_get_uint64(highest);
        return r;
}

static int read_written(TempExtension *l, const DiskRef *drive, uint64_t *ret)
{
        return (is_libvirt(l) ? read_written_of_libvirt : read_written_of_qemu)(l, drive, ret);
}

/*
 * Shortens the paused guest's device, but never below what QEMU says it has written. Pausing flushes the image's
 * tables, but does not report a failed flush.
 */
static int trim_paused(TempExtension *l, const DiskRef *drive)
{
        uint64_t written = 0, later = 0;
        char offset[24];
        TRY(read_written(l, drive, &written));
        (void) fault_point("loan.paused");
        (void) snprintf(offset, sizeof(offset), "%" PRIu64, MAX(written, l->cut));
        TRY(act(l, "thin-trim", "paused-at", offset, NULL));
        TRY(read_written(l, drive, &later));
        /*
         * Fail if the guest has written meanwhile, because libvirt or a second monitor has resumed it. The thin disk
         * watcher (watch.c) then restores the device's size.
         */
        return later == written ? 0 : error_set(l->err, -EIO, "somebody has resumed its guest meanwhile");
}

static int resume(TempExtension *l)
{
        int r = job_guest_resume(l->job, &l->control, l->err);
        qmp_hold_deinit(&l->monitor);
        return r < 0 && r != -ESRCH && r != -EALREADY ? r : save(l, NULL);
}

static int trim_running(TempExtension *l, const DiskRef *drive)
{
        uint64_t begun = now_usec();
        bool has_failed;
        int r;

        TRY(job_guest_await_turn(l->job, &l->control, l->err));
        TRY(check_only_guest_writes(l, drive));
        TRY(save(l, l->guest));
        r = job_guest_pause(l->job, &l->control, NULL, NULL, l->err);
        if (r == 0)
                r = trim_paused(l, drive);
        has_failed = r < 0;
        r = resume(l);
        if (r >= 0 && has_failed)
                r = -EIO;
        log_info("guest %s was paused for %" PRIu64 " ms to return the unused room of '%s'", l->guest->id,
                 (uint64_t) ((now_usec() - begun) / USEC_PER_MSEC), l->volid);
        if (r != 0)
                return r;
        return act(l, "thin-trim", "resumed", "1", NULL);
}

/* --- ending a temporary extension */

/*
 * Takes the guest's lock, and fails with -EAGAIN if its configuration has a `lock:` line. Such a line means that a
 * Proxmox VE task is working on the guest. That task waits only 5 s for QEMU's monitor, so storaged must not occupy the
 * monitor now.
 */
static int lock_guest(TempExtension *l, const Guest *owner, int *ret_fd)
{
        AUTO(inventory_deinit) Inventory configs = { 0 };
        int r = job_guest_lock(l->job, owner, ret_fd, l->err);

        if (r >= 0 && l->guest && owner->vmid > 0)
                r = job_inventory_of_configs(l->job, l->volid, &configs, l->err);
        INVENTORY_EACH (g, &configs)
                if (g->vmid == owner->vmid && g->lock)
                        return -EAGAIN;
        return r;
}

/*
 * Takes the guest's lock, which prevents a hot plug, and then the storage's lock, in the same order as Proxmox VE.
 * Returns -EAGAIN if the storage's lock is busy. The caller then releases the guest's lock, and its background task
 * tries again later.
 */
static int lock_with_guest(TempExtension *l, const Guest *owner, int *ret_fd)
{
        int r;

        TRY(await_luns(l));
        TRY(lock_guest(l, owner, ret_fd));
        r = lock_storage(l, WAIT_UNDER_GUEST_LOCK_USEC);
        if (r == -ETIMEDOUT)
                return -EAGAIN;
        if (r < 0)
                return r;
        return check_lease(l);
}

static int trim(TempExtension *l)
{
        const DiskRef *drive = l->guest ? guest_find_drive(l->guest, l->volid) : NULL;
        AUTO(closep) int config_lock = -EBADF;
        int r;

        const bool can_pause = drive && drive->node_name && !l->guest->lock && !is_libvirt(l);

        if (l->guest && !can_pause)
                return -EAGAIN;
        if (l->guest)
                TRY(lock_with_guest(l, l->guest, &config_lock));
        else
                TRY(lock(l));
        r = act(l, "thin-trim", "checked", l->is_lead ? "1" : NULL, NULL);
        return r == -EBUSY && drive ? trim_running(l, drive) : r;
}

/*
 * Removes the record of the temporary extension, or asks for a retry, according to the result `r`. -EIO is not retried,
 * because either the image is damaged, or each attempt would pause its guest.
 */
static int conclude(TempExtension *l, int r)
{
        AUTO_JSON *record = NULL;

        if (r == -EAGAIN || r == -EBUSY)
                return BACKGROUND_E_AGAIN;
        if (r == -ESTALE || r == -EIO)
                log_warning("volume '%s' keeps its unused room until `pvesm reclaim`: %s", l->volid, l->err->text);
        else if (r < 0 && r != -ENOENT)
                return r;
        TRY(job_record_read(l->job, &temp_extension_record_kind, l->volid, &record, l->err));
        if (json_get(record, "paused"))
                return BACKGROUND_E_AGAIN;
        return job_record_remove(l->job, &temp_extension_record_kind, l->volid, NULL, l->err);
}

/*
 * Returns true if a copy to the volume may still be running although it has no process of its own: a copy inside
 * pvedaemon, or into an incoming guest.
 */
static bool is_being_filled(const TempExtension *l)
{
        if (l->guest)
                return str_eq(l->guest->state, "inmigrate");
        return l->is_of_daemon && !l->ignores_activator && !volume_is_free(l->records);
}

/*
 * Returns the lead or loan of a disk that is closed. While a guest runs on the disk, that is up to the watcher of the
 * guest's node, whether this node or another.
 */
static int collect_lead(TempExtension *l)
{
        int r;

        if (thin_has_used_lead(job_get_core(l->job), l->storage, l->volname))
                return job_record_remove(l->job, &temp_extension_record_kind, l->volid, NULL, l->err);
        l->is_lead = l->ignores_activator = true;
        r = check_lease(l);
        if (r >= 0)
                r = find_guest(l);
        if (r >= 0)
                r = l->guest ? -EAGAIN : trim(l);
        return conclude(l, r == -ESTALE ? 0 : r);
}

static int collect(Job *j, json_object *record, struct storaged_error *err)
{
        const char *paused = json_get_string(record, "paused");
        AUTO(temp_extension_deinit) TempExtension l;
        int r = TRY(temp_extension_init(&l, j, json_get_string(record, "volume"), err));

        const enum thin_writing writing = thin_get_writing(job_get_core(j), l.storage, l.volname);
        if (writing == THIN_WRITER_OPEN && !paused)
                return BACKGROUND_E_AGAIN;
        if (json_get_bool(record, "lead", false))
                return collect_lead(&l);
        l.ignores_activator = writing == THIN_WRITER_CLOSED;
        l.is_of_daemon = json_get_bool(record, "daemon", false);
        l.is_surplus = json_get_bool(record, "surplus", false);
        if (!paused)
                r = check_lease(&l);
        if (r >= 0)
                r = find_guest(&l);
        if (r >= 0 && !paused && is_being_filled(&l))
                r = -EAGAIN;
        if (r >= 0 && paused)
                r = l.guest && str_eq(l.guest->started, paused) ? resume(&l) : save(&l, NULL);
        return conclude(&l, r < 0 || l.is_surplus ? r : trim(&l));
}

/* Tells the watcher which volumes a task fills. Inside a guest's process, it could not tell that by itself. */
static void note_task_loans(Core *c, const RecordList *temp_extensions)
{
        StrList *loans = &thin_module_state(c)->task_loans;

        strlist_deinit(loans);
        VEC_EACH (e, temp_extensions)
                if (!json_get_bool(e->data, "lead", false) && !json_get_bool(e->data, "surplus", false))
                        strlist_append(loans, json_get_string(e->data, "volume"));
}

static int collect_all(Job *j, void *data, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList temp_extensions = { 0 };
        int result = job_record_list(j, &temp_extension_record_kind, &temp_extensions, err);

        (void) data;
        if (result >= 0)
                note_task_loans(job_get_core(j), &temp_extensions);
        VEC_EACH (temp_extension, &temp_extensions) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                int r = collect(j, temp_extension->data, &why);

                if (r != 0 && result >= 0)
                        result = r < 0 ? error_quote(err, r, &why, "%s", why.text) : r;
        }
        return result;
}

void temp_extension_return_soon(Core *c)
{
        background_task_reset_pause(c, &temp_extension_background_task);
        background_task_schedule(c, &temp_extension_background_task, temp_extension_background_task.retry_first_usec);
}

/* --- returning the surplus space of a disk that its guest has trimmed, or whose guest has slowed down */

typedef struct Surplus {
        char *volid;
        ThinPace pace;
} Surplus;

static void surplus_free(void *data)
{
        free(((Surplus *) data)->volid);
        free(data);
}

int job_temp_extension_is_for_task(Job *j, const char *volid, struct storaged_error *err)
{
        AUTO_JSON *record = NULL;

        TRY(job_record_read(j, &temp_extension_record_kind, volid, &record, err));
        return record && !json_get_bool(record, "lead", false);
}

/* Fails with -EAGAIN if the volume has a temporary extension other than a lead. Returns 1 if it has a lead. */
static int check_no_record(TempExtension *l)
{
        AUTO_JSON *record = NULL;

        TRY(job_record_read(l->job, &temp_extension_record_kind, l->volid, &record, l->err));
        if (record && !json_get_bool(record, "lead", false))
                return error_set(l->err, -EAGAIN, "volume '%s' has a temporary extension", l->volid);
        return record != NULL;
}

int job_temp_extension_note_lead(Job *j, const char *storage, const char *volname, struct storaged_error *err)
{
        const BackgroundTask *task = &temp_extension_background_task;
        AUTO(freep) char *volid = xasprintf("%s:%s", storage, volname);
        AUTO(temp_extension_deinit) TempExtension l;

        TRY(temp_extension_init(&l, j, volid, err));
        l.is_lead = true;
        if (TRY(check_no_record(&l)) == 0)
                TRY(save(&l, NULL));
        background_task_schedule(job_get_core(j), task, task->retry_max_usec);
        return 0;
}

/*
 * Finds the offset at which to shrink the volume. The image is measured again, because the figures from watch.c may be
 * outdated, or belong to a layer that has since become a snapshot.
 */
static int find_cut(TempExtension *l, const DiskRef *drive, const ThinPace *pace)
{
        AUTO_JSON *image = NULL;
        ThinFill fill = { 0 };
        TRY(job_thin_ask(l->job, &(ThinCall) { &l->worker, l->storage, l->volname }, "thin-measure", &image, l->err));
        TRY(job_guest_await_turn(l->job, &l->control, l->err));
        TRY(read_written(l, drive, &fill.highest));
        fill.size = json_get_uint(image, "size", 0);
        l->cut = thin_get_cut(&fill, pace, json_get_uint(image, "end", 0));
        return 0;
}

/* Returns whether the disk is still thin, and not being inflated. Nothing would undo the cut of any other disk. */
static int may_shrink(TempExtension *l)
{
        AUTO_JSON *list = NULL;
        json_object *disk;

        TRY(job_thin_ask(l->job, &(ThinCall) { &l->worker, l->storage }, THIN_ACTION_LIST, &list, l->err));
        disk = json_find_row(json_get(list, "disks"), "volume", volid_get_file_name(l->volname));
        return disk && !json_get_bool(disk, "inflating", false);
}

static int trim_surplus(TempExtension *l, const ThinPace *pace)
{
        Core *c = job_get_core(l->job);
        AUTO(closep) int config_lock = -EBADF;
        const DiskRef *drive;
        const bool has_lead = TRY(check_no_record(l));
        int r;

        TRY(check_lease(l));
        TRY(find_guest(l));
        drive = guest_find_drive(l->guest, l->volid);
        /* A lead is returned only once, so that has to wait until the overlay of a backup has been merged. */
        if (!drive && has_lead)
                return -EAGAIN;
        if (!drive)
                return 0; /* the disk is checked for surplus space again when a guest next starts on it */
        if (l->guest->lock || !str_eq(l->guest->state ?: "running", "running") ||
            !(is_libvirt(l) ? drive->slot : drive->node_name))
                return -EAGAIN;
        TRY(lock_with_guest(l, l->guest, &config_lock));
        TRY(check_no_record(l));
        TRY(find_cut(l, drive, pace));
        if (l->cut == 0 || !TRY(may_shrink(l)))
                return 0;
        r = trim_running(l, drive);
        /*
         * Wake the background task, which removes the temporary extension's record, and resumes the guest if that has
         * failed here.
         */
        background_task_schedule(c, &temp_extension_background_task, 0);
        if (r < 0 && r != -EAGAIN && r != -EBUSY) { /* no retry, since each attempt would pause the guest */
                log_warning("volume '%s' keeps its unused room until `pvesm reclaim`: %s", l->volid, l->err->text);
                return 0;
        }
        return r;
}

static int return_surplus(Job *j, void *data, struct storaged_error *err)
{
        const Surplus *s = data;
        AUTO(temp_extension_deinit) TempExtension l;
        int r = temp_extension_init(&l, j, s->volid, err);

        l.is_surplus = true;
        if (r == 0)
                r = trim_surplus(&l, &s->pace);
        return r >= 0 || r == -ESTALE || r == -ENOENT ? 0 : BACKGROUND_E_AGAIN;
}

static const BackgroundTask surplus_background_task = {
        .name = "reduce",
        .run = return_surplus,
        .free_data = surplus_free,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 600 * USEC_PER_SEC,
};

void temp_extension_return_surplus(Core *c, const char *storage, const char *volname, const ThinPace *pace)
{
        Surplus *s = xcalloc(1, sizeof(*s));

        *s = (Surplus) { xasprintf("%s:%s", storage, volname), *pace };
        if (background_task_has(c, &surplus_background_task, s->volid))
                surplus_free(s);
        else
                (void) background_task_add(c, &surplus_background_task, s->volid, s);
}

/*
 * --- the spare space of a snapshot that Proxmox VE has taken of a running guest
 *
 * QEMU keeps the snapshot's device open for writing, so only QEMU knows that the image is read-only. That changes only
 * for a merge, before which Proxmox VE locks the guest and waits for the storage's lock.
 */

static bool is_only_read(json_object *nodes, json_object *stats, const char *path)
{
        bool is_open = false;

        JSON_EACH (node, nodes) {
                json_object *row = json_find_row(stats, "node-name", json_get_string(node, "node-name") ?: "");
                const char *below = json_get_string(json_get(row, "parent"), "node-name");

                if (!below || !str_eq(json_get_string(json_find_row(nodes, "node-name", below), "file"), path))
                        continue;
                if (!json_get_bool(node, "ro", false))
                        return false;
                is_open = true;
        }
        return is_open;
}

static int ask_with(TempExtension *l, const char *command, const char *flag, json_object **ret)
{
        AUTO_JSON *args = JSON_OBJECT(J_BOOLEAN(flag, true));

        return job_qmp(l->job, NULL, l->guest, command, args, ret, l->err);
}

/* Finds the guest by its configuration, since in the middle of a snapshot the guest does not have the volume open. */
static int find_unlocked_guest(TempExtension *l)
{
        const InventoryQuery query = { .depth = INVENTORY_VISIBLE, .volid = l->volid, .part = INVENTORY_UNDER_LOCK };
        int r;

        inventory_deinit(&l->guests);
        r = job_inventory_here(l->job, &query, &l->guests, l->err);
        l->guest = inventory_find_configured(&l->guests, l->volid, NULL);
        if (r >= 0 && (!l->guest || l->guest->owner != GUEST_PVE))
                return -ENOENT;
        if (r < 0)
                return r;
        if (l->guest->lock)
                return -EAGAIN;
        return l->guest->is_running ? 0 : -ENOENT;
}

static int trim_if_only_read(TempExtension *l, const char *snapshot)
{
        AUTO_JSON *place = NULL, *nodes = NULL, *stats = NULL;

        TRY(find_unlocked_guest(l));
        TRY(job_volume_by_id(l->job, (VolumeCall) { VOLUME_PATH }, l->volid,
                             JSON_OBJECT(J_STRING("snapshot", snapshot)), &place, l->err));
        TRY(lock(l));
        TRY(find_unlocked_guest(l));
        TRY(ask_with(l, "query-named-block-nodes", "flat", &nodes));
        TRY(ask_with(l, "query-blockstats", "query-nodes", &stats));
        if (!is_only_read(nodes, stats, json_get_string(place, "path") ?: ""))
                return 0;
        return act(l, "thin-trim", "snapshot", snapshot, NULL);
}

/* Reduces the snapshot `id`, which is VOLUME@SNAPSHOT. After a failure, the guest's next start returns the space. */
static int trim_snapshot(Job *j, void *id, struct storaged_error *err)
{
        const char *snapshot = strrchr(id, '@') + 1;
        AUTO(freep) char *volid = xstrndup(id, (size_t) (snapshot - 1 - (char *) id));
        AUTO(temp_extension_deinit) TempExtension l;
        int r = temp_extension_init(&l, j, volid, err);

        if (r == 0)
                r = trim_if_only_read(&l, snapshot);
        if (r == -EAGAIN || r == -EBUSY || r == -ETIMEDOUT)
                return BACKGROUND_E_AGAIN;
        if (r < 0 && err->code < 0)
                log_info("snapshot '%s' keeps its spare room until its guest's next start: %s", (char *) id, err->text);
        return 0;
}

static const BackgroundTask snapshot_trim_background_task = {
        .name = "reduce-snapshot",
        .run = trim_snapshot,
        .free_data = free,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 60 * USEC_PER_SEC,
};

static void on_volume(Core *c, const BackgroundEvent *e)
{
        const StorageConfig *s = c->config ? config_find(c->config, e->storage) : NULL;
        char *id = NULL;

        const bool is_snapshot_step = str_eq(e->action, "step_chain") && e->snapshot;
        const bool can_trim = s && s->type && type_find_action(s->type, "thin-trim");

        if (!is_snapshot_step || !can_trim || !inventory_has_file(c, GUEST_QM))
                return;
        id = xasprintf("%s:%s@%s", e->storage, e->volname, e->snapshot);
        if (background_task_has(c, &snapshot_trim_background_task, id))
                free(id);
        else
                (void) background_task_add(c, &snapshot_trim_background_task, id, id);
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        if (e->trigger == WAKE_ON_VOLUME)
                on_volume(c, e);
        else if (record_list_names(&c->paths, &temp_extension_record_kind, &names, NULL) < 0 || names.n > 0)
                background_task_schedule(c, &temp_extension_background_task, 0);
}

const BackgroundTask temp_extension_background_task = {
        .name = "return",
        .id = "room",
        .wake_on = WAKE_ON_START | WAKE_ON_VOLUME,
        .on_event = on_event,
        .run = collect_all,
        .retry_first_usec = USEC_PER_SEC / 2,
        .retry_max_usec = 10 * USEC_PER_SEC,
        .failure = "can't return the unused room of a thin disk",
};

/* --- handling the requests that begin and end a temporary extension */

static void describe(const TempExtension *l, json_object *answer, json_object **ret)
{
        uint64_t size = json_get_uint(answer, "size", 0);
        AUTO(freep) char *warning = NULL;

        if (json_get_uint(answer, "most", 0) < json_get_uint(answer, "wanted", 0))
                warning = xasprintf("storage '%s' can't hold '%s' at its full size: it can give it %" PRIu64
                                    " MiB, and this task fails if the storage fills up",
                                    l->storage, l->volname, json_get_uint(answer, "most", 0) >> 20);
        *ret = json_empty_object();
        JSON_SET(*ret, J_UINT("size", size), J_STRING("warning", warning));
}

static int open_request(TempExtension *l, Job *j, const char *volid, struct storaged_error *err)
{
        const StorageConfig *s =
                temp_extension_init(l, j, volid, err) < 0 ? NULL : core_find_usable(job_get_core(j), l->storage, err);

        l->ignores_activator = true;
        if (s && !type_find_action(s->type, "thin-lend"))
                return error_set(err, -EOPNOTSUPP, "storage '%s' has no thin disks", s->id);
        return s ? lock(l) : err->code;
}

int job_temp_extension_begin(Job *j, const char *volid, json_object **ret, struct storaged_error *err)
{
        AUTO(temp_extension_deinit) TempExtension l;
        AUTO_JSON *answer = NULL;
        Core *c = job_get_core(j);
        int r = open_request(&l, j, volid, err);

        if (r >= 0 && volume_is_free(l.records))
                return error_set_param(err, -EINVAL, "volume", "volume '%s' is not active: activate it first", l.volid);
        l.is_of_daemon = r >= 0 && !volume_find_activator(l.records, c->node);
        if (r == 0)
                r = save(&l, NULL);
        if (r == 0) {
                thin_expect_writer(c, l.storage, l.volname);
                r = act(&l, "thin-lend", NULL, NULL, &answer);
        }
        temp_extension_return_soon(c);
        if (r < 0)
                return r;
        describe(&l, answer, ret);
        return 0;
}

int job_temp_extension_end(Job *j, const char *volid, struct storaged_error *err)
{
        AUTO(temp_extension_deinit) TempExtension l;

        TRY(open_request(&l, j, volid, err));
        TRY(act(&l, "thin-trim", NULL, NULL, NULL));
        return job_record_remove(j, &temp_extension_record_kind, volid, NULL, err);
}
