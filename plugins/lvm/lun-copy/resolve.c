/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Each rule here reads what one operation leaves behind, and comes to the result that the operation's own repair would
 * give on the original: see chain.c, chain-live.c and replace.c in ../layers. The repairs can't be used, because they
 * write.
 */
#include "lvm/lun-copy/resolve.h"

#include <errno.h>

#include "base/str.h"
#include "base/try.h"
#include "lvm/incomplete.h"
#include "lvm/layers/layer.h"
#include "lvm/layers/replace.h"

#define QCOW2 ".qcow2"
#define MOVE_ID_DIGITS 12

/* One disk of the copy, and where to report why it can't be restored. */
typedef struct Disk {
        const CopyGroup *group;
        const char *volume;
        struct storaged_error *err;
} Disk;

/* --- names and tags */

/* Finds the next tag that begins with `prefix`, from *position on. `ret` gets the rest of that tag. */
static bool next_tag(const char **position, const char *prefix, char ret[static LVM_NAME_MAX])
{
        while (**position) {
                const char *tag = *position, *rest = str_skip(tag, prefix);

                *position += strcspn(tag, ",");
                *position += **position == ',';
                if (rest) {
                        (void) snprintf(ret, LVM_NAME_MAX, "%.*s", (int) strcspn(rest, ","), rest);
                        return true;
                }
        }
        return false;
}

static bool get_tag(const VgLv *lv, const char *prefix, char ret[static LVM_NAME_MAX])
{
        const char *position = lv->tags;

        return next_tag(&position, prefix, ret);
}

static bool has_tag(const VgLv *lv, const char *prefix)
{
        char rest[LVM_NAME_MAX];

        return get_tag(lv, prefix, rest);
}

/* Gets the qcow2 volume of which the tags make the logical volume a layer. */
static bool get_tagged_volume(const VgLv *lv, char ret[static LVM_NAME_MAX])
{
        for (const char *position = lv->tags; next_tag(&position, LVM_CHAIN_TAG, ret);)
                if (str_ends_with(ret, QCOW2))
                        return true;
        return false;
}

bool copy_get_volume(const VgLv *lv, char ret[static LVM_NAME_MAX])
{
        static const char *const layer_prefixes[] = { "snap_", LAYER_NEW_PREFIX, "storaged-" };

        if (str_skip(lv->name, REMOVED_PREFIX) || lv->name[0] == '[' || str_eq(lv->name, LVMLOCK))
                return false;
        if (str_skip(lv->name, SCRATCH_PREFIX "vm-"))
                return false;
        for (size_t i = 0; i < sizeof(layer_prefixes) / sizeof(layer_prefixes[0]); i++)
                if (str_skip(lv->name, layer_prefixes[i]))
                        return get_tagged_volume(lv, ret);
        (void) snprintf(ret, LVM_NAME_MAX, "%s", lv->name);
        return true;
}

/* Returns the first logical volume whose name is not less than `name`, or the end of the array. */
static const VgLv *seek(const CopyGroup *g, const char *name)
{
        size_t begin = 0, end = g->n_lvs;

        while (begin < end) {
                const size_t middle = (begin + end) / 2;

                if (strcmp(g->lvs[middle].name, name) < 0)
                        begin = middle + 1;
                else
                        end = middle;
        }
        return g->lvs + begin;
}

static const VgLv *find(const CopyGroup *g, const char *prefix, const char *name)
{
        char whole[2 * LVM_NAME_MAX];
        const VgLv *lv;

        (void) snprintf(whole, sizeof(whole), "%s%s", prefix, name);
        lv = seek(g, whole);
        return lv < g->lvs + g->n_lvs && str_eq(lv->name, whole) ? lv : NULL;
}

/* Builds the name of a snapshot's logical volume. Without `snapshot`, builds only the beginning that they all share. */
static void name_snapshot(const char *volume, const char *snapshot, char ret[static 2 * LVM_NAME_MAX])
{
        const int stem = (int) (strlen(volume) - strlen(QCOW2));

        (void) snprintf(ret, 2 * LVM_NAME_MAX, "snap_%.*s_%.100s%s", stem, volume, snapshot ?: "",
                        snapshot ? QCOW2 : "");
}

const VgLv *copy_next_snapshot(const CopyGroup *g, const char *volume, const VgLv *previous,
                               char ret_name[static LVM_NAME_MAX])
{
        char prefix[2 * LVM_NAME_MAX], owner[LVM_NAME_MAX];

        if (!str_ends_with(volume, QCOW2))
                return NULL;
        name_snapshot(volume, NULL, prefix);
        for (const VgLv *lv = previous ? previous + 1 : seek(g, prefix); lv < g->lvs + g->n_lvs; lv++) {
                const char *rest = str_skip(lv->name, prefix);

                if (!rest)
                        break;
                /* The name alone is ambiguous, because a volume's name may have underscores, too. */
                if (!str_ends_with(rest, QCOW2) || (get_tagged_volume(lv, owner) && !str_eq(owner, volume)))
                        continue;
                (void) snprintf(ret_name, LVM_NAME_MAX, "%.*s", (int) (strlen(rest) - strlen(QCOW2)), rest);
                return lv;
        }
        return NULL;
}

static const VgLv *next_snapshot(const Disk *d, const VgLv *previous)
{
        char name[LVM_NAME_MAX];

        return copy_next_snapshot(d->group, d->volume, previous, name);
}

#define EACH_SNAPSHOT(lv, d) for (const VgLv *lv = next_snapshot(d, NULL); lv; lv = next_snapshot(d, lv))

static const VgLv *find_snapshot(const Disk *d, const char *name)
{
        EACH_SNAPSHOT (lv, d)
                if (str_eq(lv->name, name))
                        return lv;
        return NULL;
}

static int refuse(const Disk *d, const char *reason)
{
        return error_set(d->err, -EUCLEAN, MSG(COPY_CANNOT_RESTORE, "volume '%s' can't be restored from this copy: %s"),
                         d->volume, reason);
}

static int refuse_layer(const Disk *d, const char *layer, const char *reason)
{
        return error_set(
                d->err, -EUCLEAN,
                MSG(COPY_LAYER_UNUSABLE, "volume '%s' can't be restored from this copy: its layer '%.200s' %s"),
                d->volume, layer, reason);
}

/* --- layers that were about to get another name */

static bool becomes(const VgLv *lv, const char *name)
{
        char future[LVM_NAME_MAX];

        return lv && get_tag(lv, REPLACEMENT_TAG, future) && str_eq(future, name);
}

/* Finds the replacement of a layer that is missing. It counts only once the old layer has been put aside. */
static const VgLv *find_replacement(const Disk *d, const char *name)
{
        const VgLv *compacted = find(d->group, REPLACEMENT_PREFIX, d->volume);

        if (!find(d->group, LVM_REPLACED_PREFIX, d->volume))
                return NULL;
        EACH_SNAPSHOT (lv, d)
                if (becomes(lv, name))
                        return lv;
        return becomes(compacted, name) ? compacted : NULL;
}

/* Finds the snapshot that was renamed, while the header above it still has the old name. */
static const VgLv *find_renamed(const Disk *d, const char *name)
{
        char old_snapshot[LVM_NAME_MAX], old_name[2 * LVM_NAME_MAX];

        EACH_SNAPSHOT (lv, d) {
                if (!get_tag(lv, RENAMED_TAG, old_snapshot))
                        continue;
                name_snapshot(d->volume, old_snapshot, old_name);
                if (str_eq(old_name, name))
                        return lv;
        }
        return NULL;
}

/* --- following the headers */

/* Finds the layer that a header names. That must be a snapshot of the same disk, or a template, in the same copy. */
static const VgLv *find_backing(const Disk *d, const char *backing)
{
        const char *in_dev = str_skip(backing, "/dev/"), *in_group = in_dev ? str_skip(in_dev, d->group->name) : NULL;
        const char *name = in_group && in_group[0] == '/' ? in_group + 1 : backing;
        const VgLv *lv;

        if (str_skip(name, "base-") && str_ends_with(name, QCOW2))
                return find(d->group, "", name);
        lv = find_snapshot(d, name);
        if (!lv)
                lv = find_replacement(d, name);
        return lv ? lv : find_renamed(d, name);
}

static int read_header(const Disk *d, const VgLv *lv, ImageInfo *ret)
{
        const int r = d->group->read_header(d->group->userdata, lv->name, ret);

        if (r == -ENXIO)
                return refuse_layer(d, lv->name, MSG(IS_NOT_LINEAR, "is not a linear logical volume"));
        if (r == -EBADMSG)
                return refuse_layer(d, lv->name, MSG(HAS_NO_VALID_QCOW2, "has no valid qcow2 image"));
        if (r < 0)
                return error_set(d->err, r, MSG(CANNOT_READ, "can't read %s: %s"), lv->name, strerror(-r));
        if (ret->is_encrypted)
                return refuse_layer(d, lv->name, MSG(LAYER_IS_ENCRYPTED, "is encrypted"));
        if (ret->has_data_file)
                return refuse_layer(d, lv->name, MSG(LAYER_HAS_DATA_FILE, "has its data in another file"));
        return 0;
}

static int follow_headers(const Disk *d, const VgLv *top, CopyChain *chain)
{
        ImageInfo header;

        for (const VgLv *lv = top;;) {
                if (chain->n == sizeof(chain->layers) / sizeof(chain->layers[0]))
                        return refuse_layer(d, lv->name, MSG(BASED_ON_ITSELF, "is based on itself"));
                TRY(read_header(d, lv, &header));
                if (chain->n == 0)
                        chain->bytes = header.bytes;
                chain->layers[chain->n++] = lv;
                if (!header.backing[0])
                        return 0;
                lv = find_backing(d, header.backing);
                if (!lv)
                        return refuse_layer(d, header.backing,
                                            MSG(MISSING_OR_FOREIGN, "is missing, or is not part of this disk"));
        }
}

/* --- choosing the top layer */

/* Finds the snapshot into which the top layer `top` was merged. `top` is NULL if it has been removed already. */
static const VgLv *find_merged(const Disk *d, const VgLv *top)
{
        char uuid[LVM_NAME_MAX];

        EACH_SNAPSHOT (lv, d)
                if (get_tag(lv, MERGED_TAG, uuid) && (!top || str_eq(top->uuid, uuid)))
                        return lv;
        return NULL;
}

/* Finds the newest snapshot of a chain without branches: the one whose chain has all the snapshots. */
static int find_newest(const Disk *d, const VgLv **ret)
{
        size_t n_snapshots = 0;

        EACH_SNAPSHOT (lv, d)
                n_snapshots++;
        EACH_SNAPSHOT (lv, d) {
                CopyChain chain = { 0 };

                TRY(follow_headers(d, lv, &chain));
                if (chain.n - (str_skip(chain.layers[chain.n - 1]->name, "base-") != NULL) == n_snapshots) {
                        *ret = lv;
                        return 0;
                }
        }
        return refuse(d, MSG(ROLLBACK_TARGET_UNKNOWN, "it was being rolled back, and the snapshot is not known"));
}

static int find_rollback_target(const Disk *d, const VgLv *top, const VgLv **ret)
{
        char name[LVM_NAME_MAX];

        if (!get_tag(top, ROLLBACK_TO_TAG, name))
                return find_newest(d, ret);
        *ret = find_snapshot(d, name);
        if (!*ret)
                return refuse_layer(d, name, MSG(MISSING_OR_FOREIGN, "is missing, or is not part of this disk"));
        return 0;
}

static int refuse_missing(const Disk *d)
{
        return error_set_param(d->err, -ENOENT, "volume",
                               MSG(COPY_HAS_NO_VOLUME, "this copy has no volume '%s': see `pvesm lun-copy show`"),
                               d->volume);
}

static int find_current(const Disk *d, const VgLv **ret)
{
        const VgLv *named = find(d->group, "", d->volume);

        *ret = find_merged(d, named);
        if (*ret)
                return 0;
        if (named && has_tag(named, ROLLBACK_TAG))
                return find_rollback_target(d, named, ret);
        *ret = named ? named : find_replacement(d, d->volume);
        if (!*ret && str_ends_with(d->volume, QCOW2))
                *ret = find(d->group, LAYER_NEW_PREFIX, d->volume);
        return *ret ? 0 : refuse_missing(d);
}

static int find_requested_snapshot(const Disk *d, const char *snapshot, const VgLv **ret)
{
        char name[2 * LVM_NAME_MAX] = "";

        if (str_ends_with(d->volume, QCOW2))
                name_snapshot(d->volume, snapshot, name);
        *ret = find_snapshot(d, name);
        if (*ret && (has_tag(*ret, DELETING_TAG) || has_tag(*ret, MERGED_TAG)))
                return refuse_layer(d, name,
                                    MSG(SNAPSHOT_WAS_BEING_DELETED, "was being deleted, and has lost its state"));
        if (!*ret)
                *ret = find_replacement(d, name);
        if (!*ret)
                return error_set_param(d->err, -ENOENT, "snapname",
                                       MSG(COPY_HAS_NO_SNAPSHOT, "in this copy, volume '%s' has no snapshot '%s'"),
                                       d->volume, snapshot);
        return 0;
}

static int find_requested_layer(const Disk *d, const char *layer, const VgLv **ret)
{
        *ret = str_eq(layer, d->volume) ? find(d->group, "", layer) : find_snapshot(d, layer);
        if (!*ret)
                return refuse_layer(d, layer, MSG(MISSING_OR_FOREIGN, "is missing, or is not part of this disk"));
        return 0;
}

static int find_top(const Disk *d, const CopyRequest *request, const VgLv **ret)
{
        if (request->layer)
                return find_requested_layer(d, request->layer, ret);
        if (request->snapshot)
                return find_requested_snapshot(d, request->snapshot, ret);
        return find_current(d, ret);
}

/* --- refusing what is not a state of the disk */

static bool is_unfinished(const VgLv *lv)
{
        return has_tag(lv, UNFINISHED_TAG) || has_tag(lv, UNFINISHED_FREE_TAG);
}

/* A move creates its target as vm-VMID-move-ID, and tags it before it gives it its final name. */
static bool is_target_of_move(const Disk *d)
{
        const VgLv *named = find(d->group, "", d->volume);
        const char *label = strstr(d->volume, "-move-");
        const bool has_temporary_name = label && strspn(label + strlen("-move-"), "0123456789abcdef") >= MOVE_ID_DIGITS;

        if (has_temporary_name || (named && has_tag(named, INCOMPLETE_TAG)))
                return true;
        EACH_SNAPSHOT (lv, d)
                if (has_tag(lv, INCOMPLETE_TAG))
                        return true;
        return false;
}

static int check_finished(const Disk *d, const CopyChain *chain)
{
        const VgLv *named = find(d->group, "", d->volume);
        bool is_whole = !named || !is_unfinished(named);

        for (size_t i = 0; i < chain->n; i++)
                is_whole = is_whole && !is_unfinished(chain->layers[i]);
        return is_whole ? 0 : refuse(d, MSG(WAS_CREATED_OR_REMOVED, "it was being created or removed"));
}

/* Under Proxmox VE, the top layer is outdated from the end of a merge until the plugin has recorded that end. */
static int check_merge(const Disk *d, const CopyChain *chain)
{
        const bool is_current_state = str_eq(chain->layers[0]->name, d->volume);
        const bool was_merging = chain->n >= 2 && has_tag(chain->layers[1], DELETING_TAG);

        if (!d->group->is_of_proxmox || !is_current_state || !was_merging)
                return 0;
        return error_set(d->err, -EUCLEAN,
                         MSG(COPY_MERGE_UNDECIDED,
                             "Proxmox VE was merging volume '%s' into its snapshot, so either can have the guest's "
                             "data: restore each with `--layer %s` and `--layer %s`, and check them"),
                         d->volume, d->volume, chain->layers[1]->name);
}

int copy_resolve(const CopyGroup *g, const CopyRequest *request, CopyChain *ret, struct storaged_error *err)
{
        const Disk d = { g, request->volume, err };
        CopyChain chain = { .is_qcow2 = str_ends_with(request->volume, QCOW2) };
        const VgLv *top = NULL;

        TRY(check_finished(&d, &chain));
        if (!request->layer && is_target_of_move(&d))
                return refuse(&d, MSG(WAS_TARGET_OF_MOVE, "a move was still filling it; restore the move's source, or "
                                                          "use --layer if you know that the move had finished"));
        TRY(find_top(&d, request, &top));
        if (chain.is_qcow2) {
                TRY(follow_headers(&d, top, &chain));
        } else {
                chain.layers[chain.n++] = top;
                chain.bytes = top->bytes;
        }
        TRY(check_finished(&d, &chain));
        if (!request->layer)
                TRY(check_merge(&d, &chain));
        *ret = chain;
        return 0;
}
