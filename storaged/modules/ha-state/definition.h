/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Finds the definition of an HA resource. It is in the guest's record (guest-record/record.h), and a small link gives
 * the resource's UUID and name.
 *
 * A node of 0.6.0 reads and writes a separate copy instead. Such a copy wins as long as it exists. The resource's owner
 * replaces it by the link once no member runs 0.6.0.
 */
#include "core/job/record.h"
#include "wire/domain-xml.h"

typedef struct HaDefinition {
        char uuid[DOMAIN_UUID_SIZE]; /* "" if HA knows no definition */
        char *name;
        char *xml;         /* NULL if the guest has no record */
        bool is_separate;  /* the definition is the separate copy */
        uint64_t time_s;   /* when it last changed */
        uint64_t disks_ns; /* when its disks last changed; 0 if that is unknown */
} HaDefinition;

void ha_definition_deinit(HaDefinition *d);

/* Fills in only `uuid` and `name` of a zeroed struct, which is faster. `record` is the escaped id. Blocks. */
int ha_definition_identify(const Paths *p, const char *record, HaDefinition *ret, struct storaged_error *err);
int job_ha_definition_identify(Job *j, const char *id, HaDefinition *ret, struct storaged_error *err);
/* Fills a zeroed struct. */
int job_ha_definition_load(Job *j, const char *id, HaDefinition *ret, struct storaged_error *err);
/* Reads only the XML. The caller frees *ret, which is NULL if there is no definition. */
int job_ha_definition_read(Job *j, const char *id, char **ret, struct storaged_error *err);

/* Whether a member runs 0.6.0. */
bool ha_definition_needs_separate_copy(const Core *c);
/* Whether job_ha_definition_link() would change what `present` has read. */
bool ha_definition_needs_link(const Core *c, const HaDefinition *present, const char *xml);
/* Makes the guest whose record has `xml` the resource's guest. `lock` is HA_LOCK. */
int job_ha_definition_link(Job *j, const char *id, const char *xml, const ClusterLock *lock,
                           struct storaged_error *err);
