/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The routes that show which guests use the volumes of a storage. */
#include "api/details.h"
#include "api/visible.h"
#include "modules/guest/removal-preview.h"
#include "modules/guest/volume-details.h"
#include "wire/json.h"

static bool shows_use(const Request *r, json_object *use)
{
        if (!guest_is_visible(r, json_get_string(use, "guest"), use)) {
                json_object_object_del(use, "uuid");
                json_object_object_del(use, "guest");
                json_object_object_del(use, "name");
                json_object_object_del(use, "section");
        }
        return volid_is_visible(r, json_get_string(use, "volid"));
}

static int uses_run(Job *j, void *request, json_object **ret, struct storaged_error *err)
{
        int n = job_list_volume_uses(j, request_get(request, "storage"), ret, err);

        if (n >= 0)
                rows_keep(request, *ret, shows_use);
        return n;
}

static void list_uses(Request *r)
{
        const JobSpec spec = { .name = "uses", .id = request_get(r, "storage"), .run = uses_run, .data = r };

        job_begin(r->core, &spec, request_on_reply, r);
}

static void list_guests(Request *r)
{
        removal_preview_query_guests(r->core, request_get(r, "storage"), request_on_guests, r);
}

const Route uses_routes[] = {
        { "GET", "/nodes/{node}/storage/{storage}/uses", .permission = PERMIT("/storage/{storage}", PRIV_SEE_STORAGE),
          .description = "Which guests have the volumes, in which slots, and whether they run.", .handler = list_uses },
        { "GET", "/storage/{storage}/guests", .permission = PERMIT("/storage", PRIV_DATASTORE_ALLOCATE),
          .description = "The guests whose VMID.conf names a volume of this storage, also after its removal.",
          .handler = list_guests },
        { 0 },
};
