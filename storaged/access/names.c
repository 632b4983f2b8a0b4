/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Validates and splits the ids of users and tokens, and ACL paths. An id is split at its last '@', because a user's
 * name may contain '@' and '!', whereas a realm's name contains neither.
 */
#include "access/names.h"

#include <fnmatch.h>

#include "base/parse.h"

#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define WORD LETTERS "0123456789.-_"
#define USER_CHARACTERS_MAX 64
#define POOL_LEVELS_MAX 3

bool group_id_is_valid(const char *id)
{
        return id[0] && !id[strspn(id, WORD)];
}

bool realm_id_is_valid(const char *id)
{
        return group_id_is_valid(id) && id[1] && strchr(LETTERS, id[0]);
}

bool pool_id_is_valid(const char *id)
{
        if (strlen("/pool/") + strlen(id) >= ACL_PATH_MAX)
                return false;
        for (unsigned level = 0; level < POOL_LEVELS_MAX; level++) {
                size_t len = strspn(id, WORD);

                if (len == 0 || id[len] != '/')
                        return len > 0 && !id[len];
                id += len + 1;
        }
        return false;
}

bool guest_id_is_valid(const char *id)
{
        uint32_t vmid;

        /* Refuse a number that is not a valid VMID, such as 0100, because it would match no guest. */
        if (!id[strspn(id, "0123456789")] && parse_vmid(id, strlen(id), &vmid) < 0)
                return false;
        return group_id_is_valid(id) && strlen("/vms/") + strlen(id) < ACL_PATH_MAX;
}

bool user_id_is_valid(const char *id)
{
        const char *at = strrchr(id, '@');
        size_t n_characters = 0;

        for (const char *p = id; *p; p++)
                n_characters += (*p & 0xc0) != 0x80;
        return at && at > id && n_characters <= USER_CHARACTERS_MAX && strlen(id) < USER_ID_MAX &&
               !strpbrk(id, " :/") && !str_has_control(id) && realm_id_is_valid(at + 1);
}

bool user_id_is_safe(const char *id)
{
        /* Refuse no-break spaces, too, because the parser of user.cfg would read them back as plain spaces. */
        return user_id_is_valid(id) && id[0] != '@' && !strpbrk(id, ",;") && !strstr(id, "\u00a0");
}

const char *user_id_get_realm(const char *id)
{
        return strrchr(id, '@') + 1;
}

const char *token_id_get_name(const char *id)
{
        const char *at = strrchr(id, '@'), *mark = at ? strchr(at, '!') : NULL;

        return mark ? mark + 1 : NULL;
}

bool token_id_get_user(const char *id, char ret[USER_ID_MAX])
{
        const char *name = token_id_get_name(id);

        if (!name || name - id > USER_ID_MAX)
                return false;
        (void) snprintf(ret, USER_ID_MAX, "%.*s", (int) (name - id - 1), id);
        return user_id_is_valid(ret) && realm_id_is_valid(name);
}

bool id_belongs_to(const char *id, const char *caller)
{
        const char *rest = id && caller ? str_skip(id, caller) : NULL;

        return rest && (!rest[0] || token_id_get_name(id) == rest + 1);
}

bool acl_path_normalize(const char *path, char ret[ACL_PATH_MAX])
{
        size_t len = 1;

        if (!path[0] || path[strspn(path, WORD "/")])
                return false;
        ret[0] = '/';
        for (; *path; path++) {
                if (*path == '/' && ret[len - 1] == '/')
                        continue;
                if (len + 1 == ACL_PATH_MAX)
                        return false;
                ret[len++] = *path;
        }
        ret[len > 1 && ret[len - 1] == '/' ? len - 1 : len] = '\0';
        return true;
}

bool acl_path_is_known(const char *path)
{
        static const char *const patterns[] = { "/",
                                                "/access",
                                                "/access/groups",
                                                "/access/groups/*",
                                                "/access/realm",
                                                "/access/realm/*",
                                                "/mapping",
                                                "/mapping/*",
                                                "/mapping/*/*",
                                                "/nodes",
                                                "/nodes/*",
                                                "/pool",
                                                "/sdn",
                                                "/storage",
                                                "/storage/*",
                                                "/vms",
                                                NULL };
        const char *pool = str_skip(path, "/pool/"), *guest = str_skip(path, "/vms/");

        for (size_t i = 0; patterns[i]; i++)
                if (fnmatch(patterns[i], path, FNM_PATHNAME) == 0)
                        return true;
        return str_skip(path, "/sdn/") || (pool && pool_id_is_valid(pool)) || (guest && guest_id_is_valid(guest));
}
