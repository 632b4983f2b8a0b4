/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Status of this node's storages; never waits for one that hangs. */
#include "base/message.h"
#include "core/core.h"
#include "wire/message-codes.h"

/* The CSI plugin looks for the last words, which are those of Proxmox VE. */
#define STATUS_NO_STORAGE PUBLIC_MSG(STORAGE_NOT_FOUND, "storage '%s' does not exist", storage) MESSAGE_NO_STORAGE

typedef struct StatusFilter {
        uint32_t contents;   /* 0: any */
        const char *storage; /* NULL: all */
        bool only_enabled;
        bool with_formats;
        bool is_fresh;      /* asks even those that hang, and waits for some seconds */
        bool is_patient;    /* asks all but those, and waits as long */
        bool as_text;       /* reply with `raw` instead of `data`: much faster for many storages */
        const char *target; /* only storages that this node shares with that one; NULL: all */
        bool (*is_visible)(void *userdata, const char *id); /* gets the userdata of the query; NULL: all */
} StatusFilter;

/*
 * Reply: array sorted by id of {storage, type, content, active, enabled, shared, total, used, avail, used_fraction,
 * state ("active", "inactive", "disabled", "unresponsive", "unsupported", "broken", "unknown"), reason?, age
 * (seconds), problems?, luns?}.
 */
void status_query(Core *c, const StatusFilter *filter, reply_fn fn, void *userdata);
/* Appends one such row, from what is known. 0 or -ENOMEM. */
int status_add_row(StrBuf *b, Core *c, const StorageConfig *s);
/* Whether an active storage is shown as degraded. */
bool status_is_degraded(Core *c, const StorageConfig *s);
