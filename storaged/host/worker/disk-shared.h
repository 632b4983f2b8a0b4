/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A disk that one worker reads for another one, into memory that they share. */
#include "host/worker/disk.h"

typedef struct DiskServer DiskServer;

typedef struct DiskChannel {
        DiskServer *server;
        pthread_t thread;
        int fd;
        uint8_t *buffer; /* NULL for the channel that finds holes */
} DiskChannel;

/* The exporter's side. It begins zeroed. */
struct DiskServer {
        Disk *source;
        uint8_t *buffers;
        DiskChannel channels[DISK_CHANNELS];
        size_t n_channels;
        _Atomic int result; /* the error of the first request that has failed */
        uint64_t failed_at; /* the offset of that request; valid after disk_server_stop() */
};

/*
 * Opens the disk that the worker at the other end of `connection` serves. It can be read only into d->buffers. `name`
 * and `connection` are borrowed.
 */
int disk_open_shared(Disk *d, const char *name, int connection, uint64_t size);

/* Starts the threads that serve `source` to the worker at the other end of `connection`. Both are borrowed. */
int disk_server_start(DiskServer *s, Disk *source, int connection);
/* Waits for the reads in flight, and ends the threads. It may be called again, and also after a failed start. */
void disk_server_stop(DiskServer *s);
