/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Carries a guest's definition between nodes that may have different releases of libvirt. */
#include "helpers/guest/libvirt/domain.h"

/*
 * Returns the guest's definition in libvirt's migratable form, which lacks the defaults that an older libvirt would
 * reject. `native` is the definition as this libvirt stores it. The caller frees the result.
 */
char *definition_make_migratable(virDomain *domain, const char *native);
/* Removes those defaults from the definitions inside a snapshot, for which libvirt has no migratable form. */
void definition_reduce_snapshot(xmlDoc *snapshot);
/* Fails with -ENOEXEC if this node's libvirt would refuse to define the guest. Defines nothing. */
int definition_check(virConnect *connection, const char *xml, struct storaged_error *err);
/*
 * Like definition_check(), for args["xml"], but does not ask libvirt again if args["accepted"] is from a check of the
 * same definition by the same libvirt and QEMU. Sets "accepted" in `answer`.
 */
int definition_check_once(virConnect *connection, json_object *args, json_object *answer, struct storaged_error *err);
/* Empties <genid>, so that libvirt gives a guest that is defined from this a new VM generation ID. */
void definition_renew_generation_id(xmlNode *domain);
