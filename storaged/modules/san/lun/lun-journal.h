/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The journals of removals, one file for each LUN in the cluster file system: <cluster>/priv/storaged/luns/<wwid>. They
 * tell all nodes that the LUN is being removed, and after a crash, at which step the removal resumes.
 */
#include "core/core.h"

/* {"wwid", "step", "node", "user", "force", "gone", "flushed", "places": {NODE: "H:C:T:L,…"}} */
int lun_journal_read(const Core *c, const char *wwid, json_object **ret, struct storaged_error *err); /* -ENOENT */
/* Calls fn with the WWID of each LUN that has a journal. */
void lun_journal_each(const Core *c, void (*fn)(void *userdata, const char *wwid), void *userdata);
