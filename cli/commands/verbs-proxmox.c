/* SPDX-License-Identifier: GPL-2.0-or-later */
/* pvesm manage and unmanage. */
#include "cli/run.h"
#include "cli/verbs.h"

static const Param manage_params[] = {
        P_STORAGE,
        { .name = "force", .type = PARAM_BOOLEAN, .text = "Pass over nodes that are offline." },
        P_END,
};
static const Param unmanage_params[] = {
        P_STORAGE,
        { .name = "force", .type = PARAM_BOOLEAN, .text = "Even if guests with thin disks can then no longer start." },
        P_END,
};

const Verb manage_verbs[] = {
        { .name = "manage",
          .text = "Make Proxmox VE ask storaged for a storage. Running guests get their leases, and volumes that "
                  "nobody uses are deactivated. Every node needs the package storaged-pve. It is safe to repeat.",
          .params = manage_params,
          .flags = VERB_EXACT,
          .method = "PUT",
          .path = "/storage/{storage}/managed",
          .run = run_task },
        { .name = "unmanage",
          .text = "Leave a storage to Proxmox VE's own code. Guests keep running and lose their leases. On a volume "
                  "group with locks they can no longer migrate.",
          .params = unmanage_params,
          .flags = VERB_EXACT,
          .method = "DELETE",
          .path = "/storage/{storage}/managed",
          .run = run_task },
        { 0 },
};
