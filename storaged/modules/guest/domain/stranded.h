/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The libvirt guests of offline nodes that are not under HA, and that no other node has taken over. */
#include "modules/guest/inventory.h"

/* Appends the stranded guests to *ret. */
int job_stranded_collect(Job *j, Inventory *ret, struct storaged_error *err);
/* Lists the stranded guests for the API, in the same format as guests_list_here(). */
void stranded_list(Core *c, reply_fn fn, void *userdata);
