/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The client and the server side of POST /nodes/{node}/keys. */
#include "modules/members/key-action.h"

#include <errno.h>

#include "modules/members/files.h"
#include "modules/members/node-key.h"
#include "modules/members/ring-key.h"

const char *const key_actions[] = { "check", "install", "finish", "node-key", NULL };

typedef struct KeyAction {
        char name[16];
        char key[RING_KEY_LEN + 1];
} KeyAction;

static int run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        const KeyAction *a = data;

        (void) ret;
        if (strcmp(a->name, "node-key") == 0)
                return job_node_key_renew(j, err);
        if (strcmp(a->name, "check") == 0)
                return job_ring_key_check(j, err);
        if (strspn(a->key, "0123456789abcdef") != RING_KEY_LEN)
                return error_set_param(
                        err, -EINVAL, "key",
                        MSG(INVALID_KEY_USE_HEXADECIMAL_DIGITS, "invalid key: use %u hexadecimal digits"),
                        RING_KEY_LEN);
        return strcmp(a->name, "install") == 0 ? job_ring_key_install(j, a->key, err)
                                               : job_ring_key_finish(j, a->key, err);
}

static void wipe_free(void *data)
{
        explicit_bzero(data, sizeof(KeyAction));
        free(data);
}

void key_action_begin(Core *c, const char *action, const char *key, reply_fn fn, void *userdata)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        KeyAction *a = calloc(1, sizeof(*a));

        if (!a) {
                (void) error_oom(&err);
                fn(userdata, NULL, &err);
                return;
        }
        (void) snprintf(a->name, sizeof(a->name), "%s", action);
        (void) snprintf(a->key, sizeof(a->key), "%s", key ?: "");
        job_begin(c, &(JobSpec) { .name = "keys", .id = a->name, .run = run, .data = a, .free_data = wipe_free }, fn,
                  userdata);
}

int job_key_action(Job *j, const char *action, const char *key, Answers *ret, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers own = { 0 };
        char form[RING_KEY_LEN + 64];
        const EverywhereCall call = { .method = "POST", .path = "/keys", .form = form, .tries_offline = true };

        (void) snprintf(form, sizeof(form), "action=%s%s%s", action, key ? "&key=" : "", key ?: "");
        return job_ask(j, &call, ret ?: &own, err);
}
