/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * What the copy engine reads and writes: a file or device, an image behind qemu-nbd, a plugin's functions, a disk that
 * another worker serves, or a stream. Several threads may read and write a disk at once, unless it says otherwise.
 */
#include <pthread.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <storaged/plugin.h>

#include "wire/hashing-disk.h"

#define DISK_ALIGNMENT 4096u  /* the alignment of I/O buffers */
#define DISK_CHUNK (2u << 20) /* the largest request */
#define DISK_BUFFERS 8        /* the most requests of a copy that are in flight */
#define DISK_CHANNELS (DISK_BUFFERS + 1)
#define DISK_CONNECTIONS 4
#define DISK_SOCKET_MAX 108
#define DISK_ENDLESS ((uint64_t) INT64_MAX) /* the size of a disk that ends when its stream ends */

typedef struct Disk Disk;
typedef struct Clusters Clusters; /* clusters.h */

/* An extent of the disk that is either a hole or data. It begins at the offset that was passed to find_run(). */
typedef struct DiskRun {
        uint64_t end;
        bool is_hole;
} DiskRun;

/* The operations on a disk, which return 0 or -errno. Only read and write are required. */
typedef struct DiskOps {
        /* Reads a range. If a stream ends early, lowers d->size and fills the rest of the buffer with zeroes. */
        int (*read)(Disk *d, void *buf, size_t n, uint64_t offset);
        int (*write)(Disk *d, const void *buf, size_t n, uint64_t offset);
        /* Zeroes a range. If this operation fails, the engine writes the zeroes. */
        int (*zero)(Disk *d, size_t n, uint64_t offset);
        int (*flush)(Disk *d);
        /* Finds the hole or data at `offset`, and need not look beyond run->end. Leaves *run unchanged if unknown. */
        int (*find_run)(Disk *d, uint64_t offset, DiskRun *run);
        /* Takes the range, and what came before it, out of the page cache. */
        int (*evict)(Disk *d, uint64_t n, uint64_t offset, bool is_written);
        void (*close)(Disk *d);
} DiskOps;

struct Disk {
        const DiskOps *ops; /* NULL if the disk is not open; its size is then 0 */
        const char *name;   /* the disk's name for messages; borrowed */
        uint64_t size;
        bool is_shared;     /* QEMU may write to the disk meanwhile; set before opening */
        bool is_sequential; /* the disk takes one read or write at a time, with growing offsets */
        bool is_device, is_file;
        bool has_metadata;      /* the disk has metadata that is cached until the disk is closed */
        bool needs_room;        /* space must be requested with the plugin's make_room() before a write */
        uint64_t cluster_bytes; /* the unit in which that space is allocated, or 0 */

        /* The state of disk-file.c. */
        int fd, direct_fd;
        uint64_t base; /* where the data begins in the file */
        bool is_in_memory;
        _Atomic bool is_direct;
        pthread_mutex_t write_mutex;

        /* The state of disk-nbd.c. */
        struct nbd_handle *handles[DISK_CONNECTIONS];
        size_t n_handles;
        const char *export_name; /* chooses among the disks of a socket; NULL: the default one. Set before opening */
        Clusters *clusters;      /* the file of the image's top layer if that is qcow2, or NULL */
        bool uses_clusters;
        Clusters *base_clusters;     /* the file of its lowest layer, after disk_use_base(); or NULL */
        uint8_t *overlaid;           /* with `base_clusters`: a map of the blocks that the higher layers have */
        _Atomic uint64_t n_in_place; /* the bytes that were transferred through `clusters` */

        /* The state of disk-shared.c. */
        uint8_t *buffers; /* DISK_BUFFERS of DISK_CHUNK bytes, which a copy must use for reading; or NULL */
        int channels[DISK_CHANNELS];
        size_t n_channels;

        /* The state of disk-stream.c and disk-shared.c. */
        int stream_fd;
        const _Atomic int *failure; /* set by the engine: once it is negative, a read stops waiting */

        const struct storaged_disk *plugin;
        const HashingDisk *hashing; /* the same disk as `plugin` if its storage can hash the data, or else NULL */
};

#define DISK_INIT { .fd = -1, .direct_fd = -1, .write_mutex = PTHREAD_MUTEX_INITIALIZER, .stream_fd = -1 }

/*
 * Opens a disk; `path` is borrowed. An image's header is trusted, so any format but raw must have been created by us.
 */
int disk_open(Disk *d, const char *path, const char *format, bool is_writable, struct storaged_error *err);
/* Opens the disk that a plugin has described in `spec`, which is borrowed. */
int disk_open_spec(Disk *d, const struct storaged_disk *spec, bool is_writable, struct storaged_error *err);
/* Makes the error for a read or write that has failed with `code`, and returns the error's code. */
int disk_explain(const Disk *d, int code, bool is_write, uint64_t offset, struct storaged_error *err);
/* Closes the disk, if it is open. */
void disk_close(Disk *d);

/* --- raw files and block devices (disk-file.c) */

/* Opens a raw file or device. Returns -EBUSY if QEMU may write to it, unless d->is_shared is set. */
int disk_open_file(Disk *d, const char *path, bool is_writable, struct storaged_error *err);
/* Opens the part of a file or device from `base` on. `fd` is borrowed; its position may change. */
int disk_open_fd(Disk *d, const char *name, int fd, uint64_t base, struct storaged_error *err);
/* Takes QEMU's lock against writers, which NFS also shows to other hosts. Returns -EBUSY if there is a writer. */
int disk_lock_out_writers(const Disk *d, struct storaged_error *err);
/* Makes the next read of the range come from the storage. If n is 0, the range extends to the end. */
void disk_drop_cache(Disk *d, uint64_t n, uint64_t offset);

typedef enum Offload {
        OFFLOAD_NONE,
        OFFLOAD_REFLINK,
        OFFLOAD_SERVER, /* copy_file_range() on a network file system */
} Offload;

/* Returns the first method to try for letting the storage copy between the two disks. */
Offload disk_choose_offload(const Disk *from, const Disk *to);
/* Lets the storage copy the range, and returns whether it did. *way becomes the method to use from now on. */
bool disk_offload(Disk *from, Disk *to, uint64_t n, uint64_t offset, Offload *way);

/* --- images that are accessed through qemu-nbd (disk-nbd.c) */

/* Starts qemu-nbd, which exits with its last connection. `format` and `snapshot` may be NULL. */
int disk_open_image(Disk *d, const char *file, const char *format, const char *snapshot, bool is_writable,
                    struct storaged_error *err);
/*
 * Lets an open qcow2 image transfer its data in its file where that is possible, and not through qemu-nbd. The image
 * can't zero a range afterwards. Has no effect on other disks.
 */
void disk_use_clusters(Disk *d);
/*
 * Lets an open image read the data of its lowest layer from that layer's qcow2 file, where that is possible. It has
 * `n_above` layers on top of it. A block must not be read after it was written, and the caller must verify the data.
 * `path` is borrowed.
 */
void disk_use_base(Disk *d, const char *path, unsigned n_above);
/* Gets the socket by which one more process can read an open image. Returns false if the disk has no socket. */
bool disk_get_socket(const Disk *d, char ret[static DISK_SOCKET_MAX]);
/*
 * Returns a bitmap of the blocks of which the image's top layer has any part, or NULL if they are unknown. The caller
 * frees the bitmap.
 */
uint8_t *disk_map_top_layer(const Disk *d, size_t block);
/* Likewise for the blocks that are dirty in a bitmap, which an NBD server offers as `context` of an export. */
uint8_t *disk_map_dirty(const char *socket, const char *export_name, const char *context, uint64_t size, size_t block);
/* Returns a bitmap of the blocks that may differ between two states in the file d->name; see image_qcow2_changes(). */
uint8_t *disk_map_changes(const Disk *d, const char *from, const char *to, size_t block);
/* Opens an image through a socket from disk_get_socket(). */
int disk_open_socket(Disk *d, const char *name, const char *socket, struct storaged_error *err);

/* --- streams that are read or written like a disk (disk-stream.c) */

/* Opens a stream; `fd` is borrowed. */
void disk_open_stream(Disk *d, int fd, uint64_t size);
