/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The open migration tickets. They are read without a lock: each is replaced as a whole. */
#include <errno.h>

#include "core/guest/guest.h"
#include "core/volume/migrate.h"
#include "core/volume/ticket.h"
#include "core/volume/volume.h"
#include "wire/json-rows.h"

static int add_ticket(const Core *c, const char *volume, json_object *rows)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(freep) char *path = NULL;
        Ticket t = TICKET_INIT;
        json_object *row;
        int r = ticket_path(&c->paths, volume, &path);

        if (r >= 0)
                r = ticket_load(path, volume, &t, &why);
        if (r != -EBADMSG && (r < 0 || t.state == TICKET_NONE))
                return r;
        row = json_push_object(rows);
        if (json_add_string(row, "volume", volume) < 0 ||
            json_add_string(row, "state", r < 0 ? "damaged" : ticket_state_to_string(t.state)) < 0)
                return -ENOMEM;
        if (r < 0)
                return json_add_string(row, "reason", why.text);
        if (json_add_string(row, "source", t.source) < 0 || json_add_string(row, "target", t.target) < 0 ||
            json_add_uint(row, "created", t.created) < 0)
                return -ENOMEM;
        return json_add_uint(row, "expires", t.expires);
}

static int read_tickets(Core *c, void *rows, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList volumes = STRLIST_INIT;
        int r = rows ? ticket_list(&c->paths, &volumes) : -ENOMEM;

        for (size_t i = 0; r >= 0 && i < volumes.n; i++)
                r = add_ticket(c, volumes.items[i], rows);
        return r < 0 ? error_set(err, r, "can't read the migration tickets: %s", fs_strerror(r)) : 0;
}

static void add_guest(Core *c, const Inventory *guests, json_object *row)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *info = NULL;
        const Guest *guest;

        if (volume_info(c, json_get_string(row, "volume"), &info, &why) < 0)
                return;
        (void) json_copy_members(row, info, (const char *const[]) { "vmid", NULL });
        guest = inventory_find_configured(guests, json_get_string(row, "volume"), NULL)
                        ?: guests_find_vmid(guests, json_get_uint(row, "vmid", 0));
        if (guest)
                (void) json_add_new(row, "guest", guest_to_summary(guest));
}

static int list_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        AUTO_JSON *rows = json_object_new_array();
        int r = job_aside(j, read_tickets, rows, err);

        (void) data;
        if (r >= 0 && json_count_rows(rows) > 0)
                r = job_inventory_of_configs(j, &guests, err);
        if (r < 0)
                return r;
        for (size_t i = 0; i < json_count_rows(rows); i++)
                add_guest(job_get_core(j), &guests, json_get_row(rows, i));
        *ret = TAKE(rows);
        return 0;
}

void migrate_list(Core *c, reply_fn fn, void *userdata)
{
        job_begin(c, &(JobSpec) { .name = "list", .id = "migrations", .run = list_run }, fn, userdata);
}
