/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Queries dlm_controld and sanlock. If a daemon is not running or its tool is not installed, the result is empty. */
#include "lvm/locks/lock-daemons.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/str.h"
#include "wire/json-literal.h"

#define TOOL_MS 3000

/*
 * Runs a daemon's tool and returns its output, which the caller frees; or NULL. With --root, the machine's own daemons
 * are ignored.
 */
static char *ask(const struct storaged_host *host, const char *sign_of_life, const char *const *argv)
{
        struct storaged_proc proc = { sizeof(proc), argv, .stdin_fd = -1, .stdout_fd = -1, .deadline_ms = TOOL_MS };
        struct storaged_proc_result result = { .size = sizeof(result) };
        struct storaged_error ignored = STORAGED_ERROR_INIT;

        if (!host->root[0] && access(sign_of_life, F_OK) == 0)
                (void) host->proc_run(host->handle, &proc, &result, &ignored);
        return result.out;
}

/*
 * Parses the lines "fence ID REASON ..." in the output of `dlm_tool status`. The output's first line is never such a
 * line.
 */
json_object *dlm_parse_awaited(const char *status)
{
        json_object *ids = json_array();

        for (const char *at = status; ids && (at = strstr(at, "\nfence ")); at++) {
                char *end = NULL;
                long long id = strtoll(str_skip(at, "\nfence "), &end, 10);

                const bool is_node_id =
                        id != 0 && id >= INT32_MIN && id <= UINT32_MAX; /* dlm_tool prints ids as signed */
                if (*end == ' ' && is_node_id)
                        (void) json_object_array_add(ids, json_object_new_int64((uint32_t) id));
        }
        return ids;
}

json_object *dlm_list_awaited(const struct storaged_host *host)
{
        AUTO(freep)
        char *out = ask(host, "/sys/kernel/config/dlm/cluster", (const char *[]) { "dlm_tool", "status", NULL });

        return dlm_parse_awaited(out ? out : "");
}

bool sanlock_lacks_watchdog(const struct storaged_host *host)
{
        AUTO(freep)
        char *out =
                ask(host, "/run/sanlock/sanlock.sock", (const char *[]) { "sanlock", "client", "status", "-D", NULL });

        return out && strstr(out, " use_watchdog=0") && strstr(out, "\ns lvm_");
}
