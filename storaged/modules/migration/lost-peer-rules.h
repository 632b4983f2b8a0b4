/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Decides, as a pure function, what one node of a migration does with a volume's ticket when the other node is lost. */
#include "core/volume/ticket.h"
#include "modules/guest-control/migrating-copy.h"

/* Where the <vmid>.conf is that names the volume. Proxmox VE moves it to the target at the switch. */
enum config_place {
        CONFIG_NOWHERE, /* there is none, as for a guest of libvirt */
        CONFIG_ON_SOURCE,
        CONFIG_ON_TARGET,
        CONFIG_ON_THIRD_NODE,
};

typedef struct LostPeerFacts {
        bool is_source; /* this node is the source, and the target is lost; or else the reverse */
        enum ticket_state ticket;
        bool has_target_joined; /* both nodes hold the volume's lease */
        enum migrating_copy copy;
        enum config_place config;
        bool has_migrate_lock; /* the configuration has it; Proxmox VE's HA removes it when it recovers the guest */
        bool has_proof;        /* the lost node can't write to the volume */
        /*
         * The node has been lost for the time of --gone-after. That is no proof. It is only the time to give up a
         * migration in ways that are safe even if the node still runs.
         */
        bool is_long_gone;
        bool is_just_lost; /* neither HA nor an administrator can have reacted to the loss yet */
} LostPeerFacts;

enum lost_peer_step {
        LOST_PEER_DONE, /* the lost node keeps nothing here from going on */
        LOST_PEER_WAIT,
        LOST_PEER_CANCEL, /* cancel the migration in QEMU */
        LOST_PEER_END_COPY,
        LOST_PEER_RESUME_COPY,
        LOST_PEER_COMMIT,
        LOST_PEER_ABORT,
        LOST_PEER_TAKE_OVER, /* remove the lost node from the lease */
};

enum lost_peer_step lost_peer_next(const LostPeerFacts *f);
