/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Starts libvirt's domains, and first makes libvirt find the disks that are volumes of its own pools. */
#include "core/job/job.h"

/* Starts a defined guest. Succeeds if it is active already. Every start by storaged goes through this function. */
int job_domain_start(Job *j, const char *name, struct storaged_error *err);
/* Makes libvirt find the pool volumes of a guest that is about to arrive by a live migration. */
int job_domain_prepare_pools(Job *j, const char *name, const char *xml, struct storaged_error *err);
/* Refuses a definition as a start would, if it needs a stopped pool that storaged must not start. Changes nothing. */
int job_domain_check_pools(Job *j, const char *xml, struct storaged_error *err);
/*
 * Lists the pool volumes of a definition, and changes nothing. helpers/guest/libvirt/pools.h describes the rows. *ret
 * stays NULL if there are none.
 */
int job_domain_list_pool_disks(Job *j, const char *name, const char *xml, json_object **ret,
                               struct storaged_error *err);
