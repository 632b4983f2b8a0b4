/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Proxmox VE looks for a storage's key in two files:
 *
 *   priv/ceph/STORAGE.keyring       Its `rbd` commands get this file. Without it they turn authentication off, and fail
 *                                   at each start of a container or of a guest with an EFI disk.
 *   priv/ceph.client.USER.keyring   QEMU gets only the user's name and ceph.conf, which points to this file.
 *
 * Whichever of the two is missing is copied from the other, as `pveceph` copies the administrator's keyring.
 */
#include "core/config/pve-ceph.h"

#include <errno.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/str.h"
#include "base/try.h"
#include "core/config/secret.h"

#define CONF_MAX (1u << 20)

typedef struct Keyrings {
        char *user_path;
        char *of_storage, *of_user; /* the texts of the two keyrings; NULL if the file is missing */
} Keyrings;

static void free_wiped(char *text)
{
        if (text)
                explicit_bzero(text, strlen(text));
        free(text);
}

static void keyrings_deinit(Keyrings *k)
{
        free(k->user_path);
        free_wiped(k->of_storage);
        free_wiped(k->of_user);
}

bool pve_ceph_exists(const Paths *p)
{
        AUTO(freep) char *conf = NULL, *keyring = NULL;

        conf = xasprintf("%s/ceph.conf", p->cluster);
        keyring = xasprintf("%s/ceph.client.admin.keyring", p->priv);
        return fs_glance_exists(conf) > 0 && fs_glance_exists(keyring) > 0;
}

bool pve_ceph_get_login(const StorageConfig *s, PveCephLogin *ret)
{
        const char *user;

        if (!s || !str_eq(s->type_name, "rbd") || storage_config_get(s, "monhost"))
                return false;
        user = storage_config_get(s, "username");
        if (!user)
                user = "admin";
        if (strchr(user, '/') || strlen(user) >= sizeof(ret->user)) /* no file can have that name */
                return false;
        (void) snprintf(ret->storage, sizeof(ret->storage), "%s", s->id);
        (void) snprintf(ret->user, sizeof(ret->user), "%s", user);
        return true;
}

/*
 * Returns whether the Ceph cluster uses authentication. If it does not, Proxmox VE's commands work only if the storage
 * has no keyring.
 */
static bool uses_authentication(const Paths *p)
{
        AUTO(strlist_deinit) StrList lines = STRLIST_INIT;
        AUTO(freep) char *path = NULL, *text = NULL;

        path = xasprintf("%s/ceph.conf", p->cluster);
        if (fs_read_file(path, CONF_MAX, &text, NULL) < 0 || strlist_split(&lines, text, "\n") < 0)
                return false;
        for (size_t i = 0; i < lines.n; i++) {
                char method[8];

                if (sscanf(lines.items[i], " auth%*[_ ]client%*[_ ]required = %7s", method) == 1 &&
                    str_eq(method, "none"))
                        return false;
        }
        return true;
}

static bool has_user(const char *keyring, const char *user)
{
        char section[160];

        (void) snprintf(section, sizeof(section), "[client.%s]", user);
        return keyring && strstr(keyring, section);
}

static int read_keyrings(const Paths *p, const PveCephLogin *login, Keyrings *k, struct storaged_error *err)
{
        int r;

        TRY(secret_save(p, "rbd", login->storage, "keyring", &k->of_storage, err));
        k->user_path = xasprintf("%s/ceph.client.%s.keyring", p->priv, login->user);
        r = fs_read_file(k->user_path, SECRET_MAX, &k->of_user, NULL);
        if (r < 0 && r != -ENOENT)
                return error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), k->user_path, fs_strerror(r));
        return 0;
}

/*
 * Returns whether the Ceph user's keyring has to be written. The administrator's keyring belongs to Proxmox VE, and is
 * never written.
 */
static bool needs_user_keyring(const Keyrings *k, const PveCephLogin *login, enum pve_ceph_action action)
{
        if (str_eq(login->user, "admin") || !has_user(k->of_storage, login->user))
                return false;
        return !k->of_user || (action == PVE_CEPH_RENEW && !str_eq(k->of_user, k->of_storage));
}

int pve_ceph_provide_keyrings(const Paths *p, const PveCephLogin *login, enum pve_ceph_action action,
                              const Fence *fence, struct storaged_error *err)
{
        AUTO(keyrings_deinit) Keyrings k = { 0 };
        bool needs_storage_keyring;
        int r;

        if (!uses_authentication(p))
                return 0;
        TRY(read_keyrings(p, login, &k, err));
        needs_storage_keyring = !k.of_storage && has_user(k.of_user, login->user);
        if (!needs_storage_keyring && !needs_user_keyring(&k, login, action))
                return 0;
        if (action == PVE_CEPH_CHECK)
                return 1;
        if (needs_storage_keyring) {
                TRY(secret_store(p, "rbd", login->storage, "keyring", k.of_user, fence, err));
                return 1;
        }
        r = fs_write_fenced(k.user_path, k.of_storage, strlen(k.of_storage), 0600, fence);
        return r < 0 ? error_set(err, r, MSG(CANNOT_WRITE, "can't write %s: %s"), k.user_path, fs_strerror(r)) : 1;
}
