/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Starts and ends claims, which are requests that clear the stale leases and migration tickets that block a volume.
 *
 * An activation or deactivation is first tried directly. Usually nothing blocks it, and then only the core's job
 * runs. That does not work for a change to the volume, which may reply with a task id before its outcome is
 * known. So for a change, the obstacles are cleared first.
 */
#include "base/alloc.h"
#include "base/try.h"
#include "modules/guest-claim/claim-parts.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/guard.h"
#include "core/config/config.h"
#include "core/config/schema.h"
#include "core/volume/volume-job.h"
#include "wire/json-literal.h"

typedef int (*claim_fn)(Job *j, void *data, json_object **ret, struct storaged_error *err);

static Claim *claim_free(Claim *c)
{
        if (!c)
                return NULL;
        json_object_put(c->call.args);
        free(c->storage);
        free(c->volid);
        free(c->user);
        free(c->peer);
        free(c);
        return NULL;
}
DEFINE_CLEANUP(Claim *, claim_free)

static int claim_new(Core *core, const VolumeCall *call, const ClaimOptions *options, Claim **ret)
{
        AUTO(claim_freep) Claim *c = xcalloc(1, sizeof(*c));

        c->core = core;
        c->begin_usec = now_usec();
        c->options = *options;
        c->options.reclaim |= options->peer != NULL;
        c->options.peer = c->peer = xstrdup(options->peer);
        c->call = (VolumeCall) { .op = call->op, .is_sync = call->is_sync };
        c->call.storage = c->storage = xstrdup(volume_get_storage(core, call));
        c->call.user = c->user = xstrdup(call->user ?: "root@pam");
        c->volid = xasprintf("%s:%s", c->storage, call->volname);
        if (json_object_deep_copy(call->args, &c->call.args, NULL) < 0)
                return -ENOMEM;
        c->call.volname = c->volid + strlen(c->storage) + 1;
        *ret = TAKE(c);
        return 0;
}

static void on_end(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        AUTO(claim_freep) Claim *c = userdata;

        c->fn(c->userdata, reply, err);
}

static void begin_job(Claim *c, const char *name, claim_fn run, reply_fn then)
{
        job_begin(c->core, &(JobSpec) { .name = name, .id = c->volid, .run = run, .data = c }, then, c);
}

static void on_first_attempt(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        Claim *c = userdata;

        if (!err || err->code != -EBUSY) {
                on_end(c, reply, err);
                return;
        }
        c->refusal = *err;
        if (c->call.op == VOLUME_ACTIVATE)
                begin_job(c, "activate", claim_activate, on_end);
        /* Report success: the volume has no lease to release, and other guests on this node still read it. */
        else if (c->is_unleased)
                on_end(c, &(Reply) { 0 }, NULL);
        else
                begin_job(c, "deactivate", claim_deactivate, on_end);
}

/*
 * Runs the requested change after the blocking leases and migration tickets were cleared. If one is left, the change
 * itself fails.
 */
static void on_cleared(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        Claim *c = userdata;

        if (err && err->code == -ECANCELED)
                on_end(c, reply, err);
        else
                volume_call(c->core, &c->call, on_end, c);
}

static bool has_ticket(const Claim *c)
{
        AUTO(freep) char *path = NULL;

        return c->is_shared && !guard_is_slow() && ticket_path(&c->core->paths, c->volid, &path) >= 0 &&
               fs_glance_exists(path) > 0;
}

/* Tells whether the call activates a disk for writing, and so takes a lease in the cluster. */
static bool takes_shared_lease(const Claim *c)
{
        return c->is_shared && !c->is_unleased && !json_get(c->call.args, "mode") &&
               !json_get(c->call.args, "snapshot");
}

static void activate(Claim *c)
{
        if (takes_shared_lease(c))
                claim_note_activation(c);
        if (c->peer && takes_shared_lease(c))
                begin_job(c, "activate", claim_activate, on_end);
        else
                volume_call(c->core, &c->call, on_first_attempt, c);
}

static void on_admitted(void *userdata, const Reply *reply, const struct storaged_error *err)
{
        if (err)
                on_end(userdata, reply, err);
        else
                activate(userdata);
}

static int begin_activation(Claim *c)
{
        json_object *args = c->call.args;
        bool is_plain = !json_get(args, "mode") && !json_get(args, "snapshot");

        if (c->options.reclaim && c->is_unleased && is_plain)
                JSON_SET(args, J_STRING("mode", "read-only"));
        if (c->options.guest > 0 && takes_shared_lease(c))
                begin_job(c, "admit", claim_admit_guest, on_admitted);
        else
                activate(c);
        return 0;
}

static void begin_deactivation(Claim *c)
{
        const bool is_of_snapshot = json_get(c->call.args, "snapshot");

        if (!is_of_snapshot)
                claim_forget_activations(c);
        if (!is_of_snapshot && (has_ticket(c) || claim_must_postpone(c)))
                begin_job(c, "deactivate", claim_deactivate, on_end);
        else
                volume_call(c->core, &c->call, on_first_attempt, c);
}

static bool should_clear_before_change(const Claim *c)
{
        return c->is_shared && (c->options.reclaim || (!c->is_unleased && !guard_is_slow()));
}

static bool is_forced_activation(const Claim *c)
{
        return c->options.kind == CLAIM_CALL && c->call.op == VOLUME_ACTIVATE &&
               json_get_bool(c->call.args, "force", false);
}

/* Starts the requested work on the volume. If starting succeeds, `c` is freed when that work ends. */
static int begin(Claim *c)
{
        static const struct {
                const char *name;
                claim_fn run;
        } kinds[] = {
                [CLAIM_RELEASE] = { "release", claim_release },
                [CLAIM_HANDOFF] = { "handoff", claim_handoff },
                [CLAIM_SHARE] = { "share", claim_share },
                [CLAIM_UNSHARE] = { "unshare", claim_unshare },
                [CLAIM_PREPARE_ROLLBACK] = { "prepare-rollback", claim_prepare_rollback },
        };

        if (is_forced_activation(c)) {
                begin_job(c, "settle", claim_before_takeover, on_cleared);
                return 0;
        }
        if (c->options.reclaim)
                JSON_SET(c->call.args, J_BOOL01("reclaim", true));
        if (c->options.kind != CLAIM_CALL)
                begin_job(c, kinds[c->options.kind].name, kinds[c->options.kind].run, on_end);
        else if (c->call.op == VOLUME_ACTIVATE)
                return begin_activation(c);
        else if (c->call.op == VOLUME_DEACTIVATE)
                begin_deactivation(c);
        else if (should_clear_before_change(c))
                begin_job(c, "reclaim", claim_before_change, on_cleared);
        else
                volume_call(c->core, &c->call, on_end, c);
        return 0;
}

static bool is_concerned(const VolumeCall *call, const ClaimOptions *o)
{
        if (o->kind != CLAIM_CALL || o->settle)
                return true;
        if (call->op == VOLUME_DEACTIVATE && json_get(call->args, "pid"))
                return true;
        if (call->op == VOLUME_ACTIVATE)
                return true;
        return o->reclaim || (call->op != VOLUME_IMPORT_DIFFERENCE && volume_op_has(&volume_ops[call->op], OP_WRITES));
}

static int check(Core *core, const VolumeCall *call, const ClaimOptions *o, Claim **ret, struct storaged_error *err)
{
        const StorageConfig *s = core_find_usable(core, volume_get_storage(core, call), err);
        struct storaged_volname name;

        if (s)
                TRY(volume_parse_leased(s, call->volname, &name, err));
        else
                TRY(err->code);
        if (o->kind != CLAIM_CALL && o->kind != CLAIM_PREPARE_ROLLBACK && !s->is_shared)
                return error_set_param(
                        err, -EINVAL, "volume",
                        MSG(STORAGE_NOT_SHARED_NODE, "storage '%s' is not shared: no other node has its volumes"),
                        s->id);
        if (claim_new(core, call, o, ret) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        (*ret)->is_shared = s->is_shared;
        (*ret)->is_unleased = name.is_base || !(name.content & (STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_ROOTDIR));
        return 0;
}

void claim_call(Core *core, const VolumeCall *call, const ClaimOptions *options, reply_fn fn, void *userdata)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        Claim *c = NULL;

        if (!is_concerned(call, options)) {
                volume_call(core, call, fn, userdata);
                return;
        }
        if (check(core, call, options, &c, &err) < 0) {
                fn(userdata, NULL, &err);
                return;
        }
        c->fn = fn;
        c->userdata = userdata;
        if (begin(c) < 0) {
                (void) error_set(&err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
                on_end(c, NULL, &err);
        }
}
