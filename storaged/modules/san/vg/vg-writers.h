/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Removes the writer locks of volume groups (plugins/common-lvm/writer.c) whose writers can no longer write. */
#include "core/job/background-task.h"
#include "core/nodes/proof.h"

/*
 * Whether a node with this proof can no longer finish its change. The watchdog counts only on a physical machine: a
 * virtual machine may be paused together with its watchdog, and write the metadata when it continues. Pure.
 */
bool vg_writer_is_gone(enum proof proof, bool is_physical);

extern const BackgroundTask vg_writers_background_task;
