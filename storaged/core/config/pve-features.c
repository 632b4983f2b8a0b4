/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/config/pve-features.h"

#include <unistd.h>

#include "base/str.h"

bool pve_manages_multipath(const Core *c)
{
        AUTO(freep) char *path = NULL;

        return str_printf(&path, "%s" PVE_MULTIPATH_MODULE, c->paths.root) >= 0 && access(path, F_OK) == 0;
}
