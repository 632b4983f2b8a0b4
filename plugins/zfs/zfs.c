/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Storage type zfs: volumes of a ZFS server, each a LUN of its LIO target. Commands go over SSH (server.c), and data
 * over iSCSI sessions as for the type iscsi (paths.c). The operation `status` does not contact the server; it uses the
 * results that a background process has recorded.
 */
#include <inttypes.h>

#include "base/alloc.h"
#include "base/clock.h"
#include "base/try.h"
#include "common-san/attempt.h"
#include "common-san/dirs.h"
#include "common-san/store.h"
#include "common-zfs/operations.h"
#include "common/text.h"
#include "zfs/disk.h"
#include "zfs/node.h"
#include "zfs/paths.h"

#define POLL_USEC (10 * USEC_PER_SEC)
#define SPACE_FILE(s) ZFS_WORD("%s/space", (s)->target->run_dir)

static const Portal poll_key = { .text = "server" };

/* --- starting and stopping the plugin for a storage */

static int read_properties(Server *s, STORAGED_ERR)
{
        const Target *t = s->target;
        const char *group = target_get(t, "lio_tpg") ?: "";

        s->base = target_get(t, "zfs-base-path") ?: "/dev/zvol";
        /*
         * Start even if the server's iSCSI provider is unsupported, and report that later, because a worker that can't
         * start would count as crashed.
         */
        if (server_check_provider(s, NULL) < 0)
                return 0;
        if (sscanf(group, "tpg%5u", &s->group) != 1 || !str_eq(group, ZFS_WORD("tpg%u", s->group)))
                return error_set_param(err, -EINVAL, "lio_tpg",
                                       MSG(SET_LIO_TPG_TARGET_PORTAL_GROUP,
                                           "set 'lio_tpg' to the target's portal group, such as tpg1"));
        if (!t->name || !zfs_name_is_valid(t->name, ""))
                return error_set_param(err, -EINVAL, "target", "invalid %s '%s'", "target", t->name ?: "");
        if (s->base[0] != '/' || !zfs_name_is_valid(s->base + 1, "/"))
                return error_set_param(err, -EINVAL, "zfs-base-path", "invalid %s '%s'", "zfs-base-path", s->base);
        if (t->portals.n == 0 || portal_parse(t->portals.items[0], san_transport.port, &s->portal) < 0)
                return error_set_param(err, -EINVAL, "portal", "invalid %s '%s'", "portal", "");
        return 0;
}

static void stop(void *self)
{
        Server *s = self;

        target_freep(&s->target);
        free(s);
}

DEFINE_CLEANUP(void *, stop)

static int start(const struct storaged_host *host, const struct storaged_config *config, void **ret_self, STORAGED_ERR)
{
        AUTO(stopp) void *self = xcalloc(1, sizeof(Server));
        Server *s = self;

        TRY(zfs_init(&s->zfs, host, &disk_access, config, err));
        TRY(target_new(host, &san_transport, config, &s->target, err));
        TRY(read_properties(s, err));
        s->target->lun_owner = s;
        (void) snprintf(s->zfs.device_dir, sizeof(s->zfs.device_dir), "%s", s->target->link_dir);
        *ret_self = TAKE(self);
        return 0;
}

static int check_config(const struct storaged_host *host, const struct storaged_config *config, STORAGED_ERR)
{
        AUTO(stopp) void *self = NULL;
        int r = TRY(start(host, config, &self, err));

        return storaged_config_get_bool(config, "disable") ? r : server_check_provider(self, err);
}

/* --- activating the storage and reporting its status */

static int record_space(Server *s, struct storaged_status *ret, STORAGED_ERR)
{
        TRY(zfs_need_active(&s->zfs, ret, err));
        if (dirs_make(s->target->run_dir, 0700) == 0) /* after a failure, the next poll writes the file */
                (void) text_write(SPACE_FILE(s), ZFS_WORD("%" PRIu64 " %" PRIu64, ret->avail_bytes, ret->used_bytes));
        return 0;
}

/*
 * Polls the server in the background. Returns -ENODEV if the storage can't be used. Any other error means a problem
 * that does not affect running guests.
 */
static int poll_server(const Target *t, const Portal *key, STORAGED_ERR)
{
        struct storaged_status pool = { 0 };
        Server *s = t->lun_owner;

        (void) key;
        *s->target = *t; /* `t` has the descriptors that are valid in this process */
        TRY(record_space(s, &pool, err));
        TRY(paths_reconcile(s, err));
        zfs_check_devices(&s->zfs, &pool);
        return pool.reason[0] ? error_set(err, -EIO, "%s", pool.reason) : 0;
}

static int status(void *self, struct storaged_status *ret, STORAGED_ERR)
{
        AUTO(freep) char *space = NULL;
        const Server *s = self;
        Attempt last;

        TRY(server_check_provider(s, err));
        TRY(reconcile_status(s->target, ret, err));
        attempt_read(s->target, &poll_key, &last);
        if (now_usec() >= last.end_usec + POLL_USEC)
                TRY(attempt_begin(s->target, &poll_key, poll_server, err));
        (void) text_read(SPACE_FILE(s), LINE_MAX, &space);
        if (space && sscanf(space, "%" SCNu64 " %" SCNu64, &ret->avail_bytes, &ret->used_bytes) == 2)
                ret->total_bytes = ret->avail_bytes + ret->used_bytes;
        if (last.code < 0)
                (void) snprintf(ret->reason, sizeof(ret->reason), "%.255s", last.cause);
        ret->is_active = last.code != -ENODEV && last.code != -EKEYREJECTED;
        return 0;
}

static int activate_storage(void *self, STORAGED_ERR)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO(table_deinit) Table table = { 0 };
        Server *s = self;
        int r = server_read_table(s, &table, err);

        if (r == 0)
                r = record_space(s, &(struct storaged_status) { 0 }, err);
        /* A storage that has been in use here is activated even without SSH, so that its guests can stop. */
        if (r == -EHOSTUNREACH && access(s->target->link_dir, F_OK) == 0)
                return reconcile_activate(s->target, err);
        if (r < 0)
                return r;
        TRY(reconcile_activate(s->target, err));
        TRY(node_configure_multipath(self, true, err));
        if (disk_make_synchronous(&s->zfs, s->zfs.dataset, &why) < 0) /* the guests must still start */
                s->zfs.host->log(s->zfs.host->handle, STORAGED_LOG_WARNING, "%s", why.text);
        return zfs_sweep(self, err);
}

static int deactivate_storage(void *self, STORAGED_ERR)
{
        TRY(reconcile_deactivate(((Server *) self)->target, err));
        return node_configure_multipath(self, false, err);
}

/* Identifies the storage by its iSCSI target, because a node that can log in there reaches all its disks. */
static int identify(void *self, const struct storaged_identify_spec *spec, struct storaged_identity *ret, STORAGED_ERR)
{
        return discovery_identify(((Server *) self)->target, spec, ret, err);
}

static int try_storage(void *self, const struct storaged_identify_spec *spec, struct storaged_trial *ret,
                       struct storaged_identity *ret_identity, STORAGED_ERR)
{
        AUTO(table_deinit) Table table = { 0 };

        if (spec->mark == STORAGED_MARK_NONE) {
                TRY(server_read_table(self, &table, err));
                TRY(zfs_try(self, ret, err));
        }
        return identify(self, spec, ret_identity, err);
}

/* --- the properties and operations that the plugin declares */

#define FIXED (STORAGED_PROPERTY_REQUIRED | STORAGED_PROPERTY_FIXED)

static const struct storaged_property properties[] = {
        { .name = "blocksize", .flags = FIXED },
        { .name = "iscsiprovider", .flags = FIXED },
        { .name = "pool", .flags = FIXED },
        { .name = "portal", .flags = FIXED },
        { .name = "target", .flags = FIXED },
        SAN_STORE_PROPERTIES,
        { .name = "comstar_hg" },
        { .name = "comstar_tg" },
        { .name = "lio_tpg" },
        { .name = "nowritecache" },
        { .name = "sparse" },
        { .name = "zfs-base-path" },
        { 0 },
};

static const struct storaged_feature_row features[] = {
        ZFS_FEATURES("raw", "raw+size", NULL),
        ZFS_TEMPLATE_FEATURES("raw", "raw+size", NULL),
        { 0 },
};

static const struct storaged_field form[] = {
        { .property = "portal" },
        { .property = "target", .scan = "iscsi", .column = "target", .params = "portal=portal" },
        { .property = "iscsiprovider" },
        { .property = "lio_tpg" },
        { .property = "pool" },
        { .property = "blocksize" },
        { .property = "storage" },
        { .property = "sparse" },
        { .property = "nodes" },
        { 0 },
};

static const struct storaged_traits traits = {
        .size = sizeof(traits),
        /* Written zeroes take space, unless the dataset compresses them. */
        .flags = STORAGED_TRAIT_HOST_STREAMS | STORAGED_TRAIT_ZEROES_ALLOCATE | STORAGED_TRAIT_EXPORT_SNAPSHOTS,
        .location = "/dev/storaged/iscsi/{storage}",
        .qemu_location = "iscsi:{target}",
        .source = "pool portal",
        .revoke_remedy =
                MSG(REMOVE_NODE_INITIATOR_NAME_TARGET,
                    "remove that node's initiator name from the target, and replace the SSH key on the server"),
        .health_remedy =
                MSG(CHECK_NETWORK_SSH_ZPOOL_STATUS, "check the network, and SSH and `zpool status` on the server; to "
                                                    "do without a portal, name the others in 'portals'"),
};

static struct storaged_plugin zfs_plugin = {
        .name = "zfs",
        .version = "1",
        .summary = "Volumes of a ZFS server, reached over iSCSI",
        .flags = STORAGED_PLUGIN_PROBED,
        .sharing = STORAGED_SHARED_ALWAYS,
        .contents = STORAGED_CONTENT_IMAGES,
        .default_contents = STORAGED_CONTENT_IMAGES,
        .formats = STORAGED_FORMAT_RAW,
        .properties = properties,
        .features = features,
        .form = form,
        .traits = &traits,
        .actions = san_store_actions,
        .capabilities = "CAP_DAC_OVERRIDE CAP_SYS_ADMIN CAP_SYS_MODULE CAP_SYS_PTRACE",

        .check_config = check_config,
        .act = san_store_act,
        .start = start,
        .stop = stop,
        .try_storage = try_storage,
        .identify = identify,
        .activate_storage = activate_storage,
        .deactivate_storage = deactivate_storage,
        .status = status,
        .health = zfs_health,
        .path = zfs_path,
        .resize = disk_resize,
        .activate_volume = disk_activate,
        .deactivate_volume = disk_deactivate,
        .export_stream = zfs_export,
        .import_stream = zfs_import,
        ZFS_MEMBERS,
};

STORAGED_REGISTER(zfs_plugin)
