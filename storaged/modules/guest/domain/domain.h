/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Defines and stops the libvirt domains of this node, by name; start.h starts them. -ESRCH: there is no such domain;
 * -ECONNREFUSED: libvirt does not answer.
 */
#include <string.h>

#include "core/job/job.h"
#include "wire/domain-xml.h"
#include "wire/guest.h"

enum domain_action {
        DOMAIN_SHUTDOWN, /* asks the guest without waiting; succeeds if the domain is not active */
        DOMAIN_KILL,     /* succeeds if the domain is not active, or does not exist */
        DOMAIN_UNDEFINE, /* keeps the NVRAM and TPM state; succeeds if the domain does not exist */
        DOMAIN_AUTOSTART_ON,
        DOMAIN_AUTOSTART_OFF,
};

/* Why a domain is not active. libvirt forgets the reason when it restarts. */
enum domain_end {
        DOMAIN_END_UNKNOWN,
        DOMAIN_END_SHUTDOWN,
        DOMAIN_END_DESTROYED,
        DOMAIN_END_CRASHED,
        DOMAIN_END_MIGRATED,
        DOMAIN_END_SAVED,
};

typedef struct Domain {
        char *uuid;
        /*
         * The inactive definition with its passwords, only from job_domain_read(). `xml` is libvirt's migratable form,
         * which older releases of libvirt accept, too. `native_xml` is the form that this node's libvirt stores.
         */
        char *xml, *native_xml;
        bool is_active, is_running; /* a paused domain is active, but not running */
        bool is_persistent, has_autostart;
        enum domain_end end;
        uint64_t memory; /* the guest's memory size in bytes */
} Domain;

void domain_deinit(Domain *d);
/* Whether `xml` is the domain's definition. Releases before 0.6.0 have recorded the native form. */
static inline bool domain_has_definition(const Domain *d, const char *xml)
{
        return xml && (str_eq(d->xml, xml) || str_eq(d->native_xml, xml));
}
/* Returns the file status of a domain's definition (`top` is "etc") or status file ("run"); zeros if it is missing. */
FsSeen domain_query(const Core *c, const char *top, const char *name);
/*
 * The mtime of a definition is the evidence of when it was last edited. So a change that only respells its paths stands
 * between these two calls, and does not count. The second call also tidies up after a crash.
 */
int domain_keep_time(const Core *c, const char *name, struct storaged_error *err);
void domain_restore_time(const Core *c, const char *name);
bool domain_has_kept_time(const Core *c, const char *name);
/* Returns the file status of a domain's `folder`, which is "snapshot" or "checkpoint". */
FsSeen domain_query_history(const Core *c, const char *folder, const char *name);
/* Returns a file status that changes with the domain's definition, snapshots and checkpoints. */
FsSeen domain_query_all(const Core *c, const char *name);
/* Appends the names of the domains that are defined ("etc") or active ("run"), according to libvirt's files. */
int domain_list_names(const Core *c, const char *top, StrList *ret, struct storaged_error *err);
/* Tells whether the domain's next start would restore saved memory. */
bool domain_has_managed_save(const Core *c, const char *name);
/* Tells whether a definition gives its guest UEFI variables or a TPM. */
static inline bool domain_has_firmware_state(const char *xml)
{
        return strstr(xml, "<nvram") || strstr(xml, " firmware='efi'") || strstr(xml, "<tpm ");
}
/* Tells whether a file exists at the place of storaged's libvirt hook. */
bool domain_has_hook(const Core *c);
/* Sets *ret to the process id of the domain's QEMU, or to 0, without asking libvirt. */
int domain_read_pid(const Core *c, const char *name, pid_t *ret, struct storaged_error *err);

/*
 * Returns whether a start that failed with `code` may succeed later, because the cause is not the guest: a busy lock, a
 * slow storage, or a brief loss of quorum.
 */
bool domain_may_start_later(int code);

/* These ask libvirt for a domain's state, and the second also for its XML. *ret must be zeroed or an earlier result. */
int job_domain_get(Job *j, const char *name, Domain *ret, struct storaged_error *err);
int job_domain_read(Job *j, const char *name, Domain *ret, struct storaged_error *err);

int job_domain_do(Job *j, const char *name, enum domain_action action, struct storaged_error *err);
/* Defines a domain, and gives libvirt the keys for the guest's disks on RBD storages. */
int job_domain_define(Job *j, const char *xml, struct storaged_error *err);
/* Runs an operation of storaged-libvirt, and adds the name to `args`. `name`, `args` and `ret` may be NULL. */
int job_domain_call(Job *j, const char *op, const char *name, json_object *args, json_object **ret,
                    struct storaged_error *err);

/*
 * Reads a domain's stored definition (`top` is "etc") or status file ("run"). The caller frees the result, which may be
 * NULL.
 */
char *domain_read_file(const Core *c, const char *top, const char *name);
/* The name of the defined domain with this UUID, or NULL. The caller frees it. */
char *domain_find_name(const Core *c, const char *uuid);
/* Reads the UUID from the file of the domain's definition. The result is "" if there is none. */
void domain_read_uuid(const Core *c, const char *name, char ret[static DOMAIN_UUID_SIZE]);
/* The first of libvirt's status files that contains the text, or NULL. The caller frees it. */
char *domain_find_status(const Core *c, const char *text);
/* The status file of the active guest with this UUID, or NULL. The caller frees it. */
char *domain_find_status_of(const Core *c, const char *uuid);
/* Whether libvirt's files show that this guest runs here, and is not being migrated away. */
bool domain_is_staying(const Core *c, const char *uuid);
/*
 * Takes this node's lock on the set of the domain's disks. Whoever adds or removes a disk holds it throughout, and a
 * migration holds it from reading the disks until its journal exists.
 */
int job_domain_lock_disks(Job *j, const Guest *g, ClusterLock **ret, struct storaged_error *err);
