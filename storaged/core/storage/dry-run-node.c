/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tests a storage on this node for a dry run. A failed test is returned as a normal answer, because an error reply
 * would reach the requesting node without the affected field and the cause.
 */
#include <errno.h>

#include "base/clock.h"
#include "base/message.h"
#include "base/try.h"
#include "core/nodes/stream.h"
#include "core/storage/identity.h"
#include "core/storage/storage.h"
#include "core/storage/dry-run.h"
#include "wire/json-literal.h"
#include "wire/json.h"

#define TIMEOUT_USEC (30 * USEC_PER_SEC)

typedef struct Attempt {
        const Type *type;
        json_object *args;
} Attempt;

static const char *fix_for(int code)
{
        switch (-code) {
        case EACCES:
        case EPERM:
                return PUBLIC_MSG(DO_ALLOW_ACCESS, "give this node write access; an NFS export needs no_root_squash");
        case EROFS:
                return PUBLIC_MSG(DO_MAKE_WRITABLE, "export or mount it writable");
        case ENOSPC:
        case EDQUOT:
                return PUBLIC_MSG(DO_FREE_SPACE, "free some space there");
        case ETIMEDOUT:
        case ECONNREFUSED:
        case EHOSTUNREACH:
        case ENETUNREACH:
                return PUBLIC_MSG(DO_CHECK_SERVER, "check the server, and the network between it and this node");
        default:
                return NULL;
        }
}

static json_object *failure_to_json(const char *storage, const struct storaged_error *why)
{
        char fix[128] = PUBLIC_MSG(DO_LEAVE_OUT, "remove the cause, or leave this node out"), prefix[300];
        const char *rest;

        (void) snprintf(prefix, sizeof(prefix), "storage '%s': ", storage);
        rest = str_skip(why->text, prefix);
        if (why->param[0])
                (void) snprintf(fix, sizeof(fix),
                                PUBLIC_MSG(DO_CORRECT_FIELD, "correct '%s', or leave this node out", property),
                                why->param);
        return JSON_OBJECT(J_STRING("reason", rest ?: why->text), J_TEXT("field", why->param),
                           J_STRING("fix", fix_for(why->code) ?: fix));
}

static int attempt_run(Job *j, const Attempt *a, json_object **ret, struct storaged_error *err)
{
        StorageCall call = { .op = "try", .args = a->args, .fd = -1, .timeout_usec = TIMEOUT_USEC };
        uint64_t begin = now_usec();
        int r = job_worker(j, a->type, NULL, &call, ret, err);

        if (r == -ECANCELED)
                return r;
        if (r < 0)
                *ret = failure_to_json(json_get_string(a->args, "storage"), err);
        JSON_SET(*ret, J_UINT("ms", (now_usec() - begin) / USEC_PER_MSEC));
        return 0;
}

static void attempt_deinit(Attempt *a)
{
        json_object_put(a->args);
}

static int attempt_init(Attempt *a, Core *c, const DryRunCall *call, struct storaged_error *err)
{
        AUTO(config_freep) Config *parsed = NULL;
        AUTO_JSON *secrets = NULL;
        char own_name[STREAM_TOKEN_SIZE]; /* each node needs its own probe file, as all write at once */
        const StorageConfig *s;

        if (json_parse(call->secrets, strlen(call->secrets), &secrets) < 0)
                return error_set_param(err, -EINVAL, "secrets", "expected a JSON object");
        if (config_parse(c->schema, call->section, strlen(call->section), &parsed) < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        s = identity_find_given(c, parsed, call->storage, err);
        if (!s)
                return err->code;
        stream_make_token(own_name);
        a->type = s->type;
        a->args = storage_start_args(c, s);
        json_set_or_null(a->args, "secret_texts", TAKE(secrets));
        JSON_SET(a->args, J_STRING("mark", call->mark),
                 J_STRING("name", str_eq(call->mark, "none") ? own_name : call->name));
        return 0;
}

int job_dry_run_here(Job *j, const DryRunCall *call, json_object **ret, struct storaged_error *err)
{
        AUTO(attempt_deinit) Attempt a = { 0 };

        TRY(attempt_init(&a, job_get_core(j), call, err));
        return attempt_run(j, &a, ret, err);
}
