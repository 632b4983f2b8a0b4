/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The files of clusterfs in memory, for work that reads many of them again and again. clusterfs reports each change
 * before anybody can see it, and a scan first takes all reports, so it gets what reading the files would give. Other
 * file systems report nothing, and are read. All threads may call these functions.
 */
#include <stdbool.h>
#include <stddef.h>

#include "base/fs.h"

/* `socket`: where clusterfs listens, if it runs. Both are copied. */
int file_cache_open(const char *cluster, const char *socket);
void file_cache_close(void);
/* Takes the reports that have come, so that they don't pile up between scans. It does not block. */
void file_cache_follow(void);

/*
 * AUTO(file_scan_end) FileScan scan = file_scan_begin();
 * Until its end, the two functions below use the cache in this thread. A scan blocks, so it must not span a job's wait.
 */
typedef struct FileScan {
        bool is_outermost;
} FileScan;

FileScan file_scan_begin(void);
/* It does not notice that clusterfs hangs: for a caller that has just read a file there, or that decides nothing. */
FileScan file_scan_begin_unchecked(void);
/* The scans within this one read the files. */
FileScan file_scan_begin_uncached(void);
void file_scan_end(FileScan *scan);

/* As fs_read_file() and fs_list_dir(). */
int file_cache_read(const char *path, size_t max, char **ret, size_t *ret_len);
int file_cache_list(const char *path, StrList *ret);

/* As fs_glance() of a file, and fs_glance_dir(). Each is an unchecked scan of its own. */
int file_cache_glance(const char *path, FsSeen *ret);
int file_cache_glance_dir(const char *path, StrList *ret);
