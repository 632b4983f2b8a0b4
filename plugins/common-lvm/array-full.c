/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common-lvm/array-full.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/clock.h"

/* Only a write tells whether the array has space again, and the group may not be changed for days. */
#define LIFETIME_USEC (600 * USEC_PER_SEC)

/* Returns NULL if the pin belongs to no storage. */
static char *make_path(const VgPin *pin)
{
        if (!pin->host || !pin->storage)
                return NULL;
        return xasprintf("%s/array-full-%s", pin->host->run_dir, pin->storage);
}

void array_full_note(const VgPin *pin)
{
        AUTO(freep) char *path = make_path(pin);
        AUTO(closep) int fd = path ? open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600) : -1;

        if (fd >= 0) /* the caller reports the refusal in any case */
                (void) dprintf(fd, "%" PRIu64 "\n", now_usec());
}

void array_full_forget(const VgPin *pin)
{
        AUTO(freep) char *path = make_path(pin);

        if (path)
                (void) unlink(path);
}

bool array_full_is_noted(const VgPin *pin)
{
        AUTO(freep) char *path = make_path(pin);
        AUTO(closep) int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
        char when[32] = "";

        if (fd < 0 || read(fd, when, sizeof(when) - 1) <= 0)
                return false;
        return now_usec() - strtoull(when, NULL, 10) < LIFETIME_USEC;
}
