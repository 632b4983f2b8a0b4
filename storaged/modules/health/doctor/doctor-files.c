/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Checks of the cluster directory: can it be written, and what stands there that should have gone away. Its file system
 * may hang, so each check reads in a thread (job_in_io_thread()). The doctor is the thread's meanwhile, so rows may be
 * added there; of core's state it may use the paths alone.
 */
#include "core/record-kinds.h"
#include "modules/health/doctor/examination.h"

#include <errno.h>
#include <time.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/fs.h"
#include "base/mounts.h"
#include "base/test-cluster.h"
#include "cluster/membership.h"
#include "core/volume/held.h"
#include "core/volume/ticket.h"
#include "wire/command-name.h"
#include "wire/json-literal.h"
#include "wire/json.h"
#include "wire/vg-record.h"

#define LOCK_LIFE_S 120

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

/* The cluster file system stays read-only despite a quorum while too many of the voting nodes don't run it. */
static void report_waiting_directory(Doctor *d, const char *type, int error)
{
        AUTO(strbuf_deinit) StrBuf voters = STRBUF_INIT, action = STRBUF_INIT;
        size_t n = 0;
        const Member *members = membership_get_members(d->core->members, &n);

        for (const Member *m = members; m < members + n; m++)
                if (m->is_online)
                        strbuf_addf(&voters, "%s%s", voters.len > 0 ? ", " : "", m->name);
        strbuf_addf(&action, "check that the cluster file system runs on %s; where it was removed, stop Corosync",
                    voters.data ?: "");
        doctor_row(d, "error", "CLUSTER_DIRECTORY_READ_ONLY", d->core->paths.cluster, action.data,
                   PUBLIC_MSG(CLUSTER_DIRECTORY_UNWRITABLE, "the cluster directory (on %s) can't be written: %s", text,
                              reason),
                   type, fs_strerror(error));
}

void check_cluster_directory(Doctor *d)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const char *dir = d->core->paths.cluster;
        char type[160];
        int r;

        find_file_system(dir, type, sizeof(type));
        if (!membership_is_quorate(d->core->members)) {
                doctor_row(d, "info", "CLUSTER_DIRECTORY", dir, NULL,
                           MSG(READ_ONLY_WITHOUT_QUORUM, "read-only without quorum, on %s"), type);
                return;
        }
        r = job_in_io_thread(d->job, write_probe, d, &err);
        if ((r == -EACCES || r == -EROFS) && membership_is_cluster(d->core->members))
                report_waiting_directory(d, type, r);
        else if (r < 0)
                doctor_row(d, "error", "CLUSTER_DIRECTORY_READ_ONLY", dir,
                           r == -ETIMEDOUT
                                   ? MSG(WAITS_WHILE_COROSYNC_FINDS_OUT,
                                         "it waits while Corosync finds out that a "
                                         "node is lost; if this lasts, " DOCTOR_FS_ADVICE)
                                   : MSG(CHECK_FREE_SPACE_QUORUM, DOCTOR_FS_ADVICE "; check its free space and quorum"),
                           PUBLIC_MSG(CLUSTER_DIRECTORY_UNWRITABLE,
                                      "the cluster directory (on %s) can't be written: %s", text, reason),
                           type, fs_strerror(r));
        else
                doctor_row(d, "ok", "CLUSTER_DIRECTORY", dir, NULL, MSG(WRITABLE_ON, "writable, on %s"), type);
}

/* --- locks */

typedef struct Found {
        Doctor *d;
        StrList members;
        json_object *volumes; /* the keys are the volumes that were reported */
        unsigned n;
} Found;

/* Proxmox VE keeps locks in the same directory, and never removes some of them, such as those of its HA. */
static bool is_taken_by_storaged(const char *name)
{
        static const char *const prefixes[] = { "storage", "file-", "pvecm" };

        for (size_t i = 0; i < ELEMENTSOF(prefixes); i++)
                if (str_skip(name, prefixes[i]))
                        return true;
        return false;
}

static int check_lock(Found *found, const char *path, const char *name)
{
        FsSeen seen = { 0 };
        int r = fs_look(path, &seen);
        long age = (long) (time(NULL) - (time_t) (seen.mtime_ns / UINT64_C(1000000000)));

        if (r < 0 || seen.inode == 0 || age <= LOCK_LIFE_S + 30 || found->n >= DOCTOR_ROWS_MAX)
                return r;
        found->n++;
        doctor_row(found->d, "warning", "STALE_LOCK", name,
                   PUBLIC_MSG(DO_LEAVE_LOCK, "the next change takes it over; don't remove it by hand"),
                   PUBLIC_MSG(LOCK_STALE, "the lock '%s' was last renewed %ld s ago: its owner is gone", name, seconds),
                   name, age);
        return 0;
}

static int read_locks(Core *c, void *data, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList locks = { 0 };
        Found found = { .d = data };
        int r = record_list(&c->paths, &lock_record_kind, &locks, err);

        for (size_t i = 0; r >= 0 && i < locks.n; i++)
                if (is_taken_by_storaged(locks.items[i].name))
                        r = check_lock(&found, locks.items[i].path, locks.items[i].name);
        if (r >= 0 && found.n == 0)
                doctor_row(data, "ok", "LOCKS", NULL, NULL, MSG(NO_STALE_LOCKS, "no stale locks"));
        return r;
}

static int list_writers(Core *c, void *names, struct storaged_error *err)
{
        return record_list_names(&c->paths, &vg_writer_record_kind, names, err);
}

static void check_writers(Doctor *d)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        doctor_read_files(d, "changes of volume groups", list_writers, &names);
        VEC_EACH (name, &names) {
                const char *at = strchr(*name, '@');
                const Member *m = at ? membership_find(d->core->members, at + 1) : NULL;

                if (m && !m->is_online)
                        doctor_row(d, "error", "VG_CHANGE_UNFINISHED", *name,
                                   doctor_action(d,
                                                 "start that node, or run `pvesm fence %s`; or power it off and "
                                                 "remove " VG_WRITERS_CLUSTER "/%s",
                                                 m->name, *name),
                                   "node '%s' was lost while it changed volume group %.*s: no volume there can be "
                                   "created, removed or grown",
                                   m->name, (int) (at - *name), *name);
        }
}

static void check_test_cluster(Doctor *d)
{
        AUTO(freep) char *mark = xasprintf("%s" TEST_CLUSTER_PATH, d->core->paths.root);

        if (fs_exists(mark) > 0)
                doctor_row(d, "error", "TEST_CLUSTER", NULL,
                           PUBLIC_MSG(DO_UNMARK_TEST_CLUSTER, "remove that file, and restart clusterfs"),
                           PUBLIC_MSG(TEST_CLUSTER,
                                      "%s marks this node as part of a test cluster, whose locks may expire while they "
                                      "are held",
                                      path),
                           mark);
}

void check_locks(Doctor *d)
{
        check_test_cluster(d);
        if (d->skips_shared)
                return;
        doctor_read_files(d, "locks", read_locks, d);
        if (membership_is_quorate(d->core->members))
                check_writers(d);
}

/* --- leases */

/* A record that is damaged is reported by check_records(). */
static int check_holder(void *userdata, const char *node, const char *volume)
{
        Found *found = userdata;
        const bool has_room = (unsigned) json_object_object_length(found->volumes) < DOCTOR_ROWS_MAX;

        if (has_room && !strlist_has(&found->members, node) && held_note_once(found->volumes, volume))
                doctor_row(found->d, "warning", "LEASE_OF_UNKNOWN_NODE", volume,
                           doctor_action(found->d,
                                         PUBLIC_MSG(DO_NAME_DEAD_NODE,
                                                    "if that node is off for good: pvesm activate %s --force "
                                                    "--dead-node %s, where it is needed",
                                                    volume, node),
                                         command_name_argument(volume, "VOLUME"), command_name_argument(node, "NODE")),
                           PUBLIC_MSG(LEASE_OF_STRANGER,
                                      "'%s' is held by node '%s', which is not a member of the cluster", volume, node),
                           volume, node);
        return 0;
}

static int read_leases(Core *c, void *data, struct storaged_error *err)
{
        Found *found = data;
        AUTO_JSON *volumes = found->volumes = json_empty_object();
        int r = held_each(c, check_holder, found, err);

        if (r >= 0 && json_object_object_length(volumes) == 0)
                doctor_row(found->d, "ok", "LEASES", NULL, NULL,
                           MSG(ALL_LEASES_BELONG_MEMBERS_CLUSTER, "all leases belong to members of the cluster"));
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
        if (r >= 0 && !d->skips_shared)
                doctor_read_files(d, "leases", read_leases, &found);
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
                           PUBLIC_MSG(DO_DECIDE_MIGRATION,
                                      "pvesm migrate commit if the guest runs on the target, else pvesm migrate abort"),
                           PUBLIC_MSG(MIGRATION_EXPIRED,
                                      "the migration of '%s' from '%s' to '%s' has expired and was neither committed "
                                      "nor aborted",
                                      volume, source, target),
                           t.volume, t.source, t.target);
        }
        if (r >= 0 && n_expired == 0)
                doctor_row(data, "ok", "TICKETS", NULL, NULL,
                           MSG(NO_EXPIRED_MIGRATIONS, "no expired migrations; under way: %u"), n);
        return r;
}

void check_tickets(Doctor *d)
{
        if (!d->skips_shared)
                doctor_read_files(d, "migration tickets", read_tickets, d);
}
