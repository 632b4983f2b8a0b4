/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Reads and writes records, the files in which storaged stores all its own state.
 *
 * Each module describes its kinds of records in its record-kinds.c. A kind says where its records are, and what makes
 * them valid. It also says what happens to them when a backup is restored or a node leaves or joins a cluster, and how
 * they appear in the list of unfinished work.
 *
 * A record is a JSON object unless its kind says otherwise. It has mode 0600 and is replaced atomically.
 *
 * The argument `name` selects one record of a kind, and is NULL if the kind is a single file. For a damaged record, the
 * functions return -EBADMSG with a message that names the file and the remedy.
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

/* What restoring a configuration backup does with a file of the cluster directory. */
enum record_restore {
        RESTORE_NEVER, /* never restored: an old record could start or block an operation, or restore revoked access */
        RESTORE_MISSING,      /* restored only if the file is missing, because an older version must not replace it */
        RESTORE_WITH_STORAGE, /* like RESTORE_MISSING, but only together with the storage that it is named after */
        RESTORE_MISSING_OR_NAMED, /* restored if it is missing; replaced only if the user asks for it by name */
        RESTORE_NAMED,            /* restored only if the user asks for this file by name */
        RESTORE_ALWAYS,           /* always restored, because the file is configuration */
};

enum {
        RECORD_OPAQUE = 1 << 0,    /* the file is not JSON, or only its existence counts */
        RECORD_NEWLINE = 1 << 1,   /* the JSON ends with a newline */
        RECORD_NESTED = 1 << 2,    /* a name has two parts: DIRECTORY/FILE */
        RECORD_BY_VOLUME = 1 << 3, /* a volume's id may be given as the name; it is escaped */
        /* A record's name may look like that of a temporary file, so listings include temporary files. */
        RECORD_ANY_NAME = 1 << 4,
        RECORD_DISPOSABLE = 1 << 5, /* a damaged record counts as missing */
        /*
         * The record contains messages that may be invalid UTF-8, because earlier releases could cut a text inside a
         * character.
         */
        RECORD_HAS_MESSAGES = 1 << 6,
};

/*
 * What happens to the state files of one kind when a node is separated from the cluster. Each kind must choose a value;
 * there is no default.
 */
enum record_leave {
        LEAVE_KEPT = 1,     /* the separated node and the remaining cluster each keep their copy */
        LEAVE_DROPPED,      /* the node deletes the records and their directory */
        LEAVE_WITH_NODE,    /* like LEAVE_DROPPED, and the cluster deletes the records that name the node */
        LEAVE_WITH_STORAGE, /* only the side that has the record's storage keeps the record */
        LEAVE_RENEWED,      /* an identity, key or lock: modules/separate/isolate replaces it */
};

/* What happens to a node's records of a kind when the node joins a cluster. */
enum record_join {
        JOIN_REPLACED = 1, /* the node's records are replaced by the cluster's, like the whole cluster directory */
        JOIN_KEPT,
        JOIN_RENEWED, /* a key or certificate: modules/members replaces it */
        JOIN_DROPPED, /* the node deletes the records and their directory */
};

/*
 * Who may write a record of the cluster directory. Each such kind must choose a value, and a write by anyone else fails
 * with -EPERM. Removing a record is not restricted, because the other nodes clean up after one that is lost.
 */
enum record_writer {
        WRITER_ITS_NODE = 1, /* the node that the record's name names, so that the writer never changes */
        /* The holder of a lock. The cluster file system refuses the write of a node that has lost that lock. */
        WRITER_LOCK_HOLDER,
        /* Any node. Only for a record whose late write does no harm, or that is verified wherever it is used. */
        WRITER_ANY_NODE,
};

/* Who settles the unfinished work of a record when the node that does the work is lost. */
enum settled_by {
        SETTLED_BY_OTHERS = 1, /* the other nodes, with a Settler (core/volume/settle.h) */
        SETTLED_BY_ANY_NODE,   /* the work belongs to no node, so the next one that gets its lock continues it */
        SETTLED_ON_RETURN,     /* the node itself; until then, the work keeps no guest from running elsewhere */
        SETTLED_BY_COMMAND,    /* the administrator; until then, the work keeps no guest from running elsewhere */
};

typedef struct Settlement {
        enum settled_by by;
        const char *how; /* for the manual */
} Settlement;

struct Work;
struct WorkList;
/* Adds the unfinished operation that a record describes to the list; see work.h. */
typedef int record_describe_fn(json_object *record, struct Work work, struct WorkList *list);

/* Describes one kind of record. In its texts, {name} and {path} stand for a record's name and path. */
typedef struct RecordKind {
        enum record_place place;
        const char *path;  /* relative to the directory of enum record_place; '*' stands for the record's name */
        const char *since; /* the first release that wrote such records */
        const char *about; /* what a record says and when it is written, for the manual */
        /* for kinds added after 0.4.0: the number of the page in docs/dev/decisions that explains why */
        const char *decision;
        unsigned flags;
        enum record_writer writer; /* only with RECORD_IN_CLUSTER */
        enum record_leave leave;
        enum record_join join;
        enum record_restore restore;
        const char *lock; /* optional: the cluster lock under which a restore writes the record */
        const char *work; /* optional: the type of operation that `pvesm work list` shows for such a record */
        record_describe_fn *describe;
        Settlement settlement;       /* required together with `work` */
        unsigned work_order;         /* the sort position in `pvesm work list`; unique among all kinds of records */
        unsigned version;            /* the required value of the member "version"; 0 if there is none */
        const char *name_key;        /* the JSON member that must contain the record's own name */
        const char *const *required; /* the JSON members that must be strings; the list ends with NULL */
        bool (*is_valid)(json_object *record);
        const char *damage; /* the message for a damaged record; NULL for "{path} is damaged" */
        const char *remedy;
        unsigned patience_s; /* how long a write waits for the cluster directory; 0: a moment */
} RecordKind;

/* Loops over the kinds of records of all registered modules. `kind` is the name of the loop variable. */
#define RECORD_KIND_EACH(kind) \
        for (const RecordKind *const *kind##_at = modules_get_records(), *kind; (kind = *kind##_at); kind##_at++)

typedef struct RecordEntry {
        char *name, *path;
        json_object *data; /* NULL if the record is damaged or is not JSON (RECORD_OPAQUE) */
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
 * Appends all records of the kind, sorted by name. Damaged records are included, unless the kind has RECORD_DISPOSABLE.
 * A record that can't be read is an error, but the others are still appended.
 */
int job_record_list(Job *j, const RecordKind *kind, RecordList *ret, struct storaged_error *err);
/*
 * Reads a record that is not JSON (RECORD_OPAQUE) as text. The caller frees *ret, which is NULL if there is no such
 * record.
 */
int job_record_read_text(Job *j, const RecordKind *kind, const char *name, char **ret, struct storaged_error *err);
/* Like job_record_write(), but writes text, for records that are not JSON (RECORD_OPAQUE). */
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
/* Lists the records in one directory, for a kind whose names have the form DIRECTORY/FILE (RECORD_NESTED). */
int record_list_below(const Paths *p, const RecordKind *kind, const char *directory, RecordList *ret,
                      struct storaged_error *err);
/* Lists the names of all records of the kind, without reading the files. */
int record_list_names(const Paths *p, const RecordKind *kind, StrList *ret, struct storaged_error *err);
/* Returns 1 if the record exists, 0 if not, or the error of the file system. */
int record_exists(const Paths *p, const RecordKind *kind, const char *name);
/* These read and write a record by its path. They return -ENOENT, -EBADMSG or another errno, without a message. */
int record_load_file(const RecordKind *kind, const char *path, json_object **ret);
int record_store_file(const RecordKind *kind, const char *path, json_object *record, const Fence *fence);

/* --- helpers for record names, paths and parsing, which do no I/O */

/* Whether enum record_writer lets `node` write the record. */
bool record_may_write(const RecordKind *kind, const char *name, const char *node, bool has_lock);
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
/* Appends `text`, a message of a RecordKind, and replaces {name} and {path} with the record's name and path. */
void record_expand(StrBuf *b, const char *text, const char *name, const char *path);
/*
 * Returns the kind of record that the file is, or NULL if it is no record. `path` is relative to the directory that
 * `place` selects.
 */
const RecordKind *record_find_kind(enum record_place place, const char *path);
