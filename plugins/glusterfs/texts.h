/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Parses the output and logs of GlusterFS programs. */
#include <storaged/plugin.h>

#define GLUSTER_HOST_MAX 256

bool gluster_is_volume_name(const char *name);
/* Whether SERVER:VOLUME of the mount table names this volume. */
bool gluster_parse_source(const char *source, const char *volume, char ret_server[static GLUSTER_HOST_MAX]);
/* Returns the error that the client's log gives for a failed mount, or 0 if the log names no cause. */
int gluster_explain_log(const char *log, STORAGED_ERR);
/* Calls `fn` for each volume in the output of `gluster volume list`, which it overwrites. */
int gluster_parse_list(char *text, storaged_scan_fn fn, void *userdata);
/* Returns the number in the line "KEY = NUMBER" of a translator's state, or -1 if there is no such line. */
long gluster_parse_state(const char *state, const char *key);
