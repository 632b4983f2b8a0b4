/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* What this node remembers about a libvirt guest until it has seen the guest end with a correct definition. */
#include "core/core.h"
#include "wire/domain-xml.h"

typedef struct LastRun {
        bool has_run;          /* the guest runs, or has ended without storaged seeing a saved definition */
        uint64_t commit_ns;    /* the time of the definition's file when a block job last wrote to a backing file */
        uint64_t suspected_ns; /* the time of the definition's file when a start was first refused, or 0 */
        /* Two versions of the guest's disks. Where they differ, the guest must not start on the outdated image. */
        DomainDisks outdated, current;
        uint64_t revert; /* the hook's timestamp of the refused snapshot revert that selected `outdated`; or 0 */
} LastRun;

void last_run_deinit(LastRun *run);
/* Reads the guest's record into a zeroed struct, which stays zeroed if there is no record. */
void last_run_load(const Core *c, const char *uuid, LastRun *ret);
/* Stores the record, or removes it if it says nothing. A record that exists can be changed even on a full disk. */
int last_run_store(const Core *c, const char *uuid, const LastRun *run, struct storaged_error *err);
/* Clears `outdated`, `current` and `revert`. */
void last_run_clear_images(LastRun *run);
