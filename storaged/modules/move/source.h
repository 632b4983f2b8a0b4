/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/*
 * The facts about a volume that is to move. VolumeName, VolumeStat and GuestUse are parsed from JSON answers of the
 * core and of the module `guest`. Each struct keeps its answer in `json`, because the journal stores the answer
 * verbatim. The strings are borrowed from `json`.
 */
#include "core/volume/move-state.h"
#include "modules/guest/inventory.h"
#include "modules/move/copy-presence.h"

/* The parts of a volume's name, from volume_info(). */
typedef struct VolumeName {
        json_object *json;
        const char *storage;
        const char *basename; /* the template of a linked clone, or NULL */
        uint32_t content;     /* enum storaged_content */
        uint32_t vmid;        /* 0 if the name has no VMID */
        bool is_template;
} VolumeName;

/* The answer to VOLUME_STAT. Unknown values are NULL or 0. */
typedef struct VolumeStat {
        json_object *json;
        const char *format, *path, *parent, *notes;
        uint64_t size, used;
        uint64_t file_size;    /* the length of the file, including holes */
        uint64_t chain_used;   /* bytes used by the files of the volume's snapshots */
        uint64_t thin_used;    /* bytes used by the data of a thin disk and its snapshots */
        uint64_t cluster_size; /* bytes in a cluster of a qcow2 disk on LVM, or 0 */
        bool is_thin;
        int64_t ctime;
        bool has_size, has_used;
        bool is_protected, is_encrypted, has_data_file, has_inner_snapshots, has_bitmaps;
} VolumeStat;

/* How a guest uses a volume, from guest_find_use(). If no guest uses the volume, guest.owner is GUEST_NONE. */
typedef struct GuestUse {
        json_object *json; /* the answer, which the journal stores verbatim */
        Guest guest;       /* has no disk references; `is_running` is set only if the volume is attached */
        DiskRef disk;      /* zeroed unless has_disk */
        bool has_disk;     /* false for an unused disk, and for a disk that only a snapshot has */
        bool needs_file, rules_out_chains, is_in_snapshot;
        bool has_formats;
        uint32_t formats;               /* the other formats that the guest accepts (enum storaged_format) */
        VEC(struct GuestUse) followers; /* other guests that share a snippet or an ISO image */
} GuestUse;

/* The source of a move. A zeroed Source is empty. */
typedef struct Source {
        char *volid;
        VolumeName name;
        VolumeStat stat;
        VolumeMoveState move_state;
        enum copy_presence copy; /* if an earlier move has left the volume behind */
        GuestUse use;            /* not read if the volume has a move state */
        char *problem;           /* why no guest can be switched to a copy, or NULL; if set, `use` is empty */
        char *holder;            /* the node that has the volume's lease, or NULL */
        char *overlay;           /* the path of an image that has the volume as its backing file, or NULL */
        StrList snapshots;
        uint64_t largest_snapshot; /* the virtual size of the largest snapshot, or 0 if unknown */
        bool has_vmstate;          /* a snapshot contains the guest's memory */
        bool is_in_guest_snapshot; /* the guest's configuration refers to the volume's snapshots */
        bool is_link;              /* the volume is a symbolic link */
        char *base;                /* the volume id that the clone's template has moved to, or NULL */
        bool has_base_used;
        uint64_t base_used; /* bytes used by the clone's template */
} Source;

/*
 * The *_read() functions parse `o` into *ret, replacing its content, and keep a new reference to `o`. `o` may be NULL,
 * or ret->json itself.
 */
void volume_name_read(json_object *o, VolumeName *ret);
void volume_stat_read(json_object *o, VolumeStat *ret);
/* Parses the answer of guest_find_use() into *ret. Returns 0 or -ENOMEM. */
int guest_use_read(json_object *o, GuestUse *ret);

void volume_stat_deinit(VolumeStat *s);
void guest_use_deinit(GuestUse *u);
void source_deinit(Source *s);

/* Returns true for a guest's disk, and false for an ISO image, a backup or a snippet. */
bool source_is_image(const Source *s);
/* Returns true if the source needs a lease. Templates and files don't: they are only read, by any number of nodes. */
bool source_needs_lease(const Source *s);

/* Reads the size, format and other properties of a volume, and replaces *ret with them. */
int move_stat(Job *j, const char *volid, VolumeStat *ret, struct storaged_error *err);
/* Finds the guest that uses the volume now, on any node, and replaces *ret. */
int move_find_use(Job *j, const char *volid, GuestUse *ret, struct storaged_error *err);

/*
 * Collects all facts about a volume. If `guests` is NULL, the guests are scanned now. Deinit *ret even after an error.
 */
int source_read(Job *j, const Inventory *guests, const char *volid, Source *ret, struct storaged_error *err);
/* Reads again which node has the volume's lease, into s->holder. */
int source_read_holder(Job *j, Source *s, struct storaged_error *err);
/* Returns -EBUSY if the volume's size or snapshots have changed since source_read(). Otherwise updates s->stat. */
int source_check_unchanged(Job *j, Source *s, struct storaged_error *err);
/*
 * Gives a disk the VMID for its new name if neither the disk nor its guest has a VMID, as with a whole LUN of a libvirt
 * guest. A `vmid` of 0 changes nothing.
 */
void source_give_vmid(Source *s, uint32_t vmid);
/* Sets s->problem if the definition of a stopped guest gives the disk other layers than a copy would read. */
int source_read_listed_layers(Job *j, Source *s, struct storaged_error *err);
