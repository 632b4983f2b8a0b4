/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Migration of a guest's disks, one after another: each is a VOLUME_HANDOVER under the volume's lock (see
 * handover.c), so whatever happens to the next one, this one is complete or will be completed by the recovery. That
 * does the same for all volumes whose tickets ask something of this node.
 */
#include "core/volume/migrate.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/inotify.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/fault.h"
#include "base/fs.h"
#include "base/guard.h"
#include "base/log.h"
#include "base/vec.h"
#include "cluster/watch.h"
#include "core/config/config.h"
#include "core/job/job.h"
#include "core/job/record.h"
#include "core/module.h"
#include "core/record-kinds.h"
#include "core/volume/held.h"
#include "core/volume/records.h"
#include "core/config/guest-files.h"
#include "core/volume/volume.h"
#include "wire/config/guestconf.h"
#include "wire/json-literal.h"
#include "wire/json.h"

#define RECOVERY_PAUSE_USEC USEC_PER_SEC
#define AWAIT_PAUSE_USEC (50 * USEC_PER_MSEC)

typedef struct Migration {
        const char *step; /* prepare, commit, abort */
        char *target, *user;
        migrate_permit_fn permit;
        uint64_t life_s;
        uint32_t vmid; /* all disks of this guest; 0: one volume */
        StrList volumes;
        const enum ticket_guest *guest; /* recover: where it is, if its ticket is about to expire; or NULL */
        uint64_t expires;               /* with `guest`: of the ticket under which it was looked for */
} Migration;

static void migration_free(void *data)
{
        Migration *m = data;

        free(m->target);
        free(m->user);
        strlist_deinit(&m->volumes);
        free(m);
}

/* --- one volume */

static int hand_over(Job *j, const Migration *m, const char *step, const char *volid, json_object **ret,
                     struct storaged_error *err)
{
        VolumeCall call = { .op = VOLUME_HANDOVER, .user = m->user };
        AUTO_JSON *args = json_object_new_object();
        char storage[STORAGE_ID_MAX];
        int r = volid_split(volid, storage, &call.volname, err);

        if (r < 0)
                return r;
        r = json_add_string(args, "step", step);
        if (r >= 0)
                r = json_add_string(args, "target", m->target);
        if (r >= 0 && m->life_s > 0)
                r = json_add_uint(args, "life", m->life_s);
        if (r >= 0 && m->guest)
                r = json_add_int(args, "guest", *m->guest);
        if (r >= 0 && m->guest)
                r = json_add_uint(args, "expires", m->expires);
        if (r < 0)
                return error_set(err, r, MSG(OUT_OF_MEMORY, "out of memory"));
        call.storage = storage;
        call.args = args;
        return job_volume(j, &call, ret, err);
}

/* A ticket that can't be read is reported by whatever comes next. */
int job_await_ticket(Job *j, const char *volid, uint64_t usec, struct storaged_error *err)
{
        uint64_t end_usec = now_usec() + usec;

        for (;;) {
                struct storaged_error ignored = STORAGED_ERROR_INIT;
                AUTO(freep) VolumeRecords *v = NULL;
                int r = job_read_lease(j, volid, &v, &ignored);

                if (r < 0 || v->ticket.state == TICKET_NONE || v->ticket.state == TICKET_PREPARED)
                        return 0;
                if (now_usec() >= end_usec)
                        return MIGRATE_E_UNSETTLED;
                r = job_sleep(j, AWAIT_PAUSE_USEC, err);
                if (r < 0)
                        return r;
        }
}

static bool is_local(const Core *c, const char *volid)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        char storage[STORAGE_ID_MAX];
        const StorageConfig *s = NULL;
        const char *volname;

        if (volid_split(volid, storage, &volname, &err) >= 0)
                s = config_find(c->config, storage);
        return s && !s->is_shared;
}

static int add_local(json_object *rows, const char *volid)
{
        AUTO_JSON *row = json_object_new_object();
        int r = json_add_string(row, "volume", volid);

        if (r >= 0)
                r = json_add_string(row, "state", "local");
        return r < 0 ? r : json_object_array_add(rows, TAKE(row));
}

static int migrate_one(Job *j, const Migration *m, const char *volid, json_object *rows, struct storaged_error *err)
{
        json_object *row = NULL;
        int r;

        if (m->vmid && is_local(job_get_core(j), volid))
                return add_local(rows, volid) < 0 ? error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory")) : 0;
        r = str_eq(m->step, "prepare") ? job_await_ticket(j, volid, MIGRATE_SETTLE_USEC, err) : 0;
        if (r >= 0)
                r = hand_over(j, m, m->step, volid, &row, err);
        if (r < 0)
                return r;
        assert(row);
        return json_object_array_add(rows, row) < 0 ? error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory")) : 0;
}

/* Undoes what this call has prepared. A ticket that it only renewed may belong to a migration that is under way. */
static void take_back(Job *j, const Migration *m, json_object *rows)
{
        job_undo(j);
        for (size_t i = 0; i < json_object_array_length(rows); i++) {
                json_object *row = json_object_array_get_idx(rows, i);
                struct storaged_error why = STORAGED_ERROR_INIT;
                const char *volid = json_get_string(row, "volume");

                if (str_eq(json_get_string(row, "state"), "prepared") && !json_get_bool(row, "renewed", false) &&
                    hand_over(j, m, "abort", volid, NULL, &why) < 0)
                        log_warning("volume '%s': can't abort its migration yet: %s", volid, why.text);
        }
}

/* --- all of them */

/* The guest's configuration is in the cluster directory. */
static int read_disks(Core *c, void *data, struct storaged_error *err)
{
        Migration *m = data;
        const Paths *p = &c->paths;
        AUTO(freep) char *path = NULL, *text = NULL;
        char node[GUEST_NODE_MAX];
        size_t len = 0;
        const char *kind = NULL;
        int r = guests_find_node(p, GUESTS_READ, m->vmid, c->node, node, &kind);

        if (r == -ENOENT)
                return error_set_param(err, r, "vmid",
                                       MSG(GUEST_NO_CONFIG_BELOW_NODES, "guest %u has no configuration below %s/nodes"),
                                       m->vmid, p->cluster);
        if (r >= 0)
                r = str_printf(&path, "%s/nodes/%s/%s/%u.conf", p->cluster, node, kind, m->vmid);
        if (r >= 0)
                r = fs_read_file(path, GUESTCONF_SIZE_MAX, &text, &len);
        if (r >= 0)
                r = guestconf_disks(text, len, &m->volumes);
        return r < 0 ? error_set(err, r, "guest %u: " MSG(CANNOT_READ_ITS_DISKS, "can't read its disks from %s: %s"),
                                 m->vmid, path ? path : p->cluster, guestconf_strerror(r))
                     : 0;
}

static int migrate_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        Migration *m = data;
        int r = m->vmid ? job_in_io_thread(j, read_disks, m, err) : 0;

        for (size_t i = 0; m->permit && i < m->volumes.n && r >= 0; i++)
                r = m->permit(job_get_core(j), m->user, m->volumes.items[i], err);
        if (r < 0)
                return r;
        *ret = json_object_new_array();
        if (!*ret)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        for (size_t i = 0; i < m->volumes.n && r >= 0; i++)
                r = migrate_one(j, m, m->volumes.items[i], *ret, err);
        if (r < 0 && str_eq(m->step, "prepare"))
                take_back(j, m, *ret);
        return r;
}

void migrate_call(Core *c, const MigrateCall *call, reply_fn fn, void *userdata)
{
        static const char *const steps[] = { "prepare", "commit", "abort" };
        struct storaged_error err = STORAGED_ERROR_INIT;
        Migration *m = calloc(1, sizeof(*m));
        AUTO(freep) char *id = NULL;

        assert(!call->volume == (call->vmid > 0));
        if (m) {
                *m = (Migration) { .step = steps[call->op],
                                   .target = call->target ? strdup(call->target) : NULL,
                                   .user = strdup(call->user ? call->user : "root@pam"),
                                   .permit = call->permit,
                                   .life_s = call->life_s,
                                   .vmid = call->vmid };
                if ((m->target || !call->target) && m->user &&
                    (call->volume ? strlist_adds(&m->volumes, call->volume)
                                  : str_printf(&id, "guest %u", call->vmid)) >= 0) {
                        job_begin(c,
                                  &(JobSpec) { .name = m->step,
                                               .id = id ? id : call->volume,
                                               .run = migrate_run,
                                               .data = m,
                                               .free_data = migration_free },
                                  fn, userdata);
                        return;
                }
                migration_free(m);
        }
        (void) error_set(&err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        fn(userdata, NULL, &err);
}

int job_migrate_volume(Job *j, const MigrateCall *what, struct storaged_error *err)
{
        JobCall *call = job_call_new(j, err, "handing over volume '%s'", what->volume);

        if (!call)
                return err->code;
        migrate_call(job_get_core(j), what, job_call_on_reply, call);
        return job_call_wait(call, job_stop_at_end, NULL, NULL, err);
}

/* --- recovery */

struct Recovery {
        Core *core;
        sd_event_source *watch; /* of the tickets' directory */
        StrList volumes;        /* whose tickets concern this node */
        bool is_listed;         /* all tickets were read, since the start or the last change of members */
};

static void watch_volume(Core *c, const char *volid)
{
        Recovery *r = c->recovery;

        if (!strlist_has(&r->volumes, volid) && strlist_adds(&r->volumes, volid) < 0)
                r->is_listed = false;
        background_task_schedule(c, &recovery_background_task,
                                 RECOVERY_PAUSE_USEC); /* tickets expire, and pmxcfs reports no changes */
}

void recovery_on_ticket(Core *c, const VolumeRecords *v)
{
        const Ticket *t = &v->ticket;

        if (str_eq(t->source, c->node) || str_eq(t->target, c->node) || !ticket_is_for(t, &v->lease))
                watch_volume(c, t->volume);
}

typedef VEC(VolumeRecords *) Tickets;

static void tickets_deinit(Tickets *t)
{
        VEC_EACH (records, t)
                free(*records);
        VEC_DEINIT(t);
}

static int list_tickets(Core *c, void *volumes, struct storaged_error *err)
{
        (void) err;
        return ticket_list(&c->paths, volumes);
}

/* Reading a ticket that still concerns this node notes it for the next run. A hand-over reads it again, under the lock.
 */
static void read_tickets(Job *j, Recovery *r, Tickets *ret)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList all = STRLIST_INIT, known = r->volumes;
        AUTO_JSON *seen = json_empty_object();
        bool is_listed = r->is_listed;

        r->volumes = STRLIST_INIT;
        r->is_listed = true;
        if (!is_listed && job_in_io_thread(j, list_tickets, &all, &ignored) < 0)
                r->is_listed = false;
        VEC_EACH (volid, &all)
                (void) held_note_once(seen, *volid);
        VEC_EACH (volid, &known)
                if (held_note_once(seen, *volid))
                        strlist_append(&all, *volid);
        VEC_EACH (volid, &all) {
                VolumeRecords *records = NULL;

                if (job_recall_lease(j, *volid, &records, &ignored) < 0)
                        watch_volume(r->core, *volid);
                else if (VEC_PUSH(ret, records) < 0)
                        free(records);
        }
}

static int recover_one(Job *j, const Recovery *r, const VolumeRecords *records, struct storaged_error *err)
{
        uint64_t now_s = clock_usec(CLOCK_REALTIME) / USEC_PER_SEC;
        enum ticket_guest guest;
        Migration m = { .step = "recover" };

        if (MODULE_HOOK(locate_migrating_guest) &&
            ticket_is_expiring(&records->ticket, &records->lease, r->core->node, now_s)) {
                int n = MODULE_HOOK(locate_migrating_guest)(j, &records->ticket, &guest, err);

                if (n < 0 || (guest != TICKET_GUEST_MIGRATING && now_s < records->ticket.expires))
                        return n;
                n = fault_point("ticket.located");
                if (n < 0)
                        return error_set(err, n, MSG(ON_QUOTED_VOLUME, "volume '%s': %s"), records->volid,
                                         strerror(-n));
                m.guest = &guest;
                m.expires = records->ticket.expires;
        } else if (ticket_next(&records->ticket, &records->lease, r->core->node, NULL, 0) == TICKET_WAIT) {
                return 0;
        }
        return hand_over(j, &m, m.step, records->volid, NULL, err);
}

/* Continues after a failure, and returns the first one. */
static int recover(Job *j, void *data, struct storaged_error *err)
{
        AUTO(tickets_deinit) Tickets tickets = { 0 };
        struct storaged_error why = STORAGED_ERROR_INIT;
        Recovery *r = job_get_core(j)->recovery;

        (void) data;
        read_tickets(j, r, &tickets);
        for (size_t i = 0; i < tickets.n; i++) {
                const Ticket *t = &tickets.items[i]->ticket;

                if (ticket_is_for(t, &tickets.items[i]->lease) && t->state != TICKET_COMMITTING &&
                    str_eq(t->target, r->core->node))
                        MODULES_NOTIFY(watch_arrival, r->core, t);
        }
        for (size_t i = 0; i < tickets.n; i++) {
                if (recover_one(j, r, tickets.items[i], &why) >= 0)
                        continue;
                if (why.code == -ECANCELED || err->code == 0)
                        *err = why;
                if (why.code == -ECANCELED)
                        break;
        }
        return err->code == 0 && !r->is_listed ? BACKGROUND_E_AGAIN : err->code;
}

/* A node learns of its own part in a migration when it reads or writes the ticket, so the others need not look. */
static void on_event(Core *c, const BackgroundEvent *e)
{
        Recovery *r = c->recovery;

        if (r && (e->trigger != WAKE_ON_FILE || (!e->path && watch_is_told(c->watch))))
                r->is_listed = false;
        if (r && (!r->is_listed || r->volumes.n > 0 || background_task_is_running(c, &recovery_background_task)))
                background_task_schedule(c, &recovery_background_task, 0);
}

const BackgroundTask recovery_background_task = {
        .name = "recover",
        .id = "migrations",
        .wake_on = WAKE_ON_START | WAKE_ON_READY | WAKE_ON_MEMBERS,
        .files = WATCHED_FILES("priv/storaged/tickets*"),
        .on_event = on_event,
        .run = recover,
        .retry_first_usec = RECOVERY_PAUSE_USEC,
        .retry_max_usec = RECOVERY_PAUSE_USEC,
        .failure = "can't complete a migration yet",
};

static int on_tickets_changed(sd_event_source *source, const struct inotify_event *event, void *userdata)
{
        Recovery *r = userdata;

        (void) source;
        (void) event;
        r->is_listed = false;
        background_task_schedule(r->core, &recovery_background_task, 0);
        return 0;
}

/* -EOPNOTSUPP: inotify does not report changes by other nodes on a FUSE file system. */
static int watch_tickets(Recovery *r)
{
        AUTO(freep) char *dir = NULL;
        int n = guard_covers(r->core->paths.priv) ? -EOPNOTSUPP
                                                  : record_directory(&r->core->paths, &ticket_record_kind, &dir);

        if (n >= 0)
                n = fs_mkdir_p(dir, 0700);
        if (n < 0)
                return n;
        return sd_event_add_inotify(r->core->event, &r->watch, dir,
                                    IN_CREATE | IN_MOVED_TO | IN_MOVED_FROM | IN_DELETE | IN_CLOSE_WRITE | IN_ATTRIB,
                                    on_tickets_changed, r);
}

int recovery_new(Recovery **ret, Core *c)
{
        Recovery *r = calloc(1, sizeof(*r));

        if (!r)
                return -ENOMEM;
        r->core = c;
        (void) watch_tickets(r); /* it only saves time */
        *ret = r;
        return 0;
}

Recovery *recovery_free(Recovery *r)
{
        if (!r)
                return NULL;
        (void) sd_event_source_disable_unref(r->watch);
        strlist_deinit(&r->volumes);
        free(r);
        return NULL;
}
