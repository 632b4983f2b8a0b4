/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/migration/lost-peer-rules.h"

static bool has_never_run(const LostPeerFacts *f)
{
        return f->copy == MIGRATING_COPY_INCOMING || f->copy == MIGRATING_COPY_RECEIVED;
}

static enum lost_peer_step take_over(const LostPeerFacts *f)
{
        if (!f->has_target_joined)
                return LOST_PEER_DONE;
        return f->has_proof ? LOST_PEER_TAKE_OVER : LOST_PEER_WAIT;
}

/* --- on the target */

static enum lost_peer_step next_if_config_is_here(const LostPeerFacts *f)
{
        /* The source has moved the configuration, and was lost before it could resume the guest here. */
        if (f->is_just_lost && f->has_migrate_lock && f->copy != MIGRATING_COPY_NONE)
                return f->copy == MIGRATING_COPY_RECEIVED ? LOST_PEER_RESUME_COPY : LOST_PEER_WAIT;
        /*
         * The guest was paused when it was migrated, or somebody has moved its configuration by hand. It keeps its
         * memory, and the administrator decides whether to resume it.
         */
        if (f->copy == MIGRATING_COPY_RECEIVED && (f->is_just_lost || f->has_migrate_lock))
                return LOST_PEER_COMMIT;
        return f->copy == MIGRATING_COPY_NONE ? LOST_PEER_ABORT : LOST_PEER_END_COPY;
}

static enum lost_peer_step next_on_target(const LostPeerFacts *f)
{
        if (f->ticket == TICKET_COMMITTING)
                return take_over(f);
        if (!f->has_target_joined)
                return LOST_PEER_DONE;
        if (f->ticket == TICKET_ABORTING)
                return has_never_run(f) ? LOST_PEER_END_COPY : LOST_PEER_DONE;
        /* libvirt resumes the source's copy if the target's last answer is lost, so a running copy is not enough. */
        if (f->copy != MIGRATING_COPY_NONE && !has_never_run(f))
                return f->has_proof || f->config == CONFIG_ON_TARGET ? LOST_PEER_COMMIT : LOST_PEER_WAIT;
        if (f->config == CONFIG_ON_TARGET)
                return next_if_config_is_here(f);
        if (!f->has_proof && !f->is_long_gone && f->config != CONFIG_ON_THIRD_NODE)
                return LOST_PEER_WAIT;
        return f->copy == MIGRATING_COPY_NONE ? LOST_PEER_ABORT : LOST_PEER_END_COPY;
}

/* --- on the source */

/* The guest may have run on the target, so the memory here must never be resumed. */
static enum lost_peer_step next_if_sent(const LostPeerFacts *f)
{
        if (f->ticket == TICKET_COMMITTING) {
                const bool is_given_up = f->has_proof || f->is_long_gone || f->config != CONFIG_ON_TARGET;

                return is_given_up ? LOST_PEER_END_COPY : LOST_PEER_WAIT;
        }
        if (f->config == CONFIG_ON_SOURCE && f->has_migrate_lock)
                return LOST_PEER_WAIT; /* `qm migrate` is about to move the configuration, or to resume the guest */
        return f->has_proof ? LOST_PEER_END_COPY : LOST_PEER_WAIT;
}

static enum lost_peer_step next_on_source(const LostPeerFacts *f)
{
        const bool may_give_up = f->has_proof || f->is_long_gone;
        const bool has_left = f->copy == MIGRATING_COPY_NONE || f->copy == MIGRATING_COPY_SENT;
        const bool has_switched = f->has_target_joined && has_left && f->config == CONFIG_ON_TARGET;

        if (f->ticket == TICKET_PREPARED && has_switched)
                return LOST_PEER_COMMIT;
        if (f->copy == MIGRATING_COPY_SENT)
                return next_if_sent(f);
        if (f->ticket == TICKET_COMMITTING)
                return LOST_PEER_DONE;
        if (f->copy == MIGRATING_COPY_SENDING)
                return may_give_up || f->ticket == TICKET_ABORTING ? LOST_PEER_CANCEL : LOST_PEER_WAIT;
        if (f->ticket == TICKET_ABORTING)
                return take_over(f);
        /* Without a copy here, nothing shows that the guest does not run on the target. */
        if (f->copy == MIGRATING_COPY_NONE && f->has_target_joined)
                return f->has_proof ? LOST_PEER_ABORT : LOST_PEER_WAIT;
        return may_give_up ? LOST_PEER_ABORT : LOST_PEER_WAIT;
}

enum lost_peer_step lost_peer_next(const LostPeerFacts *f)
{
        return f->is_source ? next_on_source(f) : next_on_target(f);
}
