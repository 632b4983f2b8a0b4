/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Defines the module descriptor that registers the core's own background tasks and kinds of state files (records). */
#include "core/config/cluster-file.h"
#include "core/config/options.h"
#include "core/module.h"
#include "core/nodes/links.h"
#include "core/nodes/releases.h"
#include "core/nodes/running.h"
#include "core/volume/settle.h"
#include "core/record-kinds.h"
#include "core/storage/declared-local.h"
#include "core/storage/group.h"
#include "core/storage/proof.h"
#include "core/storage/storage-aliases.h"
#include "core/volume/local-group.h"
#include "core/volume/operation-lock.h"
#include "core/volume/migrate.h"
#include "core/volume/removal.h"
#include "core/volume/wipe-leftovers.h"

const Module core_module = {
        .name = "core",
        .background_tasks = MODULE_BACKGROUND_TASKS(
                &cluster_files_background_task, &options_background_task, &links_background_task,
                &group_background_task, &local_group_background_task, &declared_local_background_task,
                &storage_aliases_background_task, &op_lock_background_task, &proof_background_task,
                &removal_background_task, &wipe_leftovers_background_task, &recovery_background_task,
                &releases_background_task, &running_records_background_task, &settle_background_task),
        .records = core_record_kinds,
};
