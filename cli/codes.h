/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What the codes of `doctor` and `health` mean, for `help CODE`. */
#include "base/str.h"

enum { CODE_NAMES, CODE_MEANING, CODE_FIRST_STEP, CODE_RISK, CODE_COLUMNS };

/*
 * Appends the columns of the code's row in the manual to `ret`, as plain text. A code that reports no problem has only
 * its name and meaning. -ENOENT: there is no such code.
 */
int code_explain(const char *code, StrList *ret);
