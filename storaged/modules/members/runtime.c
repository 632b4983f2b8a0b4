/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Asks the running Corosync and clusterfs for their state. */
#include "modules/members/runtime.h"

#include <errno.h>

#include "base/clock.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/job/thread.h"
#include "modules/members/files.h"
#include "wire/json-literal.h"
#include "wire/json.h"

#define RETRY_USEC (200 * USEC_PER_MSEC)

int job_runtime_read(Job *j, const char *map, const char *prefix, json_object **ret, struct storaged_error *err)
{
        AUTO(proc_result_deinit) ProcResult result = PROC_RESULT_INIT;
        AUTO_JSON *keys = json_empty_object();

        TRY(job_run(j, (const char *[]) { "corosync-cmapctl", "-m", map, prefix, NULL }, RUNTIME_TIMEOUT_S, &result,
                    err));
        if (result.status != 0 && result.last_error[0])
                return error_set(err, -ENOTCONN,
                                 MSG(COROSYNC_DOES_NOT_ANSWER_NODE, "Corosync does not answer on node '%s': %s"),
                                 job_get_core(j)->node, result.last_error);
        /* Each line is "KEY (TYPE) = VALUE". */
        for (char *rest = result.out; rest;) {
                char *line = strsep(&rest, "\n");
                const char *value = strstr(line, ") = ");

                if (value)
                        JSON_SET(keys, J_STRING(strsep(&line, " "), value + strlen(") = ")));
        }
        *ret = TAKE(keys);
        return 0;
}

const char *runtime_get(json_object *keys, const char *fmt, ...)
{
        char key[256];
        va_list ap;

        va_start(ap, fmt);
        (void) vsnprintf(key, sizeof(key), fmt, ap);
        va_end(ap);
        return json_get_string(keys, key);
}

int job_retry(Job *j, unsigned timeout_s, job_part check, void *data, struct storaged_error *err)
{
        uint64_t end = now_usec() + timeout_s * USEC_PER_SEC;

        for (;;) {
                int r;

                r = check(j, data, err);
                if (r >= 0)
                        *err = (struct storaged_error) STORAGED_ERROR_INIT;
                if (r >= 0 || r == -ECANCELED || now_usec() >= end)
                        return r;
                TRY(job_sleep(j, RETRY_USEC, err));
        }
}

int runtime_check_writable(Job *j, void *unused, struct storaged_error *err)
{
        AUTO(freep) char *text = NULL;
        AUTO_JSON *members = NULL;
        Core *c = job_get_core(j);
        size_t len = 0;

        (void) unused;
        membership_refresh(c->members);
        TRY(membership_check_quorum(c->members, err));
        TRY(job_member_read(j, "/etc/pve/.members", &text, &len, err));
        const bool is_in_sync = membership_is_cluster(c->members) && membership_is_settled(c->members) &&
                                json_parse(text, len, &members) >= 0 &&
                                json_get_int(json_get(members, "cluster"), "quorate", 0) == 1;
        if (!is_in_sync)
                return error_set(err, -EAGAIN,
                                 MSG(CLUSTERFS_NODE_NOT_SYNC_CLUSTER,
                                     "clusterfs on node '%s' is not in sync with the cluster: see its log"),
                                 c->node);
        return 0;
}
