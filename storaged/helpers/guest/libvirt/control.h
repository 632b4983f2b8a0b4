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
