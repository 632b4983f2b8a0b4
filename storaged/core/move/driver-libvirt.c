/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Moves disks with libvirt's block copy. libvirt has no pending point, so the guest is paused from before the pivot
 * until its definition and the journal name the target. In between, both copies are equal, so a crash loses nothing.
 *
 * Notes: "paused" (of the first disk): we may have paused the guest; "switched": it may have written to the target.
 */
#include "base/clock.h"
#include "base/fault.h"
#include "core/guest/agent.h"
#include "core/guest/guest.h"
#include "core/guest/switch.h"
#include "core/move/driver.h"
#include "host/guest-process.h"
#include "wire/guestconf.h"

#define END_WAIT_USEC (60 * USEC_PER_SEC)
#define END_RETRY_USEC (100 * USEC_PER_MSEC)

static int act(Job *j, const MirrorDisk *d, const char *op, uint64_t speed, struct storaged_error *err)
{
        AUTO_JSON *args = json_object_new_object();
        char point[64];
        int r;

        if (json_add_string(args, "to", d->to) < 0 || json_add_string(args, "path", d->to_path) < 0 ||
            json_add_string(args, "format", d->format) < 0 || json_add_uint(args, "size", d->to_size) < 0 ||
            json_add_uint(args, "speed", speed) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        r = job_agent(j, AGENT_LIBVIRT, op, d->use, args, NULL, err);
        (void) snprintf(point, sizeof(point), "guest.libvirt.done.%s", op);
        (void) fault_point(point);
        return r;
}

static int act_on_all(Job *j, const Mirror *m, const char *op, uint64_t speed, struct storaged_error *err)
{
        int r = 0;

        for (size_t i = 0; r >= 0 && i < m->n_disks; i++)
                r = act(j, &m->disks[i], op, speed, err);
        return r;
}

static int note(Job *j, Mirror *m, const MirrorDisk *d, const char *key, bool value, struct storaged_error *err)
{
        return json_add_bool01(d->notes, key, value) < 0 ? error_set(err, -ENOMEM, "out of memory")
                                                         : m->save(j, m, err);
}

static bool has(json_object *domain, const char *volid, const char *flag)
{
        return json_get_bool(guest_get_disk(domain, volid), flag, false);
}

/* NULL also if the job is somebody else's. */
static json_object *our_copy(json_object *domain, const MirrorDisk *d)
{
        json_object *mirror = json_get(guest_get_disk(domain, d->from), "mirror");

        return guestconf_disk_is(mirror, d->to) ? mirror : NULL;
}

static int start(Job *j, Mirror *m, uint64_t speed, struct storaged_error *err)
{
        return act_on_all(j, m, "copy", speed, err);
}

static int set_speed(Job *j, Mirror *m, uint64_t speed, struct storaged_error *err)
{
        return act_on_all(j, m, "speed", speed, err);
}

static int poll_copies(Job *j, Mirror *m, MirrorProgress *ret, struct storaged_error *err)
{
        MirrorProgress progress = { .is_ready = true };

        for (const MirrorDisk *d = m->disks; d < m->disks + m->n_disks; d++) {
                const char *id = json_get_string(d->use, "id");
                AUTO_JSON *domain = NULL;
                int r = job_guest_domain(j, d->use, &domain, err);

                if (r < 0)
                        return r;
                if (!json_get_bool(domain, "running", false))
                        return error_set(err, -ESRCH, "guest %s: it is no longer running", id);
                if (!our_copy(domain, d))
                        return error_set(err, -EIO,
                                         "guest %s: libvirt's copy to '%s' failed or was cancelled: check that both "
                                         "storages work and that the target has room",
                                         id, d->to);
                progress.done += json_get_uint(domain, "done", 0);
                progress.total += json_get_uint(domain, "total", 0);
                progress.n_writes += json_get_uint(domain, "writes", 0);
                progress.write_ns += json_get_uint(domain, "write-ns", 0);
                progress.is_ready &= str_eq(json_get_string(our_copy(domain, d), "ready"), "yes");
        }
        *ret = progress;
        return 0;
}

/* Cancels our copy, or waits for its pivot. *ret is the domain after that. */
static int end_copy(Job *j, const MirrorDisk *d, json_object **ret, struct storaged_error *err)
{
        uint64_t deadline = now_usec() + END_WAIT_USEC;
        int r;

        while ((r = job_guest_domain(j, d->use, ret, err)) >= 0 && our_copy(*ret, d)) {
                json_object_put(TAKE(*ret));
                r = act(j, d, "abort", 0, err); /* refused while the job is already ending */
                if (now_usec() > deadline)
                        return r < 0 ? r : error_set(err, -ETIMEDOUT, "libvirt's copy to '%s' does not end", d->to);
                r = job_sleep(j, END_RETRY_USEC, err);
                if (r < 0)
                        break;
        }
        return r;
}

static int settle_disk(Job *j, Mirror *m, const MirrorDisk *d, enum mirror_side *ret, struct storaged_error *err)
{
        GuestSwitch pair = { d->from, d->to, d->to_path, d->format };
        bool is_switched = json_get_bool(d->notes, "switched", false);
        AUTO_JSON *domain = NULL;
        int r = end_copy(j, d, &domain, err);

        if (r < 0)
                return r;
        if (has(domain, d->from, "attached") && (is_switched || guest_get_disk(domain, d->to)))
                return error_set(err, -EBUSY,
                                 "guest %s was switched to '%s', but runs on the outdated '%s': shut it down",
                                 json_get_string(d->use, "id"), d->to, d->from);
        *ret = is_switched || guest_get_disk(domain, d->to) ? MIRROR_TARGET : MIRROR_SOURCE;
        if (*ret == MIRROR_SOURCE)
                return 0;
        /* A disk that was only hot-plugged is not in the definition. */
        if (has(domain, d->from, "configured") || has(domain, d->to, "configured"))
                r = json_add_string(domain, "id", json_get_string(d->use, "id"))
                            ?: job_guest_switch(j, domain, &pair, 1, err);
        return r < 0 ? r : note(j, m, d, "switched", true, err);
}

static int settle(Job *j, Mirror *m, enum mirror_side *ret, struct storaged_error *err)
{
        int r = 0;

        for (size_t i = 0; r >= 0 && i < m->n_disks; i++)
                r = settle_disk(j, m, &m->disks[i], &ret[i], err);
        if (r < 0 || !json_get_bool(m->disks->notes, "paused", false))
                return r;
        /* If it was started again meanwhile, a pause is not ours. */
        r = guest_process_has_ended(m->disks->use, 0) ? 0 : act(j, m->disks, "resume", 0, err);
        return r < 0 && r != -EALREADY && r != -ESRCH ? r : note(j, m, m->disks, "paused", false, err);
}

static int complete(Job *j, Mirror *m, struct storaged_error *err)
{
        enum mirror_side sides[MOVE_DISKS_MAX];
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO_JSON *domain = NULL;
        /* Or one move could resume the guest in the middle of another one's switch. */
        int r = job_lock(j, "libvirt-pivot", true, 10 * END_WAIT_USEC, &lock, err);

        if (r >= 0)
                r = set_speed(j, m, 0, err); /* the guest waits for the rest of the copy */
        if (r >= 0)
                r = job_guest_domain(j, m->disks->use, &domain, err);
        if (r >= 0 && str_eq(json_get_string(domain, "state"), "running"))
                r = note(j, m, m->disks, "paused", true, err) ?: act(j, m->disks, "suspend", 0, err);
        if (r >= 0)
                r = act_on_all(j, m, "pivot", 0, err);
        return r < 0 ? r : settle(j, m, sides, err);
}

const MirrorDriver mirror_libvirt = {
        .start = start,
        .poll = poll_copies,
        .set_speed = set_speed,
        .complete = complete,
        .settle = settle,
};
