/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Reads the definition with which libvirt is about to run a guest, and checks it for mistakes that would damage a
 * volume.
 */
#include "modules/guest/inventory.h"
#include "modules/libvirt/hook/event.h"

typedef struct Definition {
        Guest guest;
        char *xml;           /* a corrected definition that libvirt has to use instead; or NULL */
        char *unknown_pool;  /* a pool that a disk names, and that libvirt does not define; or NULL */
        char *warning;       /* a warning for the hook to log; or NULL */
        json_object *closed; /* the disks whose list of layers is complete, as keys */
        /* {SLOT: {"link", "below"?}} for the disks that have a link to a layer (wire/image/layer-link.h); or NULL */
        json_object *links;
} Definition;

void definition_deinit(Definition *d);
/*
 * Reads the event's guest definition, and replaces *ret with it. For HOOK_RESTORE, backing layers that snapshots have
 * made outdated are dropped from the definition, so that libvirt reads the image headers instead.
 */
int job_definition_read(Job *j, const HookEvent *e, Definition *ret, struct storaged_error *err);
/* Checks the definition before a start. */
int job_definition_check(Job *j, const Definition *d, struct storaged_error *err);
/* Makes the links in the definition lead to the volumes, which must be active. */
int job_definition_prepare_links(Job *j, const Definition *d, struct storaged_error *err);
/* Makes the checks before a start that need the volumes to be active. */
int job_definition_check_headers(Job *j, const Definition *d, struct storaged_error *err);
