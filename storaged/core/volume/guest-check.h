/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What an operation on a volume and the hook check_in_use pass to each other. */
#include "core/core.h"

enum guest_check_time {
        CHECK_BEFORE_LOCK, /* gathers what takes long, so that the lock is held only briefly */
        CHECK_UNDER_LOCK,  /* decides; an operation without a lock, such as an upload, also gets this check */
};

/* What the check has found. The hook embeds this in a struct of its own, and the operation keeps it until its end. */
typedef struct GuestCheck GuestCheck;
struct GuestCheck {
        /* Runs after the operation has succeeded, and has released its lock; or NULL. `result` is borrowed. */
        int (*update_guests)(Job *j, GuestCheck *check, json_object *result, struct storaged_error *err);
        void (*free)(GuestCheck *check);
};
