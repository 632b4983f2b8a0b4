/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Detects the content of a device with libblkid, and reads its LVM label; in a child process, as reading may hang. */
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include "multipath/lvmlabel.h"

#define CONTENT_PARTITIONS_MAX 128 /* as in a GPT */

/* A partition with a physical volume. */
typedef struct ContentPartition {
        int number;
        LvmLabel label;
} ContentPartition;

typedef struct Content {
        char kind[16];      /* none, pv, filesystem, partitions, raid, other, unknown */
        char signature[32]; /* LVM2_member, xfs, gpt, … or "" */
        char label[72], uuid[72];
        char vg[128], pv_uuid[40], vg_uuid[40], lock_type[16];
        char reason[192]; /* why it is unknown */
        size_t n_partitions;
        ContentPartition *partitions; /* owned */
} Content;

typedef struct ContentProbe {
        const char *device;
        Content content; /* result; `unknown`, with a reason, if the device can't be read */
} ContentProbe;

static inline void content_deinit(Content *c)
{
        free(c->partitions);
        *c = (Content) { 0 };
}

/* Detects the content of all devices, each with its own timeout. */
void content_probe(ContentProbe *probes, size_t n);
