/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The files, sockets and devices of the host that a copy of a definition has in common with its original. */
#include "helpers/guest/libvirt/disk-xml.h"

/*
 * Removes the host paths that the copy's character devices would write to. Returns {"dropped": those paths, "shared":
 * the other resources that both guests have}. Both are arrays of texts for the user.
 */
json_object *host_resources_separate(xmlDoc *doc);
