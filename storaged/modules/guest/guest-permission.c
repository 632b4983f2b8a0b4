/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest/guest-permission.h"

#include "access/access.h"
#include "api/hidden.h"
#include "api/request.h"
#include "base/alloc.h"
#include "modules/guest/inventory.h"

typedef struct Search {
        Request *request;
        Privileges any;
        guest_handler_fn handler;
        bool is_local;
        Inventory guests;
} Search;

static void search_free(Search *s)
{
        inventory_deinit(&s->guests);
        free(s);
}
DEFINE_CLEANUP(Search *, search_free)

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

static int read_guests(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        Search *s = data;

        (void) ret;
        return s->is_local ? job_inventory_here(j, &(InventoryQuery) { INVENTORY_VISIBLE }, &s->guests, err)
                           : job_inventory_of_online_nodes(j, request_get(s->request, "guest"), &s->guests, err);
}

static void on_guests(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(search_freep) Search *s = userdata;
        const char *name = request_get(s->request, "guest");
        const Guest *g = inventory_find_named(&s->guests, name);

        (void) reply;
        if (!err && g && require(s->request, s->any, g->id, access_get_uuid(g), &why) >= 0) {
                /*
                 * Give the handler the guest's id, because the name may refer to another guest by the time it is used.
                 * Cluster-wide routes get the name instead, because they only read, and they report guests that share a
                 * name.
                 */
                s->handler(s->request, s->is_local && g->vmid > 0 ? g->id : name);
                return;
        }
        if (err)
                why = *err;
        else if (!g)
                (void) error_set(&why, -ENOENT, "%s guest '%s': " MSG(SEE_GUEST_LIST, "see `pvesm guest list`"),
                                 s->is_local ? "this node has no" : "no online node has a", name);
        /* Without the privilege on that name, the refusal must not tell whether such a guest exists. */
        (void) require(s->request, s->any, name, NULL, &why);
        request_on_reply(s->request, NULL, &why);
}

void guest_handle_if_permitted(Request *r, Privileges any, guest_handler_fn handler)
{
        const char *name = request_get(r, "guest");
        Search *s;

        if (str_eq(r->user, ROOT_USER) || is_id(r, name)) { /* guest_permit() has already made the full check */
                handler(r, name);
                return;
        }
        s = xcalloc(1, sizeof(*s));
        *s = (Search) { r, any, handler, .is_local = request_get(r, "node") };
        job_begin(r->core, &(JobSpec) { .name = "find-guest", .id = name, .run = read_guests, .data = s }, on_guests,
                  s);
}
