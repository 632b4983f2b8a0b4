/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/guest-claim/split-cluster.h"

#include "base/alloc.h"
#include "base/macro.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/config/config.h"
#include "core/nodes/fenced.h"
#include "core/nodes/releases.h"
#include "core/storage/storage-aliases.h"
#include "modules/guest/domain/definitions.h"
#include "modules/guest/lone-side.h"
#include "wire/error-objects.h"

static bool may_be_split(const Core *c)
{
        return c->members && membership_get_split_option(c->members) && !membership_is_majority(c->members);
}

/* Returns whether the member is missing, and not known to be off or to have stopped. */
static bool may_run_apart(const Core *c, const Member *m)
{
        MissingNode node;
        LoneSide side;

        if (m->is_online)
                return false;
        node = lone_side_describe_node(c, m);
        side = lone_side_describe(c);
        return !lone_side_excludes(&node, &side);
}

int split_cluster_check_switch(const Core *c, struct storaged_error *err)
{
        if (!may_be_split(c))
                return 0;
        /* A fence does not help here, because a fenced node can still change its own cluster directory. */
        MEMBER_EACH (m, c->members)
                if (may_run_apart(c, m))
                        return error_set(err, -EROFS,
                                         MSG(NODE_MAY_RUNNING_QUORUM_OWN_COULD,
                                             "node '%s' may be running with a quorum of its own, and could undo this "
                                             "change when it returns: make sure that the missing nodes are off, then "
                                             "run `pvecm expected %u`"),
                                         m->name, (unsigned) membership_count_votes(c->members, true));
        return 0;
}

/*
 * Lists the offline members that may still start their guests on the storage. A clean stop of a node's storaged does
 * not count, because storaged may start there again during the split.
 */
static int list_missing_nodes(Job *j, const char *storage, StrList *ret, struct storaged_error *err)
{
        const LoneSide side = { 0 };
        AUTO_JSON *fenced = NULL;

        TRY(job_fenced_read(j, &fenced, err));
        MEMBER_EACH (m, job_get_core(j)->members) {
                const MissingNode node = { .has_access = true,
                                           .is_fenced = fenced_is_proven(fenced, m->name, storage),
                                           .is_declared_off = m->is_confirmed_off || m->is_unexpected };

                if (!m->is_online && !lone_side_excludes(&node, &side))
                        strlist_append(ret, m->name);
        }
        return 0;
}

/* Lists the ids of the volume: one for its storage, and one for each alias of that storage. */
static int list_ids(Core *c, const char *storage, const char *volid, StrList *ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storages = STRLIST_INIT;

        if (storage_aliases_list(c, storage, &storages) < 0)
                return error_oom(err);
        VEC_EACH (alias, &storages) {
                AUTO(freep) char *id = xasprintf("%s%s", *alias, strchr(volid, ':'));

                strlist_append(ret, id);
        }
        return 0;
}

static bool has_any_id(const DiskRef *n, const StrList *ids)
{
        VEC_EACH (id, ids)
                if (disk_ref_has_id(n, *id))
                        return true;
        return false;
}

/*
 * Gives each reference to a volume all of the volume's ids. A <vmid>.conf names only one of them, and the two sides
 * must also agree about a volume that their guests name by different ids.
 */
static void complete_ids(Inventory *guests, const StrList *ids)
{
        INVENTORY_EACH (g, guests)
                GUEST_EACH_DISK_REF (n, g) {
                        if (!has_any_id(n, ids))
                                continue;
                        VEC_EACH (id, ids)
                                if (!disk_ref_has_id(n, *id))
                                        strlist_append(&n->aliases, *id);
                }
}

static bool writes_at_start(const Guest *g, const char *volid)
{
        GUEST_EACH_DISK_REF (n, g)
                if (disk_ref_is_on(n, volid) && disk_ref_is_current(n) && disk_ref_is_exclusive(n))
                        return !g->is_template;
        return false;
}

/*
 * Whether a missing node's libvirt guest is defined here, too, and that node is known to leave it alone. If its
 * storaged starts again during the split, its own record of the clean stop makes it refuse the guest's disks.
 */
static bool is_left_to_this_node(const Core *c, const Inventory *ours, const Guest *g)
{
        const Member *m = membership_find(c->members, g->node);

        if (g->owner != GUEST_LIBVIRT || !m)
                return false;
        INVENTORY_EACH (other, ours)
                if (str_eq(other->uuid, g->uuid))
                        return !may_run_apart(c, m);
        return false;
}

/*
 * Refuses a disk that a guest of a missing node of 0.6.0 would write. Such a node starts its own guests without proof,
 * even after a clean stop.
 */
static int check_their_guests(Job *j, const StrList *missing, const char *storage, const char *volid,
                              struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList old_nodes = STRLIST_INIT, this_node = STRLIST_INIT, ids = STRLIST_INIT;
        AUTO(inventory_deinit) Inventory guests = { 0 }, ours = { 0 };
        Core *c = job_get_core(j);

        VEC_EACH (node, missing)
                if (release_is_before(c, *node, "0.7.0"))
                        strlist_append(&old_nodes, *node);
        if (old_nodes.n == 0)
                return 0;
        strlist_append(&this_node, c->node);
        TRY(list_ids(c, storage, volid, &ids, err));
        TRY(job_inventory_of_configs(j, NULL, &guests, err));
        TRY(job_add_published_guests(j, &old_nodes, &guests, err));
        TRY(job_add_published_guests(j, &this_node, &ours, err));
        complete_ids(&guests, &ids);
        INVENTORY_EACH (g, &guests)
                if (strlist_has(&old_nodes, g->node) && writes_at_start(g, volid) && !is_left_to_this_node(c, &ours, g))
                        return error_set_about(
                                err, -EBUSY, ABOUT(.volume = volid, .guest = g->id, .node = g->node),
                                MSG(VOLUME_DISK_GUEST_NODE, "volume '%s' is a disk of guest %s on node '%s', which may "
                                                            "be running with a quorum of its own: make sure that the "
                                                            "missing nodes are off, then run `pvecm expected %u`"),
                                volid, g->id, g->node, (unsigned) membership_count_votes(c->members, true));
        return 0;
}

/* Returns a missing node that could activate the storage's volumes, or NULL. */
static const char *find_rival(const Core *c, const char *storage, const StrList *missing)
{
        const StorageConfig *s = config_find(c->config, storage);

        if (!s)
                return NULL;
        VEC_EACH (node, missing) {
                const Member *m = membership_find(c->members, *node);

                if (m && storage_config_is_enabled_on(s, *node) && may_run_apart(c, m))
                        return *node;
        }
        return NULL;
}

int job_check_split_activation(Job *j, const char *storage, const char *volid, bool is_disk, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList missing = STRLIST_INIT;
        const Core *c = job_get_core(j);
        const char *rival;

        if (!may_be_split(c))
                return 0;
        TRY(list_missing_nodes(j, storage, &missing, err));
        rival = is_disk ? find_rival(c, storage, &missing) : NULL;
        if (rival)
                return error_set(
                        err, -EBUSY,
                        MSG(RIVAL_MAY_ACTIVATE_VOLUME,
                            "node '%s' may be running with a quorum of its own, and could activate volume '%s', "
                            "too: make sure that the missing nodes are off, then run `pvecm expected %u`"),
                        rival, volid, (unsigned) membership_count_votes(c->members, true));
        return check_their_guests(j, &missing, storage, volid, err);
}
