/* SPDX-License-Identifier: GPL-2.0-or-later */
/* priv/storaged/setups/STORAGE.json exists from just before the first change until the setup is finished or undone. */
#include <errno.h>

#include "core/san/setup.h"
#include "wire/message-codes.h"
#include "wire/json-rows.h"
#include "wire/volname.h"

#define DIRECTORY "%s/storaged/setups"
#define SUFFIX ".json"
#define JOURNAL_MAX 65536

typedef struct File {
        const char *storage;
        json_object *journal;
        const Fence *fence;
} File;

static int path_of(const Core *c, const char *storage, char **ret)
{
        return storage_id_is_valid(storage, strlen(storage))
                       ? str_printf(ret, DIRECTORY "/%s" SUFFIX, c->paths.priv, storage)
                       : -ENOENT;
}

static bool is_complete(json_object *journal, const char *storage)
{
        return str_eq(json_get_string(journal, "storage"), storage) && json_get_string(journal, "wwid") &&
               json_get_string(journal, "vgname") && json_get_string(journal, "step") &&
               json_object_is_type(json_get(journal, "properties"), json_type_object);
}

static int read_file(Core *c, void *data, struct storaged_error *err)
{
        AUTO(freep) char *path = NULL, *text = NULL;
        AUTO_JSON *journal = NULL;
        File *f = data;
        size_t len = 0;
        int r = path_of(c, f->storage, &path);

        if (r >= 0)
                r = fs_read_file(path, JOURNAL_MAX, &text, &len);
        if (r == -ENOENT)
                return error_set_param(err, r, "storage", "storage '%s' has no unfinished setup", f->storage);
        if (r < 0)
                return error_set(err, r, "storage '%s': can't read the journal of its setup: %s", f->storage,
                                 fs_strerror(r));
        if (json_parse(text, len, &journal) < 0 || !is_complete(journal, f->storage))
                return error_set(err, -EBADMSG, "storage '%s': the journal of its setup is damaged: remove %s",
                                 f->storage, path);
        f->journal = TAKE(journal);
        return 0;
}

int job_read_setup(Job *j, const char *storage, json_object **ret, struct storaged_error *err)
{
        File f = { .storage = storage };
        int r = job_aside(j, read_file, &f, err);

        *ret = f.journal;
        return r;
}

int job_check_no_setup(Job *j, const char *storage, struct storaged_error *err)
{
        AUTO_JSON *journal = NULL;
        int r = job_read_setup(j, storage, &journal, err);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        return error_set_param(err, -EEXIST, "storage", "storage '%s' has an unfinished setup: resume it or undo it",
                               storage);
}

static int write_file(Core *c, void *data, struct storaged_error *err)
{
        AUTO(freep) char *dir = NULL, *path = NULL;
        const File *f = data;
        const char *text = f->journal ? json_text(f->journal) : "";
        int r = text ? path_of(c, f->storage, &path) : -ENOMEM;

        if (r >= 0)
                r = str_printf(&dir, DIRECTORY, c->paths.priv);
        if (r >= 0)
                r = fs_mkdir_p(dir, 0700);
        if (r >= 0)
                r = f->journal ? fs_write_fenced(path, text, strlen(text), 0600, f->fence)
                               : fs_unlink_fenced(path, f->fence);
        return r < 0 ? error_set(err, r, "storage '%s': can't write the journal of its setup: %s", f->storage,
                                 fs_strerror(r))
                     : 0;
}

int job_write_setup(Job *j, const char *storage, json_object *journal, struct storaged_error *err)
{
        AUTO(fence_deinit) Fence fence = { 0 };
        int r = cluster_lock_prove(job_get_lock(j), &fence, err);

        return r < 0 ? r : job_aside(j, write_file, &(File) { storage, journal, &fence }, err);
}

/* --- the list */

static int add_row(Core *c, json_object *rows, const char *storage)
{
        static const char *const keys[] = { "storage", "vgname", "wwid", "locking", "step", "user",
                                            "node",    "time",   "upid", "error",   NULL };
        File f = { .storage = storage };
        int r = read_file(c, &f, NULL);
        AUTO_JSON *journal = f.journal;
        json_object *row, *made;

        if (r < 0)
                return r == -ENOENT || r == -EBADMSG ? 0 : r; /* the next setup of that name reports a damaged one */
        row = json_push_object(rows);
        made = json_ensure(row, "made", json_object_new_array);
        r = json_copy_members(row, journal, keys);
        message_code_annotate(row, "error");
        if (r < 0 || !json_get(journal, "vg_uuid"))
                return r;
        row = json_push_object(made);
        return json_add_string(row, "type", "vg") < 0 ? -ENOMEM
                                                      : json_add_string(row, "id", json_get_string(journal, "vgname"));
}

static int read_all(Core *c, void *rows, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        AUTO(freep) char *dir = NULL;
        int r = rows ? str_printf(&dir, DIRECTORY, c->paths.priv) : -ENOMEM;

        if (r >= 0)
                r = fs_list_dir(dir, &names);
        strlist_sort(&names);
        for (size_t i = 0; r >= 0 && i < names.n; i++) {
                if (!str_ends_with(names.items[i], SUFFIX))
                        continue;
                names.items[i][strlen(names.items[i]) - strlen(SUFFIX)] = '\0';
                r = add_row(c, rows, names.items[i]);
        }
        return r < 0 && r != -ENOENT ? error_set(err, r, "can't list the setups of LUNs: %s", fs_strerror(r)) : 0;
}

static int list_run(Job *j, void *data, json_object **ret, struct storaged_error *err)
{
        (void) data;
        *ret = json_object_new_array();
        return job_aside(j, read_all, *ret, err);
}

void setup_list(Core *c, reply_fn fn, void *userdata)
{
        job_begin(c, &(JobSpec) { .name = "list", .id = "setups", .run = list_run }, fn, userdata);
}
