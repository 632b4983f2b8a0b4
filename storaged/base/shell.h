/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Words for a shell, such as those of advice that may be pasted. */
#include "base/str.h"

/* Whether `word` needs no quotes. */
bool shell_is_plain(const char *word);
/* Adds `before` as it is, and then `word`, in quotes if it needs them. */
void shell_add_word(StrBuf *line, const char *before, const char *word);
/* A copy of `word`, in quotes if it needs them. NULL: out of memory. */
char *shell_quote(const char *word);
