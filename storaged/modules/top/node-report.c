/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The report has all rows of this node. cluster-report.c removes those that the caller may not see. */
#include "modules/top/node-report.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "modules/san/lun/lun-storages.h"
#include "modules/top/module-state.h"
#include "wire/json-literal.h"

/* Adds the members of IoFigures to `row`, and hands the row over to the array `rows`. */
static void add_row(const Core *c, json_object *rows, json_object *row, IoActivity activity, uint64_t usec)
{
        JSON_SET(row, J_STRING("node", c->node), J_BOOL01("counted", activity.is_counted));
        if (activity.is_counted) {
                io_counters_describe(&activity.done, usec, row);
                JSON_SET(row, J_UINT("in_flight", activity.in_flight),
                         J_IF(activity.is_stalled, J_BOOL01("stalled", true)));
        }
        json_array_append(rows, row);
}

static enum guest_counts_state get_counts_state(const MeteredDisk *disk)
{
        return disk->domain ? guest_counts_get_state(&disk->counts, now_usec()) : GUEST_COUNTS_MISSING;
}

/* The rates are libvirt's, if it has them. Only the kernel knows the requests that are still waiting. */
static void add_disk(const Core *c, json_object *report, const MeteredDisk *disk)
{
        json_object *row = JSON_OBJECT(J_STRING("guest", disk->guest), J_STRING("name", disk->name),
                                       J_STRING("uuid", disk->uuid), J_STRING("disk", disk->slot),
                                       J_STRING("volid", disk->volid), J_STRING("storage", disk->storage));
        const Interval *interval = &top_module_state(c)->interval;
        const enum guest_counts_state state = get_counts_state(disk);
        IoActivity activity = metered_disk_measure(disk, interval);

        if (state != GUEST_COUNTS_MISSING)
                activity.done = disk->counts.done;
        add_row(c, json_get(report, "disks"), row, activity,
                state == GUEST_COUNTS_CURRENT ? disk->counts.usec : interval->usec);
}

static json_object *name_lun(const MeteredLun *lun)
{
        return JSON_OBJECT(J_STRING("wwid", lun->wwid), J_COPY("storages", lun->info));
}

static void add_lun(const Core *c, json_object *report, const MeteredLun *lun)
{
        const Interval *interval = &top_module_state(c)->interval;

        add_row(c, json_get(report, "luns"), name_lun(lun), metered_lun_measure(lun, interval), interval->usec);
        VEC_EACH (path, &lun->paths) {
                json_object *row = name_lun(lun);

                JSON_SET(row, J_COPY("dev", path->info), J_COPY("group", path->info),
                         J_STRING("state", metered_path_get_state(path)),
                         J_STRING("node_port", metered_path_get_node_port(path)),
                         J_STRING("array_port", metered_path_get_array_port(path)));
                add_row(c, json_get(report, "paths"), row, metered_path_measure(path, interval), interval->usec);
        }
}

/* Returns what the report still lacks, or NULL if it is complete. */
static const char *find_pending(const TopModuleState *top)
{
        if (top->interval.usec == 0)
                return "the first measurement is still running";
        if (top->disks.listed_usec < top->disks_wanted_usec)
                return "the guests have not been listed yet";
        if (!top->luns.inventory && top->is_listing_luns)
                return "the LUNs have not been listed yet";
        VEC_EACH (disk, &top->disks.all)
                if (get_counts_state(disk) == GUEST_COUNTS_AWAITED)
                        return "the first measurement is still running";
        return NULL;
}

json_object *node_report_current(Core *c)
{
        const TopModuleState *top = top_module_state(c);
        json_object *report = JSON_OBJECT(J_STRING("node", c->node), J_VALUE("disks", json_array()),
                                          J_VALUE("luns", json_array()), J_VALUE("paths", json_array()));
        const char *pending = find_pending(top);

        if (top->read_error < 0) {
                AUTO(freep) char *reason = xasprintf("can't read /proc/diskstats: %s", strerror(-top->read_error));

                JSON_SET(report, J_STRING("state", "failed"), J_STRING("reason", reason));
                return report;
        }
        JSON_SET(report, J_STRING("state", pending ? "starting" : "ok"), J_STRING("reason", pending));
        if (top->interval.usec == 0)
                return report;
        JSON_SET(report, J_UINT("interval_ms", top->interval.usec / USEC_PER_MSEC));
        VEC_EACH (disk, &top->disks.all)
                add_disk(c, report, disk);
        if (top->luns.inventory)
                alloc_check(luns_mark_storages(c, top->luns.inventory) >= 0);
        VEC_EACH (lun, &top->luns.all)
                add_lun(c, report, lun);
        return report;
}

json_object *node_report_history(const Core *c, const char *wwid)
{
        const MeteredLun *lun = metered_luns_find(&top_module_state(c)->luns, wwid);
        uint64_t now = clock_usec(CLOCK_REALTIME) / USEC_PER_SEC / 60;
        json_object *points = json_array();

        for (uint64_t minute = now + 1 - HISTORY_MINUTES; lun && minute <= now; minute++) {
                const LunMinute *entry = &lun->history[minute % HISTORY_MINUTES];
                json_object *point;

                if (entry->minute != minute || entry->usec == 0)
                        continue;
                point = JSON_OBJECT(J_UINT("time", minute * 60));
                io_counters_describe(&entry->done, entry->usec, point);
                json_array_append(points, point);
        }
        return points;
}
