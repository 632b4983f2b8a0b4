/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Pauses and resumes libvirt's guests, with the operations of helpers/guest/control.h. The answer to "state" also has
 * "arrived", which means that the guest is active, and neither starting nor being migrated. The further operation
 * "has-agent" answers {"connected"}.
 */
#include "helpers/guest/libvirt/domain.h"

int control_run_in_domain(virDomain *domain, const char *op, json_object *args, json_object **ret,
                          struct storaged_error *err);

enum { CONTROL_NOT_FROZEN, CONTROL_FROZEN };

/*
 * Asks the guest's agent to freeze the file systems. Returns one of the values above if the outcome is certain. After
 * an error the guest may be frozen, now or later, so the caller must repeat control_thaw() until that succeeds.
 */
int control_freeze(virDomain *domain, struct storaged_error *err);

/* What the caller knows about the freeze that it undoes. That decides which failures of a thaw count. */
enum control_freezing {
        FREEZE_UNKNOWN,   /* it fails only if a connected agent does not answer */
        FREEZE_HAD_AGENT, /* an agent was connected before the freeze, so it also fails if that agent has gone */
        FREEZE_CERTAIN,   /* the agent has just confirmed the freeze, so every failure counts */
};

/* Reads that value from the arguments "frozen" and "had-agent" of an operation. */
enum control_freezing control_read_freezing(json_object *args);
/* Thaws the file systems. */
int control_thaw(virDomain *domain, enum control_freezing known, struct storaged_error *err);
