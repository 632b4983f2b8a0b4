/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The main loop of the HA agent. Each round reads HA's configuration and records, begins a job for each resource that
 * needs one, and writes the node's report. A round never waits for libvirt or a storage, so one hung guest delays no
 * other.
 */
#include "modules/ha/agent/agent.h"

#include <sys/inotify.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/sysinfo.h>

#include "base/alloc.h"
#include "base/boot-id.h"
#include "base/log.h"
#include "base/macro.h"
#include "base/parse.h"
#include "base/procfs.h"
#include "base/sorted.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/nodes/guard-client.h"
#include "core/storage/storage.h"
#include "host/guest-process.h"
#include "modules/guest-domain/portable.h"
#include "modules/ha/adopt.h"
#include "modules/ha/agent/fitness.h"
#include "modules/ha/agent/local-resource.h"
#include "modules/ha/agent/own-node.h"
#include "modules/ha/agent/reach.h"
#include "modules/ha/module-state.h"
#include "modules/migration/migration.h"

#define PERIOD_USEC (10 * USEC_PER_SEC)
#define MIGRATION_POLL_USEC (500 * USEC_PER_MSEC)
#define RESUME_PATIENCE_USEC (15 * USEC_PER_SEC)
#define REMOVAL_PATIENCE_USEC (5 * USEC_PER_SEC)
#define EXPLAINED_ROWS_MAX 500 /* limits the rows with an explanation, so that the report fits into one file */
#define STARTS_AT_ONCE 8
#define START_TURN_USEC (30 * USEC_PER_SEC) /* after this time, a hung start no longer keeps other starts waiting */
/*
 * Each node inspects every resource of the cluster when storaged starts. Without a limit, a large cluster's inspections
 * would take all of a node's jobs and helper processes.
 */
#define INSPECTIONS_AT_ONCE 100
#define INSPECTION_TURN_USEC (5 * USEC_PER_SEC) /* like START_TURN_USEC */
#define MEASURE_USEC (60 * USEC_PER_SEC)
/* The memory that is reserved for the host. An eighth of all memory is reserved instead if that is less. */
#define HOST_MEMORY_MAX (UINT64_C(2) << 30)
#define MEMORY_STEP (UINT64_C(64) << 20) /* rounding keeps the report from changing all the time */

HaAgent *ha_agent_get(Core *c)
{
        char boot[BOOT_ID_SIZE];

        if (ha_module_state(c)->agent || boot_id_read(boot) < 0)
                return ha_module_state(c)->agent;
        ha_module_state(c)->agent = xcalloc(1, sizeof(HaAgent));
        (void) snprintf(ha_module_state(c)->agent->boot_id, sizeof(ha_module_state(c)->agent->boot_id), "%.36s", boot);
        return ha_module_state(c)->agent;
}

void ha_agent_end(Core *c)
{
        HaAgent *a = TAKE(ha_module_state(c)->agent);

        if (!a)
                return;
        while (!LIST_EMPTY(&a->local_resources))
                local_resource_free(a, LIST_FIRST(&a->local_resources));
        strmap_deinit(&a->by_id);
        (void) sd_event_source_disable_unref(a->definitions);
        (void) sd_event_source_disable_unref(a->statuses);
        (void) sd_event_source_disable_unref(a->guard);
        json_object_put(a->readings);
        free(a);
}

/* --- tracking this node's resources, and starting their jobs */

static int on_definition(sd_event_source *source, const struct inotify_event *event, void *core)
{
        (void) source, (void) event;
        /* Even without HA resources, a lost node's guest may still have a record that needs to be cleaned up. */
        if (!ha_is_used(core))
                background_task_schedule(core, &ha_use_background_task, 0);
        background_task_schedule(core, &ha_agent_background_task, 0);
        return 0;
}

static void watch_domains(Core *c, const char *top, sd_event_source **source)
{
        AUTO(freep) char *path = NULL;

        if (*source)
                return;
        path = xasprintf("%s/%s/libvirt/qemu", c->paths.root, top);
        /*
         * Create the directory so that it can be watched now. libvirt may create it only with the first definition, and
         * without HA resources the agent would not run again to set up the watch.
         */
        if (str_eq(top, "etc"))
                (void) mkdir(path, 0755);
        /* If the watch can't be added, the agent's next run tries again, and also notices any change. */
        (void) sd_event_add_inotify(c->event, source, path, IN_CLOSE_WRITE | IN_MOVED_TO | IN_DELETE, on_definition, c);
}

static bool is_first_online(const Core *c, const HaStore *s)
{
        for (int i = 0; i < s->self; i++) {
                const Member *m = membership_find(c->members, s->policy.nodes[i]);

                if (m && m->is_online)
                        return false;
        }
        return true;
}

static bool is_same_guest(const HaGuest *g, const HaSection *resource)
{
        bool is_same = str_eq(g->name, ha_resource_get_name(resource)) && g->volumes.n == resource->volumes.n;

        for (size_t i = 0; is_same && i < g->volumes.n; i++)
                is_same = str_eq(g->volumes.items[i], resource->volumes.items[i]);
        return is_same;
}

static void update(HaAgent *a, LocalResource *r, const HaStore *s, int i)
{
        const HaSection *section = s->policy.resources[i].section;
        const HaRecord *record = &s->records[i];
        bool was_defined = r->inspection.is_defined, is_managed = record->state != HA_STATE_NEW && !record->is_released;
        const bool enters_fence = record->state == HA_STATE_FENCE && r->record.state != HA_STATE_FENCE;

        str_assign(&r->role.target, record->target == HA_NONE ? NULL : s->policy.nodes[record->target]);
        if (!is_same_guest(&r->guest, section)) {
                strmap_remove(&a->by_id, &r->by_id);
                ha_guest_set(&r->guest, section);
                strmap_add(&a->by_id, &r->by_id, r->guest.id, r);
                r->inspection.is_stale = r->sync.has_new_config = true;
        }
        r->role.is_owner = record->owner == s->self;
        if (!r->role.is_owner || r->process.pid > 0 || section->request != HA_REQUEST_STARTED)
                r->start.blocked_usec = r->start.restore_usec = 0;
        r->start.is_held_back &= r->role.is_owner && r->process.pid == 0;
        r->inspection.is_stale |= r->role.is_managed != is_managed;
        r->role.is_managed = is_managed;
        r->role.is_wanted = section->request == HA_REQUEST_STARTED;
        r->inspection.is_stale |=
                record->order != r->record.order && (r->role.is_owner || r->process.pid > 0 || !record->is_guarded);
        if (local_resource_has_name_conflict(r)) {
                const HaUuid uuid = ha_uuid_read_local(r->core, r->guest.name);

                r->inspection.is_stale |=
                        record->order != r->record.order || !str_eq(uuid.text, r->inspection.uuid.text);
        }
        if (!r->inspection.is_done || (local_resource_is_domain(r) && enters_fence))
                ha_fitness_schedule_check(r);
        r->record = *record;
        /*
         * A systemd unit exists on all nodes, so its presence does not identify an owner. A new, stopped unit is
         * assigned to the node that holds its volumes, or else to the first node.
         */
        if (local_resource_is_domain(r))
                r->inspection.is_defined =
                        !local_resource_has_name_conflict(r) && ha_domain_query(r->core, r->guest.name).inode != 0;
        else
                r->inspection.is_defined =
                        r->role.is_owner ||
                        (record->owner == HA_NONE && (r->disks.place == HA_DISKS_HERE || is_first_online(r->core, s)));
        r->inspection.is_stale |= r->inspection.is_defined != was_defined;
        if (!r->inspection.is_defined || !is_managed || r->answer.outcome != HA_OUTCOME_MOVED)
                r->migration.moved_usec = 0;
}

static bool should_run_here(const LocalResource *r)
{
        return r->role.is_owner && r->inspection.is_defined && r->role.is_wanted;
}

static void update_all(Core *c, HaAgent *a, const HaStore *s)
{
        LocalResource *r, *next;

        LIST_FOREACH (r, &a->local_resources, entry)
                r->role.is_removed = true;
        for (int i = 0; i < s->policy.n_resources; i++) {
                const HaSection *section = s->policy.resources[i].section;

                r = local_resource_find(c, section->id);
                if (!r)
                        r = local_resource_new(a, c, section);
                r->role.is_removed = false;
                if (!r->job.is_running)
                        update(a, r, s, i);
        }
        for (r = LIST_FIRST(&a->local_resources); r; r = next) {
                next = LIST_NEXT(r, entry);
                if (!r->role.is_removed || r->job.is_running || r->gate.n_requests > 0)
                        continue;
                if (local_resource_is_domain(r) && should_run_here(r))
                        ha_give_back(c, r->guest.id, r->guest.name);
                definition_forget(c, r->guest.id);
                local_resource_free(a, r);
        }
}

static int load_report(Core *c, void *report, struct storaged_error *err)
{
        return ha_node_report_load(&c->paths, c->node, report, err);
}

/*
 * Restores this node's answers to the manager's orders from its last report, so that no order is carried out again
 * after a restart of storaged.
 */
static int recall_answers(Job *j, HaAgent *a, struct storaged_error *err)
{
        AUTO(ha_node_report_deinit) HaNodeReport report = { 0 };
        int n = a->has_answers ? 0 : job_in_io_thread(j, load_report, &report, err);

        VEC_EACH (row, &report.rows) {
                LocalResource *r = local_resource_find(job_get_core(j), row->id);

                if (!r || !str_eq(report.boot_id, a->boot_id))
                        continue;
                r->answer.order = row->order;
                r->answer.outcome = row->outcome;
                r->answer.ran_usec = row->ran_usec;
                r->answer.error = TAKE(row->error);
        }
        a->has_answers |= n >= 0;
        return n;
}

/*
 * Describes the guest for ha_agent_next(). A migration's source whose process is gone counts as busy for a while, so
 * that the target can resume the guest.
 */
static HaLocal describe(LocalResource *r)
{
        const bool stays_here = r->role.is_owner && r->record.is_guarded && r->record.target == HA_NONE;
        bool may_migrate = local_resource_is_domain(r) && !local_resource_has_name_conflict(r);
        enum migration_role role = may_migrate ? migration_get_role(r->core, r->guest.name) : MIGRATION_NONE;
        HaLocal local = { r->process.pid > 0 ? HA_COPY_RUNNING : HA_COPY_NONE, r->inspection.is_defined,
                          r->process.is_starting, r->answer.order };

        if (role != MIGRATION_SOURCE || r->process.pid != 0)
                r->migration.orphan_usec = 0;
        else if (r->migration.orphan_usec == 0)
                r->migration.orphan_usec = now_usec();
        r->inspection.is_stale |= r->migration.is_active && role == MIGRATION_NONE;
        r->migration.is_active = role != MIGRATION_NONE;
        /* Count as busy while a start request is being checked, because an older record may still allow that start. */
        local.is_busy |= r->gate.n_requests > 0;
        /*
         * Treat the guest as an incoming copy, which can be discarded, if this node is the migration's target. Do the
         * same if this node is a source that waits for a dead target, and the manager has assigned the guest back to
         * it.
         */
        if (role == MIGRATION_TARGET || (r->migration.orphan_usec > 0 && stays_here))
                local.copy = HA_COPY_INCOMING;
        else if (role == MIGRATION_SOURCE && r->role.is_owner)
                local.is_busy |= r->process.pid > 0 || now_usec() < r->migration.orphan_usec + RESUME_PATIENCE_USEC;
        return local;
}

static bool must_stop_for_shutdown(const HaAgent *a, const LocalResource *r)
{
        return a->is_stopping && r->role.is_managed && r->process.pid > 0 && !r->migration.is_active;
}

static bool has_failover_order(const LocalResource *r)
{
        return r->role.is_owner && r->record.state == HA_STATE_STARTED && r->record.lost_s > 0 &&
               r->answer.order != r->record.order && !r->record.is_queued;
}

/* The jobs that are under way, apart from those that seem to hang. */
typedef struct Turns {
        unsigned n_starts, n_inspections;
} Turns;

static bool is_inspection(enum ha_step step)
{
        return step == HA_STEP_WAIT || step == HA_STEP_REPORT;
}

/* Begins a job, unless it is an inspection that has to wait for its turn. The end of each job causes a new round. */
static void begin_in_turn(LocalResource *r, enum ha_step step, Turns *turns)
{
        const bool is_urgent = has_failover_order(r) || r->process.is_starting || r->record.target != HA_NONE;

        if (is_inspection(step) && !is_urgent && turns->n_inspections >= INSPECTIONS_AT_ONCE)
                return;
        local_resource_begin(r, step);
        turns->n_inspections += is_inspection(step) && r->job.is_running;
}

/*
 * Begins the resource's next job, if one is due. `s` is NULL if HA's stored records can't be used. Returns the time
 * until the agent has to look at the resource again, or 0 if it need not.
 */
static uint64_t drive(const HaAgent *a, LocalResource *r, const HaStore *s, Turns *turns)
{
        enum ha_step step = HA_STEP_WAIT;
        HaLocal local;

        if (r->job.is_running)
                return 0;
        if (r->job.retry_usec > now_usec())
                return MAX(r->job.retry_usec - now_usec(), 1);
        local = describe(r);
        r->inspection.is_stale |= manual_start_was_resumed(r);
        if (must_stop_for_shutdown(a, r)) {
                local_resource_begin(r, HA_STEP_STOP);
        } else if (r->inspection.is_stale || r->process.is_starting) {
                begin_in_turn(r, HA_STEP_WAIT, turns);
        } else if (s && !a->is_stopping) {
                step = ha_agent_next(&r->record, &s->nodes[s->self], s->self, &local);
                if (step == HA_STEP_START && ++turns->n_starts > STARTS_AT_ONCE)
                        return 0;
                if (step != HA_STEP_WAIT && step != HA_STEP_RELEASE)
                        begin_in_turn(r, step, turns);
                else if (r->sync.retry_usec > now_usec() && !local_resource_has_new_firmware(r))
                        return MAX(r->sync.retry_usec - now_usec(), 1);
                else if (local_resource_needs_sync(r) || local_resource_has_new_firmware(r))
                        begin_in_turn(r, HA_STEP_WAIT, turns);
        }
        return r->migration.is_active ? MIGRATION_POLL_USEC : 0;
}

static Turns count_turns(const HaAgent *a)
{
        const uint64_t now = now_usec();
        const LocalResource *r;
        Turns turns = { 0 };

        LIST_FOREACH (r, &a->local_resources, entry) {
                if (!r->job.is_running)
                        continue;
                turns.n_starts += r->job.step == HA_STEP_START && now < r->job.begun_usec + START_TURN_USEC;
                turns.n_inspections += is_inspection(r->job.step) && now < r->job.begun_usec + INSPECTION_TURN_USEC;
        }
        return turns;
}

/* Drives either the resources that this node owns, or the others. Returns the time until the next round. */
static uint64_t drive_some(HaAgent *a, const HaStore *s, bool are_owned, Turns *turns)
{
        uint64_t next = PERIOD_USEC;
        LocalResource *r;

        LIST_FOREACH (r, &a->local_resources, entry) {
                uint64_t usec = r->role.is_owner == are_owned ? drive(a, r, s, turns) : 0;

                next = usec > 0 ? MIN(next, usec) : next;
        }
        return next;
}

static void drive_all(Core *c, HaAgent *a, const HaStore *s)
{
        Turns turns = count_turns(a);

        background_task_schedule(c, &ha_agent_background_task, drive_some(a, s, true, &turns));
        background_task_schedule(c, &ha_agent_background_task, drive_some(a, s, false, &turns));
        if (turns.n_inspections >= INSPECTIONS_AT_ONCE)
                background_task_schedule(c, &ha_agent_background_task, INSPECTION_TURN_USEC);
}

/* --- writing this node's report for the manager */

bool ha_agent_is_behind(const Core *c)
{
        const LocalResource *r;

        if (!ha_module_state(c)->agent || !ha_module_state(c)->agent->has_answers)
                return true;
        LIST_FOREACH (r, &ha_module_state(c)->agent->local_resources, entry)
                if ((r->role.is_owner && !r->inspection.is_done) || local_resource_is_unpublished(r))
                        return true;
        return false;
}

/* Lists the processes of HA's guests by their names in /proc, sorted. */
static void list_ha_processes(const HaAgent *a, StrList *ret)
{
        const LocalResource *r;

        LIST_FOREACH (r, &a->local_resources, entry) {
                AUTO(freep) char *name = xasprintf("%d", r->process.pid);

                if (r->role.is_managed)
                        strlist_append(ret, name);
        }
        strlist_sort(ret);
}

static uint64_t measure_memory(const HaAgent *a)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT, of_ha = STRLIST_INIT;
        struct sysinfo info = { 0 };
        uint64_t total = sysinfo(&info) < 0 ? 0 : (uint64_t) info.totalram * info.mem_unit, pid, pages;
        uint64_t used = MIN(total / 8, HOST_MEMORY_MAX) + procfs_get_memory("Hugetlb:");

        list_ha_processes(a, &of_ha);
        (void) fs_list_dir("/proc", &names);
        for (size_t i = 0; i < names.n; i++) {
                AUTO(freep) char *path = NULL, *statm = NULL;

                if (parse_u64(names.items[i], &pid) < 0 || !guest_process_is_qemu((pid_t) pid) ||
                    sorted_has(&of_ha, names.items[i]))
                        continue;
                path = xasprintf("/proc/%s/statm", names.items[i]);
                if (fs_read_file(path, 256, &statm, NULL) >= 0 && strchr(statm, ' ')) {
                        pages = strtoull(strchr(statm, ' '), NULL, 10);
                        used += pages * (uint64_t) getpagesize();
                }
        }
        return (total - MIN(used, total)) / MEMORY_STEP * MEMORY_STEP;
}

static bool is_libvirt_stuck(const HaAgent *a)
{
        const LocalResource *r;

        LIST_FOREACH (r, &a->local_resources, entry)
                if (r->migration.moved_usec > 0 && now_usec() > r->migration.moved_usec + REMOVAL_PATIENCE_USEC)
                        return true;
        return false;
}

static void add_row(HaNodeReport *report, const LocalResource *r)
{
        const char *obstacle = ha_fitness_get_obstacle(r);
        /* After a restart of storaged, the last report stays valid until the guest has been inspected. */
        const bool was_running = !r->inspection.is_done && r->role.is_owner && r->record.is_guarded &&
                                 r->answer.outcome == HA_OUTCOME_RUNNING;
        const bool concerns_this_node = r->role.is_owner || r->process.pid != 0 || r->inspection.is_defined ||
                                        local_resource_has_name_conflict(r) || obstacle;
        HaReportRow row;

        if (r->role.is_removed || (!r->inspection.is_done && r->answer.order == 0))
                return;
        if (r->record.is_guarded && !concerns_this_node)
                return;
        row = (HaReportRow) {
                .id = xstrdup(r->guest.id),
                .order = r->answer.order,
                .outcome = r->answer.outcome,
                .ran_usec = r->answer.ran_usec,
                .error = xstrdup(r->answer.error),
                .is_running =
                        (local_resource_is_alive(r) || was_running) && (r->role.is_owner || !r->migration.is_active),
                .is_defined = r->inspection.is_defined,
                .is_held_elsewhere = r->disks.place == HA_DISKS_ELSEWHERE,
                .has_name_conflict = local_resource_has_name_conflict(r),
                .is_unfit = obstacle != NULL,
                .why_unfit = report->rows.n < EXPLAINED_ROWS_MAX ? xstrdup(obstacle) : NULL,
                .reach = r->disks.reach,
        };
        VEC_APPEND(&report->rows, row);
}

static int write_report(Job *j, HaAgent *a, struct storaged_error *err)
{
        AUTO(ha_node_report_deinit) HaNodeReport report = { 0 };
        Core *c = job_get_core(j);
        const LocalResource *r;

        if (!a->has_reported && (c->is_config_unknown || storage_table_count_unknown(c->storages) > 0))
                return 0;
        if (a->measured_usec == 0 || now_usec() > a->measured_usec + MEASURE_USEC) {
                a->memory = measure_memory(a);
                a->measured_usec = now_usec();
        }
        memcpy(report.boot_id, a->boot_id, sizeof(report.boot_id));
        report.has_other_guests = a->has_other_guests;
        report.memory = is_libvirt_stuck(a) ? 0 : a->memory; /* 0 keeps the manager from sending guests here */
        for (size_t i = 0; i < c->config->n_storages; i++) {
                const StorageConfig *s = c->config->storages[i];

                if (core_find_usable(c, s->id, NULL) && storage_get_status(c, s)->state == STORAGE_ACTIVE)
                        strlist_append(&report.storages, s->id);
        }
        strlist_append(&report.storages, HA_FIRMWARE_STORAGE);
        LIST_FOREACH (r, &a->local_resources, entry)
                add_row(&report, r);
        a->has_reported = true;
        return job_ha_report_write(j, &report, err);
}

/* --- running one round of the agent, and scheduling the next */

/* Whether the agent or the guard has state left from a time when HA was used, perhaps before storaged started. */
static bool has_leftover_state(const Core *c)
{
        AUTO(guard_state_deinit) GuardState guard = { 0 };

        return (ha_module_state(c)->agent && !LIST_EMPTY(&ha_module_state(c)->agent->local_resources)) ||
               (guard_state_read(c->paths.root, &guard, NULL) >= 0 && guard.is_in_charge);
}

/*
 * Returns whether the agent's next run will start a guest after a failover. The run that first sees the manager's order
 * only inspects the guest.
 */
static bool is_about_to_recover(const HaAgent *a)
{
        const LocalResource *r;

        LIST_FOREACH (r, &a->local_resources, entry)
                if (has_failover_order(r) && r->job.is_running && r->job.step == HA_STEP_WAIT)
                        return true;
        return false;
}

/*
 * Reads HA's configuration and records, and joins this node to HA if necessary. Returns 1 if this node may act on the
 * records, else 0.
 */
static int prepare_round(Job *j, HaAgent *a, HaStore *s, struct storaged_error *err)
{
        Core *c = job_get_core(j);

        if (!membership_is_quorate(c->members))
                TRY(job_ha_own_node_check_stranded(j, err));
        TRY(membership_check_quorum(c->members, err));
        TRY(job_ha_store_load(j, s, err));
        update_all(c, a, s);
        TRY(recall_answers(j, a, err));
        TRY(job_ha_own_node_check_majority(j, s, err));
        return job_ha_own_node_keep(j, s, err);
}

static int run_round(Job *j, void *data, struct storaged_error *err)
{
        AUTO(ha_store_deinit) HaStore s = { 0 };
        Core *c = job_get_core(j);
        bool is_urgent;
        HaAgent *a;
        int r;

        (void) data;
        if (!ha_is_used(c) && !has_leftover_state(c))
                return 0;
        a = ha_agent_get(c);
        if (!a)
                return error_set(err, -EIO,
                                 MSG(CANNOT_READ_NODE_BOOT_ID_PROC,
                                     "can't read this node's boot id from /proc/sys/kernel/random/boot_id"));
        watch_domains(c, "etc", &a->definitions);
        watch_domains(c, "run", &a->statuses);
        if (!a->guard) /* Errors are ignored here, because joining HA reports a missing storaged-guard. */
                (void) guard_watch(c, &ha_agent_background_task, &a->guard, err);
        r = prepare_round(j, a, &s, err);
        if (r != -ECANCELED && a->has_answers)
                drive_all(c, a, r > 0 ? &s : NULL);
        is_urgent = is_about_to_recover(a);
        background_task_schedule(c, &ha_reach_background_task, PERIOD_USEC);
        if (r > 0)
                r = job_ha_own_node_prune(j, &s, err);
        if (r >= 0 && a->has_joined)
                r = write_report(j, a, err);
        if (is_urgent)
                background_task_hurry(c, &ha_agent_background_task);
        return r;
}

/*
 * Schedules an inspection of each guest that no owner has confirmed yet (HaRecord.is_guarded), because it may have been
 * started or moved by hand. Returns false if there is no such guest.
 */
static bool invalidate_unguarded(HaAgent *a)
{
        bool has_any = false;
        LocalResource *r;

        LIST_FOREACH (r, &a->local_resources, entry)
                if (!r->record.is_guarded)
                        r->inspection.is_stale = has_any = true;
        return has_any;
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        HaAgent *a = ha_module_state(c)->agent;
        const bool has_reported = a && a->has_reported;
        const StorageConfig *s = e->trigger == WAKE_ON_STATUS && c->config ? config_find(c->config, e->storage) : NULL;

        if (!ha_is_used(c) && !a && e->trigger != WAKE_ON_READY)
                return;
        /* Ignore a storage whose state has not just changed, as after most refreshes of its status. */
        if (s && has_reported && storage_get_status(c, s)->since_usec + USEC_PER_SEC < now_usec())
                return;
        if (e->trigger == WAKE_ON_VOLUME && a && !invalidate_unguarded(a))
                return;
        background_task_schedule(c, &ha_agent_background_task, 0);
}

const BackgroundTask ha_agent_background_task = {
        .name = "ha",
        .id = "agent",
        .wake_on = WAKE_ON_READY | WAKE_ON_MEMBERS | WAKE_ON_STATUS | WAKE_ON_VOLUME | WAKE_ON_CONFIG,
        .files = WATCHED_FILES(HA_STORE_FILES, "cluster.cfg"),
        .on_event = on_event,
        .run = run_round,
        .retry_first_usec = USEC_PER_SEC / 2,
        .retry_max_usec = 2 * USEC_PER_SEC,
        .failure = "HA agent",
        .is_paced = true,
};
