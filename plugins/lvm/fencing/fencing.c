/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Fences nodes with persistent reservations.
 *
 * Each node registers a key on each LUN, which by itself does not restrict access. A LUN is reserved only while a node
 * is fenced, and only after all remaining nodes have registered their keys.
 *
 * The LUN lets any host register at any time, so a fenced node could regain access. The fence therefore depends on one
 * rule: if a reserved LUN lacks a node's key, the node registers only if the cluster has just admitted it.
 */
#include "lvm/fencing/fencing.h"

#include <errno.h>
#include <inttypes.h>

#include "base/alloc.h"
#include "base/try.h"
#include "common/text.h"
#include "lvm/fencing/reservation-protocol.h"
#include "lvm/locks/cutoff.h"
#include "lvm/locks/dlm.h"

#define KEY "0x%016" PRIx64
#define PROGRAM_MS 20000
#define GROUPS_MAX (1u << 20)

typedef struct Walk {
        const struct storaged_host *host;
        const FencingCall *call; /* the request, if a fencing action runs on a group */
        const Vg *vg;
        uint64_t key;
        const char *other_keys, *needed_keys; /* the keys of the nodes that stay, and of those that use the LUNs */
        bool is_admitted;                     /* the node may register on a reserved LUN */
        bool is_for_any_node;                 /* the dry run is not that of a particular node's fence */
        bool tells_multipathd;
        const char *device;
        const ReservationProtocol *protocol; /* NVMe's protocol if any LUN is an NVMe namespace */
        unsigned n_accepted, n_refused;
        bool is_not_aborted; /* a key was removed without aborting its host's commands */
        bool is_undo;        /* a LUN without reservations has nothing to undo, and is skipped */
} Walk;

static int fail(const Walk *w, int r, const char *what, STORAGED_ERR)
{
        AUTO(freep) char *reason = NULL;

        if (r >= 0)
                return 0;
        reason = xasprintf("%s%s", reservation_strerror(r), reservation_get_status(r));
        return error_set(err, r, "can't %s %s: %s", what, w->device, reason);
}

static int each_lun(Walk *w, int (*fn)(Walk *w, Reservation *lun, STORAGED_ERR), STORAGED_ERR)
{
        int r = 0;

        for (size_t i = 0; r >= 0 && i < w->vg->n_pvs; i++) {
                AUTO(reservation_deinit) Reservation lun = { 0 };

                if (w->vg->pvs[i].is_missing)
                        continue;
                w->device = w->vg->pvs[i].device;
                r = reservation_init(&lun, w->device);
                if (w->is_undo && (r == -ENOTBLK || r == -EOPNOTSUPP)) {
                        r = 0;
                        continue;
                }
                r = fail(w, r, "read the reservation of", err);
                if (lun.protocol == &reservation_nvme)
                        w->protocol = lun.protocol;
                if (r >= 0)
                        r = TRY(fn(w, &lun, err));
        }
        if (r >= 0 && w->vg->n_missing > 0)
                return error_set(err, -ENODEV,
                                 MSG(LUN_VG_MISSING, "a LUN of the volume group is missing; see `pvesm lun list`"));
        return r;
}

static int run(const struct storaged_host *host, const char *const *argv, STORAGED_ERR)
{
        struct storaged_proc proc = { sizeof(proc), argv, .stdin_fd = -1, .stdout_fd = -1, .deadline_ms = PROGRAM_MS };
        struct storaged_proc_result result = { .size = sizeof(result) };
        int r = host->proc_run(host->handle, &proc, &result, err);

        free(result.out);
        if (r >= 0 && result.status != 0)
                return error_set(err, -EIO, MSG(FAILED_STATUS, "%s failed with status %d: %s"), argv[0], result.status,
                                 result.last_error);
        return r;
}

/* --- registering this node's reservation key */

/*
 * Tells multipathd this node's key. Unlike us, multipathd can register a new path before the path is used. It does so
 * only with `reservation_key file`, and only while the LUN still has the key.
 */
static void tell_multipathd(const Walk *w, const Reservation *lun)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        char key[32];

        (void) snprintf(key, sizeof(key), KEY "%s", w->key, lun->is_lasting ? ":aptpl" : "");
        if (run(w->host, (const char *[]) { "multipathd", "setprkey", "map", lun->map, "key", key, NULL }, &ignored) ==
            0)
                (void) run(w->host, (const char *[]) { "multipathd", "setprstatus", "map", lun->map, NULL }, &ignored);
}

void lvm_fencing_untell_multipathd(const struct storaged_host *host, const char *map)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        (void) run(host, (const char *[]) { "multipathd", "unsetprstatus", "map", map, NULL }, &ignored);
        (void) run(host, (const char *[]) { "multipathd", "unsetprkey", "map", map, NULL }, &ignored);
}

static int check_not_foreign(const Walk *w, const Reservation *lun, STORAGED_ERR)
{
        if (lun->type != 0 && lun->type != RESERVATION_TYPE)
                return error_set(
                        err, -EBUSY,
                        MSG(OTHER_SOFTWARE_HAS_RESERVED, "other software has reserved %s (type %u); fence with that"),
                        w->device, lun->type);
        for (size_t i = 0; i < lun->n_keys; i++)
                if (!reservation_is_lvm_key(lun->keys[i]))
                        return error_set(err, -EBUSY,
                                         MSG(OTHER_SOFTWARE_REGISTERED_KEY,
                                             "other software has registered the key " KEY
                                             " on %s; fence with that, or remove the key"),
                                         lun->keys[i], w->device);
        return 0;
}

static int register_key(Walk *w, Reservation *lun, STORAGED_ERR)
{
        if (!reservation_has_key(lun, w->key)) {
                TRY(check_not_foreign(w, lun, err));
                if (lun->type != 0 && !w->is_admitted)
                        return error_set(err, -ESHUTDOWN,
                                         MSG(RESERVED_NODE_KEY, "%s is reserved, and this node's key is not on it"),
                                         w->device);
        }
        TRY(fail(w, reservation_register(lun, w->key), "register this node's key on", err));
        const bool is_scsi_map = lun->map[0] && lun->protocol == &reservation_scsi;
        if (w->tells_multipathd && is_scsi_map && reservation_read(lun) == 0)
                tell_multipathd(w, lun);
        return 0;
}

static int withdraw_key(Walk *w, Reservation *lun, STORAGED_ERR)
{
        if (!reservation_has_key(lun, w->key))
                return 0;
        if (lun->type != 0 && storaged_config_get_bool(w->call->args, "if-unreserved"))
                return error_set(err, -EBUSY,
                                 MSG(RESERVED_NODE_NEEDS_KEY, "%s is reserved, so the node needs its key to write"),
                                 w->device);
        return fail(w, reservation_unregister(lun, w->key), "remove this node's key from", err);
}

/*
 * Reads this node's reservation key, or returns 0. The daemon keeps the key's file while this node is in a cluster and
 * not fenced.
 */
static uint64_t read_own_key(const struct storaged_host *host)
{
        AUTO(freep) char *path = xasprintf("%s/run/storaged/reservation-key", host->root);
        AUTO(fclosep)
        FILE *f = fopen(path, "re");
        uint64_t key = 0;

        return f && fscanf(f, "%" SCNx64, &key) == 1 ? key : 0;
}

/* On Proxmox VE, the daemon lists the groups that get keys (modules/fencing/keys.c). Elsewhere all groups do. */
static bool gets_keys(const Lvm *l)
{
        AUTO(freep) char *path = NULL, *groups = NULL, *entry = NULL;

        path = xasprintf("%s/run/storaged/keyed-groups", l->host->root);
        entry = xasprintf(",%s,", l->vg);
        if (text_read(path, GROUPS_MAX, &groups) < 0)
                return false;
        return !groups || strstr(groups, entry);
}

void lvm_fencing_register(const Lvm *l)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const struct storaged_host *host = l->host;
        Walk w = { .vg = &l->state, .key = read_own_key(host) };

        if (w.key && gets_keys(l) && each_lun(&w, register_key, &err) < 0)
                host->log(host->handle, STORAGED_LOG_DEBUG, "no reservation key was registered: %s", err.text);
}

void lvm_fencing_forget(const struct storaged_host *host, const char *device)
{
        AUTO(reservation_deinit) Reservation lun = { 0 };
        Walk w = { .key = read_own_key(host), .device = device };

        if (!w.key || reservation_init(&lun, device) != 0)
                return;
        if (lun.n_keys == 0 || check_not_foreign(&w, &lun, NULL) != 0)
                return;
        if (register_key(&w, &lun, NULL) < 0 || reservation_clear(&lun, w.key) < 0)
                host->log(host->handle, STORAGED_LOG_WARNING, "can't remove the reservation keys from %s", device);
}

/* --- removing a fenced node's reservation key */

/*
 * Returns a key on the LUN that belongs to none of the nodes that stay, or 0. Any such key may be the fenced node's,
 * because a node's key changes when it gets a host id.
 */
static uint64_t find_foreign_key(const Walk *w, const Reservation *lun)
{
        for (size_t i = 0; i < lun->n_keys; i++) {
                char text[24];

                (void) snprintf(text, sizeof(text), KEY, lun->keys[i]);
                if (!strstr(w->other_keys, text))
                        return lun->keys[i];
        }
        return 0;
}

static int compare_paths(const Walk *w, Reservation *lun, STORAGED_ERR)
{
        return fail(w, reservation_compare_paths(lun), "rely on", err);
}

/* Checks all that a fence needs of the LUN. The fence and its dry run both begin with this. */
static int check_preconditions(Walk *w, Reservation *lun, STORAGED_ERR)
{
        AUTO(strlist_deinit) StrList words = STRLIST_INIT;

        if (strlist_split(&words, w->needed_keys, ",=") < 0 || words.n == 0)
                return error_set_param(err, -EINVAL, "needed-keys",
                                       MSG(KEYS_NODES_STAY_MISSING, "the keys of the nodes that stay are missing"));
        TRY(compare_paths(w, lun, err));
        TRY(check_not_foreign(w, lun, err));
        if (lun->lacks_type)
                return error_set(err, -EPROTONOSUPPORT,
                                 MSG(LACKS_RESERVATION_TYPE_WRITE,
                                     "%s lacks the reservation type 'write exclusive, all registrants'"),
                                 w->device);
        for (size_t i = 0; lun->type == 0 && i + 1 < words.n; i += 2)
                if (!reservation_has_key(lun, strtoull(words.items[i + 1], NULL, 16)))
                        return error_set(err, -ENOKEY,
                                         MSG(RESERVATION_ALSO_LOCK_OUT_NODE_KEY,
                                             "a reservation would also lock out node '%s', which has no key on %s: "
                                             "start that node, or fence it too"),
                                         words.items[i], w->device);
        return 0;
}

/*
 * The dry run of a fence. A real fence shows whether its reservation has reached all paths. So if no node is about to
 * be fenced, a registration is watched instead.
 */
static int probe(Walk *w, Reservation *lun, STORAGED_ERR)
{
        TRY(register_key(w, lun, err));
        TRY(fail(w, reservation_read(lun), "read the reservation of", err));
        if (w->is_for_any_node)
                TRY(fail(w, reservation_check_shared(lun, w->key), "rely on", err));
        return check_preconditions(w, lun, err);
}

static int shut_out(Walk *w, Reservation *lun, STORAGED_ERR)
{
        int r = TRY(lun->type == 0 ? fail(w, reservation_reserve(lun, w->key), "reserve", err) : 0);
        uint64_t victim;

        for (size_t left = lun->n_keys; left > 0 && (victim = find_foreign_key(w, lun)); left--) {
                r = reservation_preempt(lun, w->key, victim);
                w->is_not_aborted |= r == RESERVATION_E_NOT_ABORTED;
                /*
                 * Reread the keys, even after a reservation conflict (-EBADE), which may only mean that the key was
                 * removed meanwhile.
                 */
                if (r >= 0 || r == -EBADE)
                        r = reservation_read(lun);
                r = TRY(fail(w, r, "remove the node's key from", err));
        }
        return r;
}

static int confirm(Walk *w, Reservation *lun, STORAGED_ERR)
{
        uint64_t stranger;

        TRY(compare_paths(w, lun, err));
        stranger = find_foreign_key(w, lun);
        if (lun->type != RESERVATION_TYPE)
                return error_set(err, -EBUSY, MSG(NOT_RESERVED, "%s is not reserved"), w->device);
        return stranger ? error_set(err, -EBUSY, MSG(KEY_REGISTERED, "the key " KEY " is registered on %s"), stranger,
                                    w->device)
                        : 0;
}

static int release(Walk *w, Reservation *lun, STORAGED_ERR)
{
        return fail(w, reservation_release(lun, w->key), "release the reservation of", err);
}

static int try_write(Walk *w, Reservation *lun, STORAGED_ERR)
{
        unsigned refused = 0;
        int r = reservation_try_write(lun, &refused);

        w->n_accepted += r > 0 ? (unsigned) r : 0;
        w->n_refused += refused;
        return fail(w, r, "try a write on", err);
}

/* --- the steps on a single LUN */

static int fence_lun(Walk *w, Reservation *lun, STORAGED_ERR)
{
        TRY(check_preconditions(w, lun, err));
        TRY(shut_out(w, lun, err));
        TRY(fail(w, reservation_read(lun), "read the reservation of", err));
        return confirm(w, lun, err);
}

int lvm_fencing_run_step(LunFencing *f, enum lun_fencing_step step, Reservation *lun, STORAGED_ERR)
{
        static int (*const steps[])(Walk *w, Reservation *lun, STORAGED_ERR) = {
                [LUN_FENCING_REGISTER] = register_key, [LUN_FENCING_PROBE] = probe,     [LUN_FENCING_FENCE] = fence_lun,
                [LUN_FENCING_TRY] = try_write,         [LUN_FENCING_RELEASE] = release,
        };
        Walk w = { .host = f->host,
                   .key = f->key,
                   .other_keys = f->staying,
                   .needed_keys = f->staying,
                   .is_admitted = step == LUN_FENCING_REGISTER,
                   .is_for_any_node = true,
                   .tells_multipathd = f->tells_multipathd,
                   .device = f->name };

        TRY(fail(&w, reservation_read(lun), "read the reservation of", err));
        TRY(steps[step](&w, lun, err));
        f->n_accepted = w.n_accepted;
        f->n_refused = w.n_refused;
        f->is_not_aborted = w.is_not_aborted;
        return 0;
}

/* --- the fencing actions that the daemon calls */

static int act_check(Lvm *l, Walk *w, STORAGED_ERR)
{
        TRY(each_lun(w, confirm, err));
        return fencing_answer(
                w->call, true, w->protocol->method,
                MSG(LUNS_VG_RESERVED_WITHOUT_KEY, "%zu of %zu LUNs of volume group %s reserved without its key"),
                w->vg->n_pvs, w->vg->n_pvs, l->vg);
}

static int act_fence(Lvm *l, Walk *w, STORAGED_ERR)
{
        TRY(each_lun(w, check_preconditions, err));
        TRY(each_lun(w, shut_out, err));
        return act_check(l, w, err);
}

static int act_probe(Walk *w, STORAGED_ERR)
{
        TRY(each_lun(w, probe, err));
        return fencing_answer(w->call, false, w->protocol->method, MSG(NOTHING_CHANGED, "nothing was changed"));
}

static int act_try(Walk *w, STORAGED_ERR)
{
        TRY(each_lun(w, try_write, err));
        return fencing_answer(w->call, w->n_accepted == 0, w->protocol->trial, MSG(ON_OF_PATHS, "%s on %u of %u paths"),
                              w->n_accepted ? "accepted" : MSG(RESERVATION_CONFLICT, "reservation conflict"),
                              w->n_accepted ? w->n_accepted : w->n_refused, w->n_accepted + w->n_refused);
}

/*
 * Frees the sanlock host id of a fenced node, so that sanlock gives its leases away at once. The fence keeps the node
 * from taking the id again.
 */
static int free_host_id(Lvm *l, const char *id, STORAGED_ERR)
{
        char space[LVM_NAME_MAX + 64];
        DmDevice d = { 0 };

        if (!*id)
                return error_set(err, -ENOENT, MSG(SANLOCK_HOST_ID_UNKNOWN, "its sanlock host id is unknown"));
        TRY(dm_lookup(l->vg, LVMLOCK, &d, err));
        if (!d.exists)
                return error_set(
                        err, -ENOENT,
                        MSG(LOCKS_VG_NOT_STARTED_NODE, "the locks of volume group %s are not started on this node"),
                        l->vg);
        (void) snprintf(space, sizeof(space), "lvm_%s:%lu:/dev/dm-%u:0", l->vg, strtoul(id, NULL, 10), d.minor);
        return run(l->host, (const char *[]) { "sanlock", "direct", "release_id", "-s", space, NULL }, err);
}

static int act_unlock(Lvm *l, Walk *w, STORAGED_ERR)
{
        int r = TRY(each_lun(w, confirm, err));

        if (str_eq(w->vg->lock_type, "sanlock"))
                return free_host_id(l, fencing_get(w->call, "host-id"), err);
        if (str_eq(w->vg->lock_type, "dlm") && *fencing_get(w->call, "node-id"))
                return dlm_report_fenced(fencing_get(w->call, "node-id"), err);
        return r;
}

int lvm_fencing_act(Lvm *l, const FencingCall *f, STORAGED_ERR)
{
        Walk w = { .host = f->host,
                   .call = f,
                   .other_keys = fencing_get(f, "other-keys"),
                   .needed_keys = fencing_get(f, "needed-keys"),
                   .is_admitted = storaged_config_get_bool(f->args, "admitted"),
                   .is_for_any_node = !*fencing_get(f, "member"),
                   .tells_multipathd = true,
                   .protocol = &reservation_scsi,
                   .vg = &l->state,
                   .key = strtoull(fencing_get(f, "key"), NULL, 16) };
        int r;

        if (str_eq(f->action, "fence-lockspaces"))
                return dlm_check_lockspaces(fencing_get(f, "groups"), err);
        /*
         * Skip LVM's locks. Another command may hold the group's local lock while it waits in DLM for this fence to
         * finish.
         */
        l->cmd.skips_locks = true;
        r = vg_refresh(&l->state, &l->cmd, l->vg, err);
        l->cmd.skips_locks = false;
        if (r == -ENOENT && str_eq(f->action, "fence-try"))
                return fencing_answer(f, true, MSG(SEARCH_VG, "search for the volume group"),
                                      MSG(NO_LUN_VG_VISIBLE, "no LUN of volume group %s is visible"), l->vg);
        if (r == -ENOENT && (str_eq(f->action, "fence-withdraw") || str_eq(f->action, "fence-register")))
                /*
                 * Succeed, because this node sees no LUN of the group. If it does need a key, check_preconditions()
                 * reports the missing key.
                 */
                return 0;
        if (r < 0)
                return r;
        if (str_eq(f->action, "fence-try"))
                return act_try(&w, err);
        if (str_eq(f->action, "fence-check"))
                return act_check(l, &w, err);
        if (str_eq(f->action, "fence-unlock"))
                return act_unlock(l, &w, err);
        if (!reservation_is_lvm_key(w.key))
                return error_set(err, -EINVAL,
                                 MSG(NODE_NO_RESERVATION_KEY, "node '%s' has no reservation key: it is in no cluster"),
                                 l->host->node);
        if (str_eq(f->action, "fence-register"))
                return each_lun(&w, register_key, err);
        if (str_eq(f->action, "fence-probe"))
                return act_probe(&w, err);
        w.is_undo = !str_eq(f->action, "fence");
        if (str_eq(f->action, "fence-withdraw"))
                return each_lun(&w, withdraw_key, err);
        if (str_eq(f->action, "unfence"))
                return storaged_config_get_bool(f->args, "last") ? each_lun(&w, release, err) : 0;
        return act_fence(l, &w, err);
}
