/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Plays a scenario: a cluster, events, and where each resource must end up. README.md has the format. */
#include <stdbool.h>
#include <stddef.h>

/* Returns 0 if the scenario ends as expected, 1 if not, and -1 if it can't be read. `why` gets the reason. */
int play_file(const char *path, bool is_verbose, char *why, size_t size);
/* Like play_file(), for a scenario in memory. */
int play_text(const char *text, size_t len, bool is_verbose, char *why, size_t size);
