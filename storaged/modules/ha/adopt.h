/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Checks that a guest could run on another node, before it becomes an HA resource. */
#include "modules/ha-state/report.h"

/*
 * Checks the guest on all online nodes, and turns its autostart off. Only the type, id, domain and volumes of
 * `resource` are used. *ret_xml gets a domain's definition; the caller frees it. Returns
 * -ENOENT if no node has the guest, and -EINVAL if the guest can't fail over. Don't hold HA_LOCK, because this waits
 * for libvirt. If `ret_xml` is NULL, the guest is only checked.
 */
int job_ha_adopt(Job *j, const HaSection *resource, bool accepts_softdog, StrList *warnings, char **ret_xml,
                 struct storaged_error *err);

/* A request to adopt a guest on one node. `domain` and `volumes` may be NULL. */
typedef struct HaAdoption {
        const char *id, *domain, *volumes;
        bool is_dry_run;
        bool with_definition; /* return the domain's XML, which contains passwords */
} HaAdoption;

/* Checks and adopts a guest on this node. *ret is {"found", "running", "storages", "memory", "xml"?}. */
int job_ha_adopt_here(Job *j, const HaAdoption *adoption, json_object **ret, struct storaged_error *err);
/*
 * Turns libvirt's autostart back on for a domain that should run here and is no longer in resources.cfg. This is done
 * only if a command has removed the resource.
 */
void ha_give_back(Core *c, const char *id, const char *name);
