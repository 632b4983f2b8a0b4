/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the call that finds the backups of guests for their jobs. It reads only the names in the directory, and
 * the manifests that it is asked about, so that it stays cheap on a storage with many backups.
 */
#include "base/alloc.h"
#include "base/clock.h"
#include "base/fs.h"
#include "base/try.h"
#include "host/worker/backup-files.h"
#include "wire/backup-name.h"
#include "wire/json-literal.h"

typedef struct Found {
        const char *file;
        GuestBackupName name;
} Found;

typedef struct Listing {
        Call *call;
        const char *directory;
        StrList names;
        VEC(Found) backups; /* by guest, and then the newest first */
        json_object *rows;
} Listing;

static void listing_deinit(Listing *l)
{
        strlist_deinit(&l->names);
        VEC_DEINIT(&l->backups);
        json_object_put(l->rows);
}

static int compare_backups(const void *a, const void *b)
{
        const GuestBackupName *x = &((const Found *) a)->name, *y = &((const Found *) b)->name;
        const int order = strcmp(x->uuid, y->uuid);

        return order != 0 ? order : (x->time < y->time) - (x->time > y->time);
}

/* Finds the manifests. If `uuid` is not NULL, only those of that guest. */
static int find_backups(Listing *l, const char *uuid)
{
        const int r = fs_list_dir(l->directory, &l->names);

        if (r < 0 && r != -ENOENT)
                return backup_files_fail_read(l->directory, r, l->call->err);
        VEC_EACH (file, &l->names) {
                Found found = { *file };
                const bool may_match = str_ends_with(*file, GUEST_BACKUP_EXTENSION) && (!uuid || strstr(*file, uuid));

                if (may_match && guest_backup_name_parse(*file, &found.name))
                        VEC_APPEND(&l->backups, found);
        }
        if (l->backups.n > 0)
                qsort(l->backups.items, l->backups.n, sizeof(Found), compare_backups);
        return 0;
}

/* Returns 1 if the file exists that is named after the manifest, 0 if not, or an error. */
static int has_sidecar(const Listing *l, const BackupFiles *f, const char *ending)
{
        AUTO(freep) char *path = xasprintf("%s%s", f->manifest, ending);
        const int r = fs_exists(path);

        return r < 0 ? backup_files_fail_read(path, r, l->call->err) : r;
}

/* Appends a backup's row, and returns it in *ret. A backup whose manifest can't be understood gets none. */
static int add_row(Listing *l, const Found *found, json_object **ret)
{
        AUTO(backup_files_deinit) BackupFiles f = backup_files_name(l->directory, found->file);
        AUTO(manifest_deinit) Manifest m = { 0 };
        int r = backup_files_read_manifest(l->call, &f, &m);

        if (r == -EBADMSG || r == -EOPNOTSUPP || r == -ENOENT)
                return 0;
        TRY(r);
        const bool is_marked = TRY(has_sidecar(l, &f, GUEST_BACKUP_DAMAGED));
        const bool is_protected = TRY(has_sidecar(l, &f, ".protected"));
        r = is_marked ? -EBADMSG : backup_files_check(l->call, &f, &m);
        if (r < 0 && r != -EBADMSG)
                return r;
        AUTO_JSON *manifest = json_checked(json_struct_new(manifest_fields, &m));
        *ret = JSON_OBJECT(J_STRING("file", found->file), J_BOOL01("whole", r >= 0),
                           J_BOOL01("protected", is_protected), J_COPY("job", manifest),
                           J_COPY("freeze-failure", manifest), J_COPY("secrets", manifest));
        VEC_EACH (disk, &m.disks)
                if (disk->has_found_bypass)
                        JSON_SET(*ret, J_STRING("bypass", disk->slot));
        json_array_append(l->rows, *ret);
        return 0;
}

/* Removes the jobs from `wanted` for which this backup certainly counts, so that no older one matters to them. */
static void satisfy(json_object *wanted, const Found *found, json_object *row)
{
        const char *maker = json_get_string(row, "job");
        const int64_t now = (int64_t) (clock_usec(CLOCK_REALTIME) / USEC_PER_SEC);

        if (!json_get_bool(row, "whole", false) || found->name.time > now)
                return;
        json_object_object_foreach (wanted, job, excluded) {
                const bool has_disks =
                        !*found->name.excluded || str_eq(found->name.excluded, json_object_get_string(excluded));

                if (has_disks && (!maker || str_eq(maker, job)))
                        json_object_object_del(wanted, job);
        }
}

static int add_stranger(Listing *l, const Found *found)
{
        AUTO(backup_files_deinit) BackupFiles f = backup_files_name(l->directory, found->file);
        const bool is_protected = TRY(has_sidecar(l, &f, ".protected"));

        json_array_append(l->rows, JSON_OBJECT(J_STRING("file", found->file), J_BOOL01("protected", is_protected)));
        return 0;
}

/*
 * "volume" is any name of a guest backup, which tells the directory. With "uuid", replies with all backups of that
 * guest. With "wanted", {UUID: {JOB: the label of the disks that it leaves out}}, replies with the newest backups of
 * these guests, as far back as their jobs need, and with the name of each other guest's newest.
 *
 * A row is {"file", "whole"?, "protected"}, and has "job", "freeze-failure" and "secrets" as the manifest does.
 * "bypass" is the slot of a disk in which the backup has found writes that bypassed QEMU.
 */
int call_backup_list(Call *c)
{
        const char *uuid = json_get_string(c->args, "uuid"), *previous = NULL;
        AUTO(backup_files_deinit) BackupFiles f = { 0 };
        AUTO(listing_deinit) Listing l = { c, .rows = json_array() };

        TRY(backup_files_find(c, &f));
        l.directory = f.directory;
        TRY(find_backups(&l, uuid));
        VEC_EACH (found, &l.backups) {
                json_object *wanted = json_get(json_get(c->args, "wanted"), found->name.uuid), *row = NULL;
                const bool is_newest = !str_eq(previous, found->name.uuid);

                previous = found->name.uuid;
                if (str_eq(uuid, found->name.uuid) || (wanted && json_object_object_length(wanted) > 0))
                        TRY(add_row(&l, found, &row));
                else if (is_newest && !uuid)
                        TRY(add_stranger(&l, found));
                if (wanted)
                        satisfy(wanted, found, row);
        }
        strbuf_adds(c->reply, json_text(l.rows));
        return 0;
}
