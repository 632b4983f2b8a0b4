/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What libvirt's files on the source tell about a migration, even while libvirtd hangs. Unknown is false. */
#include "core/migration/journal.h"

/* Whether the copy here has ended as a result of the migration. */
bool traces_show_departure(const Core *c, const Migration *m);
/* Whether libvirt has paused the guest for the last part of the copy. */
bool traces_show_pause(const Core *c, const Migration *m);
/* Updates the journal's definition and autostart, which may have been edited meanwhile. */
void traces_read_definition(const Core *c, Migration *m);
