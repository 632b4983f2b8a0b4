/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Identifies the sender of a request, and checks that the request is allowed on the socket or port where it arrived. */
#include "api/request.h"

/*
 * Identifies the caller and sets r->user. Returns false if the request was refused. r->route is NULL for an unknown
 * route.
 */
bool caller_admit(Request *r);
/*
 * Authenticates the caller again while a long answer is being sent. Returns false once the login ticket has expired, or
 * the token or user was revoked.
 */
bool caller_is_still_valid(Request *r);
