/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Commands for volumes and storages that Proxmox VE does not have. */
#include <stdio.h>

#include "cli/run.h"
#include "cli/show.h"
#include "cli/verbs.h"
#include "wire/json-rows.h"

#define P_SNAPNAME { .name = "snapname", .flags = POS, .text = "Name of the snapshot." }

static const Param health_params[] = { P_STORAGE, P_NODE_END };

static const Param snapshot_params[] = { P_VOLUME, P_SNAPNAME, P_NODE_END };

static const Param resize_params[] = {
        P_VOLUME,
        { .name = "size",
          .type = PARAM_KIB,
          .flags = POS,
          .text = "New size, such as 1.5G or 1T. A number without a unit is KiB. +SIZE grows the volume by SIZE." },
        P_NODE_END,
};

static const Param rename_params[] = {
        P_VOLUME,
        { .name = "vmid", .type = PARAM_INTEGER, .text = "New owner." },
        { .name = "name", .text = "New name; default: the next free one." },
        P_NODE_END,
};

static const Param clone_params[] = {
        P_VOLUME,
        { .name = "vmid", .type = PARAM_INTEGER, .flags = POS, .text = "Guest that owns the clone." },
        { .name = "snapname", .text = "Snapshot to clone." },
        P_NODE_END,
};

static const Param copy_params[] = {
        P_VOLUME,
        { .name = "target", .flags = POS, .complete = "storage", .text = "Volume or storage to copy to." },
        { .name = "target_node", .complete = "node", .text = "Node to copy to." },
        P_BWLIMIT,
        P_NODE_END,
};

static const Param activate_params[] = {
        P_VOLUME,
        { .name = "mode",
          .hint = "exclusive | shared | read-only",
          .complete = "exclusive shared read-only",
          .text = "exclusive (default): for this node only; shared: during a migration; read-only: for reading." },
        { .name = "snapname", .text = "Snapshot to use instead of the volume." },
        { .name = "force", .type = PARAM_BOOLEAN, .text = "Take the volume over from a node that is proven dead." },
        { .name = "dead-node",
          .type = PARAM_LIST,
          .complete = "node",
          .text = "With --force: the dead node, which can no longer write. This is logged." },
        { .name = "reclaim",
          .type = PARAM_BOOLEAN,
          .text = "Release it first on a node that holds it but does not use it." },
        P_NODE_END,
};

#define P_WHAT                        \
        { .name = "what",             \
          .flags = POS | PARAM_LOCAL, \
          .complete = "volume",       \
          .text = "Volume, or a VMID for all disks of that guest on shared storages." }

static const Param prepare_params[] = {
        P_WHAT,
        { .name = "target", .flags = PARAM_REQUIRED, .complete = "node", .text = "Node to migrate to." },
        { .name = "timeout",
          .type = PARAM_INTEGER,
          .hint = "10 .. 604800",
          .text = "Seconds until an undecided migration expires; default 3600." },
        P_END,
};

static const Param decide_params[] = {
        P_WHAT,
        { .name = "target", .complete = "node", .text = "Fail unless the migration goes to this node." },
        P_END,
};

static const Param deactivate_params[] = {
        P_VOLUME,
        { .name = "snapname", .text = "Snapshot to use instead of the volume." },
        P_NODE_END,
};

static const Param notes_params[] = {
        P_VOLUME,
        { .name = "notes", .flags = POS | PARAM_OPTIONAL, .text = "New notes; '' removes them." },
        P_NODE_END,
};

static const Param protect_params[] = {
        P_VOLUME,
        { .name = "protected",
          .type = PARAM_BOOLEAN,
          .flags = POS,
          .text = "1 to protect the backup, 0 to remove the protection." },
        P_NODE_END,
};

static const Param upload_params[] = {
        P_STORAGE,
        { .name = "file", .flags = POS | PARAM_LOCAL, .complete = "file", .text = "File to upload." },
        { .name = "content",
          .flags = PARAM_REQUIRED,
          .hint = "import | iso | vztmpl",
          .complete = "iso vztmpl import",
          .text = "Content type of the file." },
        { .name = "filename", .text = "Name on the storage; default: the name of the file." },
        { .name = "checksum", .text = "Expected checksum." },
        { .name = "checksum-algorithm",
          .hint = "md5 | sha1 | sha224 | sha256 | sha384 | sha512",
          .complete = "md5 sha1 sha224 sha256 sha384 sha512",
          .text = "Algorithm of the checksum." },
        P_NODE_END,
};

static const Param repair_params[] = {
        P_STORAGE,
        { .name = "code", .text = "Only the problem with this code." },
        { .name = "dry-run", .type = PARAM_BOOLEAN, .text = "Only show what would be done." },
        P_NODE_END,
};

static const Param info_params[] = {
        { .name = "volume", .flags = POS, .complete = "volume", .text = "Volume id: STORAGE:NAME." },
        P_HUMAN,
        P_NODE_END,
};

static void show_shared_disks(Cli *c, json_object *data)
{
        (void) c;
        for (size_t i = 0; i < json_count_rows(data); i++)
                (void) puts(json_get_string(json_get_row(data, i), "volume"));
}

const Verb volume_verbs[] = {
        { .name = "info",
          .text = "Explain a volume id. Needs neither the storage nor a running daemon. On a terminal or with --human, "
                  "it adds the size of a volume that exists.",
          .params = info_params,
          .flags = VERB_OFFLINE,
          .method = "GET",
          .path = NODE "/info",
          .show = show_object,
          .run = run_info },
        { .name = "resize",
          .text = "Change the size of a volume.",
          .params = resize_params,
          .flags = VERB_LIKE_SYNC | VERB_ON_HOLDER,
          .method = "PUT",
          .path = STORAGE "/resize",
          .run = run_resize },
        { .name = "rename",
          .text = "Change the name or owner of a volume.",
          .params = rename_params,
          .flags = VERB_SYNC | VERB_ON_HOLDER,
          .method = "POST",
          .path = STORAGE "/rename",
          .show = show_text },
        { .name = "clone",
          .text = "Create a linked clone of a template.",
          .params = clone_params,
          .flags = VERB_SYNC,
          .method = "POST",
          .path = STORAGE "/clone",
          .show = show_created },
        { .name = "reclaim",
          .text = "Return the unused space of a thin volume to its storage. The guest must be stopped.",
          .params = volume_params,
          .flags = VERB_EXACT | VERB_ON_HOLDER,
          .method = "POST",
          .path = STORAGE "/reclaim",
          .show = show_reclaimed,
          .run = run_task },
        { .name = "template",
          .text = "Turn a volume into a template.",
          .params = volume_params,
          .flags = VERB_LIKE_SYNC | VERB_ON_HOLDER,
          .method = "POST",
          .path = STORAGE "/template",
          .run = run_quiet_task,
          .show = show_text },
        { .name = "copy",
          .text = "Copy a volume to another name or storage. Stop its guest first.",
          .params = copy_params,
          .flags = VERB_DATA,
          .method = "POST",
          .path = STORAGE "/content/{volume}",
          .run = run_task },
        { .name = "snapshot add",
          .text = "Take a snapshot of a volume.",
          .params = snapshot_params,
          .flags = VERB_EXACT | VERB_ON_HOLDER,
          .method = "POST",
          .path = STORAGE "/snapshot",
          .run = run_task },
        { .name = "snapshot list",
          .text = "List snapshots of a volume.",
          .params = volume_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = STORAGE "/snapshot",
          .show = show_snapshots,
          .empty = "The volume has no snapshots." },
        { .name = "snapshot rollback",
          .text = "Roll a volume back to a snapshot.",
          .params = snapshot_params,
          .flags = VERB_EXACT | VERB_ON_HOLDER,
          .method = "POST",
          .path = STORAGE "/rollback",
          .run = run_task },
        { .name = "snapshot remove",
          .text = "Remove a snapshot.",
          .params = snapshot_params,
          .flags = VERB_EXACT | VERB_ON_HOLDER,
          .method = "DELETE",
          .path = STORAGE "/snapshot",
          .run = run_task },
        { .name = "activate",
          .text = "Activate a volume on this node. No other node can activate it until it is deactivated here.",
          .params = activate_params,
          .method = "POST",
          .path = STORAGE "/activate",
          .run = run_task },
        { .name = "deactivate",
          .text = "Deactivate a volume on this node. Other nodes can then activate it.",
          .params = deactivate_params,
          .method = "POST",
          .path = STORAGE "/deactivate",
          .run = run_task },
        { .name = "holders",
          .text = "Show who has a volume open or active.",
          .params = volume_params,
          .method = "GET",
          .path = STORAGE "/holders",
          .show = show_holders,
          .empty = "No holder is known. A guest or a program may still have the volume open." },
        { .name = "shared-volume add",
          .text = "Let guests on several nodes use a disk at once, without a lease. They must coordinate their writes.",
          .params = volume_params,
          .flags = VERB_EXACT | VERB_ON_HOLDER,
          .method = "POST",
          .path = STORAGE "/share" },
        { .name = "shared-volume remove",
          .text = "Limit a shared disk to one node again.",
          .params = volume_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = STORAGE "/unshare" },
        { .name = "shared-volume list",
          .text = "List the disks of a storage that take no lease.",
          .params = health_params,
          .flags = VERB_EXACT,
          .method = "GET",
          .path = STORAGE "/shared-disks",
          .show = show_shared_disks,
          .empty = "The storage has no shared volumes." },
        { .name = "migrate prepare",
          .text = "Let a second node activate the volume. Needed to migrate a running guest there.",
          .params = prepare_params,
          .method = "POST",
          .path = "/cluster/migrate",
          .show = show_migration,
          .run = run_migrate },
        { .name = "migrate commit",
          .text = "Finish a migration. The source deactivates the volume.",
          .params = decide_params,
          .method = "POST",
          .path = "/cluster/migrate",
          .show = show_migration,
          .run = run_migrate },
        { .name = "migrate abort",
          .text = "Cancel a migration. The target deactivates the volume.",
          .params = decide_params,
          .method = "POST",
          .path = "/cluster/migrate",
          .show = show_migration,
          .run = run_migrate },
        { .name = "notes",
          .text = "Show or change the notes of a backup.",
          .params = notes_params,
          .flags = VERB_DATA,
          .method = "PUT",
          .path = STORAGE "/content/{volume}",
          .run = run_notes },
        { .name = "protect",
          .text = "Set or clear the protection of a backup.",
          .params = protect_params,
          .method = "PUT",
          .path = STORAGE "/content/{volume}" },
        { .name = "upload",
          .text = "Upload an ISO image, template or disk image.",
          .params = upload_params,
          .method = "POST",
          .path = STORAGE "/upload",
          .run = run_upload },
        { .name = "health",
          .text = "Show the problems of a storage and what to do.",
          .params = health_params,
          .method = "GET",
          .path = STORAGE "/health",
          .show = show_findings,
          .empty = "The storage has no problems." },
        { .name = "repair",
          .text = "Repair what can be repaired safely.",
          .params = repair_params,
          .method = "POST",
          .path = STORAGE "/repair",
          .show = show_findings,
          .run = run_task,
          .empty = "There is nothing to repair." },
        { 0 },
};
