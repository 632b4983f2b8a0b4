/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The problems of a storage: whatever keeps a guest on this node from using it, or soon will. */
#include "core/config/traits.h"
#include "core/storage/storage.h"
#include "modules/guest-control/pauses.h"
#include "modules/health/module-state.h"
#include "modules/health/monitor/group-problems.h"
#include "modules/health/monitor/holders.h"
#include "modules/health/monitor/initiators.h"
#include "modules/health/monitor/problems.h"
#include "modules/health/monitor/reason.h"
#include "modules/health/monitor/state.h"
#include "modules/health/monitor/storage-watch.h"
#include "modules/san/lun/lun-problems.h"
#include "wire/command-name.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define FULL_ERROR_PERCENT 95
#define THIN_WARNING_PERCENT 75u /* thin storages warn earlier, because running guests stop when one is full */
#define THIN_ERROR_PERCENT 90
#define FULL_DEGRADED_PERCENT 99
#define FULL_MARGIN_PERCENT 2 /* the alarm ends this far below its limit, so that it does not flap */
#define WRITTEN_CONTENTS (STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_ROOTDIR | STORAGED_CONTENT_BACKUP)

static const char *const alarms[] = { "storage-full", "health-check", "storage-unresponsive", "storage-unusable" };

#define N_ALARMS (sizeof(alarms) / sizeof(alarms[0]))

/*
 * Returns the storage's usage in percent. A quota or a file system's reserve can leave nothing available, which counts
 * as 100. A storage whose volumes are made elsewhere, such as LUNs, never has free space, and counts as 0.
 */
static double percent_used(Core *c, const StorageConfig *s)
{
        const StorageStatus *status = storage_get_status(c, s);

        if (status->state != STORAGE_ACTIVE || status->total_bytes == 0 || !type_has_op(s->type, SCHEMA_OP_ALLOC))
                return 0;
        return status->avail_bytes == 0 && status->used_bytes > 0
                       ? 100
                       : 100.0 * (double) status->used_bytes / (double) status->total_bytes;
}

static bool has_thin_volumes(Core *c, const StorageConfig *s)
{
        return storage_get_status(c, s)->space.allocated > 0;
}

static double warning_percent(Core *c, const StorageConfig *s)
{
        uint64_t percent = health_module_state(c)->monitor->config.full_percent;

        return (double) (has_thin_volumes(c, s) && percent > THIN_WARNING_PERCENT ? THIN_WARNING_PERCENT : percent);
}

static void add_thin_facts(Problems *list, const StorageConfig *s, double percent, Problem *p)
{
        const StorageStatus *status = storage_get_status(list->core, s);
        double one_percent = (double) status->total_bytes / 100;

        p->severity = percent >= THIN_ERROR_PERCENT ? SEVERITY_ERROR : SEVERITY_WARNING;
        p->remedy = MSG(GUESTS_THIN_VOLUMES_PAUSE,
                        "guests on thin volumes pause when it is full: enlarge it, or free or move volumes; removing "
                        "snapshots and `pvesm reclaim` help only while there is room");
        p->alarm.text = problem_text(
                list, MSG(SIZE_PROMISED_HOLDS_DATA, "%s; %.0f%% of its size is promised, and %.0f%% holds data"),
                p->alarm.text, (double) status->space.promised / one_percent,
                (double) status->space.used / one_percent);
}

bool storage_is_nearly_full(Core *c, const StorageConfig *s)
{
        return percent_used(c, s) >= warning_percent(c, s);
}

static void check_space(Problems *list, const StorageConfig *s, const WatchedStorage *w)
{
        double percent = percent_used(list->core, s);
        Problem p = { "STORAGE_FULL", percent >= FULL_ERROR_PERCENT ? SEVERITY_ERROR : SEVERITY_WARNING, s->id,
                      .remedy = PUBLIC_MSG(DO_MAKE_ROOM,
                                           "enlarge it, raise its quota, or move volumes to another storage"),
                      .alarm = { "storage-full", .is_shared = s->is_shared } };
        const char *summary;

        if (!storage_is_nearly_full(list->core, s)) {
                if (percent >= warning_percent(list->core, s) - FULL_MARGIN_PERCENT)
                        problem_undecided(list, p.alarm.name, s->id);
                return;
        }
        summary = problem_text(list, PUBLIC_MSG(STORAGE_FULL, "it is %d%% full", percent), (int) percent);
        /*
         * Mark a full storage as degraded only if it has contents that are written. Guests only read ISO images and
         * templates, and a read-only storage for them is always full.
         */
        p.reason = percent >= FULL_DEGRADED_PERCENT && (s->contents & WRITTEN_CONTENTS) ? summary : NULL;
        if (w->forecast.full)
                p.alarm.text =
                        problem_text(list,
                                     PUBLIC_MSG(ALARM_FULL_SOON,
                                                "storage '%s' is %d%% full; at its recent growth it will be full on %s",
                                                storage, percent, text),
                                     s->id, (int) percent, problems_format_day(list, w->forecast.full));
        else
                p.alarm.text = problem_text(
                        list, PUBLIC_MSG(ALARM_FULL, "storage '%s' is %d%% full; %s", storage, percent, reason), s->id,
                        (int) percent,
                        w->forecast.span ? PUBLIC_MSG(NOT_GROWING, "it has not grown recently")
                                         : PUBLIC_MSG(NO_FORECAST, "there is not enough history for a forecast"));
        if (has_thin_volumes(list->core, s))
                add_thin_facts(list, s, percent, &p);
        problem_add(list, &p, "%s", summary);
}

/* The alarm is that of the paused guest. The plugin reports the same if one of its own writes has failed. */
static void check_array(Problems *list, const StorageConfig *s)
{
        const Problem p = { "ARRAY_FULL", SEVERITY_ERROR, s->id, .remedy = reason_find_remedy("ARRAY_FULL"),
                            .reason = MSG(ARRAY_HAS_NO_SPACE, "the array has no space") };

        if (pauses_show_full_array(list->core, s->id) && !strstr(storage_get_status(list->core, s)->reason, p.code))
                problem_add(list, &p, "%s", p.reason);
}

static void add_check(Problems *list, const StorageConfig *s, json_object *check, Problem p)
{
        const char *summary = json_get_string(check, "summary");

        p.code = json_get_string(check, "code");
        p.severity = str_eq(json_get_string(check, "severity"), "error") ? SEVERITY_ERROR : SEVERITY_WARNING;
        p.storage = s->id;
        p.alarm = (ProblemAlarm) { "health-check", .detail = p.code, .is_shared = s->is_shared,
                                   .text = problem_text(list,
                                                        PUBLIC_MSG(ALARM_HEALTH, "storage '%s' reports %s: %s", storage,
                                                                   name, reason),
                                                        s->id, p.code, summary) };
        problem_add(list, &p, "%s", summary);
}

/*
 * Adds the findings of the storage's last health checks. A storage that denies guests access counts only as degraded,
 * because guests that run as another user, or have disks of their own, may still start.
 */
static void add_inspected(Problems *list, const StorageConfig *s, const WatchedStorage *w, json_object *current)
{
        AUTO_JSON *inspected = NULL;

        if (w->health)
                (void) json_parse(w->health, strlen(w->health), &inspected);
        if (!inspected)
                problem_undecided(list, "health-check", s->id);
        JSON_EACH (check, inspected) {
                const char *code = json_get_string(check, "code");
                Problem p = { .remedy = problem_text(
                                      list, PUBLIC_MSG(DO_SHOW_HEALTH, "`pvesm health %s` says what to do", storage),
                                      s->id),
                              .is_cached = true };

                if (reason_locks_guests_out(code) && (s->contents & STORAGED_CONTENT_IMAGES))
                        p.reason = problem_text(list, "%s: %s", code, json_get_string(check, "summary"));
                if (!json_find_row(current, "code", code))
                        add_check(list, s, check, p);
        }
}

/*
 * Adds the problems that the plugin's health checks report. The plugin's report in the storage's status is current,
 * while its other checks date from the last inspection.
 */
static void check_health(Problems *list, const StorageConfig *s, const WatchedStorage *w)
{
        const StorageStatus *status = storage_get_status(list->core, s);
        AUTO_JSON *current = status->reason[0] ? json_array() : NULL;
        const char *remedy = storage_get_traits(s)->health_remedy;
        json_object *check;

        if (status->reason[0])
                (void) reason_add_checks(status->reason, current);
        for (size_t i = 0; (check = json_get_row(current, i)); i++)
                add_check(list, s, check,
                          (Problem) { .remedy = json_get_string(check, "action") ?: remedy, .since = status->since });
        if (status->reason[0] && json_count_rows(current) == 0)
                problem_add(list,
                            &(Problem) { "DEGRADED", .storage = s->id, .since = status->since,
                                         .alarm = { "health-check", .detail = "DEGRADED", .is_shared = s->is_shared } },
                            "%s", status->reason);
        if (!str_eq(w->health, "[]"))
                add_inspected(list, s, w, current);
}

static void check_holders(Problems *list, const StorageConfig *s)
{
        const DeadHolders *all = health_module_state(list->core)->monitor->holders;

        for (size_t i = 0; i < all->found.n; i++) {
                const DeadHolder *h = &all->found.items[i];
                Problem p = { "DEAD_HOLDER", .storage = s->id, .member = h->node, .is_cached = !h->is_member };
                const char *only = list->use == PROBLEMS_EXAMINED && h->n_volumes == 1 ? h->volume : NULL;

                if (!str_eq(h->storage, s->id))
                        continue;
                p.remedy = problem_text(list,
                                        PUBLIC_MSG(DO_TAKE_OVER,
                                                   "to run its guests elsewhere: `pvesm fence %s`, then `pvesm "
                                                   "activate %s --force` on their new node",
                                                   node, volume),
                                        h->node, command_name_argument(only, "VOLUME"));
                /*
                 * Name a volume only for the doctor, because the users of other problem lists may lack the right to see
                 * every volume.
                 */
                if (list->use == PROBLEMS_EXAMINED)
                        problem_add(list, &p,
                                    PUBLIC_MSG(DEAD_HOLDER_OF,
                                               "node '%s' is away and holds %u volume(s), including '%s'", node, count,
                                               volume),
                                    h->node, h->n_volumes, h->volume);
                else
                        problem_add(list, &p,
                                    PUBLIC_MSG(DEAD_HOLDER, "node '%s' is away and holds %u volume(s)", node, count),
                                    h->node, h->n_volumes);
        }
}

static void check_failure(Problems *list, const StorageConfig *s, const char *cause)
{
        const StorageStatus *status = storage_get_status(list->core, s);
        const char *node = list->core->node, *failure = cause ?: status->reason, *reason = s->broken ?: failure;
        Problem p = { "INACTIVE",
                      SEVERITY_ERROR,
                      s->id,
                      .since = status->since,
                      .remedy = PUBLIC_MSG(DO_REMOVE_CAUSE, "remove the cause; pvesm status shows when it works again"),
                      .alarm = { "storage-unusable", .is_shared = s->is_shared } };

        /* No alarm ends until the storage is active again, not even when one kind of failure turns into another. */
        for (size_t i = 0; i < N_ALARMS; i++)
                problem_undecided(list, alarms[i], s->id);
        if (!s->broken && status->state == STORAGE_UNKNOWN)
                return;
        if (!s->broken && strlist_has(&list->core->fenced_storages, s->id)) /* the fence is the problem */
                return;
        p.alarm.text = problem_text(
                list, PUBLIC_MSG(ALARM_UNUSABLE, "storage '%s' can't be used on node '%s': %s", storage, node, reason),
                s->id, node, reason);
        if (s->broken) {
                p.code = "BROKEN";
                p.remedy = PUBLIC_MSG(DO_CORRECT_STORAGE, "correct its definition: pvesm set");
                problem_add(list, &p, "%s", reason);
                return;
        }
        if (status->state == STORAGE_UNRESPONSIVE) {
                p.code = "UNRESPONSIVE";
                p.alarm.name = "storage-unresponsive";
                p.alarm.text = problem_text(list, "storage '%s' does not answer node '%s'%s%s", s->id, node,
                                            cause ? ": " : "", cause ?: "");
        }
        problem_add(list, &p, "%s: %s", storage_state_to_string(status->state), reason);
}

/*
 * Returns true if storaged serves the storage. A storage type without a plugin is not a problem, because Proxmox VE may
 * serve that type.
 */
static bool is_served(const Core *c, const StorageConfig *s)
{
        return s->type && s->type->has_plugin && storage_config_is_enabled_on(s, c->node);
}

void problems_of_storage(Problems *list, const StorageConfig *s)
{
        const Monitor *m = health_module_state(list->core)->monitor;
        const WatchedStorage *w = m ? storage_watch_find(m, s->id) : NULL;
        const char *cause;

        if (!is_served(list->core, s)) {
                for (size_t i = 0; !s->is_disabled && i < N_ALARMS; i++)
                        problem_elsewhere(list, alarms[i], s->id);
                return;
        }
        cause = problems_of_luns_below(list, s, w ? w->luns : NULL);
        if (s->broken || storage_get_status(list->core, s)->state != STORAGE_ACTIVE) {
                check_failure(list, s, cause);
        } else if (w) {
                check_space(list, s, w);
                check_array(list, s);
                check_health(list, s, w);
        }
        if (w) {
                check_holders(list, s);
                problems_of_initiator(list, s);
                problems_of_group(list, s);
        }
}

void problems_of_storages(Problems *list)
{
        const Core *c = list->core;

        for (size_t i = 0; c->is_config_unknown && i < N_ALARMS; i++)
                problem_undecided(list, alarms[i], NULL);
        for (size_t i = 0; !c->is_config_unknown && i < c->config->n_storages; i++)
                problems_of_storage(list, c->config->storages[i]);
}
