/* SPDX-License-Identifier: GPL-2.0-or-later */
/*
 * Removes multipath maps that have lost all their paths.
 *
 * multipathd removes a map when its last path is deleted, but tries only once. That attempt often fails, because udev
 * opens a map after every change to its paths, and the map would then stay forever. So we try again when the map is
 * closed.
 *
 * A map that stays open keeps queueing I/O for as long as configured, so that its guest can continue if the array
 * presents the LUN again.
 */
#include "multipath/empty-maps.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/try.h"
#include "multipath/daemon.h"
#include "multipath/kmaps.h"
#include "common/work.h"
#include "wire/json-literal.h"
#include "wire/json-rows.h"

#define CLOSE_WAIT_MS 15000
#define ASK_MS 4000
#define POLL_USEC 250000

static bool is_empty_map(json_object *lun, json_object *wwids)
{
        if (!*act_text(lun, "dm") || json_count_rows(json_get(lun, "paths")) > 0)
                return false;
        for (size_t i = 0; i < json_object_array_length(wwids); i++)
                if (strcmp(json_object_get_string(json_object_array_get_idx(wwids, i)), act_text(lun, "wwid")) == 0)
                        return true;
        return false;
}

/* Tries once to remove the LUN's map. Returns false if further attempts are pointless. */
static bool try_to_remove(json_object *lun)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        char command[320];
        int r;

        /*
         * If multipathd says that queueing is off, turn it off in the kernel, too. When multipathd 0.9.4 reloads a map
         * after its retries have run out, the kernel queues I/O again, and never stops.
         */
        if (strcmp(act_text(lun, "queueing"), "off") == 0)
                kernel_map_stop_queueing(act_text(lun, "name"));
        if (json_count_rows(json_get(lun, "holders")) > 0 || json_count_rows(json_get(lun, "mounts")) > 0)
                return false;
        if (json_get_int(lun, "n_open", 0) > 0)
                return true;
        (void) snprintf(command, sizeof(command), "del map %.255s", act_text(lun, "name"));
        r = daemon_tell(command, ASK_MS, &why);
        return r != -ENOPKG && r != -ECONNREFUSED;
}

int empty_maps_remove(Act *a, json_object *wwids, json_object **ret)
{
        uint64_t end = work_now_ms() + CLOSE_WAIT_MS;

        for (;;) {
                AUTO_JSON *all = NULL, *kept = json_array();
                bool is_pending = false;
                json_object *luns;

                TRY(act_collect(a, NULL, false, &all));
                luns = json_get(all, "luns");
                for (size_t i = 0; i < json_object_array_length(luns); i++) {
                        json_object *lun = json_object_array_get_idx(luns, i);

                        if (!is_empty_map(lun, wwids))
                                continue;
                        json_array_append(kept, json_string(act_text(lun, "name")));
                        if (work_now_ms() < end && try_to_remove(lun))
                                is_pending = true;
                }
                if (!is_pending) {
                        JSON_SET(a->reply, J_VALUE("kept", TAKE(kept)));
                        *ret = TAKE(all);
                        return 0;
                }
                if (a->host->progress(a->host->handle, 0, 0) != 0)
                        return error_set(a->err, -ECANCELED, "stopped");
                (void) usleep(POLL_USEC);
        }
}
