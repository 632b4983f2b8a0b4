/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Removes the maps that a scan has left without paths. */
#include "multipath/actions.h"

/*
 * Removes the empty maps of the LUNs in `wwids`, whose paths the scan has replaced. The maps that stay are named in the
 * reply as "kept". *ret gets the inventory afterwards.
 */
int empty_maps_remove(Act *a, json_object *wwids, json_object **ret);
