/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Cleans up /etc/pve after a node has left. The node and the cluster begin with the same tree. Each side archives the
 * tree, and removes what belongs to the other side.
 */
#include "modules/separate/isolate/tree.h"

#include <errno.h>

#include "access/access.h"
#include "base/alloc.h"
#include "base/cluster-id.h"
#include "base/fault.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config-file.h"
#include "core/config/config.h"
#include "core/job/record.h"
#include "core/job/thread.h"
#include "core/record-kinds.h"
#include "modules/fencing/power.h"
#include "modules/members/conf.h"
#include "modules/members/files.h"
#include "modules/members/node-key.h"
#include "modules/members/record-kinds.h"
#include "modules/members/runtime.h"
#include "modules/separate/isolate/isolate.h"
#include "modules/separate/record-kinds.h"
#include "wire/json-literal.h"

#define DIR_BACKUP "/var/lib/storaged/backup"
#define FILE_ARCHIVE DIR_BACKUP "/tree.new"
#define FILE_SSH_KEYS "/etc/pve/priv/authorized_keys"
#define TIMEOUT_S 120

/*
 * The files that are removed from the departed node, in addition to storaged's records. They are useless without the
 * cluster, or harmful: with HA's files, HA would recover the other nodes' guests here.
 */
static const char *const cluster_only[] = {
        "/etc/corosync/qdevice/net/nssdb", "/etc/pve/cluster.cfg",      "/etc/pve/ha",
        "/etc/pve/replication.cfg",        "/etc/pve/priv/known_hosts", "/etc/pve/priv/ceph.client.admin.keyring",
        "/etc/pve/priv/ceph.mon.keyring",
};

int job_isolate_backup(Job *j, const char *node, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        AUTO(proc_result_deinit) ProcResult result = PROC_RESULT_INIT;
        AUTO(freep) char *path = member_path(c, FILE_ARCHIVE), *name = NULL, *members = NULL;
        const char *argv[] = { "tar",
                               "-czf",
                               path,
                               "--ignore-failed-read",
                               "--exclude=./.*",
                               "--exclude=priv", /* the archive must not keep the other side's secrets */
                               "--exclude=*.key",
                               "-C",
                               c->paths.cluster,
                               ".",
                               NULL };

        if (!path)
                return error_oom(err);
        name = xasprintf(DIR_BACKUP "/before-separating-%s.tar.gz", node);
        TRY(job_member_read(j, "/etc/pve/.members", &members, NULL, err)); /* proves that the tree is mounted */
        TRY(job_member_write(j, FILE_ARCHIVE, "", 0, 0600, NULL, err));    /* tar keeps the mode of an existing file */
        TRY(job_run(j, argv, TIMEOUT_S, &result, err));
        if (result.status > 1) /* status 1 only means that a file has changed meanwhile */
                return error_set(err, -EIO, MSG(CANNOT_ARCHIVE, "can't archive %s in %s: %s"), c->paths.cluster, path,
                                 result.last_error);
        TRY(job_run(j, (const char *[]) { "sync", path, NULL }, TIMEOUT_S, NULL, err));
        TRY(member_file_rename(c, FILE_ARCHIVE, name, err));
        job_log(j, "archived %s in %s%s on node '%s'", c->paths.cluster, c->paths.root, name, c->node);
        return 0;
}

static int remove_entry(Job *j, const char *dir, const char *name, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;

        if (!name[0] || strchr(name, '/') || str_eq(name, ".."))
                return error_set(err, -EINVAL, MSG(INVALID_NAME_IN, "invalid name '%s' in %s"), name, dir);
        path = xasprintf("%s/%s", dir, name);
        return job_member_remove_dir(j, path, err);
}

static int remove_all_but(Job *j, const char *dir, const StrList *kept, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        TRY(job_member_list(j, dir, &names, err));
        for (size_t i = 0; i < names.n; i++)
                if (!strlist_has(kept, names.items[i]))
                        TRY(remove_entry(j, dir, names.items[i], err));
        return 0;
}

/* Removes a node's key from root's SSH keys, which Proxmox VE's nodes share. The key has the comment root@NODE. */
static int drop_ssh_key(Job *j, const char *node, struct storaged_error *err)
{
        AUTO(strbuf_deinit) StrBuf kept = STRBUF_INIT;
        AUTO(freep) char *text = NULL, *comment = NULL;
        int r = job_member_read_optional(j, FILE_SSH_KEYS, &text, err);

        if (!text)
                return r;
        comment = xasprintf(" root@%s", node);
        for (char *rest = text; rest && *rest;) {
                const char *line = strsep(&rest, "\n");

                if (!str_ends_with(line, comment))
                        strbuf_addf(&kept, "%s\n", line);
        }
        return strbuf_error(&kept) < 0 ? error_oom(err)
                                       : job_member_write(j, FILE_SSH_KEYS, kept.data ?: "", kept.len, 0600, NULL, err);
}

static int drop_rights(Job *j, UserConfig *u, void *files, struct storaged_error *err)
{
        (void) j, (void) err;
        VEC_EACH (file, (StrList *) files) {
                char path[ACL_PATH_MAX];

                if (!str_ends_with(*file, ".conf"))
                        continue;
                (void) snprintf(path, sizeof(path), "/vms/%.*s", (int) (strlen(*file) - strlen(".conf")), *file);
                users_remove_acls(u, path, NULL, NULL);
                for (size_t i = 0; i < u->pools.n; i++)
                        (void) members_set(&((Pool *) u->pools.items[i])->guests, path + strlen("/vms/"), false);
        }
        return 0;
}

/* Removes the firewall rules and permissions of the node's guests, since this side will hand out their VMIDs again. */
static int forget_guests(Job *j, const char *node, const char *kind, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList files = STRLIST_INIT;
        AUTO(freep) char *dir = xasprintf("/etc/pve/nodes/%s/%s", node, kind);
        int r = job_member_list(j, dir, &files, err);

        VEC_EACH (file, &files) {
                char rules[32];

                (void) snprintf(rules, sizeof(rules), "%lu.fw", strtoul(*file, NULL, 10));
                if (r >= 0 && str_ends_with(*file, ".conf"))
                        r = remove_entry(j, "/etc/pve/firewall", rules, err);
        }
        return r < 0 || files.n == 0 ? r : job_edit_users(j, drop_rights, &files, err);
}

static int forget_node(Job *j, const char *node, struct storaged_error *err)
{
        TRY(drop_ssh_key(j, node, err));
        TRY(forget_guests(j, node, "qemu-server", err));
        TRY(forget_guests(j, node, "lxc", err));
        TRY(job_member_remove_records(j, &https_fingerprint_record_kind, node, err));
        return remove_entry(j, "/etc/pve/nodes", node, err);
}

typedef struct Listing {
        const RecordKind *kind;
        StrList *names;
} Listing;

static int list_names(Core *c, void *listing, struct storaged_error *err)
{
        const Listing *l = listing;

        return record_list_names(&c->paths, l->kind, l->names, err);
}

/* Removes a storage's records, which would otherwise apply to a new storage with that name. */
static int drop_records_of(Job *j, const RecordKind *kind, const char *storage, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        if (!(kind->flags & RECORD_BY_VOLUME))
                return job_member_remove_records(j, kind, storage, err);
        TRY(job_in_io_thread(j, list_names, &(Listing) { kind, &names }, err));
        VEC_EACH (name, &names)
                if (str_skip(str_skip(*name, storage) ?: "", "%3A"))
                        TRY(job_member_remove_records(j, kind, *name, err));
        return 0;
}

/*
 * Returns true if the storage leaves the cluster with the node, because it is restricted to that node. Any other shared
 * storage stays.
 */
static bool leaves_with(const StorageConfig *s, const char *node)
{
        return s->nodes.n == 1 && strlist_has(&s->nodes, node);
}

static int drop_records(Job *j, const char *node, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        const Core *c = job_get_core(j);
        TRY(job_read_config(j, err));
        for (size_t i = 0; i < c->config->n_storages; i++) {
                const StorageConfig *s = c->config->storages[i];
                AUTO(freep) char *name = NULL;

                if (!s->is_shared || leaves_with(s, node) == str_eq(node, c->node))
                        continue;
                if (record_name(s->id, &name) < 0)
                        return error_oom(err);
                strlist_append(&names, name);
        }
        RECORD_KIND_EACH (kind)
                if (kind->leave == LEAVE_WITH_STORAGE)
                        VEC_EACH (name, &names)
                                TRY(drop_records_of(j, kind, *name, err));
        return 0;
}

/* --- removing the cluster's files from the node that has left */

/*
 * Checks that this node has left the cluster, and also asks clusterfs directly. If the node were still connected, the
 * following cleanup would destroy the cluster's /etc/pve.
 */
static int check_alone(Job *j, void *unused, struct storaged_error *err)
{
        AUTO(freep) char *text = NULL;
        AUTO_JSON *members = NULL;
        Core *c = job_get_core(j);
        size_t len = 0;
        int r = job_member_read(j, "/etc/pve/.members", &text, &len, err);

        (void) unused;
        membership_refresh(c->members);
        if (r < 0)
                return r;
        if (membership_is_cluster(c->members) || json_parse(text, len, &members) < 0 || json_get(members, "cluster"))
                return error_set(err, -EBUSY,
                                 MSG(NODE_STILL_CONFIGURED_CLUSTER,
                                     "node '%s' is still configured for a cluster: see the log of clusterfs"),
                                 c->node);
        return r;
}

/* Whether the file is the keyring of a Ceph user that none of the node's own storages has. */
static bool is_foreign_keyring(const Config *config, const char *node, const char *file)
{
        const char *rest = str_skip(file, "ceph.client.");

        if (!rest || !str_ends_with(rest, ".keyring"))
                return false;
        for (size_t i = 0; i < config->n_storages; i++) {
                const StorageConfig *s = config->storages[i];
                const char *user = storage_config_get(s, "username");

                if (user && leaves_with(s, node) && str_eq(str_skip(rest, user), ".keyring"))
                        return false;
        }
        return true;
}

/* Removes the keyrings of the cluster's Ceph users, which outlast the removal of a storage (core/config/pve-ceph.c). */
static int drop_ceph_keyrings(Job *j, const char *node, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList files = STRLIST_INIT;

        TRY(job_read_config(j, err));
        TRY(job_member_list(j, "/etc/pve/priv", &files, err));
        VEC_EACH (file, &files)
                if (is_foreign_keyring(job_get_core(j)->config, node, *file))
                        TRY(remove_entry(j, "/etc/pve/priv", *file, err));
        return 0;
}

static int drop_cluster(Job *j, const char *node, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT, own_locks = STRLIST_INIT;
        const Core *c = job_get_core(j);
        /*
         * First remove the corosync.conf that was saved for rejoining, so that the node can't rejoin with a partly
         * deleted /etc/pve.
         */
        TRY(job_member_remove_records(j, &local_isolation_record_kind, NULL, err));
        RECORD_KIND_EACH (kind)
                if (kind->leave == LEAVE_DROPPED || kind->leave == LEAVE_WITH_NODE)
                        TRY(job_member_remove_records(j, kind, NULL, err));
        for (size_t i = 0; i < ELEMENTSOF(cluster_only); i++)
                TRY(job_member_remove_dir(j, cluster_only[i], err));
        TRY(remove_all_but(j, "/var/lib/corosync", &STRLIST_INIT, err));
        TRY(record_list_names(&c->paths, &own_lock_record_kind, &own_locks, err));
        TRY(remove_all_but(j, "/etc/pve/priv/lock", &own_locks, err));
        TRY(job_member_list(j, "/etc/pve/nodes", &nodes, err));
        VEC_EACH (other, &nodes)
                if (!str_eq(*other, node))
                        TRY(forget_node(j, *other, err));
        (void) fault_point("isolate.node-cleaned");
        return 0;
}

static int renew_identity(Job *j, struct storaged_error *err)
{
        char line[CLUSTER_ID_LINE_MAX];
        ClusterId id;
        int r = cluster_id_make(&id);

        if (r < 0)
                return error_set(err, r, MSG(CANNOT_CREATE_IDENTITY, "can't create an identity: %s"), strerror(-r));
        id.is_confirmed = true;
        (void) cluster_id_format(&id, line);
        r = job_record_write_text(j, &cluster_id_record_kind, NULL, line, NULL, err);
        (void) fault_point("isolate.identity");
        if (r < 0)
                return r;
        TRY(job_ticket_key_revoke(j, err));
        TRY(job_authority_renew(j, err));
        return job_node_key_renew(j, err);
}

int job_isolate_clean_node(Job *j, const char *node, struct storaged_error *err)
{
        TRY(job_retry(j, TIMEOUT_S, check_alone, NULL, err));
        TRY(drop_cluster(j, node, err));
        TRY(drop_ceph_keyrings(j, node, err));
        TRY(drop_records(j, node, err));
        return renew_identity(j, err);
}

/* --- removing the departed node's files from the cluster */

static int drop_fence_device(Job *j, const char *node, struct storaged_error *err)
{
        AUTO_JSON *no_pairs = json_empty_object();
        int r = job_power_edit(j, &(DeviceEdit) { DEVICE_REMOVE, node, no_pairs }, err);

        return r == -ENOENT ? 0 : r;
}

static int drop_published(Job *j, const RecordKind *kind, const char *node, struct storaged_error *err)
{
        AUTO(record_list_deinit) RecordList records = { 0 };
        int r = kind->leave == LEAVE_WITH_NODE ? job_record_list(j, kind, &records, err) : 0;

        VEC_EACH (record, &records) {
                /* A guest that has failed over has a new owner before that publishes it. */
                const char *owner = json_get_string(record->data, "owner");

                if (!owner)
                        owner = json_get_string(record->data, "node");
                if (r >= 0 && str_eq(owner ?: record->name, node))
                        r = job_record_remove(j, kind, record->name, NULL, err);
        }
        return r;
}

int job_isolate_clean_cluster(Job *j, const char *node, struct storaged_error *err)
{
        AUTO_JSON *conf = NULL;
        TRY(job_conf_read(j, &conf, err));
        if (coroconf_find_node(conf, node))
                return error_set(
                        err, -EBUSY,
                        MSG(NODE_MEMBER_CLUSTER, "node '%s' is a member of the cluster: its files are not removed"),
                        node);
        TRY(drop_records(j, node, err));
        TRY(drop_fence_device(j, node, err));
        TRY(forget_node(j, node, err));
        RECORD_KIND_EACH (kind)
                TRY(drop_published(j, kind, node, err));
        (void) fault_point("isolate.cluster-cleaned");
        return job_member_remove_records(j, &isolation_record_kind, node, err);
}
