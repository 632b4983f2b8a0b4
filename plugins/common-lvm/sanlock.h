/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* sanlock's own view of LVM's lockspaces, which may differ from lvmlockd's. */
#include <storaged/plugin.h>

#include "base/str.h"

/* Appends the volume groups whose lockspaces sanlock has joined. Returns -EHOSTDOWN if sanlock does not answer. */
int sanlock_list_groups(const struct storaged_host *host, StrList *ret);
/*
 * Returns whether lvmlockd still treats the group's lockspace as started although sanlock has left it. Causes no I/O.
 */
bool sanlock_has_dropped(const struct storaged_host *host, const char *vg);
/*
 * Makes lvmlockd forget a lockspace that sanlock has left, so that the lockspace can start again. Returns -EBUSY while
 * volumes could still write.
 */
int sanlock_forget_dropped(const struct storaged_host *host, const char *vg, struct storaged_error *err);
/* Waits until a lockspace that was just started grants locks. Returns -ETIMEDOUT if it is still starting. */
int sanlock_wait_ready(const struct storaged_host *host, const char *vg, unsigned wait_s, struct storaged_error *err);
