/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The configuration of an SMB share, and the arguments and output of mount.cifs and smbclient. */
#include "common-file/mountpoint.h"
#include "common-file/remote.h"

#define SHARE_TEXT_MAX 4097 /* the longest value of a property, and its NUL */

typedef struct Share {
        Remote server;
        uint16_t port;
        /* Each of these texts is "" if its property is not set. */
        char name[SHARE_TEXT_MAX], subdir[SHARE_TEXT_MAX], options[SHARE_TEXT_MAX], version[SHARE_TEXT_MAX];
        char username[SHARE_TEXT_MAX], domain[SHARE_TEXT_MAX], password_file[SHARE_TEXT_MAX];
} Share;

/*
 * Initializes the share from a storage's properties or a scan's parameters. Call share_deinit() after a failure, too.
 */
int share_init(Share *s, const struct storaged_host *host, const struct storaged_config *config, STORAGED_ERR);
void share_deinit(Share *s);
/* Refuses settings that can't be passed to mount.cifs safely. An existing mount can still be used. */
int share_check(const Share *s, STORAGED_ERR);
int share_ping(Share *s, uint64_t deadline_ms, STORAGED_ERR);

/* Returns //SERVER/SHARE/SUBDIR, which the caller frees, or NULL if memory is short. */
char *share_source(const Share *s);
bool share_is_mounted_as(Share *s, const MountInfo *m);
/* Looks for KEY or KEY=VALUE in mount options. Returns the last such value, which ends at a comma, or NULL. */
const char *share_find_option(const char *options, const char *key);

/* Creates a credentials file in memory, which child processes inherit. Without a password, *ret_fd is unchanged. */
int share_open_credentials(const Share *s, int *ret_fd, STORAGED_ERR);
/*
 * Returns the options for mount.cifs, which the caller frees, or NULL if memory is short. `credentials` is the
 * descriptor from share_open_credentials(), or negative.
 */
char *share_mount_options(const Share *s, bool has_disks, int credentials);
/* Returns a mount option that this node's guests need for writing and that `options` lacks, or NULL. */
const char *share_find_missing_option(const char *options);
/* Turns the message of a failed mount.cifs into an error with advice. */
int share_explain_mount(const char *message, STORAGED_ERR);
/* Calls `fn` for each share of files in the output of `smbclient --grepable --list`, which it overwrites. */
int share_parse_list(char *text, storaged_scan_fn fn, void *userdata);
