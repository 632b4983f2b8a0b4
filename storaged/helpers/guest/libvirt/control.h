/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Pauses and resumes libvirt's guests, with the operations of helpers/guest/control.h. The answer to "state" also has
 * "arrived", which means that the guest is active, and neither starting nor being migrated.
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
/* Thaws the file systems. A failure is returned only if `is_frozen` is set, or the agent may still be freezing them. */
int control_thaw(virDomain *domain, bool is_frozen, struct storaged_error *err);
