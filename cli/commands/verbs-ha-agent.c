/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The commands that systemd runs for high availability. */
#include "cli/run.h"
#include "cli/verbs.h"

static const Param ha_gate_params[] = {
        { .name = "unit", .text = "Name of the systemd unit." },
        P_END,
};

static const Verb ha_agent_verbs[] = {
        { .name = "ha-gate",
          .text = "Fail unless high availability lets a unit start on this node. For its ExecStartPre.",
          .arguments = "unit",
          .omits = "domain, node",
          .params = ha_gate_params,
          .flags = VERB_EXACT,
          .method = "POST",
          .path = "/nodes/localhost/ha-gate",
          .subject = SUBJECT_INTERNAL },
        { .name = "ha-shutdown",
          .text = "Announce that this node shuts down. It starts no HA guest until its next boot.",
          .arguments = "phase",
          .omits = "node",
          .flags = VERB_EXACT,
          .method = "POST",
          .path = "/nodes/localhost/ha-shutdown",
          .run = run_task,
          .subject = SUBJECT_INTERNAL },
        { 0 },
};

const CommandTable ha_agent_commands[] = { { PROGRAM_PVESM, ha_agent_verbs }, { 0 } };
