/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Attaches disks to a domain, and detaches them. */
#include "helpers/guest/libvirt/domain.h"

/*
 * Runs one of these operations:
 *
 *   name    returns {"disk"}, a name such as vdb after those of the running guest and its definition;
 *   attach  attaches args["xml"]. args["running"] is the state for which the caller has prepared the volume;
 *   detach  detaches args["disk"] from the running guest if args["running"], and otherwise from the definition.
 *           A running guest may give the disk up only later, or never.
 *
 * -EREMOTEIO: libvirt has answered with a refusal. After any other error, it may still be working on the request.
 */
int plug_run_in_domain(virDomain *domain, const char *op, json_object *args, json_object **ret,
                       struct storaged_error *err);
