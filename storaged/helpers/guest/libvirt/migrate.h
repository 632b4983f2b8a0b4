/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "helpers/guest/libvirt/domain.h"

/* The operations whose names begin with "migrate-", without that prefix. modules/migration calls them. */
int migrate_run(virConnect *connection, const char *op, json_object *args, json_object **ret,
                struct storaged_error *err);
/* For {"path", "whole"?}: {"fingerprint"}, which tells two files apart. */
int migrate_fingerprint(json_object *args, json_object **ret, struct storaged_error *err);
