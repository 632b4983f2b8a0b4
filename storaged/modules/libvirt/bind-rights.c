/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/libvirt/bind-rights.h"

#include "base/alloc.h"
#include "base/log.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/cluster-file.h"
#include "modules/guest/domain/definitions.h"
#include "modules/guest/domain/domain.h"
#include "modules/guest/name-conflict.h"
#include "wire/domain-xml.h"

/*
 * Adds this node's libvirt domains to `guests`. Reads only their names and UUIDs, so neither libvirtd nor a storage has
 * to answer.
 */
static int add_own_domains(Core *c, void *guests, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        int r = domain_list_names(c, "etc", &names, err);

        VEC_EACH (name, &names) {
                AUTO(freep) char *xml = domain_read_file(c, "etc", *name);
                AUTO(guest_deinit) Guest g = { .owner = GUEST_LIBVIRT };
                char uuid[DOMAIN_UUID_SIZE];

                domain_xml_read_uuid(xml, uuid);
                if (!uuid[0])
                        continue;
                str_assign(&g.name, *name);
                g.uuid = xstrdup(uuid);
                g.node = xstrdup(c->node);
                if (guest_set_id(&g) < 0 || inventory_add(guests, &g) < 0)
                        return error_oom(err);
        }
        return r;
}

/* Lists the libvirt guests of all members. *ret points into `guests`. */
static int list_guests(Job *j, Inventory *guests, KnownGuests *ret, struct storaged_error *err)
{
        int r = job_in_io_thread(j, add_own_domains, guests, err);

        if (r >= 0)
                r = job_add_members_domains(j, false, guests, err);
        *ret = (KnownGuests) { guests->guests.items, guests->guests.n, job_get_core(j)->node };
        return r;
}

int job_bind_rights(Job *j, UserConfig *u, const char *caller, const char *name, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        const char *uuid = NULL;
        const Guest *g;
        KnownGuests known;

        TRY(list_guests(j, &guests, &known, err));
        g = inventory_find_named(&guests, name);
        if (g && str_eq(g->id, name)) {
                uuid = g->uuid;
                TRY(name_conflict_check_uuid(&guests, g, name, err));
        }
        /*
         * If the name is bound to a former guest, require the right to change the new guest's permissions. Otherwise
         * the former guest's administrator could give themselves rights on the new guest.
         */
        if (bindings_is_taken(u, name, uuid))
                TRY(access_require(job_get_core(j), caller, PRIV_PERMISSIONS_MODIFY, "/vms", uuid, err));
        return bindings_update(u, &known) < 0 || bindings_assign(u, name, uuid) < 0 ? error_oom(err) : 0;
}

static int update(Job *j, UserConfig *u, void *data, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        KnownGuests known;

        TRY(list_guests(j, &guests, &known, err)); /* read again, since waiting for the lock may have taken long */
        (void) data;
        if (bindings_update(u, &known) < 0)
                return error_oom(err);
        INVENTORY_EACH (g, &guests) {
                const Binding *binding = records_find(&u->bindings, g->id);

                if (binding && !binding->uuid[0])
                        log_warning("several guests are named '%s', so the rights on that name apply to none: use "
                                    "/vms/%s for the one on node %s",
                                    g->id, g->uuid, g->node);
        }
        return 0;
}

static int run(Job *j, void *data, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        Core *c = job_get_core(j);
        const UserConfig *u = access_get_users(c);
        KnownGuests known;

        (void) data;
        const bool has_guest_rights = u && (u->bindings.n > 0 || users_name_guest(u, NULL));
        if (!has_guest_rights || !membership_is_quorate(c->members))
                return 0;
        TRY(list_guests(j, &guests, &known, err));
        if (bindings_are_current(access_get_users(c), &known))
                return 0;
        return job_edit_users(j, update, NULL, err);
}

static void on_event(Core *c, const BackgroundEvent *e)
{
        (void) e;
        if (c->is_stopping || !inventory_has_file(c, "/etc/libvirt/qemu"))
                return;
        cluster_files_expire(c); /* the cached copy of user.cfg may be outdated */
        background_task_schedule(c, &bind_rights_background_task, 0);
}

const BackgroundTask bind_rights_background_task = {
        .name = "bind",
        .id = "rights",
        .wake_on = WAKE_ON_DOMAINS,
        .files = WATCHED_FILES("user.cfg"),
        .on_event = on_event,
        .run = run,
        .is_paced = true,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 60 * USEC_PER_SEC,
        .failure = "can't bind the rights on libvirt's guests to their UUIDs",
};
