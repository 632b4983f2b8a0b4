/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Checks that a guest could run on another node, before it becomes an HA resource. */
#include "modules/ha-state/report.h"

/*
 * Asks all online nodes, and turns the guest's autostart off. Uses only the type, id, domain and volumes of `resource`.
 * *ret_xml gets a domain's definition, unless its node runs 0.4.0; the caller frees it. -ENOENT: no node has the guest;
 * -EINVAL: it can't fail over. Don't hold HA_LOCK, because this waits for libvirt.
 */
int job_ha_adopt(Job *j, const HaSection *resource, char **ret_xml, struct storaged_error *err);

/* One node's part of that. The texts are copied; `domain` and `volumes` may be NULL. */
typedef struct HaAdoption {
        const char *id, *domain, *volumes;
        bool is_dry_run;
        bool with_definition; /* it contains passwords */
} HaAdoption;

/* Replies {"found", "running", "storages", "memory", "xml"?}. */
void ha_adopt_here(Core *c, const HaAdoption *adoption, reply_fn fn, void *userdata);
/* A domain that should run here has left resources.cfg. If a command has removed it, its autostart is turned on. */
void ha_give_back(Core *c, const char *id, const char *name);
