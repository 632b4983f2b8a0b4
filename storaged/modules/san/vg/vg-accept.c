/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Replaces storaged's record of a volume group's identity and LUNs with what this node sees now. That is needed after
 * the group was created anew, or the array has moved it to another LUN.
 *
 * No volume may stay active on a LUN that the group leaves, because its guest would write data that nobody reads again.
 * For a storage that is not shared, only this node is involved.
 */
#include <errno.h>

#include "base/alloc.h"
#include "base/message.h"
#include "base/try.h"
#include "core/storage/action.h"
#include "core/storage/group.h"
#include "core/storage/sharing.h"
#include "modules/san/vg/vg.h"
#include "wire/error-objects.h"
#include "wire/json-rows.h"

typedef struct Accept {
        const VgCall *call;
        const char *storage;
        char *type;
        bool is_shared, is_disabled;
        StrList nodes, in_use;
} Accept;

static void accept_deinit(Accept *a)
{
        free(a->type);
        strlist_deinit(&a->nodes);
        strlist_deinit(&a->in_use);
}

static int find_luns_in_use(Job *j, Accept *a, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };

        TRY(job_group_ask_active(j, a->call->vg, (const char *const *) a->nodes.items, &answers, err));
        for (const NodeAnswer *one = answers.items; one < answers.items + answers.n; one++) {
                json_object *volume, *lun;

                if (!one->data)
                        return error_quote(err, -EAGAIN, &one->err,
                                           MSG(NODE_CANNOT_TELL_VOLUMES_ACTIVE,
                                               "node %s can't tell which volumes of \"%s\" are active: %.700s"),
                                           one->node, a->call->vg, one->err.text);
                for (size_t i = 0; (volume = json_get_row(json_get(one->data, "active"), i)); i++) {
                        if (!json_get(volume, "luns") && !json_get(volume, "error"))
                                return error_set(err, -EBUSY,
                                                 MSG(NODE_CANNOT_TELL_LUN_ACTIVE_VOLUME,
                                                     "node %s can't tell on which LUN its active volume %s is: "
                                                     "deactivate it, or upgrade storaged there"),
                                                 one->node, json_get_string(volume, "lv"));
                        for (size_t k = 0; (lun = json_get_row(json_get(volume, "luns"), k)); k++)
                                if (!strlist_has(&a->in_use, json_object_get_string(lun) ?: ""))
                                        strlist_append(&a->in_use, json_object_get_string(lun) ?: "");
                }
        }
        return 0;
}

static int record(Job *j, const Accept *a, struct storaged_error *err)
{
        AUTO(freep) char *in_use = strlist_join(&a->in_use, ",");
        JobAction action = { a->type, "vg-accept", job_get_core(j)->node,
                             .args = { { "vgname", a->call->vg },
                                       { "id", a->storage },
                                       { "shared", a->is_shared ? "1" : "0" },
                                       { "wwid", a->call->wwid },
                                       { "in-use", in_use } } };
        AUTO(answers_deinit) Answers answers = { 0 };

        if (!in_use)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        TRY(job_act(j, &action, &answers, err));
        job_log(j, "storage '%s' uses the volume group with UUID %s on %s", a->storage,
                json_get_string(answers.items[0].data, "uuid"), json_get_string(answers.items[0].data, "luns"));
        return 0;
}

/* Makes the nodes read the new record. A node that misses this reads the record before it activates a volume. */
static void reload(Job *j, const Accept *a)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        JobAction action = { a->type, "vg-reload", .nodes = (const char *const *) a->nodes.items,
                             .storage = a->storage };
        AUTO(answers_deinit) Answers answers = { 0 };

        (void) job_act(j, &action, &answers, &ignored);
        for (const NodeAnswer *one = answers.items; one < answers.items + answers.n; one++)
                if (one->err.code < 0)
                        job_log(j, "WARN: node %s does not use it yet: %s", one->node, one->err.text);
}

/*
 * Records the volume group that this node sees now as the group of one storage. Returns 1, or 0 if the storage is not
 * for this node.
 */
static int accept_for(Job *j, const VgCall *call, const char *storage, struct storaged_error *err)
{
        AUTO(accept_deinit) Accept a = { .call = call, .storage = storage };
        const Core *c = job_get_core(j);
        const StorageConfig *s = config_find(c->config, storage);
        int r;

        if (!s || (s->nodes.n > 0 && !strlist_has(&s->nodes, c->node)))
                return 0;
        a.type = xstrdup(s->type_name);
        a.is_shared = s->is_shared;
        a.is_disabled = s->is_disabled;
        if (s->is_shared) {
                r = sharing_list_nodes(c, s, &a.nodes);
        } else {
                strlist_append(&a.nodes, c->node);
                r = 0;
        }
        if (r < 0)
                return error_set(err, -ENOMEM, MSG(OUT_OF_MEMORY, "out of memory"));
        TRY(find_luns_in_use(j, &a, err));
        TRY(record(j, &a, err));
        job_undo(j);
        if (!a.is_disabled)
                reload(j, &a);
        return 1;
}

int job_vg_accept(Job *j, const VgCall *call, const StrList *storages, struct storaged_error *err)
{
        bool is_done = false;

        for (size_t i = 0; i < storages->n; i++) {
                int r = TRY(accept_for(j, call, storages->items[i], err));

                is_done |= r > 0;
        }
        return is_done ? 0
                       : error_set_param(err, -ENOENT, "vgname",
                                         MSG(NO_STORAGE_NODE_USES_VG,
                                             "no storage of node %s uses volume group \"%s\"; to choose its LUN for a "
                                             "new storage, add that with --disable 1 first"),
                                         job_get_core(j)->node, call->vg);
}
