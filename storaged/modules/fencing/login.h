/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The logins with which the nodes run the fence script on a storage's server. The plugin provides the program that
 * installs the script there, and the client runs it over SSH, because that may ask for a password. The program answers
 * with the login, which is stored for all nodes.
 *
 * A removed node may have kept the login's key, so the key is replaced after each removal. The server accepts the old
 * key until the new one is stored.
 */
#include "core/config/config.h"
#include "core/job/background-task.h"
#include "core/job/job.h"
#include "core/problem/problem.h"

typedef struct FenceLogin {
        const char *host;      /* a name or an address */
        uint32_t port;         /* of SSH */
        const char *key;       /* the private key, which may only run the script */
        const char *host_keys; /* the server's public keys, one on each line */
} FenceLogin;

/* Replaces the keys that a removed node knows, and has the servers revoke the keys that were replaced. */
extern const BackgroundTask fence_login_background_task;

/* Whether the storage fences by such a script. `s` may be NULL. */
bool fence_login_is_offered(const StorageConfig *s);
/*
 * Returns what the client has to run on the server: {"host", "command", "input"}. `server_path` is the export's
 * directory there, or NULL to let the program find it.
 */
int job_fence_login_prepare(Job *j, const char *storage, const char *server_path, json_object **ret,
                            struct storaged_error *err);
/* Stores the login in place of an earlier one, and then has the server revoke the earlier key. */
int job_fence_login_store(Job *j, const char *storage, const FenceLogin *login, struct storaged_error *err);
/* Reports each storage whose server still accepts a key that the cluster has to give up. */
void fence_login_report_old_keys(Problems *list);
/* The hook remove_storage_records. */
void fence_login_remove(const Paths *p, const char *storage, const Fence *fence);
