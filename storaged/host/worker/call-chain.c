/* SPDX-License-Identifier: GPL-2.0-or-later */
/* The worker's calls that operate on a chain of snapshots while a running guest has the chain open. */
#include "base/try.h"
#include "host/worker/call.h"

#include <errno.h>
#include <limits.h>

#include "wire/volname.h"

typedef struct Listing {
        Call *call;
        STORAGED_VOL;
} Listing;

static int image_row(void *userdata, const struct storaged_snapshot *s)
{
        const Listing *l = userdata;
        Call *c = l->call;
        char path[PATH_MAX] = "";

        TRY(c->ops->path(c->self, l->vol, str_eq(s->name, STORAGED_CHAIN_TOP) ? NULL : s->name, path, sizeof(path),
                         c->err));
        jsonw_object_begin(c->reply);
        call_add_text(c->reply, "name", s->name);
        call_add_text(c->reply, "parent", s->parent);
        call_add_text(c->reply, "path", path);
        call_add_uint(c->reply, "size", s->bytes);
        if (s->n_children > 0)
                call_add_uint(c->reply, "children", s->n_children);
        jsonw_object_end(c->reply);
        return strbuf_error(c->reply);
}

int call_list_chain(Call *c)
{
        struct storaged_volname vol;
        int r;

        TRY(call_volume(c, &vol));
        jsonw_array_begin(c->reply);
        r = c->ops->list_chain(c->self, &vol, image_row, &(Listing) { c, &vol }, c->err);
        jsonw_array_end(c->reply);
        return r;
}

static int get_step(Call *c, uint32_t *ret)
{
        static const char *const words[] = { "add", "drop", "rename", "resize", "settle", "replace", "purge" };
        const char *step = json_get_string(c->args, "step");

        for (uint32_t i = 0; step && i < sizeof(words) / sizeof(words[0]); i++)
                if (str_eq(step, words[i])) {
                        *ret = STORAGED_CHAIN_ADD + i;
                        return 0;
                }
        return error_set_param(c->err, -EINVAL, "step",
                               MSG(STEP_MUST_ADD_DROP_RENAME_RESIZE, "step must be add, drop, rename or resize"));
}

static int check_names(Call *c, const struct storaged_chain_spec *spec)
{
        bool is_rename = spec->step == STORAGED_CHAIN_RENAME;
        const char *name = is_rename ? spec->target : spec->image;

        if (is_rename && str_eq(spec->image, STORAGED_CHAIN_TOP))
                return error_set_param(
                        c->err, -EINVAL, "snapname",
                        MSG(ONLY_SNAPSHOTS_CAN_RENAMED, "only snapshots can be renamed; use the step 'add'"));
        if (!is_rename && spec->step != STORAGED_CHAIN_ADD)
                return 0;
        if (name && snapshot_name_is_valid(name))
                return 0;
        if (is_rename && str_eq(name, STORAGED_CHAIN_TOP))
                return 0;
        return error_set_param(
                c->err, -EINVAL, is_rename ? "target" : "snapname",
                MSG(INVALID_SNAPSHOT_NAME_BEGINNING,
                    "invalid snapshot name '%s': use 2 to 40 letters, digits, - or _, beginning with a letter"),
                name ?: "");
}

int call_step_chain(Call *c)
{
        struct storaged_chain_spec spec = { .size = sizeof(spec), .target = json_get_string(c->args, "target") };
        struct storaged_volname vol;

        TRY(call_volume(c, &vol));
        TRY(get_step(c, &spec.step));
        TRY(args_snapshot(c->args, true, &spec.image, c->err));
        if (spec.step == STORAGED_CHAIN_RESIZE)
                TRY(args_size(c->args, false, 1024, &spec.bytes, c->err));
        TRY(check_names(c, &spec));
        return c->ops->step_chain(c->self, &vol, &spec, c->err);
}
