/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Releases a volume, either because its guest no longer uses it on this node, or because another node asks for it. */
#include "base/try.h"
#include "modules/guest-claim/claim-parts.h"

#include <errno.h>

#include "base/log.h"
#include "core/job/record.h"
#include "core/volume/access.h"
#include "core/volume/lock.h"
#include "host/guest-process.h"
#include "modules/guest/domain/domain.h"
#include "modules/guest-domain/saved.h"
#include "wire/json-literal.h"
#include "wire/volname.h"

/*
 * How long a deactivation is retried. QEMU may still be exiting, and after a migration the other node must also finish
 * its part of the handover.
 */
#define ENDING_WAIT_USEC (3 * USEC_PER_SEC)
#define MIGRATION_WAIT_USEC (10 * USEC_PER_SEC)
#define PAUSE_USEC (100 * USEC_PER_MSEC)

/*
 * Returns whether a step of a migration's handover has removed this node from the lease, and so has already deactivated
 * the volume.
 */
static bool has_left(Job *j, const Claim *c, const VolumeRecords *before)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(freep) VolumeRecords *now = NULL;

        return volume_is_held_by(before, c->core->node) && job_read_lease(j, c->volid, &now, &ignored) >= 0 &&
               !volume_is_held_by(now, c->core->node);
}

/*
 * Postpones the volume's deactivation. While storaged itself is changing the volume, as in a merge, the deactivation is
 * refused as usual instead.
 */
static int postpone(const Claim *c, const VolumeRecords *v, struct storaged_error *err)
{
        TRY(volume_access_check_op_locks(&v->holds, c->volid, &(VolumeAccess) { TO_CHANGE, c->core->node }, err));
        return claim_postpone_deactivation(c) < 0 ? error_oom(err) : 0;
}

static int deactivate_once(Job *j, const Claim *c, uint64_t *patience_usec, struct storaged_error *err)
{
        AUTO(claim_view_deinit) ClaimView v = { 0 };
        const char *here = c->core->node;
        const Ticket *t;
        int r;

        if (!c->is_shared || json_get(c->call.args, "snapshot"))
                return claim_run(j, c, NULL, VOLUME_DEACTIVATE, c->call.args, err);
        TRY(claim_view_open(j, c, &v, err));
        if (claim_must_postpone(c))
                return postpone(c, v.records, err);
        t = &v.records->ticket;
        if (!volume_is_migrating(v.records) || !(str_eq(t->source, here) || str_eq(t->target, here))) {
                r = claim_run(j, c, &v, VOLUME_DEACTIVATE, c->call.args, err);
                /* For a shared disk, -EBUSY counts as success: another guest on this node still uses the disk. */
                return r == -EBUSY && v.records->is_shared_disk ? 0 : r;
        }
        *patience_usec = MIGRATION_WAIT_USEC;
        TRY(claim_check_unused(j, c, here, err)); /* while a guest here uses the volume, its migration has not ended */
        r = TRY(t->state == TICKET_PREPARED ? claim_decide_ticket(j, c, &v, err)
                                            : claim_run_step(j, c, &v, "recover", err));
        return has_left(j, c, v.records) ? r : claim_run(j, c, NULL, VOLUME_DEACTIVATE, c->call.args, err);
}

int claim_deactivate(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        const Claim *c = data;
        uint64_t patience_usec = ENDING_WAIT_USEC;

        (void) ret;
        for (uint64_t pause_usec = PAUSE_USEC;; pause_usec += PAUSE_USEC) {
                int r;

                r = deactivate_once(j, c, &patience_usec, err);
                if (r != -EBUSY || now_usec() - c->begin_usec >= patience_usec)
                        return r;
                *err = (struct storaged_error) STORAGED_ERROR_INIT;
                TRY(job_sleep(j, pause_usec, err));
        }
}

int job_claim_deactivate(Job *j, const char *volid, const ClaimOptions *options, struct storaged_error *err)
{
        AUTO_JSON *args = json_empty_object();
        char storage[STORAGE_ID_MAX];
        VolumeCall what = { VOLUME_DEACTIVATE, storage, .args = args };
        JobCall *call;

        TRY(volid_split(volid, storage, &what.volname, err));
        call = job_call_new(j, err, "releasing volume '%s'", volid);
        if (!call)
                return err->code;
        claim_call(job_get_core(j), &what, options, job_call_on_reply, call);
        return job_call_wait(call, job_stop_at_end, NULL, NULL, err);
}

static int check_lapsed(const Claim *c, const VolumeRecords *v, struct storaged_error *err)
{
        char boot[BOOT_ID_SIZE] = "", pid[32];
        AUTO(freep) char *status = NULL;

        /*
         * Refuse while a status file of libvirt names the process that activated the volume. After QEMU has exited,
         * libvirt keeps that file until the hook has reported whether the guest's memory was saved.
         */
        (void) snprintf(pid, sizeof(pid), " pid='%u'>", volume_get_activator(v));
        if (volume_get_activator(v) > 0 && (status = domain_find_status(c->core, pid)))
                return volume_refuse(v, err);
        (void) boot_id_read(boot);
        if (volume_is_held_by(v, c->core->node) && volume_may_have_lapsed(v, boot))
                return saved_check_none(c->core, v, true, err);
        return volume_is_free(v) ? 0 : volume_refuse(v, err);
}

int claim_release(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO(claim_view_deinit) ClaimView v = { 0 };
        AUTO(inventory_deinit) Inventory guests = { 0 };
        const Claim *c = data;
        const char *here = c->core->node;
        const Guest *user, *configured;
        ReleaseFacts facts = { 0 };
        OpLocks holds = { 0 };

        (void) ret;
        TRY(claim_view_open(j, c, &v, err));
        if (c->options.if_lapsed)
                TRY(check_lapsed(c, v.records, err));
        else if (volume_is_held_by(v.records, here))
                TRY(saved_check_none(c->core, v.records, false, err));
        /*
         * Check the process that activated the volume before listing the guests. In the other order, a guest that
         * finishes starting in between would be missed.
         */
        facts.pid = volume_find_activator(v.records, here);
        /* libvirt must not be asked, because its hook may be waiting for the lock that this job holds. */
        TRY(job_inventory_here(j, &(InventoryQuery) { .depth = INVENTORY_PROCESSES, .volid = c->volid }, &guests, err));
        user = inventory_find_user(&guests, c->volid, here);
        configured = inventory_find_configured(&v.configs, c->volid, here);
        if (configured && c->options.if_lapsed && configured->owner != GUEST_PVE)
                /*
                 * Ignore this configuration, because only a guest of Proxmox VE must run on the node that has its
                 * configuration.
                 */
                configured = NULL;
        if (c->options.even_if_configured)
                configured = NULL;
        facts.user = user ? user->id : NULL;
        facts.configured = configured && volume_is_held_by(v.records, here) ? configured->id : NULL;
        facts.is_migrating = volume_is_migrating(v.records);
        facts.is_moving = v.records->is_moving;
        TRY(claim_check_release(&facts, c->volid, here, err));
        if (op_locks_find_here(c->core, c->volid, &holds) < 0)
                return error_oom(err);
        TRY(volume_access_check_op_locks(&holds, c->volid, &(VolumeAccess) { TO_CHANGE, here }, err));
        TRY(claim_run(j, c, &v, VOLUME_DEACTIVATE, NULL, err));
        if (volume_is_held_by(v.records, here))
                log_info("volume '%s': released for other nodes, because nothing here uses it", c->volid);
        return 0;
}
