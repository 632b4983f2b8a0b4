/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The commands of Proxmox VE, with its names and order of arguments. */
#include "cli/run.h"
#include "cli/show.h"
#include "cli/verbs.h"

static const Param storage_params[] = { P_STORAGE, P_END };

static const Param status_params[] = {
        { .name = "content",
          .type = PARAM_LIST,
          .complete = "images rootdir iso vztmpl backup snippets import vm-vol vm-state ct-vol",
          .text = "Only storages that can hold this content." },
        { .name = "enabled", .type = PARAM_BOOLEAN, .text = "Only enabled storages." },
        { .name = "format", .type = PARAM_BOOLEAN, .text = "Include the image formats (json and yaml only)." },
        { .name = "storage", .complete = "storage", .text = "Only this storage." },
        { .name = "target", .complete = "node", .text = "Only shared storages that are also available on that node." },
        P_HUMAN,
        P_NODE_END,
};

static const Param list_params[] = {
        P_STORAGE,
        { .name = "content",
          .complete = "images rootdir iso vztmpl backup snippets import vm-vol vm-state ct-vol",
          .text = "Only this content." },
        { .name = "vmid", .type = PARAM_INTEGER, .text = "Only volumes of this guest." },
        P_HUMAN,
        P_NODE_END,
};

static const Param alloc_params[] = {
        P_STORAGE,
        { .name = "vmid", .type = PARAM_INTEGER, .flags = POS, .text = "Guest that owns the volume." },
        { .name = "filename", .flags = POS, .text = "Name of the volume; '' picks the next free one." },
        { .name = "size",
          .type = PARAM_KIB,
          .flags = POS,
          .text = "Size, such as 512M, 1.5G or 1T. A number without a unit is KiB." },
        { .name = "format",
          .hint = "qcow2 | raw | subvol | vmdk",
          .complete = "qcow2 raw subvol vmdk",
          .text = "Image format, if the name has no extension." },
        P_NODE_END,
};

static const Param free_params[] = {
        P_VOLUME,
        { .name = "delay",
          .type = PARAM_INTEGER,
          .hint = "1 .. 30",
          .text = "Seconds to wait for completion before returning a task id." },
        { .name = "storage",
          .flags = PARAM_LOCAL,
          .complete = "storage",
          .text = "Storage, if the volume is given without it." },
        P_NODE_END,
};

#define PASSWORD_TEXT "Password; asked for on the terminal if left empty."

#define FLAG(name_) { .name = (name_), .type = PARAM_BOOLEAN, .flags = PARAM_PROPERTY }
#define PASSWORD(name_) { .name = (name_), .type = PARAM_SECRET, .flags = PARAM_PROPERTY, .text = PASSWORD_TEXT }

/* The properties that pvesm has to know: it reads files, asks for secrets, joins lists and lets flags stand alone. */
#define P_PROPERTIES                                                                                               \
        PASSWORD("password"), PASSWORD("mutual-password"), PASSWORD("discovery-password"),                         \
                PASSWORD("discovery-mutual-password"), PASSWORD("dhchap-secret"), PASSWORD("dhchap-ctrl-secret"),  \
                { .name = "encryption-key",                                                                        \
                  .type = PARAM_FILE,                                                                              \
                  .flags = PARAM_AUTOGEN | PARAM_PROPERTY,                                                         \
                  .hint = "file | autogen",                                                                        \
                  .complete = "file",                                                                              \
                  .text = "File with the encryption key; `autogen` creates a new key." },                          \
                { .name = "keyring",                                                                               \
                  .type = PARAM_FILE,                                                                              \
                  .flags = PARAM_PROPERTY,                                                                         \
                  .complete = "file",                                                                              \
                  .text = "File with the Ceph keyring." },                                                         \
                { .name = "master-pubkey",                                                                         \
                  .type = PARAM_FILE,                                                                              \
                  .flags = PARAM_PROPERTY,                                                                         \
                  .complete = "file",                                                                              \
                  .text = "File with the RSA master public key." },                                                \
                { .name = "content",                                                                               \
                  .type = PARAM_LIST,                                                                              \
                  .flags = PARAM_PROPERTY,                                                                         \
                  .complete = "images rootdir iso vztmpl backup snippets import vm-vol vm-state ct-vol none",      \
                  .text = "What the storage can hold." },                                                          \
                { .name = "nodes",                                                                                 \
                  .type = PARAM_LIST,                                                                              \
                  .flags = PARAM_PROPERTY,                                                                         \
                  .complete = "node",                                                                              \
                  .text = "Nodes that use the storage." },                                                         \
                { .name = "disable",                                                                               \
                  .type = PARAM_BOOLEAN,                                                                           \
                  .flags = PARAM_PROPERTY,                                                                         \
                  .text = "Keep the definition, but do not use the storage." },                                    \
                { .name = "shared",                                                                                \
                  .type = PARAM_BOOLEAN,                                                                           \
                  .flags = PARAM_PROPERTY,                                                                         \
                  .text = "All nodes see the same volumes." },                                                     \
                FLAG("create-base-path"), FLAG("create-subdirs"), FLAG("fuse"), FLAG("krbd"),                      \
                FLAG("managed-multipath"), FLAG("mkdir"), FLAG("nocow"), FLAG("nowritecache"), FLAG("saferemove"), \
                FLAG("skip-cert-verification"), FLAG("snapshot-as-volume-chain"), FLAG("sparse"), FLAG("tagged_only")

#define P_FORCE                  \
        { .name = "force",       \
          .type = PARAM_BOOLEAN, \
          .text = "Skip the check that all nodes reach the same shared storage." }

static const Param add_params[] = {
        { .name = "type", .flags = POS, .complete = "type", .text = "Storage type: dir, nfs, lvm, rbd, ..." },
        P_STORAGE,
        P_FORCE,
        { .name = "dry-run",
          .type = PARAM_BOOLEAN,
          .text = "Only try it on each node; exit with 1 if it does not work." },
        P_PROPERTIES,
        P_END,
};

static const Param remove_params[] = {
        P_STORAGE,
        { .name = "digest", .text = "Refuse if storage.cfg no longer has this digest." },
        P_END,
};

static const Param set_params[] = {
        P_STORAGE,
        { .name = "delete", .type = PARAM_LIST, .text = "Properties to reset to their default." },
        { .name = "digest", .text = "Refuse if storage.cfg no longer has this digest." },
        P_FORCE,
        P_PROPERTIES,
        P_END,
};

static const Param server_params[] = {
        { .name = "server", .flags = POS, .text = "Name or address of the server." },
        P_NODE_END,
};

static const Param cifs_params[] = {
        { .name = "server", .flags = POS, .text = "Name or address of the server." },
        { .name = "domain", .text = "Domain or workgroup." },
        { .name = "password", .type = PARAM_SECRET, .text = PASSWORD_TEXT },
        { .name = "username", .text = "User name." },
        P_NODE_END,
};

static const Param portal_params[] = {
        { .name = "portal", .flags = POS, .text = "HOST or HOST:PORT." },
        { .name = "username", .text = "CHAP name for discovery." },
        { .name = "password", .type = PARAM_SECRET, .text = PASSWORD_TEXT },
        { .name = "mutual-username", .text = "The target's CHAP name." },
        { .name = "mutual-password", .type = PARAM_SECRET, .text = PASSWORD_TEXT },
        P_NODE_END,
};

static const Param nvme_params[] = {
        { .name = "portal", .flags = POS, .text = "HOST or HOST:PORT." },
        P_NODE_END,
};

static const Param vg_params[] = {
        { .name = "vg", .flags = POS, .text = "Name of the volume group." },
        P_NODE_END,
};

static const Param pbs_params[] = {
        { .name = "server", .flags = POS, .text = "Name or address of the server." },
        { .name = "username", .flags = POS, .text = "User or token." },
        { .name = "password", .type = PARAM_SECRET, .flags = PARAM_REQUIRED, .text = PASSWORD_TEXT },
        { .name = "fingerprint", .text = "SHA-256 fingerprint of the certificate." },
        { .name = "port", .type = PARAM_INTEGER, .text = "Port; default 8007." },
        P_NODE_END,
};

#define FORMATS "raw+size tar+size qcow2+size vmdk+size zfs btrfs rbd+size"

#define FORMAT_TEXT "Format of the stream: btrfs, qcow2+size, raw+size, rbd+size, tar+size, vmdk+size or zfs."

static const Param export_params[] = {
        P_VOLUME,
        { .name = "format", .flags = POS, .complete = FORMATS, .text = FORMAT_TEXT },
        { .name = "filename",
          .flags = POS | PARAM_LOCAL,
          .complete = "file",
          .text = "File to write, or - for standard output." },
        { .name = "base", .text = "Snapshot at which an incremental stream starts." },
        { .name = "snapshot", .text = "Snapshot to export instead of the current state." },
        { .name = "snapshot-list", .type = PARAM_LIST, .text = "Snapshots to include." },
        { .name = "with-snapshots", .type = PARAM_BOOLEAN, .text = "Include all snapshots." },
        P_BWLIMIT,
        P_NODE_END,
};

static const Param import_params[] = {
        P_VOLUME,
        { .name = "format", .flags = POS, .complete = FORMATS, .text = FORMAT_TEXT },
        { .name = "filename",
          .flags = POS | PARAM_LOCAL,
          .complete = "file",
          .text = "File to read, - for standard input, tcp://IP-or-NETWORK (listens, prints address and port, waits 30 "
                  "s) "
                  "or unix://PATH (listens, prints `ready`, waits 30 s)." },
        { .name = "allow-rename", .type = PARAM_BOOLEAN, .text = "Use another name if the volume exists." },
        { .name = "base", .text = "Snapshot at which the incremental stream starts." },
        { .name = "delete-snapshot", .text = "Snapshot to remove after the import." },
        { .name = "snapshot", .text = "Snapshot that the stream contains." },
        { .name = "with-snapshots", .type = PARAM_BOOLEAN, .text = "The stream contains snapshots." },
        P_BWLIMIT,
        P_NODE_END,
};

#define KEEP(what, about)        \
        { .name = "keep-" what,  \
          .type = PARAM_INTEGER, \
          .flags = PARAM_KEEP,   \
          .text = "Keep the latest backup of each of the last N " about }

static const Param prune_params[] = {
        P_STORAGE,
        { .name = "dry-run", .type = PARAM_BOOLEAN, .flags = PARAM_LOCAL, .text = "Only show what would be removed." },
        { .name = "keep-all",
          .type = PARAM_BOOLEAN,
          .flags = PARAM_KEEP,
          .text = "Keep all backups. Excludes the other rules." },
        { .name = "keep-last", .type = PARAM_INTEGER, .flags = PARAM_KEEP, .text = "Keep the latest N backups." },
        KEEP("hourly", "hours."),
        KEEP("daily", "days."),
        KEEP("weekly", "weeks."),
        KEEP("monthly", "months."),
        KEEP("yearly", "years."),
        { .name = "type", .hint = "lxc | qemu", .complete = "qemu lxc", .text = "Only backups of this type of guest." },
        { .name = "vmid", .type = PARAM_INTEGER, .text = "Only backups of this guest." },
        P_NODE_END,
};

static const Param help_params[] = {
        { .name = "command",
          .type = PARAM_LIST,
          .flags = POS | PARAM_OPTIONAL,
          .complete = "command",
          .text = "Command or group. After `add` also a storage type." },
        { .name = "verbose",
          .type = PARAM_BOOLEAN,
          .text = "All commands, all types or the API call behind a command." },
        P_END,
};

static const Param path_params[] = {
        P_VOLUME,
        { .name = "snapshot", .text = "Path of this snapshot." },
        P_NODE_END,
};

#define SCAN(kind_, params_, text_)    \
        { .name = "scan " kind_,       \
          .text = text_,               \
          .params = params_,           \
          .flags = VERB_PVE,           \
          .method = "GET",             \
          .path = NODE "/scan/" kind_, \
          .show = show_scan,           \
          .empty = "Nothing was found." }

const Verb pve_verbs[] = {
        { .name = "add",
          .text = "Define a storage. Properties of its type are given as --NAME VALUE.",
          .params = add_params,
          .flags = VERB_PVE | VERB_OPEN,
          .method = "POST",
          .path = "/storage",
          .run = run_add },
        { .name = "remove",
          .text = "Remove the definition of a storage. Its data is kept.",
          .params = remove_params,
          .flags = VERB_PVE,
          .method = "DELETE",
          .path = "/storage/{storage}",
          .run = run_withdraw },
        { .name = "set",
          .text = "Change properties of a storage. Without any, storage.cfg is rewritten.",
          .params = set_params,
          .flags = VERB_PVE | VERB_OPEN,
          .method = "PUT",
          .path = "/storage/{storage}",
          .run = run_withdraw },
        { .name = "scan cifs",
          .text = "List shares of an SMB server.",
          .params = cifs_params,
          .flags = VERB_PVE,
          .method = "GET",
          .path = NODE "/scan/cifs",
          .run = run_add,
          .show = show_scan,
          .empty = "Nothing was found." },
        { .name = "scan glusterfs",
          .text = "List volumes of a GlusterFS server.",
          .params = server_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = NODE "/scan/glusterfs",
          .show = show_scan,
          .empty = "Nothing was found." },
        { .name = "scan nvme",
          .text = "List NVMe subsystems of a portal.",
          .params = nvme_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = NODE "/scan/nvme",
          .show = show_scan },
        { .name = "scan nvmeof",
          .text = "List NVMe subsystems of a portal, for the type nvmeof.",
          .params = nvme_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = NODE "/scan/nvmeof",
          .show = show_scan },
        { .name = "scan san-luns",
          .text = "List the SAN LUNs of this node, as Proxmox VE does.",
          .params = node_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = NODE "/san/luns",
          .show = show_san_luns,
          .empty = "No LUNs were found." },
        { .name = "scan iscsi",
          .text = "List targets of an iSCSI portal.",
          .params = portal_params,
          .flags = VERB_PVE,
          .method = "GET",
          .path = NODE "/scan/iscsi",
          .run = run_add,
          .show = show_scan },
        SCAN("lvm", node_params, "List volume groups of this node."),
        SCAN("lvmthin", vg_params, "List thin pools of a volume group."),
        SCAN("nfs", server_params, "List exports of an NFS server."),
        { .name = "scan pbs",
          .text = "List datastores of a Proxmox Backup Server.",
          .params = pbs_params,
          .flags = VERB_PVE,
          .method = "GET",
          .path = NODE "/scan/pbs",
          .show = show_object,
          .run = run_add },
        SCAN("zfs", node_params, "List ZFS pools and datasets of this node."),
        { .name = "status",
          .text = "Show state and space of the storages.",
          .params = status_params,
          .flags = VERB_PVE,
          .method = "GET",
          .path = NODE "/storage",
          .show = show_status,
          .empty = "No storage matches." },
        { .name = "show",
          .text = "Show the definition of a storage.",
          .params = storage_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/storage/{storage}",
          .show = show_object },
        { .name = "list",
          .text = "List volumes of a storage.",
          .params = list_params,
          .flags = VERB_PVE | VERB_DATA,
          .method = "GET",
          .path = STORAGE "/content",
          .run = run_list,
          .empty = "No volumes were found." },
        { .name = "alloc",
          .text = "Create a volume.",
          .params = alloc_params,
          .flags = VERB_PVE,
          .method = "POST",
          .path = STORAGE "/content",
          .show = show_created,
          .run = run_alloc },
        { .name = "free",
          .text = "Remove a volume. Fails if it does not exist, is protected or is in use.",
          .params = free_params,
          .flags = VERB_PVE | VERB_ON_HOLDER,
          .method = "DELETE",
          .path = STORAGE "/content/{volume}",
          .run = run_free },
        { .name = "path",
          .text = "Print the path of a volume. The volume need not exist.",
          .params = path_params,
          .flags = VERB_PVE,
          .method = "GET",
          .path = STORAGE "/path",
          .show = show_path },
        { .name = "extractconfig",
          .text = "Not supported: read a guest's configuration. Use Proxmox VE's own pvesm to get it out of a backup.",
          .params = volume_params,
          .flags = VERB_PVE,
          .run = run_extractconfig },
        { .name = "export",
          .text = "Write a volume to a stream.",
          .params = export_params,
          .flags = VERB_PVE,
          .method = "POST",
          .path = STORAGE "/export",
          .run = run_export },
        { .name = "import",
          .text = "Create a volume from a stream.",
          .params = import_params,
          .flags = VERB_PVE,
          .method = "POST",
          .path = STORAGE "/import",
          .run = run_import },
        { .name = "prune-backups",
          .text = "Remove old backups. Without a keep- option, the rules of the storage apply.",
          .params = prune_params,
          .flags = VERB_PVE,
          .method = "GET",
          .path = STORAGE "/prunebackups",
          .show = show_backups,
          .run = run_prune },
        { .name = "apiinfo",
          .text = "Show the version of the storage API.",
          .params = no_params,
          .flags = VERB_PVE,
          .method = "GET",
          .path = "/version",
          .show = show_apiinfo },
        { .name = "version",
          .text = "Show the version of the running storaged.",
          .params = no_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/version",
          .show = show_version },
        { .name = "help",
          .text = "Explain commands.",
          .params = help_params,
          .flags = VERB_PVE | VERB_OFFLINE,
          .run = run_help },

        { 0 },
};
