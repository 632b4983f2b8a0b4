/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Opens the description of an appliance: a plain .ovf file, or the first .ovf file in an OVA. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

#include "base/try.h"
#include "common-file/layout.h"
#include "common-file/ova.h"
#include "common-file/store.h"

#define DESCRIPTION_MAX (4 << 20)

typedef struct Search {
        FileStore *fs;
        int archive, found;
        struct storaged_error *err;
} Search;

static int take_description(void *userdata, const char *name)
{
        Search *s = userdata;

        if (!ova_is_description(name))
                return 0;
        s->found = ova_read(s->fs->host, s->archive, name, (size_t) 4 * DESCRIPTION_MAX, s->err);
        if (s->found < 0)
                return s->found;
        if (ftruncate(s->found, lseek(s->found, 0, SEEK_CUR)) < 0)
                return store_fail(s->fs, s->err, -errno, "read", name);
        return 1;
}

int filestore_open_appliance(void *self, STORAGED_VOL, int *ret_fd, struct storaged_error *err)
{
        FileStore *fs = self;
        bool is_archive = strcmp(vol->format, "ova") == 0;
        AUTO(closep) int fd = -EBADF;
        char rel[TREE_PATH_MAX];
        struct stat st;
        int r;

        if (!is_archive && strcmp(vol->format, "ovf") != 0)
                return error_set_param(
                        err, -EINVAL, "volume",
                        MSG(NO_APPLIANCE_NAME_OVA_OVF_FILE, "\"%s\" is no appliance: name an .ova or .ovf file"),
                        vol->volname);
        TRY(store_reach_volume(fs, vol, FILESTORE_CONTROL | FILESTORE_DATA, rel, err));
        fd = tree_local_openat(fs->data, rel, O_RDONLY | O_NONBLOCK, 0);
        if (fd < 0)
                return store_fail_volume(fs, err, fd, "read", vol, rel);
        if (is_archive) {
                AUTO(closep) int archive = TAKE_FD(fd);
                Search s = { .fs = fs, .archive = archive, .found = -EBADF, .err = err };

                r = ova_list(fs->host, archive, take_description, &s, err);
                fd = s.found;
                if (r < 0)
                        return r;
                if (r == 0)
                        return error_set(err, -EINVAL, MSG(OVA_NO_OVF_FILE_INSIDE, "the OVA has no .ovf file inside"));
        }
        if (fstat(fd, &st) < 0 || !S_ISREG(st.st_mode) || st.st_size > DESCRIPTION_MAX)
                return error_set(
                        err, -EINVAL,
                        MSG(DESCRIPTION_NOT_FILE_MOST_MIB, "the description of \"%s\" is not a file of at most %d MiB"),
                        vol->volname, DESCRIPTION_MAX >> 20);
        *ret_fd = TAKE_FD(fd);
        return 0;
}
