/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The messages between clusterfs daemons: a header of fixed-width little-endian fields and a piece of a body. Decoders
 * take (ptr, len), trust nothing and are fuzzed.
 *
 * Compatibility between versions (never to be changed):
 * - A header may grow: `header_size` says where the piece begins. A body may grow at its end: what follows the known
 *   fields is ignored.
 * - `version` is the sender's, `min_version` the oldest reader that can understand the frame. A frame is ignored if its
 *   min_version is above ours, or its type is unknown.
 * - FRAME_STATE is understood by all versions: with it, members agree on the version they use (sync.h).
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/str.h"

#define FRAME_MAGIC UINT32_C(0x31534643) /* "CFS1" */
#define FRAME_VERSION 3u                 /* the newest we support */
#define FRAME_VERSION_MIN 3u             /* the oldest we support */
#define FRAME_HEADER_SIZE 64u
#define FRAME_PIECE_MAX (65536u + 1024u) /* a change of 64 KiB fits into one piece */
#define FRAME_BODY_MAX (4u << 20)
#define FRAME_PACKET_MAX (FRAME_HEADER_SIZE + 1024u + FRAME_PIECE_MAX)

/* Sent over the network: never renumber or reuse them. */
enum frame_type {
        FRAME_STATE = 1,     /* on a new configuration: what this node has, and the versions it supports */
        FRAME_CHANGE = 2,    /* one change of the tree: op.h */
        FRAME_ACK = 3,       /* the sender has stored everything up to this index */
        FRAME_INDEX = 4,     /* the tree at the point of sync, without contents */
        FRAME_NEED = 5,      /* from a joining member: send me the contents of these */
        FRAME_DATA = 6,      /* contents for one joining member */
        FRAME_LOG = 7,       /* an entry of the cluster log */
        FRAME_LOCK_ASK = 8,  /* a node wants this lock; the first member drops it if it has expired */
        FRAME_VERIFY = 9,    /* compare checksums at this point of the order */
        FRAME_CHECKSUM = 10, /* answer to VERIFY */
        FRAME_EXCUSE = 11,   /* these members do not send their STATE: continue without them */
        FRAME_BEAT = 12      /* a text for the subscribers on all nodes; it is not stored */
};

enum {
        FRAME_FLAG_ACK = 1 << 0 /* for CHANGE: the writer waits for a majority's FRAME_ACK */
};

typedef struct FrameHeader {
        uint16_t version, min_version, type, header_size;
        uint32_t length; /* of the piece after the header */
        uint32_t sender; /* node id */
        uint64_t sequence;
        uint64_t term, nonce;          /* of the configuration in which it was sent; 0 for STATE and EXCUSE */
        uint32_t part, n_parts, total; /* this piece's number, how many, bytes of the whole body */
        uint32_t flags;
} FrameHeader;

enum frame_moment { FRAME_SENT, FRAME_DELIVERED };

/*
 * Fault points: after a frame was given to Corosync ("clusterfs.sent.TYPE"; it may not be ordered yet), and before one
 * is handled ("clusterfs.deliver.TYPE").
 */
const char *frame_fault_name(enum frame_moment moment, uint16_t type);
/* Writes FRAME_HEADER_SIZE bytes. */
void frame_encode_header(const FrameHeader *h, uint8_t ret[static FRAME_HEADER_SIZE]);
/* Returns the header and the piece, which points into `packet`. -EPROTO: not a frame, or inconsistent. */
int frame_decode(const void *packet, size_t len, FrameHeader *ret_header, const uint8_t **ret_piece);

/*
 * Reassembles messages, for all senders. A sender may have several in flight, as other messages are sent between the
 * pieces of a large one. A member that missed a piece never sees the message.
 */
typedef struct FrameMessage {
        FrameHeader header; /* of its last piece */
        const uint8_t *body;
        size_t len;
        uint8_t *owned; /* free() it when done; NULL if body points into the packet */
} FrameMessage;

typedef struct FrameParts FrameParts;

FrameParts *frame_parts_new(void);
FrameParts *frame_parts_free(FrameParts *p);
/* 1: a message is complete, in *ret. 0: pieces are missing, or the frame was ignored. Else -EPROTO, -ENOMEM. */
int frame_parts_feed(FrameParts *p, uint32_t nodeid, uint32_t pid, const void *packet, size_t len, FrameMessage *ret);
