/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Adds, changes and removes definitions of storages in storage.cfg. If a step fails, nothing is changed. */
#include "base/str.h"
#include "core/config/pairs.h"
#include "core/core.h"
#include "core/storage/defining.h"
#include "core/storage/sharing.h"

typedef struct DefinitionChange {
        const char *id, *type;             /* type: only for a new storage */
        const struct storaged_pair *pairs; /* properties, secrets included */
        size_t n_pairs;
        const StrList *remove; /* properties to be deleted; or NULL */
        const char *digest;    /* of the file that is to be changed; NULL: any */
        const char *revision;  /* of the storage that is to be changed (revision.h); NULL: any */
        const char *user;      /* who changes it; or NULL */
        bool is_forced;        /* does not check that all nodes reach the same storage */
} DefinitionChange;

/*
 * Reply of both: {"storage", "type"[, "warnings": [text]]}. Arguments are copied; `fn` may be called before they
 * return.
 */
void definition_add(Core *c, const DefinitionChange *change, reply_fn fn, void *userdata);
void definition_update(Core *c, const DefinitionChange *change, reply_fn fn, void *userdata);
void definition_remove(Core *c, const char *id, reply_fn fn, void *userdata);
/* The same for `change->id`, but only if storage.cfg has `change->digest`. */
void definition_remove_checked(Core *c, const DefinitionChange *change, reply_fn fn, void *userdata);
/*
 * Proxmox VE has locked storage.cfg, and is about to add this storage. If it has locks or is thin, all that
 * definition_add() does around writing the file is done, and the reply also has "shared". For a directory on a mount of
 * its own, the reply has "shared" and "is_mountpoint". Otherwise it is NULL.
 */
void definition_announce(Core *c, const DefinitionChange *change, reply_fn fn, void *userdata);
