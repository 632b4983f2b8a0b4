/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Reads and edits the lines of shadow.cfg ("NAME:HASH:") and token.cfg ("TOKENID SECRET"). An edit keeps all other
 * lines. The functions do no I/O, and are fuzzed.
 */
#include "base/ignored.h"
#include "base/str.h"
#include "base/strmap.h"
#include "base/vec.h"
#include "wire/protocol/http.h"

typedef enum SecretFormat {
        SECRET_SHADOW = ':',
        SECRET_TOKEN = ' ',
} SecretFormat;

/* The secret of the last valid line with this name, as in Proxmox VE; its length is 0 if there is none. */
Slice secret_lines_find(SecretFormat format, const char *text, const char *name);
/* Writes the text with a new secret for the name. If `secret` is NULL, the name is removed. */
int secret_lines_set(SecretFormat format, const char *text, const char *name, const char *secret, StrBuf *ret);
/* Removes all tokens of a user from token.cfg. */
int secret_lines_remove_tokens(const char *text, const char *userid, StrBuf *ret);

/* An index of the lines by name, for many lookups in one text. */
typedef struct SecretIndex {
        SecretFormat format;
        StrMap by_name;
        VEC(struct SecretLines *) names;
} SecretIndex;

int secret_index_new(SecretFormat format, const char *text, SecretIndex **ret);
SecretIndex *secret_index_free(SecretIndex *index);
DEFINE_CLEANUP(SecretIndex *, secret_index_free)
/* Like secret_lines_find(), but uses the index. */
Slice secret_index_find(const SecretIndex *index, const char *name);
/* Finds the lines that are malformed, or replaced by a later one. */
int secret_lines_check(SecretFormat format, const char *text, IgnoredLines *ignored);
