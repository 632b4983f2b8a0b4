/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Decides whether a node's definition of a guest, called its copy, may start and replace the cluster's record. Pure. */
#include <stdbool.h>

/* How the record's disks have changed since the copy last had them. */
enum copy_age {
        COPY_AGE_UNKNOWN,  /* the node has never seen the copy with the record's disks */
        COPY_AGE_LATEST,   /* they have not changed, so a difference is an edit on this node */
        COPY_AGE_RETURNED, /* they have changed and changed back, as after a snapshot and its commit */
        COPY_AGE_OLDER,
};

typedef struct CopyFacts {
        bool has_record;
        bool is_publisher;  /* the record's definition came from this node */
        bool is_superseded; /* `guest recover` has taken the guest from this node */
        bool is_released;   /* the record's owner no longer defines the guest */
        bool is_defined_since_release;
        bool is_record_idle; /* its disks come from the edit of a stopped copy, which has not started since */
        bool has_same_disks;
        bool has_switched; /* a disk that both have is on different images */
        bool is_derived;   /* the copy still has an image that it had when it last agreed with the record */
        bool is_unrelated; /* it shares no image, base or overlay with the owner's definition */
        bool is_running;
        enum copy_age age;
} CopyFacts;

enum copy_verdict {
        COPY_CURRENT,    /* it may start, and may replace the record */
        COPY_UNRELATED,  /* another guest with the same UUID, as from a restore: it may start, but has no record */
        COPY_OUTDATED,   /* it may name images that the guest has left */
        COPY_SUPERSEDED, /* it lacks every change since the guest's recovery, and is about to be undefined */
};

enum copy_verdict copy_judge(const CopyFacts *f);
