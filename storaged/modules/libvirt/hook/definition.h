/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The definition with which libvirt is about to run a guest, and the mistakes in it that would damage a volume. */
#include "modules/guest/inventory.h"
#include "modules/libvirt/hook/event.h"

typedef struct Definition {
        Guest guest;
        char *xml;           /* what libvirt has to use instead; or NULL */
        char *unknown_pool;  /* or NULL */
        char *warning;       /* likewise */
        json_object *closed; /* the disks whose list of layers is complete, as keys */
        bool has_links;      /* to single layers, which `xml` has replaced */
} Definition;

void definition_deinit(Definition *d);
/* Replaces *ret. For HOOK_RESTORE, layers that snapshots have outdated are dropped: libvirt then reads the headers. */
int job_definition_read(Job *j, const HookEvent *e, Definition *ret, struct storaged_error *err);
/* Before a start. */
int job_definition_check(Job *j, const Definition *d, struct storaged_error *err);
/* The rest of that, which needs the volumes active. */
int job_definition_check_headers(Job *j, const Definition *d, struct storaged_error *err);
