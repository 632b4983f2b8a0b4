/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Errors on the HTTPS port, in the form that clients of Proxmox VE understand. */
#include "api/request.h"

/*
 * If the answer is an error, adds `errors` and `code` to its body. If its status is not 200 either, `ret` gets the
 * whole HTTP response, with the reason in the status line.
 */
int refusal_translate(Request *r, StrBuf *ret);
