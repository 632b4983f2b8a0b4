/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Restricts the directories that a storage may use. Workers access them as root, so a storage in /etc would give its
 * users control of the node.
 *
 * Paths are first compared as text, because the result must hold for all nodes, and because accessing a path may hang.
 * A helper process then resolves the path's symbolic links on this node for a second check.
 */
#include "api/storage-permission.h"

#include "access/access.h"
#include "access/login.h"
#include "base/alloc.h"
#include "base/try.h"
#include "core/config/config.h"
#include "core/job/job.h"
#include "wire/error-objects.h"
#include "wire/json-literal.h"
#include "wire/json.h"

/* Skips slashes and "." parts; returns the length of the part that follows. */
static size_t next_part(const char **path)
{
        while (**path == '/' || str_eq(*path, ".") || str_skip(*path, "./"))
                (*path)++;
        return strcspn(*path, "/");
}

/* Whether one of the directories is, or contains, the other. */
static bool overlap(const char *a, const char *b)
{
        for (;;) {
                size_t n = next_part(&a), m = next_part(&b);

                if (n == 0 || m == 0)
                        return true;
                if (n != m || memcmp(a, b, n) != 0)
                        return false;
                a += n;
                b += n;
        }
}

static bool is_system_directory(const Paths *own, const char *path)
{
        const char *const reserved[] = { "/bin",     "/boot",      "/dev",         "/etc",      "/lib",
                                         "/lib64",   "/proc",      "/root",        "/run",      "/sbin",
                                         "/sys",     "/usr",       "/var/backups", "/var/lock", "/var/log",
                                         "/var/run", "/var/spool", own->cluster,   own->lib,    own->run };

        for (size_t i = 0; i < sizeof(reserved) / sizeof(reserved[0]); i++)
                if (overlap(path, reserved[i]))
                        return true;
        /*
         * Refuse paths in /var/lib, because services keep their keys and scripts there. The exceptions are /var/lib/vz
         * and /var/lib/libvirt. A path must overlap exactly one of them, which rules out /var/lib itself.
         */
        if (overlap(path, "/var/lib") && overlap(path, "/var/lib/vz") == overlap(path, "/var/lib/libvirt"))
                return true;
        return strstr(path, "/../") || str_ends_with(path, "/..");
}

static const char *const path_keys[] = { "path", "mountpoint", NULL };

/*
 * Returns the absolute path that the request sets for the property `key`. If it sets none and `wants_stored` is true,
 * returns the storage's current path. The result is borrowed, or NULL.
 */
static const char *get_path(const Request *r, const char *key, bool wants_stored)
{
        const char *id = request_get(r, "storage"), *path = request_get(r, key);
        const StorageConfig *s = !path && id && wants_stored ? config_find(r->core->config, id) : NULL;

        if (s)
                path = storage_config_get(s, key);
        return path && path[0] == '/' ? path : NULL;
}

static int permit_path(const Request *r, const char *key, const char *path, struct storaged_error *err)
{
        if (!path || !is_system_directory(&r->core->paths, path))
                return 0;
        return error_set_param(
                err, -EACCES, key,
                "Permission check failed: " MSG(
                        ONLY_ROOT_PAM_MAY_USE_SYSTEM,
                        "only root@pam may use the system directory '%s' for a storage; choose one below /mnt or /srv"),
                path);
}

int storage_permit_paths(const Request *r, struct storaged_error *err)
{
        /* These parameters make more of an existing storage's directory accessible. */
        bool widens = request_get(r, "content-dirs") || request_get(r, "content");

        for (const char *const *key = path_keys; *key; key++)
                TRY(permit_path(r, *key, get_path(r, *key, widens), err));
        return 0;
}

static int permit_target(Job *j, const Request *r, const char *key, const char *path, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *target = NULL;
        int n = job_login_resolve_path(j, path, &target, &why);

        if (n < 0)
                return error_set_param(err, n, key,
                                       MSG(CANNOT_FOLLOW_SYMBOLIC_LINKS, "can't follow the symbolic links in '%s': %s"),
                                       path, why.text);
        return permit_path(r, key, json_object_get_string(target), err);
}

static int permit_targets(Job *j, const Request *r, const char *key, struct storaged_error *err)
{
        const char *dirs = request_get(r, "content-dirs"), *borrowed = get_path(r, key, dirs != NULL);
        AUTO(freep) char *path = xstrdup(borrowed);
        AUTO(strlist_deinit) StrList entries = STRLIST_INIT;

        if (!borrowed)
                return 0;
        if (strlist_split(&entries, dirs ?: "", ",; ") < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        TRY(permit_target(j, r, key, path, err));
        for (size_t i = 0; i < entries.n; i++) {
                const char *equals = strchr(entries.items[i], '=');
                AUTO(freep) char *below = NULL;

                if (!equals || str_skip(equals, "=../"))
                        continue; /* the core refuses such entries as invalid */
                below = xasprintf("%s/%s", path, equals + 1);
                TRY(permit_target(j, r, "content-dirs", below, err));
        }
        return 0;
}

int job_permit_storage_links(Job *j, const Request *r, struct storaged_error *err)
{
        if (str_eq(r->user, ROOT_USER))
                return 0;
        for (const char *const *key = path_keys; *key; key++)
                TRY(permit_targets(j, r, *key, err));
        return 0;
}

json_object *storage_to_listed_row(const Request *r, const StorageConfig *s)
{
        static const char *const common[] = { "storage", "type", "digest", "content", "nodes", "shared", "disable" };
        AUTO_JSON *all = storage_config_to_api(s, r->core->config->digest), *row = NULL;

        if (!all || s->type || access_may(r->core, r->user, PRIV_DATASTORE_ALLOCATE, "/storage", s->id))
                return TAKE(all);
        /*
         * For an unknown storage type, show only the common properties, because any other property may be a password.
         */
        row = json_empty_object();
        for (size_t i = 0; i < sizeof(common) / sizeof(common[0]); i++)
                if (json_get(all, common[i]))
                        json_set_or_null(row, common[i], json_object_get(json_get(all, common[i])));
        return TAKE(row);
}

static int forget_storage(Job *j, UserConfig *u, void *id, struct storaged_error *err)
{
        (void) j, (void) err;
        users_remove_storage(u, id);
        return 0;
}

int job_forget_storage_rights(Job *j, const char *id, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const UserConfig *u = access_get_users(job_get_core(j));
        char path[ACL_PATH_MAX];
        int n;

        (void) snprintf(path, sizeof(path), "/storage/%s", id);
        /* Keep the ACLs of 'local', because that storage still exists after its definition is removed. */
        if (!u || !records_find(&u->places, path) || str_eq(id, "local"))
                return 0;
        n = job_edit_users(j, forget_storage, (void *) id, &why);
        if (n < 0)
                return error_quote(
                        err, n, &why,
                        MSG(STORAGE_REMOVED_BUT_ACLS_REMAIN,
                            "storage '%s' was removed, but its ACLs remain; remove them with pvesm acl remove: %s"),
                        id, why.text);
        return 0;
}
