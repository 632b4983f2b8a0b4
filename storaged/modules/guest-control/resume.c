/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Resumes guests that QEMU has paused after an I/O error.
 *
 * QEMU itself records the cause of such a pause: the guest's state is io-error, and the disk has an io-status.
 * Decisions are based on that information, not on a list of our own that could be lost or outdated. A guest that a user
 * has paused is therefore never resumed. If the storage still fails, QEMU pauses the guest again, and the guest sees no
 * error. The only pauses of our own that end here are those of outage.h.
 */
#include "modules/guest-control/resume.h"

#include <sys/param.h>
#include <sys/sysmacros.h>

#include "base/alloc.h"
#include "base/fault.h"
#include "base/fs.h"
#include "base/log.h"
#include "base/macro.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/traits.h"
#include "core/storage/consent.h"
#include "core/volume/state.h"
#include "host/guest-process.h"
#include "modules/guest/agent.h"
#include "modules/guest-control/control.h"
#include "modules/guest/inventory.h"
#include "modules/guest-control/large-files.h"
#include "modules/guest-control/lost-locks.h"
#include "modules/guest-control/module-state.h"
#include "modules/guest-control/outage.h"
#include "modules/guest-control/pauses.h"
#include "modules/guest-control/policy.h"
#include "modules/guest/survey.h"
#include "modules/guest/volumes.h"
#include "modules/ha-state/gate.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define ENOUGH_FREE_BYTES \
        (UINT64_C(256) << 20) /* the free space that suffices for a resume; 1% of the storage also suffices */
#define SPACING_USEC USEC_PER_SEC
#define INTERVAL_USEC (30 * USEC_PER_SEC)
#define FRESH_USEC (10 * USEC_PER_SEC) /* reading the list of problems refreshes results that are older than this */

enum outcome { OUTCOME_WAITING, OUTCOME_READY, OUTCOME_RESUMED };

static const char *const outcomes[] = { "waiting", "ready", "resumed" };

typedef struct Paused {
        const Guest *guest;
        enum outcome outcome;
        struct storaged_error why; /* why the guest is waiting */
} Paused;

/* One pass over all guests of the node. */
typedef struct Round {
        enum resume_mode mode;
        bool only_flushes;  /* automatic resuming is off, so the paused guests' disks are only flushed */
        bool needs_consent; /* no command has asked for this pass, or has set the policy */
        ResumePolicy policy;
        const StrList *grown; /* the thin volumes that have free space again (job_resume_grown()); or NULL */
        Inventory guests;
        VEC(Paused) paused;
        VEC(ResumeStorage) storages;
} Round;

static void round_deinit(Round *round)
{
        policy_deinit(&round->policy);
        inventory_deinit(&round->guests);
        VEC_DEINIT(&round->paused);
        VEC_DEINIT(&round->storages);
}

/* --- checking whether a paused guest may be resumed */

int resume_check_storage(const ResumeStorage *s, const DiskRef *disk, struct storaged_error *err)
{
        if (s->state != STORAGE_ACTIVE)
                return error_set(err, -EAGAIN, MSG(STORAGE_IS_IN_STATE, "storage '%s' is %s"), s->id,
                                 storage_state_to_string(s->state));
        if (str_eq(disk->io_status, "nospace") && s->avail_bytes < ENOUGH_FREE_BYTES &&
            s->avail_bytes <= s->total_bytes / 100)
                return error_set(err, -ENOSPC, MSG(STORAGE_IS_FULL, "storage '%s' is full"), s->id);
        return 0;
}

static void on_refreshed(void *call)
{
        job_call_done(call, NULL, NULL);
}

/*
 * Checks that the disk's storage works again. Each storage is queried only once in a pass over the guests. Otherwise,
 * if a storage came back during the pass, guests late in the resume order would be resumed before earlier ones.
 */
static int check_storage(Job *j, Round *round, const char *id, const DiskRef *disk, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        const StorageStatus *status;
        const StorageConfig *s;
        ResumeStorage found;
        JobCall *call;

        VEC_EACH (known, &round->storages)
                if (str_eq(known->id, id))
                        return resume_check_storage(known, disk, err);
        s = core_find_usable(c, id, err);
        call = s ? job_call_new(j, err, "asking storage '%s'", id) : NULL;
        if (!call)
                return err->code;
        storage_refresh(c, s, on_refreshed, call);
        s = job_call_wait(call, NULL, NULL, NULL, err) < 0 ? NULL : core_find_usable(c, id, err);
        if (!s)
                return err->code;
        status = storage_get_status(c, s);
        found = (ResumeStorage) { "", status->state, status->avail_bytes, status->total_bytes };
        (void) snprintf(found.id, sizeof(found.id), "%s", id);
        VEC_APPEND(&round->storages, found);
        return resume_check_storage(&found, disk, err);
}

int job_guest_check_storages(Job *j, const Guest *g, struct storaged_error *err)
{
        AUTO(round_deinit) Round round = { 0 };
        char storage[STORAGE_ID_MAX];
        const char *volname;

        GUEST_EACH_DISK_REF (disk_ref, g)
                if (disk_ref->volid && disk_ref_is_current(disk_ref)) {
                        TRY(volid_split(disk_ref->volid, storage, &volname, err));
                        TRY(check_storage(j, &round, storage, disk_ref, err));
                }
        return 0;
}

/*
 * Checks that this node still owns the volume. While the guest was paused, another node may have taken the disk over
 * and written to it.
 */
static int check_owner(Job *j, const Guest *g, const char *volid, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        AUTO(freep) char *storage = xstrndup(volid, strcspn(volid, ":"));
        const StorageConfig *s = config_find(c->config, storage);
        AUTO(freep) VolumeRecords *v = NULL;

        if (!s || !s->is_shared || !membership_is_cluster(c->members))
                return 0;
        TRY(membership_check_quorum(c->members, err));
        TRY(job_read_records(j, volid, &v, err));
        /*
         * Wait until the migration is committed, because until then the guest may still be resumed on the source node.
         */
        if (volume_get_place(v, c->node) == HELD_ARRIVING && !guest_find_failed_disk(g))
                return error_set(
                        err, -EBUSY,
                        MSG(MIGRATION_NODE_NOT_COMMITTED_YET, "its migration to this node is not committed yet"));
        /*
         * A guest of Proxmox VE needs no lease here: if its configuration is still on this node, it has run on no
         * other.
         */
        return volume_access_next(v, &(VolumeAccess) { TO_RESUME, c->node, .needs_lease = g->owner != GUEST_PVE }, err);
}

static int check_grown(const Round *round, const DiskRef *disk, struct storaged_error *err)
{
        if (str_eq(disk->io_status, "nospace") && strlist_has(round->grown, volid_get_file_name(disk->volid)))
                return 0;
        return error_set(err, -EIO, MSG(DISK_FAILED_ANOTHER_REASON, "its disk %s has failed for another reason"),
                         disk->slot);
}

/*
 * Fails while the device of a thin disk is still too small. The flush that precedes a resume would then fail silently,
 * and if the disk grew right afterwards, the guest would continue without having been flushed. The code that grows thin
 * disks checks the size itself before it resumes a guest.
 */
static int check_device_size(Job *j, const Guest *g, const DiskRef *disk, struct storaged_error *err)
{
        AUTO_JSON *question = json_empty_object(), *answer = NULL;
        AUTO(freep) char *sectors = NULL;
        char device[GUEST_DEVICE_SIZE], path[64];
        uint64_t end;
        dev_t number;
        int r;

        if (!str_skip(disk->path ?: "", "/dev/") || !guest_process_name_device(disk->path, device))
                return 0;
        number = strtoull(device, NULL, 10);
        (void) snprintf(path, sizeof(path), "/sys/dev/block/%u:%u/size", major(number), minor(number));
        r = fs_read_file(path, 64, &sectors, NULL);
        if (r < 0)
                return error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), path, strerror(-r));
        if (!json_ensure(question, device, json_empty_object))
                return error_oom(err);
        r = job_guest_agent(j, g, NULL, "fill", TAKE(question), &answer, err);
        end = json_get_uint(json_get(json_get(answer, "disks"), device), "end", 0);
        if (end > strtoull(sectors, NULL, 10) * 512)
                return error_set(err, -ENOSPC,
                                 MSG(VOLUME_FULL_NOT_GROWN_YET, "volume '%s' is full, and has not grown yet"),
                                 disk->volid);
        return r;
}

/* Whether writes go straight to LUNs. They then need no free space on the storage, but on its array. */
static bool is_on_luns(const Core *c, const char *id)
{
        const StorageConfig *s = config_find(c->config, id);

        return storage_has_whole_luns(s) ||
               (storage_get_volume_group(s) && !storage_has_trait(s, STORAGED_TRAIT_ZEROES_ALLOCATE));
}

static int check_failed_disk(Job *j, Round *round, const Guest *g, const DiskRef *disk, const char *storage,
                             struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = round->grown ? check_grown(round, disk, &why) : check_storage(j, round, storage, disk, &why);
        const bool lacks_space = str_eq(disk->io_status, "nospace");
        const bool may_be_array = lacks_space && is_on_luns(job_get_core(j), storage);

        if (r < 0 && (r != -ENOSPC || !may_be_array))
                return error_quote(err, r, &why, "%s", why.text);
        if (!round->grown && lacks_space && check_device_size(j, g, disk, err) < 0)
                return r < 0 ? error_quote(err, r, &why, "%s", why.text) : err->code;
        if (may_be_array)
                pauses_suspect_array(job_get_core(j), g, disk);
        return 0;
}

static int check_guest(Job *j, Round *round, const Guest *g, struct storaged_error *err)
{
        AUTO(guest_volumes_deinit) GuestVolumes volumes = { 0 };
        bool has_cause = g->is_paused_for_outage;

        if (g->is_paused_for_outage)
                TRY(outage_check_ended(job_get_core(j), g, err));
        TRY(job_guest_volumes(j, g, &volumes, err));
        VEC_EACH (v, &volumes)
                if (v->lease == DISK_REF_LEASE_TAKE)
                        TRY(check_owner(j, g, v->volid, err));
        /*
         * Don't resume a guest after an unfinished hibernation: its next start would load the saved memory over newer
         * disks.
         */
        if (guest_state_is_after_save(g->state) && g->lock && !str_eq(g->lock, "snapshot"))
                return error_set(err, -EBUSY,
                                 MSG(LOCKED_WAIT_TASK_CLEAN_UP_RUN,
                                     "it is locked (%s): wait for that task, or clean up and run `qm unlock`"),
                                 g->lock);
        GUEST_EACH_DISK_REF (disk, g) {
                char storage[STORAGE_ID_MAX];
                const char *volname;

                if (disk_ref_is_drive(disk) && !disk->volid && disk->io_status)
                        return error_set(
                                err, -ENOENT,
                                MSG(FAILED_DISK_NONE_STORAGES, "its failed disk %s is on none of the storages"),
                                disk->slot);
                if (!disk_ref_is_drive(disk) || !disk->volid || !disk->is_attached)
                        continue;
                has_cause |= disk->io_status != NULL;
                TRY(volid_split(disk->volid, storage, &volname, err));
                if (disk->io_status)
                        TRY(check_failed_disk(j, round, g, disk, storage, err));
        }
        /*
         * Require a known cause for the pause. There may be none, because a guest that was migrated while paused
         * arrives paused, but none of its disks shows the error.
         */
        return has_cause || round->grown
                       ? 0
                       : error_set(err, -ENOENT, MSG(NONE_DISKS_REPORTS_ERROR, "none of its disks reports an error"));
}

/* Fails if a failed disk is on a storage that storaged may only watch. */
static int check_consent(Job *j, const Round *round, const Guest *g, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList changeable = STRLIST_INIT;

        if (!round->needs_consent)
                return 0;
        TRY(job_consent_list(j, (ConsentFacts) { CONSENT_UPKEEP }, &changeable, err));
        GUEST_EACH_DISK_REF (disk, g) {
                char storage[STORAGE_ID_MAX];
                const char *volname;

                if (!disk->volid || !disk->io_status)
                        continue;
                TRY(volid_split(disk->volid, storage, &volname, err));
                if (!strlist_has(&changeable, storage))
                        return error_set(err, -EPERM,
                                         MSG(NOT_RESUMED_ON_UNMANAGED_STORAGE,
                                             "storage '%s' is not managed, so storaged does not resume the guest by "
                                             "itself"),
                                         storage);
        }
        return 0;
}

/* --- resuming the paused guests in the policy's order */

/*
 * Flushes the disks of a paused guest that storaged does not resume, because whoever resumes it will not flush them
 * (decision 0076). After a failure, the next pass over the guests tries again.
 */
static void flush(Job *j, const Guest *g)
{
        struct storaged_error err = STORAGED_ERROR_INIT;

        if (job_guest_agent(j, g, NULL, "stack-flush-all", json_empty_object(), NULL, &err) < 0)
                log_warning("guest %s: %s", g->id, err.text);
}

/* Asks what a guest that is or was paused has completed on its failed disk. Without an answer, its pause stays. */
static void note_progress(Job *j, const Guest *g)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const DiskRef *disk = pauses_get_watched_disk(job_get_core(j), g);
        AUTO_JSON *answer = NULL;
        const char *state;

        if (!disk || job_guest_agent(j, g, NULL, "progress",
                                     JSON_OBJECT(J_STRING("slot", disk->slot), J_STRING("device", disk->device),
                                                 J_STRING("qdev", disk->qdev)),
                                     &answer, &ignored) < 0)
                return;
        state = json_get_string(answer, "status");
        pauses_note_progress(job_get_core(j), g, disk,
                             &(DiskProgress) { json_get_uint(answer, "writes", 0), json_get_uint(answer, "reads", 0),
                                               str_eq(state, "io-error") || guest_state_is_after_save(state) });
}

static enum outcome handle(Job *j, Round *round, const Guest *g, struct storaged_error *why)
{
        bool may_write = check_guest(j, round, g, why) >= 0 && lost_locks_check(job_get_core(j), g, why) >= 0 &&
                         job_ha_gate_resume(j, g, why) >= 0 && check_consent(j, round, g, why) >= 0;
        bool is_skipped = policy_skips(&round->policy, g);

        const bool is_left_paused = is_skipped || round->only_flushes;

        if (may_write && round->mode == RESUME_NOW && is_left_paused)
                flush(j, g);
        if (is_skipped && str_eq(g->state, "finish-migrate"))
                (void) error_set(why, -EPERM,
                                 MSG(ONLY_STORAGED_CAN_RESUME,
                                     "only storaged can resume it: take it out of the policy's --skip"));
        else if (is_skipped)
                (void) error_set(why, -EPERM, MSG(POLICY_SKIPS, "the policy skips it"));
        if (is_skipped || !may_write)
                return OUTCOME_WAITING;
        if (round->mode == RESUME_DRY_RUN || round->only_flushes)
                return OUTCOME_READY;
        if (job_guest_resume(j, &(GuestControl) { g, g->is_paused_for_outage ? PAUSE_OUTAGE : PAUSE_IO_ERROR }, why) <
            0)
                return OUTCOME_WAITING;
        log_info("guest %s: resumed after an I/O error", g->id);
        return OUTCOME_RESUMED;
}

int job_resume_grown(Job *j, uint64_t pid, const char *volid, const StrList *names, struct storaged_error *err)
{
        AUTO(round_deinit) Round round = { .mode = RESUME_NOW, .grown = names };
        const InventoryQuery query = { INVENTORY_VISIBLE, .volid = volid };
        TRY(job_read_policy(j, &round.policy, err));
        TRY(job_inventory_here(j, &query, &round.guests, err));
        INVENTORY_EACH (g, &round.guests) {
                if (g->pid != pid || !guest_is_stalled(g))
                        continue;
                note_progress(j, g);
                background_task_schedule(job_get_core(j), &resume_background_task, 2 * SPACING_USEC);
                if (handle(j, &round, g, err) != OUTCOME_RESUMED)
                        return err->code;
                pauses_note(job_get_core(j), g, NULL, true);
                return 0;
        }
        return error_set(err, -EALREADY, MSG(STATE_HAS_CHANGED_MEANWHILE, "its state has changed meanwhile"));
}

static int by_order(const void *a, const void *b, void *policy)
{
        return policy_compare(policy, ((const Paused *) a)->guest, ((const Paused *) b)->guest);
}

static const char *why_it_stays(const Round *round, const Paused *p)
{
        if (p->outcome == OUTCOME_WAITING)
                return p->why.code == -EALREADY ? NULL : p->why.text;
        return p->outcome == OUTCOME_READY && !round->policy.is_auto
                       ? PUBLIC_MSG(RESUME_IS_OFF, "automatic resuming is off")
                       : NULL;
}

/* Updates the list of pauses. If the NFS locks can't be tested, the guests are resumed all the same. */
static int note_guests(Job *j, const Round *round, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (pauses_keep(job_get_core(j), &round->guests) < 0)
                return error_oom(err);
        INVENTORY_EACH (g, &round->guests)
                note_progress(j, g);
        if (job_lost_locks_find(j, &round->guests, round->mode == RESUME_DRY_RUN, &why) < 0)
                log_warning("can't test the guests' NFS locks: %s", why.text);
        return 0;
}

static bool is_any_stalled(const Inventory *guests)
{
        INVENTORY_EACH (g, guests)
                if (guest_is_stalled(g) || guest_state_is_after_save(g->state))
                        return true;
        return false;
}

/* Reads the guests. Their disks on block devices matter only if a guest is stalled, or was so a moment ago. */
static int read_guests(Job *j, Round *round, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        const uint64_t read_usec = now_usec();

        if (!pauses_exist(c)) {
                TRY(job_survey_guests(j, &round->guests, err));
                TRY(outage_mark_guests(c, &round->guests, read_usec, err));
                if (!is_any_stalled(&round->guests) && !pauses_exist(c))
                        return 0;
                inventory_deinit(&round->guests);
        }
        TRY(job_inventory_here(j, &(InventoryQuery) { INVENTORY_VISIBLE }, &round->guests, err));
        return outage_mark_guests(c, &round->guests, read_usec, err);
}

/* Handles each paused guest in the policy's order. The caller has read round->policy. */
static int handle_all(Job *j, Round *round, struct storaged_error *err)
{
        TRY(read_guests(j, round, err));
        TRY(note_guests(j, round, err));
        INVENTORY_EACH (g, &round->guests)
                if (guest_is_stalled(g))
                        VEC_APPEND(&round->paused, (Paused) { g });
        if (round->paused.n > 0)
                qsort_r(round->paused.items, round->paused.n, sizeof(Paused), by_order, &round->policy);
        VEC_EACH (p, &round->paused) {
                if (p > round->paused.items && p[-1].outcome == OUTCOME_RESUMED)
                        TRY(job_sleep(j, round->policy.delay_s * USEC_PER_SEC, err));
                p->outcome = handle(j, round, p->guest, &p->why);
                pauses_note(job_get_core(j), p->guest, why_it_stays(round, p), p->outcome == OUTCOME_RESUMED);
        }
        return 0;
}

int job_resume_guests(Job *j, enum resume_mode mode, json_object **ret, struct storaged_error *err)
{
        AUTO(round_deinit) Round round = { .mode = mode };
        AUTO_JSON *rows = json_array();

        TRY(job_read_policy(j, &round.policy, err));
        TRY(handle_all(j, &round, err));
        if (round.mode == RESUME_NOW && round.paused.n > 0) /* check again soon whether the guests keep running */
                background_task_schedule(job_get_core(j), &resume_background_task, SPACING_USEC);
        VEC_EACH (p, &round.paused) {
                json_object *row = json_push_object(rows);

                JSON_SET(row, J_STRING("guest", p->guest->id), J_STRING("state", outcomes[p->outcome]),
                         J_STRING("reason", p->outcome == OUTCOME_WAITING ? p->why.text : NULL));
        }
        *ret = TAKE(rows);
        return 0;
}

/*
 * --- scheduling the checks for paused guests
 *
 * storaged does not listen for QEMU's events, because that would occupy QEMU's monitor. Instead, the guests are checked
 * when a storage or LUN changes its state. They are also checked at intervals while any guest runs, because a short
 * outage or a full storage may go unnoticed. A node without guests runs no checks.
 */

/* Checks all guests of this node once for I/O errors. Returns 1 if any guest runs, else 0. */
static int examine(Job *j, Round *round, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        int r;

        if (!guest_process_any_qemu(c->paths.root))
                return note_guests(j, round, err);
        r = job_read_policy(j, &round->policy, err);
        round->only_flushes = !round->policy.is_auto;
        round->needs_consent = !round->policy.is_set;
        if (r < 0)
                return r;
        TRY(handle_all(j, round, err));
        return 1;
}

static int check_paused_guests(Job *j, void *data, struct storaged_error *err)
{
        AUTO(round_deinit) Round round = { .mode = RESUME_NOW };
        Core *c = job_get_core(j);
        int r;

        (void) data;
        guest_control_module_state(c)->resume_checked_usec = now_usec();
        r = fault_point("resume.look") < 0 ? 0 : examine(j, &round, err);
        if (r <= 0)
                return r;
        job_large_files_tune(j, &round.guests);
        if (round.paused.n > 0 || pauses_exist(c))
                return BACKGROUND_E_AGAIN;
        background_task_schedule(c, &resume_background_task, INTERVAL_USEC);
        return 0;
}

/*
 * Reports the paused guests as problems. Only the command `doctor` waits for fresh answers from the guests' monitors.
 * If that query fails, the results of the last round are reported.
 */
void problems_of_paused_guests(Problems *list)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(round_deinit) Round round = { .mode = RESUME_DRY_RUN };
        Core *c = list->core;
        const bool is_examined = list->use == PROBLEMS_EXAMINED && examine(list->job, &round, &ignored) > 0;

        if (is_examined && round.paused.n == 0 && !pauses_exist(c)) /* another scan now would find nothing to do */
                background_task_schedule(c, &resume_background_task, INTERVAL_USEC);
        else if (round.paused.n > 0 || now_usec() - guest_control_module_state(c)->resume_checked_usec > FRESH_USEC)
                background_task_schedule(c, &resume_background_task, 0);
        pauses_report(list);
}

static bool has_changed(Core *c, const char *storage)
{
        const StorageConfig *s = c->config ? config_find(c->config, storage) : NULL;

        return s && storage_get_status(c, s)->since + 1 >= (uint64_t) time(NULL);
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        uint64_t ago = guest_control_module_state(c)->resume_checked_usec > 0
                               ? now_usec() - guest_control_module_state(c)->resume_checked_usec
                               : UINT64_MAX;

        if (e->trigger == WAKE_ON_VOLUME) {
                if (str_skip(e->action, "activate")) /* a guest may be about to start */
                        background_task_schedule(c, &resume_background_task, INTERVAL_USEC);
        } else if (e->trigger == WAKE_ON_LUNS ? !e->inventory : has_changed(c, e->storage) || ago > 2 * INTERVAL_USEC) {
                background_task_reset_pause(c, &resume_background_task);
                background_task_schedule(c, &resume_background_task, SPACING_USEC - MIN(ago, SPACING_USEC));
        }
}

const BackgroundTask resume_background_task = {
        .name = "resume",
        .id = "guests",
        .wake_on = WAKE_ON_STATUS | WAKE_ON_VOLUME | WAKE_ON_LUNS,
        .on_event = on_event,
        .run = check_paused_guests,
        .retry_first_usec = 2 * SPACING_USEC,
        .retry_max_usec = INTERVAL_USEC,
        .failure = "can't look for paused guests",
};
