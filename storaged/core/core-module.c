/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The descriptor of the core's own background tasks and records. */
#include "core/config/cluster-file.h"
#include "core/config/options.h"
#include "core/module.h"
#include "core/nodes/links.h"
#include "core/nodes/releases.h"
#include "core/nodes/running.h"
#include "core/record-kinds.h"
#include "core/storage/group.h"
#include "core/storage/proof.h"
#include "core/storage/storage-aliases.h"
#include "core/volume/operation-lock.h"
#include "core/volume/migrate.h"
#include "core/volume/removal.h"
#include "core/volume/wipe-leftovers.h"

const Module core_module = {
        .name = "core",
        .tasks = MODULE_TASKS(&cluster_files_duty, &options_duty, &links_duty, &group_duty, &twins_duty, &hold_duty,
                              &proof_duty, &removal_duty, &wipe_leftovers_duty, &recovery_duty, &releases_duty,
                              &running_records_duty),
        .records = core_record_kinds,
};
