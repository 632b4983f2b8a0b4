/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Finds and checks the files that an image consists of. QEMU would open whatever file the headers name, as root and by
 * any protocol, and guess the format of a backing file from content that a guest wrote. So we read the headers
 * ourselves and pass QEMU each file with its format.
 */
#include "common-file/filestore.h"

/*
 * Checks the image and all its backing files. Returns -EINVAL if any of them keeps its data in other files, if a
 * backing file is neither a template nor a snapshot file of this storage, or if the header and the file name disagree
 * about a backing file's format. Unless `ret` is NULL, it gets a file name for qemu-img and qemu-nbd, to be used
 * without -f. The caller frees that name.
 */
int graph_open_chain(FileStore *fs, STORAGED_VOL, const char *rel, uint32_t format, char **ret,
                     struct storaged_error *err);
/* Like graph_open_chain(), but for the image alone, without its backing files. */
int graph_open_file(FileStore *fs, STORAGED_VOL, const char *rel, uint32_t format, char **ret,
                    struct storaged_error *err);
/*
 * For qemu-img commit and rebase, which use the headers: like graph_open_chain(), and each header must contain the
 * format of its backing file.
 */
int graph_check_headers(FileStore *fs, STORAGED_VOL, const char *rel, struct storaged_error *err);
