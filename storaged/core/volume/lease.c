/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Leases. The record says which nodes may have a volume active. It is written before a node activates the volume, and
 * changed after a node has deactivated it: a crash in between leaves one holder too many in the record, never one too
 * few. Each change replaces one file atomically, under the volume's lock.
 */
#include "core/volume/lease.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/fault.h"
#include "base/fs.h"
#include "base/invariant.h"
#include "core/record-kinds.h"
#include "core/volume/alias.h"
#include "wire/json.h"

/* --- decisions */

static void set_node(char to[static NODE_NAME_MAX], const char *node)
{
        (void) snprintf(to, NODE_NAME_MAX, "%s", node);
}

bool lease_holds(const Lease *l, const char *node)
{
        return lease_is_held(l) && (strcmp(l->node, node) == 0 || strcmp(l->partner, node) == 0);
}

void lease_take(Lease *l, const char *volume, const char *node, uint64_t at_usec)
{
        uint64_t last = l->generation;

        *l = LEASE_INIT;
        (void) snprintf(l->volume, sizeof(l->volume), "%s", volume);
        set_node(l->node, node);
        l->since = at_usec / USEC_PER_SEC;
        /* There may be no former record to count from: it is removed with its last holder. So the time is used. */
        l->generation = at_usec > last ? at_usec : last + 1;
}

int lease_join(Lease *l, const char *partner)
{
        if (!lease_is_held(l) || strcmp(l->node, partner) == 0)
                return -EINVAL;
        if (lease_is_shared(l))
                return strcmp(l->partner, partner) == 0 ? 0 : -EBUSY;
        set_node(l->partner, partner);
        l->from[0] = l->partner_client[0] = l->partner_boot[0] = '\0';
        return 0;
}

bool lease_leave(Lease *l, const char *node)
{
        if (!lease_holds(l, node))
                return false;
        l->from[0] = '\0';
        if (strcmp(l->node, node) == 0) {
                if (lease_is_shared(l) && !l->is_split)
                        (void) memcpy(l->from, l->node, sizeof(l->from));
                (void) memcpy(l->node, l->partner, sizeof(l->node));
                (void) memcpy(l->client, l->partner_client, sizeof(l->client));
                (void) memcpy(l->boot, l->partner_boot, sizeof(l->boot));
                l->pid = 0;
                l->is_followed = false;
        }
        l->partner[0] = l->partner_client[0] = l->partner_boot[0] = '\0';
        l->is_split = false;
        return true;
}

static bool covers(const Lease *l, const Lease *other)
{
        return lease_holds(l, other->node) && (!lease_is_shared(other) || lease_holds(l, other->partner));
}

int lease_merge(Lease *l, const Lease *other, uint64_t generation)
{
        if (covers(other, l) && (!covers(l, other) || other->generation == generation))
                *l = *other;
        if (covers(l, other))
                return 0;
        if (lease_is_shared(l) || lease_is_shared(other))
                return -EBUSY;
        (void) lease_join(l, other->node);
        (void) lease_set_client(l, other->node, other->client);
        l->is_split = true;
        return 0;
}

int lease_check_dead(const Lease *l, const char *node, const StrList *dead, struct storaged_error *err)
{
        const char *const holders[] = { l->node, l->partner };

        for (size_t i = 0; i < 2; i++)
                if (holders[i][0] && strcmp(holders[i], node) != 0 && !strlist_has(dead, holders[i]))
                        return error_set_param(err, -EBUSY, "dead-node",
                                               MSG(VOLUME_HELD_NODE,
                                                   "volume '%s' is held by node '%s', which is not among the nodes "
                                                   "given as dead: it was not taken over"),
                                               l->volume, holders[i]);
        return 0;
}

const char *lease_get_client(const Lease *l, const char *node)
{
        if (!lease_holds(l, node))
                return "";
        return strcmp(l->node, node) == 0 ? l->client : l->partner_client;
}

bool lease_has_one_address(const Lease *l)
{
        AUTO_JSON *holder = json_tokener_parse(lease_get_client(l, l->node)),
                  *partner = json_tokener_parse(lease_get_client(l, l->partner));

        return lease_is_shared(l) && json_get_string(holder, "address") &&
               str_eq(json_get_string(holder, "address"), json_get_string(partner, "address"));
}

bool lease_set_client(Lease *l, const char *node, const char *client)
{
        char *mine = strcmp(l->node, node) == 0 ? l->client : l->partner_client;

        if (!lease_holds(l, node) || strcmp(mine, client) == 0 || strlen(client) >= STORAGED_CLIENT_MAX)
                return false;
        (void) snprintf(mine, STORAGED_CLIENT_MAX, "%s", client);
        return true;
}

bool lease_set_process(Lease *l, const char *node, uint32_t pid, const char *started)
{
        if (!str_eq(l->node, node) || (l->pid == pid && str_eq(l->started, started)))
                return false;
        l->pid = pid;
        (void) snprintf(l->started, sizeof(l->started), "%s", started);
        return true;
}

bool lease_set_boot(Lease *l, const char *node, const char *boot)
{
        char *mine = str_eq(l->node, node) ? l->boot : l->partner_boot;

        if (!lease_holds(l, node) || str_eq(mine, boot))
                return false;
        (void) snprintf(mine, BOOT_ID_SIZE, "%s", boot);
        return true;
}

bool lease_has_lapsed(const Lease *l, const char *boot)
{
        return lease_is_held(l) && !lease_is_shared(l) &&
               (l->is_followed || (l->boot[0] && boot && *boot && !str_eq(l->boot, boot)));
}

int lease_refuse(const Lease *l, struct storaged_error *err)
{
        char when[32] = "";
        time_t since = (time_t) l->since;
        struct tm tm;

        if (l->is_split)
                return error_set_param(err, -EBUSY, "volume",
                                       MSG(ACTIVE_BOTH_NODE_UNDER_TWO_IDS,
                                           "volume '%s' is active on both node '%s' and node '%s', under two of its "
                                           "ids: stop using it on one of them, and deactivate it there"),
                                       l->volume, l->node, l->partner);
        if (localtime_r(&since, &tm))
                (void) strftime(when, sizeof(when), "%Y-%m-%d %H:%M:%S", &tm);
        return error_set_param(err, -EBUSY, "volume",
                               MSG(VOLUME_ACTIVE_NODE_COMMAND,
                                   "volume '%s' is active on node '%s'%s%s%s since %s: to change it, run the command "
                                   "there; otherwise deactivate it there, or migrate it with `pvesm migrate`; if that "
                                   "node is dead, fence it and use `pvesm activate --force`"),
                               l->volume, l->node, lease_is_shared(l) ? " and, under a migration ticket, on '" : "",
                               l->partner, lease_is_shared(l) ? "'" : "", when);
}

/* --- records */

int lease_path(const Paths *p, const char *storage, const char *volname, bool is_local, char **ret)
{
        AUTO(freep) char *all = NULL, *dir = NULL, *name = NULL;

        return record_directory(p, is_local ? &local_lease_record_kind : &lease_record_kind, &all) ?: record_name(storage, &dir) ?:
               record_name(volname_canonical(volname), &name) ?: str_printf(ret, "%s/%s/%s", all, dir, name);
}

int lease_list(const Paths *p, const char *storage, bool is_local, RecordList *ret, struct storaged_error *err)
{
        AUTO(freep) char *dir = NULL;

        if (record_name(storage, &dir) < 0)
                return error_oom(err);
        return record_list_below(p, is_local ? &local_lease_record_kind : &lease_record_kind, dir, ret, err);
}

int record_get_text(json_object *o, const char *key, bool is_required, char *ret, size_t size)
{
        const char *s = json_get_string(o, key);

        if (!s)
                return is_required || json_get(o, key) ? -EBADMSG : 0;
        if (!*s || strlen(s) >= size || str_has_control(s))
                return -EBADMSG;
        (void) snprintf(ret, size, "%s", s);
        return 0;
}

/* Any JSON object, as text. */
static int get_client(json_object *o, const char *key, char ret[static STORAGED_CLIENT_MAX])
{
        json_object *client = json_get(o, key);

        if (!client)
                return 0;
        if (!json_object_is_type(client, json_type_object) || strlen(json_text(client)) >= STORAGED_CLIENT_MAX)
                return -EBADMSG;
        (void) snprintf(ret, STORAGED_CLIENT_MAX, "%s", json_text(client));
        return 0;
}

static int add_client(json_object *o, const char *key, const char *text)
{
        AUTO_JSON *client = NULL;
        int r = *text ? json_parse(text, strlen(text), &client) : 0;

        return r < 0 || !*text ? r : json_add(o, key, TAKE(client));
}

static int lease_from_json(json_object *o, Lease *ret)
{
        Lease l = LEASE_INIT;
        const char *mode = json_get_string(o, "mode");
        int r = record_get_text(o, "volume", true, l.volume, sizeof(l.volume));

        if (r >= 0)
                r = record_get_text(o, "node", true, l.node, sizeof(l.node));
        if (r >= 0)
                r = record_get_text(o, "partner", false, l.partner, sizeof(l.partner));
        if (r >= 0)
                r = record_get_text(o, "from", false, l.from, sizeof(l.from));
        if (r >= 0)
                r = get_client(o, "client", l.client);
        if (r >= 0)
                r = get_client(o, "partner_client", l.partner_client);
        if (r >= 0)
                r = record_get_text(o, "started", false, l.started, sizeof(l.started));
        if (r >= 0)
                r = record_get_text(o, "boot", false, l.boot, sizeof(l.boot));
        if (r >= 0)
                r = record_get_text(o, "partner_boot", false, l.partner_boot, sizeof(l.partner_boot));
        if (r < 0)
                return r;
        l.pid = (uint32_t) json_get_uint(o, "pid", 0);
        l.is_followed = json_get_bool(o, "followed", false);
        l.inode = json_get_uint(o, "inode", 0);
        l.since = json_get_uint(o, "since", 0);
        l.generation = json_get_uint(o, "generation", 0);
        l.is_split = lease_is_shared(&l) && json_get_bool(o, "split", false);
        if (l.generation == 0 || str_eq(l.node, l.partner) ||
            !str_eq(mode, lease_is_shared(&l) ? "shared" : "exclusive"))
                return -EBADMSG;
        *ret = l;
        return 0;
}

bool lease_is_valid(json_object *record)
{
        return lease_from_json(record, &LEASE_INIT) >= 0;
}

static int lease_from_files(const AliasFiles *f, uint64_t generation, Lease *ret)
{
        AUTO(freep) Lease *other = f->n > 1 ? malloc(sizeof(*other)) : NULL;
        int r = f->n > 1 && !other ? -ENOMEM : 0;

        *ret = LEASE_INIT;
        for (size_t i = 0; r >= 0 && i < f->n; i++) {
                r = lease_from_json(f->versions[i], i == 0 ? ret : other);
                if (r >= 0 && i > 0)
                        r = lease_merge(ret, other, generation);
        }
        (void) snprintf(ret->volume, sizeof(ret->volume), "%s", f->volume);
        return r;
}

static int load(const char *path, enum alias_naming naming, const char *volume, uint64_t generation, Lease *ret,
                struct storaged_error *err)
{
        AUTO(alias_files_deinit) AliasFiles f = { 0 };
        int r = alias_read(path, naming, volume, &f);

        if (r >= 0)
                r = lease_from_files(&f, generation, ret);
        if (r == -EBADMSG || r == -EBUSY)
                return error_set(err, -EBADMSG,
                                 MSG(CANNOT_READ_LEASE_VOLUME_MAKE, "can't read the lease of volume '%s': make sure "
                                                                    "that no node uses the volume, then remove %s%s"),
                                 volume, f.damaged ?: path,
                                 f.n > 1 ? " and the record beside it that has the template in its name" : "");
        return r < 0 ? error_set(err, r, MSG(CANNOT_READ_LEASE_VOLUME, "can't read the lease of volume '%s', %s: %s"),
                                 volume, path, fs_strerror(r))
                     : 0;
}

int lease_load(const char *path, const char *volume, Lease *ret, struct storaged_error *err)
{
        return load(path, ALIAS_BY_NAME, volume, 0, ret, err);
}

int lease_load_for(const char *path, const char *volume, uint64_t generation, Lease *ret, struct storaged_error *err)
{
        return load(path, ALIAS_BY_NAME, volume, generation, ret, err);
}

int lease_load_listed(const char *path, const char *volume, Lease *ret, struct storaged_error *err)
{
        return load(path, ALIAS_BY_LISTED_NAME, volume, 0, ret, err);
}

static int write_file(const char *path, const Lease *l, const Fence *fence)
{
        AUTO_JSON *o = json_object_new_object();
        int r = json_add_string(o, "volume", l->volume);

        if (r >= 0)
                r = json_add_string(o, "node", l->node);
        if (r >= 0 && lease_is_shared(l))
                r = json_add_string(o, "partner", l->partner);
        if (r >= 0 && l->from[0])
                r = json_add_string(o, "from", l->from);
        if (r >= 0)
                r = add_client(o, "client", l->client);
        if (r >= 0)
                r = add_client(o, "partner_client", l->partner_client);
        if (r >= 0)
                r = json_add_string(o, "mode", lease_is_shared(l) ? "shared" : "exclusive");
        if (r >= 0)
                r = json_add_uint(o, "since", l->since);
        if (r >= 0)
                r = json_add_uint(o, "generation", l->generation);
        if (r >= 0 && l->pid > 0)
                r = json_add_uint(o, "pid", l->pid);
        if (r >= 0 && l->pid > 0)
                r = json_add_string(o, "started", l->started);
        if (r >= 0)
                r = json_add_text(o, "boot", l->boot) ?: json_add_text(o, "partner_boot", l->partner_boot);
        if (r >= 0 && l->inode > 0)
                r = json_add_uint(o, "inode", l->inode);
        if (r >= 0 && l->is_followed)
                r = json_add_bool01(o, "followed", true);
        if (r >= 0 && l->is_split)
                r = json_add_bool01(o, "split", true);
        if (r >= 0 && !lease_is_valid(o))
                return invariant_refuse(l->volume, "the record could not be read again", NULL);
        return r < 0 ? r : alias_write(path, ALIAS_BY_NAME, l->volume, o, fence);
}

static int lease_write(const char *path, const Lease *l, const Fence *fence)
{
        int r = fault_point("lease.before-write");

        if (r >= 0)
                r = write_file(path, l, fence);
        return r < 0 ? r : fault_point("lease.after-write");
}

/* If there is no directory, there was no record. */
static int sync_removal(const char *path)
{
        int r = fs_fsync_dir_of(path);

        return r == -ENOENT || r == -ENOTDIR ? 0 : r;
}

static int lease_remove(const char *path, const Lease *l, const Fence *fence)
{
        int r = fault_point("lease.before-remove");

        if (r < 0)
                return r;
        r = alias_remove(path, ALIAS_BY_NAME, l->volume, fence);
        if (r < 0)
                return r;
        r = fault_point("lease.after-remove");
        return r < 0 ? r : sync_removal(path);
}

int lease_store(const char *path, const Lease *l, const Fence *fence, struct storaged_error *err)
{
        assert(path);
        assert(!lease_is_held(l) || l->volume[0]);
        int r = lease_is_held(l) ? lease_write(path, l, fence) : lease_remove(path, l, fence);

        return r < 0 ? error_set(err, r, MSG(CANNOT_WRITE_LEASE_VOLUME, "can't write the lease of volume '%s', %s: %s"),
                                 l->volume, path, fs_strerror(r))
                     : 0;
}

static int add_holder(json_object *rows, const Lease *l, const char *node)
{
        AUTO_JSON *o = json_object_new_object();
        int r = json_add_string(o, "node", node);

        if (r >= 0)
                r = json_add_string(o, "what", "lease");
        if (r >= 0)
                r = json_add_bool01(o, "exclusive", !lease_is_shared(l) || l->is_split);
        if (r >= 0)
                r = json_add_uint(o, "since", l->since);
        return r < 0 ? r : json_object_array_add(rows, TAKE(o));
}

int lease_add_holders(json_object *rows, const Lease *l)
{
        int r = lease_is_held(l) ? add_holder(rows, l, l->node) : 0;

        return r >= 0 && lease_is_shared(l) ? add_holder(rows, l, l->partner) : r;
}
