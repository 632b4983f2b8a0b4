/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The operations of helpers/guest/control.h for libvirt. A state also has "arrived": it is active, and neither starting
 * nor being migrated. */
#include "helpers/guest/libvirt/domain.h"

int control_run_in_domain(virDomain *domain, const char *op, json_object *args, json_object **ret,
                          struct storaged_error *err);
/* Whether the guest's agent has frozen its file systems for us. */
bool control_freeze(virDomain *domain);
/* A failure counts if it `is_frozen` for certain, or its agent may still be busy with the freeze. */
int control_thaw(virDomain *domain, bool is_frozen, struct storaged_error *err);
