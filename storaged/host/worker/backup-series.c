/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "host/worker/backup-series.h"

#include <fcntl.h>
#include <sys/stat.h>

#include "base/alloc.h"
#include "base/fault.h"
#include "base/fs.h"
#include "base/message.h"
#include "base/sorted.h"
#include "base/try.h"
#include "wire/json-literal.h"

#define SWEEP_ROUNDS_MAX 5
#define SWEEP_MARKER ".sweep"

/* A backup that is published or under way. */
typedef struct Member {
        char manifest[GUEST_BACKUP_NAME_SIZE];
        GuestBackupName name;
        bool is_claim;
} Member;

/* One listing of the directory, reduced to the files of one guest. */
typedef struct Series {
        Call *call;
        const char *directory;
        StrList files;       /* sorted */
        VEC(Member) members; /* the oldest first */
} Series;

static void series_deinit(Series *s)
{
        strlist_deinit(&s->files);
        VEC_DEINIT(&s->members);
}

static int compare_members(const void *a, const void *b)
{
        const int64_t x = ((const Member *) a)->name.time, y = ((const Member *) b)->name.time;

        return (x > y) - (x < y);
}

/* The name is parsed, because a guest may be named after another guest's UUID. */
static void add_file(Series *s, const char *file, const char *uuid)
{
        const int stem = (int) strcspn(file, ".");
        Member member = { .is_claim = str_eq(file + stem, BACKUP_CLAIM) };

        if (!guest_backup_parse_layer(file, member.manifest))
                (void) snprintf(member.manifest, sizeof(member.manifest), "%.*s" GUEST_BACKUP_EXTENSION, stem, file);
        if (!guest_backup_name_parse(member.manifest, &member.name) || !str_eq(member.name.uuid, uuid))
                return;
        strlist_append(&s->files, file);
        if (member.is_claim || str_eq(file, member.manifest))
                VEC_APPEND(&s->members, member);
}

/* Fills a zeroed struct with the files of the guest that `f` belongs to. */
static int series_read(Call *c, const BackupFiles *f, Series *ret)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        GuestBackupName own = { 0 };
        struct statx ignored;

        *ret = (Series) { .call = c, .directory = f->directory };
        (void) guest_backup_name_parse(f->manifest, &own);
        /* This makes the client of a share notice that another node has changed the directory. */
        (void) statx(AT_FDCWD, f->directory, AT_STATX_FORCE_SYNC, STATX_MTIME, &ignored);
        const int r = fs_list_dir(f->directory, &names);
        if (r < 0 && r != -ENOENT)
                return backup_files_fail_read(f->directory, r, c->err);
        VEC_EACH (name, &names)
                if (strstr(*name, own.uuid))
                        add_file(ret, *name, own.uuid);
        strlist_sort(&ret->files);
        if (ret->members.n > 0)
                qsort(ret->members.items, ret->members.n, sizeof(Member), compare_members);
        return 0;
}

int backup_series_has_file(Call *c, const BackupFiles *f, const char *file)
{
        AUTO(series_deinit) Series s = { 0 };

        TRY(series_read(c, f, &s));
        return sorted_has(&s.files, file);
}

static bool is_marked(const Series *s, const Member *member)
{
        AUTO(freep) char *mark = xasprintf("%s" GUEST_BACKUP_DAMAGED, member->manifest);

        return sorted_has(&s->files, mark);
}

/* Returns 1 if the member is a published backup with a manifest that this release understands, 0 if not, or an error.
 */
static int read_member(const Series *s, const Member *member, BackupFiles *ret_files, Manifest *ret)
{
        if (member->is_claim)
                return 0;
        *ret_files = backup_files_name(s->directory, member->manifest);
        const int r = backup_files_read_manifest(s->call, ret_files, ret);
        if (r == -EBADMSG || r == -EOPNOTSUPP || r == -ENOENT)
                return 0;
        TRY(r);
        return 1;
}

/* Returns the disk that needs the layer, and the layer's index in *ret_index; or NULL. */
static const ManifestDisk *find_layer(const Manifest *m, const char *file, size_t *ret_index)
{
        VEC_EACH (disk, &m->disks)
                for (*ret_index = 0; *ret_index < disk->layers.n; ++*ret_index)
                        if (str_eq(disk->layers.items[*ret_index].file, file))
                                return disk;
        return NULL;
}

/* --- finding the parent */

void backup_parent_deinit(BackupParent *parent)
{
        free(TAKE(parent->file));
        free(TAKE(parent->flaw));
        manifest_deinit(&parent->manifest);
        strlist_deinit(&parent->damaged);
}

static int try_parent(const Series *s, const Member *member, BackupParent *ret)
{
        AUTO(backup_files_deinit) BackupFiles f = { 0 };
        AUTO(manifest_deinit) Manifest m = { 0 };

        if (!TRY(read_member(s, member, &f, &m)) || !manifest_has_layers(&m))
                return 0;
        const int r = backup_files_check(s->call, &f, &m);
        if (r == -EBADMSG && !ret->flaw)
                ret->flaw = xstrdup(s->call->err->text);
        if (r == -EBADMSG)
                return 0;
        TRY(r);
        ret->file = xstrdup(member->manifest);
        ret->manifest = m;
        m = (Manifest) { 0 };
        return 0;
}

/* A backup that only lacks some writes has intact layers, and a comparison with it gives a right backup. */
static int note_damaged_chains(const Series *s, const Member *member, const Manifest *of, StrList *slots)
{
        AUTO(backup_files_deinit) BackupFiles f = { 0 };
        AUTO(manifest_deinit) Manifest m = { 0 };
        size_t index;

        if (!TRY(read_member(s, member, &f, &m)) || TRY(backup_files_read_mark(s->call, &f)) != MARK_DAMAGED)
                return 0;
        VEC_EACH (disk, &of->disks)
                if (disk->layers.n > 0 && find_layer(&m, disk->layers.items[0].file, &index))
                        strlist_append(slots, disk->slot);
        return 0;
}

int backup_series_list_damaged(Call *c, const BackupFiles *f, const Manifest *m, StrList *slots)
{
        AUTO(series_deinit) Series s = { 0 };

        if (!manifest_has_layers(m))
                return 0;
        TRY(series_read(c, f, &s));
        VEC_EACH (member, &s.members)
                if (is_marked(&s, member))
                        TRY(note_damaged_chains(&s, member, m, slots));
        return 0;
}

int backup_series_find_parent(Call *c, const BackupFiles *f, BackupParent *ret)
{
        AUTO(series_deinit) Series s = { 0 };
        GuestBackupName own = { 0 };

        (void) guest_backup_name_parse(f->manifest, &own);
        TRY(series_read(c, f, &s));
        for (size_t i = s.members.n; i-- > 0 && !ret->file;) {
                const Member *member = &s.members.items[i];
                const bool is_alike = member->name.time < own.time && str_eq(member->name.excluded, own.excluded);

                if (is_alike && !is_marked(&s, member))
                        TRY(try_parent(&s, member, ret));
        }
        if (ret->flaw)
                TRY(backup_series_mark_damaged(c, f, NULL));
        return backup_series_list_damaged(c, f, &ret->manifest, &ret->damaged);
}

/* --- finding shared layers */

static int add_layers(const Series *s, const Member *member, bool with_damaged, json_object *layers)
{
        AUTO(backup_files_deinit) BackupFiles f = { 0 };
        AUTO(manifest_deinit) Manifest m = { 0 };

        if (!TRY(read_member(s, member, &f, &m)))
                return 0;
        if (!with_damaged) {
                const bool is_damaged = TRY(backup_files_read_mark(s->call, &f)) == MARK_DAMAGED;
                const int r = is_damaged ? -EBADMSG : backup_files_check(s->call, &f, &m);

                if (r < 0)
                        return r == -EBADMSG ? 0 : r;
        }
        VEC_EACH (disk, &m.disks)
                VEC_EACH (layer, &disk->layers)
                        if (sorted_has(&s->files, layer->file))
                                JSON_SET(layers, J_BOOLEAN(layer->file, true));
        return 0;
}

int backup_series_list_layers(Call *c, const BackupFiles *f, bool with_damaged, json_object *layers)
{
        AUTO(series_deinit) Series s = { 0 };

        TRY(series_read(c, f, &s));
        VEC_EACH (member, &s.members)
                if (!str_eq(member->manifest, strrchr(f->manifest, '/') + 1))
                        TRY(add_layers(&s, member, with_damaged, layers));
        return 0;
}

/* --- marking backups */

static int deserves_mark(const Series *s, const BackupFiles *f, const Manifest *m, const char *layer,
                         enum backup_mark mark)
{
        size_t index = 0;
        const ManifestDisk *disk = layer ? find_layer(m, layer, &index) : NULL;

        if (mark == MARK_INCOMPLETE)
                return disk && index + disk->n_unread >= disk->layers.n;
        if (disk)
                return 1;
        const int r = manifest_has_layers(m) ? backup_files_check(s->call, f, m) : 0;
        return r == -EBADMSG ? 1 : r;
}

static int mark_members(Call *c, const BackupFiles *f, const char *layer, enum backup_mark mark)
{
        AUTO(series_deinit) Series s = { 0 };

        TRY(series_read(c, f, &s));
        VEC_EACH (member, &s.members) {
                AUTO(backup_files_deinit) BackupFiles files = { 0 };
                AUTO(manifest_deinit) Manifest m = { 0 };

                if (TRY(read_member(&s, member, &files, &m)) && TRY(deserves_mark(&s, &files, &m, layer, mark)))
                        TRY(backup_files_set_mark(c, &files, mark));
        }
        return 0;
}

int backup_series_mark_damaged(Call *c, const BackupFiles *f, const char *layer)
{
        return mark_members(c, f, layer, MARK_DAMAGED);
}

int backup_series_mark_incomplete(Call *c, const BackupFiles *f, const char *first)
{
        return mark_members(c, f, first, MARK_INCOMPLETE);
}

/* --- removing spare layers */

/* A layer that may be spare. */
typedef struct Candidate {
        char *file;
        char writer[GUEST_BACKUP_NAME_SIZE]; /* the manifest of the backup that has written it */
        int64_t time;                        /* of that backup; no earlier one can need the layer */
} Candidate;

typedef VEC(Candidate) Candidates;

static void candidates_deinit(Candidates *spare)
{
        VEC_EACH (layer, spare)
                free(layer->file);
        VEC_DEINIT(spare);
}

static bool has_writer(const Series *s, const Candidate *layer)
{
        AUTO(freep) char *claim = xasprintf("%.*s" BACKUP_CLAIM, (int) strcspn(layer->writer, "."), layer->writer);

        return sorted_has(&s->files, layer->writer) || sorted_has(&s->files, claim);
}

static void find_candidates(const Series *s, Candidates *ret)
{
        VEC_EACH (file, &s->files) {
                GuestBackupName name = { 0 };
                Candidate layer = { 0 };

                if (!guest_backup_parse_layer(*file, layer.writer) || has_writer(s, &layer))
                        continue;
                (void) guest_backup_name_parse(layer.writer, &name);
                layer.file = xstrdup(*file);
                layer.time = name.time;
                VEC_APPEND(ret, layer);
        }
}

/* Appends the layers that a claim or manifest lists. A claim has the node's name, and then one layer in each line. */
static int list_needed(const Series *s, const Member *member, StrList *ret)
{
        AUTO(backup_files_deinit) BackupFiles f = backup_files_name(s->directory, member->manifest);
        AUTO(freep) char *claim = xasprintf("%s" BACKUP_CLAIM, f.stem), *text = NULL;
        AUTO(manifest_deinit) Manifest m = { 0 };

        if (member->is_claim) {
                const int r = backup_files_read(claim, MANIFEST_SIZE_MAX, &text, NULL);

                if (r < 0)
                        return error_set(s->call->err, r, MSG(CANNOT_READ, "can't read %s: %s"), claim, strerror(-r));
                alloc_check(strlist_split(ret, text, "\n") >= 0);
                return 0;
        }
        TRY(backup_files_read_manifest(s->call, &f, &m));
        VEC_EACH (disk, &m.disks)
                VEC_EACH (layer, &disk->layers)
                        strlist_append(ret, layer->file);
        return 0;
}

static bool may_need_any(const Member *member, const Candidates *spare)
{
        VEC_EACH (layer, spare)
                if (layer->time <= member->name.time)
                        return true;
        return false;
}

/* Drops the candidates that the member needs, or may need if it can't be read. Returns false if it has vanished. */
static bool drop_needed(const Series *s, const Member *member, Candidates *spare, SweepResult *result)
{
        AUTO(strlist_deinit) StrList needed = STRLIST_INIT;
        const int r = list_needed(s, member, &needed);
        size_t n = 0;

        if (r == -ENOENT)
                return false;
        if (r < 0)
                result->why = *s->call->err;
        strlist_sort(&needed);
        VEC_EACH (layer, spare) {
                const bool may_be_needed = r < 0 && layer->time <= member->name.time;

                if (may_be_needed || sorted_has(&needed, layer->file) || has_writer(s, layer))
                        free(layer->file);
                else
                        spare->items[n++] = *layer;
        }
        spare->n = n;
        return true;
}

static bool have_same_files(const Series *a, const Series *b)
{
        for (size_t i = 0; i < a->files.n && i < b->files.n; i++)
                if (!str_eq(a->files.items[i], b->files.items[i]))
                        return false;
        return a->files.n == b->files.n;
}

/*
 * Reduces the candidates to the layers that are certainly spare. A layer passes from a manifest to a claim and on to
 * the next manifest, so no order of reading them is safe. The directory must have stayed the same meanwhile.
 */
static int confirm_spare(Series *s, const BackupFiles *f, Candidates *spare, SweepResult *result)
{
        for (unsigned round = 0; round < SWEEP_ROUNDS_MAX; round++) {
                AUTO(series_deinit) Series earlier = *s;
                bool has_read_all = true;

                *s = (Series) { 0 };
                VEC_EACH (member, &earlier.members)
                        if (may_need_any(member, spare) && !drop_needed(&earlier, member, spare, result))
                                has_read_all = false;
                (void) fault_point("backup.sweep-decided");
                TRY(series_read(earlier.call, f, s));
                if (spare->n == 0 || (has_read_all && have_same_files(&earlier, s)))
                        return 0;
        }
        return error_set(s->call->err, -EAGAIN, MSG(BACKUPS_KEEP_CHANGING, "the guest's backups keep changing"));
}

static uint64_t measure_own_layers(const Series *s, const BackupFiles *f)
{
        char prefix[GUEST_BACKUP_LAYER_SIZE];
        uint64_t bytes = 0;

        guest_backup_name_layer(strrchr(f->manifest, '/') + 1, "", prefix);
        VEC_EACH (file, &s->files) {
                AUTO(freep) char *path = xasprintf("%s/%s", f->directory, *file);
                struct stat st;

                if (str_skip(*file, prefix) && lstat(path, &st) == 0)
                        bytes += (uint64_t) st.st_size;
        }
        return bytes;
}

/* The marker comes before the listings that decide, so a move either is seen in those, or sees the marker. */
static int remove_spare(Series *s, const BackupFiles *f, const char *marker, Candidates *spare, SweepResult *result)
{
        Call *c = s->call;
        const int r = backup_files_create(c, marker, "", 0);
        const bool is_full = r == -ENOSPC || r == -EDQUOT; /* then no backup can be moved here, either */

        if (r < 0 && r != -EEXIST && !is_full)
                return r;
        series_deinit(s);
        TRY(series_read(c, f, s));
        TRY(confirm_spare(s, f, spare, result));
        VEC_EACH (layer, spare) {
                AUTO(freep) char *path = xasprintf("%s/%s", f->directory, layer->file);

                TRY(backup_files_remove(c, path));
                (void) fault_point("backup.layer-removed");
        }
        return 0;
}

static int sweep(Call *c, const BackupFiles *f, SweepResult *result)
{
        AUTO(freep) char *marker = xasprintf("%s" SWEEP_MARKER, f->stem);
        AUTO(candidates_deinit) Candidates spare = { 0 };
        AUTO(series_deinit) Series s = { 0 };

        TRY(series_read(c, f, &s));
        find_candidates(&s, &spare);
        const int r = spare.n > 0 ? remove_spare(&s, f, marker, &spare, result) : 0;
        (void) unlink(marker); /* if it stays, a move names it */
        TRY(r);
        result->kept_bytes = measure_own_layers(&s, f);
        return 0;
}

int backup_series_check_no_sweep(Call *c, const BackupFiles *f)
{
        AUTO(series_deinit) Series s = { 0 };

        TRY(series_read(c, f, &s));
        VEC_EACH (file, &s.files)
                if (str_ends_with(*file, SWEEP_MARKER))
                        return error_set(c->err, -EBUSY,
                                         MSG(LAYERS_ARE_BEING_REMOVED,
                                             "a node is removing this guest's spare layers on storage '%s': try "
                                             "again, or delete %s/%s if that node has crashed"),
                                         c->target->storage, f->directory, *file);
        return 0;
}

SweepResult backup_series_sweep(Call *c, const BackupFiles *f)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        SweepResult result = { .why = STORAGED_ERROR_INIT };
        Call quiet = *c;

        quiet.err = &why;
        if (sweep(&quiet, f, &result) < 0)
                result.why = why;
        return result;
}
