/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Decides, as a pure function, whether a node can still write to a storage. Whatever takes something away from a lost
 * node asks here; proof.h collects the evidence. How long a node has been silent is no evidence by itself.
 */
#include <stdbool.h>

/* What is known about one node and one storage. A zeroed struct knows nothing. */
typedef struct Evidence {
        bool is_online;      /* the node is a member of Corosync now */
        bool is_fenced;      /* the storage has confirmed that it rejects the node's writes */
        bool is_powered_off; /* the node's fence device has reported that */
        bool was_reset;      /* its watchdog was armed when it was lost, and the timeout has passed */
        bool has_shut_down;  /* a shutdown has stopped the guest in question */
        bool has_rebooted;   /* it has booted since it last used the thing in question */
        /* The administrator says that the node is off, as with `ha-manager confirm-off` or by removing it. */
        bool is_declared_off;
        /* The administrator asks for the node's disk: with --force, or by moving a guest's configuration by hand. */
        bool is_vouched_for;
        bool is_long_gone; /* the majority has not seen the node for the time of --gone-after */
        bool is_spared;    /* storaged's HA is known not to reset the node, so it probably runs */
        /* Its storaged has recorded a clean stop. Collect this only for a change that no guest can make by itself. */
        bool has_stopped;
        bool may_restart_unseen; /* its storaged could start again and write while that record is still visible here */
} Evidence;

enum proof {
        PROOF_NONE, /* the node may still write */
        PROOF_NEW_BOOT,
        PROOF_SHUTDOWN,
        PROOF_POWER_OFF,
        PROOF_DECLARED_OFF,
        PROOF_WATCHDOG,
        PROOF_FENCE,
        PROOF_VOUCHED_FOR,
        PROOF_CLEAN_STOP,
        PROOF_MAX,
};

/* Returns the strongest proof that the node can't write. A proof that its guests have ended comes before a fence. */
enum proof proof_judge(const Evidence *e);
/* Whether the proof also shows that the node's guests have ended. A fenced node may still run them. */
bool proof_shows_end(enum proof proof);
/* Returns a clause about the node for logs, such as "it is fenced". */
const char *proof_describe(enum proof proof);
