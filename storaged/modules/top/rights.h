/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Decides who sees which figures. The command and the metrics use the same rules. */
#include "core/core.h"

/* A disk's figures need VM.Audit on its guest, and no NoAccess on its storage. `uuid` and `storage` may be NULL. */
bool top_may_see_disk(Core *c, const char *user, const char *guest, const char *uuid, const char *storage);
/* The names of a storage and its volumes need a privilege on that storage. */
bool top_may_see_storage(Core *c, const char *user, const char *storage);
/* LUNs and paths need Sys.Audit on their node, as the list of LUNs does. */
bool top_may_see_luns(Core *c, const char *user, const char *node);
