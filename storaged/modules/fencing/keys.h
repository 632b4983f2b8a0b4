/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Decides on which storages the nodes keep their reservation keys, and follows `manage` and `unmanage`. */
#include "modules/fencing/fencing-state.h"

/* Appends the ids of the storages on which storaged may prepare a fence without a command. */
int job_keys_list_consenting(Job *j, const FencingState *fencing_state, StrList *ret, struct storaged_error *err);
/*
 * Tells the LVM plugin on which volume groups it may register this node's key when it activates a storage. Returns 1 if
 * that has changed, 0 if not, or an error.
 */
int job_keys_publish_groups(Job *j, const FencingState *fencing_state, struct storaged_error *err);

typedef struct KeyChange {
        StrList nodes;    /* those that have made the change, or would make it */
        StrList warnings; /* why other nodes have not; a missing or leftover key harms no guest */
} KeyChange;

void key_change_deinit(KeyChange *change);
/* Makes the storage's online nodes register their keys, if it fences by keys. */
int job_keys_register(Job *j, const char *storage, bool is_dry_run, KeyChange *ret, struct storaged_error *err);
/* Makes all online nodes withdraw their keys from the storage, unless fencing or another storage still needs them. */
int job_keys_withdraw(Job *j, const char *storage, KeyChange *ret, struct storaged_error *err);
