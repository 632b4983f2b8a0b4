/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest/guest-permission.h"

#include "access/access.h"
#include "api/hidden.h"
#include "api/request.h"
#include "api/visible.h"
#include "base/alloc.h"
#include "base/try.h"
#include "modules/guest/inventory.h"
#include "wire/error-objects.h"

static int require(const Request *r, Privileges any, const char *id, const char *uuid, struct storaged_error *err)
{
        return access_require(r->core, r->user, any, "/vms", hidden_name_guest(r->core, r->user, id, uuid), err);
}

/* Whether the word is certainly a guest's id. A number is an id, unless a libvirt guest has that number as its name. */
static bool is_id(const Request *r, const char *word)
{
        const UserConfig *u = access_get_users(r->core);

        return !word[strspn(word, "0123456789")] && !(u && records_find(&u->bindings, word));
}

int guest_permit(const Request *r, Privileges any, struct storaged_error *err)
{
        const char *word = request_get(r, "guest");

        return is_id(r, word) ? require(r, any, word, NULL, err) : 0;
}

static int find_guest(Job *j, const char *name, bool is_local, Inventory *guests, const Guest **ret,
                      struct storaged_error *err)
{
        if (is_local)
                TRY(job_inventory_here(j, &(InventoryQuery) { INVENTORY_VISIBLE, .name = name, .is_one_domain = true },
                                       guests, err));
        else
                TRY(job_inventory_of_online_nodes(j, name, guests, err));
        *ret = inventory_find_named(guests, name);
        if (!*ret)
                return error_set_about(err, -ENOENT, ABOUT(.guest = name),
                                       "%s guest '%s': " MSG(SEE_GUEST_LIST, "see `pvesm guest list`"),
                                       is_local ? "this node has no" : "no online node has a", name);
        return 0;
}

static int permit_by_name(Job *j, const Request *r, Privileges any, char **ret, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        const char *name = request_get(r, "guest");
        const bool is_local = request_get(r, "node");
        const Guest *g = NULL;
        int n = find_guest(j, name, is_local, &guests, &g, err);

        if (n >= 0)
                n = require(r, any, g->id, access_get_uuid(g), err);
        if (n < 0) {
                /* Without the privilege on that name, the refusal must not tell whether such a guest exists. */
                TRY(require(r, any, name, NULL, err));
                return n;
        }
        /*
         * Return the guest's id, because the name may refer to another guest by the time it is used. Cluster-wide
         * routes get the name instead, because they only read, and they report guests that share a name.
         */
        *ret = xstrdup(is_local && g->vmid > 0 ? g->id : name);
        return 0;
}

int job_guest_permit(Job *j, const Request *r, Privileges any, char **ret, struct storaged_error *err)
{
        const char *word = request_get(r, "guest");

        if (!str_eq(r->user, ROOT_USER)) {
                if (!is_id(r, word))
                        return permit_by_name(j, r, any, ret, err);
                /* Check again: guest_permit() ran before the job began, and may have taken the word for a name. */
                TRY(require(r, any, word, NULL, err));
        }
        *ret = xstrdup(word);
        return 0;
}

static bool shows_volid(const Request *r, json_object *volid)
{
        return storage_is_visible(r, json_object_get_string(volid));
}

static bool shows_need(const Request *r, json_object *need)
{
        rows_keep(r, json_get(need, "aliases"), shows_volid);
        return !json_get(need, "volume") || shows_volid(r, json_get(need, "volume"));
}

bool guest_row_is_shown(const Request *r, json_object *guest)
{
        rows_keep(r, json_get(guest, "needs"), shows_need);
        rows_keep(r, json_get(guest, "disks"), shows_need);
        rows_keep(r, json_get(guest, "volumes"), shows_volid);
        rows_keep(r, json_get(guest, "open"), shows_volid);
        return guest_is_visible(r, json_get_string(guest, "id"), guest);
}
