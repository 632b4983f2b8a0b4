/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Proxmox VE changes the chain of a running guest in these steps. What QEMU does is in brackets.
 *
 *   take snapshot S                add S, [open the overlay]
 *   delete S, not the oldest       [stream S into the image above, close S], drop S
 *   delete the oldest, S           resize S, [commit the image above, C, into S, close C], drop C, rename S to C,
 *                                  [name C in the header above it]
 *
 * Its QEMU takes no locks. The evidence that QEMU has done its part is in the headers, and in which images it has open.
 * If C is the volume's own image, `drop` also gives S the volume's name, so that the volume never vanishes.
 */
#include "base/message.h"
#include "base/try.h"
#include "common/chain-step.h"

#include <errno.h>
#include <string.h>

bool chain_is_top(const char *name)
{
        return strcmp(name, STORAGED_CHAIN_TOP) == 0;
}

const LiveImage *chain_find_image(const LiveChain *c, const char *name)
{
        for (size_t i = 0; i < c->n; i++)
                if (strcmp(c->images[i].name, name) == 0)
                        return &c->images[i];
        return NULL;
}

static bool is_open(const LiveImage *image)
{
        return image && image->holder != HOLDER_NONE;
}

static bool is_written(const LiveImage *image)
{
        return image && image->holder == HOLDER_WRITER;
}

static int refuse_missing(const LiveChain *c, const char *name, struct storaged_error *err)
{
        if (chain_is_top(name))
                return error_set_param(err, -ENOENT, "volume", MSG(VOLUME_NOT_EXIST, "volume \"%s\" does not exist"),
                                       c->volume);
        return error_set_param(err, -ENOENT, "snapname",
                               MSG(PLUGIN_VOLUME_HAS_NO_SNAPSHOT, "volume \"%s\" has no snapshot \"%s\""), c->volume,
                               name);
}

static int refuse_taken(const LiveChain *c, const char *param, const char *name, struct storaged_error *err)
{
        return error_set_param(err, -EEXIST, param,
                               MSG(VOLUME_ALREADY_HAS_IMAGE, "volume \"%s\" already has an image \"%s\""), c->volume,
                               name);
}

static int refuse_unseen(const LiveChain *c, const char *name, struct storaged_error *err)
{
        return error_set(
                err, -EBUSY,
                "volume \"%s\": " MSG(NO_PROCESS_NODE_USES_IMAGE,
                                      "no process on this node uses its image \"%s\", so nothing shows that QEMU has "
                                      "merged the data; if the guest is stopped, delete the snapshot instead"),
                c->volume, name);
}

/*
 * Checks that the chain of backing files has no gap or loop. If a backing file can't be found, an image that seems
 * unused may really be that file.
 */
static int need_whole(const LiveChain *c, struct storaged_error *err)
{
        const LiveImage *image = chain_find_image(c, STORAGED_CHAIN_TOP);

        if (!image)
                return refuse_missing(c, STORAGED_CHAIN_TOP, err);
        for (size_t i = 0; i < c->n; i++) {
                const char *on = image->on;

                if (!on[0])
                        return 0;
                image = chain_find_image(c, on);
                if (!image)
                        return error_set(err, -EIO,
                                         "volume \"%s\": " MSG(SNAPSHOT_MISSING_RESTORE_FIRST,
                                                               "its snapshot \"%s\" is missing; restore it first"),
                                         c->volume, on);
        }
        return error_set(err, -EIO, "volume \"%s\": " MSG(SNAPSHOTS_BASED, "its snapshots are based on each other"),
                         c->volume);
}

static int judge_add(const LiveChain *c, const LiveImage *top, const char *name, struct storaged_error *err)
{
        bool is_bypassed = !is_open(top) && is_written(chain_find_image(c, top->on));

        if (is_bypassed && strcmp(top->on, name) == 0)
                return CHAIN_STEP_E_DONE;
        if (chain_find_image(c, name))
                return refuse_taken(c, "snapname", name, err);
        if (is_bypassed)
                return error_set(
                        err, -EBUSY,
                        "volume \"%s\": " MSG(WRITES_SNAPSHOT_EARLIER_CHANGE,
                                              "the guest writes to snapshot \"%s\", as an earlier change of the chain "
                                              "was interrupted; finish it with the step 'drop' for 'current'"),
                        c->volume, top->on);
        return 0;
}

static int judge_drop(const LiveChain *c, const LiveImage *top, const char *name, struct storaged_error *err)
{
        const LiveImage *image = chain_find_image(c, name);

        if (!image)
                return CHAIN_STEP_E_DONE;
        if (image == top && is_open(top) && !top->on[0])
                return CHAIN_STEP_E_DONE;
        /*
         * If the guest now writes to the snapshot below the overlay, allow dropping the overlay even if a process still
         * reads it. Otherwise the guest's next start would see the overlay's old data.
         */
        if (image == top && !is_written(top) && is_written(chain_find_image(c, top->on)))
                return 0;
        if (is_open(image))
                return error_set(
                        err, -EBUSY,
                        "volume \"%s\": " MSG(IMAGE_STILL_OPEN,
                                              "its image \"%s\" is still open; QEMU must merge and close it first"),
                        c->volume, name);
        if (image == top)
                return refuse_unseen(c, top->on[0] ? top->on : name, err);
        for (size_t i = 0; i < c->n; i++)
                if (strcmp(c->images[i].on, name) == 0)
                        return error_set(
                                err, -EBUSY,
                                "volume \"%s\": " MSG(
                                        IMAGE_BASED_SNAPSHOT,
                                        "its image \"%s\" is based on snapshot \"%s\"; QEMU must merge them first"),
                                c->volume, c->images[i].name, name);
        return is_open(top) ? 0 : refuse_unseen(c, STORAGED_CHAIN_TOP, err);
}

static int judge_rename(const LiveChain *c, const char *from, const char *to, struct storaged_error *err)
{
        const LiveImage *source = chain_find_image(c, from), *target = chain_find_image(c, to);

        if (!source)
                return is_open(target) ? CHAIN_STEP_E_DONE : refuse_missing(c, from, err);
        if (target)
                return refuse_taken(c, "target", to, err);
        if (!chain_is_top(to))
                return is_open(source) ? need_whole(c, err) : refuse_unseen(c, from, err);
        for (size_t i = 0; i < c->n; i++)
                if (strcmp(c->images[i].on, from) == 0)
                        return error_set(err, -EBUSY,
                                         "volume \"%s\": " MSG(SNAPSHOT_NOT_NEWEST_IMAGE,
                                                               "snapshot \"%s\" is not its newest image"),
                                         c->volume, from);
        return is_written(source) ? 0 : refuse_unseen(c, from, err);
}

/*
 * Decides whether the snapshot `name` may replace its child `target`. The child's header must still name the snapshot,
 * and no other image may be based on the snapshot.
 */
static int judge_replace(const LiveChain *c, const char *name, const char *target, struct storaged_error *err)
{
        const LiveImage *replacement = chain_find_image(c, name), *child = chain_find_image(c, target);

        if (!replacement || !child)
                return refuse_missing(c, replacement ? target : name, err);
        for (const LiveImage *image = c->images; image < c->images + c->n; image++)
                if ((strcmp(image->on, name) == 0) != (image == child))
                        return error_set(
                                err, -EBUSY,
                                "volume \"%s\": " MSG(NOT_ONE_IMAGE_BASED_SNAPSHOT,
                                                      "\"%s\" is not the one image that is based on snapshot \"%s\""),
                                c->volume, target, name);
        if (is_open(child))
                return error_set(
                        err, -EBUSY,
                        "volume \"%s\": " MSG(PROCESS_STILL_IMAGE_OPEN, "a process still has its image \"%s\" open"),
                        c->volume, target);
        if (chain_is_top(target) ? is_written(replacement) : is_open(replacement))
                return 0;
        return refuse_unseen(c, name, err);
}

static int judge_resize(const LiveChain *c, const char *name, uint64_t bytes, struct storaged_error *err)
{
        const LiveImage *image = chain_find_image(c, name);

        if (!image)
                return refuse_missing(c, name, err);
        if (bytes < image->bytes)
                return error_set_param(err, -EINVAL, "bytes",
                                       "volume \"%s\": " MSG(IMAGE_BYTES_CANNOT_SHRUNK,
                                                             "its image \"%s\" has %llu bytes and can't be shrunk"),
                                       c->volume, name, (unsigned long long) image->bytes);
        return 0;
}

int chain_step_judge(const LiveChain *c, const struct storaged_chain_spec *spec, struct storaged_error *err)
{
        const LiveImage *top = chain_find_image(c, STORAGED_CHAIN_TOP);

        if (spec->step == STORAGED_CHAIN_RENAME)
                return judge_rename(c, spec->image, spec->target, err);
        TRY(need_whole(c, err));
        if (spec->step == STORAGED_CHAIN_ADD)
                return judge_add(c, top, spec->image, err);
        if (spec->step == STORAGED_CHAIN_DROP)
                return judge_drop(c, top, spec->image, err);
        if (spec->step == STORAGED_CHAIN_REPLACE)
                return judge_replace(c, spec->image, spec->target, err);
        return judge_resize(c, spec->image, spec->bytes, err);
}
