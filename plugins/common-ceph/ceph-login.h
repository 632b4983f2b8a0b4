/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* How each consumer of a storage logs in to Ceph: with which user, monitors and key. */
#include "common-ceph/ceph-cluster.h"
#include "common-ceph/ceph-keyring.h"

enum ceph_consumer {
        CEPH_FOR_STORAGED,
        CEPH_FOR_QEMU,     /* by the volume's path, from which libvirt's disks and secrets are made, too */
        CEPH_FOR_KERNEL,   /* krbd, or a mount of CephFS */
        CEPH_FOR_PVE_QEMU, /* on Proxmox VE's own cluster: QEMU gets only the user and ceph.conf */
        CEPH_FOR_PVE_RBD,  /* there, its `rbd` commands get the storage's keyring, or else don't authenticate */
};

/* The texts are borrowed from the cluster. NULL leaves that setting to `conf`, or to Ceph's default. */
struct CephLogin {
        const char *user;       /* without "client."; never NULL */
        const char *conf;       /* a ceph.conf */
        const char *monhost;    /* separated by commas */
        const char *key_option; /* "keyring" or "keyfile"; never NULL */
        const char *key_file;
        const char *auth; /* auth_client_required */
};

/* Pure. Call ceph_cluster_find_key() first, unless the cluster has just connected. */
CephLogin ceph_login_get(const CephCluster *c, enum ceph_consumer consumer);
/* The key that librados finds for that login, as text, which the caller wipes. `rados` need not be connected. */
int ceph_login_read_key(const CephLogin *login, rados_t rados, char ret[static CEPH_KEY_MAX]);
/* After `reader` has rejected the key: -EKEYREJECTED and the remedy if the key has a newer type, else 0. */
int ceph_login_check_key_type(const CephLogin *login, rados_t rados, const char *reader, STORAGED_ERR);
