/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The table of actions. Each is a short, idempotent step on one node. The core decides which steps to run on which
 * nodes, and what must be true before the next one (modules/san/lun-*.c).
 */
#include "multipath/actions.h"

#include <errno.h>
#include <string.h>

#include "base/message.h"

static const struct storaged_property inventory_params[] = {
        { .name = "changed",
          .type = STORAGED_PROPERTY_STRING,
          .description = "Kernel names of disks to read again, separated by spaces, or 'all'." },
        { 0 },
};

#define P_WWID                                 \
        { .name = "wwid",                      \
          .type = STORAGED_PROPERTY_STRING,    \
          .flags = STORAGED_PROPERTY_REQUIRED, \
          .max_length = 255,                   \
          .description = "The LUN's WWID." }

static const struct storaged_property no_params[] = { { 0 } };

static const struct storaged_property wwid_params[] = { P_WWID, { 0 } };

static const struct storaged_property scan_params[] = {
        { .name = "target",
          .type = STORAGED_PROPERTY_STRING,
          .max_length = 255,
          .description = "Scan only the target with this WWPN or IQN." },
        { .name = "lun",
          .type = STORAGED_PROPERTY_INTEGER,
          .min = 0,
          .max = 65535,
          .description = "Scan only this LUN number of the target." },
        { 0 },
};

static const struct storaged_property size_params[] = {
        P_WWID,
        { .name = "size",
          .type = STORAGED_PROPERTY_INTEGER,
          .flags = STORAGED_PROPERTY_REQUIRED,
          .min = 512,
          .max = INT64_MAX,
          .description = "Size of all paths in bytes." },
        { 0 },
};

static const struct storaged_property flush_params[] = {
        P_WWID,
        { .name = "force",
          .type = STORAGED_PROPERTY_BOOLEAN,
          .description = "Ignored, for compatibility with other versions; a map in use is never removed." },
        { 0 },
};

static const struct storaged_property unblock_params[] = {
        P_WWID,
        { .name = "gone",
          .type = STORAGED_PROPERTY_BOOLEAN,
          .description = "The LUN is gone, so it must not get a map." },
        { 0 },
};

static const struct storaged_property prove_params[] = {
        P_WWID,
        { .name = "places",
          .type = STORAGED_PROPERTY_STRING,
          .max_length = 16384,
          .description = "Its former paths as H:C:T:L, separated by commas; 'all' scans all hosts." },
        { 0 },
};

static const struct storaged_property apply_params[] = {
        { .name = "config",
          .type = STORAGED_PROPERTY_STRING,
          .max_length = 1048576,
          .description = "Content of the cluster's multipath.cfg." },
        { .name = "overrides",
          .type = STORAGED_PROPERTY_STRING,
          .max_length = 1048576,
          .description = "Content of multipath-overrides.conf." },
        { .name = "storage-luns",
          .type = STORAGED_PROPERTY_STRING,
          .max_length = 1048576,
          .description = "WWIDs of the LUNs that hold storages." },
        { .name = "entries",
          .type = STORAGED_PROPERTY_STRING,
          .max_length = 1048576,
          .description =
                  "A line for each LUN that Proxmox VE has an entry for, with the keywords that the entry sets." },
        { 0 },
};

const struct storaged_action multipath_actions[] = {
        { .name = "inventory",
          .summary = "List the LUNs, their paths and the ports of this node",
          .flags = STORAGED_ACTION_READ,
          .params = inventory_params },
        { .name = "lun-check",
          .summary = "Ask each path of a LUN for its identity and size",
          .flags = STORAGED_ACTION_READ,
          .params = wwid_params },
        { .name = "lun-scan",
          .summary = "Scan for new LUNs, and for LUN numbers that were reassigned",
          .params = scan_params },
        { .name = "lun-rescan",
          .summary = "Read the size of all paths of a LUN again and compare them",
          .params = wwid_params },
        { .name = "lun-resize-map",
          .summary = "Resize the map of a LUN to the size of its paths",
          .params = size_params },
        { .name = "restore-paths",
          .summary = "Return the paths that were down during a resize to their maps",
          .params = no_params },
        { .name = "lun-block", .summary = "Prevent a LUN from getting a new map", .params = wwid_params },
        { .name = "lun-unblock", .summary = "Undo lun-block", .params = unblock_params },
        { .name = "lun-flush", .summary = "Flush and remove the map of a LUN", .params = flush_params },
        { .name = "lun-delete", .summary = "Delete all disks that are paths of a LUN", .params = wwid_params },
        { .name = "lun-prove",
          .summary = "Scan a LUN's former paths, and check whether it still exists",
          .params = prove_params },
        { .name = "disks",
          .summary = "List all disks and partitions of this node",
          .flags = STORAGED_ACTION_READ,
          .params = no_params },
        { .name = "doctor",
          .summary = "Check this node's LUNs and its multipath",
          .flags = STORAGED_ACTION_READ,
          .params = no_params },
        { .name = "config-check",
          .summary = "Check a multipath configuration for the cluster",
          .flags = STORAGED_ACTION_READ,
          .params = apply_params },
        { .name = "config-recheck",
          .summary = "Make multipathd check the identity of each path that comes back",
          .params = no_params },
        { .name = "config-keys",
          .summary = "Let multipathd register this node's reservation key on new paths",
          .params = no_params },
        { .name = "config-apply",
          .summary = "Apply the cluster's multipath configuration to this node",
          .params = apply_params },
        { .name = "config-hand-over",
          .summary = "Leave this node's multipath configuration to Proxmox VE",
          .params = apply_params },
        { .name = "config-retry",
          .summary = "Tell which no_path_retry a newly allowed LUN should get",
          .flags = STORAGED_ACTION_READ,
          .params = apply_params },
        { 0 },
};

static const struct {
        const char *name;
        int (*run)(Act *a);
} runs[] = {
        { "inventory", act_inventory },
        { "lun-check", act_check },
        { "lun-scan", act_scan },
        { "lun-rescan", act_rescan },
        { "lun-resize-map", act_resize_map },
        { "restore-paths", act_restore_paths },
        { "lun-block", act_block },
        { "lun-unblock", act_unblock },
        { "lun-flush", act_flush },
        { "lun-delete", act_delete },
        { "lun-prove", act_prove },
        { "config-apply", act_apply },
        { "config-hand-over", act_hand_over },
        { "config-retry", act_choose_retry },
        { "config-check", act_check_config },
        { "config-recheck", act_enable_recheck },
        { "config-keys", act_enable_keys },
        { "doctor", act_doctor },
        { "disks", act_disks },
};

/* True for all actions except those that only read, or write configuration files. */
static bool changes_disks(const char *name)
{
        for (const struct storaged_action *a = multipath_actions; a->name; a++)
                if (strcmp(a->name, name) == 0)
                        return !(a->flags & STORAGED_ACTION_READ) && strcmp(name, "config-apply") != 0 &&
                               strcmp(name, "config-hand-over") != 0 && strcmp(name, "config-recheck") != 0;
        return false;
}

int multipath_act(const struct storaged_host *host, void *self, const char *action, const struct storaged_config *args,
                  storaged_json_fn fn, void *userdata, STORAGED_ERR)
{
        AUTO_JSON *reply = strcmp(action, "doctor") == 0 ? json_object_new_array() : json_object_new_object();
        Act a = { host, args, reply, err };
        const char *text;
        int r = -EOPNOTSUPP;

        (void) self;
        if (!reply)
                return -ENOMEM;
        if (changes_disks(action) && act_is_recorded(host))
                return error_set(err, -EROFS,
                                 MSG(DISKS_BELOW_RECORDING_TESTS,
                                     "the disks below %s are a recording for tests and can't be changed"),
                                 host->root);
        for (size_t i = 0; i < sizeof(runs) / sizeof(runs[0]); i++)
                if (strcmp(runs[i].name, action) == 0)
                        r = runs[i].run(&a);
        if (r < 0)
                return r;
        text = json_object_to_json_string_ext(reply, JSON_C_TO_STRING_PLAIN | JSON_C_TO_STRING_NOSLASHESCAPE);
        return text ? fn(userdata, text, strlen(text)) : -ENOMEM;
}
