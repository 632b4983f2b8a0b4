/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "helpers/guest/libvirt/domain.h"

/* Describes libvirt's domains as guests (wire/guest.h). With `name`, only those with that name, id or UUID. */
int list_domains(virConnect *connection, const char *name, json_object *places, json_object **ret,
                 struct storaged_error *err);
