/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Finds out whether the server still knows the root of the kernel's mount. */
#include <stdbool.h>

typedef struct StaleProbe StaleProbe;

/*
 * Waits for a short time only. A mount that is busy or reconnects counts as good, and a later call takes the answer
 * from *probe, which is NULL at first.
 */
bool mount_is_stale(StaleProbe **probe, const char *path);
/* Call it when the mount changes, too. */
void stale_probe_drop(StaleProbe **probe);
