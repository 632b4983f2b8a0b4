/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/top/rights.h"

#include "access/access.h"
#include "api/hidden.h"

bool top_may_see_disk(Core *c, const char *user, const char *guest, const char *uuid, const char *storage)
{
        if (!guest || (storage && access_is_denied(c, user, "/storage", storage)))
                return false;
        return access_may(c, user, PRIV_VM_AUDIT, "/vms", hidden_name_guest(c, user, guest, uuid));
}

bool top_may_see_storage(Core *c, const char *user, const char *storage)
{
        return access_may(c, user, PRIV_SEE_STORAGE | PRIV_DATASTORE_ALLOCATE, "/storage", storage);
}

bool top_may_see_luns(Core *c, const char *user, const char *node)
{
        return access_may(c, user, PRIV_SYS_AUDIT, "/nodes", node);
}
