/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * storaged-guard spares its node the reset only if the node's HA record lists all storages in use as able to fence it.
 * So a node that holds a volume on an unlisted storage is certain to reset itself.
 */
#include "modules/ha-state/survivor.h"

#include <stdio.h>

#include "base/boot-id.h"
#include "modules/ha-state/store.h"
#include "wire/json.h"
#include "wire/volname.h"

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

typedef struct Inquiry {
        const ProofQuestion *question;
        Evidence *evidence;
        char boot[BOOT_ID_SIZE]; /* the node's last published boot, or "" if the question is about an earlier one */
} Inquiry;

static int read_node_record(Core *c, void *data, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList can_fence = STRLIST_INIT;
        const Inquiry *in = data;
        const ProofQuestion *q = in->question;
        const bool has_boot = q->boot && *q->boot;
        Evidence known;
        HaNodeRecord n;

        if (ha_store_read_node(&c->paths, q->node, &n, &can_fence, err) < 0) {
                in->evidence->is_spared = true; /* a record that can't be read may say so */
                return 0;
        }
        /* The record says nothing about a boot in which the node has not joined HA. */
        if (in->boot[0] && n.boot_id[0] && !str_eq(in->boot, n.boot_id))
                return 0;
        known = ha_node_get_evidence(&n, q->held ? ha_can_fence_all(&can_fence, q->held)
                                                 : strlist_has(&can_fence, q->storage));
        in->evidence->is_powered_off |= known.is_powered_off;
        in->evidence->is_declared_off |= known.is_declared_off;
        in->evidence->was_reset |= known.was_reset;
        in->evidence->is_spared |= known.is_spared;
        /* A shutdown and a reboot are known to have ended only the guests of HA, and only those from before. */
        if (!q->is_for_ha_guest)
                return 0;
        in->evidence->has_shut_down |= known.has_shut_down;
        in->evidence->has_rebooted |= known.has_rebooted && !(has_boot && str_eq(q->boot, n.boot_id));
        return 0;
}

void ha_add_evidence(Job *j, const ProofQuestion *q, Evidence *e)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        const char *last_boot = json_get_string(json_get(job_get_core(j)->node_records, q->node), "boot");
        const bool is_about_earlier_boot = q->boot && *q->boot && !str_eq(q->boot, last_boot);
        Inquiry in = { q, e };

        if (last_boot && !is_about_earlier_boot)
                (void) snprintf(in.boot, sizeof(in.boot), "%s", last_boot);
        if (job_in_io_thread(j, read_node_record, &in, &ignored) < 0)
                e->is_spared = true;
}
