/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Quotes words for a shell, as in suggested commands that a user may paste. */
#include "base/str.h"

/* Whether `word` needs no quotes. */
bool shell_is_plain(const char *word);
/* Adds `before` as it is, and then `word`, in quotes if it needs them. */
void shell_add_word(StrBuf *line, const char *before, const char *word);
/* Returns a copy of `word`, in quotes if it needs them, or NULL if memory is short. */
char *shell_quote(const char *word);
