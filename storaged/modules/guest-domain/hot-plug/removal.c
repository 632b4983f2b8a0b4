/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Takes unsafe disks away from a running guest. The guest is paused, its access to the disks is cut off, the disks are
 * removed from its stored definition, and the guest is resumed. A SCSI or USB disk is gone by then. A virtio disk stays
 * as an empty device until the guest's operating system gives it up.
 *
 * Each guest has a background task of its own, which goes by libvirt's status file in each pass. A record in /run lets
 * the next storaged continue. Nothing remains to be settled if the node dies: the guest ends with it, and the hook
 * refuses to start a definition that still has such a disk.
 */
#include "modules/guest-domain/hot-plug/removal.h"

#include "base/alloc.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/try.h"
#include "core/job/background-task.h"
#include "modules/guest-control/control.h"
#include "modules/guest/domain/domain.h"
#include "modules/guest-domain/portable.h"
#include "modules/guest-domain/status.h"
#include "modules/guest-domain/hot-plug/unsafe.h"
#include "modules/guest-domain/incidents.h"
#include "modules/guest-domain/module-state.h"
#include "modules/guest/places.h"
#include "modules/guest-domain/record-kinds.h"
#include "wire/domain-xml.h"
#include "wire/json-literal.h"

#define REPEAT_USEC (5 * USEC_PER_SEC)    /* a guest can miss a request that comes right after the hot plug */
#define PATIENCE_USEC (30 * USEC_PER_SEC) /* how long a running guest may take to give a device up */

typedef struct Removal {
        struct Removal *next;
        Core *core;
        char *name;
        /* These members are stored. */
        pid_t pid;
        bool is_paused_by_us;
        UnsafeDisks disks;

        uint64_t deadline_usec; /* for the awaited disks; 0 while the guest does not run */
        bool has_news;          /* the guest may have changed since the present pass began */
        sd_event_source *timer;
        struct storaged_error failure; /* of the last pass */
} Removal;

static const char *const stages[] = {
        [UNSAFE_WRITABLE] = "writable",
        [UNSAFE_AWAITED] = "awaited",
        [UNSAFE_KEPT] = "kept",
};

static const JsonField disk_fields[] = {
        JSON_STRING(UnsafeDisk, slot, "slot", JSON_REQUIRED),    JSON_STRING(UnsafeDisk, path, "path", JSON_REQUIRED),
        JSON_STRING(UnsafeDisk, volid, "volume", JSON_REQUIRED), JSON_STRING(UnsafeDisk, holder, "holder"),
        JSON_ENUM(UnsafeDisk, stage, "stage", stages),           { 0 },
};

static const JsonField fields[] = {
        JSON_INT(Removal, pid, "pid"),
        JSON_BOOL(Removal, is_paused_by_us, "paused"),
        JSON_STRUCTS(Removal, disks, "disks", disk_fields),
        { 0 },
};

static Removal *find_removal(const Core *c, const char *name)
{
        Removal *x = guest_domain_module_state(c)->removals;

        while (x && !str_eq(x->name, name))
                x = x->next;
        return x;
}

static void removal_free(void *data)
{
        Removal *x = data, **link = &guest_domain_module_state(x->core)->removals;

        while (*link != x)
                link = &(*link)->next;
        *link = x->next;
        json_struct_deinit(fields, x);
        free(x->name);
        free(x);
}

/* A failure is only logged, because a full /run must not leave the disk with the guest. */
static void store(const Removal *x)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *record = json_struct_new(fields, x);
        int r;

        alloc_check(record);
        if (x->disks.n > 0 || x->is_paused_by_us)
                r = record_store(&x->core->paths, &disk_removal_record_kind, x->name, record, FENCE_NONE, &why);
        else
                r = record_remove(&x->core->paths, &disk_removal_record_kind, x->name, FENCE_NONE, &why);
        if (r < 0)
                log_warning("guest %s: %s", x->name, why.text);
}

static bool has_stage(const Removal *x, enum unsafe_stage stage)
{
        VEC_EACH (d, &x->disks)
                if (d->stage == stage)
                        return true;
        return false;
}

/* --- the steps */

static int call_libvirt(Job *j, const Guest *g, const char *op, const UnsafeDisk *d, json_object **ret,
                        struct storaged_error *err)
{
        AUTO_JSON *args = places_make_args(job_get_core(j));

        alloc_check(args);
        JSON_SET(args, J_STRING("disk", d->slot), J_STRING("path", d->path), J_BOOL01("only-raw", !d->holder));
        return job_agent(j, AGENT_LIBVIRT, op, g, args, ret, err);
}

static int note_pause(Job *j, void *removal, struct storaged_error *err)
{
        Removal *x = removal;

        (void) j, (void) err;
        x->is_paused_by_us = true;
        store(x);
        return 0;
}

static int remove_from_definition(Job *j, const Guest *g, const UnsafeDisk *d, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;

        /* A move reads a whole definition and writes it back, which would undo a change made in between. */
        TRY(job_lock(j, "libvirt-define", true, LOCK_WAIT_USEC, &lock, err));
        return call_libvirt(j, g, "plug-forget", d, NULL, err);
}

static int cut_off(Job *j, Removal *x, const Guest *g, struct storaged_error *err)
{
        AUTO(guest_control_deinit) GuestControl control = { g, PAUSE_UNSAFE_DISK };

        TRY(job_guest_pause(j, &control, note_pause, x, err));
        store(x);
        VEC_EACH (d, &x->disks) {
                AUTO(freep) char *reason = NULL;

                if (d->stage != UNSAFE_WRITABLE)
                        continue;
                (void) fault_point("hot-plug.paused");
                TRY(call_libvirt(j, g, "plug-cut-off", d, NULL, err));
                TRY(remove_from_definition(j, g, d, err));
                d->stage = UNSAFE_AWAITED;
                store(x);
                reason = unsafe_disk_explain(d);
                incidents_note_removed_disk(x->core, x->name, d->slot, reason);
        }
        x->deadline_usec = 0;
        return 0;
}

static int resume(Job *j, Removal *x, const Guest *g, struct storaged_error *err)
{
        AUTO(guest_control_deinit) GuestControl control = { g, PAUSE_UNSAFE_DISK };
        const int r = job_guest_resume(j, &control, err);

        if (r < 0 && r != -EALREADY)
                return r;
        x->is_paused_by_us = false;
        store(x);
        return 0;
}

/* A refusal is only logged: QEMU refuses a request while the guest is still working on the previous one. */
static int ask_to_give_up(Job *j, Removal *x, const Guest *g, struct storaged_error *err)
{
        if (x->deadline_usec == 0)
                x->deadline_usec = now_usec() + PATIENCE_USEC;
        VEC_EACH (d, &x->disks) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                AUTO_JSON *answer = NULL;

                if (call_libvirt(j, g, "plug-ask", d, &answer, &why) < 0)
                        log_debug("%s", why.text);
                if (json_get_bool(answer, "writable", false)) { /* the disk was unplugged, and plugged in again */
                        d->stage = UNSAFE_WRITABLE;
                        x->has_news = true;
                }
        }
        return job_check_stop(j, err);
}

static int give_up(Job *j, Removal *x, const Guest *g, struct storaged_error *err)
{
        AUTO(guest_control_deinit) GuestControl control = { g, PAUSE_UNSAFE_DISK };

        TRY(job_guest_pause(j, &control, note_pause, x, err));
        VEC_EACH (d, &x->disks)
                d->stage = UNSAFE_KEPT;
        store(x);
        log_error("guest %s: paused, because it has not given up a disk that it must not have", x->name);
        return 0;
}

/* --- one pass over a guest */

static bool is_attached(const Guest *g, const UnsafeDisk *d)
{
        GUEST_EACH_DISK_REF (n, g)
                if (disk_ref_is_drive(n) && str_eq(n->slot, d->slot) && str_eq(n->path, d->path))
                        return true;
        return false;
}

/* Finishes the work on the disks that have left the running guest, whoever has unplugged them. */
static int drop_unplugged(Job *j, Removal *x, const Guest *g, struct storaged_error *err)
{
        for (size_t i = x->disks.n; i-- > 0;) {
                UnsafeDisk *d = &x->disks.items[i];

                if (is_attached(g, d)) {
                        struct storaged_error ignored = STORAGED_ERROR_INIT; /* the next pass tries again */

                        if (d->stage != UNSAFE_WRITABLE)
                                (void) call_libvirt(j, g, "plug-refresh", d, NULL, &ignored);
                        continue;
                }
                if (d->stage == UNSAFE_WRITABLE)
                        TRY(remove_from_definition(j, g, d, err));
                TRY(call_libvirt(j, g, "plug-tidy", d, NULL, err));
                unsafe_disk_deinit(d);
                VEC_REMOVE(&x->disks, i);
                store(x);
        }
        return 0;
}

/* Reads the guest, and forgets all work on it if its process has ended. Returns 1 if it still has a process. */
static int read_guest(Job *j, Removal *x, Guest *ret, struct storaged_error *err)
{
        pid_t pid = 0;
        int r;

        TRY(domain_read_pid(x->core, x->name, &pid, err));
        r = pid > 0 ? job_status_read(j, x->name, ret, err) : -ESRCH;
        if (r == -ESRCH || pid != x->pid) {
                json_struct_deinit(fields, x);
                x->pid = pid;
                store(x);
        }
        if (r == -ESRCH)
                return 0;
        TRY(r);
        return 1;
}

static enum removal_step choose_step(Removal *x, const Guest *g)
{
        const bool is_running = str_eq(g->state, "running");

        if (!is_running)
                x->deadline_usec = 0;
        if (is_running && x->is_paused_by_us) { /* somebody has resumed the guest, so its next pause is not ours */
                x->is_paused_by_us = false;
                store(x);
        }
        return removal_next(&(RemovalFacts) { .has_writable = has_stage(x, UNSAFE_WRITABLE),
                                              .has_awaited = has_stage(x, UNSAFE_AWAITED),
                                              .has_kept = has_stage(x, UNSAFE_KEPT),
                                              .is_overdue = x->deadline_usec > 0 && now_usec() > x->deadline_usec,
                                              .is_running = is_running,
                                              .is_paused_by_us = x->is_paused_by_us });
}

/* Takes the next step. Returns that step, or an error. */
static int take_step(Job *j, Removal *x, struct storaged_error *err)
{
        AUTO(guest_deinit) Guest g = { 0 };
        enum removal_step step;

        if (TRY(read_guest(j, x, &g, err)) == 0)
                return REMOVAL_DONE;
        /* libvirt rewrites the status file when its migration or its own pause ends, which leads to the next check. */
        if (!status_is_settled(&g))
                return x->disks.n > 0 || x->is_paused_by_us ? REMOVAL_WAIT : REMOVAL_DONE;
        TRY(drop_unplugged(j, x, &g, err));
        if (!has_stage(x, UNSAFE_WRITABLE))
                TRY(job_unsafe_disks_find(j, &g, &x->disks, err));
        step = choose_step(x, &g);
        if (step == REMOVAL_CUT_OFF)
                TRY(cut_off(j, x, &g, err));
        else if (step == REMOVAL_RESUME)
                TRY(resume(j, x, &g, err));
        else if (step == REMOVAL_ASK)
                TRY(ask_to_give_up(j, x, &g, err));
        else if (step == REMOVAL_GIVE_UP)
                TRY(give_up(j, x, &g, err));
        return step;
}

/* Copies the changed definition of an HA guest to the cluster. After a failure, HA's next sync does that. */
static void publish(Job *j, const Removal *x)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (job_definition_publish(j, x->name, &why) < 0)
                log_warning("guest %s: %s", x->name, why.text);
}

static int run(Job *j, void *removal, struct storaged_error *err)
{
        Removal *x = removal;
        bool is_unpublished = false;

        for (;;) {
                struct storaged_error why = STORAGED_ERROR_INIT;
                int step;

                x->has_news = false;
                step = take_step(j, x, &why);
                TRY(job_check_stop(j, err));
                if (step < 0 && !str_eq(why.text, x->failure.text))
                        log_warning("guest %s: can't make its disks safe: %s", x->name, why.text);
                x->failure = step < 0 ? why : (struct storaged_error) STORAGED_ERROR_INIT;
                is_unpublished |= step == REMOVAL_CUT_OFF;
                if (step == REMOVAL_CUT_OFF || step == REMOVAL_RESUME)
                        continue;
                if (is_unpublished)
                        publish(j, x);
                is_unpublished = false;
                if (x->has_news)
                        continue;
                if (step == REMOVAL_DONE)
                        return 0;
                TRY(job_sleep_until_woken(j, REPEAT_USEC, &x->timer, err));
        }
}

/* There is one instance for each guest that is being checked, named after the guest. */
static const BackgroundTask removal_background_task = {
        .name = "check-disks",
        .run = run,
        .free_data = removal_free,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = REPEAT_USEC,
};

/* --- the events that lead to a check */

void removal_check_guest(Core *c, const char *name)
{
        Removal *x = find_removal(c, name);
        AUTO_JSON *record = NULL;

        if (x) {
                x->has_news = true;
                job_wake(x->timer);
                return;
        }
        x = xcalloc(1, sizeof(*x));
        *x = (Removal) { guest_domain_module_state(c)->removals, c, xstrdup(name) };
        guest_domain_module_state(c)->removals = x;
        if (record_load(&c->paths, &disk_removal_record_kind, name, &record, NULL) >= 0 && record)
                (void) json_struct_read(fields, record, x, NULL);         /* a damaged record counts as missing */
        (void) background_task_add(c, &removal_background_task, name, x); /* fails only while storaged is ending */
}

void removal_note_status(Core *c, const char *name)
{
        GuestDomainModuleState *state = guest_domain_module_state(c);
        AUTO(freep) char *status = domain_read_file(c, "run", name);
        AUTO(domain_disks_deinit) DomainDisks disks = { 0 };
        AUTO_JSON *now = NULL;

        if (!status || domain_xml_read_disks(status, &disks) < 0)
                return;
        if (!state->plugged_disks)
                state->plugged_disks = json_empty_object();
        now = json_struct_new(domain_disks_fields, &disks);
        if (find_removal(c, name) || !json_object_equal(now, json_get(state->plugged_disks, name)))
                removal_check_guest(c, name);
        JSON_SET(state->plugged_disks, J_VALUE(name, TAKE(now)));
}

void removal_continue(Core *c, const char *name)
{
        if (!find_removal(c, name) && record_exists(&c->paths, &disk_removal_record_kind, name) > 0)
                removal_check_guest(c, name);
}

void removal_forget(Core *c, const char *name)
{
        if (guest_domain_module_state(c)->plugged_disks)
                json_object_object_del(guest_domain_module_state(c)->plugged_disks, name);
}

void removals_end(Core *c)
{
        json_object_put(TAKE(guest_domain_module_state(c)->plugged_disks));
}

/* --- reports */

bool removal_is_under_way(const Core *c, const char *name)
{
        const Removal *x = find_removal(c, name);

        return x && x->disks.n > 0;
}

static void report_disk(Problems *list, const Removal *x, const UnsafeDisk *d, Problem p)
{
        AUTO(freep) char *reason = unsafe_disk_explain(d);

        if (d->stage == UNSAFE_KEPT) {
                p.remedy = MSG(RESUME_AND_RELEASE_DISK,
                               "the guest can no longer write to the disk, so you can resume it with `virsh resume`; "
                               "then unmount the disk in the guest, or stop and start the guest");
                problem_add(list, &p,
                            MSG(GUEST_KEEPS_UNSAFE_DISK,
                                "guest %s was paused, because it has not given up disk %s, which it must not have: %s"),
                            x->name, d->slot, reason);
        } else if (d->stage == UNSAFE_WRITABLE && x->failure.code < 0) {
                p.remedy = MSG(REMOVE_CAUSE_OR_STOP_GUEST,
                               "remove that cause, or stop the guest; storaged keeps it paused if libvirt answers");
                problem_add(list, &p,
                            MSG(CANNOT_REMOVE_UNSAFE_DISK, "can't take disk %s away from guest %s, although %s: %s"),
                            d->slot, x->name, reason, x->failure.text);
        }
}

void problems_of_removals(Problems *list)
{
        for (const Removal *x = guest_domain_module_state(list->core)->removals; x; x = x->next) {
                const Problem p = { "GUEST_DISK_UNSAFE", SEVERITY_ERROR, .guest = x->name,
                                    .alarm = { GUEST_DATA_ALARM, .is_immediate = true } };

                VEC_EACH (d, &x->disks)
                        report_disk(list, x, d, p);
                if (x->failure.code < 0 && !has_stage(x, UNSAFE_WRITABLE))
                        problem_add(list, &p, MSG(CANNOT_MAKE_DISKS_SAFE, "can't make the disks of guest %s safe: %s"),
                                    x->name, x->failure.text);
        }
}
