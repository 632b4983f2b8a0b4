/* SPDX-License-Identifier: GPL-2.0-or-later */
/* Keeps a volume group off a LUN whose data has no known signature, such as a database or an encrypted disk. */
#include "modules/san/vg/vg-blank.h"

#include <errno.h>
#include <inttypes.h>

#include "base/message.h"
#include "core/config/traits.h"
#include "core/storage/action.h"
#include "wire/error-objects.h"

#define UNKNOWN_SIGNATURE "unknown"

int job_vg_check_blank(Job *j, json_object *lun, const char *node, const char *wipe, struct storaged_error *err)
{
        json_object *view = json_get(json_get(lun, "nodes"), node), *found;
        const JobAction a = { .type = VOLUME_GROUP_PLUGIN,
                              .action = "check-blank",
                              .node = node,
                              .is_question = true,
                              .args = { { "device", json_get_string(view, "device") } } };
        AUTO(answers_deinit) Answers answers = { 0 };
        const char *wwid = json_get_string(lun, "wwid");
        int r;

        /* vg_check_lun() knows whether data with a signature may be erased. */
        if (json_get(view, "signature") || str_eq(wipe, UNKNOWN_SIGNATURE))
                return 0;
        r = job_act(j, &a, &answers, err);
        if (r < 0)
                return r == -ECANCELED ? r : error_name_node(err, node);
        found = answers.items[0].data;
        if (json_get(found, "data-offset"))
                return error_set(err, -ENOTEMPTY,
                                 MSG(LUN_HAS_UNKNOWN_DATA, "LUN %s has data of an unknown type at %" PRIu64
                                                           " MiB, so another machine may use "
                                                           "it; to erase it: --force --wipe-signature unknown"),
                                 wwid, json_get_uint(found, "data-offset", 0) >> 20);
        if (json_get(found, "key"))
                return error_set(err, -EBUSY,
                                 MSG(LUN_HAS_RESERVATION_KEY,
                                     "LUN %s has the reservation key %s, so another machine may use it; to erase it: "
                                     "--force --wipe-signature unknown"),
                                 wwid, json_get_string(found, "key"));
        return 0;
}
