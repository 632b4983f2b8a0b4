/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/migration/rules.h"

#include "base/alloc.h"
#include "base/macro.h"
#include "wire/json.h"
#include "wire/network.h"

/*
 * Decides whether the source may hand the guest over. It is not enough that the source's copy is gone. libvirt resumes
 * that copy if the target's last answer is lost, and the copy may then have written to its disks before it ended. The
 * memory on the target would not match those disks.
 */
enum source_verdict migration_judge(const SourceFacts *f)
{
        if (f->has_succeeded || (!f->is_active && f->end == DOMAIN_END_MIGRATED))
                return VERDICT_HAND_OVER;
        return f->is_migrating ? VERDICT_WAIT : VERDICT_ABORT;
}

bool migration_restarts(enum domain_end end)
{
        return end != DOMAIN_END_SHUTDOWN && end != DOMAIN_END_DESTROYED && end != DOMAIN_END_SAVED;
}

size_t migration_count_host_devices(const char *xml)
{
        static const char *const tags[] = { "<hostdev ", "<interface type='hostdev'" };
        size_t n = 0;

        for (size_t i = 0; i < ELEMENTSOF(tags); i++)
                for (const char *p = strstr(xml, tags[i]); p; p = strstr(p + 1, tags[i]))
                        n++;
        return n;
}

/*
 * The socket's name gets an ending that libvirt's AppArmor profile allows anywhere below /run/libvirt, and only for
 * this guest. Characters that would change the meaning of a URI are kept out of the name.
 */
void migration_name_socket(const char *guest, const char *use, char ret[static MIGRATION_SOCKET_SIZE])
{
        static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";

        if (guest[strspn(guest, plain)] || snprintf(ret, MIGRATION_SOCKET_SIZE, "qemu/%c.tunnelmigrate.dest.%s", use[0],
                                                    guest) >= MIGRATION_SOCKET_SIZE)
                (void) snprintf(ret, MIGRATION_SOCKET_SIZE, "qemu/%s", use);
}

int migration_choose_route(const MigrationRequest *request, json_object *options, MigrationRoute *ret,
                           struct storaged_error *err)
{
        json_object *stored = json_get(options, "migration");
        const char *old = str_eq(json_get_string(options, "migration_unsecure"), "1") ? "insecure" : "secure";
        const char *default_type = json_get_string(stored, "type") ?: old;
        const char *type = request->type ?: default_type;
        const char *network = request->network ?: json_get_string(stored, "network");

        if (!str_eq(type, "secure") && !str_eq(type, "insecure"))
                return error_set(
                        err, -EINVAL,
                        MSG(INVALID_TYPE_MIGRATION, "invalid type of migration '%s'%s: use secure or insecure"), type,
                        request->type ? "" : MSG(DATACENTER_CFG, " in datacenter.cfg"));
        if (network && (!strchr(network, '/') || !network_is_valid(network)))
                return error_set(
                        err, -EINVAL,
                        MSG(INVALID_MIGRATION_NETWORK, "invalid migration network '%s'%s: use one like 10.0.0.0/24"),
                        network, request->network ? "" : MSG(DATACENTER_CFG, " in datacenter.cfg"));
        *ret = (MigrationRoute) { str_eq(type, "secure"), network };
        return 0;
}

int migration_choose_address(const StrList *addresses, const char *network, const char **ret,
                             struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList networks = STRLIST_INIT;
        const char *found = NULL;

        strlist_append(&networks, network);
        for (size_t i = 0; i < addresses->n; i++) {
                if (!networks_have(&networks, addresses->items[i]) || str_eq(found, addresses->items[i]))
                        continue;
                if (found)
                        return error_set(err, -EADDRNOTAVAIL,
                                         MSG(HAS_SEVERAL_ADDRESSES,
                                             "it has several addresses in %s, %s and %s: name a smaller network"),
                                         network, found, addresses->items[i]);
                found = addresses->items[i];
        }
        if (!found)
                return error_set(err, -EADDRNOTAVAIL,
                                 MSG(NO_ADDRESS_MIGRATION_NETWORK, "it has no address in the migration network %s"),
                                 network);
        *ret = found;
        return 0;
}
