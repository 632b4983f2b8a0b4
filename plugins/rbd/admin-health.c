/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Lists the checks that the cluster raises: their meaning for our storages, whether they are muted, and what to do.
 * Checks are identified by their codes, as the texts differ between versions of Ceph.
 */
#include "base/message.h"
#include "rbd/admin.h"

#include <errno.h>
#include <time.h>

#include "wire/json-rows.h"

#define RECHECK_MS 200 /* Ceph sends no event for its health; a monitor answers in a millisecond */

int health_read(Admin *a, json_object **ret, STORAGED_ERR)
{
        AUTO_JSON *health = NULL;
        int r = ceph_mon(&a->cluster, &health, err, "health", "detail", "detail", NULL);

        if (r < 0)
                return r;
        if (!json_get_string(health, "status"))
                return error_set(err, -EPROTO, "the monitors' answer to 'health' can't be read");
        *ret = TAKE(health);
        return 0;
}

/*
 * The status as Proxmox VE shows it: with the details of the health, and with maps of which `status` only shows counts
 * since Octopus.
 */
int act_status(Admin *a, json_object **ret, STORAGED_ERR)
{
        static const struct {
                const char *key, *prefix, *is_whole;
        } maps[] = { { "monmap", "mon dump", "mons" }, { "mgrmap", "mgr dump", "standbys" } };
        AUTO_JSON *status = NULL;
        AUTO_JSON *health = NULL;
        int r = ceph_mon(&a->cluster, &status, err, "status", NULL);

        if (r >= 0 && !json_object_is_type(status, json_type_object))
                r = error_set(err, -EPROTO, "the monitors' answer to 'status' can't be read");
        if (r >= 0)
                r = health_read(a, &health, err);
        if (r >= 0)
                json_add_new(status, "health", TAKE(health));
        for (size_t i = 0; r >= 0 && i < sizeof(maps) / sizeof(maps[0]); i++) {
                AUTO_JSON *map = NULL;

                if (json_get(json_get(status, maps[i].key), maps[i].is_whole))
                        continue;
                r = ceph_mon(&a->cluster, &map, err, maps[i].prefix, NULL);
                if (r >= 0)
                        json_add_new(status, maps[i].key, TAKE(map));
        }
        if (r >= 0)
                *ret = TAKE(status);
        return r;
}

json_object *health_find_check(json_object *health, const char *code)
{
        json_object *all = json_get(health, "checks"), *check = NULL;

        return json_object_is_type(all, json_type_object) && json_object_object_get_ex(all, code, &check) ? check
                                                                                                          : NULL;
}

int health_wait_cleared(Admin *a, const char *code, unsigned limit_ms, health_other_fn other, STORAGED_ERR)
{
        const struct timespec pause = { .tv_nsec = RECHECK_MS * 1000000L };
        uint64_t end = ceph_now_ms() + limit_ms;

        for (;;) {
                AUTO_JSON *health = NULL;
                bool is_other = false;
                int r = health_read(a, &health, err);

                if (r >= 0 && !health_find_check(health, code))
                        return 0;
                if (r >= 0 && other)
                        r = other(a, &is_other, err);
                if (r < 0 || is_other)
                        return r;
                if (ceph_now_ms() >= end)
                        return error_set(
                                err, -ETIMEDOUT,
                                MSG(CLUSTER_STILL_RAISES_AFTER_REPAIR,
                                    "the cluster still raises %s %u s after the repair; see `pvesm ceph health`"),
                                code, limit_ms / 1000);
                if (a->cluster.host->progress(a->cluster.host->handle, 0, 0) != 0)
                        return error_set(err, -ECANCELED,
                                         MSG(STOPPED_WHILE_WAITING_CLEAR, "stopped while waiting for %s to clear"),
                                         code);
                (void) nanosleep(&pause, NULL);
        }
}

/* --- one check */

static json_object *messages(json_object *check)
{
        json_object *detail = json_get(check, "detail"), *lines = json_object_new_array();
        size_t n = json_count_rows(detail);

        for (size_t i = 0; i < n; i++) {
                const char *line = json_get_string(json_object_array_get_idx(detail, i), "message");

                if (line)
                        json_append(lines, "%s", line);
        }
        return lines;
}

static bool contains(json_object *array, const char *text, size_t length)
{
        for (size_t i = 0; i < json_object_array_length(array); i++) {
                const char *s = json_object_get_string(json_object_array_get_idx(array, i));

                if (s && strlen(s) == length && memcmp(s, text, length) == 0)
                        return true;
        }
        return false;
}

/* The storages (ID=POOL) that use one of these pools; all storages if the check is about the whole cluster. */
static json_object *affected_storages(const Admin *a, json_object *pools)
{
        const char *s = admin_get(a, "storages");
        json_object *ids = json_object_new_array();
        bool is_about_all = json_object_array_length(pools) == 0;

        while (s && *s) {
                size_t n = strcspn(s, " "), id = strcspn(s, "= ");

                if (id > 0 && id < n && (is_about_all || contains(pools, s + id + 1, n - id - 1)) &&
                    !contains(ids, s, id))
                        (void) json_object_array_add(ids, json_object_new_string_len(s, (int) id));
                s += n + (s[n] == ' ');
        }
        return ids;
}

static json_object *describe(Admin *a, const char *code, json_object *check, const Check *known)
{
        json_object *o = json_object_new_object(), *lines = messages(check), *pools = json_object_new_array();
        const char *summary = json_get_string(json_get(check, "summary"), "message"),
                   *severity = json_get_string(check, "severity");
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (known && known->explain && known->explain(a, check, lines, pools, &why) < 0)
                json_append(lines, "(can't get details: %s)", why.text);
        json_add_string(o, "code", code);
        json_add_string(o, "severity", severity ? severity : "HEALTH_WARN");
        json_add_string(o, "summary", summary ? summary : code);
        json_add_uint(o, "count", json_get_uint(json_get(check, "summary"), "count", 0));
        json_add_new(o, "muted", json_object_new_boolean(json_get_bool(check, "muted", false) != 0));
        json_add_string(o, "meaning",
                        known ? known->meaning
                              : MSG(NOT_SPECIFIC_STORAGES, "Not specific to storages: see Ceph's manual."));
        json_add_string(o, "advice", known ? known->advice : "https://docs.ceph.com: Health checks");
        json_add_new(o, "repairable", json_object_new_boolean(known && known->repair));
        json_add_new(o, "storages", affected_storages(a, pools));
        json_add_new(o, "pools", pools);
        json_add_new(o, "detail", lines);
        return o;
}

/* Our own checks, for conditions that Ceph doesn't report. */
static void add_ours(Admin *a, json_object *rows)
{
        for (const Check *c = checks; c->code; c++) {
                AUTO_JSON *check = NULL;
                bool is_there = false;

                if (!c->is_there || c->is_there(a, &is_there, NULL) < 0 || !is_there)
                        continue;
                check = json_object_new_object();
                (void) json_object_array_add(rows, describe(a, c->code, check, c));
        }
}

static void add_ratios(Admin *a, json_object *answer)
{
        AUTO_JSON *map = NULL;

        if (ceph_mon(&a->cluster, &map, NULL, "osd dump", NULL) < 0)
                return;
        json_add_new(answer, "nearfull_ratio", json_object_get(json_get(map, "nearfull_ratio")));
        json_add_new(answer, "full_ratio", json_object_get(json_get(map, "full_ratio")));
}

int act_health(Admin *a, json_object **ret, STORAGED_ERR)
{
        AUTO_JSON *health = NULL;
        json_object *all, *rows, *answer;
        char fsid[64] = "";
        int r = health_read(a, &health, err);

        if (r < 0)
                return r;
        rows = json_object_new_array();
        all = json_get(health, "checks");
        if (json_object_is_type(all, json_type_object)) {
                json_object_object_foreach (all, code, check) {
                        (void) json_object_array_add(rows, describe(a, code, check, check_find(code)));
                }
        }
        add_ours(a, rows);
        answer = json_object_new_object();
        if (rados_cluster_fsid(a->cluster.rados, fsid, sizeof(fsid)) > 0)
                json_add_string(answer, "fsid", fsid);
        json_add_string(answer, "status", json_get_string(health, "status"));
        json_add_new(answer, "checks", rows);
        json_add_new(answer, "mutes", json_object_get(json_get(health, "mutes")));
        add_ratios(a, answer);
        *ret = answer;
        return 0;
}
