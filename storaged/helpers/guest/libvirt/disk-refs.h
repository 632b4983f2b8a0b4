/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "helpers/guest/libvirt/disk-xml.h"

/*
 * Adds "needs" (wire/guest.h) to a guest that has its "disks": these, and all else that its definitions and snapshots
 * refer to. `live` and `stored` may be NULL.
 */
int disk_refs_add(virDomain *domain, xmlDoc *live, xmlDoc *stored, json_object *places, json_object *guest,
                  struct storaged_error *err);
/* Appends what a definition, or that of the `snapshot`, refers to beside the guest's disks. It does not ask libvirt. */
int disk_refs_add_stored(xmlDoc *doc, const char *flag, const char *snapshot, json_object *places, json_object *needs);
