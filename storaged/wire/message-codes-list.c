/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * The sentences that have a code. A code and the names of its values never change; its text follows the source, which
 * tests/system/api/test_codes.py checks.
 */
#include "wire/message-codes.h"

const MessageCode message_codes[] = {
        /* sentences that only say where another one comes from */
        { "ON_STORAGE", "storage '{storage}': {reason}" },
        { "ON_FILE_STORAGE", "{type} storage \"{storage}\": {reason}" },
        { "ON_NODE", "node {node}: {reason}" },
        { "ON_LUN", "LUN {wwid}: {reason}" },
        { "STATE_INACTIVE", "inactive: {reason}" },
        { "STATE_UNRESPONSIVE", "unresponsive: {reason}" },

        /* parameters and properties */
        { "PARAMETER_MISSING", "property is missing and it is not optional" },
        { "VALUE_EMPTY", "value must not be empty" },
        { "VALUE_TOO_LONG", "value may only be {max} bytes long" },
        { "VALUE_TOO_SMALL", "value must have a minimum value of {min}" },
        { "VALUE_TOO_LARGE", "value must have a maximum value of {max}" },
        { "VALUE_INVALID", "invalid value '{value}' for '{property}': {reason}" },
        { "EXPECTED_HOST", "expected an IP address or a DNS name" },
        { "EXPECTED_HOST_PORT", "expected HOST, HOST:PORT or [IPv6]:PORT" },
        { "EXPECTED_PATH", "expected an absolute path" },
        { "EXPECTED_NUMBER", "expected a whole number" },
        { "EXPECTED_RANGE", "expected a number from {min} to {max}" },
        { "EXPECTED_ONE_OF", "expected one of: {text}" },
        { "SIZE_INVALID", "invalid size '{value}': use KiB, or a number with M, G or T" },
        { "NAME_INVALID", "invalid name '{value}': use letters, digits, '_', '-' and '.', but not '-' or '.' first" },
        { "VMID_INVALID", "invalid VMID '{value}': use 100 to 999999999" },
        { "PATH_INVALID", "invalid path '{value}': expected '/', then letters, digits and '-', '_', '.', '@', '/'" },
        { "PATH_TAKEN", "storage '{storage}' already keeps the same content in {value}" },
        { "STORAGE_ID_INVALID", "invalid storage id '{value}': {reason}" },
        { "STORAGE_ID_RULE", "use at least two characters: letters, digits, '-', '_' and '.', with a letter first and "
                             "a letter or digit last" },
        { "PROPERTY_MISSING", "property '{property}' is missing: a storage of type '{type}' needs it" },
        { "PROPERTY_UNKNOWN", "storage type '{type}' has no property '{property}'" },
        { "PROPERTY_FIXED",
          "property '{property}' of storage '{storage}' can't be changed: remove the storage and add it again" },
        { "CONTENT_UNSUPPORTED", "content type '{content}' is not supported by storage type '{type}'" },
        { "CONTENT_NOT_ALLOWED", "storage '{storage}' does not allow content '{content}'" },
        { "FORMAT_UNSUPPORTED", "format '{format}' is not supported by storage type '{type}'" },
        { "EXTENSION_WRONG", "'{value}' does not have a file name extension of content '{content}': use {text}" },

        /* storages */
        { "STORAGE_EXISTS",
          "storage '{storage}' is already defined: choose another id, or change it with `pvesm set {storage}`" },
        { "STORAGE_NOT_FOUND", "storage '{storage}' does not exist" },
        { "STORAGE_DISABLED", "storage '{storage}' is disabled" },
        { "STORAGE_BROKEN", "storage '{storage}' can't be used: {reason}" },
        { "STORAGE_NOT_ON_NODE", "storage '{storage}' is not available on node '{node}'" },
        { "STORAGE_UNRESPONSIVE", "storage '{storage}' has been unresponsive for {seconds} s: {reason}" },
        { "STORAGE_IS_BASE", "storage '{storage}' is the base of storage '{other}': remove that first" },
        { "STORAGE_CHANGED", "storage '{storage}' was changed meanwhile: read it again" },
        { "STORAGE_CHANGED_BY", "storage '{storage}' was changed by {user} meanwhile: read it again" },
        { "STORAGE_UNREACHABLE", "node '{node}' can't reach it: {reason}" },
        { "STORAGE_DIFFERS", "it reaches other data than node '{node}'" },
        { "CONFIG_CHANGED", "detected modified configuration - file changed by other user? Try again." },
        { "NO_PLUGIN", "no plugin for type '{type}' is installed" },
        { "NO_PLUGIN_HERE", "no plugin for type '{type}' is installed on this node" },
        { "NO_PLUGIN_ON_NODE", "no plugin for type '{type}' is installed on node '{node}'" },
        { "SERVED_BY_PVE", "served by Proxmox VE" },
        { "STORAGE_OF_PVE", "storage '{storage}' is served by Proxmox VE: use its own tools for type '{type}'" },
        { "WORKER_TIMEOUT", "no answer to '{call}' for {seconds} s; the worker was written off" },
        { "STORAGE_FULL", "it is {percent}% full" },
        { "DEAD_HOLDER", "node '{node}' is away and holds {count} volume(s)" },
        { "HEALTH_CHECK_FAILED", "a health check has failed" },
        { "WORKERS_ABANDONED", "{count} worker processes hang in the kernel and were abandoned" },

        /* files and mounts */
        { "DIRECTORY_UNUSABLE", "cannot use the directory {path}: {reason}" },
        { "DIRECTORY_NOT_CREATED", "cannot create the directory {path}: {reason}" },
        { "NOT_A_DIRECTORY", "{path} is not a directory" },
        { "NOT_A_MOUNT_POINT", "{path} is not a mount point; mount it, or set is_mountpoint to no" },
        { "NOT_MOUNTED", "not mounted on '{path}': activate the storage" },
        { "NOT_WRITABLE", "can't write a file there: {reason}" },
        { "MOUNT_FAILED", "cannot mount '{value}' on '{path}': {reason}" },
        { "ON_ROOT_FILE_SYSTEM", "{path} is on the root file system, which volumes can fill up" },
        { "ERRNO_ACCESS", "Permission denied" },
        { "ERRNO_IO", "Input/output error" },
        { "ERRNO_NOT_FOUND", "No such file or directory" },
        { "ERRNO_NO_SPACE", "No space left on device" },
        { "ERRNO_READ_ONLY", "Read-only file system" },

        /* NFS */
        { "NFS_NO_EXPORT",
          "NFS server '{server}' has no export '{path}' (NFSv{version}): `pvesm scan nfs {server}` lists its exports" },
        { "NFS_DENIED", "NFS server '{server}' denies this node access to the export '{path}' (NFSv{version}): check "
                        "the client list of that export" },
        { "NFS_HANGS", "NFS server '{server}' ({address}, port {port}) accepts connections, but does not answer for "
                       "export '{path}' within {seconds} s: it hangs or is overloaded; check the server" },
        { "NFS_SILENT", "NFS server '{server}' ({address}) does not answer for export '{path}' within {seconds} s: it "
                        "is down or hangs, or the network is broken; check the server" },
        { "NFS_PORT_SILENT", "NFS server '{server}' ({address}) does not answer on port {port} ({text}) within "
                             "{seconds} s: check that it is running, and the network and firewalls in between" },
        { "NFS_PORT_CLOSED", "NFS server '{server}' ({address}) refuses connections on port {port} ({text}): check "
                             "that its NFS service is running" },
        { "NFS_UNREACHABLE", "cannot connect to NFS server '{server}' ({address}), port {port} ({text}): {reason}" },
        { "NFS_UNRESOLVED", "cannot resolve NFS server '{server}': {reason}" },
        { "NFS_NO_HELPER", "/sbin/mount.nfs is missing: install nfs-common" },

        /* Ceph */
        { "CEPH_CONNECT_FAILED", "can't connect to the Ceph cluster as client.{user}: {reason}" },
        { "CEPH_READ_FAILED", "can't read pool '{pool}': {reason}" },
        { "CEPH_READ_TIMEOUT", "could not read pool '{pool}' within {seconds} s: {reason}" },
        { "CEPH_NO_POOL", "the Ceph cluster has no pool '{pool}'" },
        { "CEPH_POOL_OF_OTHERS", "pool '{pool}' is for {application}, not for rbd" },
        { "CEPH_NO_DIRECTORY", "the Ceph file system has no directory '{path}'" },
        { "CEPH_NO_FILE_SYSTEM", "the Ceph cluster has no file system '{name}'; it has: {text}" },
        { "CEPH_NO_MONITOR", "mon unreachable: no monitor answers{text}" },
        { "CEPH_NO_QUORUM", "no quorum: {count} of {total} monitors answer, but they don't serve clients" },
        { "CEPH_OSD_DOWN", "osd down: {count} of {total} OSDs are up" },
        { "CEPH_FULL", "osd full: the cluster accepts no more data, and may refuse removals; add OSDs" },
        { "CEPH_MDS_DOWN", "mds down: no metadata server of file system '{name}' is active" },
        { "CEPH_DENIED", "permission denied: needs {text}: client.{user} must have a key that the cluster knows and "
                         "the caps {value}" },

        /* LUNs and volume groups */
        { "LUN_PATHS_LOST", "{count} of {total} paths are usable" },
        { "STORAGE_PATHS_LOST", "node {node} has {count} of {total} paths to LUN {wwid}" },
        { "LUN_VANISHED", "this node no longer sees it" },
        { "LUN_NO_PATH", "no path is usable" },
        { "LUN_MAP_EMPTY", "the map has no path left" },
        { "LUN_GONE", "the array no longer has this LUN" },
        { "LUN_NO_MAP", "multipathd has not created a map for it" },
        { "LUN_REASSIGNED",
          "path {device} now leads to LUN {wwid}, because the array reassigned the LUN number; run pvesm lun scan" },
        { "LUN_SIZES_DIFFER", "path {device} has {bytes} bytes, but {other} has {other_bytes}; run pvesm lun resize" },
        { "LUN_UNUSABLE", "can't use LUN {wwid} for volume group \"{vg}\": {reason}" },
        { "LUN_UNKNOWN", "no node sees it; see pvesm lun list" },
        { "LUN_NOT_SEEN", "node {node} does not see it" },
        { "LUN_FEW_PATHS", "node {node} has {count} of {total} paths" },
        { "LUN_OPEN", "node {node} has it open" },
        { "LUN_HAS_VG", "node {node} finds volume group \"{vg}\" on it" },
        { "LUN_HAS_DATA",
          "node {node} finds data on it ({content}, {signature}); to erase it: --force --wipe-signature {signature}" },
        { "LUN_REMOVAL_UNFINISHED", "the removal of this LUN is unfinished; next step: {step}" },
        { "NO_MULTIPATHD", "multipathd is not running; start multipathd.service" },
        { "NO_LOCK_MANAGER", "{daemon} is not running, but {locking} locks need it; start it there (systemctl enable "
                             "--now {text}), or use --locking none" },
        { "VG_EXISTS", "volume group \"{vg}\" exists already" },
        { "VG_NOT_EMPTY", "volume group \"{vg}\" has {count} volumes; remove them first" },
        { "VG_IN_USE", "volume group \"{vg}\" is used by storage '{storage}'; remove the storage first" },
        { "VG_PARTIAL", "{count} of {total} devices of volume group {vg} are missing on this node" },

        /* volumes and tasks */
        { "VOLUME_NOT_FOUND", "{type} storage \"{storage}\" has no volume \"{value}\"" },
        { "VOLUME_HELD", "volume '{volume}' is active on node '{node}' since {text}: deactivate it there, or migrate "
                         "it with `pvesm migrate`" },
        { "VOLUME_IN_USE", "volume '{volume}' is in use by guest {value} ({text}) on node {node}: stop the guest, or "
                           "detach the volume" },
        { "VOLUME_HAS_CLONE",
          "volume \"{volume}\" is the template of the linked clone \"{clone}\"; remove or copy the clone first" },
        { "BACKUP_PROTECTED", "backup \"{volume}\" is protected; remove the protection first" },
        { "TASK_STOPPED", "received interrupt" },
        { "TASK_INTERRUPTED", "interrupted: storaged was stopped while the task ran" },

        /* the cluster */
        { "NODE_OFFLINE", "node '{node}' is offline" },
        { "NODE_LATE", "node '{node}' has not answered yet" },
        { "NODE_NOT_MEMBER", "node '{node}' is not a member of the cluster" },
        { "NODE_NOT_CONNECTED", "can't connect to node '{node}': it is offline" },
        { "NODE_SILENT",
          "node '{node}' does not answer: check that storaged runs there and that its port {port} is reachable" },
        { "NODE_TOO_OLD", "node '{node}' runs an older storaged, which can't try a storage" },
        { "NO_QUORUM", "no quorum: node '{node}' reaches {count} of {total} nodes of the cluster, itself included; "
                       "nothing was changed, it works again when the majority is back" },
        { "NO_COROSYNC",
          "no quorum: Corosync does not answer on node '{node}'; nothing was changed, see systemctl status corosync" },
        { "NO_CERTIFICATE", "this node has no certificate: it can't exchange requests with other nodes" },
        { "KEYS_NOT_RENEWED", "a node has left the cluster, and not all keys have been replaced yet" },
        { "CERTIFICATE_ENDS", "this node's certificate expires in {days} days and should have been renewed" },
        { "CLOCK_BEHIND", "its clock is {seconds} s behind that of '{node}' (to within {error} s)" },
        { "CLOCK_AHEAD", "its clock is {seconds} s ahead of that of '{node}' (to within {error} s)" },
        { "CONFLICT", "files that this node had changed while it was cut off were set aside in {path}" },
        { "LOCK_STALE", "the lock '{name}' was last renewed {seconds} s ago: its owner is gone" },
        { "LEASE_OF_STRANGER", "'{volume}' is held by node '{node}', which is not a member of the cluster" },
        { "MIGRATION_EXPIRED", "the migration of '{volume}' from '{source}' to '{target}' has expired and was neither "
                               "committed nor aborted" },

        /* what to do */
        { "DO_START_NODES", "start the missing nodes; check the network with corosync-cfgtool -s" },
        { "DO_START_NODE",
          "start it; if it is lost, run `pvesm fence NODE` before you take over its volumes or remove it" },
        { "DO_CHECK_DAEMON", "check that storaged runs there, and see its log" },
        { "DO_SYNC_CLOCKS", "synchronize all nodes with the same time servers (chronyc sources)" },
        { "DO_FINISH_UPGRADE", "finish the upgrade: all nodes need the same version" },
        { "DO_COMPARE_NODES", "compare the nodes: cabling, exports, host names, monitors" },
        { "DO_MERGE_CONFLICT", "compare it with /etc/pve, copy back what you still need, then remove the directory" },
        { "DO_REMOVE_CAUSE", "remove the cause; pvesm status shows when it works again" },
        { "DO_CORRECT_STORAGE", "correct its definition: pvesm set" },
        { "DO_INSTALL_PLUGIN", "install storaged's package for this type, then restart storaged" },
        { "DO_USE_OWN_TOOLS", "storaged does not support this type: use the storage with its own tools; if nothing on "
                              "this node needs it, list only the other nodes in its 'nodes'" },
        { "DO_MAKE_ROOM", "enlarge it, raise its quota, or move volumes to another storage" },
        { "DO_TAKE_OVER",
          "to run its guests elsewhere: `pvesm fence {node}`, then `pvesm activate VOLUME --force` on their new node" },
        { "DO_FREE_WORKERS", "repair the storage that they wait for; or move all guests away, then reboot" },
        { "DO_DECIDE_MIGRATION", "pvesm migrate commit if the guest runs on the target, else pvesm migrate abort" },
        { "DO_SHOW_LUN", "run `pvesm lun show` for details" },
        { "DO_ALLOW_ACCESS", "give this node write access; an NFS export needs no_root_squash" },
        { "DO_MAKE_WRITABLE", "export or mount it writable" },
        { "DO_FREE_SPACE", "free some space there" },
        { "DO_CHECK_SERVER", "check the server, and the network between it and this node" },
        { "DO_CORRECT_FIELD", "correct '{property}', or leave this node out" },
        { "DO_LEAVE_OUT", "remove the cause, or leave this node out" },

        /* setups of LUNs */
        { "SETUP_UNFINISHED", "storage '{storage}' has an unfinished setup: resume it or undo it" },
        { "SETUP_FOREIGN_VG", "volume group \"{vg}\" may not be the one that this setup created, so it is left alone; "
                              "forget the setup with keep=1" },
        { "SETUP_VG_EXTENDED",
          "volume group \"{vg}\" was extended to other LUNs, so it is left alone; forget the setup with keep=1" },
        { 0 },
};
