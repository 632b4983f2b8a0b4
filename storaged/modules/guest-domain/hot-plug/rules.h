/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Decides which hot-plugged disks are unsafe, and how they are taken away from their guest (decision 0100). Pure. */
#include <stdbool.h>

/* What is known for certain about a disk that a running guest may write to. */
typedef struct PlugFacts {
        bool is_hot_plugged;
        bool is_shared;     /* the administrator has allowed several writers */
        bool is_in_transit; /* a migration or a move is in charge of the volume */
        bool is_held_elsewhere;
        bool has_lost_first_disk; /* another node holds a disk with which the guest has started */
        bool is_raw;              /* the guest has the disk as raw, although the volume's name says qcow2 */
        bool is_qcow2;            /* with `is_raw`: the volume really holds a qcow2 image */
} PlugFacts;

enum plug_verdict {
        PLUG_LEAVE,
        PLUG_HELD_ELSEWHERE,
        PLUG_QCOW2_AS_RAW,
        PLUG_LACKS_HEADER, /* the image is lost, or the volume has long been used as raw: this is only reported */
};

enum plug_verdict plug_judge(const PlugFacts *f);

/* The progress of taking a guest's unsafe disks away. */
typedef struct RemovalFacts {
        bool has_writable; /* the guest can still write to one of the disks */
        bool has_awaited;  /* a disk is cut off, and the guest is being asked to give its device up */
        bool has_kept;     /* a disk is cut off, and the guest has not given its device up in time */
        bool is_overdue;   /* the time for the awaited disks is up */
        bool is_running;
        bool is_paused_by_us;
} RemovalFacts;

enum removal_step {
        REMOVAL_DONE,
        REMOVAL_WAIT,
        REMOVAL_CUT_OFF, /* pause the guest, and end its access to the disks */
        REMOVAL_RESUME,
        REMOVAL_ASK,     /* ask the guest to give the devices up */
        REMOVAL_GIVE_UP, /* pause the guest, and leave it to the administrator */
};

enum removal_step removal_next(const RemovalFacts *f);
