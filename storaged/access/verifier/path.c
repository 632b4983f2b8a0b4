/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Resolves the symbolic links of a path for a permission check. This runs in a helper process, because it hangs if a
 * file system along the path hangs.
 */
#include <sys/stat.h>

#include "access/verifier/ops.h"
#include "base/alloc.h"

static bool is_missing(const char *path)
{
        struct stat st;

        return lstat(path, &st) < 0 && (errno == ENOENT || errno == ENOTDIR);
}

int op_path_resolve(json_object *args, json_object **ret, struct storaged_error *err)
{
        const char *path = op_get(args, "path");
        AUTO(freep) char *existing = xstrdup(path), *real = NULL, *whole = NULL;
        char *slash;

        while (is_missing(existing) && (slash = strrchr(existing, '/')))
                *slash = '\0';
        real = realpath(existing[0] ? existing : "/", NULL);
        if (!real)
                return error_set(err, -EINVAL, "%m");
        whole = xasprintf("%s%s", real, path + strlen(existing));
        *ret = json_object_new_string(whole);
        return *ret ? 0 : -ENOMEM;
}
