/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/libvirt/checkpoints.h"

#include "base/alloc.h"
#include "base/log.h"
#include "base/vec.h"
#include "modules/guest/domain/domain.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define POLL_USEC (2 * USEC_PER_SEC)

/*
 * Deletes the guest's checkpoints that have lost their dirty bitmaps. Returns BACKGROUND_E_AGAIN if the guest is paused
 * or is being backed up. A failure is only logged; the next change or start causes another attempt.
 */
static int prune(Job *j, const char *name, bool is_quick, struct storaged_error *err)
{
        AUTO_JSON *args = JSON_OBJECT(J_STRING("quick", is_quick ? "1" : NULL)), *answer = NULL;

        if (job_domain_call(j, "domain-prune-checkpoints", name, args, &answer, err) < 0)
                log_warning("guest %s may have checkpoints without dirty bitmaps: %s", name, err->text);
        else if (json_get_uint(answer, "deleted", 0) > 0)
                log_warning("guest %s: deleted the checkpoints that had lost their dirty bitmaps; take a full backup",
                            name);
        return json_get_bool(answer, "later", false) ? BACKGROUND_E_AGAIN : 0;
}

static int prune_all(Job *j, void *name, struct storaged_error *err)
{
        return prune(j, name, false, err);
}

static const BackgroundTask prune_background_task = {
        .name = "prune-checkpoints",
        .run = prune_all,
        .free_data = free,
        .retry_first_usec = USEC_PER_SEC,
        .retry_max_usec = 30 * USEC_PER_SEC,
};

/*
 * --- watching checkpoints for changes. A backup tool redefines deleted checkpoints from its own copy, and its
 * incremental backup then fails.
 */

/*
 * Prunes the guest's checkpoints if their directory has changed. `row` holds the directory's mtime at the last check
 * ("seen") and at the last pruning ("pruned").
 */
static void prune_if_changed(Job *j, const char *name, json_object *row, struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        uint64_t mtime = domain_query_history(c, "checkpoint", name).mtime_ns;

        /* Prune only a folder that has stopped changing, since a backup tool is otherwise still at work. */
        if (mtime != json_get_uint(row, "pruned", 0) && mtime == json_get_uint(row, "seen", 0) &&
            !background_task_has(c, &prune_background_task, name)) {
                (void) prune(j, name, true, err);
                JSON_SET(row, J_UINT("pruned", domain_query_history(c, "checkpoint", name).mtime_ns));
        }
        JSON_SET(row, J_UINT("seen", mtime));
}

static int watch(Job *j, void *rows, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        int r = domain_list_names(job_get_core(j), "run", &names, err);

        VEC_EACH (name, &names)
                if (domain_query_history(job_get_core(j), "checkpoint", *name).inode != 0)
                        prune_if_changed(j, *name, json_ensure(rows, *name, json_empty_object), err);
        return r < 0 || names.n == 0 ? r : BACKGROUND_E_AGAIN;
}

static void free_rows(void *rows)
{
        json_object_put(rows);
}

static const BackgroundTask watch_background_task = {
        .name = "watch",
        .run = watch,
        .free_data = free_rows,
        .retry_first_usec = POLL_USEC,
        .retry_max_usec = POLL_USEC,
};

static void begin_watch(Core *c, const BackgroundEvent *e)
{
        (void) e;
        if (!background_task_has(c, &watch_background_task, "checkpoints"))
                (void) background_task_add(c, &watch_background_task, "checkpoints", json_empty_object());
}

const BackgroundTask checkpoints_background_task = {
        .name = "watch", .id = "checkpoints", .wake_on = WAKE_ON_START, .on_event = begin_watch
};

void checkpoints_prune_soon(Core *c, const char *name)
{
        char *copy = domain_query_history(c, "checkpoint", name).inode != 0 ? xstrdup(name) : NULL;

        if (copy)
                (void) background_task_add(c, &prune_background_task, name, copy);
        begin_watch(c, NULL);
}
