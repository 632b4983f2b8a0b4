/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A move and its dry run as jobs of their own.
 *
 * A look at the guests costs as much as there are guests, so a drain's plan takes one for all volumes. A drain on
 * another node asks for one volume after another: its survey is kept here for a while. A move never relies on one.
 */
#include "modules/move/parts.h"

#include "modules/guest/guest.h"
#include "wire/volname.h"

#define KEPT_USEC (60 * USEC_PER_SEC)
#define KEPT_MAX 4

typedef struct Kept {
        char *key;
        MoveScan survey;
        unsigned n_refs;
} Kept;

static Kept *kept[KEPT_MAX];

int job_move_scan(Job *j, const char *storage, MoveScan *s, struct storaged_error *err)
{
        if (!s->is_taken) {
                s->failure = (struct storaged_error) STORAGED_ERROR_INIT;
                s->failure.code = job_guests_for_moves(j, storage, NULL, &s->guests, &s->failure);
                s->is_taken = true;
        }
        return s->failure.code < 0 ? error_set(err, s->failure.code, "%s", s->failure.text) : 0;
}

static void kept_unrefp(Kept **k)
{
        if (!*k || --(*k)->n_refs > 0)
                return;
        inventory_deinit(&(*k)->survey.guests);
        free((*k)->key);
        free(*k);
}

static int keep_run(Job *j, void *slot, json_object **ret, struct storaged_error *err)
{
        (void) slot, (void) ret;
        return job_sleep(j, KEPT_USEC, err);
}

static void keep_end(void *data)
{
        Kept **slot = data;

        kept_unrefp(slot);
        *slot = NULL;
}

static void on_kept(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        (void) userdata, (void) reply, (void) err;
}

/* If all slots are taken, the newest survey replaces the first, and inherits what is left of its time. */
static void keep(Core *c, Kept *k)
{
        Kept **slot = kept;

        while (slot < kept + KEPT_MAX && *slot)
                slot++;
        k->n_refs++;
        if (slot == kept + KEPT_MAX) {
                kept_unrefp(&kept[0]);
                kept[0] = k;
                return;
        }
        *slot = k;
        job_begin(c,
                  &(JobSpec) { .name = "keep", .id = "survey", .run = keep_run, .data = slot, .free_data = keep_end },
                  on_kept, NULL);
}

static Kept *find(const char *key)
{
        for (size_t i = 0; i < KEPT_MAX; i++)
                if (kept[i] && str_eq(kept[i]->key, key))
                        return kept[i];
        return NULL;
}

static int survey_plan(Job *j, const MoveSpec *spec, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) char *storage = strndup(spec->volumes[0], strcspn(spec->volumes[0], ":")), *key = NULL;
        AUTO(kept_unrefp) Kept *k = NULL;
        MoveSpec surveyed = *spec;
        int r;

        if (!storage || str_printf(&key, "%s/%s", storage, spec->round) < 0 ||
            !(k = find(key) ?: calloc(1, sizeof(*k))))
                return error_oom(err);
        k->n_refs++;
        r = job_move_scan(j, storage, &k->survey, err);
        if (!k->key && r != -ECANCELED) {
                k->key = TAKE(key);
                keep(job_get_core(j), k);
        }
        surveyed.guests = &k->survey.guests;
        return r < 0 ? r : job_move_plan(j, &surveyed, ret, err);
}

typedef struct MoveRequest {
        MoveSpec spec;
        StrList volumes;
        json_object *texts; /* owns the other strings of the spec */
} MoveRequest;

static void request_free(void *data)
{
        MoveRequest *q = data;

        if (!q)
                return;
        strlist_deinit(&q->volumes);
        json_object_put(q->texts);
        free(q);
}

static int request_init(MoveRequest *q, const MoveSpec *spec)
{
        for (size_t i = 0; spec->volumes && spec->volumes[i]; i++)
                if (strlist_adds(&q->volumes, spec->volumes[i]) < 0)
                        return -ENOMEM;
        q->texts = TEXTS("storage", spec->storage, "format", spec->format, "user", spec->user, "round", spec->round,
                         "guest", spec->guest);
        q->spec = *spec;
        q->spec.volumes = (const char *const *) q->volumes.items;
        q->spec.storage = json_get_string(q->texts, "storage");
        q->spec.format = json_get_string(q->texts, "format");
        q->spec.user = json_get_string(q->texts, "user");
        q->spec.round = json_get_string(q->texts, "round");
        q->spec.guest = json_get_string(q->texts, "guest");
        return q->texts ? 0 : -ENOMEM;
}

static int request_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        const MoveRequest *q = data;

        if (q->volumes.n == 0)
                return move_guests(j, &q->spec, !job_get_upid(j), ret, err);
        return (job_get_upid(j) ? job_move : q->spec.round ? survey_plan : job_move_plan)(j, &q->spec, ret, err);
}

static void request_begin(Core *c, const MoveSpec *spec, bool has_task, reply_fn fn, void *userdata)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        MoveRequest *q = calloc(1, sizeof(*q));
        char storage[STORAGE_ID_MAX];
        const char *volname = NULL, *first = spec->volumes ? spec->volumes[0] : spec->guest ?: "all";
        const bool is_volume = spec->volumes && !path_is_local(first);

        if (move_check_memory(q ? request_init(q, spec) : -ENOMEM, &err) < 0 ||
            (is_volume && (volid_split(first, storage, &volname, &err) < 0 || !core_find_usable(c, storage, &err)))) {
                request_free(q);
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
                               .data = q,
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
