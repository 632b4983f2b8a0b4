/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Sends frames, changes and this node's state to its peers, and keeps the send queue moving. */
#include "clusterfs/engine/engine-parts.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/random.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/log.h"
#include "clusterfs/bytes.h"

#define RETRY_SEND_USEC (2 * USEC_PER_MSEC)

int engine_send_now(void *userdata, const void *header, size_t header_len, const void *data, size_t len)
{
        Engine *e = userdata;

        return corosync_send(e->corosync, header, header_len, data, len);
}

int engine_send(Engine *e, uint16_t type, uint32_t flags, uint64_t sequence, StrBuf *body, bool bulk)
{
        FrameHeader h = { .version = e->wire,
                          .min_version = e->options.wire_min,
                          .type = type,
                          .flags = flags,
                          .sender = engine_nodeid(e),
                          .sequence = sequence ? sequence : ++e->sequence };

        if (type == FRAME_STATE || type == FRAME_EXCUSE) { /* for all versions: none has been agreed on yet */
                h.version = e->options.wire_max;
                h.min_version = 1;
        } else {
                h.term = e->term.term;
                h.nonce = e->term.nonce;
                /* A body may grow at its end: a peer of a later version says more there. */
                if (e->wire > FRAME_VERSION && body->len < FRAME_PIECE_MAX - 8)
                        put_u64(body, UINT64_C(0x6f6d657468696e67));
        }
        return outbox_add(e->outbox, &h, body, bulk);
}

void engine_send_change(Engine *e, Change *c)
{
        StrBuf copy = STRBUF_INIT;

        c->sequence = ++e->sequence;
        strbuf_add(&copy, c->body.data, c->body.len);
        if (engine_send(e, FRAME_CHANGE, e->options.sync == SYNC_FULL ? FRAME_FLAG_ACK : 0, c->sequence, &copy, false) <
            0)
                log_error("out of memory: a change waits for the next configuration");
}

void engine_send_state(Engine *e)
{
        MemberState s = { .wire_max = e->options.wire_max,
                          .wire_min = e->options.wire_min,
                          .is_quorate = engine_pair_is_quorate(e, corosync_is_quorate(e->corosync)),
                          .is_local = e->history.is_local,
                          .last = history_last(&e->history),
                          .quorate_index = e->history.quorate_index,
                          .index = e->tree->version.index,
                          .max_bytes = e->options.max_bytes };
        StrBuf b = STRBUF_INIT;

        if (e->phase != PHASE_WAIT || !corosync_quorum_is_current(e->corosync))
                return;
        corosync_ring(e->corosync, &s.ring_node, &s.ring_seq);
        if (getrandom(&s.random, sizeof(s.random), 0) < 0 || tree_checksum(e->tree, s.checksum) < 0)
                return;
        engine_add_identity(e, &s);
        s.promises_to_wait = engine_pair_promise(e);
        member_state_encode(&b, &s);
        (void) engine_send(e, FRAME_STATE, 0, 0, &b, false);
}

void engine_pump(Engine *e)
{
        int r;

        if (!e->outbox || !corosync_is_joined(e->corosync))
                return;
        while (e->donor && outbox_lane_is_empty(e->outbox, LANE_BULK)) {
                StrBuf b = STRBUF_INIT;

                r = donor_next(e->donor, &b);
                if (r > 0)
                        r = engine_send(e, FRAME_DATA, 0, 0, &b, true) < 0 ? -ENOMEM : 1;
                strbuf_deinit(&b);
                if (r <= 0)
                        break;
        }
        if (e->donor && donor_is_done(e->donor))
                e->donor = donor_free(e->donor);
        r = outbox_pump(e->outbox);
        if (r == -EAGAIN)
                engine_arm_retry(e, RETRY_SEND_USEC);
}

/* A disk that hangs reports no error. */
static bool is_db_stuck(Engine *e)
{
        if (db_is_idle(e->db) || e->committed != e->committed_at_beat)
                e->db_busy_usec = 0;
        if (!db_is_idle(e->db) && e->db_busy_usec == 0)
                e->db_busy_usec = now_usec();
        e->committed_at_beat = e->committed;
        return e->db_busy_usec > 0 && now_usec() > e->db_busy_usec + 2 * USEC_PER_SEC;
}

void engine_send_beat(Engine *e, const char *text)
{
        StrBuf b = STRBUF_INIT;

        if (e->phase != PHASE_ACTIVE || engine_can_write(e) < 0 || is_db_stuck(e))
                return;
        strbuf_adds(&b, text);
        (void) engine_send(e, FRAME_BEAT, 0, 0, &b, false);
}

/* --- the cluster log: this node's entries go to all members */

void engine_log_entry(Engine *e, const LogEntry *entry)
{
        LogEntry copy = *entry;
        StrBuf b = STRBUF_INIT;

        (void) snprintf(copy.node, sizeof(copy.node), "%s", e->node);
        copy.time = clock_usec(CLOCK_REALTIME) / USEC_PER_SEC;
        (void) clusterlog_add(&e->log, &copy);
        if (e->phase == PHASE_LOCAL || e->phase == PHASE_DOWN)
                return;
        clusterlog_encode(&b, &copy);
        (void) engine_send(e, FRAME_LOG, 0, 0, &b, false);
}

void engine_log(Engine *e, int priority, const char *tag, const char *fmt, ...)
{
        LogEntry entry = { .priority = (uint8_t) priority, .pid = (uint32_t) getpid() };
        va_list ap;

        va_start(ap, fmt);
        (void) vsnprintf(entry.message, sizeof(entry.message), fmt, ap);
        va_end(ap);
        (void) snprintf(entry.tag, sizeof(entry.tag), "%s", tag);
        (void) snprintf(entry.user, sizeof(entry.user), "root@pam");
        log_full(priority, 0, NULL, "%s", entry.message);
        engine_log_entry(e, &entry);
}

void engine_deliver_log(Engine *e, Member from, const uint8_t *body, size_t len)
{
        LogEntry entry;

        if (from.nodeid != engine_nodeid(e) && clusterlog_decode(body, len, &entry) == 0)
                (void) clusterlog_add(&e->log, &entry);
}
