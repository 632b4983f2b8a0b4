/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* pvesm guest browse, which opens the disks of a libvirt guest's backup in guestfish. */
#include "cli/cli.h"

/* Returns only after a failure. */
int run_browse(Cli *c);
/* `backup` is the API's list of a backup's layers. */
void browse_warn_if_invalid(json_object *backup);
