/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides whether a lost node may still be running. storaged-guard spares its node the reset only if the node's HA
 * record lists all storages in use as able to fence it. So a node that holds a volume on an unlisted storage is certain
 * to reset itself.
 */
#include "modules/ha-state/survivor.h"

#include "base/try.h"
#include "cluster/membership.h"
#include "core/nodes/fenced.h"
#include "core/nodes/nodes.h"
#include "modules/ha-state/store.h"
#include "wire/volname.h"

static bool may_be_running(const HaNodeRecord *n)
{
        if (!ha_node_is_guarded(n) || n->state == HA_NODE_LEFT)
                return false;
        return n->state != HA_NODE_DOWN || n->proof == HA_PROOF_NONE || n->proof == HA_PROOF_WATCHDOG;
}

int ha_check_no_survivor(const Paths *p, const char *node, const char *storage, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList can_fence = STRLIST_INIT;
        AUTO_JSON *fenced = NULL;
        HaNodeRecord n;

        TRY(ha_store_read_node(p, node, &n, &can_fence, err));
        if (!may_be_running(&n) || (!n.is_on_standby && !strlist_has(&can_fence, storage)))
                return 0;
        TRY(fenced_load(p, &fenced, err));
        if (fenced_is_proven(fenced, node, storage))
                return 0;
        if (n.is_on_standby)
                return error_set_param(
                        err, -EBUSY, "dead-node",
                        "node '%s' may still be running, because HA does not reset a node without HA guests: run "
                        "`pvesm fence %s`, or power it off and run `ha-manager confirm-off %s`",
                        node, node, node);
        return error_set_param(err, -EBUSY, "dead-node",
                               "node '%s' may still be running, because HA does not reset a node that storage '%s' "
                               "can fence: run `pvesm fence %s`, or power it off and run `ha-manager confirm-off %s`",
                               node, storage, node, node);
}

bool ha_can_fence_all(const StrList *can_fence, const StrList *volumes)
{
        for (size_t i = 0; i < volumes->n; i++) {
                char storage[STORAGE_ID_MAX];
                const char *volname;

                if (volid_split(volumes->items[i], storage, &volname, NULL) < 0 || !strlist_has(can_fence, storage))
                        return false;
        }
        return true;
}

enum ha_end ha_read_end(const Paths *p, const char *node, const StrList *held)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        AUTO(strlist_deinit) StrList can_fence = STRLIST_INIT;
        HaNodeRecord n;

        if (ha_store_read_node(p, node, &n, &can_fence, &ignored) < 0 || n.state != HA_NODE_DOWN)
                return HA_END_UNKNOWN;
        if (n.proof == HA_PROOF_WATCHDOG && !n.is_on_standby && !ha_can_fence_all(&can_fence, held))
                return HA_END_RESET;
        return n.proof == HA_PROOF_POWER || n.proof == HA_PROOF_CONFIRMED ? HA_END_OFF : HA_END_UNKNOWN;
}

typedef struct Question {
        const char *node;
        char storage[STORAGE_ID_MAX];
} Question;

static int ask(Core *c, void *data, struct storaged_error *err)
{
        const Question *q = data;

        return ha_check_no_survivor(&c->paths, q->node, q->storage, err);
}

int job_check_gone_from(Job *j, const char *node, const char *volid, struct storaged_error *err)
{
        Question q = { node };
        const char *volname;
        int r = node_check_gone(job_get_core(j), node, err);

        if (r != NODE_E_GONE || !membership_find(job_get_core(j)->members, node))
                return r;
        TRY(volid_split(volid, q.storage, &volname, err));
        TRY(job_in_io_thread(j, ask, &q, err));
        return NODE_E_GONE;
}
