/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The libvirt guests of offline nodes that are not under HA, and that no other node has taken over. */
#include "modules/guest/inventory.h"

/* Appends to *ret the libvirt guests of offline nodes that are not under HA, and that no other node has taken over. */
int job_stranded_collect(Job *j, Inventory *ret, struct storaged_error *err);
/* Replies with the guests that job_stranded_collect() finds on offline nodes, in the format of guests_list_here(). */
void stranded_list(Core *c, reply_fn fn, void *userdata);
