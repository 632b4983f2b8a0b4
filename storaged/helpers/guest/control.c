/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "helpers/guest/control.h"

#include "base/str.h"
#include "wire/json.h"

/* The migration could end just before our `cont`, which would then start the copy that has stayed behind. */
static bool is_leaving(const char *status)
{
        return status && !str_eq(status, "none") && !str_eq(status, "completed") && !str_eq(status, "failed") &&
               !str_eq(status, "cancelled");
}

static int resume(Qmp *q, const char *from, json_object **ret, struct storaged_error *err)
{
        AUTO_JSON *migration = NULL;
        int r = str_eq(from, "io-error") ? qmp_call(q, "query-migrate", NULL, &migration, err) : 0;

        r = r ?: qmp_call(q, "query-status", NULL, ret, err);
        if (r < 0 || !str_eq(json_get_string(*ret, "status"), from))
                return r;
        if (is_leaving(json_get_string(migration, "status")))
                return json_add_string(*ret, "status", "migrating");
        return qmp_call(q, "cont", NULL, NULL, err);
}

int control_run(Qmp *q, const char *op, json_object *args, json_object **ret, struct storaged_error *err)
{
        if (str_eq(op, "resume"))
                return resume(q, json_get_string(args, "from"), ret, err);
        return qmp_call(q, str_eq(op, "suspend") ? "stop" : "query-status", NULL, ret, err);
}
