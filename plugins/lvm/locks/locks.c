/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * With DLM, the cluster's membership tells which nodes use the locks. With sanlock, all state is on the LUN: each node
 * writes to its own sector, given by its host id, and learns about changes of others when it next renews its leases.
 * One volume group also contains sanlock's global lock, which LVM needs to create and remove groups and physical
 * volumes. Before that group is removed, the lock must be moved to another group, or no group could be created any
 * more.
 */
#include "lvm/locks/locks.h"

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <string.h>

#include <libdevmapper.h>
#include <unistd.h>

#include <storaged/cleanup.h>

#include "base/message.h"
#include "common-lvm/lockd.h"
#include "common-lvm/sanlock.h"
#include "lvm/locks/cutoff.h"
#include "lvm/locks/dlm.h"
#include "lvm/locks/lvmlocal.h"
#include "wire/json-rows.h"

#define CUT_OFF_PROGRAM "storaged-cut-off" /* in the directory of the worker */
#define SANLOCK_SOCKET "/run/sanlock/sanlock.sock"
#define DLM_DEVICE "/dev/misc/dlm-control"
/* sanlock notices at its next renewal that others have left: every 20 s by default. */
#define LEAVE_TRIES 240
#define LEAVE_PAUSE_MSEC 500
#define GLOBAL_TRIES 60
#define START_WAIT_S 600

static int need_daemon(const struct storaged_host *host, bool is_there, const char *locking, const char *what,
                       struct storaged_error *err)
{
        if (is_there)
                return 0;
        return error_set(err, -EHOSTDOWN,
                         "node %s: " PUBLIC_MSG(NO_LOCK_MANAGER,
                                                "%s is not running, but %s locks need it; start it there (systemctl "
                                                "enable --now %s), or use --locking none",
                                                daemon, locking, text),
                         host->node, what, locking, what);
}

int locks_check(const struct storaged_host *host, const char *locking, json_object **ret, struct storaged_error *err)
{
        bool has_sanlock = strcmp(locking, "sanlock") == 0;
        LvmLocal local = { 0 };
        int r;

        if (strcmp(locking, "none") == 0)
                return 0;
        r = need_daemon(host, lockd_is_running(), locking, "lvmlockd", err);
        if (r == 0 && strcmp(locking, "dlm") == 0)
                r = need_daemon(host, access(DLM_DEVICE, F_OK) == 0 || access("/sys/kernel/dlm", F_OK) == 0, locking,
                                "dlm", err);
        if (r == 0 && has_sanlock)
                r = need_daemon(host, access(SANLOCK_SOCKET, F_OK) == 0, locking, "sanlock", err);
        if (r == 0 && has_sanlock)
                r = lvmlocal_read(LVMLOCAL_FILE, &local, err);
        if (r < 0 || !has_sanlock)
                return r;
        *ret = json_object_new_object();
        (void) json_object_object_add(*ret, "host_id", json_object_new_int((int) local.host_id));
        return 0;
}

int locks_add_rivals(const struct storaged_host *host, const char *locking, json_object *answer)
{
        AUTO(strlist_deinit) StrList groups = STRLIST_INIT;
        const char *fixed;
        int r = 0;

        if (str_eq(locking, "none"))
                return 0;
        if (str_eq(locking, "sanlock"))
                r = dlm_list_groups(&groups);
        else if (access(SANLOCK_SOCKET, F_OK) == 0)
                (void) sanlock_list_groups(host, &groups);
        for (size_t i = 0; r >= 0 && i < groups.n; i++)
                r = json_push(json_ensure(answer, "rivals", json_object_new_array),
                              json_object_new_string(groups.items[i]));
        fixed = lockd_get_fixed_manager();
        return r < 0 || str_eq(fixed, locking) ? r : json_add_string(answer, "fixed", fixed);
}

static int find_program(char *ret, size_t size)
{
        char own[PATH_MAX];
        ssize_t n = readlink("/proc/self/exe", own, sizeof(own) - 1);
        char *end;

        if (n <= 0)
                return -ENOENT;
        own[n] = '\0';
        end = strrchr(own, '/');
        if (!end)
                return -ENOENT;
        if (snprintf(ret, size, "%.*s" CUT_OFF_PROGRAM, (int) (end + 1 - own), own) >= (int) size)
                return -ENAMETOOLONG;
        return access(ret, X_OK) == 0 ? 0 : -ENOENT;
}

int locks_configure(const struct storaged_host *host, unsigned host_id, struct storaged_error *err)
{
        char program[PATH_MAX] = "";
        LvmLocal global = { 0 };
        int r;

        if (find_program(program, sizeof(program)) < 0) {
                host->log(host->handle, STORAGED_LOG_WARNING,
                          "missing " CUT_OFF_PROGRAM
                          " next to the worker: volumes won't be cut off when leases are lost");
                program[0] = '\0';
        }
        r = lvmlocal_read(LVM_FILE, &global, err);
        return r < 0 ? r : lvmlocal_write(LVMLOCAL_FILE, host_id, *program && !global.has_kill ? program : NULL, err);
}

static json_object *groups_in(json_object *report)
{
        return json_object_object_get(json_object_array_get_idx(json_object_object_get(report, "report"), 0), "vg");
}

/* Whether this node sees no other group with locks. */
static bool is_only_with_locks(const char *vg)
{
        LvmCmd all = { .what = vg, .is_unlocked = true };
        AUTO_JSON *report = NULL;

        if (lvm_cmd_report(&all, "find another volume group with locks", &report, NULL,
                           "vgs --shared --reportformat json -o vg_name -S vg_lock_type=sanlock||vg_lock_type=dlm") < 0)
                return false;
        JSON_EACH (row, groups_in(report))
                if (!str_eq(json_get_string(row, "vg_name"), vg))
                        return false;
        return true;
}

/* lvmlockd chooses the manager of the global lock anew only when it has no lockspace, and prefers DLM if that runs. */
bool locks_leave_dlm(const char *vg)
{
        if (access(DLM_DEVICE, F_OK) < 0 || lockd_get_fixed_manager() || lockd_try_lock(vg) != LOCKD_STOPPED ||
            !is_only_with_locks(vg))
                return false;
        for (int i = 0; i < GLOBAL_TRIES; i++) {
                if (lockd_leave_global())
                        return true;
                (void) poll(NULL, 0, LEAVE_PAUSE_MSEC);
        }
        return false;
}

int locks_start(const struct storaged_host *host, LvmCmd *c, const char *vg, struct storaged_error *err)
{
        int r = need_daemon(host, lockd_is_running(), "shared", "lvmlockd", err);

        if (r == 0 && c->host_id)
                r = locks_configure(host, c->host_id, err);
        if (r < 0)
                return r;
        c->skips_global = c->uses_sanlock && locks_leave_dlm(vg);
        r = lvm_cmd_start_locks(c, vg, START_WAIT_S, err);
        return r == 0 && c->skips_global && !lockd_has_global() ? lockd_enable_global(vg, err) : r;
}

/* Moves the global lock to another sanlock group whose locks are started here. Without one, nobody needs it. */
static int keep_global(const struct storaged_host *host, LvmCmd *c, const char *vg, bool *ret_has,
                       struct storaged_error *err)
{
        json_object *report = NULL, *rows;
        int r;

        *ret_has = lockd_has_global();
        if (*ret_has)
                return 0;
        (void) lvm_cmd_limit(c, NULL, 0); /* it is on other devices */
        r = lvm_cmd_report(c, ACTION_MSG(TO_FIND_ANOTHER_VG_SANLOCK, "find another volume group with sanlock"), &report,
                           err, "vgs --reportformat json -o vg_name,vg_lock_type");
        if (r < 0)
                return r;
        rows = groups_in(report);
        for (size_t i = 0; rows && i < json_object_array_length(rows) && !*ret_has; i++) {
                json_object *row = json_object_array_get_idx(rows, i);
                const char *name = json_object_get_string(json_object_object_get(row, "vg_name"));
                const char *type = json_object_get_string(json_object_object_get(row, "vg_lock_type"));

                if (!name || !type || strcmp(type, "sanlock") != 0 || strcmp(name, vg) == 0)
                        continue;
                r = lockd_enable_global(name, err);
                *ret_has = r == 0;
                if (r == 0)
                        host->log(host->handle, STORAGED_LOG_INFO,
                                  "moved sanlock's global lock from volume group \"%s\" to \"%s\"", vg, name);
        }
        json_object_put(report);
        return *ret_has ? 0 : r;
}

/*
 * lvmlockd 2.03.31 fails to release the leases of a sanlock group that is being removed: vgremove hangs, and sanlock
 * makes lvmlockd stop its other lockspaces. 2.03.16, which has libdevmapper 1.02.185, is known to work.
 */
static bool can_remove_with_leases(void)
{
        char version[64];

        return dm_get_library_version(version, sizeof(version)) && strverscmp(version, "1.02.186") < 0;
}

/* Makes the same check for other hosts as LVM, then turns a sanlock group into one without locks. */
static int drop_leases(LvmCmd *c, const char *vg, struct storaged_error *err)
{
        int r = lvm_cmd_start_locks(c, vg, START_WAIT_S, err);

        if (r < 0)
                return r;
        for (int i = 1; (r = lockd_check_alone(vg, err)) == -EBUSY && i < LEAVE_TRIES; i++)
                (void) poll(NULL, 0, LEAVE_PAUSE_MSEC);
        if (r >= 0)
                r = lvm_cmd(c, ACTION_MSG(TO_STOP_LOCKS_VG, "stop the locks of the volume group"), err,
                            "vgchange --lock-stop %s", vg);
        if (r >= 0)
                r = lvm_cmd(c, ACTION_MSG(TO_REMOVE_LOCKS_VG, "remove the locks of the volume group"), err,
                            "vgchange -y --locktype none --lockopt force %s", vg);
        return r;
}

static int remove_without_leases(const struct storaged_host *host, LvmCmd *c, const char *vg,
                                 struct storaged_error *err)
{
        bool has_global = true;
        int r = drop_leases(c, vg, err);

        if (r >= 0)
                r = keep_global(host, c, vg, &has_global, err);
        c->is_unlocked = !has_global;
        return r < 0 ? r : lvm_cmd(c, ACTION_MSG(TO_REMOVE_VG, "remove the volume group"), err, "vgremove -qq %s", vg);
}

int locks_remove_vg(const struct storaged_host *host, LvmCmd *c, const char *vg, const char *lock_type,
                    struct storaged_error *err)
{
        bool has_global = true;
        int r = -EBUSY;

        if (strcmp(lock_type, "sanlock") == 0 && !can_remove_with_leases())
                return remove_without_leases(host, c, vg, err);
        for (int i = 0; r == -EBUSY && i < LEAVE_TRIES; i++) {
                if (i > 0)
                        (void) poll(NULL, 0, LEAVE_PAUSE_MSEC);
                r = lvm_cmd(c, ACTION_MSG(TO_REMOVE_VG, "remove the volume group"), err, "vgremove -qq %s", vg);
                if (r < 0 && !strstr(err->text, "not stopped on other hosts"))
                        break;
        }
        if (r < 0 || strcmp(lock_type, "sanlock") != 0)
                return r;
        r = keep_global(host, c, vg, &has_global, err);
        c->is_unlocked = !has_global; /* the next commands would need the global lock, which no longer exists */
        return r;
}

/* The global lock is moved even if the volume with the leases stays. */
static int leave_sanlock(const struct storaged_host *host, LvmCmd *c, const char *vg, struct storaged_error *err)
{
        bool has_global;
        int r = drop_leases(c, vg, err);

        if (r < 0)
                return r;
        r = lvm_cmd(c, ACTION_MSG(TO_REMOVE_LOCKS_VG, "remove the locks of the volume group"), err,
                    "lvremove -y %s/" LVMLOCK, vg);
        return keep_global(host, c, vg, &has_global, err) ?: r;
}

int locks_convert_vg(const struct storaged_host *host, LvmCmd *c, const char *vg, const char *from, const char *to,
                     struct storaged_error *err)
{
        if (strcmp(from, "sanlock") == 0 && strcmp(to, "none") == 0)
                return leave_sanlock(host, c, vg, err);
        /* There is no global lock before the first group with sanlock, which gets it. */
        return lvm_cmd(
                c, ACTION_MSG(TO_CONVERT_VG, "convert the volume group"), err, "vgchange -y --locktype %s%s %s", to,
                strcmp(to, "sanlock") == 0 && !lockd_has_global() && is_only_with_locks(vg) ? " --lockopt skipgl" : "",
                vg);
}
