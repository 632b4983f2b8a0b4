/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Where marks are kept, and what they forbid. core/move writes them. */
#include "core/volume/mark.h"

#include <errno.h>

#include "base/fs.h"
#include "core/job/record.h"

int mark_directory(const Paths *p, bool is_local, char **ret)
{
        return str_printf(ret, is_local ? "%s/marks" : "%s/storaged/marks", is_local ? p->lib : p->priv);
}

int mark_path(const Paths *p, const char *volid, bool is_local, char **ret)
{
        AUTO(freep) char *dir = NULL, *id = NULL, *name = NULL;
        int r = mark_directory(p, is_local, &dir);

        if (r >= 0)
                r = volid_canonical(volid, &id);
        if (r >= 0)
                r = record_name(id, &name);
        return r < 0 ? r : str_printf(ret, "%s/%s.json", dir, name);
}

int mark_load(const char *path, json_object **ret, struct storaged_error *err)
{
        static const char *const required[] = { "volume", "state", "from", "node", "id" };
        AUTO_JSON *mark = NULL;
        int r = record_read(path, &mark);

        if (r == -ENOENT)
                return 0;
        for (size_t i = 0; r >= 0 && i < sizeof(required) / sizeof(required[0]); i++)
                if (!json_get_string(mark, required[i]))
                        r = -EBADMSG;
        if (r == -EBADMSG)
                return error_set(err, r, "the mark %s is damaged: remove it if its volume is the live copy", path);
        if (r < 0)
                return error_set(err, r, "can't read %s: %s", path, fs_strerror(r));
        *ret = TAKE(mark);
        return 0;
}

int mark_check(json_object *mark, const Lease *l, const char *here, enum mark_purpose purpose,
               struct storaged_error *err)
{
        const char *state = json_get_string(mark, "state"), *node = json_get_string(mark, "node");
        const char *volume = json_get_string(mark, "volume"), *to = json_get_string(mark, "to");

        if (!mark || (str_eq(state, "moved") && purpose == MARK_TO_CHANGE))
                return 0;
        if (str_eq(state, "moved"))
                return error_set(err, -EBUSY,
                                 "volume '%s' was moved to '%s' and is outdated: use that one, or run `pvesm unmark` "
                                 "to use the old data",
                                 volume, to ? to : "?");
        /* The node that was moving it has failed, and the guest starts elsewhere. Without the lease it can't switch. */
        if (str_eq(state, "moving") && lease_is_held(l) && !str_eq(here, node) &&
            (purpose == MARK_TO_TAKE_OVER || !lease_holds(l, node)))
                return 0;
        return error_set(err, -EBUSY,
                         "volume '%s' is part of an unfinished move on node '%s' (%s): wait for it, or stop its task",
                         volume, node, state);
}
