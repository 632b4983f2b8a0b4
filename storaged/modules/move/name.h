/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Chooses the name of a moved disk. Pure. */
#include "base/str.h"
#include "wire/volname.h"

#define DISK_NAME_SIZE 256

typedef struct NameSpec {
        const char *from; /* the source's volume id */
        const char *format;
        enum storaged_naming naming; /* of the target */
        uint32_t vmid;
        bool is_template;       /* it is named vm-… first */
        const StrList *taken;   /* volume ids on the target */
        const StrList *awaited; /* of other volumes, which may follow it there */
} NameSpec;

/* vm-100-LABEL, with an extension if the target has them. */
void name_make(const NameSpec *s, const char *label, char ret[static DISK_NAME_SIZE]);
/* Its own name if the target allows it and it is free, else the next disk number. -EEXIST: it must keep its name. */
int name_choose(const NameSpec *s, char ret[static DISK_NAME_SIZE]);
