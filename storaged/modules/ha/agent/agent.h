/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* The agent of high availability: it carries out the manager's orders for this node's guests, and reports. */
#include "core/job/background-task.h"
#include "wire/config/ha-config.h"

extern const BackgroundTask ha_agent_background_task;

/*
 * Registers the agent's callbacks. Migrations use them to learn about HA guests, and the heartbeats to learn whether a
 * guest has unpublished disks.
 */
void ha_agent_open(void);
/* Frees the agent. Call this after all jobs have ended. */
void ha_agent_end(Core *c);
/* Whether a guest of this node may have disks that the cluster does not know of. */
bool ha_agent_is_behind(const Core *c);
/* Fails unless the domain may start here. */
int job_ha_admit_domain(Job *j, const char *name, struct storaged_error *err);
/* Fails unless the systemd unit may start here, as its ExecStartPre asks. */
int job_ha_admit_unit(Job *j, const char *name, struct storaged_error *err);

/* Records the code with which libvirt's hook has refused the domain, because libvirt passes on only the text. */
void ha_agent_note_refusal(const Core *c, const char *name, int code);

enum ha_shutdown_phase {
        HA_PHASE_POWEROFF, /* poweroff and reboot apply the shutdown policy, and reply when no HA guest runs here */
        HA_PHASE_REBOOT,
        HA_PHASE_LEAVE, /* the guests outside HA have stopped, too */
};

/* Runs one phase of this node's shutdown. The node then starts no HA guest until its next boot. */
int job_ha_shut_down(Job *j, enum ha_shutdown_phase phase, struct storaged_error *err);
/* Whether the agent itself is starting that domain. */
bool ha_agent_is_starting(Core *c, const char *name);
