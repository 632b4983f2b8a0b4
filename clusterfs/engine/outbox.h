/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The send queue. Small messages are sent at once, large ones in pieces of which only OUTBOX_WINDOW are in flight, so a
 * small message never queues behind a large one in Corosync.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <storaged/cleanup.h>

#include "clusterfs/engine/frame.h"

#define OUTBOX_WINDOW 4u

/* Large changes and the stream to a joining member alternate; within a lane the order is kept. */
enum outbox_lane { LANE_SMALL, LANE_LARGE, LANE_BULK, LANES };

typedef int (*outbox_send_fn)(void *userdata, const void *header, size_t header_len, const void *data, size_t len);

typedef struct Outbox Outbox;

Outbox *outbox_new(outbox_send_fn send, void *userdata);
Outbox *outbox_free(Outbox *o);
DEFINE_CLEANUP(Outbox *, outbox_free)

/*
 * Takes over `body` (its data; left empty), even on failure. Fills in the part numbers and lengths of `h`. Use
 * LANE_BULK for the stream of a sync; otherwise the size selects the lane.
 */
int outbox_add(Outbox *o, const FrameHeader *h, StrBuf *body, bool bulk);
/* Sends what can be sent now. 0, -EAGAIN if the transport is full (call again soon), or its error. */
int outbox_pump(Outbox *o);
/* A piece of one of our own messages has been delivered back. */
void outbox_delivered(Outbox *o);
bool outbox_lane_is_empty(const Outbox *o, enum outbox_lane lane);
/* Discards everything: after a change of configuration. */
void outbox_clear(Outbox *o);
