/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The logins with which the nodes run the fence script on a storage's server. The plugin provides the program that
 * installs the script there, and the client runs it over SSH, because that may ask for a password. The program answers
 * with the login, which is stored for all nodes.
 */
#include "core/config/config.h"
#include "core/job/job.h"

typedef struct FenceLogin {
        const char *host;      /* a name or an address */
        uint32_t port;         /* of SSH */
        const char *key;       /* the private key, which may only run the script */
        const char *host_keys; /* the server's public keys, one on each line */
} FenceLogin;

/* Whether the storage fences by such a script. `s` may be NULL. */
bool fence_login_is_offered(const StorageConfig *s);
/*
 * Returns what the client has to run on the server: {"host", "command", "input"}. `server_path` is the export's
 * directory there, or NULL to let the program find it.
 */
int job_fence_login_prepare(Job *j, const char *storage, const char *server_path, json_object **ret,
                            struct storaged_error *err);
/* Stores the login, in place of an earlier one. */
int job_fence_login_store(Job *j, const char *storage, const FenceLogin *login, struct storaged_error *err);
/* The hook remove_storage_records. */
void fence_login_remove(const Paths *p, const char *storage, const Fence *fence);
