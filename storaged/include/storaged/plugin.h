/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The plugin contract. A plugin is one shared object that exports one symbol, `storaged_plugin_entry`, and needs no
 * library of storaged: the host passes it a table of services.
 *
 * It runs in a storaged-worker, a process for one storage, on one thread, one call at a time. A call may block, hang or
 * crash: the daemon then replaces the worker, and other storages are not affected. So keep no threads running between
 * calls, install no signal handlers, and keep no state that can't be rebuilt.
 *
 * Lifecycle:  load → (check_config | scan)* → start → any operations → stop → process ends
 *   check_config and scan get no `self`: they work before the storage is defined.
 *   start only allocates memory; activate_storage is the first that may touch the storage.
 *
 * Every operation returns 0, or a negative errno and fills `err` (error_set in error.h): what failed, on which object,
 * what was found, what to do. On failure it leaves its outputs untouched. Operations are idempotent: after a crash the
 * host may repeat them. An operation that is NULL is not supported; the API then refuses the request without calling
 * the plugin.
 *
 * Versions: `abi` is the version of the contract, `size` the size of struct storaged_plugin when the plugin was built.
 * The host copies the smaller of the two sizes into a zeroed struct, so members are only ever appended.
 */
#include <storaged/error.h>
#include <storaged/types.h>

#define STORAGED_PLUGIN_ABI 1u
#define STORAGED_PLUGIN_SYMBOL "storaged_plugin_entry"
#define STORAGED_CLIENT_MAX 1024 /* for the text of `get_client`, including the NUL */

enum storaged_log_level {
        STORAGED_LOG_ERROR = 3,
        STORAGED_LOG_WARNING = 4,
        STORAGED_LOG_INFO = 6,
        STORAGED_LOG_DEBUG = 7,
};

/* A program to run, without a shell. */
struct storaged_proc {
        uint32_t size;
        const char *const *argv; /* NULL-terminated; argv[0] is looked up in PATH */
        int stdin_fd;            /* borrowed; -1: /dev/null */
        int stdout_fd;           /* borrowed; -1: stdout is returned in the result */
        uint64_t deadline_ms;    /* 0: only the deadline of the current call */
        const int *keep_fds;     /* more descriptors for the child to inherit, ends with -1; or NULL */
        /* Called for each part of stdout that ends in \r or \n; or NULL. */
        void (*progress)(void *userdata, const char *line);
        void *userdata;
};

struct storaged_proc_result {
        uint32_t size;
        int status; /* exit status; 128 + signal when killed */
        bool timed_out;
        char *out; /* stdout, NUL-terminated; free() it */
        size_t out_len;
        char last_error[512]; /* last line of stderr */
};

enum storaged_disk_flags {
        STORAGED_DISK_ZEROED = 1 << 0,  /* a target that reads as zeroes, so none are written */
        STORAGED_DISK_GROWING = 1 << 1, /* a file that takes the whole stream, whatever size that announces */
};

/* What the host copies to or from a stream: `image` if it is set, else the functions if they are set, else `fd`. */
struct storaged_disk {
        uint32_t size;
        uint32_t flags;   /* enum storaged_disk_flags */
        const char *name; /* for messages */
        int fd;           /* borrowed; a regular file or a block device */
        /* A file name for qemu-nbd, which trusts the image's header. `format` NULL: the name contains it. */
        const char *image, *format, *snapshot;
        /* Several threads call these at once. They return 0 or a negative errno. */
        uint64_t bytes;
        void *self;
        int (*read)(void *self, void *buf, size_t n, uint64_t offset);
        int (*write)(void *self, const void *buf, size_t n, uint64_t offset);
        /* Whether there is a hole at `offset`, and where that hole or that data ends; or NULL. */
        bool (*is_hole)(void *self, uint64_t offset, uint64_t *ret_end);
        /* For any kind of disk: makes the error for a failed read or write, and returns its code; or NULL. */
        int (*explain)(void *self, int code, bool is_write, uint64_t offset, struct storaged_error *err);
        /*
         * Makes what was written durable; or NULL. The host may then verify it while it writes on, so `read` and
         * `is_hole` must ask the storage, not a cache.
         */
        int (*flush)(void *self);
        /*
         * For a target that has to be extended; or NULL. Called before each write, by one thread at a time. `bytes`:
         * all data up to and including that write, in whole blocks of 128 KiB. It may use the host's services.
         */
        int (*make_room)(void *self, uint64_t bytes, struct storaged_error *err);
        /* For make_room: the target's unit of allocation, if that is larger than 128 KiB. The host then counts in it.
         */
        uint64_t cluster_bytes;
};

typedef int (*storaged_disk_fn)(void *userdata, const struct storaged_disk *disk);

/* The stream of export_stream or import_stream. */
struct storaged_stream {
        uint32_t size;
        int fd;              /* borrowed */
        const char *storage; /* for messages */
        uint64_t bytes;      /* the size that it announces; for stream_send, STORAGED_SIZE_UNKNOWN: the disk's */
        uint64_t received;   /* set by stream_receive; less than `bytes` if the stream ended early */
        /*
         * A name by which a storage of the same type may copy the volume itself; or NULL. The exporter sets it, and
         * stream_open passes it on within one node. An importer that has made such a copy sets `is_copied`.
         */
        const char *origin;
        bool is_copied;
};

/* The services of the host. Valid from `start` to `stop`, and during check_config, scan and act. */
struct storaged_host {
        uint32_t size;
        const char *node;    /* this node's name */
        const char *root;    /* "" or the prefix given with --root, for storaged's own files */
        const char *run_dir; /* existing directory for sockets and temporary files; only root can read it */
        void *handle;        /* pass it to every function below */

        void (*log)(void *handle, int level, const char *fmt, ...) __attribute__((format(printf, 3, 4)));
        /* Reports progress. Non-zero: the task was cancelled, clean up and return -ECANCELED. */
        int (*progress)(void *handle, uint64_t done_bytes, uint64_t total_bytes);
        /*
         * Runs a program. 0 if it ran (ret->status says how it ended), else a negative errno. Set proc->size and
         * ret->size first.
         */
        int (*proc_run)(void *handle, const struct storaged_proc *proc, struct storaged_proc_result *ret,
                        struct storaged_error *err);
        /*
         * A named fault point: tests can make the process die, fail or wait here. Returns 0, or a negative errno to
         * return.
         */
        int (*fault)(void *handle, const char *name);
        /* Parses a volume name by the plugin's naming scheme. Set ret->size first. */
        int (*parse_volname)(void *handle, const char *volname, struct storaged_volname *ret,
                             struct storaged_error *err);
        /*
         * The lowest free name PREFIX-<vmid>-disk-<n>, n from 0 to 1023. `used`: all names in use on the storage, in
         * any order.
         */
        int (*next_disk_name)(void *handle, uint32_t vmid, const char *prefix, const char *const *used, size_t n_used,
                              char *ret, size_t ret_size, struct storaged_error *err);
        /*
         * Answers the current call with this error and exits the process. For libraries whose calls may never return:
         * call it from another thread while the main thread is inside the library. Does not return.
         */
        void (*give_up)(void *handle, const struct storaged_error *why);
        /*
         * Call it just before a change that other nodes can see (a rename, an unlink, a write of metadata). 0: go
         * ahead. -ESTALE, with `err` filled: this node was suspended until its cluster lock expired, and another node
         * may be changing the storage now. Then clean up and return -ESTALE.
         */
        int (*may_commit)(void *handle, struct storaged_error *err);
        /*
         * Takes or releases the storage's cluster lock. For import_stream, which may run too long to hold it all the
         * time, and for delete_snapshot, reclaim and prepare_merge while they copy; see also
         * STORAGED_TRAIT_ACTIVATION_LOCKS and STORAGED_TRAIT_ZEROES_NEW_SPACE. For all other calls this does nothing.
         * Taking waits for the lock: 0, or a negative errno (-ETIMEDOUT; -EROFS without quorum). The lock is released
         * at the end of the call at the latest.
         */
        int (*lock)(void *handle, bool take, struct storaged_error *err);
        /*
         * The host's copy engine: several requests in flight, no page cache, holes, reflinks, progress, limits and
         * cancelling. An export calls stream_send; an import calls stream_open, which reads the size, and then
         * stream_receive, which flushes the disk. With `disk` NULL the plugin writes or reads what follows the size
         * itself, unless `is_copied` is set afterwards.
         */
        int (*stream_send)(void *handle, struct storaged_stream *stream, const struct storaged_disk *disk,
                           struct storaged_error *err);
        int (*stream_open)(void *handle, struct storaged_stream *stream, struct storaged_error *err);
        int (*stream_receive)(void *handle, struct storaged_stream *stream, const struct storaged_disk *disk,
                              struct storaged_error *err);
        /* The call's bandwidth limit in bytes a second, for a program that paces itself; 0: none. */
        uint64_t (*get_rate)(void *handle);
        /*
         * Checks that no other part of a split cluster can change the metadata of this shared volume group. -EROFS:
         * another part may; `err` names the missing node and the remedy.
         */
        int (*may_change_group)(void *handle, const char *group, struct storaged_error *err);
        /*
         * Whether all nodes that have ever run storaged, including offline ones, last ran this release or a newer one.
         * Ask before storing something that an older release would mishandle. `release` is "0.6.0" or later.
         */
        bool (*have_all_nodes_release)(void *handle, const char *release);
        /* append only */
};

enum storaged_activation {
        STORAGED_ACTIVATION_EXCLUSIVE = 1, /* this node only, may write */
        STORAGED_ACTIVATION_SHARED,        /* this node and one other, during a migration */
        STORAGED_ACTIVATION_READ_ONLY,
};

struct storaged_list_filter {
        uint32_t size;
        uint32_t contents;               /* mask */
        uint32_t vmid;                   /* 0: all */
        const uint32_t *container_vmids; /* guests that are containers, sorted: their images are listed as `rootdir` */
        size_t n_container_vmids;
};

struct storaged_alloc_spec {
        uint32_t size;
        uint32_t vmid;
        uint32_t format;  /* enum storaged_format, one bit */
        uint64_t bytes;   /* multiple of 1024 (see STORAGED_TRAIT_SECTOR_SIZES); 0 only for subvol */
        const char *name; /* requested file or LV name; NULL: pick one */
        /* A hint: the volume is for the copy of a large disk that is mostly holes. */
        bool is_mostly_empty;
        /* Unless 0: the volume is for a copy, whose space was planned for qcow2 clusters of at most this size. */
        uint64_t cluster_max;
        /*
         * If `size` includes it: the host is going to write or zero every byte of the raw volume, and keeps everybody
         * else from it until then. Otherwise a new volume must read as zeroes.
         */
        bool is_filled_next;
};

struct storaged_import_spec {
        uint32_t size;
        const char *volname;       /* requested name */
        const char *stream_format; /* raw+size, qcow2+size, … */
        bool allow_rename;         /* if the name is taken, pick another */
        bool with_snapshots;
        /* For differences, imported into an existing volume; only set if the plugin has `export_difference`. */
        const char *base;     /* snapshot that the stream starts from; NULL: create a new volume */
        const char *snapshot; /* snapshot that the stream ends with; NULL: take it from the stream */
};

/* The changes from snapshot `base` to `snapshot`; `snapshot` NULL: to the live volume. */
struct storaged_difference_spec {
        uint32_t size;
        const char *stream_format, *base, *snapshot;
        bool with_snapshots; /* include the snapshots between the two */
};

/*
 * The storage's part in changing a chain of snapshots while QEMU has it open. QEMU merges the data and reopens the
 * images; whoever manages the guest calls these steps in between.
 */
#define STORAGED_CHAIN_TOP "current" /* the volume's own image, in the place of a snapshot's name */

enum storaged_chain_step {
        STORAGED_CHAIN_ADD = 1, /* the volume's image becomes the snapshot `image`, below a new overlay */
        STORAGED_CHAIN_DROP,    /* remove an image that QEMU has merged and closed */
        STORAGED_CHAIN_RENAME,  /* give the snapshot `image` the name `target` */
        STORAGED_CHAIN_RESIZE,  /* make room for QEMU to grow the image to `bytes` */
        /* The following are only for types with the action "link-layers". */
        STORAGED_CHAIN_SETTLE,  /* finish a step that was interrupted */
        STORAGED_CHAIN_REPLACE, /* QEMU has committed `target` into `image`, which takes its name */
        STORAGED_CHAIN_PURGE,   /* remove what was replaced, and the room that `image` no longer needs */
};

struct storaged_chain_spec {
        uint32_t size;
        uint32_t step;              /* enum storaged_chain_step */
        const char *image, *target; /* a snapshot's name or STORAGED_CHAIN_TOP */
        uint64_t bytes;
};

enum storaged_partial_step {
        STORAGED_PARTIAL_OPEN = 1,    /* for reading and writing, if it exists */
        STORAGED_PARTIAL_CREATE,      /* the same, but a missing one is created */
        STORAGED_PARTIAL_OPEN_VOLUME, /* the volume that it would become, for reading, if it exists */
        STORAGED_PARTIAL_PUBLISH,     /* check it like an upload, and make it the volume; -EEXIST */
        STORAGED_PARTIAL_REPLACE,     /* the same, but an existing volume is replaced */
        STORAGED_PARTIAL_DISCARD,     /* also succeeds if there is none */
};

struct storaged_partial_spec {
        uint32_t size;
        uint32_t step;        /* enum storaged_partial_step */
        uint32_t content;     /* as for an upload */
        const char *filename; /* as for an upload */
        const char *key;      /* 40 hexadecimal digits; the host never uses one key twice at the same time */
};

/* A file that is not published yet. What the plugin does not know is NULL or 0. */
struct storaged_partial {
        uint32_t size;
        const char *key, *volname, *user, *node;
        uint64_t bytes, total_bytes; /* so far, and in the end */
        int64_t mtime;
};

struct storaged_upload_spec {
        uint32_t size;
        uint32_t content;     /* ISO, VZTMPL, SNIPPETS, IMPORT, BACKUP: one bit */
        const char *filename; /* checked by the host; no slash */
        int fd;               /* borrowed; regular file to read from offset 0 */
        uint64_t bytes;
        /*
         * Only with STORAGED_PLUGIN_STREAMS_UPLOAD. If set, the file is still arriving: `fd` is -1, and `bytes` is an
         * estimate or 0. Returns the number of bytes; 0: the file is complete and verified; -EAGAIN: report progress
         * and call again; another error: keep nothing.
         */
        int (*read)(void *source, void *buf, uint32_t size);
        void *source;
};

/* What a volume of some format supports. A table, so that the API can answer without calling the plugin. */
enum storaged_feature {
        STORAGED_FEATURE_SNAPSHOT = 1 << 0,
        STORAGED_FEATURE_CLONE = 1 << 1,
        STORAGED_FEATURE_TEMPLATE = 1 << 2,
        STORAGED_FEATURE_COPY = 1 << 3,
        STORAGED_FEATURE_SPARSEINIT = 1 << 4,
        STORAGED_FEATURE_RENAME = 1 << 5,
        STORAGED_FEATURE_RESIZE = 1 << 6,
};

struct storaged_feature_row {
        const char *format;  /* raw, qcow2, …; NULL ends the table */
        bool is_base;        /* the row is for templates */
        uint32_t current;    /* features of the live volume */
        uint32_t snap;       /* features of a named snapshot */
        const char *exports; /* stream formats without snapshots, space separated, preferred first */
        const char *exports_with_snapshots;
        const char *snapshot_method; /* running guest: "qemu", "storage", "mixed" */
};

enum storaged_plugin_flags {
        /*
         * The server can fail without this node noticing, so the host calls `status` about once a second. status, list,
         * stat, path and list_snapshots must work without activate_storage and must never touch a mount that may hang:
         * they ask the server by other means. A type that has none probes its mount with a timeout first, and may
         * fail to list while it is not mounted.
         */
        STORAGED_PLUGIN_PROBED = 1 << 0,
        /*
         * Storages of this type take turns in a few workers: between any two calls the host may `stop` one storage and
         * `start` another in the same process. So both must be cheap, `stop` must release everything, and all
         * operations must work after an activate_storage that ran with another `self`, or in another process.
         */
        STORAGED_PLUGIN_POOLED = 1 << 1,
        /* `upload` supports storaged_upload_spec.read, so files need no space on the node. */
        STORAGED_PLUGIN_STREAMS_UPLOAD = 1 << 2,
};

/* Callbacks that receive rows. If one returns non-zero, stop and return that value. */
typedef int (*storaged_volume_fn)(void *userdata, const struct storaged_volume *volume);
typedef int (*storaged_snapshot_fn)(void *userdata, const struct storaged_snapshot *snapshot);
typedef int (*storaged_holder_fn)(void *userdata, const struct storaged_holder *holder);
typedef int (*storaged_finding_fn)(void *userdata, const struct storaged_finding *finding);
typedef int (*storaged_partial_fn)(void *userdata, const struct storaged_partial *partial);
typedef int (*storaged_scan_fn)(void *userdata, const struct storaged_pair *pairs, size_t n_pairs);

/* The parameters and columns of `scan`; CLI and API are generated from them. */
struct storaged_scan {
        const struct storaged_property *params; /* in the order of the command line; ends with name NULL */
        const char *const *columns;             /* keys of a row, in the order of the CLI; NULL-terminated */
        uint32_t key_padding;                   /* CLI: 1: the CLI pads the first column to its longest value */
};

/*
 * Actions: work on this node that is not about a volume, such as creating a volume group or resizing a multipath map.
 * The API offers them and checks their parameters by this table; `act` runs them. Work on several nodes is made of such
 * actions by storaged's core.
 */
enum storaged_action_flags {
        STORAGED_ACTION_STORAGE = 1 << 0, /* needs a defined storage: `self` is set */
        STORAGED_ACTION_READ = 1 << 1,    /* changes nothing */
        STORAGED_ACTION_TASK = 1 << 2,    /* long: runs as a task in its own worker, which shows its log and progress */
        STORAGED_ACTION_SLOW = 1 << 3,    /* may take minutes (locks of a volume group), but is no task */
        STORAGED_ACTION_SERIES = 1 << 4,  /* usually followed by others: keep the worker for the next call */
};

struct storaged_action {
        const char *name; /* lower-case letters, digits, dashes; NULL ends the table */
        const char *summary;
        uint32_t flags;                         /* enum storaged_action_flags */
        const struct storaged_property *params; /* name NULL ends */
};

/* Receives the answer of an action: one JSON value as text, which is copied. 0, or -EINVAL if it is not valid JSON. */
typedef int (*storaged_json_fn)(void *userdata, const char *json, size_t len);

/* A field of the form for adding a storage. */
struct storaged_field {
        const char *property; /* or "storage", for the id; NULL ends the table */
        const char *scan;     /* the type whose scan offers values for it; or NULL */
        const char *column;   /* of that scan's rows */
        const char *params;   /* the properties that fill the scan's parameters: "PARAMETER=PROPERTY …"; or NULL */
};

/* What `try_storage` has found. */
struct storaged_trial {
        uint32_t size;
        bool has_written; /* it has created something, and removed it again */
        uint64_t total_bytes, avail_bytes;
        char warning[256]; /* it works, but the administrator should know this; or "" */
};

enum storaged_trait {
        /* `location` has a subdirectory for each content, as `dir` has: images/VMID/, template/iso/, … */
        STORAGED_TRAIT_CONTENT_DIRS = 1 << 0,
        /* Looking at `location` can't hang on a server, so the core may resolve its symbolic links. */
        STORAGED_TRAIT_LOCAL_PATH = 1 << 1,
        /* activate_storage mounts `path`, which defaults to /mnt/pve/ID, and deactivate_storage unmounts it. */
        STORAGED_TRAIT_MOUNTED = 1 << 2,
        /* The action `fence-try` shows whether a node can write. Without this trait, nodes look for a mark. */
        STORAGED_TRAIT_TRIAL_WRITE = 1 << 3,
        /* Zeroes that QEMU writes to a volume take space. */
        STORAGED_TRAIT_ZEROES_ALLOCATE = 1 << 4,
        /* `alloc` takes any multiple of 512 bytes. */
        STORAGED_TRAIT_SECTOR_SIZES = 1 << 5,
        /* qcow2 volumes, and so snapshots, need the property snapshot-as-volume-chain. */
        STORAGED_TRAIT_CHAIN_ONLY = 1 << 6,
        /* The volume group `vgname` may be locked by lvmlockd. The action `cut-off` gives up this node's locks. */
        STORAGED_TRAIT_GROUP_LOCKS = 1 << 7,
        /* The volumes are LUNs, whose paths the monitor watches. */
        STORAGED_TRAIT_LUNS = 1 << 8,
        /* Every new volume's stream goes through the host's stream_send, or stream_open and stream_receive. */
        STORAGED_TRAIT_HOST_STREAMS = 1 << 9,
        /*
         * Activations, snapshots, rollbacks and resizing of different volumes may run at the same time on any nodes,
         * and beside calls that add or remove volumes. They then get the volume's lock instead of the storage's.
         */
        STORAGED_TRAIT_VOLUME_LOCKS = 1 << 10,
        /*
         * The same for activations and deactivations alone. An activation that needs the storage's lock calls `lock`.
         * If that fails with -ENOLCK, it fails too, or leaves that part out. It is then repeated under the lock.
         */
        STORAGED_TRAIT_ACTIVATION_LOCKS = 1 << 11,
        /*
         * With STORAGED_TRAIT_CONTENT_DIRS: a guest's disk anywhere else below `location` gets a lease, as file/PATH.
         * Only `holders` and `fence` see such a name: as an image without a VMID, whose `name` is PATH.
         * With the naming of LVM or RBD: so does a disk of any other name. `activate_volume` and `get_client` see it,
         * too. It is never deactivated, because others may rely on its device.
         */
        STORAGED_TRAIT_LOOSE_FILES = 1 << 12,
        /*
         * `alloc` and `resize` zero the new space of a raw volume, unless the property zero-new-space is 0. They then
         * run in a worker of their own, report progress, and release the storage's lock meanwhile, with `lock`.
         */
        STORAGED_TRAIT_ZEROES_NEW_SPACE = 1 << 13,
        /*
         * export_stream and export_difference accept STORAGED_SNAPSHOT_NOW in place of a snapshot's name. They then
         * send the same stream as for the current state, but read it from a temporary snapshot, since a guest writes.
         */
        STORAGED_TRAIT_EXPORT_SNAPSHOTS = 1 << 14,
};

#define STORAGED_SNAPSHOT_NOW "."

/*
 * What the core needs to know about a type to find, move and fence its volumes. It is data, because the core also asks
 * while a storage hangs or is disabled. Any text may be NULL.
 *
 * In a template, {KEY} stands for the value of a property, {KEY=TEXT} gives it a default, and {storage} is the id.
 */
struct storaged_traits {
        uint32_t size;
        uint32_t flags; /* enum storaged_trait */
        /*
         * Which volume a guest's file is: the template of a directory in which each volume has an entry of its name.
         * That may be a file, a device or a link to a device. With `qemu_protocol`, the part of QEMU's file name before
         * the volume's name: "rbd:{pool}". If the entries' names in /dev have a prefix, end it with that and a star:
         * "/dev/disk/by-id/lun-*". Such a type can't have volume chains.
         */
        const char *location;
        /* The template of a list of servers. They tell storages with the same `location` apart. */
        const char *servers;
        /* QEMU's block driver for results of `path` that don't begin with a slash. libvirt is only given "rbd". */
        const char *qemu_protocol;
        /*
         * The properties that say where the data is, separated by spaces: "export server". Storages that agree in all
         * of them have the same data. The first one is a name or a path, and the others say where it is valid.
         */
        const char *source;
        /* Beginnings of mount options (the property `options`) with which files can't have holes punched into them. */
        const char *no_holes_options;
        /* What to do if a node can still write after it was separated: "remove that node from the export". */
        const char *revoke_remedy;
        /* What to do about a degraded `status` that names no action itself. */
        const char *health_remedy;
        /*
         * Not 0: the action `fence` shuts a node out of a whole storage cluster. This many bytes at the beginning of
         * storaged_identity.id name that cluster.
         */
        uint32_t cluster_id_length;
        /*
         * A second `location`, by which QEMU can open the same disks with its own client, although `path` never returns
         * it: "gluster:{volume}". That leaves no descriptor, so the core asks every guest for its drives.
         */
        const char *qemu_location;
        /* append only */
};

#define STORAGED_ERR struct storaged_error *err
#define STORAGED_VOL const struct storaged_volname *vol

struct storaged_plugin {
        uint32_t abi;  /* filled by STORAGED_REGISTER */
        uint32_t size; /* likewise */

        /* --- what it is, as data */
        const char *name, *version, *summary;       /* `name` is the type in storage.cfg */
        uint32_t flags;                             /* enum storaged_plugin_flags */
        uint32_t naming;                            /* enum storaged_naming */
        uint32_t sharing;                           /* enum storaged_sharing */
        uint32_t contents;                          /* mask of supported contents */
        uint32_t default_contents;                  /* mask; used if storage.cfg has no `content` */
        uint32_t formats;                           /* mask of supported formats */
        uint32_t default_format;                    /* one bit */
        const struct storaged_property *properties; /* ends with name NULL; `storage` and `type` are implied */
        const struct storaged_feature_row *features;
        const struct storaged_scan *scan_schema; /* required with `scan` */

        /* --- without a storage */
        int (*check_config)(const struct storaged_host *host, const struct storaged_config *config, STORAGED_ERR);
        int (*scan)(const struct storaged_host *host, const struct storaged_config *args, storaged_scan_fn fn,
                    void *userdata, STORAGED_ERR);

        /* --- lifecycle */
        int (*start)(const struct storaged_host *host, const struct storaged_config *config, void **ret_self,
                     STORAGED_ERR);
        void (*stop)(void *self);

        /* --- the storage */
        /* Also removes what interrupted operations of this node left. */
        int (*activate_storage)(void *self, STORAGED_ERR);
        int (*deactivate_storage)(void *self, STORAGED_ERR);
        int (*probe)(void *self, STORAGED_ERR); /* never called; keeps its place in the struct */
        int (*status)(void *self, struct storaged_status *ret, STORAGED_ERR);
        int (*health)(void *self, storaged_finding_fn fn, void *userdata, STORAGED_ERR);
        int (*repair)(void *self, const char *code, bool dry_run, storaged_finding_fn fn, void *userdata, STORAGED_ERR);

        /* --- volumes */
        int (*list)(void *self, const struct storaged_list_filter *filter, storaged_volume_fn fn, void *userdata,
                    STORAGED_ERR);
        /* One row, with the complete notes. */
        int (*stat)(void *self, STORAGED_VOL, storaged_volume_fn fn, void *userdata, STORAGED_ERR);
        int (*alloc)(void *self, const struct storaged_alloc_spec *spec, char ret_volname[static STORAGED_VOLNAME_MAX],
                     STORAGED_ERR);
        /* -ENOENT, -EBUSY (has linked clones), -EPERM (protected). */
        int (*free)(void *self, STORAGED_VOL, STORAGED_ERR);
        int (*resize)(void *self, STORAGED_VOL, uint64_t bytes, STORAGED_ERR);
        /* Only computes the path, whether the volume exists or not. `snap` may be NULL. */
        int (*path)(void *self, STORAGED_VOL, const char *snap, char *ret, size_t ret_size, STORAGED_ERR);
        int (*activate_volume)(void *self, STORAGED_VOL, const char *snap, uint32_t mode, STORAGED_ERR);
        int (*deactivate_volume)(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);
        int (*holders)(void *self, STORAGED_VOL, storaged_holder_fn fn, void *userdata, STORAGED_ERR);

        int (*snapshot)(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);
        int (*rollback)(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);
        int (*delete_snapshot)(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);
        int (*list_snapshots)(void *self, STORAGED_VOL, storaged_snapshot_fn fn, void *userdata, STORAGED_ERR);

        int (*clone)(void *self, STORAGED_VOL, const char *snap, uint32_t vmid,
                     char ret_volname[static STORAGED_VOLNAME_MAX], STORAGED_ERR); /* linked clone */
        int (*template)(void *self, STORAGED_VOL, char ret_volname[static STORAGED_VOLNAME_MAX], STORAGED_ERR);
        int (*rename)(void *self, STORAGED_VOL, uint32_t vmid, const char *name,
                      char ret_volname[static STORAGED_VOLNAME_MAX], STORAGED_ERR); /* name NULL: pick one */

        /*
         * A stream begins with the volume's virtual size in bytes (8 bytes, little-endian). Then `raw+size` has the
         * guest's data, `qcow2+size` and `vmdk+size` the image file, `tar+size` an archive of the directory. `fd` is
         * borrowed.
         */
        int (*export_stream)(void *self, STORAGED_VOL, const char *stream_format, const char *snap, bool with_snapshots,
                             int fd, STORAGED_ERR);
        int (*import_stream)(void *self, const struct storaged_import_spec *spec, STORAGED_VOL, int fd,
                             char ret_volname[static STORAGED_VOLNAME_MAX], STORAGED_ERR);
        int (*upload)(void *self, const struct storaged_upload_spec *spec,
                      char ret_volname[static STORAGED_VOLNAME_MAX], STORAGED_ERR);
        int (*set_notes)(void *self, STORAGED_VOL, const char *notes, STORAGED_ERR); /* "" removes */
        int (*set_protected)(void *self, STORAGED_VOL, bool is_protected, STORAGED_ERR);

        /* --- actions: `self` is NULL without STORAGED_ACTION_STORAGE. If `fn` is not called, the answer is null. */
        const struct storaged_action *actions; /* required with `act` */
        int (*act)(const struct storaged_host *host, void *self, const char *action, const struct storaged_config *args,
                   storaged_json_fn fn, void *userdata, STORAGED_ERR);
        /*
         * Identifies the storage that this node reaches, so that nodes can compare. Called on all nodes before a shared
         * storage is added, when a node joins, and by `pvesm doctor`; after `start`, maybe without activate_storage.
         * MARK_NONE and MARK_LOOK must change and mount nothing. MARK_WRITE and MARK_REMOVE are only used where the
         * storage is activated; a type with a unique `id` ignores them. Returns an error if the storage can't be
         * reached.
         */
        int (*identify)(void *self, const struct storaged_identify_spec *spec, struct storaged_identity *ret,
                        STORAGED_ERR);

        /* --- enforcement below the leases (docs/dev/plugin-guide.md, "Who holds a volume") */
        /*
         * How the storage identifies this node as a client of the active volume: a JSON object as text, such as
         * {"client":"10.0.0.1:0/123"}, or "". Called after every successful activate_volume (not read-only). The core
         * stores it in the lease, and passes it to `fence` on another node.
         */
        int (*get_client)(void *self, STORAGED_VOL, char *ret, size_t ret_size, STORAGED_ERR);
        /*
         * Called on the node that takes the volume over from `node`, under the cluster lock, before the lease
         * changes. 0 guarantees that the client of `node` can't write to the volume now or later. `client`: what
         * `get_client` returned there, or NULL if that node died before it was recorded. On failure the lease stays as
         * it is. Without this operation the lease alone decides.
         */
        int (*fence)(void *self, STORAGED_VOL, const char *node, const char *client, STORAGED_ERR);

        /*
         * Exports the differences between two snapshots. import_stream with spec->base applies them: it refuses if the
         * volume lacks the snapshot `base`, has newer snapshots, or was changed since. If the import is interrupted,
         * the volume has either all of the changes or none; the rollback may wait until the volume is next activated or
         * changed.
         */
        int (*export_difference)(void *self, STORAGED_VOL, const struct storaged_difference_spec *spec, int fd,
                                 STORAGED_ERR);
        /*
         * A number that changes whenever the result of `list` may change. The host calls this before `list`, and reuses
         * its last result while the number stays the same. 0: unknown, call `list`. Only useful if it is cheaper than a
         * listing.
         */
        int (*list_stamp)(void *self, uint64_t *ret, STORAGED_ERR);

        /*
         * The capabilities(7) that the plugin and the programs it runs need, separated by spaces: "CAP_SYS_ADMIN
         * CAP_CHOWN". The worker drops all others before it loads the plugin. "": none. NULL: not declared, the worker
         * keeps all capabilities of storaged.
         */
        const char *capabilities;

        /*
         * Tries a storage that is not defined yet, after `start` and without activate_storage. It must leave nothing
         * behind and clean nothing up: the storage may be in use elsewhere. With MARK_NONE it shows that this node can
         * use the storage, if possible by creating and removing something named after spec->name, which is always set.
         * The other marks and `ret_identity` are as for `identify`. Without this operation a dry run only identifies.
         */
        int (*try_storage)(void *self, const struct storaged_identify_spec *spec, struct storaged_trial *ret,
                           struct storaged_identity *ret_identity, STORAGED_ERR);
        /* The fields that a form shows at once, in their order. NULL: required properties, id, content and nodes. */
        const struct storaged_field *form;
        /*
         * Keeps a file that the host fills in several calls: a resumable upload or a download. It is not listed until
         * it is published, and should be removed some time after its last change. A step that opens a regular file sets
         * *ret_fd, which the host closes. Every step returns the name of the future volume.
         */
        int (*partial)(void *self, const struct storaged_partial_spec *spec, int *ret_fd,
                       char ret_volname[static STORAGED_VOLNAME_MAX], STORAGED_ERR);
        /* The images of a chain with their sizes, from STORAGED_CHAIN_TOP down to the oldest snapshot. */
        int (*list_chain)(void *self, STORAGED_VOL, storaged_snapshot_fn fn, void *userdata, STORAGED_ERR);
        /* Called only on the node that holds the lease. -EBUSY if QEMU still needs the image: it may hold no locks. */
        int (*step_chain)(void *self, STORAGED_VOL, const struct storaged_chain_spec *spec, STORAGED_ERR);
        /*
         * Records whose the existing partial file is, and that it will have `bytes` (0: unknown). -ENOSPC if the rest
         * does not fit beside that of all others. *ret_room: by how much it may grow. spec->step is unused.
         */
        int (*reserve_partial)(void *self, const struct storaged_partial_spec *spec, const char *user, uint64_t bytes,
                               uint64_t *ret_room, STORAGED_ERR);
        int (*list_partials)(void *self, storaged_partial_fn fn, void *userdata, STORAGED_ERR);
        int (*remove_partial)(void *self, const char *key, STORAGED_ERR); /* -ENOENT */
        /* Opens the XML of an .ovf, or of the one in an .ova, for reading. The host closes *ret_fd. */
        int (*open_appliance)(void *self, STORAGED_VOL, int *ret_fd, STORAGED_ERR);
        /* NULL: only the standard properties `vgname` and `path` say where the volumes are. */
        const struct storaged_traits *traits;
        /*
         * Opens an active volume, and returns what `fn` returns: a thin one, or a raw one whose `path` is not a local
         * file. A move writes a new volume in this way; without this operation it does so through qemu-nbd.
         */
        int (*use_disk)(void *self, STORAGED_VOL, bool is_writable, storaged_disk_fn fn, void *userdata, STORAGED_ERR);
        /* Returns what the volume has allocated and does not use to the storage; *ret_bytes: how much that was. */
        int (*reclaim)(void *self, STORAGED_VOL, uint64_t *ret_bytes, STORAGED_ERR);
        /*
         * Called before a running QEMU merges a snapshot to delete it. Afterwards the merge has room, and only the
         * volume's own chain depends on the snapshot. QEMU commits its child into it if `commits` is set, or if it is
         * the oldest; else it streams it into the child.
         */
        int (*prepare_merge)(void *self, STORAGED_VOL, const char *snap, bool commits, STORAGED_ERR);
        /* Refuses what `rollback` would refuse, and changes no data. A guest's rollback first asks all its disks. */
        int (*check_rollback)(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);
        /* The same for `delete_snapshot`. */
        int (*check_delete_snapshot)(void *self, STORAGED_VOL, const char *snap, STORAGED_ERR);
        /*
         * Called when several calls of activate_volume wait, none of them for a snapshot or read-only. This node holds
         * their leases. The plugin may do at once what would be slow for each, and should leave out a volume that needs
         * more than the usual steps. activate_volume is then called for each of them, whatever the result was here. It
         * makes all its checks, and if it fails, it undoes what was done here for its volume.
         */
        int (*prepare_activations)(void *self, const struct storaged_volname *const *vols, size_t n, STORAGED_ERR);
        /* append only */
};

/* For storages of files: files may belong to any user, containers have setuid programs, templates are immutable. */
#define STORAGED_CAPABILITIES_FILES \
        "CAP_CHOWN CAP_DAC_OVERRIDE CAP_FOWNER CAP_FSETID CAP_LINUX_IMMUTABLE CAP_MKNOD CAP_SETFCAP"

/*
 * Defines the one exported symbol: a function, so that the host can check `abi` and `size` before it uses any pointer.
 */
#define STORAGED_REGISTER(plugin)                                                                        \
        __attribute__((visibility("default"))) const struct storaged_plugin *storaged_plugin_entry(void) \
        {                                                                                                \
                plugin.abi = STORAGED_PLUGIN_ABI;                                                        \
                plugin.size = (uint32_t) sizeof(plugin);                                                 \
                return &plugin;                                                                          \
        }
const struct storaged_plugin *storaged_plugin_entry(void);
