/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The steps that take a node out of the cluster. */
#include "core/separate/step.h"

extern const SeparateStep isolate_before_steps[], isolate_node_steps[], isolate_cluster_steps[];
