/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Frames between storaged and a worker on a SOCK_SEQPACKET socketpair. Each packet is a header and a piece of a body. A
 * body longer than FRAME_PIECE_MAX is sent in several pieces, all but the last flagged FRAME_MORE. Both ends run on one
 * machine, so the byte order is the host's. The decoders do not trust their input; they are fuzzed.
 */
#include <errno.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/str.h"

#define FRAME_MAGIC 0x5357u /* "SW" */
#define FRAME_VERSION 1u
#define FRAME_PIECE_MAX 65536u
#define FRAME_BODY_MAX (256u << 20)

enum frame_type {
        FRAME_CALL = 1,     /* daemon → worker: {"op", "args", "deadline_ms"}; may carry one descriptor */
        FRAME_REPLY = 2,    /* worker → daemon: the result, any JSON value */
        FRAME_ERROR = 3,    /* worker → daemon: {"code": -errno, "param", "text"[, "ends": true]} */
        FRAME_PROGRESS = 4, /* worker → daemon: {"done", "total"} */
        FRAME_LOG = 5,      /* worker → daemon: {"level", "text"} */
        FRAME_READY = 6,    /* worker → daemon once it has loaded and started its plugin: {"pid"} */
        FRAME_CANCEL = 7,   /* daemon → worker: stop the current call at its next progress point */
        FRAME_ASK = 8,      /* worker → daemon: {}: does the lock still hold? {"lock": bool}: take or release it */
        FRAME_ANSWER = 9,   /* daemon → worker: {} or {"lock", "id"}: yes; {"code": -errno, "text"}: no */
        FRAME_RATE = 10,    /* daemon → worker, at any time: {"rate"}: bytes a second from now on; 0: no limit */
        FRAME_TYPE_MAX,
};

enum { FRAME_MORE = 1 << 0 };

typedef struct FrameHeader {
        uint16_t magic, version;
        uint8_t type, flags;
        uint16_t reserved;
        uint32_t call;   /* number of the call; 0: none */
        uint32_t length; /* of the piece after the header */
} FrameHeader;

_Static_assert(sizeof(FrameHeader) == 16, "the header is on the wire");

/* A complete message. */
typedef struct Frame {
        uint8_t type;
        uint32_t call;
        StrBuf body;
        int fd; /* received descriptor or -EBADF; owned */
} Frame;

#define FRAME_INIT           \
        (Frame)              \
        {                    \
                .fd = -EBADF \
        }

void frame_deinit(Frame *f);

/* Decodes one packet into its header and its piece, which points into `packet`. -EPROTO if it is malformed. */
int frame_decode(const void *packet, size_t len, FrameHeader *ret_header, const char **ret_piece);

/*
 * Assembles packets into messages: feed it every packet. 1: a message is complete, and *ret is the caller's to deinit;
 * 0: more packets follow; -EPROTO: malformed; -EFBIG; -ENOMEM.
 */
typedef struct FrameAssembler {
        Frame partial;
        bool has_partial;
} FrameAssembler;

#define FRAME_ASSEMBLER_INIT          \
        (FrameAssembler)              \
        {                             \
                .partial = FRAME_INIT \
        }

void frame_assembler_deinit(FrameAssembler *a);
int frame_assembler_feed(FrameAssembler *a, const void *packet, size_t len, int fd, Frame *ret);

/* Sends a message in as many packets as it needs. Never returns -EAGAIN on a blocking socket. fd -1: none. */
int frame_send(int socket, uint8_t type, uint32_t call, const void *body, size_t len, int fd);
/* Sends FRAME_PIECE_MAX bytes of a message. Only more such pieces may follow, then the rest by frame_send(). */
int frame_send_piece(int socket, uint8_t type, uint32_t call, const char *piece);
/*
 * Receives one packet into `buf`, which must have room for a header and FRAME_PIECE_MAX. Returns the number of bytes, 0
 * at the end, or -errno. *ret_fd: the descriptor that came with it, or -EBADF.
 */
int frame_recv_packet(int socket, void *buf, size_t size, int *ret_fd);
