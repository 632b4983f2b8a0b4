/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Storage type nvmeof: the type nvme with the properties and volume names that Proxmox VE has chosen. */
#include "base/try.h"
#include "common-san/store.h"
#include "nvme/controller.h"
#include "nvme/probe.h"

#define PVE_MODULE "Storage/NVMeOFPlugin.pm"

static bool is_left_to_pve(const Target *t)
{
        return target_has_pve_module(t, PVE_MODULE);
}

const Transport san_transport = {
        .type = "nvmeof",
        .name_key = "subsysnqn",
        .portals_key = "portals",
        .volume_prefix = "nvme-",
        .is_left_to_pve = is_left_to_pve,
        NVME_TRANSPORT_MEMBERS,
};

static int check_config(const struct storaged_host *host, const struct storaged_config *config, STORAGED_ERR)
{
        AUTO(target_freep) Target *t = NULL;

        TRY(target_new(host, &san_transport, config, &t, err));
        if (target_has_pve_module(t, "Storage/Plugin.pm") && !is_left_to_pve(t))
                return error_set_param(
                        err, -EOPNOTSUPP, "type",
                        MSG(PVE_NOT_KNOW_TYPE, "this Proxmox VE does not know the type '%s': upgrade it first"),
                        san_transport.type);
        for (size_t i = 0; i < t->portals.n; i++) {
                Portal portal;

                if (portal_parse(t->portals.items[i], NVME_PORT, &portal) == 0 && portal.is_name)
                        return error_set_param(err, -EINVAL, "portals",
                                               MSG(PORTAL_HOST_NAME, "portal '%s' is a host name: use its IP address"),
                                               portal.text);
        }
        return 0;
}

static const struct storaged_property properties[] = {
        { "subsysnqn", STORAGED_PROPERTY_STRING, STORAGED_PROPERTY_REQUIRED | STORAGED_PROPERTY_FIXED,
          .description = "NQN of the subsystem." },
        { "portals", STORAGED_PROPERTY_STRING, STORAGED_PROPERTY_REQUIRED, "storage-portal-dns-list",
          .description = "IP addresses of all portals, each with a port if it is not 4420." },
        { "fast-io-fail-tmo", STORAGED_PROPERTY_INTEGER, .min = -1, .max = INT32_MAX, .dflt = "120",
          .description = "Seconds after which I/O fails while all paths are lost; -1: never." },
        { .name = "bwlimit" },
        { .name = "content" },
        { .name = "disable" },
        { .name = "nodes" },
        { 0 },
};

static const struct storaged_property scan_params[] = {
        { "portal", STORAGED_PROPERTY_STRING, STORAGED_PROPERTY_REQUIRED, "storage-portal-dns",
          .description = "Address of one of the array's portals." },
        { 0 },
};
static const char *const scan_columns[] = { "subsysnqn", "portals", NULL };
static const struct storaged_scan scan_schema = { scan_params, scan_columns, .key_padding = 1 };

static const struct storaged_field form[] = {
        { .property = "portals" }, { .property = "subsysnqn" }, { .property = "storage" },
        { .property = "content" }, { .property = "nodes" },     { 0 },
};

static const struct storaged_traits traits = SAN_STORE_TRAITS_BY("subsysnqn", "nvmeof");

static struct storaged_plugin nvmeof_plugin = {
        .name = "nvmeof",
        .version = "1",
        .summary = "Namespaces of an NVMe subsystem over TCP, as in Proxmox VE",
        .naming = STORAGED_NAMING_LUN,
        .properties = properties,
        .form = form,
        .traits = &traits,
        .scan_schema = &scan_schema,
        SAN_STORE_MEMBERS_CHECKED_BY(check_config),
};

STORAGED_REGISTER(nvmeof_plugin)
