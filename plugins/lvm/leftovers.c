/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * A tag names the node that works on such an LV, and no other node touches it. If that node is lost for good, another
 * one replaces the tag by its own, and then finishes the work as it would after a crash of its own.
 */
#include "lvm/leftovers.h"

#include "base/try.h"
#include "common-lvm/unfinished.h"
#include "wire/json-literal.h"

typedef struct Leftover {
        char tag[UNFINISHED_TAG_MAX];
        char node[UNFINISHED_TAG_MAX];
        bool is_removed; /* it waits to be wiped */
} Leftover;

/* Both kinds of tag have the node's name after their first slash. */
static bool describe(const Lvm *l, const VgLv *lv, Leftover *ret)
{
        const char *removing = str_skip(lv->name, REMOVED_PREFIX) ? strstr(lv->tags, REMOVING_TAG) : NULL, *node;

        if (!lvm_is_ours(l, lv) || (!removing && !unfinished_is(lv)))
                return false;
        ret->is_removed = removing != NULL;
        if (removing)
                (void) snprintf(ret->tag, sizeof(ret->tag), "%.*s", (int) strcspn(removing, ","), removing);
        else
                unfinished_tag_of(lv, ret->tag);
        node = strchr(ret->tag, '/') + 1;
        (void) snprintf(ret->node, sizeof(ret->node), "%.*s", (int) strcspn(node, "/"), node);
        return true;
}

static const char *name_work(const Lvm *l, const VgLv *lv, const Leftover *left)
{
        if (!left->is_removed)
                return unfinished_is_left(l, lv) ? "clean-up" : NULL;
        return vg_is_shared(&l->state) || str_eq(left->node, l->host->node) ? "wipe" : NULL;
}

int leftovers_list(Lvm *l, json_object **ret, struct storaged_error *err)
{
        Leftover left;

        TRY(vg_refresh(&l->state, &l->cmd, l->vg, err));
        *ret = json_array();
        for (const VgLv *lv = l->state.lvs; lv < l->state.lvs + l->state.n_lvs; lv++)
                if (describe(l, lv, &left))
                        json_array_append(*ret, JSON_OBJECT(J_STRING("lv", lv->name), J_STRING("node", left.node),
                                                            J_STRING("work", name_work(l, lv, &left))));
        return 0;
}

int leftovers_adopt(Lvm *l, const char *node, struct storaged_error *err)
{
        char own[UNFINISHED_TAG_MAX];
        Leftover left;

        TRY(vg_refresh(&l->state, &l->cmd, l->vg, err));
        vg_forget(&l->state);
        for (const VgLv *lv = l->state.lvs; lv < l->state.lvs + l->state.n_lvs; lv++) {
                if (!describe(l, lv, &left) || !str_eq(left.node, node) || str_eq(node, l->host->node))
                        continue;
                if (left.is_removed)
                        (void) snprintf(own, sizeof(own), REMOVING_TAG "%.100s", l->host->node);
                else
                        unfinished_tag_as_left(l, own);
                TRY(lvm_before(l, "adopt.before", err));
                TRY(lvm_cmd(&l->cmd, ACTION_MSG(TO_TAG_VOLUME, "tag a volume"), err,
                            "lvchange -y --deltag %s --addtag %s %s/%s", left.tag, own, l->vg, lv->name));
        }
        return 0;
}

int leftovers_find(Lvm *l, storaged_finding_fn fn, void *userdata)
{
        char summary[640];
        const struct storaged_finding f = { .size = sizeof(f),
                                            .code = "VOLUME_UNFINISHED",
                                            .severity = "info",
                                            .summary = summary,
                                            .action = MSG(NODE_FINISHES_ITSELF,
                                                          "that node finishes it by itself; if it is lost for good, "
                                                          "remove it from the cluster, and another node does") };
        Leftover left;
        int r = 0;

        for (const VgLv *lv = l->state.lvs; r == 0 && lv < l->state.lvs + l->state.n_lvs; lv++) {
                if (!describe(l, lv, &left))
                        continue;
                (void) snprintf(summary, sizeof(summary),
                                MSG(TAKES_MIB_NOT_LISTED_BECAUSE_NODE,
                                    "%s takes %llu MiB and is not listed, because node '%s' "
                                    "has not finished creating or removing it"),
                                lv->name, (unsigned long long) (lv->bytes >> 20), left.node);
                r = TRY(fn(userdata, &f));
        }
        return r;
}
