/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Plays a scenario: a cluster, events, and where each resource must end up. README.md has the format. */
#include <stdbool.h>
#include <stddef.h>

/* 0; 1 if it does not end as it must; -1 if it can't be read. `why` then has the reason. */
int play_file(const char *path, bool is_verbose, char *why, size_t size);
/* The same for the text of a file. */
int play_text(const char *text, size_t len, bool is_verbose, char *why, size_t size);
