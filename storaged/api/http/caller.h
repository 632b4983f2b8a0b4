/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Who sends a request, and whether it may come this way. */
#include "api/request.h"

/* Sets r->user. r->route is NULL if there is no such route. False: the request was refused. */
bool caller_admit(Request *r);
/* For an answer that lasts: false once its ticket has expired, or its token or user was revoked. */
bool caller_is_still_valid(Request *r);
