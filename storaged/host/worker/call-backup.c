/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Implements the calls that begin, publish, discard and read a guest backup. call-backup-write.c and
 * call-backup-disk.c handle its disks.
 *
 * A backup begins with a claim, a file that names the node that is writing. Two nodes may choose the same name at the
 * same time, and the claim keeps each from touching the other's files. It also lists the layers that the backup
 * builds on (backup-series.h). The manifest gets its name last, so a backup
 * with a manifest has all its files.
 *
 * -EBADMSG always means that the backup is damaged.
 */
#include <fcntl.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/fault.h"
#include "base/fs.h"
#include "base/message.h"
#include "base/try.h"
#include "host/worker/backup-chain.h"
#include "host/worker/backup-series.h"
#include "wire/backup-manifest.h"
#include "wire/backup-name.h"
#include "wire/json-literal.h"
#include "wire/packed.h"
#include "wire/protocol/frame.h"

/* Returns 1 if the backup has its manifest, 0 if not, or an error. */
static int is_published(Call *c, const BackupFiles *f)
{
        int r = fs_exists(f->manifest);

        return r < 0 ? backup_files_fail_read(f->manifest, r, c->err) : r;
}

/* Reads one of the small files, and compares it with its digest. The caller frees *ret. */
static int read_checked(Call *c, const char *path, const ManifestFile *file, char **ret, size_t *ret_len)
{
        char sha1[DIGEST_SHA1_HEX];
        int r = backup_files_read(path, PACKED_MAX, ret, ret_len);

        if (r < 0)
                return backup_files_fail_read(path, r, c->err);
        digest_sha1_hex(*ret, *ret_len, sha1);
        if (!str_eq(sha1, file->sha1))
                return error_set(c->err, -EBADMSG,
                                 MSG(BACKUP_FILE_HAS_CHECKSUM, "%s has the checksum %s instead of %s"), path, sha1,
                                 file->sha1);
        return 0;
}

/* --- beginning and discarding */

static int write_claim(Call *c, const BackupFiles *f, const Manifest *parent)
{
        AUTO(freep) char *claim = xasprintf("%s" BACKUP_CLAIM, f->stem);
        AUTO(strbuf_deinit) StrBuf text = STRBUF_INIT;

        strbuf_adds(&text, c->target->host->node);
        VEC_EACH (disk, &parent->disks)
                VEC_EACH (layer, &disk->layers)
                        strbuf_addf(&text, "\n%s", layer->file);
        alloc_check(strbuf_error(&text) >= 0);
        if (mkdir(f->directory, 0755) < 0 && errno != EEXIST)
                return backup_files_fail_write(c, f->directory, -errno);
        TRY(backup_files_create(c, claim, text.data, text.len));
        return TRY(is_published(c, f)) ? backup_files_fail_write(c, f->manifest, -EEXIST) : 0;
}

/*
 * Claims the backup's name. With "incremental", it also claims the layers of the backup to build on. If there is one,
 * the reply has its "file", its "manifest", and the slots whose chains are "damaged". A backup that arrives from
 * another storage claims the layers of its own "manifest" instead.
 */
int call_backup_begin(Call *c)
{
        AUTO(backup_files_deinit) BackupFiles f = { 0 };
        AUTO(backup_parent_deinit) BackupParent parent = { 0 };

        TRY(backup_files_find(c, &f));
        if (json_get_bool(c->args, "incremental", false))
                TRY(backup_series_find_parent(c, &f, &parent));
        else if (json_get(c->args, "manifest"))
                TRY(json_struct_read(manifest_fields, json_get(c->args, "manifest"), &parent.manifest, c->err));
        (void) fault_point("backup.parent-found");
        TRY(write_claim(c, &f, &parent.manifest));
        if (json_get(c->args, "manifest") && manifest_has_layers(&parent.manifest))
                return backup_series_check_no_sweep(c, &f);
        AUTO_JSON *reply = JSON_OBJECT(J_STRING("flaw", parent.flaw), J_VALUE("damaged", json_array()));
        if (parent.file && TRY(backup_series_has_file(c, &f, parent.file)))
                JSON_SET(reply, J_STRING("file", parent.file),
                         J_VALUE("manifest", json_checked(json_struct_new(manifest_fields, &parent.manifest))));
        VEC_EACH (slot, &parent.damaged)
                json_array_append(json_get(reply, "damaged"), json_string(*slot));
        strbuf_adds(c->reply, json_text(reply));
        return 0;
}

/* Removes the guest's spare layers. Replies with the bytes of this backup's layers that are "kept", and a "warning". */
static void sweep_layers(Call *c, const BackupFiles *f)
{
        const SweepResult result = backup_series_sweep(c, f);
        AUTO(freep) char *warning = NULL;

        if (result.why.code < 0)
                warning = xasprintf(MSG(SPARE_LAYERS_STAY, "layers that no backup may need stay for now: %s"),
                                    result.why.text);
        if (!warning && result.kept_bytes == 0)
                return;
        AUTO_JSON *reply = JSON_OBJECT(J_UINT("kept", result.kept_bytes), J_STRING("warning", warning));
        strbuf_adds(c->reply, json_text(reply));
}

int call_backup_freed(Call *c)
{
        AUTO(backup_files_deinit) BackupFiles f = { 0 };

        TRY(backup_files_find(c, &f));
        sweep_layers(c, &f);
        return 0;
}

static int remove_unpublished(Call *c, const BackupFiles *f)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        int r = fs_list_dir(f->directory, &names);

        if (r < 0)
                return backup_files_fail_read(f->directory, r, c->err);
        VEC_EACH (name, &names) {
                AUTO(freep) char *path = xasprintf("%s/%s", f->directory, *name);

                if (guest_backup_has_file(strrchr(f->manifest, '/') + 1, *name) && !str_ends_with(*name, BACKUP_CLAIM))
                        TRY(backup_files_remove(c, path));
        }
        return 0;
}

/* Removes this node's claim, and also its files unless the backup was published. Replies as sweep_layers(). */
int call_backup_discard(Call *c)
{
        AUTO(backup_files_deinit) BackupFiles f = { 0 };
        AUTO(freep) char *claim = NULL, *owner = NULL, *draft = NULL;
        int r;

        TRY(backup_files_find(c, &f));
        claim = xasprintf("%s" BACKUP_CLAIM, f.stem);
        draft = xasprintf("%s" BACKUP_PARTIAL, f.manifest);
        r = fs_read_file(claim, MANIFEST_SIZE_MAX, &owner, NULL);
        if (r == -ENOTDIR)
                return 0;
        if (r ==
            -ENOENT) /* an earlier call, or a removal, may have been interrupted before it had removed the layers */
                return call_backup_freed(c);
        if (r < 0)
                return backup_files_fail_read(claim, r, c->err);
        if (!*owner) /* the storage was full, or the worker died before it could write the node's name */
                return backup_files_remove(c, claim);
        owner[strcspn(owner, "\n")] = '\0';
        if (!str_eq(owner, c->target->host->node))
                return 0;
        /* The draft goes first, because an earlier worker that hangs might still publish it. */
        TRY(backup_files_remove(c, draft));
        if (!TRY(is_published(c, &f)))
                TRY(remove_unpublished(c, &f));
        TRY(backup_files_remove(c, claim));
        sweep_layers(c, &f);
        return 0;
}

/* --- publishing */

/* Writes a file, reads it back, and gives it its name. *ret gets its digest. */
static int publish_file(Call *c, const char *path, const char *data, size_t len, ManifestFile *ret)
{
        AUTO(freep) char *partial = xasprintf("%s" BACKUP_PARTIAL, path), *found = NULL;

        digest_sha1_hex(data, len, ret->sha1);
        TRY(backup_files_create(c, partial, data, len));
        TRY(read_checked(c, partial, ret, &found, &len));
        return backup_files_give_name(c, partial, path);
}

static int read_attachment(Call *c, json_object **ret)
{
        AUTO(freep) char *path = xasprintf("/proc/self/fd/%d", c->fd), *text = NULL;
        size_t len = 0;

        TRY(fs_read_file(path, FRAME_BODY_MAX, &text, &len));
        return json_parse(text, len, ret);
}

static int publish_small_files(Call *c, const BackupFiles *f, Manifest *m)
{
        AUTO_JSON *files = NULL;

        TRY(read_attachment(c, &files));
        for (enum manifest_file_kind kind = 0; kind < MANIFEST_FILE_KINDS; kind++) {
                const char *packed = json_get_string(files, manifest_file_kinds[kind]);
                AUTO(freep) char *path = xasprintf("%s.%s", f->stem, manifest_file_kinds[kind]), *data = NULL;
                ManifestFile file = { kind };
                size_t len = 0;

                if (!packed)
                        continue;
                TRY(packed_decode(packed, &data, &len));
                TRY(publish_file(c, path, data, len, &file));
                VEC_APPEND(&m->files, file);
        }
        return 0;
}

static int publish_disk(Call *c, const BackupFiles *f, const ManifestDisk *disk)
{
        AUTO(backup_chain_deinit) BackupChain chain = backup_chain_list(f, disk, false);
        AUTO(freep) char *partial = backup_files_name_disk(f, disk->slot, true);

        TRY(backup_files_give_name(c, partial, chain.items[chain.n - 1].path));
        return backup_chain_check(&chain, disk->size, c->err);
}

/* A verification marks only the backups that it sees, and may have ended while this one was being written. */
static int check_chains(Call *c, const BackupFiles *f, const Manifest *m)
{
        AUTO(strlist_deinit) StrList damaged = STRLIST_INIT;

        TRY(backup_series_list_damaged(c, f, m, &damaged));
        if (damaged.n == 0)
                return 0;
        TRY(backup_files_set_mark(c, f, MARK_DAMAGED));
        return error_set(c->err, -EBADMSG,
                         MSG(CHAIN_DAMAGED_MEANWHILE,
                             "a backup that disk %s builds on has just been found damaged: back the guest up again"),
                         damaged.items[0]);
}

/* Lists show a backup's notes. */
static int write_notes(Call *c, const BackupFiles *f, const char *freeze_failure)
{
        AUTO(freep) char *path = xasprintf("%s.notes", f->manifest);
        AUTO(freep) char *text = xasprintf("not frozen: %s", freeze_failure);

        return backup_files_create(c, path, text, strlen(text));
}

/*
 * Takes "manifest", which lacks only its small files. Those come in the call's descriptor, as a JSON object with the
 * packed content of each kind.
 */
int call_backup_publish(Call *c)
{
        AUTO(backup_files_deinit) BackupFiles f = { 0 };
        AUTO(manifest_deinit) Manifest m = { 0 };
        AUTO_JSON *complete = NULL;
        AUTO(freep) char *text = NULL;

        TRY(backup_files_find(c, &f));
        TRY(json_struct_read(manifest_fields, json_get(c->args, "manifest"), &m, c->err));
        TRY(publish_small_files(c, &f, &m));
        VEC_EACH (disk, &m.disks)
                TRY(publish_disk(c, &f, disk));
        if (m.freeze_failure)
                TRY(write_notes(c, &f, m.freeze_failure));
        complete = json_checked(json_struct_new(manifest_fields, &m));
        text = xasprintf("%s\n", json_object_to_json_string_ext(complete, JSON_C_TO_STRING_PRETTY));
        TRY(publish_file(c, f.manifest, text, strlen(text), &(ManifestFile) { 0 }));
        return json_get_bool(c->args, "knows-damage", false) ? 0 : check_chains(c, &f, &m);
}

/* --- reading */

static int add_small_file(Call *c, const BackupFiles *f, const ManifestFile *file, json_object *files)
{
        AUTO(freep) char *path = xasprintf("%s.%s", f->stem, manifest_file_kinds[file->kind]);
        AUTO(freep) char *data = NULL, *packed = NULL;
        size_t len = 0;

        TRY(read_checked(c, path, file, &data, &len));
        TRY(packed_encode(data, len, &packed));
        JSON_SET(files, J_STRING(manifest_file_kinds[file->kind], packed));
        return 0;
}

/*
 * Replies with "manifest" and "files", as they were published, and says whether the backup is "incomplete". Checks
 * everything except the content of the disks.
 */
int call_backup_read(Call *c)
{
        AUTO(backup_files_deinit) BackupFiles f = { 0 };
        AUTO(manifest_deinit) Manifest m = { 0 };
        AUTO_JSON *reply = JSON_OBJECT(J_VALUE("files", json_empty_object()));

        TRY(backup_files_find(c, &f));
        TRY(backup_files_read_manifest(c, &f, &m));
        TRY(backup_files_check(c, &f, &m));
        VEC_EACH (file, &m.files)
                TRY(add_small_file(c, &f, file, json_get(reply, "files")));
        const bool is_incomplete = TRY(backup_files_read_mark(c, &f)) == MARK_INCOMPLETE;
        JSON_SET(reply, J_VALUE("manifest", json_checked(json_struct_new(manifest_fields, &m))),
                 J_BOOL01("incomplete", is_incomplete));
        strbuf_adds(c->reply, json_text(reply));
        return 0;
}

/*
 * Records the result of a verification, which the argument "damaged" has. Damage also marks the guest's other backups
 * that lack a file or need the "layer". With "incomplete", marks the tracked backups from that layer on instead.
 */
int call_backup_mark(Call *c)
{
        AUTO(backup_files_deinit) BackupFiles f = { 0 };
        const char *layer = json_get_string(c->args, "layer");

        TRY(backup_files_find(c, &f));
        if (json_get_bool(c->args, "incomplete", false))
                return backup_series_mark_incomplete(c, &f, layer);
        if (!json_get_bool(c->args, "damaged", true))
                return backup_files_set_mark(c, &f, MARK_NONE);
        TRY(backup_files_set_mark(c, &f, MARK_DAMAGED));
        return backup_series_mark_damaged(c, &f, layer);
}
