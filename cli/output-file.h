/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Writes a regular file at a path that the user has given. The file gets that name only when it is complete and on the
 * disk, so a command that fails leaves an earlier file as it was. The functions return 0 or a negative errno.
 */
#include <errno.h>
#include <stddef.h>
#include <sys/types.h>

#define OUTPUT_FILE_MODE 0600

enum output_file_rule {
        OUTPUT_FILE_REPLACE,
        OUTPUT_FILE_CREATE, /* fails with -EEXIST if the name is taken when the file is complete */
};

typedef struct OutputFile {
        int fd; /* write the content here */
        char *path;
        char *temporary; /* the file's present name, or NULL if it has none */
} OutputFile;

#define OUTPUT_FILE_INIT     \
        (OutputFile)         \
        {                    \
                .fd = -EBADF \
        }

/* Creates an empty file in the directory of `path`. */
int output_file_open(OutputFile *f, const char *path, mode_t mode);
/* Flushes the file, and gives it its name. */
int output_file_commit(OutputFile *f, enum output_file_rule rule);
/* Discards the file, unless it was committed. */
void output_file_deinit(OutputFile *f);

/* Does all steps for content that is in memory. Signals wait until the file is complete or discarded. */
int output_file_write(const char *path, const void *data, size_t len, mode_t mode, enum output_file_rule rule);
