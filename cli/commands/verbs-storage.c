/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The commands of Proxmox VE, with its names and order of arguments. */
#include "cli/commands/run-setup.h"
#include "cli/run.h"
#include "cli/show.h"
#include "cli/verbs.h"

#define PASSWORD_TEXT "Password; asked for on the terminal if left empty."

#define FLAG(name_) { .name = (name_), .type = PARAM_BOOLEAN, .flags = PARAM_PROPERTY }
#define PASSWORD(name_) { .name = (name_), .type = PARAM_SECRET, .flags = PARAM_PROPERTY, .text = PASSWORD_TEXT }

/* clang-format off */
/* The properties that pvesm has to know: it reads files, asks for secrets and lets flags stand alone. */
#define P_PROPERTIES \
        PASSWORD("password"), PASSWORD("mutual-password"), PASSWORD("discovery-password"), \
        PASSWORD("discovery-mutual-password"), PASSWORD("dhchap-secret"), PASSWORD("dhchap-ctrl-secret"), \
        { "encryption-key", PARAM_FILE, PARAM_AUTOGEN | PARAM_PROPERTY, .hint = "file | autogen", \
          .text = "File with the encryption key; `autogen` creates a new key." }, \
        { "keyring", PARAM_FILE, PARAM_PROPERTY, .text = "File with the Ceph keyring." }, \
        { "master-pubkey", PARAM_FILE, PARAM_PROPERTY, .text = "File with the RSA master public key." }, \
        { "content", .flags = PARAM_PROPERTY }, \
        { "nodes", .flags = PARAM_PROPERTY }, \
        { "disable", PARAM_BOOLEAN, PARAM_PROPERTY, .text = "Keep the definition, but do not use the storage." }, \
        { "shared", PARAM_BOOLEAN, PARAM_PROPERTY, .text = "All nodes see the same volumes." }, \
        FLAG("create-base-path"), FLAG("create-subdirs"), FLAG("fuse"), FLAG("krbd"), \
        FLAG("managed-multipath"), FLAG("mkdir"), FLAG("nocow"), FLAG("nowritecache"), FLAG("saferemove"), \
        FLAG("skip-cert-verification"), FLAG("snapshot-as-volume-chain"), FLAG("sparse"), FLAG("tagged_only")
/* clang-format on */

#define KEEP(what, about)        \
        { .name = "keep-" what,  \
          .type = PARAM_INTEGER, \
          .flags = PARAM_KEEP,   \
          .text = "Keep the latest backup of each of the last N " about }

#define P_PASSWORD { .name = "password", .type = PARAM_SECRET, .text = PASSWORD_TEXT }

static const Param add_params[] = {
        { .name = "dry-run", .text = "Only try it on each node; exit with 1 if it does not work." },
        { .name = "lun",
          .hint = "wwid",
          .text = "For lvm: scan for this empty LUN, test its array, and create the volume group on it. Repeat the "
                  "command after a failure. The options of `vg add` apply, too." },
        { .name = "test-array",
          .type = PARAM_BOOLEAN,
          .text = "With --lun: test the array, unless it has passed a test. Default: 1." },
        P_REPORT,
        P_PROPERTIES,
        P_END,
};

static const Param set_params[] = { P_PROPERTIES, P_END };

static const Param scan_cifs_params[] = {
        { .name = "server", .text = "Name or address of the server." },
        { .name = "domain", .text = "Domain or workgroup." },
        P_PASSWORD,
        { .name = "username", .text = "User name." },
        P_END,
};

static const Param server_params[] = {
        { .name = "server", .text = "Name or address of the server." },
        P_END,
};

static const Param portal_params[] = { { .name = "portal", .text = "HOST or HOST:PORT." }, P_END };

static const Param scan_iscsi_params[] = {
        { .name = "portal", .text = "HOST or HOST:PORT." },
        { .name = "username", .text = "CHAP name for discovery." },
        P_PASSWORD,
        { .name = "mutual-username", .text = "The target's CHAP name." },
        { .name = "mutual-password", .type = PARAM_SECRET, .text = PASSWORD_TEXT },
        P_END,
};

static const Param scan_lvmthin_params[] = {
        { .name = "vg", .text = "Name of the volume group." },
        P_END,
};

static const Param scan_pbs_params[] = {
        { .name = "server", .text = "Name or address of the server." },
        { .name = "username", .text = "User or token." },
        { .name = "password", .type = PARAM_SECRET, .flags = PARAM_REQUIRED, .text = PASSWORD_TEXT },
        { .name = "fingerprint", .text = "SHA-256 fingerprint of the certificate." },
        { .name = "port", .type = PARAM_INTEGER, .text = "Port; default 8007." },
        P_END,
};

static const Param status_params[] = {
        { .name = "format", .text = "Include the image formats (json and yaml only)." },
        P_HUMAN,
        P_END,
};

static const Param list_params[] = {
        { .name = "content", .type = PARAM_STRING },
        P_HUMAN,
        P_END,
};

static const Param alloc_params[] = {
        { .name = "filename", .text = "Name of the volume; '' picks the next free one." },
        P_END,
};

static const Param free_params[] = {
        { .name = "storage",
          .flags = PARAM_OPTIONAL | PARAM_LOCAL,
          .text = "Storage, if the volume is given without it." },
        P_END,
};

static const Param path_params[] = {
        { .name = "snapshot", .text = "Path of this snapshot." },
        P_END,
};

static const Param extractconfig_params[] = {
        { .name = "volume", .complete = "volume", .text = "Volume id: STORAGE:NAME." },
        { .name = "node",
          .flags = PARAM_LOCAL,
          .complete = "node",
          .text = "Run on this node instead of the local one." },
        P_END,
};

static const Param export_params[] = {
        { .name = "filename",
          .flags = PARAM_LOCAL,
          .complete = "file",
          .text = "File to write, or - for standard output." },
        { .name = "snapshot", .text = "Snapshot to export instead of the current state." },
        { .name = "snapshot-list", .type = PARAM_LIST, .text = "Snapshots to include." },
        P_BWLIMIT,
        P_END,
};

static const Param import_params[] = {
        { .name = "filename",
          .flags = PARAM_LOCAL,
          .complete = "file",
          .text = "File to read, - for standard input, tcp://IP-or-NETWORK (listens, prints address and port, waits 30 "
                  "s) or unix://PATH (listens, prints `ready`, waits 30 s)." },
        { .name = "snapshot", .text = "Snapshot that the stream contains." },
        P_BWLIMIT,
        P_END,
};

static const Param prune_backups_params[] = {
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
        P_END,
};

static const Param help_params[] = {
        { .name = "command",
          .type = PARAM_LIST,
          .complete = "command",
          .text = "Command or group. After `add` also a storage type." },
        { .name = "verbose",
          .type = PARAM_BOOLEAN,
          .text = "All commands, all types or the API call behind a command." },
        P_END,
};

#define SCAN(kind_, text_, ...)          \
        { .name = "scan " kind_,         \
          .text = text_,                 \
          .flags = VERB_PVE,             \
          .method = "GET",               \
          .path = NODE "/scan/" kind_,   \
          .show = show_scan,             \
          .empty = "Nothing was found.", \
          __VA_ARGS__ }

static const Verb pve_verbs[] = {
        { .name = "add",
          .text = "Define a storage. Properties of its type are given as --NAME VALUE.",
          .arguments = "type storage",
          .params = add_params,
          .flags = VERB_PVE | VERB_OPEN,
          .method = "POST",
          .path = "/storage",
          .run = run_add_storage,
          .subject = SUBJECT_STORAGES },
        { .name = "remove",
          .text = "Remove the definition of a storage. Its data is kept.",
          .arguments = "storage",
          .omits = "dry-run",
          .flags = VERB_PVE,
          .method = "DELETE",
          .path = "/storage/{storage}",
          .run = run_withdraw,
          .subject = SUBJECT_STORAGES },
        { .name = "set",
          .text = "Change properties of a storage. Without any, storage.cfg is rewritten.",
          .arguments = "storage",
          .omits = "type, revision",
          .params = set_params,
          .flags = VERB_PVE | VERB_OPEN,
          .method = "PUT",
          .path = "/storage/{storage}",
          .run = run_withdraw,
          .subject = SUBJECT_STORAGES },
        { .name = "scan cifs",
          .text = "List shares of an SMB server.",
          .arguments = "server",
          .params = scan_cifs_params,
          .flags = VERB_PVE,
          .method = "GET",
          .path = NODE "/scan/cifs",
          .run = run_add,
          .show = show_scan,
          .empty = "Nothing was found.",
          .group_text = "Find storage to add: exports, shares, targets, volume groups, LUNs" },
        { .name = "scan glusterfs",
          .text = "List volumes of a GlusterFS server.",
          .arguments = "server",
          .params = server_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = NODE "/scan/glusterfs",
          .show = show_scan,
          .empty = "Nothing was found." },
        { .name = "scan nvme",
          .text = "List NVMe subsystems of a portal.",
          .arguments = "portal",
          .params = portal_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = NODE "/scan/nvme",
          .show = show_scan },
        { .name = "scan nvmeof",
          .text = "List NVMe subsystems of a portal, for the type nvmeof.",
          .arguments = "portal",
          .params = portal_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = NODE "/scan/nvmeof",
          .show = show_scan },
        { .name = "scan san-luns",
          .text = "List the SAN LUNs of this node, as Proxmox VE does.",
          .flags = VERB_EXACT,
          .method = "GET",
          .path = NODE "/san/luns",
          .show = show_san_luns,
          .empty = "No LUNs were found." },
        { .name = "scan iscsi",
          .text = "List targets of an iSCSI portal.",
          .arguments = "portal",
          .params = scan_iscsi_params,
          .flags = VERB_PVE,
          .method = "GET",
          .path = NODE "/scan/iscsi",
          .run = run_add,
          .show = show_scan },
        SCAN("lvm", "List volume groups of this node."),
        SCAN("lvmthin", "List thin pools of a volume group.", .arguments = "vg", .params = scan_lvmthin_params),
        SCAN("nfs", "List exports of an NFS server.", .arguments = "server", .params = server_params),
        { .name = "scan pbs",
          .text = "List datastores of a Proxmox Backup Server.",
          .arguments = "server username",
          .params = scan_pbs_params,
          .flags = VERB_PVE,
          .method = "GET",
          .path = NODE "/scan/pbs",
          .show = show_object,
          .run = run_add },
        SCAN("zfs", "List ZFS pools and datasets of this node."),
        { .name = "status",
          .text = "Show state and space of the storages.",
          .params = status_params,
          .flags = VERB_PVE,
          .method = "GET",
          .path = NODE "/storage",
          .show = show_status,
          .empty = "No storage matches.",
          .subject = SUBJECT_STORAGES },
        { .name = "show",
          .text = "Show the definition of a storage.",
          .arguments = "storage",
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/storage/{storage}",
          .show = show_object,
          .subject = SUBJECT_STORAGES },
        { .name = "list",
          .text = "List volumes of a storage.",
          .arguments = "storage",
          .omits = "details, start, limit",
          .params = list_params,
          .flags = VERB_PVE | VERB_DATA,
          .method = "GET",
          .path = STORAGE "/content",
          .run = run_list,
          .empty = "No volumes were found.",
          .subject = SUBJECT_VOLUMES },
        { .name = "alloc",
          .text = "Create a volume.",
          .arguments = "storage vmid filename size",
          .omits = "bytes, delay",
          .params = alloc_params,
          .flags = VERB_PVE,
          .method = "POST",
          .path = STORAGE "/content",
          .show = show_created,
          .run = run_alloc,
          .subject = SUBJECT_VOLUMES },
        { .name = "free",
          .text = "Remove a volume. Fails if it does not exist, is protected, is in use, or is a guest's disk.",
          .arguments = "volume",
          .omits = "if-unused, reclaim",
          .params = free_params,
          .flags = VERB_PVE | VERB_ON_HOLDER,
          .method = "DELETE",
          .path = STORAGE "/content/{volume}",
          .run = run_free,
          .subject = SUBJECT_VOLUMES },
        { .name = "path",
          .text = "Print the path of a volume. The volume need not exist.",
          .arguments = "volume",
          .params = path_params,
          .flags = VERB_PVE,
          .method = "GET",
          .path = STORAGE "/path",
          .show = show_path,
          .subject = SUBJECT_VOLUMES },
        { .name = "extractconfig",
          .text = "Not supported: read a guest's configuration. Use Proxmox VE's own pvesm to get it out of a backup.",
          .arguments = "volume",
          .params = extractconfig_params,
          .flags = VERB_PVE,
          .run = run_extractconfig,
          .subject = SUBJECT_BACKUPS },
        { .name = "export",
          .text = "Write a volume to a stream.",
          .arguments = "volume format filename",
          .omits = "to",
          .params = export_params,
          .flags = VERB_PVE,
          .method = "POST",
          .path = STORAGE "/export",
          .run = run_export,
          .subject = SUBJECT_MOVING },
        { .name = "import",
          .text = "Create a volume from a stream.",
          .arguments = "volume format filename",
          .omits = "from",
          .params = import_params,
          .flags = VERB_PVE,
          .method = "POST",
          .path = STORAGE "/import",
          .run = run_import,
          .subject = SUBJECT_MOVING },
        { .name = "prune-backups",
          .text = "Remove old backups. Without a keep- option, the rules of the storage apply.",
          .arguments = "storage",
          .omits = "prune-backups",
          .params = prune_backups_params,
          .flags = VERB_PVE,
          .method = "GET",
          .path = STORAGE "/prunebackups",
          .show = show_backups,
          .run = run_prune,
          .subject = SUBJECT_BACKUPS },
        { .name = "apiinfo",
          .text = "Show the version of the storage API.",
          .flags = VERB_PVE,
          .method = "GET",
          .path = "/version",
          .show = show_apiinfo,
          .subject = SUBJECT_GENERAL },
        { .name = "version",
          .text = "Show the version of the running storaged.",
          .flags = VERB_EXACT,
          .method = "GET",
          .path = "/version",
          .show = show_version,
          .subject = SUBJECT_GENERAL },
        { .name = "help",
          .text = "Explain commands.",
          .arguments = "[command]",
          .params = help_params,
          .flags = VERB_PVE | VERB_OFFLINE,
          .run = run_help,
          .subject = SUBJECT_GENERAL },

        { 0 },
};

const CommandTable storage_commands[] = { { PROGRAM_PVESM, pve_verbs, .is_basic = true }, { 0 } };
