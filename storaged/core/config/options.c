/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Reads and changes the options in datacenter.cfg. They are needed so rarely that the file is not cached. */
#include "core/config/options.h"

#include <errno.h>

#include "base/alloc.h"
#include "base/macro.h"
#include "core/config/cluster-file.h"
#include "core/config/oversize.h"
#include "core/job/aside.h"
#include "wire/config/datacenter.h"

#define FILE_MAX (1u << 20)

int options_read(Core *c, json_object **ret, struct storaged_error *err)
{
        AUTO(freep) char *path = xasprintf("%s/datacenter.cfg", c->paths.cluster);
        AUTO(freep) char *text = NULL;
        AUTO(ignored_deinit) IgnoredLines ignored = { 0 };
        size_t len = 0;
        int r = fs_read_file(path, FILE_MAX, &text, &len);

        if (oversize_note("datacenter.cfg", r, FILE_MAX, err) < 0)
                return r;
        if (r >= 0 || r == -ENOENT)
                r = datacenter_parse(text ? text : "", len, &datacenter_format, ret, &ignored);
        if (r >= 0)
                ignored_report("datacenter.cfg", &ignored);
        return r < 0 ? error_set(err, r, "can't read %s/datacenter.cfg: %s", c->paths.cluster, fs_strerror(r)) : 0;
}

static int read_options(Core *c, void *ret, struct storaged_error *err)
{
        return options_read(c, ret, err);
}

int job_read_options(Job *j, json_object **ret, struct storaged_error *err)
{
        return job_in_io_thread(j, read_options, ret, err);
}

typedef struct Change {
        const struct storaged_pair *pairs;
        size_t n_pairs;
} Change;

static int edit(Job *j, const char *text, size_t len, void *data, StrBuf *to, struct storaged_error *err)
{
        const Change *change = data;

        (void) j;
        return datacenter_edit(text, len, change->pairs, change->n_pairs, to) < 0 ? error_oom(err) : 0;
}

int job_change_options(Job *j, const struct storaged_pair *pairs, size_t n_pairs, struct storaged_error *err)
{
        static const ClusterFileType file = { "datacenter.cfg", "file-datacenter_cfg" };

        for (const struct storaged_pair *p = pairs; p < pairs + n_pairs; p++) {
                const char *reason = p->value ? datacenter_check_option(p->key, p->value) : NULL;

                if (reason)
                        return error_set_param(err, -EINVAL, p->key, MSG(INVALID_THING, "invalid %s '%.100s': %s"),
                                               p->key, p->value, reason);
        }
        return job_edit_file(j, &file, edit, &(Change) { pairs, n_pairs }, err);
}

static void check_run(Aside *work)
{
        AUTO_JSON *options = NULL;

        (void) options_read(work->core, &options, NULL); /* a later reader of the options reports the error */
}

static void on_file(Core *c, const BackgroundEvent *e)
{
        (void) e;
        if (!c->is_late)
                aside_detach(c, check_run);
}

const BackgroundTask options_background_task = { .wake_on = WAKE_ON_START,
                                                 .files = WATCHED_FILES("datacenter.cfg"),
                                                 .on_event = on_file };
