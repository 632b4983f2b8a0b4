/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * An admin queue of NVMe over TCP, for discovery and trials. The kernel makes one connection at a time, so a silent
 * portal would delay all others, and it tells only its log why it was refused. Fuzzed.
 * Errors: -EPROTO: an invalid answer; -EREMOTEIO: the command has failed with `status`; or those of the socket.
 */
#include "common-san/target.h"

#define NVME_PORT 4420u
#define HOST_ID_SIZE 16
#define CONNECT_WANTS_AUTHENTICATION (3u << 17) /* in `result` */

enum { STATUS_INVALID_PARAMETER = 0x182, STATUS_INVALID_HOST = 0x184 };

typedef struct Queue {
        int fd; /* connected, with timeouts */
        unsigned alignment;
        unsigned status;
        uint32_t result;
} Queue;

int tcp_connect(Queue *q, const char *subsystem, const char *host, const uint8_t host_id[static HOST_ID_SIZE]);
/* After tcp_connect() to the discovery subsystem. */
int tcp_discover(Queue *q, Offers *ret);
