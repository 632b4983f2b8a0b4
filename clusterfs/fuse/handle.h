/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * An open file: the version that was opened, and what has been written through it but not published yet. Readers of a
 * handle see its own writes; everybody else sees them when the handle is flushed, as one change.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include <storaged/cleanup.h>

#include "clusterfs/store/op.h"
#include "clusterfs/store/tree.h"

typedef struct Handle Handle;

struct Handle {
        Handle *next; /* for its owner */
        unsigned refs;
        uint64_t ino;        /* as its owner names the file */
        uint32_t generation; /* of the tree when it was opened */
        pid_t pid;           /* the thread that opened it */
        /*
         * For its owner: the name by which the file was opened, as long as others may have replaced the file before. A
         * file that was opened to be replaced is published under the name; any other one only if it still has it.
         */
        char *name;
        uint64_t dir;          /* of that name, as its owner names it */
        uint64_t sequence;     /* the last change sent before the open() */
        bool is_put;           /* opened to be replaced */
        bool is_tail;          /* no file has that name: what is appended is all of it */
        bool is_name_for_good; /* the name already referred to another file when it was opened */
        uint64_t new_ino;      /* the file that has the name; 0: still `ino` */
        uint32_t new_generation;
        Content *base; /* the content that was opened or last published */
        uint8_t *work; /* base with what was written; exists from the first write on */
        size_t len, size;
        bool is_append;    /* data is appended to what the file holds when it is published */
        bool is_replace;   /* `work` is the whole new content, not a change of the old one */
        bool is_dirty;     /* has unpublished writes */
        bool is_truncated; /* opened with O_TRUNC, which is not published yet */
        /* Why a write, or publishing, was refused: an incomplete new content is never published. */
        int error;
        bool is_refused; /* the writer was last told that this is not kept */
        size_t append_from;
        OpExtent extents[OP_EXTENTS_MAX];
        size_t n_extents;
        /* What has been sent: as extents, or from where on it was appended. */
        OpExtent sent[OP_EXTENTS_MAX];
        size_t n_sent, sent_from;
        bool can_take_back;
        unsigned n_under_way; /* changes sent and not answered; for its owner */
};

Handle *handle_new(uint64_t ino, Content *base, pid_t pid);
Handle *handle_ref(Handle *h);
Handle *handle_unref(Handle *h);
DEFINE_CLEANUP(Handle *, handle_unref)

/* The size that its writer sees. */
size_t handle_size(const Handle *h);
bool handle_has_changes(const Handle *h);
/* Its writer sees something else than the published file. */
bool handle_is_ahead(const Handle *h);
/* How much a file of `published` bytes grows when this is published and `len` more bytes are written. */
size_t handle_growth(const Handle *h, uint64_t offset, size_t len, size_t published);
/* A write was refused: if it was part of a whole new content, that is not published. Returns `error`. */
int handle_refuse(Handle *h, int error);
/*
 * The change in flight was refused. `is_write`: it answered write() itself, so the data is dropped; otherwise it is
 * retried.
 */
void handle_not_published(Handle *h, int error, bool is_write, Content *content);
/* -EFBIG, -ENOMEM or 0. */
int handle_write(Handle *h, uint64_t offset, const void *data, size_t len);
int handle_truncate(Handle *h, uint64_t size);
/* *ret points into the handle; less than `len` at the end. */
size_t handle_read(const Handle *h, uint64_t offset, size_t len, const uint8_t **ret);
/* From now on the whole content is published. */
void handle_make_whole(Handle *h);
/*
 * The change that publishes what was written; `buffer` holds its data. Afterwards the handle counts as clean. op.type
 * is 0 if there is nothing to publish.
 */
int handle_publish(Handle *h, int64_t mtime, StrBuf *buffer, Op *ret);
/*
 * The change in flight was not published and counts as unpublished again. False: impossible, because it was a new
 * content based on the old one.
 */
bool handle_take_back(Handle *h);
/* It has been published, and `content` is the file's content now: a clean handle sees it from now on. */
void handle_published(Handle *h, Content *content);
