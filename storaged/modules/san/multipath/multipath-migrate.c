/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Converts multipath.cfg once Proxmox VE begins to read that file. No LUN's settings change. There are two stages.
 *
 * The first stage runs at once. It copies the keys that only storaged understands to multipath-storaged.cfg, and
 * corrects the layout and the spelling of WWIDs. multipath.cfg still means the same to a node of an earlier release.
 *
 * The second stage runs when Proxmox VE manages multipath on every node. It removes storaged's keys from multipath.cfg.
 * An old entry also gets the no-path-retry that storaged gave it implicitly, if that value is the same on all nodes.
 * Otherwise each node keeps its own value.
 */
#include "base/alloc.h"
#include "base/log.h"
#include "base/macro.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/nodes/everywhere.h"
#include "core/storage/action.h"
#include "modules/san/multipath/multipath-config.h"
#include "modules/san/multipath/multipath-pve.h"
#include "modules/san/multipath/multipath-text.h"
#include "wire/json-rows.h"

typedef struct Migration {
        json_object *state; /* this node's state; see multipath_config_to_json() */
        StrList old_luns;   /* the LUNs for which this node has kept settings */
        bool is_everywhere; /* every node leaves multipath to Proxmox VE */
        Answers states;     /* the states of all nodes; empty unless all have answered */
} Migration;

/* The new contents of multipath.cfg and multipath-storaged.cfg. */
typedef struct Plan {
        MultipathEntries file, extras;
        bool changes_file, changes_extras;
        bool lacks_retries; /* an old entry has no no-path-retry */
        bool has_own_keys;  /* either file has keys that only storaged knows */
} Plan;

static void migration_deinit(Migration *m)
{
        json_object_put(m->state);
        strlist_deinit(&m->old_luns);
        answers_deinit(&m->states);
}

static void plan_deinit(Plan *p)
{
        multipath_entries_deinit(&p->file);
        multipath_entries_deinit(&p->extras);
}

/* --- reading the no-path-retry values that the nodes have kept */

static const char *find_kept_retry(json_object *state, const char *wwid)
{
        JSON_EACH (row, json_get(state, "kept"))
                if (str_eq(json_get_string(row, "wwid"), wwid) && str_eq(json_get_string(row, "key"), "no_path_retry"))
                        return json_get_string(row, "value");
        return NULL;
}

static bool is_retry_of_all_nodes(const Answers *states, const char *wwid, const char *retry)
{
        for (size_t i = 0; i < states->n; i++)
                if (!str_eq(find_kept_retry(states->items[i].data, wwid), retry))
                        return false;
        return states->n > 0;
}

/*
 * Reads the multipath state of all nodes. Leaves m->states empty unless every node has handed the management of
 * multipath over to Proxmox VE. Fails only if the job has to end.
 */
static int ask_nodes(Job *j, Migration *m, struct storaged_error *err)
{
        const EverywhereCall ask = { .method = "GET", .path = "/multipath" };
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        bool is_complete = job_ask(j, &ask, &m->states, &ignored) >= 0;

        for (size_t i = 0; i < m->states.n; i++) {
                json_object *state = m->states.items[i].data;

                is_complete &= json_get_bool(state, "applied", false) && json_get_bool(state, "pve", false);
        }
        if (!is_complete) {
                answers_deinit(&m->states);
                m->states = (Answers) { 0 };
        }
        return job_check_stop(j, err);
}

/* --- building and writing the converted files */

static int add_retries(const Migration *m, Plan *p)
{
        VEC_EACH (entry, &p->file.list) {
                const char *retry = entry->wwid ? find_kept_retry(m->state, entry->wwid) : NULL;

                if (!retry || multipath_entry_get(entry, "no-path-retry"))
                        continue;
                p->lacks_retries = true;
                if (!is_retry_of_all_nodes(&m->states, entry->wwid, retry))
                        continue;
                if (multipath_entry_set(entry, "no-path-retry", retry) < 0)
                        return -ENOMEM;
                p->changes_file = true;
        }
        return 0;
}

static int make_plan(Job *j, const Migration *m, Plan *p, struct storaged_error *err)
{
        int r;

        TRY(job_multipath_read_entries(j, MULTIPATH_FILE, &m->old_luns, &p->file, err));
        TRY(job_multipath_read_entries(j, MULTIPATH_EXTRAS_FILE, NULL, &p->extras, err));

        r = multipath_entries_copy_own(&p->file, &p->extras);
        if (r < 0 || add_retries(m, p) < 0)
                return error_oom(err);
        p->changes_extras = r > 0;
        p->has_own_keys = p->extras.list.n > 0;
        p->changes_file |= p->file.is_misread;
        if (m->is_everywhere)
                p->changes_file |= multipath_entries_drop_own(&p->file);
        return 0;
}

/*
 * Has the plugin check the new multipath-storaged.cfg. A wrong key must not move there, because no node could apply
 * that file any more.
 */
static int check_extras(Job *j, const char *text, struct storaged_error *err)
{
        AUTO(freep) char *config = NULL;
        struct storaged_pair arg = { .key = "config" };
        const ActionCall call = { .type = "multipath", .action = "config-check", .args = &arg, .n_args = 1 };

        TRY(multipath_text_read_cfg(MULTIPATH_EXTRAS_FILE, text, strlen(text), &config, err));
        arg.value = config;
        return job_act_here(j, &call, NULL, err);
}

static int write_plan(Job *j, const Plan *p, const ClusterLock *lock, struct storaged_error *err)
{
        AUTO(freep) char *file = multipath_entries_to_text(&p->file), *extras = multipath_entries_to_text(&p->extras);

        if (!file || !extras)
                return error_oom(err);
        if (p->changes_extras) {
                TRY(check_extras(j, extras, err));
                TRY(job_multipath_write(j, MULTIPATH_EXTRAS_FILE, extras, strlen(extras), lock, err));
                log_info("multipath: the keys that Proxmox VE does not know were saved in " MULTIPATH_EXTRAS_FILE);
        }
        if (p->changes_file) {
                TRY(job_multipath_write(j, MULTIPATH_FILE, file, strlen(file), lock, err));
                log_info("multipath: " MULTIPATH_FILE " was converted for Proxmox VE");
        }
        return 0;
}

static int change_files(Job *j, const Migration *m, struct storaged_error *err)
{
        AUTO(cluster_lock_releasep) ClusterLock *lock = NULL;
        AUTO(plan_deinit) Plan plan = { 0 };

        TRY(job_lock(j, MULTIPATH_LOCK_NAME, false, LOCK_WAIT_BRIEF_USEC, &lock, err));
        TRY(make_plan(j, m, &plan, err));
        TRY(write_plan(j, &plan, lock, err));
        multipath_config_freshen(job_get_core(j));
        return 0;
}

/* --- the background task that runs the conversion */

static int read_state(const Core *c, Migration *m)
{
        m->state = multipath_config_to_json(c);
        m->is_everywhere = multipath_pve_is_everywhere(c);
        JSON_EACH (row, json_get(m->state, "kept")) {
                const char *wwid = json_get_string(row, "wwid");

                if (wwid && !strlist_has(&m->old_luns, wwid))
                        strlist_append(&m->old_luns, wwid);
        }
        return m->state ? 0 : -ENOMEM;
}

/* Converts the files. They are first read without the lock, because there is hardly ever anything to do. */
static int migrate(Job *j, void *data, struct storaged_error *err)
{
        AUTO(migration_deinit) Migration m = { 0 };
        AUTO(plan_deinit) Plan preview = { 0 };
        const Core *c = job_get_core(j);

        (void) data;
        if (read_state(c, &m) < 0)
                return error_oom(err);
        if (!json_get_bool(m.state, "applied", false) || !json_get_bool(m.state, "pve", false))
                return 0;
        if (!membership_is_quorate(c->members))
                return BACKGROUND_E_AGAIN;

        TRY(make_plan(j, &m, &preview, err));
        if (preview.lacks_retries && m.is_everywhere)
                TRY(ask_nodes(j, &m, err));
        if (preview.changes_file || preview.changes_extras || m.states.n > 0)
                TRY(change_files(j, &m, err));
        if (preview.has_own_keys && !m.is_everywhere)
                return BACKGROUND_E_AGAIN;
        if (preview.lacks_retries && m.states.n == 0)
                return BACKGROUND_E_AGAIN;
        return 0;
}

const BackgroundTask multipath_migrate_background_task = {
        .name = "migrate",
        .id = MULTIPATH_FILE,
        .run = migrate,
        .failure = "can't convert %s for Proxmox VE",
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 30 * USEC_PER_SEC,
};
