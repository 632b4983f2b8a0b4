/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Finds out whether a node can still write to a storage. The core and the modules (hook `add_evidence`) collect what
 * they know, and proof_judge() decides.
 */
#include "base/str.h"
#include "core/job/job.h"
#include "core/nodes/proof-rules.h"

/* What the command that asks implies about the node. */
enum proof_word {
        WORD_NONE,
        WORD_VOUCHED, /* --force, or a guest that was moved by hand; it counts after --gone-after */
        WORD_NAMED,   /* --dead-node; it counts at once where no majority can watch the node's absence */
        WORD_OFF,     /* the command says that the node is off; it counts at once */
        WORD_MAX,
};

/* The names of these values in requests. The array ends with NULL. */
extern const char *const proof_word_names[];
/* Returns the value with that name, or `fallback`. `name` may be NULL. */
enum proof_word proof_word_from_name(const char *name, enum proof_word fallback);

/* The texts are borrowed, and must outlive the call. */
typedef struct ProofQuestion {
        const char *node;
        const char *storage;
        enum proof_word word;
        const char *volid; /* optional: the volume in question */
        const char *boot;  /* optional: the boot in which the node has last activated that volume */
        /*
         * Optional: the volumes that the node held when it was lost. Without them, the node is taken to have held one
         * on `storage`. What a node holds decides whether storaged's HA resets it.
         */
        const StrList *held;
        bool is_for_ha_guest; /* the volume belongs to a guest of storaged's HA, which a shutdown is known to stop */
        bool fences_first;    /* before the administrator's word counts, the node is fenced if that is possible */
        bool skips_wait;      /* for a prediction: answer as if the time of --gone-after had passed */
} ProofQuestion;

/* Returns an enum proof, which is PROOF_NONE if the node may still write, or -ECANCELED. */
int job_proof_find(Job *j, const ProofQuestion *q, struct storaged_error *err);
/* Like job_proof_find(), but in place of PROOF_NONE it fails, and says how the administrator gets a proof. */
int job_proof_require(Job *j, const ProofQuestion *q, struct storaged_error *err);
