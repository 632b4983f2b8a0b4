/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Removes the maps that a scan has left without paths. */
#include "multipath/actions.h"

/*
 * Removes the maps of the LUNs in `wwids` that have no paths left, because a SCSI scan has replaced them. Maps that
 * could not be removed are listed as "kept" in the reply. *ret gets the node's list of LUNs after the removal.
 */
int empty_maps_remove(Act *a, json_object *wwids, json_object **ret);
