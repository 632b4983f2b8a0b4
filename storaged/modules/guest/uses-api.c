/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The routes that show which guests use the volumes of a storage. */
#include "api/details.h"
#include "api/visible.h"
#include "base/try.h"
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

static int list_uses(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        TRY(job_list_volume_uses(j, request_get(r, "storage"), ret, err));
        rows_keep(r, *ret, shows_use);
        return 0;
}

static int list_guests(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        TRY(job_removal_preview_guests(j, request_get(r, "storage"), ret, err));
        details_hide_guests(r, *ret);
        return 0;
}

const Route uses_routes[] = {
        { "GET", "/nodes/{node}/storage/{storage}/uses", .permission = PERMIT("/storage/{storage}", PRIV_SEE_STORAGE),
          .description = "Which guests have the volumes, in which slots, and whether they run.",
          .job = { "uses", "{storage}", list_uses } },
        { "GET", "/storage/{storage}/guests", .permission = PERMIT("/storage", PRIV_DATASTORE_ALLOCATE),
          .description = "The guests whose VMID.conf names a volume of this storage, also after its removal.",
          .job = { "guests", "{storage}", list_guests } },
        { 0 },
};
