/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The storage may be in use here, or somebody is about to add it. The first kind is asked by its own worker, the second
 * by a worker for this one call, with the definition that came along. A mark is written where data is written, which
 * needs an activated storage; looking for one does not.
 */
#include "core/storage/identity.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/random.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/macro.h"
#include "base/message.h"
#include "core/storage/storage.h"
#include "wire/json-literal.h"
#include "wire/json.h"

#define TIMEOUT_USEC (8 * USEC_PER_SEC)

const StorageConfig *identity_find_given(const Core *c, const Config *parsed, const char *storage,
                                         struct storaged_error *err)
{
        const StorageConfig *s = config_find(parsed, storage);

        if (!s || s->line == 0)
                (void) error_set_param(err, -EINVAL, "config",
                                       MSG(SECTION_NOT_DEFINE_STORAGE, "the section does not define storage '%s'"),
                                       storage);
        else if (!s->type || !s->type->has_plugin)
                (void) error_set(err, -EOPNOTSUPP,
                                 "storage '%s': " PUBLIC_MSG(NO_PLUGIN_ON_NODE,
                                                             "no plugin for type '%s' is installed on node '%s'", type,
                                                             node),
                                 storage, s->type_name, c->node);
        else if (s->broken)
                (void) error_set(err, -EINVAL,
                                 PUBLIC_MSG(STORAGE_BROKEN, "storage '%s' can't be used: %s", storage, reason), storage,
                                 s->broken);
        else
                return s;
        return NULL;
}

static void on_deactivated(void *userdata, const char *body, size_t len, const struct storaged_error *err)
{
        (void) userdata, (void) body, (void) len;
        if (err && err->code != -EOPNOTSUPP)
                log_warning("%s", err->text); /* a mount that stays is found by the next try */
}

/* Nobody waits for it. */
static void deactivate(Core *c, const StorageConfig *s)
{
        StorageCall call = { .op = "deactivate", .fd = -1, .timeout_usec = TIMEOUT_USEC, .done = on_deactivated };
        struct storaged_error err = STORAGED_ERROR_INIT;

        if (oneshot_run(c, s->type, s, &call, NULL, &err) < 0)
                log_warning("%s", err.text);
}

int job_identify(Job *j, const IdentityCall *call, json_object **ret, struct storaged_error *err)
{
        Core *c = job_get_core(j);
        AUTO(config_freep) Config *parsed = NULL;
        AUTO_JSON *args = JSON_OBJECT(J_STRING("mark", call->mark), J_STRING("name", call->name));
        StorageCall identify = { .op = "identify", .args = args, .fd = -1, .timeout_usec = TIMEOUT_USEC };
        const StorageConfig *s;
        int r;

        if (call->text && config_parse(c->schema, call->text, strlen(call->text), &parsed) < 0)
                return error_oom(err);
        s = parsed ? identity_find_given(c, parsed, call->storage, err) : core_find_usable(c, call->storage, err);
        if (!s)
                return err->code;
        if (!s->type->has_identify)
                return error_set(err, -EOPNOTSUPP,
                                 MSG(STORAGES_TYPE_CANNOT_SAY, "storages of type '%s' can't say what they reach"),
                                 s->type_name);
        identify.needs_activation = str_eq(call->mark, "write") || (call->is_used && s->type->is_probed);
        if (!parsed)
                return job_storage(j, s, &identify, ret, err);
        r = job_worker(j, s->type, s, &identify, ret, err);
        const bool was_rejected = call->is_undone && !config_find(c->config, call->storage);
        if (!c->is_stopping && was_rejected && s->type->is_probed)
                deactivate(c, s);
        return r;
}

char *identity_section(const StorageConfig *s)
{
        StrBuf b = STRBUF_INIT;
        char *text;

        strbuf_addf(&b, "%s: %s\n", s->type_name, s->id);
        for (size_t i = 0; i < s->n_pairs; i++)
                if (!s->pairs[i].is_default)
                        strbuf_addf(&b, "\t%s %s\n", s->pairs[i].key, s->pairs[i].value);
        text = strbuf_take(&b);
        strbuf_deinit(&b);
        return text;
}

void identity_make_mark(char ret[static IDENTITY_MARK_SIZE])
{
        uint8_t bytes[16];

        if (getrandom(bytes, sizeof(bytes), 0) != (ssize_t) sizeof(bytes)) {
                uint64_t now =
                        clock_usec(CLOCK_REALTIME); /* can't happen for 16 bytes, but would still give a unique name */

                for (size_t i = 0; i < sizeof(bytes); i++)
                        bytes[i] = (uint8_t) (now >> (i % 8 * 8));
        }
        for (size_t i = 0; i < sizeof(bytes); i++)
                (void) snprintf(ret + 2 * i, 3, "%02x", bytes[i]);
}
