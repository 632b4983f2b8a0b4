/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The traits and operations that the SAN plugins of all transports have in common. */
#include "common-san/discovery.h"
#include "common-san/luns.h"
#include "common-san/reconcile.h"

/* Each plugin defines its transport under this name. */
extern const Transport san_transport;

extern const struct storaged_action san_store_actions[];
extern const char *const san_store_scan_columns[];

int san_store_start(const struct storaged_host *host, const struct storaged_config *config, void **ret_self,
                    STORAGED_ERR);
int san_store_check_config(const struct storaged_host *host, const struct storaged_config *config, STORAGED_ERR);
int san_store_scan(const struct storaged_host *host, const struct storaged_config *args, storaged_scan_fn fn,
                   void *userdata, STORAGED_ERR);
int san_store_act(const struct storaged_host *host, void *self, const char *action, const struct storaged_config *args,
                  storaged_json_fn fn, void *userdata, STORAGED_ERR);

#define SAN_STORE_TRAITS(type, ...) SAN_STORE_TRAITS_BY("target", type, __VA_ARGS__)
/* The traits of a SAN storage. `key` is the property that has the target's name. */
#define SAN_STORE_TRAITS_BY(key, type, ...)                                                                       \
        { .size = sizeof(struct storaged_traits),                                                                 \
          .flags = STORAGED_TRAIT_HOST_STREAMS,                                                                   \
          .location = "/dev/storaged/" type "/{storage}",                                                         \
          .source = key,                                                                                          \
          .revoke_remedy = "remove that node's initiator name from the target on the array",                      \
          .health_remedy =                                                                                        \
                  "check the network and the array's port; to do without a portal, name the others in 'portals'", \
          __VA_ARGS__ }

#define SAN_STORE_PROPERTIES                                                             \
        { .name = "portals",                                                             \
          .type = STORAGED_PROPERTY_STRING,                                              \
          .format = "storage-portal-dns-list",                                           \
          .description = "More portals, in place of those that the target announces." }, \
                { .name = "bwlimit" }, { .name = "content" }, { .name = "disable" }, { .name = "nodes" }

/*
 * Initializes the members that all SAN plugins share. These include the Linux capabilities that a plugin needs to load
 * the transport's kernel module, to access secrets in sysfs, and to see who has a disk open.
 */
#define SAN_STORE_MEMBERS SAN_STORE_MEMBERS_CHECKED_BY(san_store_check_config)
#define SAN_STORE_MEMBERS_CHECKED_BY(check)                                                                           \
        .flags = STORAGED_PLUGIN_PROBED, .sharing = STORAGED_SHARED_ALWAYS,                                           \
        .contents = STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_NONE, .default_contents = STORAGED_CONTENT_IMAGES,     \
        .formats = STORAGED_FORMAT_RAW, .default_format = STORAGED_FORMAT_RAW, .features = luns_features,             \
        .check_config = (check), .scan = san_store_scan, .act = san_store_act, .start = san_store_start,              \
        .stop = target_free, .activate_storage = reconcile_activate, .deactivate_storage = reconcile_deactivate,      \
        .status = reconcile_status, .identify = discovery_identify, .list = luns_list, .list_stamp = luns_list_stamp, \
        .stat = luns_stat, .path = luns_path, .activate_volume = luns_activate, .deactivate_volume = luns_deactivate, \
        .export_stream = luns_export, .actions = san_store_actions,                                                   \
        .capabilities = "CAP_DAC_OVERRIDE CAP_SYS_ADMIN CAP_SYS_MODULE CAP_SYS_PTRACE"
