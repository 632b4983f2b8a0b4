/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Who else uses a volume that is about to be changed: tasks of this daemon that read it, and other nodes.
 *
 * Other nodes may have devices left from an activation by hand or at boot. The lease says that nobody else holds the
 * volume, so nobody loses anything if they are removed; but a device that stays would show old blocks, and would be in
 * the way of the next volume of that name. If somebody has it open, nothing is changed. Only types that leave devices
 * have the action `forget`.
 */
#include "core/volume/volume-job.h"

#include <errno.h>
#include <stdlib.h>

#include "cluster/membership.h"
#include "core/nodes/everywhere.h"
#include "wire/json.h"
#include "wire/volname.h"

struct VolumeUse {
        VolumeUse *next;
        Core *core;
        char *storage, *volname, *what;
        bool is_merge, is_hold;
};

int volume_use_begin(Core *c, const char *storage, const char *volname, const char *what, VolumeUse **ret)
{
        VolumeUse *u = calloc(1, sizeof(*u));

        if (!u)
                return -ENOMEM;
        u->core = c;
        u->storage = strdup(storage);
        u->volname = strdup(volname);
        u->what = strdup(what);
        u->next = c->uses;
        c->uses = u;
        if (!u->storage || !u->volname || !u->what) {
                (void) volume_use_end(u);
                return -ENOMEM;
        }
        *ret = u;
        return 0;
}

VolumeUse *volume_use_end(VolumeUse *u)
{
        if (!u)
                return NULL;
        for (VolumeUse **i = &u->core->uses; *i; i = &(*i)->next)
                if (*i == u) {
                        *i = u->next;
                        break;
                }
        free(u->storage);
        free(u->volname);
        free(u->what);
        free(u);
        return NULL;
}

int volume_use_begin_merge(VolumeJob *j)
{
        int r = volume_use_begin(j->core, j->storage, j->volname, j->op->name, &j->use);

        if (r >= 0)
                j->use->is_merge = true;
        return r;
}

static bool is_on(const VolumeUse *u, const char *storage, const char *volname)
{
        return str_eq(u->storage, storage) && str_eq(volname_canonical(u->volname), volname_canonical(volname));
}

static int refuse_held(const VolumeUse *u, struct storaged_error *err)
{
        return error_set(err, -EBUSY,
                         "volume '%s:%s': its snapshots are being changed: wait for that, see `pvesm work list`",
                         u->storage, u->volname);
}

int volume_use_begin_hold(Core *c, const char *storage, const char *volname, VolumeUse **ret,
                          struct storaged_error *err)
{
        int r = volume_use_check(c, storage, volname, err);

        if (r < 0)
                return r;
        if (volume_use_begin(c, storage, volname, "snapshot", ret) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        (*ret)->is_hold = true;
        return 0;
}

int volume_use_check_merge(const VolumeJob *j, struct storaged_error *err)
{
        for (VolumeUse *u = j->core->uses; u; u = u->next)
                if (u->is_hold && !j->has_hold && is_on(u, j->storage, j->volname))
                        return refuse_held(u, err);
                else if (u->is_merge && is_on(u, j->storage, j->volname))
                        return error_set(err, -EBUSY,
                                         "volume '%s:%s': a task is deleting one of its snapshots, or reclaiming its "
                                         "space: wait for it to finish",
                                         j->storage, j->volname);
        return 0;
}

int volume_use_check(Core *c, const char *storage, const char *volname, struct storaged_error *err)
{
        for (VolumeUse *u = c->uses; u; u = u->next)
                if (is_on(u, storage, volname))
                        return u->is_hold ? refuse_held(u, err)
                                          : error_set(err, -EBUSY,
                                                      "volume '%s:%s' is being read by a task (%s): wait for it to "
                                                      "finish, or stop it",
                                                      storage, volname, u->what);
        return 0;
}

/* --- other nodes */

#define VOLUME_NODES_MAX 64

typedef struct Asking {
        VolumeJob *job;
        void (*then)(VolumeJob *j);
} Asking;

static void on_answers(void *userdata, const NodeAnswer *answers, size_t n)
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        Asking asking = *(Asking *) userdata;
        VolumeJob *j = asking.job;

        free(userdata);
        for (size_t i = 0; i < n && err.code == 0; i++)
                if (answers[i].err.code < 0)
                        (void) error_set(&err, -EBUSY,
                                         "volume '%s:%s' was not changed: node '%s' may still have devices for it: %s",
                                         j->storage, j->volname, answers[i].node, answers[i].err.text);
        if (err.code < 0)
                volume_job_end(j, NULL, &err);
        else
                asking.then(j);
}

static bool leaves_something(const VolumeJob *j)
{
        const StorageConfig *s = config_find(j->core->config, j->storage);

        return s && s->is_shared && s->type && type_find_action(s->type, "forget");
}

/* The other nodes that are online and have the storage; ends with NULL. */
static size_t take_nodes(const VolumeJob *j, const char **ret, size_t size)
{
        const StorageConfig *s = config_find(j->core->config, j->storage);
        size_t n = 0, n_members = 0;
        const Member *members = membership_get_members(j->core->members, &n_members);

        for (size_t i = 0; i < n_members && n + 1 < size; i++)
                if (!members[i].is_local && members[i].is_online && storage_config_is_enabled_on(s, members[i].name))
                        ret[n++] = members[i].name;
        ret[n] = NULL;
        return n;
}

void volume_leave_elsewhere(VolumeJob *j, void (*then)(VolumeJob *j))
{
        struct storaged_error err = STORAGED_ERROR_INIT;
        AUTO(strbuf_deinit) StrBuf form = STRBUF_INIT;
        const char *nodes[VOLUME_NODES_MAX];
        AUTO(freep) char *path = NULL;
        Asking *asking;
        int r;

        if (!leaves_something(j) || take_nodes(j, nodes, VOLUME_NODES_MAX) == 0) {
                then(j);
                return;
        }
        asking = calloc(1, sizeof(*asking));
        strbuf_adds(&form, "storage=");
        everywhere_encode(&form, j->storage);
        strbuf_adds(&form, "&volume=");
        everywhere_encode(&form, j->volname);
        r = str_printf(&path, "/actions/%s/forget", config_find(j->core->config, j->storage)->type_name);
        if (asking && r >= 0 && strbuf_error(&form) >= 0) {
                *asking = (Asking) { j, then };
                r = everywhere_ask(j->core, &(EverywhereCall) { .nodes = nodes,
                                                                .method = "POST",
                                                                .path = path,
                                                                .form = form.data,
                                                                .fn = on_answers,
                                                                .userdata = asking });
                if (r >= 0)
                        return;
        }
        free(asking);
        (void) error_set(&err, -ENOMEM, "out of memory");
        volume_job_end(j, NULL, &err);
}
