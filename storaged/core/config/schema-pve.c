/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The storage types and properties of Proxmox VE's storage.cfg, as tables. With them storaged can read and rewrite
 * every type of that file, with or without a plugin for it, and plugins can use the standard properties.
 * tests/data/config/types.tsv has the same facts in another form; a test compares the two.
 */
#include "base/message.h"
#include "core/config/schema-parts.h"

/* Where a plugin of ours has the type, a test compares its traits with these. */
static const struct storaged_traits cephfs_traits = {
        .flags = STORAGED_TRAIT_CONTENT_DIRS | STORAGED_TRAIT_MOUNTED | STORAGED_TRAIT_TRIAL_WRITE,
        .location = "{path}",
        .source = "fs-name subdir monhost",
        .revoke_remedy =
                "limit the storage's Ceph user to the other side's addresses, with 'network' in its mds and osd caps",
        .health_remedy = "run `pvesm ceph health` for details",
        .cluster_id_length = 36,
};

static const struct storaged_traits cifs_traits = {
        .flags = STORAGED_TRAIT_CONTENT_DIRS | STORAGED_TRAIT_MOUNTED | STORAGED_TRAIT_SECTOR_SIZES,
        .location = "{path}",
        .source = "share subdir server",
        .revoke_remedy = "deny all addresses of that node access to the share on the server",
};

static const struct storaged_traits dir_traits = {
        .flags = STORAGED_TRAIT_CONTENT_DIRS | STORAGED_TRAIT_LOCAL_PATH | STORAGED_TRAIT_SECTOR_SIZES,
        .location = "{path}",
};

static const struct storaged_traits lvm_traits = {
        .flags = STORAGED_TRAIT_SECTOR_SIZES | STORAGED_TRAIT_CHAIN_ONLY | STORAGED_TRAIT_GROUP_LOCKS,
        .location = "/dev/{vgname}",
        .source = "vgname thinpool",
        .revoke_remedy = MSG(UNMAP_LUNS_NODE_ARRAY, "unmap the LUNs from that node on the array"),
};

static const struct storaged_traits lvmthin_traits = {
        .flags = STORAGED_TRAIT_ZEROES_ALLOCATE,
        .location = "/dev/{vgname}",
        .source = "vgname thinpool",
        .revoke_remedy = MSG(UNMAP_LUNS_NODE_ARRAY, "unmap the LUNs from that node on the array"),
};

static const struct storaged_traits nfs_traits = {
        .flags = STORAGED_TRAIT_CONTENT_DIRS | STORAGED_TRAIT_MOUNTED | STORAGED_TRAIT_TRIAL_WRITE |
                 STORAGED_TRAIT_SECTOR_SIZES,
        .location = "{path}",
        .source = "export server",
        .no_holes_options = "vers=3 vers=4.0 vers=4.1",
        .revoke_remedy = MSG(REMOVE_ALL_ADDRESSES_NODE_EXPORT,
                             "remove all addresses of that node from the export on the server"),
};

static const struct storaged_traits rbd_traits = {
        .flags = STORAGED_TRAIT_TRIAL_WRITE,
        .location = "rbd:{pool=rbd}/{namespace=}",
        .servers = "{monhost=/ceph.conf}",
        .qemu_protocol = "rbd",
        .source = "pool namespace monhost",
        .revoke_remedy = "limit the storage's Ceph user to the other side's addresses, with 'network' in its osd caps",
        .health_remedy = "run `pvesm ceph health` for details",
        .cluster_id_length = 36,
};

static const struct storaged_traits zfs_traits = {
        .source = "pool",
};

const PveType pve_types[] = {
        {
                .name = "btrfs",
                .summary = "A directory on BTRFS, with subvolumes and their snapshots",
                .naming = STORAGED_NAMING_FILE,
                .sharing = STORAGED_SHARED_FLAG,
                .required_fixed = "path",
                .optional = "content create-base-path create-subdirs disable format is_mountpoint "
                            "max-protected-backups mkdir "
                            "nocow nodes preallocation prune-backups shared",
                .contents = "backup images import iso none rootdir snippets vztmpl",
                .default_contents = "images rootdir",
                .formats = "raw subvol",
        },
        {
                .name = "cephfs",
                .summary = "A directory on a Ceph file system",
                .naming = STORAGED_NAMING_FILE,
                .sharing = STORAGED_SHARED_ALWAYS,
                .required_fixed = "path",
                .optional = "bwlimit content content-dirs create-base-path create-subdirs disable format fs-name fuse "
                            "keyring "
                            "max-protected-backups mkdir monhost nodes options prune-backups subdir username",
                .secrets = "keyring",
                .contents = "backup import iso snippets vztmpl",
                .default_contents = "backup",
                .formats = "raw",
                .traits = &cephfs_traits,
        },
        {
                .name = "cifs",
                .summary = "A share of an SMB/CIFS server",
                .naming = STORAGED_NAMING_FILE,
                .sharing = STORAGED_SHARED_ALWAYS,
                .required_fixed = "path server share",
                .fixed = "snapshot-as-volume-chain",
                .optional = "bwlimit content content-dirs create-base-path create-subdirs disable domain format "
                            "max-protected-backups mkdir nodes options password preallocation prune-backups smbversion "
                            "subdir "
                            "username",
                .secrets = "password",
                .contents = "backup images import iso rootdir snippets vztmpl",
                .default_contents = "images",
                .formats = "raw qcow2 vmdk",
                .traits = &cifs_traits,
        },
        {
                .name = "dir",
                .summary = "A directory of this node, or of a file system mounted there",
                .naming = STORAGED_NAMING_FILE,
                .sharing = STORAGED_SHARED_FLAG,
                .required_fixed = "path",
                .fixed = "snapshot-as-volume-chain",
                .optional = "bwlimit content content-dirs create-base-path create-subdirs disable format is_mountpoint "
                            "max-protected-backups mkdir nodes preallocation prune-backups shared",
                .contents = "backup images import iso none rootdir snippets vztmpl",
                .default_contents = "images rootdir",
                .formats = "raw qcow2 subvol vmdk",
                .traits = &dir_traits,
        },
        {
                .name = "esxi",
                .summary = "The guests of a VMware ESXi host, to import from",
                .sharing = STORAGED_SHARED_FLAG,
                .required = "server username",
                .optional = "content disable nodes password port shared skip-cert-verification",
                .secrets = "password",
                .contents = "import",
                .default_contents = "import",
                .formats = "raw qcow2 vmdk",
        },
        {
                .name = "iscsi",
                .summary = "LUNs of an iSCSI target, attached by the kernel's initiator",
                .naming = STORAGED_NAMING_ISCSI,
                .sharing = STORAGED_SHARED_ALWAYS,
                .required_fixed = "portal target",
                .optional = "bwlimit content disable managed-multipath nodes",
                .contents = "images none",
                .default_contents = "images",
                .formats = "raw",
        },
        {
                .name = "iscsidirect",
                .summary = "LUNs of an iSCSI target, attached by QEMU itself",
                .naming = STORAGED_NAMING_ISCSIDIRECT,
                .sharing = STORAGED_SHARED_ALWAYS,
                .required_fixed = "portal target",
                .optional = "bwlimit content disable nodes",
                .contents = "images none",
                .default_contents = "images",
                .formats = "raw",
        },
        {
                .name = "lvm",
                .summary = "Logical volumes of a volume group, which may be on a shared LUN",
                .naming = STORAGED_NAMING_LVM,
                .sharing = STORAGED_SHARED_FLAG,
                .required_fixed = "vgname",
                .fixed = "base",
                .optional = "bwlimit content disable nodes saferemove saferemove-stepsize saferemove_throughput shared "
                            "snapshot-as-volume-chain tagged_only",
                .contents = "images rootdir",
                .default_contents = "images",
                .formats = "raw qcow2",
                .traits = &lvm_traits,
        },
        {
                .name = "lvmthin",
                .summary = "Thin volumes of an LVM thin pool",
                .naming = STORAGED_NAMING_LVMTHIN,
                .sharing = STORAGED_SHARED_NO,
                .required_fixed = "thinpool vgname",
                .optional = "bwlimit content disable nodes",
                .contents = "images rootdir",
                .default_contents = "images rootdir",
                .formats = "raw",
                .traits = &lvmthin_traits,
        },
        {
                .name = "nfs",
                .summary = "An export of an NFS server",
                .naming = STORAGED_NAMING_FILE,
                .sharing = STORAGED_SHARED_ALWAYS,
                .required_fixed = "export path server",
                .fixed = "snapshot-as-volume-chain",
                .optional = "bwlimit content content-dirs create-base-path create-subdirs disable format "
                            "max-protected-backups "
                            "mkdir nodes options preallocation prune-backups",
                .contents = "backup images import iso rootdir snippets vztmpl",
                .default_contents = "images",
                .formats = "raw qcow2 vmdk",
                .traits = &nfs_traits,
        },
        {
                .name = "pbs",
                .summary = "A datastore of a Proxmox Backup Server",
                .naming = STORAGED_NAMING_PBS,
                .sharing = STORAGED_SHARED_ALWAYS,
                .required_fixed = "datastore server",
                .optional = "content disable encryption-key fingerprint master-pubkey max-protected-backups namespace "
                            "nodes "
                            "password port prune-backups username",
                .secrets = "encryption-key master-pubkey password",
                .contents = "backup none",
                .default_contents = "backup",
                .formats = "raw",
        },
        {
                .name = "rbd",
                .summary = "Images of a Ceph pool",
                .naming = STORAGED_NAMING_RBD,
                .sharing = STORAGED_SHARED_ALWAYS,
                .optional = "bwlimit content data-pool disable keyring krbd monhost namespace nodes pool username",
                .secrets = "keyring",
                .contents = "images rootdir",
                .default_contents = "images",
                .formats = "raw",
                .traits = &rbd_traits,
        },
        {
                .name = "zfs",
                .summary = "Volumes of a ZFS server, reached over iSCSI",
                .naming = STORAGED_NAMING_ZFS,
                .sharing = STORAGED_SHARED_ALWAYS,
                .required_fixed = "blocksize iscsiprovider pool portal target",
                .optional =
                        "bwlimit comstar_hg comstar_tg content disable lio_tpg nodes nowritecache sparse zfs-base-path",
                .contents = "images",
                .default_contents = "images",
                .formats = "raw",
                .traits = &zfs_traits,
        },
        {
                .name = "zfspool",
                .summary = "Volumes and datasets of a ZFS pool of this node",
                .naming = STORAGED_NAMING_ZFS,
                .sharing = STORAGED_SHARED_NO,
                .required_fixed = "pool",
                .optional = "blocksize bwlimit content disable mountpoint nodes sparse",
                .contents = "images rootdir",
                .default_contents = "images rootdir",
                .formats = "raw subvol",
                .traits = &zfs_traits,
        },
        { .name = NULL },
};

const PveReleaseProperties pve_release_properties[] = {
        { "glusterfs", "server2 transport volume" },        /* until Proxmox VE 8 */
        { "lvm", "on-volume-remove" },                      /* since libpve-storage-perl 9.1.12 */
        { "nvmeof", "fast-io-fail-tmo portals subsysnqn" }, /* since Proxmox VE 9.3 */
        { NULL },
};

static const char *const format_values[] = { "raw", "qcow2", "subvol", "vmdk", NULL };
static const char *const preallocation_values[] = { "off", "metadata", "falloc", "full", NULL };
static const char *const smbversion_values[] = { "default", "2.0", "2.1", "3", "3.0", "3.11", NULL };
static const char *const stepsize_values[] = { "1", "2", "4", "8", "16", "32", NULL };

#define P(n, t, ...) { .name = (n), .type = STORAGED_PROPERTY_##t, __VA_ARGS__ }

const struct storaged_property pve_properties[] = {
        P("authsupported", STRING, .description = "Authentication methods of the Ceph cluster. Kept for old files."),
        P("base", STRING, .format = "volume-id",
          .description = "The LUN that holds the volume group, as STORAGE:WWID of an iSCSI or multipath storage. "
                         "The volume group must already exist on that LUN."),
        P("blocksize", STRING, .format = "storage-zfs-blocksize", .description = "Block size of new ZFS volumes."),
        P("bwlimit", STRING, .format = "bwlimit",
          .description = "Bandwidth limits in KiB/s: clone, default, migration, move, restore."),
        P("comstar_hg", STRING, .description = "Host group of the COMSTAR views."),
        P("comstar_tg", STRING, .description = "Target group of the COMSTAR views."),
        P("content", STRING, .format = "storage-content-list",
          .description = "What may be stored here. `none`: only for other storages that are based on it."),
        P("content-dirs", STRING, .format = "dir-override-list",
          .description = "Other directories for contents, relative to the path: iso=my/isos,backup=dumps."),
        P("create-base-path", BOOLEAN, .dflt = "yes", .description = "Create the base directory if it does not exist."),
        P("create-subdirs", BOOLEAN, .dflt = "yes",
          .description = "Create the directories of the contents below the base directory."),
        P("data-pool", STRING,
          .description = "Pool for the data of the images (erasure coded pools); `pool` keeps their metadata."),
        P("datastore", STRING, .description = "Name of the datastore on the backup server."),
        P("disable", BOOLEAN, .description = "Do not use the storage, but keep its definition."),
        P("domain", STRING, .max_length = 256, .description = "Domain of the SMB user."),
        P("encryption-key", STRING,
          .description =
                  "Key that encrypts backups before they leave the node; `autogen` creates one without a passphrase."),
        P("export", STRING, .format = "storage-path", .description = "Path that the NFS server exports."),
        P("fingerprint", STRING, .format = "fingerprint-sha256",
          .description =
                  "SHA-256 fingerprint of the server's certificate: 32 pairs of hex digits, separated by colons."),
        P("format", ENUM, .values = format_values, .description = "Format of new images if none is given."),
        P("fs-name", STRING, .format = "configid", .description = "Name of the Ceph file system."),
        P("fuse", BOOLEAN, .description = "Mount with FUSE instead of the kernel's client."),
        P("is_mountpoint", STRING, .dflt = "no", .format = "is-mountpoint",
          .description = "Use the directory only while a file system is mounted there. `yes` means the path itself; "
                         "another path names the mount point."),
        P("iscsiprovider", STRING,
          .description = "Kind of iSCSI target on the ZFS server: comstar, istgt, iet or LIO."),
        P("keyring", STRING, .description = "Key of the Ceph client for an external cluster."),
        P("krbd", BOOLEAN, .dflt = "0", .description = "Always map images as kernel block devices."),
        P("lio_tpg", STRING, .description = "Target portal group on a Linux LIO target."),
        P("managed-multipath", BOOLEAN, .dflt = "0",
          .description = "Let every node create multipath maps for all LUNs of the target."),
        P("master-pubkey", STRING,
          .description =
                  "Public RSA key (PEM); the encryption key is stored with each backup, encrypted for this key."),
        P("max-protected-backups", INTEGER, .min = -1, .max = INT64_MAX,
          .dflt = "Unlimited for users with Datastore.Allocate privilege, 5 for other users",
          .description = "How many protected backups each guest may have here; -1: no limit."),
        P("mkdir", BOOLEAN, .dflt = "yes",
          .description = "Create missing directories. Deprecated: use create-base-path and create-subdirs."),
        P("monhost", STRING, .format = "storage-portal-dns-list",
          .description = "Addresses of the Ceph monitors; only for an external cluster."),
        P("mountpoint", STRING, .format = "storage-path", .description = "Where the ZFS dataset is mounted."),
        P("namespace", STRING, .description = "Namespace in the pool or datastore."),
        P("nocow", BOOLEAN, .dflt = "0",
          .description =
                  "Disable copy-on-write for image files; this also disables checksums and compression for them."),
        P("nodes", STRING, .format = "node-list", .description = "Nodes that use the storage; all if not set."),
        P("nowritecache", BOOLEAN, .description = "Disable the write cache of the target."),
        P("options", STRING, .format = "storage-options",
          .description = "Mount options, separated by commas, as for mount(8)."),
        P("password", STRING, .max_length = 256, .description = "Password of the user on the server."),
        P("path", STRING, .format = "storage-path",
          .description = "Directory on the node; nfs, cifs and cephfs fill in /mnt/pve/ID."),
        P("pool", STRING, .description = "Name of the pool."),
        P("port", INTEGER, .min = 1, .max = 65535, .description = "Port of the server, if it is not the default."),
        P("portal", STRING, .format = "storage-portal-dns",
          .description = "Address of the iSCSI portal, with a port if it is not 3260."),
        P("preallocation", ENUM, .dflt = "metadata", .values = preallocation_values,
          .description =
                  "How much space new raw and qcow2 images allocate at once. For raw images, `metadata` means off."),
        P("prune-backups", STRING, .format = "prune-backups",
          .description = "Which backups to keep: keep-last, keep-hourly, keep-daily, keep-weekly, keep-monthly and "
                         "keep-yearly, each with a number, or keep-all=1."),
        P("saferemove", BOOLEAN, .description = "Overwrite volumes with zeroes when they are removed."),
        P("saferemove-stepsize", INTEGER, .dflt = "32", .values = stepsize_values,
          .description = "How many MiB are zeroed at a time."),
        P("saferemove_throughput", STRING, .description = "Bandwidth limit for overwriting, as for cstream -t."),
        P("server", STRING, .format = "storage-server", .description = "Address or DNS name of the server."),
        P("share", STRING, .description = "Name of the share on the server."),
        P("shared", BOOLEAN,
          .description = "All nodes see the same data here. This is only a declaration; it does not share anything."),
        P("skip-cert-verification", BOOLEAN, .dflt = "false",
          .description = "Do not verify the server's certificate. Only for trusted networks."),
        P("smbversion", ENUM, .dflt = "default", .values = smbversion_values,
          .description = "Version of the SMB protocol; `default` uses the highest version that both sides support."),
        P("snapshot-as-volume-chain", BOOLEAN, .dflt = "0",
          .description = "Store snapshots as a chain of volumes, each backed by the previous one."),
        P("sparse", BOOLEAN, .description = "Create ZFS volumes without a reservation."),
        P("storage", STRING, .format = "storage-id", .description = "Name of the storage."),
        P("subdir", STRING, .format = "storage-path",
          .description = "Directory below the root of the share or file system to mount."),
        P("tagged_only", BOOLEAN, .description = "List only logical volumes with a tag pve-vm-VMID."),
        P("target", STRING, .description = "Name of the iSCSI target."),
        P("thinpool", STRING, .format = "storage-vgname", .description = "Name of the LVM thin pool."),
        P("type", STRING, .description = "Type of the storage."),
        P("username", STRING, .description = "Name of the user on the server."),
        P("vgname", STRING, .format = "storage-vgname", .description = "Name of the LVM volume group."),
        P("zfs-base-path", STRING, .format = "storage-path",
          .description = "Directory of the ZFS volumes' device nodes on the server, if it is not the default."),
        { .name = NULL },
};
