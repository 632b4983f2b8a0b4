/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Packs the cluster directory into a backup archive. This takes no lock, so it works without quorum. Each file in the
 * archive is still complete, because files are replaced atomically.
 */
#include "modules/config-backup/backup.h"

#include <time.h>

#include "base/alloc.h"
#include "base/fault.h"
#include "base/log.h"
#include "base/try.h"
#include "core/job/thread.h"
#include "modules/config-backup/rules.h"
#include "wire/json-literal.h"
#include "wire/tar.h"

#define LIST_TIMEOUT_S 60
#define ROUNDS_MAX 5

typedef struct Reading {
        const char *file;
        char **ret;
        size_t *ret_len;
} Reading;

static int read_file(Core *c, void *data, struct storaged_error *err)
{
        const Reading *x = data;
        AUTO(freep) char *path = xasprintf("%s/%s", c->paths.cluster, x->file);
        int r = fs_read_file(path, BACKUP_FILE_MAX, x->ret, x->ret_len);

        return r < 0 && r != -ENOENT
                       ? error_set(err, r, "can't read %s/%s: %s", c->paths.cluster, x->file, fs_strerror(r))
                       : 0;
}

int job_backup_read(Job *j, const char *file, char **ret, size_t *ret_len, struct storaged_error *err)
{
        *ret = NULL;
        TRY(job_check_stop(j, err));
        return job_in_io_thread(j, read_file, &(Reading) { file, ret, ret_len }, err);
}

/* Fails if the cluster file system is not mounted, since find(1) would list the empty mount point without an error. */
static int check_mounted(Core *c, void *unused, struct storaged_error *err)
{
        int r = fs_exists(c->paths.config);

        (void) unused;
        return r < 0 ? error_set(err, r, MSG(CANNOT_READ, "can't read %s: %s"), c->paths.cluster, fs_strerror(r)) : 0;
}

int job_backup_list(Job *j, StrList *ret, struct storaged_error *err)
{
        const char *dir = job_get_core(j)->paths.cluster;
        const char *argv[] = { "find",  "-H",          dir,       "-ignore_readdir_race",
                               "-path", "*/priv/lock", "-prune",  "-o",
                               "-type", "f",           "-printf", "%P\\0",
                               NULL };
        AUTO(proc_result_deinit) ProcResult found = PROC_RESULT_INIT;

        TRY(job_in_io_thread(j, check_mounted, NULL, err));
        TRY(job_run(j, argv, LIST_TIMEOUT_S, &found, err));
        if (found.status != 0)
                return error_set(err, -EIO, MSG(CANNOT_LIST, "can't list %s: %s"), dir, found.last_error);
        for (size_t at = 0; at < found.out_len; at += strlen(found.out + at) + 1)
                strlist_append(ret, found.out + at);
        strlist_sort(ret);
        return job_in_io_thread(j, check_mounted, NULL, err);
}

typedef struct Packing {
        StrBuf plain, *packed;
        json_object *guests; /* the guests that are in the archive so far: {"/100.conf": 1} */
} Packing;

static void packing_deinit(Packing *p)
{
        strbuf_deinit(&p->plain);
        json_object_put(p->guests);
}

static int compress_all(void *data, atomic_bool *is_ending, struct storaged_error *err)
{
        Packing *p = data;

        (void) is_ending;
        return tar_finish(&p->plain, p->packed) < 0 ? error_oom(err) : 0;
}

/* Refuses to make a backup that is too large for a restore to accept. */
static int refuse_size(Job *j, struct storaged_error *err)
{
        return error_set(err, -EFBIG,
                         MSG(MORE_THAN_MIB_WHEN_COMPRESSED,
                             "%s has more than %u MiB, or %u MiB when compressed: move large files elsewhere"),
                         job_get_core(j)->paths.cluster, BACKUP_PLAIN_MAX >> 20, BACKUP_PACKED_MAX >> 20);
}

static int add_file(Job *j, Packing *p, const char *file, struct storaged_error *err)
{
        AUTO(freep) char *text = NULL;
        char shown[128];
        size_t len = 0;
        int r;

        if (!backup_is_valid_path(file)) {
                log_warning("the backup leaves out '%s', because a restore would refuse that name",
                            str_show(file, strlen(file), shown, sizeof(shown)));
                return 0;
        }
        r = job_backup_read(j, file, &text, &len, err);
        if (!text)
                return r;
        tar_add(&p->plain, file, text, len, backup_get_mode(file), (uint64_t) time(NULL));
        if (backup_get_rule(file).is_guest)
                JSON_SET(p->guests, J_INT(strrchr(file, '/'), 1));
        return 0;
}

/*
 * Adds all files to the archive if `is_first` is set, and otherwise only the guest configurations that it still lacks.
 * Returns 1 if there were any such files, else 0 or an error.
 */
static int add_files(Job *j, Packing *p, bool is_first, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList files = STRLIST_INIT;
        int r = job_backup_list(j, &files, err);
        bool has_found = false;

        (void) fault_point("backup.listed");
        for (size_t i = 0; r >= 0 && i < files.n && p->plain.len < BACKUP_PLAIN_MAX; i++) {
                const char *file = files.items[i];
                const BackupRule rule = backup_get_rule(file);

                if (is_first ? rule.is_saved : rule.is_guest && !json_get(p->guests, strrchr(file, '/'))) {
                        has_found = true;
                        TRY(add_file(j, p, file, err));
                }
        }
        if (r < 0)
                return r;
        return has_found;
}

int job_backup_pack(Job *j, StrBuf *ret, struct storaged_error *err)
{
        AUTO(packing_deinit) Packing p = { .packed = ret, .guests = json_empty_object() };
        int r = 1;

        /*
         * List the files again until no guest is missing: the file of a guest that migrates meanwhile is no longer
         * where it was listed.
         */
        for (unsigned round = 0; r > 0 && round < ROUNDS_MAX; round++)
                r = add_files(j, &p, round == 0, err);
        if (r >= 0)
                r = TRY(job_thread(j, "compressing the backup", compress_all, &p, err));
        return r >= 0 && (p.plain.len > BACKUP_PLAIN_MAX || ret->len > BACKUP_PACKED_MAX) ? refuse_size(j, err) : r;
}
