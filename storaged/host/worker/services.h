/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The services that a worker offers to its plugin: struct storaged_host, over the socket to the daemon. */
#include <stdbool.h>
#include <stdint.h>

#include <storaged/cleanup.h>
#include <storaged/plugin.h>

#include "host/worker/transfer.h"

typedef struct Services {
        struct storaged_host host; /* what the plugin sees; its handle is this struct */
        int socket;                /* borrowed; -EBADF: messages go to stderr */
        int log_level;
        uint32_t naming; /* enum storaged_naming of the plugin */
        PaceRate rate;

        /* the current call */
        uint32_t call;
        uint64_t deadline;        /* usec of CLOCK_MONOTONIC; UINT64_MAX: none */
        uint64_t next_progress;   /* usec; none is sent earlier, so that a fast plugin can't flood the daemon */
        uint64_t call_with_total; /* the last call whose total was sent */
        bool is_cancelled;
        uint64_t done; /* its last progress */
        Pace pace;
        Transfer transfer;

        char *node, *root, *run_dir;
} Services;

/* Fills the host's table; its strings are empty until services_set_place(). Safe to deinit. */
void services_init(Services *s, int socket, int log_level, uint32_t naming);
void services_deinit(Services *s);
/* Sets the node's name and the directories; NULL means "". 0 or -ENOMEM. */
int services_set_place(Services *s, const char *node, const char *root, const char *run_dir);
/* Starts a new call and forgets the state of the last one. deadline_ms 0: none. */
void services_begin(Services *s, uint32_t call, uint64_t deadline_ms);
/* Takes the body of a FRAME_RATE. */
void services_set_rate(Services *s, const char *body, size_t len);
/* The worker itself uses this, too. Sends FRAME_LOG, or writes to stderr if there is no socket. */
void services_log(void *handle, int level, const char *fmt, ...) __attribute__((format(printf, 3, 4)));
