/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * What the daemon and its plugins talk about: contents, formats, volumes, properties.
 * Sizes are bytes, times are seconds since the epoch. Structs that may grow begin with their size.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

/* Content types of a storage, as in storage.cfg; a mask. Reference: pvesm(1), "content". */
enum storaged_content {
        STORAGED_CONTENT_IMAGES = 1 << 0,
        STORAGED_CONTENT_ROOTDIR = 1 << 1,
        STORAGED_CONTENT_ISO = 1 << 2,
        STORAGED_CONTENT_VZTMPL = 1 << 3,
        STORAGED_CONTENT_BACKUP = 1 << 4,
        STORAGED_CONTENT_SNIPPETS = 1 << 5,
        STORAGED_CONTENT_IMPORT = 1 << 6,
        STORAGED_CONTENT_NONE = 1 << 7,
};
#define STORAGED_CONTENT_ANY 0x7fu

/* Formats a guest image can have; a mask. */
enum storaged_format {
        STORAGED_FORMAT_RAW = 1 << 0,
        STORAGED_FORMAT_QCOW2 = 1 << 1,
        STORAGED_FORMAT_VMDK = 1 << 2,
        STORAGED_FORMAT_SUBVOL = 1 << 3,
};

/* How a storage names its volumes. vm-100-… is a disk of guest 100, base-100-… a template. */
enum storaged_naming {
        STORAGED_NAMING_FILE = 1,    /* 100/vm-100-disk-0.raw, iso/x.iso, backup/… */
        STORAGED_NAMING_LVM,         /* vm-100-disk-0, qcow2 if it ends so */
        STORAGED_NAMING_LVMTHIN,     /* vm-…, base-… */
        STORAGED_NAMING_RBD,         /* vm-…, base-…, base-…/vm-… */
        STORAGED_NAMING_ZFS,         /* vm-, base-, subvol-, basevol- */
        STORAGED_NAMING_ISCSI,       /* channel.id.lun.by-id-name */
        STORAGED_NAMING_ISCSIDIRECT, /* lunN */
        STORAGED_NAMING_PBS,         /* backup/vm/100/2026-11-21T10:00:00Z */
        STORAGED_NAMING_LUN,         /* a WWID: 3600507680c80… */
};

/* Whether all nodes see the same data. */
enum storaged_sharing {
        STORAGED_SHARED_NO = 0, /* never: each node has its own */
        STORAGED_SHARED_FLAG,   /* if the administrator sets `shared` */
        STORAGED_SHARED_ALWAYS, /* by its nature */
};

#define STORAGED_VOLNAME_MAX 1024 /* bytes of a volume name, including the NUL */

/* A parsed volume name; filled by the host (`parse_volname`). */
struct storaged_volname {
        uint32_t size;
        uint32_t content;                    /* enum storaged_content, one bit */
        uint32_t vmid;                       /* 0: no owner */
        uint32_t basevmid;                   /* 0: none */
        bool is_base;                        /* a template, which may have linked clones */
        char volname[STORAGED_VOLNAME_MAX];  /* the whole name, without the storage id */
        char name[STORAGED_VOLNAME_MAX];     /* the part that names the volume: vm-100-disk-0.raw */
        char basename[STORAGED_VOLNAME_MAX]; /* template of a linked clone: base-100-disk-0.raw; or "" */
        char format[16];                     /* raw, qcow2, …, iso, tgz, vma.zst; "" if it has none */
};

#define STORAGED_SIZE_UNKNOWN UINT64_MAX

/* Of volumes that get their space as they are written, or of a storage with such volumes. Else all 0. */
struct storaged_space {
        uint64_t promised;  /* what is needed once the guests have filled their disks */
        uint64_t allocated; /* taken from the storage */
        uint64_t used;      /* the part of that which holds data */
};

/* One row of a listing. Its strings are valid only during the callback. */
struct storaged_volume {
        uint32_t size;
        uint32_t content; /* enum storaged_content, one bit */
        const char *volname;
        const char *format;  /* "invalid" for an image whose header can't be read */
        const char *parent;  /* volume or file that it is based on, or NULL */
        const char *notes;   /* the first line or all of them; or NULL */
        uint64_t bytes;      /* virtual size, or STORAGED_SIZE_UNKNOWN */
        uint64_t used_bytes; /* allocated, or STORAGED_SIZE_UNKNOWN */
        int64_t ctime;       /* 0: unknown */
        uint32_t vmid;       /* 0: no owner */
        bool is_protected;
        bool is_approximate; /* `bytes` is an estimate */
        /* What a move has to know about an image file. Only `stat` needs to fill these in. */
        uint64_t file_bytes;         /* the length of a qcow2 file, including its holes */
        uint64_t chain_bytes;        /* allocated by the files of its snapshots */
        bool is_encrypted;           /* in any layer */
        bool has_data_file;          /* its data is not in the image */
        bool has_inner_snapshots;    /* inside the files of its chain, where `list_snapshots` does not look */
        struct storaged_space space; /* including its snapshots */
        bool has_bitmaps;            /* of incremental backups; only from `stat` */
        uint64_t cluster_bytes;      /* the size of a qcow2 image's clusters, or 0; only from `stat` */
};

struct storaged_snapshot {
        uint32_t size;
        const char *name;
        const char *parent; /* or NULL */
        int64_t ctime;
        uint64_t vm_state_bytes;
        uint64_t bytes; /* virtual size; only for list_chain */
        struct storaged_space space;
        uint32_t n_children; /* images that are based on it; only where snapshots may form a tree */
        bool is_current;     /* the volume is based on it */
        bool is_deleting;    /* its deletion has begun, so it no longer has its content */
};

struct storaged_status {
        uint32_t size;
        bool is_active; /* reachable and usable on this node */
        uint64_t total_bytes;
        uint64_t avail_bytes;
        uint64_t used_bytes;
        char reason[256];  /* why it is inactive; if it is active: what is degraded, or "" */
        char repairs[128]; /* codes of findings behind `reason` that may be repaired automatically; or "" */
        struct storaged_space space;
};

/* Who has a volume open or active, as far as the storage knows. */
struct storaged_holder {
        uint32_t size;
        const char *node; /* or NULL */
        const char *what; /* "process 1234 (qemu-system-x86)", "client 10.0.0.1:0/123" */
        bool is_exclusive;
};

/*
 * A mark is a small file or object in the storage. `identify` lets one node write it and the others look for it: who
 * finds it reaches the same storage. The first four are requests and answers, the last only an answer.
 */
enum storaged_mark {
        STORAGED_MARK_NONE = 0, /* request: no mark. Answer: this type has no marks, `id` alone is proof */
        STORAGED_MARK_WRITE,    /* request: write the mark. Answer: it is written */
        STORAGED_MARK_LOOK,     /* request: look for it. Answer: it was found, with the right content */
        STORAGED_MARK_REMOVE,   /* request: remove it. Answer: it is gone */
        STORAGED_MARK_MISSING,  /* answer: it was not found */
};

struct storaged_identify_spec {
        uint32_t size;
        uint32_t mark;    /* enum storaged_mark */
        const char *name; /* of the mark: 32 hexadecimal digits, unique for each check; NULL with MARK_NONE */
};

/* What a storage is, as seen from this node. Nodes that reach the same storage return the same `kind` and `id`. */
struct storaged_identity {
        uint32_t size;
        uint32_t mark;    /* enum storaged_mark */
        char kind[32];    /* what `id` is: "vg-uuid", "ceph-pool", "nfs-export", "directory" */
        char id[256];     /* unique id that the storage itself provides; "": it has none, only a mark is proof */
        char detail[256]; /* for people: where it was found; may differ between nodes */
};

/* A finding of a health check. */
struct storaged_finding {
        uint32_t size;
        const char *code;     /* never changes: STALE_TEMPORARY, POOL_APP_NOT_ENABLED */
        const char *severity; /* "info", "warning", "error" */
        const char *summary;  /* what is wrong, what it means */
        const char *action;   /* what to do, or NULL */
        bool is_repairable;   /* `repair` can fix it safely */
};

enum storaged_property_type {
        STORAGED_PROPERTY_STANDARD = 0, /* type, limits and description of Proxmox VE's property of that name */
        STORAGED_PROPERTY_STRING,
        STORAGED_PROPERTY_INTEGER,
        STORAGED_PROPERTY_BOOLEAN,
        STORAGED_PROPERTY_ENUM,
};

enum storaged_property_flags {
        STORAGED_PROPERTY_REQUIRED = 1 << 0,
        STORAGED_PROPERTY_FIXED = 1 << 1,  /* can only be set when the storage is added */
        STORAGED_PROPERTY_SECRET = 1 << 2, /* kept in priv/, never in storage.cfg, never logged */
        STORAGED_PROPERTY_MOUNT = 1 << 3,  /* a change takes effect at the next mount */
};

/* One property of a type. Checks, help, the API's schema, the GUI's form and the manual's table are made from it. */
struct storaged_property {
        const char *name;
        uint32_t type;             /* enum storaged_property_type */
        uint32_t flags;            /* enum storaged_property_flags */
        const char *format;        /* "storage-path", "storage-server", …; NULL: any text without control characters */
        int64_t min, max;          /* INTEGER; both 0: no limit */
        uint32_t max_length;       /* STRING; 0: 4096 */
        const char *const *values; /* ENUM; ends with NULL */
        const char *dflt;          /* or NULL */
        const char *description;
};

/* Keys and values of a storage, including defaults. Booleans are "0" and "1". */
struct storaged_pair {
        const char *key, *value;
};

struct storaged_config {
        uint32_t size;
        const char *storage; /* id */
        size_t n_pairs;
        const struct storaged_pair *pairs;
};

static inline __attribute__((unused)) const char *storaged_config_get(const struct storaged_config *c, const char *key)
{
        for (size_t i = 0; i < c->n_pairs; i++)
                if (strcmp(c->pairs[i].key, key) == 0)
                        return c->pairs[i].value;
        return NULL;
}

static inline __attribute__((unused)) bool storaged_config_get_bool(const struct storaged_config *c, const char *key)
{
        const char *v = storaged_config_get(c, key);

        return v && strcmp(v, "1") == 0;
}
