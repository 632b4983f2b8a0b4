/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reports the lines in all configuration files that are ignored (base/ignored.h), and unsafe realms. */
#include <stdio.h>

#include "access/login/domains.h"
#include "access/login/realm.h"
#include "base/ignored.h"
#include "core/config/config.h"
#include "core/config/foreign.h"
#include "core/config/options.h"
#include "core/config/oversize.h"
#include "modules/health/doctor/examination.h"
#include "core/storage/managed.h"
#include "modules/ha-state/store.h"
#include "modules/health/module-state.h"
#include "modules/health/monitor/notify-file.h"
#include "wire/json.h"

static void add_file(void *userdata, const char *file, const IgnoredLines *list)
{
        bool is_storage_cfg = str_eq(file, "storage.cfg");
        const char *action = is_storage_cfg
                                     ? MSG(CONFIG_CHECK_LISTS_ALL_PROBLEMS, "pvesm config check lists all problems")
                                     : MSG(CORRECT_REMOVE_LINE, "correct or remove the line");
        Doctor *d = userdata;

        for (size_t i = 0; i < list->n && i < DOCTOR_ROWS_MAX; i++) {
                char place[96];

                if (is_storage_cfg)
                        (void) snprintf(place, sizeof(place), "line %u", list->items[i].line);
                else
                        (void) snprintf(place, sizeof(place), "%s:%u", file, list->items[i].line);
                problem_add(&d->problems, &(Problem) { "CONFIG", SEVERITY_WARNING, .object = place, .remedy = action },
                            "%s: %s", is_storage_cfg ? file : place, list->items[i].text);
        }
        if (list->n > DOCTOR_ROWS_MAX && !is_storage_cfg)
                problem_add(&d->problems,
                            &(Problem) { "CONFIG", SEVERITY_WARNING, .object = file,
                                         .remedy = PUBLIC_MSG(DO_READ_LOG, "see storaged's log") },
                            PUBLIC_MSG(MORE_PROBLEMS, "%s has %zu more problems", name, count), file,
                            list->n - DOCTOR_ROWS_MAX);
}

static void add_oversize(void *doctor, const char *file, const char *message)
{
        Doctor *d = doctor;

        problem_add(&d->problems, &(Problem) { "CONFIG", SEVERITY_ERROR, .object = file }, "%s", message);
}

static int list_managed(Core *c, void *ids, struct storaged_error *err)
{
        return managed_list(&c->paths, ids, err);
}

/*
 * Reports unknown keys of the storages that storaged manages. On a node with Proxmox VE, an unknown key is normally no
 * mistake, but for a managed storage, storaged would have to implement it.
 */
static void check_keys_of_managed(Doctor *d)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT; /* another check reports a cluster directory that fails */
        AUTO(strlist_deinit) StrList ids = STRLIST_INIT;

        if (!schema_is_beside_pve(d->core->schema) || job_in_io_thread(d->job, list_managed, &ids, &ignored) < 0)
                return;
        for (size_t i = 0; i < ids.n; i++) {
                const StorageConfig *s = config_find(d->core->config, ids.items[i]);

                for (size_t k = 0; s && s->type && k < s->n_pairs; k++)
                        if (s->pairs[k].is_unknown && !type_find_property(s->type, s->pairs[k].key))
                                problem_add(&d->problems,
                                            &(Problem) { "UNKNOWN_PROPERTY", SEVERITY_WARNING, .storage = s->id,
                                                         .remedy = MSG(UPGRADE_STORAGED_REMOVE_PROPERTY,
                                                                       "upgrade storaged, or remove the property") },
                                            MSG(STORAGED_MANAGES_STORAGE,
                                                "storaged manages this storage, but does not know its property '%s'"),
                                            s->pairs[k].key);
        }
}

/* Reports the directories that get passwords in clear text, or without a check of the server's certificate. */
static void check_realms(Doctor *d)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT; /* a damaged file is reported with the ignored lines */
        json_object *realms = d->skips_shared ? NULL : realm_get_all(d->core, &ignored);

        if (!realms)
                return;
        json_object_object_foreach (realms, name, realm) {
                if (!domain_is_directory(realm))
                        continue;
                if (str_eq(domain_get_mode(realm), "ldap"))
                        problem_add(
                                &d->problems,
                                &(Problem) {
                                        "REALM_UNSAFE", SEVERITY_WARNING, .object = name,
                                        .remedy = problem_text(
                                                &d->problems,
                                                "pvesm realm set %s --mode ldap+starttls --verify --check-connection",
                                                name) },
                                MSG(REALM_SENDS_CLEAR_TEXT, "realm '%s' sends passwords in clear text"), name);
                else if (!domain_get_flag(realm, "verify", false))
                        problem_add(&d->problems,
                                    &(Problem) { "REALM_UNSAFE", SEVERITY_WARNING, .object = name,
                                                 .remedy = problem_text(
                                                         &d->problems, "pvesm realm set %s --verify --check-connection",
                                                         name) },
                                    MSG(REALM_TRUSTS_ANY_SERVER,
                                        "realm '%s' sends passwords to a server whose certificate it does not check"),
                                    name);
        }
}

void check_config(Doctor *d)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        AUTO_JSON *options = NULL;

        /*
         * Read the files that are otherwise read only on demand. Another check reports a cluster directory that fails.
         */
        if (job_read_options(d->job, &options, &why) >= 0) {
                AUTO(ha_store_deinit) HaStore ha = { 0 };

                if (health_module_state(d->core)->monitor)
                        (void) job_notify_file_read(d->job, &why);
                (void) job_ha_store_load(d->job, &ha, &why);
        }
        check_keys_of_managed(d);
        check_realms(d);
        oversize_each(add_oversize, d);
        ignored_each(add_file, d);
        if (d->core->is_config_old || d->core->is_config_unknown)
                problem_add(&d->problems,
                            &(Problem) { "CHECK_FAILED", SEVERITY_WARNING,
                                         .remedy = PUBLIC_MSG(DO_READ_LOG, "see storaged's log") },
                            MSG(STORAGE_CFG_CANNOT_READ, "storage.cfg can't be read"));
        else if (d->core->config->n_warnings == 0)
                problem_add(&d->problems, &(Problem) { "CONFIG", SEVERITY_OK },
                            MSG(STORAGE_CFG_VALID, "storage.cfg is valid; storages: %zu"), d->core->config->n_storages);
}
