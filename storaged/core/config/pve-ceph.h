/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The keyrings that Proxmox VE needs for an RBD storage on its own Ceph cluster, which is one without `monhost`. */
#include "base/fence.h"
#include "base/paths.h"
#include "core/config/config.h"
#include "wire/volname.h"

/* The Ceph login settings of a storage, copied from its definition so that a job can keep them across a wait. */
typedef struct PveCephLogin {
        char storage[STORAGE_ID_MAX];
        char user[129];
} PveCephLogin;

enum pve_ceph_action {
        PVE_CEPH_CHECK,    /* changes nothing */
        PVE_CEPH_COMPLETE, /* writes the keyring that is missing */
        PVE_CEPH_RENEW,    /* also writes the storage's new key into the user's keyring */
};

/* Whether Proxmox VE has set up a Ceph cluster. It does not block. */
bool pve_ceph_exists(const Paths *p);
/* Fills in the login of an RBD storage on Proxmox VE's own Ceph. Returns false for any other storage, and for NULL. */
bool pve_ceph_get_login(const StorageConfig *s, PveCephLogin *ret);
/*
 * Writes a missing or outdated keyring. Returns 1 if one was or would be written, else 0. The call blocks, and a write
 * needs the lock of storage.cfg.
 */
int pve_ceph_provide_keyrings(const Paths *p, const PveCephLogin *login, enum pve_ceph_action action,
                              const Fence *fence, struct storaged_error *err);
