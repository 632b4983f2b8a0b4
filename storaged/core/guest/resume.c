/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * QEMU itself records why a guest is paused: its state is io-error, and the disk has an io-status. So we keep no list
 * that could be lost or outdated, and a guest that somebody paused is never touched. If the storage still fails, QEMU
 * pauses the guest again, and the guest sees no error.
 */
#include "core/guest/resume.h"

#include "base/clock.h"
#include "base/log.h"
#include "cluster/membership.h"
#include "core/guest/agent.h"
#include "core/guest/guest.h"
#include "core/guest/policy.h"
#include "core/guest/records.h"
#include "core/storage/storage.h"
#include "wire/json-rows.h"

#define ROOM_ENOUGH (UINT64_C(256) << 20) /* or a hundredth of the storage */

/* --- the order */

/* The guest's position in a list of the policy; UINT64_MAX if it is not there. */
static uint64_t position_in(json_object *policy, const char *key, json_object *guest)
{
        const char *at = json_get_string(policy, key) ?: "";

        for (uint64_t i = 0; *(at += strspn(at, ", ")); i++, at += strcspn(at, ",")) {
                char name[256];

                (void) snprintf(name, sizeof(name), "%s", at);
                name[strcspn(name, ",")] = '\0';
                if (guest_is_named(guest, name))
                        return i;
        }
        return UINT64_MAX;
}

static int by_order(const void *left, const void *right, void *policy)
{
        json_object *a = *(json_object *const *) left, *b = *(json_object *const *) right;
        uint64_t x = position_in(policy, "order", a), y = position_in(policy, "order", b);

        if (x == y) {
                x = json_get_uint(a, "order", UINT64_MAX);
                y = json_get_uint(b, "order", UINT64_MAX);
        }
        return x != y ? (x < y ? -1 : 1) : strverscmp(json_get_string(a, "id"), json_get_string(b, "id"));
}

/* --- may it run? */

static void on_refreshed(void *call)
{
        job_call_done(call, NULL, NULL);
}

/* Each storage is asked once a round: if it came back in the middle, later guests would overtake earlier ones. */
static int ask_storage(Job *j, const char *id, json_object *ret, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        const StorageConfig *s = core_find_usable(c, id, err);
        JobCall *call = s ? job_call_new(j, err, "asking storage '%s'", id) : NULL;
        const StorageStatus *status;

        if (!call)
                return err->code;
        storage_refresh(c, s, on_refreshed, call);
        s = job_call_wait(call, NULL, NULL, NULL, err) < 0 ? NULL : core_find_usable(c, id, err);
        if (!s)
                return err->code;
        status = storage_get_status(c, s);
        if (json_add_string(ret, "state", storage_state_to_string(status->state)) < 0 ||
            json_add_bool01(ret, "full",
                            status->avail_bytes < ROOM_ENOUGH && status->avail_bytes <= status->total_bytes / 100) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        return 0;
}

static int check_storage(Job *j, json_object *storages, const char *id, json_object *disk, struct storaged_error *err)
{
        json_object *known = json_ensure(storages, id, json_object_new_object);
        int r = json_get(known, "state") ? 0 : ask_storage(j, id, known, err);

        if (r < 0)
                return r;
        if (!str_eq(json_get_string(known, "state"), "active"))
                return error_set(err, -EAGAIN, "storage '%s' is %s", id, json_get_string(known, "state"));
        if (str_eq(json_get_string(disk, "io-status"), "nospace") && json_get_bool(known, "full", true))
                return error_set(err, -ENOSPC, "storage '%s' is full", id);
        return 0;
}

/* While the guest was paused, another node may have taken its disk over and written to it. */
static int check_owner(Job *j, json_object *guest, const char *storage, const char *volid, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        const StorageConfig *s = config_find(c->config, storage);
        AUTO(freep) VolumeRecords *v = NULL;
        int r;

        if (!s || !s->is_shared || !membership_is_cluster(c->members))
                return 0;
        r = membership_check_quorum(c->members, err);
        if (r >= 0)
                r = job_read_records(j, volid, &v, err);
        if (r < 0 || v->is_shared_disk || lease_holds(&v->lease, c->node))
                return r;
        if (lease_is_held(&v->lease))
                return error_set(err, -EBUSY, "node %s holds volume '%s' now: stop this guest", v->lease.node, volid);
        if (str_eq(json_get_string(guest, "owner"), "pve")) /* its configuration is still on this node */
                return 0;
        return error_set(err, -ENOLCK,
                         "this node has no lease of volume '%s': activate it if no other node has used it", volid);
}

static int check_disks(Job *j, json_object *storages, json_object *guest, struct storaged_error *err)
{
        json_object *disks = json_get(guest, "disks");
        bool has_cause = false;
        int r = 0;

        for (size_t i = 0; r >= 0 && i < json_count_rows(disks); i++) {
                json_object *disk = json_get_row(disks, i);
                const char *volid = json_get_string(disk, "volume"), *volname;
                bool has_failed = json_get(disk, "io-status");
                char storage[STORAGE_ID_MAX];

                if (!volid && has_failed)
                        return error_set(err, -ENOENT, "its failed disk %s is on none of the storages",
                                         json_get_string(disk, "key"));
                if (!volid || !json_get(disk, "attached"))
                        continue;
                has_cause |= has_failed;
                r = volid_split(volid, storage, &volname, err);
                if (r >= 0 && has_failed)
                        r = check_storage(j, storages, storage, disk, err);
                if (r >= 0 && guest_disk_is_exclusive(disk))
                        r = check_owner(j, guest, storage, volid, err);
        }
        return r < 0 || has_cause ? r : error_set(err, -ENOENT, "none of its disks reports an error");
}

/* --- resuming */

static int resume(Job *j, json_object *guest, struct storaged_error *err)
{
        AUTO(qmp_hold_deinit) QmpHold hold = { 0 };
        AUTO_JSON *status = NULL;
        int r;

        if (str_eq(json_get_string(guest, "owner"), "libvirt"))
                return job_agent(j, AGENT_LIBVIRT, "retry-io", guest, NULL, NULL, err);
        r = job_qmp(j, &hold, guest, "query-status", NULL, &status, err);
        if (r >= 0 && !str_eq(json_get_string(status, "status"), "io-error"))
                return error_set(err, -EALREADY, "its state has changed meanwhile");
        return r < 0 ? r : job_qmp(j, &hold, guest, "cont", NULL, NULL, err);
}

/* 1 if it was resumed, 0 if not, or -ENOMEM. */
static int handle(Job *j, enum resume_mode mode, json_object *policy, json_object *storages, json_object *guest,
                  json_object *row)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r = position_in(policy, "skip", guest) == UINT64_MAX ? check_disks(j, storages, guest, &why)
                                                                 : error_set(&why, -EPERM, "the policy skips it");
        bool is_resumed = r >= 0 && mode != RESUME_DRY_RUN && (r = resume(j, guest, &why)) >= 0;

        if (is_resumed)
                log_info("guest %s: resumed after an I/O error", json_get_string(guest, "id"));
        if (json_add_string(row, "guest", json_get_string(guest, "id")) < 0 ||
            json_add_string(row, "state",
                            is_resumed ? "resumed"
                            : r < 0    ? "waiting"
                                       : "ready") < 0 ||
            json_add_string(row, "reason", r < 0 ? why.text : NULL) < 0)
                return -ENOMEM;
        return is_resumed;
}

static int handle_all(Job *j, enum resume_mode mode, json_object *policy, json_object *guests, json_object *rows,
                      struct storaged_error *err)
{
        AUTO(freep) json_object **paused = calloc(json_count_rows(guests) + 1, sizeof(json_object *));
        AUTO_JSON *storages = json_object_new_object();
        size_t n = 0;
        int r = 0;

        if (!paused || !rows)
                return -ENOMEM;
        for (size_t i = 0; i < json_count_rows(guests); i++)
                if (str_eq(json_get_string(json_get_row(guests, i), "state"), "io-error"))
                        paused[n++] = json_get_row(guests, i);
        qsort_r(paused, n, sizeof(json_object *), by_order, policy);
        for (size_t i = 0; r >= 0 && i < n; i++) {
                if (r > 0)
                        r = job_sleep(j, json_get_uint(policy, "delay", 0) * USEC_PER_SEC, err);
                if (r >= 0)
                        r = handle(j, mode, policy, storages, paused[i], json_push_object(rows));
        }
        return r < 0 ? r : 0;
}

static int run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        enum resume_mode mode = *(const enum resume_mode *) data;
        AUTO_JSON *policy = NULL, *guests = NULL;
        int r = job_read_policy(j, &policy, err);

        if (r < 0 || (mode == RESUME_AUTO && !json_get_bool(policy, "auto", true)))
                return r;
        r = job_guests_visible(j, &guests, err);
        if (r < 0)
                return r;
        *ret = json_object_new_array();
        r = handle_all(j, mode, policy, guests, *ret, err);
        return r == -ENOMEM ? error_set(err, r, "out of memory") : r;
}

void resume_guests(Core *c, enum resume_mode mode, reply_fn fn, void *userdata)
{
        static enum resume_mode modes[] = { RESUME_AUTO, RESUME_NOW, RESUME_DRY_RUN }; /* to outlive this call */

        job_begin(c, &(JobSpec) { .name = "resume", .id = "guests", .run = run, .data = &modes[mode] }, fn, userdata);
}
