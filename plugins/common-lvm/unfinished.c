/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Unfinished volumes. The tag `storaged-unfinished/NODE/PID/START` names the process that works on the LV. START is its
 * start time, to distinguish it from a later process with the same PID.
 */
#include "common-lvm/unfinished.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Start time of the process, in ticks since boot; 0: no such process. */
static unsigned long long start_of(long pid)
{
        char path[64], line[1024];
        AUTO(fclosep) FILE *f = NULL;
        unsigned long long start = 0;
        const char *p;

        (void) snprintf(path, sizeof(path), "/proc/%ld/stat", pid);
        f = fopen(path, "re");
        if (!f || !fgets(line, sizeof(line), f))
                return 0;
        p = strrchr(line, ')'); /* the process name may contain blanks and ')'; field 22 is the 20th after it */
        for (int i = 0; p && i < 20; i++)
                p = strchr(p + 1, ' ');
        if (p)
                start = strtoull(p, NULL, 10);
        return start;
}

/* Only at the start of a tag: see UNFINISHED_FOR_OLD_TAG. */
static const char *find_tag(const VgLv *lv)
{
        const char *later = strstr(lv->tags, "," UNFINISHED_TAG);

        return str_skip(lv->tags, UNFINISHED_TAG) ? lv->tags : later ? later + 1 : NULL;
}

bool unfinished_is(const VgLv *lv)
{
        return find_tag(lv) && !str_skip(lv->name, "del-"); /* saferemove keeps the tags when it renames */
}

void unfinished_tag(const Lvm *l, char ret[static UNFINISHED_TAG_MAX])
{
        (void) snprintf(ret, UNFINISHED_TAG_MAX, UNFINISHED_TAG "%.100s/%ld/%llu", l->host->node, (long) getpid(),
                        start_of(getpid()));
}

/* No process has started that late. */
void unfinished_tag_as_left(const Lvm *l, char ret[static UNFINISHED_TAG_MAX])
{
        (void) snprintf(ret, UNFINISHED_TAG_MAX, UNFINISHED_TAG "%.100s/1/%llu", l->host->node, ULLONG_MAX);
}

int unfinished_make(Lvm *l, const char *name, uint32_t vmid, uint64_t bytes, const char *image_of,
                    struct storaged_error *err)
{
        uint64_t lv_bytes = image_of ? lvm_qcow2_bytes(bytes) : bytes;
        char tag[UNFINISHED_TAG_MAX], tags[LVM_NAME_MAX + 96] = "";

        unfinished_tag(l, tag);
        if (image_of)
                (void) snprintf(tags, sizeof(tags), "--addtag " LVM_SIZE_TAG "%llu --addtag " LVM_CHAIN_TAG "%s",
                                (unsigned long long) bytes, image_of);
        return lvm_create(l, name, vmid, lv_bytes, err, "--addtag %s %s", tag, tags);
}

static int end_with(Lvm *l, const char *name, const char *options, struct storaged_error *err)
{
        char tag[UNFINISHED_TAG_MAX];

        unfinished_tag(l, tag);
        return lvm_cmd(&l->cmd, ACTION_MSG(TO_FINISH_VOLUME, "finish a volume"), err,
                       "lvchange -y --deltag %s %s %s/%s", tag, options, l->vg, name);
}

int unfinished_end(Lvm *l, const char *name, struct storaged_error *err)
{
        return end_with(l, name, "", err);
}

int unfinished_end_skipped(Lvm *l, const char *name, struct storaged_error *err)
{
        return end_with(l, name, lvm_wants_skip_flag(l, name) ? "" : "--setactivationskip n", err);
}

int unfinished_begin(Lvm *l, const char *name, struct storaged_error *err)
{
        char tag[UNFINISHED_TAG_MAX];
        int r;

        unfinished_tag(l, tag);
        r = lvm_cmd(&l->cmd, ACTION_MSG(TO_BEGIN_REMOVE_VOLUME, "begin to remove a volume"), err,
                    "lvchange -y --addtag %s %s/%s", tag, l->vg, name);
        vg_forget(&l->state);
        return r;
}

void unfinished_tag_of(const VgLv *lv, char ret[static UNFINISHED_TAG_MAX])
{
        const char *p = find_tag(lv);

        (void) snprintf(ret, UNFINISHED_TAG_MAX, "%.*s", p ? (int) strcspn(p, ",") : 0, p ? p : "");
}

bool unfinished_is_left(const Lvm *l, const VgLv *lv)
{
        const char *p = find_tag(lv);
        size_t n = strlen(l->host->node);
        unsigned long long start;
        char *end;
        long pid;

        if (!p)
                return false;
        p += strlen(UNFINISHED_TAG);
        if (strncmp(p, l->host->node, n) != 0 || p[n] != '/')
                return false;
        pid = strtol(p + n + 1, &end, 10);
        if (*end != '/')
                return false;
        start = strtoull(end + 1, NULL, 10);
        return pid > 0 && start_of(pid) != start;
}

int unfinished_clean(Lvm *l, int (*discard)(Lvm *l, const char *name, STORAGED_ERR), size_t *ret_n,
                     struct storaged_error *err)
{
        size_t n = 0;

        for (size_t i = 0; i < l->state.n_lvs; i++) {
                char name[LVM_NAME_MAX];
                int r;

                if (!unfinished_is_left(l, &l->state.lvs[i]) || !lvm_is_ours(l, &l->state.lvs[i]) ||
                    vg_has_tag(l->state.lvs[i].tags, UNFINISHED_FREE_TAG) ||
                    str_skip(l->state.lvs[i].name, REMOVED_PREFIX))
                        continue;
                (void) snprintf(name, sizeof(name), "%s", l->state.lvs[i].name);
                r = discard(l, name, err);
                if (r < 0)
                        return r;
                l->host->log(l->host->handle, STORAGED_LOG_INFO,
                             "storage \"%s\": removed %s/%s, left by an interrupted operation", l->storage, l->vg,
                             name);
                n++;
        }
        if (n > 0)
                vg_forget(&l->state);
        *ret_n = n;
        return 0;
}
