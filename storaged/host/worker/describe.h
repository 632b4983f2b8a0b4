/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What a plugin declares, as JSON: for core/config/schema, and for people (`storaged-worker --describe`). */
#include <storaged/plugin.h>

#include "base/str.h"

/* Appends one object; check strbuf_error() afterwards. */
void describe_plugin(const struct storaged_plugin *ops, StrBuf *b);
