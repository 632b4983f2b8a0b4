/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Words for a shell, such as those of advice that may be pasted. */

/* A copy of `word`, in quotes if it needs them. NULL: out of memory. */
char *shell_quote(const char *word);
