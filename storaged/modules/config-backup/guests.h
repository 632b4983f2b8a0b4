/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Checks whether a guest's configuration in a backup is outdated, so that restoring it could start the guest twice or
 * harm its data.
 */
#include "core/nodes/everywhere.h"
#include "modules/config-backup/rules.h"

/* The guests as they are now. A zeroed struct is filled when it is first needed. */
typedef struct PresentGuests {
        Inventory inventory;
        Places places;       /* where the storages that the backup defines keep their volumes */
        Answers move_states; /* the move states that each node has reported */
        bool is_read;
        char unknown[STORAGED_ERROR_TEXT]; /* why some guests may be missing; or "" */
} PresentGuests;

void present_guests_deinit(PresentGuests *now);
/* Appends to *ret the reasons not to restore `m`, a guest's configuration file in the backup. */
int job_find_outdated(Job *j, PresentGuests *now, const Tar *backup, const TarMember *m, GuestObjections *ret,
                      struct storaged_error *err);
