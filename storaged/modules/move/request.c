/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Runs the move or the dry run that a request asks for.
 *
 * Planning a move needs a scan of the guests, which takes longer the more guests there are. So the plan of a drain,
 * which moves all volumes off a storage, uses one scan for all volumes. A drain on another node requests the plan of
 * one volume after another, so this file caches the scan for a while. A real move never relies on a cached scan.
 */
#include "modules/move/parts.h"

#include "base/alloc.h"
#include "base/try.h"
#include "modules/guest/guest.h"
#include "wire/error-objects.h"
#include "wire/volname.h"

#define CACHE_USEC (60 * USEC_PER_SEC)
#define CACHE_SLOTS 4

typedef struct CachedScan {
        char *key;
        MoveScan scan;
        unsigned n_refs;
} CachedScan;

static CachedScan *cache[CACHE_SLOTS];

int job_move_scan(Job *j, const char *storage, MoveScan *s, struct storaged_error *err)
{
        if (!s->is_taken) {
                s->failure = (struct storaged_error) STORAGED_ERROR_INIT;
                s->failure.code = job_guests_for_moves(j, storage, NULL, &s->guests, &s->failure);
                s->is_taken = true;
        }
        return s->failure.code < 0 ? error_quote(err, s->failure.code, &s->failure, "%s", s->failure.text) : 0;
}

static void cached_scan_unrefp(CachedScan **cached)
{
        if (!*cached || --(*cached)->n_refs > 0)
                return;
        inventory_deinit(&(*cached)->scan.guests);
        free((*cached)->key);
        free(*cached);
}

static int wait_for_expiry(Job *j, void *slot, json_object **ret, struct storaged_error *err)
{
        (void) slot, (void) ret;
        return job_sleep(j, CACHE_USEC, err);
}

static void clear_slot(void *data)
{
        CachedScan **slot = data;

        cached_scan_unrefp(slot);
        *slot = NULL;
}

static void ignore_reply(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        (void) userdata, (void) reply, (void) err;
}

/* Caches a scan. If all slots are taken, the scan replaces the first slot's scan, and inherits its remaining time. */
static void cache_scan(Core *c, CachedScan *cached)
{
        CachedScan **slot = cache;

        while (slot < cache + CACHE_SLOTS && *slot)
                slot++;
        cached->n_refs++;
        if (slot == cache + CACHE_SLOTS) {
                cached_scan_unrefp(&cache[0]);
                cache[0] = cached;
                return;
        }
        *slot = cached;
        job_begin(
                c,
                &(JobSpec) {
                        .name = "keep", .id = "survey", .run = wait_for_expiry, .data = slot, .free_data = clear_slot },
                ignore_reply, NULL);
}

static CachedScan *find_cached_scan(const char *key)
{
        for (size_t i = 0; i < CACHE_SLOTS; i++)
                if (cache[i] && str_eq(cache[i]->key, key))
                        return cache[i];
        return NULL;
}

static int plan_with_cached_scan(Job *j, const MoveSpec *spec, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) char *storage = xstrndup(spec->volumes[0], strcspn(spec->volumes[0], ":"));
        AUTO(freep) char *key = xasprintf("%s/%s", storage, spec->round);
        AUTO(cached_scan_unrefp) CachedScan *cached = find_cached_scan(key);
        MoveSpec scanned = *spec;
        int r;

        if (!cached)
                cached = xcalloc(1, sizeof(*cached));
        cached->n_refs++;
        r = job_move_scan(j, storage, &cached->scan, err);
        if (!cached->key && r != -ECANCELED) {
                cached->key = TAKE(key);
                cache_scan(job_get_core(j), cached);
        }
        TRY(r);
        scanned.guests = &cached->scan.guests;
        return job_move_plan(j, &scanned, ret, err);
}

/* Names the job after the first source. If that is a volume, its storage must be usable. */
static int name_job(Job *j, const MoveSpec *spec, char storage[STORAGE_ID_MAX], const char **ret_volname,
                    struct storaged_error *err)
{
        const char *guests = spec->guest ?: "all";
        const char *volname = NULL, *first = spec->volumes ? spec->volumes[0] : guests;

        if (spec->volumes && !path_is_local(first)) {
                TRY(volid_split(first, storage, &volname, err));
                if (!core_find_usable(job_get_core(j), storage, err))
                        return err->code;
        }
        job_rename(j, NULL, volname ?: volid_get_file_name(first));
        *ret_volname = volname;
        return 0;
}

int job_move_as_task(Job *j, const MoveSpec *spec, json_object **ret, struct storaged_error *err)
{
        TaskSpec task = { .user = spec->user ?: "root@pam" };
        char storage[STORAGE_ID_MAX];

        TRY(name_job(j, spec, storage, &task.volname, err));
        task.storage = task.volname ? storage : spec->storage;
        TRY(job_become_task(j, &task, err));
        if (!spec->volumes)
                return move_guests(j, spec, false, ret, err);
        return job_move(j, spec, ret, err);
}

int job_move_dry_run(Job *j, const MoveSpec *spec, json_object **ret, struct storaged_error *err)
{
        char storage[STORAGE_ID_MAX];
        const char *volname;

        TRY(name_job(j, spec, storage, &volname, err));
        if (!spec->volumes)
                return move_guests(j, spec, true, ret, err);
        if (spec->round)
                return plan_with_cached_scan(j, spec, ret, err);
        return job_move_plan(j, spec, ret, err);
}
