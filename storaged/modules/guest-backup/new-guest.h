/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Creates a libvirt guest on new volumes, from the description of an original. restore.c takes the original from a
 * backup, and clone.c from a stopped guest. The functions are in the order in which they are called.
 *
 * The volumes' names end in a random part. So they can be recorded before they exist, and removing them after a crash
 * can't hit a volume of somebody else. Defining the guest is the last step, and the one that makes the volumes stay.
 */
#include "modules/guest-backup/calls.h"
#include "wire/backup-manifest.h"
#include "wire/domain-xml.h"

typedef struct NewGuest {
        /* The caller sets these. The pointers are borrowed. */
        const Manifest *original;
        json_object *files; /* the original's definition and firmware files, packed */
        const char *name;
        char uuid[DOMAIN_UUID_SIZE]; /* unless it is the original's, the guest also gets new MAC addresses */
        const char *format;          /* of the disks; NULL: the storage's default, or qcow2 if a disk was that */
        uint32_t vmid;               /* the number in the names of the volumes; 0: one that nobody uses */
        bool is_clone;

        /* The struct owns the rest. */
        Limit *limit;         /* paces the copies; the caller sets it */
        StrList volids;       /* the new volumes, in the order of the original's disks */
        json_object *targets; /* the argument "disks" of the helper's call "backup-define" */
        json_object *space;   /* {a storage: the least number of bytes that its new volumes take} */
        json_object *trial;   /* the answer to that call's dry run, or NULL */
        Core *core;           /* is set while the guest is counted in the module's state */
} NewGuest;

void new_guest_deinit(NewGuest *x);

int new_guest_check_name(const char *name, struct storaged_error *err);
/* Fails if this node can't put new disks on the storage now. `format` may be NULL. Does no I/O. */
int new_guest_check_storage(Core *c, const char *storage, const char *format, struct storaged_error *err);
void new_guest_make_uuid(NewGuest *x);

/* Chooses a VMID unless the guest has one. No other guest that this node is creating gets the same. */
int job_new_guest_begin(Job *j, NewGuest *x, struct storaged_error *err);
/* Chooses the volume for the original's next disk, which is a copy on `storage`. */
int new_guest_plan_copy(NewGuest *x, const char *storage, struct storaged_error *err);
/* Does the same for a linked clone of a template on `storage`. */
int new_guest_plan_link(NewGuest *x, const char *storage, struct storaged_error *err);
int new_guest_check_space(const NewGuest *x, struct storaged_error *err);
/* Fails if the guest could not be defined. Otherwise sets `trial`. */
int job_new_guest_try(Job *j, NewGuest *x, struct storaged_error *err);
/* Lists the warnings that are known before anything is copied. */
json_object *new_guest_list_warnings(const NewGuest *x);

/* Creates the volume of a disk from the stream that `send` sends. */
int job_new_guest_import(Job *j, const NewGuest *x, size_t disk, BackupCall *send, struct storaged_error *err);
/* Reads the new volume back. Returns -EBADMSG if it has another checksum. */
int job_new_guest_verify(Job *j, const NewGuest *x, size_t disk, const char *checksum, struct storaged_error *err);
/* Defines the guest, once all its volumes exist. The job can no longer be stopped afterwards. */
int job_new_guest_define(Job *j, NewGuest *x, struct storaged_error *err);
/* Logs that the guest exists. `verb` begins the sentence, as "restored" does. */
void job_new_guest_announce(Job *j, const NewGuest *x, const char *verb);
/* Returns {"name"?, "uuid"?, "disks": [{"slot", "volid"}]}. Only a guest that was defined has a name and a UUID. */
json_object *new_guest_to_json(const NewGuest *x);
