/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * libvirt's hook activates a guest's volumes, but must not call libvirt. So it can't refresh a pool that has dropped
 * an inactive volume from its list. Such a volume is therefore activated here, before libvirt is asked to start.
 */
#include "modules/guest-claim/start.h"

#include "base/alloc.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/module.h"
#include "modules/guest-claim/claim.h"
#include "modules/guest-domain/disk-links.h"
#include "modules/guest-domain/portable.h"
#include "modules/guest/places.h"
#include "modules/guest/volumes.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

/* `to_start` is NULL, or has the names of the stopped pools that a refresh starts, as its keys. */
static int ask_pools(Job *j, const char *name, const char *xml, bool refreshes, json_object *to_start,
                     json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *args = NULL;

        if (!xml || !strstr(xml, " pool="))
                return 0;
        args = json_checked(places_make_args(job_get_core(j)));
        JSON_SET(args, J_STRING("xml", xml), J_BOOL01("refresh", refreshes));
        if (to_start)
                JSON_SET(args, J_VALUE("start", json_object_get(to_start)));
        return job_domain_call(j, "pool-disks", name, args, ret, err);
}

int job_domain_list_pool_disks(Job *j, const char *name, const char *xml, json_object **ret, struct storaged_error *err)
{
        return ask_pools(j, name, xml, false, NULL, ret, err);
}

/* Checks that the stopped pool of this disk may be started. libvirt then runs `vgchange -aly` for the whole group. */
static int check_pool_start(Job *j, json_object *disk, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const char *pool = json_get_string(disk, "pool"), *volid = json_get_string(disk, "volume"), *volname;
        char storage[STORAGE_ID_MAX];

        if (!volid || !MODULE_HOOK(check_group_activation))
                return error_set(err, -ENODEV,
                                 MSG(LIBVIRT_NO_ACTIVE_POOL, "libvirt has no active pool '%s': create or start it"),
                                 pool);
        TRY(volid_split(volid, storage, &volname, err));
        if (MODULE_HOOK(check_group_activation)(j, storage, &why) >= 0)
                return 0;
        return error_quote(err, -ENODEV, &why,
                           MSG(LIBVIRT_POOL_STOPPED,
                               "libvirt's pool '%s' is stopped: give disk %s type='block' and <source "
                               "dev='%s'/> with `virsh edit`. Starting the pool is not safe: %s"),
                           pool, json_get_string(disk, "slot"), json_get_string(disk, "path"), why.text);
}

/* Adds the stopped pools of logical volumes to the keys of `to_start`. Fails if one is needed, but can't be started. */
static int choose_pools(Job *j, json_object *disks, json_object *to_start, struct storaged_error *err)
{
        JSON_EACH (disk, disks) {
                struct storaged_error ignored = STORAGED_ERROR_INIT;
                const bool is_optional = json_get_bool(disk, "optional", false);
                const char *pool = json_get_string(disk, "pool");
                int r;

                if (!json_get_bool(disk, "logical", false) || !json_get_bool(disk, "stopped", false) ||
                    json_get(to_start, pool))
                        continue;
                r = check_pool_start(j, disk, is_optional ? &ignored : err);
                if (r >= 0)
                        JSON_SET(to_start, J_BOOL01(pool, true));
                else if (!is_optional)
                        return r;
        }
        return 0;
}

int job_domain_check_pools(Job *j, const char *xml, struct storaged_error *err)
{
        AUTO_JSON *disks = NULL, *to_start = json_empty_object();

        TRY(job_domain_list_pool_disks(j, NULL, xml, &disks, err));
        return choose_pools(j, disks, to_start, err);
}

static int claim(Job *j, enum volume_op op, const char *volid, const char *mode, struct storaged_error *err)
{
        AUTO_JSON *args = JSON_OBJECT(J_STRING("mode", mode));
        char storage[STORAGE_ID_MAX];
        VolumeCall what = { op, storage, .args = args };
        JobCall *call;

        TRY(volid_split(volid, storage, &what.volname, err));
        call = job_call_new(j, err, "%s volume '%s'", op == VOLUME_ACTIVATE ? "activating" : "deactivating", volid);
        if (!call)
                return err->code;
        claim_call(job_get_core(j), &what, &(ClaimOptions) { 0 }, job_call_on_reply, call);
        return job_call_wait(call, job_stop_at_end, NULL, NULL, err);
}

/* Activates a volume as the hook would. Appends it to `taken` if this node did not hold its lease before. */
static int activate(Job *j, const GuestVolume *v, StrList *taken, struct storaged_error *err)
{
        GuestVolumeState state = { 0 };

        if (v->lease == DISK_REF_LEASE_READ)
                return claim(j, VOLUME_ACTIVATE, v->volid, "read-only", err);
        TRY(job_guest_volume_state(j, v->volid, &state, err));
        TRY(claim(j, VOLUME_ACTIVATE, v->volid, NULL, err));
        if (!state.is_held)
                strlist_append(taken, v->volid);
        return 0;
}

static void list_inactive(json_object *disks, StrList *ret_paths)
{
        JSON_EACH (disk, disks)
                if (json_get_bool(disk, "logical", false) && !json_get_bool(disk, "listed", false) &&
                    json_get(disk, "volume"))
                        strlist_append(ret_paths, json_get_string(disk, "path"));
}

static int prepare_pools(Job *j, const char *name, const char *xml, StrList *taken, struct storaged_error *err)
{
        AUTO(guest_volumes_deinit) GuestVolumes volumes = { 0 };
        AUTO(strlist_deinit) StrList inactive = STRLIST_INIT;
        AUTO(portable_deinit) Portable p = { 0 };
        AUTO_JSON *disks = NULL, *to_start = json_empty_object();

        TRY(ask_pools(j, name, xml, true, NULL, &disks, err));
        TRY(choose_pools(j, disks, to_start, err));
        list_inactive(disks, &inactive);
        if (inactive.n == 0)
                return 0;
        TRY(job_portable_parse(j, name, xml, &p, err));
        TRY(job_guest_volumes(j, &p.guest, &volumes, err));
        VEC_EACH (v, &volumes) {
                struct storaged_error ignored = STORAGED_ERROR_INIT;

                if (!strlist_has(&inactive, v->path ?: ""))
                        continue;
                if (v->is_optional) /* the hook decides whether the guest may start without it */
                        (void) activate(j, v, taken, &ignored);
                else
                        TRY(activate(j, v, taken, err));
        }
        return ask_pools(j, name, xml, true, to_start, NULL, err);
}

/* Releases the volumes after a failure. One that a QEMU has opened meanwhile refuses, and stays. */
static void release(Job *j, const StrList *taken)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        if (taken->n > 0)
                job_undo(j);
        VEC_EACH (volid, taken)
                (void) claim(j, VOLUME_DEACTIVATE, *volid, NULL, &ignored);
}

int job_domain_prepare_pools(Job *j, const char *name, const char *xml, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList taken = STRLIST_INIT;
        int r = prepare_pools(j, name, xml, &taken, err);

        if (r < 0)
                release(j, &taken);
        return r;
}

int job_domain_start(Job *j, const char *name, struct storaged_error *err)
{
        AUTO(freep) char *xml = domain_read_file(job_get_core(j), "etc", name);
        AUTO(strlist_deinit) StrList taken = STRLIST_INIT;
        int r = prepare_pools(j, name, xml, &taken, err);

        if (r >= 0)
                r = job_disk_links_start_domain(j, name, err);
        if (r < 0)
                release(j, &taken);
        return r;
}
