/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Detects and repairs definitions that libvirt has failed to save. On a full disk, libvirt completes a snapshot or a
 * pivot, but fails to save the definition and never tries again. After libvirt's next restart, the guest would boot
 * from its previous image.
 */
#include "core/job/job.h"
#include "core/problem/problem.h"
#include "wire/domain-xml.h"
#include "wire/guest.h"

/* A running guest, as job_unsaved_check() last saw it. */
typedef struct SeenRun {
        char uuid[DOMAIN_UUID_SIZE];
        bool is_saved; /* the stored definition named the images that the guest was using */
} SeenRun;

/*
 * Has libvirt save a running guest's definition, in the background, if its file lags. Updates *seen, unless the guest
 * has no process.
 */
int job_unsaved_check(Job *j, const char *name, SeenRun *seen, struct storaged_error *err);
/* Notes that the guest has ended. */
void unsaved_note_end(const Core *c, const SeenRun *seen);
/*
 * Checks a start that is neither a revert nor a restore from a file. If storaged has not seen the guest end, as after a
 * power cut, searches for newer images beside the disks. Fails with -ENOTUNIQ if the guest has left the images that it
 * is about to open.
 */
int job_unsaved_check_start(Job *j, const char *name, const Guest *g, struct storaged_error *err);
/* Reports the guests whose definitions libvirt can't save. */
void problems_of_unsaved(Problems *list);
