/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Reads and writes a volume's lease, migration ticket and move state.
 *
 * A volume can have several ids. Each id has its own files, because nodes of earlier releases look only under the id
 * that they were given. Reading merges the lease files into one lease. Writing adds this node as a holder under one id,
 * but removes a holder under all ids.
 */
#include "core/volume/records.h"

#include <assert.h>

#include "base/alloc.h"
#include "base/boot-id.h"
#include "base/invariant.h"
#include "base/try.h"
#include "cluster/file-cache.h"
#include "core/module.h"
#include "core/nodes/fenced.h"
#include "core/record-kinds.h"
#include "core/storage/storage-aliases.h"
#include "core/volume/alias.h"
#include "core/volume/lock.h"
#include "core/volume/shared-disk.h"
#include "core/volume/volume.h"
#include "wire/error-objects.h"

#define SET_TEXT(to, text) ((void) snprintf(to, sizeof(to), "%s", text))
#define EACH_ID(id, v) for (VolumeId *id = (v)->ids; id < (v)->ids + (v)->n_ids; id++)

static int locate_lease(const Paths *p, const VolumeRecords *v, const VolumeId *id, char **ret)
{
        char storage[STORAGE_ID_MAX];
        const char *volname;

        TRY(volid_split(id->volid, storage, &volname, NULL));
        return lease_path(p, storage, volname, v->is_local && !id->is_foreign, ret);
}

static bool was_holder(const VolumeId *id, const char *node)
{
        return *node && (str_eq(id->holders[0], node) || str_eq(id->holders[1], node));
}

static void report_ticket(Core *c, const VolumeRecords *v)
{
        if (c->recovery && v->ticket.state != TICKET_NONE)
                MODULES_NOTIFY(ticket_seen, c, v);
}

/* --- reading and merging the records under all ids of a volume */

static int records_new(Core *c, const char *volid, VolumeRecords **ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList storage_aliases = STRLIST_INIT;
        char storage[STORAGE_ID_MAX];
        const StorageConfig *own;
        const char *volname;
        VolumeRecords *v;

        TRY(volid_split(volid, storage, &volname, err));
        if (storage_aliases_list(c, storage, &storage_aliases) < 0 ||
            !(v = xcalloc(1, sizeof(*v) + (storage_aliases.n + 1) * sizeof(VolumeId))))
                return error_oom(err);
        own = config_find(c->config, storage);
        v->is_local = own && !own->is_shared;
        SET_TEXT(v->volid, volid);
        SET_TEXT(v->ids[0].volid, volid);
        v->n_ids = 1;
        for (size_t i = 0; i < storage_aliases.n; i++) {
                const StorageConfig *s = config_find(c->config, storage_aliases.items[i]);
                VolumeId *id = &v->ids[v->n_ids];
                bool is_local = s && !s->is_shared;

                if (str_eq(storage_aliases.items[i], storage) || (is_local && !v->is_local))
                        continue;
                (void) snprintf(id->volid, sizeof(id->volid), "%s:%s", storage_aliases.items[i], volname);
                id->is_removed = !s;
                id->is_foreign = is_local != v->is_local;
                v->n_ids++;
        }
        *ret = v;
        return 0;
}

/*
 * Reads the migration ticket under one of the volume's ids. If several ids have tickets, only the one that belongs to
 * the latest lease is valid.
 */
static int load_ticket(const Paths *p, VolumeRecords *v, VolumeId *id, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        Ticket t = TICKET_INIT;

        if (ticket_path(p, id->volid, &path) < 0)
                return error_oom(err);
        TRY(ticket_load(path, id->volid, &t, err));
        /* Use the id in the migration ticket, because it may include the template of a linked clone. */
        SET_TEXT(id->volid, t.volume);
        if (id == v->ids || t.generation > v->ticket.generation) {
                v->ticket = t;
                v->home = (size_t) (id - v->ids);
        }
        return 0;
}

static int load_lease(const Core *c, VolumeRecords *v, VolumeId *id, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL;
        Lease l = LEASE_INIT;

        if (locate_lease(&c->paths, v, id, &path) < 0)
                return error_oom(err);
        TRY(lease_load_for(path, id->volid, v->ticket.generation, &l, err));
        if (id->is_foreign) {
                if (lease_is_held(&l) && !lease_holds(&l, c->node))
                        (void) lease_refuse(&l, &v->conflict);
                return 0;
        }
        SET_TEXT(id->volid, l.volume);
        SET_TEXT(id->holders[0], l.node);
        SET_TEXT(id->holders[1], l.partner);
        if (id == v->ids || (lease_is_held(&l) && !lease_is_held(&v->lease))) {
                v->lease = l;
        } else if (lease_is_held(&l) && lease_merge(&v->lease, &l, v->ticket.generation) < 0) {
                id->is_foreign = true;
                (void) lease_refuse(&l, &v->conflict);
        }
        return 0;
}

static bool is_id_of(VolumeRecords *v, const char *volid)
{
        EACH_ID (id, v)
                if (!id->is_removed && volid_is_same(volid, id->volid))
                        return true;
        return false;
}

/*
 * Stops treating the other end of a move as an id of this volume. A move between two storages shows that they no longer
 * have the same data.
 */
static void drop_other_side(VolumeRecords *v, const VolumeMoveState *m)
{
        const char *other = NULL;

        if (volid_is_same(m->from, v->volid))
                other = m->to;
        else if (is_id_of(v, m->to))
                other = m->from;
        EACH_ID (id, v)
                id->is_apart |= id != v->ids && volid_is_same(other, id->volid);
}

static int load_move_state(const Paths *p, VolumeRecords *v, VolumeId *id, struct storaged_error *err)
{
        AUTO(volume_move_state_deinit) VolumeMoveState m = { 0 };
        AUTO(freep) char *path = NULL;
        char boot[BOOT_ID_SIZE];

        if (mark_path(p, id->volid, v->is_local, &path) < 0)
                return error_oom(err);
        TRY(volume_move_state_load(path, &m, err));
        if (m.state == MOVE_PHASE_NONE)
                return 0;
        drop_other_side(v, &m);
        id->has_move_state = true;
        if (id->is_apart || v->move_state.state != MOVE_PHASE_NONE)
                return 0;
        if (id->is_removed && m.identity == 0)
                return 0;
        v->move_state.state = m.state;
        v->move_state.resumable_since = m.last ? m.since : 0;
        v->move_state.ctime = id->is_removed ? m.identity : 0;
        v->is_moving = m.state != MOVE_PHASE_MOVED && !volume_move_phase_is_of_snapshot(m.state);
        v->move_state.is_guarded = m.is_guarded;
        v->move_state.is_of_this_boot = m.boot && boot_id_read(boot) >= 0 && str_eq(m.boot, boot);
        SET_TEXT(v->move_state.snapshot, m.id);
        SET_TEXT(v->move_state.volume, volid_is_same(m.volume, id->volid) ? m.volume : id->volid);
        SET_TEXT(v->move_state.to, m.to ?: "?");
        SET_TEXT(v->move_state.node, m.node);
        return 0;
}

static int load_move_states(Core *c, void *data, struct storaged_error *err)
{
        VolumeRecords *v = data;
        size_t n = 0;
        int r = 0;

        EACH_ID (id, v)
                if (r >= 0 && !id->is_foreign)
                        r = load_move_state(&c->paths, v, id, err);
        EACH_ID (id, v)
                if (!id->is_apart)
                        (void) memmove(&v->ids[n++], id, sizeof(*id));
        v->n_ids = n;
        return r;
}

/*
 * Verifies a move state that was stored under the id of a removed storage. The state is dropped unless the volume's
 * file has the recorded ctime, since a different file may have that name now.
 */
static void confirm_move_state(Job *j, VolumeRecords *v)
{
        struct storaged_error ignored = STORAGED_ERROR_INIT;
        char storage[STORAGE_ID_MAX];
        VolumeCall stat = { VOLUME_STAT, storage };
        AUTO_JSON *row = NULL;
        int r = volid_split(v->volid, storage, &stat.volname, &ignored);

        if (r >= 0)
                r = job_volume(j, &stat, &row, &ignored);
        if (r == -ENOENT || (r >= 0 && json_get_int(row, "ctime", 0) != v->move_state.ctime))
                v->move_state.state = MOVE_PHASE_NONE;
}

static int load_leases(Core *c, void *data, struct storaged_error *err)
{
        VolumeRecords *v = data;
        int r = 0;

        EACH_ID (id, v)
                if (r >= 0 && !v->is_local)
                        r = load_ticket(&c->paths, v, id, err);
        EACH_ID (id, v)
                if (r >= 0)
                        r = load_lease(c, v, id, err);
        v->lease.is_unsynced |= lease_holds(&v->lease, c->node) && !was_holder(&v->ids[v->home], c->node);
        v->stored_holders = lease_get_holders(&v->lease);
        v->stored_ticket = v->ticket;
        return r;
}

/*
 * Tells whether this node is fenced from the volume. An unreadable record counts as no, because the storages refuse a
 * fenced node anyway.
 */
static bool is_fenced(const Core *c, VolumeRecords *v)
{
        AUTO(file_scan_end) FileScan scan = file_scan_begin_unchecked();
        AUTO_JSON *fenced = NULL;

        if (fenced_load(&c->paths, &fenced, NULL) < 0)
                return false;
        EACH_ID (id, v)
                if (fenced_covers_volume(fenced, c->node, id->volid))
                        return true;
        return false;
}

static int load_all(Core *c, void *data, struct storaged_error *err)
{
        VolumeRecords *v = data;

        TRY(load_move_states(c, v, err));
        TRY(load_leases(c, v, err));
        if (v->is_local)
                return 0;
        EACH_ID (id, v)
                if (!v->is_shared_disk)
                        v->is_shared_disk = TRY(shared_disk_get(&c->paths, id->volid, err)) > 0;
        v->is_fenced = is_fenced(c, v);
        return 0;
}

static int job_read(Job *j, const char *volid, int (*load)(Core *c, void *data, struct storaged_error *err),
                    VolumeRecords **ret, struct storaged_error *err)
{
        AUTO(freep) VolumeRecords *v = NULL;

        alias_list_once(volume_locks_are_agreed(job_get_core(j)));
        TRY(records_new(job_get_core(j), volid, &v, err));
        TRY(job_in_io_thread(j, load, v, err));
        report_ticket(job_get_core(j), v);
        if (v->move_state.ctime != 0)
                confirm_move_state(j, v);
        if (load == load_all)
                TRY(job_op_locks_find(j, volid, &v->holds, err));
        *ret = TAKE(v);
        return 0;
}

int job_read_records(Job *j, const char *volid, VolumeRecords **ret, struct storaged_error *err)
{
        return job_read(j, volid, load_all, ret, err);
}

int job_read_lease(Job *j, const char *volid, VolumeRecords **ret, struct storaged_error *err)
{
        return job_read(j, volid, load_leases, ret, err);
}

static int recall_leases(Core *c, void *data, struct storaged_error *err)
{
        AUTO(file_scan_end) FileScan scan = file_scan_begin_unchecked();

        return load_leases(c, data, err);
}

int job_recall_lease(Job *j, const char *volid, VolumeRecords **ret, struct storaged_error *err)
{
        return job_read(j, volid, recall_leases, ret, err);
}

bool volume_record_is_valid(const RecordKind *kind, json_object *record)
{
        if (kind == &lease_record_kind || kind == &local_lease_record_kind)
                return lease_is_valid(record);
        return kind != &ticket_record_kind || ticket_is_valid(record);
}

int job_read_move_state(Job *j, const char *volid, VolumeRecords **ret, struct storaged_error *err)
{
        return job_read(j, volid, load_move_states, ret, err);
}

/* --- writing a volume's lease, migration ticket and move state */

typedef struct Storing {
        VolumeRecords *records;
        enum records_part part;
        Fence fence;
} Storing;

static bool is_lease(enum records_part part)
{
        return part == RECORDS_LEASE || part == RECORDS_TAKEOVER;
}

static const char *find_broken_invariant(const VolumeRecords *v, enum records_part part, const char *here)
{
        const LeaseHolders next = lease_get_holders(&v->lease);

        switch (part) {
        case RECORDS_LEASE:
                return invariant_of_lease(&v->stored_holders, &next, &v->stored_ticket, here);
        case RECORDS_TAKEOVER:
                return invariant_of_takeover(&v->stored_holders, &next, here);
        case RECORDS_TICKET:
                return invariant_of_ticket(&v->stored_ticket, &v->ticket, &v->lease, here);
        default:
                return NULL;
        }
}

/*
 * Returns whether `node` should be listed as a holder in the lease file for `id`. Other nodes stay under the ids that
 * they chose, because an earlier release would never remove itself from any other file.
 */
static bool belongs_under(const VolumeRecords *v, const VolumeId *id, const char *node, const char *here)
{
        if (!str_eq(node, here))
                return was_holder(id, node);
        return id == &v->ids[v->home] || (was_holder(id, here) && !id->is_removed);
}

static int store_lease_under(const Core *c, const Storing *s, const VolumeId *id, struct storaged_error *err)
{
        const VolumeRecords *v = s->records;
        AUTO(freep) char *path = NULL;
        Lease part = v->lease;

        assert(is_lease(s->part));
        assert(id >= v->ids && id < v->ids + v->n_ids);
        SET_TEXT(part.volume, id->volid);
        if (lease_is_shared(&part) && !belongs_under(v, id, v->lease.partner, c->node))
                (void) lease_leave(&part, v->lease.partner);
        if (!belongs_under(v, id, v->lease.node, c->node))
                (void) lease_leave(&part, v->lease.node);
        if (locate_lease(&c->paths, v, id, &path) < 0)
                return error_oom(err);
        return lease_store(path, &part, &s->fence, err);
}

/*
 * Writes the lease under the volume's ids. A new holder is added before an old one is removed, so a crash in between
 * leaves an extra holder, never none.
 */
static int store_lease(const Core *c, const Storing *s, struct storaged_error *err)
{
        VolumeRecords *v = s->records;
        const VolumeId *home = &v->ids[v->home];
        bool is_holder = lease_holds(&v->lease, c->node);

        if (is_holder)
                TRY(store_lease_under(c, s, home, err));
        EACH_ID (id, v)
                if (id != home && !id->is_foreign && id->holders[0][0])
                        TRY(store_lease_under(c, s, id, err));
        return is_holder ? 0 : store_lease_under(c, s, home, err);
}

static int store_ticket(const Core *c, const Storing *s, struct storaged_error *err)
{
        VolumeRecords *v = s->records;
        AUTO(freep) char *path = NULL;

        assert(s->part == RECORDS_TICKET);
        (void) memcpy(v->ticket.volume, v->ids[v->home].volid, sizeof(v->ticket.volume));
        if (ticket_path(&c->paths, v->ticket.volume, &path) < 0)
                return error_oom(err);
        return ticket_store(path, &v->ticket, &s->fence, err);
}

static int store(Core *c, void *data, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const Storing *s = data;
        VolumeRecords *v = s->records;
        int r = cluster_lock_check_fence(&s->fence, &why);

        if (r < 0)
                return error_quote(err, r, &why, MSG(ON_QUOTED_VOLUME, "volume '%s': %s"), v->volid, why.text);
        if (is_lease(s->part))
                return store_lease(c, s, err);
        if (s->part == RECORDS_TICKET)
                return store_ticket(c, s, err);
        EACH_ID (id, v) {
                if (id == v->ids || !v->is_shared_disk)
                        TRY(shared_disk_set(&c->paths, id->volid, v->is_shared_disk, &s->fence, err));
        }
        return 0;
}

static int remove_move_states(Job *j, VolumeRecords *v, const ClusterLock *lock, struct storaged_error *err)
{
        EACH_ID (id, v)
                if (id->has_move_state)
                        TRY(job_record_remove(j, volume_move_state_get_kind(v->is_local), id->volid, lock, err));
        return 0;
}

int job_store_records(Job *j, VolumeRecords *v, enum records_part part, const ClusterLock *lock,
                      struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        const char *broken = find_broken_invariant(v, part, job_get_core(j)->node);
        Storing s = { v, part };
        int r;

        assert(lock);
        assert(v->home < v->n_ids); /* the records were read */
        if (broken)
                return invariant_refuse(v->volid, broken, err);
        if (part == RECORDS_NO_MOVE_STATE)
                return remove_move_states(j, v, lock, err);
        r = cluster_lock_prove(lock, &s.fence, &why);
        if (r < 0)
                return error_quote(err, r, &why, MSG(ON_QUOTED_VOLUME, "volume '%s': %s"), v->volid, why.text);
        r = job_in_io_thread(j, store, &s, err);
        fence_deinit(&s.fence);
        if (r >= 0 && is_lease(part))
                v->stored_holders = lease_get_holders(&v->lease);
        if (r >= 0 && part == RECORDS_TICKET)
                v->stored_ticket = v->ticket;
        report_ticket(job_get_core(j), v);
        return r;
}
