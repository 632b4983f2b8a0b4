/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "helpers/guest/libvirt/domain.h"

/* The operations whose names begin with "migrate-", without that prefix. core/migration calls them. */
int migrate_run(virConnect *connection, const char *op, json_object *args, json_object **ret,
                struct storaged_error *err);
/* {"fingerprint"}, which tells two media apart. */
int migrate_fingerprint(const char *path, json_object **ret, struct storaged_error *err);
