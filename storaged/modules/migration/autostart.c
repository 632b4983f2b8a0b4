/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Starts the libvirt guests that have autostart set. The progress is stored in a record below /run, which lasts until
 * the next reboot.
 */
#include "modules/migration/autostart.h"

#include "base/alloc.h"
#include "base/log.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/job/record.h"
#include "core/volume/access.h"
#include "modules/guest/domain/domain.h"
#include "modules/guest/domain/start.h"
#include "modules/guest/policy.h"
#include "modules/guest/resume.h"
#include "modules/migration/parts.h"
#include "modules/migration/record-kinds.h"
#include "wire/domain-xml.h"
#include "wire/json-struct.h"

#define LINKS "/etc/libvirt/qemu/autostart"
#define ORDER_USEC                                                                                         \
        (30 * USEC_PER_SEC) /* how long a guest that waits for its storage may hold up the guests after it \
                             */

typedef struct Autostart {
        bool is_done;
        uint64_t since_usec; /* when there first was quorum */
        char *current;       /* the guest whose start has begun */
        bool is_postponed;   /* the current start has met a temporary obstacle */
        StrList tried;
        StrList queued; /* the UUIDs of the guests whose start was refused for lack of quorum */
} Autostart;

static const JsonField fields[] = {
        JSON_BOOL(Autostart, is_done, "done", JSON_ALWAYS),
        JSON_UINT(Autostart, since_usec, "since"),
        JSON_STRING(Autostart, current, "current"),
        JSON_BOOL(Autostart, is_postponed, "postponed"),
        JSON_STRINGS(Autostart, tried, "tried", JSON_ALWAYS),
        JSON_STRINGS(Autostart, queued, "queued"),
        { 0 },
};

static void autostart_deinit(Autostart *a)
{
        json_struct_deinit(fields, a);
}

static int store_all(const Core *c, const Autostart *a, struct storaged_error *err)
{
        AUTO_JSON *record = json_struct_new(fields, a);

        return record ? record_store(&c->paths, &autostart_record_kind, NULL, record, NULL, err) : error_oom(err);
}

static int load(const Core *c, Autostart *ret, struct storaged_error *err)
{
        AUTO_JSON *record = NULL;
        int r = record_load(&c->paths, &autostart_record_kind, NULL, &record, err);

        return r < 0 || !record ? r : json_struct_read(fields, record, ret, err);
}

/*
 * Stores autostart's progress, but keeps the stored queue of guests that wait for quorum. That queue may have changed
 * since the background task read it.
 */
static int store(const Core *c, const Autostart *a, struct storaged_error *err)
{
        AUTO(autostart_deinit) Autostart stored = { 0 };
        Autostart next = *a;
        int r = load(c, &stored, err);

        next.queued = stored.queued;
        if (r < 0)
                return r;
        return store_all(c, &next, err);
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
        return store_all(c, &a, err);
}

static int dequeue(const Core *c, const char *uuid, struct storaged_error *err)
{
        AUTO(autostart_deinit) Autostart a = { 0 };

        TRY(load(c, &a, err));
        for (size_t i = 0; i < a.queued.n; i++) {
                if (!str_eq(a.queued.items[i], uuid))
                        continue;
                free(a.queued.items[i]);
                VEC_REMOVE(&a.queued, i);
                return store_all(c, &a, err);
        }
        return 0;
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
        AUTO(freep) char *path = NULL;
        int r = str_printf(&path, "%s" LINKS, c->paths.root) < 0 ? -ENOMEM : fs_list_dir(path, ret);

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
        if (a.is_done || str_eq(a.current, name) || strlist_has(&a.tried, name))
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
        if ((a.is_done && a.queued.n == 0) || !str_eq(a.current, name))
                return;
        a.is_postponed = true;
        (void) store(c, &a, NULL); /* if this fails, the start is not repeated */
}

static bool is_postponed(const Core *c)
{
        AUTO(autostart_deinit) Autostart a = { 0 };

        return load(c, &a, NULL) >= 0 && a.is_postponed;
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
        r = migration_get_manager()->has(j, g->name, err);
        if (r < 0)
                return r;
        return !r;
}

/* Notes that the guest needs no further start. */
static int finish(const Core *c, Autostart *a, const Guest *g, struct storaged_error *err)
{
        if (!strlist_has(&a->tried, g->name))
                strlist_append(&a->tried, g->name);
        TRY(store(c, a, err));
        return dequeue(c, g->uuid, err);
}

static bool is_waiting(const Core *c, const Autostart *a, const StrList *links, const Guest *g)
{
        if (g->owner != GUEST_LIBVIRT)
                return false;
        return is_queued(c, g->uuid) || (has_link(links, g->name) && !strlist_has(&a->tried, g->name));
}

/*
 * Starts one guest. Returns 1 if the guest has to wait, and `err` says why. A start that libvirt refuses is not
 * repeated.
 */
static int start(Job *j, Autostart *a, const Guest *g, uint64_t delay_s, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        const char *cause = is_queued(c, g->uuid) ? "its start was queued" : "it has autostart";
        int r;

        str_assign(&a->current, g->name);
        TRY(store(c, a, err));
        r = job_domain_start(j, g->name, err);
        if (r == -ECONNREFUSED || r == -ECANCELED)
                return r;
        if (r < 0 && !membership_is_quorate(c->members))
                return r;
        if (r < 0 && is_postponed(c))
                return 1;
        if (r < 0)
                log_error("autostart: %s", err->text);
        else
                log_info("guest %s: started, because %s", g->name, cause);
        TRY(finish(c, a, g, err));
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

/* Starts all guests that are due. Returns -EAGAIN if a guest has to wait; `err` names the first such guest. */
static int start_all(Job *j, Autostart *a, const StrList *links, struct storaged_error *err)
{
        const InventoryQuery q = { .depth = INVENTORY_ALL };
        struct storaged_error why = STORAGED_ERROR_INIT, waiting = STORAGED_ERROR_INIT;
        AUTO(inventory_deinit) Inventory guests = { 0 };
        AUTO(policy_deinit) ResumePolicy policy = { 0 };
        int r = 0;

        TRY(job_inventory_here(j, &q, &guests, err));
        TRY(job_read_policy(j, &policy, err));
        VEC_EACH (uuid, &a->queued)
                if (!inventory_find_named(&guests, *uuid))
                        TRY(dequeue(job_get_core(j), *uuid, err));
        if (guests.guests.n > 0)
                qsort_r(guests.guests.items, guests.guests.n, sizeof(Guest), compare_guests, &policy);
        INVENTORY_EACH (g, &guests) {
                if (r < 0 || (waiting.code < 0 && now_usec() < a->since_usec + ORDER_USEC))
                        break;
                if (!is_waiting(job_get_core(j), a, links, g))
                        continue;
                r = is_due(j, g, err);
                if (r == 0)
                        r = finish(job_get_core(j), a, g, err);
                if (r <= 0)
                        continue;
                if (migration_get_role(job_get_core(j), g->name) != MIGRATION_NONE) {
                        (void) error_set(&why, -EAGAIN,
                                         MSG(MIGRATION_NOT_ENDED_YET, "its migration has not ended yet"));
                } else if (job_guest_check_storages(j, g, &why) >= 0 && check_not_fenced(j, g, &why) >= 0) {
                        r = start(j, a, g, policy.delay_s, err);
                        if (r <= 0)
                                continue;
                        why = *err;
                }
                if (waiting.code == 0)
                        (void) error_set(&waiting, -EAGAIN, MSG(ON_GUEST, "guest %s: %s"), g->name, why.text);
        }
        if (r < 0)
                return r;
        return waiting.code < 0 ? error_set(err, -EAGAIN, "%s", waiting.text) : 0;
}

static int autostart_run(Job *j, void *data, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList links = STRLIST_INIT;
        AUTO(autostart_deinit) Autostart a = { 0 };
        Core *c = job_get_core(j);

        (void) data;
        TRY(load(c, &a, err));
        if (a.is_done && a.queued.n == 0)
                return 0;
        a.is_postponed = false;
        if (!a.is_done)
                TRY(list_links(c, &links, err));
        if (links.n > 0 || a.queued.n > 0) {
                if (c->is_late || !membership_is_settled(c->members) || !membership_is_quorate(c->members))
                        return BACKGROUND_E_AGAIN;
                if (!inventory_has_file(c, "/run/libvirt/libvirt-sock") &&
                    !inventory_has_file(c, "/run/libvirt/virtqemud-sock"))
                        return error_set(err, -ECONNREFUSED, MSG(LIBVIRT_NOT_RUN, "libvirt does not run"));
                a.since_usec = a.since_usec ?: now_usec();
                TRY(store(c, &a, err));
                TRY(start_all(j, &a, &links, err));
        }
        a.is_done = true;
        return store(c, &a, err);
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
