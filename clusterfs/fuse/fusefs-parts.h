/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Internals of the mount, for fusefs*.c only. */
#define FUSE_USE_VERSION 314
#include <fuse3/fuse_lowlevel.h>
#include <stdbool.h>
#include <stdint.h>

#include "clusterfs/fuse/fusefs.h"
#include "clusterfs/fuse/handle.h"

/* A file that is open here but not in the tree yet; see fusefs-draft.c. */
typedef struct Draft Draft;

struct Draft {
        Draft *next;
        uint64_t id, dir; /* the ids by which the kernel knows it and its directory */
        char *name;
        int64_t mtime;
        uint64_t ino; /* once it is in the tree; 0: not yet */
        uint32_t generation;
        bool is_closed; /* kept only because the kernel still knows its id */
};

/* The last file that a thread has looked up: see fusefs-walk.c. */
typedef struct Walk Walk;

struct Walk {
        Walk *next;
        pid_t pid;
        bool is_retry;    /* it got ESTALE and has opened nothing since: the kernel may not try again */
        bool is_ordered;  /* this node had caught up with the others before that ESTALE */
        uint64_t id, dir; /* id 0: none */
        uint64_t refused; /* the id for which it got ESTALE, until its next lookup */
        uint64_t usec;
        uint64_t missed_usec; /* when an ordered retry did not find the name, or 0 */
        Content *removed;     /* with `attr`: the last version, if the file has been removed since */
        struct stat attr;
        char name[OP_NAME_MAX + 1];
};

typedef struct Listed Listed;

typedef struct ListedEntry {
        const Node *node; /* NULL: not in the tree */
        uint64_t alias;   /* 0: the kernel gets only the name */
} ListedEntry;

struct FuseFs {
        Engine *engine;
        Status *status;
        struct fuse_session *session;
        sd_event *event;
        sd_event_source *io;
        struct fuse_buf buffer;
        Handle *handles;
        Draft *drafts;
        uint64_t last_draft;
        sd_event_source *settle; /* see fusefs-behind.c */
        Walk *walks;
        Listed *listed;
        gid_t gid;
        bool is_mounted, cache_listings;
};

/* The form of the answer to a change. */
enum reply {
        REPLY_ERROR,
        REPLY_ENTRY,
        REPLY_ATTR,
        REPLY_CREATE,
        REPLY_FLUSH,
        REPLY_DRAFT,
        REPLY_IOCTL,
        REPLY_LOOKUP, /* these five: once it was ordered */
        REPLY_STALE,
        REPLY_OPEN,
        REPLY_SIZE,
        REPLY_TIME,
};

typedef struct Request {
        FuseFs *fs;
        fuse_req_t req;
        enum reply reply;
        uint64_t ino, parent, size;
        int64_t mtime;
        Handle *handle; /* of a flush */
        struct fuse_file_info fi;
        char *name;
        bool is_retry, is_ordered; /* as in Walk */
        enum reply again;          /* REPLY_SIZE or REPLY_TIME, if it may be repeated for a successor */
        Content *content;          /* of an open(): the version that was looked up */
        unsigned n_creates;        /* of O_CREAT: how often the file was removed before the answer */
} Request;

/*
 * How long the kernel may cache attributes and directories, in seconds: from a lookup to the open() that follows it.
 * Names of files are cached only with --cache-listings (fusefs-listed.c), names of locks never.
 */
#define ATTR_TIMEOUT 0.02
#define LISTED_TIMEOUT 1

/* fusefs.c */
/*
 * The id by which the kernel knows an object: its number and, above it, the generation of the tree that numbered it.
 * After another node's tree was taken over, an old id never names a new object with the same number.
 */
uint64_t fusefs_id(FuseFs *fs, const Node *n);
/* NULL: there is no such object, or no longer. */
const Node *fusefs_node(FuseFs *fs, uint64_t id);
const Node *fusefs_named(FuseFs *fs, uint64_t dir_id, const char *name);
bool fusefs_is_open(const FuseFs *fs, uint64_t id);
/* Makes the kernel drop cached attributes; never blocks. -ENOENT: it does not know the id. */
int fusefs_invalidate(FuseFs *fs, uint64_t id);
FuseFs *fusefs_of(fuse_req_t req);
const Tree *fusefs_tree(FuseFs *fs);
int64_t fusefs_now(void);

/* fusefs-attr.c */
void fusefs_fill_attr(FuseFs *fs, const Node *n, pid_t pid, struct stat *st);
void fusefs_fill_virtual(FuseFs *fs, enum status_item item, struct stat *st);
int fusefs_attr(FuseFs *fs, uint64_t ino, pid_t pid, struct stat *st);
void fusefs_fill_entry(FuseFs *fs, const Node *n, pid_t pid, struct fuse_entry_param *e);
void fusefs_do_lookup(fuse_req_t req, fuse_ino_t parent, const char *name);
void fusefs_do_getattr(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);
void fusefs_do_readlink(fuse_req_t req, fuse_ino_t ino);
void fusefs_do_statfs(fuse_req_t req, fuse_ino_t ino);
void fusefs_do_forget(fuse_req_t req, fuse_ino_t ino, uint64_t n);
void fusefs_do_forget_multi(fuse_req_t req, size_t n, struct fuse_forget_data *list);
void fusefs_do_setattr(fuse_req_t req, fuse_ino_t ino, struct stat *attr, int to_set, struct fuse_file_info *fi);

/* fusefs-change.c */
Request *request_new(fuse_req_t req, enum reply reply);
void request_submit(Request *q, Op *op);
void request_order(Request *q);
void fusefs_set_truncated(Handle *h);
void fusefs_reply_open(fuse_req_t req, FuseFs *fs, Handle *h, struct fuse_file_info *fi,
                       const struct fuse_entry_param *e);
void fusefs_do_mkdir(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode);
void fusefs_do_mknod(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode, dev_t dev);
void fusefs_do_unlink(fuse_req_t req, fuse_ino_t parent, const char *name);
void fusefs_do_rmdir(fuse_req_t req, fuse_ino_t parent, const char *name);
void fusefs_do_rename(fuse_req_t req, fuse_ino_t parent, const char *name, fuse_ino_t parent2, const char *name2,
                      unsigned flags);
void fusefs_do_ioctl(fuse_req_t req, fuse_ino_t ino, unsigned cmd, void *arg, struct fuse_file_info *fi, unsigned flags,
                     const void *in, size_t in_len, size_t out_max);
void fusefs_do_symlink(fuse_req_t req, const char *target, fuse_ino_t parent, const char *name);
void fusefs_do_link(fuse_req_t req, fuse_ino_t ino, fuse_ino_t parent, const char *name);
void fusefs_do_create(fuse_req_t req, fuse_ino_t parent, const char *name, mode_t mode, struct fuse_file_info *fi);

/* fusefs-draft.c */
Draft *draft_find(FuseFs *fs, uint64_t id);
Draft *draft_lookup(FuseFs *fs, uint64_t dir, const char *name);
bool draft_is_in(const FuseFs *fs, uint64_t dir);
uint64_t draft_id_of(FuseFs *fs, const Node *n);
void draft_is_made(FuseFs *fs, uint64_t id, const Node *n);
int draft_attr(FuseFs *fs, const Draft *d, struct stat *st);
void draft_release(FuseFs *fs, uint64_t id);
void drafts_free(FuseFs *fs);
bool draft_create(fuse_req_t req, FuseFs *fs, uint64_t dir, const char *name, struct fuse_file_info *fi);
void draft_make(fuse_req_t req, FuseFs *fs, const Draft *d);

/* fusefs-walk.c */
/* Call this when a lookup finds a file. */
void walk_found(FuseFs *fs, pid_t pid, const Node *n);
void walk_not_found(FuseFs *fs, pid_t pid);
Walk *walk_of(FuseFs *fs, pid_t pid);
/* NULL unless `id` is what the thread has looked up last. */
Walk *walk_to(FuseFs *fs, pid_t pid, uint64_t id);
/* Content (borrowed) and attributes for an id that has become invalid since the lookup; NULL: unknown. */
Content *walk_recall(FuseFs *fs, const Walk *w, struct stat *ret);
/* A lookup counts for one open(): a file may be reopened through a descriptor, without a lookup. Accepts NULL. */
void walk_end(Walk *w);
/* Answers a request for `id` with -errno, and notes an ESTALE. */
void walk_reply_error(fuse_req_t req, uint64_t id, int error);
void walks_free(FuseFs *fs);

/* fusefs-listed.c */
int listed_init(FuseFs *fs);
void listed_deinit(FuseFs *fs);
bool listed_is_alias(uint64_t id);
/* Sets the aliases for one answer to READDIRPLUS. Each is a reference that listed_forget() gives back. */
void listed_add(FuseFs *fs, ListedEntry *entries, size_t n);
void listed_forget(FuseFs *fs, uint64_t id, uint64_t n_lookups);
/* The file's own id, to read its attributes; 0: answer ESTALE. */
uint64_t listed_resolve(FuseFs *fs, uint64_t id);
/* The same, to open it or to set attributes. */
uint64_t listed_use(fuse_req_t req, uint64_t id, bool to_open);
/* `ino`: the file's number in the tree. */
void listed_invalidate(FuseFs *fs, uint64_t ino);
void listed_invalidate_all(FuseFs *fs);
/* While this is true, the directory's attributes must not be cached, and a GETATTR goes to listed_hold(). */
bool listed_is_blocked(const FuseFs *fs, uint64_t dir);
void listed_hold(fuse_req_t req, uint64_t dir);

/* fusefs-behind.c */
/*
 * Call this when a file is opened for writing, after fusefs_set_truncated(). -ESTALE: it no longer has the name by
 * which it was looked up.
 */
int behind_note_name(FuseFs *fs, Handle *h);
/*
 * Addresses a WRITE to the name by which the handle was opened; `n`: behind_node(). 1, or -ESTALE: its directory is
 * gone.
 */
int behind_address(FuseFs *fs, const Handle *h, const Node *n, Op *op);
/* The file that a handle writes to; NULL: it is gone. */
const Node *behind_node(FuseFs *fs, const Handle *h);
/* It was published under its name: the handle's file is this one now. */
void behind_published(Handle *h, const Node *n);
/* The write was refused. True: there is something to publish again, and a file to publish it to. */
bool behind_again(FuseFs *fs, Handle *h);
/*
 * Opens a file for writing, truncates it or sets its time (ns) once this node knows what the others were told before;
 * answers.
 */
void behind_open(fuse_req_t req, uint64_t id, Content *content, const struct fuse_file_info *fi);
/* Answers an open() with ESTALE once this node has caught up, so that the lookup of the retry is current. */
void behind_refuse(fuse_req_t req, uint64_t id);
void behind_truncate(fuse_req_t req, uint64_t id, uint64_t size);
void behind_set_time(fuse_req_t req, uint64_t id, int64_t mtime);
/* True if the lookup of this file has to wait for a round of ordering, and will be answered then. */
bool behind_lookup(fuse_req_t req, uint64_t dir, const char *name);
/* The second halves of these. True: `q` was submitted again. */
void behind_looked_up(Request *q, int result);
void behind_refused(Request *q, int result);
void behind_opened(Request *q, int result);
bool behind_changed(Request *q, int result);

/* fusefs-file.c */
/* `flags`: those of open(). */
bool fusefs_is_writing(int flags);
/* Publishes what was written; `req` NULL: nobody waits. `written`: the result of a write(); 0: it is not a write. */
void fusefs_publish(FuseFs *fs, fuse_req_t req, Handle *h, size_t written);
void fusefs_reply_published(fuse_req_t req, int result, size_t written);
/* -ENOSPC: what the handle holds, and `len` more bytes, do not fit into the tree. */
int fusefs_check_room(FuseFs *fs, const Handle *h, uint64_t offset, size_t len);
void fusefs_do_open(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);
void fusefs_do_read(fuse_req_t req, fuse_ino_t ino, size_t size, off_t offset, struct fuse_file_info *fi);
void fusefs_do_write(fuse_req_t req, fuse_ino_t ino, const char *data, size_t size, off_t offset,
                     struct fuse_file_info *fi);
void fusefs_do_flush(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);
void fusefs_do_fsync(fuse_req_t req, fuse_ino_t ino, int datasync, struct fuse_file_info *fi);
void fusefs_do_release(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);

/* fusefs-dir.c */
void fusefs_do_opendir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);
void fusefs_do_readdir(fuse_req_t req, fuse_ino_t ino, size_t size, off_t offset, struct fuse_file_info *fi);
void fusefs_do_readdirplus(fuse_req_t req, fuse_ino_t ino, size_t size, off_t offset, struct fuse_file_info *fi);
void fusefs_do_releasedir(fuse_req_t req, fuse_ino_t ino, struct fuse_file_info *fi);
void fusefs_do_fsyncdir(fuse_req_t req, fuse_ino_t ino, int datasync, struct fuse_file_info *fi);
