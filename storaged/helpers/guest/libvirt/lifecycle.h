/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Defines, starts and stops the domain args["name"]. modules/guest/domain/domain.h explains the operations. */
#include "helpers/guest/libvirt/domain.h"

/* Looks up the domain args["name"]. Returns -ESRCH if it does not exist. */
int lifecycle_find(virConnect *connection, json_object *args, virDomain **ret, struct storaged_error *err);
/* Runs an operation "domain-NAME". `op` is the NAME. */
int lifecycle_run(virConnect *connection, const char *op, json_object *args, json_object **ret,
                  struct storaged_error *err);
