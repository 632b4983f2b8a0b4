/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "helpers/guest/libvirt/domain.h"

/* Runs an operation "migrate-NAME" for modules/migration. `op` is the NAME. */
int migrate_run(virConnect *connection, const char *op, json_object *args, json_object **ret,
                struct storaged_error *err);
/*
 * Returns {"fingerprint"}: the size of the file args["path"] and a hash of its head, or with "whole" of all its data.
 */
int migrate_fingerprint(json_object *args, json_object **ret, struct storaged_error *err);
