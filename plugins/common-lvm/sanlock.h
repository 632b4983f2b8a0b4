/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* sanlock's own view of LVM's lockspaces, which may differ from lvmlockd's. */
#include <storaged/plugin.h>

#include "base/str.h"

/* Appends the volume groups whose lockspaces sanlock has joined. -EHOSTDOWN: it does not say. */
int sanlock_list_groups(const struct storaged_host *host, StrList *ret);
/* Whether lvmlockd counts on a lockspace that sanlock has left. It causes no I/O. */
bool sanlock_has_dropped(const struct storaged_host *host, const char *vg);
/* Makes lvmlockd forget such a lockspace, so that it can start again. -EBUSY: volumes could still write. */
int sanlock_forget_dropped(const struct storaged_host *host, const char *vg, struct storaged_error *err);
/* After a start: waits until the lockspace grants locks. -ETIMEDOUT: it is still starting. */
int sanlock_wait_ready(const struct storaged_host *host, const char *vg, unsigned wait_s, struct storaged_error *err);
