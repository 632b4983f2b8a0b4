/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The JSON of the structs in state.h: the stored journal, the answers of the API, and the messages between nodes. */
#include "base/try.h"
#include "modules/separate/state.h"
#include "wire/json-literal.h"

const char *const separate_phases[] = { "prepare", "move", "detach", "verify", "isolate", "abort" };

static const char *const actions[] = { [ACTION_STAY] = "stay", [ACTION_MOVE] = "move", [ACTION_COPY] = "copy" };
static const char *const marks[] = { [PROBE_FILE_WRITTEN] = "write", [PROBE_FILE_FOUND] = "look" };
static const char *const sides[] = { [SIDE_CLUSTER] = "cluster", [SIDE_NODE] = "node" };
static const char *const step_states[] = { [STEP_RUNNING] = "running", [STEP_FAILED] = "failed", [STEP_DONE] = "done" };
static const char *const states[] = { [SEPARATION_RUNNING] = "running",
                                      [SEPARATION_FAILED] = "failed",
                                      [SEPARATION_WAITING] = "waiting",
                                      [SEPARATION_DONE] = "done" };

#define TARGET_FIELDS(T)                                                                \
        JSON_STRING(T, target.storage, "storage"), JSON_STRING(T, target.type, "type"), \
                JSON_STRING(T, target.wwid, "wwid"), JSON_TREE(T, target.properties, "properties")

const JsonField separate_request_fields[] = {
        JSON_STRING(SeparateRequest, node, "node", JSON_REQUIRED),
        JSON_STRING(SeparateRequest, user, "user"),
        TARGET_FIELDS(SeparateRequest),
        JSON_TREE(SeparateRequest, secrets, "secrets"),
        JSON_UINT(SeparateRequest, bwlimit, "bwlimit", JSON_IF(SeparateRequest, has_bwlimit)),
        { 0 },
};

const JsonField listed_volume_fields[] = {
        JSON_UINT(SeparateVolume, size, "size", JSON_LENIENT),
        JSON_STRING(SeparateVolume, volid, "volid", JSON_REQUIRED),
        JSON_UINT(SeparateVolume, vmid, "vmid", JSON_IF(SeparateVolume, has_vmid), JSON_LENIENT),
        JSON_STRING(SeparateVolume, content, "content"),
        JSON_STRING(SeparateVolume, format, "format"),
        { 0 },
};

static const JsonField volume_fields[] = {
        JSON_UINT(SeparateVolume, size, "size", JSON_ALWAYS),
        JSON_STRING(SeparateVolume, volid, "volid", JSON_REQUIRED),
        JSON_UINT(SeparateVolume, vmid, "vmid", JSON_IF(SeparateVolume, has_vmid)),
        JSON_STRING(SeparateVolume, content, "content"),
        JSON_STRING(SeparateVolume, format, "format"),
        JSON_ENUM(SeparateVolume, action, "action", actions, JSON_REQUIRED),
        JSON_UINT(SeparateVolume, snapshots, "snapshots", JSON_ALWAYS),
        JSON_BOOL(SeparateVolume, is_live, "live", JSON_ALWAYS),
        JSON_TREE(SeparateVolume, shared_with, "shared_with"),
        JSON_STRING(SeparateVolume, base, "base"),
        JSON_STRING(SeparateVolume, target, "target"),
        JSON_BOOL(SeparateVolume, is_kept, "kept", JSON_IF(SeparateVolume, has_kept)),
        JSON_STRING(SeparateVolume, returned, "returned"),
        JSON_REST(SeparateVolume, rest),
        { 0 },
};

const JsonField separate_storage_fields[] = {
        JSON_STRING(SeparateStorage, id, "storage", JSON_REQUIRED),
        JSON_STRING(SeparateStorage, type, "type"),
        JSON_STRING(SeparateStorage, vg, "vg"),
        JSON_STRING(SeparateStorage, nodes, "nodes"),
        JSON_BOOL(SeparateStorage, is_listed, "listed", JSON_ALWAYS),
        JSON_STRINGS(SeparateStorage, shared_with, "shared_with", JSON_IF(SeparateStorage, has_shared_with)),
        JSON_STRINGS(SeparateStorage, wwids, "wwids", JSON_IF(SeparateStorage, has_wwids)),
        JSON_STRING(SeparateStorage, released, "released"),
        JSON_STRING(SeparateStorage, cut_off, "cut_off"),
        JSON_BOOL(SeparateStorage, is_by_hand, "by_hand"),
        JSON_REST(SeparateStorage, rest),
        { 0 },
};

const JsonField separate_probe_fields[] = {
        JSON_STRING(SeparateProbe, kind, "kind"),
        JSON_STRING(SeparateProbe, id, "id"),
        JSON_ENUM(SeparateProbe, mark, "mark", marks, JSON_LENIENT),
        JSON_UINT(SeparateProbe, avail, "avail", JSON_IF(SeparateProbe, has_avail)),
        JSON_INT(SeparateProbe, code, "errno"),
        JSON_STRING(SeparateProbe, reason, "reason"),
        JSON_STRING(SeparateProbe, warning, "warning"),
        { 0 },
};

/* --- the JSON fields of a plan */

static const JsonField finding_fields[] = {
        JSON_STRING(SeparateFinding, code, "code", JSON_REQUIRED),
        JSON_STRING(SeparateFinding, text, "text", JSON_REQUIRED),
        JSON_STRING(SeparateFinding, remedy, "remedy", JSON_REQUIRED),
        JSON_STRING(SeparateFinding, volid, "volid"),
        { 0 },
};

static const JsonField guest_fields[] = {
        JSON_STRING(SeparateGuest, id, "id"),
        JSON_UINT(SeparateGuest, vmid, "vmid"),
        JSON_STRING(SeparateGuest, name, "name"),
        JSON_STRING(SeparateGuest, type, "type"),
        JSON_BOOL(SeparateGuest, is_running, "running", JSON_ALWAYS),
        { 0 },
};

static const JsonField votes_fields[] = {
        JSON_INT(SeparateVotes, before, "before", JSON_ALWAYS),
        JSON_INT(SeparateVotes, after, "after", JSON_ALWAYS),
        JSON_INT(SeparateVotes, quorum, "quorum", JSON_ALWAYS),
        JSON_INT(SeparateVotes, spare, "spare", JSON_ALWAYS),
        JSON_BOOL(SeparateVotes, has_device, "qdevice", JSON_ALWAYS),
        { 0 },
};

const JsonField separate_plan_fields[] = {
        JSON_STRUCTS(SeparatePlan, guests, "guests", guest_fields, JSON_ALWAYS),
        JSON_STRUCTS(SeparatePlan, volumes, "volumes", volume_fields, JSON_REQUIRED),
        JSON_STRUCTS(SeparatePlan, storages, "storages", separate_storage_fields, JSON_ALWAYS),
        JSON_STRINGS(SeparatePlan, ha, "ha", JSON_ALWAYS),
        JSON_STRINGS(SeparatePlan, replication, "replication", JSON_ALWAYS),
        JSON_STRUCTS(SeparatePlan, blockers, "blockers", finding_fields, JSON_REQUIRED),
        JSON_STRUCTS(SeparatePlan, warnings, "warnings", finding_fields, JSON_ALWAYS),
        JSON_UINT(SeparatePlan, bytes, "bytes", JSON_ALWAYS),
        JSON_UINT(SeparatePlan, needed, "needed"),
        JSON_BOOL(SeparatePlan, has_domains, "libvirt"),
        JSON_STRING(SeparatePlan, node, "node", JSON_REQUIRED),
        JSON_STRUCT(SeparatePlan, votes, "votes", votes_fields, JSON_IF(SeparatePlan, has_votes)),
        JSON_STRING(SeparatePlan, storage, "storage"),
        JSON_STRING(SeparatePlan, type, "type"),
        JSON_UINT(SeparatePlan, avail, "avail", JSON_IF(SeparatePlan, has_avail)),
        JSON_UINT(SeparatePlan, rate, "rate", JSON_IF(SeparatePlan, has_estimate)),
        JSON_UINT(SeparatePlan, seconds, "seconds", JSON_IF(SeparatePlan, has_estimate)),
        JSON_REST(SeparatePlan, rest),
        { 0 },
};

/* --- converting the journal to and from JSON */

static const JsonField outcome_fields[] = {
        JSON_ENUM(StepOutcome, state, "state", step_states, JSON_REQUIRED),
        JSON_INT(StepOutcome, time, "time"),
        JSON_STRING(StepOutcome, found, "found"),
        JSON_REST(StepOutcome, rest),
        { 0 },
};

static const JsonField proof_fields[] = {
        JSON_STRING(SeparateProof, storage, "storage", JSON_REQUIRED),
        JSON_ENUM(SeparateProof, side, "side", sides),
        JSON_STRING(SeparateProof, node, "node", JSON_REQUIRED),
        JSON_BOOL(SeparateProof, is_owner, "owner", JSON_ALWAYS),
        JSON_STRING(SeparateProof, tried, "tried"),
        JSON_STRING(SeparateProof, result, "result"),
        JSON_BOOL(SeparateProof, is_ok, "ok", JSON_ALWAYS),
        JSON_STRING(SeparateProof, remedy, "remedy"),
        JSON_REST(SeparateProof, rest),
        { 0 },
};

static const JsonField log_fields[] = {
        JSON_INT(SeparateLogLine, time, "time", JSON_ALWAYS),
        JSON_STRING(SeparateLogLine, text, "text"),
        JSON_REST(SeparateLogLine, rest),
        { 0 },
};

static const JsonField notes_fields[] = {
        JSON_BOOL(SeparateNotes, is_exclusive, "exclusive"),
        JSON_REST(SeparateNotes, rest),
        { 0 },
};

/* "steps" is {NAME: outcome} for each step that has begun and was not undone; see read_steps(). */
static const JsonField journal_fields[] = {
        JSON_UINT(Separation, version, "version", JSON_REQUIRED),
        JSON_STRING(Separation, node, "node", JSON_REQUIRED),
        TARGET_FIELDS(Separation),
        JSON_UINT(Separation, bwlimit, "bwlimit", JSON_IF(Separation, has_bwlimit)),
        JSON_STRUCTS(Separation, volumes, "volumes", volume_fields, JSON_ALWAYS),
        JSON_UINT(Separation, bytes, "bytes", JSON_ALWAYS),
        JSON_BOOL(Separation, has_secrets, "has_secrets", JSON_ALWAYS),
        JSON_UINT(Separation, n_guests, "guests", JSON_ALWAYS),
        JSON_INT(Separation, started, "started", JSON_ALWAYS),
        JSON_TREE(Separation, other_steps, "steps"),
        JSON_STRUCT(Separation, notes, "notes", notes_fields, JSON_ALWAYS),
        JSON_STRUCTS(Separation, storages, "storages", separate_storage_fields, JSON_ALWAYS),
        JSON_STRUCTS(Separation, proof, "proof", proof_fields, JSON_ALWAYS),
        JSON_STRUCTS(Separation, log, "log", log_fields, JSON_ALWAYS),
        JSON_ENUM(Separation, phase, "phase", separate_phases),
        JSON_ENUM(Separation, state, "state", states),
        JSON_STRING(Separation, runner, "runner"),
        JSON_STRING(Separation, upid, "upid"),
        JSON_INT(Separation, time, "time"),
        JSON_STRING(Separation, error, "error"),
        JSON_BOOL(Separation, has_rejoined, "has_rejoined"),
        JSON_REST(Separation, rest),
        { 0 },
};

static int copy_object(json_object *from, json_object **ret)
{
        AUTO_JSON *copy = json_empty_object();

        if (from && !json_object_is_type(from, json_type_object))
                return -EBADMSG;
        if (from) {
                json_object_object_foreach (from, key, value)
                        json_set_or_null(copy, key, json_object_get(value));
        }
        *ret = TAKE(copy);
        return 0;
}

/* Parses the outcomes of the known steps into s->steps. Unknown steps, from a later release, stay in s->other_steps. */
static int read_steps(Separation *s)
{
        AUTO_JSON *all = TAKE(s->other_steps);
        int r = TRY(copy_object(all, &s->other_steps));

        for (enum separate_step step = 0; r >= 0 && step < STEP_MAX; step++) {
                const char *name = separate_step_get(step)->name;

                if (json_get(all, name))
                        r = json_struct_read(outcome_fields, json_get(all, name), &s->steps[step], NULL);
                json_object_object_del(s->other_steps, name);
        }
        return r;
}

int separation_from_json(json_object *journal, Separation *ret)
{
        int r = json_struct_read(journal_fields, journal, ret, NULL);

        if (r >= 0 && !ret->target.properties)
                ret->target.properties = json_empty_object();
        const bool is_valid = ret->version == SEPARATION_VERSION && ret->target.storage &&
                              json_object_is_type(ret->target.properties, json_type_object);
        if (r >= 0 && !is_valid)
                r = -EBADMSG;
        if (r >= 0)
                r = read_steps(ret);
        if (r < 0)
                separation_deinit(ret);
        return r;
}

json_object *separation_to_json(const Separation *s)
{
        AUTO_JSON *journal = json_struct_new(journal_fields, s), *steps = NULL;
        int r = copy_object(s->other_steps, &steps);

        for (enum separate_step step = 0; r >= 0 && step < STEP_MAX; step++)
                if (s->steps[step].state != STEP_PENDING)
                        JSON_SET(steps, J_VALUE(separate_step_get(step)->name,
                                                json_checked(json_struct_new(outcome_fields, &s->steps[step]))));
        if (r < 0)
                return NULL;
        JSON_SET(journal, J_VALUE("steps", TAKE(steps)));
        return TAKE(journal);
}

static void add_outcome(const StepOutcome *o, json_object *row)
{
        JSON_SET(row, J_STRING("state", step_states[o->state] ?: "pending"), J_STRING("found", o->found));
        if (o->time != 0)
                JSON_SET(row, J_INT("time", o->time));
}

json_object *separation_steps_to_json(const Separation *s)
{
        AUTO_JSON *rows = json_array();

        for (enum separate_step i = 0; i < STEP_MAX; i++) {
                const Step *step = separate_step_get(i);
                bool is_on_node = step->flags & STEP_ON_NODE;
                json_object *row;

                bool is_of_other_side = s && separation_is_committed(s) && is_on_node != s->is_alone;

                if (is_of_other_side && s->steps[i].state == STEP_PENDING)
                        /*
                         * Omit the step: once the node was told to leave, it and the cluster don't see each other's
                         * progress.
                         */
                        continue;
                row = json_push_object(rows);
                JSON_SET(row, J_STRING("name", step->name),
                         J_STRING("phase", separate_phases[separate_step_get_phase(i)]), J_STRING("title", step->title),
                         J_STRING("side", sides[is_on_node ? SIDE_NODE : SIDE_CLUSTER]),
                         J_BOOL01("undoable", !step->is_final));
                if (s)
                        add_outcome(&s->steps[i], row);
        }
        return TAKE(rows);
}

/* --- freeing the structs of state.h */

void separate_volume_deinit(SeparateVolume *v)
{
        json_struct_deinit(volume_fields, v);
}

void separate_volumes_deinit(SeparateVolumes *rows)
{
        VEC_EACH (v, rows)
                separate_volume_deinit(v);
        VEC_DEINIT(rows);
}

void separate_storages_deinit(SeparateStorages *rows)
{
        VEC_EACH (row, rows)
                json_struct_deinit(separate_storage_fields, row);
        VEC_DEINIT(rows);
}

void separate_probe_deinit(SeparateProbe *probe)
{
        json_struct_deinit(separate_probe_fields, probe);
}

void separate_plan_deinit(SeparatePlan *plan)
{
        json_struct_deinit(separate_plan_fields, plan);
}

void step_outcome_deinit(StepOutcome *outcome)
{
        json_struct_deinit(outcome_fields, outcome);
}

void separation_deinit(Separation *s)
{
        for (enum separate_step step = 0; step < STEP_MAX; step++)
                step_outcome_deinit(&s->steps[step]);
        json_struct_deinit(journal_fields, s);
}

void separate_proof_deinit(SeparateProof *proof)
{
        json_struct_deinit(proof_fields, proof);
}

void separation_shorten_log(Separation *s)
{
        json_struct_deinit(log_fields, &s->log.items[0]);
        VEC_REMOVE(&s->log, 0);
}
