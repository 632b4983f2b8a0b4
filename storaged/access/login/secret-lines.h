/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* shadow.cfg ("NAME:HASH:") and token.cfg ("TOKENID SECRET"). Changes keep all other lines. Pure; fuzzed. */
#include "base/str.h"
#include "wire/http.h"

typedef enum SecretFormat {
        SECRET_SHADOW = ':',
        SECRET_TOKEN = ' ',
} SecretFormat;

/* The secret of the last valid line with this name, as in Proxmox VE; its length is 0 if there is none. */
Slice secret_lines_find(SecretFormat format, const char *text, const char *name);
/* `secret` NULL removes the name. */
int secret_lines_set(SecretFormat format, const char *text, const char *name, const char *secret, StrBuf *ret);
/* Removes all tokens of a user from token.cfg. */
int secret_lines_remove_tokens(const char *text, const char *userid, StrBuf *ret);
