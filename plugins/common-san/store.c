/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "common-san/store.h"

#include "base/try.h"
#include "wire/json.h"

static const struct storaged_property no_params[] = { { 0 } };

const struct storaged_action san_store_actions[] = {
        { "initiator", "Show the name by which targets know this node.", STORAGED_ACTION_READ, no_params },
        { 0 },
};

const char *const san_store_scan_columns[] = { "target", "portal", NULL };

int san_store_start(const struct storaged_host *host, const struct storaged_config *config, void **ret_self,
                    STORAGED_ERR)
{
        return target_new(host, &san_transport, config, (Target **) ret_self, err);
}

int san_store_check_config(const struct storaged_host *host, const struct storaged_config *config, STORAGED_ERR)
{
        AUTO(target_freep) Target *t = NULL;

        return target_new(host, &san_transport, config, &t, err);
}

int san_store_scan(const struct storaged_host *host, const struct storaged_config *args, storaged_scan_fn fn,
                   void *userdata, STORAGED_ERR)
{
        AUTO(target_freep) Target *t = NULL;

        TRY(target_new(host, &san_transport, args, &t, err));
        return discovery_scan(t, fn, userdata, err);
}

int san_store_act(const struct storaged_host *host, void *self, const char *action, const struct storaged_config *args,
                  storaged_json_fn fn, void *userdata, STORAGED_ERR)
{
        AUTO(strbuf_deinit) StrBuf b = STRBUF_INIT;
        char name[TARGET_NAME_MAX];

        (void) self, (void) args;
        if (!str_eq(action, "initiator"))
                return error_set(err, -EOPNOTSUPP, MSG(UNKNOWN_ACTION, "unknown action '%s'"), action);
        TRY(san_transport.get_initiator(host, name, err));
        jsonw_object_begin(&b);
        jsonw_add_string(&b, "name", name);
        jsonw_add_string(&b, "file", san_transport.initiator_file);
        if (san_transport.get_id && san_transport.get_id(host, name, NULL) == 0) {
                jsonw_add_string(&b, "id", name);
                jsonw_add_string(&b, "id-file", san_transport.id_file);
        }
        jsonw_object_end(&b);
        return strbuf_error(&b) < 0 ? error_oom(err) : fn(userdata, b.data, b.len);
}
