/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * Reads and writes the files that store one lease or migration ticket. Such a file is named after the volume's
 * canonical id. A linked clone also has an alias, which is the id that includes its template's name. The record names
 * that alias. Earlier releases have also stored a copy of the file under it.
 */
#include "core/volume/lease.h"
#include "wire/json.h"

#define ALIAS_VERSIONS_MAX 4

enum alias_naming {
        ALIAS_BY_ID,          /* the file is named after the whole volume id, as for migration tickets */
        ALIAS_BY_NAME,        /* the file is named after the volume, in its storage's directory, as for leases */
        ALIAS_BY_LISTED_NAME, /* like ALIAS_BY_NAME, for an id that has its template, so no search is needed */
};

typedef struct AliasFiles {
        json_object *versions[ALIAS_VERSIONS_MAX]; /* one for each file; the canonical one is first */
        size_t n;
        char *volume;  /* the volume id that includes the template, if known; else the canonical id */
        char *damaged; /* the path of the damaged file, after -EBADMSG */
} AliasFiles;

void alias_files_deinit(AliasFiles *f);

/*
 * Reads all existing files of a lease or migration ticket. `path` is the path of the file under the canonical id.
 * `volume` is the volume's id, with or without its template.
 */
int alias_read(const char *path, enum alias_naming naming, const char *volume, AliasFiles *ret);
/*
 * Sets whether a single, cached listing of each directory is enough to find the aliases. That is true as long as all
 * nodes write the canonical record first, name the alias in it, and remove it last.
 */
void alias_list_once(bool is_enough);
/* Returns whether the volume id includes a template's name, as the alias of a linked clone does. */
bool alias_is(const char *volume);
/* Stores `record`, whose "volume" and "alias" are set here. `volume` comes from alias_read(). */
int alias_write(const char *path, enum alias_naming naming, const char *volume, json_object *record,
                const Fence *fence);
/* Removes all files of the lease or migration ticket. `volume` comes from alias_read(). */
int alias_remove(const char *path, enum alias_naming naming, const char *volume, const Fence *fence);
