/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Secrets of storages: files below priv/. They are never written to storage.cfg or to a log. */
#include <storaged/error.h>

#include "base/fence.h"
#include "base/paths.h"

#define SECRET_MAX (64u << 10) /* maximum size of a value */

/* The file of a secret property; the caller frees *ret. -EINVAL: invalid id or key. */
int secret_path(const Paths *p, const char *type, const char *id, const char *key, char **ret);
/* The same, and creates its directories, for a secret that another process writes. */
int secret_prepare_file(const Paths *p, const char *type, const char *id, const char *key, char **ret);
/*
 * Replaces the file in one step, under a cluster lock. Mode 0600, in directories of mode 0700. -EINVAL (param: the
 * key): invalid value; -ESTALE: the lock was lost.
 */
int secret_store(const Paths *p, const char *type, const char *id, const char *key, const char *value,
                 const Fence *fence, struct storaged_error *err);
/*
 * Makes a keyring of a bare Ceph key where QEMU and Proxmox VE expect one. Otherwise *ret stays as it is. The caller
 * overwrites and frees it. `user` may be NULL.
 */
int secret_add_user(const char *type, const char *key, const char *value, const char *user, char **ret);
/* Checks a value, and returns what secret_store() would write. The caller overwrites and frees it. */
int secret_to_text(const char *type, const char *key, const char *value, char **ret, struct storaged_error *err);
/* The current text of the file, for secret_restore(); NULL: there is none. The caller overwrites and frees it. */
int secret_save(const Paths *p, const char *type, const char *id, const char *key, char **ret,
                struct storaged_error *err);
int secret_restore(const Paths *p, const char *type, const char *id, const char *key, const char *text,
                   const Fence *fence, struct storaged_error *err);
/* Removes all secrets of a storage, and what a killed storaged has left of them, under a cluster lock. */
void secret_remove_all(const Paths *p, const char *type, const char *id, const Fence *fence);
