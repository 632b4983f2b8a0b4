/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/health/states/guest-states.h"

#include "base/alloc.h"
#include "base/str.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

static const char *get_node(json_object *copy)
{
        return json_get_string(copy, "node");
}

static bool is_unasked(json_object *copy)
{
        return json_get_bool(copy, "unasked", false);
}

static bool is_running(json_object *copy)
{
        return json_get_bool(copy, "running", false) && !is_unasked(copy);
}

/* A name is only unique on its node. */
static char *make_key(json_object *copy)
{
        const char *id = json_get_string(copy, "id") ?: "", *uuid = json_get_string(copy, "uuid");

        if (json_get_uint(copy, "vmid", 0) > 0)
                return xstrdup(id);
        return uuid ? xstrdup(uuid) : xasprintf("%s/%s", get_node(copy) ?: "", id);
}

json_object *guest_states_group(json_object *copies)
{
        json_object *groups = json_empty_object();

        JSON_EACH (copy, copies) {
                AUTO(freep) char *key = make_key(copy);

                json_array_append(json_ensure(groups, key, json_array), json_object_get(copy));
        }
        return groups;
}

size_t guest_states_count_running(json_object *group)
{
        size_t n = 0;

        JSON_EACH (copy, group)
                n += is_running(copy);
        return n;
}

bool guest_states_need_home(json_object *group)
{
        return json_count_rows(group) > 1 && guest_states_count_running(group) == 0;
}

/* --- recognizing a migration */

typedef struct Migration {
        bool is_under_way;
        const char *source, *target; /* NULL if unknown */
} Migration;

static bool has_volume(json_object *copy, const char *volid)
{
        JSON_EACH (volume, json_get(copy, "volumes"))
                if (str_eq(json_object_get_string(volume), volid))
                        return true;
        return false;
}

static bool is_migrated_by(json_object *copy, json_object *migration)
{
        const char *uuid = json_get_string(migration, "uuid");

        if (!json_get(migration, "source")) /* a damaged ticket */
                return false;
        return uuid ? str_eq(json_get_string(copy, "uuid"), uuid)
                    : has_volume(copy, json_get_string(migration, "volume"));
}

/* If another program migrates a guest without shared disks, only QEMU's run states show that. */
static Migration find_migration(json_object *group, json_object *migrations)
{
        Migration found = { 0 };

        JSON_EACH (copy, group) {
                const char *state = json_get_string(copy, "state");

                if (!is_running(copy))
                        continue;
                JSON_EACH (one, migrations)
                        if (is_migrated_by(copy, one))
                                return (Migration) { true, json_get_string(one, "source"),
                                                     json_get_string(one, "target") };
                if (str_eq(state, "inmigrate"))
                        found.target = get_node(copy);
                if (str_eq(state, "finish-migrate") || str_eq(state, "postmigrate"))
                        found.source = get_node(copy);
        }
        found.is_under_way = found.source || found.target;
        return found;
}

/* --- choosing the copy that counts, and its status */

static int rank(json_object *copy, const Migration *migration, const char *home)
{
        if (is_running(copy))
                return str_eq(get_node(copy), migration->target) ? 3 : 4;
        if (home && str_eq(get_node(copy), home))
                return 2;
        return is_unasked(copy) ? 0 : 1;
}

static json_object *choose(json_object *group, const Migration *migration, const char *home)
{
        json_object *best = NULL;

        JSON_EACH (copy, group)
                if (!best || rank(copy, migration, home) > rank(best, migration, home))
                        best = copy;
        return best;
}

static const char *find_status(json_object *copy, const Migration *migration, const GuestFacts *facts)
{
        const char *state = json_get_string(copy, "state") ?: "running";

        if (!is_running(copy) && json_get(facts->restarting, json_get_string(copy, "id") ?: ""))
                return "restarting";
        if (is_unasked(copy))
                return "unknown";
        if (!is_running(copy))
                return "stopped";
        if (str_eq(state, "io-error"))
                return "io-error";
        if (migration->is_under_way)
                return "migrating";
        return str_eq(state, "running") ? "running" : "paused";
}

static void add_row(json_object *rows, json_object *copy, const Migration *migration, const GuestFacts *facts)
{
        JSON_SET(copy, J_STRING("status", find_status(copy, migration, facts)), J_STRING("target", migration->target));
        json_array_append(rows, json_object_get(copy));
}

json_object *guest_states_judge(const GuestFacts *facts)
{
        AUTO_JSON *groups = guest_states_group(facts->copies);
        json_object *rows = json_array();

        json_object_object_foreach (groups, key, group) {
                const Migration migration = find_migration(group, facts->migrations);

                if (migration.is_under_way || guest_states_count_running(group) < 2) {
                        add_row(rows, choose(group, &migration, json_get_string(facts->homes, key)), &migration, facts);
                        continue;
                }
                JSON_EACH (copy, group)
                        if (is_running(copy))
                                add_row(rows, copy, &migration, facts);
        }
        return rows;
}
