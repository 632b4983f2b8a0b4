/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The table of all kinds of record. A new kind needs a row here and one under "State" in
 * docs/internals/architecture.md. Unless its row says otherwise, it is in the cluster directory, is JSON, and is never
 * restored.
 */
#include "core/job/record.h"

#include "core/job/work.h"

#define OURS "priv/storaged/"
#define WORK(name, fn) .work = (name), .describe = (fn)
#define FATE(on_leave, on_join) .leave = LEAVE_##on_leave, .join = JOIN_##on_join
#define KEYS(...) ((const char *const[]) { __VA_ARGS__, NULL })

static bool has_object(json_object *o, const char *key)
{
        return json_object_is_type(json_get(o, key), json_type_object);
}

static bool is_move(json_object *journal)
{
        JSON_EACH (disk, json_get(journal, "disks"))
                if (!json_get_string(disk, "from") || !json_get_string(disk, "id"))
                        return false;
        return json_count_rows(json_get(journal, "disks")) > 0;
}

static bool is_drain(json_object *record)
{
        return json_count_rows(json_get(record, "to")) > 0;
}

static bool is_setup(json_object *journal)
{
        return has_object(journal, "properties");
}

static bool is_settings_copy(json_object *copy)
{
        if (!has_object(copy, "settings"))
                return false;
        json_object_object_foreach (json_get(copy, "settings"), key, value)
                if (!*key || !json_object_is_type(value, json_type_string))
                        return false;
        return true;
}

static bool is_fenced(json_object *file)
{
        if (!has_object(file, "nodes"))
                return false;
        json_object_object_foreach (json_get(file, "nodes"), node, entry) {
                if (!*node || !json_get_string(entry, "state") || !has_object(entry, "storages"))
                        return false;
                json_object_object_foreach (json_get(entry, "storages"), id, row)
                        if (!*id || !json_get_string(row, "proof"))
                                return false;
        }
        return true;
}

/* What the kinds in the cluster directory share with their counterparts on the node. */
#define LEASE                                                      \
        .flags = RECORD_NEWLINE | RECORD_NESTED | RECORD_ANY_NAME, \
        .remedy = "make sure that no node uses the volume, then remove it"
#define MARK                                                                                                   \
        .flags = RECORD_NEWLINE | RECORD_BY_VOLUME, .required = KEYS("volume", "state", "from", "node", "id"), \
        .damage = "the mark {path} is damaged", .remedy = "remove it if its volume is the live copy"
#define SEPARATION                                                        \
        .version = 1, .required = KEYS("node", "storage"),                \
        .damage = "the journal {path} is damaged, or of a newer release", \
        .remedy = "restore it from the other side's copy"

/* Its one writer replaces it if it is damaged. */
#define HA_NOTE .flags = (RECORD_NEWLINE | RECORD_DISPOSABLE | RECORD_HAS_MESSAGES)

const RecordKind record_kinds[RECORD_KIND_MAX] = {
        /* --- volumes and storages */
        [RECORD_LEASE] = { .path = OURS "leases/*", FATE(WITH_STORAGE, REPLACED), LEASE },
        [RECORD_LOCAL_LEASE] = { .place = RECORD_ON_NODE, .path = "leases/*", FATE(WITH_STORAGE, KEPT), LEASE },
        [RECORD_TICKET] = { .path = OURS "tickets/*",
                            FATE(DROPPED, REPLACED),
                            .flags = RECORD_NEWLINE | RECORD_BY_VOLUME | RECORD_ANY_NAME,
                            .remedy = "make sure that only one node uses the volume, then remove it",
                            WORK("migration", work_of_ticket) },
        [RECORD_SHARED_DISK] = { .path = OURS "shared-disks/*.json",
                                 FATE(WITH_STORAGE, REPLACED),
                                 .flags = RECORD_NEWLINE | RECORD_BY_VOLUME,
                                 .restore = RESTORE_WITH_STORAGE,
                                 .remedy = "share the volume again; it still counts as a shared disk" },
        [RECORD_DOUBLE_USE] = { .path = OURS "double-use/*.json",
                                FATE(KEPT, REPLACED),
                                .flags = RECORD_NEWLINE | RECORD_DISPOSABLE,
                                .version = 1 },
        [RECORD_HOLD] = { .path = OURS "holds/*.json",
                          FATE(DROPPED, REPLACED),
                          .flags = RECORD_NEWLINE | RECORD_DISPOSABLE,
                          .required = KEYS("volume", "node", "kind", "operation") },
        [RECORD_TWINS] = { .path = OURS "twins.json",
                           FATE(KEPT, REPLACED),
                           .flags = RECORD_NEWLINE | RECORD_DISPOSABLE },
        [RECORD_MANAGED] = { .path = OURS "managed/*",
                             FATE(WITH_STORAGE, REPLACED),
                             .flags = RECORD_OPAQUE | RECORD_ANY_NAME,
                             .restore = RESTORE_WITH_STORAGE },
        [RECORD_PVE_SETTINGS] = { .path = OURS "settings/*",
                                  FATE(WITH_STORAGE, REPLACED),
                                  .flags = RECORD_NEWLINE | RECORD_DISPOSABLE,
                                  .required = KEYS("type"),
                                  .is_valid = is_settings_copy },
        [RECORD_LOAN] = { .place = RECORD_ON_NODE,
                          .path = "loans/*.json",
                          FATE(WITH_STORAGE, KEPT),
                          .flags = RECORD_NEWLINE | RECORD_BY_VOLUME | RECORD_DISPOSABLE,
                          .required = KEYS("volume") },
        [RECORD_SAVED_GUEST] = { .place = RECORD_ON_NODE,
                                 .path = "saved/*.json",
                                 FATE(KEPT, KEPT),
                                 .remedy = "remove it, and boot the guest with `virsh start --force-boot`" },
        [RECORD_HOOK_EVENT] = { .place = RECORD_ON_NODE,
                                .path = "hook-events/*.json",
                                FATE(KEPT, KEPT),
                                .flags = RECORD_DISPOSABLE },
        [RECORD_STORED_DEFINITION] = { .place = RECORD_IN_RUN,
                                       .path = "stored-definitions/*.json",
                                       FATE(KEPT, KEPT),
                                       .flags = RECORD_DISPOSABLE },
        [RECORD_UNLEASED_GUESTS] = { .place = RECORD_ON_NODE,
                                     .path = "unleased-guests.json",
                                     FATE(KEPT, KEPT),
                                     .flags = RECORD_DISPOSABLE },
        [RECORD_OLD_FILE] = { .place = RECORD_ON_NODE,
                              .path = "old-files/*.json",
                              FATE(KEPT, KEPT),
                              .flags = RECORD_DISPOSABLE },
        [RECORD_OLD_SHARED_FILE] = { .path = OURS "old-files/*.json",
                                     FATE(DROPPED, REPLACED),
                                     .flags = RECORD_DISPOSABLE },
        [RECORD_MIGRATION] = { .place = RECORD_ON_NODE,
                               .path = "migrations/*.json",
                               FATE(KEPT, KEPT),
                               .flags = RECORD_NEWLINE,
                               .version = 1,
                               .name_key = "id",
                               .required = KEYS("guest", "uuid", "state", "source", "target"),
                               .remedy = "make sure that only one node has its guest, then remove it",
                               WORK("guest-migration", work_of_migration) },
        [RECORD_EXPORT] = { .place = RECORD_IN_RUN,
                            .path = "guest-exports/*",
                            FATE(KEPT, KEPT),
                            .flags = RECORD_OPAQUE },
        [RECORD_AUTOSTART] = { .place = RECORD_IN_RUN,
                               .path = "autostart.json",
                               FATE(KEPT, KEPT),
                               .flags = RECORD_DISPOSABLE },
        [RECORD_DEFINITIONS] = { .path = OURS "definitions/*.json",
                                 FATE(WITH_NODE, REPLACED),
                                 .flags = RECORD_NEWLINE | RECORD_DISPOSABLE,
                                 .version = 1 },
        [RECORD_DOMAIN] = { .path = OURS "domains/*.json",
                            FATE(WITH_NODE, REPLACED),
                            .flags = RECORD_NEWLINE | RECORD_DISPOSABLE,
                            .version = 1,
                            .required = KEYS("node", "name", "xml") },
        [RECORD_SUPERSEDED] = { .path = OURS "superseded/*.json",
                                FATE(WITH_NODE, REPLACED),
                                .flags = RECORD_DISPOSABLE,
                                .required = KEYS("node", "name", "uuid", "to") },
        [RECORD_RUNNING] = { .path = OURS "running/*.json",
                             FATE(WITH_NODE, REPLACED),
                             .flags = RECORD_NEWLINE | RECORD_DISPOSABLE,
                             .version = 1 },
        [RECORD_REMOVAL] = { .place = RECORD_ON_NODE,
                             .path = "removals/*.json",
                             FATE(WITH_STORAGE, KEPT),
                             .flags = RECORD_NEWLINE | RECORD_BY_VOLUME | RECORD_DISPOSABLE,
                             .required = KEYS("volume", "snapshot"),
                             WORK("snapshot", work_of_removal) },
        [RECORD_RENAME] = { .place = RECORD_ON_NODE,
                            .path = "renames/*.json",
                            FATE(WITH_STORAGE, KEPT),
                            .flags = RECORD_NEWLINE | RECORD_BY_VOLUME | RECORD_DISPOSABLE,
                            .required = KEYS("volid") },
        [RECORD_SNAPSHOT] = { .place = RECORD_ON_NODE,
                              .path = "snapshots/*.json",
                              FATE(KEPT, KEPT),
                              .flags = RECORD_NEWLINE,
                              .version = 1,
                              .required = KEYS("guest", "state", "snapshot"),
                              .remedy = "stop its guest without resuming it, then remove it",
                              WORK("snapshot", work_of_migration) },
        [RECORD_MOVE] = { .place = RECORD_ON_NODE,
                          .path = "moves/*.json",
                          FATE(KEPT, KEPT),
                          .flags = RECORD_NEWLINE | RECORD_HAS_MESSAGES,
                          .version = 1,
                          .required = KEYS("id", "state"),
                          .is_valid = is_move,
                          .remedy = "its volumes stay marked, see `pvesm move list`",
                          WORK("move", work_of_move) },
        [RECORD_MARK] = { .path = OURS "marks/*.json", FATE(WITH_STORAGE, REPLACED), MARK, WORK("move", work_of_mark) },
        [RECORD_LOCAL_MARK] = { .place = RECORD_ON_NODE,
                                .path = "marks/*.json",
                                FATE(WITH_STORAGE, KEPT),
                                MARK,
                                WORK("move", work_of_mark) },
        [RECORD_DRAIN] = { .path = OURS "drains/*.json",
                           FATE(DROPPED, REPLACED),
                           .flags = RECORD_NEWLINE | RECORD_HAS_MESSAGES,
                           .version = 1,
                           .name_key = "storage",
                           .required = KEYS("user", "node", "upid", "state"),
                           .is_valid = is_drain,
                           .damage = "storage '{name}': the record of its drain is damaged",
                           .remedy = "run 'pvesm undrain {name}' and drain it again",
                           WORK("drain", work_of_drain) },
        [RECORD_CHANGE] = { .path = OURS "changes/*",
                            FATE(WITH_STORAGE, REPLACED),
                            .flags = RECORD_DISPOSABLE | RECORD_ANY_NAME,
                            .restore = RESTORE_WITH_STORAGE },
        [RECORD_POLICY] = { .path = OURS "resume.json",
                            FATE(KEPT, REPLACED),
                            .flags = RECORD_NEWLINE,
                            .restore = RESTORE_ALWAYS,
                            .damage = "can't read {path}: it is damaged",
                            .remedy = "remove it, then set the policy again",
                            .lock = "storaged-resume" },

        /* --- LUNs, volume groups and pools */
        [RECORD_SETUP] = { .path = OURS "setups/*.json",
                           FATE(DROPPED, REPLACED),
                           .flags = RECORD_HAS_MESSAGES,
                           .name_key = "storage",
                           .required = KEYS("wwid", "vgname", "step"),
                           .is_valid = is_setup,
                           .damage = "storage '{name}': the journal of its setup is damaged",
                           .remedy = "remove {path}",
                           WORK("setup", work_of_setup) },
        [RECORD_LUN_REMOVAL] = { .path = OURS "luns/*",
                                 FATE(DROPPED, REPLACED),
                                 .flags = RECORD_HAS_MESSAGES,
                                 .name_key = "wwid",
                                 .required = KEYS("step"),
                                 .damage = "can't read the journal of LUN {name} (it is damaged)",
                                 .remedy = "see {path}, remove it, and remove the LUN again",
                                 WORK("lun-removal", work_of_lun_removal) },
        [RECORD_HOST_IDS] = { .path = OURS "host-ids",
                              FATE(KEPT, REPLACED),
                              .flags = RECORD_NEWLINE,
                              .restore = RESTORE_MISSING,
                              .remedy = "write it again with each node's host_id of lvmlocal.conf: {\"n1\":1}",
                              .lock = "storaged-vgs" },
        [RECORD_VG] = { .path = OURS "vgs/*.json",
                        FATE(WITH_STORAGE, REPLACED),
                        .flags = RECORD_OPAQUE,
                        .restore = RESTORE_WITH_STORAGE },
        [RECORD_LOCAL_VG] = { .place = RECORD_ON_NODE, .path = "vgs/*.json", FATE(KEPT, KEPT), .flags = RECORD_OPAQUE },
        [RECORD_FORMER_VG] = { .place = RECORD_ON_NODE,
                               .path = "former-vgs/*.json",
                               FATE(KEPT, KEPT),
                               .flags = RECORD_OPAQUE },
        [RECORD_VG_WRITER] = { .path = OURS "vg-writers/*",
                               FATE(DROPPED, REPLACED),
                               .flags = RECORD_OPAQUE | RECORD_ANY_NAME },
        [RECORD_LOCAL_VG_WRITER] = { .place = RECORD_IN_RUN,
                                     .path = "vg-writers/*",
                                     FATE(KEPT, KEPT),
                                     .flags = RECORD_OPAQUE | RECORD_ANY_NAME },
        [RECORD_MULTIPATH_APPLIED] = { .place = RECORD_ON_NODE,
                                       .path = "multipath-applied",
                                       FATE(KEPT, KEPT),
                                       .flags = RECORD_OPAQUE },
        [RECORD_MULTIPATH_WWIDS] = { .place = RECORD_ON_NODE,
                                     .path = "multipath-wwids",
                                     FATE(KEPT, KEPT),
                                     .flags = RECORD_OPAQUE },
        [RECORD_LVM_DEVICES] = { .place = RECORD_ON_NODE,
                                 .path = "lvm-devices",
                                 FATE(KEPT, KEPT),
                                 .flags = RECORD_OPAQUE },
        [RECORD_NEW_POOL] = { .path = "priv/ceph/*.creating",
                              FATE(KEPT, REPLACED),
                              .flags = RECORD_OPAQUE,
                              WORK("pool-creation", work_of_new_pool) },

        /* --- separations and fencing */
        [RECORD_SEPARATION] = { .path = OURS "separate/*.json",
                                FATE(DROPPED, REPLACED),
                                .flags = RECORD_HAS_MESSAGES,
                                .patience_s = 60, /* it changes the votes itself */
                                SEPARATION,
                                WORK("separation", work_of_separation) },
        [RECORD_SEPARATION_COPY] = { .place = RECORD_ON_NODE,
                                     .path = "separate.json",
                                     FATE(KEPT, DROPPED),
                                     .flags = RECORD_HAS_MESSAGES,
                                     SEPARATION,
                                     WORK("separation", work_of_separation) },
        [RECORD_ISOLATION] = { .path = OURS "isolate/*",
                               FATE(DROPPED, REPLACED),
                               .flags = RECORD_OPAQUE | RECORD_NESTED },
        [RECORD_LOCAL_ISOLATION] = { .place = RECORD_ON_NODE,
                                     .path = "isolate/*",
                                     FATE(DROPPED, DROPPED),
                                     .flags = RECORD_OPAQUE },
        [RECORD_ARCHIVE] = { .place = RECORD_ON_NODE,
                             .path = "backup/*.tar.gz",
                             FATE(KEPT, KEPT),
                             .flags = RECORD_OPAQUE },
        [RECORD_FENCED] = { .path = OURS "fencing/state.json",
                            FATE(DROPPED, REPLACED),
                            .flags = RECORD_NEWLINE | RECORD_HAS_MESSAGES,
                            .version = 1,
                            .is_valid = is_fenced,
                            .damage = "{path} is damaged or from a newer release",
                            .remedy = "restore it, or remove it and fence the nodes again",
                            WORK("fence", work_of_fences) },
        [RECORD_FENCE_NODE] = { .path = OURS "fencing/node-*.json",
                                FATE(DROPPED, REPLACED),
                                .flags = RECORD_NEWLINE | RECORD_DISPOSABLE },
        [RECORD_BLOCKLIST] = { .path = OURS "blocklist/*.json", FATE(DROPPED, REPLACED), .flags = RECORD_OPAQUE },
        [RECORD_RESERVATION_KEY] = { .place = RECORD_IN_RUN,
                                     .path = "reservation-key",
                                     FATE(KEPT, KEPT),
                                     .flags = RECORD_OPAQUE },
        [RECORD_FENCE_DEVICES] = { .path = OURS "fence-devices.cfg",
                                   FATE(DROPPED, REPLACED),
                                   .flags = RECORD_OPAQUE,
                                   .restore = RESTORE_NAMED, /* an old address may be another machine's now */
                                   .lock = "storaged-fence-devices" },
        [RECORD_DEVICE_FAILURES] = { .place = RECORD_IN_RUN,
                                     .path = "fence-devices.json",
                                     FATE(DROPPED, DROPPED),
                                     .flags = RECORD_DISPOSABLE },

        /* --- high availability */
        [RECORD_HA_GUEST] = { .path = OURS "ha/guests/*.json",
                              FATE(DROPPED, REPLACED),
                              .flags = RECORD_NEWLINE,
                              .version = 1,
                              .remedy = "remove it, and HA looks for the guest again" },
        [RECORD_HA_DEFINITION] = { .path = OURS "ha/guests/*.xml", FATE(DROPPED, REPLACED), .flags = RECORD_OPAQUE },
        [RECORD_HA_PROFILE] = { .path = OURS "ha/profiles/*.json", FATE(DROPPED, REPLACED), HA_NOTE },
        [RECORD_HA_NODE] = { .path = OURS "ha/nodes/*.json",
                             FATE(DROPPED, REPLACED),
                             .flags = RECORD_NEWLINE,
                             .version = 1,
                             .remedy = "power node '{name}' off, then remove it" },
        [RECORD_HA_REPORT] = { .path = OURS "ha/reports/*.json", FATE(DROPPED, REPLACED), HA_NOTE },
        [RECORD_HA_BEAT] = { .path = OURS "ha/beats/*.json", FATE(DROPPED, REPLACED), HA_NOTE },
        [RECORD_HA_MODE] = { .path = OURS "ha/mode.json",
                             FATE(DROPPED, REPLACED),
                             .flags = RECORD_NEWLINE,
                             .version = 1,
                             .remedy = "remove it, which arms HA" },

        /* --- members and their keys */
        [RECORD_HA_SYNCED] = { .place = RECORD_ON_NODE,
                               .path = "ha-definitions/*",
                               FATE(KEPT, KEPT),
                               .flags = RECORD_OPAQUE },
        [RECORD_JOIN] = { .place = RECORD_ON_NODE,
                          .path = "join.json",
                          FATE(KEPT, KEPT),
                          .flags = RECORD_HAS_MESSAGES,
                          .required = KEYS("corosync_conf"),
                          .remedy = "remove it, and repeat the command with --force",
                          WORK("join", work_of_join) },
        [RECORD_JOIN_TOKEN] = { .path = OURS "join-tokens/*", FATE(DROPPED, REPLACED), .flags = RECORD_OPAQUE },
        [RECORD_LEAVING] = { .path = OURS "leaving/*",
                             FATE(DROPPED, REPLACED),
                             .flags = RECORD_OPAQUE,
                             WORK("node-removal", work_of_leaving) },
        [RECORD_RENEWAL] = { .path = OURS "renewal",
                             FATE(DROPPED, REPLACED),
                             .flags = RECORD_OPAQUE,
                             WORK("renewal", work_of_renewal) },
        [RECORD_RING_KEY] = { .place = RECORD_ON_NODE,
                              .path = "corosync-key.new",
                              FATE(DROPPED, RENEWED),
                              .flags = RECORD_OPAQUE },
        [RECORD_REMOVED_NODES] = { .path = OURS "removed-nodes",
                                   FATE(DROPPED, REPLACED),
                                   .flags = RECORD_OPAQUE,
                                   .restore = RESTORE_MISSING,
                                   .lock = "storaged-renewal" },
        [RECORD_CLUSTER_ID] = { .path = OURS "cluster.id", FATE(RENEWED, REPLACED), .flags = RECORD_OPAQUE },
        [RECORD_AUTHORITY] = { .path = OURS "ca.*", FATE(RENEWED, REPLACED), .flags = RECORD_OPAQUE },
        [RECORD_NODE_CERT] = { .path = OURS "nodes/*", FATE(DROPPED, REPLACED), .flags = RECORD_OPAQUE },
        [RECORD_NODE_KEY] = { .place = RECORD_ON_NODE,
                              .path = "node.key",
                              FATE(RENEWED, KEPT),
                              .flags = RECORD_OPAQUE },
        [RECORD_HTTPS] = { .place = RECORD_ON_NODE, .path = "https/*", FATE(RENEWED, RENEWED), .flags = RECORD_OPAQUE },
        [RECORD_HTTPS_FINGERPRINT] = { .path = OURS "https-*.sha256", FATE(RENEWED, REPLACED), .flags = RECORD_OPAQUE },
        [RECORD_TICKET_KEYS] = { .path = OURS "ticket.keys", FATE(RENEWED, REPLACED), .flags = RECORD_OPAQUE },
        [RECORD_SESSIONS] = { .path = OURS "sessions", FATE(KEPT, REPLACED), .flags = RECORD_OPAQUE },

        /* --- monitoring, tasks and locks */
        [RECORD_NOTIFICATIONS] = { .path = OURS "notifications.cfg",
                                   FATE(KEPT, REPLACED),
                                   .flags = RECORD_OPAQUE,
                                   .restore = RESTORE_ALWAYS,
                                   .lock = "storaged-notifications" },
        [RECORD_ALARMS] = { .path = OURS "alarms.json",
                            FATE(DROPPED, REPLACED),
                            .flags = RECORD_DISPOSABLE | RECORD_HAS_MESSAGES },
        [RECORD_LOCAL_ALARMS] = { .place = RECORD_ON_NODE,
                                  .path = "alarms.json",
                                  FATE(KEPT, KEPT),
                                  .flags = RECORD_DISPOSABLE | RECORD_HAS_MESSAGES },
        [RECORD_HISTORY] = { .place = RECORD_ON_NODE,
                             .path = "history/*",
                             FATE(KEPT, KEPT),
                             .flags = RECORD_OPAQUE | RECORD_ANY_NAME },
        [RECORD_LOST_PATHS] = { .place = RECORD_IN_RUN,
                                .path = "lost-paths.json",
                                FATE(KEPT, KEPT),
                                .flags = RECORD_DISPOSABLE },
        [RECORD_ABANDONED] = { .place = RECORD_IN_RUN,
                               .path = "abandoned-workers",
                               FATE(KEPT, KEPT),
                               .flags = RECORD_OPAQUE },
        [RECORD_TASK] = { .place = RECORD_ON_NODE,
                          .path = "tasks/*",
                          FATE(KEPT, KEPT),
                          .flags = RECORD_OPAQUE | RECORD_NESTED },
        [RECORD_TASK_RESULTS] = { .place = RECORD_IN_RUN,
                                  .path = "task-results.json",
                                  FATE(KEPT, KEPT),
                                  .flags = RECORD_OPAQUE },
        [RECORD_LOCK] = { .path = "priv/lock/*", FATE(RENEWED, REPLACED), .flags = RECORD_OPAQUE | RECORD_ANY_NAME },
        [RECORD_OWN_LOCK] = { .place = RECORD_ON_NODE,
                              .path = "locks/*",
                              FATE(KEPT, KEPT),
                              .flags = RECORD_OPAQUE | RECORD_ANY_NAME },
};
