/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest/disk-rights.h"

#include <sys/param.h>

#include "access/access.h"
#include "api/disk-owners.h"
#include "api/hidden.h"
#include "base/macro.h"
#include "modules/guest/domain/definitions.h"
#include "wire/json-literal.h"

static enum disk_right judge_owner(const Request *r, const Guest *g)
{
        const char *id = hidden_name_guest(r->core, r->user, g->id, g->uuid);

        if (access_may(r->core, r->user, PRIV_VM_CONFIG_DISK, "/vms", id))
                return DISK_RIGHT_GRANTED;
        /*
         * Deny the disk if the caller has NoAccess on its guest. NoAccess on all of /vms is exempt: the rights on
         * single VMIDs then still decide which volumes the caller sees.
         */
        if (access_is_denied(r->core, r->user, "/vms", id) && !access_is_denied(r->core, r->user, "/vms", NULL))
                return DISK_RIGHT_DENIED;
        return DISK_RIGHT_NONE;
}

static void add_disk(json_object *rights, const DiskRef *disk, enum disk_right right)
{
        for (size_t i = 0; i <= disk->aliases.n; i++) {
                const char *volid = i > 0 ? disk->aliases.items[i - 1] : disk->volid;

                JSON_SET(rights, J_UINT(volid, MAX(right, json_get_uint(rights, volid, DISK_RIGHT_NONE))));
        }
}

static int find(Job *j, void *request, json_object **ret, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        Request *r = request;
        int n = job_add_recorded_domains(j, &guests, err);

        (void) ret;
        r->disk_rights = json_empty_object();
        INVENTORY_EACH (g, &guests) {
                const enum disk_right right = judge_owner(r, g);

                GUEST_EACH_DISK_REF (disk, g)
                        if (disk->volid && disk_ref_get_lease(g, disk) == DISK_REF_LEASE_TAKE)
                                add_disk(r->disk_rights, disk, right);
        }
        /*
         * A failed lookup is an error only if NoAccess applies to the caller. Otherwise an unknown owner just grants no
         * rights.
         */
        return hidden_applies(r) ? n : 0;
}

static bool do_owners_matter(const Request *r)
{
        const bool is_about_volumes = str_skip(r->route->path, "/nodes/{node}/storage/{storage}/") &&
                                      !str_ends_with(r->route->path, "/status");
        const UserConfig *u;

        if (!r->user || r->is_internal || !is_about_volumes)
                return false;
        if (access_may(r->core, r->user, PRIV_DATASTORE_ALLOCATE, "/storage", request_get(r, "storage")))
                return false;
        u = access_get_users(r->core);
        return u && users_name_guest(u, NULL);
}

void disk_owners_find(Request *r, reply_fn fn)
{
        if (do_owners_matter(r))
                job_begin(r->core, &(JobSpec) { "find", "disk owners", .run = find, .data = r }, fn, r);
        else
                fn(r, NULL, NULL);
}
