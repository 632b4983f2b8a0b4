/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A look at the guests costs as much as there are guests, so a drain's plan takes one for all volumes. A drain on
 * another node asks for one volume after another: its survey is kept here for a while. A move never relies on one.
 */
#include "core/move/parts.h"

#include "core/guest/guest.h"

#define KEPT_USEC (60 * USEC_PER_SEC)
#define KEPT_MAX 4

typedef struct Kept {
        char *key;
        MoveSurvey survey;
        unsigned n_refs;
} Kept;

static Kept *kept[KEPT_MAX];

int job_move_survey(Job *j, const char *storage, MoveSurvey *s, struct storaged_error *err)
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

int survey_plan(Job *j, const MoveSpec *spec, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) char *storage = strndup(spec->volumes[0], strcspn(spec->volumes[0], ":")), *key = NULL;
        AUTO(kept_unrefp) Kept *k = NULL;
        MoveSpec surveyed = *spec;
        int r;

        if (!storage || str_printf(&key, "%s/%s", storage, spec->round) < 0 ||
            !(k = find(key) ?: calloc(1, sizeof(*k))))
                return move_check_memory(-ENOMEM, err);
        k->n_refs++;
        r = job_move_survey(j, storage, &k->survey, err);
        if (!k->key && r != -ECANCELED) {
                k->key = TAKE(key);
                keep(job_get_core(j), k);
        }
        surveyed.guests = &k->survey.guests;
        return r < 0 ? r : job_move_plan(j, &surveyed, ret, err);
}
