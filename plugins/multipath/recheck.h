/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The arrays that are exempt from multipath's option recheck_wwid, because it would remove their paths. */
#include "base/str.h"
#include "wire/json.h"

/*
 * Appends what is missing for the LUNs of an inventory to the text of a drop-in: a section for each such array, and a
 * comment that ends in the WWID of each such LUN. The daemon reads those comments to see which LUNs are new. Returns
 * whether it has appended anything.
 */
bool recheck_add_exemptions(StrBuf *conf, json_object *luns);
