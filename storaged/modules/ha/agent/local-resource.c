/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Carries out the HA manager's orders for one resource on this node.
 *
 * If a job fails, the order stays unanswered, and the job is repeated after a pause. If the guest's start, stop or move
 * itself fails, it is not repeated here. That failure is reported to the manager, which decides whether to try again.
 */
#include "modules/ha/agent/local-resource.h"

#include <assert.h>
#include <poll.h>
#include <signal.h>
#include <sys/param.h>
#include <sys/syscall.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/macro.h"
#include "base/timer.h"
#include "base/try.h"
#include "core/nodes/guard-client.h"
#include "modules/guest-domain/portable.h"
#include "modules/guest-domain/published-domain.h"
#include "modules/guest/domain/domain.h"
#include "modules/ha-state/definition.h"
#include "modules/ha-state/gate.h"
#include "modules/ha/admin.h"
#include "modules/ha/agent/agent.h"
#include "modules/ha/agent/disks.h"
#include "modules/ha/agent/fitness.h"
#include "modules/ha/module-state.h"
#include "modules/migration/migration.h"
#include "wire/error-objects.h"

#define RETRY_USEC (2 * USEC_PER_SEC)
#define POLL_USEC (100 * USEC_PER_MSEC)
/* The firmware state is polled at this interval, because a booting guest writes it hundreds of times. */
#define FIRMWARE_POLL_USEC USEC_PER_SEC
#define WATCH_USEC USEC_PER_SEC
#define STOP_TIMEOUT_S 60
/* The interval for repeating a shutdown request, because a guest that is still booting misses the power button. */
#define ASK_AGAIN_USEC (5 * USEC_PER_SEC)
#define DEFINE_AGAIN_USEC (8 * USEC_PER_SEC)
#define BLOCKED_USEC (30 * USEC_PER_SEC)   /* a start that is blocked for longer is left to another node */
#define RESTORE_USEC (3600 * USEC_PER_SEC) /* the wait for `virsh restore`; a script may be copying the disks */
#define KILL_WAIT_USEC (20 * USEC_PER_SEC)

LocalResource *local_resource_find(const Core *c, const char *id)
{
        return ha_module_state(c)->agent ? strmap_get(&ha_module_state(c)->agent->by_id, id) : NULL;
}

const char *local_resource_find_other_id(const Core *c, const char *guest)
{
        const LocalResource *r;

        if (!ha_module_state(c)->agent || !guest)
                return NULL;
        LIST_FOREACH (r, &ha_module_state(c)->agent->local_resources, entry) {
                const char *id = str_skip(r->guest.id, "vm:");

                if (str_eq(id, guest))
                        return r->guest.name;
                if (id && str_eq(r->guest.name, guest))
                        return id;
        }
        return NULL;
}

LocalResource *local_resource_new(HaAgent *a, Core *c, const HaSection *resource)
{
        LocalResource *r = xcalloc(1, sizeof(*r));

        ha_guest_set(&r->guest, resource);
        r->core = c;
        r->inspection.is_stale = true;
        LIST_INSERT_HEAD(&a->local_resources, r, entry);
        strmap_add(&a->by_id, &r->by_id, r->guest.id, r);
        return r;
}

void local_resource_free(HaAgent *a, LocalResource *r)
{
        LIST_REMOVE(r, entry);
        strmap_remove(&a->by_id, &r->by_id);
        (void) sd_event_source_disable_unref(r->process.end);
        ha_guest_deinit(&r->guest);
        free(r->role.target);
        free(r->answer.error);
        free(r->job.last_warning);
        free(r->fitness.obstacle);
        free(r->fitness.accepted);
        free(r->sync.error);
        free(r->firmware.error);
        strlist_deinit(&r->firmware.files);
        (void) sd_event_source_disable_unref(r->firmware.timer);
        free(r);
}

bool local_resource_is_domain(const LocalResource *r)
{
        return r->guest.runner == &ha_domain_runner;
}

bool local_resource_has_name_conflict(const LocalResource *r)
{
        return r->inspection.identity == HA_IDENTITY_NAME_CONFLICT;
}

static bool is_libvirt_silent(const LocalResource *r)
{
        return local_resource_is_domain(r) && ha_module_state(r->core)->agent->libvirt.code == -ETIMEDOUT;
}

static bool differs(FsSeen now, const FsSeen *before)
{
        return now.inode != 0 && memcmp(&now, before, sizeof(now)) != 0;
}

static bool has_changed(const LocalResource *r)
{
        return differs(ha_domain_query(r->core, r->guest.name), &r->sync.definition);
}

/* Whether a stopped guest has yet to be defined here, as when libvirtd was down while the guest was assigned. */
static bool lacks_definition(const LocalResource *r)
{
        return !r->inspection.is_defined && r->process.pid == 0 && r->record.state == HA_STATE_STOPPED &&
               now_usec() > r->sync.ended_usec + DEFINE_AGAIN_USEC;
}

/* A member that has gone back to 0.6.0 can only take the guest over once it has its separate copy again. */
static bool is_outdated(const LocalResource *r)
{
        return has_changed(r) || r->sync.had_old_member != ha_definition_needs_separate_copy(r->core);
}

bool local_resource_needs_sync(const LocalResource *r)
{
        if (local_resource_has_name_conflict(r) || is_libvirt_silent(r))
                return false;
        if (!local_resource_is_domain(r))
                return r->role.is_owner && r->role.is_managed && r->sync.has_new_config;
        return r->role.is_owner && r->role.is_managed && r->record.is_guarded && r->record.state != HA_STATE_MIGRATE &&
               r->record.state != HA_STATE_FENCE && r->record.state != HA_STATE_RECOVERY &&
               (is_outdated(r) || lacks_definition(r) ||
                (r->process.pid > 0 && differs(ha_domain_query_live(r->core, r->guest.name), &r->sync.status))) &&
               migration_get_role(r->core, r->guest.name) == MIGRATION_NONE;
}

bool local_resource_is_unpublished(const LocalResource *r)
{
        return local_resource_is_domain(r) && r->role.is_owner && r->role.is_managed && r->process.pid > 0 &&
               !r->migration.is_active && differs(ha_domain_query_live(r->core, r->guest.name), &r->sync.status);
}

/* --- publishing the guest's UEFI variables and TPM state */

static uint64_t hash_firmware_files(const LocalResource *r)
{
        uint64_t sum = r->firmware.files.n; /* a list of missing files must differ from an empty list */

        for (size_t i = 0; i < r->firmware.files.n; i++) {
                FsSeen seen;

                sum += fs_look(r->firmware.files.items[i], &seen) < 0 ? 0 : seen.inode + seen.mtime_ns;
        }
        return sum;
}

/* Whether to publish the firmware state. That is not done in a migration, where the owner may change at any time. */
static bool may_save_firmware(const LocalResource *r)
{
        return local_resource_is_domain(r) && r->role.is_owner && r->role.is_managed &&
               r->record.state != HA_STATE_MIGRATE && r->record.state != HA_STATE_FENCE;
}

bool local_resource_has_new_firmware(const LocalResource *r)
{
        return may_save_firmware(r) && (r->firmware.is_due || hash_firmware_files(r) != r->firmware.hash) &&
               now_usec() >= r->firmware.retry_usec;
}

static int on_firmware_poll(sd_event_source *timer, uint64_t usec, void *local_resource)
{
        LocalResource *r = local_resource;

        (void) timer, (void) usec;
        if (!r->job.is_running && local_resource_has_new_firmware(r))
                background_task_schedule(r->core, &ha_agent_background_task, 0);
        if (r->role.is_owner && (r->firmware.files.n > 0 || r->firmware.is_due))
                timer_arm(r->core->event, &r->firmware.timer, FIRMWARE_POLL_USEC, on_firmware_poll, r);
        return 0;
}

/* Publishes the guest's UEFI variables and TPM state. A failure is logged, and must not keep the guest down here. */
static int save_firmware(Job *j, LocalResource *r, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList paths = STRLIST_INIT;
        const HaUuid uuid = ha_uuid_read_local(r->core, r->guest.name);
        const uint64_t seen = hash_firmware_files(r);
        StrList old = r->firmware.files;
        int n;

        if (!may_save_firmware(r))
                return 0;
        n = uuid.text[0] ? job_definition_publish_firmware(j, r->guest.id, uuid.text, &paths, err) : 0;
        if (n < 0 && n != -EAGAIN && !r->firmware.is_due)
                log_warning("%s: can't copy its UEFI variables and TPM state to the cluster: %s", r->guest.id,
                            err->text);
        if (n != -EAGAIN)
                str_assign(&r->firmware.error, n < 0 ? err->text : NULL);
        r->firmware.is_due = n < 0;
        r->firmware.retry_usec = now_usec() + FIRMWARE_POLL_USEC / 2;
        r->firmware.hash = seen;
        r->firmware.files = paths;
        paths = old;
        timer_arm(r->core->event, &r->firmware.timer, FIRMWARE_POLL_USEC, on_firmware_poll, r);
        return n;
}

/* --- finding and watching the guest's process */

static int on_end(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
        LocalResource *r = userdata;

        (void) fd, (void) events;
        r->inspection.is_stale = true;
        background_task_schedule(r->core, &ha_agent_background_task, 0);
        return sd_event_source_set_enabled(source, SD_EVENT_OFF);
}

bool local_resource_is_alive(const LocalResource *r)
{
        return r->process.end &&
               poll(&(struct pollfd) { sd_event_source_get_io_fd(r->process.end), POLLIN }, 1, 0) == 0;
}

void local_resource_kill(const LocalResource *r)
{
        if (r->process.end)
                (void) syscall(SYS_pidfd_send_signal, sd_event_source_get_io_fd(r->process.end), SIGKILL, NULL, 0);
}

static int track(LocalResource *r, pid_t pid, struct storaged_error *err)
{
        AUTO(closep) int fd = pid > 0 ? (int) syscall(SYS_pidfd_open, pid, 0) : -EBADF;
        int n = fd >= 0 || pid <= 0 || errno == ESRCH ? 0 : -errno;

        r->process.end = sd_event_source_disable_unref(r->process.end);
        r->process.pid = 0;
        r->disks.reach = HA_REACH_OK;
        r->disks.has_lost_storage = false;
        if (fd >= 0)
                n = sd_event_add_io(r->core->event, &r->process.end, fd, EPOLLIN, on_end, r);
        if (n < 0)
                return error_set(err, n, MSG(CANNOT_WATCH_PROCESS, "can't watch process %d of %s: %s"), pid,
                                 r->guest.id, strerror(-n));
        if (fd < 0)
                return 0;
        (void) sd_event_source_set_io_fd_own(r->process.end, true);
        (void) TAKE_FD(fd);
        r->process.pid = pid;
        r->fitness.n_unfit_starts = 0;
        /*
         * Record no start time if an earlier storaged has reported the guest as running, because it has not just
         * started.
         */
        r->process.started_usec = !r->inspection.is_done && r->answer.outcome == HA_OUTCOME_RUNNING ? 0 : now_usec();
        return 0;
}

/*
 * Updates storaged-guard's entry for the guest. The entry is kept if a start was admitted after the search for the
 * guest's process began.
 */
static int update_guard(Job *j, const LocalResource *r, const HaSighting *seen, struct storaged_error *err)
{
        AUTO(guard_state_deinit) GuardState guard = { 0 };
        const char *cgroup = seen->cgroup[0] ? seen->cgroup : NULL;
        const GuardGuest *known = NULL;
        const bool may_be_about_to_run = r->process.is_starting || r->gate.is_admitted || r->gate.n_requests > 0;

        if (!r->role.is_managed)
                return 0;
        TRY(guard_state_read(r->core->paths.root, &guard, err));
        VEC_EACH (g, &guard.guests)
                if (str_eq(g->id, r->guest.id))
                        known = g;
        if (r->process.pid == 0)
                return known && !may_be_about_to_run ? job_guard_forget(j, r->guest.id, err) : 0;
        if (known && !known->is_starting && (cgroup ? str_eq(known->cgroup, cgroup) : known->pid == r->process.pid))
                return 0;
        return job_guard_name(j, r->guest.id, cgroup ? 0 : r->process.pid, cgroup, err);
}

/*
 * Returns whether the local domain writes to a volume of the HA guest, perhaps through a link or a libvirt pool. Only
 * libvirt can tell. So HA's admission check can't test this, because it runs in libvirt's hook, which must not call
 * libvirt.
 */
static bool writes_to_guest(Job *j, const LocalResource *r)
{
        AUTO(strlist_deinit) StrList shared = STRLIST_INIT, written = STRLIST_INIT;
        /* after an error, the manager's next order repeats the check */
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        if (job_ha_list_shared_volumes(j, r->guest.id, &shared, &ignored) < 0 ||
            r->guest.runner->list_volumes(j, &r->guest, &written, NULL, &ignored) < 0)
                return false;
        for (size_t i = 0; i < written.n; i++)
                if (strlist_has(&shared, written.items[i]))
                        return true;
        return false;
}

/*
 * Finds out whether the local domain is the HA guest. While the cluster directory is down, the previous result is kept
 * if the domain's UUID is unchanged, so that the guest can still be stopped.
 */
static int identify(Job *j, LocalResource *r, struct storaged_error *err)
{
        const HaUuid uuid = ha_uuid_read_local(r->core, r->guest.name);
        struct storaged_error why = STORAGED_ERROR_INIT;
        int n = job_ha_identify(j, r->guest.id, r->guest.name, r->role.is_owner ? &r->record : NULL, &why);

        if (n < 0)
                return str_eq(uuid.text, r->inspection.uuid.text) ? 0 : error_quote(err, n, &why, "%s", why.text);
        if (n == HA_IDENTITY_NAME_CONFLICT && writes_to_guest(j, r))
                n = HA_IDENTITY_COPY;
        r->inspection.uuid = uuid;
        r->inspection.identity = (enum ha_identity) n;
        if (local_resource_has_name_conflict(r))
                definition_forget(r->core, r->guest.id);
        return 0;
}

/*
 * Returns whether a start of the guest may be under way. A guest under storaged-guard's control can be starting only if
 * the admission check has registered that start with the guard.
 */
static bool may_be_starting(const LocalResource *r)
{
        AUTO(guard_state_deinit) GuardState guard = { 0 };

        if (!r->record.is_guarded || guard_state_read(r->core->paths.root, &guard, NULL) < 0)
                return true;
        VEC_EACH (g, &guard.guests)
                if (str_eq(g->id, r->guest.id) && g->is_starting)
                        return true;
        return r->gate.n_requests > 0;
}

/*
 * Searches for the guest's process. A known process is alive while its pidfd says so, whatever libvirt or systemd say.
 */
static int find(Job *j, LocalResource *r, bool is_thorough, HaSighting *seen, struct storaged_error *err)
{
        TRY(job_local_resource_follow_rename(j, r, err));
        is_thorough &= !is_libvirt_silent(r) || may_be_starting(r);
        TRY(r->guest.runner->find(j, &r->guest, is_thorough, seen, err));
        if (local_resource_is_domain(r))
                TRY(identify(j, r, err));
        if (local_resource_has_name_conflict(r)) {
                *seen = (HaSighting) { 0 };
                r->process.is_starting = r->inspection.is_defined = false;
                TRY(track(r, 0, err));
                return update_guard(j, r, seen, err);
        }
        if (!local_resource_is_alive(r) || (seen->pid > 0 && seen->pid != r->process.pid))
                TRY(track(r, seen->pid, err));
        r->guest.memory = seen->memory;
        r->process.is_starting = r->process.pid == 0 && (seen->is_starting || seen->pid > 0);
        if (local_resource_is_domain(r))
                r->inspection.is_defined = ha_domain_query(r->core, r->guest.name).inode != 0;
        return is_thorough || r->process.pid > 0 ? update_guard(j, r, seen, err) : 0;
}

static int refresh(Job *j, LocalResource *r, struct storaged_error *err)
{
        return find(j, r, true, &(HaSighting) { 0 }, err);
}

static int wait_for_end(Job *j, const LocalResource *r, uint64_t deadline, struct storaged_error *err)
{
        while (local_resource_is_alive(r) && now_usec() < deadline)
                TRY(job_sleep(j, POLL_USEC, err));
        return 0;
}

/* --- carrying out the manager's orders to start, stop, move or report the guest */

static int answer(LocalResource *r, enum ha_outcome outcome, const struct storaged_error *why)
{
        r->answer.order = r->record.order;
        r->answer.outcome = outcome;
        r->answer.ran_usec = 0;
        if (outcome == HA_OUTCOME_RUNNING && r->job.step == HA_STEP_REPORT && r->record.failed_moves > 0)
                return 0; /* keep the failed move's error for the status */
        str_assign(&r->answer.error, why ? why->text : NULL);
        if (why)
                log_warning("%s: %s", r->guest.id, why->text);
        return 0;
}

static int synchronize(Job *j, LocalResource *r, struct storaged_error *err)
{
        const bool has_old_member = ha_definition_needs_separate_copy(r->core);
        FsSeen before, live;
        int n;

        TRY(job_local_resource_follow_rename(j, r, err));
        /* Look under the new name. The old one has no file, so a second rename would not count as a change. */
        before = ha_domain_query(r->core, r->guest.name);
        live = ha_domain_query_live(r->core, r->guest.name);
        if (local_resource_has_name_conflict(r))
                return error_set(err, -EEXIST,
                                 MSG(NODE_ANOTHER_DOMAIN_NAMED,
                                     "node '%s' has another domain named '%s': rename it with virsh domrename"),
                                 r->core->node, r->guest.name);
        if (is_libvirt_silent(r))
                return error_set(err, -ETIMEDOUT, "%s", ha_fitness_get_obstacle(r));
        /*
         * Undefine a stopped copy of the guest that has another UUID, because libvirt refuses the cluster's definition
         * while that copy has the same name.
         */
        if (r->inspection.identity == HA_IDENTITY_COPY && r->record.is_guarded && r->process.pid == 0) {
                TRY(r->guest.runner->undefine(j, &r->guest, err));
                r->inspection.identity = HA_IDENTITY_UNKNOWN;
        }
        n = r->guest.runner->sync(j, &r->guest, r->record.is_guarded, err);
        r->sync.ended_usec = now_usec();
        if (n < 0)
                return n;
        free(TAKE(r->sync.error));
        r->sync.had_old_member = has_old_member;
        r->sync.definition = before;
        r->sync.status = live;
        r->sync.has_new_config = false;
        r->sync.lacks_history =
                local_resource_is_domain(r) && job_domain_lacks_history(j, r->guest.name, r->inspection.uuid.text);
        n = save_firmware(j, r, err);
        return r->record.is_guarded || n == -EFBIG || n == -ENOSPC ? job_check_stop(j, err) : n;
}

static int clean_up(Job *j, LocalResource *r, struct storaged_error *err)
{
        const bool is_stopped = r->process.pid == 0 && !r->process.is_starting;
        struct storaged_error why = STORAGED_ERROR_INIT;

        /* A failure is only logged, because the next owner asks for the volumes that are still held here. */
        if (is_stopped && r->guest.runner->clean_up && r->guest.runner->clean_up(j, &r->guest, &why) < 0)
                log_warning("%s: %s", r->guest.id, why.text);
        return job_check_stop(j, err);
}

/* Refuses a planned move that would lose snapshots or checkpoints. A guest that can't run here moves anyway. */
static int check_history(const LocalResource *r, struct storaged_error *err)
{
        const bool is_planned_move = r->record.is_commanded || r->record.is_evacuating;

        if (r->sync.lacks_history && is_planned_move && r->disks.reach == HA_REACH_OK)
                return error_set(err, -EFBIG,
                                 MSG(LOSE_SNAPSHOTS_CHECKPOINTS_CLUSTER,
                                     "it would lose its snapshots and checkpoints, for which the cluster directory has "
                                     "no room: delete some"));
        return 0;
}

/* Publishes the guest's final state for the next node, because the state may have changed during the shutdown. */
static int hand_over(Job *j, LocalResource *r, struct storaged_error *err)
{
        if (!local_resource_is_domain(r))
                return 0;
        if (domain_has_managed_save(r->core, r->guest.name))
                return error_set(err, -EBUSY,
                                 MSG(MEMORY_SAVED_NODE, "its memory is saved on this node: start it first"));
        if (r->job.step == HA_STEP_STOP && has_changed(r))
                TRY(synchronize(j, r, err));
        TRY(save_firmware(j, r, err));
        return check_history(r, err);
}

static int answer_stopped(Job *j, LocalResource *r)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (r->record.state == HA_STATE_RELOCATE && hand_over(j, r, &why) < 0)
                return answer(r, HA_OUTCOME_FAILED, &why);
        return answer(r, HA_OUTCOME_STOPPED, NULL);
}

static int report(Job *j, LocalResource *r, struct storaged_error *err)
{
        bool is_moving = r->record.state == HA_STATE_MIGRATE || r->record.state == HA_STATE_RELOCATE;
        bool is_optional = r->record.is_guarded;
        int n = 0;

        /*
         * Before a move, synchronize only if the definition has changed, so that a libvirtd that is down does not keep
         * the guest here.
         */
        if (!is_moving || local_resource_needs_sync(r))
                n = synchronize(j, r, err);
        if (n < 0 && (!is_optional || n == -ECANCELED))
                return n;
        TRY(find(j, r, false, &(HaSighting) { 0 }, err));
        if (r->process.pid == 0 || (r->record.state == HA_STATE_STOPPED && manual_start_is_pending(r)))
                return answer_stopped(j, r);
        if (r->record.state == HA_STATE_REQUEST_STOP) /* the guest was started meanwhile, so stop() has to answer */
                return 0;
        return answer(r, HA_OUTCOME_RUNNING, NULL);
}

/*
 * Fails if starting the guest on its present disks could lose writes. After the loss of a node, the disks are assumed
 * to have been used on another node, whatever the leases say. The reason is that when a block job switches to a new
 * image, the lease is updated even if the published definition can't be.
 */
static int check_disks(Job *j, LocalResource *r, const StrList *volumes, struct storaged_error *err)
{
        enum ha_disks_place place = HA_DISKS_ELSEWHERE;

        if (r->record.lost_s == 0)
                TRY(job_ha_disks_check_not_moving(j, volumes, err));
        if (!r->guest.runner->check_recovery)
                return 0;
        if (r->record.lost_s == 0)
                TRY(job_ha_disks_locate(j, volumes, &place, err));
        return r->guest.runner->check_recovery(j, &r->guest, &r->record, place >= HA_DISKS_ORPHANED, err);
}

static int check_recovery(Job *j, LocalResource *r, const StrList *volumes, struct storaged_error *err)
{
        int n = check_disks(j, r, volumes, err);

        r->start.is_held_back = n == -ENOTUNIQ;
        r->start.checked_lost_s = n < 0 ? 0 : r->record.lost_s;
        return n;
}

static int prepare_start(Job *j, LocalResource *r, const StrList *volumes, StrList *active, struct storaged_error *err)
{
        TRY(check_recovery(j, r, volumes, err));
        TRY(job_ha_disks_take(j, volumes, active, err));
        TRY(job_ha_disks_check_unlocked(j, volumes, err));
        return job_ha_gate(j, r->guest.id, HA_ENTRY_START, err);
}

static bool is_temporary_refusal(int code)
{
        return domain_may_start_later(code) || code == -EBUSY || code == -ENOTUNIQ;
}

static enum ha_outcome try_start(Job *j, LocalResource *r, struct storaged_error *why)
{
        AUTO(strlist_deinit) StrList volumes = STRLIST_INIT, kept = STRLIST_INIT, active = STRLIST_INIT;
        const HaRunner *runner = r->guest.runner;

        r->start.refusal = 0;
        if (now_usec() < r->start.restore_usec) {
                (void) error_set(why, -EBUSY,
                                 MSG(MEMORY_SAVED_FILE,
                                     "its memory was saved to a file: run virsh restore, or virsh start to boot it"));
                return HA_OUTCOME_BLOCKED;
        }
        if (synchronize(j, r, why) < 0 || runner->list_volumes(j, &r->guest, &volumes, &kept, why) < 0)
                return domain_may_start_later(why->code) ? HA_OUTCOME_BLOCKED : HA_OUTCOME_FAILED;
        if (prepare_start(j, r, &volumes, &active, why) < 0)
                return HA_OUTCOME_BLOCKED;
        /*
         * A failure is only a warning: the guest can start without the volumes in `kept`, and needs them only to merge
         * an overlay.
         */
        if (job_ha_disks_take(j, &kept, &active, why) < 0)
                job_log(j, "warning: %s", why->text);
        r->start.refusal = runner->activate ? runner->activate(j, &r->guest, &active, why) : 0;
        if (r->start.refusal < 0 || runner->start(j, &r->guest, why) < 0)
                return is_temporary_refusal(r->start.refusal) || why->code == -ENOLCK ? HA_OUTCOME_BLOCKED
                                                                                      : HA_OUTCOME_FAILED;
        (void) error_set(why, -ESRCH, MSG(ENDED_RIGHT_AFTER_START, "it has ended right after its start"));
        return HA_OUTCOME_FAILED; /* the caller ignores this result if the guest has a process */
}

/*
 * Returns whether to give up a blocked start, so that another node can try. That is not done if a disk is locked, busy
 * or outdated, because every node would be blocked in the same way.
 */
static bool has_waited_too_long(LocalResource *r, const struct storaged_error *why)
{
        const bool is_general = why->code == -ENOLCK || why->code == -ENOTUNIQ || why->code == -EBUSY ||
                                r->start.refusal == -EBUSY || r->start.refusal == -ENOTUNIQ;

        if (is_general)
                r->start.blocked_usec = 0;
        else if (r->start.blocked_usec == 0)
                r->start.blocked_usec = now_usec();
        return r->start.blocked_usec > 0 && now_usec() > r->start.blocked_usec + BLOCKED_USEC;
}

static int start(Job *j, LocalResource *r, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        enum ha_outcome failure = try_start(j, r, &why);

        r->inspection.is_stale = r->gate.is_admitted =
                false; /* refresh() below does the inspection that these flags request */
        TRY(job_check_stop(j, err));
        TRY(refresh(j, r, err));
        TRY(clean_up(j, r, err));
        if (r->process.is_starting)
                return 0;
        if (r->process.pid > 0)
                return answer(r, HA_OUTCOME_RUNNING, NULL);
        if (!is_libvirt_silent(r) && (failure == HA_OUTCOME_FAILED || why.code == -ETIMEDOUT))
                job_ha_fitness_check(j, r);
        /*
         * Blame this node if storaged has refused the start, or if libvirt rejects a definition that works elsewhere.
         */
        if (failure == HA_OUTCOME_FAILED ? !r->inspection.is_defined || r->start.refusal < 0
                                         : has_waited_too_long(r, &why))
                ha_fitness_note_failure(r, why.text);
        job_log(j, "%s: %s", failure == HA_OUTCOME_BLOCKED ? "the start has to wait" : "the start has failed",
                why.text);
        return answer(r, failure, &why);
}

/* Kills the guest. SIGKILL is sent first, because libvirt takes many seconds to end a frozen process. */
static int kill_copy(Job *j, LocalResource *r, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        local_resource_kill(r);
        if (r->guest.runner->kill(j, &r->guest, &why) < 0)
                job_log(j, "warning: %s", why.text);
        return wait_for_end(j, r, now_usec() + KILL_WAIT_USEC, err);
}

/* Whether to continue a stop, which may take an hour. A command may change *timeout_s, or take the guest out of HA. */
static bool is_stop_wanted(Job *j, const LocalResource *r, unsigned *timeout_s)
{
        AUTO(ha_store_deinit) HaStore s = { 0 };
        int i = HA_NONE;

        if (job_ha_store_load_one(j, r->guest.id, &s, &i, &(struct storaged_error) STORAGED_ERROR_INIT) < 0)
                return true;
        if (i != HA_NONE && s.records[i].stop_timeout_s >= 0)
                *timeout_s = (unsigned) s.records[i].stop_timeout_s;
        return ha_module_state(r->core)->agent->is_stopping || (i != HA_NONE && !s.records[i].is_released);
}

static bool is_stopping_to_relocate(const LocalResource *r)
{
        return r->record.state == HA_STATE_RELOCATE && !ha_module_state(r->core)->agent->is_stopping;
}

/*
 * Shuts the guest down, and kills it after the timeout. Returns 1 if the guest keeps running, because the stop is no
 * longer wanted, or because a guest that is only being moved could not be asked to shut down.
 */
static int end_copy(Job *j, LocalResource *r, unsigned timeout_s, struct storaged_error *err)
{
        const uint64_t begun_usec = now_usec();
        bool was_asked = false, has_asking_failed;
        struct storaged_error why = STORAGED_ERROR_INIT;

        while (local_resource_is_alive(r) && now_usec() < begun_usec + timeout_s * USEC_PER_SEC) {
                const uint64_t next_usec = MIN(begun_usec + timeout_s * USEC_PER_SEC, now_usec() + ASK_AGAIN_USEC);

                if (r->guest.runner->shut_down(j, &r->guest, ASK_AGAIN_USEC / USEC_PER_SEC, &why) < 0)
                        job_log(j, "warning: %s", why.text);
                else
                        was_asked = true;
                TRY(wait_for_end(j, r, next_usec, err));
                if (local_resource_is_alive(r) && !is_stop_wanted(j, r, &timeout_s))
                        return 1;
                if (local_resource_needs_sync(r))
                        (void) synchronize(j, r, &why); /* the next iteration retries */
        }
        has_asking_failed = !was_asked && timeout_s > 0;
        if (local_resource_is_alive(r) && has_asking_failed && is_stopping_to_relocate(r)) {
                TRY(answer(r, HA_OUTCOME_FAILED, &why));
                return 1;
        }
        if (local_resource_is_alive(r)) {
                job_log(j, "killing %s, which has not shut down within %u s", r->guest.id, timeout_s);
                TRY(kill_copy(j, r, err));
        }
        TRY(refresh(j, r, err));
        return clean_up(j, r, err);
}

static unsigned choose_stop_timeout(Job *j, const LocalResource *r)
{
        unsigned own_s;

        if (r->record.stop_timeout_s >= 0)
                return (unsigned) r->record.stop_timeout_s;
        own_s = r->guest.runner->get_stop_timeout(j, &r->guest, ha_module_state(r->core)->agent->is_stopping)
                        ?: STOP_TIMEOUT_S;
        return MIN(own_s, HA_STOP_TIMEOUT_MAX_S);
}

static int prepare_relocation(Job *j, LocalResource *r, struct storaged_error *err)
{
        if (has_changed(r))
                TRY(synchronize(j, r, err));
        return check_history(r, err);
}

static int stop(Job *j, LocalResource *r, struct storaged_error *err)
{
        unsigned timeout_s = choose_stop_timeout(j, r);
        struct storaged_error why = STORAGED_ERROR_INIT;
        int n;

        /* Spare a guest that was restarted by hand. The manager then asks for a report, and learns that it runs. */
        if (job_manual_start_is_newer_than_stop(j, r))
                return answer(r, HA_OUTCOME_STOPPED, NULL);
        if (r->disks.reach != HA_REACH_OK) { /* a guest without its disks can't shut down */
                timeout_s = 0;
        } else if (r->record.state == HA_STATE_RELOCATE && prepare_relocation(j, r, &why) < 0) {
                TRY(job_check_stop(j, err));
                return answer(r, HA_OUTCOME_FAILED, &why);
        }
        r->gate.manual_start = MANUAL_START_NONE;
        n = end_copy(j, r, timeout_s, err);
        if (ha_module_state(r->core)->agent->is_stopping && r->role.is_owner)
                (void) hand_over(j, r, &why);
        /*
         * Don't report the stop while the node is shutting down. The manager's order is still to run the guest, so the
         * manager would take the report for a failed start.
         */
        if (n != 0 || r->process.is_starting || ha_module_state(r->core)->agent->is_stopping)
                return MIN(n, 0);
        if (r->process.pid == 0)
                return answer_stopped(j, r);
        if (job_manual_start_is_newer_than_stop(j, r))
                return answer(r, HA_OUTCOME_STOPPED, NULL);
        (void) error_set(&why, -EBUSY, MSG(PROCESS_HAS_SURVIVED_KILL, "its process %d has survived a kill"),
                         r->process.pid);
        return answer(r, HA_OUTCOME_FAILED, &why);
}

/* Reports a migration as soon as the target has the guest. Until then, the manager would not recover it from there. */
static void on_taken(void *local_resource)
{
        LocalResource *r = local_resource;

        r->migration.moved_usec = r->migration.moved_usec ?: now_usec();
        (void) answer(r, HA_OUTCOME_MOVED, NULL);
        background_task_schedule(r->core, &ha_agent_background_task, 0);
}

static int send_guest(Job *j, LocalResource *r, enum migration_outcome *ret, struct storaged_error *err)
{
        const MigrationRequest request = { .guest = r->guest.name,
                                           .target = r->role.target,
                                           .is_online = true,
                                           .restores_snapshots = !r->sync.lacks_history,
                                           .on_taken = on_taken,
                                           .userdata = r };
        int n = job_migrate_guest(j, &request, ret, err);

        job_undo(j); /* the order must be answered even if a stopped task has cancelled the migration */
        return n;
}

static int migrate(Job *j, LocalResource *r, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        enum migration_outcome outcome = MIGRATION_STAYED;
        int result = synchronize(j, r, &why);

        if (result >= 0)
                result = send_guest(j, r, &outcome, &why);
        while (local_resource_is_alive(r) && migration_get_role(r->core, r->guest.name) == MIGRATION_SOURCE)
                TRY(job_sleep(j, POLL_USEC, err));
        TRY(refresh(j, r, err));
        if (outcome == MIGRATION_MOVED)
                return answer(r, HA_OUTCOME_MOVED, result < 0 ? &why : NULL);
        job_log(j, "the migration has failed: %s", why.text);
        if (outcome == MIGRATION_UNSETTLED && r->process.pid == 0)
                return 0; /* the target may still resume the guest, so the agent reports only after a wait */
        return answer(r, r->process.pid > 0 ? HA_OUTCOME_FAILED : HA_OUTCOME_STOPPED, &why);
}

static int discard(Job *j, LocalResource *r, struct storaged_error *err)
{
        TRY(job_migration_abandon(j, r->guest.name, err));
        return refresh(j, r, err);
}

static bool has_local_copy(const LocalResource *r)
{
        return r->process.pid > 0 || (local_resource_is_domain(r) && r->inspection.is_defined);
}

static int evict(Job *j, LocalResource *r, struct storaged_error *err)
{
        int n;

        if (local_resource_is_domain(r))
                TRY(find(j, r, false, &(HaSighting) { 0 }, err));
        if (local_resource_has_name_conflict(r))
                return 0;
        if (local_resource_is_domain(r) && r->inspection.identity == HA_IDENTITY_UNKNOWN && has_local_copy(r))
                return error_set(err, -ENODATA,
                                 MSG(BELONGS_ANOTHER_NODE_UUID,
                                     "it belongs to another node, but no UUID shows that the domain "
                                     "'%s' here is a copy: remove or rename that"),
                                 r->guest.name);
        n = r->process.pid > 0 ? kill_copy(j, r, err) : 0;
        log_info("%s belongs to another node: removing it here", r->guest.id);
        TRY(n);
        if (local_resource_is_domain(r) && migration_get_role(r->core, r->guest.name) != MIGRATION_NONE)
                TRY(job_migration_abandon(j, r->guest.name, err));
        if (r->guest.runner->undefine)
                TRY(r->guest.runner->undefine(j, &r->guest, err));
        TRY(refresh(j, r, err));
        TRY(clean_up(j, r, err));
        if (has_local_copy(r))
                return error_set(err, -EBUSY,
                                 MSG(BELONGS_ANOTHER_NODE, "it belongs to another node, but can't be removed here"));
        return 0;
}

/* --- inspecting the guest, and reacting to starts and stops that HA has not ordered */

static int request_stopped(Job *j, const char *id, struct storaged_error *err)
{
        static const struct storaged_pair pair = { "state", "stopped" };
        AUTO(ha_store_deinit) HaStore s = { 0 };
        int i = HA_NONE, n = job_ha_store_load_one(j, id, &s, &i, err);

        if (n < 0 || i == HA_NONE || s.policy.resources[i].section->request != HA_REQUEST_STARTED)
                return n;
        return job_ha_configure(j, &(HaEdit) { HA_EDIT_SET, HA_FILE_RESOURCES, id, .pairs = &pair, .n_pairs = 1 }, NULL,
                                err);
}

static int take_end(Job *j, LocalResource *r, const HaSighting *seen, uint64_t started_usec, struct storaged_error *err)
{
        bool is_current = r->answer.order == r->record.order && r->role.is_owner && r->role.is_managed;
        bool should_run;

        TRY(clean_up(j, r, err));
        if (ha_module_state(r->core)->agent->is_stopping)
                return 0;
        should_run = is_current && r->record.state == HA_STATE_STARTED;
        if (seen->is_destroyed && (should_run || manual_start_is_wanted(r))) {
                log_info("%s was ended with virsh destroy: requesting the state stopped", r->guest.id);
                TRY(request_stopped(j, r->guest.id, err));
        }
        if (seen->is_saved) { /* `virsh save` does not count as a failure */
                r->start.restore_usec = now_usec() + RESTORE_USEC;
                started_usec = 0;
        }
        r->answer.outcome = r->record.state == HA_STATE_STARTED ? HA_OUTCOME_ENDED : HA_OUTCOME_STOPPED;
        r->answer.ran_usec = started_usec > 0 ? now_usec() - started_usec : (uint64_t) INT32_MAX * USEC_PER_SEC;
        return 0;
}

static int check_leases(Job *j, LocalResource *r, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList volumes = STRLIST_INIT;
        enum ha_disks_place place = HA_DISKS_FREE;
        const bool is_stopped_here = r->process.pid == 0 && (r->inspection.is_defined || !local_resource_is_domain(r));
        int n = 0;

        if (!r->record.is_guarded && is_stopped_here) {
                n = r->guest.runner->list_volumes(j, &r->guest, &volumes, NULL, err);
                if (n == 0)
                        n = job_ha_disks_locate(j, &volumes, &place, err);
        }
        r->disks.place = place;
        return n;
}

/* Synchronizes the definition. A failure is logged and retried later, so that it does not delay the guest's orders. */
static void catch_up(Job *j, LocalResource *r)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (synchronize(j, r, &why) >= 0 || why.code == -ECANCELED)
                return;
        if (!str_eq(r->sync.error, why.text))
                log_warning("%s: %s", r->guest.id, why.text);
        str_assign(&r->sync.error, why.text);
        r->sync.retry_usec = now_usec() + RETRY_USEC;
}

/* Handles a guest that has a process, although it was reported as stopped. */
static void take_unknown_start(LocalResource *r)
{
        if (!r->inspection.is_done && r->record.is_guarded && local_resource_is_domain(r))
                /* The start was allowed before the agent had inspected the guest, so treat it as a manual start. */
                r->gate.manual_start = MANUAL_START_ADMITTED;
        else if (r->record.state == HA_STATE_STOPPED)
                /*
                 * Answer the manager's order again, because the guest was already starting when it became a resource.
                 */
                r->answer.order = 0;
}

static int update_observations(Job *j, LocalResource *r, struct storaged_error *err)
{
        bool is_thorough = r->role.is_owner || r->role.target || r->process.is_starting || r->gate.is_admitted ||
                           r->process.pid > 0;
        uint64_t started_usec = r->process.started_usec;
        HaSighting seen = { 0 };
        bool is_stopped;

        r->inspection.is_stale = r->gate.is_admitted = false;
        TRY(find(j, r, is_thorough, &seen, err));
        is_stopped = r->process.pid == 0 && !r->process.is_starting;
        if (is_stopped && (r->answer.outcome == HA_OUTCOME_RUNNING || manual_start_is_wanted(r)))
                TRY(take_end(j, r, &seen, started_usec, err));
        if (r->process.pid > 0 && r->answer.outcome == HA_OUTCOME_STOPPED && !manual_start_is_pending(r))
                take_unknown_start(r);
        return check_leases(j, r, err);
}

static int inspect_guest(Job *j, LocalResource *r, struct storaged_error *err)
{
        int n = update_observations(j, r, err);

        if (n < 0) {
                r->inspection.is_stale = true;
                return n;
        }
        r->inspection.is_done = true;
        if (local_resource_has_new_firmware(r))
                (void) save_firmware(j, r, &(struct storaged_error) STORAGED_ERROR_INIT);
        if (local_resource_needs_sync(r))
                catch_up(j, r);
        TRY(job_check_stop(j, err));
        return job_manual_start_follow(j, r, err);
}

/* --- running a resource's next step as a job */

static const struct {
        const char *name;
        int (*run)(Job *j, LocalResource *r, struct storaged_error *err);
        bool has_task;
} steps[] = {
        [HA_STEP_WAIT] = { "halook", inspect_guest },
        [HA_STEP_REPORT] = { "hareport", report },
        [HA_STEP_START] = { "hastart", start, true },
        [HA_STEP_STOP] = { "hastop", stop, true },
        [HA_STEP_MIGRATE] = { "hamigrate", migrate, true },
        [HA_STEP_DISCARD] = { "hadiscard", discard },
        [HA_STEP_EVICT] = { "haevict", evict },
};

/* Runs the step beside a watcher. Success is returned as -EISCONN, because only an error ends job_both(). */
static int run_step(Job *j, void *local_resource, struct storaged_error *err)
{
        LocalResource *r = local_resource;

        TRY(steps[r->job.step].run(j, r, err));
        return error_set(err, -EISCONN, "%s", "");
}

/* Aborts the step if the guest has ended while libvirtd hangs. The next job then does without libvirtd. */
static int watch_libvirt(Job *j, void *local_resource, struct storaged_error *err)
{
        LocalResource *r = local_resource;

        while (local_resource_is_alive(r) || !is_libvirt_silent(r)) {
                TRY(job_sleep(j, WATCH_USEC, err));
                if (!local_resource_is_alive(r))
                        ha_fitness_schedule_check(r);
        }
        return error_set(err, -ETIMEDOUT, "%s", ha_fitness_get_obstacle(r));
}

static bool has_outdated_name(const LocalResource *r)
{
        AUTO(freep) char *new_name = r->job.is_renaming ? NULL : local_resource_find_new_name(r);

        return new_name != NULL;
}

/*
 * Ends the step if the guest has been renamed meanwhile, so that the next job follows the rename. A start of the guest
 * waits for that in libvirt's hook, and until the hook ends, libvirt does not answer this step's calls about the guest.
 */
static int watch_name(Job *j, void *local_resource, struct storaged_error *err)
{
        LocalResource *r = local_resource;

        do
                TRY(job_sleep(j, WATCH_USEC, err));
        while (!has_outdated_name(r));
        r->inspection.is_stale = true;
        return error_set(err, -EISCONN, "%s", "");
}

/* Runs a step that only inspects a domain. libvirt renames only a stopped one. */
static int run_inspection(Job *j, LocalResource *r, struct storaged_error *err)
{
        const bool is_running = r->process.pid > 0;
        int n;

        if (is_running && is_libvirt_silent(r))
                return steps[r->job.step].run(j, r, err);
        n = job_both(j, run_step, is_running ? watch_libvirt : watch_name, r, err);
        return n == -EISCONN ? 0 : n;
}

static int run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        LocalResource *r = data;
        const bool only_inspects = r->job.step == HA_STEP_WAIT || r->job.step == HA_STEP_REPORT;
        const bool inspects_domain = only_inspects && local_resource_is_domain(r);
        int n = TRY(inspects_domain ? run_inspection(j, r, err) : steps[r->job.step].run(j, r, err));

        (void) ret;
        if (steps[r->job.step].has_task && r->answer.order == r->record.order && r->answer.error)
                return error_set(err, -ECHILD, "%s", r->answer.error); /* fails the task, but on_done() ignores it */
        return n;
}

static void on_done(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        LocalResource *r = userdata;
        bool has_failed = err && err->code != -ECHILD;

        (void) reply;
        assert(r->job.is_running);
        r->job.is_running = false;
        r->inspection.is_stale |= has_failed;
        if (has_failed && err->code == -ETIMEDOUT && !is_libvirt_silent(r))
                ha_fitness_schedule_check(r);
        if (has_failed)
                r->job.retry_usec = now_usec() + RETRY_USEC;
        else
                r->job.retry_usec = r->process.is_starting ? now_usec() + 2 * POLL_USEC : 0;
        if (has_failed && err->code != -ECANCELED && !str_eq(r->job.last_warning, err->text))
                log_warning("%s: %s", r->guest.id, err->text);
        if (r->job.step != HA_STEP_WAIT || has_failed)
                str_assign(&r->job.last_warning, has_failed ? err->text : NULL);
        background_task_schedule(r->core, &ha_agent_background_task, 0);
}

void local_resource_begin(LocalResource *r, enum ha_step step)
{
        assert(!r->job.is_running); /* a resource has one job at a time */
        assert(steps[step].run);
        r->job.is_running = true;
        r->job.step = step;
        r->job.begun_usec = now_usec();
        job_begin(r->core,
                  &(JobSpec) { steps[step].name, r->guest.id, .has_task = steps[step].has_task, .is_sync = true,
                               .run = run, .data = r },
                  on_done, r);
}
