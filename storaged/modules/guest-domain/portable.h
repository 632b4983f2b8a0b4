/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Checks whether a libvirt domain could start on another node, and maintains the cluster's copy of its definition, from
 * which it would start there.
 */
#include "modules/guest/domain/domain.h"
#include "modules/ha-state/report.h"
#include "wire/guest.h"

/* A domain of this node, with what it needs from the storages. */
typedef struct Portable {
        Domain domain;
        Guest guest;
        StrList shared;        /* the ids of the shared storages */
        bool carries_firmware; /* its UEFI variables and TPM state come along to another node */
} Portable;

void portable_deinit(Portable *p);
/* Reads a domain into a zeroed Portable. Returns -ESRCH if there is no such domain. */
int job_portable_read(Job *j, const char *name, Portable *ret, struct storaged_error *err);
/* Like job_portable_read(), for a definition that this node's libvirt does not have. */
int job_portable_parse(Job *j, const char *name, const char *xml, Portable *ret, struct storaged_error *err);
/* Whether any node's copy of this local volume will do: it is an ISO image or a snippet. */
bool portable_is_interchangeable(const char *volid);
/* Returns -EINVAL, with the reason and the remedy, if something ties the domain to its node. */
int portable_check(const Portable *p, struct storaged_error *err);
/* Changes the domain's definition so that the guest starts on a node that lacks its local ISO images. */
int job_portable_make_media_optional(Job *j, const char *name, Portable *p, struct storaged_error *err);
/* Fills a zeroed HaProfile with the domain's storages, memory and other needs, from which HA chooses a node for it. */
int portable_make_profile(const Portable *p, HaProfile *ret);

/*
 * Synchronizes the local definition of the HA resource `id` with the cluster's copy. Fails unless this node owns
 * the resource. If another node has changed the copy since this node last saw it, the domain is first redefined from
 * that copy, unless `is_authority` says that the local definition wins. Then the local definition is copied to the
 * cluster.
 */
int job_definition_sync(Job *j, const char *id, const char *name, bool is_authority, struct storaged_error *err);
/* Returns -EBUSY if HA has given the guest to another node. A change of this node's definition would be lost. */
int job_definition_check_owner(Job *j, const Guest *g, struct storaged_error *err);
/* After storaged has changed a domain: copies it to the cluster if it is an HA resource of this node. */
int job_definition_publish(Job *j, const char *name, struct storaged_error *err);
/*
 * Gets the last time at which the guest is known to have run with the cluster's copy of its definition, in seconds
 * since 1970. The result is 0 if there is no such copy.
 */
int job_definition_get_time(Job *j, const char *id, const HaProfile *profile, uint64_t *ret,
                            struct storaged_error *err);
/*
 * Publishes the UEFI variables and TPM state of the HA resource `id`, on the node that owns it. See
 * job_domain_publish_firmware().
 */
int job_definition_publish_firmware(Job *j, const char *id, const char *uuid, StrList *ret_paths,
                                    struct storaged_error *err);
/* Keeps a definition that is about to be deleted or replaced on this node, as ID.SUFFIX.xml. */
int definition_set_aside(const Core *c, const char *id, const char *suffix, const char *xml,
                         struct storaged_error *err);
/* Keeps a copy of the local domain's definition, if there is one, with the UUID as the suffix. */
int job_definition_set_aside(Job *j, const char *id, const char *name, struct storaged_error *err);
/*
 * Records that a migration has brought the cluster's copy of the definition to this node, so that any later difference
 * counts as a local edit.
 */
int job_definition_note_arrival(Job *j, const char *id, struct storaged_error *err);
/* Forgets the last synchronized definition, when this node no longer has the resource. */
void definition_forget(const Core *c, const char *id);
/*
 * Reports an incident if the local definition shows that the guest switched to another image without the cluster
 * learning of it. Call this before a node that has lost the HA resource deletes its definition.
 */
int job_definition_check_takeover(Job *j, const char *id, const char *name, struct storaged_error *err);
