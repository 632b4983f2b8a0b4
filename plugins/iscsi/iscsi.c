/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Storage type iscsi: the sessions to one target, and its LUNs as raw volumes. */
#include "base/try.h"
#include "common-san/store.h"
#include "iscsi/session.h"
#include "iscsi/settings.h"

#define SLOW_FAILOVER_S 30

/* Warns of a session that has an old secret and is too busy to be replaced. open-iscsi can't change its secret. */
static int check_secret(const Target *t, const Session *s, storaged_finding_fn fn, void *userdata)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const struct storaged_finding f = {
                sizeof(f), "ISCSI_OLD_SECRET", "warning", why.text,
                MSG(MOVE_GUESTS_AWAY_REBOOT_NODE,
                    "move its guests away and reboot this node, before the session has to reconnect")
        };

        return s->is_ours && session_is_outdated(t, s) && luns_check_replaceable(t, s, &why) == -EBUSY
                       ? fn(userdata, &f)
                       : 0;
}

static int health(void *self, storaged_finding_fn fn, void *userdata, STORAGED_ERR)
{
        AUTO(sessions_deinit) Sessions sessions = { 0 };
        char summary[512];
        const struct storaged_finding f = { sizeof(f), "ISCSI_SLOW_FAILOVER", "warning", summary,
                                            MSG(GIVE_LUNS_MULTIPATH_MAPS,
                                                "give its LUNs multipath maps (`pvesm lun allow`), or lower "
                                                "node.session.timeo.replacement_timeout and log in again") };
        int r = TRY(target_list_sessions(self, &sessions, err));

        for (size_t i = 0; r == 0 && i < sessions.n; i++)
                r = TRY(check_secret(self, &sessions.items[i], fn, userdata));
        for (size_t i = 0; r == 0 && sessions.n > 1 && i < sessions.n; i++) {
                unsigned long seconds = session_get_timeout(self, &sessions.items[i]);

                (void) snprintf(summary, sizeof(summary),
                                MSG(IF_PORTAL_FAILS_I_O_WAITS,
                                    "if portal %s fails, I/O waits for %lu s before it takes another path"),
                                sessions.items[i].portal.text, seconds);
                if (seconds > SLOW_FAILOVER_S)
                        r = TRY(fn(userdata, &f));
        }
        return r;
}

#define CHAP(name_, flags_, text_)          \
        { .name = (name_),                  \
          .type = STORAGED_PROPERTY_STRING, \
          .flags = (flags_),                \
          .max_length = CHAP_MAX - 1,       \
          .description = (text_) }
#define SECRET STORAGED_PROPERTY_SECRET

static const struct storaged_property properties[] = {
        { .name = "portal", .flags = STORAGED_PROPERTY_REQUIRED | STORAGED_PROPERTY_FIXED },
        { .name = "target", .flags = STORAGED_PROPERTY_REQUIRED | STORAGED_PROPERTY_FIXED },
        { .name = "managed-multipath" },
        { .name = "username" },
        { .name = "password", .flags = SECRET },
        CHAP("mutual-username", 0, "CHAP name by which the target proves its identity."),
        CHAP("mutual-password", SECRET, "CHAP secret by which the target proves its identity."),
        CHAP("discovery-username", 0, "CHAP name for discovery, if that has its own account."),
        CHAP("discovery-password", SECRET, "CHAP secret of discovery-username."),
        CHAP("discovery-mutual-username", 0, "The target's CHAP name in a discovery."),
        CHAP("discovery-mutual-password", SECRET, "The target's CHAP secret in a discovery."),
        SAN_STORE_PROPERTIES,
        { 0 },
};

static const struct storaged_property scan_params[] = {
        { .name = "portal",
          .type = STORAGED_PROPERTY_STRING,
          .flags = STORAGED_PROPERTY_REQUIRED,
          .format = "storage-portal-dns",
          .description = "Address of a portal, with a port if it is not 3260." },
        CHAP("username", 0, "CHAP name for discovery."),
        CHAP("password", SECRET, "Its secret."),
        CHAP("mutual-username", 0, "The target's CHAP name."),
        CHAP("mutual-password", SECRET, "Its secret."),
        { 0 },
};

static const struct storaged_scan scan_schema = { scan_params, san_store_scan_columns, .key_padding = 1 };

static const struct storaged_field form[] = {
        { .property = "portal" },
        { .property = "username" },
        { .property = "password" },
        { .property = "target",
          .scan = "iscsi",
          .column = "target",
          .params = "portal=portal username=username password=password" },
        { .property = "storage" },
        { .property = "content" },
        { .property = "nodes" },
        { 0 },
};

static const struct storaged_traits traits = SAN_STORE_TRAITS("iscsi", .qemu_location = "iscsi:{target}");

static struct storaged_plugin iscsi_plugin = {
        .name = "iscsi",
        .version = "1",
        .summary = "LUNs of an iSCSI target",
        .naming = STORAGED_NAMING_ISCSI,
        .properties = properties,
        .form = form,
        .traits = &traits,
        .scan_schema = &scan_schema,
        .health = health,
        SAN_STORE_MEMBERS,
};

STORAGED_REGISTER(iscsi_plugin)
