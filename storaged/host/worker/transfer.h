/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Sends and receives the data stream of one call. This implements the services stream_send, stream_open and
 * stream_receive that plugins call.
 */
#include "base/digest.h"
#include "host/worker/copy.h"

/*
 * Describes how an importing worker on the same node can read the source directly. The exporter sends this instead of
 * the stream's size.
 */
typedef struct Offer {
        uint64_t bytes, length; /* the size that a stream would announce, and the length of its data */
        char name[256], origin[512];
        /*
         * The socket of the exporter's qemu-nbd, or "". With a socket, a descriptor that comes with the offer is the
         * image's qcow2 file. Without one, it is the raw source.
         */
        char socket[DISK_SOCKET_MAX];
        /* Digests of the names of an image's files, with and without its top layer; or "". */
        char layers[DIGEST_SHA1_HEX], lower_layers[DIGEST_SHA1_HEX];
        /* an internal snapshot of the file `name`, or ""; `layers` is then a digest of both names */
        char snapshot[256];
} Offer;

typedef struct Transfer {
        const struct storaged_host *host;
        CopyControl control;

        /* The call sets the following options. */
        bool is_local; /* the other end is a worker, and the importer can read the source directly */
        bool wants_read_back;
        bool locks_source; /* a source file that the importer reads directly must have no writer */
        int peer;          /* borrowed; the transfer stops if this connection ends. -1: none */
        /*
         * For an incremental copy: the digest (Offer.layers) of the earlier source whose content the target already
         * has. Otherwise NULL.
         */
        const char *since;
        const char *since_snapshot; /* the name of the snapshot that `since` refers to, or NULL */

        uint8_t *changed; /* the blocks that differ from the state `since`, if known; see Copy.changed */
        bool has_offer;
        Offer offer;
        int offered_fd;

        bool has_sums; /* stream_receive has computed `sum` and `read_back` */
        CopySum sum, read_back;
} Transfer;

/* Initializes the transfer with a copy of `control`. */
void transfer_init(Transfer *t, const struct storaged_host *host, const CopyControl *control);
/* Forgets the state of a call. */
void transfer_reset(Transfer *t);

/* These functions implement the plugin services stream_send, stream_open and stream_receive of plugin.h. */
int transfer_send(Transfer *t, struct storaged_stream *s, const struct storaged_disk *disk, struct storaged_error *err);
int transfer_open(Transfer *t, struct storaged_stream *s, struct storaged_error *err);
int transfer_receive(Transfer *t, struct storaged_stream *s, const struct storaged_disk *disk,
                     struct storaged_error *err);
/* Runs a copy whose source is the rest of an opened stream, up to `most` bytes. */
int transfer_copy(Transfer *t, struct storaged_stream *s, uint64_t most, Copy *c, struct storaged_error *err);
/* Runs a copy between any two disks, with the call's progress callback and rate limit. */
int transfer_run(Transfer *t, Copy *c, struct storaged_error *err);
