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
#include "base/message.h"
#include "core/storage/storage.h"
#include "wire/json.h"

#define TIMEOUT_USEC (8 * USEC_PER_SEC)

typedef struct Tell {
        char *storage;
        Config *parsed;    /* of the call's text; NULL: storage.cfg defines it */
        json_object *args; /* of "identify" */
        bool is_written, is_used, is_undone;
} Tell;

static void tell_free(void *data)
{
        Tell *t = data;

        (void) config_free(t->parsed);
        json_object_put(t->args);
        free(t->storage);
        free(t);
}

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

static int tell(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        const Tell *t = data;
        Core *c = job_get_core(j);
        const StorageConfig *s =
                t->parsed ? identity_find_given(c, t->parsed, t->storage, err) : core_find_usable(c, t->storage, err);
        StorageCall call = { .op = "identify", .args = t->args, .fd = -1, .timeout_usec = TIMEOUT_USEC };
        int r;

        if (!s)
                return err->code;
        if (!s->type->has_identify)
                return error_set(err, -EOPNOTSUPP,
                                 MSG(STORAGES_TYPE_CANNOT_SAY, "storages of type '%s' can't say what they reach"),
                                 s->type_name);
        call.needs_activation = t->is_written || (t->is_used && s->type->is_probed);
        if (!t->parsed)
                return job_storage(j, s, &call, ret, err);
        r = job_worker(j, s->type, s, &call, ret, err);
        if (!c->is_stopping && t->is_undone && s->type->is_probed && !config_find(c->config, t->storage))
                deactivate(c, s);
        return r;
}

static int tell_init(Tell *t, const Core *c, const IdentityCall *call)
{
        int r;

        t->is_written = str_eq(call->mark, "write");
        t->is_used = call->is_used;
        t->is_undone = call->is_undone;
        t->storage = strdup(call->storage);
        t->args = json_object_new_object();
        r = t->storage && t->args ? json_add_string(t->args, "mark", call->mark) : -ENOMEM;
        if (r >= 0)
                r = json_add_string(t->args, "name", call->name);
        return r >= 0 && call->text ? config_parse(c->schema, call->text, strlen(call->text), &t->parsed) : r;
}

void identity_tell(Core *c, const IdentityCall *call, reply_fn fn, void *userdata)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        Tell *t = calloc(1, sizeof(*t));

        if (!t || tell_init(t, c, call) < 0) {
                if (t)
                        tell_free(t);
                (void) error_set(&err, -ENOMEM, "storage '%s': " MSG(OUT_OF_MEMORY, "out of memory"), call->storage);
                fn(userdata, NULL, &err);
                return;
        }
        job_begin(c,
                  &(JobSpec) { .name = "identify", .id = t->storage, .run = tell, .data = t, .free_data = tell_free },
                  fn, userdata);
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
