/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The libvirt guests of offline nodes that are not under HA, and that no other node has taken over. */
#include "modules/guest/inventory.h"

/* Appends to *ret the libvirt guests of offline nodes that are not under HA, and that no other node has taken over. */
int job_stranded_collect(Job *j, Inventory *ret, struct storaged_error *err);
/* Returns the guests that job_stranded_collect() finds, in the format of job_guests_write_here(). */
int job_stranded_list(Job *j, json_object **ret, struct storaged_error *err);
/* Returns the node that has the libvirt guest according to the cluster's record, or NULL. The caller frees it. */
char *job_find_home_node(Job *j, const char *uuid);
