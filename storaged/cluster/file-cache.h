/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Caches the files of clusterfs in memory, for work that reads many of them repeatedly. clusterfs sends a notification
 * before a change becomes visible. Each series of reads (a scan) first processes all pending notifications, so it gets
 * the same data as reading the files would give. Other file systems send no notifications, and are always read
 * directly. All threads may call these functions.
 */
#include <stdbool.h>
#include <stddef.h>

#include "base/fs.h"

/* Enables the cache for the directory `cluster`. clusterfs, if it runs, listens on `socket`. Both paths are copied. */
int file_cache_open(const char *cluster, const char *socket);
void file_cache_close(void);
/* Processes the pending change reports without blocking, so that they don't pile up between scans. */
void file_cache_follow(void);

/*
 * Marks a series of reads (a scan), during which file_cache_read() and file_cache_list() use the cache in this thread.
 * A scan is blocking work, so a job must not wait while one is open.
 *
 * Usage: AUTO(file_scan_end) FileScan scan = file_scan_begin();
 */
typedef struct FileScan {
        bool is_outermost;
} FileScan;

FileScan file_scan_begin(void);
/*
 * Like file_scan_begin(), but does not check whether clusterfs hangs. Use it only just after reading a file from
 * clusterfs, or if no decision depends on the result.
 */
FileScan file_scan_begin_unchecked(void);
/* Begins a series of reads that bypasses the cache. Any FileScan that begins within it bypasses the cache, too. */
FileScan file_scan_begin_uncached(void);
void file_scan_end(FileScan *scan);

/* Cached versions of fs_read_file() and fs_list_dir(). */
int file_cache_read(const char *path, size_t max, char **ret, size_t *ret_len);
int file_cache_list(const char *path, StrList *ret);

/*
 * Cached versions of fs_glance() for a file, and of fs_glance_dir(). They need no FileScan, because each call begins
 * its own with file_scan_begin_unchecked().
 */
int file_cache_glance(const char *path, FsSeen *ret);
int file_cache_glance_dir(const char *path, StrList *ret);
