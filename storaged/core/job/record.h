/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Records: all state that storaged itself stores in files. Each module's record-kinds.c describes its kinds: where it
 * is, what makes it valid, and what a restore, a separation, a join and the list of unfinished work do with it.
 *
 * A record is a JSON object unless its kind says otherwise. It has mode 0600 and is replaced atomically. `name` says
 * which one of a kind is meant; it is NULL if the kind is a single file. A damaged record is -EBADMSG, with a message
 * that names the file and the remedy.
 */
#include "base/macro.h"
#include "base/vec.h"
#include "core/job/job.h"
#include "core/module.h"
#include "wire/json-rows.h"

#define RECORD_SIZE_MAX (4u << 20)

enum record_place {
        RECORD_IN_CLUSTER, /* /etc/pve */
        RECORD_ON_NODE,    /* /var/lib/storaged */
        RECORD_IN_RUN,     /* /run/storaged */
};

/* What a restore does with a file of the cluster directory. */
enum record_restore {
        RESTORE_NEVER, /* never restored: an old record could start or block an operation, or restore revoked access */
        RESTORE_MISSING,      /* the record comes back only if there is none, because an older version is wrong */
        RESTORE_WITH_STORAGE, /* like RESTORE_MISSING, but only together with the storage that it is named after */
        RESTORE_NAMED,        /* the record comes back only if the user names it */
        RESTORE_ALWAYS,       /* the record is configuration */
};

enum {
        RECORD_OPAQUE = 1 << 0,       /* the file is not JSON, or only its existence counts */
        RECORD_NEWLINE = 1 << 1,      /* the JSON ends with a newline */
        RECORD_NESTED = 1 << 2,       /* a name has two parts: DIRECTORY/FILE */
        RECORD_BY_VOLUME = 1 << 3,    /* a volume's id may be given as the name; it is escaped */
        RECORD_ANY_NAME = 1 << 4,     /* a name may look like a temporary file, so those are listed, too */
        RECORD_DISPOSABLE = 1 << 5,   /* a damaged record counts as missing */
        RECORD_HAS_MESSAGES = 1 << 6, /* earlier releases may have cut a text inside a UTF-8 character */
};

/* What happens to the records of a kind when a node is separated. There is no default. */
enum record_leave {
        LEAVE_KEPT = 1,     /* the separated node and the remaining cluster each keep their copy */
        LEAVE_DROPPED,      /* the node deletes the records and their directory */
        LEAVE_WITH_NODE,    /* like LEAVE_DROPPED, and the cluster deletes the records that name the node */
        LEAVE_WITH_STORAGE, /* only the side that has the record's storage keeps the record */
        LEAVE_RENEWED,      /* an identity, key or lock: modules/separate/isolate replaces it */
};

/* What happens to a node's records of a kind when the node joins a cluster. */
enum record_join {
        JOIN_REPLACED = 1, /* the cluster's records replace them, with the whole cluster directory */
        JOIN_KEPT,
        JOIN_RENEWED, /* a key or certificate: modules/members replaces it */
        JOIN_DROPPED, /* the node deletes the records and their directory */
};

struct Work;
struct WorkList;
/* Adds the unfinished operation that a record describes to the list; see work.h. */
typedef int record_describe_fn(json_object *record, struct Work work, struct WorkList *list);

/* Describes one kind of record. In its texts, {name} and {path} stand for a record's name and path. */
typedef struct RecordKind {
        enum record_place place;
        const char *path;  /* below the place; '*' stands for the name */
        const char *since; /* the first release that wrote such records */
        const char *about; /* what a record says and when it is written, for the manual */
        /* for kinds added after 0.4.0: the number of the page in docs/decisions that explains why */
        const char *decision;
        unsigned flags;
        enum record_leave leave;
        enum record_join join;
        enum record_restore restore;
        const char *lock; /* optional: the cluster lock under which a restore writes the record */
        const char *work; /* optional: the record's kind in the list of unfinished work */
        record_describe_fn *describe;
        unsigned work_order;         /* the place of that work in the list; no two kinds have the same */
        unsigned version;            /* the required value of the member "version"; 0 if there is none */
        const char *name_key;        /* a member that repeats the name */
        const char *const *required; /* members that must be strings; NULL ends */
        bool (*is_valid)(json_object *record);
        const char *damage; /* the message for a damaged record; NULL for "{path} is damaged" */
        const char *remedy;
        unsigned patience_s; /* how long a write waits for the cluster directory; 0: a moment */
} RecordKind;

/* Declares `kind`, and runs the next statement for each kind of each registered module. */
#define RECORD_KIND_EACH(kind) \
        for (const RecordKind *const *kind##_at = modules_get_records(), *kind; (kind = *kind##_at); kind##_at++)

typedef struct RecordEntry {
        char *name, *path;
        json_object *data; /* NULL if the record is damaged or opaque */
} RecordEntry;

typedef VEC(RecordEntry) RecordList;

/* Frees a list. */
void record_list_deinit(RecordList *list);

/* Tells whether the entry is only a temporary file that an interrupted write has left; see RECORD_ANY_NAME. */
bool record_is_temporary(const RecordEntry *entry);

/* --- reading and writing records from a job */

/* Reads a record. *ret is a new reference, or NULL if there is no such record. */
int job_record_read(Job *j, const RecordKind *kind, const char *name, json_object **ret, struct storaged_error *err);
/*
 * Writes a record, but only while the optional `lock` is still held. Adds "version" if it is missing. Tries again while
 * the cluster directory is briefly read-only, as it is when members or votes change.
 */
int job_record_write(Job *j, const RecordKind *kind, const char *name, json_object *record, const ClusterLock *lock,
                     struct storaged_error *err);
/* Removes a record, under the same rules as job_record_write(). A missing record is no failure. */
int job_record_remove(Job *j, const RecordKind *kind, const char *name, const ClusterLock *lock,
                      struct storaged_error *err);
/*
 * Appends all records of the kind, sorted by name. Damaged records are included, unless they are disposable. A record
 * that can't be read is an error, but the others are still appended.
 */
int job_record_list(Job *j, const RecordKind *kind, RecordList *ret, struct storaged_error *err);
/* Reads an opaque record. The caller frees *ret, which is NULL if there is no such record. */
int job_record_read_text(Job *j, const RecordKind *kind, const char *name, char **ret, struct storaged_error *err);
/* As job_record_write(), for opaque kinds. */
int job_record_write_text(Job *j, const RecordKind *kind, const char *name, const char *text, const ClusterLock *lock,
                          struct storaged_error *err);

/* --- blocking versions, for the I/O thread or for records on the node. These don't retry. `err` may be NULL. */

int record_load(const Paths *p, const RecordKind *kind, const char *name, json_object **ret,
                struct storaged_error *err);
int record_load_text(const Paths *p, const RecordKind *kind, const char *name, char **ret, struct storaged_error *err);
int record_store(const Paths *p, const RecordKind *kind, const char *name, json_object *record, const Fence *fence,
                 struct storaged_error *err);
int record_store_text(const Paths *p, const RecordKind *kind, const char *name, const char *text, const Fence *fence,
                      struct storaged_error *err);
int record_remove(const Paths *p, const RecordKind *kind, const char *name, const Fence *fence,
                  struct storaged_error *err);
int record_list(const Paths *p, const RecordKind *kind, RecordList *ret, struct storaged_error *err);
/* Lists the records of a nested kind that lie in one directory. */
int record_list_below(const Paths *p, const RecordKind *kind, const char *directory, RecordList *ret,
                      struct storaged_error *err);
/* Only the names, without reading the records. */
int record_list_names(const Paths *p, const RecordKind *kind, StrList *ret, struct storaged_error *err);
/* Returns 1 if the record exists, 0 if not, or the error of the file system. */
int record_exists(const Paths *p, const RecordKind *kind, const char *name);
/* These read and write a record by its path. They return -ENOENT, -EBADMSG or another errno, without a message. */
int record_load_file(const RecordKind *kind, const char *path, json_object **ret);
int record_store_file(const RecordKind *kind, const char *path, json_object *record, const Fence *fence);

/* --- helpers for record names, paths and parsing, which do no I/O */

/* Builds a record's path, which the caller frees. Returns -EINVAL if no record can have the name. */
int record_path(const Paths *p, const RecordKind *kind, const char *name, char **ret);
/* The directory that the kind's records are in. The caller frees *ret. */
int record_directory(const Paths *p, const RecordKind *kind, char **ret);
/* Escapes any text to a file name. The caller frees *ret. */
int record_name(const char *text, char **ret);
/* Parses and checks a record's text, or returns -EBADMSG. `name`, if given, must match the record's own name. */
int record_parse(const RecordKind *kind, const char *name, const char *text, size_t len, json_object **ret);
/*
 * Returns -EBADMSG with the kind's message for a damaged record. Use it if the caller's own validation finds damage
 * that the checks in RecordKind miss.
 */
int record_damaged(const Paths *p, const RecordKind *kind, const char *name, struct storaged_error *err);
/* Appends one of a kind's texts, with {name} and {path} filled in. */
void record_expand(StrBuf *b, const char *text, const char *name, const char *path);
/* Returns the kind of the file at `path` below the place, or NULL if the file is no record. */
const RecordKind *record_find_kind(enum record_place place, const char *path);
