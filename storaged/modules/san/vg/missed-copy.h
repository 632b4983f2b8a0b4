/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Reports a copy that was written to the path of an inactive logical volume. It has become a file in /dev, which a
 * reboot deletes. This node refuses to activate that volume, but another node can't see the file.
 */
#include "core/problem/problem.h"

void problems_of_missed_copies(Problems *list);
