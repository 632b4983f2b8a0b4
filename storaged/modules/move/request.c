/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Starts a move or its dry run as a new job.
 *
 * Planning a move needs a scan of the guests, which takes longer the more guests there are. So the plan of a drain,
 * which moves all volumes off a storage, uses one scan for all volumes. A drain on another node requests the plan of
 * one volume after another, so this file caches the scan for a while. A real move never relies on a cached scan.
 */
#include "modules/move/parts.h"

#include "base/alloc.h"
#include "base/try.h"
#include "modules/guest/guest.h"
#include "wire/json-literal.h"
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
        return s->failure.code < 0 ? error_set(err, s->failure.code, "%s", s->failure.text) : 0;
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

typedef struct MoveRequest {
        MoveSpec spec;
        StrList volumes;
        json_object *texts; /* owns the other strings of the spec */
} MoveRequest;

static void request_free(void *data)
{
        MoveRequest *q = data;

        strlist_deinit(&q->volumes);
        json_object_put(q->texts);
        free(q);
}

static MoveRequest *copy_request(const MoveSpec *spec)
{
        MoveRequest *q = xcalloc(1, sizeof(*q));

        for (size_t i = 0; spec->volumes && spec->volumes[i]; i++)
                strlist_append(&q->volumes, spec->volumes[i]);
        q->texts = JSON_OBJECT(J_STRING("storage", spec->storage), J_STRING("format", spec->format),
                               J_STRING("user", spec->user), J_STRING("round", spec->round),
                               J_STRING("guest", spec->guest));
        q->spec = *spec;
        q->spec.volumes = (const char *const *) q->volumes.items;
        q->spec.storage = json_get_string(q->texts, "storage");
        q->spec.format = json_get_string(q->texts, "format");
        q->spec.user = json_get_string(q->texts, "user");
        q->spec.round = json_get_string(q->texts, "round");
        q->spec.guest = json_get_string(q->texts, "guest");
        return q;
}

static int request_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        const MoveRequest *q = data;

        if (q->volumes.n == 0)
                return move_guests(j, &q->spec, !job_get_upid(j), ret, err);
        if (job_get_upid(j))
                return job_move(j, &q->spec, ret, err);
        if (q->spec.round)
                return plan_with_cached_scan(j, &q->spec, ret, err);
        return job_move_plan(j, &q->spec, ret, err);
}

static void request_begin(Core *c, const MoveSpec *spec, bool has_task, reply_fn fn, void *userdata)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        const char *guests = spec->guest ?: "all";
        char storage[STORAGE_ID_MAX];
        const char *volname = NULL, *first = spec->volumes ? spec->volumes[0] : guests;
        const bool is_volume = spec->volumes && !path_is_local(first);

        if (is_volume && (volid_split(first, storage, &volname, &err) < 0 || !core_find_usable(c, storage, &err))) {
                fn(userdata, NULL, &err);
                return;
        }
        job_begin(c,
                  &(JobSpec) { .name = "imgmove",
                               .id = volname ?: volid_get_file_name(first),
                               .storage = is_volume ? storage : spec->storage,
                               .volname = volname,
                               .has_task = has_task,
                               .user = spec->user,
                               .run = request_run,
                               .data = copy_request(spec),
                               .free_data = request_free },
                  fn, userdata);
}

void move_begin(Core *c, const MoveSpec *spec, reply_fn fn, void *userdata)
{
        request_begin(c, spec, true, fn, userdata);
}

void move_plan(Core *c, const MoveSpec *spec, reply_fn fn, void *userdata)
{
        request_begin(c, spec, false, fn, userdata);
}
