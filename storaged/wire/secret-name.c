/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "wire/secret-name.h"

#include <stdio.h>

#include "base/alloc.h"
#include "base/str.h"

char *secret_name_make(const char *storage, const char *user)
{
        char *name = NULL;

        name = xasprintf(SECRET_NAME_PREFIX "%s@%s", storage, user);
        return name;
}

bool secret_name_get_storage(const char *name, char ret[static STORAGE_ID_MAX])
{
        const char *storage = name ? str_skip(name, SECRET_NAME_PREFIX) : NULL;
        size_t n = storage ? strcspn(storage, "@") : 0;

        if (n == 0 || n >= STORAGE_ID_MAX || !storage_id_is_valid(storage, n))
                return false;
        (void) snprintf(ret, STORAGE_ID_MAX, "%.*s", (int) n, storage);
        return true;
}

bool secret_name_is_of(const char *name, const char *storage)
{
        char found[STORAGE_ID_MAX];

        return secret_name_get_storage(name, found) && str_eq(found, storage);
}
