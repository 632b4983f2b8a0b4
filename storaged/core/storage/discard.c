/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "core/storage/discard.h"

#include <errno.h>

#include "base/message.h"
#include "base/try.h"
#include "core/storage/sharing.h"
#include "wire/json.h"
#include "wire/on-remove.h"

#define ACTION "check-discard"

int job_check_discard(Job *j, const StorageConfig *s, struct storaged_error *err)
{
        AUTO(answers_deinit) Answers answers = { 0 };

        if (!s->type || !type_find_action(s->type, ACTION) ||
            !on_remove_discards(storage_config_get(s, ON_REMOVE_PROPERTY)))
                return 0;
        TRY(job_act_on_nodes_of(j, s, NULL, ACTION, &answers, err));
        for (size_t i = 0; i < answers.n; i++) {
                const char *device = json_get_string(answers.items[i].data, "unable");

                if (device)
                        return error_set_param(err, -EINVAL, ON_REMOVE_PROPERTY,
                                               MSG(DEVICE_NODE_NOT_SUPPORT_DISCARD,
                                                   "device %s on node '%s' does not support discard: enable that on "
                                                   "the array, or leave out on-volume-remove"),
                                               device, answers.items[i].node);
        }
        return 0;
}
