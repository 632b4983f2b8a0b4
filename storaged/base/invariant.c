/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Refuses the write of a record that breaks an invariant, or aborts in tests. */
#include "base/invariant.h"

#include <errno.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/macro.h"

int invariant_refuse(const char *object, const char *rule, struct storaged_error *err)
{
        log_error("broken invariant: %s: %s", object, rule);
        if (getenv("STORAGED_ABORT_ON_BUG"))
                abort();
        return error_set(err, -ENOTRECOVERABLE,
                         MSG(RECORD_NOT_WRITTEN_BECAUSE_BUG, "the record of '%s' was not written because of a bug in "
                                                             "storaged (%s): please report it, with this node's log"),
                         object, rule);
}
