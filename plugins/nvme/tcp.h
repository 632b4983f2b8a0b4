/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * An admin queue of NVMe over TCP, for discovery and trials. We don't use the kernel's: it makes one connection at a
 * time, so a silent portal would delay all others, and it only logs why it was refused. This code is fuzzed.
 *
 * The functions return -EPROTO for an invalid answer, -EREMOTEIO if the command has failed with Queue.status, or the
 * socket's error.
 */
#include "common-san/target.h"

#define NVME_PORT 4420u
#define HOST_ID_SIZE 16
#define CONNECT_WANTS_AUTHENTICATION (3u << 17) /* bits of Queue.result */

enum { STATUS_INVALID_PARAMETER = 0x182, STATUS_INVALID_HOST = 0x184 };

typedef struct Queue {
        int fd; /* a connected socket with timeouts */
        unsigned alignment;
        unsigned status;
        uint32_t result;
} Queue;

int tcp_connect(Queue *q, const char *subsystem, const char *host, const uint8_t host_id[static HOST_ID_SIZE]);
/* Reads the discovery log. Call tcp_connect() for the discovery subsystem first. */
int tcp_discover(Queue *q, Offers *ret);
