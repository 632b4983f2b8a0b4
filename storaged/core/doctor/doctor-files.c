/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks of the cluster directory: can it be written, and what stands there that should have gone away. Its file system
 * may hang, so each check reads in a thread (job_aside()). The doctor is the thread's meanwhile, so rows may be added
 * there; of core's state it may use the paths alone.
 */
#include "core/doctor/doctor.h"

#include <errno.h>
#include <time.h>

#include "base/clock.h"
#include "base/fs.h"
#include "base/mounts.h"
#include "cluster/membership.h"
#include "core/san/lun-journal.h"
#include "core/san/multipath-config.h"
#include "core/volume/ticket.h"
#include "wire/json.h"

#define LOCK_LIFE_S 120
#define FS_ADVICE "see the log of the cluster file system"

static void read_files(Doctor *d, const char *what, int (*run)(Core *c, void *data, struct storaged_error *err),
                       void *data)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        int r = job_aside(d->job, run, data, &err);

        if (r < 0)
                doctor_row(d, "warning", "CHECK_FAILED", NULL, FS_ADVICE, "can't read the %s: %s", what,
                           fs_strerror(r));
}

/* Calls fn for each entry of a directory; one that does not exist has none. */
static int each_entry(const char *dir, int (*fn)(void *userdata, const char *path, const char *name), void *userdata)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        int r = fs_list_dir(dir, &names);

        if (r < 0)
                return r == -ENOENT || r == -ENOTDIR ? 0 : r;
        strlist_sort(&names);
        for (size_t i = 0; i < names.n && r >= 0; i++) {
                AUTO(freep) char *path = NULL;

                if (names.items[i][0] == '.')
                        continue;
                r = str_printf(&path, "%s/%s", dir, names.items[i]);
                if (r >= 0)
                        r = fn(userdata, path, names.items[i]);
        }
        return r < 0 ? r : 0;
}

/* --- the directory itself */

static void find_file_system(const char *path, char *ret, size_t size)
{
        Mount m;

        if (mounts_find(path, &m) <= 0)
                (void) snprintf(ret, size, "?");
        else if (str_eq(m.type, "fuse")) /* the source is the program's name */
                (void) snprintf(ret, size, "fuse (%.60s)", m.source);
        else
                (void) snprintf(ret, size, "%.60s", m.type);
}

static int write_probe(Core *c, void *data, struct storaged_error *err)
{
        const Doctor *d = data;
        AUTO(freep) char *path = NULL; /* a name of this node's own */
        int r = str_printf(&path, "%s/storaged-doctor-%s", c->paths.priv, d->node);

        (void) err;
        if (r >= 0)
                r = fs_write_atomic(path, "", 0, 0600);
        if (path)
                (void) fs_unlink(path);
        return r;
}

void check_cluster_directory(Doctor *d)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const char *dir = d->core->paths.cluster;
        char type[160];
        int r;

        find_file_system(dir, type, sizeof(type));
        if (!membership_is_quorate(d->core->members)) {
                doctor_row(d, "info", "CLUSTER_DIRECTORY", dir, NULL, "read-only without quorum, on %s", type);
                return;
        }
        r = job_aside(d->job, write_probe, d, &err);
        if (r < 0)
                doctor_row(d, "error", "CLUSTER_DIRECTORY_READ_ONLY", dir,
                           FS_ADVICE "; check its free space and quorum",
                           "the cluster directory (on %s) can't be written: %s", type, fs_strerror(r));
        else
                doctor_row(d, "ok", "CLUSTER_DIRECTORY", dir, NULL, "writable, on %s", type);
}

/* --- locks */

typedef struct Found {
        Doctor *d;
        StrList members;
        unsigned n;
} Found;

static int check_lock(void *userdata, const char *path, const char *name)
{
        Found *found = userdata;
        FsSeen seen = { 0 };
        int r = fs_look(path, &seen);
        long age = (long) (time(NULL) - (time_t) (seen.mtime_ns / UINT64_C(1000000000)));

        if (r < 0 || seen.inode == 0 || age <= LOCK_LIFE_S + 30 || found->n >= DOCTOR_ROWS_MAX)
                return r;
        found->n++;
        doctor_row(found->d, "warning", "STALE_LOCK", name, "the next change takes it over; don't remove it by hand",
                   "the lock '%s' was last renewed %ld s ago: its owner is gone", name, age);
        return 0;
}

static int read_locks(Core *c, void *data, struct storaged_error *err)
{
        AUTO(freep) char *dir = NULL;
        Found found = { .d = data };
        int r = str_printf(&dir, "%s/lock", c->paths.priv);

        (void) err;
        if (r >= 0)
                r = each_entry(dir, check_lock, &found);
        if (r >= 0 && found.n == 0)
                doctor_row(data, "ok", "LOCKS", NULL, NULL, "no stale locks");
        return r;
}

void check_locks(Doctor *d)
{
        read_files(d, "locks", read_locks, d);
}

/* --- leases */

static int check_lease(void *userdata, const char *path, const char *name)
{
        Found *found = userdata;
        AUTO_JSON *record = NULL;
        int r = record_read(path, &record);
        const char *node = json_get_string(record, "node"), *volume = json_get_string(record, "volume");

        if (r == -ENOMEM || r == -ETIMEDOUT || r == -ENOTCONN)
                return r;
        /* A record that can't be read is reported when its volume is used. */
        if (r < 0 || !node || !*node || strlist_has(&found->members, node) || found->n >= DOCTOR_ROWS_MAX)
                return 0;
        if (json_get(record, "alias") && !str_eq(json_get_string(record, "alias"), volume))
                return 0; /* its copy is reported */
        found->n++;
        volume = volume ? volume : name;
        doctor_row(found->d, "warning", "LEASE_OF_UNKNOWN_NODE", volume,
                   "if that node is off for good: pvesm activate VOLUME --force --dead-node NODE, where it is needed",
                   "'%s' is held by node '%s', which is not a member of the cluster", volume, node);
        return 0;
}

static int check_leases_of_storage(void *userdata, const char *path, const char *name)
{
        (void) name;
        return each_entry(path, check_lease, userdata);
}

static int read_leases(Core *c, void *data, struct storaged_error *err)
{
        AUTO(freep) char *dir = NULL;
        Found *found = data;
        int r = str_printf(&dir, "%s/storaged/leases", c->paths.priv);

        (void) err;
        if (r >= 0)
                r = each_entry(dir, check_leases_of_storage, found);
        if (r >= 0 && found->n == 0)
                doctor_row(found->d, "ok", "LEASES", NULL, NULL, "all leases belong to members of the cluster");
        return r;
}

void check_leases(Doctor *d)
{
        Found found = { .d = d, .members = STRLIST_INIT };
        size_t n = 0;
        const Member *members = membership_get_members(d->core->members, &n);
        int r = strlist_adds(&found.members, d->node);

        for (size_t i = 0; i < n && r >= 0; i++)
                r = strlist_adds(&found.members, members[i].name);
        if (r >= 0)
                read_files(d, "leases", read_leases, &found);
        strlist_deinit(&found.members);
}

/* --- migrations */

static int read_tickets(Core *c, void *data, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList volumes = STRLIST_INIT;
        uint64_t now = clock_usec(CLOCK_REALTIME) / USEC_PER_SEC;
        unsigned n = 0, n_expired = 0;
        int r = ticket_list(&c->paths, &volumes);

        for (size_t i = 0; i < volumes.n && r >= 0; i++) {
                AUTO(freep) char *path = NULL;
                Ticket t = TICKET_INIT;

                r = ticket_path(&c->paths, volumes.items[i], &path);
                if (r < 0 || ticket_load(path, volumes.items[i], &t, err) < 0 || t.state == TICKET_NONE)
                        continue;
                n++;
                if (t.expires + 60 > now || n_expired >= DOCTOR_ROWS_MAX)
                        continue;
                n_expired++;
                doctor_row(data, "warning", "STALE_TICKET", t.volume,
                           "pvesm migrate commit if the guest runs on the target, else pvesm migrate abort",
                           "the migration of '%s' from '%s' to '%s' has expired and was neither committed nor aborted",
                           t.volume, t.source, t.target);
        }
        if (r >= 0 && n_expired == 0)
                doctor_row(data, "ok", "TICKETS", NULL, NULL, "no expired migrations; under way: %u", n);
        return r;
}

void check_tickets(Doctor *d)
{
        read_files(d, "migration tickets", read_tickets, d);
}

/* --- LUNs */

static void check_removal(void *userdata, const char *wwid)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO_JSON *journal = NULL;
        AUTO(freep) char *action = NULL;
        Doctor *d = userdata;
        const char *step;

        if (lun_journal_read(d->core, wwid, &journal, &err) < 0) {
                doctor_row(d, "warning", "LUN_REMOVAL", wwid, NULL, "%s", err.text);
                return;
        }
        step = json_get_string(journal, "step");
        if (str_printf(&action,
                       str_eq(step, "unmap") ? "unmap the LUN on the array, then run pvesm lun remove %s again"
                                             : "run pvesm lun remove %s again, unless a task is doing it now",
                       wwid) >= 0)
                doctor_row(d, "warning", "LUN_REMOVAL", wwid, action,
                           "the removal of this LUN is unfinished; next step: %s", step);
}

static int read_removals(Core *c, void *data, struct storaged_error *err)
{
        (void) err;
        lun_journal_each(c, check_removal, data);
        return 0;
}

void check_luns(Doctor *d)
{
        const char *error = multipath_config_get_error(d->core);

        if (error)
                doctor_row(d, "error", "MULTIPATH_CFG", "multipath.cfg",
                           "correct it; pvesm lun multipath shows whether it is applied",
                           "the cluster's multipath.cfg is not applied on this node: %s", error);
        else if (multipath_config_is_applied(d->core))
                doctor_row(d, "ok", "MULTIPATH_CFG", NULL, NULL, "the cluster's multipath.cfg is applied");
        read_files(d, "removals of LUNs", read_removals, d);
}
