/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Fences the clients of a dead node by the addresses that were recorded while it was running. The record is a JSON
 * object: {"address": "10.0.0.1", "clients": ["10.0.0.1:0/123"], "boot": ID}. A takeover adds "was-reset" if the node
 * is known to have been reset or off, and "is-incomplete" if the guest's client may be missing from the list.
 */
#include "common-ceph/ceph-cluster.h"
#include "common/fencing.h"

#define CEPH_ADDRESS_MAX 64 /* of an IP address as text, including the NUL */
#define CEPH_ENTRY_MAX (CEPH_ADDRESS_MAX + 8)

/* The IP address in a client's address ("10.0.0.1:0/123", "v1:[fd00::1]:0/9"); -EINVAL if there is none. Pure. */
int ceph_address_ip(const char *client, char ret[static CEPH_ADDRESS_MAX]);
/* The address of this node's clients, as the cluster sees it. Must be connected. */
int ceph_own_address(CephCluster *c, char ret[static CEPH_ADDRESS_MAX], STORAGED_ERR);

/* Makes the record: this node's address and the given clients. */
int ceph_client_tell(CephCluster *c, const char *const *clients, size_t n, char *ret, size_t size, STORAGED_ERR);

/*
 * Fences the recorded clients of `node` and all others with its address. Returns 0 only once this client has the new
 * OSD map: from then on no OSD that serves it accepts writes from them. -EINVAL: nothing was recorded.
 */
int ceph_fence(CephCluster *c, const char *node, const char *recorded, STORAGED_ERR);
/*
 * Lifts the entry that a takeover has made for this node's address, if a reboot has ended the clients that it had to
 * stop. 1: done; 0: it is not on the list; -ESHUTDOWN: it stays, and `err` says why.
 */
int ceph_unfence_self(CephCluster *c, STORAGED_ERR);
/* A dry run of this. 1: *ret_entry would be removed. */
int ceph_unfence_check(CephCluster *c, char ret_entry[static CEPH_ENTRY_MAX], STORAGED_ERR);

/* Prepares a connection to the same cluster as client.admin. -EOPNOTSUPP: this node does not have that keyring. */
int ceph_fence_find_admin(const CephCluster *c, CephCluster *ret, STORAGED_ERR);
/* A finding if the user may not add to the blocklist, which librbd does to break the lock of a dead client. */
int ceph_fence_report(CephCluster *c, storaged_finding_fn fn, void *userdata);
#define CEPH_FENCING_ACTIONS                                                                        \
        FENCING_ACTIONS, FENCING_ACTION("fence-probe", "Check the right to add to the blocklist."), \
                FENCING_ACTION("fence-probe-undo", "Check the right to remove entries from the blocklist.")
/* These actions, except fence-try. Connects, and sets its own watch. */
int ceph_fence_act(CephCluster *c, const FencingCall *f, STORAGED_ERR);
/* Answers fence-try by the result of a write. Returns `code` if that proves nothing. */
int ceph_fence_answer_trial(const FencingCall *f, const char *method, int code);
