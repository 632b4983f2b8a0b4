/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Removes the maps that a scan has left without paths. */
#include "multipath/actions.h"

/*
 * `wwids`: the LUNs whose paths the scan replaced. The empty maps that stay are named in the reply as "kept".
 * *ret is the inventory afterwards.
 */
int empty_maps_remove(Act *a, json_object *wwids, json_object **ret);
