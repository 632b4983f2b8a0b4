/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Finds what keeps Proxmox VE's own code from using a storage. `unmanage` refuses such a storage. */
#include "modules/proxmox/own-code.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/try.h"
#include "core/config/foreign.h"
#include "core/config/traits.h"
#include "core/storage/sharing.h"
#include "modules/guest/inventory.h"
#include "modules/proxmox/host.h"
#include "wire/error-objects.h"
#include "wire/json-rows.h"
#include "wire/volname.h"

/* --- the volumes of a volume group */

/* What the nodes have found in the group. The names are borrowed from their answers. */
typedef struct Volumes {
        bool is_known; /* a node has read the group */
        bool has_thin_disks;
        const char *template, *qcow2;
} Volumes;

static void note_answer(Volumes *v, const NodeAnswer *a)
{
        v->is_known |= a->data != NULL;
        v->has_thin_disks |= json_get_bool(a->data, "thin", false);
        v->template = v->template ?: json_get_string(a->data, "template");
        v->qcow2 = v->qcow2 ?: json_get_string(a->data, "qcow2");
}

/* Proxmox VE accepts no template on LVM, and so none of its clones. */
static int check_startable(const Volumes *v, const char *storage, struct storaged_error *err)
{
        if (v->has_thin_disks)
                return error_set(err, -EBUSY,
                                 MSG(THIN_DISKS_PVE_OWN_CODE,
                                     "storage '%s' is thin or has thin disks, on which Proxmox VE's own code can't "
                                     "start guests: set --thin 0 --snapshot-as-volume-chain 1 and convert the disks "
                                     "with `pvesm inflate`, or use --force"),
                                 storage);
        if (v->template)
                return error_set(
                        err, -EBUSY,
                        MSG(TEMPLATE_PVE_OWN_CODE,
                            "storage '%s' has the template %s, and Proxmox VE's own code can't use templates or "
                            "linked clones on LVM: move the clones with `pvesm move`, then move or remove the "
                            "template, or use --force"),
                        storage, v->template);
        if (!v->is_known)
                return error_set(err, -EAGAIN,
                                 MSG(NO_NODE_CAN_CHECK_VOLUMES,
                                     "no node can tell whether storage '%s' has thin disks or templates, which Proxmox "
                                     "VE's own code can't use: make the storage available, or use --force"),
                                 storage);
        return 0;
}

static int check_volumes(Job *j, const char *storage, bool is_forced, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(answers_deinit) Answers answers = { 0 };
        const StorageConfig *s = config_find(job_get_core(j)->config, storage);
        Volumes v = { .has_thin_disks = storage_is_thin(s) };
        const bool has_chains = storage_has_chains(s);
        int r = 0;

        if (!s || (!v.has_thin_disks && !sharing_can_be_asked(s)))
                return 0;
        if (!v.has_thin_disks)
                r = job_act_on_nodes_of(j, s, NULL, "sharing", &answers, &why);
        VEC_EACH (a, &answers)
                note_answer(&v, a);
        if (r >= 0)
                r = check_startable(&v, storage, &why);
        if (r < 0 && !is_forced)
                return error_quote(err, r, &why, "%s", why.text);
        if (r < 0)
                job_log(j, "warning: guests with thin disks or linked clones on storage '%s' can no longer start",
                        storage);

        /* Without the property, Proxmox VE can't delete these disks' snapshots, and an image can outgrow its volume. */
        if (!v.qcow2 || has_chains)
                return 0;
        if (!is_forced)
                return error_set(err, -EBUSY,
                                 MSG(QCOW2_PVE_OWN_CODE,
                                     "storage '%s' has the qcow2 disk %s, which Proxmox VE's own code mishandles "
                                     "without a property: run `pvesm set %s --snapshot-as-volume-chain 1`, or use "
                                     "--force"),
                                 storage, v.qcow2, storage);
        job_log(j, "warning: the qcow2 disks on storage '%s' need `pvesm set %s --snapshot-as-volume-chain 1`", storage,
                storage);
        return 0;
}

/* --- the storage's type */

/* Returns 1 if all nodes are known to run Proxmox VE 8. */
static int all_run_version_8(Job *j, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };
        const int r = job_ask(j, &(EverywhereCall) { .method = "GET", .path = "/pve" }, &answers, err);

        if (r == -ECANCELED)
                return r;
        VEC_EACH (a, &answers) {
                const uint64_t api = json_get_uint(a->data, "api", 0);

                if (json_get_bool(a->data, "pve", true) && (api == 0 || api >= PVE_9_FIRST_API))
                        return 0;
        }
        return answers.n > 0;
}

static int check_unused(Job *j, const char *storage, const char *type, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };

        TRY(job_inventory_of_configs(j, NULL, &guests, err));
        INVENTORY_EACH (g, &guests)
                GUEST_EACH_DISK_REF (disk, g)
                        if (volid_is_on(disk->volid, storage))
                                return error_set_about(
                                        err, -EBUSY, ABOUT(.guest = g->id, .volume = disk->volid),
                                        MSG(TYPE_PVE_OWN_CODE,
                                            "guest %s has the volume '%s', but Proxmox VE's own code lacks "
                                            "the storage type '%s': move the guests' disks to another "
                                            "storage, or use --force"),
                                        g->id, disk->volid, type);
        return 0;
}

static int check_type(Job *j, const char *storage, bool is_forced, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const StorageConfig *s = config_find(job_get_core(j)->config, storage);
        AUTO(freep) char *type = NULL; /* a copy, because `s` may be replaced while the job waits */
        int r;

        if (!s || (!storage_is_added_type(s) && !storage_is_dropped_type(s)))
                return 0;
        type = xstrdup(s->type_name);
        if (storage_is_dropped_type(s) && TRY(all_run_version_8(j, err)))
                return 0;
        r = check_unused(j, storage, type, &why);
        if (r < 0 && !is_forced)
                return error_quote(err, r, &why, "%s", why.text);
        if (r < 0)
                job_log(j, "warning: guests with disks on storage '%s' can't start without storaged's plugin", storage);
        return 0;
}

int job_own_code_check(Job *j, const char *storage, bool is_forced, struct storaged_error *err)
{
        TRY(check_type(j, storage, is_forced, err));
        return check_volumes(j, storage, is_forced, err);
}
