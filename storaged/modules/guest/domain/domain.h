/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Defines, starts and stops the libvirt domains of this node, by name. -ESRCH: there is no such domain; -ECONNREFUSED:
 * libvirt does not answer.
 */
#include <string.h>

#include "core/job/job.h"

enum domain_action {
        DOMAIN_START,    /* fine if it is active */
        DOMAIN_SHUTDOWN, /* asks the guest, and does not wait; fine if it is not active */
        DOMAIN_KILL,     /* fine if it is not active, or does not exist */

        DOMAIN_UNDEFINE, /* keeps its NVRAM and TPM state; fine if it does not exist */
        DOMAIN_AUTOSTART_ON,
        DOMAIN_AUTOSTART_OFF,
};

/* Why it is not active. libvirt forgets that when it restarts. */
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
        char *xml;                  /* the inactive definition, with its passwords; only from job_domain_read() */
        bool is_active, is_running; /* a paused one is only active */
        bool is_persistent, has_autostart;
        enum domain_end end;
        uint64_t memory; /* bytes */
} Domain;

void domain_deinit(Domain *d);
/* The state of its definition (`top` is "etc") or of its status file ("run"); all 0 if there is none. */
FsSeen domain_query(const Core *c, const char *top, const char *name);
/* That of its `folder` "snapshot" or "checkpoint". */
FsSeen domain_query_history(const Core *c, const char *folder, const char *name);
/* That of its definition, but it also changes with its snapshots and checkpoints. */
FsSeen domain_query_all(const Core *c, const char *name);
/* Appends the names of those that are defined ("etc") or active ("run"), by libvirt's files. */
int domain_list_names(const Core *c, const char *top, StrList *ret, struct storaged_error *err);
/* Whether its next start would restore its memory. */
bool domain_has_managed_save(const Core *c, const char *name);
/* Whether that definition gives it UEFI variables or a TPM. */
static inline bool domain_has_firmware_state(const char *xml)
{
        return strstr(xml, "<nvram") || strstr(xml, " firmware='efi'") || strstr(xml, "<tpm ");
}
/* Whether libvirt has a hook where ours belongs. */
bool domain_has_hook(const Core *c);
/* Its QEMU, or 0. It does not ask libvirt. */
int domain_read_pid(const Core *c, const char *name, pid_t *ret, struct storaged_error *err);

/* Whether this refusal of a start says nothing about the guest: a busy lock, a slow storage, a gap in the quorum. */
bool domain_may_start_later(int code);

/* These replace *ret, which is zeroed or an earlier result. */
int job_domain_get(Job *j, const char *name, Domain *ret, struct storaged_error *err);
int job_domain_read(Job *j, const char *name, Domain *ret, struct storaged_error *err);

int job_domain_do(Job *j, const char *name, enum domain_action action, struct storaged_error *err);
/* Also gives libvirt the keys of the guest's disks on RBD storages. */
int job_domain_define(Job *j, const char *xml, struct storaged_error *err);
/* Any operation of storaged-libvirt that takes a name. It adds to `args`. `name`, `args` and `ret` may be NULL. */
int job_domain_call(Job *j, const char *op, const char *name, json_object *args, json_object **ret,
                    struct storaged_error *err);

/* Its stored definition (`top` is "etc") or its status file ("run"), or NULL. The caller frees it. */
char *domain_read_file(const Core *c, const char *top, const char *name);
/* The first of libvirt's status files that contains the text, or NULL. The caller frees it. */
char *domain_find_status(const Core *c, const char *text);
/* Whether libvirt's files show that this guest runs here, and is not being migrated away. */
bool domain_is_staying(const Core *c, const char *uuid);
