/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * On a full disk, libvirt completes a snapshot or a pivot, but fails to save the definition and never tries again.
 * After its next restart the guest would boot the image that it has left.
 */
#include "core/job/job.h"
#include "core/problem/problem.h"
#include "wire/domain-xml.h"
#include "wire/guest.h"

/* A running guest, as job_unsaved_check() last saw it. */
typedef struct SeenRun {
        char uuid[DOMAIN_UUID_SIZE];
        bool is_saved; /* its definition's file named the images in use */
} SeenRun;

/*
 * Has libvirt save a running guest's definition, in the background, if its file lags. Updates *seen, unless the guest
 * has no process.
 */
int job_unsaved_check(Job *j, const char *name, SeenRun *seen, struct storaged_error *err);
/* Notes that the guest has ended. */
void unsaved_note_end(const Core *c, const SeenRun *seen);
/*
 * For a start that is neither a revert nor a restore from a file. After an end that storaged has not seen, such as a
 * power cut, it searches beside the disks. -ENOTUNIQ if the guest has left the images that it is about to open.
 */
int job_unsaved_check_start(Job *j, const char *name, const Guest *g, struct storaged_error *err);
/* Reports those that can't be saved. */
void problems_of_unsaved(Problems *list);
