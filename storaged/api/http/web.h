/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The files of the web interface. */
#include "api/request.h"

/* Whether the target belongs to the web interface rather than to the API. */
bool web_has_target(const char *target);
/* Answers the request with a file below `dir`. */
void web_serve(Request *r, const char *dir);
