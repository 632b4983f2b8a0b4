/* SPDX-License-Identifier: GPL-2.0-or-later */
#include "modules/san/vg/vg-map.h"

#include "base/try.h"
#include "modules/san/lun/lun-cluster.h"
#include "modules/san/lun/lun.h"
#include "modules/san/multipath/multipath-config.h"
#include "modules/san/vg/vg.h"
#include "wire/json-rows.h"

#define MAP_WAIT_S 45u /* Proxmox VE applies multipath.cfg only every ten seconds */

/* Whether every node can read the LUN. A new map can't be read until udev has made its device node. */
static bool is_readable_everywhere(json_object *matrix, const char *wwid)
{
        json_object *by_node = json_get(luns_find_in(matrix, wwid), "nodes");

        JSON_EACH (node, json_get(matrix, "nodes")) {
                const char *name = json_get_string(node, "node");

                if (name && str_eq(json_get_string(json_get(by_node, name), "content"), "unknown"))
                        return false;
        }
        return true;
}

/*
 * Waits until all nodes have the LUN's multipath map. A timeout is not an error here, because the following check
 * reports which nodes lack the map.
 */
static int wait_for_maps(Job *j, const char *wwid, struct storaged_error *err)
{
        const uint64_t end = now_usec() + MAP_WAIT_S * USEC_PER_SEC;

        while (now_usec() < end) {
                AUTO_JSON *matrix = NULL;

                TRY(job_luns(j, wwid, LUNS_FRESH, &matrix, err));
                if (!vg_lun_lacks_map(matrix, wwid) && is_readable_everywhere(matrix, wwid))
                        return 0;
                TRY(job_sleep(j, USEC_PER_SEC, err));
        }
        return 0;
}

int job_vg_map_lun(Job *j, const char *wwid, job_part check, void *data, struct storaged_error *err)
{
        struct storaged_error why = STORAGED_ERROR_INIT;
        bool is_added;
        int r;

        job_log(j, "LUN %s has no multipath map yet: allowing it on all nodes", wwid);
        r = TRY(job_multipath_set_allowed(j, wwid, true, err));
        is_added = r > 0;

        r = wait_for_maps(j, wwid, err);
        if (r >= 0)
                r = check(j, data, err);
        if (r >= 0 || !is_added)
                return r;

        job_undo(j);
        if (job_multipath_set_allowed(j, wwid, false, &why) < 0)
                job_log(j, "warning: LUN %s stays in multipath.cfg: %s", wwid, why.text);
        return r;
}
