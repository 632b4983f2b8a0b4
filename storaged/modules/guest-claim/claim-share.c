/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Turns a volume into a shared disk (core/volume/shared-disk.h) and back, even while its guest runs. The node that has
 * the volume active does the work, because the storage's own lock on the volume must be changed on that node.
 */
#include "base/try.h"
#include "modules/guest-claim/claim-parts.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "core/volume/shared-disk.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

int claim_share(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) VolumeRecords *records = NULL;
        const Claim *c = data;

        (void) ret;
        if (c->is_unleased)
                return error_set_param(
                        err, -EINVAL, "volume",
                        MSG(VOLUME_NOT_DISK_GUESTS_WRITE,
                            "volume '%s' is not a disk that guests write to, so it can be used on all nodes anyway"),
                        c->volid);
        TRY(job_read_records(j, c->volid, &records, err));
        if (volume_get_place(records, c->core->node) == HELD_ELSEWHERE)
                return claim_ask(j, c, volume_get_holder(records), "share", NULL, err);
        /*
         * Check that the volume exists. Skip that for a disk with a non-standard name, for which storaged keeps only a
         * lease, and which no plugin examines.
         */
        if (!volume_is_lease_only(c->core, c->volid))
                TRY(claim_run(j, c, NULL, VOLUME_STAT, NULL, err));
        return claim_run_step(j, c, NULL, "share", err);
}

/* Finds the one node on which guests use the volume, or sets *ret to NULL. Refuses if there are several. */
static int find_user(const Claim *c, const Inventory *guests, const char **ret, struct storaged_error *err)
{
        const Guest *first = inventory_find_user(guests, c->volid, NULL);

        for (size_t i = 0; first && i < guests->guests.n; i++) {
                const char *node = guests->guests.items[i].node;
                const Guest *other = str_eq(node, first->node) ? NULL : inventory_find_user(guests, c->volid, node);

                if (other)
                        return error_set_about(
                                err, -EBUSY, ABOUT(.volume = c->volid, .guest = first->id, .node = first->node),
                                MSG(VOLUME_USED_GUEST_NODE_STOP, "volume '%s' is used by guest %s on node '%s' and by "
                                                                 "guest %s on node '%s': stop one of them first"),
                                c->volid, first->id, first->node, other->id, other->node);
        }
        *ret = first ? first->node : NULL;
        return 0;
}

int claim_unshare(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO(claim_view_deinit) ClaimView v = { 0 };
        AUTO(inventory_deinit) Inventory guests = { 0 };
        const Claim *c = data;
        const char *node = NULL;
        int r;

        (void) ret;
        r = TRY(claim_view_open(j, c, &v, err));
        if (!v.records->is_shared_disk)
                return r;
        TRY(job_inventory(j, &(InventoryQuery) { .depth = INVENTORY_PROCESSES, .volid = c->volid }, &guests, err));
        TRY(find_user(c, &guests, &node, err));
        if (!node || str_eq(node, c->core->node))
                return claim_run_step(j, c, &v, node ? "unshare-and-hold" : "unshare", err);
        v.lock = cluster_lock_release(v.lock);
        return claim_ask(j, c, node, "unshare", NULL, err);
}

static int read_list(Core *c, void *volumes, struct storaged_error *err)
{
        return shared_disk_list(&c->paths, volumes, err);
}

int job_claim_list_shared(Job *j, const char *storage, json_object **ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList volumes = STRLIST_INIT;

        if (!core_find_usable(job_get_core(j), storage, err))
                return err->code;
        TRY(job_in_io_thread(j, read_list, &volumes, err));
        *ret = json_array();
        VEC_EACH (volid, &volumes) {
                const char *rest = str_skip(*volid, storage);

                if (rest && *rest == ':')
                        json_array_append(*ret, JSON_OBJECT(J_STRING("volume", *volid)));
        }
        return 0;
}
