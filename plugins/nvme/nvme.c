/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Storage type nvme: the controllers of one subsystem over TCP, and its namespaces as raw volumes. */
#include "common-san/store.h"
#include "nvme/controller.h"
#include "nvme/probe.h"

const Transport san_transport = {
        .type = "nvme",
        NVME_TRANSPORT_MEMBERS,
};

#define FIXED (STORAGED_PROPERTY_REQUIRED | STORAGED_PROPERTY_FIXED)
#define PORTAL(flags_)                                                        \
        { "portal", STORAGED_PROPERTY_STRING, (flags_), "storage-portal-dns", \
          .description = "Address of a portal, with a port if it is not 4420." }

static const struct storaged_property properties[] = {
        PORTAL(FIXED),
        { "target", STORAGED_PROPERTY_STRING, FIXED, .description = "NQN of the subsystem." },
        { "dhchap-secret", STORAGED_PROPERTY_STRING, STORAGED_PROPERTY_SECRET,
          .description = "DH-HMAC-CHAP secret by which the nodes prove their identity." },
        { "dhchap-ctrl-secret", STORAGED_PROPERTY_STRING, STORAGED_PROPERTY_SECRET,
          .description = "DH-HMAC-CHAP secret by which the target proves its identity." },
        SAN_STORE_PROPERTIES,
        { 0 },
};

static const struct storaged_property scan_params[] = { PORTAL(STORAGED_PROPERTY_REQUIRED), { 0 } };
static const struct storaged_scan scan_schema = { scan_params, san_store_scan_columns, .key_padding = 1 };

static const struct storaged_field form[] = {
        { .property = "portal" },
        { .property = "target", .scan = "nvme", .column = "target", .params = "portal=portal" },
        { .property = "dhchap-secret" },
        { .property = "storage" },
        { .property = "content" },
        { .property = "nodes" },
        { 0 },
};

static const struct storaged_traits traits = SAN_STORE_TRAITS("nvme");

static struct storaged_plugin nvme_plugin = {
        .name = "nvme",
        .version = "1",
        .summary = "Namespaces of an NVMe subsystem over TCP",
        .naming = STORAGED_NAMING_LUN,
        .properties = properties,
        .form = form,
        .traits = &traits,
        .scan_schema = &scan_schema,
        .health = controller_health,
        SAN_STORE_MEMBERS,
};

STORAGED_REGISTER(nvme_plugin)
