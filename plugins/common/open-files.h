/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The files and block devices that other processes on this node have open, whether or not they lock them. */
#include <storaged/cleanup.h>
#include <storaged/plugin.h>

enum HolderState {
        HOLDER_NONE = 0,
        HOLDER_READER,
        HOLDER_WRITER, /* a process writes to the file, and nobody else may write */
};

typedef struct OpenInode OpenInode;

typedef struct OpenFiles {
        OpenInode *files;
        size_t n;
} OpenFiles;

/* Collects the open files of other processes. Without CAP_SYS_PTRACE, only some processes are visible. */
int open_files_read(OpenFiles *ret, STORAGED_ERR);
void open_files_deinit(OpenFiles *o);
/* Returns true if a process has the disk or one of its partitions open. Sends no command, so the disk may be dead. */
bool open_files_has_disk(const OpenFiles *o, const char *path);
/*
 * Returns how other processes have the file at `path` open (enum HolderState), or a negative errno. Flushes their
 * writes, so that a header that is read afterwards is current and survives a crash.
 */
int open_files_query(const OpenFiles *o, const char *path, STORAGED_ERR);
