/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The commands that systemd runs for high availability. */
#include "cli/run.h"
#include "cli/verbs.h"

static const Param gate_params[] = {
        { .name = "unit", .flags = POS, .text = "Name of the systemd unit." },
        P_END,
};

static const Param shutdown_params[] = {
        { .name = "phase",
          .flags = POS,
          .complete = "poweroff reboot leave",
          .text = "poweroff or reboot: apply the shutdown policy. leave: all other guests have stopped, too." },
        P_END,
};

const Verb ha_agent_verbs[] = {
        { .name = "ha-gate",
          .text = "Fail unless high availability lets a unit start on this node. For its ExecStartPre.",
          .params = gate_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = "/nodes/localhost/ha-gate" },
        { .name = "ha-shutdown",
          .text = "Announce that this node shuts down. It starts no HA guest until its next boot.",
          .params = shutdown_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = "/nodes/localhost/ha-shutdown",
          .run = run_task },
        { 0 },
};
