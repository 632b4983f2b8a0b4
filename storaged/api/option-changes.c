/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "api/option-changes.h"

#include "api/route.h"
#include "base/alloc.h"
#include "base/message.h"

static bool is_option(const Request *r, const char *name)
{
        for (const ParamSpec *p = r->route->params; p->name; p++)
                if (str_eq(p->name, name))
                        return !str_eq(name, "delete");
        return false;
}

int option_changes_read(const Request *r, struct storaged_pair *ret, struct storaged_error *err)
{
        AUTO(strlist_deinit) StrList deleted = STRLIST_INIT;
        int n = 0;

        alloc_check(strlist_split(&deleted, request_get(r, "delete") ?: "", ",; ") >= 0);
        VEC_EACH (name, &deleted) {
                if (!is_option(r, *name))
                        return error_set_param(err, -EINVAL, "delete", MSG(NO_SUCH_OPTION, "no such option '%.64s'"),
                                               *name);
                if (request_get(r, *name))
                        return error_set_param(err, -EINVAL, "delete",
                                               MSG(CANNOT_SET_DELETED_ONCE, "'%s' can't be set and deleted at once"),
                                               *name);
        }
        for (const ParamSpec *p = r->route->params; p->name; p++)
                if (is_option(r, p->name) && (request_get(r, p->name) || strlist_has(&deleted, p->name)))
                        ret[n++] = (struct storaged_pair) { p->arg ?: p->name, request_get(r, p->name) };
        return n;
}
