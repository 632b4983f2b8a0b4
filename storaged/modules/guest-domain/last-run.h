/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Stores facts about a libvirt guest's last run on this node, to keep it from starting on outdated images. They are
 * kept until storaged has seen the guest end with a correctly saved definition.
 */
#include "core/core.h"
#include "wire/domain-xml.h"

typedef struct LastRun {
        bool has_run;          /* the guest runs, or has ended without storaged seeing a saved definition */
        uint64_t commit_ns;    /* the mtime of the guest's XML file when a block job last wrote to a backing file */
        uint64_t suspected_ns; /* the mtime of the guest's XML file when a start was first refused, or 0 */
        /* Two versions of the guest's disks. Where they differ, the guest must not start on the outdated image. */
        DomainDisks outdated, current;
        /*
         * If a refused snapshot revert has selected the images in `outdated`: the timestamp that libvirt's hook gave
         * that revert. Otherwise 0.
         */
        uint64_t revert;
        /* The guest's disks during its last block job that could end in a switch to another image. */
        DomainDisks mirrored;
        uint64_t mirrored_ns; /* the mtime of the guest's XML file at that time */
} LastRun;

void last_run_deinit(LastRun *run);
/* Reads the guest's record into a zeroed struct, which stays zeroed if there is no record. */
void last_run_load(const Core *c, const char *uuid, LastRun *ret);
/*
 * Stores the record of the guest's last run, or removes it if it is empty. An existing record can be changed even on a
 * full disk.
 */
int last_run_store(const Core *c, const char *uuid, const LastRun *run, struct storaged_error *err);
/* Gives the path of the guest's record, which the caller frees. */
int last_run_get_path(const Core *c, const char *uuid, char **ret);
/* Clears `outdated`, `current` and `revert`. */
void last_run_clear_images(LastRun *run);
