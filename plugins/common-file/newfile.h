/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* New guest images: get a name, are created as a temporary, and published when complete. */
#include "common-file/filestore.h"
#include "common-file/store.h"

typedef struct NewFile {
        uint32_t vmid;
        uint32_t format;          /* one bit */
        bool is_picked;           /* chosen by us, not by the caller */
        bool has_made_dir;        /* the guest had no directory before */
        bool is_mostly_empty;     /* it gets no tables for its holes */
        char file[TREE_NAME_MAX]; /* vm-100-disk-0.raw */
        char rel[TREE_PATH_MAX];  /* images/100/vm-100-disk-0.raw */
        StoreTmp tmp;
} NewFile;

#define NEWFILE_INIT (NewFile){ 0 }

/* Unless it was published, removes the temporary, and the guest's directory if that is new and empty. */
void newfile_dropp(NewFile *f);

/*
 * Uses the requested file name (errors have the parameter "filename"; -EEXIST: taken), or picks
 * PREFIX-<vmid>-disk-<n>.<format>.
 */
int newfile_name(FileStore *fs, uint32_t vmid, uint32_t format, const char *prefix, const char *wanted, NewFile *ret,
                 struct storaged_error *err);
/* Creates the guest's directory and chooses the temporary's name; doesn't create the file. */
int newfile_prepare(FileStore *fs, Tree *tree, NewFile *f, struct storaged_error *err);
/* Creates the temporary: an empty image of that size. */
int newfile_make_image(FileStore *fs, NewFile *f, uint64_t bytes, struct storaged_error *err);
/* Renames the temporary without replacing anything. If a picked name is taken meanwhile, tries the next one. */
int newfile_publish(FileStore *fs, NewFile *f, const char *prefix, struct storaged_error *err);
