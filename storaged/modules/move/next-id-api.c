/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Suggests a VMID for a disk that is about to be moved onto a storage. */
#include "api/request.h"
#include "base/macro.h"
#include "modules/move/file.h"

static int run_next_id(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        uint32_t vmid = 0;
        int r = move_choose_vmid(j, &vmid, err);

        (void) data;
        if (r < 0)
                return r;
        *ret = json_object_new_int64(vmid);
        return *ret ? 0 : error_oom(err);
}

static void get_next_id(Request *r)
{
        job_begin(r->core, &(JobSpec) { .name = "nextid", .id = "", .run = run_next_id }, request_on_reply, r);
}

const Route next_id_routes[] = {
        { "GET", "/nodes/{node}/storage/{storage}/nextid",
          .permission = PERMIT("/storage/{storage}", PRIV_DATASTORE_ALLOCATE),
          .description =
                  "The lowest id that no guest, permission or volume has, as this node sees them. It is not reserved.",
          .handler = get_next_id },
        { 0 },
};
