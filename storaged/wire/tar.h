/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Small tar archives in memory, compressed with gzip: ustar, and the long names of GNU tar and pax. Pure; fuzzed. */
#include <stdint.h>

#include <storaged/error.h>

#include "base/str.h"
#include "base/vec.h"

#define TAR_MEMBERS_MAX (1u << 18)

typedef struct TarMember {
        char *name;       /* the name as in the archive, which may be absolute or contain ".." */
        const char *data; /* borrowed from the archive */
        size_t len;
        bool is_regular; /* false for a link or a special file, which has no data */
        uint64_t mtime;  /* 0: unknown */
} TarMember;

typedef struct Tar {
        StrBuf plain;
        VEC(TarMember) members; /* without directories */
} Tar;

/* Frees the members, and wipes the data. */
void tar_deinit(Tar *t);
/*
 * Reads an archive, compressed or not. Returns -EFBIG if it unpacks to more than `max` bytes, and -EBADMSG if it is
 * incomplete, damaged, or not an archive. Call tar_deinit() in any case.
 */
int tar_parse(const char *data, size_t len, size_t max, Tar *ret, struct storaged_error *err);

/* Appends a file that belongs to root. */
void tar_add(StrBuf *plain, const char *name, const char *data, size_t len, unsigned mode, uint64_t mtime);
/* Ends the archive and compresses it. 0 or -ENOMEM. */
int tar_finish(StrBuf *plain, StrBuf *ret);
