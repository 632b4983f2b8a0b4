/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Defines, starts and stops domains. They are named by args["name"]; modules/guest/domain/domain.h has the meaning of it all. */
#include "helpers/guest/libvirt/domain.h"

/* -ESRCH: there is none of that name. */
int lifecycle_find(virConnect *connection, json_object *args, virDomain **ret, struct storaged_error *err);
/* The operations whose names begin with "domain-", without that prefix. */
int lifecycle_run(virConnect *connection, const char *op, json_object *args, json_object **ret,
                  struct storaged_error *err);
