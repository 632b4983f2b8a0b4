/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The action `doctor`: a row for each problem with this node's LUNs or multipath, or a single row if there is none. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/message.h"
#include "base/shell.h"
#include "base/str.h"
#include "base/try.h"
#include "multipath/actions.h"
#include "multipath/daemon.h"
#include "multipath/inventory.h"
#include "wire/json-rows.h"

#define OUTAGE_SECONDS 90 /* what a switch may need to reboot */
#define CONFIG_MS 2000

static void row(Act *a, const char *severity, const char *code, const char *object, const char *action,
                const char *summary)
{
        json_object *o = json_object_new_object();

        json_add_text(o, "code", code);
        json_add_text(o, "severity", severity);
        json_add_text(o, "object", object);
        json_add_text(o, "summary", summary);
        json_add_text(o, "action", action);
        json_push(a->reply, o);
}

/* "mpatha": multipathd's own names, which each node assigns in a different order. */
static bool is_friendly(const char *name)
{
        return strncmp(name, "mpath", 5) == 0 && name[5] &&
               name[5 + strspn(name + 5, "abcdefghijklmnopqrstuvwxyz")] == '\0';
}

/* multipathd maps a LUN only when it is allowed, which the setup of a volume group does. */
static bool is_spare(json_object *lun)
{
        return str_eq(act_text(lun, "state"), "nomap") && str_eq(act_text(lun, "content"), "none") &&
               json_count_rows(json_get(lun, "holders")) == 0;
}

/* Reads the LUNs' content only if one lacks a map, because that takes I/O on all of them. */
static int collect(Act *a, json_object **ret)
{
        AUTO_JSON *all = NULL;

        TRY(act_collect(a, NULL, false, &all));
        if (json_find_row(json_get(all, "luns"), "state", "nomap"))
                return act_collect(a, NULL, true, ret);
        *ret = TAKE(all);
        return 0;
}

static size_t check_lun(Act *a, json_object *lun)
{
        const char *state = act_text(lun, "state"), *wwid = act_text(lun, "wwid"),
                   *queueing = act_text(lun, "queueing");
        size_t n = 0;

        if (str_eq(state, "ok") && json_get_uint(lun, "n_paths", 0) == 1) {
                row(a, "info", "LUN_SINGLE_PATH", wwid,
                    MSG(CONNECT_SECOND_PATH, "connect a second path; with iSCSI, name the array's other portals with "
                                             "`pvesm set STORAGE --portals`"),
                    MSG(HAS_ONLY_ONE_PATH, "it has only one path, so there is no redundancy"));
                n++;
        }
        if (strcmp(state, "ok") != 0) {
                bool is_error = strcmp(state, "failed") == 0 || strcmp(state, "changed") == 0;
                AUTO(freep) char *word = shell_quote(wwid);
                char action[320];

                if (str_eq(state, "nomap"))
                        (void) snprintf(
                                action, sizeof(action),
                                PUBLIC_MSG(DO_ALLOW_LUN, "run `pvesm lun allow %s` if you want to use it", wwid),
                                word ?: "WWID");
                else
                        (void) snprintf(action, sizeof(action),
                                        PUBLIC_MSG(DO_SHOW_LUN, "run `pvesm lun show %s` for details", wwid),
                                        word ?: "WWID");
                if (is_spare(lun)) {
                        row(a, "info", "LUN_UNUSED", wwid, action,
                            MSG(EMPTY_NOT_IN_USE, "it is empty, and not in use"));
                        return 0;
                }
                row(a, is_error ? "error" : "warning", is_error ? "LUN_BROKEN" : "LUN_DEGRADED", wwid, action,
                    act_text(lun, "reason"));
                n++;
        }
        if (is_friendly(act_text(lun, "name"))) {
                row(a, "warning", "MULTIPATH_FRIENDLY_NAMES", wwid,
                    "make guests and mounts use its WWID instead of that name; then set user_friendly_names no, or "
                    "allow the LUN in multipath.cfg of the cluster (pvesm lun allow)",
                    "its map has a friendly name, which differs between nodes");
                n++;
        }
        if (strcmp(queueing, "on") == 0) {
                row(a, "warning", "MULTIPATH_QUEUES_FOR_EVER", wwid,
                    "allow the LUN in multipath.cfg of the cluster (pvesm lun allow), or set no_path_retry to a number "
                    "where multipath.conf sets `queue`; for many arrays it is not enough to set it in the defaults",
                    "if all paths fail, its I/O hangs forever, and so do LVM and all processes that use it");
                n++;
        }
        /* "-": it is set nowhere. Without a path, "off" may only mean that the time is up. */
        if ((strcmp(queueing, "off") == 0 || strcmp(queueing, "-") == 0) && json_get_uint(lun, "n_active", 0) > 0) {
                row(a, "warning", "MULTIPATH_NO_QUEUEING", wwid,
                    "allow the LUN in multipath.cfg of the cluster (pvesm lun allow); if it is allowed, set "
                    "no-path-retry to a number in its section there",
                    "if all paths fail even for a moment, its guests get I/O errors");
                n++;
        }
        return n;
}

/* In seconds; 0: unknown. */
static long read_polling_interval(const Act *a)
{
        static const char key[] = "\tpolling_interval ";
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(freep) char *config = NULL;
        const char *line = !a->host->root[0] && daemon_ask("show config local", CONFIG_MS, &config, &ignored) >= 0
                                   ? strstr(config, key)
                                   : NULL;

        return line ? strtol(line + strlen(key), NULL, 10) : 0;
}

/* multipathd counts it in checks of the paths. */
static void check_queueing_time(Act *a, json_object *luns)
{
        long interval = read_polling_interval(a);
        char text[128], *end;

        for (size_t i = 0; i < json_object_array_length(luns); i++) {
                json_object *lun = json_object_array_get_idx(luns, i);
                long seconds = strtol(act_text(lun, "queueing"), &end, 10) * interval;

                if (strcmp(end, " chk") != 0 || seconds <= 0 || seconds > OUTAGE_SECONDS)
                        continue;
                (void) snprintf(text, sizeof(text), "if all paths fail for more than %ld s, its guests get I/O errors",
                                seconds);
                row(a, "info", "MULTIPATH_SHORT_QUEUEING", act_text(lun, "wwid"),
                    "allow the LUN in multipath.cfg of the cluster (pvesm lun allow), or raise its no_path_retry",
                    text);
        }
}

int act_doctor(Act *a)
{
        AUTO_JSON *all = NULL;
        const char *error;
        json_object *luns;
        size_t n_san = 0, n_found = 0;
        char text[128];
        int r = collect(a, &all);

        if (r < 0)
                return r;
        luns = json_get(all, "luns");
        for (size_t i = 0; i < json_object_array_length(luns); i++) {
                json_object *lun = json_object_array_get_idx(luns, i);

                if (!inventory_needs_daemon(lun) && !json_get(lun, "fabric"))
                        continue;
                n_san++;
                n_found += check_lun(a, lun);
        }
        error = act_text(json_get(all, "multipathd"), "error");
        if (*error && n_san > 0) {
                row(a, "error", "MULTIPATHD_DOWN", NULL,
                    PUBLIC_MSG(DO_START_MULTIPATHD, "install multipath-tools and start multipathd"), error);
                n_found++;
        }
        (void) snprintf(text, sizeof(text), MSG(SAN_LUNS_ALL_PATHS_UP, "%zu SAN LUNs, all paths are up"), n_san);
        if (n_found == 0)
                row(a, "ok", "LUNS", NULL, NULL, text);
        if (n_san > 0 && !*error)
                check_queueing_time(a, luns);
        return 0;
}
