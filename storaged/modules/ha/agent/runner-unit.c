/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Runs systemd units. A unit has no hook, so the agent activates and releases its volumes. */
#include "base/alloc.h"
#include "base/try.h"
#include "modules/ha/agent/runner.h"

#include "base/fs.h"
#include "base/parse.h"
#include "core/config/config.h"
#include "modules/ha-state/ownership.h"
#include "modules/ha/agent/disks.h"
#include "modules/members/services.h"
#include "wire/volname.h"

#define SHOW_TIMEOUT_S 30
#define START_TIMEOUT_S 200 /* longer than systemd's own limit */
#define PROCS_SIZE_MAX (1u << 20)

/* Reads the KEY=VALUE lines that `systemctl show` prints for the unit. */
static int show(Job *j, const HaGuest *g, StrList *ret, struct storaged_error *err)
{
        AUTO(freep) char *text = NULL;

        TRY(job_unit(j, "show", g->name, SHOW_TIMEOUT_S, &text, err));
        return strlist_split(ret, text, "\n") < 0 ? error_oom(err) : 0;
}

/* Returns the value that follows `key`, which ends with '=', or "" if there is no such line. */
static const char *get(const StrList *lines, const char *key)
{
        for (size_t i = 0; i < lines->n; i++)
                if (str_skip(lines->items[i], key))
                        return str_skip(lines->items[i], key);
        return "";
}

static uint64_t get_memory(const StrList *lines)
{
        uint64_t bytes;

        return parse_u64(get(lines, "MemoryMax="), &bytes) < 0 ? 0 : bytes; /* the value may be "infinity" */
}

/* Finds any process of a unit that has no main process, as with Type=forking. *ret stays 0 if there is none. */
static int find_any_process(const HaGuest *g, const char *cgroup, pid_t *ret, struct storaged_error *err)
{
        const char *top = access("/sys/fs/cgroup/unified", F_OK) == 0 ? "/sys/fs/cgroup/unified" : "/sys/fs/cgroup";
        AUTO(freep) char *path = xasprintf("%s%s/cgroup.procs", top, cgroup), *text = NULL;
        int r = fs_read_file(path, PROCS_SIZE_MAX, &text, NULL);

        if (r >= 0)
                *ret = (pid_t) strtol(text, NULL, 10);
        if (r >= 0 || r == -ENOENT || r == -ENODEV)
                return 0;
        return error_set(err, r, "can't tell whether unit %s runs: %s: %s", g->name, cgroup, strerror(-r));
}

static int find(Job *j, const HaGuest *g, bool is_thorough, HaSighting *ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList lines = STRLIST_INIT;
        int r = show(j, g, &lines, err);
        const char *state = get(&lines, "ActiveState=");
        uint64_t pid = 0;

        (void) is_thorough;
        if (r < 0)
                return r;
        if (!state[0] || parse_u64(get(&lines, "MainPID="), &pid) < 0 || pid > INT32_MAX)
                return error_set(err, -EBADMSG,
                                 MSG(CANNOT_TELL_WHETHER_UNIT_RUNS,
                                     "can't tell whether unit %s runs: it has no ActiveState or MainPID"),
                                 g->name);
        ret->pid = (pid_t) pid;
        ret->memory = get_memory(&lines);
        ret->is_starting = pid == 0 && (str_eq(state, "activating") || str_eq(state, "deactivating"));
        if ((size_t) snprintf(ret->cgroup, sizeof(ret->cgroup), "%s", get(&lines, "ControlGroup=")) >=
            sizeof(ret->cgroup))
                ret->cgroup[0] = '\0';
        return pid == 0 && !ret->is_starting && ret->cgroup[0] ? find_any_process(g, ret->cgroup, &ret->pid, err) : 0;
}

static int make_profile(const HaGuest *g, uint64_t memory, HaProfile *ret, struct storaged_error *err)
{
        ret->is_known = true;
        ret->memory = memory;
        for (size_t i = 0; i < g->volumes.n; i++) {
                char storage[STORAGE_ID_MAX];
                const char *volname;

                TRY(volid_split(g->volumes.items[i], storage, &volname, err));
                if (!strlist_has(&ret->storages, storage))
                        strlist_append(&ret->storages, storage);
        }
        return 0;
}

static bool calls_gate(const StrList *lines)
{
        for (size_t i = 0; i < lines->n; i++)
                if (str_skip(lines->items[i], "ExecStartPre=") && strstr(lines->items[i], " ha-gate ") &&
                    !strstr(lines->items[i], "ignore_errors=yes"))
                        return true;
        return false;
}

static const char *why_unfit(const StrList *lines)
{
        if (!str_eq(get(lines, "LoadState="), "loaded"))
                return MSG(MISSING_MASKED_INVALID, "is missing, masked or invalid: install it on all nodes");
        if (str_skip(get(lines, "UnitFileState="), "enabled"))
                return MSG(ENABLED_START_EACH_BOOT, "is enabled, so it would start at each boot: disable it");
        if (str_eq(get(lines, "Type="), "oneshot"))
                return MSG(HAS_NO_MAIN_PROCESS, "has no main process: use another Type than oneshot");
        if (!calls_gate(lines))
                return "would start unasked: add ExecStartPre=/usr/sbin/pvesm ha-gate %n";
        return NULL;
}

static int adopt(Job *j, const HaGuest *g, bool is_dry_run, HaProfile *ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList lines = STRLIST_INIT;
        const Core *c = job_get_core(j);

        (void) is_dry_run;
        TRY(show(j, g, &lines, err));
        TRY(make_profile(g, get_memory(&lines), ret, err));
        if (why_unfit(&lines))
                return error_set(err, -EINVAL, MSG(UNIT_NODE, "unit %s on node '%s' %s"), g->name, c->node,
                                 why_unfit(&lines));
        for (size_t i = 0; i < ret->storages.n; i++) {
                const StorageConfig *s = config_find(c->config, ret->storages.items[i]);

                if (!s || !s->is_shared)
                        return error_set_param(
                                err, -EINVAL, "volumes",
                                MSG(CANNOT_FAIL_OVER_STORAGE, "%s can't fail over: storage '%s' %s: use a shared one"),
                                g->id, ret->storages.items[i],
                                s ? MSG(IS_LOCAL, "is local") : MSG(NOT_EXIST, "does not exist"));
        }
        return 0;
}

static int check_fit(Job *j, const char *id, const char *name, char **accepted, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList lines = STRLIST_INIT;

        (void) id, (void) accepted;
        TRY(show(j, &(HaGuest) { .name = (char *) name }, &lines, err));
        if (str_eq(get(&lines, "LoadState="), "loaded"))
                return 0;
        return error_set(err, -ENOENT, MSG(UNIT_NODE, "unit %s on node '%s' %s"), name, job_get_core(j)->node,
                         why_unfit(&lines));
}

static int list_volumes(Job *j, const HaGuest *g, StrList *ret, StrList *ret_kept, struct storaged_error *err)
{
        (void) j, (void) ret_kept, (void) err;
        for (size_t i = 0; i < g->volumes.n; i++)
                strlist_append(ret, g->volumes.items[i]);
        return 0;
}

static int sync_profile(Job *j, const HaGuest *g, bool is_guarded, struct storaged_error *err)
{
        AUTO(ha_profile_deinit) HaProfile profile = { 0 };
        AUTO(ha_ownership_deinit) HaOwnership owner = { 0 };

        (void) is_guarded;
        if (TRY(job_ha_ownership_find(j, g->id, &owner, err)) == 0)
                return ha_ownership_refuse(job_get_core(j), err);
        TRY(make_profile(g, g->memory, &profile, err));
        return job_ha_ownership_write_profile(j, &owner, &profile, err);
}

static int activate(Job *j, const HaGuest *g, const StrList *active, struct storaged_error *err)
{
        return job_ha_disks_activate(j, &g->volumes, active, err);
}

static int start(Job *j, const HaGuest *g, struct storaged_error *err)
{
        return job_unit(j, "start", g->name, START_TIMEOUT_S, NULL, err);
}

/* Returns the unit's stop timeout in seconds. systemd prints the timeout like "1min 30s". */
static unsigned get_stop_timeout(Job *j, const HaGuest *g, bool is_shutdown)
{
        AUTO(strlist_deinit) StrList lines = STRLIST_INIT, parts = STRLIST_INIT;
        unsigned seconds = 0;

        (void) is_shutdown;
        if (show(j, g, &lines, &(struct storaged_error) STORAGED_ERROR_INIT) < 0 ||
            strlist_split(&parts, get(&lines, "TimeoutStopUSec="), " ") < 0)
                return 0;
        VEC_EACH (part, &parts) {
                char *unit;
                unsigned n = (unsigned) strtoul(*part, &unit, 10);

                if (str_eq(unit, "s") || str_eq(unit, "min"))
                        seconds += str_eq(unit, "s") ? n : 60 * n;
                else if (!str_ends_with(unit, "s"))
                        return HA_STOP_TIMEOUT_MAX_S;
        }
        return seconds;
}

static int shut_down(Job *j, const HaGuest *g, unsigned timeout_s, struct storaged_error *err)
{
        int r = job_unit(j, "stop", g->name, timeout_s, NULL, err);

        return r == -ETIMEDOUT ? 0 : r; /* systemd continues the stop after our timeout */
}

/* Kills the unit, and then stops it so that systemd does not restart it. */
static int destroy(Job *j, const HaGuest *g, struct storaged_error *err)
{
        (void) job_unit(j, "kill", g->name, SHOW_TIMEOUT_S, NULL, err); /* the kill fails if no process is left */
        return job_unit(j, "stop", g->name, SHOW_TIMEOUT_S, NULL, err);
}

static int clean_up(Job *j, const HaGuest *g, struct storaged_error *err)
{
        return job_ha_disks_release(j, &g->volumes, err);
}

const HaRunner ha_unit_runner = {
        .find = find,
        .adopt = adopt,
        .check_fit = check_fit,
        .list_volumes = list_volumes,
        .sync = sync_profile,
        .activate = activate,
        .start = start,
        .get_stop_timeout = get_stop_timeout,
        .shut_down = shut_down,
        .kill = destroy,
        .clean_up = clean_up,
};
