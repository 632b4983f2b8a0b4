/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Implements the calls that tell which files a guest backup needs, and which layers it shares with other backups. */
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/try.h"
#include "host/worker/backup-chain.h"
#include "host/worker/backup-series.h"
#include "wire/json-literal.h"

/* Adds the file's length to `files`, unless the backup has lost that file. */
static int add_file(Call *c, const char *path, json_object *files)
{
        struct stat st;

        if (lstat(path, &st) < 0)
                return errno == ENOENT ? 0 : backup_files_fail_read(path, -errno, c->err);
        if (S_ISREG(st.st_mode))
                JSON_SET(files, J_UINT(strrchr(path, '/') + 1, (uint64_t) st.st_size));
        return 0;
}

static int list_files(Call *c, const BackupFiles *f, const Manifest *m, json_object *files)
{
        AUTO(freep) char *mark = xasprintf("%s" GUEST_BACKUP_DAMAGED, f->manifest);

        TRY(add_file(c, f->manifest, files));
        TRY(add_file(c, mark, files));
        VEC_EACH (file, &m->files) {
                AUTO(freep) char *path = xasprintf("%s.%s", f->stem, manifest_file_kinds[file->kind]);

                TRY(add_file(c, path, files));
        }
        VEC_EACH (disk, &m->disks) {
                AUTO(backup_chain_deinit) BackupChain chain = backup_chain_list(f, disk, false);

                VEC_EACH (file, &chain)
                        TRY(add_file(c, file->path, files));
        }
        return 0;
}

static int check_headers(Call *c, const BackupFiles *f, const Manifest *m)
{
        VEC_EACH (disk, &m->disks) {
                AUTO(backup_chain_deinit) BackupChain chain = backup_chain_list(f, disk, false);

                TRY(backup_chain_check(&chain, disk->size, c->err));
        }
        return 0;
}

/*
 * Replies with the backup's "directory", its "manifest", and the lengths of its "files" by name, the manifest first.
 * "marked" says that the backup has a mark, and "flaw" which file is missing or has the wrong length. With "check", the
 * call fails unless it is safe to open the disks.
 */
int call_backup_inventory(Call *c)
{
        AUTO(backup_files_deinit) BackupFiles f = { 0 };
        AUTO(manifest_deinit) Manifest m = { 0 };
        AUTO_JSON *reply = JSON_OBJECT(J_VALUE("files", json_empty_object()));

        TRY(backup_files_find(c, &f));
        TRY(backup_files_read_manifest(c, &f, &m));
        if (json_get_bool(c->args, "check", false))
                TRY(check_headers(c, &f, &m));
        const bool is_marked = TRY(backup_files_read_mark(c, &f)) != MARK_NONE;
        TRY(list_files(c, &f, &m, json_get(reply, "files")));
        const int r = backup_files_check(c, &f, &m);
        if (r < 0 && r != -EBADMSG)
                return r;
        JSON_SET(reply, J_STRING("directory", f.directory), J_BOOLEAN("marked", is_marked),
                 J_VALUE("manifest", json_checked(json_struct_new(manifest_fields, &m))),
                 J_IF(r < 0, J_STRING("flaw", c->err->text)));
        strbuf_adds(c->reply, json_text(reply));
        return 0;
}

/*
 * Replies with an object whose keys are the layers that the guest's other good backups list. With "any", damaged
 * backups count, too. The backup that "volume" names need not exist.
 */
int call_backup_shared(Call *c)
{
        AUTO(backup_files_deinit) BackupFiles f = { 0 };
        AUTO_JSON *layers = json_empty_object();

        TRY(backup_files_find(c, &f));
        TRY(backup_series_list_layers(c, &f, json_get_bool(c->args, "any", false), layers));
        strbuf_adds(c->reply, json_text(layers));
        return 0;
}
