/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Implements an admin queue of NVMe over TCP, for discovery and test connections. This code is fuzzed.
 *
 * We don't use the kernel's client, because it makes only one connection at a time, so a silent portal would delay all
 * others. It also reports the reason for a refusal only in its log.
 *
 * The functions return -EPROTO for an invalid answer, or the socket's error. If a command fails, they return -EREMOTEIO
 * and set Queue.status.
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
