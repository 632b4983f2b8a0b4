/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/health/states/guest-list.h"

#include "base/alloc.h"
#include "base/clock.h"
#include "base/try.h"
#include "core/nodes/everywhere.h"
#include "core/nodes/gather.h"
#include "modules/guest-domain/stranded.h"
#include "modules/guest/domain/definitions.h"
#include "modules/guest/migration.h"
#include "modules/ha/problems.h"
#include "modules/health/states/guest-states.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"
#include "wire/message-codes.h"

/* A slow node's last answer stands for its guests for this long, which is longer than a page waits between requests. */
#define USABLE_USEC (15 * USEC_PER_SEC)

/* --- asking the nodes; each gives one row {"node", "online", "guests"?, "reason"?} */

static json_object *answer_to_json(const Member *m, json_object *guests, const struct storaged_error *err)
{
        json_object *row = JSON_OBJECT(J_STRING("node", m->name), J_BOOL01("online", m->is_online)), *copy = NULL;

        if (guests) { /* the rows will be changed, and gather.c keeps the answer */
                alloc_check(json_object_deep_copy(guests, &copy, NULL) >= 0);
                JSON_SET(row, J_VALUE("guests", copy));
        } else {
                alloc_check(message_code_add(row, "reason", err->text) >= 0);
        }
        return row;
}

static int add_gathered(json_object *rows, const Core *c, const Member *m, const Gathered *answer)
{
        const bool is_merely_slow = answer->err.code == -ETIMEDOUT && now_usec() - answer->usec < USABLE_USEC;

        (void) c;
        json_array_append(
                rows, answer_to_json(m, answer->err.code == 0 || is_merely_slow ? answer->data : NULL, &answer->err));
        return 0;
}

static int ask_quickly(Job *j, json_object **ret, struct storaged_error *err)
{
        static const GatherSpec specs[] = { { "/guests?depth=visible&layers=0", json_type_array, add_gathered },
                                            { 0 } };

        return job_gather(j, specs, ret, err);
}

static int ask_thoroughly(Job *j, json_object **ret, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };
        int r = job_ask(j, &(EverywhereCall) { .method = "GET", .path = "/guests" }, &answers, err);

        if (r < 0 && answers.n == 0)
                return r;
        *ret = json_array();
        for (const NodeAnswer *a = answers.items; a < answers.items + answers.n; a++) {
                const Member *m = membership_find(job_get_core(j)->members, a->node);

                if (m)
                        json_array_append(*ret, answer_to_json(m, a->data, &a->err));
        }
        return 0;
}

/* --- adding what the cluster's records say */

/* Adds the guests of the nodes that have not answered. The answer names these nodes, so a failure hides nothing. */
static void add_recorded(Job *j, json_object *unasked, json_object *copies)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(inventory_deinit) Inventory guests = { 0 };

        (void) job_add_members_domains(j, true, &guests, &ignored);
        JSON_EACH (node, unasked)
                (void) job_read_configs(j, json_get_string(node, "node"), &guests, &ignored);
        INVENTORY_EACH (g, &guests) {
                if (!json_find_row(unasked, "node", g->node))
                        continue;
                json_object *copy = json_checked(guest_to_json(g));

                JSON_SET(copy, J_BOOL01("unasked", true), J_STRING("state", "unknown"));
                json_array_append(copies, copy);
        }
}

static int note_fate(void *restarting, const char *id, const char *name, const char *node, enum guest_fate fate)
{
        (void) id, (void) node;
        if (fate != FATE_STRANDED)
                JSON_SET(restarting, J_BOOLEAN(name, true));
        return 0;
}

static int add_journals(json_object *rows, const Core *c, const Member *m, const Gathered *answer)
{
        (void) c;
        JSON_EACH (journal, m->is_online ? answer->data : NULL)
                json_array_append(rows, json_object_get(journal));
        return 0;
}

static bool has_two_running_copies(json_object *groups)
{
        json_object_object_foreach (groups, key, group) {
                (void) key;
                if (guest_states_count_running(group) > 1)
                        return true;
        }
        return false;
}

/* A guest without shared disks has no ticket, so the nodes are also asked for their journals of migrations. */
static json_object *list_migrations(Job *j, json_object *groups)
{
        static const GatherSpec specs[] = { { "/guests/migrations", json_type_array, add_journals }, { 0 } };
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *tickets = NULL, *journals = NULL;
        json_object *all = json_array();

        if (membership_is_cluster(job_get_core(j)->members))
                (void) job_migrate_list(j, &tickets, &ignored);
        if (has_two_running_copies(groups))
                (void) job_gather(j, specs, &journals, &ignored);
        JSON_EACH (ticket, tickets)
                json_array_append(all, json_object_get(ticket));
        JSON_EACH (journal, journals)
                json_array_append(all, json_object_get(journal));
        return all;
}

static void find_homes(Job *j, json_object *groups, json_object *homes)
{
        json_object_object_foreach (groups, key, group) {
                if (!guest_states_need_home(group) || !str_eq(json_get_string(json_get_row(group, 0), "uuid"), key))
                        continue;
                AUTO(freep) char *home = job_find_home_node(j, key);

                JSON_SET(homes, J_STRING(key, home));
        }
}

int job_list_cluster_guests(Job *j, bool is_thorough, json_object **ret, struct storaged_error *err)
{
        /* Without the cluster directory, the guests that the nodes have listed must still be shown. */
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO_JSON *answers = NULL, *copies = json_array(), *unasked = json_array();
        AUTO_JSON *homes = json_empty_object(), *restarting = json_empty_object();

        TRY(is_thorough ? ask_thoroughly(j, &answers, err) : ask_quickly(j, &answers, err));
        JSON_EACH (answer, answers) {
                JSON_EACH (guest, json_get(answer, "guests"))
                        json_array_append(copies, json_object_get(guest));
                if (!json_get(answer, "guests"))
                        json_array_append(unasked, json_object_get(answer));
                if (!json_get_bool(answer, "online", true) && membership_is_quorate(job_get_core(j)->members))
                        (void) job_ha_each_fate(j, json_get_string(answer, "node"), note_fate, restarting, &ignored);
        }
        if (json_count_rows(unasked) > 0)
                add_recorded(j, unasked, copies);
        AUTO_JSON *groups = guest_states_group(copies), *migrations = list_migrations(j, groups);

        find_homes(j, groups, homes);
        TRY(job_check_stop(j, err));
        *ret = JSON_OBJECT(
                J_VALUE("guests", guest_states_judge(&(GuestFacts) { copies, migrations, homes, restarting })),
                J_VALUE("unasked", TAKE(unasked)));
        return 0;
}
