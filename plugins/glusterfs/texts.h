/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Reads what the programs of GlusterFS write. */
#include <storaged/plugin.h>

#define GLUSTER_HOST_MAX 256

bool gluster_is_volume_name(const char *name);
/* Whether SERVER:VOLUME of the mount table names this volume. */
bool gluster_parse_source(const char *source, const char *volume, char ret_server[static GLUSTER_HOST_MAX]);
/* The cause of a failed mount, from the client's log; 0 if that names none. */
int gluster_explain_log(const char *log, STORAGED_ERR);
/* Calls `fn` for each volume in the output of `gluster volume list`, which it overwrites. */
int gluster_parse_list(char *text, storaged_scan_fn fn, void *userdata);
