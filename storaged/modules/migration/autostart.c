/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Starts the libvirt guests that have autostart set. The progress is stored in a record below /run, which lasts until
 * the next reboot. Guests that have no order among themselves start together, so that their volumes are activated in
 * batches. Each change of the record reads and writes it without a wait in between, so no start loses another's change.
 */
#include "modules/migration/autostart.h"

#include "base/alloc.h"
#include "base/log.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/job/each.h"
#include "core/job/record.h"
#include "core/volume/access.h"
#include "modules/guest/domain/domain.h"
#include "modules/guest-claim/start.h"
#include "modules/guest-control/policy.h"
#include "modules/guest-control/resume.h"
#include "modules/migration/parts.h"
#include "modules/migration/record-kinds.h"
#include "wire/domain-xml.h"
#include "wire/error-objects.h"
#include "wire/json-struct.h"

#define LINKS "/etc/libvirt/qemu/autostart"
/* How long a guest that waits for its storage may hold up the guests after it. */
#define ORDER_USEC (30 * USEC_PER_SEC)
#define STARTS_AT_ONCE 8

typedef struct Autostart {
        bool is_done;
        uint64_t since_usec; /* when there first was quorum */
        char *current;       /* what releases before 0.6.0 wrote in place of `starting` */
        StrList starting;    /* the guests whose start has begun */
        StrList deferred;    /* those of them whose start has met a temporary obstacle */
        StrList tried;
        StrList queued; /* the UUIDs of the guests whose start was refused for lack of quorum */
} Autostart;

static const JsonField fields[] = {
        JSON_BOOL(Autostart, is_done, "done", JSON_ALWAYS), JSON_UINT(Autostart, since_usec, "since"),
        JSON_STRING(Autostart, current, "current"),         JSON_STRINGS(Autostart, starting, "starting"),
        JSON_STRINGS(Autostart, deferred, "deferred"),      JSON_STRINGS(Autostart, tried, "tried", JSON_ALWAYS),
        JSON_STRINGS(Autostart, queued, "queued"),          { 0 },
};

static void autostart_deinit(Autostart *a)
{
        json_struct_deinit(fields, a);
}

static int store(const Core *c, const Autostart *a, struct storaged_error *err)
{
        AUTO_JSON *record = json_struct_new(fields, a);

        return record ? record_store(&c->paths, &autostart_record_kind, NULL, record, NULL, err) : error_oom(err);
}

static void add_name(StrList *names, const char *name)
{
        if (!strlist_has(names, name))
                strlist_append(names, name);
}

/* Returns whether the list had the name. */
static bool remove_name(StrList *names, const char *name)
{
        for (size_t i = 0; i < names->n; i++) {
                if (!str_eq(names->items[i], name))
                        continue;
                free(names->items[i]);
                VEC_REMOVE(names, i);
                return true;
        }
        return false;
}

static int load(const Core *c, Autostart *ret, struct storaged_error *err)
{
        AUTO_JSON *record = NULL;

        TRY(record_load(&c->paths, &autostart_record_kind, NULL, &record, err));
        if (record)
                TRY(json_struct_read(fields, record, ret, err));
        if (ret->current)
                add_name(&ret->starting, ret->current);
        free(TAKE(ret->current));
        return 0;
}

static bool is_queued(const Core *c, const char *uuid)
{
        AUTO(autostart_deinit) Autostart a = { 0 };

        return uuid && load(c, &a, NULL) >= 0 && strlist_has(&a.queued, uuid);
}

int autostart_enqueue(Core *c, const char *uuid, struct storaged_error *err)
{
        AUTO(autostart_deinit) Autostart a = { 0 };

        TRY(load(c, &a, err));
        if (strlist_has(&a.queued, uuid))
                return 0;
        strlist_append(&a.queued, uuid);
        background_task_schedule(c, &autostart_background_task, 0);
        return store(c, &a, err);
}

static int dequeue(const Core *c, const char *uuid, struct storaged_error *err)
{
        AUTO(autostart_deinit) Autostart a = { 0 };

        TRY(load(c, &a, err));
        return remove_name(&a.queued, uuid) ? store(c, &a, err) : 0;
}

void autostart_cancel(const Core *c, const char *guest)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(freep) char *xml = domain_read_file(c, "etc", guest);
        char uuid[DOMAIN_UUID_SIZE];

        domain_xml_read_uuid(xml, uuid);
        if (dequeue(c, uuid[0] ? uuid : guest, &why) < 0)
                log_warning("guest %s may still have a queued start: %s", guest, why.text);
}

/*
 * Lists "NAME.xml" for each guest with autostart. Reads the directory, since a node without such guests may not run
 * libvirt.
 */
static int list_links(const Core *c, StrList *ret, struct storaged_error *err)
{
        AUTO(freep) char *path = xasprintf("%s" LINKS, c->paths.root);
        int r = fs_list_dir(path, ret);

        return r < 0 && r != -ENOENT ? error_set(err, r, MSG(CANNOT_READ, "can't read " LINKS ": %s"), strerror(-r))
                                     : 0;
}

static bool has_link(const StrList *links, const char *name)
{
        for (size_t i = 0; i < links->n; i++)
                if (str_eq(str_skip(links->items[i], name), ".xml"))
                        return true;
        return false;
}

int autostart_check(const Core *c, const char *name, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList links = STRLIST_INIT;
        AUTO(autostart_deinit) Autostart a = { 0 };

        TRY(load(c, &a, err));
        if (a.is_done || strlist_has(&a.starting, name) || strlist_has(&a.tried, name))
                return 0;
        TRY(list_links(c, &links, err));
        if (has_link(&links, name))
                return error_set(err, -EBUSY,
                                 MSG(HAS_AUTOSTART_STORAGED_STARTS_TURN,
                                     "it has autostart: storaged starts it in its turn, "
                                     "when there is quorum and its storages are active"));
        return 0;
}

void autostart_note_refusal(const Core *c, const char *name, int code)
{
        AUTO(autostart_deinit) Autostart a = { 0 };

        /*
         * -ENOENT also counts as temporary, because a volume is missing until its share is mounted or its LUN has
         * appeared.
         */
        if (!domain_may_start_later(code) && code != -ENOENT)
                return;
        if (load(c, &a, NULL) < 0)
                return;
        if ((a.is_done && a.queued.n == 0) || !strlist_has(&a.starting, name))
                return;
        add_name(&a.deferred, name);
        (void) store(c, &a, NULL); /* if this fails, the start is not repeated */
}

/* Notes that the guest's start begins, so that libvirt's hook admits it. */
static int note_start(const Core *c, const char *name, struct storaged_error *err)
{
        AUTO(autostart_deinit) Autostart a = { 0 };

        TRY(load(c, &a, err));
        add_name(&a.starting, name);
        (void) remove_name(&a.deferred, name);
        return store(c, &a, err);
}

/* Returns whether the guest's start has met a temporary obstacle. The guest then waits for its turn again. */
static bool take_deferred(const Core *c, const char *name)
{
        AUTO(autostart_deinit) Autostart a = { 0 };

        if (load(c, &a, NULL) < 0 || !remove_name(&a.deferred, name))
                return false;
        (void) remove_name(&a.starting, name);
        (void) store(c, &a, NULL); /* if this fails, `virsh start` may start the guest before its turn */
        return true;
}

/*
 * Returns 1 if autostart has to start the guest. It does not start a guest that has run since the boot, or is under HA.
 */
static int is_due(Job *j, const Guest *g, struct storaged_error *err)
{
        AUTO(domain_deinit) Domain d = { 0 };
        int r = job_domain_get(j, g->name, &d, err);

        if (r < 0)
                return r == -ESRCH ? 0 : r;
        if (is_queued(job_get_core(j), g->uuid))
                return !d.is_active;
        const bool has_run = d.is_active || (d.end != DOMAIN_END_UNKNOWN && d.end != DOMAIN_END_SAVED);
        if (has_run || !d.has_autostart)
                return 0;
        r = TRY(migration_get_manager()->has(j, g->name, err));
        return !r;
}

/* Notes that the guest needs no further start. */
static int finish(const Core *c, const Guest *g, struct storaged_error *err)
{
        AUTO(autostart_deinit) Autostart a = { 0 };

        TRY(load(c, &a, err));
        add_name(&a.tried, g->name);
        (void) remove_name(&a.starting, g->name);
        (void) remove_name(&a.deferred, g->name);
        (void) remove_name(&a.queued, g->uuid);
        return store(c, &a, err);
}

/*
 * Starts one guest. Returns 1 if the guest has to wait, and `err` says why. A start that libvirt refuses is not
 * repeated.
 */
static int start(Job *j, const Guest *g, uint64_t delay_s, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        const char *cause = is_queued(c, g->uuid) ? "its start was queued" : "it has autostart";
        int r;

        TRY(note_start(c, g->name, err));
        r = job_domain_start(j, g->name, err);
        if (r == -ECONNREFUSED || r == -ECANCELED)
                return r;
        if (r < 0 && !membership_is_quorate(c->members))
                return r;
        if (r < 0 && take_deferred(c, g->name))
                return 1;
        if (r < 0)
                log_error("autostart: %s", err->text);
        else
                log_info("guest %s: started, because %s", g->name, cause);
        TRY(finish(c, g, err));
        return job_sleep(j, r < 0 ? 0 : delay_s * USEC_PER_SEC, err);
}

/*
 * Fails while this node is still fenced, so that the guest's start waits. A node is unfenced only after it has booted,
 * and a start before then would waste the guest's only attempt.
 */
static int check_not_fenced(Job *j, const Guest *g, struct storaged_error *err)
{
        GUEST_EACH_DISK_REF (n, g) {
                AUTO(freep) VolumeRecords *v = NULL;

                if (!n->volid || !disk_ref_is_current(n))
                        continue;
                if (job_read_records(j, n->volid, &v, err) >= 0 && v->is_fenced)
                        return volume_access_next(v, &(VolumeAccess) { TO_RUN, job_get_core(j)->node }, err);
        }
        return 0;
}

static int compare_guests(const void *a, const void *b, void *policy)
{
        return policy_compare(policy, a, b);
}

/* One attempt to start all guests that are due. */
typedef struct Pass {
        Autostart before; /* the record when the pass began */
        StrList links;
        ResumePolicy policy;
        Inventory all;                 /* this node's guests, in the order of their starts */
        const Guest *together;         /* the first of the guests that are being started together */
        struct storaged_error waiting; /* names the first guest that has to wait */
        struct storaged_error failure; /* the reason why no further start begins */
} Pass;

static void pass_deinit(Pass *p)
{
        autostart_deinit(&p->before);
        strlist_deinit(&p->links);
        policy_deinit(&p->policy);
        inventory_deinit(&p->all);
}

static bool is_waiting(const Core *c, const Pass *p, const Guest *g)
{
        if (g->owner != GUEST_LIBVIRT)
                return false;
        return is_queued(c, g->uuid) || (has_link(&p->links, g->name) && !strlist_has(&p->before.tried, g->name));
}

/* Returns 1 if the guest has to wait, and `err` says why. */
static int start_if_due(Job *j, const Pass *p, const Guest *g, struct storaged_error *err)
{
        Core *c = job_get_core(j);

        if (!is_waiting(c, p, g))
                return 0;
        if (TRY(is_due(j, g, err)) == 0)
                return finish(c, g, err);
        if (migration_get_role(c, g->name) != MIGRATION_NONE) {
                (void) error_set(err, -EAGAIN, MSG(MIGRATION_NOT_ENDED_YET, "its migration has not ended yet"));
                return 1;
        }
        if (job_guest_check_storages(j, g, err) < 0 || check_not_fenced(j, g, err) < 0)
                return 1;
        return start(j, g, p->policy.delay_s, err);
}

/* Keeps a failure in the pass, because returning it would cancel the starts that run beside this one. */
static int visit_guest(Job *j, size_t i, void *pass, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        Pass *p = pass;
        const Guest *g = &p->together[i];
        const int r = p->failure.code < 0 ? 0 : start_if_due(j, p, g, &why);

        if (r < 0 && p->failure.code == 0)
                (void) error_quote(&p->failure, r, &why, "%s", why.text);
        if (r > 0 && p->waiting.code == 0)
                (void) error_set_about(&p->waiting, -EAGAIN, ABOUT(.guest = g->name), MSG(ON_GUEST, "guest %s: %s"),
                                       g->name, why.text);
        return job_check_stop(j, err);
}

/* Counts the guests from `first` on that may start together: they have the same rank, and no delay is set. */
static size_t count_together(const ResumePolicy *policy, const Guest *first, size_t n_left)
{
        size_t n = 1;

        while (n < n_left && policy->delay_s == 0 && policy_compare_ranks(policy, first, first + n) == 0)
                n++;
        return n;
}

/* Starts all guests that are due. Returns -EAGAIN if a guest has to wait; `err` names the first such guest. */
static int start_all(Job *j, Pass *p, struct storaged_error *err)
{
        const InventoryQuery q = { .depth = INVENTORY_ALL };
        Inventory *all = &p->all;

        TRY(job_inventory_here(j, &q, all, err));
        TRY(job_read_policy(j, &p->policy, err));
        VEC_EACH (uuid, &p->before.queued)
                if (!inventory_find_named(all, *uuid))
                        TRY(dequeue(job_get_core(j), *uuid, err));
        if (all->guests.n > 0)
                qsort_r(all->guests.items, all->guests.n, sizeof(Guest), compare_guests, &p->policy);
        for (size_t i = 0, n; i < all->guests.n; i += n) {
                if (p->waiting.code < 0 && now_usec() < p->before.since_usec + ORDER_USEC)
                        break;
                p->together = &all->guests.items[i];
                n = count_together(&p->policy, p->together, all->guests.n - i);
                TRY(job_each(j, n, STARTS_AT_ONCE, visit_guest, p, err));
                if (p->failure.code < 0)
                        return error_quote(err, p->failure.code, &p->failure, "%s", p->failure.text);
        }
        return p->waiting.code < 0 ? error_set(err, -EAGAIN, "%s", p->waiting.text) : 0;
}

static int note_done(const Core *c, struct storaged_error *err)
{
        AUTO(autostart_deinit) Autostart a = { 0 };

        TRY(load(c, &a, err));
        a.is_done = true;
        return store(c, &a, err);
}

static int autostart_run(Job *j, void *data, struct storaged_error *err)
{
        AUTO(pass_deinit) Pass p = { 0 };
        Autostart *a = &p.before;
        Core *c = job_get_core(j);

        (void) data;
        TRY(load(c, a, err));
        if (a->is_done && a->queued.n == 0)
                return 0;
        if (!a->is_done)
                TRY(list_links(c, &p.links, err));
        if (p.links.n > 0 || a->queued.n > 0) {
                if (c->is_late || !membership_is_settled(c->members) || !membership_is_quorate(c->members))
                        return BACKGROUND_E_AGAIN;
                if (!inventory_has_file(c, "/run/libvirt/libvirt-sock") &&
                    !inventory_has_file(c, "/run/libvirt/virtqemud-sock"))
                        return error_set(err, -ECONNREFUSED, MSG(LIBVIRT_NOT_RUN, "libvirt does not run"));
                a->since_usec = a->since_usec ?: now_usec();
                TRY(store(c, a, err));
                TRY(start_all(j, &p, err));
        }
        return note_done(c, err);
}

const BackgroundTask autostart_background_task = {
        .name = "autostart",
        .id = "guests",
        .wake_on = WAKE_ON_START | WAKE_ON_MEMBERS,
        .run = autostart_run,
        .retry_first_usec = USEC_PER_SEC / 2,
        .retry_max_usec = 4 * USEC_PER_SEC,
        .failure = "can't start all guests with autostart yet",
};
