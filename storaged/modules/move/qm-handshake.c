/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/move/qm-handshake.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "base/alloc.h"

static const char *const names[HANDSHAKE_STEP_MAX] = {
        NULL, "unguarded", "guarded", "waiting", "switching", "switched", "cancelled",
};

char *handshake_get_prefix(const Core *c, const MoveDisk *d)
{
        return xasprintf("%s/qm-%s", c->paths.run, d->id);
}

static char *get_path(const Core *c, const MoveDisk *d, enum handshake_step step)
{
        AUTO(freep) char *prefix = handshake_get_prefix(c, d);

        return xasprintf("%s.%s", prefix, names[step]);
}

enum handshake_step handshake_read(const Core *c, const MoveDisk *d)
{
        for (enum handshake_step step = HANDSHAKE_STEP_MAX - 1; step > HANDSHAKE_NONE; step--) {
                AUTO(freep) char *path = get_path(c, d, step);

                if (access(path, F_OK) == 0)
                        return step;
        }
        return HANDSHAKE_NONE;
}

int handshake_advance(const Core *c, const MoveDisk *d, enum handshake_step from, enum handshake_step to,
                      struct storaged_error *err)
{
        AUTO(freep) char *old = get_path(c, d, from), *new = get_path(c, d, to);

        return rename(old, new) < 0
                       ? error_set(err, -errno, MSG(CANNOT_WRITE, "can't write %s: %s"), new, strerror(errno))
                       : 0;
}

void handshake_forget(const Core *c, const MoveDisk *d)
{
        for (enum handshake_step step = HANDSHAKE_NONE + 1; step < HANDSHAKE_STEP_MAX; step++) {
                AUTO(freep) char *path = get_path(c, d, step);

                (void) unlink(path); /* what remains is gone after the next boot */
        }
}
