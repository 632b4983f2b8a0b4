/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The routes that show which guests use the volumes of a storage, and which files hold a volume's data. */
#include "api/details.h"
#include "api/routes/volume-api.h"
#include "api/visible.h"
#include "base/alloc.h"
#include "base/try.h"
#include "modules/guest/agent.h"
#include "modules/guest/places.h"
#include "modules/guest/removal-preview.h"
#include "modules/guest/volume-details.h"
#include "wire/json-literal.h"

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

static int describe_export_target(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const char *volname = request_get_volname(r, err), *found;
        AUTO(places_deinit) Places places = { 0 };
        AUTO_JSON *args = NULL, *info = NULL;
        AUTO(freep) char *volid = NULL;

        if (!volname)
                return err->code;
        volid = xasprintf("%s:%s", request_get(r, "storage"), volname);
        TRY(places_collect(job_get_core(j), volid, &places));
        args = places_to_args(&places);
        JSON_SET(args, J_STRING("file", request_get(r, "file")));
        TRY(job_agent(j, AGENT_QEMU, "export-target", NULL, args, ret, err));
        /* Any file may lie in a storage's directory, but only a file with a valid name is a volume. */
        found = json_get_string(*ret, "volume");
        if (found && volume_info(job_get_core(j), found, &info, &ignored) < 0)
                json_object_object_del(*ret, "volume");
        return 0;
}

static const ParamSpec export_target_params[] = {
        VOLUME_PARAM,
        { .name = "file",
          .flags = PARAM_REQUIRED,
          .max_length = 4096,
          .description = "Absolute path of an existing file or device on this node." },
        { 0 },
};

const Route uses_routes[] = {
        { "GET", "/nodes/{node}/storage/{storage}/export-target", export_target_params, .permission = PERMIT_ROOT,
          .description = "Whether a file holds data of the volume, so that an export must not overwrite it.",
          .job = { "export-target", "{storage}", describe_export_target } },
        { "GET", "/nodes/{node}/storage/{storage}/uses", .permission = PERMIT("/storage/{storage}", PRIV_SEE_STORAGE),
          .description = "Which guests have the volumes, in which slots, and whether they run.",
          .job = { "uses", "{storage}", list_uses } },
        { "GET", "/storage/{storage}/guests", .permission = PERMIT("/storage", PRIV_DATASTORE_ALLOCATE),
          .description = "The guests whose VMID.conf names a volume of this storage, also after its removal.",
          .job = { "guests", "{storage}", list_guests } },
        { 0 },
};
