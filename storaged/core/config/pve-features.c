/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/config/pve-features.h"

#include <unistd.h>

#include "base/str.h"

bool pve_manages_multipath(const Core *c)
{
        return core_has_file(c, PVE_MULTIPATH_MODULE);
}
