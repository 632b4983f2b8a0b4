/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/migration/preconditions.h"

#include "base/alloc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "modules/guest/domain/domain.h"
#include "modules/migration/parts.h"
#include "modules/migration/rules.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

static int add_local_disks(const Core *c, const Guest *g, json_object *answer)
{
        json_object *rows = json_ensure(answer, "local_disks", json_array);

        GUEST_EACH_DISK_REF (drive, g) {
                const StorageConfig *s = migration_find_storage(c, drive->volid);
                json_object *row;

                if (!disk_ref_is_drive(drive) || (s ? s->is_shared : drive->is_everywhere))
                        continue;
                row = json_push_object(rows);
                JSON_SET(row, J_STRING("volid", drive->volid ?: drive->path), J_STRING("drivename", drive->slot),
                         J_UINT("size", drive->size), J_BOOL01("cdrom", drive->is_cdrom), J_BOOL01("is_unused", false));
        }
        return rows ? 0 : -ENOMEM;
}

static int add_local_resources(Job *j, const Guest *g, json_object *answer, struct storaged_error *err)
{
        json_object *names = json_ensure(answer, "local_resources", json_array);
        AUTO(domain_deinit) Domain d = { 0 };
        int r = g->owner == GUEST_LIBVIRT ? job_domain_read(j, g->name, &d, err) : 0;
        size_t n = migration_count_host_devices(d.xml ?: "");

        for (size_t i = 0; r >= 0 && i < n; i++) {
                char name[32];

                (void) snprintf(name, sizeof(name), "hostdev%zu", i);
                json_array_append(names, json_string(name));
        }
        return names ? r : error_oom(err);
}

static int add_obstacles(const Core *c, const Guest *g, const char *node, json_object *o)
{
        json_object *ids = json_ensure(o, "unavailable_storages", json_array);
        AUTO(strlist_deinit) StrList seen = STRLIST_INIT;

        GUEST_EACH_DISK_REF (drive, g) {
                const StorageConfig *s = disk_ref_is_drive(drive) ? migration_find_storage(c, drive->volid) : NULL;

                if (s && !storage_config_is_enabled_on(s, node) && !strlist_has(&seen, s->id)) {
                        strlist_append(&seen, s->id);
                        json_array_append(ids, json_string(s->id));
                }
        }
        return ids ? 0 : -ENOMEM;
}

/* Runs the checks of a real migration on both nodes, except that media are not compared, which can take minutes. */
static int check_node(Job *j, const Guest *g, const MigrationRequest *request, struct storaged_error *err)
{
        AUTO(migration_deinit) Migration m = { 0 };
        AUTO_JSON *args = json_empty_object();
        size_t n_media;
        int r;

        TRY(job_migration_check_guest(j, g, request, &m, err));
        n_media = m.media.n;
        m.media.n = 0;
        r = job_migration_check_far(j, &m, request, args, err);
        m.media.n = n_media;
        return r;
}

static int add_node(Job *j, const MigrationRequest *q, const Guest *g, const char *node, json_object *answer)
{
        const MigrationRequest request = { .target = node, .is_online = true, .with_local_disks = q->with_local_disks };
        struct storaged_error why = STORAGED_ERROR_INIT;
        json_object *o;

        if (check_node(j, g, &request, &why) >= 0) {
                json_array_append(json_get(answer, "allowed_nodes"), json_string(node));
                return 0;
        }
        o = json_ensure(json_get(answer, "not_allowed_nodes"), node, json_empty_object);
        JSON_SET(o, J_STRING("reason", why.text));
        return add_obstacles(job_get_core(j), g, node, o);
}

static int list_targets(const Core *c, const MigrationRequest *q, StrList *ret, struct storaged_error *err)
{
        size_t n;
        const Member *members = membership_get_members(c->members, &n);

        for (size_t i = 0; i < n; i++)
                if (!str_eq(members[i].name, c->node) && (!q->target || str_eq(members[i].name, q->target)))
                        strlist_append(ret, members[i].name);
        return q->target && ret->n == 0 ? migration_check_target(c, q->target, err) : 0;
}

int job_migration_preconditions(Job *j, const MigrationRequest *q, json_object **ret, struct storaged_error *err)
{
        AUTO(inventory_deinit) Inventory guests = { 0 };
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        AUTO_JSON *answer = json_empty_object();
        const Guest *g = NULL;

        job_rename(j, NULL, q->guest);
        TRY(list_targets(job_get_core(j), q, &nodes, err));
        TRY(job_migration_find(j, q->guest, &guests, &g, err));
        TRY(add_local_resources(j, g, answer, err));
        JSON_SET(answer, J_BOOL01("running", g->is_running));
        if (add_local_disks(job_get_core(j), g, answer) < 0)
                return error_oom(err);
        JSON_SET(answer, J_VALUE("allowed_nodes", json_array()), J_VALUE("not_allowed_nodes", json_empty_object()),
                 J_VALUE("mapped-resources", json_array()), J_VALUE("mapped-resource-info", json_empty_object()),
                 J_BOOL01("has-dbus-vmstate", false));
        for (size_t i = 0; i < nodes.n; i++)
                if (add_node(j, q, g, nodes.items[i], answer) < 0)
                        return error_oom(err);
        *ret = TAKE(answer);
        return job_check_stop(j, err);
}
