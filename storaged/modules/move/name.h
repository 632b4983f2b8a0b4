/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Chooses the name of a moved disk. Does no I/O. */
#include "base/str.h"
#include "wire/volname.h"

#define DISK_NAME_SIZE 256
#define CLONE_VMID_FIRST 900000000

typedef struct NameSpec {
        const char *from; /* the source's volume id */
        const char *format;
        enum storaged_naming naming; /* the naming scheme of the target storage */
        uint32_t vmid;
        /* The disk is a template. Its copy is first named vm-…, and renamed when it becomes a template. */
        bool is_template;
        const StrList *taken;   /* volume ids on the target */
        const StrList *awaited; /* ids of other volumes that may move to the target later */
} NameSpec;

/* Builds the name vm-VMID-LABEL, with an extension if the target needs one. */
void name_make(const NameSpec *s, const char *label, char ret[static DISK_NAME_SIZE]);
/*
 * Chooses the disk's present name if the target allows it and it is free, and otherwise the next free disk number.
 * Returns -EEXIST if the name of a cloud-init drive is taken, because such a drive must keep its name.
 */
int name_choose(const NameSpec *s, char ret[static DISK_NAME_SIZE]);
/*
 * Derives a temporary VMID from random hexadecimal digits. A storage chooses the name of a linked clone itself, so only
 * such a VMID can be recorded before the clone exists.
 */
uint32_t name_make_clone_vmid(const char *digits);
