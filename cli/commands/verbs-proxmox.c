/* SPDX-License-Identifier: GPL-2.0-or-later */
/* pvesm manage and unmanage. */
#include "cli/output.h"
#include "cli/run.h"
#include "cli/verbs.h"
#include "wire/json-rows.h"

static void show_plan(Cli *c, json_object *data)
{
        if (!args_get_bool(&c->args, "dry-run"))
                return;
        (void) puts(json_count_rows(json_get(data, "changes")) > 0 ? "This would change:" : "Nothing would change.");
        JSON_EACH (change, json_get(data, "changes")) {
                (void) fputs("  ", stdout);
                output_text(stdout, json_object_get_string(change));
                (void) fputc('\n', stdout);
        }
}

static int run_manage(Cli *c)
{
        return args_get_bool(&c->args, "dry-run") ? run_warned(c) : run_task(c);
}

static const Verb manage_verbs[] = {
        { .name = "manage",
          .text = "Make Proxmox VE ask storaged for a storage. Running guests get their leases, and volumes that "
                  "nobody uses are deactivated. Every node needs the package storaged-pve. It is safe to repeat.",
          .arguments = "storage",
          .flags = VERB_EXACT,
          .method = "PUT",
          .path = "/storage/{storage}/managed",
          .show = show_plan,
          .run = run_manage,
          .subject = SUBJECT_STORAGES },
        { .name = "unmanage",
          .text = "Leave a storage to Proxmox VE's own code. Guests keep running and lose their leases. On a volume "
                  "group with locks they can no longer migrate. The nodes withdraw their reservation keys, unless "
                  "fencing needs them.",
          .arguments = "storage",
          .flags = VERB_EXACT,
          .method = "DELETE",
          .path = "/storage/{storage}/managed",
          .run = run_task,
          .subject = SUBJECT_STORAGES },
        { 0 },
};

const CommandTable proxmox_commands[] = { { PROGRAM_PVESM, manage_verbs }, { 0 } };
