/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The note is a file below priv/, which all nodes see. It names the cluster, the pools and the user, but contains no
 * secret. It exists while the pool is being created, and until its storage is defined if there will be one
 * (modules/ceph/ceph-pool.c). So a note that exists before that means that an earlier creation was killed. We only
 * remove what didn't exist when the note was written, and a pool only while it contains nothing but the objects of an
 * empty pool for images.
 */
#include "base/message.h"
#include "rbd/admin.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

#define NOTE_MAX 4096u

static void note_path(const Admin *a, const char *pool, char *ret, size_t size)
{
        (void) snprintf(ret, size, "%s/etc/pve/priv/ceph/%s.creating", a->cluster.host->root, pool);
}

static bool has_client(Admin *a, const char *client)
{
        char entity[192];

        (void) snprintf(entity, sizeof(entity), "client.%s", client);
        return ceph_mon(&a->cluster, NULL, NULL, "auth get", "entity", entity, NULL) >= 0;
}

static int write_note(const char *path, const char *text)
{
        AUTO(closep) int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC | O_NOFOLLOW, 0600);
        int r = 0;

        if (fd < 0)
                return -errno;
        if (dprintf(fd, "%s\n", text) < 0 || fsync(fd) < 0) {
                r = -errno;
                (void) unlink(path);
        }
        return r;
}

int pool_intent_begin(Admin *a, const PoolIntent *i, STORAGED_ERR)
{
        AUTO_JSON *o = json_object_new_object();
        char path[600], priv[600], fsid[40] = "";
        int r;

        (void) rados_cluster_fsid(a->cluster.rados, fsid, sizeof(fsid));
        json_add_string(o, "fsid", fsid);
        json_add_string(o, "pool", i->pool);
        json_add_text(o, "data", i->data);
        json_add_text(o, "profile", i->profile);
        if (i->client && !has_client(a, i->client))
                json_add_string(o, "client", i->client);
        json_add_string(o, "keyring", i->keyring);
        (void) snprintf(priv, sizeof(priv), "%s/etc/pve/priv", a->cluster.host->root);
        (void) mkdir(priv, 0700);
        (void) snprintf(priv, sizeof(priv), "%s/etc/pve/priv/ceph", a->cluster.host->root);
        (void) mkdir(priv, 0700); /* the next step fails if this does */
        note_path(a, i->pool, path, sizeof(path));
        r = write_note(path, json_object_to_json_string_ext(o, JSON_C_TO_STRING_PLAIN));
        if (r < 0)
                return error_set(
                        err, r,
                        MSG(CANNOT_WRITE_NOTE_ABOUT_NEW_POOL, "can't write the note about the new pool '%s' to %s: %s"),
                        i->pool, path, strerror(-r));
        return a->cluster.host->fault(a->cluster.host->handle, "rbd.pool-create.noted");
}

void pool_intent_end(const Admin *a, const char *pool)
{
        char path[600];

        note_path(a, pool, path, sizeof(path));
        (void) unlink(path);
}

static json_object *read_note(const char *path)
{
        AUTO(closep) int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
        char text[NOTE_MAX];
        ssize_t n = fd < 0 ? -1 : read(fd, text, sizeof(text));

        return n <= 0 ? NULL : ceph_mon_parse(text, (size_t) n);
}

static int undo_pool(Admin *a, const char *pool, STORAGED_ERR)
{
        AUTO(pool_map_deinit) PoolMap m = { 0 };
        json_object *row;
        int r;

        if (!pool)
                return 0;
        r = pool_map_read(a, &m, err);
        row = r < 0 ? NULL : pool_find(a, &m, pool, NULL);
        if (!row)
                return r;
        r = pool_check_empty(a, &m, row, err);
        if (r == -EBUSY)
                return error_set_param(
                        err, -EBUSY, "pool-name",
                        MSG(POOL_LEFT_INTERRUPTED_CREATION,
                            "pool '%s' was left by an interrupted creation, but now contains data, so it was not "
                            "removed: set its application with `pvesm ceph repair`, or remove it yourself"),
                        pool);
        if (r >= 0)
                r = pool_delete(a, pool, err);
        if (r >= 0)
                admin_log(a, "removed pool %s, left by an interrupted creation", pool);
        return r;
}

static void undo_client(Admin *a, json_object *note)
{
        const char *client = json_get_string(note, "client"), *keyring = json_get_string(note, "keyring");
        char entity[192], priv[512];

        (void) snprintf(priv, sizeof(priv), "%s/etc/pve/priv/", a->cluster.host->root);
        if (keyring && strncmp(keyring, priv, strlen(priv)) == 0 && !strstr(keyring, "/../"))
                (void) unlink(keyring);
        (void) snprintf(entity, sizeof(entity), "client.%s", client ? client : "");
        if (client && has_client(a, client) &&
            ceph_mon(&a->cluster, NULL, NULL, "auth del", "entity", entity, NULL) >= 0)
                admin_log(a, "removed user %s, left by an interrupted creation", entity);
}

int pool_intent_undo(Admin *a, const char *pool, STORAGED_ERR)
{
        AUTO_JSON *note = NULL;
        const char *fsid, *profile;
        char path[600], ours[40] = "";
        int r;

        note_path(a, pool, path, sizeof(path));
        note = read_note(path);
        if (!note) {
                (void) unlink(path); /* incomplete note: nothing else was done */
                return 0;
        }
        fsid = json_get_string(note, "fsid");
        (void) rados_cluster_fsid(a->cluster.rados, ours, sizeof(ours));
        if (!fsid || strcmp(fsid, ours) != 0)
                return error_set_param(err, -EBUSY, "pool-name",
                                       MSG(CREATION_POOL_INTERRUPTED,
                                           "the creation of pool '%s' was interrupted on another cluster "
                                           "(%s): repeat it there, or remove %s"),
                                       pool, fsid ? fsid : "?", path);
        r = undo_pool(a, json_get_string(note, "pool"), err);
        if (r >= 0)
                r = undo_pool(a, json_get_string(note, "data"), err);
        if (r < 0)
                return r;
        {
                /* Before creating a pool of the same name, make sure that this client forgets the old one. */
                CEPH_WATCH(&a->cluster.watch, CEPH_SHORT_MS,
                           ACTION_MSG(TO_WAIT_REMOVAL_POOL, "wait for the removal of pool '%s'"), pool);
                r = rados_wait_for_latest_osdmap(a->cluster.rados);
                if (r < 0)
                        return ceph_fail(&a->cluster, r, err,
                                         ACTION_MSG(TO_WAIT_REMOVAL_POOL, "wait for the removal of pool '%s'"), pool);
        }
        profile = json_get_string(note, "profile");
        if (profile)
                (void) ceph_mon(&a->cluster, NULL, NULL, "osd erasure-code-profile rm", "name", profile, NULL);
        undo_client(a, note);
        (void) unlink(path);
        return 0;
}
