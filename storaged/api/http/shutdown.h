/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Lets tasks and requests finish before the daemon stops. */
#include "api/http/server.h"

/* Runs the event loop until nothing is under way, the timeout has passed, or the loop is told to exit. */
void shutdown_wait(Core *core, ApiServer *server, uint64_t timeout_usec);
