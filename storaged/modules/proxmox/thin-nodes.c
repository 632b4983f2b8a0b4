/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Finds the nodes whose storaged or Proxmox VE is too old for thin disks. One request to /nodes/{node}/pve checks both:
 * the answer describes Proxmox VE, and a storaged without thin disks lacks the route, which came in the same release.
 */
#include "modules/proxmox/thin-nodes.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/macro.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/traits.h"
#include "core/nodes/releases.h"
#include "core/storage/managed.h"
#include "modules/proxmox/host.h"
#include "wire/error-objects.h"
#include "wire/json.h"

int job_thin_is_used(Job *j, const StorageConfig *s, const char *node, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };
        int r;

        if (storage_is_thin(s) || !sharing_can_be_asked(s))
                return storage_is_thin(s);
        r = TRY(job_act_on_nodes_of(j, s, node, "sharing", &answers, err));
        for (size_t i = 0; r == 0 && i < answers.n; i++)
                r = json_get_bool(answers.items[i].data, "thin", false);
        return r;
}

static int judge(const Core *c, const NodeAnswer *a, struct storaged_error *err)
{
        uint64_t api = json_get_uint(a->data, "api", 0);

        if (release_check(c, a->node, err) < 0)
                return err->code;
        if (!a->data)
                return error_quote(err, -EHOSTUNREACH, &a->err,
                                   MSG(CANNOT_CHECK_WHETHER_NODE_CAN_USE,
                                       "can't check whether node '%s' can use thin disks: %.400s"),
                                   a->node, a->err.text);
        if (api > 0 && api < PVE_9_FIRST_API)
                return error_set(err, -EOPNOTSUPP,
                                 MSG(NODE_RUNS_PVE_THIN, "node '%s' runs Proxmox VE 8, which can't use thin disks"),
                                 a->node);
        return 0;
}

int job_thin_check_nodes(Job *j, const StorageConfig *s, struct storaged_error *err)
{
        EverywhereCall call = { .method = "GET", .path = "/pve" };
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        AUTO(answers_deinit) Answers answers = { 0 };
        int r;

        if (sharing_list_nodes(job_get_core(j), s, &nodes) < 0)
                return error_oom(err);
        call.nodes = (const char *const *) nodes.items;
        r = nodes.n > 0 ? job_ask(j, &call, &answers, err) : 0;
        for (size_t i = 0; r != -ECANCELED && i < answers.n; i++)
                if (judge(job_get_core(j), &answers.items[i], err) < 0)
                        return err->code;
        return r;
}

const char *thin_describe_vote_risk(const Core *c, const StorageConfig *s)
{
        if (!s || !s->is_shared || !membership_has_vital_node(c->members))
                return NULL;
        if (!membership_get_split_option(c->members))
                return MSG(LOSS_REBOOT_ONE_NODE_ENDS_QUORUM, "the loss or reboot of one node ends the quorum, so thin "
                                                             "disks stop growing and their guests pause");
        if (s->nodes.n == 1)
                return NULL;
        return MSG(IF_ONE_NODE_LOST_WITHOUT_CLEAN, "if one node is lost without a clean shutdown, the others have no "
                                                   "majority, so thin disks stop growing and their guests pause");
}

static void warn_of_votes(const Core *c, Defining *d)
{
        const char *risk = thin_describe_vote_risk(c, d->storage);
        AUTO(freep) char *text = NULL;

        if (!risk)
                return;
        text = xasprintf("storage '%s': %s: %s", d->id, risk, THIN_VOTE_REMEDY);
        strlist_append(&d->warnings, text);
}

int thin_on_defining(Job *j, Defining *d, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        int r;

        if (!storage_is_thin(d->storage) || !(pairs_get(d->given, "thin") || pairs_get(d->given, "nodes")))
                return 0;
        warn_of_votes(job_get_core(j), d);
        r = !d->is_new && pve_is_host(job_get_core(j)) ? job_managed_get(j, d->id, err) : 1;
        if (r <= 0) {
                if (r != 0)
                        return r;
                return error_set_param(err, -EOPNOTSUPP, "thin",
                                       MSG(STORAGE_NOT_MANAGED_PVE,
                                           "storage '%s' is not managed, so Proxmox VE could not start "
                                           "guests on thin disks: run `pvesm manage %s` first"),
                                       d->id, d->id);
        }
        r = job_thin_check_nodes(j, d->storage, &why);
        if (r < 0 && d->is_forced) {
                strlist_append(&d->warnings, why.text);
                return 0;
        }
        if (r < 0)
                return error_set_param(err, r, "thin",
                                       "storage '%s': %.600s: " MSG(LEAVE_OUT_NODES_USE_FORCE,
                                                                    "%s, leave it out with --nodes, or use --force"),
                                       d->id, why.text,
                                       r == -EOPNOTSUPP ? MSG(UPGRADE_IT, "upgrade it") : MSG(REPAIR_IT, "repair it"));
        return 0;
}
