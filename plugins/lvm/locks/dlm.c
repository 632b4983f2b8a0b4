/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * When the members of a DLM lockspace change, it is blocked until all members agree. Meanwhile lock requests, and so
 * all LVM commands on a shared group, wait without a timeout. Usually this is short. It lasts if a node needs fencing
 * but is not fenced, if there is no quorum, or if Corosync's membership broke and recovered too quickly: without
 * fencing, dlm_controld then waits for messages that never come. dlm_controld knows the reason.
 */
#include "lvm/locks/dlm.h"

#include <errno.h>
#include <glob.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <linux/dlmconstants.h>

#include <libdlmcontrol.h>

#include "base/message.h"
#include "base/str.h"

#define DLM_LOCKSPACE_PREFIX "/sys/kernel/dlm/lvm_"
#define DLM_GLOBAL_LOCKSPACE DLM_LOCKSPACE_PREFIX "global"

static void explain(const struct dlmc_change *c, char *ret, size_t size)
{
        if (c->wait_messages)
                (void) snprintf(ret, size, MSG(WAITS_MESSAGES_MEMBERS, "waits for messages from %d of its %d members"),
                                c->wait_condition, c->member_count);
        else if (c->wait_condition == DLMC_LS_WAIT_QUORUM)
                (void) snprintf(ret, size, MSG(WAITS_COROSYNC_QUORUM, "waits for Corosync's quorum"));
        else if (c->wait_condition == DLMC_LS_WAIT_FENCING)
                (void) snprintf(
                        ret, size,
                        MSG(WAITS_UNTIL_NODES_LEFT_FENCED, "waits until the nodes that left it have been fenced"));
        else if (c->wait_condition == DLMC_LS_WAIT_RINGID)
                (void) snprintf(ret, size,
                                MSG(WAITS_STABLE_MEMBERSHIP_COROSYNC, "waits for a stable membership of Corosync"));
        else
                (void) snprintf(ret, size, MSG(CHANGING_MEMBERS, "is changing its members"));
}

bool dlm_each_stopped(dlm_fn fn, void *userdata)
{
        struct dlmc_lockspace *all = NULL;
        int n = 0;
        bool is_any = false;

        if (dlmc_lockspaces(&n, &all) < 0)
                return false;
        for (int i = 0; i < n; i++) {
                char why[DLM_WHY_MAX];

                if (!(all[i].flags & DLMC_LF_KERNEL_STOPPED))
                        continue;
                explain(&all[i].cg_next, why, sizeof(why));
                is_any = true;
                fn(userdata, all[i].name, why);
        }
        free(all);
        return is_any;
}

int dlm_check_lockspaces(const char *groups, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList fenced = STRLIST_INIT;
        AUTO(freep) struct dlmc_lockspace *all = NULL;
        int n = 0;

        if (strlist_split(&fenced, groups, ",") < 0 || strlist_adds(&fenced, "global") < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        if (dlmc_lockspaces(&n, &all) < 0) /* then it does not get the word either */
                return 0;
        for (int i = 0; i < n; i++) {
                const char *vg = str_skip(all[i].name, "lvm_");

                if (!vg || !strlist_has(&fenced, vg))
                        return error_set(err, -EBUSY,
                                         MSG(DLM_ALSO_LOCKSPACE_NODE_NOT_FENCED,
                                             "DLM also has the lockspace %s, from which the node is not fenced"),
                                         all[i].name);
        }
        return 0;
}

int dlm_list_groups(StrList *ret)
{
        AUTO(globfree) glob_t found = { 0 };
        int r = glob(DLM_LOCKSPACE_PREFIX "*", 0, NULL, &found) == GLOB_NOSPACE ? -ENOMEM : 0;

        for (size_t i = 0; r >= 0 && i < found.gl_pathc; i++)
                if (!str_eq(found.gl_pathv[i], DLM_GLOBAL_LOCKSPACE))
                        r = strlist_adds(ret, found.gl_pathv[i] + strlen(DLM_LOCKSPACE_PREFIX));
        return r;
}

int dlm_report_fenced(const char *node_id, struct storaged_error *err)
{
        char id[16];

        (void) snprintf(id, sizeof(id), "%s", node_id);
        return dlmc_fence_ack(id) < 0
                       ? error_set(err, -EHOSTDOWN, MSG(DLM_CONTROLD_NOT_ANSWER, "dlm_controld does not answer"))
                       : 0;
}
