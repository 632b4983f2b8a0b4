/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/san/lun/lun-problems.h"

#include <inttypes.h>
#include <time.h>

#include "base/clock.h"
#include "base/message.h"
#include "core/storage/storage.h"
#include "modules/san/lun/lun-watch.h"
#include "wire/command-name.h"
#include "wire/json-rows.h"

#define PATH_TIMEOUT_MAX_S 600 /* caps a path's timeout, as a transport may be set to wait for ever */
/* The most LUNs of one storage that are reported by name, because one failed cable may affect thousands. */
#define LUNS_NAMED_MAX 8

static const char *advise(Problems *list, const char *wwid)
{
        return problem_text(list, PUBLIC_MSG(DO_SHOW_LUN, "run `pvesm lun show %s` for details", wwid),
                            command_name_argument(wwid, "WWID"));
}

static uint64_t lost_since(const WatchedLun *w)
{
        return w && w->lost_usec ? (uint64_t) time(NULL) - (now_usec() - w->lost_usec) / USEC_PER_SEC : 0;
}

/*
 * Counts the LUNs with one kind of problem. One cable carries paths to all LUNs, so a node raises only one alarm of
 * each kind, which names the first LUN and the number of LUNs.
 */
typedef struct LunCount {
        const char *alarm;
        unsigned n;
        size_t first; /* the index of the first such problem in the list */
        const WatchedLun *lun;
} LunCount;

static void add_lun(Problems *list, Problem p, const WatchedLun *w, const char *summary, LunCount *count)
{
        p.lun = w->wwid;
        p.remedy = advise(list, w->wwid);
        p.since = lost_since(w);
        if (now_usec() - w->lost_usec <
            (w->timeout_s < PATH_TIMEOUT_MAX_S ? w->timeout_s : PATH_TIMEOUT_MAX_S) * USEC_PER_SEC) {
                problem_undecided(list, count->alarm, NULL);
        } else if (count->n++ == 0) {
                count->first = list->found.n;
                count->lun = w;
        }
        problem_add(list, &p, "%s", summary);
}

static void set_alarm(Problems *list, const LunCount *count, const char *text)
{
        if (count->first < list->found.n)
                list->found.items[count->first].alarm =
                        (ProblemAlarm) { count->alarm, .text = text, .is_of_node = true };
}

static void check_paths(Problems *list, const LunWatch *watch)
{
        LunCount degraded = { "path-lost" }, failed = { "lun-failed" };
        const char *node = list->core->node;
        json_object *lun;

        for (size_t i = 0; (lun = json_get_row(json_get(watch->inventory, "luns"), i)); i++) {
                const WatchedLun *w = strmap_get(&watch->by_wwid, json_get_string(lun, "wwid"));

                bool is_single_disk = w && !json_get(lun, "dm") && w->n_expected < 2; /* such as a card reader */
                bool is_being_removed = json_get_bool(lun, "held", false);

                if (!w || is_single_disk || is_being_removed)
                        continue;
                if (w->n_active == 0) {
                        add_lun(list, (Problem) { "LUN_BROKEN", SEVERITY_ERROR }, w,
                                json_get_string(lun, "reason") ?: PUBLIC_MSG(LUN_NO_PATH, "no path is usable"),
                                &failed);
                        problem_undecided(list, degraded.alarm, NULL);
                } else if (w->lost_usec) {
                        add_lun(list, (Problem) { "LUN_DEGRADED" }, w,
                                problem_text(list,
                                             PUBLIC_MSG(LUN_PATHS_LOST, "%" PRIu64 " of %" PRIu64 " paths are usable",
                                                        count, total),
                                             w->n_active, w->n_expected),
                                &degraded);
                }
        }
        if (degraded.n > 0)
                set_alarm(
                        list, &degraded,
                        problem_text(list,
                                     PUBLIC_MSG(ALARM_PATH_LOST,
                                                "node '%s' has lost paths to %u LUN(s): %s has %" PRIu64 " of %" PRIu64,
                                                node, luns, wwid, count, total),
                                     node, degraded.n, degraded.lun->wwid, degraded.lun->n_active,
                                     degraded.lun->n_expected));
        if (failed.n > 0)
                set_alarm(list, &failed,
                          problem_text(list,
                                       PUBLIC_MSG(ALARM_LUN_FAILED,
                                                  "node '%s' has no usable path to %u LUN(s), including %s", node,
                                                  count, wwid),
                                       node, failed.n, failed.lun->wwid));
}

void problems_of_luns(Problems *list)
{
        const LunWatch *watch = lun_watch_get(list->core);
        json_object *inventory = watch ? watch->inventory : NULL, *luns = json_get(inventory, "luns");
        const char *error = json_get_string(json_get(inventory, "multipathd"), "error");
        Problem p = { "MULTIPATHD_DOWN", SEVERITY_ERROR,
                      .remedy = PUBLIC_MSG(DO_START_MULTIPATHD, "install multipath-tools and start multipathd"),
                      .alarm.name = "multipathd-down" };
        bool is_known = luns && !json_get(inventory, "stale"), has_map = false;

        /*
         * Neither raise nor end the alarms without current data, because only multipathd knows its path checkers'
         * results.
         */
        if (!is_known || error) {
                problem_undecided(list, "path-lost", NULL);
                problem_undecided(list, "lun-failed", NULL);
        }
        if (!is_known) {
                problem_undecided(list, p.alarm.name, NULL);
                return;
        }
        check_paths(list, watch);
        for (size_t i = 0; i < json_count_rows(luns); i++)
                has_map |= json_get(json_get_row(luns, i), "dm") != NULL;
        if (!has_map || !error)
                return;
        p.alarm.text =
                problem_text(list,
                             PUBLIC_MSG(ALARM_MULTIPATHD,
                                        "multipathd does not answer on node '%s', so failed paths are not restored: %s",
                                        node, reason),
                             list->core->node, error);
        problem_add(list, &p, "%s", error);
}

/* --- reporting the problems of the LUNs that one storage uses */

/* Why a guest can't use the LUN, or NULL. */
static const char *find_failure(json_object *lun, bool is_active)
{
        const char *state = json_get_string(lun, "state");

        /* A missing LUN is no failure if the storage is active, because the storage then no longer needs that LUN. */
        if (str_eq(state, "missing"))
                return is_active ? NULL : PUBLIC_MSG(LUN_VANISHED, "this node no longer sees it");
        if (str_eq(state, "failed") || str_eq(state, "changed"))
                return json_get_string(lun, "reason") ?: state;
        return NULL;
}

const char *problems_of_luns_below(Problems *list, const StorageConfig *s, json_object *luns)
{
        const LunWatch *watch = lun_watch_get(list->core);
        bool is_active = storage_get_status(list->core, s)->state == STORAGE_ACTIVE;
        const char *cause = NULL;
        unsigned n_named[2] = { 0 }; /* the number of LUNs named so far, for each severity */
        json_object *lun;

        for (size_t i = 0; (lun = json_get_row(luns, i)); i++) {
                const char *wwid = json_get_string(lun, "wwid"), *failure = find_failure(lun, is_active);
                uint64_t n_active = json_get_uint(lun, "n_active", 0), n_paths = json_get_uint(lun, "n_paths", 0);
                Problem p = { NULL,
                              SEVERITY_ERROR,
                              s->id,
                              wwid,
                              .remedy = advise(list, wwid),
                              .since = lost_since(strmap_get(&watch->by_wwid, wwid)) };

                if (failure) {
                        p.code = "STORAGE_LUN_BROKEN";
                        p.reason = problem_text(list, PUBLIC_MSG(ON_LUN, "LUN %s: %s", wwid, reason), wwid, failure);
                        cause = cause ?: p.reason;
                } else if (n_active > 0 && n_active < n_paths) {
                        p.code = "STORAGE_PATHS_LOST";
                        p.severity = SEVERITY_WARNING;
                        p.reason = problem_text(list,
                                                PUBLIC_MSG(STORAGE_PATHS_LOST,
                                                           "node %s has %" PRIu64 " of %" PRIu64 " paths to LUN %s",
                                                           node, count, total, wwid),
                                                list->core->node, n_active, n_paths, wwid);
                }
                if (p.code && n_named[p.severity]++ < LUNS_NAMED_MAX)
                        problem_add(list, &p, "%s", p.reason);
        }
        return cause;
}
