/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The client and the server side of POST /nodes/{node}/keys. */
#include "modules/members/key-action.h"

#include <errno.h>

#include "modules/members/files.h"
#include "modules/members/node-key.h"
#include "modules/members/ring-key.h"

const char *const key_actions[] = { "check", "install", "finish", "node-key", NULL };

int job_key_action_here(Job *j, const char *action, const char *key, struct storaged_error *err)
{
        if (str_eq(action, "node-key"))
                return job_node_key_renew(j, err);
        if (str_eq(action, "check"))
                return job_ring_key_check(j, err);
        if (!key || strlen(key) != RING_KEY_LEN || strspn(key, "0123456789abcdef") != RING_KEY_LEN)
                return error_set_param(
                        err, -EINVAL, "key",
                        MSG(INVALID_KEY_USE_HEXADECIMAL_DIGITS, "invalid key: use %u hexadecimal digits"),
                        RING_KEY_LEN);
        if (str_eq(action, "install"))
                return job_ring_key_install(j, key, err);
        return job_ring_key_finish(j, key, err);
}

int job_key_action(Job *j, const char *action, const char *key, Answers *ret, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers own = { 0 };
        char form[RING_KEY_LEN + 64];
        const EverywhereCall call = { .method = "POST", .path = "/keys", .form = form, .tries_offline = true };

        (void) snprintf(form, sizeof(form), "action=%s%s%s", action, key ? "&key=" : "", key ?: "");
        return job_ask(j, &call, ret ?: &own, err);
}
