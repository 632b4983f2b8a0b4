/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
#include "helpers/guest/libvirt/disk-xml.h"

/*
 * Adds the disk references, "needs" (wire/guest.h), to a guest that already has "disks". They cover those disks, and
 * all else that the guest's definitions and snapshots refer to. `live` and `stored` may be NULL.
 */
int disk_refs_add(virDomain *domain, xmlDoc *live, xmlDoc *stored, json_object *places, json_object *guest,
                  struct storaged_error *err);
/*
 * Appends the references in a guest's or a snapshot's definition, except the guest's disks. Without a `connection`, the
 * volumes of libvirt's pools must have their paths already.
 */
int disk_refs_add_stored(virConnect *connection, xmlDoc *doc, const char *flag, const char *snapshot,
                         json_object *places, json_object *needs);
