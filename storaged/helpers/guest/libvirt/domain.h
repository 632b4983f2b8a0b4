/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Reads and redefines libvirt's domains. `places`: see helpers/guest/place.h. */
#include "helpers/guest/libvirt/disk-xml.h"

DEFINE_CLEANUP(virDomain *, virDomainFree)
DEFINE_CLEANUP(virDomainSnapshot *, virDomainSnapshotFree)

/* Reports libvirt's last error. -ESRCH: there is no such domain. */
int domain_fail(const char *action, struct storaged_error *err);
/* Parses a domain's XML. The caller frees *ret. */
int domain_parse(const char *xml, xmlDoc **ret, struct storaged_error *err);
int domain_read_xml(virDomain *domain, unsigned flags, xmlDoc **ret, struct storaged_error *err);
/*
 * Sends a QMP command for which libvirt has no call. libvirt then lists the guest as tainted. Takes the reference to
 * `args`. `ret` may be NULL.
 */
int domain_run_qmp(virDomain *domain, const char *command, json_object *args, json_object **ret,
                   struct storaged_error *err);
/* Lists the block nodes of the guest's QEMU. *ret is the answer to query-named-block-nodes. */
int domain_list_nodes(virDomain *domain, json_object **ret, struct storaged_error *err);
/* Flushes the guest's qcow2 images, whether the guest is running or paused. */
int domain_flush(virDomain *domain, struct storaged_error *err);
/* Resumes the guest. If a disk has failed, flushes first, or QEMU could lose later writes (decision 0076). */
int domain_resume(virDomain *domain, struct storaged_error *err);
/* Translates libvirt's state of a domain into QEMU's name for that state. */
const char *domain_state_to_string(int state, int reason);
/*
 * Describes the domain as a guest (wire/guest.h), with the extra member "persistent". A disk also has "configured" if
 * it is in the persistent definition, and may have "mirror": {"volume"?, "aliases"?, "ready"?: "yes", "pivot" or
 * "abort"}.
 */
int domain_describe(virDomain *domain, json_object *places, json_object **ret, struct storaged_error *err);
/*
 * The same with one call to libvirt instead of seven, for a persistent domain without snapshots or saved memory.
 * Returns -EAGAIN if the domain runs.
 */
int domain_describe_stopped(virDomain *domain, json_object *places, json_object **ret, struct storaged_error *err);
/* Appends the disks of a definition. `flag` is "attached" or "configured". */
int domain_add_disks(virConnect *connection, xmlDoc *doc, const char *flag, json_object *places, json_object *disks);
/* Replaces volumes in the persistent definition. `pairs`: [{"from", and a target of disk_xml_set_source()}]. */
int domain_switch(virDomain *domain, json_object *places, json_object *pairs, struct storaged_error *err);
/* Defines a domain, or replaces its definition. */
int domain_store(virConnect *connection, xmlDoc *doc, struct storaged_error *err);
/* Fails if this QEMU would crash when a client of its NBD server for that disk leaves. */
int domain_check_nbd(virConnect *connection, const xmlNode *disk, struct storaged_error *err);
