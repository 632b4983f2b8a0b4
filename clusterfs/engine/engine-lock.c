/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Drops locks that their owner has not renewed. Each node measures their age by its own clock. Two nodes must agree
 * that a lock has expired: the one that asks, and the member with the lowest id, which decides.
 *
 * Invariant: no node takes a lock to be older than the time since its last renewal. So the age starts anew with the
 * daemon, with a tree taken from others, and when quorum returns: until then nobody could renew.
 */
#include "clusterfs/engine/engine-parts.h"

#include <errno.h>

#include "base/clock.h"
#include "clusterfs/bytes.h"

static bool lock_is_expired(const Engine *e, const Node *n)
{
        return now_usec() - n->seen_usec > e->options.lock_usec;
}

void engine_renew_locks(Engine *e)
{
        const Node *dir = tree_resolve(e->tree, "priv/lock");

        for (Node *n = dir ? dir->children : NULL; n; n = n->next)
                n->seen_usec = now_usec();
}

static void drop_lock(Engine *e, const Node *n)
{
        Op op = { .type = OP_LOCK_DROP,
                  .ino = n->ino,
                  .term = n->version.term,
                  .index = n->version.index,
                  .writer = engine_nodeid(e),
                  .mtime = (int64_t) clock_usec(CLOCK_REALTIME) * 1000 };

        engine_submit(e, &op, NULL, NULL);
}

int engine_ask_lock(Engine *e, uint64_t ino)
{
        const Node *n = tree_find(e->tree, ino);
        StrBuf b = STRBUF_INIT;

        if (!n || !node_is_lock(n))
                return -ENOENT;
        /* The deciding member may run a version that considers every lock expired after its restart. */
        if (engine_can_write(e) < 0 || !lock_is_expired(e, n))
                return -EACCES;
        if (e->phase == PHASE_LOCAL) {
                drop_lock(e, n);
                return 0;
        }
        put_u64(&b, n->ino);
        put_u64(&b, n->version.term);
        put_u64(&b, n->version.index);
        if (e->phase != PHASE_ACTIVE || engine_send(e, FRAME_LOCK_ASK, 0, 0, &b, false) < 0)
                strbuf_deinit(&b);
        return 0;
}

bool engine_is_lock_abandoned(const Engine *e, const Node *lock)
{
        const ClusterInfo *info = engine_info(e);

        if (!info || e->phase != PHASE_ACTIVE || lock->writer == 0 || lock->writer == engine_nodeid(e))
                return false;
        for (size_t i = 0; i < e->peers.n; i++)
                if (e->peers.items[i].member.nodeid == lock->writer)
                        return false;
        for (size_t i = 0; i < info->nodes.n; i++)
                if (info->nodes.items[i].nodeid == lock->writer && info->nodes.items[i].is_online)
                        return false;
        return true;
}

int engine_check_own_lock(const Engine *e, const Node *lock, bool must_be_inherited)
{
        if (e->phase != PHASE_ACTIVE && e->phase != PHASE_LOCAL)
                return -EAGAIN;
        if (!lock)
                return -ENOENT;
        if (must_be_inherited && e->first_own_index > 0 && lock->version.index >= e->first_own_index)
                return -EBUSY;
        return lock->writer == engine_nodeid(e) ? 0 : -EBUSY;
}

/* One clock decides: that of the member with the lowest node id. */
void engine_deliver_lock_ask(Engine *e, const uint8_t *body, size_t len)
{
        Reader r = { .p = body, .left = len };
        uint64_t ino = reader_u64(&r), term = reader_u64(&r), index = reader_u64(&r);
        const Node *n = tree_find(e->tree, ino);

        for (size_t i = 0; i < e->peers.n; i++)
                if (e->peers.items[i].is_admitted && e->peers.items[i].member.nodeid < engine_nodeid(e))
                        return;
        if (r.bad || !n || !node_is_lock(n) || n->version.term != term || n->version.index != index)
                return;
        if (lock_is_expired(e, n))
                drop_lock(e, n);
}
