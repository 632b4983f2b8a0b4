/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The commands that back up and restore libvirt's guests. */
#include "cli/run.h"
#include "cli/verbs.h"

static int run_backup(Cli *c)
{
        int r = run_find_guest(c);

        return r != 0 ? r : run_task(c);
}

static const Param backup_params[] = { { .name = "guest", .text = "Name of a libvirt guest on any node." },
                                       P_BWLIMIT,
                                       P_END };
static const Param limit_params[] = { P_BWLIMIT, P_END };

static const Verb backup_verbs[] = {
        { .name = "guest backup",
          .text = "Back up a libvirt guest to a storage. The guest may be running or stopped.",
          .arguments = "guest",
          .params = backup_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = NODE "/qemu/{guest}/backup",
          .run = run_backup },
        { .name = "guest restore",
          .text = "Restore a libvirt guest from its backup. It gets new volumes, and nothing is overwritten.",
          .arguments = "volume",
          .params = limit_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = NODE "/guests/restore",
          .run = run_task },
        { .name = "guest verify",
          .text = "Check the backup of a libvirt guest. A damaged one is marked as invalid.",
          .arguments = "volume",
          .params = limit_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = STORAGE "/content/{volume}/verify",
          .run = run_task },
        { 0 },
};

const CommandTable guest_backup_commands[] = { { PROGRAM_PVESM, backup_verbs }, { 0 } };
