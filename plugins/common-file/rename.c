/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Changes the owner or the name of a volume by one rename, which replaces nothing. The relative backing paths of linked
 * clones stay valid, as all guests' directories are on the same level. Refuses volumes that others refer to by name:
 * templates with clones, and chains.
 */
#include <errno.h>
#include <string.h>

#include "base/str.h"
#include "common-file/chain.h"
#include "common-file/holders.h"
#include "common-file/layout.h"
#include "common-file/listing.h"
#include "common-file/newfile.h"
#include "wire/backup-name.h"

static int refuse_referenced(FileStore *fs, STORAGED_VOL, const char *rel, struct storaged_error *err)
{
        AUTO(chain_deinit) Chain c = { 0 };
        char clone[STORAGED_VOLNAME_MAX] = "";
        int r = 0;

        if (vol->is_base)
                r = listing_find_clone(fs, vol->vmid, vol->name, clone, err);
        if (r < 0)
                return r;
        if (clone[0])
                return error_set(err, -EBUSY,
                                 MSG(TEMPLATE_LINKED_CLONE,
                                     "volume \"%s\" is the template of the linked clone \"%s\" and can't be renamed"),
                                 vol->volname, clone);
        if (strcmp(vol->format, "qcow2") == 0) {
                r = chain_read(fs, vol, &c, err);
                if (r < 0)
                        return r;
                if (c.n > 0 || c.is_broken)
                        return error_set(err, -EBUSY,
                                         MSG(VOLUME_CHAIN_SNAPSHOT_FILES,
                                             "volume \"%s\" has a chain of snapshot files; delete "
                                             "the snapshots before renaming"),
                                         vol->volname);
        }
        return strcmp(vol->format, "subvol") == 0 ? 0 : holders_refuse_busy(fs, vol, rel, err);
}

/* The prefix of a picked name. */
static const char *prefix_of(STORAGED_VOL)
{
        if (vol->is_base)
                return "base";
        return strcmp(vol->format, "subvol") == 0 ? "subvol" : "vm";
}

static int move(FileStore *fs, const char *rel, NewFile *f, STORAGED_VOL, struct storaged_error *err)
{
        Tree *attrs = fs->data ? fs->data : fs->control; /* only the local kernel knows the immutable flag */
        char dir[TREE_PATH_MAX];
        int r = layout_image_path(fs, f->vmid, NULL, dir, err);

        if (r < 0)
                return r;
        r = tree_mkdir_p(fs->control, dir, STORE_DIR_MODE);
        if (r < 0)
                return store_fail(fs, err, r, "create the directory", dir);
        if (vol->is_base && attrs->ops->set_immutable)
                (void) attrs->ops->set_immutable(attrs, rel, false); /* if this fails, the rename reports it */
        /* newfile_publish() renames the volume like a temporary; on failure the volume must keep its name */
        (void) snprintf(f->tmp.rel, sizeof(f->tmp.rel), "%s", rel);
        f->tmp.tree = fs->control;
        r = newfile_publish(fs, f, prefix_of(vol), err);
        f->tmp.tree = NULL;
        if (vol->is_base && attrs->ops->set_immutable)
                (void) attrs->ops->set_immutable(attrs, r < 0 ? rel : f->rel, true);
        return r;
}

static int refuse_file(STORAGED_VOL, struct storaged_error *err)
{
        return error_set(err, -EOPNOTSUPP,
                         MSG(NOT_GUEST_IMAGE_CANNOT_RENAMED, "volume \"%s\" is not a guest image and can't be renamed"),
                         vol->volname);
}

/* The copy that a move has just made: it has neither notes nor a log yet. */
static int name_copy(FileStore *fs, STORAGED_VOL, const char *rel, const char *name,
                     char ret_volname[static STORAGED_VOLNAME_MAX], struct storaged_error *err)
{
        struct storaged_volname named = { .size = sizeof(named) };
        char to[TREE_PATH_MAX];
        int r;

        (void) snprintf(ret_volname, STORAGED_VOLNAME_MAX, "%.*s/%s", (int) strcspn(vol->volname, "/"), vol->volname,
                        name);
        r = fs->host->parse_volname(fs->host->handle, ret_volname, &named, err);
        if (r == 0 && strcmp(named.format, vol->format) != 0) /* it was checked as that format */
                return refuse_file(vol, err);
        r = r ?: layout_path(fs, &named, to, err) ?: store_may_commit(fs, err);
        if (r != 0)
                return r;
        r = fs->data->ops->rename(fs->data, rel, to, TREE_NO_REPLACE);
        return r < 0 ? store_fail(fs, err, r, "create", to) : 0;
}

int filestore_rename(void *self, STORAGED_VOL, uint32_t vmid, const char *name,
                     char ret_volname[static STORAGED_VOLNAME_MAX], struct storaged_error *err)
{
        FileStore *fs = self;
        NewFile f = NEWFILE_INIT; /* no newfile_dropp(): it would remove the volume */
        char rel[TREE_PATH_MAX], old_dir[TREE_PATH_MAX];
        TreeAttr attr;
        int r;

        if (!layout_is_image(vol)) {
                if (!name || !str_skip(vol->name, MOVED_FILE_PREFIX))
                        return refuse_file(vol, err);
                r = store_reach_volume(fs, vol, FILESTORE_CONTROL | FILESTORE_DATA | FILESTORE_CHANGE, rel, err);
                return r < 0 ? r : name_copy(fs, vol, rel, name, ret_volname, err);
        }
        r = store_reach_volume(fs, vol, FILESTORE_CONTROL | FILESTORE_CHANGE, rel, err);
        if (r < 0)
                return r;
        r = fs->control->ops->stat(fs->control, rel, &attr);
        if (r == 0 && attr.type == TREE_LINK)
                r = -ELOOP;
        if (r < 0)
                return store_fail_volume(fs, err, r, "rename", vol, rel);
        if (name && vol->is_base != (strncmp(name, "base-", 5) == 0))
                return error_set_param(err, -EINVAL, "filename",
                                       MSG(NAMES_TEMPLATES_MUST_BEGIN_BASE,
                                           "\"%.64s\": names of templates must begin with base-, all others must not"),
                                       name);
        r = refuse_referenced(fs, vol, rel, err);
        if (r == 0)
                r = newfile_name(fs, vmid ? vmid : vol->vmid, layout_format(vol->format), prefix_of(vol), name, &f,
                                 err);
        if (r == 0)
                r = move(fs, rel, &f, vol, err);
        if (r == 0)
                r = store_fault(fs, "rename.done", err);
        if (r < 0)
                return r;
        if (f.vmid != vol->vmid && layout_image_path(fs, vol->vmid, NULL, old_dir, NULL) == 0)
                (void) fs->control->ops->rmdir(fs->control, old_dir); /* stays if the guest has other volumes */
        return layout_volname(vol->basevmid, vol->basename, f.vmid, f.file, ret_volname, err);
}
