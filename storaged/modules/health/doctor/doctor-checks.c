/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The table of checks, at the end, and those that need only what this node knows. Those of the cluster directory are in
 * doctor-files.c, those that compare nodes in doctor-cluster.c. A check changes nothing.
 */
#include "modules/health/doctor/examination.h"

#include <time.h>

#include "base/clock.h"
#include "base/fs.h"
#include "cluster/membership.h"
#include "core/config/foreign.h"
#include "core/config/traits.h"
#include "core/nodes/links.h"
#include "core/storage/action.h"
#include "core/storage/managed.h"
#include "core/storage/storage.h"
#include "core/volume/unleased.h"
#include "modules/health/monitor/delivery.h"
#include "modules/members/renewal.h"
#include "wire/json-rows.h"

#define HEALTH_TIMEOUT_USEC (8 * USEC_PER_SEC)
#define DAY_S 86400

/* --- cluster */

static void check_quorum(Doctor *d)
{
        const Membership *m = d->core->members;
        size_t n = 0, n_online = 0;
        const Member *members = membership_get_members(m, &n);

        for (size_t i = 0; i < n; i++)
                n_online += members[i].is_online;
        if (!membership_is_cluster(m))
                doctor_row(d, "ok", "SINGLE_NODE", NULL, NULL,
                           MSG(SINGLE_NODE_NO_CLUSTER_CONFIGURED, "single node, no cluster configured"));
        else if (!doctor_has_row(d, "NO_QUORUM", NULL))
                doctor_row(d, "ok", "QUORATE", membership_get_name(m), NULL,
                           MSG(QUORATE_NODES_ONLINE, "quorate, %zu of %zu nodes are online"), n_online, n);
}

static void check_certificate(Doctor *d)
{
        Core *c = d->core;
        struct storaged_error why = STORAGED_ERROR_INIT;
        int64_t end = 0, days;
        size_t n = 0;

        if (renewal_check_done(c, &why) < 0)
                doctor_row(d, "warning", "KEYS_NOT_RENEWED", NULL,
                           PUBLIC_MSG(DO_UPGRADE_ALL,
                                      "start and upgrade storaged on all nodes; its log says what it waits for"),
                           "%s", why.text);
        (void) membership_get_members(c->members, &n);
        if (links_get_certificate_end(c->links, &end) < 0) {
                if (n > 1)
                        doctor_row(
                                d, "warning", "NO_CERTIFICATE", NULL,
                                PUBLIC_MSG(DO_WAIT_FOR_QUORUM,
                                           "wait for quorum; if the problem persists, see storaged's log"),
                                PUBLIC_MSG(
                                        NO_CERTIFICATE,
                                        "this node has no certificate: it can't exchange requests with other nodes"));
                return;
        }
        days = (end - (int64_t) time(NULL)) / DAY_S;
        if (!doctor_has_row(d, "CERTIFICATE_ENDS", NULL))
                doctor_row(d, "ok", "CERTIFICATE", NULL, NULL,
                           MSG(NODE_CERTIFICATE_VALID_DAYS, "this node's certificate is valid for %lld days"),
                           (long long) days);
}

json_object *conflicts_to_json(const Paths *paths)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        AUTO_JSON *rows = json_object_new_array();
        AUTO(freep) char *dir = NULL;
        int r = rows ? str_printf(&dir, "%s/clusterfs/conflicts", paths->lib) : -ENOMEM;

        if (r >= 0)
                r = fs_list_dir(dir, &names);
        strlist_sort(&names);
        for (size_t i = 0; i < names.n && i < DOCTOR_ROWS_MAX && r >= 0; i++) {
                AUTO_JSON *row = json_object_new_object();
                AUTO(freep) char *path = NULL;

                r = row ? str_printf(&path, "%s/%s", dir, names.items[i]) : -ENOMEM;
                if (r >= 0)
                        r = json_add_string(row, "time", names.items[i]);
                if (r >= 0)
                        r = json_add_string(row, "path", path);
                if (r >= 0)
                        r = json_object_array_add(rows, TAKE(row));
        }
        return r == -ENOMEM ? NULL : TAKE(rows);
}

static void check_conflicts(Doctor *d)
{
        AUTO_JSON *rows = conflicts_to_json(&d->core->paths);

        for (size_t i = 0; rows && i < json_object_array_length(rows); i++) {
                json_object *row = json_object_array_get_idx(rows, i);

                doctor_row(
                        d, "warning", "CONFLICT", json_get_string(row, "time"),
                        PUBLIC_MSG(
                                DO_MERGE_CONFLICT,
                                "compare it with /etc/pve, copy back what you still need, then remove the directory"),
                        PUBLIC_MSG(CONFLICT,
                                   "files that this node had changed while it was cut off were set aside in %s", path),
                        json_get_string(row, "path"));
        }
}

/* --- storages and plugins */

static void check_workers(Doctor *d)
{
        if (!doctor_has_row(d, "WORKERS_ABANDONED", NULL))
                doctor_row(d, "ok", "WORKERS", NULL, NULL, MSG(NO_WORKER_PROCESS_HANGS, "no worker process hangs"));
}

static void take_findings(Doctor *d, const char *object, json_object *findings)
{
        size_t n = json_object_is_type(findings, json_type_array) ? json_object_array_length(findings) : 0;

        for (size_t i = 0; i < n; i++) {
                json_object *f = json_object_array_get_idx(findings, i);
                const char *severity = json_get_string(f, "severity"), *code = json_get_string(f, "code"),
                           *summary = json_get_string(f, "summary"), *own = json_get_string(f, "object");

                doctor_row(d, severity ? severity : "warning", code ? code : "FINDING", own ? own : object,
                           json_get_string(f, "action"), "%s", summary ? summary : "");
        }
}

/* Without LVM's own locks only the storage's cluster lock protects the metadata, and each storage has its own. */
static void check_unlocked_group(Doctor *d, const char *storage)
{
        const Config *config = d->core->config;
        const StorageConfig *s = config_find(config, storage);
        const char *vg = unleased_can_be_active(d->core, s) ? storage_get_volume_group(s) : NULL;

        for (size_t i = 0; vg && i < config->n_storages; i++) {
                const StorageConfig *other = config->storages[i];

                if (other != s && storage_config_is_enabled_on(other, d->core->node) &&
                    str_eq(storage_get_volume_group(other), vg))
                        doctor_row(d, "error", "VG_USED_TWICE", storage,
                                   PUBLIC_MSG(DO_USE_ONE_STORAGE,
                                              "make all guests use one of the storages, then disable the other"),
                                   PUBLIC_MSG(VG_USED_TWICE,
                                              "storage '%s' also uses volume group %s, which has no locks: "
                                              "simultaneous changes on two nodes can destroy it",
                                              storage, vg),
                                   other->id, vg);
        }
}

static void take_health(Doctor *d, const char *storage, json_object *findings, const struct storaged_error *err)
{
        if (err)
                doctor_row(d, "warning", "HEALTH_UNKNOWN", storage, NULL, "%s", err->text);
        take_findings(d, storage, findings);
        if (!err)
                check_unlocked_group(d, storage);
}

static void ask_health(Doctor *d, const StorageConfig *s)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        StorageCall call = { .op = "health", .fd = -1, .timeout_usec = HEALTH_TIMEOUT_USEC, .done = job_call_on_body };

        call.userdata = doctor_ask(d, s->id, take_health);
        if (call.userdata && storage_submit(d->core, s, &call, &err) < 0)
                job_call_fail(call.userdata, err.code, "%s", err.text);
}

/* Other programs read storage.cfg, too, and lose the storage with this node's name. */
static const char *advise_on_plugin(const char *type)
{
        if (type_has_package(type))
                return PUBLIC_MSG(DO_INSTALL_PLUGIN, "install storaged's package for this type, then restart storaged");
        return PUBLIC_MSG(DO_USE_OWN_TOOLS,
                          "storaged does not support this type: use the storage with its own tools; if nothing on this "
                          "node needs it, list only the other nodes in its 'nodes'");
}

static void check_one_storage(Doctor *d, const StorageConfig *s)
{
        /* Proxmox VE can't use a managed storage without us. */
        if (storage_is_foreign(d->core->schema, s) && managed_get(&d->core->paths, s->id, NULL) <= 0) {
                doctor_row(d, "ok", "SERVED_BY_PVE", s->id, NULL, FOREIGN_REASON);
                return;
        }
        if (!s->type || !s->type->has_plugin) {
                /* An unknown type may be a typing mistake. */
                bool is_harmless =
                        s->type && !type_has_package(s->type_name) && !storage_is_foreign(d->core->schema, s);

                doctor_row(d, is_harmless ? "info" : "error", "NO_PLUGIN", s->id, advise_on_plugin(s->type_name),
                           PUBLIC_MSG(NO_PLUGIN_HERE, "no plugin for type '%s' is installed on this node", type),
                           s->type_name);
                return;
        }
        if (s->broken || storage_get_status(d->core, s)->state != STORAGE_ACTIVE)
                return;
        if (!json_find_row(d->rows, "storage", s->id))
                doctor_row(d, "ok", "ACTIVE", s->id, NULL, "active");
        if (type_has_op(s->type, SCHEMA_OP_HEALTH))
                ask_health(d, s);
}

static void check_storages(Doctor *d)
{
        const Core *c = d->core;

        for (size_t i = 0; i < c->config->n_storages; i++)
                if (storage_config_is_enabled_on(c->config->storages[i], c->node))
                        check_one_storage(d, c->config->storages[i]);
        if (!d->skips_shared)
                check_unshared(d, true);
}

static void take_plugin(Doctor *d, const char *type, json_object *findings, const struct storaged_error *err)
{
        if (err)
                doctor_row(d, "warning", "CHECK_FAILED", type, NULL, "%s", err->text);
        take_findings(d, type, findings);
}

/* A plugin checks what it needs on this node by an action named `doctor`. */
static void check_plugins(Doctor *d)
{
        size_t n = 0;
        const Type *const *types = schema_get_types(d->core->schema, &n);

        for (size_t i = 0; i < n; i++) {
                ActionCall ask = { .type = types[i]->name, .action = "doctor", .timeout_usec = HEALTH_TIMEOUT_USEC };
                JobCall *call;

                if (!types[i]->has_plugin || !type_find_action(types[i], "doctor"))
                        continue;
                call = doctor_ask(d, types[i]->name, take_plugin);
                if (call)
                        action_run(d->core, &ask, job_call_on_reply, call);
        }
}

const DoctorCheck health_doctor_checks[] = {
        { "quorum", check_quorum, .order = 10 },
        { "cluster directory", check_cluster_directory, .order = 20 },
        { "certificate", check_certificate, .order = 30 },
        { "network", check_network, .order = 70 },
        { "locks", check_locks, .order = 80 },
        { "leases", check_leases, .order = 90 },
        { "migrations", check_tickets, .order = 100 },
        { "records", check_records, .order = 110 },
        { "conflicts", check_conflicts, .order = 120 },
        { "configuration", check_config, .order = 130 },
        { "workers", check_workers, .order = 140 },
        { "storages", check_storages, .order = 150 },
        { "plugins", check_plugins, .order = 160 },
        { "guests", check_guests, .order = 190 },
        { "notifications", check_targets, .order = 250 },
        { 0 },
};
