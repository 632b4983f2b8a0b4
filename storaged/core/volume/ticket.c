/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Tickets. The lease says which nodes may have the volume active, the ticket which of them will keep it. A ticket is
 * decided once, under the volume's lock: prepared → committing or prepared → aborting. From then on each node derives
 * its next step from the two records alone, and repeats it after a crash: the node that has to go leaves the lease,
 * then the other one becomes exclusive, then the ticket is removed. docs/dev/leases.md has
 * the table.
 */
#include "core/volume/ticket.h"

#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/fault.h"
#include "base/fs.h"
#include "base/invariant.h"
#include "core/job/record.h"
#include "core/record-kinds.h"
#include "core/volume/alias.h"
#include "wire/json.h"

#define TICKETS_MAX 65536

static const char *const state_names[] = { "none", "prepared", "committing", "aborting" };

const char *ticket_state_to_string(enum ticket_state state)
{
        return state_names[state];
}

/* --- decisions */

bool ticket_is_for(const Ticket *t, const Lease *l)
{
        return t->state != TICKET_NONE && lease_is_held(l) && !l->is_split && t->generation == l->generation &&
               (strcmp(l->node, t->source) == 0 || strcmp(l->node, t->target) == 0);
}

enum ticket_step ticket_next(const Ticket *t, const Lease *l, const char *node, const char *guest_node, uint64_t now_s)
{
        const char *leaver = t->state == TICKET_COMMITTING ? t->source : t->target;

        if (t->state == TICKET_NONE)
                return TICKET_WAIT;
        if (!ticket_is_for(t, l))
                return TICKET_DROP;
        if (t->state == TICKET_PREPARED) {
                if (now_s < t->expires || !lease_holds(l, node))
                        return TICKET_WAIT;
                return lease_is_shared(l) && str_eq(guest_node, t->target) ? TICKET_COMMIT : TICKET_ABORT;
        }
        if (lease_is_shared(l))
                return strcmp(node, leaver) == 0 ? TICKET_LEAVE : TICKET_WAIT;
        return strcmp(node, l->node) == 0 ? TICKET_SETTLE : TICKET_WAIT;
}

bool ticket_is_expiring(const Ticket *t, const Lease *l, const char *node, uint64_t now_s)
{
        return t->state == TICKET_PREPARED && ticket_is_for(t, l) && lease_holds(l, node) &&
               now_s + TICKET_RENEWAL_S / 3 >= t->expires;
}

static int refuse_other(const Ticket *t, struct storaged_error *err)
{
        return error_set_param(err, -EBUSY, "volume",
                               "volume '%s': " MSG(MIGRATION_NODE, "its migration from node '%s' to '%s' is %s"),
                               t->volume, t->source, t->target, ticket_state_to_string(t->state));
}

int ticket_prepare(Ticket *t, const Lease *l, const char *node, const char *target, uint64_t now_s, uint64_t life_s,
                   struct storaged_error *err)
{
        bool is_old = ticket_is_for(t, l);

        if (strcmp(node, target) == 0)
                return error_set_param(err, -EINVAL, "target",
                                       MSG(TARGET_NODE_HAS_VOLUME, "the target '%s' is the node that has the volume"),
                                       target);
        if (!lease_is_held(l))
                return error_set_param(err, -EINVAL, "volume",
                                       MSG(VOLUME_NOT_ACTIVE, "volume '%s' is not active here: activate it first"),
                                       l->volume);
        if (strcmp(l->node, node) != 0 || l->is_split)
                return lease_refuse(l, err);
        if (is_old && (t->state != TICKET_PREPARED || strcmp(t->target, target) != 0))
                return refuse_other(t, err);
        if (!is_old) {
                *t = (Ticket) { .state = TICKET_PREPARED, .created = now_s, .generation = l->generation };
                (void) snprintf(t->volume, sizeof(t->volume), "%s", l->volume);
                (void) snprintf(t->source, sizeof(t->source), "%s", node);
                (void) snprintf(t->target, sizeof(t->target), "%s", target);
        }
        t->expires = now_s + life_s;
        return 0;
}

int ticket_admit(const Ticket *t, const Lease *l, const char *node, uint64_t now_s, struct storaged_error *err)
{
        if (!ticket_is_for(t, l) || strcmp(t->target, node) != 0)
                return lease_refuse(l, err);
        if (t->state != TICKET_PREPARED)
                return refuse_other(t, err);
        if (now_s >= t->expires)
                return error_set_param(
                        err, -EBUSY, "volume",
                        "volume '%s': " MSG(MIGRATION_TICKET_HAS_EXPIRED,
                                            "its migration ticket has expired; prepare it again on node '%s'"),
                        t->volume, t->source);
        return 0;
}

int ticket_decide(Ticket *t, const Lease *l, enum ticket_state decision, const char *target, struct storaged_error *err)
{
        if (!ticket_is_for(t, l))
                return error_set_param(err, -ENOENT, "volume",
                                       MSG(NO_MIGRATION_VOLUME_PREPARED, "no migration of volume '%s' is prepared"),
                                       l->volume);
        if (target && strcmp(target, t->target) != 0)
                return refuse_other(t, err);
        if (t->state == decision)
                return 0;
        if (t->state != TICKET_PREPARED)
                return refuse_other(t, err);
        if (decision == TICKET_COMMITTING && !lease_is_shared(l))
                return error_set_param(
                        err, -EBUSY, "volume",
                        MSG(VOLUME_NEVER_ACTIVATED_TARGET,
                            "volume '%s' was never activated on the target '%s': activate it there, or abort"),
                        t->volume, t->target);
        t->state = decision;
        return 0;
}

int ticket_check_done(const Lease *l, enum ticket_state decision, const char *target, struct storaged_error *err)
{
        bool is_at_target = lease_is_held(l) && (target ? strcmp(l->node, target) == 0 : l->from[0] != '\0');

        if (decision == TICKET_ABORTING && is_at_target)
                return error_set_param(
                        err, -EBUSY, "target",
                        MSG(VOLUME_ALREADY_MIGRATED_NODE, "volume '%s' has already been migrated to node '%s'"),
                        l->volume, l->node);
        if (decision == TICKET_ABORTING || is_at_target)
                return 0;
        return error_set_param(err, -ENOENT, "volume",
                               MSG(NO_MIGRATION_VOLUME_PREPARED, "no migration of volume '%s' is prepared"), l->volume);
}

/* --- records */

int ticket_path(const Paths *p, const char *volume, char **ret)
{
        return record_path(p, &ticket_record_kind, volume, ret);
}

static int state_from_string(const char *s, enum ticket_state *ret)
{
        for (unsigned i = TICKET_PREPARED; i <= TICKET_ABORTING; i++)
                if (str_eq(s, state_names[i])) {
                        *ret = (enum ticket_state) i;
                        return 0;
                }
        return -EBADMSG;
}

static int ticket_from_json(json_object *o, Ticket *ret)
{
        Ticket t = TICKET_INIT;
        int r = record_get_text(o, "volume", true, t.volume, sizeof(t.volume));

        if (r >= 0)
                r = record_get_text(o, "source", true, t.source, sizeof(t.source));
        if (r >= 0)
                r = record_get_text(o, "target", true, t.target, sizeof(t.target));
        if (r >= 0)
                r = state_from_string(json_get_string(o, "state"), &t.state);
        if (r < 0)
                return r;
        t.created = json_get_uint(o, "created", 0);
        t.expires = json_get_uint(o, "expires", 0);
        t.generation = json_get_uint(o, "generation", 0);
        if (strcmp(t.source, t.target) == 0 || t.generation == 0)
                return -EBADMSG;
        *ret = t;
        return 0;
}

bool ticket_is_valid(json_object *record)
{
        return ticket_from_json(record, &TICKET_INIT) >= 0;
}

/* Tells which of a linked clone's two files counts, if a crash or an earlier release has left them different. */
static bool is_later(const Ticket *t, const Ticket *other)
{
        if (t->created != other->created)
                return t->created > other->created;
        if (t->state != other->state)
                return t->state > other->state;
        return t->expires > other->expires;
}

int ticket_load(const char *path, const char *volume, Ticket *ret, struct storaged_error *err)
{
        AUTO(alias_files_deinit) AliasFiles f = { 0 };
        Ticket t = TICKET_INIT;
        int r = alias_read(path, ALIAS_BY_ID, volume, &f);

        for (size_t i = 0; r >= 0 && i < f.n; i++) {
                Ticket version = TICKET_INIT;

                r = ticket_from_json(f.versions[i], &version);
                if (r >= 0 && is_later(&version, &t))
                        t = version;
        }
        if (r >= 0) {
                (void) snprintf(t.volume, sizeof(t.volume), "%s", f.volume);
                *ret = t;
        }
        if (r == -EBADMSG)
                return error_set(err, r,
                                 MSG(CANNOT_READ_MIGRATION_TICKET,
                                     "can't read the migration ticket of volume '%s': find out on "
                                     "which node its guest runs, then remove %s"),
                                 volume, f.damaged ?: path);
        return r < 0 ? error_set(err, r, MSG(CANNOT_READ_TICKET_VOLUME, "can't read the ticket of volume '%s', %s: %s"),
                                 volume, path, fs_strerror(r))
                     : 0;
}

static int ticket_write(const char *path, const Ticket *t, const Fence *fence)
{
        AUTO_JSON *o = json_object_new_object();
        int r = fault_point("ticket.before-write");

        if (r >= 0)
                r = json_add_string(o, "volume", t->volume);
        if (r >= 0)
                r = json_add_string(o, "source", t->source);
        if (r >= 0)
                r = json_add_string(o, "target", t->target);
        if (r >= 0)
                r = json_add_uint(o, "created", t->created);
        if (r >= 0)
                r = json_add_uint(o, "expires", t->expires);
        if (r >= 0)
                r = json_add_string(o, "state", ticket_state_to_string(t->state));
        if (r >= 0)
                r = json_add_uint(o, "generation", t->generation);
        if (r >= 0 && !ticket_is_valid(o))
                return invariant_refuse(t->volume, "the record could not be read again", NULL);
        if (r >= 0)
                r = alias_write(path, ALIAS_BY_ID, t->volume, o, fence);
        return r < 0 ? r : fault_point("ticket.after-write");
}

static int ticket_remove(const char *path, const Ticket *t, const Fence *fence)
{
        int r = fault_point("ticket.before-remove");

        if (r < 0)
                return r;
        r = alias_remove(path, ALIAS_BY_ID, t->volume, fence);
        if (r >= 0)
                r = fault_point("ticket.after-remove");
        if (r >= 0)
                r = fs_fsync_dir_of(path);
        return r == -ENOENT || r == -ENOTDIR ? 0 : r;
}

int ticket_store(const char *path, const Ticket *t, const Fence *fence, struct storaged_error *err)
{
        assert(path);
        assert(t->state == TICKET_NONE || t->volume[0]);
        int r = t->state != TICKET_NONE ? ticket_write(path, t, fence) : ticket_remove(path, t, fence);

        return r < 0 ? error_set(err, r,
                                 MSG(CANNOT_WRITE_TICKET_VOLUME, "can't write the ticket of volume '%s', %s: %s"),
                                 t->volume, path, fs_strerror(r))
                     : 0;
}

void ticket_touch(const char *path)
{
        (void) fs_touch(path); /* if it fails, the other node reads the ticket a second later */
}

/* Leaves out what an interrupted write left: its name does not match its contents. */
static int list_one(const Paths *p, const char *name, StrList *ret)
{
        AUTO(freep) char *path = NULL, *expected = NULL;
        AUTO_JSON *o = NULL;
        Ticket t = TICKET_INIT;
        int r = record_path(p, &ticket_record_kind, name, &path);

        if (r < 0)
                return r;
        if (record_load_file(&ticket_record_kind, path, &o) < 0 || ticket_from_json(o, &t) < 0)
                return 0;
        r = record_name(t.volume, &expected);
        if (r < 0)
                return r;
        for (size_t i = 0; i < ret->n; i++)
                if (volid_is_same(ret->items[i], t.volume))
                        return 0;
        return strcmp(expected, name) == 0 ? strlist_adds(ret, t.volume) : 0;
}

int ticket_list(const Paths *p, StrList *ret)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        int r = record_list_names(p, &ticket_record_kind, &names, NULL);

        for (size_t i = 0; r >= 0 && i < names.n; i++)
                r = ret->n >= TICKETS_MAX ? -E2BIG : list_one(p, names.items[i], ret);
        if (r < 0)
                return r;
        strlist_sort(ret);
        return 0;
}
