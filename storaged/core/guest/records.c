/* SPDX-License-Identifier: GPL-2.0-or-later */
/* They are read without the lock of the storage, since each is replaced atomically. */
#include "core/guest/records.h"

#include "core/config/config.h"
#include "core/volume/mark.h"
#include "core/volume/shared-disk.h"

static int load(Core *c, void *data, struct storaged_error *err)
{
        AUTO(freep) char *lease = NULL, *ticket = NULL, *mark = NULL;
        AUTO(mark_deinit) Mark found = { 0 };
        VolumeRecords *v = data;
        char storage[STORAGE_ID_MAX];
        const char *volname;
        int r = volid_split(v->volid, storage, &volname, err);

        if (r < 0)
                return r;
        if (lease_path(&c->paths, storage, volname, v->is_local, &lease) < 0 ||
            ticket_path(&c->paths, v->volid, &ticket) < 0 || mark_path(&c->paths, v->volid, v->is_local, &mark) < 0)
                return error_set(err, -ENOMEM, "out of memory");
        r = lease_load(lease, v->volid, &v->lease, err);
        if (r >= 0)
                r = ticket_load(ticket, v->volid, &v->ticket, err);
        if (r >= 0)
                r = mark_load(mark, &found, err);
        v->is_moving = found.state != MARK_NONE && found.state != MARK_MOVED;
        if (r >= 0)
                r = shared_disk_get(&c->paths, v->volid, err);
        v->is_shared_disk = r > 0;
        return r < 0 ? r : 0;
}

int job_read_records(Job *j, const char *volid, VolumeRecords **ret, struct storaged_error *err)
{
        AUTO(freep) VolumeRecords *v = calloc(1, sizeof(*v));
        char storage[STORAGE_ID_MAX];
        const StorageConfig *s;
        const char *volname;
        int r = volid_split(volid, storage, &volname, err);

        if (r < 0)
                return r;
        if (!v)
                return error_set(err, -ENOMEM, "out of memory");
        s = config_find(job_get_core(j)->config, storage);
        v->is_local = s && !s->is_shared;
        v->volid = volid;
        r = job_aside(j, load, v, err);
        if (r >= 0)
                *ret = TAKE(v);
        return r;
}
