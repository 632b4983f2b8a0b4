/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Stores the record of a libvirt guest's last run on this node. The record is first written when the guest starts, so
 * its file already has disk space allocated, and can be updated when the disk is full. If the disk still refuses
 * the names of outdated images, the record is kept in /run instead.
 */
#include "modules/guest-domain/last-run.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/fs.h"
#include "base/try.h"
#include "core/job/record.h"
#include "modules/guest-domain/record-kinds.h"

static const JsonField fields[] = {
        JSON_BOOL(LastRun, has_run, "has-run"),
        JSON_UINT(LastRun, commit_ns, "commit"),
        JSON_UINT(LastRun, suspected_ns, "doubted"),
        JSON_STRUCT(LastRun, outdated, "outdated", domain_disks_fields),
        JSON_STRUCT(LastRun, current, "current", domain_disks_fields),
        JSON_UINT(LastRun, revert, "revert"),
        JSON_STRUCT(LastRun, mirrored, "mirrored", domain_disks_fields),
        JSON_UINT(LastRun, mirrored_ns, "mirrored-at"),
        { 0 },
};

void last_run_deinit(LastRun *run)
{
        json_struct_deinit(fields, run);
}

void last_run_clear_images(LastRun *run)
{
        domain_disks_deinit(&run->outdated);
        domain_disks_deinit(&run->current);
        run->revert = 0;
}

/* Returns the kind that has the guest's newest record. */
static const RecordKind *find_kind(const Core *c, const char *uuid)
{
        AUTO_JSON *record = NULL;

        if (record_load(&c->paths, &volatile_guest_run_record_kind, uuid, &record, NULL) >= 0 && record)
                return &volatile_guest_run_record_kind;
        return &guest_run_record_kind;
}

int last_run_get_path(const Core *c, const char *uuid, char **ret)
{
        return record_path(&c->paths, find_kind(c, uuid), uuid, ret);
}

void last_run_load(const Core *c, const char *uuid, LastRun *ret)
{
        AUTO_JSON *record = NULL;

        if (record_load(&c->paths, find_kind(c, uuid), uuid, &record, NULL) >= 0 && record)
                (void) json_struct_read(fields, record, ret, NULL); /* a damaged record counts as missing */
}

/* Replaces the record's text within the blocks that its file has. Spaces cover the rest of a longer old text. */
static int overwrite(const Core *c, const char *uuid, const char *text)
{
        AUTO(freep) char *path = NULL, *padded = NULL;
        AUTO(closep) int fd = -EBADF;
        struct stat st;

        if (!text || record_path(&c->paths, &guest_run_record_kind, uuid, &path) < 0)
                return -ENOMEM;
        fd = open(path, O_WRONLY | O_DSYNC | O_CLOEXEC);
        if (fd < 0 || fstat(fd, &st) < 0)
                return -errno;
        if (strlen(text) > (size_t) st.st_blocks * S_BLKSIZE)
                return -ENOSPC;
        padded = xasprintf("%-*s", (int) st.st_size, text);
        return fs_write_all(fd, padded, strlen(padded));
}

static int store_on_disk(const Core *c, const char *uuid, json_object *record, struct storaged_error *err)
{
        int r = record_store(&c->paths, &guest_run_record_kind, uuid, record, FENCE_NONE, err);

        if (r == -ENOSPC && overwrite(c, uuid, json_text(record)) >= 0)
                return 0;
        return r;
}

int last_run_store(const Core *c, const char *uuid, const LastRun *run, struct storaged_error *err)
{
        AUTO_JSON *record = json_struct_new(fields, run);
        const bool names_images = run->outdated.all.n > 0;
        int r;

        if (!record)
                return error_oom(err);
        if (run->has_run || names_images)
                r = store_on_disk(c, uuid, record, err);
        else
                r = record_remove(&c->paths, &guest_run_record_kind, uuid, NULL, err);
        if (r < 0 && names_images)
                return record_store(&c->paths, &volatile_guest_run_record_kind, uuid, record, FENCE_NONE, err);
        TRY(record_remove(&c->paths, &volatile_guest_run_record_kind, uuid, NULL, err));
        return r;
}
