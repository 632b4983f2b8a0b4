/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Keeps a guest from starting on images that are known to be outdated. libvirt keeps one copy of a definition in memory
 * and another in a file, and either can be wrong. The file is outdated if the guest has switched images while the
 * node's disk was full. The copy in memory is outdated after storaged has refused a revert to a snapshot.
 */
#include "modules/guest/domain/domain.h"

/* A start, as libvirt's hook has reported it. */
typedef struct StartAttempt {
        const char *name, *uuid, *xml;
        uint64_t clock; /* the hook's timestamp, which stays the same when the hook repeats its request */
} StartAttempt;

/*
 * Records that the guest has switched to the images in `d`, while its definition file still has the old text `stored`.
 */
void outdated_note_switch(const Core *c, const Domain *d, const char *stored);
/*
 * Records it if the guest has ended on an overlay above a link that its definition lacks. libvirt misses such an
 * overlay while the definition has the plain path (disk-links.h). `last` has the disks that the guest had at its end.
 */
void outdated_note_overlays(const Core *c, const char *name, const char *uuid, const char *last);
/*
 * Handles a start that storaged has refused. If it was a revert to a snapshot, records that, and schedules restoring
 * libvirt's in-memory definition from its file. `stored` is that file's text, or NULL.
 */
void outdated_note_refusal(Core *c, const StartAttempt *start, const char *stored);
/* -ENOTUNIQ if the guest is about to open an outdated image. */
int outdated_check_start(Core *c, const StartAttempt *start, struct storaged_error *err);
/*
 * Like job_domain_read(), for a caller that saves the definition or passes it to another node. First undoes what a
 * refused snapshot revert has changed in the definition. Returns -ENOTUNIQ if the definition still names an outdated
 * image.
 */
int job_outdated_read_checked(Job *j, const char *name, Domain *ret, struct storaged_error *err);
