/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Reads the state of a migration from libvirt's files and hook events, which works even while libvirtd hangs. The
 * traces_show_*() functions return false if they can't tell.
 */
#include "core/job/job.h"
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
/*
 * Updates the guest's definition and autostart flag in `m`, because both may have been edited during the migration.
 */
void job_traces_read_definition(Job *j, Migration *m);

/*
 * Records the departure that the hook has seen, so that the target can resume even if libvirt then hangs, or forgets
 * why the guest has ended.
 */
int traces_note_departure(const Core *c, const Migration *m, struct storaged_error *err);
/*
 * The next two functions record and check the guest's arrival on the target. That distinguishes the start of the
 * incoming guest from a start with an old local definition, which the migration ticket would also allow.
 */
int traces_note_arrival(const Core *c, const Migration *m, struct storaged_error *err);
bool traces_show_arrival(const Core *c, const Migration *m);
void traces_forget_arrival(const Core *c, const Migration *m);
