/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Tests whether a firewall lets TCP reach a port of another node. No server has to listen on the port, and a server
 * that does listen does not notice the test.
 */
#include <stdbool.h>
#include <stddef.h>

typedef struct Knock {
        char ip[64];
        unsigned port;
        enum { KNOCK_UNKNOWN, KNOCK_BLOCKED, KNOCK_ANSWERED } result;
        int fd; /* the socket, open only during the test */
} Knock;

/* Tests all ports at once. Blocks for up to 1.5 s. */
void knock_all(Knock *knocks, size_t n);
/* Whether this node's packets to the numeric address `to` leave from its address `from`. Sends nothing. */
bool knock_leaves_from(const char *to, const char *from);
