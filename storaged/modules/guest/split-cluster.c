/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest/split-cluster.h"

#include "base/alloc.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/nodes/fenced.h"
#include "modules/guest/domain/definitions.h"
#include "modules/guest/inventory.h"

static bool may_be_split(const Core *c)
{
        return c->members && membership_get_split_option(c->members) && !membership_is_majority(c->members);
}

static bool may_run_apart(const Member *m)
{
        return !m->is_online && !m->is_confirmed_off && !m->is_unexpected;
}

int split_cluster_check_switch(const Core *c, struct storaged_error *err)
{
        const Member *members;
        size_t n = 0;

        if (!may_be_split(c))
                return 0;
        members = membership_get_members(c->members, &n);
        /* A fence does not help here, because a fenced node can still change its own cluster directory. */
        for (const Member *m = members; m < members + n; m++)
                if (may_run_apart(m))
                        return error_set(err, -EROFS,
                                         "node '%s' may be running with a quorum of its own, and could undo this "
                                         "change when it returns: make sure that the missing nodes are off, then run "
                                         "`pvecm expected %u`",
                                         m->name, (unsigned) membership_count_votes(c->members, true));
        return 0;
}

static int read_fenced(Core *c, void *nodes, struct storaged_error *err)
{
        return fenced_load(&c->paths, nodes, err);
}

/*
 * Lists the offline members that may still write to the storage. A clean stop of a node's storaged does not count,
 * because storaged may start there again during the split.
 */
static int list_missing_nodes(Job *j, const char *storage, StrList *ret, struct storaged_error *err)
{
        AUTO_JSON *fenced = NULL;
        const Member *members;
        size_t n = 0;

        TRY(job_in_io_thread(j, read_fenced, &fenced, err));
        members = membership_get_members(job_get_core(j)->members, &n);
        for (const Member *m = members; m < members + n; m++)
                if (may_run_apart(m) && !fenced_is_proven(fenced, m->name, storage))
                        strlist_append(ret, m->name);
        return 0;
}

static bool writes_at_start(const Guest *g, const char *volid)
{
        GUEST_EACH_DISK_REF (n, g)
                if (disk_ref_is_on(n, volid) && disk_ref_is_current(n) && disk_ref_is_exclusive(n))
                        return !g->is_template;
        return false;
}

/* Whether the libvirt guest is also defined on `node`, as after `pvesm guest recover`. */
static bool is_also_defined_on(const Inventory *guests, const Guest *g, const char *node)
{
        INVENTORY_EACH (other, guests)
                if (g->owner == GUEST_LIBVIRT && str_eq(other->uuid, g->uuid) && str_eq(other->node, node))
                        return true;
        return false;
}

int job_check_split_activation(Job *j, const char *storage, const char *volid, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList missing = STRLIST_INIT, own = STRLIST_INIT;
        AUTO(inventory_deinit) Inventory guests = { 0 };
        const Core *c = job_get_core(j);

        if (!may_be_split(c))
                return 0;
        TRY(list_missing_nodes(j, storage, &missing, err));
        if (missing.n == 0)
                return 0;
        strlist_append(&own, c->node);
        TRY(job_inventory_of_configs(j, volid, &guests, err));
        TRY(job_add_published_guests(j, &missing, &guests, err));
        TRY(job_add_published_guests(j, &own, &guests, err));
        INVENTORY_EACH (g, &guests)
                if (strlist_has(&missing, g->node) && writes_at_start(g, volid) &&
                    !is_also_defined_on(&guests, g, c->node))
                        return error_set(err, -EBUSY,
                                         "volume '%s' is a disk of guest %s on node '%s', which may be running with a "
                                         "quorum of its own: make sure that the missing nodes are off, then run "
                                         "`pvecm expected %u`",
                                         volid, g->id, g->node, (unsigned) membership_count_votes(c->members, true));
        return 0;
}
