/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* LUNs as text. */
#include "cli/cli.h"

void show_luns(Cli *c, json_object *data);       /* a line for each LUN, then the problems */
void show_lun(Cli *c, json_object *data);        /* one LUN, with a line for each path of each node */
void show_lun_result(Cli *c, json_object *data); /* after a resize or a removal */
void show_multipath(Cli *c, json_object *data);
void show_guard(Cli *c, json_object *data); /* the limits of LVM on a node */
void show_ports(Cli *c, json_object *data);
void show_vg(Cli *c, json_object *data); /* a volume group and its active volumes on each node */
