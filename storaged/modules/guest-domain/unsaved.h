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
 * Checks whether a running guest's definition file still names old images. If so, makes libvirt save the definition, in
 * the background. Updates *seen, unless the guest has no process.
 */
int job_unsaved_check(Job *j, const char *name, SeenRun *seen, struct storaged_error *err);
/* Notes that the guest has ended. */
void unsaved_note_end(const Core *c, const SeenRun *seen);
/*
 * Checks a guest's start, other than a snapshot revert or a restore from a memory file. Fails with -ENOTUNIQ if the
 * guest may have switched away from the images that it is about to open. If storaged has not seen the guest end, as
 * after a power cut, that is so if a block job was under way, or if there are newer images beside the disks.
 */
int job_unsaved_check_start(Job *j, const char *name, const Guest *g, struct storaged_error *err);
/* Reports the guests whose definitions libvirt can't save. */
void problems_of_unsaved(Problems *list);
