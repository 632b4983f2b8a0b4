/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Lists the processes of this node, and the files that they have open. The files themselves are never accessed, because
 * their server may hang. Each walk stops when its callback returns a value other than 0, and returns that value.
 */
#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

typedef struct OpenFile {
        const char *path; /* the file's path without symlinks; wrong once the file's mount was detached */
        const char *link; /* /proc/PID/fd/N */
        pid_t pid;
} OpenFile;

typedef int open_file_fn(void *userdata, const OpenFile *f);

/* Reads the beginning of a file in /proc or /sys, with three system calls. `text` is "" after a failure. */
int procfs_read_head(const char *path, char *text, size_t size);

/* Calls `fn` for each process. The kernel's own threads and helpers may be left out. */
int procfs_each_process(int (*fn)(void *userdata, pid_t pid), void *userdata);
/* Calls `fn` for each open file of the process, except sockets and pipes. A process that has ended has no files. */
int procfs_each_file_of(pid_t pid, open_file_fn *fn, void *userdata);
/* Calls `fn` for each open file of all processes. Without CAP_SYS_PTRACE, only some processes are visible. */
int procfs_each_file(open_file_fn *fn, void *userdata);

/* Returns whether the file is open for writing. This costs a system call, so check the path first. */
bool open_file_is_written(const OpenFile *f);
/* Returns the file's inode number, or 0 if it is unknown. This costs a system call, so filter by path first. */
uint64_t open_file_get_inode(const OpenFile *f);
/* Returns the bytes in a line of /proc/meminfo, such as "Hugetlb:", or 0 if there is no such line. */
uint64_t procfs_get_memory(const char *key);
