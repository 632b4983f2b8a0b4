/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Lets the modules check, prepare and complete a change of a storage's definition (core/module-hooks.h). */
#include "core/config/pairs.h"
#include "core/job/job.h"
#include "core/storage/sharing.h"

/* A change that is under way. Its pointers stay valid while the job waits. */
struct Defining {
        const char *id;
        const StorageConfig *storage; /* as it will be; NULL: it is removed */
        const Pairs *given;           /* the properties that are set */
        const StrList *removed;       /* the properties that are deleted; or NULL */
        Sharing *sharing;             /* all zero if nobody has asked yet */
        StrList warnings;             /* for the reply */
        bool is_new, is_forced, is_dry_run;
};

/* Runs the hooks that come before the write of storage.cfg. Each of them may refuse the change. */
int job_defining_begin(Job *j, Defining *d, struct storaged_error *err);
/* Runs the hooks that come after the write. Call it even if job_defining_begin() has failed, except in a dry run. */
void job_defining_end(Job *j, Defining *d, bool is_written);
