/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the calls by which a guest backup arrives from another storage, one file at a time. The argument "ending"
 * names the file while it is partial: STEM.ENDING.partial. So "backup_discard" removes it, even if it becomes a layer
 * that has the name of another backup.
 */
#include <fcntl.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/fault.h"
#include "base/fs.h"
#include "base/message.h"
#include "base/try.h"
#include "host/worker/backup-target.h"

typedef struct Arrival {
        Call *call;
        BackupFiles files;
        const char *from;
        char *partial;
        CopySum sum; /* of the source */
} Arrival;

static void arrival_deinit(Arrival *a)
{
        backup_files_deinit(&a->files);
        free(a->partial);
}

static int arrival_find(Arrival *a)
{
        const char *ending = NULL;

        TRY(backup_files_find(a->call, &a->files));
        TRY(args_string(a->call->args, "ending", &ending, a->call->err));
        TRY(args_absolute_path(a->call->args, "from", &a->from, a->call->err));
        a->partial = xasprintf("%s.%s" BACKUP_PARTIAL, a->files.stem, ending);
        return 0;
}

static int copy_bytes(void *arrival)
{
        Arrival *a = arrival;
        Call *c = a->call;
        AUTO(disk_close) Disk source = DISK_INIT, target = DISK_INIT;
        Copy copy = { .source = &source,
                      .target = &target,
                      .content = COPY_TO_ZEROES,
                      .grain = COPY_BLOCK,
                      .fault = "move.writing",
                      .wants_checksum = json_get_bool(c->args, "read-back", false) };

        source.name = a->from;
        target.name = a->partial;
        TRY(disk_open(&source, a->from, "raw", false, c->err));
        TRY(backup_files_create(c, a->partial, "", 0));
        if (truncate(a->partial, (off_t) source.size) < 0)
                return backup_files_fail_write(c, a->partial, -errno);
        TRY(disk_open(&target, a->partial, "raw", true, c->err));
        TRY(transfer_run(c->target->transfer, &copy, c->err));
        a->sum = copy.sum;
        return 0;
}

static int read_back(const Arrival *a)
{
        AUTO(disk_close) Disk file = DISK_INIT;
        Copy copy = { .source = &file, .grain = COPY_BLOCK, .wants_checksum = true };
        char found[MANIFEST_CHECKSUM_SIZE], expected[MANIFEST_CHECKSUM_SIZE];
        Call *c = a->call;

        TRY(disk_open(&file, a->partial, "raw", false, c->err));
        disk_drop_cache(&file, 0, 0);
        TRY(transfer_run(c->target->transfer, &copy, c->err));
        if (copy.sum.checksum == a->sum.checksum)
                return 0;
        backup_format_checksum(copy.sum.checksum, found);
        backup_format_checksum(a->sum.checksum, expected);
        return error_set(
                c->err, -EIO,
                MSG(COPY_HAS_CHECKSUM_INSTEAD, "the copy '%s' has checksum %s instead of %s: check storage '%s'"),
                a->partial, found, expected, c->target->storage);
}

/*
 * Copies the file "from" to the partial file. With "read-back", it also compares the two. Replies with the attributes
 * that the storage can't keep.
 */
int call_backup_fetch(Call *c)
{
        AUTO(arrival_deinit) Arrival a = { c };

        TRY(arrival_find(&a));
        TRY(backup_run_within_reserve(c, a.files.directory, copy_bytes, &a));
        (void) fault_point("backup.fetched");
        if (json_get_bool(c->args, "read-back", false))
                TRY(read_back(&a));
        jsonw_array_begin(c->reply);
        TRY(call_copy_backup_attributes(c, a.from, a.partial));
        jsonw_array_end(c->reply);
        return 0;
}

/* Gives the partial file the name of the file "from". With "yields", it is dropped if that name is taken. */
int call_backup_place(Call *c)
{
        AUTO(arrival_deinit) Arrival a = { c };

        TRY(arrival_find(&a));
        AUTO(freep) char *path = xasprintf("%s%s", a.files.directory, strrchr(a.from, '/'));
        const int exists = json_get_bool(c->args, "yields", false) ? fs_exists(path) : 0;
        if (exists < 0)
                return backup_files_fail_read(path, exists, c->err);
        return exists ? backup_files_remove(c, a.partial) : backup_files_give_name(c, a.partial, path);
}
