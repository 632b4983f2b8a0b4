/* SPDX-License-Identifier: GPL-2.0-or-later */
#pragma once
/* Maps content types to directories, and volume names to paths and back. Only computes names. */
#include "common-file/filestore.h"

#define LAYOUT_N_CONTENTS 7

/* One row for each content type that has a directory. */
typedef struct LayoutContent {
        uint32_t content;
        const char *name, *dir;
} LayoutContent;

extern const LayoutContent layout_contents[LAYOUT_N_CONTENTS];

/* Fills fs->dirs from content-dirs and the defaults. */
int layout_init(FileStore *fs, const struct storaged_config *config, struct storaged_error *err);
/* Parses "images=a/b,iso=c" into `dirs`. */
int layout_parse_dirs(const char *value, char *dirs[static LAYOUT_N_CONTENTS], struct storaged_error *err);
/* "images,iso" to a mask. */
uint32_t layout_parse_contents(const char *value);
/* NULL for a content without directory. */
const char *layout_dir(const FileStore *fs, uint32_t content);
bool layout_is_image(const struct storaged_volname *vol); /* a guest's disk: images or rootdir */
/* Files that are only read may be links into a library. */
bool layout_may_be_link(const struct storaged_volname *vol);

/* Relative paths. -EINVAL (with `err`) for a volume that isn't a file of its own (inside an OVA). */
int layout_path(const FileStore *fs, const struct storaged_volname *vol, char ret[static TREE_PATH_MAX],
                struct storaged_error *err);
int layout_image_path(const FileStore *fs, uint32_t vmid, const char *file, char ret[static TREE_PATH_MAX],
                      struct storaged_error *err);

/* One bit of enum storaged_format by the file's extension; 0: not the name of a guest image. */
uint32_t layout_image_format(const char *file);
uint32_t layout_format(const char *name); /* "raw" … */
const char *layout_format_name(uint32_t format);
/* snap-*.qcow2 */
bool layout_is_snapshot_file(const char *file);
/* "100" -> 100; 0: not a valid VMID. */
uint32_t layout_vmid(const char *s);
/* "../100/base-100-disk-0.qcow2": VMID and file of the template (points into `backing`); false: not a template. */
bool layout_parse_base(const char *backing, uint32_t *ret_vmid, const char **ret_file);
/* [<basevmid>/<base>/]<vmid>/<file> */
int layout_volname(uint32_t basevmid, const char *base, uint32_t vmid, const char *file,
                   char ret[static STORAGED_VOLNAME_MAX], struct storaged_error *err);
