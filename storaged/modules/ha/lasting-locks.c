/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/ha/lasting-locks.h"

#include "base/alloc.h"
#include "base/fs.h"
#include "core/config/config.h"
#include "core/volume/volume.h"
#include "wire/guest.h"

#define TABLE_MAX (16u << 20)

bool ha_mount_keeps_locks(const Mount *m)
{
        AUTO(strlist_deinit) StrList options = STRLIST_INIT;

        alloc_check(strlist_split(&options, m->options, ",") >= 0);
        /*
         * The kernel shows local_lock for every NFS mount, and "all" after nolock. QEMU takes POSIX locks, so
         * local_lock=flock does not keep them on the client.
         */
        if (!strlist_has(&options, "local_lock=none") && !strlist_has(&options, "local_lock=flock"))
                return false;
        return strlist_has(&options, "vers=3") || strlist_has(&options, "vers=2");
}

void ha_list_lasting_locks(const Core *c, StrList *ret)
{
        AUTO(freep) char *table = NULL;

        /* Only the kernel's table is read, because a look at the path itself would hang with its server. */
        if (fs_read_file("/proc/self/mountinfo", TABLE_MAX, &table, NULL) < 0 || !strstr(table, "local_lock="))
                return;
        for (size_t i = 0; i < c->config->n_storages; i++) {
                const StorageConfig *s = c->config->storages[i];
                const char *path = storage_config_get(s, "path");
                Mount m;

                if (!s->is_shared || !path)
                        continue;
                if (mounts_text_find(table, path, &m) > 0 && ha_mount_keeps_locks(&m))
                        strlist_append(ret, s->id);
        }
}

bool ha_has_lasting_locks(const Core *c, const char *storage)
{
        AUTO(strlist_deinit) StrList lasting = STRLIST_INIT;

        ha_list_lasting_locks(c, &lasting);
        return strlist_has(&lasting, storage);
}

/* A lock on an ISO image or a template does no harm, because all of its users only read it. */
static bool is_written(const StorageConfig *s, const char *volid)
{
        struct storaged_volname name;

        if (!s || !s->type || volume_parse_leased(s, strchr(volid, ':') + 1, &name, NULL) != 0)
                return true;
        return !name.is_base && (name.content & STORAGED_CONTENT_IMAGES);
}

const char *ha_find_lasting_lock(const Core *c, const StrList *storages, const StrList *volumes)
{
        VEC_EACH (storage, storages)
                VEC_EACH (volid, volumes)
                        if (volid_is_on(*volid, *storage) && is_written(config_find(c->config, *storage), *volid))
                                return *storage;
        return NULL;
}
