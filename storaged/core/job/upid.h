/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The unique id of a task, as Proxmox VE's clients know it: UPID:node:PID:PSTART:START:type:id:user: */
#include <stddef.h>
#include <stdint.h>

#define UPID_MAX 256 /* including the NUL; it is also the length of a file name */

typedef struct Upid {
        char node[64];
        uint32_t pid;
        uint64_t pstart; /* start of the process in clock ticks since boot, made unique; at most 36 bits */
        uint32_t start;  /* seconds since the epoch */
        char type[64];
        char id[UPID_MAX]; /* unescaped */
        char user[160];    /* unescaped; may name a token */
} Upid;

/* A long id is cut. -EINVAL: invalid node, type or user. */
int upid_format(const Upid *u, char ret[static UPID_MAX]);
int upid_parse(const char *text, Upid *ret);
