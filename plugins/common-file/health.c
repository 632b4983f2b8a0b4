/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Health checks of a file storage: leftovers of interrupted operations, images with a damaged header, clones whose
 * template is gone. The checks change nothing. Only leftovers of dead processes of this node can be repaired.
 */
#include <errno.h>
#include <string.h>
#include <time.h>

#include "common-file/layout.h"
#include "common-file/listing.h"
#include "common-file/store.h"
#include "wire/json.h"

#define CODE_STALE "STALE_TEMPORARY"
#define CODE_FOREIGN "FOREIGN_TEMPORARY"
#define CODE_INVALID "IMAGE_HEADER_INVALID"
#define CODE_UNREADABLE "IMAGE_UNREADABLE"
#define CODE_BASE "BASE_MISSING"
#define CODE_LINK "LINK_NOT_FOLLOWED"
#define CODE_UPLOAD "UPLOAD_UNFINISHED"
#define UPLOAD_IDLE_S (60 * 60) /* then nobody is likely to resume it */

typedef struct Checkup {
        FileStore *fs;
        storaged_finding_fn fn;
        void *userdata;
} Checkup;

static int tell_leftover(void *userdata, const char *rel, bool is_ours)
{
        Checkup *c = userdata;
        char summary[TREE_PATH_MAX + 128];

        (void) snprintf(
                summary, sizeof(summary),
                MSG(LEFT_INTERRUPTED_OPERATION, "%s/%s was left by an interrupted operation of %s"), c->fs->path, rel,
                is_ours ? MSG(THIS_NODE, "this node") : MSG(ANOTHER_NODE_IN_USE, "another node, or is in use there"));
        return c->fn(c->userdata, &(struct storaged_finding) {
                                          .size = sizeof(struct storaged_finding),
                                          .code = is_ours ? CODE_STALE : CODE_FOREIGN,
                                          .severity = "info",
                                          .summary = summary,
                                          .action = is_ours ? MSG(REPAIR_REMOVES_NEXT_ACTIVATION,
                                                                  "repair removes it, and so does the next activation")
                                                            : MSG(NODE_REMOVES_NEXT_ACTIVATION,
                                                                  "that node removes it at its next activation"),
                                          .is_repairable = is_ours,
                                  });
}

static int tell_upload(void *userdata, const struct storaged_partial *p)
{
        Checkup *c = userdata;
        char summary[STORAGED_VOLNAME_MAX + 512], action[256];

        (void) snprintf(summary, sizeof(summary),
                        MSG(UNFINISHED_UPLOAD_TAKES_BYTES, "the unfinished upload of %s by %s takes %llu bytes"),
                        p->volname ? p->volname : "a file", p->user ? p->user : MSG(UNKNOWN_USER, "an unknown user"),
                        (unsigned long long) p->bytes);
        (void) snprintf(action, sizeof(action),
                        MSG(RESUME_RUN_TRANSFER_REMOVE, "resume it, or run `pvesm transfer remove %s %s`"),
                        c->fs->storage, p->key);
        return c->fn(c->userdata, &(struct storaged_finding) {
                                          .size = sizeof(struct storaged_finding),
                                          .code = CODE_UPLOAD,
                                          .severity = time(NULL) - p->mtime > UPLOAD_IDLE_S ? "warning" : "info",
                                          .summary = summary,
                                          .action = action,
                                  });
}

/*
 * disk-flat.vmdk and disk-f001.vmdk are the data of disk.vmdk. They have no header, but must not be reported as
 * damaged.
 */
static bool is_flat_extent(const ListedImage *image)
{
        const char *end = strrchr(image->file, '-');

        if (image->format != STORAGED_FORMAT_VMDK || !end)
                return false;
        return strcmp(end, "-flat.vmdk") == 0 ||
               (strncmp(end, "-f", 2) == 0 && strspn(end + 2, "0123456789") == 3 && strcmp(end + 5, ".vmdk") == 0);
}

static int tell_image(void *userdata, const ListedImage *image)
{
        Checkup *c = userdata;
        char summary[TREE_PATH_MAX + 256], rel[TREE_PATH_MAX];
        TreeAttr attr;

        if (image->read_error) {
                bool is_denied = image->read_error == -EACCES || image->read_error == -EPERM;

                (void) snprintf(summary, sizeof(summary), "volume \"%u/%s\" can't be read: %s", image->vmid,
                                image->file, strerror(-image->read_error));
                return c->fn(c->userdata,
                             &(struct storaged_finding) {
                                     .size = sizeof(struct storaged_finding),
                                     .code = CODE_UNREADABLE,
                                     .severity = is_denied ? "warning" : "error",
                                     .summary = summary,
                                     .action = is_denied ? LISTING_READ_REMEDY : "check its disk or its server",
                             });
        }
        if (!image->is_valid && is_flat_extent(image))
                return 0;
        if (!image->is_valid) {
                (void) snprintf(summary, sizeof(summary),
                                MSG(VOLUME_NO_VALID_HEADER,
                                    "volume \"%u/%s\": it has no valid %s header, so the image can't be used"),
                                image->vmid, image->file, layout_format_name(image->format));
                return c->fn(c->userdata,
                             &(struct storaged_finding) {
                                     .size = sizeof(struct storaged_finding),
                                     .code = CODE_INVALID,
                                     .severity = "error",
                                     .summary = summary,
                                     .action = PUBLIC_MSG(DO_CHECK_IMAGE, "keep a copy of the file; then try `qemu-img "
                                                                          "check`, or restore it from a backup"),
                             });
        }
        if (!image->basevmid || layout_image_path(c->fs, image->basevmid, image->base, rel, NULL) < 0 ||
            c->fs->control->ops->stat(c->fs->control, rel, &attr) != -ENOENT)
                return 0;
        (void) snprintf(summary, sizeof(summary),
                        MSG(VOLUME_LINKED_CLONE, "volume \"%u/%s\" is a linked clone of \"%u/%s\", which is missing"),
                        image->vmid, image->file, image->basevmid, image->base);
        return c->fn(c->userdata,
                     &(struct storaged_finding) {
                             .size = sizeof(struct storaged_finding),
                             .code = CODE_BASE,
                             .severity = "error",
                             .summary = summary,
                             .action = PUBLIC_MSG(DO_RESTORE_TEMPLATE, "restore the template at its old place"),
                     });
}

/* Directories that can't be used; the rest of the storage can. */
static int tell_links(Checkup *c)
{
        int r = 0;

        for (int i = 0; r == 0 && i < LAYOUT_N_CONTENTS; i++) {
                char summary[TREE_PATH_MAX + 256];
                TreeAttr attr;
                int k = c->fs->control->ops->stat(c->fs->control, c->fs->dirs[i], &attr);

                if (!(c->fs->contents & layout_contents[i].content) ||
                    (k != -ELOOP && (k < 0 || attr.type != TREE_LINK)))
                        continue;
                (void) snprintf(summary, sizeof(summary), "%s/%s: %s", c->fs->path, c->fs->dirs[i], STORE_LINK_TEXT);
                r = c->fn(c->userdata,
                          &(struct storaged_finding) {
                                  .size = sizeof(struct storaged_finding),
                                  .code = CODE_LINK,
                                  .severity = "warning",
                                  .summary = summary,
                                  .action = PUBLIC_MSG(
                                          DO_CHANGE_LINK,
                                          "change the link or its permissions, or mount the other disk there"),
                          });
        }
        return r;
}

typedef struct NameCheck {
        Checkup *checkup;
        const char *dir;
} NameCheck;

static int tell_name(void *userdata, const char *name, const TreeAttr *attr)
{
        const NameCheck *n = userdata;
        char summary[TREE_PATH_MAX + 512], shown[TREE_NAME_MAX];

        (void) attr;
        if (name[0] == '.' || json_is_utf8(name, strlen(name)))
                return 0;
        (void) snprintf(shown, sizeof(shown), "%s", name);
        for (char *p = shown; *p; p++)
                if (*p < ' ' || *p > '~')
                        *p = '?';
        (void) snprintf(summary, sizeof(summary),
                        MSG(CANNOT_USED_VOLUME, "%s/%s/%s can't be used as a volume: its name is not UTF-8"),
                        n->checkup->fs->path, n->dir, shown);
        return n->checkup->fn(
                n->checkup->userdata,
                &(struct storaged_finding) {
                        .size = sizeof(struct storaged_finding),
                        .code = "NAME_ENCODING",
                        .severity = "warning",
                        .summary = summary,
                        .action = PUBLIC_MSG(DO_RENAME_FILE,
                                             "rename the file with mv, and correct the guests that name it"),
                });
}

/* A directory that can't be listed fails `list`, or is reported by tell_links(). */
static void tell_names(Checkup *c)
{
        for (int i = 0; i < LAYOUT_N_CONTENTS; i++)
                if (c->fs->contents & layout_contents[i].content &
                    ~(STORAGED_CONTENT_IMAGES | STORAGED_CONTENT_ROOTDIR))
                        (void) c->fs->control->ops->list(c->fs->control, c->fs->dirs[i], TREE_NAMES_ONLY, tell_name,
                                                         &(NameCheck) { c, c->fs->dirs[i] });
}

int filestore_health(void *self, storaged_finding_fn fn, void *userdata, struct storaged_error *err)
{
        AUTO(store_leavep) FileStore *fs = self;
        Checkup c = { .fs = fs, .fn = fn, .userdata = userdata };
        int r = store_reach(fs, FILESTORE_CONTROL, err);

        if (r < 0)
                return r;
        r = fs->kind->health ? fs->kind->health(fs, fn, userdata, err) : 0;
        if (r != 0)
                return r;
        tell_names(&c);
        r = tell_links(&c) ?: store_check_guest_user(fs, fn, userdata);
        if (r == 0)
                r = store_each_leftover(fs, tell_leftover, &c);
        if (r < 0)
                return store_fail(fs, err, r, "check", "");
        if (r == 0)
                r = filestore_list_partials(fs, tell_upload, &c, err);
        return r != 0 ? r : listing_images(fs, 0, tell_image, &c, err);
}

static int tell_ours(void *userdata, const char *rel, bool is_ours)
{
        return is_ours ? tell_leftover(userdata, rel, is_ours) : 0;
}

int filestore_repair(void *self, const char *code, bool dry_run, storaged_finding_fn fn, void *userdata,
                     struct storaged_error *err)
{
        FileStore *fs = self;
        Checkup c = { .fs = fs, .fn = fn, .userdata = userdata };
        int r;

        if (strcmp(code, CODE_STALE) != 0)
                return error_set_param(err, -EOPNOTSUPP, "code",
                                       MSG(CANNOT_REPAIRED_AUTOMATICALLY, "\"%.64s\" can't be repaired automatically"),
                                       code);
        r = store_reach(fs, FILESTORE_CONTROL | (dry_run ? 0 : FILESTORE_CHANGE), err);
        if (r < 0)
                return r;
        r = store_each_leftover(fs, tell_ours, &c);
        if (r < 0)
                return store_fail(fs, err, r, "check", "");
        return r != 0 || dry_run ? r : store_remove_leftovers(fs, err);
}
