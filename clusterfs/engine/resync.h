/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Transfers a tree. The donor keeps the tree as it was at the point of sync; it sends an index of it to all, and
 * contents to each receiver that asks for some. The receiver reuses what its own old tree has in common. Changes made
 * meanwhile don't matter here: the engine keeps them until the receiver is done.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <storaged/cleanup.h>

#include "base/str.h"
#include "clusterfs/store/history.h"
#include "clusterfs/store/tree.h"

typedef struct Donor Donor;

/* `emit` gets each body of a FRAME_INDEX and owns it. */
int donor_new(const Tree *t, const History *h, size_t n_receivers, int (*emit)(void *userdata, StrBuf *body),
              void *userdata, Donor **ret);
Donor *donor_free(Donor *d);
DEFINE_CLEANUP(Donor *, donor_free)
/* Handles a FRAME_NEED from `nodeid`. */
int donor_ask(Donor *d, uint32_t nodeid, const void *body, size_t len);
/* 1 with the next FRAME_DATA body; 0: none is requested at present. */
int donor_next(Donor *d, StrBuf *ret);
/* All receivers have got everything. */
bool donor_is_done(const Donor *d);

typedef struct Receiver Receiver;

/* `old` must not change while the receiver exists. `version`: of the new tree. */
int receiver_new(const Tree *old, Version version, Receiver **ret);
Receiver *receiver_free(Receiver *r);
DEFINE_CLEANUP(Receiver *, receiver_free)
/* 1: the index is complete; send receiver_need() now. */
int receiver_index(Receiver *r, const void *body, size_t len);
void receiver_need(const Receiver *r, StrBuf *b);
/* 1: everything has arrived. Data for other nodes is ignored. */
int receiver_data(Receiver *r, uint32_t self, const void *body, size_t len);
/* Returns the new tree and its history, once; the caller owns them. */
Tree *receiver_take(Receiver *r, History *ret_history);
