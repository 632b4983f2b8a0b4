/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Reads the header of an image file: size, backing file, snapshots. Images may be malicious: reads are bounded and
 * numbers checked against the format's limits. Fuzzed.
 */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include <storaged/types.h>

#define IMAGE_BACKING_MAX 1024 /* including the NUL; qcow2 allows 1023 bytes */
#define IMAGE_FORMAT_MAX 16
#define IMAGE_SNAPSHOT_NAME_MAX 256
#define IMAGE_SNAPSHOTS_MAX 65536u
#define IMAGE_COUNTS_READ (128u << 10) /* the largest read of image_qcow2_used(), _end() and _lacking() */
/*
 * The most that QEMU may use for the tables of an image that we have it open; it takes only what the image needs. With
 * its default, a large image can lose writes if anybody resumes the guest after a failed one (decision 0076).
 */
#define IMAGE_L2_CACHE_MAX (UINT64_C(8) << 30)

/* Reads up to n bytes at the offset; short only at the end of the file; negative errno. */
typedef ssize_t (*ImageReadFn)(void *userdata, void *buf, size_t n, uint64_t offset);

typedef struct ImageInfo {
        uint64_t bytes;                        /* virtual size */
        char backing[IMAGE_BACKING_MAX];       /* as in the header, or "" */
        char backing_format[IMAGE_FORMAT_MAX]; /* as in the header; "": QEMU would guess it from the content */
        char data_file[IMAGE_BACKING_MAX];     /* as in the header; "" also if it is too long */
        uint32_t n_snapshots;                  /* inside the image */
        uint64_t snapshots_offset;
        uint64_t cluster_bytes;       /* qcow2 */
        uint64_t l1_offset, l1_bytes; /* qcow2: the table that leads to all of its present data */
        uint64_t metadata_end;        /* the file must be at least this long */
        bool has_data_file;           /* the header names another file for the guest's data */
        bool has_extents;             /* vmdk: the guest's data is in other files */
        bool has_bitmaps;
        bool is_encrypted;
} ImageInfo;

typedef struct ImageSnapshot {
        char id[IMAGE_SNAPSHOT_NAME_MAX]; /* unique in the image; "": too long, so it isn't from QEMU */
        char name[IMAGE_SNAPSHOT_NAME_MAX];
        int64_t ctime;
        uint64_t vm_state_bytes;
        uint64_t bytes; /* the virtual size; 0: unknown */
        uint64_t l1_offset, l1_bytes;
} ImageSnapshot;

typedef int (*ImageSnapshotFn)(void *userdata, const ImageSnapshot *snapshot);
typedef void (*ImageRangeFn)(void *userdata, uint64_t offset, uint64_t end);
typedef int (*ImageExtentFn)(void *userdata, const char *name);

/* 0; -EBADMSG: not a valid image of that format; else the error of `read`. */
int image_qcow2_read(ImageReadFn read, void *userdata, ImageInfo *ret);
int image_vmdk_read(ImageReadFn read, void *userdata, ImageInfo *ret);
/* Where the last cluster in use ends, according to the reference counts. */
int image_qcow2_end(ImageReadFn read, void *userdata, uint64_t *ret);
/* For a VMDK with `has_extents`: passes the name of each extent's file to `fn`, as it is in the descriptor. */
int image_vmdk_extents(ImageReadFn read, void *userdata, ImageExtentFn fn, void *fn_userdata);
/* Passes each entry of the snapshot table to `fn`; -EBADMSG at the first invalid one. */
int image_qcow2_snapshots(ImageReadFn read, void *userdata, ImageSnapshotFn fn, void *fn_userdata);
/*
 * The same for a file of any format, which is guessed as QEMU does. Only qcow2 and sparse VMDK get a size. -EBADMSG: it
 * begins like one of these, but is not valid.
 */
int image_probe(ImageReadFn read, void *userdata, ImageInfo *ret);

/*
 * The bytes of a qcow2 image's clusters that are in use, by their reference counts. `length`: that of its file. Only an
 * estimate while somebody writes. -EOPNOTSUPP: the counts don't have the usual 16 bits.
 */
int image_qcow2_used(ImageReadFn read, void *userdata, uint64_t length, uint64_t *ret);
/* By how much image `to` can grow if it gets the data of `from`. -EOPNOTSUPP: their clusters differ. */
int image_qcow2_lacking(ImageReadFn read, void *from, void *to, uint64_t *ret);

/*
 * Passes each range to `fn` in which the snapshot `to` (NULL: the present state) may differ from the snapshot `from`.
 * Nobody may write meanwhile. -ENOENT: no such snapshot; -EOPNOTSUPP: the tables don't tell.
 */
int image_qcow2_changes(ImageReadFn read, void *userdata, const char *from, const char *to, ImageRangeFn fn,
                        void *fn_userdata);

/* A part of the guest's data that lies in one piece, and unchanged, in the image's own file. */
typedef struct ImagePlace {
        uint64_t file_offset, n;
} ImagePlace;

/*
 * Finds where the qcow2 file stores the guest's data from `offset` on, for at most n bytes. ret->n is 0 if only QEMU
 * can access the first of those bytes, as when it is compressed, encrypted, zeroed or in a backing file. With
 * `is_write`, only such clusters count as QEMU would overwrite without changing any metadata.
 */
int image_qcow2_locate(ImageReadFn read, void *userdata, uint64_t offset, uint64_t n, bool is_write, ImagePlace *ret);

static inline bool image_refers_to_files(const ImageInfo *info)
{
        return info->backing[0] || info->has_data_file || info->has_extents;
}

/* With cache=none on a disk with sectors of 4 KiB, QEMU refuses to write to a raw file that ends inside a sector. */
#define IMAGE_RAW_UNIT UINT64_C(4096)

static inline uint64_t image_round_raw(uint64_t bytes)
{
        return (bytes + IMAGE_RAW_UNIT - 1) / IMAGE_RAW_UNIT * IMAGE_RAW_UNIT;
}
