/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Which storage this node reaches under a name: the plugin's `identify`, in a worker. */
#include "core/job/job.h"

#define IDENTITY_MARK_SIZE 33

typedef struct IdentityCall {
        const char *storage;
        const char *text; /* the section of storage.cfg that defines it; NULL: this node's storage.cfg does */
        const char *mark; /* "none", "write", "look", "remove" */
        const char *name; /* of the mark: 32 hexadecimal digits; NULL for "none" */
        bool is_used;     /* for "none": the storage is about to be added, so activate it now if its type is probed */
        bool is_undone;   /* for "remove": the storage was not accepted, so deactivate it again */
} IdentityCall;

/* A new name for a mark. */
void identity_make_mark(char ret[static IDENTITY_MARK_SIZE]);
/* Asks the storage what it reaches. *ret gets {"kind", "id", "detail", "mark"}. */
int job_identify(Job *j, const IdentityCall *call, json_object **ret, struct storaged_error *err);
/*
 * The section that defines `s`, for a node whose storage.cfg does not have it yet. The caller frees it; NULL: out of
 * memory.
 */
char *identity_section(const StorageConfig *s);
/* The storage in such a section, if this node can use it; else NULL with `err`. */
const StorageConfig *identity_find_given(const Core *c, const Config *parsed, const char *storage,
                                         struct storaged_error *err);
