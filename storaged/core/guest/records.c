/* SPDX-License-Identifier: GPL-2.0-or-later */
/* They are read without the lock of the storage, since each is replaced atomically. */
#include "core/guest/records.h"

#include "core/volume/mark.h"

static int load(Core *c, void *data, struct storaged_error *err)
{
        AUTO(freep) char *lease = NULL, *ticket = NULL, *mark = NULL;
        AUTO_JSON *found = NULL;
        VolumeRecords *v = data;
        char storage[STORAGE_ID_MAX];
        const char *volname;
        int r = volid_split(v->volid, storage, &volname, err);

        if (r < 0)
                return r;
        if (lease_path(&c->paths, storage, volname, false, &lease) < 0 ||
            ticket_path(&c->paths, v->volid, &ticket) < 0 || mark_path(&c->paths, v->volid, false, &mark) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        r = lease_load(lease, v->volid, &v->lease, err);
        if (r >= 0)
                r = ticket_load(ticket, v->volid, &v->ticket, err);
        if (r >= 0)
                r = mark_load(mark, &found, err);
        v->is_moving = found && !str_eq(json_get_string(found, "state"), "moved");
        return r;
}

int job_read_records(Job *j, const char *volid, VolumeRecords **ret, struct storaged_error *err)
{
        AUTO(freep) VolumeRecords *v = calloc(1, sizeof(*v));
        int r;

        if (!v)
                return error_set(err, -ENOMEM, "out of memory");
        v->volid = volid;
        r = job_aside(j, load, v, err);
        if (r >= 0)
                *ret = TAKE(v);
        return r;
}
