/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the guests that a problem affects. A storage's problem affects a guest if the guest's configuration refers to
 * that storage, and the guest is on the node that has the problem. An offline node affects all guests that it had.
 */
#include "modules/health/doctor/affects.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/log.h"
#include "base/shell.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "modules/health/doctor/examination.h"
#include "modules/guest-domain/stranded.h"
#include "modules/guest/guest.h"
#include "modules/ha/problems.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define NAMES_TOLD 10

static const char *storage_in_trouble(const Core *c, json_object *row)
{
        const char *check = json_get_string(row, "check"), *object = json_get_string(row, "object");

        if (!check)
                return json_get(row, "reason") || json_get(row, "node_reason") ? json_get_string(row, "storage") : NULL;
        if (!str_skip(check, "storage") && !str_eq(check, "identity"))
                return NULL;
        return doctor_is_problem(row) && config_find(c->config, object) ? object : NULL;
}

static int add_to_row(const Core *c, const Inventory *guests, json_object *row)
{
        json_object *storages = json_get(row, "storages"), *affects = json_ensure(row, "affects", json_array);

        TRY(guests_add_users(guests, storage_in_trouble(c, row), json_get_string(row, "node"), affects));
        for (size_t i = 0; i < json_count_rows(storages); i++)
                TRY(guests_add_users(guests, json_object_get_string(json_get_row(storages, i)), NULL, affects));
        return 0;
}

static void add_fate(json_object *affects, const Guest *g, enum guest_fate fate)
{
        static const char *const names[] = {
                [FATE_RESTARTED] = "restarted", [FATE_WAITING] = "waiting", [FATE_STRANDED] = "stranded"
        };
        AUTO_JSON *row = guest_to_summary(g);
        AUTO(freep) char *word = g->uuid ? shell_quote(g->id) : NULL, *action = NULL;

        /*
         * Suggest the command to recover the guest. That applies only to libvirt's guests outside HA, the only ones for
         * which a UUID is passed.
         */
        if (word) {
                action = xasprintf("pvesm guest recover %s", word);
                JSON_SET(row, J_STRING("action", action));
        }
        JSON_SET(row, J_STRING("fate", names[fate]));
        json_array_append(affects, TAKE(row));
}

static int add_resource(void *affects, const char *id, const char *name, const char *node, enum guest_fate fate)
{
        add_fate(affects, &(Guest) { .id = (char *) id, .name = (char *) name, .node = (char *) node }, fate);
        return 0;
}

static void note_listed(json_object *listed, const char *id)
{
        if (id)
                JSON_SET(listed, J_BOOLEAN(id, true));
}

/*
 * Lists what became of the lost node's guests. Returns NULL if a record can't be read, because a partial list would be
 * mistaken for a complete one.
 */
static json_object *list_fates(Job *j, const char *lost)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *affects = json_array(), *listed = json_empty_object();
        AUTO(inventory_deinit) Inventory others = { 0 };

        if (job_ha_each_fate(j, lost, add_resource, affects, &ignored) < 0 ||
            job_stranded_collect(j, &others, &ignored) < 0 || job_read_configs(j, lost, &others, &ignored) < 0)
                return NULL;
        JSON_EACH (row, affects)
                note_listed(listed, json_get_string(row, "guest"));
        INVENTORY_EACH (g, &others) {
                if (!str_eq(g->node, lost) || g->is_template || json_get(listed, g->id))
                        continue;
                add_fate(affects, g, FATE_STRANDED);
                note_listed(listed, g->id);
        }
        return TAKE(affects);
}

static void tell_fate(StrBuf *text, json_object *affects, const char *fate, const char *label)
{
        size_t n = 0;

        JSON_EACH (guest, affects) {
                const char *name = json_get_string(guest, "name");

                if (str_eq(json_get_string(guest, "fate"), fate) && n++ < NAMES_TOLD)
                        strbuf_addf(text, "%s%s", n == 1 ? label : ", ",
                                    name ?: json_object_get_string(json_get(guest, "vmid")));
        }
        if (n > NAMES_TOLD)
                strbuf_addf(text, " and %zu more", n - NAMES_TOLD);
}

void job_affects_describe(Job *j, const char *lost, StrBuf *text)
{
        AUTO_JSON *affects = list_fates(j, lost);

        tell_fate(text, affects, "stranded", "; not restarted: ");
        tell_fate(text, affects, "waiting", "; waiting for a restart: ");
        tell_fate(text, affects, "restarted", "; restarted: ");
}

/*
 * Adds the affected guests to the problems that report offline nodes. Each offline node's guests are read only once,
 * although all nodes report that node. Does nothing without quorum, because this node's records are then outdated.
 */
static void add_to_offline_nodes(Job *j, json_object *rows)
{
        AUTO_JSON *known = json_empty_object();

        JSON_EACH (row, rows) {
                const char *lost = json_get_string(row, "member");

                if (!lost || !str_eq(json_get_string(row, "code"), "NODE_OFFLINE") ||
                    !membership_is_quorate(job_get_core(j)->members))
                        continue;
                if (!json_get(known, lost))
                        JSON_SET(known, J_VALUE(lost, list_fates(j, lost)));
                JSON_SET(row, J_VALUE("affects", json_object_get(json_get(known, lost))));
        }
}

static int affects_run(Job *j, void *answer, json_object **ret, struct storaged_error *err)
{
        json_object *rows = json_get(answer, "checks") ? json_get(answer, "checks") : answer;
        AUTO(inventory_deinit) Inventory guests = { 0 };
        bool is_read = false;
        const Core *c = job_get_core(j);

        add_to_offline_nodes(j, rows);
        for (size_t i = 0; i < json_count_rows(rows); i++) {
                json_object *row = json_get_row(rows, i);

                if (!json_get(row, "storages") && !storage_in_trouble(c, row))
                        continue;
                if (!is_read && job_guests_recorded(j, &guests, err) < 0) {
                        log_debug("%s", err->text); /* the problems themselves must still be shown */
                        break;
                }
                is_read = true;
                if (add_to_row(c, &guests, row) < 0)
                        return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        }
        *ret = json_object_get(answer);
        return 0;
}

void affects_add(Core *c, json_object *answer, reply_fn fn, void *userdata)
{
        job_begin(c,
                  &(JobSpec) { .name = "affects",
                               .id = "guests",
                               .run = affects_run,
                               .data = json_object_get(answer),
                               .free_data = json_release },
                  fn, userdata);
}
