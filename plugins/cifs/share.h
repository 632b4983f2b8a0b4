/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* An SMB share as it is configured, and the texts for and from the programs that reach it. */
#include "common-file/mountpoint.h"
#include "common-file/remote.h"

#define SHARE_TEXT_MAX 4097 /* the longest value of a property, and its NUL */

typedef struct Share {
        Remote server;
        uint16_t port;
        /* Each is "" if it is not set. */
        char name[SHARE_TEXT_MAX], subdir[SHARE_TEXT_MAX], options[SHARE_TEXT_MAX], version[SHARE_TEXT_MAX];
        char username[SHARE_TEXT_MAX], domain[SHARE_TEXT_MAX], password_file[SHARE_TEXT_MAX];
} Share;

/* From a storage's properties or a scan's parameters. Call share_deinit() after a failure, too. */
int share_init(Share *s, const struct storaged_host *host, const struct storaged_config *config, STORAGED_ERR);
void share_deinit(Share *s);
/* Refuses what can't be passed to mount.cifs safely. A mount that exists can be used all the same. */
int share_check(const Share *s, STORAGED_ERR);
int share_ping(Share *s, uint64_t deadline_ms, STORAGED_ERR);

/* //SERVER/SHARE/SUBDIR; free it. NULL: out of memory. */
char *share_source(const Share *s);
bool share_is_mounted_as(Share *s, const MountInfo *m);
/* Whether the list has KEY or KEY=VALUE. Returns the last such value, which ends at a comma; or NULL. */
const char *share_find_option(const char *options, const char *key);

/* A credentials file in memory, which programs inherit. *ret_fd stays as it is if there is no password. */
int share_open_credentials(const Share *s, int *ret_fd, STORAGED_ERR);
/* `credentials`: that file, or negative. Free the result. NULL: out of memory. */
char *share_mount_options(const Share *s, bool has_disks, int credentials);
/* An option that a mount with these lacks for this node's guests to write; or NULL. */
const char *share_find_missing_option(const char *options);
/* Turns the message of a failed mount.cifs into an error with advice. */
int share_explain_mount(const char *message, STORAGED_ERR);
/* Calls `fn` for each share of files in the output of `smbclient --grepable --list`, which it overwrites. */
int share_parse_list(char *text, storaged_scan_fn fn, void *userdata);
