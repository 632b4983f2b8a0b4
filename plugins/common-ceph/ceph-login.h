/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* How each consumer of a storage logs in to Ceph: with which user, monitors and key. */
#include "common-ceph/ceph-cluster.h"
#include "common-ceph/ceph-keyring.h"

enum ceph_consumer {
        CEPH_FOR_STORAGED,
        CEPH_FOR_QEMU,     /* QEMU, through the volume's path; also libvirt's disks and secrets */
        CEPH_FOR_KERNEL,   /* krbd, or a mount of CephFS */
        CEPH_FOR_PVE_QEMU, /* on Proxmox VE's own cluster: QEMU gets only the user and ceph.conf */
        /* Proxmox VE's `rbd` commands on its own cluster: they use the storage's keyring, or don't authenticate. */
        CEPH_FOR_PVE_RBD,
};

/*
 * The settings for a login. The texts are borrowed from the CephCluster. NULL leaves a setting to `conf`, or to Ceph's
 * default.
 */
struct CephLogin {
        const char *user;       /* the user's name without "client."; never NULL */
        const char *conf;       /* the path of a ceph.conf */
        const char *monhost;    /* the monitors, separated by commas */
        const char *key_option; /* "keyring" or "keyfile"; never NULL */
        const char *key_file;
        const char *auth; /* the value for auth_client_required */
};

/*
 * Returns the consumer's login, without any I/O. Call ceph_cluster_find_key() first, unless the cluster has just
 * connected.
 */
CephLogin ceph_login_get(const CephCluster *c, enum ceph_consumer consumer);
/* Reads the key that librados would use for the login, as text that the caller wipes. `rados` need not be connected. */
int ceph_login_read_key(const CephLogin *login, rados_t rados, char ret[static CEPH_KEY_MAX]);
/*
 * Checks whether a Ceph client has rejected the login's key because the client is too old for the key's cipher type.
 * `reader` names that client in the message, such as "Linux" or "librados". Returns -EKEYREJECTED with a remedy if Ceph
 * introduced the key's type after CEPH_KEY_AES, and otherwise 0.
 */
int ceph_login_check_key_type(const CephLogin *login, rados_t rados, const char *reader, STORAGED_ERR);

enum { CEPH_KEY_AES = 1, CEPH_KEY_AES256K = 2 };
/* The type of the login's key. 0: no key was found. -EBADMSG: the key is malformed. */
int ceph_login_get_key_type(const CephLogin *login, rados_t rados);
