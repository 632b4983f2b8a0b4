/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The open migration tickets. They are read without a lock: each is replaced as a whole. */
#include <errno.h>

#include "base/macro.h"
#include "core/guest/guest.h"
#include "core/volume/migrate.h"
#include "core/volume/ticket.h"
#include "core/volume/volume.h"
#include "wire/json-rows.h"

typedef struct Listed {
        char *volume;
        Ticket ticket;
        struct storaged_error damage; /* its code is 0 if the ticket can be read */
} Listed;

typedef VEC(Listed) Listing;

static void listing_deinit(Listing *l)
{
        VEC_EACH (one, l)
                free(one->volume);
        VEC_DEINIT(l);
}

static int add_ticket(const Core *c, const char *volume, Listing *l)
{
        Listed one = { 0 };
        AUTO(freep) char *path = NULL;
        int r = ticket_path(&c->paths, volume, &path) ?: ticket_load(path, volume, &one.ticket, &one.damage);

        if (r != -EBADMSG && (r < 0 || one.ticket.state == TICKET_NONE))
                return r;
        one.damage.code = r;
        return VEC_PUSH(l, one) ?: str_set(&l->items[l->n - 1].volume, volume);
}

static int read_tickets(Core *c, void *listing, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList volumes = STRLIST_INIT;
        int r = ticket_list(&c->paths, &volumes);

        for (size_t i = 0; r >= 0 && i < volumes.n; i++)
                r = add_ticket(c, volumes.items[i], listing);
        return r < 0 ? error_set(err, r, "can't read the migration tickets: %s", fs_strerror(r)) : 0;
}

static int describe_ticket(const Listed *one, json_object *row)
{
        const Ticket *t = &one->ticket;

        if (json_add_string(row, "volume", one->volume) < 0)
                return -ENOMEM;
        if (one->damage.code < 0)
                return json_add_string(row, "state", "damaged") ?: json_add_string(row, "reason", one->damage.text);
        if (json_add_string(row, "state", ticket_state_to_string(t->state)) < 0 ||
            json_add_string(row, "source", t->source) < 0 || json_add_string(row, "target", t->target) < 0 ||
            json_add_uint(row, "created", t->created) < 0)
                return -ENOMEM;
        return json_add_uint(row, "expires", t->expires);
}

static void describe_guest(Core *c, const Inventory *guests, const char *volume, json_object *row)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *info = NULL;
        const Guest *guest;

        if (volume_info(c, volume, &info, &why) < 0)
                return;
        (void) json_copy_members(row, info, (const char *const[]) { "vmid", NULL });
        guest = inventory_find_configured(guests, volume, NULL)
                        ?: guests_find_vmid(guests, json_get_uint(info, "vmid", 0));
        if (guest)
                (void) json_add_new(row, "guest", guest_to_summary(guest));
}

static int list_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        AUTO(listing_deinit) Listing listing = { 0 };
        AUTO_JSON *rows = json_object_new_array();
        int r = rows ? job_aside(j, read_tickets, &listing, err) : error_oom(err);

        (void) data;
        if (r >= 0 && listing.n > 0)
                r = job_inventory_of_configs(j, &guests, err);
        if (r < 0)
                return r;
        VEC_EACH (one, &listing) {
                json_object *row = json_push_object(rows);

                if (describe_ticket(one, row) < 0)
                        return error_oom(err);
                describe_guest(job_get_core(j), &guests, one->volume, row);
        }
        *ret = TAKE(rows);
        return 0;
}

void migrate_list(Core *c, reply_fn fn, void *userdata)
{
        job_begin(c, &(JobSpec) { .name = "list", .id = "migrations", .run = list_run }, fn, userdata);
}
