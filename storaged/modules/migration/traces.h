/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * What libvirt's files and its hook show about a migration, even while libvirtd hangs. The questions answer false if
 * they can't tell.
 */
#include "modules/migration/journal.h"

/*
 * Calls job_wake(*timer) whenever the guest may have paused or departed. Returns NULL if the directory can't be
 * watched.
 */
sd_event_source *traces_watch(const Core *c, sd_event_source **timer);
/* Whether the copy here has ended as a result of the migration. */
bool traces_show_departure(const Core *c, const Migration *m);
/* Whether libvirt has paused the guest for the last part of the copy. */
bool traces_show_pause(const Core *c, const Migration *m);
/* Updates the journal's definition and autostart, which may have been edited meanwhile. */
void traces_read_definition(const Core *c, Migration *m);

/*
 * Records the departure that the hook has seen, so that the target can resume even if libvirt then hangs, or forgets
 * why the guest has ended.
 */
int traces_note_departure(const Core *c, const Migration *m, struct storaged_error *err);
/* On the target, these tell the start of the incoming copy from that of an old definition, which the ticket admits,
 * too. */
int traces_note_arrival(const Core *c, const Migration *m, struct storaged_error *err);
bool traces_show_arrival(const Core *c, const Migration *m);
void traces_forget_arrival(const Core *c, const Migration *m);
