/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/fencing/login.h"

#include "base/log.h"
#include "base/message.h"
#include "base/try.h"
#include "cluster/membership.h"
#include "core/nodes/nodes.h"
#include "modules/fencing/record-kinds.h"
#include "modules/fencing/step.h"
#include "wire/config/coroconf.h"
#include "wire/json-literal.h"

#define INSTALL_ACTION "fence-installer"

bool fence_login_is_offered(const StorageConfig *s)
{
        return fencing_step_is_offered(s, INSTALL_ACTION);
}

static int check_storage(const Core *c, const char *storage, struct storaged_error *err)
{
        const StorageConfig *s = config_find(c->config, storage);

        if (!s)
                return error_set_param(err, -ENOENT, "storage",
                                       PUBLIC_MSG(STORAGE_NOT_FOUND, "storage '%s' does not exist", storage), storage);
        if (fence_login_is_offered(s))
                return node_check_quorum(c, NULL, err);
        if (fencing_step_is_offered(s, "fence"))
                return error_set_param(err, -EINVAL, "storage",
                                       MSG(FENCING_NEEDS_NO_SETUP, "storages of type %s fence without a setup"),
                                       s->type_name);
        return error_set_param(err, -EINVAL, "storage",
                               MSG(STORAGES_TYPE_CANNOT_FENCE_NODE, "storages of type %s can't fence a node"),
                               s->type_name);
}

int job_fence_login_prepare(Job *j, const char *storage, const char *server_path, json_object **ret,
                            struct storaged_error *err)
{
        const Core *c = job_get_core(j);
        AUTO_JSON *params = JSON_OBJECT(J_STRING("cluster", membership_get_name(c->members) ?: c->node),
                                        J_STRING("server-path", server_path));

        TRY(check_storage(c, storage, err));
        return job_fencing_step(j, &(FencingStep) { c->node, storage, INSTALL_ACTION, params }, ret, err);
}

int job_fence_login_store(Job *j, const char *storage, const FenceLogin *login, struct storaged_error *err)
{
        AUTO_JSON *record = JSON_OBJECT(J_STRING("host", login->host), J_UINT("port", login->port),
                                        J_STRING("key", login->key), J_STRING("host-keys", login->host_keys));

        TRY(check_storage(job_get_core(j), storage, err));
        if (!coroconf_is_address(login->host))
                return error_set_param(err, -EINVAL, "host", MSG(INVALID_ADDRESS, "invalid address '%s'"), login->host);
        return job_record_write(j, &fence_login_record_kind, storage, record, NULL, err);
}

void fence_login_remove(const Paths *p, const char *storage, const Fence *fence)
{
        struct storaged_error why = STORAGED_ERROR_INIT;

        if (record_remove(p, &fence_login_record_kind, storage, fence, &why) < 0)
                log_warning("%s", why.text);
}
