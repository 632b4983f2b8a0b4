/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Imports a directory by submitting each entry as a change. In local mode the engine applies a change immediately, so a
 * look at the tree shows whether the change was accepted.
 */
#include "clusterfs/store/import.h"

#include <errno.h>
#include <sys/stat.h>

#include "base/fs.h"
#include "base/try.h"

static int import_entries(Engine *e, const char *dir, const Node *parent, struct storaged_error *err);

static int import_entry(Engine *e, const char *path, const Node *parent, const char *name, struct storaged_error *err)
{
        Op op = { .ino = parent->ino, .name = name, .name_len = strlen(name) };
        AUTO(freep) char *data = NULL;
        const Node *made;
        struct stat st;
        int r = lstat(path, &st) < 0 ? -errno : 0;

        if (r == 0 && !S_ISDIR(st.st_mode))
                r = S_ISREG(st.st_mode) ? fs_read_file(path, OP_FILE_MAX, &data, &op.data_len) : -EOPNOTSUPP;
        if (r != 0)
                return error_set(err, r, "can't import %s: %s", path, strerror(-r));
        op.type = data ? OP_PUT : OP_MKDIR;
        op.data = (const uint8_t *) data;
        op.mtime = st.st_mtim.tv_sec * INT64_C(1000000000) + st.st_mtim.tv_nsec;
        engine_submit(e, &op, NULL, NULL);
        made = tree_lookup(engine_tree(e), parent, name, op.name_len);
        if (!made)
                return error_set(err, -EINVAL,
                                 "can't import %s: its name is reserved, its VMID is taken, or the tree is full", path);
        return data || made == tree_resolve(engine_tree(e), "priv/lock") ? 0 : import_entries(e, path, made, err);
}

static int import_entries(Engine *e, const char *dir, const Node *parent, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList names = STRLIST_INIT;
        int r = fs_list_dir(dir, &names);

        if (r < 0)
                return error_set(err, r, "can't list %s: %s", dir, strerror(-r));
        for (size_t i = 0; i < names.n; i++) {
                AUTO(freep) char *path = NULL;

                TRY(str_printf(&path, "%s/%s", dir, names.items[i]));
                TRY(import_entry(e, path, parent, names.items[i], err));
        }
        return 0;
}

int import_directory(Engine *e, const char *dir, struct storaged_error *err)
{
        int r = import_entries(e, dir, engine_tree(e)->root, err);

        engine_settle(e);
        return r;
}
