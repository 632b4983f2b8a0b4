/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The decisions of a separation that follow from its journal alone. */
#include "base/alloc.h"
#include "modules/separate/state.h"

#include <assert.h>

const Step *separate_step_get(enum separate_step step)
{
        assert(step < STEP_MAX);
        return &separate_procedure.steps[step];
}

enum separate_phase separate_step_get_phase(enum separate_step step)
{
        return separate_step_get(step)->flags & STEP_PHASE_MASK;
}

static bool is_of_this_side(const Separation *s, enum separate_step step)
{
        return ((separate_step_get(step)->flags & STEP_ON_NODE) != 0) == s->is_alone;
}

/* --- deciding which step and which command come next */

bool separation_is_committed(const Separation *s)
{
        return s->steps[STEP_LEAVE].state != STEP_PENDING;
}

bool separation_wants_step(const Separation *s, enum separate_step step)
{
        if (separate_step_get_phase(step) != s->phase || !is_of_this_side(s, step) || s->awaits_administrator)
                return false;
        return s->steps[step].state != STEP_DONE ||
               ((separate_step_get(step)->flags & STEP_REPEATED) && !separation_is_committed(s));
}

enum separate_step separation_find_next(const Separation *s)
{
        enum separate_step step = 0;

        while (step < STEP_MAX && (!is_of_this_side(s, step) || s->steps[step].state == STEP_DONE))
                step++;
        return step;
}

const char *separation_get_advice(const Separation *s)
{
        enum separate_step next = separation_find_next(s);
        enum separate_phase phase;

        if (s->phase == SEPARATE_ABORT)
                return separate_phases[SEPARATE_ABORT];
        if (next == STEP_MAX)
                return NULL;
        phase = separate_step_get_phase(next);
        return separate_phases[phase == SEPARATE_ISOLATE && separation_find_failed_proof(s) ? SEPARATE_VERIFY : phase];
}

static bool is_same_target(const SeparateTarget *a, const SeparateTarget *b)
{
        return str_eq(a->storage, b->storage) && str_eq(a->type, b->type) && str_eq(a->wwid, b->wwid) &&
               json_object_equal(a->properties, b->properties);
}

int separation_check_request(const Separation *s, const SeparateRequest *request, struct storaged_error *err)
{
        enum separate_step next = separation_find_next(s);

        if (separation_is_committed(s) && request->phase != SEPARATE_ISOLATE)
                return error_set(err, -EBUSY,
                                 MSG(NODE_TOLD_LEAVE, "node '%s' was told to leave, which can't be undone: %s"),
                                 s->node,
                                 s->state == SEPARATION_DONE
                                         ? MSG(HAS_JOIN_NEW_NODE, "it has to join as a new node")
                                         : MSG(FINISH_SEPARATE_ISOLATE, "finish with pvesm separate isolate"));
        if (request->phase == SEPARATE_ABORT)
                return 0;
        if (s->phase == SEPARATE_ABORT)
                return error_set(err, -EBUSY,
                                 MSG(SEPARATION_NODE_PARTLY_UNDONE,
                                     "the separation of node '%s' is partly undone: run pvesm separate abort %s"),
                                 s->node, s->node);
        if (next < STEP_MAX && separate_step_get_phase(next) < request->phase)
                return error_set(err, -EBUSY,
                                 "node '%s': " MSG(STEP_HAS_NOT_SUCCEEDED,
                                                   "step '%s' has not succeeded: run pvesm separate %s %s first"),
                                 s->node, separate_step_get(next)->name, separate_phases[separate_step_get_phase(next)],
                                 s->node);
        if (request->target.storage &&
            !(str_eq(request->node, s->node) && is_same_target(&request->target, &s->target)))
                return error_set(err, -EEXIST,
                                 MSG(SEPARATED_ONTO_STORAGE, "node '%s' is being separated onto storage '%s', with "
                                                             "other options: repeat those, or abort first"),
                                 s->node, s->target.storage);
        return 0;
}

bool separation_is_about_to_commit(const Separation *s)
{
        for (enum separate_step step = 0; step < STEP_LEAVE; step++)
                if (s->steps[step].state == STEP_PENDING || s->steps[step].state == STEP_FAILED)
                        return false;
        return s->phase == SEPARATE_ISOLATE && s->steps[STEP_REVERIFY].state == STEP_DONE;
}

void separation_forget_step(Separation *s, enum separate_step step)
{
        step_outcome_deinit(&s->steps[step]);
}

void separation_repeat_step(Separation *s, enum separate_step step)
{
        assert(!separate_step_get(step)->is_final);
        if (s->steps[step].state == STEP_PENDING)
                return;
        s->steps[step].state = STEP_FAILED;
        /* Ignore a failure to set the text, because it is only for display. */
        str_assign(&s->steps[step].found, MSG(HAS_REPEATED, "it has to be repeated"));
}

void separation_withdraw_commit(Separation *s)
{
        for (enum separate_step step = STEP_LEAVE; step < STEP_MAX; step++)
                separation_forget_step(s, step);
}

/* --- counting, updating and finding the journal's volumes and storages */

uint64_t separation_count_bytes(const Separation *s)
{
        uint64_t bytes = 0;

        VEC_EACH (v, &s->volumes)
                bytes += v->action == ACTION_STAY ? 0 : v->size;
        return bytes;
}

uint64_t separation_count_done(const Separation *s, const SeparateVolume *current)
{
        uint64_t bytes = 0;

        VEC_EACH (v, &s->volumes)
                if (v != current && v->action != ACTION_STAY && (s->phase == SEPARATE_ABORT ? v->returned : v->target))
                        bytes += v->size;
        return bytes;
}

static bool has_volume(const Separation *s, const char *volid)
{
        VEC_EACH (v, &s->volumes)
                if (str_eq(v->volid, volid))
                        return true;
        return false;
}

int separation_update_volumes(Separation *s, SeparateVolumes *planned)
{
        for (size_t i = s->volumes.n; i-- > 0;)
                if (!s->volumes.items[i].target) {
                        separate_volume_deinit(&s->volumes.items[i]);
                        VEC_REMOVE(&s->volumes, i);
                }
        VEC_EACH (v, planned) {
                if (v->action == ACTION_STAY || has_volume(s, v->volid))
                        continue;
                VEC_APPEND(&s->volumes, *v);
                *v = (SeparateVolume) { 0 };
        }
        s->bytes = separation_count_bytes(s);
        return 0;
}

const SeparateStorage *separate_storages_find(const SeparateStorages *rows, const char *id)
{
        VEC_EACH (row, rows)
                if (str_eq(row->id, id))
                        return row;
        return NULL;
}

/* --- evaluating the probes that test access to storages */

const SeparateProof *separation_find_failed_proof(const Separation *s)
{
        VEC_EACH (p, &s->proof)
                if (!p->is_ok)
                        return p;
        return NULL;
}

bool separation_is_unmapped(const Separation *s, const char *storage)
{
        VEC_EACH (p, &s->proof)
                if (str_eq(p->storage, storage) && str_eq(p->node, s->node) && str_eq(p->result, PROOF_UNMAPPED))
                        return true;
        return false;
}

bool probe_is_same(const SeparateProbe *written, const SeparateProbe *seen)
{
        if (written->mark == PROBE_FILE_WRITTEN)
                return seen->mark == PROBE_FILE_FOUND;
        return str_eq(seen->kind, written->kind ?: "") && str_eq(seen->id ?: "", written->id ?: "");
}

bool probe_is_conclusive(const SeparateProbe *probe)
{
        int64_t code = probe->code;

        return code == 0 || code == ENOENT || code == ENODEV || code == ENOMEDIUM || code == EACCES || code == EPERM ||
               code == EKEYREJECTED;
}

bool probe_is_squashed(const SeparateProbe *probe, const struct storaged_traits *traits)
{
        return probe->code == EACCES && (traits->flags & STORAGED_TRAIT_CONTENT_DIRS) &&
               !(traits->flags & STORAGED_TRAIT_MOUNTED);
}
