/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* A volume group as in LVM's last report, which is only repeated after changes. */
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <json-c/json.h>

#include <storaged/error.h>

#include "common-lvm/cmd.h"
#include "common-lvm/dm.h"
#include "common/mda.h"

#define VG_UUID_BYTES 39 /* including dashes and the NUL */

typedef struct VgPv {
        const char *device, *uuid;
        char lun[WWID_SIZE]; /* disk.h; or "" */
        uint64_t begin;      /* bytes before its first extent; 0: unknown */
        MdaState mda;
        bool is_missing;
        bool has_mda; /* it contains metadata */
} VgPv;

/* The strings belong to the report in Vg. */
typedef struct VgLv {
        const char *name, *uuid;
        const char *tags; /* separated by commas */
        const char *layout;
        const char *pool, *origin; /* thin; "" */
        uint64_t bytes;
        int64_t ctime;
        bool is_autoactivated; /* if its group is */
        bool is_skipped;       /* LVM activates it only with -K */
        bool is_moving;        /* pvmove has locked it */
        bool is_loaded;        /* this process has loaded its table since the report */
} VgLv;

typedef struct Vg {
        json_object *report; /* owned; NULL: not read yet */
        const char *uuid;
        const char *lock_type; /* "dlm", "sanlock", "" */
        const char *lock_args; /* dlm: "1.0.0:CLUSTER" */
        const char *system_id; /* of the only host that may use it; or "" */
        uint64_t bytes, free, extent, seqno;
        uint64_t mda_size, mda_free;
        uint64_t n_missing;
        uint64_t number; /* unique for each report */
        VgPv *pvs;
        size_t n_pvs;
        VgLv *lvs; /* sorted by name */
        size_t n_lvs;
        /*
         * Owned: the group without its volumes (extent_map_describe_group()). While that stays the same, the volumes
         * are read from the metadata's text. NULL: only LVM reads this group.
         */
        char *description;
        bool is_sure; /* all metadata areas were read */
        bool is_exported;
        bool is_autoactivated; /* the host activates it at boot */
} Vg;

void vg_deinit(Vg *v);
/*
 * Updates *v, unless the metadata areas are unchanged, and limits LVM to the devices of the VG. -ENOENT: no such VG, or
 * not the one that c->pin has recorded. -ENOTUNIQ: there is no record, and several groups have the name.
 */
int vg_refresh(Vg *v, LvmCmd *c, const char *name, struct storaged_error *err);
/* The same, but first reads the record again, which another node may have changed. */
int vg_reload(Vg *v, LvmCmd *c, const char *name, struct storaged_error *err);
/*
 * Reads the group from the devices to which `c` is limited, without a search and whatever its record says. This is for
 * a copy of the LUNs. LVM does not look at the kernel's devices, which belong to the original. Deinit *ret in any case.
 */
int vg_read_copy(Vg *ret, LvmCmd *c, const char *name, struct storaged_error *err);
/* Makes the next vg_refresh() read the VG in any case. */
void vg_forget(Vg *v);
/* The same, and has LVM itself read it. */
void vg_doubt(Vg *v);
const VgLv *vg_find(const Vg *v, const char *lv);
const VgLv *vg_find_uuid(const Vg *v, const char *uuid_without_dashes);
static inline bool vg_is_shared(const Vg *v)
{
        return v->lock_type && v->lock_type[0] &&
               (v->lock_type[0] == 'd' || v->lock_type[0] == 's' || v->lock_type[0] == 'i');
}
bool vg_has_tag(const char *tags, const char *tag);
/* False: the volume was activated from a copy of a LUN, as the host's LVM may do at boot. */
bool vg_is_beneath(const Vg *v, const DmDevice *d);
