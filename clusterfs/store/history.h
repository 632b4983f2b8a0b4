/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The quorate configurations in which this node's tree was made. Each point of sync begins a new term; the nonce tells
 * terms with the same number apart, begun by groups that did not know of each other. A change is identified by (term,
 * index). It is part of a history if the history has that term, with the same nonce, and the term did not end before
 * that index.
 */
#include <stdbool.h>
#include <stdint.h>

#include "base/vec.h"
#include "clusterfs/store/tree.h"

#define HISTORY_TERMS_MAX 256u

typedef struct Term {
        uint64_t term, nonce; /* even; odd: recorded by a majority when members left (engine-term.c) */
        uint64_t start;       /* index of the tree when the term began */
} Term;

typedef struct History {
        VEC(Term) terms;        /* ascending */
        uint64_t quorate_index; /* index of the last change made in a quorate configuration */
        bool is_local;          /* changed alone since then: in local mode, or without a majority to acknowledge it */
} History;

void history_deinit(History *h);
/* The last term, or zeros. */
Term history_last(const History *h);
/* Begins a term; of more than HISTORY_TERMS_MAX, the oldest is dropped. */
int history_add(History *h, Term t);
int history_copy(History *to, const History *from);
/* Is change `v`, made in a history with the terms `own`, part of `other`, too? */
bool history_has(const History *other, const History *own, Version v);
