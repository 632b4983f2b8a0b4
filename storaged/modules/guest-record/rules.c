/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Judges a node's definition of a guest; see rules.h. tests/model/guest-record.pml is a model of these rules. */
#include "modules/guest-record/rules.h"

/* Whether the administrator has evidently chosen the copy's disks over those of the record. */
static bool is_chosen(const CopyFacts *f)
{
        if (f->age == COPY_AGE_LATEST || f->is_defined_since_release)
                return true;
        /* An edit on another node does not outdate the guest that is running. */
        if (f->is_running && f->is_record_idle)
                return true;
        if (f->age == COPY_AGE_OLDER)
                return false;
        if (!f->has_switched)
                return true;
        /* A running copy that is new here has arrived by a migration that gave it other paths. */
        return f->age == COPY_AGE_UNKNOWN && (f->is_running || f->is_released);
}

enum copy_verdict copy_judge(const CopyFacts *f)
{
        if (f->is_superseded)
                return COPY_SUPERSEDED;
        if (!f->has_record || f->has_same_disks || f->is_publisher)
                return COPY_CURRENT;
        if (f->is_unrelated && !f->is_derived)
                return COPY_UNRELATED;
        return is_chosen(f) ? COPY_CURRENT : COPY_OUTDATED;
}
