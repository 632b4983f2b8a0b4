/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * What is known about a volume that is to move. Answers of other rooms are read once, into the first three structs.
 * Each keeps its answer in `json`, because the journal has it verbatim; their texts are borrowed from it.
 */
#include "core/volume/move-state.h"
#include "modules/guest/inventory.h"

/* From volume_info(). */
typedef struct VolumeName {
        json_object *json;
        const char *storage;
        const char *basename; /* the template of a linked clone, or NULL */
        uint32_t content;     /* enum storaged_content */
        uint32_t vmid;        /* 0: none */
        bool is_template;
} VolumeName;

/* From VOLUME_STAT. What is not known is NULL or 0. */
typedef struct VolumeStat {
        json_object *json;
        const char *format, *path, *parent, *notes;
        uint64_t size, used;
        uint64_t file_size;  /* with its holes */
        uint64_t chain_used; /* by the files of its snapshots */
        uint64_t thin_used;  /* by the data of a thin disk and its snapshots */
        bool is_thin;
        int64_t ctime;
        bool has_size, has_used;
        bool is_protected, is_encrypted, has_data_file, has_inner_snapshots, has_bitmaps;
} VolumeStat;

/* From guest_find_use(). Without a guest, the owner is GUEST_NONE. */
typedef struct GuestUse {
        json_object *json; /* as the journal stores it */
        Guest guest;       /* without its needs; it is_running only if it has the volume attached */
        DiskRef disk;      /* zeroed unless has_disk */
        bool has_disk;     /* false for an unused disk, and for one that only a snapshot has */
        bool needs_file, rules_out_chains, is_in_snapshot;
        bool has_formats;
        uint32_t formats;               /* enum storaged_format: what it accepts besides the present one */
        VEC(struct GuestUse) followers; /* other guests that share a snippet or an ISO image */
} GuestUse;

/* Zeroed is empty. */
typedef struct Source {
        char *volid;
        VolumeName name;
        VolumeStat stat;
        VolumeMoveState move_state;
        GuestUse use;  /* not read if it has a mark */
        char *problem; /* why no guest can follow it, instead of `use` */
        char *holder;  /* the node that has its lease, or NULL */
        char *overlay; /* the path of an image that is built on it, or NULL */
        StrList snapshots;
        uint64_t largest_snapshot; /* its virtual size, if the storage tells */
        bool has_vmstate;          /* a snapshot contains the guest's memory */
        bool is_in_guest_snapshot; /* the guest's configuration refers to its snapshots */
        bool is_link;              /* a symbolic link */
        char *base;                /* where its template has moved to, or NULL */
        bool has_base_used;
        uint64_t base_used; /* by its template */
} Source;

/* These replace *ret, and take a reference to `o`, which may be NULL or their own. */
void volume_name_read(json_object *o, VolumeName *ret);
void volume_stat_read(json_object *o, VolumeStat *ret);
/* 0 or -ENOMEM. */
int guest_use_read(json_object *o, GuestUse *ret);

void volume_stat_deinit(VolumeStat *s);
void guest_use_deinit(GuestUse *u);
void source_deinit(Source *s);

/* A guest's disk, unlike an ISO image, a backup or a snippet. */
bool source_is_image(const Source *s);
/* Templates and files are only read, by any number of nodes. */
bool source_needs_lease(const Source *s);

/* These replace *ret. */
int move_stat(Job *j, const char *volid, VolumeStat *ret, struct storaged_error *err);
/* Who uses the volume now, on any node. */
int move_find_use(Job *j, const char *volid, GuestUse *ret, struct storaged_error *err);

/* `guests` NULL: they are asked now. Deinit *ret also after an error. */
int source_read(Job *j, const Inventory *guests, const char *volid, Source *ret, struct storaged_error *err);
/* Sets its holder anew. */
int source_read_holder(Job *j, Source *s, struct storaged_error *err);
/* -EBUSY if it was resized or its snapshots have changed since it was read. Otherwise its stat is new. */
int source_check_unchanged(Job *j, Source *s, struct storaged_error *err);
/* A whole LUN has no VMID in its name, and libvirt's guests have none either. 0 changes nothing. */
int source_give_vmid(Source *s, uint32_t vmid, struct storaged_error *err);
