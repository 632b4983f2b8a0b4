/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/guest/libvirt/scratch.h"

#include <fcntl.h>
#include <sys/statvfs.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/message.h"
#include "base/proc.h"
#include "base/try.h"
#include "base/vec.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define DEFAULT_DIRECTORY "/var/lib/libvirt/images"
/* The free space to keep. It is more than a guest writes between two checks. */
#define RESERVE_BYTES (UINT64_C(1) << 30)

static char *name_directory(const char *root, json_object *args)
{
        const char *chosen = json_get_string(args, "scratch");

        return chosen ? xstrdup(chosen) : xasprintf("%s" DEFAULT_DIRECTORY, root);
}

char *scratch_name_file(const char *root, json_object *args, const char *uuid, const char *slot)
{
        AUTO(freep) char *directory = name_directory(root, args);

        return xasprintf("%s/" SCRATCH_PREFIX "%s-%s.qcow2", directory, uuid, slot);
}

static int check_room(const char *root, json_object *args, struct storaged_error *err)
{
        AUTO(freep) char *directory = name_directory(root, args);
        struct statvfs space;

        if (statvfs(directory, &space) < 0)
                return error_set(err, -errno,
                                 MSG(CANNOT_USE_SCRATCH,
                                     "can't use %s for what the guest overwrites during the copy (%m): create it, or "
                                     "choose another directory with `pvesm option set --backup-scratch`"),
                                 directory);
        if ((uint64_t) space.f_bavail * space.f_frsize >= RESERVE_BYTES)
                return 0;
        return error_set(err, -ENOSPC,
                         MSG(SCRATCH_LACKS_ROOM,
                             "%s has less than 1 GiB left for what the guest overwrites during the copy: make room "
                             "there, or choose another directory with `pvesm option set --backup-scratch`"),
                         directory);
}

/*
 * The image gets qemu-img's small clusters, because QEMU saves a whole cluster for each write. libvirt would give it
 * the clusters of the disk.
 */
static int create_file(const char *path, uint64_t size, struct storaged_error *err)
{
        AUTO(freep) char *bytes = xasprintf("%ju", (uintmax_t) size);
        const char *const argv[] = { "qemu-img", "create", "-q", "-f", "qcow2", path, bytes, NULL };
        AUTO(proc_result_deinit) ProcResult result = PROC_RESULT_INIT;
        AUTO(closep) int fd = -EBADF;

        (void) unlink(path); /* a power cut may have left one */
        fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        if (fd < 0)
                return error_set(err, -errno, MSG(CANNOT_WRITE, "can't write %s: %m"), path);
        TRY(proc_run(&(ProcSpec) { .argv = argv, .stdin_fd = -1, .stdout_fd = -1 }, &result, err));
        if (result.status != 0)
                return error_set(err, -EIO, MSG(CANNOT_WRITE, "can't write %s: %s"), path, result.last_error);
        return 0;
}

int scratch_create(virDomain *domain, const char *root, const char *uuid, json_object *args, struct storaged_error *err)
{
        TRY(check_room(root, args, err));
        JSON_EACH (slot, json_get(args, "disks")) {
                AUTO(freep) char *path = scratch_name_file(root, args, uuid, json_object_get_string(slot));
                virDomainBlockInfo info;

                if (virDomainGetBlockInfo(domain, json_object_get_string(slot), &info, 0) < 0)
                        return domain_fail(ACTION_MSG(TO_READ_SIZE_DISK, "read the size of the disk"), err);
                TRY(create_file(path, info.capacity, err));
        }
        return 0;
}

static void list_files(const char *root, const char *uuid, json_object *args, StrList *ret)
{
        AUTO(freep) char *directory = name_directory(root, args), *prefix = xasprintf(SCRATCH_PREFIX "%s-", uuid);
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;

        (void) fs_list_dir(directory, &names);
        VEC_EACH (name, &names) {
                AUTO(freep) char *path = xasprintf("%s/%s", directory, *name);

                if (str_skip(*name, prefix))
                        strlist_append(ret, path);
        }
}

/* Returns whether the file had any data. */
static bool empty_file(const char *path)
{
        AUTO(closep) int fd = open(path, O_WRONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);

        return fd >= 0 && lseek(fd, 0, SEEK_END) > 0 && ftruncate(fd, 0) == 0;
}

int scratch_run(const char *root, const char *uuid, json_object *args, json_object **ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList files = STRLIST_INIT;
        bool has_grown = false;

        if (!json_get(args, "drop") && !json_get(args, "remove"))
                return check_room(root, args, err);
        list_files(root, uuid ?: "", args, &files);
        VEC_EACH (path, &files) {
                if (json_get(args, "drop"))
                        has_grown |= empty_file(*path);
                else if (unlink(*path) < 0 && errno != ENOENT)
                        return error_set(err, -errno, MSG(CANNOT_REMOVE_BACKUP_FILE, "can't remove %s: %m"), *path);
        }
        *ret = JSON_OBJECT(J_IF(files.n > 0, J_BOOL01("exists", true)), J_IF(has_grown, J_BOOL01("grown", true)));
        return 0;
}
