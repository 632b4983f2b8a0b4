/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Suggests a VMID for a disk that is about to be moved onto a storage. */
#include "api/request.h"
#include "base/macro.h"
#include "base/try.h"
#include "modules/move/file.h"
#include "wire/json-literal.h"

static int get_next_id(Job *j, Request *r, json_object **ret, struct storaged_error *err)
{
        uint32_t vmid = 0;

        (void) r;
        TRY(move_choose_vmid(j, &vmid, err));
        *ret = json_checked(json_object_new_int64(vmid));
        return 0;
}

const Route next_id_routes[] = {
        { "GET", "/nodes/{node}/storage/{storage}/nextid",
          .permission = PERMIT("/storage/{storage}", PRIV_DATASTORE_ALLOCATE),
          .description =
                  "The lowest id that no guest, permission or volume has, as this node sees them. It is not reserved.",
          .job = { "nextid", "", get_next_id } },
        { 0 },
};
