/* SPDX-License-Identifier: GPL-2.0-or-later */
/* pvesm manage and unmanage. */
#include "cli/run.h"
#include "cli/verbs.h"

static const Verb manage_verbs[] = {
        { .name = "manage",
          .text = "Make Proxmox VE ask storaged for a storage. Running guests get their leases, and volumes that "
                  "nobody uses are deactivated. Every node needs the package storaged-pve. It is safe to repeat.",
          .arguments = "storage",
          .flags = VERB_EXACT,
          .method = "PUT",
          .path = "/storage/{storage}/managed",
          .run = run_task,
          .subject = SUBJECT_STORAGES },
        { .name = "unmanage",
          .text = "Leave a storage to Proxmox VE's own code. Guests keep running and lose their leases. On a volume "
                  "group with locks they can no longer migrate.",
          .arguments = "storage",
          .flags = VERB_EXACT,
          .method = "DELETE",
          .path = "/storage/{storage}/managed",
          .run = run_task,
          .subject = SUBJECT_STORAGES },
        { 0 },
};

const CommandTable proxmox_commands[] = { { PROGRAM_PVESM, manage_verbs }, { 0 } };
