/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Small tar archives in memory, compressed with gzip: ustar, and the long names of GNU tar and pax. Pure; fuzzed. */
#include <stdint.h>

#include <storaged/error.h>

#include "base/str.h"
#include "base/vec.h"

#define TAR_MEMBERS_MAX (1u << 18)

typedef struct TarMember {
        char *name;       /* as in the archive: it may be absolute, or contain ".." */
        const char *data; /* borrowed from the archive */
        size_t len;
        bool is_regular; /* else a link or a special file, without data */
        uint64_t mtime;  /* 0: unknown */
} TarMember;

typedef struct Tar {
        StrBuf plain;
        VEC(TarMember) members; /* without directories */
} Tar;

/* Frees the members, and wipes the data. */
void tar_deinit(Tar *t);
/*
 * Reads an archive, compressed or not, of at most `max` bytes once it is unpacked. -EBADMSG: it is incomplete, damaged,
 * or something else; -EFBIG. Call tar_deinit() in any case.
 */
int tar_parse(const char *data, size_t len, size_t max, Tar *ret, struct storaged_error *err);

/* Appends a file that belongs to root. */
void tar_add(StrBuf *plain, const char *name, const char *data, size_t len, unsigned mode, uint64_t mtime);
/* Ends the archive and compresses it. 0 or -ENOMEM. */
int tar_finish(StrBuf *plain, StrBuf *ret);
