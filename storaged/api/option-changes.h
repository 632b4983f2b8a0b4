/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Reads a request that sets some options of a file, and deletes others. */
#include <storaged/types.h>

#include "api/request.h"

/*
 * Each parameter of the route is an option, except for `delete`, which lists options. An option's key is the
 * parameter's `arg`, or else its name.
 *
 * `ret` needs room for all parameters. It gets the changes in the route's order, with the value NULL for a deletion.
 * Its strings belong to the request. Returns their number, or -EINVAL.
 */
int option_changes_read(const Request *r, struct storaged_pair *ret, struct storaged_error *err);
