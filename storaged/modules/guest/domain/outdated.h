/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Keeps a guest off images that are known to be outdated. libvirt has a definition in memory and another in a file.
 * After a switch of images on a full disk, the file is outdated. After a refused revert, the one in memory is.
 */
#include "modules/guest/domain/domain.h"

/* A start, as libvirt's hook has reported it. */
typedef struct StartAttempt {
        const char *name, *uuid, *xml;
        uint64_t clock; /* the hook's timestamp, which stays the same when the hook repeats its request */
} StartAttempt;

/* Notes that the guest has switched to the images in `d`, while its file still has the text `stored`. */
void outdated_note_switch(const Core *c, const Domain *d, const char *stored);
/* If the refused start was a revert, notes that, and has the stored definition restored. `stored` may be NULL. */
void outdated_note_refusal(Core *c, const StartAttempt *start, const char *stored);
/* -ENOTUNIQ if the guest is about to open an outdated image. */
int outdated_check_start(Core *c, const StartAttempt *start, struct storaged_error *err);
/*
 * Like job_domain_read(), for a caller that saves the definition or passes it to another node. It first undoes a
 * refused revert. -ENOTUNIQ if the definition still names an outdated image.
 */
int job_outdated_read_checked(Job *j, const char *name, Domain *ret, struct storaged_error *err);
