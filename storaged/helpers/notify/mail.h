/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Formats a notification as an email. */
#include "wire/json.h"

/* Appends headers and body. The addresses must be valid; the message may have any text. */
void mail_format(const char *from, const StrList *recipients, json_object *message, StrBuf *to);
