/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Describes this node's figures for the API, from memory. The functions return new references. */
#include "core/core.h"

/* Returns the NodeIo of top.answers. */
json_object *node_report_current(Core *c);
/* Returns the LUN's IoPoint rows, oldest first. There are none for an unknown LUN. */
json_object *node_report_history(const Core *c, const char *wwid);
