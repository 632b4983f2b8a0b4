/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Builds the settings for logging in to Ceph. All code that passes on or tests a login gets it here, so a check tests
 * exactly what the guests will use.
 */
#include "common-ceph/ceph-login.h"

#include <errno.h>
#include <stdio.h>

#include "base/message.h"

#define TEXT_MAX 8192

CephLogin ceph_login_get(const CephCluster *c, enum ceph_consumer consumer)
{
        CephLogin login = { .user = c->user,
                            .conf = c->conf,
                            .monhost = c->monhost,
                            .key_option = c->is_key_alone ? "keyfile" : "keyring",
                            .key_file = c->keyring };

        if (c->monhost && !c->keyring)
                login.auth = "none";
        switch (consumer) {
        case CEPH_FOR_STORAGED:
        case CEPH_FOR_KERNEL:
                break;
        case CEPH_FOR_QEMU: /* QEMU may read another cluster's ceph.conf */
                if (c->monhost && c->keyring)
                        login.auth = "cephx";
                break;
        case CEPH_FOR_PVE_QEMU:
                login.key_file = NULL;
                break;
        case CEPH_FOR_PVE_RBD:
                login.key_option = "keyring";
                login.auth = c->keyring ? "cephx" : "none";
                break;
        }
        return login;
}

/* Reads the user's key from a keyring. If `user` is NULL, the file contains only the key. */
static int read_key(const char *path, const char *user, char text[static TEXT_MAX], char key[static CEPH_KEY_MAX])
{
        AUTO(fclosep) FILE *f = fopen(path, "re");
        size_t n = f ? fread(text, 1, TEXT_MAX - 1, f) : 0;

        text[n] = '\0';
        if (!f)
                return -errno;
        if (user)
                return ceph_keyring_find(text, user, key, CEPH_KEY_MAX);
        n = strcspn(text, " \t\r\n");
        if (n == 0 || n >= CEPH_KEY_MAX)
                return -ENOKEY;
        memcpy(key, text, n);
        key[n] = '\0';
        return 0;
}

static int find_key(const CephLogin *login, rados_t rados, char text[static TEXT_MAX], char key[static CEPH_KEY_MAX])
{
        char paths[1024] = "", *rest = NULL;
        int r = -ENOKEY;

        if (login->key_file)
                return read_key(login->key_file, str_eq(login->key_option, "keyfile") ? NULL : login->user, text, key);
        if (rados_conf_get(rados, "key", key, CEPH_KEY_MAX) >= 0 && *key)
                return 0;
        if (rados_conf_get(rados, "keyfile", paths, sizeof(paths)) >= 0 && *paths)
                return read_key(paths, NULL, text, key);
        (void) rados_conf_get(rados, "keyring", paths, sizeof(paths));
        for (char *path = strtok_r(paths, ",; ", &rest); path && r < 0; path = strtok_r(NULL, ",; ", &rest))
                r = read_key(path, login->user, text, key);
        return r;
}

int ceph_login_read_key(const CephLogin *login, rados_t rados, char ret[static CEPH_KEY_MAX])
{
        char text[TEXT_MAX] = "";
        int r = find_key(login, rados, text, ret);

        explicit_bzero(text, sizeof(text));
        return r;
}

int ceph_login_get_key_type(const CephLogin *login, rados_t rados)
{
        char key[CEPH_KEY_MAX] = "";
        int type = ceph_login_read_key(login, rados, key) < 0 ? 0 : ceph_keyring_get_type(key);

        explicit_bzero(key, sizeof(key));
        return type;
}

int ceph_login_check_key_type(const CephLogin *login, rados_t rados, const char *reader, STORAGED_ERR)
{
        const int type = ceph_login_get_key_type(login, rados);

        if (type <= CEPH_KEY_AES)
                return 0;
        return error_set(err, -EKEYREJECTED,
                         MSG(NODE_NOT_KNOW_KEY_TYPE_CLIENT,
                             "%s on this node does not know the key type %d%s of client.%s: "
                             "upgrade it, or give that user a key of the type aes"),
                         reader, type, type == CEPH_KEY_AES256K ? " (aes256k)" : "", login->user);
}
