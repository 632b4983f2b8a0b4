/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The module `san` says which LUNs and paths exist. This file attaches the kernel's counters to them. */
#include "modules/top/luns.h"

#include "base/alloc.h"
#include "wire/json-rows.h"

void metered_luns_deinit(MeteredLuns *luns)
{
        VEC_EACH (lun, &luns->all) {
                VEC_DEINIT(&lun->paths);
                free(lun->history);
        }
        VEC_DEINIT(&luns->all);
        json_object_put(TAKE(luns->inventory));
}

MeteredLun *metered_luns_find(const MeteredLuns *luns, const char *wwid)
{
        VEC_EACH (lun, &luns->all)
                if (str_eq(lun->wwid, wwid))
                        return lun;
        return NULL;
}

/* --- following the inventory */

/* Compares the SCSI address too, because the kernel gives the name of a deleted path to the next new one. */
static bool is_same_path(json_object *a, json_object *b)
{
        return str_eq(json_get_string(a, "dev"), json_get_string(b, "dev")) &&
               str_eq(json_get_string(a, "hctl"), json_get_string(b, "hctl"));
}

static void inherit_figures(MeteredLun *lun, MeteredLun *old)
{
        lun->total = old->total;
        lun->history = TAKE(old->history);
        VEC_EACH (path, &lun->paths)
                VEC_EACH (known, &old->paths)
                        if (is_same_path(path->info, known->info))
                                *path = (MeteredPath) { path->info, known->total, known->this_minute, known->slow };
}

void metered_luns_update(MeteredLuns *luns, json_object *inventory)
{
        AUTO(metered_luns_deinit) MeteredLuns old = *luns;

        *luns = (MeteredLuns) { json_object_get(inventory), .minute = old.minute, .n_minutes = old.n_minutes };
        JSON_EACH (info, inventory) {
                MeteredLun lun = { .info = info, .wwid = json_get_string(info, "wwid") ?: "" };
                MeteredLun *known = metered_luns_find(&old, lun.wwid);

                luns->has_san |= json_get(info, "dm") != NULL;
                JSON_EACH (path, json_get(info, "paths")) {
                        VEC_APPEND(&lun.paths, (MeteredPath) { .info = path });
                        luns->has_san |= json_get(path, "initiator") != NULL;
                }
                if (known)
                        inherit_figures(&lun, known);
                if (!lun.history)
                        lun.history = xcalloc(HISTORY_MINUTES, sizeof(*lun.history));
                VEC_APPEND(&luns->all, lun);
        }
}

/* --- describing a path */

static bool is_usable(const MeteredPath *path)
{
        return json_get_bool(path->info, "usable", false);
}

static bool is_standby(const MeteredPath *path)
{
        return str_eq(json_get_string(path->info, "alua"), "standby") ||
               str_eq(json_get_string(path->info, "checker"), "ghost");
}

/* Returns the path's priority group. Native NVMe multipath has no numbered groups, but prefers the optimized paths. */
static int64_t get_group(const MeteredPath *path)
{
        bool is_optimized = !str_ends_with(json_get_string(path->info, "alua") ?: "", "non-optimized");

        return json_get_int(path->info, "group", is_optimized ? -1 : -2);
}

const char *metered_path_get_state(const MeteredPath *path)
{
        if (!is_usable(path))
                return "failed";
        if (is_standby(path))
                return "standby";
        return path->slow.is_slow ? "slow" : "ok";
}

static const char *get_port(const MeteredPath *path, const char *address_key, const char *name_key)
{
        const char *address = json_get_string(path->info, address_key);

        if (address)
                return address;
        return json_get_string(path->info, name_key) ?: "-";
}

const char *metered_path_get_node_port(const MeteredPath *path)
{
        return get_port(path, "source", "initiator");
}

const char *metered_path_get_array_port(const MeteredPath *path)
{
        return get_port(path, "portal", "target");
}

/* --- measuring */

IoActivity metered_path_measure(const MeteredPath *path, const Interval *interval)
{
        IoActivity activity = { 0 };

        io_activity_add(&activity, interval, json_get_string(path->info, "dev"));
        return activity;
}

IoActivity metered_lun_measure(const MeteredLun *lun, const Interval *interval)
{
        const char *map = json_get_string(lun->info, "dm");
        IoActivity activity = { 0 };

        if (map) {
                io_activity_add(&activity, interval, map);
                return activity;
        }
        /* Add up the paths. With native NVMe multipath, older kernels count nothing for the namespace's own device. */
        VEC_EACH (path, &lun->paths)
                io_activity_add(&activity, interval, json_get_string(path->info, "dev"));
        return activity;
}

/* Returns the history's entry for the minute, and clears the entry if it was that of another hour. */
static LunMinute *open_minute(MeteredLun *lun, uint64_t minute)
{
        LunMinute *entry = &lun->history[minute % HISTORY_MINUTES];

        if (entry->minute != minute)
                *entry = (LunMinute) { .minute = minute };
        return entry;
}

static void compare_paths(MeteredLun *lun, uint64_t minute)
{
        AUTO(freep) PathMinute *paths = xcalloc(lun->paths.n, sizeof(*paths));
        uint64_t lun_requests = io_counters_get_requests(&open_minute(lun, minute)->done);

        for (size_t i = 0; i < lun->paths.n; i++) {
                MeteredPath *path = &lun->paths.items[i];

                paths[i] = (PathMinute) { get_group(path), is_usable(path) && !is_standby(path), path->this_minute };
                path->this_minute = (IoCounters) { 0 };
        }
        for (size_t i = 0; i < lun->paths.n; i++)
                slow_path_update(&lun->paths.items[i].slow, paths, lun->paths.n, i, lun_requests);
}

static void record_lun(MeteredLun *lun, const Interval *interval, uint64_t minute)
{
        IoActivity activity = metered_lun_measure(lun, interval);
        LunMinute *entry = open_minute(lun, minute);

        if (activity.is_counted)
                entry->usec += interval->usec;
        io_counters_add(&entry->done, &activity.done);
        io_counters_add(&lun->total, &activity.done);
        VEC_EACH (path, &lun->paths) {
                activity = metered_path_measure(path, interval);
                io_counters_add(&path->this_minute, &activity.done);
                io_counters_add(&path->total, &activity.done);
        }
}

void metered_luns_record(MeteredLuns *luns, const Interval *interval, uint64_t minute)
{
        if (luns->minute > 0 && minute != luns->minute) {
                VEC_EACH (lun, &luns->all)
                        compare_paths(lun, luns->minute);
                luns->n_minutes++;
        }
        luns->minute = minute;
        VEC_EACH (lun, &luns->all)
                record_lun(lun, interval, minute);
}
