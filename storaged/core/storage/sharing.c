/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Decides whether a storage needs the property `shared`. Without it, each node has its own locks and leases for the
 * storage, and Proxmox VE migrates its disks by copying them. Both are wrong for data that several nodes reach.
 *
 * Each node reports the id of the data that it sees, and the LUNs that hold it. A storage should be shared if it has a
 * lock manager, or if two nodes see the same id on the same LUNs. A LUN on a SAN is enough even before a second node
 * sees it. The same id alone only causes a warning, since a cloned node has the same id, too.
 *
 * The LUNs are ignored for a storage that is limited to one node, because nodes that are added later may each have
 * their own volume group of that name.
 */
#include "core/storage/sharing.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/storage/action.h"
#include "wire/json-rows.h"

#define ACTION "sharing"

bool sharing_can_be_asked(const StorageConfig *s)
{
        return s->type && s->type->has_plugin && !s->broken && type_find_action(s->type, ACTION);
}

int sharing_list_nodes(const Core *c, const StorageConfig *s, StrList *ret)
{
        MEMBER_EACH (m, c->members)
                if (m->is_online && (s->nodes.n == 0 || strlist_has(&s->nodes, m->name)))
                        strlist_append(ret, m->name);
        return 0;
}

int job_act_on_nodes_of(Job *j, const StorageConfig *s, const char *node, const char *action, Answers *ret,
                        struct storaged_error *err)
{
        json_object *declared = type_find_action(s->type, action), *param;
        JobAction a = { .type = s->type->name,
                        .action = action,
                        .is_question = json_get_bool(declared, "read", false) };
        AUTO(strlist_deinit) StrList nodes = STRLIST_INIT;
        int r = 0;

        if (node)
                strlist_append(&nodes, node);
        else
                r = sharing_list_nodes(job_get_core(j), s, &nodes);
        if (r < 0)
                return error_set(err, r, MSG(OUT_OF_MEMORY, "out of memory"));
        if (nodes.n == 0)
                return 0;
        for (size_t i = 0;
             i < sizeof(a.args) / sizeof(a.args[0]) && (param = json_get_row(json_get(declared, "params"), i)); i++) {
                a.args[i].key = json_get_string(param, "name");
                a.args[i].value = storage_config_get(s, a.args[i].key);
        }
        a.nodes = (const char *const *) nodes.items;
        r = job_act(j, &a, ret, err);
        return ret->n > 0 && r != -ECANCELED ? 0 : r;
}

enum likeness {
        LIKENESS_UNKNOWN, /* one of the nodes has not answered */
        LIKENESS_DIFFERENT,
        LIKENESS_SAME_ID, /* both nodes report the same id, but the LUNs of at least one are unknown */
        LIKENESS_SAME_LUNS,
};

static enum likeness compare(const NodeAnswer *a, const NodeAnswer *b)
{
        const char *id_a = json_get_string(a->data, "id") ?: "", *id_b = json_get_string(b->data, "id") ?: "";
        const char *luns_a = json_get_string(a->data, "luns"), *luns_b = json_get_string(b->data, "luns");

        if (!id_a[0] || !id_b[0])
                return LIKENESS_UNKNOWN;
        if (!str_eq(id_a, id_b))
                return LIKENESS_DIFFERENT;
        if (!luns_a || !luns_b)
                return LIKENESS_SAME_ID;
        return str_eq(luns_a, luns_b) ? LIKENESS_SAME_LUNS : LIKENESS_DIFFERENT;
}

/* Returns an answer before `a` in the list whose node seems to reach the same data as the node of `a`, or NULL. */
static const NodeAnswer *find_same(const Answers *answers, const NodeAnswer *a)
{
        for (const NodeAnswer *other = answers->items; other < a; other++)
                if (compare(other, a) == LIKENESS_SAME_ID || compare(other, a) == LIKENESS_SAME_LUNS)
                        return other;
        return NULL;
}

/* Tells whether the storage is on a SAN. Returns false if two nodes have different data under the storage's name. */
static bool is_on_shared_luns(const Answers *answers)
{
        bool is_shared = false;

        for (size_t i = 0; i < answers->n; i++) {
                is_shared |= json_get_bool(answers->items[i].data, "san", false);
                for (size_t k = 0; k < i; k++) {
                        enum likeness likeness = compare(&answers->items[k], &answers->items[i]);

                        if (likeness == LIKENESS_DIFFERENT)
                                return false;
                        is_shared |= likeness == LIKENESS_SAME_LUNS;
                }
        }
        return is_shared;
}

static const char *find_unreached(const Answers *answers)
{
        for (size_t i = 0; i < answers->n; i++)
                if (!answers->items[i].data)
                        return answers->items[i].node;
        return "";
}

void sharing_judge(const char *storage, bool is_for_one_node, const Answers *answers, Sharing *ret)
{
        Sharing s = { 0 };

        for (size_t i = 0; i < answers->n; i++) {
                const NodeAnswer *a = &answers->items[i], *same = find_same(answers, a);
                const char *locking = json_get_string(a->data, "locking");

                s.is_known |= a->data != NULL;
                s.is_reached_twice |= same != NULL;
                s.is_meant |= locking || json_get_bool(a->data, "shared", false);
                if (locking)
                        (void) snprintf(s.locking, sizeof(s.locking), "%s", locking);
                if (same && !s.warning[0])
                        (void) snprintf(
                                s.warning, sizeof(s.warning),
                                MSG(STORAGE_NOT_SHARED_SAME,
                                    "storage '%.100s' is not shared, but nodes '%.64s' and '%.64s' reach the same "
                                    "data: its volumes have no cluster-wide lease, and simultaneous changes can "
                                    "destroy it. Run `pvesm set %.100s --shared 1`, or limit it to one node"),
                                storage, same->node, a->node, storage);
        }
        if (!s.is_meant && !is_for_one_node && is_on_shared_luns(answers)) {
                s.is_meant = true;
                (void) snprintf(s.unreached, sizeof(s.unreached), "%s", find_unreached(answers));
        }
        if (s.is_meant && !is_for_one_node && !s.warning[0])
                (void) snprintf(
                        s.warning, sizeof(s.warning),
                        MSG(STORAGE_NOT_SHARED_VG,
                            "storage '%.100s' is not shared, but other nodes can reach its volume group: its volumes "
                            "have no cluster-wide lease. Run `pvesm set %.100s --shared 1`, or limit it to one node"),
                        storage, storage);
        if (!s.is_known)
                (void) snprintf(s.warning, sizeof(s.warning),
                                "storage '%.100s': " MSG(NONE_NODES_CAN_TELL,
                                                         "none of its nodes can tell now whether it must be shared; "
                                                         "run `pvesm doctor` when it is active"),
                                storage);
        if (s.locking[0])
                s.warning[0] = '\0';
        *ret = s;
}

int job_ask_sharing(Job *j, const StorageConfig *s, Sharing *ret, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };
        bool is_for_one_node;
        char id[256];

        *ret = (Sharing) { 0 };
        if (!sharing_can_be_asked(s))
                return 0;
        (void) snprintf(id, sizeof(id), "%s", s->id);
        is_for_one_node = s->nodes.n == 1;
        TRY(job_act_on_nodes_of(j, s, NULL, ACTION, &answers, err));
        sharing_judge(id, is_for_one_node, &answers, ret);
        return 0;
}

int sharing_refuse(const Sharing *sharing, const char *storage, struct storaged_error *err)
{
        return error_set_param(
                err, -EINVAL, "shared",
                MSG(STORAGE_MUST_SHARED,
                    "storage '%s' must be shared: its nodes use it together, with %s locks. Without 'shared', a "
                    "migration would copy a disk onto the storage that it is on; use --shared 1"),
                storage, sharing->locking);
}
